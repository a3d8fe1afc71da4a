//! The record of a restore, and the changes that it has undone.

use std::ops::Range;
use std::sync::Arc;

use super::{AuditImage, AuditRecord, ChainHead, NewAuditRecord, SYSTEM};
use crate::Timestamp;

/// The action of a restore of the control plane or of databases.
pub const RESTORE_ACTION: &str = "backup.restore";

/// In the target of a restore of the control plane, before the number of the backup's last record.
const BACK_TO: &str = ", back to change ";

impl AuditImage {
    /// Records that this state was restored. `later` is the end of the chain in a database that has outlived the disks.
    /// The chain goes on there, so that new changes sort above the undone ones.
    pub fn record_restore(&mut self, made_at: Timestamp, later: Option<ChainHead>, at: Timestamp) {
        let written = NewAuditRecord {
            at,
            tenant: None,
            actor: SYSTEM,
            request_id: "restore",
            correlation_id: None,
            action: RESTORE_ACTION,
            target: Some(format!("{made_at}{BACK_TO}{}", self.head.seq)),
            reason: None,
            ip: None,
            difference: None,
        };
        if later.is_some() {
            // Records are copied in order, so the database has these too.
            self.records.clear();
        }
        let record = AuditRecord::after(later.unwrap_or(self.head), written);
        self.head = record.head();
        self.records.push(Arc::new(record));
    }
}

/// The numbers of the records that these restores have undone. The newest restore must come first.
pub fn undone_by(restores: &[AuditRecord]) -> Vec<Range<u64>> {
    let mut undone: Vec<Range<u64>> = Vec::new();
    for restore in restores {
        let kept = restore.target.as_ref().and_then(|text| text.split_once(BACK_TO)?.1.parse::<u64>().ok());
        // A restore can itself be undone by that of a newer backup.
        if let Some(kept) = kept.filter(|_| undone.last().is_none_or(|later| restore.seq < later.start)) {
            undone.push(kept.saturating_add(1)..restore.seq);
        }
    }
    undone
}
