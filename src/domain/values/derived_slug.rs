//! The slug that a display name suggests.

use hellojohn_control::Slug;
use unicode_normalization::UnicodeNormalization as _;
use unicode_normalization::char::is_combining_mark;

/// The longest slug, which is that of a DNS label.
const MAX_SLUG: usize = 63;

/// `None` for a name without Latin letters or digits.
pub fn derive_slug(name: &str) -> Option<Slug> {
    let plain: String = name.nfkd().filter(|c| !is_combining_mark(*c)).collect();
    let words = plain.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let mut slug = words.collect::<Vec<_>>().join("-").to_ascii_lowercase();
    slug.truncate(MAX_SLUG);
    Slug::parse(slug.trim_end_matches('-')).ok()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_name_with_a_latin_letter_has_a_slug(name in "\\PC{0,80}[a-zA-Z]\\PC{0,80}") {
            prop_assert!(derive_slug(&name).is_some());
        }
    }
}
