//! File systems in files, mounted through loop devices. Such a file holds what an honest disk would hold.
//! Needs root.

use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

/// Makes an empty ext4 of this size.
pub(crate) fn make_ext4(image: &Path, bytes: u64) -> Result<(), String> {
    fs::File::create(image).and_then(|file| file.set_len(bytes)).map_err(|error| error.to_string())?;
    run("mkfs.ext4", &[OsStr::new("-q"), OsStr::new("-F"), image.as_os_str()])
}

/// Copies an image as a sparse file.
pub(crate) fn copy(image: &Path, to: &Path) -> Result<(), String> {
    run("cp", &[OsStr::new("--sparse=always"), image.as_os_str(), to.as_os_str()])
}

/// A mounted file system. Unmounted when dropped, also when a test fails.
pub(crate) struct Mounted {
    pub(crate) dir: PathBuf,
}

impl Mounted {
    /// Mounts an image.
    pub(crate) fn new(image: &Path, dir: PathBuf) -> Result<Self, String> {
        Self::with(&[OsStr::new("-o"), OsStr::new("loop"), image.as_os_str()], dir)
    }

    /// Mounts a file system in memory of this size.
    pub(crate) fn memory(bytes: u64, dir: PathBuf) -> Result<Self, String> {
        let options = format!("size={bytes}");
        let args = ["-t", "tmpfs", "-o", &options, "tmpfs"].map(OsStr::new);
        Self::with(&args, dir)
    }

    fn with(args: &[&OsStr], dir: PathBuf) -> Result<Self, String> {
        fs::create_dir_all(&dir).map_err(|error| error.to_string())?;
        run("mount", &[args, &[dir.as_os_str()]].concat())?;
        Ok(Self { dir })
    }
}

impl Drop for Mounted {
    fn drop(&mut self) {
        // sled closes its file a moment after the last handle is dropped.
        let deadline = Instant::now() + Duration::from_secs(5);
        while run("umount", &[self.dir.as_os_str()]).is_err() {
            if Instant::now() > deadline {
                eprintln!("detaching {} lazily", self.dir.display());
                drop(run("umount", &[OsStr::new("-l"), self.dir.as_os_str()]));
                return;
            }
        }
    }
}

/// Runs a program to its end.
pub(crate) fn run(program: &str, args: &[&OsStr]) -> Result<(), String> {
    let output = Command::new(program).args(args).output().map_err(|error| format!("{program}: {error}"))?;
    if output.status.success() {
        return Ok(());
    }
    Err(format!("{program}: {}", String::from_utf8_lossy(&output.stderr).trim()))
}
