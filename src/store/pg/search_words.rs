//! Queries for the column `search_words`, which a trigger fills in `users` and in `organizations`.
//!
//! A user's words begin with the tenant and a sign, so a search reads only that tenant's part of the index.
//!
//! | Sign | What follows |
//! |---|---|
//! | `/` | a word of the name or the email address |
//! | `:` | a word that only a username has |
//! | `=` | the whole attribute `preferred_username`, folded |

use hellojohn_control::Slug;
use hellojohn_domain::search_text::{SearchWords, fold};

/// Characters of a `preferred_username` that are stored.
const MAX_WHOLE_NAME: usize = 64;

/// Folded words have no quote and no backslash.
fn all_of(words: &SearchWords, term: impl Fn(&str) -> String) -> String {
    words.iter().map(term).collect::<Vec<_>>().join(" & ")
}

/// For words without a prefix. `None` finds everything.
pub(super) fn plain_query(words: &SearchWords) -> Option<String> {
    (!words.is_empty()).then(|| all_of(words, |word| format!("'{word}':*")))
}

pub(super) fn user_query(tenant: &Slug, words: &SearchWords) -> String {
    all_of(words, |word| format!("('{tenant}/{word}':* | '{tenant}:{word}':*)"))
}

/// Leaves out the usernames.
pub(super) fn shown_user_query(tenant: &Slug, words: &SearchWords) -> String {
    all_of(words, |word| format!("'{tenant}/{word}':*"))
}

pub(super) fn preferred_username_query(tenant: &Slug, name: &str) -> String {
    format!("'{tenant}={}'", fold(name).chars().take(MAX_WHOLE_NAME).collect::<String>())
}
