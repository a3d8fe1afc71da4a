//! Begins, shows and cancels the move of a tenant to another database. The leader's job does the work.

use hellojohn_api::operations::databases::MoveStatus;
use hellojohn_api::operations::tenants::TenantInput;
use hellojohn_control::databases::{MovePhase, MoveStep, TenantMove};
use hellojohn_control::documents::{Patch, SettingsPatch, UserStorePatch};
use hellojohn_control::{Command, Sealed, Slug};
use hellojohn_crypto::secret::SecretString;
use hellojohn_store::ownership::DatabaseKind;
use hellojohn_store::{Database, Outage};

use super::DatabaseService;
use crate::error::refusals;
use crate::user_store::{UserStores, failed};
use crate::{Code, Error, Result, WriteContext};

impl DatabaseService {
    /// # Errors
    /// `tenant_not_found`.
    pub fn move_status(&self, slug: &Slug) -> Result<MoveStatus> {
        self.stores.tenant(slug)?;
        Ok(match self.plane.view().moves().get(slug).cloned() {
            Some(TenantMove { phase, reason, rows, total_rows, .. }) => {
                MoveStatus { phase: Some(phase), reason, rows, total_rows }
            }
            None => MoveStatus::default(),
        })
    }

    /// Asks for the move to the database of `dsn`, or else to the global one. Does nothing if the tenant is there or on
    /// its way there. Returns the log index.
    ///
    /// # Errors
    /// `tenant_not_found`, `validation_failed`, `tenant_db_error`, `upgrade_pending`, and the cluster's refusals.
    pub async fn begin_move(
        &self,
        context: &WriteContext,
        slug: &Slug,
        dsn: Option<SecretString>,
    ) -> Result<u64> {
        context.principal.rights.check_installation()?;
        let view = self.plane.view();
        let entry = view.tenant(slug).ok_or(Code::TenantNotFound)?;
        let user_store = dsn.map_or(Patch::Clear, |dsn| Patch::Set(UserStorePatch { dsn: Patch::Set(dsn) }));
        let settings = Patch::Set(SettingsPatch { user_store, ..SettingsPatch::default() });
        let after = self.control_plane.merged_tenant(
            &view,
            slug,
            TenantInput { settings, ..TenantInput::default() },
        )?;
        let destination = match view.moves().get(slug).filter(|known| known.phase == MovePhase::Copying) {
            Some(known) => known.other.as_ref().map(|dsn| self.stores.open_dsn(slug, dsn)).transpose()?,
            None => self.stores.own_dsn(&entry.tenant)?,
        };
        if destination == self.stores.own_dsn(&after)? {
            return Ok(view.applied_index());
        }
        let target = after.settings.user_store.and_then(|store| store.dsn);
        let database = other_database(&self.stores, slug, target.as_ref())?;
        let command = Command::MoveTenant { slug: slug.clone(), step: MoveStep::Begin { target } };
        view.rehearse(command.clone(), self.plane.now()).map_err(refusals::from_reject)?;
        // The reseal visits one database after the other, and could miss the rows.
        if !self.sealing.secondary_ids().is_empty() && !self.sealing.is_resealed(&view) {
            return Err(
                Error::new(Code::MasterKeysNotReady).detail("finish the change of the master keys first")
            );
        }
        // The move would open a tenant that a restore has closed.
        let is_open = self.stores.database(&entry.tenant)?.check_open(slug, entry.tenant.revision).await;
        is_open.map_err(|error| match error.reason() {
            Some(Outage::TenantClosed) => Error::precondition_failed(None).detail(
                "the tenant is closed in its database; let `hellojohn restore --tenant` finish first",
            ),
            _ => failed(&error),
        })?;
        let mut connection = database.maintenance().await.map_err(|error| failed(&error))?;
        if connection.has_users(slug).await.map_err(|error| failed(&error))? {
            let why = "this database has users of the tenant, and a move overwrites none; choose another database, \
                or set settings.userStore.dsn to use those users";
            return Err(Error::invalid_field("dsn", "has_users", why));
        }
        Ok(self.writer.write(context, command).await.map_err(|error| self.writer.refused(error))?.index)
    }

    /// Gives the move up, and opens the tenant. With `force` it skips a clean-up that a dead database holds up.
    /// Without a move it needs `force`, because a restore may have closed the tenant.
    ///
    /// # Errors
    /// `tenant_not_found`, `precondition_failed` after the switch, and the cluster's refusals.
    pub async fn cancel_move(&self, context: &WriteContext, slug: &Slug, force: bool) -> Result<u64> {
        context.principal.rights.check_installation()?;
        let step = match self.plane.view().moves().get(slug).map(|known| (known.phase, known.attempt)) {
            Some((MovePhase::Switched | MovePhase::Undoing, attempt)) if force => MoveStep::End { attempt },
            Some((MovePhase::Switched, _)) => {
                let detail =
                    "the tenant uses its new database already; move it back when this move has ended";
                return Err(Error::precondition_failed(None).detail(detail));
            }
            None | Some((MovePhase::Failed, _)) if !force => {
                return self.stores.tenant(slug).map(|_| self.plane.view().applied_index());
            }
            _ => MoveStep::Cancel { reason: "it was cancelled".to_owned() },
        };
        let written = self.writer.write(context, Command::MoveTenant { slug: slug.clone(), step }).await;
        Ok(written.map_err(|error| self.writer.refused(error))?.index)
    }
}

/// The database of a move that the tenant does not use.
pub(super) fn other_database(stores: &UserStores, slug: &Slug, dsn: Option<&Sealed>) -> Result<Database> {
    match dsn {
        Some(dsn) => Ok(stores.pools().unused(DatabaseKind::OfTenant, &stores.open_dsn(slug, dsn)?)),
        None => stores.global_database(),
    }
}
