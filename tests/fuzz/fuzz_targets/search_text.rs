//! Any text finds itself, and its words need no quoting in a query.

#![no_main]

use hellojohn_domain::search_text::SearchWords;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| {
    let words = SearchWords::parse(text);
    assert!(words.matches(&[text]));
    assert!(words.iter().flat_map(str::chars).all(|c| !c.is_ascii() || c.is_ascii_alphanumeric()));
});
