//! Any template of a search filter is taken or refused, and no name changes the shape of a filter.

#![no_main]

use hellojohn_control::documents::Directory;
use libfuzzer_sys::fuzz_target;

#[path = "../../../src/connectors/providers/directory/filter.rs"]
#[expect(dead_code, reason = "bases and ids do not come from people")]
mod filter;

fuzz_target!(|input: (&str, &str)| {
    let (template, name) = input;
    if !filter::is_valid(template) || name.is_empty() {
        return;
    }
    let template = Some(template.to_owned());
    let settings = Directory {
        user_search_filter: template.clone(),
        group_search_filter: template,
        ..Directory::default()
    };
    let groups = |name: &str| filter::groups_with(&settings, &[name.to_owned()], name, false);
    if groups(name).is_none() {
        return;
    }
    let shapes = |name: &str| {
        [filter::users_named(&settings, name), groups(name).unwrap()]
            .map(|filter| filter.matches(['(', ')', '*', '\0']).collect::<String>())
    };
    assert_eq!(shapes(name), shapes("a"));
});
