//! A cache of parsed access tokens. A client sends the same token many times, and parsing it is a tenth of a small request.
//!
//! An entry proves nothing. The signature, the key's state and every claim are checked as without it.

use std::sync::Arc;

use arc_swap::ArcSwapOption;
use sha2::{Digest as _, Sha256};

use super::claims::AccessClaims;
use super::jws::JwsHeader;

/// A new entry replaces the one in its slot.
const SLOTS: usize = 1024;
/// Longer tokens are not cached, which keeps the cache within a few megabytes.
pub(super) const LONGEST: usize = 2048;

static PARSED: [ArcSwapOption<ParsedToken>; SLOTS] = [const { ArcSwapOption::const_empty() }; SLOTS];

struct ParsedToken {
    digest: TokenDigest,
    header: JwsHeader,
    claims: AccessClaims,
}

/// SHA-256 of a whole token, so that the cache holds no credential.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct TokenDigest(pub(super) [u8; 32]);

impl TokenDigest {
    pub(crate) fn of(token: &str) -> Self {
        Self(Sha256::digest(token).into())
    }

    pub(super) fn look_up(&self) -> Option<(JwsHeader, AccessClaims)> {
        let slot = self.slot().load();
        let parsed = slot.as_ref().filter(|parsed| parsed.digest == *self)?;
        Some((parsed.header.clone(), parsed.claims.clone()))
    }

    /// Call it only for a verified token, so that strangers cannot fill the cache.
    pub(super) fn keep(self, header: JwsHeader, claims: AccessClaims) {
        self.slot().store(Some(Arc::new(ParsedToken { digest: self, header, claims })));
    }

    fn slot(&self) -> &'static ArcSwapOption<ParsedToken> {
        let [first, second, ..] = self.0;
        &PARSED[usize::from(u16::from_be_bytes([first, second])) % SLOTS]
    }
}
