//! Roles of users, and permissions of roles.
//!
//! A tenant chooses the names of both. Applications take the names of roles as they are, so these can be those of other
//! systems. Names that begin with `sys:` are reserved. `sys:admin` makes a user an administrator of the installation,
//! in the tenants of `ADMIN_TENANTS` only; the roles of [`TenantRole`] hold in all others. There are no reserved permissions.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use hellojohn_control::documents::TenantRole;
use serde::{Deserialize, Serialize};
use unicode_normalization::UnicodeNormalization as _;

use crate::accounts::email::is_blank_or_invisible;
use crate::sources::distinguished_name::{DistinguishedName, fold_name};

/// Longest name, in bytes.
const MAX_NAME: usize = 64;
/// Prefix of reserved names.
const SYSTEM: &str = "sys:";

/// A text is no name of a role.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "must be 1 to 64 bytes of visible characters without a comma, with blanks only between them; names that begin with \
     sys: are reserved"
)]
pub struct InvalidRole;

/// A text is no name of a permission.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "must be 1 to 64 characters of a-z, 0-9, colon, underscore, dot and hyphen, with a letter or digit at both ends"
)]
pub struct InvalidPermission;

macro_rules! name {
    ($(#[$doc:meta])* $name:ident, $error:ident, $parse:expr) => {
        $(#[$doc])*
        #[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(try_from = "String", into = "String")]
        pub struct $name(String);

        impl $name {
            /// Parses a name.
            ///
            /// # Errors
            /// The grammar, for a text outside it.
            pub fn parse(text: &str) -> Result<Self, $error> {
                $parse(text).map(Self).ok_or($error)
            }

            /// The name.
            pub fn as_str(&self) -> &str {
                &self.0
            }

            /// Whether the name is reserved.
            pub fn is_system(&self) -> bool {
                self.0.starts_with(SYSTEM)
            }
        }

        impl TryFrom<String> for $name {
            type Error = $error;
            fn try_from(text: String) -> Result<Self, $error> {
                Self::parse(&text)
            }
        }

        impl From<$name> for String {
            fn from(name: $name) -> Self {
                name.0
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&self.0)
            }
        }
    };
}

name!(
    /// The name of a role.
    Role,
    InvalidRole,
    role_name
);
name!(
    /// The name of a permission.
    Permission,
    InvalidPermission,
    |text| is_plain(text).then(|| text.to_owned())
);

impl Role {
    /// The role that makes an administrator of the installation.
    pub const ADMIN: &'static str = "sys:admin";

    /// The role as one that administers its holder's tenant.
    pub fn in_tenant(&self) -> Option<TenantRole> {
        TenantRole::named(&self.0)
    }

    /// The roles that a map of groups to roles gives for these groups. Case, Unicode form and the spelling of a DN make
    /// no difference.
    pub fn of_groups(group_roles: &BTreeMap<String, String>, groups: &[String]) -> Vec<Self> {
        let groups: BTreeSet<_> = groups.iter().map(|group| OutsideGroupKey::of(group)).collect();
        let given = group_roles.iter().filter(|(group, _)| groups.contains(&OutsideGroupKey::of(group)));
        let roles = given.filter_map(|(_, role)| Self::parse(role).ok().filter(|role| !role.is_system()));
        roles.collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// Whether the first release can read the name. It answers with an error to everybody who has another role.
    pub fn is_known_to_first_release(&self) -> bool {
        is_plain(&self.0)
    }
}

/// What the groups of a directory or an identity provider are compared by.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum OutsideGroupKey {
    Dn(DistinguishedName),
    Name(String),
}

impl OutsideGroupKey {
    fn of(group: &str) -> Self {
        let group = group.trim();
        DistinguishedName::parse(group)
            .map_or_else(|| Self::Name(fold_name(group).replace(", ", ",")), Self::Dn)
    }
}

/// The name in Unicode's composed form, so that it is one role however it was typed.
fn role_name(text: &str) -> Option<String> {
    if is_plain(text) {
        return Some(text.to_owned());
    }
    // Bounded before any work that grows with the length.
    let name: String = if text.len() <= 4 * MAX_NAME { text.nfc().collect() } else { return None };
    let is_visible = |c: char| c == ' ' || (c != ',' && !is_blank_or_invisible(c));
    // Applications may compare names without regard to case or width.
    let folded: String = name.nfkc().flat_map(char::to_lowercase).collect();
    let is_name = (1..=MAX_NAME).contains(&name.len())
        && name.chars().all(is_visible)
        && name.trim() == name
        && !folded.starts_with(SYSTEM);
    is_name.then_some(name)
}

/// Whether the name has the characters of scopes.
fn is_plain(text: &str) -> bool {
    let edge = |byte: Option<&u8>| byte.is_some_and(|b| b.is_ascii_lowercase() || b.is_ascii_digit());
    let inner =
        |b: &u8| b.is_ascii_lowercase() || b.is_ascii_digit() || matches!(b, b':' | b'_' | b'.' | b'-');
    let bytes = text.as_bytes();
    bytes.len() <= MAX_NAME && edge(bytes.first()) && edge(bytes.last()) && bytes.iter().all(inner)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn permissions_keep_to_their_grammar() {
        for good in ["a", "editor", "sys:admin", "orders:read", "a.b_c-d:e", &"r".repeat(64)] {
            assert!(Permission::parse(good).is_ok(), "{good}");
            assert!(Role::parse(good).unwrap().is_known_to_first_release(), "{good}");
        }
        for bad in ["", ":a", "a:", "A", "a b", "a,b", "\u{e4}", "a\u{0}b", &"r".repeat(65)] {
            assert!(Permission::parse(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn roles_have_the_names_of_other_systems() {
        for good in [
            "consoleAdmin",
            "Domain Admins",
            "rabbitmq.read:*/*",
            "CN=Ops;DC=corp",
            "_x_",
            "M\u{fc}nchen",
            "\u{7ba1}\u{7406}\u{8005}",
            "system",
            "sys",
            "sys-admin",
            &"R".repeat(64),
        ] {
            let role = Role::parse(good).unwrap_or_else(|error| panic!("{good}: {error}"));
            assert!(role.as_str() == good && !role.is_system(), "{good}");
        }
        assert!(!Role::parse("Admin").unwrap().is_known_to_first_release());
        assert_eq!(Role::parse("u\u{308}").unwrap().as_str(), "\u{fc}");
        for bad in [
            "",
            " ",
            " Admin",
            "Admin ",
            "a,b",
            "A\nB",
            "A\tB",
            "A\u{a0}B",
            "A\u{200b}B",
            "A\u{202e}B",
            "A\u{0}",
            &"R".repeat(65),
            &"\u{fc}".repeat(33),
        ] {
            assert_eq!(Role::parse(bad), Err(InvalidRole), "{bad:?}");
        }
    }

    #[test]
    fn a_group_is_mapped_in_any_spelling() {
        for (mapped, sent, is_same) in [
            ("cn=Sales\\, EMEA,dc=corp", "CN=sales\\2C EMEA,DC=corp", true),
            ("cn = R\\+D , dc = corp", "cn=R\\2bD,dc=corp", true),
            ("cn=a+ou=b,dc=corp", "ou=b+cn=a,dc=corp", true),
            ("cn=Bu\u{308}ro", "cn=B\\C3\\BCro", true),
            ("B\u{dc}RO", "Bu\u{308}ro", true),
            ("cn=a,ou=b,dc=corp", "cn=a\\,ou=b,dc=corp", false),
            ("cn=a,dc=corp", "cn=a\\ ,dc=corp", false),
            ("admins", "\u{ff41}dmins", false),
        ] {
            let map = BTreeMap::from([(mapped.to_owned(), "staff".to_owned())]);
            assert_eq!(Role::of_groups(&map, &[sent.to_owned()]).len(), usize::from(is_same), "{sent}");
        }
    }

    /// Some applications and users compare names without regard to case or width.
    #[test]
    fn nothing_looks_like_a_reserved_role() {
        assert!(Role::parse(Role::ADMIN).unwrap().is_system());
        for bad in [
            "SYS:admin",
            "Sys:Admin",
            "sys:Admin",
            "sys: admin",
            "\u{ff53}\u{ff59}\u{ff53}:admin",
            "sys\u{ff1a}admin",
            "\u{ff33}YS\u{ff1a}x",
            "\u{17f}ys:admin",
        ] {
            assert_eq!(Role::parse(bad), Err(InvalidRole), "{bad}");
        }
    }

    proptest! {
        #[test]
        fn a_role_is_parsed_as_it_was_written(text in "\\PC{0,70}") {
            if let Ok(role) = Role::parse(&text) {
                prop_assert_eq!(Role::parse(role.as_str()), Ok(role.clone()));
                prop_assert!(role.as_str().len() <= MAX_NAME && !role.as_str().contains([',', '\n']));
            }
        }
    }
}
