//! Keys that are derived from a master key. While that key is changed, a node has two: it writes with the primary key, and
//! accepts what either of them wrote.

use zeroize::Zeroizing;

use super::aead::{self, CipherFailure};

/// One master key, or a primary and a secondary one.
pub trait MasterKeys {
    /// The primary key, and the secondary one if there is one.
    fn expose_both(&self) -> (&[u8], Option<&[u8]>);
}

impl<const N: usize> MasterKeys for [u8; N] {
    fn expose_both(&self) -> (&[u8], Option<&[u8]>) {
        (self.as_slice(), None)
    }
}

impl MasterKeys for (Zeroizing<[u8; 32]>, Option<Zeroizing<[u8; 32]>>) {
    fn expose_both(&self) -> (&[u8], Option<&[u8]>) {
        (self.0.as_slice(), self.1.as_deref().map(<[u8; 32]>::as_slice))
    }
}

/// A cipher or MAC for each master key.
#[derive(Clone)]
pub(crate) struct DerivedKeys<T> {
    pub(crate) primary: T,
    pub(crate) secondary: Option<Box<T>>,
}

impl<T> DerivedKeys<T> {
    /// Derives the keys for the purpose `label`.
    pub(crate) fn new(
        master_keys: &impl MasterKeys,
        label: &[u8],
        make: impl Fn(&[u8; 32]) -> Result<T, CipherFailure>,
    ) -> Result<Self, CipherFailure> {
        let derive = |master_key: &[u8]| aead::derive(master_key, label).and_then(|key| make(&key));
        let (primary, secondary) = master_keys.expose_both();
        Ok(Self { primary: derive(primary)?, secondary: secondary.map(derive).transpose()?.map(Box::new) })
    }

    /// The primary one first.
    pub(crate) fn both(&self) -> impl Iterator<Item = &T> {
        std::iter::once(&self.primary).chain(self.secondary.as_deref())
    }
}

#[cfg(test)]
mod tests {
    use hellojohn_control::Timestamp;
    use hellojohn_domain::runtime::rng::OsRng;

    use super::*;
    use crate::sealed_state::StateSealer;
    use crate::signed_timestamp::TimestampSigner;
    use crate::subject_key::SubjectHasher;
    use crate::webauthn::challenge;

    #[test]
    fn a_node_accepts_a_value_if_it_has_the_primary_key_of_its_writer() {
        // The settings of a node during a change from key 1 to key 2.
        let steps = [(1, None), (1, Some(2)), (2, Some(1)), (2, None)];
        let node = |(primary, secondary): (u8, Option<u8>)| {
            let keys = (Zeroizing::new([primary; 32]), secondary.map(|key| Zeroizing::new([key; 32])));
            let states = StateSealer::new(&keys, b"state").unwrap();
            (states, TimestampSigner::new(&keys, b"mark").unwrap(), SubjectHasher::new(&keys).unwrap())
        };
        let (at, purpose) = (Timestamp::from_secs(1), ["login", "acme", ""]);
        for writer in steps {
            let (states, marks, keyed) = node(writer);
            let (state, mark) = (states.seal(&OsRng, &[], b"x").unwrap(), marks.sign(at, b"x"));
            let issued = challenge::issue(&keyed, &OsRng, purpose, at);
            for reader in steps {
                let (states, marks, keyed) = node(reader);
                let accepted = [
                    states.open(&[], &state).is_some(),
                    marks.verify(&mark, b"x").is_some(),
                    challenge::expiry(&keyed, purpose, &issued).is_some(),
                ];
                let has_key = reader.0 == writer.0 || reader.1 == Some(writer.0);
                assert_eq!(accepted, [has_key; 3], "{writer:?} to {reader:?}");
            }
        }
    }
}
