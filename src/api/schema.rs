//! Schemas that several areas share. A field takes one with `#[schemars(with = "…")]`.

use hellojohn_control::documents::{ClientJwks, MemberSchemas, SchemaSide, Schemas, WorkloadJwks};
use hellojohn_control::{ClientId, ScopeName, Timestamp, named_schema};
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::accounts::user::UserId;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Serialize as _, Serializer};

pub(crate) type SchemaFn = fn(&mut SchemaGenerator) -> Schema;

/// The schema of a type, or a reference if the description lists it by name.
pub(crate) fn schema_of<T: JsonSchema>(generator: &mut SchemaGenerator) -> Schema {
    generator.subschema_for::<T>()
}

/// Adds the fields that `document!` declares to the schema of an object. In a request, they are those of a merge patch.
pub(crate) fn with_document_fields(
    schema: Schema,
    describe: fn(SchemaSide, &mut Schemas) -> MemberSchemas,
    generator: &mut SchemaGenerator,
) -> Schema {
    let side = if generator.contract().is_serialize() { SchemaSide::Answer } else { SchemaSide::Patch };
    let (mut schema, mut named) = (schema.to_value(), Schemas::default());
    describe(side, &mut named).extend(&mut schema);
    generator.definitions_mut().extend(named.0);
    // Documents refer to these by name only.
    schema_of::<(ClientId, ClientJwks, IgnoredSchema, ScopeName, WorkloadJwks)>(generator);
    schema.try_into().unwrap_or_default()
}

/// For `#[serde(serialize_with)]` on a secret that the body exists to carry.
pub fn expose<S: Serializer>(secret: &SecretString, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(secret.expose())
}

/// As [`expose`].
pub fn expose_option<S: Serializer>(secret: &Option<SecretString>, serializer: S) -> Result<S::Ok, S::Error> {
    secret.as_ref().map(SecretString::expose).serialize(serializer)
}

/// Any UUID.
pub type IdSchema = UserId;

#[derive(Debug, JsonSchema)]
#[schemars(rename = "MaybeTime")]
pub struct MaybeTimeSchema(pub Option<Timestamp>);

#[derive(Debug)]
pub struct NodeNameSchema;
named_schema!(NodeNameSchema, "NodeName", {
    "type": "string",
    "description": "The `NODE_ID` of a node.",
    "pattern": "^[!-+\\x2d-:<>-~]{1,253}$",
    "example": "n1",
});

#[derive(Debug)]
pub struct AccountEmailSchema;
named_schema!(AccountEmailSchema, "AccountEmail", {
    "type": "string",
    "description": "Empty for a user who has no email address.",
    "maxLength": 254,
    "example": "ann@example.com",
});

#[derive(Debug)]
pub struct PasswordSchema;
named_schema!(PasswordSchema, "Password", {
    "type": "string",
    "format": "password",
    "maxLength": 1024,
    "description": "At most 1,024 bytes (else 400 `invalid_parameter`).",
    "example": "correct horse battery",
});

#[derive(Debug)]
pub struct IgnoredSchema;
named_schema!(IgnoredSchema, "Ignored", {
    "x-ignored": true,
    "description": "Read-only. It is accepted and ignored, so that the answer of a GET can be sent back.",
});
