//! A disk fails for a moment, the node restarts, and then the power fails.
//!
//! After a failed write the kernel still shows the data that the disk did not get, and counts it as written.
//! Injecting an error at fsync does not reproduce this, because the kernel writes all the same. So the disk
//! is an ext4 in a file on a small file system in memory, and its writes fail when that is full. Needs root
//! and loop mounts.

#![expect(clippy::unwrap_used, reason = "helpers of tests fail the test")]

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};

use hellojohn_raft::durable;
use hellojohn_raft::log::LogDurability;

use super::ext4_images::{Mounted, copy, make_ext4, run};
use super::log_writer::{Acked, LogWriterProcess, WriterLoad, verify};

const ROUNDS: usize = 20;
const MIB: u64 = 1024 * 1024;
const DISK: u64 = 128 * MIB;
/// Enough for the whole disk.
const MEMORY: u64 = 160 * MIB;

/// Everything that was acknowledged before the fault, and by the process after it, must be on the disk.
#[test]
fn what_is_acknowledged_after_a_failed_write_and_a_restart_survives_a_power_cut() {
    // Entries of several blocks, so that a later entry does not write a lost block by chance.
    let load =
        WriterLoad { durability: LogDurability::Synced, per_second: 0, payload: 20_000, count: 0, keep: 0 };
    let mut ghosts = 0;
    for round in 0..ROUNDS {
        let Some(disk) = FailingDisk::new() else { return };
        let log = disk.dir().join("raft/log");
        let mut writer = LogWriterProcess::start(&log, load);
        writer.wait_for(5 + round);
        let filler = disk.fail();
        let before = writer.ended();
        fs::remove_file(filler).unwrap();
        ghosts += usize::from(disk.lacks("raft/log/db"));

        let mut writer = LogWriterProcess::start(&log, load);
        writer.wait_for(5 + round * 7 % 40);
        writer.freeze();
        let cut = disk.power_cut();
        let after = writer.kill();
        let acked = Acked {
            appends: before.appends + after.appends,
            last_index: before.last_index.max(after.last_index),
            vote_term: before.vote_term.max(after.vote_term),
        };
        verify(&cut.dir.join("raft/log"), acked, load.payload)
            .unwrap_or_else(|error| panic!("round {round}: {before:?}, {after:?}: {error}"));
    }
    assert!(ghosts > 0, "no write failed and left unwritten data");
}

/// Identity, master keys, snapshots and projected files get their name only after a successful sync.
#[test]
fn a_file_that_is_written_whole_is_on_the_disk_if_it_can_be_read() {
    let Some(disk) = FailingDisk::new() else { return };
    let path = disk.dir().join("identity.json");
    durable::write_file_durably(&path, &[1; 5000]).unwrap();
    let filler = disk.fail();
    let error = durable::write_file_durably(&path, &vec![2; 3_000_000]).unwrap_err();
    assert!(error.to_string().contains("identity.json"), "{error}");
    fs::remove_file(filler).unwrap();
    assert_eq!(fs::read(&path).unwrap(), [1; 5000]);
    assert!(!disk.lacks("identity.json"));
    durable::write_file_durably(&path, &[3; 5000]).unwrap();
    assert!(!disk.lacks("identity.json"));
}

/// The disk, and the file system in memory that holds it.
struct FailingDisk {
    // Unmounted before `memory`.
    live: Mounted,
    memory: Mounted,
    _dir: tempfile::TempDir,
}

impl FailingDisk {
    /// `None`, with a message, where loop mounts are impossible.
    fn new() -> Option<Self> {
        let dir = tempfile::tempdir().unwrap();
        let made = Mounted::memory(MEMORY, dir.path().join("memory")).and_then(|memory| {
            let image = memory.dir.join("disk");
            make_ext4(&image, DISK)?;
            // Allocates the file system's own blocks, so that only new data can fail.
            let bytes = fs::read(&image).and_then(|bytes| fs::write(&image, bytes));
            bytes.map_err(|error| error.to_string())?;
            let live = Mounted::new(&image, dir.path().join("live"))?;
            Ok((live, memory))
        });
        match made {
            Ok((live, memory)) => Some(Self { live, memory, _dir: dir }),
            Err(reason) => {
                eprintln!("SKIPPED: failed_write: no loop mounts here: {reason}");
                None
            }
        }
    }

    fn dir(&self) -> &Path {
        &self.live.dir
    }

    /// Makes writes to blocks that are free now fail, until the returned file is removed.
    fn fail(&self) -> PathBuf {
        run("fstrim", &[self.live.dir.as_os_str()]).unwrap();
        let path = self.memory.dir.join("filler");
        let mut file = File::create(&path).unwrap();
        for size in [1 << 20, 1 << 12] {
            let block = vec![0xff; size];
            // Ends when the file system is full.
            while file.write_all(&block).is_ok() {}
        }
        path
    }

    /// A copy of the disk as it is now.
    fn power_cut(&self) -> Mounted {
        let image = self.memory.dir.with_file_name("cut.img");
        copy(&self.memory.dir.join("disk"), &image).unwrap();
        Mounted::new(&image, self.memory.dir.with_file_name("cut")).unwrap()
    }

    /// Whether the content on disk differs from what can be read in a file, although all of it counts as
    /// written.
    fn lacks(&self, name: &str) -> bool {
        // The first call reports the writes that failed.
        drop(run("sync", &[OsStr::new("-f"), self.live.dir.as_os_str()]));
        run("sync", &[OsStr::new("-f"), self.live.dir.as_os_str()]).unwrap();
        let on_disk = fs::read(self.power_cut().dir.join(name)).unwrap();
        on_disk != fs::read(self.live.dir.join(name)).unwrap()
    }
}
