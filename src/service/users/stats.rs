//! The statistics of a tenant, counted from its users and audit events when an administrator asks.
//!
//! A small tenant is counted within the request. A large one gets its stored figures, and old ones start a count in the
//! background. Logins write nothing for this, and no job runs.

use std::sync::Arc;
use std::time::Duration;

use hellojohn_control::documents::Tenant;
use hellojohn_control::{ClientId, Slug, TenantEntry, Timestamp};
use hellojohn_domain::users::stats::{DayTallies, TenantStats, UserCounts, days_until, start_of_day};
use hellojohn_tasks::TaskContext;

use crate::user_store::UserStores;
use crate::{AdminRights, Result};

/// Most users, and most events, that a request counts itself.
const SMALL: i64 = 5000;
/// How long stored figures are served without a new count.
const FRESH: Duration = Duration::from_secs(2 * 60);
/// Limit for one count. The next one keeps the days that it has closed.
const COUNT_LIMIT: Duration = Duration::from_secs(90);
/// How long after its end a day can still get events: from late commits, and from nodes with a slow clock.
const LATE_EVENTS: Duration = Duration::from_secs(60 * 60);
/// The period that one statement counts, so that a busy day stays within the limit of a statement.
const SLICE: Duration = Duration::from_secs(3 * 60 * 60);

impl UserStores {
    /// # Errors
    /// `forbidden`, `tenant_not_found`, `storage_unavailable`, `tenant_db_error`.
    pub async fn read_stats(&self, rights: &AdminRights, slug: &Slug) -> Result<TenantStats> {
        let (entry, now) = (Arc::clone(rights.tenant(&self.view(), slug)?), self.now());
        let (first, today) = days_until(now).into_inner();
        let from = start_within(&entry.tenant, first);
        let mut work = self.read(&entry.tenant).await?;
        if !work.stats().exceeds(SMALL, from).await? {
            let mut tallies = DayTallies::new();
            work.stats().count_logins(from..start_of_day(today + 1), &mut tallies).await?;
            let users = work.stats().count_users(today).await?;
            return Ok(sum_up(&entry, now, users, tallies));
        }
        let stats = work.stats().find_summary().await?.unwrap_or_default();
        let stale = stats.counted_at.is_none_or(|at| now.since(at).max(at.since(now)) >= FRESH);
        if stale {
            self.count_in_background(entry)?;
        }
        Ok(TenantStats { stale, ..stats })
    }

    /// Starts a count unless this node is busy with others. The caller's next request tries again.
    fn count_in_background(&self, entry: Arc<TenantEntry>) -> Result<()> {
        let Ok(permit) = Arc::clone(&self.background_permits).try_acquire_owned() else { return Ok(()) };
        let (stores, database) = (self.clone(), self.database(&entry.tenant)?);
        database.finish_in_background(TaskContext::all_tenants().enter(async move {
            let tenant = entry.tenant.slug.as_str();
            match tokio::time::timeout(COUNT_LIMIT, Box::pin(stores.count_and_save(&entry))).await {
                Ok(Ok(())) => {}
                Ok(Err(error)) => tracing::warn!(tenant, ?error, "counting the statistics failed"),
                Err(_) => tracing::warn!(tenant, "counting the statistics timed out"),
            }
            drop(permit);
        }));
        Ok(())
    }

    async fn count_and_save(&self, entry: &TenantEntry) -> Result<()> {
        let (tenant, now) = (&*entry.tenant, self.now());
        let mut work = self.begin(tenant).await?;
        let Some(mut tallies) = work.stats().claim(now, FRESH).await? else { return Ok(()) };
        work.commit().await?;
        let is_closed = |day: i64| start_of_day(day + 1).plus(LATE_EVENTS) <= now;
        let (first, today) = days_until(now).into_inner();
        tallies.retain(|day, _| *day >= first && is_closed(*day));
        let missing: Vec<i64> = (first..=today).filter(|day| !tallies.contains_key(day)).collect();
        for day in missing {
            self.count_day(tenant, day, &mut tallies).await?;
            // The open days come last, so none of them is saved.
            if is_closed(day) {
                let mut work = self.begin(tenant).await?;
                work.stats().save_closed_days(now, &tallies).await?;
                work.commit_without_waiting_for_disk().await?;
            }
        }
        let users = self.read(tenant).await?.stats().count_users(today).await?;
        let mut work = self.begin(tenant).await?;
        work.stats().save_summary(now, &sum_up(entry, now, users, tallies)).await?;
        Ok(work.commit().await?)
    }

    async fn count_day(&self, tenant: &Tenant, day: i64, tallies: &mut DayTallies) -> Result<()> {
        // A day without events is counted once, too.
        tallies.entry(day).or_default();
        let (mut from, end) = (start_within(tenant, day), start_of_day(day + 1));
        while from < end {
            let to = from.plus(SLICE).min(end);
            self.read(tenant).await?.stats().count_logins(from..to, tallies).await?;
            from = to;
        }
        Ok(())
    }
}

/// The start of a day, or the tenant's creation. Earlier events are those of a deleted tenant with the same slug.
fn start_within(tenant: &Tenant, day: i64) -> Timestamp {
    start_of_day(day).max(tenant.created_at)
}

fn sum_up(entry: &TenantEntry, now: Timestamp, users: UserCounts, tallies: DayTallies) -> TenantStats {
    let exists = |id: &str| ClientId::parse(id).is_ok_and(|id| entry.clients.contains_key(&id));
    TenantStats::sum_up(now, users, tallies, exists)
}
