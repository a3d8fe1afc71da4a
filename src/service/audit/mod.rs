//! Security events: each becomes a JSON log line, a metric, and a row in the database of its tenant.
//!
//! All events are recorded here. [`UserStores::commit_with_audit`] and its variants record what was done: the row is part
//! of the same transaction, so a change is kept with its row or not at all. Log line and metric follow the commit. A
//! refusal usually has no transaction that is kept, so [`UserStores::record_refusal`] writes its row alone, without waiting
//! for the disk. A failure of that changes nothing about the answer. Refusals that anybody can cause without limit
//! have a log line and no row. So do successful refreshes, if the tenant does not audit them.
//!
//! The log lines have the `tracing` target `audit` and the level info.
//!
//! A row is committed together with the tenant's events that follow from it (`tenant_events`), and with its copies for log
//! collectors (`collector_copies`). Neither takes a common lock. `events/` numbers and sends them.
//!
//! It may use `user_store`, `access` and `request`. Must never send anything.

mod audited_error;
mod collector_copies;
mod event;
mod item;
mod named_users;
mod refused_logins;
mod search;
mod tenant_events;

use std::time::Duration;

pub(crate) use audited_error::{AuditReason, AuditedError, AuditedResult};
pub(crate) use collector_copies::queues_of_kind;
pub use event::{AccountEvent, AdminEvent, Administrator, AuditEvent, Requester};
use hellojohn_control::Timestamp;
use hellojohn_control::documents::Client;
pub use hellojohn_domain::audit::{AccountAction, AdminAction, AuditChanges, AuditOutcome};
use hellojohn_store::pg::audit::AuditRow;
use hellojohn_store::{Database, UnitOfWork};
pub use item::audit_item;
pub use search::{AuditSearch, TenantName};
pub(crate) use tenant_events::report_login;
use uuid::Uuid;

use super::user_store::UserStores;
use super::{Code, Error, Result};
use crate::access::AccessRefusal;

/// How long a request waits for the row of a refusal.
const PATIENCE: Duration = Duration::from_secs(2);

impl UserStores {
    /// Commits a change together with the rows of its events, then logs them.
    ///
    /// # Errors
    /// `storage_unavailable`: then nothing is logged.
    pub(super) async fn commit_with_audit<E: AuditEvent>(
        &self,
        mut work: UnitOfWork,
        events: &[E],
    ) -> Result<()> {
        self.insert_audit_rows(&mut work, events).await?;
        work.commit().await?;
        events.iter().for_each(AuditEvent::log);
        Ok(())
    }

    pub(super) fn event_row<E: AuditEvent>(&self, event: &E) -> AuditRow {
        let at = self.now();
        event.row(self.event_id(at, 0), at)
    }

    /// As [`Self::commit_with_audit`], without waiting for the disk.
    pub(super) async fn commit_with_audit_without_waiting_for_disk<E: AuditEvent>(
        &self,
        mut work: UnitOfWork,
        events: &[E],
    ) -> Result<()> {
        self.insert_audit_rows(&mut work, events).await?;
        work.commit_without_waiting_for_disk().await?;
        events.iter().for_each(AuditEvent::log);
        Ok(())
    }

    /// Adds the rows to a transaction. They take the changes that were noted so far.
    pub(super) async fn insert_audit_rows<E: AuditEvent>(
        &self,
        work: &mut UnitOfWork,
        events: &[E],
    ) -> Result<()> {
        if !events.is_empty() {
            let at = self.now();
            let mut rows: Vec<_> = events
                .iter()
                .enumerate()
                .map(|(index, event)| event.row(self.event_id(at, index), at))
                .collect();
            work.audit().attach_changes(&mut rows)?;
            let reported: Vec<_> =
                events.iter().zip(&rows).flat_map(|(event, row)| self.events_of_audit(event, row)).collect();
            work.report_all(reported);
            work.audit().insert(&rows).await?;
        }
        Ok(())
    }

    /// Records a refusal. It gets a row unless it is of a kind that has none. No transaction may be open.
    pub(super) async fn record_refusal<E: AuditEvent>(&self, event: &E, why: &'static str, error: &Error) {
        let event = event.with_outcome(AuditOutcome::Refused(why));
        let after_login =
            [AccessRefusal::OrganizationAccount, AccessRefusal::NotAllowed, AccessRefusal::ApiNotAllowed]
                .map(AccessRefusal::audit_reason);
        match error.code() {
            // This user has logged in.
            Code::AccessDenied if after_login.contains(&why) => {
                self.record_event(&event).await;
            }
            // Anybody can cause these without limit, or there is no database to write to.
            Code::TooManyRequests
            | Code::Busy
            | Code::StorageUnavailable
            | Code::AccessDenied
            | Code::ProviderFailed
            | Code::InvalidLoginState => event.log(),
            _ => self.record_event(&event).await,
        }
    }

    /// Records that a client does not allow the user of a browser session. No transaction may be open.
    pub(super) async fn refuse_at_client<E: AuditEvent>(
        &self,
        event: &E,
        client: &Client,
        refusal: AccessRefusal,
    ) -> Error {
        let error = Error::from(refusal).context(refusal.explanation_at(client));
        self.record_refusal(event, refusal.audit_reason(), &error).await;
        error
    }

    /// Records the refusal if `result` is one, and returns `result`. A success was recorded with its commit.
    pub(super) async fn audit_refusal<T, E: AuditEvent>(&self, event: &E, result: Result<T>) -> Result<T> {
        if let Err(error) = &result {
            self.record_refusal(event, error.code().as_str(), error).await;
        }
        result
    }

    /// As [`Self::audit_refusal`], for actions without a transaction of ours: records a success too.
    pub(super) async fn audit_outcome<T, E: AuditEvent>(&self, event: &E, result: Result<T>) -> Result<T> {
        match &result {
            Ok(_) => self.record_event(event).await,
            Err(error) => self.record_refusal(event, error.code().as_str(), error).await,
        }
        result
    }

    pub(super) async fn record_event<E: AuditEvent>(&self, event: &E) {
        event.log();
        let Some(database) = self.database_for_event(event) else { return };
        let row = self.event_row(event);
        let events = self.events_of_audit(event, &row);
        match tokio::time::timeout(PATIENCE, database.insert_event(&row, &events)).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => {
                let context = error.context().map(tracing::field::debug);
                tracing::warn!(%error, context, "the row of an event was not written");
            }
            Err(_) => tracing::warn!("writing an audit row timed out"),
        }
    }

    /// The database for the row of an event without a transaction: that of its tenant's users, else the global one.
    fn database_for_event<E: AuditEvent>(&self, event: &E) -> Option<Database> {
        let global = self.pools().global();
        let entry = event.tenant().and_then(|slug| self.view().tenant(slug).cloned());
        match (entry, global) {
            // The tenant's own database may not have the table yet.
            (_, Some(global)) if event.is_about_the_database() => Some(global.clone()),
            (Some(entry), _) => self.database(&entry.tenant).ok(),
            (None, global) => global.cloned(),
        }
    }

    /// An id that sorts by time, and within one transaction by the order of its events (RFC 9562 §5.7, §6.2).
    fn event_id(&self, at: Timestamp, index: usize) -> Uuid {
        let mut random = [0; 10];
        random.copy_from_slice(&self.random_id().as_bytes()[6..]);
        let index = u16::try_from(index).unwrap_or(u16::MAX);
        random[..2].copy_from_slice(&index.to_be_bytes());
        // Two bits of the ninth byte of a random UUID are fixed; here they belong to the variant as well.
        let millis = u64::try_from(at.millis()).unwrap_or_default();
        uuid::Builder::from_unix_timestamp_millis(millis, &random).into_uuid()
    }
}
