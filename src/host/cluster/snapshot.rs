//! `hellojohn cluster snapshot …`: the control plane in a file.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, Subcommand};
use hellojohn_api::operations::cluster::{DownloadSnapshot, GetCluster};
use hellojohn_cli::connection::ApiConnection;
use hellojohn_cli::context::CommandContext;
use hellojohn_cli::error::{CommandError, ExitKind};
use hellojohn_client::ApiClient;
use hellojohn_cluster::offline::{Archive, ArchiveError, Disk, MAX_BYTES, write_new};

use super::disk::{refused, refused_archive, scratch, wrote};
use super::inspect::Inspect;
use super::restore::Restore;

/// How long an archive may take to come over the network.
const DOWNLOAD: Duration = Duration::from_secs(600);

#[derive(Debug, Subcommand)]
pub enum SnapshotCommand {
    Save(Save),
    Inspect(Inspect),
    Restore(Restore),
}

/// Back up tenants, clients, scopes and encrypted keys to a file
///
/// The command downloads the state of the node at --url. A node without a quorum may lack recent writes, so the
/// command refuses its state with exit code 5. To read the disk of a stopped node instead, run the command with
/// --data on its host, as the node's system user.
///
/// The file is verified before it gets its final name. An existing file is never replaced.
///
/// The file contains no users. Store it separately from the master keys, because they decrypt its secrets.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  HELLOJOHN_BEARER=$(hellojohn admin mint-token) hellojohn cluster snapshot save today.snap
  hellojohn cluster snapshot save today.snap --data /var/lib/hellojohn    # a stopped node
  hellojohn cluster snapshot save copy.snap --from-dir /mnt/old-disk/raft")]
pub struct Save {
    /// File to create; must not exist
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Save the state even if the node has no quorum and may lack recent writes
    #[arg(long, conflicts_with = "DiskSource")]
    without_quorum: bool,
    #[command(flatten)]
    disk: DiskSource,
    #[command(flatten)]
    connection: ApiConnection,
}

/// A disk instead of a node that runs.
#[derive(Debug, Clone, Default, Args)]
#[group(multiple = false)]
pub(super) struct DiskSource {
    /// CONTROL_PLANE_FS_ROOT of a stopped node
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// A copy of a node's raft/
    #[arg(long, value_name = "DIR")]
    from_dir: Option<PathBuf>,
}

impl DiskSource {
    fn dir(&self) -> Option<&Path> {
        self.data.as_deref().or(self.from_dir.as_deref())
    }
}

impl SnapshotCommand {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        match self {
            SnapshotCommand::Save(save) => save.run(context).await,
            SnapshotCommand::Inspect(inspect) => inspect.run(context),
            SnapshotCommand::Restore(restore) => restore.run(context).await,
        }
    }
}

impl Save {
    async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let path = context.directory.join(&self.file);
        // Checked first, because a node would make the archive in vain.
        if path.symlink_metadata().is_ok() {
            return Err(refused_archive(ArchiveError::Exists { path }));
        }
        let (archive, bytes) = match self.disk.dir() {
            Some(dir) => of_disk(&context.directory.join(dir), &path, context)?,
            None => {
                let api = self.connection.authorised(context).await?;
                download(&api, &path, self.without_quorum).await?
            }
        };
        write_new(&path, &bytes).map_err(refused_archive)?;
        let summary = archive.summary().map_err(|error| CommandError::failed(error.to_string()))?;
        let (json, human) = wrote(&path.display().to_string(), bytes.len(), &summary)?;
        context.terminal.show(&json, || human)?;
        Ok(ExitKind::Ok)
    }
}

/// The checked state of a running node, and its bytes. `path` is only for errors.
pub(crate) async fn download(
    api: &ApiClient,
    path: &Path,
    without_quorum: bool,
) -> Result<(Archive, Vec<u8>), CommandError> {
    let newest = if without_quorum { None } else { newest(api).await? };
    let longest = usize::try_from(MAX_BYTES).unwrap_or(usize::MAX);
    let (bytes, index) = api.fetch(DownloadSnapshot::call(), longest, DOWNLOAD).await?;
    let archive = Archive::decode(path, bytes.clone()).map_err(|error| {
        refused_archive(error)
            .while_doing(format!("what {} sent cannot be used, nothing was written", api.base()))
            .remedy("try again; if it stays, save from another node")
    })?;
    if index != Some(archive.index()) {
        let what =
            format!("{} sent a state that does not match its description; nothing was written", api.base());
        return Err(CommandError::failed(what).remedy("does --url point to a node or to its load balancer?"));
    }
    if newest.is_some_and(|newest| archive.index() < newest) {
        let what =
            format!("{} sent a state that is older than its last write; nothing was written", api.base());
        return Err(
            CommandError::new(ExitKind::Unavailable, what).remedy("try again, or name one node with --url")
        );
    }
    Ok((archive, bytes))
}

/// The index up to which a state has every acknowledged write. A quorum confirmed it.
async fn newest(api: &ApiClient) -> Result<Option<u64>, CommandError> {
    let answer = api.send(GetCluster::call().linearizable()).await.map_err(|error| {
        let failure =
            CommandError::from(error).while_doing("the state may lack newer writes, nothing was written");
        match failure.exit {
            ExitKind::Unavailable => {
                failure.remedy("save from a node that has a quorum; --without-quorum saves what this one has")
            }
            _ => failure,
        }
    })?;
    Ok(answer.index)
}

fn of_disk(
    dir: &Path,
    path: &Path,
    context: &CommandContext<'_>,
) -> Result<(Archive, Vec<u8>), CommandError> {
    let disk = Disk::read(dir, &scratch(context)).map_err(|error| refused(&error))?;
    let archive = disk.archive(context.clock.now()).map_err(|error| refused(&error))?;
    let bytes = archive.encode(path).map_err(refused_archive)?;
    Ok((archive, bytes))
}
