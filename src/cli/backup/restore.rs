//! `hellojohn restore`: fills empty databases, and then the empty disk of one node.

use std::time::Duration;

use clap::Args;
use hellojohn_cluster::offline::{is_disk_in_use, restore_with_peers};
use hellojohn_config::Config;
use hellojohn_config::value::net::HostPort;
use hellojohn_domain::rng;
use hellojohn_store::DumpSchema;
use serde_json::json;
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

use super::archive::{BackupReader, DumpedDatabase, joined};
use super::databases::{TenantDsnFiles, TenantDsns, connect_global, record_backup};
use super::folder::create_private_directory;
use super::in_time;
use super::programs::PostgresPrograms;
use super::verify::{BackupSource, VerifiedBackup, describe};
use crate::boot::node_name;
use crate::cli::cluster::disk::refused;
use crate::cli::context::CommandContext;
use crate::cli::error::{CommandError, ExitKind};
use crate::cli::terminal::pairs;

/// Limit for a connection to a peer.
const CONNECT: Duration = Duration::from_secs(3);
/// Pause between two looks for a running peer.
const PAUSE: Duration = Duration::from_secs(1);

/// Restore a whole cluster from a backup
///
/// Stop all nodes, and run the command on one of them, with its settings and as its system user. Then start all
/// nodes. The others join with empty disks and become voters by themselves.
///
/// The command verifies the whole archive before it writes. It overwrites nothing: the databases must exist and have
/// no tables, and no node may have used CONTROL_PLANE_FS_ROOT. A DSN from --tenant-dsn-file becomes that tenant's
/// settings.userStore.dsn on the restored disk.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn restore                       # the newest archive in BACKUP_LOCATION
  hellojohn restore today.backup --tenant-dsn-file acme=/run/acme.dsn
  hellojohn restore --missing-only        # only the disks were lost, or only a database")]
pub struct RestoreBackup {
    #[command(flatten)]
    source: BackupSource,
    /// Keep a disk that is in use and databases that have tables, and restore the rest
    #[arg(long)]
    missing_only: bool,
    /// For a step before every start of every node, such as an init container
    ///
    /// The command does nothing if this node's disk is in use, or if another node runs. Otherwise the node with the
    /// smallest name restores, and the others wait until it runs.
    #[arg(long)]
    at_start: bool,
    #[command(flatten)]
    dsn_files: TenantDsnFiles,
}

impl RestoreBackup {
    pub async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let config = Box::new(context.config()?.config);
        in_time(&config, Box::pin(self.restore_if_due(&config, context))).await?;
        Ok(ExitKind::Ok)
    }

    async fn restore_if_due(
        &self,
        config: &Config,
        context: &mut CommandContext<'_>,
    ) -> Result<(), CommandError> {
        let data = context.directory.join(&config.control_plane.fs_root);
        // A restored disk beside a running node would be a second cluster.
        let obstacle = if is_disk_in_use(&data).map_err(|error| refused(&error))? {
            Some(format!("a node has used {}", data.display()))
        } else {
            self.running_peer(config, context).await.map(|peer| format!("the node {peer} is running"))
        };
        match obstacle {
            Some(why) if self.at_start => {
                context.terminal.show(&json!({"restored": []}), || format!("nothing to restore: {why}"))
            }
            Some(why) if !self.missing_only => {
                Err(occupied(&why, "stop all nodes and move their data aside"))
            }
            obstacle => Box::pin(self.restore(obstacle.is_none(), config, context)).await,
        }
    }

    /// With `--at-start`, all nodes but the first wait for one. Otherwise they would migrate the empty database.
    async fn running_peer(&self, config: &Config, context: &mut CommandContext<'_>) -> Option<String> {
        let (own, peers) = (node_name(config), peers_of(config));
        let awaited = peers.first().filter(|(first, _)| self.at_start && *first < own);
        if let Some((first, _)) = awaited {
            context.terminal.note(&format!("waiting until {first} has restored the backup and runs"));
        }
        loop {
            for (name, address) in &peers {
                if let Ok(Ok(_)) = timeout(CONNECT, TcpStream::connect(address.to_string())).await {
                    return Some(name.clone());
                }
            }
            awaited?;
            sleep(PAUSE).await;
        }
    }

    async fn restore(
        &self,
        with_disk: bool,
        config: &Config,
        context: &mut CommandContext<'_>,
    ) -> Result<(), CommandError> {
        let mut backup = Box::pin(self.source.verify(config, context)).await?;
        let (mut json, mut lines) =
            describe(&backup.folder.place_of(&backup.name), &backup.manifest, &backup.snapshot)?;
        let dsns = TenantDsns::read(&backup.snapshot, &self.dsn_files, config, context)?;
        dsns.write_into(&mut backup.snapshot)?;
        let mut targets = Vec::new();
        for database in backup.manifest.databases.iter().filter(|_| config.backup.databases) {
            let target = self.target_of(database, &dsns, config).await?;
            lines.extend(
                target.has_tables.then(|| ("kept", format!("{}, which has tables", database.label()))),
            );
            targets.push(target);
        }
        let data = context.directory.join(&config.control_plane.fs_root);
        if with_disk {
            create_private_directory(&data)?;
        }

        let mut restored = Box::pin(restore_databases(&backup, &targets, config, context)).await?;
        // The disk comes last, because --at-start takes a used disk for a finished restore.
        if with_disk {
            let peers: Vec<String> = peers_of(config).into_iter().map(|(name, _)| name).collect();
            let (cluster_id, now) = (rng::uuid(context.rng.as_ref()), context.clock.now());
            restore_with_peers(backup.snapshot, &data, &node_name(config), &peers, cluster_id, now)
                .map_err(|error| after_restoring(&restored, refused(&error)))?;
            restored.push("the control plane".to_owned());
        }
        json["restored"] = json!(restored);
        lines
            .push(("restored", if restored.is_empty() { "nothing".to_owned() } else { restored.join("; ") }));
        lines.extend(
            with_disk.then(|| ("next", "start this node, and all others with empty disks".to_owned())),
        );
        context.terminal.show(&json, || pairs(&lines))?;
        if backup.manifest.missing.is_empty() || !config.backup.databases {
            return Ok(());
        }
        Err(CommandError::failed(format!("the archive lacks the users of {}", joined(&backup.manifest.missing)))
            .remedy("if their database is lost, run 'hellojohn restore OLDER_ARCHIVE --missing-only' before you migrate it"))
    }

    /// Where a dump belongs.
    async fn target_of(
        &self,
        database: &DumpedDatabase,
        dsns: &TenantDsns,
        config: &Config,
    ) -> Result<DumpSchema, CommandError> {
        let (label, mut schemas) = (database.label(), Vec::new());
        if database.is_global {
            schemas.extend(connect_global(config).await?);
        }
        for slug in &database.tenants {
            schemas.push(dsns.connect(slug).await?);
        }
        let mut schemas = schemas.into_iter();
        let target = schemas.next().ok_or_else(|| {
            CommandError::usage(format!("the archive has {label}, and this node has none"))
                .remedy("set STORAGE_DSN")
        })?;
        if !schemas.all(|other| other.is_same(&target)) {
            return Err(CommandError::usage(format!(
                "the tenants that share {label} now have different ones"
            ))
            .remedy("give each of them that database with --tenant-dsn-file"));
        }
        if target.name != database.schema {
            let what =
                format!("{label} had the schema {}, and its DSN leads to {}", database.schema, target.name);
            return Err(
                CommandError::usage(what).remedy("create that schema, and put it first in the search_path")
            );
        }
        if target.has_tables && !self.missing_only {
            return Err(occupied(
                &format!("{label} has tables"),
                "stop all nodes and create an empty database",
            ));
        }
        Ok(target)
    }
}

/// Fills those of `targets` that have no tables, and returns their labels.
async fn restore_databases(
    backup: &VerifiedBackup,
    targets: &[DumpSchema],
    config: &Config,
    context: &mut CommandContext<'_>,
) -> Result<Vec<String>, CommandError> {
    let (mut reader, manifest) = BackupReader::open(&backup.folder, &backup.name, config).await?;
    if manifest != backup.manifest {
        return Err(reader.unusable("it was replaced after its verification"));
    }
    reader.skip_part().await?;
    let (programs, mut restored) = (PostgresPrograms::new(context), Vec::new());
    for (database, target) in manifest.databases.iter().zip(targets) {
        if target.has_tables {
            reader.skip_part().await?;
            continue;
        }
        let label = database.label();
        context.terminal.note(&format!("restoring {label}"));
        let done = programs.restore(target, &mut reader).await;
        done.map_err(|error| {
            after_restoring(&restored, error.while_doing(format!("cannot restore {label}")))
        })?;
        restored.push(label);
        // The dump is older than its own record.
        if database.is_global {
            record_backup(&manifest, &backup.folder.place_of(&backup.name), &[], config, context).await;
        }
    }
    Ok(restored)
}

/// The other nodes of `CLUSTER_NODES`, sorted by name.
fn peers_of(config: &Config) -> Vec<(String, &HostPort)> {
    let Some(cluster) = &config.cluster.embedded else { return Vec::new() };
    let others = cluster.nodes.iter().filter(|(name, _)| **name != cluster.node_id);
    others.map(|(name, address)| (name.to_string(), address)).collect()
}

fn occupied(why: &str, remedy: &str) -> CommandError {
    CommandError::new(ExitKind::Conflict, format!("{why}; nothing was changed"))
        .remedy(format!("{remedy}, or keep what is there with --missing-only"))
}

fn after_restoring(restored: &[String], error: CommandError) -> CommandError {
    if restored.is_empty() {
        return error;
    }
    error.because(format!("restored so far: {}; go on with --missing-only", restored.join("; ")))
}
