//! Export, plan and apply a tenant's configuration files.

use std::collections::BTreeMap;

use hellojohn_control::{Slug, limits};
use hellojohn_domain::control_plane::tenant_files::{PLANS_PER_REQUEST, TenantFiles, TenantPlan};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Auth;
use crate::operation::operations;
use crate::parameter::{CONSISTENCY, IDEMPOTENCY_KEY, MIN_INDEX, SLUG};
use crate::request::RequiredJson;
use crate::response::{APPLIED_INDEX, REPLAYED, body, empty};

operations! {
    /// Get a tenant's configuration without its defaults
    ExportTenantFiles(slug: SLUG) = Get "/v1/admin/tenants/{slug}/export" {
        tag: "tenants", plane: Control, guard: Auth::READ,
        parameters: [CONSISTENCY, MIN_INDEX],
        response: TenantFiles,
        statuses: [200: body("The configuration. Each stored secret is `true`.").headers(&[APPLIED_INDEX])],
        codes: [TenantNotFound, TenantDbMissing, TenantDbError],
    }

    /// Compare tenants with their configuration files
    ///
    /// Nothing is written. Mistakes in the files are listed in `problems`. `access` says how many users gain and lose
    /// access to each application.
    PlanTenantFiles() = Post "/v1/admin/plan" {
        // A plan tells whether a secret is the stored one, so it is not for auditors.
        tag: "tenants", plane: User, guard: Auth::MANAGE,
        parameters: [CONSISTENCY, MIN_INDEX],
        request: RequiredJson<PlanRequest>,
        example: r#"{"tenants": {"acme": {"tenant": {"name": "Acme"}}}}"#,
        response: TenantPlans,
        statuses: [200: body("A plan for each tenant, by slug.")],
        codes: [LimitReached, UpgradePending, TenantDbMissing, TenantDbError],
    }

    /// Create or change a tenant from its configuration files
    ///
    /// The tenant, its scopes and its clients change together or not at all, with the checks and rights of their PUTs.
    /// The permissions of roles follow in one transaction. If that fails, another apply completes them.
    ApplyTenantFiles(slug: SLUG) = Post "/v1/admin/tenants/{slug}/apply" {
        tag: "tenants", plane: Control, guard: Auth::MANAGE,
        parameters: [IDEMPOTENCY_KEY],
        request: RequiredJson<ApplyRequest>,
        statuses: [204: empty("The tenant is as its files say.").headers(&[APPLIED_INDEX, REPLAYED])],
        codes: [PreconditionFailed, LimitReached, UpgradePending, TenantDbMissing, TenantDbError],
    }
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PlanRequest {
    /// The files by slug.
    #[schemars(with = "BTreeMap<String, TenantFiles>", extend("maxProperties" = PLANS_PER_REQUEST))]
    pub tenants: BTreeMap<Slug, TenantFiles>,
    /// Whether to delete what the files lack.
    #[serde(default)]
    pub prune: bool,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct TenantPlans {
    pub items: Vec<TenantPlan>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ApplyRequest {
    pub files: TenantFiles,
    /// Whether to delete what the files lack.
    #[serde(default)]
    pub prune: bool,
    /// The `version` of the plan. The answer is 412 if the tenant has changed since.
    pub version: Option<String>,
    /// The `target` of the change `tenant.apply`.
    #[schemars(length(max = limits::TEXT))]
    pub message: Option<String>,
    /// Whether to set `settings.managedByFiles`.
    #[serde(default)]
    pub mark: bool,
}
