//! What the state knows about master keys. It has their ids, never the keys.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::documents::{KeySet, SecretHash};
use crate::{Image, Sealed, View};

/// A secret that was sealed again with another master key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ResealedValue {
    /// The tenant in whose settings or keys it is, or the global keys.
    pub owner: KeySet,
    /// Hash of the value that it replaces. That value itself must not enter the log again.
    pub replaces: SecretHash,
    /// The new value.
    pub sealed: Sealed,
}

impl Sealed {
    /// The hash for [`ResealedValue::replaces`].
    pub fn digest(&self) -> SecretHash {
        SecretHash::new(Sha256::digest(self.as_str().as_bytes()).into())
    }
}

/// The result of a reseal: all stored secrets, also those in the databases, have these master keys.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FinishedReseal {
    /// Id of the signing master key.
    pub signing: String,
    /// Id of the secretbox master key.
    pub secretbox: String,
    /// The keys that hashed older recovery codes, by the id of the master key from which each was derived.
    pub recovery_keys: BTreeMap<String, Sealed>,
}

impl View {
    /// The last reseal that was finished.
    pub fn finished_reseal(&self) -> Option<&FinishedReseal> {
        self.state().reseal.as_deref()
    }
}

/// The ids of the master keys that a state needs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MasterKeyIds {
    /// For its signing keys.
    pub signing: BTreeSet<String>,
    /// For its other secrets.
    pub secretbox: BTreeSet<String>,
}

impl Image {
    /// The master keys that its signing keys and secrets need.
    pub fn master_key_ids(&self) -> MasterKeyIds {
        let keys = self.global_keys.iter().chain(self.tenants.iter().flat_map(|image| &image.keys));
        let settings = self.tenants.iter().flat_map(|image| image.tenant.settings.secrets());
        let recovery_keys = self.reseal.iter().flat_map(|reseal| reseal.recovery_keys.values());
        MasterKeyIds {
            signing: keys.map(|key| key.private_key.key_id().to_owned()).collect(),
            secretbox: settings.chain(recovery_keys).map(|secret| secret.key_id().to_owned()).collect(),
        }
    }
}
