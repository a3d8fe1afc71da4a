use axum::http::header::{AUTHORIZATION, WWW_AUTHENTICATE};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use jsonwebtoken::{Algorithm, AlgorithmFamily, Validation, decode, decode_header};
use serde::Deserialize;

use crate::keys::KeyCache;

/// Checks the access tokens of one tenant for one audience.
pub struct Verifier {
    rules: Validation,
    tenant: String,
    keys: KeyCache,
}

#[derive(Deserialize)]
pub struct Claims {
    pub sub: String,
    tid: String,
    #[serde(default)]
    roles: Vec<String>,
}

pub enum Refusal {
    NoToken,
    InvalidToken,
    MissingRole,
    KeysUnavailable,
}

impl Verifier {
    pub fn new(issuer: &str, audience: &str, tenant: &str, keys: KeyCache) -> Self {
        let mut rules = Validation::default();
        rules.set_issuer(&[issuer]);
        rules.set_audience(&[audience]);
        rules.set_required_spec_claims(&["iss", "aud", "exp", "sub"]);
        rules.validate_nbf = true;
        rules.leeway = 30;
        Self { rules, tenant: tenant.to_owned(), keys }
    }

    pub async fn require_role(&self, role: &str, headers: &HeaderMap) -> Result<Claims, Refusal> {
        let claims = self.verify(bearer_token(headers).ok_or(Refusal::NoToken)?).await?;
        if claims.roles.iter().any(|held| held == role) { Ok(claims) } else { Err(Refusal::MissingRole) }
    }

    async fn verify(&self, token: &str) -> Result<Claims, Refusal> {
        let header = decode_header(token).map_err(|_| Refusal::InvalidToken)?;
        let (Some("at+jwt"), Some(kid)) = (header.typ.as_deref(), &header.kid) else {
            return Err(Refusal::InvalidToken);
        };
        let key = self.keys.find(kid).await.map_err(|_| Refusal::KeysUnavailable)?;
        let key = key.ok_or(Refusal::InvalidToken)?;
        // The key's type decides the algorithm, whatever the token names.
        let mut rules = self.rules.clone();
        rules.algorithms = vec![match key.family() {
            AlgorithmFamily::Ed => Algorithm::EdDSA,
            AlgorithmFamily::Ec => Algorithm::ES256,
            AlgorithmFamily::Rsa => Algorithm::RS256,
            AlgorithmFamily::Hmac => return Err(Refusal::InvalidToken),
        }];
        let claims = decode::<Claims>(token, &key, &rules).map_err(|_| Refusal::InvalidToken)?.claims;
        // Tenants can share an issuer and its keys.
        if claims.tid == self.tenant { Ok(claims) } else { Err(Refusal::InvalidToken) }
    }
}

fn bearer_token(headers: &HeaderMap) -> Option<&str> {
    let (scheme, token) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("Bearer").then_some(token)
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        let (status, challenge) = match self {
            Self::NoToken => (StatusCode::UNAUTHORIZED, "Bearer"),
            Self::InvalidToken => (StatusCode::UNAUTHORIZED, r#"Bearer error="invalid_token""#),
            Self::MissingRole => (StatusCode::FORBIDDEN, r#"Bearer error="insufficient_scope""#),
            // The token may be valid, so the caller should keep it.
            Self::KeysUnavailable => return StatusCode::SERVICE_UNAVAILABLE.into_response(),
        };
        (status, [(WWW_AUTHENTICATE, challenge)]).into_response()
    }
}
