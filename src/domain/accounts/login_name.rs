//! How a username, or the attribute that replaces it, is compared: by the mappings of RFC 8265 §3.3.
//!
//! Case, width and the Unicode form make no difference. Accents do, unlike in a search. The RFC's limits on characters do not
//! apply, because names come from other systems.

use unicode_normalization::UnicodeNormalization as _;

use super::username::MAX_PREFERRED_USERNAME;
use crate::values::pasted;

/// A name that identifies one user of a tenant.
#[derive(Debug, Clone)]
pub struct LoginName {
    spelling: String,
    folded: String,
}

impl LoginName {
    /// A name as it is stored.
    pub fn new(name: &str) -> Self {
        let mut usual_width = String::with_capacity(name.len());
        for c in name.chars() {
            if matches!(c, '\u{3000}' | '\u{ff01}'..='\u{ff9f}') {
                usual_width.extend(c.nfkd());
            } else {
                usual_width.push(c);
            }
        }
        Self { spelling: name.to_ascii_lowercase(), folded: usual_width.to_lowercase().nfc().collect() }
    }

    /// A name as it is typed. `None` if no user can have it.
    pub fn parse(typed: &str) -> Option<Self> {
        let name = pasted::trim(typed);
        // PostgreSQL refuses a NUL.
        ((1..=MAX_PREFERRED_USERNAME).contains(&name.len()) && !name.contains('\0')).then(|| Self::new(name))
    }

    /// The name with only A to Z in lower case. Version 0.3 compares this form, so several users can have names that fold alike.
    pub fn spelling(&self) -> &str {
        &self.spelling
    }

    /// The same for all spellings of the name. Its digest is stored, so the rules must not change.
    pub fn folded(&self) -> &str {
        &self.folded
    }

    /// Whether the text is a spelling of this name.
    pub fn matches(&self, text: &str) -> bool {
        Self::new(text).folded == self.folded
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn case_width_and_form_are_folded() {
        for (name, folded) in [
            ("Ann Lee", "ann lee"),
            ("ÉQUIPE", "équipe"),
            ("E\u{301}quipe", "équipe"),
            ("МакДональд", "макдональд"),
            ("ΝΊΚΟΣ", "νίκος"),
            ("Ａｎｎ\u{3000}ﾔﾏﾀﾞ", "ann ヤマダ"),
            ("\u{1106}\u{1175}\u{11ab}", "민"),
        ] {
            assert_eq!(LoginName::new(name).folded(), folded);
        }
    }

    #[test]
    fn accents_and_punctuation_count() {
        for (name, other) in [("équipe", "equipe"), ("straße", "strasse"), ("a.b", "a-b"), ("a²", "a2")] {
            assert!(!LoginName::new(name).matches(other), "{name}");
        }
    }

    proptest! {
        /// Both forms are reserved, so they must not be those of another name.
        #[test]
        fn both_forms_are_spellings_of_the_name(text in "(?s).{0,40}") {
            let name = LoginName::new(&text);
            prop_assert!(name.matches(name.spelling()) && name.matches(name.folded()));
        }
    }
}
