//! Search filters (RFC 4515) and their bases. What users type is always escaped.

use hellojohn_control::documents::Directory;
use hellojohn_domain::sources::distinguished_name::DistinguishedName;
use ldap3::ldap_escape;

/// Computers and contacts have the class `person` in Active Directory. Other servers do not know these classes, which makes even their
/// negation undefined (RFC 4511 §4.5.1.7); their entries have `entryUUID`.
///
/// A user of RFC 2307 needs both of its classes: services have only `account`, and the copies in FreeIPA's `cn=compat` only
/// `posixAccount`. Samba's computers have both, and a name that ends in `$`.
const USER_FILTER: &str = "(&(|(objectClass=person)(objectClass=nsPerson)\
    (&(objectClass=account)(objectClass=posixAccount)(!(uid=*$))))\
    (|(entryUUID=*)(&(!(objectClass=computer))(!(objectClass=contact))))\
    (|(sAMAccountName={username})(uid={username})(userPrincipalName={username})(mail={username})))";
const GROUPS: &str = "(|(member={dn})(uniqueMember={dn})(memberUid={username}))";
/// One attribute without an index would make Active Directory read every entry.
const AD_GROUPS: &str = "(member={dn})";
/// Longest name, in bytes.
const MAX_NAME: usize = 256;
/// Longest filter for groups before it is escaped. A thousand groups take about 300 KiB.
const MAX_GROUP_FILTER: usize = 4 * 1024 * 1024;

/// Whether somebody can have this name. Those with the marks of a filter are refused before they are escaped.
pub(super) fn is_name(name: &str) -> bool {
    (1..=MAX_NAME).contains(&name.len()) && !name.contains(|c: char| c.is_control() || "*()\\".contains(c))
}

/// Whether an administrator's filter can be sent, and has a place for what is looked for.
pub fn is_valid(template: &str) -> bool {
    let [one, other] = ["a", "b"].map(|value| filled(template, [value; 3]));
    one != other && ldap3::parse_filter(one).is_ok()
}

/// The users with this name.
pub(super) fn users_named(settings: &Directory, name: &str) -> String {
    filled(settings.user_search_filter.as_deref().unwrap_or(USER_FILTER), [&ldap_escape(name); 3])
}

/// Those of the entries that the filter for users still admits.
pub(super) fn users_among(settings: &Directory, entry_ids: &[&str]) -> String {
    let of_id = |id: &&str| {
        let (attribute, hex) = id.split_once(':')?;
        let pairs = hex.as_bytes().chunks(2).map(String::from_utf8_lossy);
        Some(format!("({attribute}={})", pairs.map(|pair| ["\\", &pair].concat()).collect::<String>()))
    };
    let anybody = filled(settings.user_search_filter.as_deref().unwrap_or(USER_FILTER), ["*"; 3]);
    format!("(&{anybody}(|{}))", entry_ids.iter().filter_map(of_id).collect::<String>())
}

/// The groups that have one of the members, for the user `name`. `None` if the filter would be too long.
pub(super) fn groups_with(
    settings: &Directory,
    members: &[String],
    name: &str,
    is_active_directory: bool,
) -> Option<String> {
    let template = settings.group_search_filter.as_deref().unwrap_or(if is_active_directory {
        AD_GROUPS
    } else {
        GROUPS
    });
    let places = template.matches(['{', '%']).count();
    let bytes: usize = members.iter().map(|dn| template.len() + places * dn.len().max(name.len())).sum();
    let name = ldap_escape(name);
    let of_member = |dn: &String| {
        let dn = ldap_escape(dn);
        // In a filter with one place, that place is for what its attribute holds.
        filled(template, [&name, &dn, if template.contains("memberUid") { &name } else { &dn }])
    };
    (bytes <= MAX_GROUP_FILTER).then(|| format!("(|{})", members.iter().map(of_member).collect::<String>()))
}

/// A base that is given as a whole DN, or below `baseDn`.
pub(super) fn base(settings: &Directory, given: Option<&String>) -> String {
    let is_whole =
        |dn: &str| match (DistinguishedName::parse(dn), DistinguishedName::parse(&settings.base_dn)) {
            (Some(dn), Some(base)) => dn.is_within(&base),
            // Servers also take older forms, such as values in quotes.
            _ => dn.to_lowercase().ends_with(&settings.base_dn.to_lowercase()),
        };
    match given {
        None => settings.base_dn.clone(),
        Some(whole) if is_whole(whole) => whole.clone(),
        Some(below) => format!("{below},{}", settings.base_dn),
    }
}

/// Fills in `{username}`, `{dn}`, and the unnamed place of other products, in one pass: a value may look like a place.
fn filled(template: &str, [name, dn, unnamed]: [&str; 3]) -> String {
    let places = [("{username}", name), ("{dn}", dn), ("%s", unnamed), ("{0}", unnamed)];
    let (mut rest, mut filter) = (template.trim(), String::new());
    while let Some((at, place, value)) =
        places.iter().filter_map(|(place, value)| Some((rest.find(place)?, place, value))).min()
    {
        let (before, after) = rest.split_at(at);
        filter.extend([before, value]);
        rest = after.strip_prefix(place).unwrap_or_default();
    }
    filter.push_str(rest);
    if filter.starts_with('(') { filter } else { format!("({filter})") }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    #[test]
    fn filters_are_taken_as_other_products_write_them() {
        for template in ["(uid={username})", " uid=%s\n", "(uid={0})"] {
            assert_eq!(filled(template, ["ada"; 3]), "(uid=ada)");
            assert!(is_valid(template));
        }
        assert!(!is_valid("(uid=ada)") && !is_valid("(&(uid={username})"));
        let settings = Directory { base_dn: "dc=example,dc=org".to_owned(), ..Directory::default() };
        assert_eq!(base(&settings, Some(&"ou=people".to_owned())), "ou=people,dc=example,dc=org");
        assert_eq!(base(&settings, Some(&"ou=a, DC=example, DC=org".to_owned())), "ou=a, DC=example, DC=org");
    }

    #[test]
    fn a_directory_cannot_make_the_filter_for_groups_huge() {
        let groups = vec!["cn=platform-engineering,ou=groups,dc=corp,dc=example".to_owned(); 10_000];
        assert!(groups_with(&Directory::default(), &groups, "ada", false).is_some());
        assert_eq!(groups_with(&Directory::default(), &groups, &"a".repeat(250_000), false), None);
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn no_name_changes_the_shape_of_a_filter(name in "([*()\\\\=|&a\\x00é]|%s|\\{dn\\}){1,12}") {
            let settings = Directory::default();
            let shape = |filter: &str| filter.matches(['(', ')', '*']).collect::<String>();
            let groups = |name: &str| groups_with(&settings, &[name.to_owned()], name, false).unwrap();
            for (with, plain) in [(users_named(&settings, &name), users_named(&settings, "a")), (groups(&name), groups("a"))] {
                prop_assert!(ldap3::parse_filter(&with).is_ok());
                prop_assert_eq!(shape(&with), shape(&plain));
            }
        }
    }
}
