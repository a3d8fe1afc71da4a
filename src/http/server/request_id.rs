//! Request ids: taken from `X-Request-ID` when bounded and printable, else made.

use axum::http::{Extensions, HeaderMap, HeaderName, HeaderValue};
use hellojohn_domain::runtime::rng::{self, Rng};
use uuid::Uuid;

/// The header, both ways.
pub const HEADER: HeaderName = HeaderName::from_static("x-request-id");

/// An id that a caller gives to several requests that belong together.
pub const CORRELATION: HeaderName = HeaderName::from_static("x-correlation-id");

/// Longest id that is accepted from a caller, in bytes.
const MAX: usize = 128;

/// The id of a request, in its logs and in its answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RequestId(HeaderValue);

impl RequestId {
    /// The caller's id when it is 1 to 128 visible ASCII characters, else a new random one.
    pub fn accept_or_make(headers: &HeaderMap, rng: &dyn Rng) -> Self {
        Self::accept(headers, HEADER).unwrap_or_else(|| Self::made(rng))
    }

    pub(crate) fn accept(headers: &HeaderMap, name: HeaderName) -> Option<Self> {
        let fits = |id: &&HeaderValue| {
            (1..=MAX).contains(&id.len()) && id.as_bytes().iter().all(u8::is_ascii_graphic)
        };
        headers.get(name).filter(fits).cloned().map(Self)
    }

    fn made(rng: &dyn Rng) -> Self {
        let mut text = Uuid::encode_buffer();
        let text = rng::uuid(rng).simple().encode_lower(&mut text);
        HeaderValue::from_str(text).map_or_else(|_| Self::none(), Self)
    }

    fn none() -> Self {
        Self(HeaderValue::from_static("-"))
    }

    /// The id of the request with these extensions; `-` outside the edge's middleware.
    pub fn of(extensions: &Extensions) -> Self {
        extensions.get::<Self>().cloned().unwrap_or_else(Self::none)
    }

    /// The id as text.
    pub fn as_str(&self) -> &str {
        // Visible ASCII by construction.
        self.0.to_str().unwrap_or_default()
    }

    /// The id as a header value.
    pub fn into_header_value(self) -> HeaderValue {
        self.0
    }
}

#[cfg(test)]
mod tests {
    use hellojohn_domain::runtime::rng::OsRng;

    use super::*;

    fn id(value: &[u8]) -> String {
        let mut headers = HeaderMap::new();
        headers.insert(HEADER, HeaderValue::from_bytes(value).unwrap());
        RequestId::accept_or_make(&headers, &OsRng).as_str().to_owned()
    }

    #[test]
    fn a_bounded_printable_id_is_kept_and_anything_else_replaced() {
        assert_eq!(id(b"abc-1/2"), "abc-1/2");
        assert_eq!(id("x".repeat(128).as_bytes()), "x".repeat(128));
        for bad in [&b""[..], b"a b", b"a\tb", b"\xff", "x".repeat(129).as_bytes()] {
            assert_eq!(id(bad).len(), 32, "{bad:?}");
        }
    }

    #[test]
    fn made_ids_differ() {
        let headers = HeaderMap::new();
        assert_ne!(RequestId::accept_or_make(&headers, &OsRng), RequestId::accept_or_make(&headers, &OsRng));
    }
}
