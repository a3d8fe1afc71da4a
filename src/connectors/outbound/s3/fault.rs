//! What a failed request may tell.

use std::error::Error as StdError;

use object_store::RetryError;
use object_store::client::{HttpError, HttpErrorKind};
use serde::Deserialize;
use url::form_urlencoded::byte_serialize;

const MAX_CODE: usize = 64;
const MAX_MESSAGE: usize = 600;
/// Hiding a shorter secret would garble ordinary words.
const MIN_SECRET: usize = 5;

#[derive(Debug, Clone, Default, thiserror::Error)]
#[error("{text}")]
pub(super) struct S3Fault {
    pub(super) status: Option<u16>,
    /// The store's own code, or empty.
    pub(super) code: String,
    text: String,
    /// Whether another try can succeed.
    is_passing: bool,
}

/// Only code and message, because the rest of a refusal can repeat the request.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct S3Refusal {
    code: String,
    message: String,
}

/// STS puts one more element around a refusal.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct StsRefusal {
    error: S3Refusal,
}

impl S3Fault {
    pub(super) fn lasting(text: impl Into<String>) -> Self {
        Self { text: text.into(), ..Self::default() }
    }

    pub(super) fn passing(text: impl Into<String>) -> Self {
        Self { is_passing: true, ..Self::lasting(text) }
    }

    /// Reads an answer as a refusal, and hides `secrets` in it.
    pub(super) fn of_answer(status: u16, body: &[u8], secrets: &[String]) -> Self {
        let xml = String::from_utf8_lossy(body);
        let S3Refusal { code, mut message } = match quick_xml::de::from_str::<StsRefusal>(xml.trim()) {
            Ok(outer) => outer.error,
            Err(_) => quick_xml::de::from_str::<S3Refusal>(xml.trim()).unwrap_or_default(),
        };
        for secret in secrets.iter().filter(|secret| secret.len() >= MIN_SECRET) {
            let encoded: String = byte_serialize(secret.as_bytes()).collect();
            message = message.replace(secret.as_str(), "***").replace(encoded.as_str(), "***");
        }
        let code: String =
            code.trim().chars().take_while(char::is_ascii_alphanumeric).take(MAX_CODE).collect();
        let message = message.trim().trim_end_matches('.').replace(char::is_control, " ");
        let text = format!("it answers {status} {code}: {message:.MAX_MESSAGE$}");
        Self {
            status: Some(status),
            text: text.trim_end_matches([':', ' ']).to_owned(),
            is_passing: matches!(status, 200 | 408 | 429 | 500..) || code == "RequestTimeout",
            code,
        }
    }

    /// Drops status and code, which would be taken for the bucket's.
    pub(super) fn of_credentials(&self, source: &str) -> Self {
        Self { is_passing: self.is_passing, ..Self::lasting(format!("no credentials from {source}: {self}")) }
    }

    /// AWS asks for the right to list only if the object is missing. Any other denial may hide one that exists.
    pub(super) fn is_missing_object(&self) -> bool {
        self.code == "NoSuchKey"
            || (self.code == "AccessDenied" && self.text.contains("perform: s3:ListBucket"))
    }
}

impl From<S3Fault> for HttpError {
    fn from(fault: S3Fault) -> Self {
        // `object_store` always repeats the first kind, and never the second.
        Self::new(if fault.is_passing { HttpErrorKind::Request } else { HttpErrorKind::Unknown }, fault)
    }
}

impl From<object_store::Error> for S3Fault {
    fn from(error: object_store::Error) -> Self {
        let mut next = StdError::source(&error);
        let text = next.map_or_else(|| error.to_string(), ToString::to_string);
        while let Some(cause) = next {
            if let Some(fault) = cause.downcast_ref::<Self>() {
                return fault.clone();
            }
            // These two can quote the answer.
            if cause.is::<serde_json::Error>()
                || cause.downcast_ref::<RetryError>().and_then(RetryError::body).is_some()
            {
                return Self::lasting("its answer cannot be read");
            }
            next = cause.source();
        }
        Self::lasting(text)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn any_error_response_becomes_one_short_line(
            code in "[A-Za-z]{0,100}",
            message in "[a-zé .\t\n]{0,900}",
            noise in prop::collection::vec(any::<u8>(), 0..100),
        ) {
            let xml = format!("<Error><Code>{code}</Code><Message>{message}</Message></Error>");
            for body in [xml.as_bytes(), noise.as_slice()] {
                let text = S3Fault::of_answer(403, body, &[]).to_string();
                prop_assert!(text.chars().count() <= "it answers 403 : ".len() + MAX_CODE + MAX_MESSAGE);
                prop_assert!(!text.contains(char::is_control));
            }
        }

        #[test]
        fn an_error_response_keeps_its_code_and_hides_secrets(code in "[A-Za-z]{1,64}", secret in "[A-Z0-9+=]{8,40}/") {
            let encoded: String = byte_serialize(secret.as_bytes()).collect();
            let of_s3 = format!(
                "<Error><Code>{code}</Code><Message>{secret} or {encoded}</Message><Key>{secret}</Key></Error>"
            );
            let of_sts = format!("<ErrorResponse>{of_s3}</ErrorResponse>");
            let (expected, secrets) = (format!("it answers 403 {code}: *** or ***"), [secret]);
            for body in [of_s3, of_sts] {
                let fault = S3Fault::of_answer(403, body.as_bytes(), &secrets);
                prop_assert_eq!(&fault.text, &expected);
            }
        }
    }
}
