//! A client's scopes with their claims, and the roles that it may see.
//!
//! Keycloak applies the client's own mappers and those of its default scopes to every token, so they become `claims`.

use std::collections::{BTreeMap, BTreeSet};

use hellojohn_control::documents::{ClaimSource, KeycloakClaim};
use hellojohn_control::{ScopeName, limits};
use serde_json::{Value, json};

use super::logs_users_in;
use super::mappers::MappedClaims;
use crate::keycloak::RealmConversion;
use crate::keycloak::export::{
    compact, entries, find, is_on, is_on_or_absent, label, list, some_text, text, texts,
};

const OPENID: &str = "openid";
/// Scopes that both systems have.
const COMMON_SCOPES: [&str; 4] = [OPENID, "profile", "email", "offline_access"];
/// Scopes of Keycloak that only carry mappers.
const MAPPER_SCOPES: [&str; 6] = ["roles", "web-origins", "acr", "basic", "service_account", "role_list"];
/// Scopes that every client of Keycloak may request, and few do.
const RARE_SCOPES: [&str; 4] = ["address", "phone", "microprofile-jwt", "organization"];
/// Scopes that would give a right here.
const RESERVED_SCOPES: [&str; 4] = ["account", "permissions", "profile:read", "roles"];

impl<'a> RealmConversion<'a> {
    /// Returns what every token of the client has.
    pub(super) fn convert_scopes(&mut self, client: &'a Value, document: &mut Value) -> MappedClaims<'a> {
        let (realm, id) = (self.realm, text(&client["clientId"]));
        let (mut scopes, mut default_scopes) = (BTreeSet::from([OPENID]), BTreeSet::new());
        let mut always = MappedClaims::default();
        let mut by_scope: BTreeMap<&str, BTreeMap<String, ClaimSource>> = BTreeMap::new();
        let mut audiences_on_request = BTreeSet::new();
        for (field, is_default) in [("defaultClientScopes", true), ("optionalClientScopes", false)] {
            for name in texts(&client[field]) {
                let scope = find(&realm["clientScopes"], "name", name).unwrap_or(&Value::Null);
                if scope["protocol"] == "saml" {
                    continue;
                }
                if self.is_for_some_users(name)
                    && !(is_default && self.allow_only_holders(client, name, document))
                {
                    self.note_scope_for_some_users(name);
                    continue;
                }
                let needs_no_name = is_default && MAPPER_SCOPES.contains(&name);
                let is_kept = !needs_no_name && self.declare_scope(name, scope);
                scopes.extend(is_kept.then_some(name));
                if is_default {
                    let is_listed = is_on_or_absent(&scope["attributes"]["include.in.token.scope"]);
                    if is_kept && (is_listed || COMMON_SCOPES.contains(&name)) {
                        default_scopes.insert(name);
                    }
                    self.convert_mappers(id, scope, &mut always);
                } else if is_kept {
                    let mut mapped = MappedClaims::default();
                    self.convert_mappers(id, scope, &mut mapped);
                    audiences_on_request.extend(mapped.audiences);
                    always.renamed_roles.extend(mapped.renamed_roles);
                    by_scope.insert(name, mapped.claims);
                }
            }
        }
        self.convert_mappers(id, client, &mut always);
        self.convert_audiences(client, &always.audiences, &audiences_on_request, document);
        document["scopes"] = json!(scopes);
        document["default_scopes"] = json!(default_scopes);
        let sources = || by_scope.values().chain([&always.claims]).flat_map(BTreeMap::values);
        let gets_groups = sources().any(|source| {
            matches!(source, ClaimSource::Keycloak(KeycloakClaim::GroupPaths | KeycloakClaim::GroupNames))
        });
        if sources().any(ClaimSource::is_keycloak_organization) && logs_users_in(client) {
            document["organizations"] = json!("optional");
        }
        self.limit_visible_roles(client, gets_groups, &always.renamed_roles, document);
        if !always.claims.is_empty() {
            document["claims"] = json!(always.claims);
        }
        by_scope.retain(|_, sources| !sources.is_empty());
        if !by_scope.is_empty() {
            document["claim_sources"] = json!(by_scope);
        }
        always
    }

    /// Returns whether the tenant has the scope now.
    fn declare_scope(&mut self, name: &str, scope: &Value) -> bool {
        if COMMON_SCOPES.contains(&name) {
            return true;
        }
        let is_in_use = name == "organization" && is_on(&self.realm["organizationsEnabled"]);
        if ScopeName::parse(name).is_err()
            || name.starts_with("sys:")
            || RESERVED_SCOPES.contains(&name)
            || RARE_SCOPES.contains(&name) && !is_in_use
        {
            self.note(
                name,
                "Scopes are left out, because they are built in, or their name is reserved or invalid.",
                "If an application needs one, add a scope with a free name in lower case.",
            );
            return false;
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
    pub(super) fn is_for_some_users(&self, scope: &str) -> bool {
        let needed = self.scope_mappings("clientScope", scope);
        let defaults = self.roles.expanded(self.roles.default_role.as_deref());
        let is_usual = scope == "offline_access" && defaults.contains(scope);
        !needed.is_empty() && !is_usual
    }

    pub(super) fn note_scope_for_some_users(&mut self, scope: &str) {
        self.note(scope, "Scopes that depend on a role are left out.", "Let the application check the role.");
    }

    /// A scope cannot depend on a role here, but a client can. That keeps nobody out if every user has the role.
    /// Returns whether the client now allows only users whom Keycloak gave the scope.
    fn allow_only_holders(&mut self, client: &Value, scope: &str, document: &mut Value) -> bool {
        // `access` does not apply to a service account, and a flow of the client's own can replace it.
        if !logs_users_in(client)
            || is_on(&client["serviceAccountsEnabled"])
            || some_text(&client["authenticationFlowBindingOverrides"]["browser"]).is_some()
        {
            return false;
        }
        let users: Vec<&Value> = list(&self.realm["users"])
            .filter(|user| is_on(&user["enabled"]) && user["serviceAccountClientId"].is_null())
            .collect();
        let holds = |user: &Value, role: &str| {
            let held = self.imported_roles(user);
            self.roles.expanded(held.iter().map(String::as_str)).contains(role)
        };
        let chosen = some_text(&document["access"]["allow"]);
        let role = self.scope_mappings("clientScope", scope).into_iter().flatten().find(|role| {
            chosen.is_none_or(|chosen| chosen == role.as_str())
                && !users.is_empty()
                && users.iter().all(|user| holds(user, role))
        });
        let Some(role) = role else { return false };
        document["access"] = json!({"allow": [role]});
        self.note(
            &format!("{}: {role}", text(&client["clientId"])),
            "Clients allow only users with the role that a default scope needs. All imported users have it.",
            "Give new users the role, or remove access if everybody may have the scope.",
        );
        true
    }

    /// Sets `visible_groups`, unless the client sees every role.
    pub(super) fn limit_visible_roles(
        &mut self,
        client: &Value,
        gets_groups: bool,
        hidden: &BTreeSet<String>,
        document: &mut Value,
    ) {
        let (id, has_full_scope) = (text(&client["clientId"]), is_on_or_absent(&client["fullScopeAllowed"]));
        if has_full_scope && hidden.is_empty() {
            return;
        }
        let mut mapped = self.scope_mappings("client", id);
        mapped.extend(
            texts(&client["defaultClientScopes"]).flat_map(|scope| self.scope_mappings("clientScope", scope)),
        );
        let prefix = format!("{}/", self.roles.client_id(id));
        let own = self
            .roles
            .names()
            .filter(|name| name.starts_with(&prefix) || (has_full_scope && !name.starts_with('/')));
        let roles = self.roles.expanded(own.chain(mapped.iter().flatten().map(String::as_str)));
        let groups = self.roles.names().filter(|name| gets_groups && name.starts_with('/'));
        let mut visible: Vec<String> = roles
            .into_iter()
            .filter(|role| !hidden.contains(*role))
            .chain(groups)
            .map(str::to_owned)
            .collect();
        if visible.len() > limits::LIST {
            visible.truncate(limits::LIST);
            self.note(
                id,
                "Clients without full scope, or with a renamed role, see only 100 roles and groups.",
                "Choose them in visible_groups.",
            );
        }
        document["visible_groups"] = json!(visible);
    }
}
