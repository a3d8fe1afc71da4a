use proptest::prelude::*;

use super::*;

const NOBODY: PasswordContext<'static> = PasswordContext { email: None, tenant: None, tenant_name: None };

fn broken(policy: &PasswordPolicy, password: &str) -> Vec<PasswordViolation> {
    policy.check(password, &NOBODY, &Blacklist::default()).err().unwrap_or_default()
}

fn codes(policy: &PasswordPolicy, password: &str) -> Vec<&'static str> {
    broken(policy, password).into_iter().map(PasswordViolation::code).collect()
}

/// No composition rule unless somebody asks for one.
#[test]
fn the_default_asks_for_eight_to_128_characters_of_any_kind() {
    let policy = PasswordPolicy::default();
    assert_eq!(broken(&policy, "aaaaaab"), [PasswordViolation::TooShort(8)]);
    assert_eq!(broken(&policy, "aaaaaaab"), []);
    assert_eq!(broken(&policy, "        "), []);
    assert_eq!(broken(&policy, &"a".repeat(128)), []);
    assert_eq!(broken(&policy, &"a".repeat(129)), [PasswordViolation::TooLong(128)]);
}

/// Counted in characters after NFC, whatever their size in bytes.
#[test]
fn length_is_counted_in_characters_after_nfc() {
    let policy = PasswordPolicy { max_length: 8, ..PasswordPolicy::default() };
    assert_eq!(broken(&policy, &"\u{e9}".repeat(8)), []);
    assert_eq!(broken(&policy, &"e\u{301}".repeat(8)), []);
    assert_eq!(broken(&policy, &"e\u{301}".repeat(7)), [PasswordViolation::TooShort(8)]);
    assert_eq!(broken(&policy, &"😀".repeat(8)), []);
}

#[test]
fn every_broken_rule_is_named_with_its_stable_code() {
    let strict = PasswordPolicy {
        require_upper: true,
        require_lower: true,
        require_digit: true,
        require_symbol: true,
        ..PasswordPolicy::default()
    };
    assert_eq!(
        codes(&strict, ""),
        ["too_short", "needs_upper", "needs_lower", "needs_digit", "needs_symbol"]
    );
    assert_eq!(codes(&strict, "abcdefgh1!"), ["needs_upper"]);
    assert_eq!(codes(&strict, "ABCDEFGH1!"), ["needs_lower"]);
    assert_eq!(codes(&strict, "ABCDefgh!!"), ["needs_digit"]);
    assert_eq!(codes(&strict, "ABCDefgh11"), ["needs_symbol"]);
    assert_eq!(codes(&strict, "ABCDefg 11"), [""; 0]);
    assert_eq!(codes(&strict, "Ünïcödé٣§xxx"), [""; 0]);
    assert_eq!(codes(&strict, &"A1!a".repeat(33)), ["too_long"]);
    assert_eq!(PasswordViolation::TooShort(8).to_string(), "must have at least 8 characters");
}

#[test]
fn the_blacklist_ignores_case_form_blank_lines_and_comments() {
    let file = "password1\r\n\r\n   \n# comment\nCaf\u{e9}Caf\u{e9}\nwith space \nΟΔΥΣΣΕΥΣ\nstrasse1";
    let list = Blacklist::parse(file);
    assert_eq!(list.len(), 6);
    for bad in [
        "password1",
        "PASSWORD1",
        "CAFE\u{301}cafe\u{301}",
        "With Space ",
        "with space",
        "οδυσσευς",
        "οδυσσευσ",
        "STRAßE1",
    ] {
        assert!(list.contains(bad), "{bad}");
        let verdict = PasswordPolicy::default().check(bad, &NOBODY, &list).unwrap_err();
        assert!(verdict.contains(&PasswordViolation::Blacklisted), "{bad}");
    }
    for good in ["", "password12", "# comment", "   "] {
        assert!(!list.contains(good), "{good}");
    }
    assert!(Blacklist::parse("").is_empty());
}

#[test]
fn a_password_that_everybody_tries_first_is_refused_whatever_its_case() {
    let policy = PasswordPolicy::default();
    for bad in ["password1", "PassWord1", "qwertyuiop", "1qaz2wsx"] {
        assert_eq!(codes(&policy, bad), ["common"], "{bad}");
    }
    for good in ["password1 is not enough", "qwertyuiop, no", "correct horse battery"] {
        assert_eq!(codes(&policy, good), [""; 0], "{good}");
    }
    // The operator's own list comes first, so that its owner sees it at work.
    let own = Blacklist::parse("password1");
    assert_eq!(policy.check("password1", &NOBODY, &own).unwrap_err(), [PasswordViolation::Blacklisted]);
}

/// The names of the account and of its tenant, and these with a year or a sign behind them.
#[test]
fn a_password_that_is_little_else_than_the_account_is_refused() {
    let context = PasswordContext {
        email: Some("Maria.Silva@mail.example.com"),
        tenant: Some("acme-corp"),
        tenant_name: Some("Acme Trading Ltd."),
    };
    let check = |password| {
        let verdict = PasswordPolicy::default().check(password, &context, &Blacklist::default());
        verdict.err().unwrap_or_default()
    };
    for bad in ["maria.silva@mail.EXAMPLE.com", "MARIA.SILVA", "Acme-Corp", "acme trading ltd."] {
        assert_eq!(check(bad), [PasswordViolation::SameAsAccount], "{bad}");
    }
    for bad in
        ["maria.silva!", "Silva-Maria-99", "example2026", "mail.example", "ACMEacme1234567", "Trading#765432"]
    {
        assert_eq!(check(bad), [PasswordViolation::ContainsContext], "{bad}");
    }
    // Enough beside it; words too short to count; nothing of it.
    for good in ["my acme-corp horse", "maria eats 3 horses", "ltd.com.co", "correct horse battery"] {
        assert_eq!(check(good), [], "{good}");
    }
    let short = PasswordContext { email: Some("bo@x.io"), tenant: Some("a"), tenant_name: Some("A") };
    for good in ["bobobobo", "alabama banana"] {
        PasswordPolicy::default().check(good, &short, &Blacklist::default()).unwrap();
    }
}

#[test]
fn debug_does_not_list_the_passwords() {
    assert_eq!(format!("{:?}", Blacklist::parse("hunter2\n")), "Blacklist(1 passwords)");
}

fn unpredictable() -> PasswordPolicy {
    PasswordPolicy { refuse_predictable: true, ..PasswordPolicy::default() }
}

#[test]
fn endings_sequences_and_repetitions_are_refused_on_request() {
    for bad in [
        "password1234",
        "123456789012",
        "Password123!",
        "Summer2026!",
        "P@ssw0rd#1",
        "welcome1234567890",
        "zyxwvutsrq",
        "mnop6789!",
        "x7!x7!x7!x7",
        "monkeymonkey1",
        "ññññññññ",
    ] {
        assert_eq!(codes(&unpredictable(), bad), ["predictable"], "{bad}");
        assert_eq!(codes(&PasswordPolicy::default(), bad), [""; 0], "{bad}");
    }
    for good in ["correct horse battery", "password1 is not enough", "739182640517", "summer-8305-1749-62"] {
        assert_eq!(codes(&unpredictable(), good), [""; 0], "{good}");
    }
    assert_eq!(codes(&unpredictable(), "password1"), ["common"]);
    assert_eq!(codes(&unpredictable(), ""), ["too_short"]);
}

proptest! {
    #[test]
    fn random_passwords_are_not_predictable(password in "[!-~]{12,40}|[a-zA-Z0-9]{14,32}|[a-z]{16,32}") {
        prop_assert!(broken(&unpredictable(), &password).is_empty());
    }

    #[test]
    fn phrases_are_not_predictable_even_of_common_words(
        words in proptest::sample::subsequence(
            vec!["summer", "dragon", "tree", "were", "password", "mañana", "horse", "welcome"],
            3..=6,
        ).prop_shuffle(),
        joint in "[ .-]?",
        ending in "[0-9!]{0,4}",
    ) {
        let phrase = words.join(joint.as_str()) + ending.as_str();
        prop_assert!(broken(&unpredictable(), &phrase).is_empty());
    }

    #[test]
    fn no_short_ending_saves_a_common_password(password in "(Password|iloveyou|trustno1|12345678)[ -@]{1,8}") {
        prop_assert!(!broken(&unpredictable(), &password).is_empty());
    }

    #[test]
    fn whatever_is_on_the_list_is_found_in_any_case_and_form(password in "[^\n\r#][^\n\r]{0,20}") {
        prop_assume!(!password.trim().is_empty() && !password.starts_with('\u{feff}'));
        let list = Blacklist::parse(&password);
        prop_assert!(list.contains(&password));
        prop_assert!(list.contains(&password.to_uppercase()));
        let decomposed: String = password.nfd().collect();
        prop_assert!(list.contains(&decomposed));
    }

    #[test]
    fn both_forms_of_a_password_get_the_same_verdict(password in "\\PC{0,40}") {
        let strict = PasswordPolicy { require_upper: true, require_digit: true, ..PasswordPolicy::default() };
        let decomposed: String = password.nfd().collect();
        prop_assert_eq!(broken(&strict, &password), broken(&strict, &decomposed));
    }
}
