//! One record, and how its hash is computed.

use std::fmt;
use std::net::IpAddr;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use sha2::{Digest, Sha256};

use super::Difference;
use crate::{Slug, Timestamp};

/// Prefix of the hashed data, so that no other hash in the product can be equal. The number is the version of the
/// encoding.
const LABEL: &[u8] = b"hellojohn-audit-1";
/// The length that marks an absent field. No field can be that long.
const ABSENT: u32 = u32::MAX;
/// Bytes of an actor or a target that are kept.
const NAME: usize = 512;
/// Bytes of a request id that are kept.
const REQUEST_ID: usize = 256;

/// SHA-256 over a record and the hash before it. Hex in documents.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub struct ChainHash([u8; 32]);

impl ChainHash {
    /// From its bytes.
    pub fn new(bytes: [u8; 32]) -> Self {
        Self(bytes)
    }

    /// Its bytes.
    pub fn as_bytes(&self) -> &[u8; 32] {
        &self.0
    }
}

impl fmt::Display for ChainHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Each hash of the state formats thousands of these, and a `write!` for each byte is slow.
        self.0
            .as_chunks::<16>()
            .0
            .iter()
            .try_for_each(|half| write!(f, "{:032x}", u128::from_be_bytes(*half)))
    }
}

impl fmt::Debug for ChainHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl Serialize for ChainHash {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for ChainHash {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        let refused = || de::Error::custom("a hash of a record has 64 lower-case hexadecimal digits");
        if text.len() != 64 || !text.bytes().all(|b| matches!(b, b'0'..=b'9' | b'a'..=b'f')) {
            return Err(refused());
        }
        let mut bytes = [0; 32];
        for (byte, at) in bytes.iter_mut().zip((0..text.len()).step_by(2)) {
            let digits = text.get(at..at + 2).ok_or_else(refused)?;
            *byte = u8::from_str_radix(digits, 16).map_err(|_| refused())?;
        }
        Ok(Self(bytes))
    }
}

/// A position in the chain.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ChainHead {
    /// Number of that record; 0 before the first.
    pub seq: u64,
    /// Its hash; zeros before the first.
    pub hash: ChainHash,
}

/// A write to the control plane, done or refused.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AuditRecord {
    /// Counts from 1 without a gap.
    pub seq: u64,
    /// The leader's time.
    pub at: Timestamp,
    /// The tenant; none for the cluster and the global keys.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tenant: Option<Slug>,
    /// `tenant/subject` of the token, or `system`.
    pub actor: String,
    /// The request that asked.
    pub request_id: String,
    /// The caller's `X-Correlation-ID`, from format 6 on. The hash does not cover it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub correlation_id: Option<String>,
    /// What was asked; see [`crate::Command::action`].
    pub action: String,
    /// The client, key or node; none where it is the tenant itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<String>,
    /// Why it was refused, see [`crate::Reject::code`]; none if it was done.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// Where the request came from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ip: Option<IpAddr>,
    /// What it changed, from format 5 on. The hash does not cover it, so that every release verifies the same chain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub difference: Option<Difference>,
    /// Hash over this record and the previous hash, which reveals later changes.
    pub hash: ChainHash,
}

/// The content of a record before it has its number and hash.
#[derive(Debug)]
pub(crate) struct NewAuditRecord<'a> {
    pub(crate) at: Timestamp,
    pub(crate) tenant: Option<&'a Slug>,
    pub(crate) actor: &'a str,
    pub(crate) request_id: &'a str,
    pub(crate) correlation_id: Option<&'a str>,
    pub(crate) action: &'static str,
    pub(crate) target: Option<String>,
    pub(crate) reason: Option<&'static str>,
    pub(crate) ip: Option<IpAddr>,
    pub(crate) difference: Option<Difference>,
}

impl AuditRecord {
    /// The record that follows `head`.
    pub(crate) fn after(head: ChainHead, written: NewAuditRecord<'_>) -> Self {
        let mut record = Self {
            seq: head.seq.saturating_add(1),
            at: written.at,
            tenant: written.tenant.cloned(),
            actor: without_control_characters(written.actor, NAME),
            request_id: without_control_characters(written.request_id, REQUEST_ID),
            correlation_id: written.correlation_id.map(|id| without_control_characters(id, REQUEST_ID)),
            action: written.action.to_owned(),
            target: written.target.map(|target| without_control_characters(&target, NAME)),
            reason: written.reason.map(str::to_owned),
            ip: written.ip,
            difference: written.difference,
            hash: ChainHash::default(),
        };
        record.hash = record.hash_after(&head.hash);
        record
    }

    /// The hash of this record when `before` is that of the record before it: SHA-256 over `before` and each field with its
    /// length in front, as four bytes, the highest first. A field that is not there is the length 2^32 - 1 alone. The fields
    /// are the text `hellojohn-audit-1`, the number (eight bytes, the highest first), the time (RFC 3339, UTC, three
    /// decimals), tenant, actor, request id, action, target, reason and address.
    pub fn hash_after(&self, before: &ChainHash) -> ChainHash {
        let mut hash = Sha256::new();
        hash.update(before.as_bytes());
        let (at, ip) = (self.at.to_string(), self.ip.map(|ip| ip.to_string()));
        let fields = [
            Some(LABEL),
            Some(&self.seq.to_be_bytes()),
            Some(at.as_bytes()),
            self.tenant.as_ref().map(|slug| slug.as_str().as_bytes()),
            Some(self.actor.as_bytes()),
            Some(self.request_id.as_bytes()),
            Some(self.action.as_bytes()),
            self.target.as_deref().map(str::as_bytes),
            self.reason.as_deref().map(str::as_bytes),
            ip.as_deref().map(str::as_bytes),
        ];
        for field in fields {
            let length = field.map_or(ABSENT, |bytes| u32::try_from(bytes.len()).unwrap_or(ABSENT - 1));
            hash.update(length.to_be_bytes());
            hash.update(field.unwrap_or_default());
        }
        ChainHash(hash.finalize().into())
    }

    /// The position of this record in the chain.
    pub fn head(&self) -> ChainHead {
        ChainHead { seq: self.seq, hash: self.hash }
    }
}

/// The text without control characters, which PostgreSQL refuses, and cut to `limit` bytes.
fn without_control_characters(text: &str, limit: usize) -> String {
    let mut kept = text.to_owned();
    kept.retain(|c| !c.is_control());
    kept.truncate(kept.floor_char_boundary(limit));
    kept
}

/// Records do not form a chain.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum BrokenChain {
    /// A record is missing.
    #[error("record {expected} is missing; {found} is there in its place")]
    Gap {
        /// The number that should come.
        expected: u64,
        /// The number that comes.
        found: u64,
    },
    /// A record, or one before it, was changed.
    #[error("the hash of record {seq} does not follow from it and the record before")]
    Changed {
        /// Its number.
        seq: u64,
    },
}

/// Checks that the records, in this order, follow `from`, and returns the end of the chain. Start with
/// `ChainHead::default()` for a whole chain, or with the head of a trusted record for a part.
///
/// # Errors
/// [`BrokenChain`] names the first record that is wrong.
pub fn verify<'a>(
    from: ChainHead,
    records: impl IntoIterator<Item = &'a AuditRecord>,
) -> Result<ChainHead, BrokenChain> {
    records.into_iter().try_fold(from, |head, record| {
        let expected = head.seq.saturating_add(1);
        if record.seq != expected {
            return Err(BrokenChain::Gap { expected, found: record.seq });
        }
        if record.hash != record.hash_after(&head.hash) {
            return Err(BrokenChain::Changed { seq: record.seq });
        }
        Ok(record.head())
    })
}
