//! Messages use the words of the manual.

use super::workspace;

/// Each word to avoid, with what to write.
const WORDS: &[(&str, &str)] = &[
    ("person", "user"),
    ("persons", "users"),
    ("people", "users"),
    ("catalogue", "control plane, or the tenant's scopes"),
];

/// The state machine returns these for a command, and every release must return the same.
const REPLICATED: &[&str] = &[
    "is not in the tenant's scope catalogue",
    "names and addresses pass to other people; name the member with the permanent id",
];

/// A literal without a space is a name, such as a route or a key. So is a word within `ou=people` or `{person}`.
fn says(literal: &str, word: &str) -> bool {
    let mut words = literal.split(|sign: char| sign.is_whitespace() || ".,:;!?'".contains(sign));
    literal.contains(' ') && words.any(|found| found.eq_ignore_ascii_case(word))
}

#[test]
fn messages_use_the_words_of_the_manual() {
    let mut found = Vec::new();
    for source in workspace() {
        for literal in source.literals.iter().filter(|literal| !REPLICATED.contains(&literal.as_str())) {
            for (word, better) in WORDS.iter().filter(|(word, _)| says(literal, word)) {
                found.push(format!("{}: for {word}, write {better}: {literal}", source.path));
            }
        }
    }
    assert!(found.is_empty(), "\n{}\n", found.join("\n"));
}

#[test]
fn a_word_counts_in_a_sentence_and_not_in_a_name() {
    for sentence in ["People must log in", "it has no people: add one", "the people's provider"] {
        assert!(says(sentence, "people"), "{sentence}");
    }
    for name in ["people", "open /tenants/acme/people", "such as ou=people", "has {people} rows"] {
        assert!(!says(name, "people"), "{name}");
    }
}
