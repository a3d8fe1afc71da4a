//! Converts a realm export of Keycloak into a tenant's documents and the lines of a user import. It has no side effects.
//!
//! A restriction that cannot be expressed closes what it protected, and every loss is noted. `fields` notes what
//! no other module reads.

mod clients;
mod completion;
mod export;
mod fields;
mod flows;
#[cfg(test)]
mod mapper_tests;
#[cfg(test)]
mod organization_tests;
mod organizations;
mod passkeys;
mod placeholders;
mod plain_passwords;
mod roles;
#[cfg(test)]
mod saml_tests;
mod sessions;
mod settings;
#[cfg(test)]
mod short_realm_tests;
mod signing_key;
mod sources;
#[cfg(test)]
mod tests;
pub(crate) mod user_login;
mod user_profile;
#[cfg(test)]
mod user_profile_tests;
mod users;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use hellojohn_control::documents::{Client, ClientPatch, Tenant, TenantPatch};
use hellojohn_control::format::CLAIMS_FORMAT;
use hellojohn_control::{ClientId, DocumentError, Slug, Timestamp};
use hellojohn_crypto::secret::SecretString;
use serde_json::{Map, Value, json};
use uuid::Uuid;

use self::clients::mappers::ValueShape;
pub use self::organizations::RealmOrganization;
pub use self::placeholders::fill_placeholders;
use self::placeholders::is_real_secret;
use self::plain_passwords::PlainPassword;
use self::roles::RealmRoles;
pub use self::signing_key::{RealmKey, find_signing_key};

/// Where the documents expect their secrets, relative to the directory of all tenants.
pub const SECRETS_DIRECTORY: &str = ".secrets";

/// What does not come along: for each problem and its remedy, the users, clients or settings that have it.
#[derive(Debug, Default)]
pub struct RealmNotes(pub BTreeMap<(String, &'static str), BTreeSet<String>>);

impl RealmNotes {
    pub fn add(&mut self, subject: &str, problem: &str, remedy: &'static str) {
        self.0.entry((problem.to_owned(), remedy)).or_default().insert(subject.to_owned());
    }
}

#[derive(Default)]
pub struct ConvertedRealm {
    pub tenant: Map<String, Value>,
    pub scopes: BTreeMap<String, Value>,
    pub clients: BTreeMap<String, Map<String, Value>>,
    /// By the path that the documents name in `fromFile`.
    pub secrets: BTreeMap<String, SecretString>,
    pub organizations: Vec<RealmOrganization>,
    pub users: Vec<Value>,
    plain_passwords: Vec<PlainPassword>,
    pub notes: RealmNotes,
}

/// The users have passwords and their hashes.
impl fmt::Debug for ConvertedRealm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ConvertedRealm").finish_non_exhaustive()
    }
}

/// An identity provider or a directory of the realm.
struct RealmSource<'a> {
    /// Its name in the tenant, if it comes along.
    name: Option<String>,
    config: &'a Value,
    /// The roles and groups that Keycloak took away when the source did. An import would make them permanent.
    managed_roles: BTreeSet<String>,
    /// The roles and groups that all its users have, although the export does not list them.
    fixed_roles: BTreeSet<String>,
}

struct RealmConversion<'a> {
    realm: &'a Value,
    slug: &'a Slug,
    issuer: &'a str,
    /// Whether clients keep what needs an exception.
    compatible: bool,
    settings: Value,
    roles: RealmRoles,
    /// By alias.
    providers: BTreeMap<&'a str, RealmSource<'a>>,
    /// By the id of their component.
    directories: BTreeMap<&'a str, RealmSource<'a>>,
    /// The types of WebAuthn credentials that come along.
    passkey_types: Vec<&'static str>,
    /// The attributes whose values come along.
    attributes: BTreeMap<&'a str, ValueShape<'a>>,
    /// The attributes that are standard claims of the scope `profile`, each with its claim.
    profile_attributes: BTreeMap<&'a str, &'a str>,
    /// The attributes that a provider or a directory keeps up to date.
    source_attributes: BTreeSet<&'a str>,
    /// The client IDs among all default audiences.
    audiences: BTreeSet<&'a str>,
    result: ConvertedRealm,
}

/// With `compatible`, clients keep wildcards, their own schemes and short secrets as `exceptions`. Passkeys come along
/// if they work at `login_host`.
pub fn convert_realm(
    mut export: Value,
    slug: &Slug,
    issuer: &str,
    compatible: bool,
    login_host: Option<&str>,
) -> ConvertedRealm {
    completion::complete_realm(&mut export);
    let realm = &export;
    let user_profile = user_profile::read_user_profile(realm);
    let mut result = ConvertedRealm::default();
    let mut conversion = RealmConversion {
        realm,
        slug,
        issuer,
        compatible,
        settings: json!({}),
        roles: RealmRoles::read(realm, &mut result.notes),
        providers: BTreeMap::new(),
        directories: BTreeMap::new(),
        passkey_types: Vec::new(),
        attributes: BTreeMap::new(),
        profile_attributes: BTreeMap::new(),
        source_attributes: BTreeSet::new(),
        audiences: BTreeSet::new(),
        result,
    };
    conversion.convert_settings();
    conversion.convert_passkey_settings(login_host);
    conversion.convert_providers();
    conversion.convert_directories();
    conversion.convert_clients();
    conversion.convert_user_profile(&user_profile);
    conversion.convert_saml_clients();
    conversion.convert_users();
    conversion.convert_organizations();
    conversion.note_unread_fields();
    let RealmConversion { settings, mut result, .. } = conversion;
    result.tenant.insert("settings".to_owned(), settings);
    result
}

impl RealmConversion<'_> {
    fn note(&mut self, subject: &str, problem: &str, remedy: &'static str) {
        self.result.notes.add(subject, problem, remedy);
    }

    /// The reference to the secret's file. `None` if the export has only a mask or a placeholder.
    fn keep_secret(&mut self, name: &str, secret: &str) -> Option<Value> {
        if !is_real_secret(secret) {
            return None;
        }
        let path = format!("{SECRETS_DIRECTORY}/{}/{name}", self.slug);
        self.result.secrets.insert(path.clone(), SecretString::from(secret));
        Some(json!({"fromFile": path}))
    }

    /// Checks a part of the settings without its secrets, so that one bad value does not stop the whole import.
    fn accepts_settings(&mut self, subject: &str, settings: &Value) -> bool {
        let tenant = Tenant::new(self.slug.clone(), Timestamp::default());
        let fault = match serde_json::from_value::<TenantPatch>(json!({"settings": settings})) {
            Ok(patch) => tenant.merged(&patch, CLAIMS_FORMAT).err().as_deref().map(describe),
            Err(error) => Some(error.to_string()),
        };
        if let Some(fault) = &fault {
            self.note(subject, &format!("Left out: {fault}."), "Add it to tenant.yaml with a valid value.");
        }
        fault.is_none()
    }
}

/// Why a node would refuse these fields of a client.
fn check_client(fields: Value) -> Result<(), String> {
    let patch: ClientPatch = serde_json::from_value(fields).map_err(|error| error.to_string())?;
    let id = ClientId::parse("any").map_err(|error| error.to_string())?;
    let client = Client::new(Uuid::nil(), id, Timestamp::default());
    client.merged(&patch, CLAIMS_FORMAT).map(drop).map_err(|errors| describe(&errors))
}

fn describe(errors: &[DocumentError]) -> String {
    errors.iter().map(|error| format!("{} {}", error.field, error.message)).collect::<Vec<_>>().join("; ")
}
