//! `hellojohn backup`.

use std::io::IsTerminal as _;
use std::path::Path;
use std::sync::Arc;

use clap::{Args, Subcommand};
use hellojohn_cluster::offline::Archive;
use hellojohn_config::Config;
use hellojohn_config::backup::BackupLocation;
use hellojohn_domain::rng::{self, Rng};
use hellojohn_service::console::ConsoleTickets;
use hellojohn_store::DumpSchema;
use serde_json::json;

use super::archive::{BackupManifest, BackupWriter, DumpedDatabase, joined, verify_archive};
use super::databases::{TenantDsnFiles, TenantDsns, connect_global, record_backup};
use super::folder::{BackupFolder, BackupOutput, archive_name, is_stream};
use super::programs::PostgresPrograms;
use super::verify::{VerifyBackup, describe};
use super::{failed, held_key_ids, in_time};
use crate::cli::cluster::key_check::check_master_keys;
use crate::cli::cluster::snapshot::download;
use crate::cli::connection::NodeAddress;
use crate::cli::context::CommandContext;
use crate::cli::error::{CommandError, ExitKind};
use crate::cli::terminal::pairs;

/// Tries of the snapshot, so that a backup outlasts an election or a node's restart.
const TRIES: u32 = 5;

/// Write one encrypted archive of the control plane and all databases
///
/// Run the command with the settings of a node. It mints its own short-lived token from SECRETBOX_MASTER_KEY,
/// downloads the control plane from the node at --url, and runs pg_dump for each database.
///
/// The command reads the finished archive again to verify it. In a directory or under an S3 prefix, it then deletes
/// all but the newest BACKUP_KEEP archives.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn backup                        # into BACKUP_LOCATION
  hellojohn backup --to before-upgrade.backup
  hellojohn backup --to s3://backups/hellojohn
  hellojohn backup --to - | ssh vault 'cat >today.backup'")]
pub struct CreateBackup {
    #[command(subcommand)]
    command: Option<BackupCommand>,
    /// A new file, a directory, s3://bucket/prefix, or - for standard output [default: BACKUP_LOCATION]
    #[arg(long, value_name = "PLACE", value_parser = BackupLocation::parse)]
    to: Option<BackupLocation>,
    /// Save the control plane even if the node has no quorum and may lack recent writes
    #[arg(long)]
    without_quorum: bool,
    #[command(flatten)]
    dsn_files: TenantDsnFiles,
    #[command(flatten)]
    address: NodeAddress,
}

#[derive(Debug, Subcommand)]
enum BackupCommand {
    Verify(VerifyBackup),
}

/// What goes into an archive.
struct BackupContent {
    manifest: BackupManifest,
    snapshot: Archive,
    snapshot_bytes: Vec<u8>,
    /// One for each database of the manifest.
    schemas: Vec<DumpSchema>,
    programs: PostgresPrograms,
    rng: Arc<dyn Rng>,
}

impl CreateBackup {
    pub async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let config = Box::new(context.config()?.config);
        match &self.command {
            Some(BackupCommand::Verify(verify)) => verify.run(&config, context).await,
            None => in_time(&config, Box::pin(self.back_up(&config, context))).await,
        }
    }

    async fn back_up(
        &self,
        config: &Config,
        context: &mut CommandContext<'_>,
    ) -> Result<ExitKind, CommandError> {
        let to_stream = is_stream(self.to.as_ref());
        if to_stream && std::io::stdout().is_terminal() {
            return Err(
                CommandError::usage("standard output is a terminal").remedy("redirect it, or name a file")
            );
        }
        let content = Box::pin(self.gather(config, context)).await?;
        if to_stream {
            Box::pin(content.write(&mut BackupOutput::Stream(context.terminal.stream()), config)).await?;
            record_backup(&content.manifest, "standard output", &[], config, context).await;
        } else {
            Box::pin(self.store(&content, config, context)).await?;
        }
        if content.manifest.missing.is_empty() {
            return Ok(ExitKind::Ok);
        }
        Err(CommandError::failed(format!(
            "the archive lacks the users of {}",
            joined(&content.manifest.missing)
        ))
        .remedy("correct the errors above; no backup counts as good and none is deleted until then"))
    }

    async fn store(
        &self,
        content: &BackupContent,
        config: &Config,
        context: &mut CommandContext<'_>,
    ) -> Result<(), CommandError> {
        let manifest = &content.manifest;
        let (folder, name) = BackupFolder::locate(self.to.as_ref(), &config.backup, context)?;
        let replaces_older = name.is_none() && manifest.missing.is_empty();
        let name = name.unwrap_or_else(|| archive_name(manifest.made_at));
        let mut output = folder.create(&name).await?;
        let written = Box::pin(content.write(&mut output, config)).await;
        output.close(written).await?;
        verify_archive(&folder, &name, config).await?;

        let (place, mut deleted) = (folder.place_of(&name), Vec::new());
        let retention = if replaces_older {
            folder.delete_old(manifest.made_at, &config.backup, &mut deleted).await
        } else {
            Ok(())
        };
        record_backup(manifest, &place, &deleted, config, context).await;
        let (mut json, mut lines) = describe(&place, manifest, &content.snapshot)?;
        json["deleted"] = json!(deleted);
        lines.extend(deleted.into_iter().map(|place| ("deleted", place)));
        context.terminal.show(&json, || pairs(&lines))?;
        retention.map_err(|error| error.while_doing("the backup is good, but older ones stay"))
    }

    /// The control plane comes first. In the other order, an archive could have a new tenant without its users.
    async fn gather(
        &self,
        config: &Config,
        context: &mut CommandContext<'_>,
    ) -> Result<BackupContent, CommandError> {
        let manifest = BackupManifest {
            made_at: context.clock.now(),
            release: crate::BUILD.to_string(),
            key_ids: held_key_ids(config)?,
            databases: Vec::new(),
            missing: Vec::new(),
        };
        let (snapshot, snapshot_bytes) = self.download_snapshot(config, context).await?;
        check_master_keys(&snapshot, config)?;
        let dsns = TenantDsns::read(&snapshot, &self.dsn_files, config, context)?;
        let (programs, rng) = (PostgresPrograms::new(context), Arc::clone(&context.rng));
        let mut content =
            BackupContent { manifest, snapshot, snapshot_bytes, schemas: Vec::new(), programs, rng };
        if !config.backup.databases {
            return Ok(content);
        }
        if let Some(global) = connect_global(config).await? {
            content.add_database(global).is_global = true;
        }
        for slug in dsns.tenants() {
            match dsns.connect(slug).await {
                Ok(schema) => content.add_database(schema).tenants.push(slug.clone()),
                // One tenant's dead database must not cost all others their backup.
                Err(error) => {
                    context.terminal.fail(&error);
                    content.manifest.missing.push(slug.clone());
                }
            }
        }
        Ok(content)
    }

    async fn download_snapshot(
        &self,
        config: &Config,
        context: &CommandContext<'_>,
    ) -> Result<(Archive, Vec<u8>), CommandError> {
        let mut tried = 0;
        loop {
            let token = ConsoleTickets::new(&config.keys.secretbox_keys(), Arc::clone(&context.rng))
                .map_err(failed)?
                .host_token("backup", context.clock.now())
                .map_err(|error| CommandError::failed(error.public_text()))?;
            let api = self.address.open(context)?.with_bearer(&token)?;
            tried += 1;
            match Box::pin(download(&api, Path::new("the snapshot"), self.without_quorum)).await {
                Err(error) if error.exit == ExitKind::Unavailable && tried < TRIES => {}
                Err(error) if error.exit == ExitKind::NotAuthorised => {
                    return Err(
                        error.remedy("use the nodes' SECRETBOX_MASTER_KEY, and check this host's clock")
                    );
                }
                result => return result,
            }
            tokio::time::sleep(rng::retry_pause(context.rng.as_ref(), tried)).await;
        }
    }
}

impl BackupContent {
    /// A database that several tenants share is dumped once.
    fn add_database(&mut self, schema: DumpSchema) -> &mut DumpedDatabase {
        let place =
            self.schemas.iter().position(|known| known.is_same(&schema)).unwrap_or(self.schemas.len());
        if place == self.schemas.len() {
            let database =
                DumpedDatabase { is_global: false, tenants: Vec::new(), schema: schema.name.clone() };
            self.manifest.databases.push(database);
            self.schemas.push(schema);
        }
        &mut self.manifest.databases[place]
    }

    async fn write(&self, output: &mut BackupOutput<'_>, config: &Config) -> Result<(), CommandError> {
        let rng = Arc::clone(&self.rng);
        let mut writer =
            BackupWriter::begin(output, &self.manifest, &self.snapshot_bytes, config, rng).await?;
        for (database, schema) in self.manifest.databases.iter().zip(&self.schemas) {
            let dumped = self.programs.dump(schema, &mut writer).await;
            dumped.map_err(|error| error.while_doing(format!("cannot back up {}", database.label())))?;
        }
        Ok(())
    }
}
