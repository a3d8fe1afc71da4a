//! The rows of default audiences. The client `portal` names the client `reports` and an API. If one of them refuses the user,
//! new tokens go on without it, and a token that names it is refused.

use std::time::Duration;

use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_service::access::{AccessPoint, AccessRefusal};
use serde_json::{Value, json};

use super::Matrix;
use crate::access::apis::WIKI;
use crate::oauth::{ASK, CALLBACK, encoded, with};
use crate::roles::tenant_roles::AUDITOR;
use crate::world::TokenPair;
use crate::world::page_browser::PageBrowser;

const REPORTS: &str = "reports";

/// Each reason of an audience, and the audience that has it.
const REASONS: [(AccessRefusal, &str); 8] = [
    (AccessRefusal::ClientDisabled, REPORTS),
    (AccessRefusal::OrganizationAccount, REPORTS),
    (AccessRefusal::NotAllowed, REPORTS),
    (AccessRefusal::EmailUnverified, REPORTS),
    (AccessRefusal::OutsideNetworks, REPORTS),
    (AccessRefusal::MfaRequired, REPORTS),
    (AccessRefusal::AudienceRemoved, WIKI.1),
    (AccessRefusal::ApiNotAllowed, WIKI.1),
];

impl Matrix {
    pub(super) async fn wrong_audience_cells(&self, methods: &[FirstFactor]) -> Vec<String> {
        let (world, mut wrong) = (&self.mailing.world, Vec::new());
        let reports = json!({"providers": ["password", "corp"], "require_verified_email": true});
        world.put_client("acme", REPORTS, reports).await;
        let portal = json!({"redirect_uris": [CALLBACK], "scopes": ["openid"], "providers": ["password", "corp"],
            "resources": [WIKI.1], "default_audiences": [REPORTS, WIKI.1], "exceptions": {"password_grant": true}});
        world.put_client("acme", "portal", portal).await;
        for method in methods {
            // Beyond the pause between two mailed codes.
            world.clock.advance(Duration::from_secs(61));
            let browser = Box::pin(self.log_in(method, "")).await.unwrap();
            for (refusal, refusing) in REASONS {
                let earlier = Box::pin(self.portal_tokens(&browser)).await;
                assert_eq!(
                    earlier.claims().aud,
                    ["portal", REPORTS, WIKI.1],
                    "{method:?} before {refusal:?}"
                );
                Box::pin(self.set_at_audience(method, refusal, true)).await;
                for (point, named) in Box::pin(self.named_audiences(method, &browser, &earlier)).await {
                    let is_waived = refusal == AccessRefusal::MfaRequired && method.is_two_factors()
                        // A directory that vouches for the email address confirms it again.
                        || refusal == AccessRefusal::EmailUnverified
                            && point == AccessPoint::TokenLogin
                            && *method != FirstFactor::Password;
                    let mut expected = vec!["portal", REPORTS, WIKI.1];
                    expected.retain(|name| is_waived || *name != refusing);
                    let is_refused = point == AccessPoint::Introspection && !is_waived;
                    let expected = json!((!is_refused).then_some(expected));
                    if named != expected {
                        wrong.push(format!(
                            "{method:?} at {point:?} with {refusal:?} of an audience: {named}"
                        ));
                    }
                }
                Box::pin(self.set_at_audience(method, refusal, false)).await;
            }
        }
        wrong
    }

    async fn portal_tokens(&self, browser: &PageBrowser<'_>) -> TokenPair {
        let (mut browser, portal) = (browser.clone(), ("client_id", "portal"));
        let path = format!("/oauth2/authorize?{}", encoded(&with(&ASK, &[portal, ("scope", "openid")])));
        let code = browser.open(&path).await.sent("code").unwrap();
        TokenPair::of(&self.mailing.world.redeem(&code, &[portal]).await)
    }

    /// The `aud` of an earlier token while it is active, and of the token of each grant.
    async fn named_audiences(
        &self,
        method: &FirstFactor,
        browser: &PageBrowser<'_>,
        earlier: &TokenPair,
    ) -> Vec<(AccessPoint, Value)> {
        let aud = |tokens: TokenPair| json!(tokens.claims().aud);
        let mut named = vec![
            (AccessPoint::Introspection, self.introspect(&earlier.access).await["aud"].clone()),
            (AccessPoint::Refresh, aud(TokenPair::of(&self.refresh_at("portal", &earlier.refresh).await))),
            (AccessPoint::CodeExchange, aud(Box::pin(self.portal_tokens(browser)).await)),
        ];
        // Last, because a login changes the account.
        let by_password = Box::pin(self.request_by_password(method, "portal")).await;
        named.extend(by_password.map(|response| (AccessPoint::TokenLogin, aud(TokenPair::of(&response)))));
        named
    }

    /// Makes the reason hold for an audience and not for `portal`, or undoes that.
    async fn set_at_audience(&self, method: &FirstFactor, refusal: AccessRefusal, holds: bool) {
        let (client, patch) = match refusal {
            AccessRefusal::ClientDisabled => (REPORTS, json!({"enabled": !holds})),
            AccessRefusal::OrganizationAccount => {
                let statement = if holds {
                    "UPDATE users SET account_origin = 'organization'"
                } else {
                    "UPDATE users SET account_origin = 'tenant'"
                };
                self.mailing.world.sql(statement).await;
                (REPORTS, json!({"exclude_organization_accounts": holds}))
            }
            AccessRefusal::NotAllowed => (REPORTS, json!({"access": holds.then(|| json!({"allow": []}))})),
            AccessRefusal::OutsideNetworks => {
                (REPORTS, json!({"require": holds.then(|| json!({"networks": ["192.0.2.0/24"]}))}))
            }
            AccessRefusal::MfaRequired => {
                (REPORTS, json!({"two_factor_roles": Vec::from_iter(holds.then_some(AUDITOR))}))
            }
            AccessRefusal::AudienceRemoved => {
                ("portal", json!({"resources": Vec::from_iter((!holds).then_some(WIKI.1))}))
            }
            _ => return Box::pin(self.set(method, refusal, holds)).await,
        };
        self.mailing.world.put_client("acme", client, patch).await;
    }
}
