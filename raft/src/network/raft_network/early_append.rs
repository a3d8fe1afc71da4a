//! Sends entries to the followers while the leader still writes them to its own disk.
//!
//! openraft replicates an entry only when its own disk has it, so a write would wait for two syncs, one after
//! the other. A leader may send an entry earlier (Ongaro's dissertation, section 10.2.1), as long as it
//! counts itself only when its own disk has it, which openraft does.
//!
//! The log tells [`super::EntrySender`] which entries are appended. It sends them as an ordinary append to each
//! follower whose log is known to reach up to there. openraft's own append of the same entries comes when the
//! leader's disk has them, and is answered with the acknowledgement that the early one got.
//!
//! Why this is safe:
//!
//! Only durable copies count: a follower answers after its sync, and the leader counts itself after its own.
//!
//! No log id is used twice: a restarted leader may have lost entries that its followers have. In the same
//! term it could give their log ids to other entries. So it must not come back as leader of that term; see
//! [`crate::log::LogStore::set_owner`].
//!
//! An acknowledgement counts only under the same vote, and only for a short time; see [`super::FRESHNESS_DIVISOR`].
//!
//! Only openraft sends a membership, because it knows who stays. A voter that got its own removal could not stand
//! any more, and would refuse its vote to the others because of its longer log.

use std::collections::VecDeque;

use bytes::{Bytes, BytesMut};
use openraft::{LogId, Vote};

use super::super::rpc::{RpcFailure, encode_json};
use crate::log::AppendedEntry;

/// Recent entries that are kept for followers which are slightly behind.
const MAX_RECENT: usize = 1024;
/// Total bytes of the recent entries.
const MAX_RECENT_BYTES: usize = 1024 * 1024;
/// Most entries in one early append.
const MAX_ENTRIES: usize = 64;
/// Most bytes in one early append. For larger entries the sync is a small part of the time, so openraft sends
/// them.
const MAX_BYTES: usize = 256 * 1024;

/// The newest consecutive entries of one leader, as they are in the log.
#[derive(Debug, Default)]
pub(super) struct RecentEntries {
    entries: VecDeque<AppendedEntry>,
    bytes: usize,
}

impl RecentEntries {
    pub(super) fn clear(&mut self) {
        *self = Self::default();
    }

    pub(super) fn push(&mut self, entry: AppendedEntry) {
        if entry.is_membership {
            // The gap keeps later entries from each follower until it has acknowledged this one.
            return;
        }
        let follows = self.entries.back().is_some_and(|last| {
            last.log_id.leader_id == entry.log_id.leader_id && last.log_id.index + 1 == entry.log_id.index
        });
        if !follows {
            self.clear();
        }
        self.bytes += entry.json.len();
        self.entries.push_back(entry);
        while self.entries.len() > MAX_RECENT || self.bytes > MAX_RECENT_BYTES {
            let Some(oldest) = self.entries.pop_front() else { break };
            self.bytes -= oldest.json.len();
        }
    }

    /// The next entries after `matched`, if they are known and written by the leader of `vote`.
    pub(super) fn after(&self, vote: Vote<u64>, matched: LogId<u64>) -> impl Iterator<Item = &AppendedEntry> {
        let first = self.entries.front().filter(|first| first.log_id.leader_id == vote.leader_id);
        let skipped = first.and_then(|first| (matched.index + 1).checked_sub(first.log_id.index));
        let skipped = skipped.and_then(|skipped| usize::try_from(skipped).ok()).unwrap_or(usize::MAX);
        let mut bytes = 0;
        self.entries.iter().skip(skipped).take(MAX_ENTRIES).take_while(move |entry| {
            bytes += entry.json.len();
            bytes <= MAX_BYTES
        })
    }
}

/// Encodes openraft's `AppendEntriesRequest` from entries that are JSON already, without a commit index.
/// Returns its last log id, too.
pub(super) fn encode<'a>(
    vote: Vote<u64>,
    before: LogId<u64>,
    entries: impl Iterator<Item = &'a AppendedEntry>,
) -> Result<(Bytes, LogId<u64>), RpcFailure> {
    let mut payload = BytesMut::new();
    payload.extend_from_slice(b"{\"vote\":");
    payload.extend_from_slice(&encode_json(&vote)?);
    payload.extend_from_slice(b",\"prev_log_id\":");
    payload.extend_from_slice(&encode_json(&before)?);
    payload.extend_from_slice(b",\"entries\":[");
    let mut last = before;
    for (n, entry) in entries.enumerate() {
        if n > 0 {
            payload.extend_from_slice(b",");
        }
        payload.extend_from_slice(&entry.json);
        last = entry.log_id;
    }
    payload.extend_from_slice(b"],\"leader_commit\":null}");
    Ok((payload.freeze(), last))
}

#[cfg(test)]
mod tests;
