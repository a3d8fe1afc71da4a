//! Workloads: pods and pipelines that authenticate as a client with a token of their platform (RFC 7523 §2.2).

use std::collections::BTreeMap;

use super::ClientJwks;
use super::declare::object;
use super::value::TextRule;
use crate::validate::DocumentErrors;

const ISSUERS_PER_TENANT: usize = 32;
/// Claims that name a project or its owner at GitHub and GitLab. A stranger's pipeline can match others, such as `ref`.
const OWNER_CLAIMS: [&str; 4] = ["repository_id", "repository_owner_id", "project_id", "namespace_id"];

object! {
    /// A platform whose tokens the tenant trusts.
    pub struct WorkloadIssuer in "camelCase", patch WorkloadIssuerPatch {
        /// The exact `iss` of its tokens.
        RecentLogin url: String [TextRule::WebUrl("https://gitlab.acme.example")] = String::new();
        /// Its public keys. Default: those that its discovery document names.
        RecentLogin jwks: Option<ClientJwks> = None;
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

impl Workload {
    pub(super) fn check_rules(&self, errors: &mut DocumentErrors) {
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
