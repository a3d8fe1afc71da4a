//! The realm's organizations and their members. They are in no configuration file, so the command creates them.

use std::collections::{BTreeSet, HashMap};

use hellojohn_control::{OrganizationId, Slug};
use hellojohn_domain::accounts::personal_name::valid_name;
use hellojohn_domain::accounts::user::MAX_CUSTOM;
use hellojohn_domain::values::derived_slug::derive_slug;
use serde_json::{Map, Value, json};
use sha2::{Digest as _, Sha256};
use uuid::Uuid;

use super::export::{compact, entries, is_on, is_on_or_absent, list, some_text, text, texts};
use super::sources::organization_providers::EnabledRealmUsers;
use super::{ConvertedRealm, RealmConversion};

/// The custom value that has Keycloak's alias. It also marks the organizations that an import has created.
const ALIAS: &str = "keycloak_alias";

#[derive(Debug)]
pub struct RealmOrganization {
    pub slug: Slug,
    pub name: String,
    pub is_enabled: bool,
    pub custom: Map<String, Value>,
    /// The names of the tenant's providers that belong to it.
    pub providers: Vec<String>,
}

impl RealmOrganization {
    /// Whether an organization with these custom values is this one, and not another with its slug.
    pub fn is_marked_in(&self, custom: &Map<String, Value>) -> bool {
        custom.get(ALIAS) == self.custom.get(ALIAS)
    }
}

impl ConvertedRealm {
    /// Makes the users' lines those of a realm without organizations.
    pub fn leave_out_memberships(&mut self) {
        for user in self.users.iter_mut().filter_map(Value::as_object_mut) {
            if user.remove("organizations").is_some() {
                user.remove("account_origin");
            }
        }
    }

    /// Leaves out the users who are members of these organizations. Call it after [`Self::hash_plain_passwords`].
    pub fn leave_out_members(&mut self, slugs: &BTreeSet<String>) {
        self.users.retain(|user| !texts(&user["organizations"]).any(|slug| slugs.contains(slug)));
    }
}

impl RealmConversion<'_> {
    /// Call it after the users are converted.
    pub(super) fn convert_organizations(&mut self) {
        let realm = self.realm;
        let is_switched_on = is_on(&realm["organizationsEnabled"]);
        if is_switched_on {
            self.settings["organizations"] = json!({});
        }
        if list(&realm["organizations"]).next().is_none() {
            return;
        }
        let names = self.result.users.iter().map(|user| text(&user["username"]).to_lowercase());
        let lines: HashMap<String, usize> = names.zip(0..).collect();
        let active = EnabledRealmUsers::of(&self.result.users);
        let mut slugs: BTreeSet<Slug> =
            list(&realm["organizations"]).filter_map(|one| Slug::parse(alias_of(one)).ok()).collect();
        for exported in list(&realm["organizations"]) {
            let alias = alias_of(exported);
            let is_enabled = is_switched_on && is_on_or_absent(&exported["enabled"]);
            let members: Vec<(usize, bool)> = list(&exported["members"])
                .filter_map(|member| {
                    let line = lines.get(&text(&member["username"]).to_lowercase())?;
                    Some((*line, member["membershipType"] == "MANAGED"))
                })
                .collect();
            if !is_enabled {
                self.disable_managed_members(&members);
            }
            let Some(slug) = choose_slug(alias, &mut slugs).filter(|_| is_switched_on) else {
                self.disable_providers_of(exported);
                self.note(
                    alias,
                    "Organizations are left out, because the realm has them switched off. Their providers are disabled.",
                    "Switch them on in Keycloak, and export the realm again.",
                );
                continue;
            };
            if slug.as_str() != alias {
                self.note(
                    &format!("{alias}: {slug}"),
                    "Organizations get a slug that differs from their alias.",
                    "Name them by the slug in commands and in the parameter organization.",
                );
            }
            self.add_members(&slug, &members);
            self.note_organization_groups(exported);
            let organization = RealmOrganization {
                name: valid_name(some_text(&exported["name"])).unwrap_or_else(|| slug.to_string()),
                is_enabled,
                custom: self.convert_custom(exported),
                providers: self.bind_providers(exported, &members, &active),
                slug,
            };
            self.result.organizations.push(organization);
        }
    }

    /// Keycloak refuses every login of a managed member while the organization is disabled.
    fn disable_managed_members(&mut self, members: &[(usize, bool)]) {
        for (line, _) in members.iter().filter(|(_, is_managed)| *is_managed) {
            let user = &mut self.result.users[*line];
            if user["status"].is_null() {
                user["status"] = json!("disabled");
                self.result.notes.add(
                    text(&user["username"]),
                    "Users are disabled, because a disabled organization manages them.",
                    "Enable them together with their organization.",
                );
            }
        }
    }

    fn add_members(&mut self, slug: &Slug, members: &[(usize, bool)]) {
        for &(line, is_managed) in members {
            let user = &mut self.result.users[line];
            match &mut user["organizations"] {
                Value::Array(slugs) => slugs.push(json!(slug)),
                absent => *absent = json!([slug]),
            }
            if is_managed {
                user["account_origin"] = json!("organization");
                self.note(
                    slug.as_str(),
                    "Managed members keep their accounts when they are removed, or their organization is disabled or deleted.",
                    "Disable their accounts too, or set organizations: required at the clients.",
                );
            } else if user["account_origin"].is_null() {
                user["account_origin"] = json!("tenant");
            }
        }
    }

    /// As roles of the tenant, their roles would outlast the membership.
    fn note_organization_groups(&mut self, exported: &Value) {
        let mut groups: Vec<&Value> = list(&exported["groups"]).collect();
        while let Some(group) = groups.pop() {
            let path = some_text(&group["path"]).unwrap_or(text(&group["name"]));
            self.note(
                &format!("{}: {path}", alias_of(exported)),
                "Groups of organizations are left out, with the roles that they give.",
                "Declare roles in settings.organizations.roles, and give them to the members.",
            );
            groups.extend(list(&group["subGroups"]));
        }
    }

    fn convert_custom(&mut self, exported: &Value) -> Map<String, Value> {
        let domains: BTreeSet<&str> = domains_of(exported).collect();
        let own = compact(json!({"keycloak_id": some_text(&exported["id"]), "keycloak_domains": domains,
            "keycloak_description": some_text(&exported["description"]), ALIAS: alias_of(exported)}));
        let attributes = entries(&exported["attributes"])
            .map(|(name, values)| (name, if texts(values).count() == 1 { &values[0] } else { values }));
        let custom: Map<String, Value> =
            attributes.chain(entries(&own)).map(|(name, value)| (name.to_owned(), value.clone())).collect();
        if json!(custom).to_string().len() <= MAX_CUSTOM {
            return custom;
        }
        self.note(
            alias_of(exported),
            "Attributes of organizations are left out, because they exceed 16 KiB.",
            "Set those that you need in the organization's custom.",
        );
        Map::from_iter([(ALIAS.to_owned(), json!(alias_of(exported)))])
    }
}

/// Keycloak takes the name for a missing alias.
pub(super) fn alias_of(organization: &Value) -> &str {
    some_text(&organization["alias"]).unwrap_or(text(&organization["name"]))
}

pub(super) fn domains_of(organization: &Value) -> impl Iterator<Item = &str> {
    list(&organization["domains"]).filter_map(|domain| domain.as_str().or(some_text(&domain["name"])))
}

/// Stands for the organization in its providers until the node has chosen its id. They refuse logins meanwhile.
pub(super) fn provisional_id(alias: &str) -> OrganizationId {
    let mut bytes = [0; 16];
    bytes.copy_from_slice(&Sha256::digest(alias)[..16]);
    OrganizationId(Uuid::from_bytes(bytes))
}

/// `taken` begins with the aliases that are slugs. Each run chooses the same slug.
fn choose_slug(alias: &str, taken: &mut BTreeSet<Slug>) -> Option<Slug> {
    Slug::parse(alias)
        .ok()
        .or_else(|| derive_slug(alias).filter(|slug| taken.insert(slug.clone())))
        .or_else(|| derive_slug(&provisional_id(alias).to_string()))
}
