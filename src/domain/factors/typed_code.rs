//! Codes as users type and paste them: authenticators and password managers show them in groups.

use crate::values::pasted::is_invisible;

/// The letters and digits of a code. White space, dashes and invisible characters between them are left out, and
/// full-width characters become ASCII.
pub fn code_characters(typed: &str) -> impl Iterator<Item = char> {
    typed.chars().filter(|c| !(c.is_whitespace() || is_dash(*c) || is_invisible(*c))).map(|c| match c {
        '！'..='～' => char::from_u32(u32::from(c) - 0xFEE0).unwrap_or(c),
        _ => c,
    })
}

/// Unicode's dashes (general category Pd), and the soft hyphen, the minus and the bullet that look like them.
fn is_dash(c: char) -> bool {
    matches!(
        u32::from(c),
        0x2D | 0xAD | 0x58A | 0x5BE | 0x1400 | 0x1806 | 0x2010..=0x2015 | 0x2043 | 0x2212 | 0x2E17 | 0x2E1A
            | 0x2E3A..=0x2E3B | 0x2E40 | 0x2E5D | 0x301C | 0x3030 | 0x30A0 | 0xFE31..=0xFE32 | 0xFE58 | 0xFE63
            | 0xFF0D | 0x10EAD
    )
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_code_is_the_same_however_it_is_written() {
        for typed in [
            "123abc",
            " 123 abc\r\n",
            "123-abc",
            "123\u{a0}abc",
            "123\u{202f}abc",
            "123 – abc",
            "123\u{2212}abc",
            "\u{200e}123\u{200b}abc\u{feff}",
            "１２３　ａｂｃ",
            "１２３－ａｂｃ",
        ] {
            assert_eq!(code_characters(typed).collect::<String>(), "123abc", "{typed:?}");
        }
        assert_eq!(
            code_characters("1_2.3/4").collect::<String>(),
            "1_2.3/4",
            "other signs are no separators"
        );
    }

    proptest! {
        #[test]
        fn nothing_is_added_and_the_result_is_stable(typed in ".*") {
            let code: String = code_characters(&typed).collect();
            prop_assert!(code.chars().count() <= typed.chars().count());
            prop_assert_eq!(code_characters(&code).collect::<String>(), code);
        }
    }
}
