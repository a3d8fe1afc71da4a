//! The further headers of a webhook, which are stored as one secret text.

use crate::values::pasted::trim;

const MAX_LENGTH: usize = 4096;
const MAX_HEADERS: usize = 16;
/// These describe the connection or the message. A name that ends in a hyphen stands for all that begin with it.
const RESERVED: [&str; 12] = [
    "connection",
    "content-",
    "expect",
    "host",
    "keep-alive",
    "proxy-",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
    "webhook-",
    "x-correlation-id",
];

/// Reads `Name: value` or `Name=value`, one header in each line. Names become lower case.
///
/// # Errors
/// What is wrong. It repeats nothing of the text.
pub fn parse_headers(text: &str) -> Result<Vec<(String, &str)>, &'static str> {
    const FORM: &str = "must be `Name: value` in ASCII, with one header in each line";
    let mut headers: Vec<(String, &str)> = Vec::new();
    for header in text.lines().map(trim).filter(|header| !header.is_empty()) {
        let (name, value) = header.split_once([':', '=']).ok_or(FORM)?;
        let sign = if header[name.len()..].starts_with('=') { '=' } else { ':' };
        let (name, value) = (trim(name).to_ascii_lowercase(), trim(value));
        let is_value = value.bytes().all(|byte| matches!(byte, b' '..=b'~'));
        if !is_name(&name) || value.is_empty() || !is_value {
            return Err(FORM);
        }
        if value.split([',', ';']).skip(1).any(|part| looks_like_header(part, sign)) {
            return Err("seems to have two headers in one line; write one header in each line");
        }
        if name == "authorization" {
            return Err("cannot contain Authorization; put its value into the field `authorization`");
        }
        if RESERVED.iter().any(|own| name == *own || (own.ends_with('-') && name.starts_with(own))) {
            return Err(
                "has a header that hellojohn sets, such as Host, Content-Type or webhook-id; remove it",
            );
        }
        if headers.iter().any(|(known, _)| *known == name) {
            return Err("has a header twice; remove one");
        }
        headers.push((name, value));
        if headers.len() > MAX_HEADERS || text.len() > MAX_LENGTH {
            return Err("must have at most 16 headers and 4,096 bytes");
        }
    }
    if headers.is_empty() { Err("is empty; use null to remove the headers") } else { Ok(headers) }
}

fn is_name(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte))
}

/// `sign` follows the name of the line's first header. An item of a list, such as `team:ops`, is no header.
fn looks_like_header(part: &str, sign: char) -> bool {
    trim(part).split_once(sign).is_some_and(|(name, value)| {
        is_name(name)
            && (sign == '=' || value.starts_with(' ') || name.to_ascii_lowercase().starts_with("x-"))
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn headers_of_the_connection_and_broken_ones_are_refused() {
        for text in
            ["", "key", "A:", "A b: c", "A: b\rC: d", "A: é", "a: 1\nA: 2", "Host: a", "Content-Type: a"]
        {
            assert!(parse_headers(text).is_err(), "{text:?}");
        }
    }

    #[test]
    fn a_line_has_one_header() {
        for value in ["env:prod,team:ops", "a=1; b=2", "a, b"] {
            assert_eq!(parse_headers(&format!("DD-Tags: {value}")), Ok(vec![("dd-tags".to_owned(), value)]));
        }
        for text in ["X-A: b; X-C: d", "A: b, C: d", "X-A:b,X-C:d", "A=b,C=d"] {
            assert!(parse_headers(text).unwrap_err().contains("two headers in one line"), "{text}");
        }
        assert!(parse_headers("").unwrap_err().contains("use null to remove"));
    }

    proptest! {
        #[test]
        fn typed_headers_are_read(
            name in "X-[A-Z]{1,9}",
            sign in " ?[:=] ?",
            value in "[a-z:=/+]{1,20}",
            between in " ?\r?\n",
        ) {
            let text = format!("{name}{sign}{value}{between}Team: a b{between}");
            let expected = vec![(name.to_lowercase(), value.as_str()), ("team".to_owned(), "a b")];
            prop_assert_eq!(parse_headers(&text), Ok(expected));
        }
    }
}
