//! Claims about a user, by scope (OpenID Connect Core §5.1, §5.4).

use hellojohn_control::documents::{Client, ClientDefaults, UserField};
use hellojohn_control::{ScopeName, TenantEntry};
use hellojohn_domain::accounts::user::User;
use serde_json::{Map, Value, json};

use super::source_values::user_field;
use super::subjects::subject_for;

/// Claims about the token itself. A user's attribute cannot replace them.
const RESERVED: [&str; 22] = [
    "iss",
    "sub",
    "aud",
    "exp",
    "iat",
    "nbf",
    "jti",
    "azp",
    "nonce",
    "auth_time",
    "acr",
    "amr",
    "at_hash",
    "c_hash",
    "sid",
    "tid",
    "client_id",
    "scope",
    "roles",
    "permissions",
    "custom",
    "cnf",
];

/// The response of userinfo: `sub`, `rights`, and all claims of the granted scopes that the account has a value for.
pub(crate) fn userinfo(
    entry: &TenantEntry,
    client: &Client,
    scope: &[ScopeName],
    user: &User,
    rights: Map<String, Value>,
) -> Map<String, Value> {
    let mut claims = claims_of_scopes(entry, scope, |name| {
        standard_claim(name, entry, user).or_else(|| tenant_attribute(name, user))
    });
    claims.extend(rights);
    claims.insert("sub".to_owned(), Value::from(subject_for(entry, client, user)));
    claims
}

/// The claims of the scopes without the tenant's own attributes: ID tokens travel in headers and URLs and must stay small.
pub(super) fn standard_claims(entry: &TenantEntry, scope: &[ScopeName], user: &User) -> Map<String, Value> {
    claims_of_scopes(entry, scope, |name| standard_claim(name, entry, user))
}

/// The scope for the claims about a user's name (OpenID Connect Core §5.4).
const PROFILE: &str = "profile";
/// Claims of the scope `profile`, whether or not the tenant's scope catalogue lists them: older ones do not.
const USERNAMES: [&str; 2] = ["preferred_username", "nickname"];

/// Whether applications of the tenant hear usernames. Some take `preferred_username` as the key of an account as soon as
/// there is one, and would give users of an older tenant new, empty accounts.
fn tells_usernames(entry: &TenantEntry) -> bool {
    entry.tenant.settings.client_defaults == ClientDefaults::Compatible
}

/// The name by which applications know the user: the tenant's own attribute, otherwise the account's username.
pub(crate) fn preferred_username(entry: &TenantEntry, user: &User) -> Option<String> {
    user.preferred_username().filter(|_| tells_usernames(entry)).map(str::to_owned)
}

fn claims_of_scopes(
    entry: &TenantEntry,
    scope: &[ScopeName],
    value: impl Fn(&str) -> Option<Value>,
) -> Map<String, Value> {
    let granted = entry.scopes.scopes.iter().filter(|known| scope.contains(&known.name));
    let names = granted.flat_map(|known| {
        let usernames =
            USERNAMES.into_iter().filter(|_| known.name.as_str() == PROFILE && tells_usernames(entry));
        known.claims.iter().map(String::as_str).chain(usernames)
    });
    let known = names.filter(|name| !RESERVED.contains(name));
    known.filter_map(|name| Some((name.to_owned(), value(name)?))).collect()
}

fn standard_claim(name: &str, entry: &TenantEntry, user: &User) -> Option<Value> {
    match name {
        "email" => user_field(user, UserField::Email),
        "email_verified" => user_field(user, UserField::EmailVerified),
        "name" => user_field(user, UserField::Name),
        "preferred_username" => preferred_username(entry, user).map(Value::from),
        "nickname" if tells_usernames(entry) => {
            user.name_in_attribute(name).or_else(|| user.preferred_username()).map(Value::from)
        }
        "given_name" => user_field(user, UserField::GivenName),
        "family_name" => user_field(user, UserField::FamilyName),
        "picture" => user.picture.clone().map(Value::from),
        "locale" => user.locale.clone().map(Value::from),
        "updated_at" => Some(json!(user.updated_at.secs())),
        _ => None,
    }
}

/// An attribute that the tenant has defined. It cannot replace a standard claim.
fn tenant_attribute(name: &str, user: &User) -> Option<Value> {
    const STANDARD: [&str; 8] =
        ["email", "email_verified", "name", "given_name", "family_name", "picture", "locale", "updated_at"];
    let value = user.custom.get(name).filter(|_| !STANDARD.contains(&name));
    value.filter(|value| !value.is_null()).cloned()
}
