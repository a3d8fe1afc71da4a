//! Challenges that carry their own proof, so that showing a page stores nothing. Whoever accepts an answer must store its
//! challenge as used.
//!
//! 16 random bytes, the end of its life, and a keyed hash of both and of what it is for.

use hellojohn_control::Timestamp;
use hellojohn_domain::runtime::rng::{self, Rng};
use subtle::ConstantTimeEq as _;

use crate::subject_key::SubjectHasher;

/// A challenge for the `purpose`, such as a login in one browser.
pub fn issue(keyed: &SubjectHasher, rng: &dyn Rng, purpose: [&str; 3], expires_at: Timestamp) -> Vec<u8> {
    let start = [&rng::bytes::<16>(rng)[..], &expires_at.millis().to_be_bytes()].concat();
    [&start[..], &keyed.hash(&tagged(purpose, &start))].concat()
}

/// When the challenge expires, if it was issued for the `purpose`.
pub fn expiry(keyed: &SubjectHasher, purpose: [&str; 3], challenge: &[u8]) -> Option<Timestamp> {
    let (start, sent) = challenge.split_first_chunk::<24>()?;
    let end = Timestamp::from_millis(i64::from_be_bytes(*start.last_chunk()?));
    keyed
        .hashes(&tagged(purpose, start))
        .iter()
        .any(|tag| bool::from(sent.ct_eq(tag.as_slice())))
        .then_some(end)
}

fn tagged<'a>(purpose: [&'a str; 3], start: &'a [u8]) -> [&'a [u8]; 5] {
    let [ceremony, tenant, holder] = purpose.map(str::as_bytes);
    [b"webauthn challenge", ceremony, tenant, holder, start]
}
