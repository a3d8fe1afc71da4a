//! Creates a `raft/` on which a node can start. It is written and synced under a temporary name, and then renamed.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use hellojohn_control::{RestoredImage, Timestamp};
use openraft::{LeaderId, Membership, Vote};
use uuid::Uuid;

use super::OfflineError;
use crate::archive::{self, Archive, cluster_id, to_fields};
use crate::durable;
use crate::identity::{DirLock, IdentityStore, master_keys};
use crate::log;
use crate::snapshot::SnapshotStore;
use crate::types::{LogId, Member, StoredMembership};

/// Prefix of the temporary name of a new `raft/`.
const UNFINISHED: &str = "raft.unfinished-";

/// The first state of a new cluster with one member.
pub(super) struct NewCluster {
    pub(super) cluster_id: Uuid,
    pub(super) name: String,
    pub(super) raft_id: u64,
    pub(super) incarnation: u64,
    /// The first state of the new cluster.
    pub(super) archive: Archive,
    pub(super) last_log_id: LogId,
    /// The highest known term of the old cluster.
    pub(super) term: u64,
}

impl NewCluster {
    /// Makes `archive` the first state of the cluster `cluster_id`, whose only member is `name`. `vote_term` is the
    /// term of the last vote on its disk, if known.
    pub(super) fn new(
        archive: Archive,
        cluster_id: Uuid,
        name: &str,
        vote_term: Option<u64>,
        now: Timestamp,
    ) -> Result<Self, OfflineError> {
        let last_log_id = archive.meta.last_log_id.ok_or(hellojohn_control::RestoreError::NotFormed)?;
        let RestoredImage { image, raft_id, incarnation } =
            archive.image.into_new_cluster(cluster_id, name)?;
        let nodes = BTreeMap::from([(raft_id, Member { name: name.to_owned() })]);
        let membership = Membership::new(vec![BTreeSet::from([raft_id])], nodes);
        let meta = archive::meta(Some(last_log_id), StoredMembership::new(Some(last_log_id), membership));
        Ok(Self {
            cluster_id,
            name: name.to_owned(),
            raft_id,
            incarnation,
            archive: Archive::new(meta, image, now),
            last_log_id,
            term: vote_term.unwrap_or(0).max(last_log_id.leader_id.term),
        })
    }

    /// Writes the `raft/` of the new member into `dir`.
    fn write(&self, dir: &Path) -> Result<(), OfflineError> {
        let mut identity = IdentityStore::load_or_create(dir, &self.name)?;
        let snapshots = SnapshotStore::open(&dir.join("snapshots"), archive::MAX_BYTES)?;
        let Archive { meta, image, created_at } = &self.archive;
        let payload = image.encode()?;
        let fields = to_fields(meta, cluster_id(image), *created_at)
            .map_err(|error| OfflineError::Image(error.into()))?;
        snapshots.save(fields, &payload)?;
        // A vote for itself in a new term. As the only voter, it is elected in the next term when it starts. The vote
        // is not committed, because no entry of that term exists.
        let vote =
            Vote { leader_id: LeaderId::new(self.term.saturating_add(1), self.raft_id), committed: false };
        log::create(&dir.join("log"), vote, self.last_log_id)?;
        identity.become_member(&self.cluster_id.to_string(), self.raft_id, self.incarnation)?;
        durable::sync_dir(dir).map_err(OfflineError::io("fsync", dir))
    }
}

/// Puts the new member's `raft/` into the data directory `data` by one rename. The old one is moved to `path_aside` first. A
/// crash in between leaves no `raft/`; no node starts as new there, because the projected files still exist.
pub(super) fn install(founded: &NewCluster, data: &Path, aside: Option<&Path>) -> Result<(), OfflineError> {
    if fs::exists(data).map_err(OfflineError::io("look at", data))? {
        refuse_root(data)?;
    }
    install_made(data, aside, |dir| {
        founded.write(dir)?;
        // The secrets in the state are still sealed with the same master keys.
        let noted = aside.map(|_| master_keys::copy(&data.join("raft"), dir));
        noted.transpose().map(drop).map_err(OfflineError::from)
    })
}

/// Replaces the `raft/` in the data directory `data` by an unused one for the node `name`, and returns the new path of
/// the old one. The fingerprints of the master keys are kept. Blocks on the disk.
///
/// # Errors
/// [`OfflineError`]; nothing has changed then.
pub(crate) fn replace_raft_dir(
    data: &Path,
    name: &str,
    why: &str,
    now: Timestamp,
) -> Result<PathBuf, OfflineError> {
    let aside = path_aside(data, why, now);
    install_made(data, Some(&aside), |dir| {
        IdentityStore::load_or_create(dir, name)?;
        master_keys::copy(&data.join("raft"), dir)?;
        durable::sync_dir(dir).map_err(OfflineError::io("fsync", dir))
    })?;
    Ok(aside)
}

/// The same with a `raft/` that `make` writes into an empty directory.
fn install_made(
    data: &Path,
    aside: Option<&Path>,
    make: impl FnOnce(&Path) -> Result<(), OfflineError>,
) -> Result<(), OfflineError> {
    let absent = !fs::exists(data).map_err(OfflineError::io("look at", data))?;
    durable::create_dir_all_durably(data).map_err(OfflineError::io("create", data))?;
    remove_unfinished(data)?;
    let unfinished = data.join(format!("{UNFINISHED}{}", Uuid::new_v4()));
    let target = data.join("raft");
    let done = make(&unfinished).and_then(|()| match aside {
        None => rename(&unfinished, &target),
        Some(aside) => {
            rename(&target, aside)?;
            // After a failure, the old directory is still there.
            rename(&unfinished, &target).or_else(|error| rename(aside, &target).and(Err(error)))
        }
    });
    if done.is_err() {
        // Best effort; the next attempt removes it too.
        drop(fs::remove_dir_all(&unfinished));
        if absent {
            drop(fs::remove_dir(data));
        }
    }
    done?;
    durable::sync_dir(data).map_err(OfflineError::io("fsync", data))
}

/// Refuses root in a directory of another user: the node could not open files of root, and the user could redirect
/// root's writes by links.
///
/// # Errors
/// [`OfflineError::NotTheOwner`], [`OfflineError::Io`].
pub fn refuse_root(data: &Path) -> Result<(), OfflineError> {
    let owner = fs::metadata(data).map_err(OfflineError::io("look at", data))?.uid();
    if nix::unistd::Uid::effective().is_root() && owner != 0 {
        return Err(OfflineError::NotTheOwner { data: data.to_owned(), owner });
    }
    Ok(())
}

fn rename(from: &Path, to: &Path) -> Result<(), OfflineError> {
    fs::rename(from, to).map_err(OfflineError::io("rename", from))
}

/// Removes what an interrupted attempt left. A running one holds its lock.
fn remove_unfinished(data: &Path) -> Result<(), OfflineError> {
    let failed = || OfflineError::io("list", data);
    for entry in fs::read_dir(data).map_err(failed())? {
        let entry = entry.map_err(failed())?;
        let path = entry.path();
        let ours = entry.file_name().to_str().is_some_and(|name| name.starts_with(UNFINISHED));
        if ours && DirLock::take_to_read(&path).is_ok() {
            tracing::info!(path = %path.display(), "removing what an earlier attempt left unfinished");
            fs::remove_dir_all(&path).map_err(OfflineError::io("remove", &path))?;
        }
    }
    Ok(())
}

/// A path in `data` for the old `raft/`, with the time.
pub(super) fn path_aside(data: &Path, why: &str, now: Timestamp) -> PathBuf {
    data.join(format!("raft.before-{why}-{}", now.to_string().replace(':', "-")))
}

/// Whether `path` exists. Does not follow a link.
pub(super) fn path_exists(path: &Path) -> Result<bool, OfflineError> {
    match path.symlink_metadata() {
        Ok(_) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(OfflineError::io("look at", path)(error)),
    }
}
