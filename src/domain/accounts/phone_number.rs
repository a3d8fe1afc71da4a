//! Telephone numbers in the form of ITU-T E.164.

use std::fmt;
use std::str::FromStr;

use unicode_normalization::UnicodeNormalization as _;

use super::email::is_blank_or_invisible;

/// Longest text that is parsed, in bytes.
const MAX_TYPED: usize = 128;
/// The digits at the end in which the numbers of one block differ.
const BLOCK_DIGITS: usize = 4;

/// A plus and 7 to 15 digits. It is never printed.
#[derive(Clone, PartialEq, Eq)]
pub struct PhoneNumber(String);

/// A text is no international number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("must begin with + and the country's code")]
pub struct InvalidPhoneNumber;

impl PhoneNumber {
    /// The number with its plus.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// What the numbers of its block share.
    pub fn prefix(&self) -> &str {
        self.0.split_at(self.0.len() - BLOCK_DIGITS).0
    }

    /// Enough for its owner to know it.
    pub fn hint(&self) -> String {
        format!("···{}", self.0.split_at(self.0.len() - 3).1)
    }
}

impl FromStr for PhoneNumber {
    type Err = InvalidPhoneNumber;

    fn from_str(typed: &str) -> Result<Self, InvalidPhoneNumber> {
        if typed.len() > MAX_TYPED {
            return Err(InvalidPhoneNumber);
        }
        let bare: String = typed.nfkc().filter(|c| !is_blank_or_invisible(*c)).collect();
        // `+44 (0)20 …` has the zero that is dialled within the country only.
        let bare = bare.replace("(0)", "").replace(['(', ')', '.', '/', '-', '\u{2010}', '\u{2013}'], "");
        let digits = bare.strip_prefix('+').or_else(|| bare.strip_prefix("00")).ok_or(InvalidPhoneNumber)?;
        let is_number = digits.bytes().all(|digit| digit.is_ascii_digit()) && !digits.starts_with('0');
        if is_number && (7..=15).contains(&digits.len()) {
            Ok(Self(format!("+{digits}")))
        } else {
            Err(InvalidPhoneNumber)
        }
    }
}

impl fmt::Debug for PhoneNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PhoneNumber(..)")
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    #[test]
    fn numbers_are_read_as_users_write_them() {
        for typed in [
            "+44 7700 900123",
            "0044 (0)7700-900.123",
            "\u{202a}+44\u{a0}7700\u{2011}900123\u{202c}",
            "＋４４7700900123",
        ] {
            assert_eq!(typed.parse::<PhoneNumber>().unwrap().as_str(), "+447700900123", "{typed}");
        }
        for refused in ["07700 900123", "+0447700900123", "+44", "+44 7700 900123 x5", "+4477009001231234"] {
            assert!(refused.parse::<PhoneNumber>().is_err(), "{refused}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn a_number_reads_back_as_itself(typed in "(\\+|00)?[0-9 ().é-]{0,20}") {
            if let Ok(number) = typed.parse::<PhoneNumber>() {
                prop_assert!(number.as_str().starts_with(number.prefix()));
                prop_assert_eq!(number.as_str().parse(), Ok(number));
            }
        }
    }
}
