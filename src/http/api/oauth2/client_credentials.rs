//! Reads client credentials from a request (RFC 6749 §2.3.1).

use axum::http::{HeaderMap, header};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hellojohn_crypto::secret::SecretString;
use hellojohn_service::access::{ClientProof, PresentedClient};
use hellojohn_service::oauth::Params;
use hellojohn_service::{Code, Error, Result};
use percent_encoding::percent_decode;
use zeroize::Zeroizing;

/// The only supported assertion type (RFC 7523 §2.2).
const JWT_BEARER: &str = "urn:ietf:params:oauth:client-assertion-type:jwt-bearer";
/// Longest accepted `Authorization` header.
const MAX_HEADER: usize = 4096;

/// The client's name and credentials.
///
/// # Errors
/// `invalid_client` for several credentials, malformed ones, or no client name.
pub(super) fn read_client(headers: &HeaderMap, params: &Params) -> Result<PresentedClient> {
    let (in_header, in_body) = (basic(headers)?, params.secret("client_secret"));
    let (assertion, kind) = (params.secret("client_assertion"), params.get("client_assertion_type"));
    let ways = [in_header.is_some(), in_body.is_some(), assertion.is_some() || kind.is_some()];
    if ways.into_iter().filter(|way| *way).count() > 1 {
        return Err(invalid(
            "the client authenticates in two ways at once: switch one of them off in the application",
        ));
    }
    match (assertion, kind) {
        (None, None) => {}
        (Some(assertion), Some(JWT_BEARER)) => {
            return PresentedClient::from_assertion(assertion, params.get("client_id"));
        }
        _ => {
            return Err(invalid(
                "client_assertion goes with the client_assertion_type \
                 urn:ietf:params:oauth:client-assertion-type:jwt-bearer",
            ));
        }
    }
    if let Some((client_id, secret)) = in_header {
        if params.get("client_id").is_some_and(|named| named != client_id) {
            return Err(invalid(
                "the Authorization header and client_id name two clients: correct the application",
            ));
        }
        let proof = if secret.expose().is_empty() { ClientProof::None } else { ClientProof::Basic(secret) };
        return Ok(PresentedClient { client_id, proof });
    }
    let client_id = params
        .get("client_id")
        .ok_or_else(|| invalid("the client does not say who it is: enter client_id in the application"))?;
    let proof = in_body.map_or(ClientProof::None, |secret| ClientProof::Post(secret.clone()));
    Ok(PresentedClient { client_id: client_id.to_owned(), proof })
}

/// The client of HTTP Basic, at a route that most callers use without it. Any other `Authorization` header is ignored.
pub(crate) fn optional_client(headers: &HeaderMap) -> Option<PresentedClient> {
    let (client_id, secret) = basic(headers).ok()??;
    Some(PresentedClient { client_id, proof: ClientProof::Basic(secret) })
}

/// The name that a client gives itself, whether or not its credentials are in order. For logs only.
pub(super) fn name_in(headers: &HeaderMap, params: &Params) -> Option<String> {
    let in_header = || basic(headers).ok().flatten().map(|(name, _)| name);
    let in_assertion = || {
        let assertion = params.secret("client_assertion")?;
        PresentedClient::from_assertion(assertion, None).ok().map(|presented| presented.client_id)
    };
    params.get("client_id").map(str::to_owned).or_else(in_header).or_else(in_assertion)
}

/// Name and secret from the `Authorization` header, if present.
fn basic(headers: &HeaderMap) -> Result<Option<(String, SecretString)>> {
    let mut values = headers.get_all(header::AUTHORIZATION).iter();
    let Some(value) = values.next() else { return Ok(None) };
    let malformed = || invalid("the Authorization header must be `Basic` with the client's name and secret");
    if values.next().is_some() || value.len() > MAX_HEADER {
        return Err(malformed());
    }
    let text = value.to_str().map_err(|_| malformed())?;
    let (scheme, encoded) = text.split_once(' ').ok_or_else(malformed)?;
    if !scheme.eq_ignore_ascii_case("basic") {
        return Err(malformed());
    }
    let decoded = Zeroizing::new(STANDARD.decode(encoded).map_err(|_| malformed())?);
    let colon = decoded.iter().position(|byte| *byte == b':').ok_or_else(malformed)?;
    let (name, secret) = decoded.split_at(colon);
    let name = unescaped(name).ok_or_else(malformed)?;
    let secret = unescaped(secret.get(1..).unwrap_or_default()).ok_or_else(malformed)?;
    Ok(Some((name, secret.into())))
}

/// Decodes one value of `application/x-www-form-urlencoded` (RFC 6749 appendix B). Refuses a percent sign without
/// two hex digits, because servers read it differently.
fn unescaped(bytes: &[u8]) -> Option<String> {
    // Most ids and all generated secrets need no decoding.
    if !bytes.contains(&b'%') && !bytes.contains(&b'+') {
        return std::str::from_utf8(bytes).ok().map(str::to_owned);
    }
    let spaced: Zeroizing<Vec<u8>> =
        Zeroizing::new(bytes.iter().map(|byte| if *byte == b'+' { b' ' } else { *byte }).collect());
    let mut rest = spaced.as_slice();
    while let Some(at) = rest.iter().position(|byte| *byte == b'%') {
        let escape = rest.get(at + 1..at + 3)?;
        if !escape.iter().all(u8::is_ascii_hexdigit) {
            return None;
        }
        rest = rest.get(at + 3..)?;
    }
    percent_decode(&spaced).decode_utf8().ok().map(std::borrow::Cow::into_owned)
}

fn invalid(text: &'static str) -> Error {
    Error::new(Code::InvalidClient).detail(text)
}

#[cfg(test)]
mod tests {
    use axum::http::HeaderValue;

    use super::*;

    fn read(authorization: &[&str], params: &[(&str, &str)]) -> Result<PresentedClient> {
        let mut headers = HeaderMap::new();
        for value in authorization {
            headers.append(header::AUTHORIZATION, HeaderValue::from_str(value).unwrap());
        }
        let pairs = params.iter().map(|(name, value)| ((*name).to_owned(), SecretString::from(*value)));
        read_client(&headers, &Params::new(pairs).unwrap())
    }

    fn encoded(text: &str) -> String {
        format!("Basic {}", STANDARD.encode(text))
    }

    /// RFC 6749 §2.3.1: both parts are form-encoded.
    #[test]
    fn a_name_and_a_secret_are_taken_from_the_header_or_from_the_body() {
        let PresentedClient { client_id, proof } = read(&[&encoded("w%65b:s%3Acr+et%2B")], &[]).unwrap();
        assert_eq!(client_id, "web");
        assert!(matches!(proof, ClientProof::Basic(secret) if secret.expose() == "s:cr et+"));
        let PresentedClient { client_id, proof } =
            read(&[], &[("client_id", "web"), ("client_secret", "s")]).unwrap();
        assert_eq!(client_id, "web");
        assert!(matches!(proof, ClientProof::Post(secret) if secret.expose() == "s"));
        assert!(matches!(read(&[], &[("client_id", "web")]).unwrap().proof, ClientProof::None));
        assert!(matches!(read(&[&encoded("web:")], &[]).unwrap().proof, ClientProof::None));
    }

    #[test]
    fn ambiguous_client_credentials_are_refused() {
        type Presented<'a> = (&'a [&'a str], &'a [(&'a str, &'a str)]);
        let good = encoded("web:s");
        let cases: [Presented<'_>; 17] = [
            (&[], &[]),
            (&[&good, &good], &[]),
            (&[&good], &[("client_secret", "s")]),
            (&[&good], &[("client_assertion", "a.b.c")]),
            (&[&good], &[("client_assertion_type", JWT_BEARER)]),
            (&[], &[("client_id", "web"), ("client_secret", "s"), ("client_assertion", "a.b.c")]),
            (&[], &[("client_id", "web"), ("client_assertion", "a.b.c")]),
            (&[], &[("client_id", "web"), ("client_assertion_type", JWT_BEARER)]),
            (&[], &[("client_assertion", "a.b.c"), ("client_assertion_type", JWT_BEARER)]),
            (&[&good], &[("client_id", "other")]),
            (&["Bearer abc"], &[("client_id", "web")]),
            (&["Basic"], &[]),
            (&["Basic !"], &[]),
            (&[&encoded("web")], &[]),
            (&[&encoded("web:%zz")], &[]),
            (&[&encoded("web:%2")], &[]),
            (&[&encoded("web:%ff")], &[]),
        ];
        for (headers, params) in cases {
            assert_eq!(
                read(headers, params).unwrap_err().code(),
                Code::InvalidClient,
                "{headers:?} {params:?}"
            );
        }
        assert!(read(&[&good], &[("client_id", "web")]).is_ok());
    }
}
