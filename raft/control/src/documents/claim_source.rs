//! Claims that a scope adds to tokens, and what each of them tells about a user.
//!
//! Logs and snapshots are parsed by the same rules, so a rule of [`ClaimSource::parse`] may be loosened, never tightened.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::claim_json::parse_claim_json;
use super::declaration::schema::{SchemaSide, Schemas};
use super::declaration::value::{MemberValue, replaced_as_a_whole};
use crate::format::{ACCESS_FORMAT, APPLICATIONS_FORMAT, CLAIMS_FORMAT, CLAIMS_HOOK_FORMAT, PRODUCTS_FORMAT};
use crate::limits;
use crate::validate::DocumentErrors;

/// What a claim tells about a user.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum ClaimSource {
    /// The names of the roles.
    Roles,
    /// The names of the roles that are groups.
    Groups,
    /// The names of the permissions that the roles give.
    Permissions,
    /// The attribute of this name.
    Custom(String),
    /// Roles, groups or the organization in a shape that applications know from Keycloak.
    Keycloak(KeycloakClaim),
    /// A field of the account.
    User(UserField),
    /// The same text for everybody.
    Text(String),
    /// The same value for everybody, as valid JSON.
    Json(String),
    /// Pairs of a role and a text. The first role that the user holds decides, and `*` matches everybody.
    ByRole(Vec<(String, String)>),
    /// A fact about the organization that the user has logged in to.
    Organization(OrganizationField),
    /// The name of that organization that users see.
    OrganizationDisplayName,
    /// The value of this name in that organization's `custom`.
    OrganizationCustom(String),
    /// The value of this name in the response of the hook for claims.
    Hook(String),
}

/// What a claim can tell about a user's organization.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum OrganizationField {
    /// Its id.
    Id,
    /// Its slug.
    Name,
    /// The user's roles in it.
    Roles,
    /// The permissions of these roles.
    Permissions,
}

impl OrganizationField {
    /// Every field.
    pub const ALL: [Self; 4] = [Self::Id, Self::Name, Self::Roles, Self::Permissions];

    /// The name of its source, and of its claim in tokens.
    pub fn claim(self) -> &'static str {
        match self {
            Self::Id => "org_id",
            Self::Name => "org_name",
            Self::Roles => "org_roles",
            Self::Permissions => "org_permissions",
        }
    }
}

/// The fields of an account that a claim can have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum UserField {
    /// The id of the account.
    Id,
    /// The email address.
    Email,
    /// Whether the email address is confirmed.
    EmailVerified,
    /// The name by which applications know the user.
    Username,
    /// Both names.
    Name,
    /// The given name.
    GivenName,
    /// The family name.
    FamilyName,
}

impl UserField {
    const ALL: [Self; 7] = [
        Self::Id,
        Self::Email,
        Self::EmailVerified,
        Self::Username,
        Self::Name,
        Self::GivenName,
        Self::FamilyName,
    ];

    const fn source_name(self) -> &'static str {
        match self {
            Self::Id => "id",
            Self::Email => "email",
            Self::EmailVerified => "email_verified",
            Self::Username => "username",
            Self::Name => "name",
            Self::GivenName => "given_name",
            Self::FamilyName => "family_name",
        }
    }

    /// The claim that has this field by OpenID Connect Core §5.1.
    pub const fn standard_claim(self) -> &'static str {
        match self {
            Self::Id => "sub",
            Self::Username => "preferred_username",
            field => field.source_name(),
        }
    }
}

/// The shapes of Keycloak's claims.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum KeycloakClaim {
    /// An object with the realm roles.
    RealmAccess,
    /// An object with the roles of each client.
    ResourceAccess,
    /// The realm roles as a list.
    RealmRoles,
    /// The roles of the token's client as a list.
    ClientRoles,
    /// The full paths of the groups.
    GroupPaths,
    /// The last part of each path.
    GroupNames,
    /// A list with the alias of the user's organization.
    Organization,
    /// An object with that organization's id under its alias.
    OrganizationWithId,
}

impl KeycloakClaim {
    const ALL: [Self; 8] = [
        Self::RealmAccess,
        Self::ResourceAccess,
        Self::RealmRoles,
        Self::ClientRoles,
        Self::GroupPaths,
        Self::GroupNames,
        Self::Organization,
        Self::OrganizationWithId,
    ];

    const fn source_name(self) -> &'static str {
        match self {
            Self::RealmAccess => "keycloak.realm_access",
            Self::ResourceAccess => "keycloak.resource_access",
            Self::RealmRoles => "keycloak.realm_roles",
            Self::ClientRoles => "keycloak.client_roles",
            Self::GroupPaths => "keycloak.group_paths",
            Self::GroupNames => "keycloak.group_names",
            Self::Organization => "keycloak.organization",
            Self::OrganizationWithId => "keycloak.organization_with_id",
        }
    }
}

/// A text names no source of a claim.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "a claim comes from `roles`, `groups`, `permissions` or `custom.NAME`, where NAME is an attribute of the user; from `id`, \
     `email`, `email_verified`, `username`, `name`, `given_name` or `family_name`; from `org_id`, `org_name`, \
     `org_roles`, `org_permissions`, `org_display_name` or `org_custom.NAME`; from `hook.NAME`; or from `text:TEXT`, \
     `json:JSON` or `by_role:ROLE=TEXT,ROLE=TEXT`"
)]
pub struct UnknownClaimSource;

const ROLES: &str = "roles";
pub(super) const GROUPS: &str = "groups";
const PERMISSIONS: &str = "permissions";
const CUSTOM: &str = "custom.";
const ORGANIZATION_DISPLAY_NAME: &str = "org_display_name";
const ORGANIZATION_CUSTOM: &str = "org_custom.";
const HOOK: &str = "hook.";
const TEXT: &str = "text:";
const JSON: &str = "json:";
const BY_ROLE: &str = "by_role:";
/// In `by_role`, it matches every user.
const ANY_ROLE: &str = "*";
/// The longest source with a value, in bytes, because a token is sent with every request.
const MAX_VALUE_SOURCE: usize = 2048;

/// Claims about the token, or about whom it is for (RFC 7519 §4.1, OpenID Connect Core §2, RFC 9068 §2.2).
const PROTOCOL_CLAIMS: [&str; 33] = [
    "iss",
    "sub",
    "aud",
    "exp",
    "nbf",
    "iat",
    "jti",
    "azp",
    "nonce",
    "auth_time",
    "acr",
    "amr",
    "at_hash",
    "c_hash",
    "s_hash",
    "sid",
    "tid",
    "client_id",
    "scope",
    "scp",
    "custom",
    "cnf",
    "act",
    "may_act",
    "events",
    "sub_jwk",
    "sub_id",
    "authorization_details",
    "active",
    "token_type",
    "username",
    "_claim_names",
    "_claim_sources",
];

/// Claims by which applications know a user (OpenID Connect Core §5.1).
const STANDARD_CLAIMS: [&str; 19] = [
    "name",
    "given_name",
    "family_name",
    "middle_name",
    "nickname",
    "preferred_username",
    "profile",
    "picture",
    "website",
    "email",
    "email_verified",
    "gender",
    "birthdate",
    "zoneinfo",
    "locale",
    "phone_number",
    "phone_number_verified",
    "address",
    "updated_at",
];

/// Claims by which applications know groups, roles and organizations. A hook must not give a right that the access decision has not.
const RIGHTS_CLAIMS: [&str; 5] = [GROUPS, "realm_access", "resource_access", "organization", "organizations"];

/// Beginning of the claims that hellojohn itself reads.
const OWN_CLAIMS: &str = "urn:hellojohn:";

impl ClaimSource {
    /// Whether the claim is made of the names of roles or groups.
    pub fn names_roles(&self) -> bool {
        matches!(self, Self::Roles | Self::Groups | Self::Keycloak(_)) && !self.is_keycloak_organization()
    }

    /// Whether the claim has the user's organization in one of Keycloak's shapes.
    pub fn is_keycloak_organization(&self) -> bool {
        matches!(self, Self::Keycloak(KeycloakClaim::Organization | KeycloakClaim::OrganizationWithId))
    }

    /// The value of a source that needs no account. `holds` says whether the token's subject has a role.
    pub fn fixed_value(&self, holds: impl Fn(&str) -> bool) -> Option<Value> {
        match self {
            Self::Text(text) => Some(json!(text)),
            Self::Json(text) => parse_claim_json(text),
            Self::ByRole(pairs) => {
                pairs.iter().find(|(role, _)| role == ANY_ROLE || holds(role)).map(|(_, text)| json!(text))
            }
            Self::Roles
            | Self::Groups
            | Self::Permissions
            | Self::Custom(_)
            | Self::Keycloak(_)
            | Self::Organization(_)
            | Self::OrganizationDisplayName
            | Self::OrganizationCustom(_)
            | Self::User(_)
            | Self::Hook(_) => None,
        }
    }

    fn parse_value(text: &str) -> Option<Self> {
        if text.len() > MAX_VALUE_SOURCE || text.chars().any(char::is_control) {
            return None;
        }
        if let Some(json) = text.strip_prefix(JSON) {
            let is_value = parse_claim_json(json).is_some_and(|value| !value.is_null());
            return is_value.then(|| Self::Json(json.to_owned()));
        }
        if let Some(pairs) = text.strip_prefix(BY_ROLE) {
            // A role's name has no comma, and no blank at its ends.
            let parse = |pair: &str| {
                let (role, text) = pair.rsplit_once('=')?;
                let (role, text) = (role.trim(), text.trim());
                (!role.is_empty()).then(|| (role.to_owned(), text.to_owned()))
            };
            return pairs.split(',').map(parse).collect::<Option<_>>().map(Self::ByRole);
        }
        text.strip_prefix(TEXT).map(|text| Self::Text(text.to_owned()))
    }

    /// Parses the name of a source.
    ///
    /// # Errors
    /// What a source can be.
    pub fn parse(text: &str) -> Result<Self, UnknownClaimSource> {
        match text {
            ROLES => Ok(Self::Roles),
            GROUPS => Ok(Self::Groups),
            PERMISSIONS => Ok(Self::Permissions),
            ORGANIZATION_DISPLAY_NAME => Ok(Self::OrganizationDisplayName),
            _ => {
                if let Some(claim) = KeycloakClaim::ALL.into_iter().find(|claim| claim.source_name() == text)
                {
                    return Ok(Self::Keycloak(claim));
                }
                if let Some(field) = UserField::ALL.into_iter().find(|field| field.source_name() == text) {
                    return Ok(Self::User(field));
                }
                if let Some(field) = OrganizationField::ALL.into_iter().find(|field| field.claim() == text) {
                    return Ok(Self::Organization(field));
                }
                if let Some(name) = text.strip_prefix(CUSTOM) {
                    return parse_custom_name(name).map(Self::Custom);
                }
                if let Some(name) = text.strip_prefix(ORGANIZATION_CUSTOM) {
                    return parse_custom_name(name).map(Self::OrganizationCustom);
                }
                if let Some(name) = text.strip_prefix(HOOK) {
                    return parse_custom_name(name).map(Self::Hook);
                }
                Self::parse_value(text).ok_or(UnknownClaimSource)
            }
        }
    }
}

fn parse_custom_name(name: &str) -> Result<String, UnknownClaimSource> {
    let is_name =
        !name.is_empty() && name.chars().count() <= limits::TEXT && !name.chars().any(char::is_control);
    if is_name { Ok(name.to_owned()) } else { Err(UnknownClaimSource) }
}

impl TryFrom<String> for ClaimSource {
    type Error = UnknownClaimSource;
    fn try_from(text: String) -> Result<Self, UnknownClaimSource> {
        Self::parse(&text)
    }
}

impl From<ClaimSource> for String {
    fn from(source: ClaimSource) -> String {
        match source {
            ClaimSource::Roles => ROLES.to_owned(),
            ClaimSource::Groups => GROUPS.to_owned(),
            ClaimSource::Permissions => PERMISSIONS.to_owned(),
            ClaimSource::Custom(name) => format!("{CUSTOM}{name}"),
            ClaimSource::Keycloak(claim) => claim.source_name().to_owned(),
            ClaimSource::User(field) => field.source_name().to_owned(),
            ClaimSource::Organization(field) => field.claim().to_owned(),
            ClaimSource::OrganizationDisplayName => ORGANIZATION_DISPLAY_NAME.to_owned(),
            ClaimSource::OrganizationCustom(name) => format!("{ORGANIZATION_CUSTOM}{name}"),
            ClaimSource::Hook(name) => format!("{HOOK}{name}"),
            ClaimSource::Text(text) => format!("{TEXT}{text}"),
            ClaimSource::Json(json) => format!("{JSON}{json}"),
            ClaimSource::ByRole(pairs) => {
                let pairs: Vec<String> = pairs.iter().map(|(role, text)| format!("{role}={text}")).collect();
                format!("{BY_ROLE}{}", pairs.join(","))
            }
        }
    }
}

impl MemberValue for ClaimSource {
    type Rule = ();
    replaced_as_a_whole!();

    fn patch_format(source: &Self) -> u16 {
        match source {
            Self::Roles | Self::Permissions | Self::Custom(_) => APPLICATIONS_FORMAT,
            Self::OrganizationDisplayName
            | Self::OrganizationCustom(_)
            | Self::Keycloak(KeycloakClaim::Organization | KeycloakClaim::OrganizationWithId) => {
                PRODUCTS_FORMAT
            }
            Self::Hook(_) => CLAIMS_HOOK_FORMAT,
            Self::Groups | Self::Keycloak(_) => ACCESS_FORMAT,
            Self::User(_) | Self::Text(_) | Self::Json(_) | Self::ByRole(_) | Self::Organization(_) => {
                CLAIMS_FORMAT
            }
        }
    }

    fn check(&self, (): (), _: &str, _: &mut DocumentErrors) {}

    fn schema((): (), _: SchemaSide, _: &mut Schemas) -> Value {
        let pattern = r"^(roles|groups|permissions|keycloak\.(realm_access|resource_access|realm_roles|client_roles|group_paths|group_names|organization|organization_with_id)|custom\..+|id|email|email_verified|username|name|given_name|family_name|org_(id|name|roles|permissions|display_name|custom\..+)|hook\..+|text:.*|json:.+|by_role:.+)$";
        json!({"type": "string", "pattern": pattern, "example": "roles"})
    }
}

/// Checks the names of the claims that a scope adds. None may pass for a claim on which a login depends.
pub(super) fn check_claims(
    sources: &BTreeMap<String, ClaimSource>,
    field: &str,
    errors: &mut DocumentErrors,
) {
    for (claim, source) in sources {
        let field = format!("{field}.{claim}");
        if claim.is_empty() || claim.len() > limits::TEXT || !claim.bytes().all(|b| b.is_ascii_graphic()) {
            let message = format!("must have 1 to {} ASCII characters without blanks", limits::TEXT);
            errors.add(field, "invalid_name", message);
            continue;
        }
        // Some parsers of JSON ignore case.
        let lower = claim.to_ascii_lowercase();
        let is_reserved = |reserved: &[&str]| reserved.contains(&lower.as_str());
        let may_be_no_list = match source {
            ClaimSource::Keycloak(KeycloakClaim::RealmAccess | KeycloakClaim::ResourceAccess) => true,
            source => !source.names_roles() && *source != ClaimSource::Permissions,
        };
        let keeps_its_meaning = matches!(source, ClaimSource::User(field) if field.standard_claim() == claim);
        if is_reserved(&PROTOCOL_CLAIMS)
            || is_reserved(&STANDARD_CLAIMS) && !keeps_its_meaning
            || lower.starts_with(OWN_CLAIMS)
        {
            errors.add(field, "reserved_claim", "has a fixed meaning; choose another claim");
        } else if [ROLES, PERMISSIONS].contains(&lower.as_str()) && may_be_no_list {
            errors.add(field, "reserved_claim", "is a list of names; it can tell only roles or permissions");
        } else if matches!(source, ClaimSource::Hook(_))
            && (is_reserved(&RIGHTS_CLAIMS) || lower.starts_with("org_"))
        {
            errors.add(
                field,
                "reserved_claim",
                "is for rights, which a hook cannot give; choose another claim",
            );
        }
    }
}

/// For the places that a user's tokens do not reach, because only those call the hook.
pub(super) fn refuse_hook_sources<'a>(
    sources: impl IntoIterator<Item = (&'a String, &'a ClaimSource)>,
    field: &str,
    errors: &mut DocumentErrors,
) {
    for (name, _) in sources.into_iter().filter(|(_, source)| matches!(source, ClaimSource::Hook(_))) {
        let message =
            "the hook for claims serves only the tokens of users; choose another source, such as custom.NAME";
        errors.add(format!("{field}.{name}"), "invalid_value", message);
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn codes(claim: &str, source: ClaimSource) -> Vec<String> {
        let mut errors = DocumentErrors::default();
        check_claims(&BTreeMap::from([(claim.to_owned(), source)]), "s", &mut errors);
        errors.into_result().err().into_iter().flatten().map(|error| error.code).collect()
    }

    proptest! {
        #[test]
        fn what_is_parsed_is_written_as_it_was(
            text in prop_oneof!["\\PC{0,12}", "(custom|org_custom|hook)\\.?\\PC{0,220}", "(org_)?(roles|permissions)\\.?", "(text|json):\\PC{0,4}"],
        ) {
            if let Ok(source) = ClaimSource::parse(&text) {
                prop_assert_eq!(String::from(source), text);
            }
        }

        /// In whatever case: some applications compare names without it.
        #[test]
        fn no_scope_replaces_a_claim_with_a_fixed_meaning(
            name in prop::sample::select([&PROTOCOL_CLAIMS[..], &STANDARD_CLAIMS, &["urn:hellojohn:sys"]].concat()),
            upper in any::<u64>(),
        ) {
            let letters = name.chars().enumerate();
            let name: String =
                letters.map(|(i, c)| if upper >> (i % 64) & 1 == 1 { c.to_ascii_uppercase() } else { c }).collect();
            prop_assert_eq!(codes(&name, ClaimSource::Roles), ["reserved_claim"]);
        }
    }

    #[test]
    fn a_value_is_fixed_or_follows_the_first_role() {
        let value =
            |source: &str, held: &str| ClaimSource::parse(source).unwrap().fixed_value(|role| role == held);
        assert_eq!(value("text:true", ""), Some(json!("true")));
        assert_eq!(value(r#"json:{"a": [1]}"#, ""), Some(json!({"a": [1]})));
        let by_role = "by_role:ops = Admin, cn=staff=Editor,*=Viewer";
        assert_eq!(
            ["ops", "cn=staff", "x"].map(|held| value(by_role, held).unwrap()),
            ["Admin", "Editor", "Viewer"]
        );
        assert_eq!(value("by_role:ops=Admin", "x"), None);
        for bad in ["json:", "json:null", "json:{", "by_role:", "by_role:ops", "by_role:=a", "text:a\nb"] {
            assert_eq!(ClaimSource::parse(bad), Err(UnknownClaimSource), "{bad:?}");
        }
    }

    #[test]
    fn a_standard_claim_comes_only_from_its_own_field() {
        for field in UserField::ALL {
            let source = ClaimSource::User(field);
            assert_eq!(ClaimSource::patch_format(&source), CLAIMS_FORMAT);
            assert_eq!(ClaimSource::parse(&String::from(source.clone())).as_ref(), Ok(&source));
            assert_eq!(codes(field.standard_claim(), source.clone()).is_empty(), field != UserField::Id);
            assert_eq!(codes("nickname", source), ["reserved_claim"]);
        }
        assert_eq!(codes("email", ClaimSource::Text("ceo@acme.example".to_owned())), ["reserved_claim"]);
        assert_eq!(codes("roles", ClaimSource::Organization(OrganizationField::Roles)), ["reserved_claim"]);
        assert_eq!(codes("roles", ClaimSource::Json("[]".to_owned())), ["reserved_claim"]);
    }

    #[test]
    fn a_hook_fills_no_claim_that_gives_a_right() {
        let hook = ClaimSource::parse("hook.plan").unwrap();
        assert_eq!(ClaimSource::patch_format(&hook), CLAIMS_HOOK_FORMAT);
        assert!(codes("plan", hook.clone()).is_empty());
        for claim in
            ["scope", "aud", "act", "roles", "permissions", "Groups", "org_roles", "urn:hellojohn:sys"]
        {
            assert_eq!(codes(claim, hook.clone()), ["reserved_claim"], "{claim}");
        }
    }

    #[test]
    fn a_source_has_one_spelling() {
        assert_eq!(ClaimSource::parse("roles"), Ok(ClaimSource::Roles));
        assert_eq!(ClaimSource::parse("permissions"), Ok(ClaimSource::Permissions));
        assert_eq!(ClaimSource::parse("custom.a b"), Ok(ClaimSource::Custom("a b".to_owned())));
        for bad in ["", "Roles", "custom", "custom.", "org_custom.", "Email", "custom.a\nb"] {
            assert_eq!(ClaimSource::parse(bad), Err(UnknownClaimSource), "{bad:?}");
        }
    }

    #[test]
    fn keycloaks_shapes_need_the_format_that_knows_them() {
        for source in KeycloakClaim::ALL.map(ClaimSource::Keycloak) {
            let format = if source.names_roles() { ACCESS_FORMAT } else { PRODUCTS_FORMAT };
            assert_eq!(ClaimSource::patch_format(&source), format);
            assert_eq!(ClaimSource::parse(&String::from(source.clone())), Ok(source));
        }
    }

    #[test]
    fn claims_have_names_that_applications_can_read() {
        let custom = || ClaimSource::Custom("x".to_owned());
        for good in ["groups", "policy", "https://hasura.example/jwt", "cognito:groups"] {
            assert!(codes(good, custom()).is_empty(), "{good}");
        }
        for bad in ["", "a b", "rôles", "a\n", &"x".repeat(limits::TEXT + 1)] {
            assert_eq!(codes(bad, custom()), ["invalid_name"], "{bad:?}");
        }
        assert!(codes("roles", ClaimSource::Permissions).is_empty());
        assert_eq!(codes("roles", custom()), ["reserved_claim"]);
        assert_eq!(codes("roles", ClaimSource::Keycloak(KeycloakClaim::Organization)), ["reserved_claim"]);
    }
}
