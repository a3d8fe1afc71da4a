//! The response of a node.

use std::marker::PhantomData;

use hellojohn_api::json::from_value;
use reqwest::header::{HeaderMap, HeaderName};
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::error::CallError;

/// A response whose body the contract declares as a `T`.
#[derive(Debug, Clone)]
pub struct ApiAnswer<T = ()> {
    pub status: u16,
    /// The body as the node sent it; `null` if it is empty.
    pub json: Value,
    /// Log index that it reflects (`X-Applied-Index`).
    pub index: Option<u64>,
    body: PhantomData<fn() -> T>,
}

impl<T> ApiAnswer<T> {
    pub(super) fn new(status: u16, json: Value, index: Option<u64>) -> Self {
        Self { status, json, index, body: PhantomData }
    }

    pub(super) fn typed<U>(self) -> ApiAnswer<U> {
        ApiAnswer::new(self.status, self.json, self.index)
    }

    pub fn body(&self) -> Result<T, CallError>
    where
        T: DeserializeOwned,
    {
        from_value(&self.json).map_err(|error| CallError::Strange(error.to_string()))
    }

    /// Whether the write made something new.
    pub fn is_created(&self) -> bool {
        self.status == 201
    }
}

/// A header as text, if it is there and printable.
pub(super) fn header(headers: &HeaderMap, name: &'static str) -> Option<String> {
    let text = headers.get(HeaderName::from_static(name))?.to_str().ok()?;
    Some(text.to_owned())
}

/// A header as number.
pub(super) fn number(headers: &HeaderMap, name: &'static str) -> Option<u64> {
    header(headers, name)?.trim().parse().ok()
}
