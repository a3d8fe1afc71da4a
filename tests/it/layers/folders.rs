//! A newcomer finds code by its folder, so a folder is small and says what lives in it.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

const MAX_FILES: usize = 28;

/// These may have more files, because each is a list of like things.
const LISTS: &[(&str, &str)] = &[
    ("src/api/operations", "a file for each resource of the API"),
    ("src/http/api/admin", "a file for each resource of the admin API"),
];

/// The trees whose folders are subjects.
const BY_SUBJECT: &[&str] = &["src/console", "src/domain", "src/service", "src/store/pg"];

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// The number of Rust files in each folder of these trees that has any. Paths begin at the workspace root.
fn count_rust_files(trees: &[&str]) -> BTreeMap<PathBuf, usize> {
    let mut counts = BTreeMap::new();
    let mut open: Vec<PathBuf> = trees.iter().map(PathBuf::from).collect();
    while let Some(folder) = open.pop() {
        for entry in fs::read_dir(root().join(&folder)).unwrap() {
            let entry = entry.unwrap();
            let path = folder.join(entry.file_name());
            if entry.file_type().unwrap().is_dir() {
                open.push(path);
            } else if path.extension().is_some_and(|extension| extension == "rs") {
                *counts.entry(folder.clone()).or_default() += 1;
            }
        }
    }
    counts
}

#[test]
fn only_a_list_of_like_things_has_many_files() {
    let mut crowded = count_rust_files(&["src", "raft", "tests/it"]);
    crowded.retain(|_, files| *files > MAX_FILES);
    for (list, _) in LISTS {
        assert!(crowded.remove(Path::new(list)).is_some(), "{list} needs no exception");
    }
    assert!(
        crowded.is_empty(),
        "sort these into folders by subject, or list them with a reason: {crowded:?}"
    );
}

#[test]
fn each_subject_says_what_lives_there() {
    let mut without_head = count_rust_files(BY_SUBJECT);
    without_head.retain(|folder, _| {
        let heads = [folder.join("mod.rs"), folder.join("lib.rs"), folder.with_extension("rs")];
        let text = heads.iter().find_map(|head| fs::read_to_string(root().join(head)).ok());
        !text.is_some_and(|text| text.starts_with("//!"))
    });
    assert!(without_head.is_empty(), "begin their mod.rs with a `//!` comment: {:?}", without_head.keys());
}
