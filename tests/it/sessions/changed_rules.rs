//! What a session or token may do after the rules have changed.

use std::time::Duration;

use serde_json::{Value, json};

use crate::access::{ACME, ADA};
use crate::oauth::{ASK, CALLBACK, VERIFIER, basic, with};
use crate::roles::tenant_roles::ADMIN;
use crate::world::mailing::Mailing;
use crate::world::{Choice, PASSWORD, TokenPair, World, call, send, text_of};

#[tokio::test]
async fn closing_a_login_method_ends_its_sessions_for_good() {
    let (mailing, company) = Mailing::with_company(&[]).await;
    let world = &mailing.world;
    let bystander = world.session("acme", "ann@example.com").await;
    for is_reverted in [false, true] {
        let mut ada = company.log_in(world, ADA, &[]).await;
        let tokens = ada.tokens(world).await;
        let switch =
            async |enabled| world.try_set(json!({"socialProviders": {"corp": {"enabled": enabled}}})).await;
        assert_eq!(switch(false).await.status, 200);
        let opened = if is_reverted {
            let changes = world.get("/v1/admin/changes?tenant_id=acme", &world.root()).await.json();
            world
                .ask(
                    "POST",
                    &format!("/v1/admin/changes/{}/revert", text_of(&changes["items"][0], "id")),
                    &world.root(),
                    Value::Null,
                )
                .await
        } else {
            switch(true).await
        };
        assert_eq!(opened.status, 200, "{}", opened.text());
        assert!(!ada.is_logged_in("acme").await && !world.accepts(&tokens.access).await);
        assert!(world.refresh(&tokens.refresh).await.status.is_client_error());
        assert!(world.accepts(&bystander.access).await);
    }
    mailing.end().await;
}

#[tokio::test]
async fn the_token_of_a_service_account_can_be_ended_and_no_user_is_logged_out() {
    let world = World::with_apps().await;
    let mut robot = json!({"client_type": "confidential", "grant_types": ["client_credentials", "authorization_code", "refresh_token"], "admin_role": ADMIN});
    robot["redirect_uris"] = json!([CALLBACK]);
    world.put_client("acme", "server", robot).await;
    let mut server = basic("server", &world.secret("acme", "server").await);
    let cookie = world.log_in_browser("ann@example.com").await;
    let code = world.auth_code(&cookie, &with(&ASK, &[("client_id", "server")])).await;
    let exchange = [
        ("grant_type", "authorization_code"),
        ("code", &code),
        ("redirect_uri", CALLBACK),
        ("code_verifier", VERIFIER),
    ];
    let of_user = TokenPair::of(&world.form("/oauth2/token", &[("authorization", &server)], &exchange).await);
    let token = async |server: &str| {
        world.clock.advance(Duration::from_secs(2));
        let granted = world
            .form("/oauth2/token", &[("authorization", server)], &[("grant_type", "client_credentials")])
            .await;
        let token = text_of(&granted.json(), "access_token");
        assert_eq!(world.get(ACME, &token).await.status, 200);
        token
    };

    let leaked = token(&server).await;
    // The clock stands still, so the token is not older than the new secret: as at a node that learns of the secret late.
    server = basic("server", &world.secret("acme", "server").await);
    assert_eq!(world.get(ACME, &leaked).await.status, 401);
    assert!(world.accepts(&of_user.access).await);

    let leaked = token(&server).await;
    world.lose_the_leader().await;
    assert!(
        world
            .ask("POST", &format!("{ACME}/clients/server/revoke"), &world.root(), json!({}))
            .await
            .status
            .is_success()
    );
    assert_eq!(world.get(ACME, &leaked).await.status, 401);
    token(&server).await;
    world.end().await;
}

#[tokio::test]
async fn required_mfa_holds_for_older_tokens_and_for_admin_subs() {
    let world = World::new().await;
    let older = world.holder_of(ADMIN).await;
    world.set(json!({"logins": {"twoFactorRoles": [ADMIN]}})).await;
    let lifted = world.ask("PUT", ACME, &older.access, json!({"settings": {"logins": null}})).await;
    assert!(matches!(lifted.status.as_u16(), 401 | 403), "{}", lifted.text());

    let named = world.session("local", "root@example.com").await;
    let (_, node) =
        world.twin(&Choice { env: vec![("ADMIN_SUBS", named.claims().sub)], ..Choice::default() });
    let administers = async || send(&node, call("GET", ACME, Some(&named.access), "")).await.status == 200;
    assert!(administers().await);
    world.put_tenant("local", json!({"settings": {"logins": {"twoFactorRoles": ["sys:admin"]}}})).await;
    assert!(!administers().await);
    let login =
        json!({"tenant_id": "local", "client_id": "web", "email": "root@example.com", "password": PASSWORD});
    assert_eq!(
        send(&node, call("POST", "/v1/auth/login", None, &login.to_string())).await.refusal().1,
        "unmet_authentication_requirements"
    );
    world.end().await;
}

#[tokio::test]
async fn a_provider_for_one_client_does_not_open_the_console() {
    let (mailing, company) = Mailing::with_company(&[]).await;
    let world = &mailing.world;
    let mut anywhere = company.log_in(world, ADA, &[]).await;
    world.change_role(&world.root(), &world.id_of(ADA).await, json!({"add": [ADMIN]})).await;
    assert!(anywhere.enters_console().await);

    world.set(json!({"socialProviders": {"corp": {"allowedClients": ["app"]}}})).await;
    let mut ada = company.log_in(world, ADA, &[]).await;
    assert!(ada.code_for("openid").await.is_some());
    assert!(!ada.enters_console().await);
    mailing.end().await;
}
