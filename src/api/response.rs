//! The statuses of operations with their headers, for the OpenAPI description.

use schemars::{JsonSchema, json_schema};

use crate::parameter::Parameter;
use crate::schema::{SchemaFn, schema_of};

/// What a status means, and what comes with it.
#[derive(Debug, Clone, Copy)]
pub struct ResponseSpec {
    pub(crate) description: &'static str,
    pub(crate) headers: &'static [Parameter],
    pub(crate) has_response_type: bool,
    pub(crate) other_body: Option<(&'static str, SchemaFn)>,
}

/// A status whose body is the operation's response type.
pub(crate) const fn body(description: &'static str) -> ResponseSpec {
    ResponseSpec { has_response_type: true, ..empty(description) }
}

/// A status without the operation's response type.
pub(crate) const fn empty(description: &'static str) -> ResponseSpec {
    ResponseSpec { description, headers: &[], has_response_type: false, other_body: None }
}

impl ResponseSpec {
    pub(crate) const fn headers(self, headers: &'static [Parameter]) -> Self {
        Self { headers, ..self }
    }

    /// Adds a body of another type.
    pub(crate) const fn or_body<T: JsonSchema>(self, media_type: &'static str) -> Self {
        Self { other_body: Some((media_type, schema_of::<T>)), ..self }
    }
}

pub(crate) const APPLIED_INDEX: Parameter = Parameter::header("X-Applied-Index", schema_of::<u64>)
    .required()
    .about("The log index of the state in this answer. Send it as `X-Min-Index` to read the same state on another node.");
pub(crate) const ETAG: Parameter =
    Parameter::header("ETag", |_| json_schema!({"type": "string", "pattern": "^\"[0-9]+\"$"}))
        .required()
        .about("The revision of the document, for `If-Match`.");
pub(crate) const REPLAYED: Parameter =
    Parameter::header("Idempotency-Replayed", |_| json_schema!({"type": "string", "const": "true"}))
        .about("`true` for the repeated answer to an earlier request with the same `Idempotency-Key`.");

pub(crate) const DONE: ResponseSpec = empty("Done. There is no body.");
pub(crate) const WRITTEN: ResponseSpec = empty("Done. There is no body.").headers(&[APPLIED_INDEX, REPLAYED]);
