//! RSA keys that the leader makes ahead. One takes a good part of a second, for which nobody who makes a tenant waits.

use std::sync::{Arc, Mutex, PoisonError};

use hellojohn_control::documents::{Alg, ClientDefaults};
use hellojohn_crypto::keys::UnsealedKey;

use super::KeyService;
use crate::control_plane::new_documents::defaults_of_new_tenants;

/// Most spare keys. They are only in memory.
const SPARE: usize = 4;

/// Private keys that belong to nobody yet. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub(crate) struct SpareKeys(Arc<Mutex<Vec<UnsealedKey>>>);

impl SpareKeys {
    /// A spare key for `alg`, if there is one.
    pub(crate) fn take(&self, alg: Alg) -> Option<UnsealedKey> {
        let mut keys = self.lock();
        let found = keys.iter().position(|key| key.alg() == alg)?;
        Some(keys.swap_remove(found))
    }

    /// Drops all, where this node does not lead.
    pub(crate) fn clear(&self) {
        self.lock().clear();
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Vec<UnsealedKey>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl KeyService {
    /// How many keys are made ahead.
    pub fn spare_key_count(&self) -> usize {
        self.spare_keys.lock().len()
    }

    /// Begins to make one more spare key, unless there are enough, a key is being made, or new tenants need none.
    pub(super) fn make_spare_key(&self) {
        let Ok(permit) = Arc::clone(&self.minting).try_acquire_owned() else { return };
        let needed =
            defaults_of_new_tenants(&self.plane.view(), self.client_defaults) == ClientDefaults::Compatible;
        if !needed || self.spare_key_count() >= SPARE {
            return;
        }
        let (sealing, spare) = (self.sealing.clone(), self.spare_keys.clone());
        tokio::task::spawn_blocking(move || {
            match sealing.new_private_key(Alg::Rs256) {
                Ok(key) => spare.lock().push(key),
                Err(error) => tracing::warn!(%error, "cannot make a spare signing key"),
            }
            drop(permit);
        });
    }
}
