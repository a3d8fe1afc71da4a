//! An archive: a state of the control plane in a separate file. It has the format of the snapshots (see
//! [`crate::snapshot`]), so a file from a node's `raft/snapshots/` is an archive too.
//!
//! Every archive is checked completely when it is read: its checksum, its documents, and that header and content name
//! the same cluster.

mod metadata;
mod summary;

#[cfg(test)]
mod tests;

pub(crate) use metadata::{from_fields, meta, to_fields};
pub use summary::{ArchiveSummary, MemberSummary};

use std::io;
use std::path::{Path, PathBuf};

use hellojohn_control::{Image, ImageError, Issuer, Timestamp};
use sha2::{Digest as _, Sha256};

use crate::durable;
use crate::replica::Replica;
use crate::snapshot::{self, SnapshotError};
use crate::types::SnapshotMeta;

/// Largest snapshot or archive that is written or read.
pub const MAX_BYTES: u64 = 2 * 1024 * 1024 * 1024;

/// Why an archive cannot be read or written.
#[derive(Debug, thiserror::Error)]
pub enum ArchiveError {
    /// The file is damaged, of another format, or cannot be read or written.
    #[error(transparent)]
    File(#[from] SnapshotError),
    /// The checksum is right, but the content is not a state that this release can read.
    #[error("archive: {}: {reason}", path.display())]
    Content {
        /// The file.
        path: PathBuf,
        /// What does not decode.
        reason: ImageError,
    },
    /// The parts of the file contradict each other.
    #[error("archive: {} does not make sense: {reason}", path.display())]
    Contradiction {
        /// The file.
        path: PathBuf,
        /// Which parts contradict each other.
        reason: String,
    },
    /// The file exists already, and is not replaced.
    #[error("archive: {} exists already; give another name, or remove it first", path.display())]
    Exists {
        /// The file.
        path: PathBuf,
    },
    /// The file cannot be written.
    #[error("archive: {0}")]
    Write(io::Error),
}

/// A state of the control plane with its position in the log.
#[derive(Debug, Clone, PartialEq)]
pub struct Archive {
    pub(crate) meta: SnapshotMeta,
    pub(crate) image: Image,
    pub(crate) created_at: Timestamp,
}

/// An archive with size and hash of its file.
#[derive(Debug, Clone, PartialEq)]
pub struct ArchiveFile {
    /// Summarizes the archive.
    pub archive: Archive,
    /// Bytes of the file.
    pub size: u64,
    /// SHA-256 of the file, lower-case hex.
    pub sha256: String,
}

impl Archive {
    /// An archive of `image`, whose position in the log is in `meta`.
    pub(crate) fn new(meta: SnapshotMeta, image: Image, created_at: Timestamp) -> Self {
        Self { meta, image, created_at }
    }

    /// Reads a file and checks all of it.
    ///
    /// # Errors
    /// [`ArchiveError`] names the file and what is wrong with it.
    pub fn read(path: &Path) -> Result<Self, ArchiveError> {
        Self::checked(path, snapshot::read(path, MAX_BYTES)?)
    }

    /// As [`Self::read`], with size and hash of the file.
    pub fn read_file(path: &Path) -> Result<ArchiveFile, ArchiveError> {
        let bytes = snapshot::read_bytes(path, MAX_BYTES)?;
        let size = u64::try_from(bytes.len()).unwrap_or(u64::MAX);
        let sha256 = Sha256::digest(&bytes).iter().map(|byte| format!("{byte:02x}")).collect();
        Ok(ArchiveFile { archive: Self::decode(path, bytes)?, size, sha256 })
    }

    /// Parses and checks the content of a file. `path` is only for errors.
    ///
    /// # Errors
    /// [`ArchiveError`] names the file and what is wrong with it.
    pub fn decode(path: &Path, bytes: Vec<u8>) -> Result<Self, ArchiveError> {
        Self::checked(path, snapshot::decode(path, bytes)?)
    }

    fn checked(
        path: &Path,
        (header, payload): (snapshot::SnapshotHeader, Vec<u8>),
    ) -> Result<Self, ArchiveError> {
        let content = |reason| ArchiveError::Content { path: path.to_owned(), reason };
        let contradiction = |reason: String| ArchiveError::Contradiction { path: path.to_owned(), reason };
        let meta = from_fields(&header.meta)
            .map_err(|error| contradiction(format!("its membership does not decode: {error}")))?;
        let image = Image::decode(&payload).map_err(content)?;
        // Install it like a node does, which checks that the documents fit together.
        Replica::new(Issuer::new("")).install(&meta, image.clone()).map_err(content)?;
        let cluster_id = cluster_id(&image);
        if header.meta.cluster_id != cluster_id {
            let named = |id: Option<String>| id.unwrap_or_else(|| "none".to_owned());
            return Err(contradiction(format!(
                "its header names cluster {}, its content cluster {}",
                named(header.meta.cluster_id),
                named(cluster_id)
            )));
        }
        if meta.last_log_id.is_none() && image.formation.is_some() {
            return Err(contradiction("it holds a state, but no entry that made it".to_owned()));
        }
        Ok(Self { meta, image, created_at: Timestamp::from_millis(header.meta.created_at_ms) })
    }

    /// The bytes of the file. The same archive always gives the same.
    ///
    /// # Errors
    /// When it is too large.
    pub fn encode(&self, path: &Path) -> Result<Vec<u8>, ArchiveError> {
        let content = |reason| ArchiveError::Content { path: path.to_owned(), reason };
        let payload = self.image.encode().map_err(content)?;
        let fields = to_fields(&self.meta, cluster_id(&self.image), self.created_at)
            .map_err(|error| content(error.into()))?;
        Ok(snapshot::encode(path, fields, &payload, MAX_BYTES)?)
    }

    /// The documents and keys.
    pub fn image(&self) -> &Image {
        &self.image
    }

    /// The state, for the changes that a restore makes.
    pub fn image_mut(&mut self) -> &mut Image {
        &mut self.image
    }

    /// The index of the last entry that is inside; 0 for the state before any.
    pub fn index(&self) -> u64 {
        self.meta.last_log_id.map_or(0, |id| id.index)
    }
}

/// The id of the cluster that a state belongs to.
pub(crate) fn cluster_id(image: &Image) -> Option<String> {
    image.formation.as_ref().map(|formation| formation.cluster_id.to_string())
}

/// Writes an archive to a new file. It is durable when this returns `Ok`. Only the owner can read it, because it has
/// the sealed secrets of every tenant.
///
/// # Errors
/// [`ArchiveError::Exists`], [`ArchiveError::Write`].
pub fn write_new(path: &Path, bytes: &[u8]) -> Result<(), ArchiveError> {
    match path.symlink_metadata() {
        Ok(_) => return Err(ArchiveError::Exists { path: path.to_owned() }),
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        Err(error) => return Err(ArchiveError::Write(error)),
    }
    durable::write_file_durably(path, bytes).map_err(ArchiveError::Write)
}
