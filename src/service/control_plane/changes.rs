//! Finds writes to the control plane: those that wait in the replicated state, and those that were copied to the database.

use std::ops::Range;

use hellojohn_control::audit::{AuditRecord, RESTORE_ACTION, undone_by};
use hellojohn_domain::control_plane::change_id::ChangeId;
use hellojohn_store::pg::audit::control_plane::ChangeQuery;

use super::ControlPlaneService;
use crate::{AdminRights, Code, Result};

/// Most writes with one number that are looked at. Each recovery can add one.
const SAME_NUMBER: usize = 16;

/// Most restores whose undone changes are marked.
const RESTORES: usize = 1000;

impl ControlPlaneService {
    /// The numbers of the changes from `first` on that a restore of the control plane has undone.
    ///
    /// # Errors
    /// `storage_unavailable`.
    pub async fn undone_changes(&self, first: u64) -> Result<Vec<Range<u64>>> {
        // A restore leaves no undone change among those that wait.
        if self.plane.view().audit().first().is_some_and(|waiting| waiting <= first) {
            return Ok(Vec::new());
        }
        let query = ChangeQuery { action: Some(RESTORE_ACTION.to_owned()), first, ..ChangeQuery::default() };
        Ok(undone_by(&self.changes(&AdminRights::Installation, query, RESTORES).await?))
    }

    /// At most `limit` changes that the caller may see, the newest first.
    ///
    /// # Errors
    /// `forbidden` for a foreign tenant; `storage_unavailable`.
    pub async fn changes(
        &self,
        rights: &AdminRights,
        query: ChangeQuery,
        limit: usize,
    ) -> Result<Vec<AuditRecord>> {
        let query = self.changes_within(rights, query)?;
        // The state first: a record leaves it only after the database has it.
        let mut found = self.waiting_changes(&query, limit);
        if let Some(global) = self.stores.pools().global() {
            found.extend(global.changes(&query, limit).await?);
        }
        found.sort_by_key(|record| std::cmp::Reverse(ChangeId::of(record)));
        found.dedup_by_key(|record| ChangeId::of(record));
        found.truncate(limit);
        Ok(found)
    }

    /// One change. One that waits is found without the database.
    ///
    /// # Errors
    /// `change_not_found`, also for one of a foreign tenant; `storage_unavailable`.
    pub async fn find_change(&self, rights: &AdminRights, id: ChangeId) -> Result<AuditRecord> {
        let before = Some(ChangeId { seq: id.seq.saturating_add(1), hash: [0; 3] });
        let query =
            self.changes_within(rights, ChangeQuery { first: id.seq, before, ..ChangeQuery::default() })?;
        let among = |records: Vec<AuditRecord>| records.into_iter().find(|record| ChangeId::of(record) == id);
        match among(self.waiting_changes(&query, 1)) {
            Some(waiting) => Ok(waiting),
            None => Ok(among(self.changes(rights, query, SAME_NUMBER).await?).ok_or(Code::ChangeNotFound)?),
        }
    }

    fn waiting_changes(&self, query: &ChangeQuery, limit: usize) -> Vec<AuditRecord> {
        let view = self.plane.view();
        let matching: Vec<_> = view.audit().after(0).filter(|record| query.matches(record)).collect();
        matching.into_iter().rev().take(limit).map(|record| AuditRecord::clone(record)).collect()
    }

    /// The query, limited to what the caller may see.
    fn changes_within(&self, rights: &AdminRights, mut query: ChangeQuery) -> Result<ChangeQuery> {
        let Some(own) = rights.own_tenant() else { return rights.check_installation().map(|()| query) };
        let slug = query.tenant.get_or_insert_with(|| own.clone());
        // Earlier changes are those of a deleted tenant with the same slug.
        query.from = query.from.max(rights.tenant(&self.plane.view(), slug)?.tenant.created_at);
        Ok(query)
    }
}
