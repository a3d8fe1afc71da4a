//! Imports the signing key of another system, as a rotation to that key.
//!
//! A tenant's administrator may not import. With the key, they could sign tokens of any user of the tenant, without an
//! audit event and after they have lost their role.

use hellojohn_api::operations::keys::RotationOptions;
use hellojohn_control::View;
use hellojohn_control::documents::{KeySet, NewKey};
use hellojohn_crypto::keys::{KeyImportError, UnsealedKey};
use hellojohn_crypto::secret::SecretString;

use super::{FinishedRotation, KeyService};
use crate::error::refusals;
use crate::{Error, Result, WriteContext};

impl KeyService {
    /// Replaces the set's key of the same algorithm by this one.
    ///
    /// # Errors
    /// `forbidden`, `validation_failed`, and those of [`Self::rotate_keys`].
    pub async fn import_key(
        &self,
        context: &WriteContext,
        set: KeySet,
        text: &SecretString,
        kid: Option<&str>,
        rotation: RotationOptions,
    ) -> Result<FinishedRotation> {
        context.principal.rights.check_installation()?;
        let key = UnsealedKey::import(text.expose(), kid).map_err(refuse_key)?;
        self.check_may_seal(key.alg())?;
        let tenant = match &set {
            KeySet::Global => None,
            KeySet::Tenant(slug) => Some(slug),
        };
        let key = self.sealing.seal_key(tenant, key).map_err(refusals::from_seal_failure)?;
        let rotation = RotationOptions { alg: Some(key.alg), ..rotation };
        let rotated = self.rotate_to(context, set.clone(), rotation, Some(&key)).await?;
        // The write's own record shows an ordinary rotation.
        tracing::info!(
            target: "audit",
            actor = context.principal.actor(),
            set = String::from(set),
            kid = key.kid.as_str(),
            "a signing key was imported"
        );
        Ok(rotated)
    }
}

fn refuse_key(error: KeyImportError) -> Error {
    let (field, code) = match error {
        KeyImportError::NoKid => ("kid", "required"),
        KeyImportError::InvalidKid => ("kid", "invalid_value"),
        KeyImportError::Unreadable | KeyImportError::Encrypted | KeyImportError::OtherPurpose => {
            ("key", "invalid_key")
        }
    };
    Error::invalid_field(field, code, error.to_string())
}

/// A tenant may know the key that was imported for it, so that key must sign for no other issuer.
pub(super) fn check_in_no_other_set(view: &View, set: &KeySet, key: &NewKey) -> Result<()> {
    let sets = view.tenants().keys().cloned().map(KeySet::Tenant).chain([KeySet::Global]);
    for other in sets.filter(|other| other != set) {
        if view
            .keys(&other)
            .is_some_and(|ring| ring.keys().values().any(|known| known.public_jwk == key.public_jwk))
        {
            let text =
                format!("is a key of {} already; each issuer needs a key of its own", String::from(other));
            return Err(Error::invalid_field("key", "duplicate", text));
        }
    }
    Ok(())
}
