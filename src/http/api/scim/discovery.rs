//! What a SCIM client can learn about this server (RFC 7644 §4).

use hellojohn_domain::sources::scim::schema::{EMPLOYMENT, ENTERPRISE, ScimAttribute, ScimKind};
use serde_json::{Value, json};

use super::MAX_PAGE;

const CORE: &str = "urn:ietf:params:scim:schemas:core:2.0";

/// RFC 7643 §5.
pub(super) fn configuration(base: &str) -> Value {
    json!({
        "schemas": [format!("{CORE}:ServiceProviderConfig")],
        "patch": {"supported": true},
        "bulk": {"supported": false, "maxOperations": 0, "maxPayloadSize": 0},
        "filter": {"supported": true, "maxResults": MAX_PAGE},
        "changePassword": {"supported": false},
        "sort": {"supported": false},
        "etag": {"supported": false},
        "authenticationSchemes": [{"type": "oauthbearertoken", "name": "Bearer token", "description": "The token of the source"}],
        "meta": {"resourceType": "ServiceProviderConfig", "location": format!("{base}/ServiceProviderConfig")},
    })
}

/// RFC 7643 §6.
pub(super) fn resource_types(base: &str) -> Vec<Value> {
    let describe = |kind: ScimKind| {
        let (name, extensions) =
            (kind.name(), (kind == ScimKind::User).then(|| json!({"schema": ENTERPRISE, "required": false})));
        json!({
            "schemas": [format!("{CORE}:ResourceType")],
            "id": name,
            "name": name,
            "endpoint": format!("/{name}s"),
            "schema": kind.schema(),
            "schemaExtensions": extensions.as_slice(),
            "meta": {"resourceType": "ResourceType", "location": format!("{base}/ResourceTypes/{name}")},
        })
    };
    ScimKind::ALL.map(describe).into()
}

/// RFC 7643 §7.
pub(super) fn schemas(base: &str) -> Vec<Value> {
    let describe = |id: &str, name: &str, attributes: &[ScimAttribute], required: &str| {
        // `externalId` is common to all resources (§3.1).
        let own = attributes.iter().filter(|attribute| !["externalId", ENTERPRISE].contains(&attribute.name));
        json!({
            "schemas": [format!("{CORE}:Schema")],
            "id": id,
            "name": name,
            "attributes": own.map(|attribute| attribute.describe(attribute.name == required)).collect::<Value>(),
            "meta": {"resourceType": "Schema", "location": format!("{base}/Schemas/{id}")},
        })
    };
    let core = ScimKind::ALL
        .map(|kind| describe(&kind.schema(), kind.name(), kind.attributes(), kind.naming_attribute()));
    core.into_iter().chain([describe(ENTERPRISE, "EnterpriseUser", EMPLOYMENT, "")]).collect()
}
