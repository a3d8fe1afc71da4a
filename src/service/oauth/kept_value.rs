//! Encrypts what a browser keeps for a step of the hosted pages, so that a reload shows that step again.

use std::time::Duration;

use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::factors::mfa::ENROLMENT_TTL;

use super::OAuthService;
use crate::{Error, Result};

/// How long a kept value opens.
pub const KEPT_VALUE_TTL: Duration = ENROLMENT_TTL;

impl OAuthService {
    /// Encrypts the value `name` for the browser that has this cookie.
    ///
    /// # Errors
    /// `internal` if the cipher fails.
    pub fn seal_kept_value(&self, name: &str, cookie: &SecretString, value: &str) -> Result<SecretString> {
        let expires_at = self.0.clock.now().plus(KEPT_VALUE_TTL);
        let content = SecretString::from(format!("{} {value}", expires_at.millis()));
        let (rng, context) = (self.0.rng.as_ref(), [name, cookie.expose()]);
        let sealed = self.0.step_sealer.seal(rng, &context, content.expose().as_bytes());
        sealed.map(SecretString::from).map_err(Error::internal)
    }

    /// The value, if it was encrypted with this name for this cookie and has not expired.
    pub fn open_kept_value(&self, name: &str, cookie: &SecretString, sealed: &str) -> Option<SecretString> {
        let content = self.0.step_sealer.open(&[name, cookie.expose()], sealed)?;
        let (expires_at, value) = str::from_utf8(content.expose()).ok()?.split_once(' ')?;
        (self.0.clock.now().millis() < expires_at.parse::<i64>().ok()?).then(|| SecretString::from(value))
    }
}
