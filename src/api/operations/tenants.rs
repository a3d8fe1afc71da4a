//! Tenants, their own databases, and the test of an administrator's token.

use std::borrow::Cow;
use std::sync::Arc;

use hellojohn_control::documents::{Tenant, TenantPatch, TenantRole};
use hellojohn_control::{Slug, Timestamp};
use hellojohn_crypto::secret::SecretString;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::ser::{SerializeMap as _, Serializer};
use serde::{Deserialize, Serialize};

use crate::Auth;
use crate::operation::operations;
use crate::page::{PageItem, PageOf};
use crate::parameter::{
    CONSISTENCY, CURSOR, IDEMPOTENCY_KEY, IF_MATCH, IF_NONE_MATCH, LIMIT, MIN_INDEX, SLUG,
};
use crate::request::MergePatch;
use crate::response::{APPLIED_INDEX, ETAG, REPLAYED, ResponseSpec, WRITTEN, body, empty};
use crate::schema::{IgnoredSchema, NodeNameSchema, schema_of, with_document_fields};

/// Most characters of a search for tenants or clients.
pub const MAX_SEARCH: usize = 200;

pub(super) const CLEANUP_PENDING: ResponseSpec = empty(
    "The deletion is done, and all affected tokens are invalid. The user database did not answer, or has many \
     of them. A job revokes their rows later.",
)
.or_body::<CleanupPending>("application/json")
.headers(&[APPLIED_INDEX, REPLAYED]);
const TENANT: ResponseSpec = body("The tenant; 201 if it is new.").headers(&[ETAG, APPLIED_INDEX, REPLAYED]);

operations! {
    /// Test an administrator's token
    Ping() = Get "/v1/admin/ping" {
        tag: "tenants", plane: User, guard: Auth::FIND_USERS,
        parameters: [CONSISTENCY, MIN_INDEX],
        response: Pong,
        statuses: [200: body("The node that answered, and the caller.").headers(&[APPLIED_INDEX])],
    }

    /// List tenants
    ListTenants() = Get "/v1/admin/tenants" {
        tag: "tenants", plane: Control, guard: Auth::READ,
        parameters: [LIMIT, CURSOR, CONSISTENCY, MIN_INDEX],
        query: TenantFilter,
        response: PageOf<ShownTenant>,
        statuses: [200: body("A page of tenants.").headers(&[APPLIED_INDEX])],
    }

    /// Get a tenant
    GetTenant(slug: SLUG) = Get "/v1/admin/tenants/{slug}" {
        tag: "tenants", plane: Control, guard: Auth::READ,
        parameters: [CONSISTENCY, MIN_INDEX],
        response: ShownTenant,
        statuses: [200: TENANT],
        codes: [TenantNotFound],
    }

    /// Create or change a tenant
    ///
    /// The body is a merge patch (RFC 7396): an absent field does not change, `null` resets a field to its default, and
    /// an array replaces the old one. The answer of a GET can be sent back. The first `issuerMode: path` also creates
    /// signing keys for the tenant. A tenant in `ADMIN_TENANTS` cannot be suspended, cannot use path mode and cannot
    /// have its own database (422 `admin_tenant`). `issuerOverride` cannot be another issuer of this installation (422
    /// `reserved_issuer`). The host of `publicUrl` cannot be that of the installation (422 `reserved_domain`) or of
    /// another tenant (422 `domain_in_use`). The database of a new `userStore.dsn` must answer (`tenant_db_error`).
    PutTenant(slug: SLUG) = Put "/v1/admin/tenants/{slug}" {
        tag: "tenants", plane: Control, guard: Auth::MANAGE,
        parameters: [IF_MATCH, IF_NONE_MATCH, IDEMPOTENCY_KEY],
        query: PutTenantQuery,
        request: MergePatch<TenantPatchSchema>,
        example: r#"{"name": "Acme", "settings": {"issuerMode": "path", "tokens": {"accessTtlSeconds": 600}}}"#,
        response: ShownTenant,
        statuses: [200: TENANT, 201: TENANT],
        codes: [TenantNotFound, PreconditionFailed, LimitReached, UpgradePending, TenantDbError],
    }

    /// Delete a tenant
    ///
    /// This also deletes its clients, scopes and keys. The users stay in the database, but cannot log in. A later
    /// tenant with the same slug does not get them: they are deleted when it is first used. A tenant in `ADMIN_TENANTS`
    /// cannot be deleted (422 `admin_tenant`).
    DeleteTenant(slug: SLUG) = Delete "/v1/admin/tenants/{slug}" {
        tag: "tenants", plane: Control, guard: Auth::Admin,
        parameters: [IF_MATCH, IDEMPOTENCY_KEY],
        statuses: [200: CLEANUP_PENDING, 204: WRITTEN],
        codes: [TenantNotFound, PreconditionFailed, UpgradePending],
    }

    /// List the workload issuers that need no pasted keys
    ///
    /// The node tries to fetch the keys of each issuer that has `jwks`. It waits at most three seconds.
    ListDiscoverableIssuers(slug: SLUG) = Get "/v1/admin/tenants/{slug}/discoverable-issuers" {
        tag: "tenants", plane: Control, guard: Auth::READ,
        parameters: [CONSISTENCY, MIN_INDEX],
        response: DiscoverableIssuers,
        statuses: [200: body("The issuers that publish keys.").headers(&[APPLIED_INDEX])],
        codes: [TenantNotFound],
    }

    /// Test the tenant's own database
    ///
    /// The node that gets the request makes the test.
    TestUserStore(slug: SLUG) = Post "/v1/admin/tenants/{slug}/user-store/test-connection" {
        tag: "tenants", plane: User, guard: Auth::Admin,
        response: UserStoreTest,
        statuses: [200: body("The database answers.")],
        codes: [TenantNotFound, TenantDbMissing, TenantDbError],
    }

    /// Migrate the tenant's own database
    MigrateUserStore(slug: SLUG) = Post "/v1/admin/tenants/{slug}/user-store/migrate" {
        tag: "tenants", plane: User, guard: Auth::Admin,
        response: UserStoreMigration,
        statuses: [200: body("The database has all migrations.")],
        codes: [TenantNotFound, TenantDbMissing, TenantDbError],
    }
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Ping")]
pub struct Pong {
    #[schemars(extend("const" = "ok"))]
    pub status: String,
    #[schemars(with = "NodeNameSchema")]
    pub node_id: String,
    pub subject: String,
    pub tenant: String,
    /// The caller's roles in `tenant`. Absent for an administrator of the installation.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tenant_roles: Vec<TenantRole>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct DiscoverableIssuers {
    /// Their names in `workloadIssuers`.
    pub issuers: Vec<String>,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct TenantFilter {
    /// Part of the slug or the name, in any case.
    #[schemars(length(max = MAX_SEARCH), extend("example" = "ac"))]
    pub q: Option<String>,
    /// Words of the slug or the name. Each must begin a word, in any order. Case, accents and punctuation do not count.
    #[schemars(length(max = MAX_SEARCH), extend("example" = "ac"))]
    pub search: Option<String>,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct PutTenantQuery {
    /// `1`: accept a new `userStore.dsn` although its database does not answer, or lacks the users of the tenant.
    #[schemars(extend("example" = "1"))]
    pub force: Option<String>,
    // A leader of version 0.2 ignores these three parameters.
    /// An identity provider of the tenant, for `offer_at` and `withdraw_from`. The tenant and those clients change
    /// together or not at all.
    pub provider: Option<String>,
    /// The clients that get `provider` as a login method, separated by commas.
    pub offer_at: Option<String>,
    /// The clients that lose `provider` as a login method, separated by commas.
    pub withdraw_from: Option<String>,
}

impl PutTenantQuery {
    /// Whether the write also changes clients.
    pub fn changes_clients(&self) -> bool {
        self.offer_at.is_some() || self.withdraw_from.is_some()
    }
}

/// A tenant without its secrets. Callers read its JSON with `field!(Tenant.…)`.
#[derive(Debug)]
pub struct ShownTenant(pub Arc<Tenant>);

impl Serialize for ShownTenant {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let tenant = &*self.0;
        let mut map = serializer.serialize_map(None)?;
        map.serialize_entry("slug", &tenant.slug)?;
        tenant.show_members(&mut map)?;
        map.serialize_entry("revision", &tenant.revision)?;
        map.serialize_entry("created_at", &tenant.created_at)?;
        map.serialize_entry("updated_at", &tenant.updated_at)?;
        map.end()
    }
}

impl JsonSchema for ShownTenant {
    fn schema_name() -> Cow<'static, str> {
        "Tenant".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let own = json_schema!({
            "type": "object",
            "description": "A tenant. An answer shows only whether each secret is set.",
            "required": ["slug", "revision", "created_at", "updated_at"],
            "properties": {
                "slug": schema_of::<Slug>(generator),
                "revision": {"type": "integer", "minimum": 1},
                "created_at": schema_of::<Timestamp>(generator),
                "updated_at": schema_of::<Timestamp>(generator),
            },
        });
        with_document_fields(own, Tenant::describe, generator)
    }
}

impl PageItem for ShownTenant {
    const PAGE: &'static str = "TenantPage";
}

/// A merge patch of a tenant from a caller, with secrets in plaintext.
pub type TenantInput = TenantPatch<SecretString>;

#[derive(Debug)]
pub struct TenantPatchSchema;

impl JsonSchema for TenantPatchSchema {
    fn schema_name() -> Cow<'static, str> {
        "TenantPatch".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let ignored = schema_of::<IgnoredSchema>(generator);
        let own = json_schema!({
            "type": "object",
            "description": "A merge patch of a tenant.",
            "properties": {
                "slug": name_in_path_schema(),
                "revision": ignored, "created_at": ignored, "updated_at": ignored,
            },
        });
        with_document_fields(own, Tenant::describe, generator)
    }
}

pub(super) fn name_in_path_schema() -> Schema {
    json_schema!({
        "type": "string",
        "description": "The name in the path, or absent. Another name is answered with 422 `mismatch`.",
        "x-ignored": true,
    })
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct CleanupPending {
    #[schemars(extend("const" = "pending"))]
    pub cleanup: String,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct UserStoreTest {
    #[schemars(extend("const" = true))]
    pub ok: bool,
    pub server_version: String,
    /// `unknown`: the database has migrations of a newer release. `altered`: a migration differs from the one in this
    /// release.
    #[schemars(extend("enum" = ["current", "pending", "unknown", "altered"]))]
    pub migrations: String,
    /// Number of missing migrations.
    pub pending: usize,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct UserStoreMigration {
    /// Number of migrations that were run.
    pub applied: usize,
}
