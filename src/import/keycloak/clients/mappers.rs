//! Protocol mappers, as claim sources and audiences.

use std::collections::{BTreeMap, BTreeSet};

use hellojohn_control::documents::{
    AttributeKind, ClaimSource, KeycloakClaim, UserField, is_identifying_attribute,
};
use serde_json::{Value, json};

use crate::keycloak::export::{entries, is_on, is_on_or_absent, list, some_text, text, texts};
use crate::keycloak::{RealmConversion, check_client};

/// The claims of the scope `profile` that come from attributes, each with its usual attribute (OpenID Connect Core §5.4).
pub(crate) const PROFILE_ATTRIBUTES: [(&str, &str); 7] = [
    ("birthdate", "birthdate"),
    ("gender", "gender"),
    ("middle_name", "middleName"),
    ("picture", "picture"),
    ("profile", "profile"),
    ("website", "website"),
    ("zoneinfo", "zoneinfo"),
];
/// The scope `profile` has them without a mapper.
const OWN_PROFILE_CLAIMS: [&str; 3] = ["locale", "nickname", "updated_at"];
/// Mappers of every realm, for the claims of the protocol.
const PROTOCOL_MAPPERS: [&str; 3] = ["oidc-sub-mapper", "oidc-acr-mapper", "oidc-allowed-origins-mapper"];
pub(super) const ATTRIBUTE_MAPPER: &str = "oidc-usermodel-attribute-mapper";
pub(super) const PROPERTY_MAPPER: &str = "oidc-usermodel-property-mapper";
const ORGANIZATION_MAPPER: &str = "oidc-organization-membership-mapper";
const IN_ACCESS_TOKEN: &str = "access.token.claim";

/// What the mappers of a client or of its scopes add to tokens.
#[derive(Default)]
pub(super) struct MappedClaims<'a> {
    pub(crate) claims: BTreeMap<String, ClaimSource>,
    pub(crate) audiences: BTreeSet<&'a str>,
    /// The claims that have the client's ID in the tokens of its service account.
    pub(super) client_id_claims: BTreeSet<&'a str>,
    /// The roles that Keycloak's tokens had only under another name.
    pub(super) renamed_roles: BTreeSet<String>,
}

/// How a mapper turns Keycloak's texts into JSON.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct ValueShape<'a> {
    is_list: bool,
    json_type: &'a str,
}

impl<'a> ValueShape<'a> {
    pub(crate) const TEXT: Self = Self { is_list: false, json_type: "String" };
    pub(crate) const LIST: Self = Self { is_list: true, json_type: "String" };
    pub(crate) const INTEGER: Self = Self { is_list: false, json_type: "long" };

    fn of(config: &'a Value) -> Self {
        let json_type = some_text(&config["jsonType.label"]).unwrap_or("String");
        Self { is_list: is_on(&config["multivalued"]), json_type }
    }

    /// `None` if no declared attribute can have such a value.
    pub(crate) fn attribute_kind(self) -> Option<AttributeKind> {
        match (self.is_list, self.json_type) {
            (false, "String") => Some(AttributeKind::Text),
            (true, "String") => Some(AttributeKind::List),
            (false, "boolean") => Some(AttributeKind::Boolean),
            (false, "int" | "long") => Some(AttributeKind::Number),
            _ => None,
        }
    }

    /// `values` is a text or a list of texts. `None` if one does not have the type.
    pub(crate) fn convert(self, values: &Value) -> Option<Value> {
        if !self.is_list {
            return self.convert_text(text(values));
        }
        let items = texts(values).chain(values.as_str()).map(|item| self.convert_text(item));
        items.collect::<Option<Vec<Value>>>().map(Value::Array)
    }

    fn convert_text(self, written: &str) -> Option<Value> {
        match self.json_type {
            "String" => Some(json!(written)),
            "boolean" => Some(json!(written.eq_ignore_ascii_case("true"))),
            "int" | "long" => written.parse::<i64>().ok().map(Value::from),
            "JSON" => serde_json::from_str(written).ok(),
            _ => None,
        }
    }
}

impl<'a> RealmConversion<'a> {
    /// `owner` is the client, or one of its scopes.
    pub(super) fn convert_mappers(&mut self, client: &str, owner: &'a Value, mapped: &mut MappedClaims<'a>) {
        let owner_name = some_text(&owner["clientId"]).unwrap_or(text(&owner["name"]));
        for mapper in list(&owner["protocolMappers"]) {
            let (kind, config) = (text(&mapper["protocolMapper"]), &mapper["config"]);
            let is_converted = match kind {
                "oidc-audience-mapper" => add_audience(client, config, mapped),
                "oidc-usersessionmodel-note-mapper" => add_session_note(config, mapped),
                "oidc-role-name-mapper" => {
                    mapped.renamed_roles.extend(self.roles.given_by(config));
                    false
                }
                ORGANIZATION_MAPPER if !is_on(&self.realm["organizationsEnabled"]) => false,
                "oidc-audience-resolve-mapper" => {
                    self.note_resolved_audiences(client);
                    true
                }
                _ => {
                    PROTOCOL_MAPPERS.contains(&kind)
                        || self.leave_to_scope(owner_name, kind, config)
                        || self.add_claim(client, kind, config, mapped)
                }
            };
            if is_converted {
                continue;
            }
            let subject = format!("{owner_name}: {}", text(&mapper["name"]));
            if kind.contains("-role-") {
                self.note(
                    &subject,
                    "Role mappers are left out, because no claim can prefix, rename, nest or add roles, or list \
                     those of another client. A renamed role is hidden by visible_groups.",
                    "Let the application read realm_access or resource_access, or set a claim with by_role.",
                );
            } else {
                self.note(
                    &subject,
                    "Protocol mappers are left out.",
                    "Set the client's claims or default_audiences.",
                );
            }
        }
    }

    /// Returns whether the tenant's scope `profile` or `email` gives the mapper's claim without a source.
    fn leave_to_scope(&mut self, scope: &str, kind: &str, config: &'a Value) -> bool {
        let (claim, attribute) = (text(&config["claim.name"]), text(&config["user.attribute"]));
        if let Some(field) = user_field(kind, attribute) {
            let is_standard = field == UserField::Name || field.standard_claim() == claim;
            return ["profile", "email"].contains(&scope) && is_standard && !is_on(&config[IN_ACCESS_TOKEN]);
        }
        if scope != "profile" || kind != ATTRIBUTE_MAPPER {
            return false;
        }
        let is_attribute = PROFILE_ATTRIBUTES.iter().any(|(known, _)| *known == claim);
        if is_attribute && is_sent(config) {
            self.profile_attributes.insert(attribute, claim);
        }
        is_attribute || OWN_PROFILE_CLAIMS.contains(&claim)
    }

    /// Returns whether the mapper has an equivalent.
    fn add_claim(
        &mut self,
        client: &str,
        kind: &str,
        config: &'a Value,
        mapped: &mut MappedClaims<'a>,
    ) -> bool {
        let found = claim_of(kind, config, client).filter(|(claim, source)| accepts_claim(claim, source));
        let Some((claim, source)) = found else { return false };
        if matches!(source, ClaimSource::Custom(_)) {
            // An attribute is stored once, so it cannot be a list for one client and a text for another.
            let shape = ValueShape::of(config);
            if *self.attributes.entry(text(&config["user.attribute"])).or_insert(shape) != shape {
                return false;
            }
        }
        mapped.claims.insert(claim, source);
        true
    }
}

fn add_audience<'a>(client: &str, config: &'a Value, mapped: &mut MappedClaims<'a>) -> bool {
    let named = some_text(&config["included.client.audience"]);
    match named.or(some_text(&config["included.custom.audience"])) {
        Some(audience) if audience == client => true,
        Some(audience) if is_on(&config[IN_ACCESS_TOKEN]) => {
            mapped.audiences.insert(audience);
            true
        }
        _ => false,
    }
}

/// Returns whether it is one of the notes that Keycloak maps for every login or service account.
fn add_session_note<'a>(config: &'a Value, mapped: &mut MappedClaims<'a>) -> bool {
    let note = text(&config["user.session.note"]);
    let is_client_id = ["clientId", "client_id"].contains(&note);
    if is_client_id {
        mapped.client_id_claims.insert(text(&config["claim.name"]));
    }
    is_client_id || ["AUTH_TIME", "clientHost", "clientAddress"].contains(&note)
}

pub(super) fn accepts_claim(claim: &str, source: &ClaimSource) -> bool {
    check_client(json!({"claims": {claim: source}})).is_ok()
}

/// `None` if the value is null or too long.
pub(super) fn fixed_source(value: &Value) -> Option<ClaimSource> {
    let source = value.as_str().map_or_else(|| format!("json:{value}"), |written| format!("text:{written}"));
    ClaimSource::parse(&source).ok()
}

fn is_sent(config: &Value) -> bool {
    [IN_ACCESS_TOKEN, "id.token.claim", "userinfo.token.claim"].iter().any(|place| is_on(&config[*place]))
}

fn claim_of(kind: &str, config: &Value, client: &str) -> Option<(String, ClaimSource)> {
    if !is_sent(config)
        || entries(config).any(|(name, value)| name.ends_with(".rolePrefix") && some_text(value).is_some())
    {
        return None;
    }
    let (path, owner) = (text(&config["claim.name"]), text(&config["usermodel.clientRoleMapping.clientId"]));
    let (claim, source) = match (kind, path) {
        ("oidc-full-name-mapper", _) => ("name", ClaimSource::User(UserField::Name)),
        ("oidc-usermodel-realm-role-mapper", "realm_access.roles") => {
            ("realm_access", ClaimSource::Keycloak(KeycloakClaim::RealmAccess))
        }
        ("oidc-usermodel-client-role-mapper", "resource_access.${client_id}.roles") if owner.is_empty() => {
            ("resource_access", ClaimSource::Keycloak(KeycloakClaim::ResourceAccess))
        }
        // A dot without a backslash makes a nested claim.
        _ if path.replace("\\.", "").contains(['.', '$']) => return None,
        _ => (path, source_of(kind, config, owner == client)?),
    };
    Some((claim.replace("\\.", "."), source))
}

pub(super) fn source_of(kind: &str, config: &Value, is_for_own_roles: bool) -> Option<ClaimSource> {
    let attribute = text(&config["user.attribute"]);
    if let Some(field) = user_field(kind, attribute) {
        return Some(ClaimSource::User(field));
    }
    let shape = match kind {
        "oidc-usermodel-realm-role-mapper" => KeycloakClaim::RealmRoles,
        "oidc-usermodel-client-role-mapper" if is_for_own_roles => KeycloakClaim::ClientRoles,
        "oidc-group-membership-mapper" => return Some(group_source(config)),
        ORGANIZATION_MAPPER => find_organization_shape(config)?,
        "oidc-hardcoded-claim-mapper" => {
            return fixed_source(&ValueShape::of(config).convert_text(some_text(&config["claim.value"])?)?);
        }
        // Users may have chosen the value, and applications would identify them by it.
        ATTRIBUTE_MAPPER if !is_identifying_attribute(attribute) => {
            return Some(ClaimSource::Custom(attribute.to_owned()));
        }
        _ => return None,
    };
    Some(ClaimSource::Keycloak(shape))
}

/// `None` for a single text, and for an object with the organization's attributes.
fn find_organization_shape(config: &Value) -> Option<KeycloakClaim> {
    if !is_on_or_absent(&config["multivalued"]) || is_on(&config["addOrganizationAttributes"]) {
        return None;
    }
    let is_object = is_on(&config["addOrganizationId"]) || config["jsonType.label"] == "JSON";
    Some(if is_object { KeycloakClaim::OrganizationWithId } else { KeycloakClaim::Organization })
}

pub(super) fn group_source(config: &Value) -> ClaimSource {
    let has_paths = is_on(&config["full.path"]);
    ClaimSource::Keycloak(if has_paths { KeycloakClaim::GroupPaths } else { KeycloakClaim::GroupNames })
}

fn user_field(kind: &str, attribute: &str) -> Option<UserField> {
    Some(match (kind, attribute) {
        ("oidc-full-name-mapper", _) => UserField::Name,
        (PROPERTY_MAPPER, "id") => UserField::Id,
        (PROPERTY_MAPPER | ATTRIBUTE_MAPPER, "username") => UserField::Username,
        (PROPERTY_MAPPER | ATTRIBUTE_MAPPER, "email") => UserField::Email,
        (PROPERTY_MAPPER | ATTRIBUTE_MAPPER, "emailVerified") => UserField::EmailVerified,
        (PROPERTY_MAPPER | ATTRIBUTE_MAPPER, "firstName") => UserField::GivenName,
        (PROPERTY_MAPPER | ATTRIBUTE_MAPPER, "lastName") => UserField::FamilyName,
        _ => return None,
    })
}
