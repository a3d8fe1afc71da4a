//! The records that are not copied to the database yet. The queue is bounded, so a missing database does not fill
//! memory and snapshots.

use std::ops::Bound;
use std::sync::Arc;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::Difference;
use super::record::{AuditRecord, BrokenChain, ChainHead, NewAuditRecord, verify};
use crate::limits;

/// The end of the chain and the records that wait to be copied. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct AuditQueue {
    head: ChainHead,
    dropped: u64,
    /// Each with the size of its difference.
    records: OrdMap<u64, (usize, Arc<AuditRecord>)>,
    /// The size of their differences.
    bytes: usize,
}

/// An outbox as an image holds it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AuditImage {
    /// The end of the chain.
    pub head: ChainHead,
    /// Number of records that were dropped before they were copied.
    pub dropped: u64,
    /// The records that were not copied yet, oldest first.
    pub records: Vec<Arc<AuditRecord>>,
}

impl AuditImage {
    /// Whether there was never a record.
    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

impl AuditQueue {
    /// As an image holds it.
    ///
    /// # Errors
    /// [`BrokenChain`] when the records do not form a chain that ends at the head.
    pub(crate) fn new(image: AuditImage) -> Result<Self, BrokenChain> {
        let AuditImage { head, dropped, records } = image;
        if let Some((oldest, rest)) = records.split_first() {
            let end = verify(oldest.head(), rest.iter().map(|record| &**record))?;
            if end.seq != head.seq {
                return Err(BrokenChain::Gap { expected: head.seq, found: end.seq });
            }
            if end.hash != head.hash {
                return Err(BrokenChain::Changed { seq: end.seq });
            }
        }
        let records: OrdMap<u64, (usize, Arc<AuditRecord>)> =
            records.into_iter().map(|record| (record.seq, (bytes_of(&record), record))).collect();
        let bytes = records.values().map(|(bytes, _)| *bytes).sum();
        Ok(Self { head, dropped, records, bytes })
    }

    pub(crate) fn image(&self) -> AuditImage {
        let records = self.records.values().map(|(_, record)| Arc::clone(record)).collect();
        AuditImage { head: self.head, dropped: self.dropped, records }
    }

    /// The end of the chain.
    pub fn head(&self) -> ChainHead {
        self.head
    }

    /// Number of records that were dropped before they were copied, because too many waited.
    pub fn dropped(&self) -> u64 {
        self.dropped
    }

    /// Number of records that wait.
    pub fn len(&self) -> usize {
        self.records.len()
    }

    /// Whether no record waits.
    pub fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    /// Number of the oldest record that waits.
    pub fn first(&self) -> Option<u64> {
        self.records.get_min().map(|(seq, _)| *seq)
    }

    /// The records that wait and come after `seq`, oldest first.
    pub fn after(&self, seq: u64) -> impl Iterator<Item = &Arc<AuditRecord>> {
        self.records.range((Bound::Excluded(seq), Bound::Unbounded)).map(|(_, (_, record))| record)
    }

    /// Adds a record; without its difference if that is too large, alone or with those that wait.
    pub(crate) fn append(&mut self, written: NewAuditRecord<'_>) {
        let mut record = AuditRecord::after(self.head, written);
        let mut bytes = bytes_of(&record);
        if bytes <= limits::DIFFERENCE_BYTES && self.bytes + bytes <= limits::WAITING_DIFFERENCE_BYTES {
            self.bytes += bytes;
        } else {
            (record.difference, bytes) = (None, 0);
        }
        self.head = record.head();
        self.records.insert(record.seq, (bytes, Arc::new(record)));
        while self.records.len() > limits::AUDIT_RECORDS
            && let Some(oldest) = self.first()
        {
            self.remove(oldest);
            self.dropped = self.dropped.saturating_add(1);
        }
    }

    /// Removes the records up to `through`, which were copied.
    pub(crate) fn trim(&mut self, through: u64) {
        while let Some(oldest) = self.first().filter(|oldest| *oldest <= through) {
            self.remove(oldest);
        }
    }

    fn remove(&mut self, seq: u64) {
        self.bytes -= self.records.remove(&seq).map_or(0, |(bytes, _)| bytes);
    }
}

fn bytes_of(record: &AuditRecord) -> usize {
    record.difference.as_ref().map_or(0, Difference::bytes)
}
