//! The scopes of a tenant.

use std::collections::BTreeMap;

use hellojohn_control::documents::scopes::ClaimSourcesSchema;
use hellojohn_control::documents::{ClaimSource, Scope};
use hellojohn_control::{ScopeName, ScopesMode, limits};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Auth;
use crate::operation::operations;
use crate::parameter::{CONSISTENCY, IDEMPOTENCY_KEY, IF_MATCH, MIN_INDEX, SLUG};
use crate::request::RequiredJson;
use crate::response::{APPLIED_INDEX, ETAG, REPLAYED, ResponseSpec, body};

const SCOPES: ResponseSpec = body("The scopes.").headers(&[ETAG, APPLIED_INDEX, REPLAYED]);

operations! {
    /// Get the scopes of a tenant
    GetScopes(slug: SLUG) = Get "/v1/admin/tenants/{slug}/scopes" {
        tag: "scopes", plane: Control, guard: Auth::READ,
        parameters: [CONSISTENCY, MIN_INDEX],
        response: ScopesBody,
        statuses: [200: SCOPES],
        codes: [TenantNotFound],
    }

    /// Replace or extend the scopes of a tenant
    ///
    /// A scope cannot be removed while a client or a consent uses it (409 `scope_in_use`).
    PutScopes(slug: SLUG) = Put "/v1/admin/tenants/{slug}/scopes" {
        tag: "scopes", plane: Control, guard: Auth::MANAGE,
        parameters: [IF_MATCH, IDEMPOTENCY_KEY],
        query: PutScopesQuery,
        request: RequiredJson<PutScopesBody>,
        example: r#"{"scopes": [{"name": "orders:read", "description": "See your orders", "claims": []}]}"#,
        response: ScopesBody,
        statuses: [200: SCOPES],
        codes: [TenantNotFound, ScopeInUse, PreconditionFailed, UpgradePending, TenantDbMissing, TenantDbError],
    }
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ScopeCatalogue")]
pub struct ScopesBody {
    #[schemars(length(max = limits::SCOPES_PER_TENANT))]
    pub scopes: Vec<Scope>,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct PutScopesQuery {
    /// `replace` (default): the body has all scopes. `merge`: add or change the scopes in the body.
    #[serde(default)]
    #[schemars(extend("example" = "merge"))]
    pub mode: ScopesMode,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "ScopeCatalogueInput")]
pub struct PutScopesBody {
    #[schemars(length(max = limits::SCOPES_PER_TENANT))]
    pub scopes: Vec<ScopeInput>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(inline)]
pub struct ScopeInput {
    pub name: ScopeName,
    /// The text that users see on the consent page.
    #[serde(default)]
    #[schemars(length(max = limits::TEXT), extend("x-default" = ""))]
    pub description: String,
    /// Without it, a standard scope such as `email` has its standard claims, and any other has none.
    #[serde(default, deserialize_with = "list_not_null", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Vec<String>", length(max = limits::LIST), extend("uniqueItems" = true))]
    #[schemars(extend("items" = {"type": "string", "minLength": 1, "maxLength": limits::TEXT, "example": "email"}))]
    pub claims: Option<Vec<String>>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(with = "ClaimSourcesSchema")]
    pub claim_sources: BTreeMap<String, ClaimSource>,
}

fn list_not_null<'de, D: serde::Deserializer<'de>>(from: D) -> Result<Option<Vec<String>>, D::Error> {
    Vec::deserialize(from).map(Some)
}

impl From<ScopeInput> for Scope {
    fn from(ScopeInput { name, description, claims, claim_sources }: ScopeInput) -> Self {
        Self {
            claims: claims.unwrap_or_else(|| Scope::standard_claims(&name)),
            name,
            description,
            claim_sources,
        }
    }
}

impl From<Scope> for ScopeInput {
    fn from(Scope { name, description, claims, claim_sources }: Scope) -> Self {
        Self { name, description, claims: Some(claims), claim_sources }
    }
}
