//! Any text is the source of a claim or SAML attribute or is refused, and a source reads back as itself.

#![no_main]

use hellojohn_control::documents::SamlSource;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| {
    if let Ok(source) = SamlSource::try_from(text.to_owned()) {
        assert_eq!(SamlSource::try_from(String::from(source.clone())), Ok(source));
    }
});
