//! Request objects (OpenID Connect Core §6.1). We refuse them, and read only how the client awaits that refusal.

use serde::Deserialize;

use super::{jws, strict_json};

/// The parameters of a request object that shape the response.
#[derive(Debug, Default, PartialEq, Eq, Deserialize)]
pub struct ResponseParameters {
    /// How the response travels.
    pub response_mode: Option<String>,
    /// The client's value that comes back with the response.
    pub state: Option<String>,
}

impl ResponseParameters {
    /// Reads them **without verifying anything**, so they deserve no more trust than those of a query.
    pub fn read(request_object: &str) -> Option<Self> {
        let payload = jws::decode(request_object.split('.').nth(1)?).ok()?;
        strict_json::parse(&payload).ok()
    }
}

#[cfg(test)]
mod tests {
    use base64::Engine as _;
    use base64::engine::general_purpose::URL_SAFE_NO_PAD;

    use super::ResponseParameters;

    #[test]
    fn only_a_readable_request_object_has_response_parameters() {
        let read =
            |payload: &str| ResponseParameters::read(&format!("e30.{}.", URL_SAFE_NO_PAD.encode(payload)));
        assert_eq!(read(r#"{"scope":"openid"}"#), Some(ResponseParameters::default()));
        assert_eq!(read(r#"{"state":"s"}"#).and_then(|found| found.state).as_deref(), Some("s"));
        for payload in ["", "text", r#"{"state":1}"#, r#"{"state":"a","state":"b"}"#] {
            assert_eq!(read(payload), None, "{payload}");
        }
        for request_object in ["", "a", "a.!.c"] {
            assert_eq!(ResponseParameters::read(request_object), None, "{request_object}");
        }
    }
}
