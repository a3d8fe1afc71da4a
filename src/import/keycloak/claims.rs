//! A client's scopes and protocol mappers, and the roles that it may see.
//!
//! Keycloak applies default scopes without a request. Their claims go to the scope `openid`, which applications do request.

use std::collections::{BTreeMap, BTreeSet};

use hellojohn_control::documents::{ClaimSource, KeycloakClaim};
use hellojohn_control::{ScopeName, limits};
use serde_json::{Value, json};

use super::export::{compact, entries, find, is_on, is_on_or_absent, label, list, some_text, text, texts};
use super::{RealmConversion, check_client};

const OPENID: &str = "openid";
/// Scopes that both systems have.
const COMMON_SCOPES: [&str; 4] = [OPENID, "profile", "email", "offline_access"];
/// Scopes of Keycloak that only carry mappers.
const MAPPER_SCOPES: [&str; 6] = ["roles", "web-origins", "acr", "basic", "service_account", "role_list"];
/// Scopes that every client of Keycloak may request, and few do.
const RARE_SCOPES: [&str; 4] = ["address", "phone", "microprofile-jwt", "organization"];
/// Scopes that would give a right here.
const RESERVED_SCOPES: [&str; 3] = ["account", "permissions", "profile:read"];
/// Mappers of every realm, for the claims of the protocol.
const PROTOCOL_MAPPERS: [&str; 6] = [
    "oidc-sub-mapper",
    "oidc-acr-mapper",
    "oidc-full-name-mapper",
    "oidc-allowed-origins-mapper",
    "oidc-audience-resolve-mapper",
    "oidc-usersessionmodel-note-mapper",
];

impl<'a> RealmConversion<'a> {
    pub(super) fn convert_default_profile(&mut self, all_clients_have_it: bool) {
        if all_clients_have_it {
            let claims =
                ["sub", "email", "email_verified", "name", "given_name", "family_name", "preferred_username"];
            let scope = json!({"name": OPENID, "description": "Know who you are", "claims": claims});
            self.result.scopes.insert(OPENID.to_owned(), scope);
        } else {
            self.note_default_scope("profile");
            self.note_default_scope("email");
        }
    }

    fn note_default_scope(&mut self, name: &str) {
        self.note(
            name,
            "Default scopes are granted only on request.",
            "Add them to the application's scope parameter.",
        );
    }

    pub(super) fn convert_scopes(&mut self, client: &'a Value, document: &mut Value) {
        let (realm, id) = (self.realm, text(&client["clientId"]));
        let mut scopes = BTreeSet::from([OPENID]);
        let mut claims = BTreeMap::from([(OPENID, self.convert_mappers(id, client))]);
        for (field, is_default) in [("defaultClientScopes", true), ("optionalClientScopes", false)] {
            for name in texts(&client[field]) {
                let scope = find(&realm["clientScopes"], "name", name).unwrap_or(&Value::Null);
                if self.is_for_some_users(name) {
                    self.note(
                        name,
                        "Scopes that depend on a role are left out.",
                        "Let the API check the role.",
                    );
                    continue;
                }
                let is_kept = !MAPPER_SCOPES.contains(&name) && self.declare_scope(name, scope, is_default);
                scopes.extend(is_kept.then_some(name));
                if is_default || is_kept {
                    let mapped = self.convert_mappers(id, scope);
                    claims.entry(if is_default { OPENID } else { name }).or_default().extend(mapped);
                }
            }
        }
        if realm["clientScopes"].is_null() || client["defaultClientScopes"].is_null() {
            self.note(
                id,
                "Clients get no profile or role claims, because the file lacks their scopes.",
                "Use a file from kc.sh export.",
            );
        }
        document["scopes"] = json!(scopes);
        if !is_on_or_absent(&client["fullScopeAllowed"]) {
            let gets_groups = claims.values().flat_map(BTreeMap::values).any(|source| {
                matches!(source, ClaimSource::Keycloak(KeycloakClaim::GroupPaths | KeycloakClaim::GroupNames))
            });
            document["visible_groups"] = json!(self.visible_roles(client, gets_groups));
        }
        claims.retain(|_, sources| !sources.is_empty());
        if !claims.is_empty() {
            document["claim_sources"] = json!(claims);
        }
    }

    /// Returns whether the tenant has the scope now.
    fn declare_scope(&mut self, name: &str, scope: &Value, is_default: bool) -> bool {
        if COMMON_SCOPES.contains(&name) {
            return true;
        }
        if ScopeName::parse(name).is_err()
            || name.starts_with("sys:")
            || RESERVED_SCOPES.contains(&name)
            || RARE_SCOPES.contains(&name)
        {
            self.note(
                name,
                "Scopes are left out, because they are built in, or their name is reserved or invalid.",
                "If an application needs one, add a scope with a free name in lower case.",
            );
            return false;
        }
        if is_default {
            self.note_default_scope(name);
        }
        let document = compact(json!({"name": name, "description": label(&scope["description"])}));
        self.result.scopes.insert(name.to_owned(), document);
        true
    }

    /// The role scope mappings of a `client` or a `clientScope`. `None` stands for a role that does not come along.
    fn scope_mappings(&self, kind: &str, name: &str) -> Vec<Option<String>> {
        let mut roles = Vec::new();
        for mapping in list(&self.realm["scopeMappings"]).filter(|mapping| mapping[kind] == name) {
            roles.extend(texts(&mapping["roles"]).map(|role| self.roles.of_realm(role)));
        }
        for (owner, mappings) in entries(&self.realm["clientScopeMappings"]) {
            for mapping in list(mappings).filter(|mapping| mapping[kind] == name) {
                roles.extend(texts(&mapping["roles"]).map(|role| self.roles.of_client(owner, role)));
            }
        }
        roles
    }

    /// Keycloak grants a scope with role mappings only to the holders of those roles.
    fn is_for_some_users(&self, scope: &str) -> bool {
        let needed = self.scope_mappings("clientScope", scope);
        let defaults = self.roles.expanded(self.roles.default_role.as_deref());
        let is_usual = scope == "offline_access" && defaults.contains(scope);
        !needed.is_empty() && !is_usual
    }

    fn visible_roles(&mut self, client: &Value, gets_groups: bool) -> Vec<String> {
        let id = text(&client["clientId"]);
        let mut mapped = self.scope_mappings("client", id);
        mapped.extend(
            texts(&client["defaultClientScopes"]).flat_map(|scope| self.scope_mappings("clientScope", scope)),
        );
        let prefix = format!("{id}/");
        let own = self.roles.names().filter(|name| name.starts_with(&prefix));
        let roles = self.roles.expanded(own.chain(mapped.iter().flatten().map(String::as_str)));
        let groups = self.roles.names().filter(|name| gets_groups && name.starts_with('/'));
        let mut visible: Vec<String> = roles.into_iter().chain(groups).map(str::to_owned).collect();
        if visible.len() > limits::LIST {
            visible.truncate(limits::LIST);
            self.note(
                id,
                "Clients without full scope see only 100 roles and groups.",
                "Choose them in visible_groups.",
            );
        }
        visible
    }

    /// The claims of the mappers of a client or a scope.
    fn convert_mappers(&mut self, client: &str, owner: &'a Value) -> BTreeMap<&'a str, ClaimSource> {
        let mut claims = BTreeMap::new();
        let owner_name = some_text(&owner["clientId"]).unwrap_or(text(&owner["name"]));
        for mapper in list(&owner["protocolMappers"]) {
            let (kind, config) = (text(&mapper["protocolMapper"]), &mapper["config"]);
            let is_standard = COMMON_SCOPES.contains(&owner_name)
                && some_text(&config["claim.name"])
                    .is_some_and(|claim| !accepts_claim(claim, &ClaimSource::Roles));
            if is_standard || PROTOCOL_MAPPERS.contains(&kind) || config["included.client.audience"] == client
            {
                continue;
            }
            match claim_of(kind, config, client).filter(|(claim, source)| accepts_claim(claim, source)) {
                Some((claim, source)) => {
                    if matches!(source, ClaimSource::Custom(_)) {
                        self.attributes
                            .insert(text(&config["user.attribute"]), is_on(&config["multivalued"]));
                    }
                    claims.insert(claim, source);
                }
                None => self.note(
                    &format!("{owner_name}: {}", text(&mapper["name"])),
                    "Protocol mappers are left out.",
                    "Set the client's claim_sources, or its resources for an audience.",
                ),
            }
        }
        claims
    }
}

fn accepts_claim(claim: &str, source: &ClaimSource) -> bool {
    check_client(json!({"claim_sources": {OPENID: {claim: source}}})).is_ok()
}

fn claim_of<'a>(kind: &str, config: &'a Value, client: &str) -> Option<(&'a str, ClaimSource)> {
    let is_sent = ["access.token.claim", "id.token.claim", "userinfo.token.claim"]
        .iter()
        .any(|place| is_on(&config[*place]));
    if !is_sent
        || entries(config).any(|(name, value)| name.ends_with(".rolePrefix") && some_text(value).is_some())
    {
        return None;
    }
    let (claim, owner) = (text(&config["claim.name"]), text(&config["usermodel.clientRoleMapping.clientId"]));
    let (claim, shape) = match (kind, claim) {
        ("oidc-usermodel-realm-role-mapper", "realm_access.roles") => {
            ("realm_access", KeycloakClaim::RealmAccess)
        }
        ("oidc-usermodel-client-role-mapper", "resource_access.${client_id}.roles") if owner.is_empty() => {
            ("resource_access", KeycloakClaim::ResourceAccess)
        }
        // A dot makes a nested claim.
        _ if claim.contains(['.', '$']) => return None,
        ("oidc-usermodel-realm-role-mapper", _) => (claim, KeycloakClaim::RealmRoles),
        ("oidc-usermodel-client-role-mapper", _) if owner == client => (claim, KeycloakClaim::ClientRoles),
        ("oidc-group-membership-mapper", _) if is_on(&config["full.path"]) => {
            (claim, KeycloakClaim::GroupPaths)
        }
        ("oidc-group-membership-mapper", _) => (claim, KeycloakClaim::GroupNames),
        ("oidc-usermodel-attribute-mapper", _) => {
            return attribute_source(config).map(|source| (claim, source));
        }
        _ => return None,
    };
    Some((claim, ClaimSource::Keycloak(shape)))
}

fn attribute_source(config: &Value) -> Option<ClaimSource> {
    // The first four are no attributes here. The others would replace the username, and users may have chosen them.
    const UNFIT: [&str; 6] = ["username", "email", "firstName", "lastName", "preferred_username", "nickname"];
    let name = text(&config["user.attribute"]);
    // An application could take the text "false" for true.
    let is_text = matches!(text(&config["jsonType.label"]), "" | "String");
    (is_text && !UNFIT.contains(&name)).then(|| ClaimSource::Custom(name.to_owned()))
}
