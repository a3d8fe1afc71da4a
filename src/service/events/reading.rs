//! Reads a tenant's events in order and without gaps.

use std::time::Duration;

use hellojohn_control::Slug;
use hellojohn_control::documents::Tenant;
use hellojohn_domain::events::{EventCursor, TenantEvent};
use tokio::sync::watch::Sender;
use tokio::time::{Instant, timeout_at};

use super::{EventFeed, lock};
use crate::{AdminRights, Code, Error, Result};

/// Requests that wait at one node. Each counts as a request in flight, so most of those must stay free.
pub(super) const LONG_POLLS: usize = 256;
const LONG_POLLS_OF_TENANT: usize = 32;

/// Where a reader starts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EventStart {
    /// At the oldest event that is kept.
    Oldest,
    /// After the newest event.
    Now,
    After(EventCursor),
}

/// Events that follow each other.
#[derive(Debug)]
pub struct EventPage {
    pub events: Vec<TenantEvent>,
    /// Where to go on, also if there were none.
    pub cursor: EventCursor,
}

impl EventFeed {
    /// At most `limit` events. If there are none, it waits for one until `wait` is over.
    ///
    /// # Errors
    /// `forbidden`, `tenant_not_found`, `busy` if too many wait, and those of [`Self::read`].
    pub async fn poll(
        &self,
        rights: &AdminRights,
        slug: &Slug,
        start: EventStart,
        limit: usize,
        wait: Duration,
    ) -> Result<EventPage> {
        let deadline = Instant::now() + wait;
        let tenant = rights.tenant(&self.0.stores.view(), slug)?.tenant.clone();
        let mut changes = self.watch(slug);
        let mut page = self.read(&tenant, start, limit).await?;
        if wait.is_zero() || !page.events.is_empty() {
            return Ok(page);
        }
        let waiting = lock(&self.0.ends).get(slug).map_or(0, Sender::receiver_count);
        let permit = self.0.long_polls.try_acquire().ok().filter(|_| waiting <= LONG_POLLS_OF_TENANT);
        let _permit = permit.ok_or_else(|| Error::busy(Duration::from_secs(1)))?;
        while page.events.is_empty()
            && let Some(Ok(Ok(()))) =
                self.0.stop.run_until_cancelled(timeout_at(deadline, changes.changed())).await
        {
            page = self.read(&tenant, EventStart::After(page.cursor), limit).await?;
        }
        Ok(page)
    }

    /// # Errors
    /// `events_off`, `cursor_expired`, `storage_unavailable`.
    pub(super) async fn read(&self, tenant: &Tenant, start: EventStart, limit: usize) -> Result<EventPage> {
        if !tenant.settings.has_events() {
            return Err(Error::new(Code::EventsOff)
                .detail("set the tenant's settings.events.enabled to true to switch them on"));
        }
        // Read first: whatever is numbered meanwhile then shows in the rows.
        let end = self.end_of(tenant).await?;
        let after = match start {
            EventStart::Oldest => None,
            EventStart::After(cursor) if cursor != end => Some(cursor),
            EventStart::Now | EventStart::After(_) => {
                return Ok(EventPage { events: Vec::new(), cursor: end });
            }
        };
        let mut work = self.0.stores.read(tenant).await?;
        let rows = work.events().after(after.map(|cursor| cursor.seq), self.0.stores.now(), limit).await?;
        let cursor = after.or(rows.first().map(|first| first.before)).unwrap_or(end);
        let mut page = EventPage { events: Vec::new(), cursor };
        for row in rows {
            if row.before != page.cursor {
                break;
            }
            page.cursor = row.cursor();
            page.events.push(row.event);
        }
        if after == Some(page.cursor) {
            let remedy = "read again without `after`, and compare your data with the tenant's";
            return Err(Error::new(Code::CursorExpired).detail(remedy));
        }
        Ok(page)
    }

    /// The end of the tenant's stream, which it opens if necessary.
    async fn end_of(&self, tenant: &Tenant) -> Result<EventCursor> {
        if let Some(end) = self.0.stores.read(tenant).await?.events().end().await? {
            return Ok(end);
        }
        self.open_stream(tenant).await
    }

    /// This also removes the pending events of a deleted tenant with the same slug.
    pub(super) async fn open_stream(&self, tenant: &Tenant) -> Result<EventCursor> {
        let mut work = self.0.stores.begin(tenant).await?;
        let end = work.events().lock(tenant.revision, None).await?.end;
        work.commit().await?;
        Ok(end)
    }
}
