//! Starts bulk changes and works their portions, for requests and for jobs alike.
//!
//! The deciding fact is committed first, and the access decision refuses by it. A bulk change then brings the rows into line. A
//! request that reopens its subject finishes the change first, so nothing revives.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use hellojohn_control::documents::Tenant;
use hellojohn_control::format::BULK_CHANGES_FORMAT;
use hellojohn_control::{Slug, TenantEntry, View};
use hellojohn_store::pg::upkeep::bulk_changes::{FULL_PORTION, StoredBulkChange};
use hellojohn_store::pg::upkeep::bulk_tasks::BulkTask;
use hellojohn_store::{Database, UnitOfWork};
use tokio::time::Instant;
use uuid::Uuid;

use super::CATCH_UP;
use super::bulk_stages::{BulkStage, count_rows, stages_left};
use super::token_revocation::log_revocation;
use crate::base::{ServiceBase, deref_to_base};
use crate::events::has_events;
use crate::request::bulk_work::BulkWork;
use crate::request::waiting_reads::WaitingReads;
use crate::user_store::event_switch;
use crate::{Code, Error, Result};

/// How long a request works on many small changes. It must answer within half a minute.
pub(super) const LONGEST: Duration = Duration::from_secs(20);
/// A portion that takes longer is followed by a smaller one.
pub(super) const SLOW_PORTION: Duration = Duration::from_secs(1);

/// The [`BulkWorker::patience`] of a node.
pub const BULK_PATIENCE: Duration = Duration::from_secs(5);

/// Works the bulk changes that end sessions, tokens and roles. Cheap to clone.
///
/// `UpkeepService` works the task `ChangeUsers` itself. That task needs the services for organizations and users, which are
/// built from this worker.
#[derive(Debug, Clone)]
pub struct BulkWorker {
    pub base: ServiceBase,
    /// Waits for the newest view.
    pub waiting_reads: WaitingReads,
    /// How long a request works on the bulk changes that it has started. One that needs their end works three times as long.
    pub patience: Duration,
}

deref_to_base!(BulkWorker);

/// The database that has a tenant's bulk changes. The tenant may be deleted.
#[derive(Debug)]
pub(super) struct BulkPlace {
    pub(super) database: Database,
    pub(super) slug: Slug,
}

/// A change that is to be started, with the hash of the fields that decide it.
#[derive(Debug)]
pub(super) struct BulkOrder {
    pub(super) task: BulkTask,
    pub(super) rules: i64,
}

impl From<BulkTask> for BulkOrder {
    fn from(task: BulkTask) -> Self {
        Self { task, rules: 0 }
    }
}

pub(super) fn tasks_of(orders: &[BulkOrder]) -> Vec<BulkTask> {
    orders.iter().map(|order| order.task.clone()).collect()
}

/// Counts the rows of a portion. Logs only a change that goes on after the rows of a full portion.
pub(super) fn report_portion(change: &StoredBulkChange, done_before: i64) {
    let (tenant, rows) = (&change.tenant, change.done);
    let (kind, subject) = (change.task.kind(), change.task.name());
    metrics::counter!("hellojohn_bulk_change_rows_total", "kind" => kind)
        .increment((rows - done_before).unsigned_abs());
    let was_large = done_before >= FULL_PORTION;
    if change.is_running && !was_large && rows >= FULL_PORTION {
        tracing::info!(%tenant, kind, subject, rows, "bulk change started");
    } else if !change.is_running && was_large {
        tracing::info!(%tenant, kind, subject, rows, "bulk change finished");
    }
}

/// The detail of `busy`, which the console shows too.
fn describe_wait(change: &StoredBulkChange) -> String {
    let (task, done) = (&change.task, change.done);
    let (rows, action) = match task {
        BulkTask::EmptyGroup { .. } => ("former members", "updated"),
        BulkTask::RemoveSource { .. } => ("roles", "removed"),
        BulkTask::CheckTenant | BulkTask::CheckClient { .. } | BulkTask::CheckLoginMethod { .. } => {
            ("sessions", "checked")
        }
        _ => ("sessions", "ended"),
    };
    let subject = task.name().unwrap_or("the tenant");
    let of = change.total.map_or_default(|total| format!(" of about {}", total.max(done)));
    let outcome = if matches!(task, BulkTask::RevokeClient { .. }) { "" } else { " Nothing was reopened." };
    format!(
        "The {rows} of {subject} are still being {action}: {done}{of} records are done.{outcome} Try again in a moment."
    )
}

impl BulkWorker {
    /// A view that is as new as the rows that were read before, at any node.
    ///
    /// # Errors
    /// `no_leader`, `busy`.
    pub(super) async fn newest_view(&self) -> Result<Arc<View>> {
        self.waiting_reads.linearize(CATCH_UP).await?;
        Ok(self.plane.view())
    }

    pub(super) async fn newest_entry(&self, slug: &Slug) -> Result<Arc<TenantEntry>> {
        self.waiting_reads.linearize(CATCH_UP).await?;
        self.stores.tenant(slug)
    }

    pub(super) fn place_of(&self, tenant: &Tenant) -> Result<BulkPlace> {
        Ok(BulkPlace { database: self.stores.database(tenant)?, slug: tenant.slug.clone() })
    }

    /// `only_revokes` is that of the tasks.
    pub(super) async fn begin_bulk(&self, place: &BulkPlace, only_revokes: bool) -> Result<UnitOfWork> {
        if !only_revokes {
            let entry = self.stores.tenant(&place.slug)?;
            return Box::pin(self.stores.begin(&entry.tenant)).await;
        }
        let events = has_events(&self.stores.view(), &place.slug).then(event_switch);
        let work = place.database.begin_with_events(&place.slug, None, events).await?;
        Ok(work.with_duties(self.stores.duties.clone()))
    }

    pub(super) async fn start_changes(&self, place: &BulkPlace, orders: &[BulkOrder]) -> Result<()> {
        let only_revokes = orders.iter().all(|order| order.task.only_revokes());
        let mut work = self.begin_bulk(place, only_revokes).await?;
        for order in orders {
            work.bulk_changes().start(&order.task, order.rules, self.plane.now()).await?;
        }
        Ok(work.commit().await?)
    }

    /// Starts a change from its beginning and finishes it. Does nothing without a database.
    ///
    /// # Errors
    /// Those of [`BulkWork::finish_changes`].
    pub(crate) async fn make_bulk_change(&self, tenant: &Tenant, task: BulkTask) -> Result<()> {
        if self.stores.has_no_database(tenant) {
            return Ok(());
        }
        let (place, orders) = (self.place_of(tenant)?, [BulkOrder::from(task)]);
        Box::pin(self.start_changes(&place, &orders)).await?;
        self.finish_changes(tenant, &tasks_of(&orders)).await
    }

    /// For a job that has found rows which a write has left. It starts their change, unless that is running.
    pub(super) async fn catch_up(&self, place: &BulkPlace, task: BulkTask) -> Result<()> {
        let mut work = self.begin_bulk(place, task.only_revokes()).await?;
        if work.bulk_changes().find(&task).await?.is_some_and(|change| change.is_running) {
            return Ok(());
        }
        work.bulk_changes().start(&task, 0, self.plane.now()).await?;
        work.commit().await?;
        self.work_off(place, &[task], Some(Duration::ZERO)).await.map(drop)
    }

    /// How long a request works after its write. An older node would reopen the subject without finishing the change.
    pub(super) fn patience_after_write(&self) -> Option<Duration> {
        (self.plane.view().format() >= BULK_CHANGES_FORMAT).then_some(self.patience)
    }

    /// Works portions until the changes are finished. Returns the one at which the `patience` has ended.
    ///
    /// Only a full portion ends it, so small changes are finished on a slow machine too.
    pub(super) async fn work_off(
        &self,
        place: &BulkPlace,
        tasks: &[BulkTask],
        patience: Option<Duration>,
    ) -> Result<Option<StoredBulkChange>> {
        let began = Instant::now();
        for task in tasks {
            while let Some(change) = Box::pin(self.work_portion(place, task, true)).await? {
                let limit = patience.map(|patience| if change.after.is_nil() { LONGEST } else { patience });
                let is_last = !change.is_running && tasks.last() == Some(task);
                if !is_last && limit.is_some_and(|limit| began.elapsed() >= limit) {
                    return Ok(Some(change));
                }
                if !change.is_running {
                    break;
                }
            }
        }
        Ok(None)
    }

    /// Works one portion in a transaction of its own, and returns the change as it is afterwards.
    ///
    /// `None` if it is not running. Unless the caller `waits`, also if another node is working on it.
    pub(super) async fn work_portion(
        &self,
        place: &BulkPlace,
        task: &BulkTask,
        waits: bool,
    ) -> Result<Option<StoredBulkChange>> {
        // It has no stages, so it would count as finished.
        if matches!(task, BulkTask::ChangeUsers { .. }) {
            return Err(Error::internal(
                "an action on many users was given to the worker of other bulk changes",
            ));
        }
        let mut work = self.begin_bulk(place, task.only_revokes()).await?;
        let Some(before) = work.bulk_changes().lock(task, waits).await? else { return Ok(None) };
        let (began, mut change) = (Instant::now(), before.clone());
        change.is_running = Box::pin(self.work_stages(&mut work, &before.task, &mut change)).await?;
        change.progressed_at = self.plane.now();
        let size = before.portion;
        let size = if began.elapsed() > SLOW_PORTION { size / 2 } else { size + size / 4 + 1 };
        change.portion = size.clamp(1, FULL_PORTION);
        work.bulk_changes().advance(&change).await?;
        Box::pin(work.commit()).await?;
        report_portion(&change, before.done);
        if !change.is_running {
            log_revocation(&change);
        } else if change.total.is_none() && before.after.is_nil() && !change.after.is_nil() {
            // The change can do without it.
            change.total = Box::pin(self.estimate_total(place, &change)).await.unwrap_or_default();
        }
        Ok(Some(change))
    }

    /// Goes on to the next stage while a stage has no rows, which saves transactions. Returns whether work is left.
    async fn work_stages(
        &self,
        work: &mut UnitOfWork,
        task: &BulkTask,
        change: &mut StoredBulkChange,
    ) -> Result<bool> {
        let mut has_worked = false;
        for stage in stages_left(task, change.stage) {
            if has_worked {
                return Ok(true);
            }
            let Some(step) = Box::pin(self.work_stage(work, change, stage)).await? else { return Ok(false) };
            change.done += step.rows;
            change.after = step.next.unwrap_or_default();
            if step.next.is_some() {
                return Ok(true);
            }
            change.stage += 1;
            has_worked = step.rows > 0;
        }
        Ok(false)
    }

    async fn estimate_total(&self, place: &BulkPlace, change: &StoredBulkChange) -> Result<Option<i64>> {
        let mut work = self.begin_bulk(place, change.task.only_revokes()).await?;
        let stages: Vec<BulkStage<'_>> = stages_left(&change.task, change.stage);
        let (mut left, mut after) = (0, change.after);
        for stage in stages {
            left += count_rows(&mut work, stage, after).await?;
            after = Uuid::nil();
        }
        if left == 0 {
            return Ok(None);
        }
        work.bulk_changes().estimate(&change.task, change.done + left).await?;
        work.commit().await?;
        Ok(Some(change.done + left))
    }
}

impl BulkWork for BulkWorker {
    fn work_after_commit<'a>(
        &'a self,
        tenant: &'a Tenant,
        tasks: &'a [BulkTask],
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let (place, patience) = (self.place_of(tenant)?, self.patience_after_write());
            match self.work_off(&place, tasks, patience).await {
                Err(error) if patience.is_some() => {
                    tracing::warn!(?error, "a request has left a bulk change to the job");
                    Ok(())
                }
                worked => worked.map(drop),
            }
        })
    }

    fn finish_changes<'a>(&'a self, tenant: &'a Tenant, tasks: &'a [BulkTask]) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let place = self.place_of(tenant)?;
            let Some(change) = self.work_off(&place, tasks, Some(self.patience * 3)).await? else {
                return Ok(());
            };
            let context = format!("{} of {} is still running", change.task.kind(), place.slug);
            Err(Error::new(Code::Busy).detail(describe_wait(&change)).context(context))
        })
    }
}
