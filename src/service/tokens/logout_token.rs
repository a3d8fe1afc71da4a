//! Logout tokens (OpenID Connect Back-Channel Logout §2.4).

use std::time::Duration;

use hellojohn_control::documents::Client;
use hellojohn_control::{TenantEntry, Timestamp, View};
use hellojohn_crypto::jwt::{LogoutClaims, TokenType, logout_event};
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::runtime::rng;
use hellojohn_domain::sessions::refresh_token::FamilyId;

use super::TokenIssuer;
use super::id_token::id_alg;
use crate::{Error, Result};

/// Allows for clock differences and a slow network. §2.4 recommends two minutes at most.
const LIFE: Duration = Duration::from_secs(120);

impl TokenIssuer {
    /// Signs a logout token for `client` with the algorithm of its ID tokens (§2.4).
    ///
    /// # Errors
    /// `signing_key_pending`; `internal` for a key that does not open.
    pub(crate) fn logout_token(
        &self,
        view: &View,
        entry: &TenantEntry,
        client: &Client,
        (subject, session): (Option<String>, FamilyId),
        now: Timestamp,
    ) -> Result<SecretString> {
        let claims = LogoutClaims {
            iss: view.issuer_of(entry),
            aud: client.public_id().to_owned(),
            iat: now.secs(),
            exp: now.plus(LIFE).secs(),
            jti: rng::uuid(self.rng.as_ref()).to_string(),
            sub: subject,
            sid: session.to_string(),
            events: logout_event(),
        };
        let key = self.signing_key(view, entry, id_alg(entry, client))?;
        let token = key.sign(TokenType::Logout, &claims).map_err(Error::internal)?;
        metrics::counter!("hellojohn_tokens_issued_total", "kind" => "logout").increment(1);
        Ok(SecretString::from(token))
    }
}
