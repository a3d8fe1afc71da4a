//! What a request shows beside its token: its IP address and its DPoP proof.

use std::fmt;
use std::net::IpAddr;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};

use hellojohn_crypto::jwt::{DpopError, DpopProof};

/// The sender of a request with a token (RFC 7800 §2).
#[derive(Debug, Clone)]
pub struct Presenter {
    /// The IP address, after trusted proxies.
    pub ip: IpAddr,
    /// What the request has sent of DPoP.
    pub dpop: SentDpop,
}

/// A request with the header `DPoP`, or with that scheme in `Authorization`.
#[derive(Debug)]
pub struct DpopRequest {
    /// The header `DPoP`. Several values are joined by commas, which no proof has.
    pub proof: Option<String>,
    /// The [`dpop_hash`](hellojohn_crypto::jwt::dpop_hash) of the token in `Authorization: DPoP`.
    pub token_hash: Option<String>,
    /// The HTTP method.
    pub method: String,
    /// The path of the route, with its values.
    pub path: String,
    /// For a request at a realm's URL: the path below the realm.
    pub realm_endpoint: Option<String>,
    /// `SERVER_PUBLIC_URL`.
    pub public_url: String,
    /// Whether another node has forwarded the request. That node has used the proof up.
    pub is_forwarded: bool,
}

/// What one request has sent of DPoP. The default is nothing, with which every bound token is refused.
///
/// Clones share whether the proof is used up. So make it once for each run of a request.
#[derive(Clone, Default)]
pub struct SentDpop(pub(crate) Option<Arc<DpopState>>);

pub(crate) struct DpopState {
    pub(crate) request: DpopRequest,
    pub(crate) verified: OnceLock<Result<DpopProof, DpopError>>,
    /// One request can need its proof twice: for its access token, and for new tokens.
    pub(crate) is_used_up: AtomicBool,
}

impl SentDpop {
    /// Does not verify the proof yet.
    pub fn new(request: DpopRequest) -> Self {
        let is_used_up = AtomicBool::new(request.is_forwarded);
        Self(Some(Arc::new(DpopState { request, verified: OnceLock::new(), is_used_up })))
    }

    /// Whether the request has the header `DPoP`.
    pub(crate) fn has_proof(&self) -> bool {
        self.0.as_ref().is_some_and(|state| state.request.proof.is_some())
    }
}

impl fmt::Debug for SentDpop {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SentDpop").finish_non_exhaustive()
    }
}
