//! The `sub` of a user: their id, or for a client with `exceptions.former_subject` their id in the system that they left.
//!
//! An import derives the user's id from the tenant and the attribute `former_id`. The attribute counts only while it leads
//! to that id. So no write of an attribute gives a user another's subject, the primary key keeps subjects unique, and a
//! subject names its user without a look-up.

use hellojohn_control::TenantEntry;
use hellojohn_control::documents::Client;
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_domain::sessions::organization_key::OrganizationKey;
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use uuid::Uuid;

const FORMER_ID: &str = "former_id";
/// OpenID Connect Core §2.
const MAX_SUBJECT_BYTES: usize = 255;
/// Bytes 6 to 9 of a derived id. They have the version 8 and the variant of RFC 9562.
const MARK: [u8; 4] = [0x8f, 0x04, 0x9d, 0x1d];

/// The attribute `former_id`, if it can be a subject. It must not read as the id of a user or of an organization's key.
pub(crate) fn former_id_of(user: &User) -> Option<String> {
    let id = match user.custom.get(FORMER_ID)? {
        Value::String(text) => text.clone(),
        Value::Number(number) => number.to_string(),
        _ => return None,
    };
    let is_text = (1..=MAX_SUBJECT_BYTES).contains(&id.len()) && !id.chars().any(char::is_control);
    let is_ours = id.parse::<UserId>().is_ok() || OrganizationKey::id_in_subject(&id).is_some();
    (is_text && !is_ours).then_some(id)
}

/// The user that a subject names in this tenant. Databases store derived ids, so the derivation must never change.
pub(crate) fn user_of_subject(tenant: &str, subject: &str) -> UserId {
    subject.parse().unwrap_or_else(|_| {
        // With the tenant, because the tenants of the global issuer must not share ids.
        let digest = Sha256::digest(format!("{FORMER_ID}\n{tenant}\n{subject}"));
        let mut bytes = [0; 16];
        bytes.copy_from_slice(&digest[..16]);
        bytes[6..10].copy_from_slice(&MARK);
        UserId(Uuid::from_bytes(bytes))
    })
}

/// Whether the id has the form of those that stand for a former id.
pub(crate) fn is_derived(id: UserId) -> bool {
    id.0.as_bytes()[6..10] == MARK
}

/// The `sub` that the client receives for this user.
pub(crate) fn subject_for(entry: &TenantEntry, client: &Client, user: &User) -> String {
    let former = if client.keeps_former_subjects() { former_id_of(user) } else { None };
    let own = former.filter(|former| user_of_subject(entry.tenant.slug.as_str(), former) == user.id);
    own.unwrap_or_else(|| user.id.to_string())
}

#[cfg(test)]
mod tests {
    use hellojohn_control::Timestamp;
    use hellojohn_domain::accounts::email::Email;
    use serde_json::json;

    use super::*;

    #[test]
    fn the_derivation_of_an_id_is_pinned() {
        let id = user_of_subject("acme", "auth0|ann");
        assert_eq!(id.to_string(), "6ac86f36-ae3f-8f04-9d1d-5a3df443b7ac");
        assert!(is_derived(id) && !is_derived(UserId(Uuid::from_u128(7))));
        assert_eq!(user_of_subject("globex", &id.to_string()), id);
        assert_ne!(user_of_subject("globex", "auth0|ann"), id);
    }

    #[test]
    fn a_former_id_never_reads_as_another_kind_of_subject() {
        let email = Email::parse("ann@example.com").unwrap();
        let mut user = User::new(UserId(Uuid::from_u128(7)), email, None, Timestamp::default());
        let mut read = |value: Value| {
            user.custom.insert(FORMER_ID.to_owned(), value);
            former_id_of(&user)
        };
        assert_eq!(read(json!("auth0|ann")).as_deref(), Some("auth0|ann"));
        assert_eq!(read(json!(7)).as_deref(), Some("7"));
        let id = Uuid::from_u128(8);
        for text in [String::new(), "a\nb".to_owned(), "a".repeat(256), id.to_string(), format!("key:{id}")] {
            assert_eq!(read(json!(text)), None, "{text}");
        }
    }
}
