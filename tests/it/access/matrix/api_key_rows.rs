//! The rows of an API key for a protected site.

use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_service::access::{AccessPoint, AccessRefusal};
use serde_json::json;

use super::{CALLED, Matrix, RESOURCE, Reason, is_open};
use crate::access::forward_auth::{SITE, ask_as_proxy};
use crate::sessions::api_keys::key_on;
use crate::world::page_browser::PageBrowser;

/// What the form of `/account/keys` needs beside a name.
pub(super) const KEY_FORM: [(&str, &str); 3] = [("client", "app"), ("api", "site"), ("days", "1")];

/// Whether the key's API refuses.
pub(super) fn closes_api(reason: Reason) -> bool {
    matches!(reason, Reason::Refusal(AccessRefusal::AudienceRemoved | AccessRefusal::ApiNotAllowed))
}

/// A key is open where its access point is, but it is for an API, and the age of its login does not count.
pub(super) fn is_key_open(method: &FirstFactor, point: AccessPoint, reason: Reason) -> bool {
    !closes_api(reason)
        && (reason == Reason::Refusal(AccessRefusal::LoginTooOld) || is_open(method, point, reason))
}

impl Matrix {
    /// `app` and `web` have keys for the API `site`, while they list it.
    pub(super) async fn list_key_api(&self, is_listed: bool) {
        for (client, mut resources) in [("app", vec![RESOURCE]), ("web", Vec::new())] {
            resources.extend(is_listed.then_some(SITE));
            let patch = json!({"resources": resources, "api_key_max_days": 1});
            self.mailing.world.put_client("acme", client, patch).await;
        }
    }

    pub(super) async fn api_key(&self, browser: &PageBrowser<'_>) -> String {
        // A user can have only so many.
        self.mailing.world.sql("DELETE FROM token_families WHERE api_key_hash IS NOT NULL").await;
        let page = Box::pin(browser.clone().submit_api_key(&KEY_FORM)).await.unwrap();
        key_on(&page).unwrap_or_else(|| unreachable!("{}", page.text()))
    }

    pub(super) async fn wrong_key_cells(
        &self,
        method: &FirstFactor,
        reason: Reason,
        key: &str,
    ) -> Vec<String> {
        let checked =
            ask_as_proxy(&self.mailing.world, "/", &[("authorization", &format!("Bearer {key}"))]).await;
        let cells = [
            (AccessPoint::ForwardAuth, checked.status == 200),
            (AccessPoint::Introspection, self.introspect(key).await["active"] == true),
            (
                AccessPoint::TokenExchange,
                self.relay.exchange(&self.mailing.world, key, CALLED, &[]).await.status == 200,
            ),
        ];
        cells
            .into_iter()
            .filter(|(point, accepted)| *accepted != is_key_open(method, *point, reason))
            .map(|(point, accepted)| {
                format!("an API key by {method:?} at {point:?} with {reason:?}: accepted is {accepted}")
            })
            .collect()
    }
}
