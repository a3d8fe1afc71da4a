//! The parts of an archive: the manifest, the snapshot of the control plane, and one dump for each database.
//!
//! A part is any number of encrypted frames, and then an empty one. The manifest says how many parts follow, so a
//! reader notices an archive that was cut anywhere.

use std::path::Path;
use std::sync::Arc;

use hellojohn_cluster::offline::Archive;
use hellojohn_config::Config;
use hellojohn_control::{Slug, Timestamp};
use hellojohn_crypto::backup_stream::{BackupDecryptor, BackupEncryptor, BackupStreamError, MAX_FRAME};
use hellojohn_crypto::secret::SecretBytes;
use hellojohn_domain::rng::Rng;
use serde::{Deserialize, Serialize};

use super::failed;
use super::folder::{BackupFolder, BackupInput, BackupOutput};
use crate::boot::assemble::sealers;
use crate::cli::cluster::key_check::{check_master_keys, other_master_key};
use crate::cli::error::CommandError;

/// What an archive contains. Later releases must read it, so a new field needs a default.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct BackupManifest {
    pub(super) made_at: Timestamp,
    pub(super) release: String,
    pub(super) key_ids: Vec<String>,
    /// In the order of their parts.
    pub(super) databases: Vec<DumpedDatabase>,
    /// Tenants whose own database could not be reached.
    pub(super) missing: Vec<Slug>,
}

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct DumpedDatabase {
    pub(super) is_global: bool,
    /// The tenants whose `settings.userStore.dsn` leads to it.
    pub(super) tenants: Vec<Slug>,
    pub(super) schema: String,
}

impl DumpedDatabase {
    pub(super) fn label(&self) -> String {
        if self.is_global {
            "the global database".to_owned()
        } else {
            format!("the database of {}", joined(&self.tenants))
        }
    }
}

pub(super) fn joined(tenants: &[Slug]) -> String {
    tenants.iter().map(Slug::as_str).collect::<Vec<_>>().join(", ")
}

pub(super) struct BackupWriter<'a, 'b> {
    output: &'a mut BackupOutput<'b>,
    encryptor: Box<BackupEncryptor>,
}

impl<'a, 'b> BackupWriter<'a, 'b> {
    /// Writes all that comes before the dumps.
    pub(super) async fn begin(
        output: &'a mut BackupOutput<'b>,
        manifest: &BackupManifest,
        snapshot: &[u8],
        config: &Config,
        rng: Arc<dyn Rng>,
    ) -> Result<Self, CommandError> {
        let (_, secretbox) = sealers(config).map_err(failed)?;
        let (encryptor, header) = BackupEncryptor::new(&secretbox, rng).map_err(failed)?;
        let mut writer = Self { output, encryptor: Box::new(encryptor) };
        writer.output.write(&header).await?;
        let manifest = serde_json::to_vec(manifest).map_err(failed)?;
        for part in [manifest.as_slice(), snapshot] {
            writer.write(part).await?;
            writer.end_part().await?;
        }
        Ok(writer)
    }

    pub(super) async fn write(&mut self, bytes: &[u8]) -> Result<(), CommandError> {
        for content in bytes.chunks(MAX_FRAME) {
            self.output.write(&self.encryptor.frame(content).map_err(failed)?).await?;
        }
        Ok(())
    }

    pub(super) async fn end_part(&mut self) -> Result<(), CommandError> {
        self.output.write(&self.encryptor.frame(&[]).map_err(failed)?).await
    }
}

pub(super) struct BackupReader<'a> {
    place: String,
    input: BackupInput<'a>,
    decryptor: Box<BackupDecryptor>,
}

impl<'a> BackupReader<'a> {
    /// Reads the manifest. The snapshot is next.
    pub(super) async fn open(
        folder: &'a BackupFolder,
        name: &str,
        config: &Config,
    ) -> Result<(Self, BackupManifest), CommandError> {
        let (_, secretbox) = sealers(config).map_err(failed)?;
        let decryptor = Box::new(BackupDecryptor::new(secretbox));
        let mut reader = Self { place: folder.place_of(name), input: folder.open(name)?, decryptor };
        let manifest = reader.read_part().await?;
        let manifest =
            serde_json::from_slice(&manifest).map_err(|error| reader.unusable(&error.to_string()))?;
        Ok((reader, manifest))
    }

    /// The next bytes of the current part; `None` at its end.
    pub(super) async fn read(&mut self) -> Result<Option<SecretBytes>, CommandError> {
        loop {
            match self.decryptor.next_frame() {
                Ok(Some(content)) => return Ok((!content.expose().is_empty()).then_some(content)),
                Ok(None) => {}
                Err(BackupStreamError::OtherMasterKey { needed, held }) => {
                    return Err(other_master_key("SECRETBOX_MASTER_KEY", &needed, &held));
                }
                Err(error) => return Err(self.unusable(&error.to_string())),
            }
            let bytes = self.input.read().await?;
            if bytes.is_empty() {
                return Err(self.unusable("its end is missing"));
            }
            self.decryptor.push(&bytes);
        }
    }

    async fn read_part(&mut self) -> Result<Vec<u8>, CommandError> {
        let mut part = Vec::new();
        while let Some(content) = self.read().await? {
            part.extend_from_slice(content.expose());
        }
        Ok(part)
    }

    /// Authenticates the rest of the current part.
    pub(super) async fn skip_part(&mut self) -> Result<(), CommandError> {
        while self.read().await?.is_some() {}
        Ok(())
    }

    pub(super) fn unusable(&self, why: &str) -> CommandError {
        CommandError::failed(format!("{} cannot be used: {why}", self.place))
            .remedy("use another copy of it, or name an older archive")
    }
}

/// Authenticates every byte of an archive, and checks the master keys. Returns its manifest and its control plane.
pub(super) async fn verify_archive(
    folder: &BackupFolder,
    name: &str,
    config: &Config,
) -> Result<(BackupManifest, Archive), CommandError> {
    let (mut reader, manifest) = BackupReader::open(folder, name, config).await?;
    let snapshot = Archive::decode(Path::new(name), reader.read_part().await?).map_err(failed)?;
    check_master_keys(&snapshot, config)?;
    for _ in &manifest.databases {
        reader.skip_part().await?;
    }
    if !reader.decryptor.is_drained() || !reader.input.read().await?.is_empty() {
        return Err(reader.unusable("bytes were added at its end"));
    }
    Ok((manifest, snapshot))
}
