//! The value of a source, for tokens, userinfo, SAML attributes and the headers of forward auth.

use hellojohn_control::documents::{ClaimSource, Client, UserField};
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::organizations::Organization;
use serde_json::{Value, json};

use super::RoleClaims;
use super::keycloak_claims::keycloak_claim;

/// Longest attribute that an application receives, as bytes of JSON, because a token is sent with every request.
const MAX_ATTRIBUTE: usize = 2048;

/// `user` is `None` for a client's own token.
pub(super) fn source_value(
    source: &ClaimSource,
    client: &Client,
    user: Option<&User>,
    rights: &RoleClaims,
) -> Option<Value> {
    match source {
        ClaimSource::Roles => Some(json!(rights.roles)),
        ClaimSource::Groups => Some(json!(rights.groups)),
        ClaimSource::Permissions => rights.permissions.as_ref().map(|permissions| json!(permissions)),
        ClaimSource::Custom(name) => attribute(user?, name),
        ClaimSource::User(field) => user_field(user?, *field),
        ClaimSource::Text(_) | ClaimSource::Json(_) | ClaimSource::ByRole(_) => {
            source.fixed_value(|name| rights.roles.iter().any(|role| role.as_str() == name))
        }
        ClaimSource::Organization(field) => rights.organization.as_ref().map(|claims| claims.value(*field)),
        ClaimSource::OrganizationDisplayName => Some(json!(stored_organization(rights)?.name)),
        ClaimSource::OrganizationCustom(name) => custom_value(stored_organization(rights)?, name),
        ClaimSource::Hook(name) => rights.hook_values.get(name).filter(|value| !value.is_null()).cloned(),
        ClaimSource::Keycloak(claim) => {
            keycloak_claim(*claim, &rights.roles, stored_organization(rights), &client.client_id)
        }
    }
}

/// The value for SAML and headers, which have only texts. A list gives one for each item.
pub(crate) fn source_texts(
    source: &ClaimSource,
    client: &Client,
    user: &User,
    rights: &RoleClaims,
) -> Vec<String> {
    // Anybody can register with an address of somebody else, and no `email_verified` comes along here.
    if *source == ClaimSource::User(UserField::Email) && !user.email_verified {
        return Vec::new();
    }
    let items = match source_value(source, client, Some(user), rights) {
        Some(Value::Array(items)) => items,
        one => Vec::from_iter(one),
    };
    let text = |item: Value| match item {
        Value::Null => None,
        Value::String(text) => Some(text),
        other => Some(other.to_string()),
    };
    items.into_iter().filter_map(text).collect()
}

pub(super) fn user_field(user: &User, field: UserField) -> Option<Value> {
    match field {
        UserField::Id => Some(json!(user.id.to_string())),
        UserField::Email | UserField::EmailVerified if user.email.is_placeholder() => None,
        UserField::Email => Some(json!(user.email.as_str())),
        UserField::EmailVerified => Some(json!(user.email_verified)),
        UserField::Username => user.preferred_username().map(Value::from),
        UserField::Name => user.name().map(Value::from),
        UserField::GivenName => user.given_name.as_deref().map(Value::from),
        UserField::FamilyName => user.family_name.as_deref().map(Value::from),
    }
}

fn attribute(user: &User, name: &str) -> Option<Value> {
    let value = user.custom.get(name).filter(|value| !value.is_null())?;
    if value.to_string().len() > MAX_ATTRIBUTE {
        // An application would take a shortened value for the whole one.
        tracing::warn!(user = %user.id, name, "an attribute is over {MAX_ATTRIBUTE} bytes long; no application receives it");
        return None;
    }
    Some(value.clone())
}

fn stored_organization(rights: &RoleClaims) -> Option<&Organization> {
    rights.organization.as_ref()?.stored.as_deref()
}

fn custom_value(organization: &Organization, name: &str) -> Option<Value> {
    let value = organization.custom.get(name).filter(|value| !value.is_null())?;
    if value.to_string().len() > MAX_ATTRIBUTE {
        tracing::warn!(organization = %organization.id, name, "a custom value is over {MAX_ATTRIBUTE} bytes long; no application receives it");
        return None;
    }
    Some(value.clone())
}
