//! An administrator mails a person the link with which they choose a password.

use std::time::Duration;

use serde_json::json;

use crate::world::mailing::Mailing;
use crate::world::{PASSWORD, World, text_of};

#[tokio::test]
async fn an_invited_person_chooses_a_password_hours_later() {
    let mailing = Mailing::new().await;
    let world = &mailing.world;
    let person = json!({"tenant_id": "acme", "email": "ann@example.com", "locale": "es"});
    let made = world.ask("POST", "/v1/admin/users", &world.root(), person).await.json();
    let path = format!("/v1/admin/users/{}/invite?tenant_id=acme", text_of(&made["user"], "id"));
    let invite = async || world.ask("POST", &path, &world.root(), json!({})).await.status;
    assert_eq!([invite().await, invite().await], [204, 429]);
    let mail = mailing.delivered(1).await.remove(0);
    assert!(mail.part("text/plain").contains("Se creó una cuenta para usted"), "{mail:?}");

    world.clock.advance(Duration::from_secs(20 * 3600));
    let link = mail.link();
    assert!(mailing.reset(link.split_once("token=").unwrap().1, PASSWORD).await.status.is_success());
    let tokens = world.login("acme", "ann@example.com").await;
    assert_eq!(world.get("/v1/me", &tokens.access).await.json()["user"]["email_verified"], true);
    let factors = world.get(&path.replace("invite", "mfa"), &world.root()).await;
    assert_eq!(factors.json(), json!({"methods": []}));
    mailing.end().await;
}

#[tokio::test]
async fn without_a_mail_server_nobody_is_told_that_a_mail_went_out() {
    let world = World::new().await;
    let id = world.session("acme", "ann@example.com").await.claims().sub;
    let path = format!("/v1/admin/users/{id}/invite?tenant_id=acme");
    let refused = world.ask("POST", &path, &world.root(), json!({})).await;
    assert_eq!(refused.errors(), ["tenant_id: no_mail_server"]);
    world.end().await;
}

#[tokio::test]
async fn an_invitation_gives_groups_and_ends_in_its_application() {
    let mailing = Mailing::new().await;
    let world = &mailing.world;
    world.wait_for_newest_format().await;
    world.put_tenant("acme", json!({"settings": {"groups": {"staff": {}}}})).await;
    world.put_client("acme", "wiki", json!({"name": "Wiki", "access": {"allow": ["staff"]}})).await;
    let saml = json!({"entity_id": "wiki", "acs_urls": ["https://wiki.example/acs"]});
    let cases = [
        (json!({"redirect_uris": ["https://wiki.example/a/callback"]}), "https://wiki.example/"),
        (json!({"saml": saml}), "t/acme/saml/start/wiki"),
        (json!({"client_uri": "https://wiki.example/home"}), "https://wiki.example/home"),
    ];
    for (number, (client, end)) in cases.into_iter().enumerate() {
        world.put_client("acme", "wiki", client).await;
        let user = json!({"tenant_id": "acme", "email": format!("user{number}@example.com")});
        let made = world.ask("POST", "/v1/admin/users", &world.root(), user).await.json();
        let user = format!("/v1/admin/users/{}", text_of(&made["user"], "id"));
        let body = json!({"groups": ["staff"], "client_id": "wiki"});
        let invited = world.ask("POST", &format!("{user}/invite?tenant_id=acme"), &world.root(), body).await;
        assert_eq!(invited.status, 204, "{}", invited.text());
        let mail = mailing.delivered(number + 1).await.remove(number);
        assert!(mail.data.contains("Subject: Welcome to Wiki"), "{mail:?}");
        let (token, mut browser) = (mail.token(), world.visitor());
        let page = browser.open(&format!("/reset?token={token}")).await;
        assert!(page.text().contains("<h1>Welcome") && page.text().contains("start using Wiki"));
        let done = browser.submit(&page, &[("token", &token), ("new_password", PASSWORD)]).await;
        let last = browser.go_on(&done).await;
        let to = last.leads_to(last.answer.header("location").unwrap());
        assert!(to.as_str().ends_with(end), "{to}");
        assert!(browser.is_logged_in("acme").await);
        let access = world.get(&format!("{user}/access?tenant_id=acme&client_id=wiki"), &world.root()).await;
        assert_eq!(access.json()["allowed"], true);
    }
    mailing.end().await;
}

#[tokio::test]
async fn a_refused_invitation_gives_no_group() {
    let mailing = Mailing::new().await;
    let world = &mailing.world;
    let (support, root) = (world.holder_of("sys:tenant-support").await.access, world.root());
    world.put_tenant("acme", json!({"settings": {"groups": {"staff": {}}}})).await;
    let id = world.session("acme", "ann@example.com").await.claims().sub;
    let path = format!("/v1/admin/users/{id}/invite?tenant_id=acme");
    for (by, body, status) in [
        (&support, json!({"groups": ["staff"]}), 403),
        (&root, json!({"groups": ["staff", "sys:tenant-admin"]}), 422),
        (&root, json!({"groups": ["staff"], "client_id": "gone"}), 422),
        // A stranger may have registered the address.
        (&root, json!({"groups": ["staff"]}), 422),
        (&support, json!(null), 204),
        (&root, json!({"groups": ["staff"]}), 429),
    ] {
        assert_eq!(world.ask("POST", &path, by, body).await.status, status);
    }
    assert_eq!(world.count("SELECT count(*) FROM user_roles WHERE role = 'staff'").await, 0);
    mailing.end().await;
}

#[tokio::test]
async fn an_administrator_gets_the_link_of_a_new_user_only() {
    let mailing = Mailing::new().await;
    let world = &mailing.world;
    let support = world.holder_of(crate::roles::tenant_roles::SUPPORT).await.access;
    let user = json!({"tenant_id": "acme", "email": "ann@example.com"});
    let made = world.ask("POST", "/v1/admin/users", &world.root(), user).await.json();
    let path = format!("/v1/admin/users/{}/invite?tenant_id=acme", text_of(&made["user"], "id"));
    let invite = async |token: &str| world.ask("POST", &path, token, json!({"show_link": true})).await;
    assert_eq!(invite(&support).await.status, 403);
    let link = text_of(&invite(&world.root()).await.json(), "link");
    assert_eq!(world.count("SELECT count(*) FROM mail_outbox WHERE purpose = 'reset'").await, 0);
    assert!(mailing.reset(link.split_once("token=").unwrap().1, PASSWORD).await.status.is_success());
    assert_eq!(invite(&world.root()).await.errors(), ["show_link: in_use"]);
    mailing.end().await;
}

#[tokio::test]
async fn a_shown_link_stops_at_a_new_privilege_and_at_the_first_login() {
    use crate::roles::tenant_roles::{ADMIN, SUPPORT};
    let mailing = Mailing::new().await;
    let (world, root) = (&mailing.world, mailing.world.root());
    let user = json!({"tenant_id": "acme", "email": "ann@example.com"});
    let ann = text_of(&world.ask("POST", "/v1/admin/users", &root, user).await.json()["user"], "id");
    let path = format!("/v1/admin/users/{ann}/invite?tenant_id=acme");
    world.change_role(&root, &ann, json!({"add": [SUPPORT]})).await;
    let link = text_of(&world.ask("POST", &path, &root, json!({"show_link": true})).await.json(), "link");
    let token = link.split_once("token=").unwrap().1;
    // A weak password tests the link without using it.
    let refusal = async || mailing.reset(token, "x").await.refusal().1;
    for (change, code) in [
        (json!({"add": [ADMIN]}), "invalid_mail_token"),
        (json!({"add": ["editor"], "remove": [ADMIN]}), "validation_failed"),
    ] {
        assert_eq!(world.change_role(&root, &ann, change).await.status, 200);
        assert_eq!(refusal().await, code);
    }
    world.sql("UPDATE users SET last_login_at = created_at").await;
    assert_eq!(refusal().await, "invalid_mail_token");

    world.clock.advance(Duration::from_secs(61));
    assert_eq!(world.ask("POST", &path, &world.root(), json!({})).await.status, 204);
    let mailed = mailing.delivered(1).await[0].token();
    assert!(mailing.reset(&mailed, PASSWORD).await.status.is_success());
    mailing.end().await;
}
