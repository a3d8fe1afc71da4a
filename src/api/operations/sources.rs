//! Identity providers, directories, SCIM sources and setup links, one by one, and their activity.

use std::borrow::Cow;

use hellojohn_control::documents::SourceField;
use hellojohn_domain::sources::activity::SourceActivity;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::Auth;
use crate::operation::operations;
use crate::page::{PageItem, PageOf};
use crate::parameter::{
    CONSISTENCY, CURSOR, IDEMPOTENCY_KEY, IF_MATCH, IF_NONE_MATCH, LIMIT, MIN_INDEX, Parameter, SLUG,
};
use crate::request::MergePatch;
use crate::response::{APPLIED_INDEX, ETAG, REPLAYED, ResponseSpec, WRITTEN, body};

const NAME: Parameter = Parameter::path("name", |_| json_schema!({"type": "string", "maxLength": 32}))
    .about("The name of the source.")
    .example("corp");
const KIND: Parameter = Parameter::path("kind", kind_schema)
    .about("The field of the tenant's settings that holds the source.")
    .example("scimSources");
const SOURCE: ResponseSpec =
    body("The source. The status is 201 if it is new.").headers(&[ETAG, APPLIED_INDEX, REPLAYED]);

fn kind_schema(_: &mut SchemaGenerator) -> Schema {
    let names = SourceField::ALL.map(SourceField::as_str);
    json_schema!({"type": "string", "enum": names})
}

operations! {
    /// List the identity providers, directories, SCIM sources or setup links of a tenant
    ListSources(slug: SLUG, kind: KIND) = Get "/v1/admin/tenants/{slug}/settings/{kind}" {
        tag: "tenants", plane: Control, guard: Auth::READ,
        parameters: [LIMIT, CURSOR, CONSISTENCY, MIN_INDEX],
        query: SourceListFilter,
        response: PageOf<ShownSource>,
        statuses: [200: body("A page of sources, in the order of their names.").headers(&[APPLIED_INDEX])],
        codes: [TenantNotFound],
    }

    /// Get an identity provider, directory, SCIM source or setup link
    GetSource(slug: SLUG, kind: KIND, name: NAME) = Get "/v1/admin/tenants/{slug}/settings/{kind}/{name}" {
        tag: "tenants", plane: Control, guard: Auth::READ,
        parameters: [CONSISTENCY, MIN_INDEX],
        response: ShownSource,
        statuses: [200: SOURCE],
        codes: [TenantNotFound, SourceNotFound],
    }

    /// Create or change an identity provider, directory, SCIM source or setup link
    ///
    /// The body is a merge patch (RFC 7396) of this entry of the tenant's settings. The `ETag` is the tenant's.
    PutSource(slug: SLUG, kind: KIND, name: NAME) = Put "/v1/admin/tenants/{slug}/settings/{kind}/{name}" {
        tag: "tenants", plane: Control, guard: Auth::MANAGE,
        parameters: [IF_MATCH, IF_NONE_MATCH, IDEMPOTENCY_KEY],
        request: MergePatch<SourcePatchSchema>,
        example: r#"{"domains": ["corp.example"]}"#,
        response: ShownSource,
        statuses: [200: SOURCE, 201: SOURCE],
        codes: [TenantNotFound, PreconditionFailed, LimitReached, UpgradePending, TenantDbMissing, TenantDbError],
    }

    /// Delete an identity provider, directory, SCIM source or setup link
    DeleteSource(slug: SLUG, kind: KIND, name: NAME) = Delete "/v1/admin/tenants/{slug}/settings/{kind}/{name}" {
        tag: "tenants", plane: Control, guard: Auth::MANAGE,
        parameters: [IF_MATCH, IDEMPOTENCY_KEY],
        statuses: [204: WRITTEN],
        codes: [TenantNotFound, SourceNotFound, ValidationFailed, PreconditionFailed, UpgradePending, TenantDbError],
    }

    /// Show the activity of an identity provider, directory or SCIM source
    GetSourceActivity(slug: SLUG, name: NAME) = Get "/v1/admin/tenants/{slug}/sources/{name}" {
        tag: "users", plane: User, guard: Auth::READ,
        response: SourceActivityList,
        statuses: [200: body("One item for each source that has this name.")],
        codes: [TenantNotFound, TenantDbError],
    }
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SourceActivityList {
    pub items: Vec<SourceActivity>,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct SourceListFilter {
    /// Only the sources of the organization with this ID.
    pub organization: Option<String>,
}

/// A source without its secrets.
#[derive(Debug, Serialize, Deserialize)]
pub struct ShownSource {
    pub name: String,
    #[serde(flatten)]
    pub fields: Map<String, Value>,
}

impl JsonSchema for ShownSource {
    fn schema_name() -> Cow<'static, str> {
        "NamedSource".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "object",
            "description": "The name, and the fields of a `SocialProvider`, `Directory`, `ScimSource` or `SetupLink`.",
            "required": ["name"],
            "properties": {"name": {"type": "string"}},
            "additionalProperties": true,
        })
    }
}

impl PageItem for ShownSource {
    const PAGE: &'static str = "SourcePage";
}

#[derive(Debug)]
pub struct SourcePatchSchema;

impl JsonSchema for SourcePatchSchema {
    fn schema_name() -> Cow<'static, str> {
        "SourcePatch".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "object",
            "description": "A `SocialProviderPatch`, `DirectoryPatch`, `ScimSourcePatch` or `SetupLinkPatch`.",
            "additionalProperties": true,
        })
    }
}
