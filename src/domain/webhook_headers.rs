//! The further headers of a webhook, which are stored as one secret text.

use crate::pasted::trim;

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

/// Reads `Name: value` or `Name=value`, with commas or line breaks between the headers. Names become lower case.
///
/// # Errors
/// What is wrong. It repeats nothing of the text.
pub fn parse_headers(text: &str) -> Result<Vec<(String, &str)>, &'static str> {
    const FORM: &str =
        "must be `Name: value` in ASCII, with commas between headers; a value cannot contain a comma";
    let mut headers: Vec<(String, &str)> = Vec::new();
    for header in text.split([',', '\n']).map(trim).filter(|header| !header.is_empty()) {
        let (name, value) = header.split_once([':', '=']).ok_or(FORM)?;
        let (name, value) = (trim(name).to_ascii_lowercase(), trim(value));
        let is_name = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
        let is_value = value.bytes().all(|byte| matches!(byte, b' '..=b'~'));
        if name.is_empty() || value.is_empty() || !is_name || !is_value {
            return Err(FORM);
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
    if headers.is_empty() { Err(FORM) } else { Ok(headers) }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn headers_of_the_connection_and_broken_ones_are_refused() {
        for text in
            ["", "key", "A:", "A b: c", "A: b\rC: d", "A: é", "a: 1, A: 2", "Host: a", "Content-Type: a"]
        {
            assert!(parse_headers(text).is_err(), "{text:?}");
        }
    }

    proptest! {
        #[test]
        fn typed_headers_are_read(
            name in "X-[A-Z]{1,9}",
            sign in " ?[:=] ?",
            value in "[a-z:=/+]{1,20}",
            between in ", ?|\r?\n",
        ) {
            let text = format!("{name}{sign}{value}{between}Team: a b{between}");
            let expected = vec![(name.to_lowercase(), value.as_str()), ("team".to_owned(), "a b")];
            prop_assert_eq!(parse_headers(&text), Ok(expected));
        }
    }
}
