//! Clients of a tenant, and their secrets.

use std::borrow::Cow;
use std::sync::Arc;

use hellojohn_control::documents::{Client, ClientSecret};
use hellojohn_control::{ClientId, Timestamp, field, limits, named_schema};
use hellojohn_crypto::secret::SecretString;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::ser::{SerializeMap as _, Serializer};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::tenants::{CLEANUP_PENDING, MAX_SEARCH, name_in_path_schema};
use crate::Auth;
use crate::operation::operations;
use crate::page::{PageItem, PageOf};
use crate::parameter::{
    CLIENT_ID, CONSISTENCY, CURSOR, IDEMPOTENCY_KEY, IF_MATCH, IF_NONE_MATCH, LIMIT, MIN_INDEX, SLUG,
};
use crate::request::{MergePatch, OptionalJson};
use crate::response::{APPLIED_INDEX, ETAG, REPLAYED, ResponseSpec, WRITTEN, body};
use crate::schema::{IdSchema, IgnoredSchema, expose_option, schema_of, with_document_fields};

const CLIENT: ResponseSpec = body("The client; 201 if it is new.").headers(&[ETAG, APPLIED_INDEX, REPLAYED]);

operations! {
    /// List the clients of a tenant
    ListClients(slug: SLUG) = Get "/v1/admin/tenants/{slug}/clients" {
        tag: "clients", plane: Control, guard: Auth::READ,
        parameters: [LIMIT, CURSOR, CONSISTENCY, MIN_INDEX],
        query: ClientFilter,
        response: PageOf<ShownClient>,
        statuses: [200: body("A page of clients.").headers(&[APPLIED_INDEX])],
        codes: [TenantNotFound],
    }

    /// Get a client
    GetClient(slug: SLUG, client_id: CLIENT_ID) = Get "/v1/admin/tenants/{slug}/clients/{client_id}" {
        tag: "clients", plane: Control, guard: Auth::READ,
        parameters: [CONSISTENCY, MIN_INDEX],
        response: ShownClient,
        statuses: [200: CLIENT],
        codes: [TenantNotFound, ClientNotFound],
    }

    /// Create or change a client
    ///
    /// The body is a merge patch (RFC 7396), as for tenants. When a client becomes `confidential`, this answer has its
    /// `client_secret`; no other answer shows it. Disabling a client ends its sessions.
    PutClient(slug: SLUG, client_id: CLIENT_ID) = Put "/v1/admin/tenants/{slug}/clients/{client_id}" {
        tag: "clients", plane: Control, guard: Auth::MANAGE,
        parameters: [IF_MATCH, IF_NONE_MATCH, IDEMPOTENCY_KEY],
        request: MergePatch<ClientPatchSchema>,
        example: r#"{"name": "Web", "redirect_uris": ["https://app.example.com/callback"], "scopes": ["openid", "profile"]}"#,
        response: ShownClient,
        statuses: [200: CLIENT, 201: CLIENT],
        codes: [TenantNotFound, PreconditionFailed, LimitReached, UpgradePending],
    }

    /// Delete a client
    ///
    /// A client that an API names in `clients` is refused (`client_in_use`).
    DeleteClient(slug: SLUG, client_id: CLIENT_ID) = Delete "/v1/admin/tenants/{slug}/clients/{client_id}" {
        tag: "clients", plane: Control, guard: Auth::MANAGE,
        parameters: [IF_MATCH, IDEMPOTENCY_KEY],
        query: DeleteClientQuery,
        statuses: [200: CLEANUP_PENDING, 204: WRITTEN],
        codes: [
            TenantNotFound, ClientNotFound, ValidationFailed, PreconditionFailed, UpgradePending, TenantDbMissing,
            TenantDbError,
        ],
    }

    /// Revoke the refresh tokens of a client
    ///
    /// This also revokes the tokens that the client got for itself. Every node accepts this request.
    RevokeClientTokens(slug: SLUG, client_id: CLIENT_ID) = Post "/v1/admin/tenants/{slug}/clients/{client_id}/revoke" {
        tag: "clients", plane: User, guard: Auth::MANAGE,
        statuses: [204: WRITTEN],
        codes: [TenantNotFound, ClientNotFound, TenantDbMissing, TenantDbError],
    }

    /// Create a new secret for a confidential client
    ///
    /// Only this answer shows the new `client_secret`. A secret that you supply is not shown.
    RotateClientSecret(slug: SLUG, client_id: CLIENT_ID) = Post "/v1/admin/tenants/{slug}/clients/{client_id}/secret" {
        tag: "clients", plane: Control, guard: Auth::MANAGE,
        parameters: [IF_MATCH, IDEMPOTENCY_KEY],
        request: OptionalJson<NewSecret>,
        response: ShownClient,
        statuses: [200: CLIENT],
        codes: [TenantNotFound, ClientNotFound, PreconditionFailed, LimitReached, UpgradePending],
    }
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct ClientFilter {
    /// Part of the client_id or the name, in any case.
    #[schemars(length(max = MAX_SEARCH), extend("example" = "we"))]
    pub q: Option<String>,
    /// Words of the client_id or the name. Each must begin a word, in any order. Case, accents and punctuation do not count.
    #[schemars(length(max = MAX_SEARCH), extend("example" = "we"))]
    pub search: Option<String>,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct DeleteClientQuery {
    /// `true`: keep the client, and only revoke its refresh tokens. This cannot be combined with `Idempotency-Key`. The
    /// request is safe to repeat.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub soft: bool,
}

/// A client without the hashes of its secrets. Callers read its JSON with `field!(Client.…)` and
/// `field!(ShownClient.client_secret)`. The items of `secrets` are [`ShownSecret`]s.
#[derive(Debug)]
pub struct ShownClient {
    pub client: Arc<Client>,
    /// A new secret, in the response to the request that made it.
    pub client_secret: Option<SecretString>,
}

impl From<&Arc<Client>> for ShownClient {
    fn from(client: &Arc<Client>) -> Self {
        Self { client: Arc::clone(client), client_secret: None }
    }
}

impl Serialize for ShownClient {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let client = &*self.client;
        let secrets: Vec<_> = client.secrets.iter().map(ShownSecret::from).collect();
        let mut map = serializer.serialize_map(None)?;
        map.serialize_entry("id", &client.id)?;
        map.serialize_entry("client_id", &client.client_id)?;
        client.show_identity(&mut map)?;
        if let Some(secret) = &self.client_secret {
            map.serialize_entry(field!(Self.client_secret).name(), secret.expose())?;
        }
        map.serialize_entry("secrets", &secrets)?;
        client.show_settings(&mut map)?;
        map.serialize_entry("version", &client.version)?;
        map.serialize_entry("revision", &client.revision)?;
        map.serialize_entry("created_at", &client.created_at)?;
        map.serialize_entry("updated_at", &client.updated_at)?;
        map.end()
    }
}

impl JsonSchema for ShownClient {
    fn schema_name() -> Cow<'static, str> {
        "OAuthClient".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let own = json_schema!({
            "type": "object",
            "description": "A client.",
            "required": ["id", "client_id", "secrets", "version", "revision", "created_at", "updated_at"],
            "properties": {
                "id": schema_of::<IdSchema>(generator),
                "client_id": schema_of::<ClientId>(generator),
                "client_secret": {
                    "type": "string",
                    "description": "The new secret. It appears only in the answer to the request that created it.",
                },
                "secrets": {
                    "type": "array",
                    "description": "The valid secrets, without their values.",
                    "maxItems": limits::SECRETS,
                    "items": schema_of::<ShownSecret>(generator),
                },
                "version": {"type": "integer", "minimum": 1, "description": "Counts the changes of the client."},
                "revision": {"type": "integer", "minimum": 1},
                "created_at": schema_of::<Timestamp>(generator),
                "updated_at": schema_of::<Timestamp>(generator),
            },
        });
        with_document_fields(own, Client::describe, generator)
    }
}

impl PageItem for ShownClient {
    const PAGE: &'static str = "ClientPage";
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct ShownSecret {
    #[schemars(with = "IdSchema")]
    pub id: Uuid,
    pub created_at: Timestamp,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<Timestamp>,
}

impl From<&ClientSecret> for ShownSecret {
    fn from(secret: &ClientSecret) -> Self {
        Self { id: secret.id, created_at: secret.created_at, expires_at: secret.expires_at }
    }
}

#[derive(Debug)]
pub struct ClientPatchSchema;

impl JsonSchema for ClientPatchSchema {
    fn schema_name() -> Cow<'static, str> {
        "ClientPatch".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let ignored = schema_of::<IgnoredSchema>(generator);
        let own = json_schema!({
            "type": "object",
            "description": "A merge patch of a client.",
            "properties": {
                "client_id": name_in_path_schema(),
                "client_secret": schema_of::<BroughtSecretSchema>(generator),
                "id": ignored, "version": ignored, "secrets": ignored,
                "revision": ignored, "created_at": ignored, "updated_at": ignored,
            },
        });
        with_document_fields(own, Client::describe, generator)
    }
}

/// The field of a client's patch that is no part of its document: `field!(BroughtSecret.client_secret)`.
#[derive(Debug, Deserialize)]
pub struct BroughtSecret {
    pub client_secret: Option<SecretString>,
}

struct BroughtSecretSchema;
named_schema!(BroughtSecretSchema, "BroughtSecret", {
    "type": ["string", "null"],
    "minLength": 1,
    "maxLength": 256,
    "writeOnly": true,
    "description": "A secret from another system. It consists of printable ASCII characters without spaces. It must be \
        random and have at least 32 characters, unless the client has `exceptions.short_secret`. \
        By default, a new secret is generated and shown in the answer.",
    "example": "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08",
});

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NewSecret {
    /// How long the current secrets stay valid.
    #[schemars(rename = "overlapSeconds", range(max = limits::GRACE_SECONDS), extend("x-default" = 0))]
    pub overlap_seconds: u32,
    #[serde(skip_serializing_if = "Option::is_none", serialize_with = "expose_option")]
    #[schemars(with = "BroughtSecretSchema")]
    pub client_secret: Option<SecretString>,
}
