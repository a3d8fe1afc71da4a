//! Checks what the `attributes` of directories and SCIM sources name. A claim or a SAML attribute can have any name.

use hellojohn_control::documents::SettingsPatch;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::sources::scim::mapping::MappedPath;

use super::login_settings::changed;
use crate::{Error, Result};

/// LDAP attributes with passwords, their hashes or keys. `bindDn` can often read them.
const LDAP_SECRETS: [&str; 7] = [
    "userPassword",
    "authPassword",
    "unicodePwd",
    "sambaNTPassword",
    "sambaLMPassword",
    "ipaNTHash",
    "krbPrincipalKey",
];

/// # Errors
/// `validation_failed` for a name that the source cannot have, or that holds a password.
pub(super) fn check_attribute_mappings(settings: &SettingsPatch<SecretString>) -> Result<()> {
    let refuse = |field: String, why: &'static str| Err(Error::invalid_field(field, "invalid_name", why));
    for (source, directory) in changed(&settings.directories) {
        for (name, theirs) in changed(&directory.attributes) {
            if let Some(why) = ldap_fault(theirs.trim()) {
                return refuse(format!("settings.directories.{source}.attributes.{name}"), why);
            }
        }
    }
    for (source, scim_source) in changed(&settings.scim_sources) {
        if let Some((name, _)) =
            changed(&scim_source.attributes).find(|(_, path)| MappedPath::parse(path).is_none())
        {
            let why = "must be the path of a SCIM attribute, such as title, name.middleName or department; \
                       an attribute of a custom extension is its URN, a colon and its name";
            return refuse(format!("settings.scimSources.{source}.attributes.{name}"), why);
        }
    }
    Ok(())
}

/// A name may have options, such as `;lang-de` (RFC 4512 §2.5). `*` and `+` would ask for all attributes.
fn ldap_fault(name: &str) -> Option<&'static str> {
    let plain = name.split(';').next().unwrap_or_default();
    if !name.starts_with(|first: char| first.is_ascii_alphabetic())
        || !name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_;".contains(&byte))
    {
        Some("must be the name of an LDAP attribute, such as departmentNumber")
    } else if LDAP_SECRETS.iter().any(|secret| secret.eq_ignore_ascii_case(plain)) {
        Some("holds passwords, which cannot be mapped; choose another LDAP attribute")
    } else {
        None
    }
}
