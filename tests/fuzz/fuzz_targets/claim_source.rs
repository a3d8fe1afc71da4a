//! A source of a claim reads back as itself, because every node parses it again from the log.

#![no_main]

use hellojohn_control::documents::ClaimSource;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|rest: &str| {
    for start in ["", "custom.", "keycloak.", "text:", "json:", "by_role:"] {
        let text = format!("{start}{rest}");
        let Ok(source) = ClaimSource::parse(&text) else { continue };
        assert!(!text.contains(char::is_control));
        assert_eq!(ClaimSource::parse(&String::from(source.clone())).as_ref(), Ok(&source));

        let (with_roles, without) = (source.fixed_value(|_| true), source.fixed_value(|_| false));
        match source {
            ClaimSource::Text(_) | ClaimSource::Json(_) => {
                assert_eq!(with_roles, without);
                assert!(without.is_some_and(|value| !value.is_null()));
            }
            ClaimSource::ByRole(pairs) => {
                assert!(with_roles.is_some());
                assert_eq!(without.is_some(), pairs.iter().any(|(role, _)| role == "*"));
            }
            _ => assert_eq!(with_roles, None),
        }
    }
});
