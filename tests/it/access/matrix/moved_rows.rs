//! The rows of a user and a client that have moved here. The user has an imported passkey and a former subject. The client
//! names its API by `audience`, and the organization by Keycloak's scope.

use std::time::Duration;

use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_service::access::{AccessPoint, AccessRefusal};
use serde_json::json;

use super::api_key_rows::closes_api;
use super::{Matrix, Reason, email_of, is_open, reasons};
use crate::access::forward_auth::SITE;
use crate::login::authenticator::SoftPasskey;
use crate::oauth::{ASK, CALLBACK, encoded, with};
use crate::world::page_browser::PageBrowser;
use crate::world::{TokenPair, payload};

const METHOD: FirstFactor = FirstFactor::Passkey;
const FORMER_ID: &str = "auth0|ann";
const SCOPES: [&str; 3] = ["openid", "account", "organization"];
const CLIENT: (&str, &str) = ("client_id", "web");

async fn request_code(browser: &mut PageBrowser<'_>) -> Option<String> {
    let params = with(&ASK, &[CLIENT, ("scope", "openid account organization:globex"), ("audience", SITE)]);
    let page = Box::pin(browser.open(&format!("/oauth2/authorize?{}", encoded(&params)))).await;
    page.answer.header("location").filter(|to| to.starts_with(CALLBACK))?;
    page.sent("code")
}

impl Matrix {
    /// Replaces the user with the passkey by an imported member of `globex`, and returns her id.
    async fn move_user_and_client(&mut self) -> String {
        self.passkey = SoftPasskey::new(2);
        let (world, email) = (&self.mailing.world, email_of(&METHOD));
        world.set(json!({"organizations": {}})).await;
        world.add_scopes("acme", json!([{"name": "organization"}])).await;
        let client = json!({"redirect_uris": [CALLBACK], "scopes": SCOPES, "first_party": true, "organizations": "optional",
            "keycloak_profile": true, "exceptions": {"former_subject": true, "audience_parameter": true}});
        world.put_client("acme", "web", client).await;
        assert!(world.on_user("DELETE", &world.id_of(email).await, "").await.status.is_success());
        let user = Box::pin(world.import_with_passkey(email, FORMER_ID, &self.passkey)).await;
        world.add_organization_named("globex").await;
        world.give_membership("globex", &user, "member").await;
        user
    }

    async fn wrong_moved_cells(&self, user: &str, reason: Reason, change: impl Future) -> Vec<String> {
        let world = &self.mailing.world;
        // Beyond the revocations of the reason before.
        world.clock.advance(Duration::from_secs(61));
        let consent = json!({"tenant_id": "acme", "user_id": user, "client_id": "web", "scopes": SCOPES});
        world.ask("POST", "/v1/admin/consents/upsert", &world.root(), consent).await;
        let mut browser = Box::pin(self.log_in(&METHOD, "")).await.unwrap();
        let (used, kept) =
            (request_code(&mut browser).await.unwrap(), request_code(&mut browser).await.unwrap());
        let TokenPair { access, refresh } = TokenPair::of(&world.redeem(&used, &[CLIENT]).await);
        let claims = payload(&access);
        assert_eq!([&claims["sub"], &claims["aud"], &claims["org_name"]], [FORMER_ID, SITE, "globex"]);
        assert_eq!(world.get("/v1/mfa", &access).await.status, 401, "a token for an API opens only userinfo");

        change.await;
        let cells = [
            (AccessPoint::Authorize, request_code(&mut browser).await.is_some()),
            (AccessPoint::CodeExchange, world.redeem(&kept, &[CLIENT]).await.status == 200),
            (AccessPoint::Userinfo, world.accepts(&access).await),
            (AccessPoint::Introspection, self.introspect(&access).await["active"] == true),
            (AccessPoint::Introspection, self.introspect(&refresh).await["active"] == true),
            (AccessPoint::Refresh, self.refresh_at("web", &refresh).await.status == 200),
            (AccessPoint::BrowserLogin, Box::pin(self.log_in(&METHOD, "&client_id=app")).await.is_some()),
        ];
        let is_expected = |point: AccessPoint| {
            is_open(&METHOD, point, reason) && (point == AccessPoint::BrowserLogin || !closes_api(reason))
        };
        cells
            .into_iter()
            .filter(|(point, accepted)| *accepted != is_expected(*point))
            .map(|(point, accepted)| format!("{point:?} with {reason:?}: accepted is {accepted}"))
            .collect()
    }
}

#[tokio::test]
async fn a_moved_user_at_a_moved_client_meets_every_reason_to_refuse() {
    let mut matrix = Box::pin(Matrix::new(None, &[])).await;
    let (user, mut wrong) = (Box::pin(matrix.move_user_and_client()).await, Vec::new());
    for reason in reasons() {
        let change = Box::pin(matrix.set_reason(&METHOD, reason, true));
        wrong.extend(Box::pin(matrix.wrong_moved_cells(&user, reason, change)).await);
        Box::pin(matrix.set_reason(&METHOD, reason, false)).await;
    }
    let leave = Box::pin(matrix.mailing.world.sql("DELETE FROM organization_members"));
    let reason = Reason::Refusal(AccessRefusal::NotMember);
    wrong.extend(Box::pin(matrix.wrong_moved_cells(&user, reason, leave)).await);
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    matrix.mailing.end().await;
}
