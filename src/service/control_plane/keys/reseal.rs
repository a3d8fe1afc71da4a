//! Encrypts all stored secrets with the primary master keys: the control plane first, then each database.
//!
//! A request works for about a second and returns a cursor. The leader keeps nothing between requests. A value names its
//! master key, so a reseal that begins again skips what is done. One pass is enough, because every request checks that all
//! nodes encrypt with the same keys.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hellojohn_api::operations::keys::{OlderBackup, ResealRequest, ResealStep};
use hellojohn_control::{Command, ResealedValue, Slug};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_store::Database;
use hellojohn_store::pg::databases::sealed_columns::{SealedColumn, SealedContent};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};
use uuid::Uuid;

use super::KeyService;
use crate::control_plane::origin;
use crate::error::refusals;
use crate::{Code, Error, Result, WriteContext};

/// After this time a request begins no further batch.
const STEP: Duration = Duration::from_secs(1);
/// Most values in one command, so that it fits into an entry.
const VALUES_AT_ONCE: usize = 16;
/// Most tenants that one batch looks at.
const TENANTS_AT_ONCE: usize = 64;
/// Pause after a write to a database, so that logins keep their share of it.
const PAUSE: Duration = Duration::from_millis(20);
/// How long to wait until nodes have applied the log.
const APPLIED_WITHIN: Duration = Duration::from_secs(3);

/// The next batch.
#[derive(Debug, Serialize, Deserialize)]
enum ResealPosition {
    GlobalKeys,
    Tenants {
        after: Option<Slug>,
    },
    /// Rows of a tenant's own database, or of the global one. `column` is an index of [`SealedColumn::ALL`].
    Rows {
        owner: Option<Slug>,
        column: usize,
        after: (String, Uuid),
    },
    Finish,
}

impl ResealPosition {
    fn first_rows(owner: Option<Slug>, column: usize) -> Self {
        Self::Rows { owner, column, after: (String::new(), Uuid::nil()) }
    }

    /// The cursor names the keys, because it says nothing about a reseal to other keys.
    fn to_cursor(&self, key_ids: &[String; 2]) -> Result<String> {
        Ok(URL_SAFE_NO_PAD.encode(serde_json::to_vec(&(key_ids, self)).map_err(Error::internal)?))
    }

    fn from_cursor(cursor: &str, key_ids: &[String; 2]) -> Option<Self> {
        let (named, position): ([String; 2], Self) =
            serde_json::from_slice(&URL_SAFE_NO_PAD.decode(cursor).ok()?).ok()?;
        (named == *key_ids).then_some(position)
    }
}

impl KeyService {
    /// Does one step of a reseal.
    ///
    /// # Errors
    /// `master_keys_not_ready`, `upgrade_pending`, `validation_failed` for the cursor, the errors of databases, and the
    /// cluster's refusals.
    pub async fn reseal(&self, context: &WriteContext, request: &ResealRequest) -> Result<ResealStep> {
        context.principal.rights.check_installation()?;
        if self.sealing.secondary_ids().is_empty() {
            return Err(Error::new(Code::MasterKeysNotReady).detail(
                "the leader has no secondary master key; give every node the old key as SECONDARY_SIGNING_MASTER_KEY or \
                 SECONDARY_SECRETBOX_MASTER_KEY, as in docs/operate/master-keys.md",
            ));
        }
        if let Some((slug, _)) = self.plane.view().moves().iter().find(|(_, known)| known.is_running()) {
            let detail = format!("{slug} is moving to another database; wait for the move, or cancel it");
            return Err(Error::new(Code::MasterKeysNotReady).detail(detail));
        }
        let key_ids = self.sealing.primary_ids();
        let mut position = match &request.cursor {
            None => ResealPosition::GlobalKeys,
            Some(cursor) => ResealPosition::from_cursor(cursor, &key_ids).ok_or_else(|| {
                Error::invalid_field(
                    "cursor",
                    "invalid_cursor",
                    "is not of this reseal; begin again without it",
                )
            })?,
        };
        self.plane
            .view()
            .may_write(&Command::Reseal { values: Vec::new() })
            .map_err(refusals::from_reject)?;
        let members = self.plane.node().check_master_keys_of_members().await;
        members.map_err(|why| Error::new(Code::MasterKeysNotReady).detail(why))?;
        // A new leader may not have applied all secrets yet.
        self.waiting_reads.linearize(APPLIED_WITHIN).await?;

        let mut run = ResealRun { keys: self, context, request, step: ResealStep::default() };
        let deadline = Instant::now() + STEP;
        while let Some(next) = Box::pin(run.advance(position)).await? {
            if Instant::now() >= deadline {
                run.step.next_cursor = Some(next.to_cursor(&key_ids)?);
                break;
            }
            position = next;
            tokio::task::yield_now().await;
        }
        Ok(run.step)
    }
}

/// A step that is being done.
struct ResealRun<'a> {
    keys: &'a KeyService,
    context: &'a WriteContext,
    request: &'a ResealRequest,
    step: ResealStep,
}

impl ResealRun<'_> {
    /// Does one batch, and returns the next one.
    async fn advance(&mut self, position: ResealPosition) -> Result<Option<ResealPosition>> {
        let keys = self.keys;
        let view = keys.plane.view();
        Ok(Some(match position {
            ResealPosition::GlobalKeys => {
                self.write_documents(keys.sealing.reseal_documents(&view, None)).await?;
                ResealPosition::Tenants { after: None }
            }
            ResealPosition::Tenants { after } => {
                let (mut results, mut last) = (Vec::new(), None);
                for entry in view.tenants_after(after.as_ref()).take(TENANTS_AT_ONCE) {
                    results.extend(keys.sealing.reseal_documents(&view, Some(entry.as_ref())));
                    last = Some(entry.tenant.slug.clone());
                }
                self.write_documents(results).await?;
                if last.is_some() {
                    ResealPosition::Tenants { after: last }
                } else {
                    ResealPosition::first_rows(None, 0)
                }
            }
            ResealPosition::Rows { owner, column, after } => {
                let next = self.advance_in_database(owner.clone(), column, after).await;
                next.map_err(|error| match owner {
                    Some(slug) => {
                        let detail = format!("in the database of the tenant {slug}: {}", error.public_text());
                        error.detail(detail)
                    }
                    None => error,
                })?
            }
            ResealPosition::Finish => {
                self.finish().await?;
                return Ok(None);
            }
        }))
    }

    async fn write_documents(
        &mut self,
        results: Vec<std::result::Result<ResealedValue, String>>,
    ) -> Result<()> {
        let mut values = Vec::new();
        for result in results {
            match result {
                Ok(value) => values.push(value),
                Err(what) => {
                    self.check_may_skip(&what)?;
                    self.step.unreadable += 1;
                }
            }
        }
        for batch in values.chunks(VALUES_AT_ONCE) {
            self.propose(Command::Reseal { values: batch.to_vec() }).await?;
            self.step.resealed += batch.len();
        }
        Ok(())
    }

    async fn advance_in_database(
        &mut self,
        owner: Option<Slug>,
        column: usize,
        after: (String, Uuid),
    ) -> Result<ResealPosition> {
        let database = match &owner {
            Some(slug) => self.keys.stores.own_database(slug)?,
            None => self.keys.stores.pools().global().cloned(),
        };
        let Some((database, sealed)) = database.zip(SealedColumn::ALL.get(column).copied()) else {
            let view = self.keys.plane.view();
            let next =
                view.tenants_after(owner.as_ref()).find(|entry| entry.tenant.settings.user_store.is_some());
            return Ok(next.map_or(ResealPosition::Finish, |entry| {
                ResealPosition::first_rows(Some(entry.tenant.slug.clone()), 0)
            }));
        };
        Ok(match self.write_rows(&database, sealed, after).await? {
            Some(after) => ResealPosition::Rows { owner, column, after },
            None => ResealPosition::first_rows(owner, column + 1),
        })
    }

    /// Reseals the next rows. Returns the last row that is done, or `None` at the end of the table.
    async fn write_rows(
        &mut self,
        database: &Database,
        column: SealedColumn,
        after: (String, Uuid),
    ) -> Result<Option<(String, Uuid)>> {
        let rows = database.sealed_rows(column, after.clone()).await?;
        let last = rows.last().map(|row| (row.tenant.clone(), row.id));
        let sealing = &self.keys.sealing;
        let [_, primary] = sealing.primary_ids();
        let (mut resealed, mut unreadable) = (Vec::new(), 0_usize);
        for row in rows.into_iter().filter(|row| row.key_id().is_some_and(|id| id != primary)) {
            let new = Slug::parse(&row.tenant).ok().and_then(|slug| match column.content {
                SealedContent::Totp => sealing.reseal_totp(&slug, UserId(row.id), &row.sealed),
                SealedContent::Message => sealing.reseal_mail(&slug, row.id, &row.sealed),
            });
            if let Some(new) = new {
                resealed.push((row, new));
            } else {
                self.check_may_skip(&format!("{} of {} in the tenant {}", column.name, row.id, row.tenant))?;
                unreadable += 1;
            }
        }
        let wanted = resealed.len();
        if wanted > 0 {
            let replaced = database.replace_sealed(column, resealed).await?;
            self.step.resealed += replaced;
            sleep(PAUSE).await;
            // A request has locked or changed a row, so these rows are read again.
            if replaced < wanted {
                return Ok(Some(after));
            }
        }
        self.step.unreadable += unreadable;
        Ok(last)
    }

    async fn finish(&mut self) -> Result<()> {
        let (plane, sealing) = (&self.keys.plane, &self.keys.sealing);
        if let Some(global) = self.keys.stores.pools().global() {
            let former = sealing.secondary_ids();
            let backups = global.backups().await?.into_iter();
            self.step.backups = backups
                .filter(|backup| backup.key_ids.iter().any(|id| former.contains(id)))
                .map(|backup| OlderBackup { made_at: backup.made_at, place: backup.place })
                .collect();
        }
        let reseal = sealing.finished_reseal(&plane.view()).map_err(refusals::from_seal_failure)?;
        let index = self.propose(Command::FinishReseal { reseal }).await?;
        plane.node().wait_applied_everywhere(index, APPLIED_WITHIN).await;
        Ok(())
    }

    fn check_may_skip(&self, what: &str) -> Result<()> {
        if self.request.skip_unreadable {
            return Ok(());
        }
        Err(Error::new(Code::MasterKeysNotReady).detail(format!(
            "{what} opens with no master key of the leader; check its secondary keys, replace the value, or leave it with \
             `keys reseal --skip-unreadable`"
        )))
    }

    /// Returns the log index. The commands need no idempotency key, because they can be repeated.
    async fn propose(&self, command: Command) -> Result<u64> {
        let written = self.keys.writer.propose(&origin(self.context), command).await;
        Ok(written.map_err(|error| self.keys.writer.refused(error))?.index)
    }
}
