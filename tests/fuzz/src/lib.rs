//! What the fuzz targets share. A target includes the file of its parser if the parser is private to its crate.

use std::sync::LazyLock;

use hellojohn_control::Timestamp;
use hellojohn_crypto::x509::CertifiedKey;

pub fn now() -> Timestamp {
    Timestamp::from_secs(1_800_000_000)
}

/// New in each process, so a finding that depends on its bytes may need several runs to come back.
pub static KEY: LazyLock<CertifiedKey> = LazyLock::new(|| {
    let (certificate, key) = CertifiedKey::generate("fuzz", now()).unwrap();
    CertifiedKey::read(&certificate, &key).unwrap()
});

/// A good input with up to `cut` bytes replaced by `new`. It leads the fuzzer past the checks that it cannot guess.
pub fn spliced(good: &[u8], at: u16, cut: u16, new: &[u8]) -> Vec<u8> {
    let (before, after) = good.split_at(usize::from(at) % (good.len() + 1));
    [before, new, after.get(usize::from(cut)..).unwrap_or_default()].concat()
}
