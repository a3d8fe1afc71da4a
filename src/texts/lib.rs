//! What users read on pages and in mails. A language is one file here, or one that the operator adds.
//!
//! The console's crate has its own texts, and passes them to [`LanguageSet::built_in`].

mod formats;
mod languages;
pub mod properties;
mod tenant_texts;

use std::collections::BTreeMap;

pub use formats::{ago, day, device, duration, group_digits, list, moment};
pub use languages::LanguageSet;
pub use tenant_texts::{
    PAGE_TEXTS, TenantTexts, check_tenant_text, find_tenant_text, tenant_placeholders, tenant_text,
};

/// Tag and content of each language that the console has too. English comes first.
const FILES: &[(&str, &str)] =
    &[("en", include_str!("en.properties")), ("es", include_str!("es.properties"))];

/// The languages of users' pages, mails and SMS only.
const USERS_FILES: &[(&str, &str)] = &[
    ("de", include_str!("de.properties")),
    ("fr", include_str!("fr.properties")),
    ("pt", include_str!("pt.properties")),
];

/// Texts by name.
pub type Texts = BTreeMap<&'static str, &'static str>;

/// A language of pages and mails.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Language(usize);

impl Language {
    /// The language of readers of whom nothing is known.
    pub const ENGLISH: Self = Self(0);

    /// Every language.
    pub fn all() -> impl Iterator<Item = Self> {
        (0..LanguageSet::in_use().languages.len()).map(Self)
    }

    /// The languages of the console.
    pub fn of_console() -> impl Iterator<Item = Self> {
        (0..FILES.len()).map(Self)
    }

    /// This language without its region, if the console has it.
    pub fn in_console(self) -> Option<Self> {
        Self::of_console().find(|language| language.tag() == languages::primary(self.tag()))
    }

    /// The language of a tag such as `es-AR` or `en_US`, if there are texts in it.
    pub fn parse(tag: &str) -> Option<Self> {
        LanguageSet::in_use().find(tag).map(Self)
    }

    /// Its tag (RFC 5646).
    pub fn tag(self) -> &'static str {
        LanguageSet::in_use().languages[self.0].0
    }

    /// All its texts.
    pub fn texts(self) -> &'static Texts {
        &LanguageSet::in_use().languages[self.0].1
    }
}

/// One text; empty if the name is unknown.
pub fn text(language: Language, name: &str) -> &'static str {
    language.texts().get(name).copied().unwrap_or_default()
}

/// A text with values in its `{places}`. Braces in a value stay as they are.
pub fn fill(language: Language, name: &str, values: &[(&str, &str)]) -> String {
    fill_places(text(language, name), values)
}

/// As [`fill`], for a text that is at hand.
pub fn fill_places(text: &str, values: &[(&str, &str)]) -> String {
    let mut parts = text.split('{');
    let mut filled = parts.next().unwrap_or_default().to_owned();
    for (place, rest) in parts.filter_map(|part| part.split_once('}')) {
        filled.push_str(values.iter().find(|(name, _)| *name == place).map_or("", |(_, value)| value));
        filled.push_str(rest);
    }
    filled
}

/// The lines `name = text` of a built-in file.
fn lines(file: &str) -> impl Iterator<Item = (&str, &str)> {
    file.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.split_once(" = "))
}

#[cfg(test)]
mod tests;
