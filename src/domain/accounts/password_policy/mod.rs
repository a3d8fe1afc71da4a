//! Rules for new passwords: length, kinds of characters, no common or forbidden password, and not just the names of the
//! account or its tenant.
//!
//! Applied when a password is **set**, never at login. Lengths count Unicode scalar values after NFC, which
//! is also the form that is hashed. Knows no files: the blacklist is handed over as bytes.

mod common;
mod context;
mod predictable;

use std::collections::HashSet;
use std::fmt;

pub use context::PasswordContext;
use unicode_normalization::UnicodeNormalization as _;

/// The rules. The default is 8 to 128 characters of any kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PasswordPolicy {
    /// Fewest characters.
    pub min_length: usize,
    /// Most characters.
    pub max_length: usize,
    /// At least one upper-case letter, of any script.
    pub require_upper: bool,
    /// At least one lower-case letter, of any script.
    pub require_lower: bool,
    /// At least one digit, of any script.
    pub require_digit: bool,
    /// At least one character that is neither letter nor digit; a space counts.
    pub require_symbol: bool,
    /// No sequence, no repetition, and no common password with digits or symbols appended.
    pub refuse_predictable: bool,
}

impl Default for PasswordPolicy {
    fn default() -> Self {
        Self {
            min_length: 8,
            max_length: 128,
            require_upper: false,
            require_lower: false,
            require_digit: false,
            require_symbol: false,
            refuse_predictable: false,
        }
    }
}

/// One rule that a password breaks. `Display` is a sentence for the user who chose it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum PasswordViolation {
    /// Fewer characters than this.
    TooShort(usize),
    /// More characters than this.
    TooLong(usize),
    /// No upper-case letter.
    NeedsUpper,
    /// No lower-case letter.
    NeedsLower,
    /// No digit.
    NeedsDigit,
    /// No symbol.
    NeedsSymbol,
    /// On the operator's list of forbidden passwords.
    Blacklisted,
    /// One of the most common passwords.
    Common,
    /// A sequence, a repetition, or a common password with digits or symbols appended.
    Predictable,
    /// The e-mail address, its local part or the tenant's name.
    SameAsAccount,
    /// Little else than parts of the e-mail address or of the tenant's name.
    ContainsContext,
}

impl PasswordViolation {
    /// Stable, machine-readable name: the `code` in `errors` of `validation_failed`.
    pub fn code(self) -> &'static str {
        match self {
            PasswordViolation::TooShort(_) => "too_short",
            PasswordViolation::TooLong(_) => "too_long",
            PasswordViolation::NeedsUpper => "needs_upper",
            PasswordViolation::NeedsLower => "needs_lower",
            PasswordViolation::NeedsDigit => "needs_digit",
            PasswordViolation::NeedsSymbol => "needs_symbol",
            PasswordViolation::Blacklisted => "blacklisted",
            PasswordViolation::Common => "common",
            PasswordViolation::Predictable => "predictable",
            PasswordViolation::SameAsAccount => "same_as_account",
            PasswordViolation::ContainsContext => "contains_context",
        }
    }
}

impl fmt::Display for PasswordViolation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            PasswordViolation::TooShort(min) => write!(f, "must have at least {min} characters"),
            PasswordViolation::TooLong(max) => write!(f, "must have at most {max} characters"),
            PasswordViolation::NeedsUpper => f.write_str("must contain an upper-case letter"),
            PasswordViolation::NeedsLower => f.write_str("must contain a lower-case letter"),
            PasswordViolation::NeedsDigit => f.write_str("must contain a digit"),
            PasswordViolation::NeedsSymbol => f.write_str("must contain a symbol"),
            PasswordViolation::Blacklisted => f.write_str("is too common"),
            PasswordViolation::Common => f.write_str("is one of the most common passwords"),
            PasswordViolation::Predictable => {
                f.write_str("is a sequence, a repetition, or a common password with an ending")
            }
            PasswordViolation::SameAsAccount => {
                f.write_str("must not be the e-mail address or the tenant's name")
            }
            PasswordViolation::ContainsContext => {
                f.write_str("has little more than words of the e-mail address or of the tenant's name")
            }
        }
    }
}

impl PasswordPolicy {
    /// Checks a new password; on failure every rule that it breaks, in the order of [`PasswordViolation`].
    pub fn check(
        &self,
        password: &str,
        context: &PasswordContext<'_>,
        blacklist: &Blacklist,
    ) -> Result<(), Vec<PasswordViolation>> {
        let normal: String = password.nfc().collect();
        let length = normal.chars().count();
        let has = |kind: fn(char) -> bool| normal.chars().any(kind);
        let folded = fold(password);
        let blacklisted = blacklist.holds(&folded);
        let is_common = common::contains(&folded);
        let is_predictable = self.refuse_predictable && predictable::is_predictable(&folded);
        let named = context.is_name(&folded);
        let rules = [
            (length < self.min_length, PasswordViolation::TooShort(self.min_length)),
            (length > self.max_length, PasswordViolation::TooLong(self.max_length)),
            (self.require_upper && !has(char::is_uppercase), PasswordViolation::NeedsUpper),
            (self.require_lower && !has(char::is_lowercase), PasswordViolation::NeedsLower),
            (self.require_digit && !has(char::is_numeric), PasswordViolation::NeedsDigit),
            (self.require_symbol && !has(|c| !c.is_alphanumeric()), PasswordViolation::NeedsSymbol),
            (blacklisted, PasswordViolation::Blacklisted),
            (!blacklisted && is_common, PasswordViolation::Common),
            (!blacklisted && !is_common && is_predictable, PasswordViolation::Predictable),
            (named, PasswordViolation::SameAsAccount),
            (!named && context.is_mostly_names(&folded), PasswordViolation::ContainsContext),
        ];
        let broken: Vec<_> = rules.into_iter().filter_map(|(broken, rule)| broken.then_some(rule)).collect();
        if broken.is_empty() { Ok(()) } else { Err(broken) }
    }
}

/// Forbidden passwords, compared without regard to case after NFC.
#[derive(Clone, Default)]
pub struct Blacklist(HashSet<Box<str>>);

impl Blacklist {
    /// Largest file: 32 MiB, which takes about 200 MiB of memory.
    pub const MAX_BYTES: usize = 32 * 1024 * 1024;

    /// Reads a list: one password a line; blank lines and lines that begin with `#` are ignored. A line with blanks at its
    /// ends counts with them and without.
    pub fn parse(text: &str) -> Self {
        let lines = text.split(['\n', '\r']).filter(|line| !line.trim().is_empty() && !line.starts_with('#'));
        let passwords = lines.flat_map(|line| {
            let trimmed = crate::values::pasted::trim(line);
            std::iter::once(line).chain((trimmed != line).then_some(trimmed))
        });
        Self(passwords.map(|line| fold(line).into_boxed_str()).collect())
    }

    /// Whether `password` is on the list.
    pub fn contains(&self, password: &str) -> bool {
        self.holds(&fold(password))
    }

    fn holds(&self, folded: &str) -> bool {
        self.0.contains(folded)
    }

    /// How many different passwords are on the list.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether nothing is on the list.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl fmt::Debug for Blacklist {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Blacklist({} passwords)", self.len())
    }
}

/// One form for all spellings that differ in case or normalisation only. Upper case before lower case brings
/// letters with several lower-case forms together (σ and ς, s and ſ).
fn fold(text: &str) -> String {
    text.nfc().flat_map(char::to_uppercase).flat_map(char::to_lowercase).nfc().collect()
}

#[cfg(test)]
mod tests;
