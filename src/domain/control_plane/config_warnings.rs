//! Settings that are valid but probably not meant. The console and the command line warn of them.

use std::collections::BTreeSet;
use std::fmt;

use hellojohn_control::documents::{ClaimSource, Scope, is_same_resource};
use serde::Serialize;
use serde_json::Value;

use crate::login::first_factor::FirstFactor;
use crate::roles::role::Role;
use crate::values::suggest::nearest;

/// The installation can have this provider, which no tenant's document shows.
pub(super) const GOOGLE: &str = "google";

#[derive(Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum ConfigWarning<'a> {
    /// A list of roles has `*`, or a text that cannot name a role.
    NoRole { field: &'static str, value: &'a str },
    /// A client's `providers` has a name that the tenant does not know.
    NoProvider { value: &'a str },
    /// Anybody can register and then use the client.
    OpenToStrangers,
    /// The client has no organizations, and lets in the accounts that they create.
    OpenToOrganizations,
    /// The client is for organizations, and refuses the accounts that they create.
    ClosedToOrganizations,
    /// Anybody can register and so join this default group.
    OpenGroup { value: &'a str },
    /// Users can change this attribute, and it fills a claim or a SAML attribute of the client.
    WritableAttribute { value: &'a str },
    /// The client receives an attribute that the tenant neither declares nor maps, and `meant` has a similar name.
    MistypedAttribute { value: &'a str, meant: &'a str },
    /// The client receives this value of the hook for claims, and the tenant has no such hook.
    NoClaimsHook { value: &'a str },
    /// A service gets these scopes from its APIs, although it does not list them. Commas separate them.
    UnlistedScopes { value: String },
    /// This workload issuer has pasted keys, although it publishes keys. Only a node can find that out.
    PastedKeys { value: &'a str },
}

impl fmt::Display for ConfigWarning<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoRole { field, value } => write!(f, "'{value}' in {field} matches no user; each entry is the exact name of one group or role"),
            Self::NoProvider { value } => write!(f, "'{value}' in providers is no login method of this tenant"),
            Self::OpenGroup { value } => write!(f, "anybody can register and so join the default group '{value}'; set the tenant's selfRegistration or registrationDomains"),
            Self::WritableAttribute { value } => write!(f, "users can change the attribute '{value}', which this application receives; base no identity or right on it, or set its user to read"),
            Self::MistypedAttribute { value, meant } => write!(f, "the source 'custom.{value}' names no declared or mapped attribute; did you mean 'custom.{meant}'?"),
            Self::NoClaimsHook { value } => write!(f, "the source 'hook.{value}' stays empty; set the tenant's hooks.claims"),
            Self::UnlistedScopes { value } => write!(f, "this service gets scopes of its APIs that it does not list: {value}; add those that it needs to its scopes, and set only_listed_scopes"),
            Self::PastedKeys { value } => write!(f, "the pasted keys of the issuer '{value}' stop working when it changes its key; its URL publishes keys, so set jwks to null unless other clusters share that URL"),
            Self::OpenToOrganizations => f.write_str(
                "accounts that organizations create can use this application; if it is internal, set exclude_organization_accounts",
            ),
            Self::ClosedToOrganizations => f.write_str(
                "this application uses organizations, but refuses the accounts that they create; \
                 if it is for customers, set exclude_organization_accounts to false",
            ),
            Self::OpenToStrangers => f.write_str(
                "anybody can register and then use this application; allow only groups that new users do not join, \
                 or set the tenant's selfRegistration or registrationDomains",
            ),
        }
    }
}

/// The warnings about a client, or without one about the tenant. Both are given as the API shows them.
/// A client comes with the tenant's scopes.
pub fn find_warnings<'a>(
    tenant: &'a Value,
    client: Option<(&'a Value, &'a [Scope])>,
) -> Vec<ConfigWarning<'a>> {
    let settings = &tenant["settings"];
    let Some((client, scopes)) = client else {
        let open = default_groups(&settings["groups"]).filter(|_| !limits_registration(settings));
        let mut warnings = check_roles(settings, "logins.twoFactorRoles");
        warnings.extend(check_roles(settings, "require.roles"));
        warnings.extend(open.map(|value| ConfigWarning::OpenGroup { value }));
        return warnings;
    };
    let mut warnings = check_roles(client, "access.allow");
    warnings.extend(check_roles(client, "two_factor_roles"));
    warnings.extend(check_roles(client, "require.roles"));
    warnings.extend(check_roles(client, "visible_groups"));
    let unknown = texts(&client["providers"]).filter(|name| !is_login_method(settings, name));
    warnings.extend(unknown.map(|value| ConfigWarning::NoProvider { value }));
    warnings.extend(is_open_to_strangers(settings, client).then_some(ConfigWarning::OpenToStrangers));
    warnings.extend(check_organization_accounts(settings, client));
    let sent = sent_names(client, scopes, "custom.");
    if settings["hooks"]["claims"].is_null() {
        warnings.extend(
            sent_names(client, scopes, "hook.")
                .into_iter()
                .map(|value| ConfigWarning::NoClaimsHook { value }),
        );
    }
    warnings.extend(find_mistyped(settings, &sent));
    let writable = sent.into_iter().filter(|name| settings["attributes"][*name]["user"] == "write");
    warnings.extend(writable.map(|value| ConfigWarning::WritableAttribute { value }));
    warnings.extend(find_unlisted_scopes(settings, client, scopes));
    warnings
}

/// The warning of a change that opens a client to accounts that do not exist yet. Each state is a tenant and its client.
pub fn find_new_opening(before: (&Value, &Value), after: (&Value, &Value)) -> Option<ConfigWarning<'static>> {
    let opening = |(tenant, client): (&Value, &Value)| -> Option<ConfigWarning<'static>> {
        if is_open_to_strangers(&tenant["settings"], client) {
            return Some(ConfigWarning::OpenToStrangers);
        }
        check_organization_accounts(&tenant["settings"], client)
            .filter(|warning| *warning == ConfigWarning::OpenToOrganizations)
    };
    match (opening(before), opening(after)) {
        (Some(ConfigWarning::OpenToStrangers), _) => None,
        (old, new) => new.filter(|new| old.as_ref() != Some(new)),
    }
}

/// No user consents to the grant `client_credentials`, so nobody sees that its tokens have more than the client lists.
fn find_unlisted_scopes<'a>(settings: &Value, client: &Value, scopes: &[Scope]) -> Option<ConfigWarning<'a>> {
    if client["only_listed_scopes"] == true
        || !texts(&client["grant_types"]).any(|grant| grant == "client_credentials")
    {
        return None;
    }
    let is_open = |url: &str| texts(&client["resources"]).any(|own| is_same_resource(own, url));
    let unlisted: BTreeSet<&str> = values(&settings["apis"])
        .filter(|api| api["resource"].as_str().is_some_and(is_open))
        .flat_map(|api| texts(&api["scopes"]))
        .filter(|name| scopes.iter().any(|known| known.name.as_str() == *name))
        .filter(|name| !texts(&client["scopes"]).any(|own| own == *name))
        .collect();
    let value = Vec::from_iter(unlisted).join(", ");
    (!value.is_empty()).then_some(ConfigWarning::UnlistedScopes { value })
}

/// The names after `prefix` in the sources that the client's own fields and its scopes put into claims and SAML attributes.
fn sent_names<'a>(client: &'a Value, scopes: &'a [Scope], prefix: &str) -> BTreeSet<&'a str> {
    let maps = [&client["claims"], &client["saml"]["attributes"]]
        .into_iter()
        .chain(values(&client["claim_sources"]));
    let mut sent: BTreeSet<&str> =
        maps.flat_map(values).filter_map(|source| source.as_str()?.strip_prefix(prefix)).collect();
    for scope in scopes {
        let name = scope.name.as_str();
        // The client's entry for a scope replaces the scope's own sources.
        if texts(&client["scopes"]).any(|own| own == name) && client["claim_sources"][name].is_null() {
            sent.extend(scope.claim_sources.values().filter_map(|source| match source {
                ClaimSource::Custom(name) | ClaimSource::Hook(name) => {
                    String::from(source.clone()).starts_with(prefix).then_some(name.as_str())
                }
                _ => None,
            }));
        }
    }
    sent
}

/// Attributes need no declaration, so only a name close to a known one counts as a mistake.
fn find_mistyped<'a>(settings: &'a Value, sent: &BTreeSet<&'a str>) -> Vec<ConfigWarning<'a>> {
    let sources = ["socialProviders", "directories", "scimSources"]
        .into_iter()
        .flat_map(|kind| values(&settings[kind]));
    let maps = sources.chain([settings]).filter_map(|owner| owner["attributes"].as_object());
    let known: BTreeSet<&str> = maps.flat_map(serde_json::Map::keys).map(String::as_str).collect();
    let mistyped = sent.iter().copied().filter(|name| !known.contains(name)).filter_map(|value| {
        let edits = if value.len() > 5 { 2 } else { 1 };
        nearest(value, known.iter().copied(), edits)
            .map(|meant| ConfigWarning::MistypedAttribute { value, meant })
    });
    mistyped.collect()
}

fn values(map: &Value) -> impl Iterator<Item = &Value> {
    map.as_object().into_iter().flat_map(serde_json::Map::values)
}

fn texts(list: &Value) -> impl Iterator<Item = &str> {
    list.as_array().into_iter().flatten().filter_map(Value::as_str)
}

fn check_roles<'a>(document: &'a Value, field: &'static str) -> Vec<ConfigWarning<'a>> {
    texts(field.split('.').fold(document, |value, name| &value[name]))
        .filter(|name| *name == "*" || Role::parse(name).is_err())
        .map(|value| ConfigWarning::NoRole { field, value })
        .collect()
}

fn is_login_method(settings: &Value, name: &str) -> bool {
    name == GOOGLE
        || [FirstFactor::Password, FirstFactor::Passkey, FirstFactor::MailCode]
            .iter()
            .any(|own| own.name() == name)
        || settings["socialProviders"][name].is_object()
        || settings["directories"][name].is_object()
}

fn is_open_to_strangers(settings: &Value, client: &Value) -> bool {
    !limits_registration(settings) && allows_new_users(settings, client)
}

fn check_organization_accounts<'a>(settings: &Value, client: &Value) -> Option<ConfigWarning<'a>> {
    if !settings["organizations"].is_object() {
        return None;
    }
    let is_internal = client["organizations"].as_str().is_none_or(|mode| mode == "off");
    if client["exclude_organization_accounts"] == true {
        return (!is_internal).then_some(ConfigWarning::ClosedToOrganizations);
    }
    // While anybody can register, the warning of strangers says more.
    (is_internal && limits_registration(settings) && allows_new_users(settings, client))
        .then_some(ConfigWarning::OpenToOrganizations)
}

/// Whether an account with only the default groups can use the client.
fn allows_new_users(settings: &Value, client: &Value) -> bool {
    let grants = || texts(&client["grant_types"]);
    let is_service = grants().next().is_some()
        && grants().all(|grant| matches!(grant, "client_credentials" | "token_exchange"))
        && client["saml"].is_null()
        && client["exceptions"]["password_grant"] != true;
    if is_service || client["enabled"] == false {
        return false;
    }
    let roles = roles_of_new_users(&settings["groups"]);
    client["access"].is_null() || texts(&client["access"]["allow"]).any(|name| roles.contains(name))
}

fn limits_registration(settings: &Value) -> bool {
    settings["selfRegistration"] == false || texts(&settings["registrationDomains"]).next().is_some()
}

fn default_groups(groups: &Value) -> impl Iterator<Item = &str> {
    groups
        .as_object()
        .into_iter()
        .flatten()
        .filter(|(_, group)| group["default"] == true)
        .map(|(name, _)| name.as_str())
}

fn roles_of_new_users(groups: &Value) -> BTreeSet<&str> {
    let mut open: Vec<&str> = default_groups(groups).collect();
    let mut found = BTreeSet::new();
    while let Some(name) = open.pop() {
        if found.insert(name) {
            open.extend(texts(&groups[name]["roles"]));
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn strangers_get_in_through_open_registration_and_default_groups() {
        let groups = json!({"groups": {"all": {"default": true, "roles": ["staff"]}, "staff": {"roles": ["viewer"]}, "ops": {}}});
        for (settings, client, is_open) in [
            (&json!({}), json!({}), true),
            (&json!({"selfRegistration": false}), json!({}), false),
            (&json!({"registrationDomains": ["acme.example"]}), json!({}), false),
            (&groups, json!({"grant_types": ["client_credentials"]}), false),
            (&groups, json!({"access": {}}), false),
            (&groups, json!({"access": {"allow": ["ops"]}}), false),
            (&groups, json!({"access": {"allow": ["ops", "viewer"]}}), true),
        ] {
            assert_eq!(is_open_to_strangers(settings, &client), is_open, "{settings} {client}");
        }
    }

    #[test]
    fn an_internal_application_that_lets_in_accounts_of_organizations_is_named() {
        use ConfigWarning::{ClosedToOrganizations, OpenToOrganizations};
        let on =
            json!({"selfRegistration": false, "organizations": {}, "groups": {"all": {"default": true}}});
        for (settings, client, expected) in [
            (&on, json!({"organizations": "off"}), Some(OpenToOrganizations)),
            (&on, json!({"access": {"allow": ["all"]}}), Some(OpenToOrganizations)),
            (&on, json!({"access": {"allow": ["ops"]}}), None),
            (&on, json!({"grant_types": ["client_credentials"]}), None),
            (&on, json!({"organizations": "required"}), None),
            (&on, json!({"exclude_organization_accounts": true}), None),
            (
                &on,
                json!({"exclude_organization_accounts": true, "organizations": "optional"}),
                Some(ClosedToOrganizations),
            ),
            (&json!({"selfRegistration": false}), json!({}), None),
        ] {
            assert_eq!(check_organization_accounts(settings, &client), expected, "{settings} {client}");
        }
    }

    #[test]
    fn a_writable_attribute_that_a_client_receives_is_named_once() {
        let attributes = json!({"a": {"user": "write"}, "b": {"user": "write"}, "c": {"user": "read"}});
        let tenant = json!({"settings": {"selfRegistration": false, "attributes": attributes}});
        let client = json!({"claims": {"x": "custom.a", "y": "custom.c"}, "saml": {"attributes": {"x": "custom.a"}},
            "claim_sources": {"profile": {"z": "custom.b"}}});
        let expected = ["a", "b"].map(|value| ConfigWarning::WritableAttribute { value });
        assert_eq!(find_warnings(&tenant, Some((&client, [].as_slice()))), expected);
    }

    #[test]
    fn a_writable_attribute_in_a_scope_of_the_client_is_named() {
        let write = json!({"user": "write"});
        let attributes = json!({"own": write, "replaced": write, "other": write});
        let tenant = json!({"settings": {"selfRegistration": false, "attributes": attributes}});
        let scopes: [Scope; 3] = ["own", "replaced", "other"].map(|name| {
            let source = format!("custom.{name}");
            serde_json::from_value(json!({"name": name, "claim_sources": {"x": source}})).unwrap()
        });
        let client = json!({"scopes": ["own", "replaced"], "claim_sources": {"replaced": {"x": "roles"}}});
        let warnings = find_warnings(&tenant, Some((&client, scopes.as_slice())));
        assert_eq!(warnings, [ConfigWarning::WritableAttribute { value: "own" }]);
    }

    #[test]
    fn a_service_is_warned_of_the_scopes_that_only_its_apis_list() {
        let apis = json!({"orders": {"resource": "https://orders.example", "scopes": ["read", "write", "pay", "gone"]},
            "mail": {"resource": "https://mail.example", "scopes": ["send"]}});
        let tenant = json!({"settings": {"selfRegistration": false, "apis": apis}});
        let scopes: [Scope; 4] = ["read", "write", "pay", "send"]
            .map(|name| serde_json::from_value(json!({"name": name})).unwrap());
        let service = json!({"grant_types": ["client_credentials"], "scopes": ["read"],
            "resources": ["https://Orders.example/"]});
        let expected = [ConfigWarning::UnlistedScopes { value: "pay, write".to_owned() }];
        assert_eq!(find_warnings(&tenant, Some((&service, scopes.as_slice()))), expected);
        for (field, value) in [
            ("only_listed_scopes", json!(true)),
            ("scopes", json!(["read", "write", "pay"])),
            ("grant_types", json!(["token_exchange"])),
        ] {
            let mut client = service.clone();
            client[field] = value;
            assert!(find_warnings(&tenant, Some((&client, scopes.as_slice()))).is_empty(), "{field}");
        }
    }

    #[test]
    fn only_values_that_match_nothing_are_named() {
        let tenant = json!({"settings": {"directories": {"corp": {}}, "socialProviders": {"okta": {}}}});
        let client = json!({"access": {"allow": ["*", "rabbitmq.read:*/*"]}, "two_factor_roles": ["a, b"],
            "providers": ["password", "passkey", "corp", "okta", "google", "gogle"]});
        let expected = [
            ConfigWarning::NoRole { field: "access.allow", value: "*" },
            ConfigWarning::NoRole { field: "two_factor_roles", value: "a, b" },
            ConfigWarning::NoProvider { value: "gogle" },
        ];
        assert_eq!(find_warnings(&tenant, Some((&client, [].as_slice()))), expected);
    }

    #[test]
    fn a_source_close_to_a_known_attribute_is_named() {
        let tenant = json!({"settings": {"selfRegistration": false, "attributes": {"department": {}},
            "directories": {"corp": {"attributes": {"floor": "roomNumber"}}}}});
        let client = json!({"claims": {"a": "custom.departmnet", "b": "custom.flor", "c": "custom.floor", "d": "custom.plan"}});
        let expected = [("departmnet", "department"), ("flor", "floor")]
            .map(|(value, meant)| ConfigWarning::MistypedAttribute { value, meant });
        assert_eq!(find_warnings(&tenant, Some((&client, [].as_slice()))), expected);
    }
}
