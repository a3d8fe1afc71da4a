//! Distinguished names (RFC 4514), parsed so that all spellings of one name are equal.

use std::collections::BTreeSet;
use std::str::Bytes;

use data_encoding::HEXLOWER_PERMISSIVE;
use unicode_normalization::UnicodeNormalization as _;

/// The relative names from the entry to the root. Each is a set of attributes with their values.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct DistinguishedName(Vec<BTreeSet<(String, String)>>);

impl DistinguishedName {
    /// Also takes blanks around `=`, `+` and `,`.
    pub fn parse(text: &str) -> Option<Self> {
        let (mut rest, mut names) = (text, vec![BTreeSet::new()]);
        loop {
            let (attribute, after) = rest.split_once('=')?;
            let attribute = attribute.trim().to_ascii_lowercase();
            let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '.');
            if attribute.is_empty() || !attribute.chars().all(is_allowed) {
                return None;
            }
            let mut bytes = after.trim_start_matches(' ').bytes();
            let (value, separator) = read_value(&mut bytes)?;
            names.last_mut()?.insert((attribute, fold_name(&value)));
            match separator {
                None => return Some(Self(names)),
                Some(b',') => names.push(BTreeSet::new()),
                Some(_) => {}
            }
            rest = text.get(text.len() - bytes.len()..)?;
        }
    }

    /// Whether this is `base` or lies below it.
    pub fn is_within(&self, base: &Self) -> bool {
        self.0.ends_with(&base.0)
    }

    /// The `dc` components at the end, which name a domain (RFC 2247).
    pub fn domain(&self) -> Option<String> {
        let labels =
            self.0.iter().rev().map_while(|name| name.first().filter(|(attribute, _)| attribute == "dc"));
        labels.map(|(_, label)| format!("dc={label}")).reduce(|parent, child| format!("{child},{parent}"))
    }
}

/// The text in lower case and in Unicode's composed form.
pub(crate) fn fold_name(text: &str) -> String {
    text.to_lowercase().nfc().collect()
}

/// A value without its escapes, and the separator after it.
fn read_value(bytes: &mut Bytes<'_>) -> Option<(String, Option<u8>)> {
    // A blank at the end counts only if it is escaped.
    let (mut value, mut length) = (Vec::<u8>::new(), 0);
    let separator = loop {
        let byte = bytes.next();
        match byte {
            None | Some(b',' | b'+') => break byte,
            Some(b'\\') => match bytes.next()? {
                high if high.is_ascii_hexdigit() => {
                    value.extend(HEXLOWER_PERMISSIVE.decode(&[high, bytes.next()?]).ok()?);
                }
                escaped if b" \"#+,;<=>\\/".contains(&escaped) => value.push(escaped),
                _ => return None,
            },
            Some(plain) => value.push(plain),
        }
        if byte != Some(b' ') {
            length = value.len();
        }
    };
    value.truncate(length);
    Some((String::from_utf8(value).ok()?, separator))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_domain_is_the_end_of_a_name() {
        let domain = |text: &str| DistinguishedName::parse(text).unwrap().domain();
        assert_eq!(domain("dc=x,OU=a\\,dc=b, DC=Corp,DC=test").as_deref(), Some("dc=corp,dc=test"));
        assert_eq!(domain("o=corp"), None);
    }

    proptest! {
        #[test]
        fn both_kinds_of_escapes_give_the_value(value in "[aBü ,+=#\\\\]{0,12}") {
            let by_hex: Vec<_> = value.bytes().map(|byte| format!("\\{byte:02X}")).collect();
            let by_sign: Vec<_> =
                value.chars().map(|c| if c.is_alphabetic() { c.to_string() } else { format!("\\{c}") }).collect();
            let expected = DistinguishedName(vec![BTreeSet::from([("cn".to_owned(), fold_name(&value))]); 2]);
            let text = format!("cn={} , CN = {}", by_hex.concat(), by_sign.concat());
            prop_assert_eq!(DistinguishedName::parse(&text), Some(expected));
        }
    }
}
