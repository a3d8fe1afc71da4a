//! Reads the value of a claim source `json:…`.
//!
//! Such a text is the only place in a replicated document for a number that is not whole. Whether a text is valid must be the
//! same at every node, or a node could not read the log. The releases up to format 8 rounded numbers less exactly, so they
//! disagree with an exact parser about which ones are too large. Their rule stays.

use serde::de::IgnoredAny;
use serde_json::Value;

/// Both parsers accept every smaller number.
const NEAR_THE_LARGEST: f64 = 1e308;

/// serde_json reads the text below this first key as JSON, by rules that differ between its versions.
const EMBEDDING_KEY: &str = "$serde_json::private::RawValue";

/// `None` if the text is no JSON, or has a number that is too large.
pub(super) fn parse_claim_json(text: &str) -> Option<Value> {
    // This checks the form of the numbers, and not their size.
    serde_json::from_str::<IgnoredAny>(text).ok()?;
    // A copy of the text that every version of the parser accepts or refuses alike.
    let (mut copy, mut rest, mut is_embedded) = (String::new(), text, false);
    while let Some(start) = rest.find(|c: char| c == '"' || c.is_ascii_digit()) {
        let (before, token) = rest.split_at(start);
        copy.push_str(before);
        let end = if token.starts_with('"') {
            string_length(token)
        } else {
            token.find(|c: char| !c.is_ascii_digit() && !"+-.eE".contains(c)).unwrap_or(token.len())
        };
        let (token, after) = token.split_at(end);
        let string = serde_json::from_str::<String>(token).ok();
        match (&string, token.parse::<f64>()) {
            // No claim needs this form, so only whether it is valid is kept.
            (Some(json), _) if is_embedded => {
                copy.push_str(if parse_claim_json(json)?.is_null() { r#""null""# } else { r#""0""# });
            }
            (_, Ok(exact)) if exact >= NEAR_THE_LARGEST => {
                copy.push_str(&was_finite(token).then(|| format!("{:e}", exact.min(f64::MAX)))?);
            }
            _ => copy.push_str(token),
        }
        is_embedded = string.as_deref() == Some(EMBEDDING_KEY) && before.trim_end().ends_with('{');
        rest = after;
    }
    serde_json::from_str(&(copy + rest)).ok()
}

/// The length of the JSON string at the start of the text, with its quotes.
fn string_length(text: &str) -> usize {
    let mut is_escaped = true;
    let end = text.bytes().position(|byte| {
        let ends = byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
        ends
    });
    end.map_or(text.len(), |end| end + 1)
}

/// The older releases multiplied the digits that fit into 64 bits by a power of ten.
fn was_finite(number: &str) -> bool {
    let (digits, exponent) = number.split_once(['e', 'E']).unwrap_or((number, "0"));
    let Ok(exponent) = exponent.parse::<i32>() else { return false };
    let whole_digits = digits.bytes().take_while(u8::is_ascii_digit).map(|_| 1_i64).sum::<i64>();
    let (mut significand, mut exponent) = (0_u64, i64::from(exponent) + whole_digits);
    for digit in digits.chars().filter_map(|c| c.to_digit(10)) {
        let Some(longer) = significand.checked_mul(10).and_then(|ten| ten.checked_add(digit.into())) else {
            break;
        };
        (significand, exponent) = (longer, exponent - 1);
    }
    format!("1e{exponent}").parse::<f64>().is_ok_and(|power| (significand as f64 * power).is_finite())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    /// A release build of version 0.4 gave these results.
    #[test]
    fn a_number_is_too_large_if_it_was_so_in_version_0_4() {
        for number in ["1.7976931348623157e308", "1.79769313486231581e308", "179769313486231599E+291"] {
            assert_eq!(parse_claim_json(&format!("[-{number}]")), Some(json!([f64::MIN])), "{number}");
        }
        for number in ["1.7976931348623158e308", "0.001797693134862315700e311", "1e309", "1e99999999999"] {
            assert_eq!(parse_claim_json(&format!(r#"{{"a\\": {number}}}"#)), None, "{number}");
        }
        assert_eq!(parse_claim_json(r#""\"1e999""#), Some(json!("\"1e999")));
    }

    #[test]
    fn an_embedded_text_is_valid_if_it_was_so_in_version_0_4() {
        let is_valid = |text: &str| parse_claim_json(&json!({EMBEDDING_KEY: text}).to_string()).is_some();
        assert!(is_valid("1.79769313486231581e308") && is_valid(" 1"));
        assert!(is_valid(&json!({EMBEDDING_KEY: "1"}).to_string()));
        assert!(!is_valid("1.7976931348623158e308") && !is_valid("{"));
    }

    proptest! {
        #[test]
        fn any_other_text_is_read_as_json(text in r#"([\[\]{}",:\\ é.-]|true|[0-9]{1,3}|e-?[0-9] ){0,9}"#) {
            prop_assert_eq!(parse_claim_json(&text), serde_json::from_str(&text).ok());
        }

        #[test]
        fn a_number_keeps_all_its_digits(number in -1e308..1e308_f64, name in "\\PC{0,8}") {
            let value = json!({name: [number]});
            prop_assert_eq!(parse_claim_json(&value.to_string()), Some(value));
        }
    }
}
