//! One pass over the files: writes what changed between two views, or scans all of them. Writes are collected, so that
//! their fsyncs run in parallel. An error ends the work on one file, not the pass.
//!
//! `Pass::prepare_if_changed` writes a temporary file, and `Pass::finish` renames it.

use std::collections::{BTreeSet, HashMap};
use std::ffi::{OsStr, OsString};
use std::io;
use std::path::{Path, PathBuf};

use hellojohn_control::Timestamp;

use super::files::{Dir, FileKind, FileStamp, Unfinished};
use super::parallel;
use super::progress::PassProgress;
use super::quarantine::{MAX_DIRECTORIES, MAX_KEPT_BYTES, QUARANTINE, Quarantine};
use super::report::{KnownChanges, PassReport, ScanDepth};
use super::tree::ProjectedDocument;
use super::yaml;

/// Number of files whose fsyncs run together. Each needs two open descriptors.
const MAX_PENDING_WRITES: usize = 64;
/// After this many errors, the rest waits for the next pass.
const MAX_ERRORS: u32 = 16;
/// Largest file that can be a document of ours.
const MAX_FILE: u64 = 32 << 20;

/// What is remembered between passes.
#[derive(Debug, Default)]
pub(super) struct KnownFiles {
    /// Metadata of files that were written or found correct.
    pub(super) stamps: HashMap<PathBuf, FileStamp>,
    /// Directories that must be synced.
    unsynced: BTreeSet<PathBuf>,
}

/// The pass ends early: too many errors, or the process stops.
#[derive(Debug)]
pub(super) struct PassEnded;

/// What is at the name that a new file gets.
#[derive(Debug, Clone, Copy)]
enum ExistingFile {
    /// Nothing, or an older version, as expected before a write.
    NewOrOutdated,
    /// A file that was there is gone.
    Missing,
    /// A file with other content, and its size.
    Damaged(u64),
    /// No regular file.
    Blocked,
}

#[derive(Debug)]
struct PendingWrite {
    dir: Dir,
    name: OsString,
    file: Unfinished,
    before: ExistingFile,
}

/// The state of one pass.
#[derive(Debug)]
pub(super) struct Pass<'a> {
    pub(super) root: &'a Dir,
    pub(super) known_files: &'a mut KnownFiles,
    pub(super) known_changes: KnownChanges,
    pub(super) report: PassReport,
    quarantine: Quarantine,
    progress: &'a PassProgress,
    pending: Vec<PendingWrite>,
}

impl<'a> Pass<'a> {
    pub(super) fn new(
        root: &'a Dir,
        known_files: &'a mut KnownFiles,
        known_changes: KnownChanges,
        now: Timestamp,
        progress: &'a PassProgress,
    ) -> Self {
        let quarantine = Quarantine::at(now);
        Self {
            root,
            known_files,
            known_changes,
            report: PassReport::default(),
            quarantine,
            progress,
            pending: Vec::new(),
        }
    }

    /// Records the error of a step. [`PassEnded`] when there were too many.
    pub(super) fn record_result(&mut self, step: io::Result<()>) -> Result<(), PassEnded> {
        if let Err(error) = step {
            self.report.fail(&error);
        }
        if self.progress.step() && self.report.errors < MAX_ERRORS { Ok(()) } else { Err(PassEnded) }
    }

    /// Queues the write of a document if its file differs.
    pub(super) fn queue_write(&mut self, document: &ProjectedDocument) -> Result<(), PassEnded> {
        let step = self
            .directory(&document.directory())
            .and_then(|dir| self.prepare_if_changed(&dir, document, ScanDepth::Bytes));
        self.record_result(step)?;
        if self.pending.len() >= MAX_PENDING_WRITES { self.write_pending() } else { Ok(()) }
    }

    /// As `queue_write`, in an open directory.
    pub(super) fn queue_write_in(
        &mut self,
        dir: &Dir,
        document: &ProjectedDocument,
        depth: ScanDepth,
    ) -> Result<(), PassEnded> {
        let step = self.prepare_if_changed(dir, document, depth);
        self.record_result(step)?;
        if self.pending.len() >= MAX_PENDING_WRITES { self.write_pending() } else { Ok(()) }
    }

    fn prepare_if_changed(
        &mut self,
        dir: &Dir,
        document: &ProjectedDocument,
        depth: ScanDepth,
    ) -> io::Result<()> {
        let name = document.file_name();
        let path = dir.path().join(&name);
        let known = self.known_files.stamps.get(&path).copied();
        let stat = dir.stat(&name)?;
        let untouched = stat.is_some_and(|stat| known == Some(stat.stamp));
        if untouched && depth == ScanDepth::Stamps {
            return Ok(());
        }
        let bytes = yaml::render(document).map_err(io::Error::other)?;
        let before = match stat {
            None if known.is_some() || self.known_changes.complete => ExistingFile::Missing,
            None => ExistingFile::NewOrOutdated,
            Some(stat) if stat.kind != FileKind::File => ExistingFile::Blocked,
            Some(stat) => {
                if same_bytes(dir, &name, stat.stamp, &bytes)? {
                    return self.remember_correct_file(dir, &name, path, stat.stamp);
                }
                if (untouched && self.known_changes.known) || self.is_earlier(dir, &name, document)? {
                    ExistingFile::NewOrOutdated
                } else {
                    ExistingFile::Damaged(stat.stamp.size)
                }
            }
        };
        let file = dir.prepare(&name, &bytes)?;
        self.pending.push(PendingWrite { dir: dir.again()?, name, file, before });
        Ok(())
    }

    fn is_earlier(&self, dir: &Dir, name: &OsStr, document: &ProjectedDocument) -> io::Result<bool> {
        Ok(self.known_changes.earlier && yaml::is_earlier(document, &dir.read(name, MAX_FILE)?))
    }

    fn remember_correct_file(
        &mut self,
        dir: &Dir,
        name: &OsStr,
        path: PathBuf,
        stamp: FileStamp,
    ) -> io::Result<()> {
        let stamp = if stamp.is_private() {
            stamp
        } else {
            let stamp = dir.make_file_private(name)?;
            self.record_repair(&path, "its permissions were open to others");
            stamp
        };
        self.known_files.stamps.insert(path, stamp);
        Ok(())
    }

    /// Records that a file was repaired which something else had changed.
    pub(super) fn record_repair(&mut self, path: &Path, why: &str) {
        self.report.repairs += 1;
        tracing::warn!(?path, why, "file edited by hand or damaged; repaired from the state");
    }

    /// Syncs all written files and renames them to their names.
    pub(super) fn write_pending(&mut self) -> Result<(), PassEnded> {
        let pending = std::mem::take(&mut self.pending);
        let synced = parallel::each(&pending, |pending| pending.file.sync());
        let mut ended = Ok(());
        for (pending, synced) in pending.iter().zip(synced) {
            let step = synced.and_then(|()| self.finish(pending));
            if step.is_err() {
                // Best effort; the next scan removes it too.
                drop(pending.dir.discard(&pending.file));
            }
            ended = ended.and(self.record_result(step));
        }
        ended
    }

    fn finish(&mut self, pending: &PendingWrite) -> io::Result<()> {
        let PendingWrite { dir, name, file, before } = pending;
        match before {
            ExistingFile::NewOrOutdated | ExistingFile::Missing => {}
            ExistingFile::Damaged(size) => self.keep_copy(dir, name, *size),
            ExistingFile::Blocked => {
                if !self.quarantine_entry(dir, name)? {
                    return Err(io::Error::other(format!(
                        "{:?} is no regular file and cannot be moved away: quarantine/ is full, empty it",
                        dir.path().join(name)
                    )));
                }
            }
        }
        let stamp = dir.finish(file, name)?;
        self.report.written += 1;
        let path = dir.path().join(name);
        match before {
            ExistingFile::NewOrOutdated => {}
            ExistingFile::Missing => self.record_repair(&path, "it was missing"),
            ExistingFile::Damaged(_) => self.record_repair(&path, "its content differed"),
            ExistingFile::Blocked => self.record_repair(&path, "something else had its name"),
        }
        self.known_files.stamps.insert(path, stamp);
        self.known_files.unsynced.insert(dir.path().to_owned());
        Ok(())
    }

    /// Keeps a copy of the content that is about to be replaced. The repair continues if that fails.
    fn keep_copy(&mut self, dir: &Dir, name: &OsStr, size: u64) {
        let path = dir.path().join(name);
        let kept = if self.quarantine.may_keep(size) {
            self.quarantine_dir(dir).and_then(|to| to.map(|to| dir.link_to(name, &to)).transpose())
        } else {
            tracing::warn!(
                ?path,
                limit = MAX_KEPT_BYTES,
                "too many damaged bytes in one pass to keep a copy"
            );
            return;
        };
        match kept {
            Ok(Some(())) => self.report.quarantined += 1,
            Ok(None) => {
                tracing::warn!(
                    ?path,
                    limit = MAX_DIRECTORIES,
                    "quarantine/ is full: no copy is kept; empty it"
                );
            }
            Err(error) => tracing::warn!(?path, %error, "no copy of the damaged file is kept"),
        }
    }

    /// Moves an unknown file or directory to the quarantine. Returns `false` if that is full.
    pub(super) fn quarantine_entry(&mut self, dir: &Dir, name: &OsStr) -> io::Result<bool> {
        let path = dir.path().join(name);
        let Some(to) = self.quarantine_dir(dir)? else {
            self.report.blocked.get_or_insert_with(|| {
                format!(
                    "{path:?} is unknown to the state and quarantine/ is full ({MAX_DIRECTORIES}): empty it"
                )
            });
            return Ok(false);
        };
        dir.move_to(name, &to)?;
        self.known_files.unsynced.insert(dir.path().to_owned());
        self.report.quarantined += 1;
        tracing::warn!(?path, to = ?to.path(), "file unknown to the state; moved to {QUARANTINE}/");
        Ok(true)
    }

    fn quarantine_dir(&mut self, dir: &Dir) -> io::Result<Option<Dir>> {
        let unsynced = &mut self.known_files.unsynced;
        self.quarantine.place(self.root, dir.path(), |touched| {
            unsynced.insert(touched.to_owned());
        })
    }

    /// Removes the file of a deleted document, and directories that become empty. A file that was changed is moved to
    /// the quarantine instead.
    pub(super) fn remove(&mut self, path: &Path) -> Result<(), PassEnded> {
        let step = self.remove_file(path);
        self.record_result(step)
    }

    fn remove_file(&mut self, path: &Path) -> io::Result<()> {
        let (Some(parent), Some(name)) = (path.parent(), path.file_name()) else { return Ok(()) };
        let dir = match self.root.descend(parent) {
            // The directory was replaced by something else, which the scan repairs.
            Err(error) if error.kind() == io::ErrorKind::NotADirectory => {
                self.known_files.stamps.remove(path);
                return Ok(());
            }
            opened => opened?,
        };
        if let Some(dir) = dir {
            match dir.stat(name)? {
                None => {}
                Some(stat) if self.known_files.stamps.get(path) == Some(&stat.stamp) => {
                    dir.unlink(name)?;
                    self.report.removed += 1;
                }
                Some(_) => {
                    self.quarantine_entry(&dir, name)?;
                }
            }
            self.known_files.unsynced.insert(parent.to_owned());
        }
        self.known_files.stamps.remove(path);
        self.remove_empty_directories(parent)
    }

    fn remove_empty_directories(&mut self, directory: &Path) -> io::Result<()> {
        let mut directory = directory;
        // `tenants/` and `keys/` stay.
        while let (Some(parent), Some(name)) = (directory.parent(), directory.file_name())
            && !parent.as_os_str().is_empty()
        {
            let gone = match self.root.descend(parent)? {
                Some(dir) => dir.remove_if_empty(name)?,
                None => true,
            };
            if !gone {
                break;
            }
            self.known_files.unsynced.remove(directory);
            self.known_files.unsynced.insert(parent.to_owned());
            directory = parent;
        }
        Ok(())
    }

    /// Opens the directory at `path` below the root, and creates it if it is missing.
    pub(super) fn directory(&mut self, path: &Path) -> io::Result<Dir> {
        let mut dir = self.root.again()?;
        for name in path {
            let (child, new) = dir.child_or_new(name)?;
            if new {
                self.known_files.unsynced.insert(dir.path().to_owned());
            }
            dir = child;
        }
        Ok(dir)
    }

    /// Syncs changed directories. Those that fail are synced in the next pass.
    pub(super) fn sync_directories(&mut self) -> Result<(), PassEnded> {
        let all: Vec<PathBuf> = self.known_files.unsynced.iter().cloned().collect();
        for paths in all.chunks(MAX_PENDING_WRITES) {
            let root = self.root;
            let synced = parallel::each(paths, |path| match root.descend(path)? {
                Some(dir) => dir.sync(),
                // It was removed again. Syncing its parent makes that durable.
                None => Ok(()),
            });
            for (path, synced) in paths.iter().zip(synced) {
                if synced.is_ok() {
                    self.known_files.unsynced.remove(path);
                }
                self.record_result(synced)?;
            }
        }
        Ok(())
    }

    /// The report of the pass. Removes unfinished files.
    pub(super) fn into_report(self) -> PassReport {
        for pending in &self.pending {
            // Best effort; the next scan removes it too.
            drop(pending.dir.discard(&pending.file));
        }
        self.report
    }
}

fn same_bytes(dir: &Dir, name: &OsStr, stamp: FileStamp, bytes: &[u8]) -> io::Result<bool> {
    let size = u64::try_from(bytes.len()).unwrap_or(u64::MAX);
    Ok(stamp.size == size && dir.read(name, size.saturating_add(1))? == bytes)
}
