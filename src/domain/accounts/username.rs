//! Usernames: the names by which applications know users.
//!
//! A username is made from the address when the account needs one, and never changes. Whoever can choose an address
//! could choose somebody else's name with it. So only accounts that the tenant vouches for get the plain name, and
//! all others one with a random suffix.

use serde_json::{Map, Value};
use unicode_normalization::UnicodeNormalization as _;
use unicode_normalization::char::is_combining_mark;

use super::email::Email;
use super::user::UserId;
use crate::runtime::rng::{self, Rng};

/// The custom attribute that replaces a username in what applications receive.
pub const PREFERRED_USERNAME: &str = "preferred_username";
/// Longest attribute that replaces a username, in bytes.
pub const MAX_PREFERRED_USERNAME: usize = 255;
/// Longest username, in bytes.
const MAX_USERNAME: usize = 64;
/// Most characters of an address in a name with a suffix. Applications have limits of 39 characters and more.
const MAX_STEM: usize = 30;
/// The stem for an address without letters and digits.
const NOBODY: &str = "user";
/// Digits and consonants that are hard to confuse and make no words. The digits come first.
const SUFFIX: &[u8] = b"23456789bcdfghjkmnpqrstvwxz";
/// Number of digits in [`SUFFIX`].
const DIGITS: u8 = 8;

/// The part of a username that comes from the address.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UsernameStem {
    text: String,
    /// Whether it is the whole part before the `@`.
    whole: bool,
}

impl UsernameStem {
    /// The stem for an address: lower-case letters, digits, and single separators between them.
    pub fn of(email: &Email) -> Self {
        let local = email.key().split('@').next().unwrap_or_default();
        let mut text = String::new();
        for c in local.nfkd().filter(|c| !is_combining_mark(*c)) {
            match c {
                'a'..='z' | '0'..='9' => text.push(c),
                _ if text.is_empty() || text.ends_with(is_separator) => {}
                '.' | '_' => text.push(c),
                _ => text.push('-'),
            }
        }
        let text = text.trim_end_matches(is_separator).to_owned();
        Self { whole: text == local, text }
    }

    /// The part of the address before the `@`, if it is a username as it stands.
    pub fn plain(&self) -> Option<&str> {
        self.whole.then_some(&*self.text)
    }

    fn shortened(&self) -> &str {
        // The text is ASCII.
        let stem = self.text.get(..MAX_STEM).unwrap_or(&self.text).trim_end_matches(is_separator);
        if stem.is_empty() { NOBODY } else { stem }
    }

    /// A name that ends like the user's id, and is therefore the same each time.
    pub fn with_id(&self, id: UserId) -> String {
        format!("{}-{:08x}", self.shortened(), id.0.as_u128() & 0xffff_ffff)
    }

    /// A name with `length` random characters after the stem, such as `ann-7f3k`.
    pub fn with_suffix(&self, rng: &dyn Rng, length: usize) -> String {
        let stem = self.shortened();
        let random = rng::bytes::<32>(rng);
        let suffix = random.iter().take(length).enumerate().filter_map(|(index, byte)| {
            // A digit at the start, so that the suffix is no word.
            let choices = if index == 0 { DIGITS } else { u8::try_from(SUFFIX.len()).ok()? };
            SUFFIX.get(usize::from(byte % choices)).copied().map(char::from)
        });
        format!("{stem}-{}", suffix.collect::<String>())
    }
}

/// A custom attribute, if it can replace a username.
pub fn read_name<'a>(custom: &'a Map<String, Value>, attribute: &str) -> Option<&'a str> {
    custom.get(attribute)?.as_str().filter(|name| (1..=MAX_PREFERRED_USERNAME).contains(&name.len()))
}

/// Whether a name from another system can be a username as it stands.
pub fn is_username(name: &str) -> bool {
    name.len() <= MAX_USERNAME
        && name.starts_with(|c: char| !is_separator(c))
        && name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || is_separator(c))
}

fn is_separator(c: char) -> bool {
    matches!(c, '.' | '_' | '-')
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::runtime::rng::OsRng;

    fn stem(email: &str) -> UsernameStem {
        UsernameStem::of(&Email::parse(email).unwrap())
    }

    #[test]
    fn the_plain_name_is_the_part_before_the_at_if_it_is_a_name() {
        for (email, plain) in [
            ("ann@example.com", Some("ann")),
            ("Ann.Lee_3-x@example.com", Some("ann.lee_3-x")),
            ("ann+news@example.com", None),
            ("o'neill@example.com", None),
            ("m\u{fc}ller@example.com", None),
            ("ann-@example.com", None),
            ("ann__lee@example.com", None),
            ("\u{738b}@example.com", None),
        ] {
            assert_eq!(stem(email).plain(), plain, "{email}");
        }
    }

    #[test]
    fn a_suffix_follows_what_is_left_of_the_address() {
        for (email, start) in [
            ("ann@example.com", "ann-"),
            ("ann+news@example.com", "ann-news-"),
            ("m\u{fc}ller@example.com", "muller-"),
            ("\u{738b}@example.com", "user-"),
            ("-_@example.com", "user-"),
            (&format!("{}.x@example.com", "a".repeat(29)), &format!("{}-", "a".repeat(29))),
        ] {
            let name = stem(email).with_suffix(&OsRng, 4);
            let suffix = name.strip_prefix(start).unwrap_or_else(|| panic!("{email}: {name}"));
            assert!(suffix.len() == 4 && suffix.starts_with(|c: char| c.is_ascii_digit()), "{name}");
        }
    }

    proptest! {
        #[test]
        fn any_address_gives_a_username(local in "[a-zA-Z0-9!#$%&'*+/=?^_`{|}~.\\-\u{e0}-\u{17f}\u{4e00}]{1,40}") {
            let Ok(email) = Email::parse(&format!("{local}@example.com")) else { return Ok(()) };
            let stem = UsernameStem::of(&email);
            for name in stem.plain().map(str::to_owned).into_iter().chain([stem.with_suffix(&OsRng, 4)]) {
                let allowed = |b: u8| b.is_ascii_lowercase() || b.is_ascii_digit() || b"._-".contains(&b);
                prop_assert!((1..=64).contains(&name.len()) && name.bytes().all(allowed), "{}", name);
                prop_assert!(name.starts_with(|c: char| c.is_ascii_alphanumeric()), "{}", name);
            }
        }
    }
}
