//! Pasted text has blocks of PEM or is refused. A certificate, also one with a stretch replaced, is refused or reads back as
//! itself.

#![no_main]

use std::sync::LazyLock;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hellojohn_crypto::x509::{PinnedCertificate, SignatureScheme};
use hellojohn_domain::values::pem_blocks::pem_blocks;
use hellojohn_fuzz::{KEY, spliced};
use libfuzzer_sys::fuzz_target;

static GOOD: LazyLock<Vec<u8>> = LazyLock::new(|| STANDARD.decode(KEY.certificate.base64()).unwrap());

fuzz_target!(|input: (u16, u16, &[u8])| {
    let (at, cut, bytes) = input;
    for text in [String::from_utf8_lossy(bytes).into_owned(), STANDARD.encode(spliced(&GOOD, at, cut, bytes))]
    {
        if let Some(blocks) = pem_blocks(&text) {
            assert!(!blocks.is_empty() && blocks.iter().all(|block| !block.is_empty()));
        }
        for certificate in PinnedCertificate::read_all(&text).into_iter().flatten() {
            certificate.has_signed(SignatureScheme::RsaSha256, b"text", bytes);
            assert_eq!(PinnedCertificate::read_all(&certificate.pem()), Some(vec![certificate]));
        }
    }
});
