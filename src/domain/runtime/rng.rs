//! The only source of randomness. All other code takes a `&dyn Rng`, so that tests can control it.

use std::fmt::Debug;
use std::time::Duration;

use rand::Rng as _;

/// A source of random bytes.
pub trait Rng: Send + Sync + Debug {
    /// Fills `out` with random bytes.
    fn fill(&self, out: &mut [u8]);
}

/// The thread-local generator of the process: ChaCha, seeded and reseeded by the operating system.
#[derive(Debug, Clone, Copy, Default)]
pub struct OsRng;

impl Rng for OsRng {
    #[expect(clippy::disallowed_methods, reason = "the one home of randomness")]
    fn fill(&self, out: &mut [u8]) {
        rand::rng().fill_bytes(out);
    }
}

/// `N` random bytes.
pub fn bytes<const N: usize>(rng: &dyn Rng) -> [u8; N] {
    let mut out = [0; N];
    rng.fill(&mut out);
    out
}

/// A random pause before a retry: one to two seconds for each try so far.
pub fn retry_pause(rng: &dyn Rng, tried: u32) -> Duration {
    let [jitter] = bytes::<1>(rng);
    Duration::from_millis(1_000 + 4 * u64::from(jitter)) * tried
}

/// A random (version 4) UUID.
pub fn uuid(rng: &dyn Rng) -> uuid::Uuid {
    uuid::Builder::from_random_bytes(bytes(rng)).into_uuid()
}
