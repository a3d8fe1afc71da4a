//! Records the identities of the user databases, and takes a replacement when an operator says so.

use hellojohn_api::operations::databases::{DatabaseChoice, KnownDatabase};
use hellojohn_cluster::WriteOrigin;
use hellojohn_control::databases::IdentityAtAddress;
use hellojohn_control::format::DATABASES_FORMAT;
use hellojohn_control::{Command, Slug, View};
use hellojohn_store::ownership::DatabaseKind;
use hellojohn_store::{Database, Outage, StoreError};

use super::DatabaseService;
use crate::error::refusals;
use crate::user_store::visits::run_on_each;
use crate::user_store::{failed, missing};
use crate::{Error, Result, WriteContext};

impl DatabaseService {
    /// The global database, and then the tenants' own. It asks none of them.
    pub fn known_databases(&self, view: &View) -> Vec<KnownDatabase> {
        let known = view.database_identities();
        let global =
            self.stores.pools().global().map(|_| KnownDatabase { tenant_id: None, identity: known.global });
        let own = self.stores.entries_with_own_database().into_iter().map(|entry| {
            let (slug, dsn) = (&entry.tenant.slug, self.stores.own_dsn(&entry.tenant).ok().flatten());
            let identity = dsn.and_then(|dsn| known.expected(Some(slug), dsn.address()));
            KnownDatabase { tenant_id: Some(slug.clone()), identity }
        });
        global.into_iter().chain(own).collect()
    }

    /// Takes the database that the DSN leads to now. Also returns the log index.
    ///
    /// # Errors
    /// `tenant_not_found`, `tenant_db_missing`, `tenant_db_error`, `validation_failed`, `upgrade_pending`, and the cluster's refusals.
    pub async fn accept_database(
        &self,
        context: &WriteContext,
        DatabaseChoice { tenant_id: tenant, force }: DatabaseChoice,
    ) -> Result<(KnownDatabase, u64)> {
        context.principal.rights.check_installation()?;
        let (kind, dsn) = match &tenant {
            Some(slug) => (
                DatabaseKind::OfTenant,
                self.stores.own_dsn(&self.stores.tenant(slug)?.tenant)?.ok_or_else(missing)?,
            ),
            None => (DatabaseKind::Global, self.stores.global_database()?.dsn().clone()),
        };
        // The database must not change hands for a command that is then refused.
        let trial = Command::AcceptDatabase { tenant: tenant.clone(), found: None };
        self.plane.view().rehearse(trial, self.plane.now()).map_err(refusals::from_reject)?;
        let database = self.stores.pools().unused(kind, &dsn);
        database.take_ownership(force).await.map_err(|error| match error.reason() {
            Some(Outage::OwnerStillWrites) => Error::invalid_field(
                "force",
                "in_use",
                "another cluster has just written to this database; stop that cluster and try again in a minute, or shut \
                 it out with `hellojohn databases accept --force`",
            ),
            _ => failed(&error),
        })?;
        let found = self.identify(&database).await.map_err(|error| failed(&error))?;
        let written =
            self.writer.write(context, Command::AcceptDatabase { tenant: tenant.clone(), found }).await;
        let index = written.map_err(|error| self.writer.refused(error))?.index;
        Ok((KnownDatabase { tenant_id: tenant, identity: found.map(|found| found.id) }, index))
    }

    /// The leader's job for the global database.
    pub async fn record_global_identity(&self) -> Result<()> {
        match self.stores.pools().global().filter(|_| self.records_databases()) {
            Some(global) => self.record_identity(None, global).await,
            None => Ok(()),
        }
    }

    /// The leader's job for the tenants' own databases.
    pub async fn record_own_identities(&self) -> Result<()> {
        if !self.records_databases() {
            return Ok(());
        }
        let mut unknown = self.known_databases(&self.plane.view());
        unknown.retain(|database| database.identity.is_none());
        run_on_each(unknown, |KnownDatabase { tenant_id, .. }| async move {
            match tenant_id.as_ref().map(|slug| self.stores.own_database(slug)).transpose()?.flatten() {
                Some(database) => self.record_identity(tenant_id, &database).await,
                None => Ok(()),
            }
        })
        .await
    }

    /// The leader's job that adds restores of databases to the list of changes.
    pub async fn record_restores(&self) -> Result<()> {
        let Some(global) = self.stores.pools().global().filter(|_| self.records_databases()) else {
            return Ok(());
        };
        for (tenant, made_at) in global.pending_restores().await? {
            let command = Command::RecordRestore { tenant: tenant.clone(), made_at };
            self.writer
                .propose(&WriteOrigin::system("restore"), command)
                .await
                .map_err(|error| self.writer.refused(error))?;
            global.forget_restore(tenant.as_ref(), made_at).await?;
        }
        Ok(())
    }

    pub(super) async fn record_identity(&self, tenant: Option<Slug>, database: &Database) -> Result<()> {
        if database.expected_identity().is_none()
            && let Some(found) = self.identify(database).await?
        {
            let command = Command::RecordDatabase { tenant, found };
            self.writer
                .propose(&WriteOrigin::system("identity"), command)
                .await
                .map_err(|error| self.writer.refused(error))?;
        }
        Ok(())
    }

    /// `None` before the database's migration.
    async fn identify(
        &self,
        database: &Database,
    ) -> std::result::Result<Option<IdentityAtAddress>, StoreError> {
        match database.claim_identity(self.sealing.new_id()).await {
            Err(error) if error.reason() == Some(Outage::NotMigrated) => Ok(None),
            id => Ok(Some(IdentityAtAddress { id: id?, address: database.dsn().address() })),
        }
    }

    fn records_databases(&self) -> bool {
        self.plane.view().format() >= DATABASES_FORMAT
    }
}
