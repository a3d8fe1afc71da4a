//! Commands on disks whose entries the tests write.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use hellojohn_control::{Batch, Command, Envelope, Issuer, Slug, Timestamp};
use openraft::storage::{RaftLogStorage as _, RaftLogStorageExt as _};
use openraft::{EntryPayload, LeaderId, Membership, Vote};
use uuid::Uuid;

use super::{Disk, OfflineError, recover, reset_promise, restore};
use crate::archive::{self, Archive};
use crate::identity::{
    DirLock, DiskState, IdentityError, IdentityStore, JoinPromise, master_keys, read_marker,
};
use crate::log::{LogDurability, LogStore, read_whole};
use crate::replica::Replica;
use crate::settings::KeyFingerprints;
use crate::snapshot::SnapshotStore;
use crate::types::{Entry, LogId, Member, TypeConfig};

const CLUSTER: Uuid = Uuid::from_u128(1);
const NEW: Uuid = Uuid::from_u128(2);
const NOW: i64 = 1_800_000_000_000;

fn now() -> Timestamp {
    Timestamp::from_millis(NOW)
}

fn at(index: u64) -> LogId {
    LogId::new(LeaderId::new(3, 1), index)
}

fn command(index: u64, command: Command) -> Entry {
    let envelope = Envelope {
        at: Timestamp::from_secs(1),
        actor: "tester".to_owned(),
        request_id: "r".to_owned(),
        correlation_id: None,
        ip: None,
        precondition: None,
        idempotency: None,
        command,
    };
    Entry { log_id: at(index), payload: EntryPayload::Normal(Batch::new(vec![envelope])) }
}

fn membership(index: u64, ids: &[u64]) -> Entry {
    let nodes: BTreeMap<u64, Member> =
        ids.iter().map(|id| (*id, Member { name: format!("n{id}") })).collect();
    let voters: BTreeSet<u64> = ids.iter().copied().collect();
    Entry { log_id: at(index), payload: EntryPayload::Membership(Membership::new(vec![voters], nodes)) }
}

/// The log of a cluster with these Raft ids. The entries 2, 3 … create the tenants `t2`, `t3` …
fn history(ids: &[u64], end: u64) -> Vec<Entry> {
    let members = ids.iter().map(|id| (format!("n{id}"), *id)).collect();
    let mut entries =
        vec![membership(0, ids), command(1, Command::FormCluster { cluster_id: CLUSTER, members })];
    entries.extend((2..end).map(|index| {
        let slug = Slug::parse(&format!("t{index}")).unwrap();
        command(index, Command::PutTenant { slug, patch: Box::default(), new_keys: Vec::new() })
    }));
    entries
}

/// Writes the log of a stopped node.
async fn write_log(raft: &Path, entries: Vec<Entry>, committed: Option<u64>, purged: Option<u64>) {
    let mut store = LogStore::<TypeConfig>::open(&raft.join("log"), LogDurability::Synced).unwrap();
    store.blocking_append(entries).await.unwrap();
    store.save_vote(&Vote::new(5, 1)).await.unwrap();
    store.save_committed(committed.map(at)).await.unwrap();
    if let Some(purged) = purged {
        store.purge(at(purged)).await.unwrap();
    }
}

/// Writes a snapshot of the state before the entry `end`, and returns its path.
fn write_snapshot(raft: &Path, ids: &[u64], end: u64) -> std::path::PathBuf {
    let mut replica = Replica::new(Issuer::new("http://localhost"));
    for entry in history(ids, end) {
        replica.apply(&entry).unwrap();
    }
    let archive = super::disk::archived(&replica, now());
    let store = SnapshotStore::open(&raft.join("snapshots"), archive::MAX_BYTES).unwrap();
    let cluster_id = Some(CLUSTER.to_string());
    let fields = archive::to_fields(&archive.meta, cluster_id, now()).unwrap();
    store.save(fields, &archive.image.encode().unwrap()).unwrap();
    store.paths().unwrap().remove(0)
}

/// The disk of `n1` in a cluster of these Raft ids, with the entries before `end`.
async fn member(data: &Path, ids: &[u64], end: u64, committed: Option<u64>) {
    let raft = data.join("raft");
    IdentityStore::load_or_create(&raft, "n1").unwrap().become_member(&CLUSTER.to_string(), 1, 1).unwrap();
    write_log(&raft, history(ids, end), committed, None).await;
}

/// Every file below a directory with its bytes.
fn bytes(dir: &Path) -> BTreeMap<std::path::PathBuf, Vec<u8>> {
    let mut found = BTreeMap::new();
    for entry in fs::read_dir(dir).into_iter().flatten() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            found.insert(path.clone(), Vec::new());
            found.extend(bytes(&path));
        } else {
            found.insert(path.clone(), fs::read(&path).unwrap());
        }
    }
    found
}

fn slugs(archive: &Archive) -> Vec<&str> {
    archive.image.tenants.iter().map(|tenant| tenant.tenant.slug.as_str()).collect()
}

struct TestDirs {
    dir: tempfile::TempDir,
}

impl TestDirs {
    fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join("scratch")).unwrap();
        Self { dir }
    }

    fn data(&self) -> std::path::PathBuf {
        self.dir.path().join("data")
    }

    fn scratch(&self) -> std::path::PathBuf {
        self.dir.path().join("scratch")
    }

    fn read(&self) -> Result<Disk, OfflineError> {
        Disk::read(&self.data(), &self.scratch())
    }
}

#[tokio::test]
async fn an_archive_of_a_disk_ends_with_what_it_knows_to_be_committed() {
    let place = TestDirs::new();
    member(&place.data(), &[1, 2, 3], 6, Some(3)).await;
    let before = bytes(&place.data());
    let disk = place.read().unwrap();
    let archive = disk.archive(now()).unwrap();
    assert_eq!((archive.index(), slugs(&archive)), (3, vec!["t2", "t3"]));
    let report = disk.report(now()).unwrap();
    assert_eq!(
        (report.node.as_deref(), report.standing, report.raft_id),
        (Some("n1"), Some(DiskState::Member), Some(1))
    );
    assert_eq!((report.log.committed_index, report.log.last_index, report.log.last_term), (3, 5, 3));
    assert_eq!(report.log.vote_term, Some(5));
    let tail: Vec<_> =
        report.log.uncommitted.iter().map(|entry| (entry.index, entry.does.join(","))).collect();
    assert_eq!(
        tail,
        [
            (4, "tenant.put t4 by tester at 1970-01-01T00:00:01.000Z".to_owned()),
            (5, "tenant.put t5 by tester at 1970-01-01T00:00:01.000Z".to_owned())
        ]
    );
    assert_eq!(bytes(&place.data()), before, "reading changes nothing");
    assert!(bytes(&place.scratch()).is_empty(), "the copy is gone");
}

/// What the only voter has written is committed.
#[tokio::test]
async fn all_of_a_single_nodes_log_is_committed() {
    let place = TestDirs::new();
    member(&place.data(), &[1], 6, Some(3)).await;
    let disk = place.read().unwrap();
    assert_eq!(disk.archive(now()).unwrap().index(), 5);
    assert!(disk.report(now()).unwrap().log.uncommitted.is_empty());
}

#[tokio::test]
async fn a_disk_in_use_is_refused_and_one_that_is_read_cannot_be_used() {
    let place = TestDirs::new();
    member(&place.data(), &[1], 3, None).await;
    let raft = place.data().join("raft");
    let running = DirLock::take(&raft).unwrap();
    assert!(matches!(place.read(), Err(OfflineError::Identity(IdentityError::InUse { .. }))));
    drop(running);
    let reading = place.read().unwrap();
    assert!(matches!(DirLock::take(&raft), Err(IdentityError::InUse { .. })));
    drop(reading);
    DirLock::take(&raft).unwrap();
}

#[tokio::test]
async fn a_copy_needs_neither_lock_nor_marker_but_its_log() {
    let place = TestDirs::new();
    let raft = place.data().join("raft");
    member(&place.data(), &[1, 2, 3], 4, Some(3)).await;
    fs::remove_file(raft.join("lock")).unwrap();
    fs::remove_file(raft.join("identity.json")).unwrap();
    let archive = Disk::read(&raft, &place.scratch()).unwrap().archive(now()).unwrap();
    assert_eq!(archive.index(), 3);
    assert!(!raft.join("lock").exists());
    fs::remove_dir_all(raft.join("log")).unwrap();
    write_snapshot(&raft, &[1, 2, 3], 4);
    assert!(matches!(Disk::read(&raft, &place.scratch()), Err(OfflineError::NoLog { .. })));
    assert!(matches!(Disk::read(&place.scratch(), &place.scratch()), Err(OfflineError::NoNode { .. })));
}

/// An older snapshot is enough only if the log still has all entries after it.
#[tokio::test]
async fn a_damaged_snapshot_is_told_and_an_older_one_is_used_where_the_log_goes_on_from_it() {
    for (purged, usable) in [(None, true), (Some(3), true), (Some(5), false)] {
        let place = TestDirs::new();
        let raft = place.data().join("raft");
        IdentityStore::load_or_create(&raft, "n1")
            .unwrap()
            .become_member(&CLUSTER.to_string(), 1, 1)
            .unwrap();
        write_log(&raft, history(&[1, 2, 3], 9), Some(7), purged).await;
        write_snapshot(&raft, &[1, 2, 3], 4);
        let newest = write_snapshot(&raft, &[1, 2, 3], 7);
        let mut damaged = fs::read(&newest).unwrap();
        let middle = damaged.len() / 2;
        damaged[middle] ^= 4;
        fs::write(&newest, damaged).unwrap();
        let disk = place.read().unwrap();
        match disk.archive(now()) {
            Ok(archive) => {
                assert!(usable, "{purged:?}");
                assert_eq!((archive.index(), slugs(&archive).len()), (7, 6));
                let report = disk.report(now()).unwrap();
                let told: Vec<_> = report.snapshots.iter().map(|s| (s.index, s.damage.is_some())).collect();
                assert_eq!(told, [(None, true), (Some(3), false)]);
            }
            Err(error) => {
                assert!(!usable, "{purged:?}: {error}");
                assert!(error.to_string().contains("purged up to entry 5"), "{error}");
            }
        }
    }
}

#[tokio::test]
async fn a_damaged_log_is_refused_by_name() {
    let place = TestDirs::new();
    member(&place.data(), &[1], 200, None).await;
    let db = place.data().join("raft/log/db");
    let mut damaged = fs::read(&db).unwrap();
    for byte in damaged.iter_mut().skip(512) {
        *byte ^= 0x55;
    }
    fs::write(&db, damaged).unwrap();
    let error = place.read().unwrap_err();
    assert!(matches!(error, OfflineError::Log(_)), "{error}");
}

#[tokio::test]
async fn a_restored_disk_is_that_of_the_only_member_of_another_cluster() {
    let place = TestDirs::new();
    member(&place.data(), &[1, 2, 3], 6, Some(5)).await;
    let archive = place.read().unwrap().archive(now()).unwrap();
    let new = place.dir.path().join("deep/new");
    let restored = restore(archive.clone(), &new, "n2", NEW, now()).unwrap();
    assert_eq!((restored.cluster_id, restored.raft_id, restored.state.index), (NEW, 4, 5));
    let marker = read_marker(&new.join("raft")).unwrap().unwrap();
    assert_eq!((marker.node_name.as_str(), marker.state), ("n2", DiskState::Member));
    assert_eq!(
        (marker.cluster_id.as_deref(), marker.raft_id, marker.incarnation),
        (Some(NEW.to_string().as_str()), Some(4), 2)
    );
    let disk = Disk::read(&new, &place.scratch()).unwrap();
    assert_eq!(disk.log.vote, Some(Vote::new(4, 4)), "beyond every term that the archive knows");
    assert_eq!((disk.log.last_purged, disk.log.committed), (Some(at(5)), Some(at(5))));
    let of_new = disk.archive(now()).unwrap();
    assert_eq!(of_new.image.tenants, archive.image.tenants);
    let voters: Vec<u64> = of_new.meta.last_membership.membership().voter_ids().collect();
    assert_eq!(voters, [4]);
    assert_eq!(fs::read_dir(&new).unwrap().count(), 1, "nothing but raft/");
}

/// Operators often run the command as root, but the node runs as another user.
#[tokio::test]
async fn root_makes_nothing_in_a_directory_of_the_nodes_user() {
    use std::os::unix::fs::chown;
    if !nix::unistd::Uid::effective().is_root() {
        println!("SKIPPED: not root; that root is refused in the directory of another user was not tested");
        return;
    }
    let place = TestDirs::new();
    member(&place.data(), &[1, 2, 3], 6, Some(5)).await;
    let archive = place.read().unwrap().archive(now()).unwrap();
    let new = place.dir.path().join("new");
    fs::create_dir(&new).unwrap();
    chown(&new, Some(65_534), None).unwrap();
    let error = restore(archive, &new, "n2", NEW, now()).unwrap_err();
    assert!(matches!(error, OfflineError::NotTheOwner { owner: 65_534, .. }), "{error}");
    assert!(error.to_string().contains("sudo -u '#65534'"), "{error}");
    assert_eq!(fs::read_dir(&new).unwrap().count(), 0);
}

#[tokio::test]
async fn only_a_directory_that_no_node_has_used_is_restored_into() {
    let place = TestDirs::new();
    member(&place.data(), &[1, 2, 3], 4, Some(3)).await;
    let archive = place.read().unwrap().archive(now()).unwrap();
    let again = |data: &Path| restore(archive.clone(), data, "n1", NEW, now());

    let before = bytes(&place.data());
    let error = again(&place.data()).unwrap_err();
    assert!(error.to_string().contains("n1 is a member of cluster"), "{error}");
    assert_eq!(bytes(&place.data()), before);

    let promised = place.dir.path().join("promised");
    let raft_ids = BTreeMap::from([("n1".to_owned(), 1)]);
    let promise = JoinPromise { cluster_id: CLUSTER.to_string(), formed_by: "n1".to_owned(), raft_ids };
    IdentityStore::load_or_create(&promised.join("raft"), "n1").unwrap().promise(promise).unwrap();
    let before = bytes(&promised);
    assert!(matches!(again(&promised), Err(OfflineError::Occupied { .. })));
    assert_eq!(bytes(&promised), before);

    let nameless = place.dir.path().join("nameless");
    fs::create_dir_all(nameless.join("raft/log")).unwrap();
    fs::write(nameless.join("raft/log/db"), b"x").unwrap();
    assert!(matches!(again(&nameless), Err(OfflineError::Occupied { .. })));

    // A node was started there and waited for others, and an earlier attempt was killed.
    let pristine = place.dir.path().join("pristine");
    drop(IdentityStore::load_or_create(&pristine.join("raft"), "n1").unwrap());
    fs::create_dir_all(pristine.join("raft.unfinished-1/log")).unwrap();
    again(&pristine).unwrap();
    let names: Vec<_> = fs::read_dir(&pristine).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    assert_eq!(names, ["raft"]);
    assert!(matches!(again(&pristine), Err(OfflineError::Occupied { .. })), "not twice");
}

#[tokio::test]
async fn a_recovered_disk_keeps_what_is_not_known_to_be_committed() {
    let place = TestDirs::new();
    let data = place.data();
    member(&data, &[1, 2, 3], 6, Some(3)).await;
    let fingerprints = KeyFingerprints { signing: "s".to_owned(), secretbox: "b".to_owned() };
    master_keys::store(&data.join("raft"), &fingerprints).unwrap();
    let before = bytes(&data.join("raft"));
    let recovered = |typed: &str, replace| recover(&data, typed, NEW, &place.scratch(), now(), replace);

    let error = recovered(&NEW.to_string(), true).unwrap_err();
    assert!(matches!(error, OfflineError::WrongCluster { .. }), "{error}");
    let told = recovered(&CLUSTER.to_string(), false).unwrap();
    assert_eq!(bytes(&data.join("raft")), before, "only told");
    assert_eq!((told.before.log.uncommitted.len(), told.state.index, told.raft_id), (2, 5, 4));

    let done = recovered(&CLUSTER.to_string(), true).unwrap();
    assert_eq!(done.aside.file_name().unwrap(), "raft.before-recover-2027-01-15T08-00-00.000Z");
    assert_eq!(bytes(&done.aside).values().collect::<Vec<_>>(), before.values().collect::<Vec<_>>());
    assert!(
        master_keys::check(&data.join("raft"), &fingerprints, None).unwrap(),
        "it is for the same master keys"
    );
    let disk = place.read().unwrap();
    let archive = disk.archive(now()).unwrap();
    assert_eq!((archive.index(), slugs(&archive)), (5, vec!["t2", "t3", "t4", "t5"]));
    assert_eq!(disk.log.vote, Some(Vote::new(6, 4)), "beyond the term that it had voted in");
    drop(disk);
    let error = recovered(&CLUSTER.to_string(), true).unwrap_err();
    assert!(matches!(error, OfflineError::WrongCluster { .. }), "not twice: {error}");
}

#[tokio::test]
async fn an_old_disk_of_a_name_that_came_back_since_is_not_recovered() {
    let place = TestDirs::new();
    let raft = place.data().join("raft");
    IdentityStore::load_or_create(&raft, "n1").unwrap().become_member(&CLUSTER.to_string(), 1, 1).unwrap();
    let mut entries = history(&[1, 2, 3], 3);
    entries.push(command(3, Command::AdmitNode { name: "n1".to_owned(), admission: None, format: 1 }));
    write_log(&raft, entries, Some(3), None).await;
    let error = recover(&place.data(), &CLUSTER.to_string(), NEW, &place.scratch(), now(), true).unwrap_err();
    assert!(matches!(error, OfflineError::Replaced { own: 1, .. }), "{error}");
    let pristine = place.dir.path().join("pristine");
    drop(IdentityStore::load_or_create(&pristine.join("raft"), "n1").unwrap());
    fs::create_dir(pristine.join("raft/log")).unwrap();
    let error = recover(&pristine, &CLUSTER.to_string(), NEW, &place.scratch(), now(), true).unwrap_err();
    assert!(matches!(error, OfflineError::NotAMember { .. }), "{error}");
}

fn promised(data: &Path) {
    let raft_ids = [("n1".to_owned(), 1), ("n2".to_owned(), 2)].into();
    let promise = JoinPromise { cluster_id: CLUSTER.to_string(), formed_by: "n2".to_owned(), raft_ids };
    IdentityStore::load_or_create(&data.join("raft"), "n1").unwrap().promise(promise).unwrap();
}

#[tokio::test]
async fn a_promise_is_taken_back_with_the_log_that_it_began() {
    let place = TestDirs::new();
    let data = place.data();
    promised(&data);
    write_log(&data.join("raft"), Vec::new(), None, None).await;
    let aside = reset_promise(&data, &place.scratch(), now()).unwrap().unwrap();
    let marker = read_marker(&data.join("raft")).unwrap().unwrap();
    assert_eq!((marker.state, marker.node_name.as_str()), (DiskState::Pristine, "n1"));
    assert!(!data.join("raft/log").exists(), "its vote was for a cluster that never formed");
    assert_eq!(read_whole::<Entry>(&aside.join("log")).unwrap().vote, Some(Vote::new(5, 1)));
    assert_eq!(reset_promise(&data, &place.scratch(), now()).unwrap(), None, "nothing to take back");
    promised(&data);
}

#[tokio::test]
async fn a_member_and_a_cluster_that_was_formed_are_not_reset() {
    let place = TestDirs::new();
    member(&place.data(), &[1], 3, None).await;
    let before = bytes(&place.data());
    let error = reset_promise(&place.data(), &place.scratch(), now()).unwrap_err();
    assert!(matches!(error, OfflineError::Identity(IdentityError::Member { .. })), "{error}");
    assert_eq!(bytes(&place.data()), before);

    let formed = place.dir.path().join("formed");
    promised(&formed);
    write_log(&formed.join("raft"), vec![membership(0, &[1, 2])], None, None).await;
    let error = reset_promise(&formed, &place.scratch(), now()).unwrap_err();
    assert!(matches!(error, OfflineError::Formed { last: 0, .. }), "{error}");
}
