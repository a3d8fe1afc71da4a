//! Certificates and keys as administrators paste them: PEM (RFC 7468) with any line breaks, or its Base64 alone.

use super::{any_base64, pasted};

/// The bytes of each block; `None` if there is none, or one is damaged.
pub fn pem_blocks(text: &str) -> Option<Vec<Vec<u8>>> {
    // Copied out of a JSON string.
    let text = text.replace("\\r", "").replace("\\n", "\n");
    let decode = |base64| any_base64::decode(base64).filter(|der| !der.is_empty());
    if !text.contains("-----BEGIN") {
        return Some(vec![decode(pasted::trim(&text))?]);
    }
    let blocks = text.split("-----BEGIN").skip(1);
    blocks.map(|block| decode(block.split_once("-----")?.1.split_once("-----END")?.0)).collect()
}

#[cfg(test)]
mod tests {
    use base64::Engine as _;
    use base64::engine::general_purpose::STANDARD;
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn every_way_of_pasting_gives_the_bytes(der in prop::collection::vec(any::<u8>(), 1..80), end in "\n|\r\n| |\\\\n|") {
            let bare = STANDARD.encode(&der);
            let pem = format!("\u{feff}subject=x{end}-----BEGIN CERTIFICATE-----{end}{bare}{end}-----END CERTIFICATE-----{end}");
            prop_assert_eq!(pem_blocks(&pem.repeat(2)), Some(vec![der.clone(); 2]));
            prop_assert_eq!(pem_blocks(&format!(" {bare}{end}")), Some(vec![der]));
            prop_assert_eq!(pem_blocks(&pem.replace("END", "")), None);
        }
    }
}
