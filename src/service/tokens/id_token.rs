//! ID tokens (OpenID Connect Core §2).

use hellojohn_control::documents::{Alg, Client};
use hellojohn_control::{ScopeName, TenantEntry, Timestamp};
use hellojohn_crypto::jwt::{IdClaims, TokenType, at_hash};
use hellojohn_crypto::secret::SecretString;
use serde_json::{Map, Value};

use super::subjects::subject_for;
use super::{AccessToken, AuthorizedGrant, IssueError, TokenIssuer, acr_of, default_alg, user_claims};

/// The scope that asks for an ID token (OpenID Connect Core §3.1.2.1).
pub(super) const OPENID: &str = "openid";

impl TokenIssuer {
    /// Signs the ID token for `access` if `openid` is granted. Both have the same lifetime and `rights`.
    ///
    /// # Errors
    /// `signing_key_pending`; `internal` for a key that does not open.
    pub(super) fn id_token(
        &self,
        grant: &AuthorizedGrant<'_>,
        rights: Map<String, Value>,
        access: &AccessToken,
        now: Timestamp,
    ) -> Result<Option<SecretString>, IssueError> {
        let Some(claims) = id_claims(grant, rights, access.token.expose(), access.expires_at, now) else {
            return Ok(None);
        };
        let key = self
            .signing_key(grant.view, grant.entry, id_alg(grant.entry, grant.client))
            .map_err(IssueError::Key)?;
        let token = key.sign(TokenType::Id, &claims).map_err(IssueError::Sign)?;
        Ok(Some(SecretString::from(token)))
    }
}

/// `None` unless `openid` is granted.
pub(super) fn id_claims(
    grant: &AuthorizedGrant<'_>,
    rights: Map<String, Value>,
    access_token: &str,
    expires_at: Timestamp,
    now: Timestamp,
) -> Option<IdClaims> {
    let AuthorizedGrant { view, entry, client, user, family, nonce, .. } = *grant;
    let scope = grant.allowed.scope();
    if !scope.iter().any(|scope| ScopeName::as_str(scope) == OPENID) {
        return None;
    }
    let mut scope_claims = user_claims::standard_claims(entry, scope, user);
    // Many applications read roles only from the ID token.
    scope_claims.extend(rights);
    if client.keycloak_profile {
        scope_claims.insert("typ".to_owned(), Value::from("ID"));
    }
    let client_id = client.public_id().to_owned();
    Some(IdClaims {
        iss: view.issuer_of(entry),
        sub: subject_for(entry, client, user),
        aud: client_id.clone(),
        azp: client_id,
        exp: expires_at.secs(),
        iat: now.secs(),
        auth_time: family.auth_time.secs(),
        nonce: nonce.map(str::to_owned),
        acr: acr_of(entry, &family.amr).to_owned(),
        amr: family.amr.clone(),
        at_hash: at_hash(id_alg(entry, client), access_token),
        sid: family.browser_session.unwrap_or(family.id).to_string(),
        tid: entry.tenant.slug.as_str().to_owned(),
        scope_claims,
    })
}

/// The algorithm of ID tokens: the client's choice, otherwise the tenant's default.
pub fn id_alg(entry: &TenantEntry, client: &Client) -> Alg {
    client.id_token_signed_response_alg.unwrap_or_else(|| default_alg(&entry.tenant.settings.signing_algs))
}
