//! The tokens that platforms give to their pods and pipelines, as client assertions (RFC 7523 §3).

use hellojohn_control::Timestamp;
use hellojohn_control::documents::{SPIFFE_SCHEME, Workload, WorkloadIssuer};
use serde_json::{Map, Value};

use super::external_id_token::{ExternalTokenError, IssuerKeys, TokenProfile, signed_claims};
use super::jws::CompactJws;
use super::{SKEW_SECS, strict_json};

/// Why a workload's token is refused. All but `Unverified` follow a valid signature.
#[derive(Debug, thiserror::Error)]
pub enum WorkloadError {
    #[error(transparent)]
    Unverified(#[from] ExternalTokenError),
    #[error("aud of the token must be {0} alone: request the token with this audience")]
    Audience(String),
    #[error("the token has expired or is not valid yet, or lacks iat or exp: get a new one")]
    Time,
    #[error("the token is valid for too long: request a shorter one, or raise maxTokenSeconds of its issuer")]
    TooLong,
    #[error(
        "the claim {0} of the token does not match: compare it with the client's workload and its issuer"
    )]
    Claim(String),
}

/// What the token of a workload must say.
#[derive(Debug)]
pub struct ExpectedWorkload<'a> {
    pub issuer: &'a WorkloadIssuer,
    pub workload: &'a Workload,
    pub audience: &'a str,
}

/// Whether the JWT's issuer speaks of another subject. In a client's own assertion both are the same. Verifies nothing.
pub fn is_workload_token(token: &str) -> bool {
    let Ok(compact) = CompactJws::parse(token) else { return false };
    let claims: Option<Map<String, Value>> = strict_json::parse(&compact.payload).ok();
    claims.is_some_and(|claims| claims.get("iss") != claims.get("sub"))
}

impl ExpectedWorkload<'_> {
    /// A pod uses one token many times, so `jti` is not checked.
    pub fn verify(&self, token: &str, keys: &IssuerKeys, now: Timestamp) -> Result<(), WorkloadError> {
        let is_svid = self.issuer.is_spiffe();
        let profile = if is_svid { TokenProfile::Svid } else { TokenProfile::Common };
        let claims = Value::Object(signed_claims(token, keys, profile)?);
        if is_svid && !claims["sub"].as_str().is_some_and(|sub| self.is_in_trust_domain(sub)) {
            return Err(WorkloadError::Claim("sub".to_owned()));
        }
        // A JWT-SVID needs neither `iss` nor `iat`. Its bundle and its subject name the trust domain.
        let binds_iss = !is_svid || (self.issuer.trust_domain().is_none() && claims.get("iss").is_some());
        let issued =
            if is_svid && claims.get("iat").is_none() { Some(now.secs()) } else { claims["iat"].as_i64() };
        let subject = self.workload.subject.iter().map(|subject| ("sub", subject));
        let others = self.workload.claims.iter().map(|(name, value)| (name.as_str(), value));
        let mut bound =
            binds_iss.then_some(("iss", &self.issuer.url)).into_iter().chain(subject).chain(others);
        if let Some((name, _)) = bound.find(|(name, value)| as_text(&claims[*name]).as_ref() != Some(*value))
        {
            return Err(WorkloadError::Claim(name.to_owned()));
        }
        // A second audience could use the token here.
        let audience = match claims["aud"].as_array().map(Vec::as_slice) {
            Some([only]) => only,
            Some(_) | None => &claims["aud"],
        };
        if audience.as_str() != Some(self.audience) {
            return Err(WorkloadError::Audience(self.audience.to_owned()));
        }
        let (issued, expires) = issued.zip(claims["exp"].as_i64()).ok_or(WorkloadError::Time)?;
        let not_before = claims.get("nbf").map_or(Some(issued), Value::as_i64).ok_or(WorkloadError::Time)?;
        if now.secs() >= expires || issued.max(not_before) > now.secs() + SKEW_SECS {
            return Err(WorkloadError::Time);
        }
        if expires.saturating_sub(issued) > i64::from(self.issuer.max_token_seconds) + SKEW_SECS {
            return Err(WorkloadError::TooLong);
        }
        Ok(())
    }

    /// Whether it is a SPIFFE ID, and of the issuer's trust domain if its `url` names one.
    fn is_in_trust_domain(&self, subject: &str) -> bool {
        let domain = subject.strip_prefix(SPIFFE_SCHEME).and_then(|rest| rest.split('/').next());
        domain.is_some_and(|domain| self.issuer.trust_domain().is_none_or(|own| own == domain))
    }
}

fn as_text(claim: &Value) -> Option<String> {
    match claim {
        Value::String(text) => Some(text.clone()),
        Value::Bool(_) | Value::Number(_) => Some(claim.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    }
}
