//! Finds the databases of a cluster, and keeps the record of backups in the global one.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use hellojohn_cluster::Sealing;
use hellojohn_cluster::offline::Archive;
use hellojohn_config::Config;
use hellojohn_control::{Sealed, Slug};
use hellojohn_store::pg::backups::BackupRecord;
use hellojohn_store::{Dsn, DumpSchema};

use super::archive::BackupManifest;
use super::failed;
use crate::boot::assemble::sealers;
use crate::cli::context::CommandContext;
use crate::cli::document;
use crate::cli::error::{CommandError, ExitKind};
use crate::cli::migrate::global_pool;

/// How long the end of the connections may take.
const CLOSE: Duration = Duration::from_secs(5);

#[derive(Debug, Args)]
pub(super) struct TenantDsnFiles {
    /// Reach a tenant's own database with the DSN in this file, instead of its settings.userStore.dsn; repeatable
    #[arg(long = "tenant-dsn-file", value_name = "SLUG=FILE", value_parser = slug_and_file)]
    files: Vec<(Slug, PathBuf)>,
}

fn slug_and_file(text: &str) -> Result<(Slug, PathBuf), String> {
    let (slug, file) = text.split_once('=').ok_or("write SLUG=FILE, for example acme=/run/acme.dsn")?;
    Ok((Slug::parse(slug).map_err(|error| error.to_string())?, file.into()))
}

/// The DSNs of the tenants that have their own database.
pub(super) struct TenantDsns {
    sealing: Sealing,
    saved: BTreeMap<Slug, Sealed>,
    given: BTreeMap<Slug, Dsn>,
}

impl TenantDsns {
    pub(super) fn read(
        snapshot: &Archive,
        files: &TenantDsnFiles,
        config: &Config,
        context: &CommandContext<'_>,
    ) -> Result<Self, CommandError> {
        let saved = snapshot.image().tenants.iter().filter_map(|entry| {
            Some((entry.tenant.slug.clone(), entry.tenant.settings.user_store.as_ref()?.dsn.clone()?))
        });
        let (saved, mut given) = (saved.collect::<BTreeMap<Slug, Sealed>>(), BTreeMap::new());
        for (slug, file) in &files.files {
            let refused = |why: &str| CommandError::usage(format!("--tenant-dsn-file {slug}: {why}"));
            if !saved.contains_key(slug) {
                return Err(refused("no tenant of this name has its own database"));
            }
            let dsn = Dsn::parse(&document::text(&context.directory.join(file))?);
            given.insert(slug.clone(), dsn.map_err(|error| refused(&error.to_string()))?);
        }
        let (signing, secretbox) = sealers(config).map_err(failed)?;
        Ok(Self { sealing: Sealing::new(signing, secretbox, Arc::clone(&context.rng)), saved, given })
    }

    pub(super) fn tenants(&self) -> impl Iterator<Item = &Slug> {
        self.saved.keys()
    }

    pub(super) async fn connect(&self, slug: &Slug) -> Result<DumpSchema, CommandError> {
        let dsn = match self.given.get(slug) {
            Some(given) => given.clone(),
            None => {
                let sealed = self.saved.get(slug).ok_or_else(|| failed(format!("{slug} has no database")))?;
                let text = self.sealing.open_dsn(slug, sealed).map_err(failed)?;
                Dsn::parse(&String::from_utf8_lossy(text.expose())).map_err(failed)?
            }
        };
        connect(dsn, &format!("the database of {slug}"), &format!("--tenant-dsn-file {slug}=FILE")).await
    }

    /// Makes the DSNs of the command line those of the tenants.
    pub(super) fn write_into(&self, snapshot: &mut Archive) -> Result<(), CommandError> {
        for (slug, dsn) in &self.given {
            snapshot.move_user_store(slug, self.sealing.seal_dsn(slug, dsn.expose()).map_err(failed)?);
        }
        Ok(())
    }
}

/// `None` without a global database.
pub(super) async fn connect_global(config: &Config) -> Result<Option<DumpSchema>, CommandError> {
    let Some(url) = config.backup.dsn.as_ref().or(config.storage.dsn.as_ref()) else { return Ok(None) };
    let dsn = Dsn::parse(url.expose())
        .map_err(|error| CommandError::usage(format!("the global database: {error}")))?;
    connect(dsn, "the global database", "BACKUP_DSN").await.map(Some)
}

/// `option` is what gives this database another DSN.
async fn connect(dsn: Dsn, label: &str, option: &str) -> Result<DumpSchema, CommandError> {
    let schema = DumpSchema::find(dsn).await.map_err(|error| {
        CommandError::new(ExitKind::Unavailable, format!("{label} cannot be used: {}", error.with_detail()))
            .remedy(format!(
                "check that PostgreSQL runs and has this database, or give its DSN with {option}"
            ))
    })?;
    // pg_dump empties the search_path of its session, which the pooler would then lend to the nodes.
    if schema.is_behind_pooler() {
        return Err(CommandError::usage(format!("{label} is behind a pooler in transaction mode"))
            .remedy(format!("give a direct DSN with {option}")));
    }
    Ok(schema)
}

/// A failure is only a warning, because the archive is good. The table is missing before an upgrade's migration.
pub(super) async fn record_backup(
    manifest: &BackupManifest,
    place: &str,
    deleted: &[String],
    config: &Config,
    context: &mut CommandContext<'_>,
) {
    let Ok(pools) = global_pool(config) else { return };
    let record = BackupRecord {
        made_at: manifest.made_at,
        place: place.to_owned(),
        key_ids: manifest.key_ids.clone(),
        is_complete: manifest.missing.is_empty(),
    };
    if let Some(global) = pools.global()
        && let Err(error) = Box::pin(global.record_backup(&record, deleted)).await
    {
        let why = error.with_detail();
        context.terminal.note(&format!("warning: the global database has no record of this backup: {why}"));
    }
    Box::pin(pools.close(CLOSE)).await;
}
