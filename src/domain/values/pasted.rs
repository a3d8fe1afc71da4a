//! Values as administrators paste them: web pages, chats and terminals add blanks and invisible characters at their ends.

/// The value without white space and invisible characters at its ends.
pub fn trim(text: &str) -> &str {
    text.trim_matches(|c: char| c.is_whitespace() || is_invisible(c))
}

/// Whether the value begins and ends with the same quotation mark. `docker run --env-file` and Compose pass quotes on.
pub fn is_quoted(text: &str) -> bool {
    ['"', '\''].into_iter().any(|mark| text.strip_prefix(mark).is_some_and(|rest| rest.ends_with(mark)))
}

/// Zero-width characters, marks of direction, and the byte-order mark.
pub(crate) fn is_invisible(c: char) -> bool {
    matches!(c, '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{feff}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_ends_are_trimmed() {
        for pasted in ["a b", " a b\r\n", "\u{202a}a b\u{202c}", "\u{feff}\u{a0}a b\u{200b} "] {
            assert_eq!(trim(pasted), "a b", "{pasted:?}");
        }
    }

    #[test]
    fn quotes_come_in_pairs() {
        assert!(is_quoted("\"a\"") && is_quoted("'a'"));
        assert!(!is_quoted("\"") && !is_quoted("\"a'") && !is_quoted("a\"b\""));
    }
}
