//! Checks the fields of an account. The errors are collected, so that one response names them together.

use hellojohn_control::documents::{PasswordRules, Tenant};
use hellojohn_crypto::password::Password;
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::accounts::password_policy::{PasswordContext, PasswordPolicy};
use hellojohn_domain::accounts::personal_name::check_name;
use hellojohn_domain::accounts::user::MAX_CUSTOM;
use hellojohn_domain::values::pasted;
use serde_json::{Map, Value};
use url::Url;

use crate::error::LISTED_FIELDS;
use crate::settings::AccountSettings;
use crate::{Error, FieldError, Result};

/// Longest URL of a picture, in bytes.
const MAX_PICTURE: usize = 2048;
/// Longest language tag, in bytes (RFC 5646 §4.4.1).
const MAX_LOCALE: usize = 35;

/// The errors so far.
#[derive(Debug, Default)]
pub struct FieldErrors {
    listed: Vec<FieldError>,
    /// Further errors are only counted.
    more: usize,
}

impl FieldErrors {
    /// Parses an address.
    pub fn email(&mut self, text: &str) -> Option<Email> {
        let parsed = Email::parse(text);
        parsed.map_err(|error| self.add("email", "invalid_email", error.to_string())).ok()
    }

    /// Checks and trims a name; `None` if it is empty.
    pub fn name(&mut self, field: &'static str, text: Option<&str>) -> Option<String> {
        let text = pasted::trim(text?);
        if let Err(error) = check_name(text) {
            self.add(field, error.code(), error.to_string());
        }
        (!text.is_empty()).then(|| text.to_owned())
    }

    /// Checks the URL of a picture: absolute, https, without credentials. `None` if it is empty.
    pub fn picture(&mut self, text: &str) -> Option<String> {
        let text = pasted::trim(text);
        if text.is_empty() {
            return None;
        }
        let url = picture_url(text);
        if url.is_none() {
            let message = format!("must be an https URL of at most {MAX_PICTURE} bytes");
            self.add("picture", "invalid_url", message);
        }
        url
    }

    /// Checks a language tag; `None` if it is empty.
    pub fn locale(&mut self, text: &str) -> Option<String> {
        let text = pasted::trim(text);
        if text.is_empty() {
            return None;
        }
        // Java, Android and POSIX write `en_US`.
        let text = text.replace('_', "-");
        if !is_locale(&text) {
            self.add("locale", "invalid_locale", "must be a language tag such as de or pt-BR".to_owned());
        }
        Some(text)
    }

    /// Checks the custom attributes as they would be stored.
    pub fn custom(&mut self, custom: &Map<String, Value>) {
        let text = Value::from(custom.clone()).to_string();
        if text.len() > MAX_CUSTOM {
            self.add("custom", "too_long", format!("must have at most {MAX_CUSTOM} bytes of JSON"));
        }
        // PostgreSQL cannot store NUL.
        if text.contains("\\u0000") {
            self.add("custom", "invalid", "must not contain the character NUL".to_owned());
        }
    }

    /// Adds an error of one custom attribute.
    pub fn attribute(&mut self, name: &str, code: &'static str, message: String) {
        self.push(FieldError::new(format!("custom.{name}"), code, message));
    }

    /// Adds the error that a field cannot be removed.
    pub fn required(&mut self, field: &'static str) {
        self.add(field, "required", "cannot be removed".to_owned());
    }

    /// Checks a new password.
    pub fn new_password(
        &mut self,
        field: &'static str,
        password: &Password,
        email: &str,
        tenant: &Tenant,
        policy: &PasswordPolicy,
        settings: &AccountSettings,
    ) {
        let context = PasswordContext {
            email: Some(email),
            tenant: Some(tenant.slug.as_str()),
            tenant_name: Some(tenant.name.as_str()),
        };
        if let Err(violations) = policy.check(password.expose(), &context, &settings.blacklist) {
            for violation in violations {
                self.add(field, violation.code(), violation.to_string());
            }
        }
    }

    /// Adds the error that the new password is the current one.
    pub fn unchanged_password(&mut self, field: &'static str) {
        self.add(field, "unchanged", "must differ from the current password".to_owned());
    }

    /// Adds any other error.
    pub fn add(&mut self, field: &'static str, code: &'static str, message: String) {
        self.push(FieldError::new(field, code, message));
    }

    fn push(&mut self, error: FieldError) {
        if self.listed.len() < LISTED_FIELDS {
            self.listed.push(error);
        } else {
            self.more += 1;
        }
    }

    /// The first errors, for a caller that does not refuse the whole request.
    pub fn into_errors(self) -> Vec<FieldError> {
        self.listed
    }

    /// # Errors
    /// `validation_failed` with the errors.
    pub fn into_result(self) -> Result<()> {
        if self.listed.is_empty() { Ok(()) } else { Err(Error::invalid_and_more(self.listed, self.more)) }
    }
}

/// The normalised URL, so that nothing is stored that the parser only tolerated.
fn picture_url(text: &str) -> Option<String> {
    let url = text.starts_with("https://").then(|| Url::parse(text).ok()).flatten()?;
    let plain = url.has_host() && url.username().is_empty() && url.password().is_none();
    let url = url.to_string();
    // The parser drops empty credentials.
    let authority = text.split(['/', '?', '#']).nth(2)?;
    (plain && !authority.contains('@') && url.len() <= MAX_PICTURE).then_some(url)
}

/// RFC 5646 §2.1 in its common form: a language of letters, and subtags.
fn is_locale(text: &str) -> bool {
    let mut parts = text.split('-');
    let language = parts.next().unwrap_or_default();
    text.len() <= MAX_LOCALE
        && (2..=8).contains(&language.len())
        && language.bytes().all(|byte| byte.is_ascii_alphabetic())
        && parts.all(|part| (1..=8).contains(&part.len()) && part.bytes().all(|b| b.is_ascii_alphanumeric()))
}

/// The password rules of a tenant: its own, and those of the node for the rest.
pub fn password_policy_of(base: &PasswordPolicy, own: Option<&PasswordRules>) -> PasswordPolicy {
    let Some(own) = own else { return *base };
    PasswordPolicy {
        min_length: own.min_length.map_or(base.min_length, usize::from),
        max_length: own.max_length.map_or(base.max_length, usize::from),
        require_upper: own.require_upper.unwrap_or(base.require_upper),
        require_lower: own.require_lower.unwrap_or(base.require_lower),
        require_digit: own.require_digit.unwrap_or(base.require_digit),
        require_symbol: own.require_symbol.unwrap_or(base.require_symbol),
        refuse_predictable: own.refuse_predictable,
    }
}

#[cfg(test)]
mod tests {
    use hellojohn_domain::accounts::personal_name::MAX_NAME;

    use super::*;

    #[test]
    fn a_picture_url_may_have_an_at_sign_after_its_host() {
        for url in ["https://cdn.example/@ann/a@2x.png", "https://cdn.example/?of=ann@example.com"] {
            assert_eq!(picture_url(url).as_deref(), Some(url));
        }
        for url in ["https://ann@cdn.example/a.png", "https:///ann@cdn.example/a.png"] {
            assert_eq!(picture_url(url), None);
        }
    }

    #[test]
    fn a_tenant_overrides_only_the_rules_that_it_names() {
        let base = PasswordPolicy { require_digit: true, ..PasswordPolicy::default() };
        assert_eq!(password_policy_of(&base, None), base);
        let own =
            PasswordRules { min_length: Some(12), require_digit: Some(false), ..PasswordRules::default() };
        let merged = password_policy_of(&base, Some(&own));
        let expected = PasswordPolicy { min_length: 12, require_digit: false, ..base };
        assert_eq!(merged, expected);
    }

    #[test]
    fn names_are_trimmed_bounded_and_free_of_control_characters() {
        let mut findings = FieldErrors::default();
        assert_eq!(findings.name("given_name", Some("  Ann ")).as_deref(), Some("Ann"));
        assert_eq!(findings.name("given_name", Some(" ")), None);
        assert_eq!(findings.name("given_name", None), None);
        findings.into_result().unwrap();
        for bad in ["a\u{0}b", "a\nb", &"x".repeat(MAX_NAME + 1)] {
            let mut findings = FieldErrors::default();
            findings.name("given_name", Some(bad));
            findings.into_result().unwrap_err();
        }
    }
}
