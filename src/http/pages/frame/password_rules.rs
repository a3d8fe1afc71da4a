//! The rules for new passwords in words: before one is typed, and when one is refused.

use hellojohn_domain::accounts::password_policy::PasswordPolicy;
use hellojohn_service::FieldError;
use hellojohn_texts::{Language, fill, list, text};

/// What stands below the field.
pub(crate) fn describe_password_rules(language: Language, policy: &PasswordPolicy) -> String {
    let kinds = [
        (policy.require_upper, "kind_upper"),
        (policy.require_lower, "kind_lower"),
        (policy.require_digit, "kind_digit"),
        (policy.require_symbol, "kind_symbol"),
    ];
    let kinds: Vec<_> =
        kinds.iter().filter(|(needed, _)| *needed).map(|(_, name)| text(language, name)).collect();
    let name = if kinds.is_empty() { "password_hint" } else { "password_hint_with" };
    let hint =
        fill(language, name, &[("n", &policy.min_length.to_string()), ("kinds", &list(language, &kinds))]);
    if policy.refuse_predictable {
        format!("{hint} {}", text(language, "password_hint_predictable"))
    } else {
        hint
    }
}

/// The rules that a new password breaks, as text.
pub(crate) fn describe_password_errors(language: Language, fields: &[FieldError]) -> String {
    let rule = |field: &FieldError| match text(language, &format!("rule_{}", field.code)) {
        "" => field.message.to_string(),
        rule => {
            let number: String = field.message.chars().filter(char::is_ascii_digit).collect();
            rule.replace("{n}", &number)
        }
    };
    let of_password = fields.iter().filter(|field| field.field != "email");
    let why = of_password.map(rule).collect::<Vec<_>>().join("; ");
    if why.is_empty() { why } else { text(language, "password_wrong").replace("{why}", &why) }
}
