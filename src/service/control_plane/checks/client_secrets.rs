//! Checks and hashes the client secrets that are brought along. No fast hash of a short one may be replicated.

use hellojohn_control::documents::{Client, ClientPatch, NewClientSecret, Patch};
use hellojohn_control::{ClientId, Slug};
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::applications::client_secret::{
    check_client_secret, check_short_client_secret, is_short_client_secret,
};

use crate::control_plane::ControlPlaneService;
use crate::oauth::client_authentication::allows_short_secret;
use crate::{Error, Result, WriteContext};

/// The field with a secret that is brought along.
pub(crate) const SECRET: &str = "client_secret";

/// # Errors
/// `validation_failed` for a secret that the client may not have.
pub(crate) fn check_strength(secret: &SecretString, allows_short: bool) -> Result<()> {
    let text = secret.expose();
    let checked = if allows_short { check_short_client_secret(text) } else { check_client_secret(text) };
    checked.map_err(|unfit| Error::invalid_field(SECRET, unfit.code(), unfit.to_string()))
}

/// Whether the client has `exceptions.short_secret` after the patch, which need not be valid.
pub(crate) fn allows_short_secret_after(stored: Option<&Client>, patch: &ClientPatch) -> bool {
    match &patch.exceptions {
        Patch::Clear => false,
        Patch::Set(exceptions) if !exceptions.short_secret.is_keep() => {
            exceptions.short_secret.as_set() == Some(&true)
        }
        Patch::Set(_) | Patch::Keep => stored.is_some_and(allows_short_secret),
    }
}

impl ControlPlaneService {
    /// The secret as it is kept: a short one under Argon2id, any other under SHA-256.
    ///
    /// # Errors
    /// `busy` when the hash pool is full.
    pub(crate) async fn hash_brought_secret(
        &self,
        slug: &Slug,
        client_id: &ClientId,
        secret: SecretString,
    ) -> Result<NewClientSecret> {
        if !is_short_client_secret(secret.expose()) {
            return Ok(self.sealing.hash_client_secret(&secret));
        }
        let hash = self.hashes.hash_short_secret(slug, client_id.as_str(), secret).await?;
        Ok(NewClientSecret { id: self.sealing.new_id(), hash })
    }

    /// An `Idempotency-Key` is replicated with the SHA-256 of the body, by which a reader could test guesses at a short
    /// secret. Returns the context with a slow hash of that value, or `None` if the context can stay.
    ///
    /// # Errors
    /// `busy` when the hash pool is full.
    pub(crate) async fn hide_request_body(
        &self,
        context: &WriteContext,
        slug: &Slug,
        has_short_secret: bool,
    ) -> Result<Option<Box<WriteContext>>> {
        let Some(asked) = context.idempotency.as_ref().filter(|_| has_short_secret) else { return Ok(None) };
        let hash = self.hashes.hash_short_secret(slug, &asked.key, asked.body_hash.as_str().into()).await?;
        // A clone shares the mark of a repetition with the original.
        let mut hidden = asked.clone();
        hidden.body_hash = hash.into();
        Ok(Some(Box::new(context.clone().with_idempotency_key(Some(hidden)))))
    }
}
