//! The rows of an agent that holds a code and tokens for an API of the tenant.

use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_service::access::{AccessPoint, AccessRefusal};
use serde_json::json;

use super::{GATEWAY_PASSWORD, Matrix, Reason, is_open};
use crate::access::agents::{authorization_path, redeem, refresh};
use crate::oauth::{CALLBACK, basic};
use crate::world::TokenPair;
use crate::world::page_browser::PageBrowser;

/// It is never fetched, because the client has the redirect URI.
pub(super) const AGENT: &str = "https://agent.example/client.json";
/// How the agent's `resources` spell the URL of the API. The API's rule must apply all the same.
pub(super) const LISTED_URL: &str = "https://WIKI.example:443/";

impl Matrix {
    pub(super) async fn add_agent(&self) {
        let agent = json!({"metadata_url": AGENT, "redirect_uris": [CALLBACK], "resources": [LISTED_URL],
            "scopes": ["openid"], "providers": ["password", "corp"], "require_verified_email": true});
        self.mailing.world.put_client("acme", "agent", agent).await;
        self.set(&FirstFactor::Password, AccessRefusal::ApiNotAllowed, false).await;
    }

    pub(super) async fn agent_credentials(&self, browser: &PageBrowser<'_>) -> (String, TokenPair) {
        let mut browser = browser.clone();
        // The agent may have only the first of these scopes.
        let asked = browser.open(&authorization_path(AGENT, &[("scope", "openid email")])).await;
        let consent = browser.follow(&asked).await;
        let kept = browser.submit(&consent, &[("answer", "allow")]).await.sent("code").unwrap();
        let used = browser.submit(&consent, &[("answer", "allow")]).await.sent("code").unwrap();
        let tokens = TokenPair::of(&redeem(&self.mailing.world, AGENT, &used).await);
        assert_eq!(tokens.claims().scope, "openid");
        (kept, tokens)
    }

    pub(super) async fn wrong_agent_cells(
        &self,
        method: &FirstFactor,
        reason: Reason,
        browser: &PageBrowser<'_>,
        (code, tokens): &(String, TokenPair),
    ) -> Vec<String> {
        let (world, gateway) = (&self.mailing.world, basic("gateway", GATEWAY_PASSWORD));
        let is_active = async |token: &str| {
            let told = world
                .form("/t/acme/oauth2/introspect", &[("authorization", &gateway)], &[("token", token)])
                .await;
            told.json()["active"] == true
        };
        let asked = browser.clone().open(&authorization_path(AGENT, &[])).await;
        let cells = [
            (
                AccessPoint::Authorize,
                asked.answer.header("location").is_some_and(|to| to.contains("consent?")),
            ),
            (AccessPoint::CodeExchange, redeem(world, AGENT, code).await.status == 200),
            (AccessPoint::Userinfo, world.get("/userinfo", &tokens.access).await.status == 200),
            (AccessPoint::Introspection, is_active(&tokens.access).await),
            (AccessPoint::Introspection, is_active(&tokens.refresh).await),
            (AccessPoint::Refresh, refresh(world, AGENT, &tokens.refresh).await.status == 200),
        ];
        let is_api_open =
            !matches!(reason, Reason::Refusal(AccessRefusal::AudienceRemoved | AccessRefusal::ApiNotAllowed));
        cells
            .into_iter()
            .filter(|(point, accepted)| *accepted != (is_api_open && is_open(method, *point, reason)))
            .map(|(point, accepted)| {
                format!("an agent by {method:?} at {point:?} with {reason:?}: accepted is {accepted}")
            })
            .collect()
    }
}
