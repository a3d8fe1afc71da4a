//! Builds the OpenAPI document from its introduction and the operations of the contract.

use std::fmt::Write as _;

use axum::http::HeaderValue;
use axum::http::header::InvalidHeaderValue;
use bytes::Bytes;
use hellojohn_config::yaml::{self, NotYaml};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::reference;

/// Why there is no document. This is a programming error.
#[derive(Debug, thiserror::Error)]
pub enum OpenApiError {
    #[error("introduction.yaml: {0}")]
    NotYaml(NotYaml),
    /// A header cannot be written.
    #[error("the document's headers cannot be written: {0}")]
    Header(#[from] InvalidHeaderValue),
}

/// The document, as JSON and as a page. Cheap to clone.
#[derive(Debug, Clone)]
pub struct OpenApiDocument {
    /// For programs.
    pub json: Text,
    /// For human readers.
    pub page: Text,
    /// The Content-Security-Policy of the page.
    pub page_policy: HeaderValue,
}

/// A text and its entity tag. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Text {
    /// The text.
    pub body: Bytes,
    /// Its entity tag.
    pub etag: HeaderValue,
}

impl Text {
    fn new(body: impl Into<Bytes>) -> Result<Self, OpenApiError> {
        let body = body.into();
        let etag = HeaderValue::try_from(tag(&body))?;
        Ok(Self { body, etag })
    }
}

impl OpenApiDocument {
    /// Builds the document for an installation at `public_url`. The address never comes from the `Host` header, which
    /// anybody can forge.
    pub fn new(public_url: &str) -> Result<Self, OpenApiError> {
        let document = Self::describe(public_url)?;
        Ok(Self {
            json: Text::new(document.to_string())?,
            page: Text::new(reference::render(&document))?,
            page_policy: HeaderValue::try_from(reference::policy())?,
        })
    }

    /// The content of the document.
    pub fn describe(public_url: &str) -> Result<Value, OpenApiError> {
        let mut document = yaml::to_json(include_str!("introduction.yaml")).map_err(OpenApiError::NotYaml)?;
        document["info"]["version"] = json!(env!("CARGO_PKG_VERSION"));
        document["servers"] = json!([{ "url": public_url }]);
        hellojohn_api::openapi::add_operations(&mut document);
        Ok(document)
    }
}

fn tag(json: &[u8]) -> String {
    let mut tag = String::from("\"");
    for byte in Sha256::digest(json).iter().take(16) {
        // Writing to a text cannot fail.
        let _written = write!(tag, "{byte:02x}");
    }
    tag.push('"');
    tag
}

#[cfg(test)]
mod tests {
    use hellojohn_api::Code;

    use super::*;

    #[test]
    fn the_document_says_its_version_and_the_configured_address() {
        let document = OpenApiDocument::new("https://id.example").unwrap();
        let json: Value = serde_json::from_slice(&document.json.body).unwrap();
        assert_eq!(json["info"]["version"], env!("CARGO_PKG_VERSION"));
        assert_eq!(json["servers"], json!([{"url": "https://id.example"}]));
        let codes: Vec<_> = Code::ALL.iter().map(|code| code.as_str()).collect();
        assert_eq!(json["components"]["schemas"]["ProblemCode"]["enum"], json!(codes));
        let elsewhere = OpenApiDocument::new("https://other.example").unwrap();
        assert_ne!(document.json.etag, elsewhere.json.etag);
        assert_eq!(document.json.etag, OpenApiDocument::new("https://id.example").unwrap().json.etag);
    }
}
