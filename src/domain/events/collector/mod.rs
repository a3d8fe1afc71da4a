//! The formats of log collectors: how a batch of audit rows is sent, and what the response says about its rows.
//!
//! The outbox stores JSON Lines. A format is applied at each attempt, so a change of the format covers the backlog.

mod request;
mod response;

use hellojohn_control::Timestamp;
use serde::Deserialize;
use uuid::Uuid;

pub use self::request::{CollectorBatch, collector_credential, collector_url};
pub use self::response::{BatchVerdict, RowFate, judge_response, needs_response_body};

/// One line of a stored batch.
#[derive(Debug, Clone, Copy)]
pub struct BatchRow<'a> {
    pub id: Uuid,
    at: Timestamp,
    /// A JSON object without a line break.
    pub text: &'a str,
}

#[derive(Default, Deserialize)]
struct BatchRowKey {
    id: Uuid,
    at: Timestamp,
}

/// The rows of a stored batch. A tenant's own database can hold any text, so a row may lack its id and time.
pub fn batch_rows(body: &str) -> Vec<BatchRow<'_>> {
    body.lines()
        .map(|text| {
            let BatchRowKey { id, at } = serde_json::from_str(text).unwrap_or_default();
            BatchRow { id, at, text }
        })
        .collect()
}
