//! Base64 as other programs send it: in either alphabet (RFC 4648 §4, §5), with or without padding and line breaks.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;

/// The bytes, if the text is Base64.
pub fn decode(text: &str) -> Option<Vec<u8>> {
    let standard = |byte| match byte {
        b'-' => b'+',
        b'_' => b'/',
        other => other,
    };
    let text = text.trim_end_matches(|c: char| c == '=' || c.is_ascii_whitespace());
    STANDARD_NO_PAD
        .decode(text.bytes().filter(|byte| !byte.is_ascii_whitespace()).map(standard).collect::<Vec<_>>())
        .ok()
}

#[cfg(test)]
mod tests {
    use base64::engine::general_purpose::{STANDARD, URL_SAFE, URL_SAFE_NO_PAD};
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn every_spelling_gives_the_same_bytes(bytes: Vec<u8>) {
            for engine in [STANDARD, STANDARD_NO_PAD, URL_SAFE, URL_SAFE_NO_PAD] {
                let broken: String = engine.encode(&bytes).chars().flat_map(|c| [c, '\n']).collect();
                prop_assert_eq!(decode(&broken), Some(bytes.clone()));
            }
        }
    }
}
