//! The most common passwords. They are built in, so that they need no configuration.

use std::collections::HashSet;
use std::sync::LazyLock;

/// With their source and its licence in front. Only entries of eight characters or more: no policy allows fewer.
const FILE: &str = include_str!("common.txt");

static COMMON: LazyLock<HashSet<&'static str>> =
    LazyLock::new(|| FILE.lines().filter(|line| !line.starts_with('#')).collect());

/// Whether a folded password is one of them.
pub(super) fn contains(folded: &str) -> bool {
    COMMON.contains(folded)
}

/// The list has no short passwords, but it has `summer99` and `admin123`.
static STEMS: LazyLock<HashSet<&'static str>> =
    LazyLock::new(|| COMMON.iter().copied().map(stem_of).filter(|stem| stem.len() >= 3).collect());

/// Whether a folded text is one of them, with or without its ending.
pub(super) fn contains_stem(folded: &str) -> bool {
    contains(folded) || STEMS.contains(folded)
}

/// A password without the digits and symbols at its end.
pub(super) fn stem_of(password: &str) -> &str {
    password.trim_end_matches(|c: char| !c.is_alphabetic())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::accounts::password_policy::fold;

    /// At least the 3,000 most common ones that the policy would allow, in the form that they are looked up in.
    #[test]
    fn there_are_three_thousand_and_each_is_found() {
        assert_eq!(COMMON.len(), 3000);
        assert!(COMMON.iter().all(|word| fold(word) == **word && word.chars().count() >= 8));
        assert!(["password", "12345678", "iloveyou", "trustno1"].iter().all(|word| contains(word)));
        assert!(!contains("") && !contains("#") && !contains("correct horse battery"));
    }
}
