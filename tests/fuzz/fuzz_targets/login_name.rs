//! The stored and the folded form of any name are spellings of that name.

#![no_main]

use hellojohn_domain::accounts::login_name::LoginName;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| {
    let name = LoginName::new(text);
    assert!(name.matches(name.spelling()) && name.matches(name.folded()));
});
