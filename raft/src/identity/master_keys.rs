//! Fingerprints of the master keys that the secrets on this disk are sealed with.
//!
//! Other nodes could not open what a node sealed with another master key, so a node with another key does not start. A
//! fingerprint does not reveal its key.

use std::path::Path;

use serde::{Deserialize, Serialize};

use super::{IdentityError, MASTER_KEYS_FILE};
use crate::durable;
use crate::settings::KeyFingerprints;

const FORMAT_VERSION: u64 = 1;
const MAX_BYTES: u64 = 4096;

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct StoredFingerprints {
    format_version: u64,
    fingerprints: KeyFingerprints,
}

/// Checks the master keys of a starting node against the fingerprints on this disk. Returns whether they are those of
/// its primary keys `own`. Blocks on the disk.
///
/// # Errors
/// [`IdentityError::OtherMasterKey`] when they are neither those of `own` nor of `secondary`; [`IdentityError::Invalid`],
/// [`IdentityError::UnknownVersion`], [`IdentityError::Io`].
pub(crate) fn check(
    raft_dir: &Path,
    own: &KeyFingerprints,
    secondary: Option<&KeyFingerprints>,
) -> Result<bool, IdentityError> {
    super::store::store_anew(&raft_dir.join(MASTER_KEYS_FILE))?;
    compare(raft_dir, own, secondary)
}

/// As [`check`], without any write.
pub(crate) fn compare(
    raft_dir: &Path,
    own: &KeyFingerprints,
    secondary: Option<&KeyFingerprints>,
) -> Result<bool, IdentityError> {
    let Some(kept) = stored_fingerprints(raft_dir)? else { return Ok(false) };
    let secondary = secondary.unwrap_or(own);
    let settings = [
        ("SIGNING_MASTER_KEY", kept.signing == own.signing || kept.signing == secondary.signing),
        ("SECRETBOX_MASTER_KEY", kept.secretbox == own.secretbox || kept.secretbox == secondary.secretbox),
    ];
    match settings.into_iter().find(|(_, same)| !same) {
        Some((setting, _)) => {
            Err(IdentityError::OtherMasterKey { path: raft_dir.join(MASTER_KEYS_FILE), setting })
        }
        None => Ok(kept == *own),
    }
}

/// Stores the fingerprints of the master keys on this disk. Durable when it returns `Ok`. Blocks on the disk.
pub(crate) fn store(raft_dir: &Path, own: &KeyFingerprints) -> Result<(), IdentityError> {
    let path = raft_dir.join(MASTER_KEYS_FILE);
    let kept = StoredFingerprints { format_version: FORMAT_VERSION, fingerprints: own.clone() };
    let mut bytes = serde_json::to_vec_pretty(&kept)
        .map_err(|error| IdentityError::Refused { path: path.clone(), reason: error.to_string() })?;
    bytes.push(b'\n');
    durable::write_file_durably(&path, &bytes).map_err(IdentityError::io("write", &path))
}

/// Copies the fingerprints from `from` to `to`, if there are any. Durable when it returns `Ok`. Blocks on the disk.
pub(crate) fn copy(from: &Path, to: &Path) -> Result<(), IdentityError> {
    stored_fingerprints(from)?.map_or(Ok(()), |fingerprints| store(to, &fingerprints))
}

/// The stored fingerprints, if there are any. Changes nothing, so a node may be running. Blocks on the disk.
pub fn stored_fingerprints(raft_dir: &Path) -> Result<Option<KeyFingerprints>, IdentityError> {
    let path = raft_dir.join(MASTER_KEYS_FILE);
    let kept: Option<StoredFingerprints> = super::store::read_versioned(&path, MAX_BYTES, FORMAT_VERSION)?;
    Ok(kept.map(|kept| kept.fingerprints))
}
