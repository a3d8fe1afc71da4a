//! Crashes of the process and of the machine: everything that was acknowledged must be there afterwards.
//!
//! `kill -9` keeps the page cache, so it cannot show a missing sync. A power cut does not: the log lives on
//! an ext4 image in memory, the writer is stopped at some moment, and a copy of the image (what an honest
//! disk holds at that moment) is mounted and read. Needs root and loop mounts.

#![expect(clippy::unwrap_used, clippy::panic, reason = "helpers of tests fail the test")]

use std::path::{Path, PathBuf};

use hellojohn_raft::log::LogDurability;

use super::ext4_images::{Mounted, copy, make_ext4};
use super::log_writer::{Acked, LogWriterProcess, WriterLoad, verify};

const ROUNDS: usize = 20;
/// Rounds with large entries, whose images are slow to copy.
const LARGE_ROUNDS: usize = 6;
const IMAGE_BYTES: u64 = 192 * 1024 * 1024;

/// After SIGKILL at any point no acknowledged entry or vote is missing, and nothing is half written.
#[test]
fn kill_nine_loses_nothing_in_many_rounds() {
    let dir = tempfile::tempdir().unwrap();
    let load =
        WriterLoad { durability: LogDurability::Synced, per_second: 0, payload: 700, count: 0, keep: 300 };
    let mut all = Acked::default();
    for round in 0..ROUNDS {
        let mut writer = LogWriterProcess::start(dir.path(), load);
        writer.wait_for(20 + round * 37 % 400);
        let acked = writer.kill();
        all.last_index = all.last_index.max(acked.last_index);
        all.vote_term = all.vote_term.max(acked.vote_term);
        verify(dir.path(), all, load.payload).unwrap_or_else(|error| panic!("round {round}: {error}"));
    }
}

#[test]
fn power_cut_at_full_rate_loses_nothing() {
    no_loss(
        ROUNDS,
        WriterLoad { durability: LogDurability::Synced, per_second: 0, payload: 300, count: 0, keep: 200 },
    );
}

/// Entries of several chunks, so that the order inside one entry matters too.
#[test]
fn power_cut_with_large_entries_loses_nothing() {
    no_loss(
        LARGE_ROUNDS,
        WriterLoad { durability: LogDurability::Synced, per_second: 0, payload: 60_000, count: 0, keep: 30 },
    );
}

#[test]
fn power_cut_at_twenty_writes_a_second_loses_nothing() {
    no_loss(
        ROUNDS,
        WriterLoad { durability: LogDurability::Synced, per_second: 20, payload: 300, count: 0, keep: 0 },
    );
}

/// Shows that the other tests here can fail: without the explicit sync, acknowledged entries are lost.
#[test]
fn power_cut_without_the_explicit_sync_loses_entries() {
    let Some(bench) = PowerCutBench::prepare("the run without sync") else { return };
    let load = WriterLoad {
        durability: LogDurability::PageCacheOnly,
        per_second: 0,
        payload: 300,
        count: 0,
        keep: 0,
    };
    let losses: Vec<String> = (0..5).filter_map(|round| bench.round(load, 50 + round * 40).err()).collect();
    eprintln!("power_cut without sync: {} of 5 cuts lost data: {losses:?}", losses.len());
    assert!(!losses.is_empty(), "this bench cannot show a missing sync, so its other results mean nothing");
}

fn no_loss(rounds: usize, load: WriterLoad) {
    let Some(bench) = PowerCutBench::prepare(&format!("{load:?}")) else { return };
    for round in 0..rounds {
        let appends = if load.per_second == 0 { 30 + round * 53 % 600 } else { 6 + round * 5 % 12 };
        let appends = if load.payload > 10_000 { appends / 3 } else { appends };
        bench.round(load, appends).unwrap_or_else(|error| panic!("round {round}: {error}"));
    }
}

/// A directory in memory with an empty ext4 image.
struct PowerCutBench {
    dir: tempfile::TempDir,
}

impl PowerCutBench {
    /// `None`, with a message, where loop mounts are impossible.
    fn prepare(what: &str) -> Option<Self> {
        let memory = Path::new("/dev/shm");
        let dir = if memory.is_dir() { tempfile::tempdir_in(memory) } else { tempfile::tempdir() }.unwrap();
        let bench = Self { dir };
        let ready = make_ext4(&bench.path("empty.img"), IMAGE_BYTES).and_then(|()| {
            let copy = bench.copy_of(&bench.path("empty.img"), "probe.img")?;
            Mounted::new(&copy, bench.path("probe")).map(drop)
        });
        match ready {
            Ok(()) => Some(bench),
            Err(reason) => {
                eprintln!("SKIPPED: power_cut ({what}): no loop mounts here: {reason}");
                None
            }
        }
    }

    /// One power cut: everything that was acknowledged before it must be on the disk.
    fn round(&self, load: WriterLoad, appends: usize) -> Result<(), String> {
        let live_image = self.copy_of(&self.path("empty.img"), "live.img")?;
        let cut_image;
        let acked;
        {
            let live = Mounted::new(&live_image, self.path("live"))?;
            let mut writer = LogWriterProcess::start(&live.dir.join("raft/log"), load);
            writer.wait_for(appends);
            writer.freeze();
            cut_image = self.copy_of(&live_image, "cut.img")?;
            acked = writer.kill();
        }
        let cut = Mounted::new(&cut_image, self.path("cut"))?;
        verify(&cut.dir.join("raft/log"), acked, load.payload).map_err(|error| format!("{acked:?}: {error}"))
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn copy_of(&self, image: &Path, name: &str) -> Result<PathBuf, String> {
        let target = self.path(name);
        copy(image, &target)?;
        Ok(target)
    }
}
