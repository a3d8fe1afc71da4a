//! Finds the passwords that guessing programs derive first: common ones with an ending, sequences and repetitions.

use super::common;

/// The longest ending that is guessed whatever its digits and symbols are, such as a date.
const MAX_ENDING: usize = 8;
/// The fewest characters in each part of a sequence.
const MIN_RUN: usize = 3;
/// The longest repeated part that is guessed whatever it is.
const MAX_SHORT_UNIT: usize = 4;
/// The longest repeated part that is looked up among the common passwords.
const MAX_UNIT: usize = 16;
/// The alphabet, and the rows of a keyboard.
const ROWS: [&str; 6] =
    ["abcdefghijklmnopqrstuvwxyz", "01234567890", "!@#$%^&*()", "qwertyuiop", "asdfghjkl", "zxcvbnm"];

pub(super) fn is_predictable(folded: &str) -> bool {
    let chars: Vec<char> = folded.chars().collect();
    let (stem, ending) = chars.split_at(common::stem_of(folded).chars().count());
    if is_common(stem) && is_pattern(ending) {
        return true;
    }
    (0..=ending.len().min(MAX_ENDING)).any(|cut| {
        let rest = &chars[..chars.len() - cut];
        // Random digits often begin with a short pattern, so it must be most of the password.
        is_common(rest) || rest.len() >= 2 * cut && is_pattern(rest)
    })
}

fn is_common(chars: &[char]) -> bool {
    common::contains_stem(&chars.iter().collect::<String>())
}

fn is_pattern(chars: &[char]) -> bool {
    !chars.is_empty() && (is_sequence(chars) || is_repetition(chars))
}

fn is_sequence(chars: &[char]) -> bool {
    chars.chunk_by(|a, b| a == b || are_neighbours(*a, *b)).all(|run| run.len() >= MIN_RUN)
}

fn are_neighbours(a: char, b: char) -> bool {
    ROWS.iter()
        .flat_map(|row| row.chars().zip(row.chars().skip(1)))
        .any(|pair| pair == (a, b) || pair == (b, a))
}

fn is_repetition(chars: &[char]) -> bool {
    (1..=MAX_UNIT.min(chars.len() / 2)).any(|length| {
        let (unit, rest) = chars.split_at(length);
        chars.starts_with(rest) && (length <= MAX_SHORT_UNIT || is_common(unit))
    })
}
