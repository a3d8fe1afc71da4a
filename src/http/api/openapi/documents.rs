//! The schemas of tenants, clients and their parts, which follow from the declarations of the documents.

use hellojohn_control::documents::{Client, Group, MemberSchemas, SchemaSide, Schemas, Tenant};
use serde_json::{Map, Value};

/// Adds the members that can be set to the schemas of documents and patches, and the schemas that these refer to. The
/// files describe the other members. Returns the name of a schema that is missing.
pub(super) fn add_members(described: &mut Map<String, Value>) -> Result<(), &'static str> {
    type Describe = fn(SchemaSide, &mut Schemas) -> MemberSchemas;
    let documents: [(&str, &str, Describe); 2] =
        [("OAuthClient", "ClientPatch", Client::describe), ("Tenant", "TenantPatch", Tenant::describe)];
    let mut schemas = Schemas::default();
    for (document, patch, describe) in documents {
        for (name, side) in [(document, SchemaSide::Answer), (patch, SchemaSide::Patch)] {
            describe(side, &mut schemas).extend(described.get_mut(name).ok_or(name)?);
        }
    }
    Group::describe(SchemaSide::Answer, &mut schemas)
        .extend(described.get_mut("NamedGroup").ok_or("NamedGroup")?);
    described.extend(schemas.0);
    Ok(())
}
