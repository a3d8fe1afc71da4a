//! The leader's job that moves tenants. A new leader opens the tenant, and copies it again.
//!
//! One command of the control plane switches the tenant to its copy. The source refuses the tenant's writes from before
//! that command, and opens again only after another command has made it impossible.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use hellojohn_cluster::WriteOrigin;
use hellojohn_control::databases::{MovePhase, MoveStep, TenantMove};
use hellojohn_control::{Command, Outcome, Slug};
use hellojohn_domain::audit::truncate_visible;
use hellojohn_domain::runtime::rng::{OsRng, retry_pause};
use hellojohn_store::maintenance::{TenantCopy, TenantFence};
use hellojohn_store::{Database, MigrationError, StoreError, TenantGeneration};
use tokio::time::{sleep, timeout};

use super::DatabaseService;
use super::moves::other_database;
use crate::{Code, Result};

/// Tries of the copy by one leader.
const TRIES: u32 = 3;
/// The tenant is closed after a round with so few writes, or after so many rounds.
const FEW_WRITES: u64 = 500;
const ROUNDS: usize = 20;
/// Limit for the last round, for which the tenant's requests wait.
const CLOSED: Duration = Duration::from_secs(20);
/// How long the other nodes get to hear of the switch, before the waiting requests run again.
const SPREAD: Duration = Duration::from_secs(2);

const REPORT_EVERY: Duration = Duration::from_secs(2);

#[derive(Debug, thiserror::Error)]
enum CopyFailure {
    #[error("{}", .0.with_detail())]
    Store(#[from] StoreError),
    #[error("{0}")]
    Migration(#[from] MigrationError),
    #[error("the last step took longer than {CLOSED:?}")]
    TooSlow,
}

struct MoveRun<'a> {
    service: &'a DatabaseService,
    slug: &'a Slug,
    generation: TenantGeneration,
    known: TenantMove,
    /// The database that the tenant uses.
    home: Database,
    other: Result<Database>,
    rows: AtomicU64,
    total_rows: AtomicU64,
}

impl DatabaseService {
    /// Does nothing on a follower.
    ///
    /// # Errors
    /// The first error, after all moves were tried. The next run goes on.
    pub async fn run_moves(&self) -> Result<()> {
        let (view, mut outcome) = (self.plane.view(), Ok(()));
        let mut moves: Vec<_> = view.moves().iter().filter(|(_, known)| known.is_running()).collect();
        // A tenant that is to be opened must not wait for the copy of another.
        moves.sort_by_key(|(_, known)| known.phase == MovePhase::Copying);
        for (slug, _) in moves {
            outcome = outcome.and(Box::pin(self.run_move(slug)).await);
        }
        outcome
    }

    async fn run_move(&self, slug: &Slug) -> Result<()> {
        let mut tried = 0;
        while let Some(view) = self.plane.leading_view(SPREAD).await
            && let (Some(known), Some(entry)) = (view.moves().get(slug), view.tenant(slug))
        {
            let (home, other) = (
                self.stores.database(&entry.tenant)?,
                other_database(&self.stores, slug, known.other.as_ref()),
            );
            let run = MoveRun {
                service: self,
                slug,
                generation: self.stores.generation(&entry.tenant),
                known: known.clone(),
                home,
                other,
                rows: 0.into(),
                total_rows: known.total_rows.into(),
            };
            let is_own = entry.tenant.settings.user_store.is_some();
            tried += 1;
            match known.phase {
                MovePhase::Copying => Box::pin(run.try_copy(tried, is_own)).await?,
                MovePhase::Switched => {
                    self.plane.node().wait_applied_everywhere(view.applied_index(), SPREAD).await;
                    return Box::pin(run.finish(entry.tenant.revision, is_own)).await;
                }
                MovePhase::Undoing => return Box::pin(run.undo()).await,
                MovePhase::Failed => break,
            }
        }
        Ok(())
    }
}

impl MoveRun<'_> {
    async fn try_copy(mut self, tried: u32, leaves_own: bool) -> Result<()> {
        if let Outcome::Moving { attempt } =
            self.step(MoveStep::Retry { attempt: self.known.attempt }).await?
        {
            self.known.attempt = attempt;
        }
        let target = match &self.other {
            Ok(target) => target,
            Err(error) => return self.give_up(error.public_text()).await,
        };
        let copied = tokio::select! {
            copied = Box::pin(self.copy(target, leaves_own)) => copied,
            () = self.report_until_replaced() => return Ok(()),
        };
        let failure = match copied {
            Ok(()) => return self.step(MoveStep::Switch { attempt: self.known.attempt }).await.map(drop),
            Err(failure) => failure,
        };
        tracing::warn!(tenant = %self.slug, %failure, tried, "the copy of a tenant has failed");
        if tried >= TRIES || matches!(failure, CopyFailure::Store(StoreError::Internal(_))) {
            return self.give_up(&failure.to_string()).await;
        }
        // This attempt never proposes its switch. If the tenant cannot be opened now, the next attempt does it.
        if let Ok(mut source) = self.fence(&self.home).await {
            drop(source.open().await);
        }
        sleep(retry_pause(&OsRng, tried)).await;
        Ok(())
    }

    async fn copy(&self, target: &Database, leaves_own: bool) -> std::result::Result<(), CopyFailure> {
        let mut source = self.fence(&self.home).await?;
        source.claim().await?;
        // This row shows later that the target still has the tenant.
        self.home.note_generation(self.slug, &self.generation).await?;
        target.migrate().await?;
        self.fence(target).await?.discard_copy().await?;
        let (from, to) = (self.home.maintenance().await?, target.maintenance().await?);
        let mut copy = TenantCopy::begin(self.slug, from, to, &self.rows).await?;
        copy.claim_empty_target(self.known.attempt).await?;
        source.track_writes().await?;
        self.total_rows.store(copy.count_rows().await?, Ordering::Relaxed);
        copy.copy_rows().await?;
        copy.compare().await?;
        for _ in 0..ROUNDS {
            if copy.catch_up().await? < FEW_WRITES {
                break;
            }
        }
        let last_round = async {
            // The first connection may have been idle for hours.
            self.fence(&self.home).await?.close().await?;
            copy.catch_up().await?;
            if leaves_own {
                let admins = &self.service.admin_tenants;
                copy.copy_pending_audit(&[admins, std::slice::from_ref(self.slug)].concat()).await?;
            }
            copy.commit().await
        };
        Ok(timeout(CLOSED, last_round).await.map_err(|_| CopyFailure::TooSlow)??)
    }

    /// Ends when the move was cancelled, or another leader has taken it.
    async fn report_until_replaced(&self) {
        loop {
            sleep(REPORT_EVERY).await;
            let [rows, total_rows] =
                [&self.rows, &self.total_rows].map(|counter| counter.load(Ordering::Relaxed));
            let reported =
                self.step(MoveStep::Progress { attempt: self.known.attempt, rows, total_rows }).await;
            if reported.is_err_and(|error| error.code() == Code::PreconditionFailed)
                || self.service.plane.node().check_writable().is_err()
            {
                return;
            }
        }
    }

    async fn finish(self, revision: u64, is_own: bool) -> Result<()> {
        // Comes first, because a later move deletes a copy that still has its mark.
        self.fence(&self.home).await?.open().await?;
        self.service.record_identity(is_own.then(|| self.slug.clone()), &self.home).await?;
        let mut source = match self.other {
            Ok(ref source) => self.fence(source).await?,
            Err(error) => return Err(error),
        };
        tokio::select! {
            left = source.leave(revision, &self.rows) => left?,
            () = self.report_until_replaced() => return Ok(()),
        }
        source.stop_tracking().await?;
        self.end("moved").await
    }

    async fn undo(self) -> Result<()> {
        let mut source = self.fence(&self.home).await?;
        source.open().await?;
        source.stop_tracking().await?;
        // The target may be why the move has failed.
        if let Ok(target) = &self.other
            && let Err(error) = async { self.fence(target).await?.discard_copy().await }.await
        {
            tracing::warn!(tenant = %self.slug, error = error.with_detail(), "the target of a move may keep a copy");
        }
        self.end("failed").await
    }

    async fn end(&self, outcome: &'static str) -> Result<()> {
        self.step(MoveStep::End { attempt: self.known.attempt }).await?;
        metrics::counter!("hellojohn_tenant_moves_total", "outcome" => outcome).increment(1);
        Ok(())
    }

    async fn give_up(&self, reason: &str) -> Result<()> {
        self.step(MoveStep::Cancel { reason: truncate_visible(reason, 300) }).await.map(drop)
    }

    async fn fence(&self, database: &Database) -> std::result::Result<TenantFence<'_>, StoreError> {
        Ok(TenantFence::new(database.maintenance().await?, self.slug, self.known.attempt))
    }

    async fn step(&self, step: MoveStep) -> Result<Outcome> {
        let command = Command::MoveTenant { slug: self.slug.clone(), step };
        let written = self.service.writer.propose(&WriteOrigin::system("move"), command).await;
        Ok(written.map_err(|error| self.service.writer.refused(error))?.outcome)
    }
}
