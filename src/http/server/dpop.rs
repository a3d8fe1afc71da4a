//! What a request sends of DPoP (RFC 9449 §4.1, §7.1). The services decide whether it counts.

use axum::extract::Request;
use axum::http::{Extensions, HeaderMap, HeaderName, header};
use hellojohn_crypto::jwt::dpop_hash;
use hellojohn_service::request::presenter::{DpopRequest, Presenter, SentDpop};

use super::bearer::bearer_of;
use super::edge::Edge;
use super::extract::ClientInfo;
use super::forward::AlreadyForwarded;
use super::realm_urls::RealmRequest;

/// The header with the proof.
pub(crate) const DPOP: HeaderName = HeaderName::from_static("dpop");

/// Whether `Authorization` has the scheme `DPoP`.
pub(crate) fn has_dpop_scheme(headers: &HeaderMap) -> bool {
    let start = headers.get(header::AUTHORIZATION).and_then(|value| value.as_bytes().get(..5));
    start.is_some_and(|start| start.eq_ignore_ascii_case(b"dpop "))
}

/// What the guard has noted for the request with these extensions.
pub(super) fn sent_dpop_of(extensions: &Extensions) -> SentDpop {
    extensions.get::<SentDpop>().cloned().unwrap_or_default()
}

/// The sender of the request with these extensions.
pub(super) fn presenter_of(extensions: &Extensions) -> Presenter {
    Presenter { ip: ClientInfo::of(extensions).ip, dpop: sent_dpop_of(extensions) }
}

/// `None` for a request with neither the header nor the scheme.
pub(super) fn read_dpop(edge: &Edge, request: &Request) -> Option<SentDpop> {
    let headers = request.headers();
    let has_scheme = has_dpop_scheme(headers);
    if !has_scheme && !headers.contains_key(DPOP) {
        return None;
    }
    let proofs: Vec<_> =
        headers.get_all(DPOP).iter().map(|value| String::from_utf8_lossy(value.as_bytes())).collect();
    Some(SentDpop::new(DpopRequest {
        proof: (!proofs.is_empty()).then(|| proofs.join(",")),
        token_hash: bearer_of(headers).ok().filter(|_| has_scheme).map(|token| dpop_hash(token.expose())),
        method: request.method().as_str().to_owned(),
        path: request.uri().path().to_owned(),
        realm_endpoint: request.extensions().get::<RealmRequest>().map(|realm| realm.endpoint.clone()),
        public_url: edge.settings().public_url.clone(),
        is_forwarded: request.extensions().get::<AlreadyForwarded>().is_some(),
    }))
}
