//! Workloads: pods and pipelines that authenticate as a client with a token of their platform (RFC 7523 §2.2).

use std::collections::BTreeMap;

use crate::documents::WorkloadJwks;
use crate::documents::declaration::declare::object;
use crate::documents::declaration::value::TextRule;
use crate::format::CLAIMS_FORMAT;
use crate::validate::DocumentErrors;

/// What SPIFFE IDs begin with.
pub const SPIFFE_SCHEME: &str = "spiffe://";
const ISSUERS_PER_TENANT: usize = 32;
/// Claims that name a project or its owner at GitHub and GitLab. A stranger's pipeline can match others, such as `ref`.
const OWNER_CLAIMS: [&str; 4] = ["repository_id", "repository_owner_id", "project_id", "namespace_id"];

object! {
    /// A platform whose tokens the tenant trusts.
    pub struct WorkloadIssuer in "camelCase", patch WorkloadIssuerPatch {
        /// The exact `iss` of its tokens. With a SPIFFE bundle, it can be the trust domain, such as `spiffe://example.org`.
        RecentLogin url: String [TextRule::IssuerUrl("https://gitlab.acme.example")] = String::new();
        /// Its public keys, or its SPIFFE bundle. They replace the keys that it publishes, and do not follow a rotation.
        /// Default: those that its discovery document names, or those at `bundleUrl`.
        RecentLogin jwks: Option<WorkloadJwks> = None;
        /// The URL of its SPIFFE bundle. Its tokens are then checked as JWT-SVIDs.
        RecentLogin bundle_url / "bundleUrl": Option<String>
            [TextRule::WebUrl("https://spire.acme.example:8443")] = None, since CLAIMS_FORMAT;
        /// The longest lifetime of an accepted token, in seconds. Default: one hour.
        RecentLogin max_token_seconds / "maxTokenSeconds": u32 [60..=86_400] = 3_600;
    }
    at most ISSUERS_PER_TENANT;
}

object! {
    /// The workload that may authenticate as a client.
    pub struct Workload in "snake_case", patch WorkloadPatch {
        /// The name of one of the tenant's `workloadIssuers`.
        RecentLogin issuer: String [TextRule::Short("cluster")] = String::new();
        /// The exact `sub` of its tokens.
        RecentLogin subject: Option<String> [TextRule::Short("system:serviceaccount:shop:orders")] = None;
        /// Claims that its tokens must have, each with its exact value. Without `subject`, one of them must be
        /// `repository_id`, `repository_owner_id`, `project_id` or `namespace_id`.
        RecentLogin claims: BTreeMap<String, String> [TextRule::Short("4711")] = BTreeMap::new();
    }
}

impl WorkloadIssuer {
    /// Whether its tokens are checked as JWT-SVIDs.
    pub fn is_spiffe(&self) -> bool {
        self.bundle_url.is_some() || self.jwks.as_ref().is_some_and(WorkloadJwks::is_bundle)
    }

    /// The trust domain, if `url` names one in place of an `iss`.
    pub fn trust_domain(&self) -> Option<&str> {
        self.url.strip_prefix(SPIFFE_SCHEME)
    }

    /// Whether it has a URL at which keys can be fetched.
    pub fn may_publish_keys(&self) -> bool {
        self.bundle_url.is_some() || self.trust_domain().is_none()
    }

    pub(crate) fn check_rules(&self, name: &str, errors: &mut DocumentErrors) {
        let Some(domain) = self.trust_domain() else { return };
        let field = format!("settings.workloadIssuers.{name}.url");
        let is_allowed = |sign: u8| matches!(sign, b'a'..=b'z' | b'0'..=b'9' | b'.' | b'-' | b'_');
        if !self.is_spiffe() {
            // Older releases can read this issuer, and every release must refuse it alike.
            errors.web_url(&field, &self.url);
        } else if !(1..=255).contains(&domain.len()) || !domain.bytes().all(is_allowed) {
            let message =
                "must be a trust domain in lower case and without a path, such as spiffe://example.org";
            errors.add(field, "invalid_value", message);
        }
    }
}

impl Workload {
    pub(crate) fn check_rules(&self, errors: &mut DocumentErrors) {
        for name in self.claims.keys() {
            errors.text("workload.claims", name);
        }
        if self.subject.is_none() && !OWNER_CLAIMS.iter().any(|name| self.claims.contains_key(*name)) {
            let message = format!(
                "other workloads of the issuer would get in; set it, or one of the claims {}",
                OWNER_CLAIMS.join(", ")
            );
            errors.add("workload.subject", "required", message);
        }
    }
}
