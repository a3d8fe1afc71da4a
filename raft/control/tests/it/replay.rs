//! The effect of a command changes only with a new format: nodes of two releases apply the same log and must agree, and
//! a starting node applies what an older release wrote. `testdata/log-*.jsonl` are logs of releases, with what each
//! made of every entry.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use hellojohn_control::{Batch, Outcome, Reject, View};
use serde::Deserialize;
use sha2::{Digest, Sha256};

use crate::support::machine;

#[derive(Deserialize)]
struct ReplayedEntry {
    /// `ok`, or why the command was refused, for each command.
    results: Vec<String>,
    /// Hash of the image afterwards.
    state: String,
    /// Hash of all key sets and discovery documents afterwards.
    served: String,
    batch: Batch,
}

/// The first half of the SHA-256 is enough to notice a difference, and half as long in the file.
fn short(hash: Sha256) -> String {
    hash.finalize().iter().take(8).fold(String::new(), |mut hex, byte| {
        write!(hex, "{byte:02x}").unwrap();
        hex
    })
}

/// Texts of field errors may change, so they are left out.
fn code(result: &Result<Outcome, Reject>) -> String {
    match result {
        Ok(_) => "ok".to_owned(),
        Err(Reject::Invalid { errors }) => {
            let all: Vec<String> = errors.iter().map(|e| format!("{} {}", e.field, e.code)).collect();
            format!("invalid: {}", all.join(", "))
        }
        Err(reject) => reject.code().to_owned(),
    }
}

/// Takes out of a served document what later releases have added.
type AsReleased = fn(&str) -> String;

/// The release of format 4 also lacks two claims.
fn as_of_format_4(document: &str) -> String {
    as_of_format_5(document).replace(r#","preferred_username","nickname""#, "")
}

/// The release of format 5 lacks the device grant.
fn as_of_format_5(document: &str) -> String {
    let is_old = |part: &&str| !part.starts_with(r#""device_authorization_endpoint":"#);
    let document = as_of_format_7(document).replace(r#","urn:ietf:params:oauth:grant-type:device_code""#, "");
    document.split(',').filter(is_old).collect::<Vec<_>>().join(",")
}

/// The releases up to format 7 list two languages.
fn as_of_format_7(document: &str) -> String {
    document.replace(r#""es","de","fr","pt"]"#, r#""es"]"#)
}

fn served(view: &View, as_released: AsReleased) -> Sha256 {
    let mut hash = Sha256::new();
    let mut add = |bytes: &[u8]| {
        let bytes = as_released(std::str::from_utf8(bytes).unwrap()).into_bytes();
        hash.update(u64::try_from(bytes.len()).unwrap().to_be_bytes());
        hash.update(&bytes);
    };
    add(&view.global_discovery());
    add(view.global_keys().jwks());
    for entry in view.tenants().values() {
        add(&view.discovery_of(entry).unwrap_or_default());
        add(&view.jwks_of(entry));
    }
    hash
}

/// Applies the log and compares each result. Returns the format at its end, and the kinds of results.
fn replay(log: &str, as_released: AsReleased) -> (u16, BTreeSet<String>) {
    let mut machine = machine();
    let mut refusals = BTreeSet::new();
    for (number, line) in (1..).zip(log.lines()) {
        let entry: ReplayedEntry =
            serde_json::from_str(line).unwrap_or_else(|error| panic!("line {number}: {error}"));
        let results: Vec<String> = machine.apply(&entry.batch).unwrap().iter().map(code).collect();
        assert_eq!(results, entry.results, "line {number}");
        let image = machine.image();
        let state = Sha256::new().chain_update(image.encode().unwrap());
        assert_eq!(short(state), entry.state, "the state after line {number}: {}", entry.results.join("; "));
        assert_eq!(
            short(served(&machine.view(1), as_released)),
            entry.served,
            "what is served after line {number}"
        );
        refusals.extend(results.into_iter().map(|result| result.split(':').next().unwrap().to_owned()));
    }
    (machine.view(1).format(), refusals)
}

#[test]
fn a_log_of_the_first_release_leads_to_the_state_that_it_led_to() {
    let (format, refusals) = replay(include_str!("../../testdata/log-e250931.jsonl"), as_of_format_4);
    assert_eq!(format, 4);
    // `limit_reached` is among them for the members and keys alone: 10,000 clients would make a long file.
    assert_eq!(refusals.len(), 21, "`ok` and every kind of refusal: {refusals:?}");
}

#[test]
fn a_log_of_format_5_leads_to_the_state_that_it_led_to() {
    let (format, refusals) = replay(include_str!("../../testdata/log-7af013ef.jsonl"), as_of_format_5);
    assert_eq!((format, refusals.len()), (5, 18), "{refusals:?}");
}

#[test]
fn a_log_of_format_6_leads_to_the_state_that_it_led_to() {
    let (format, refusals) = replay(include_str!("../../testdata/log-7ca35b4c.jsonl"), as_of_format_7);
    assert_eq!((format, refusals.len()), (6, 15), "{refusals:?}");
}

#[test]
fn a_log_of_format_7_leads_to_the_state_that_it_led_to() {
    let (format, refusals) = replay(include_str!("../../testdata/log-69e3a278.jsonl"), as_of_format_7);
    assert_eq!((format, refusals.len()), (7, 9), "{refusals:?}");
}

#[test]
fn a_log_of_format_8_leads_to_the_state_that_it_led_to() {
    let (format, refusals) = replay(include_str!("../../testdata/log-bed00a9d.jsonl"), str::to_owned);
    assert_eq!((format, refusals.len()), (8, 17), "{refusals:?}");
}
