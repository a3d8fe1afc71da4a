//! What a collector's response says about the rows of a batch.

use hellojohn_control::documents::CollectorFormat;
use serde_json::Value;

/// Loki's status while its operator blocks a tenant. It stores nothing.
const LOKI_BLOCKED: u16 = 260;
const LOKI_TIME_ERRORS: [&str; 4] =
    ["too far behind", "out of order", "timestamp too old", "timestamp too new"];
/// Splunk's codes for an invalid event. Its other codes with the status 400 concern the token or the index.
const SPLUNK_EVENT_CODES: [u64; 4] = [6, 12, 13, 15];
/// The errors of one document. The status does not tell: a closed index also gives each document a 400.
const DOCUMENT_ERRORS: [&str; 3] =
    ["mapper_parsing_exception", "document_parsing_exception", "strict_dynamic_mapping_exception"];

/// What becomes of a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RowFate {
    Delivered,
    /// It is sent again at once, in a smaller batch.
    Waiting,
    /// The collector will not take it as it is.
    Failed,
}

/// What follows from a response. The texts are for administrators.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BatchVerdict {
    Accepted,
    /// The whole batch is sent again after a pause.
    Retry(String),
    /// The batch becomes several, each with its fate and its number of rows.
    Divide(Vec<(RowFate, usize)>, String),
    /// Loki refuses the time of the batch's only row.
    Late,
}

/// Whether [`judge_response`] reads the body of such a response.
pub fn needs_response_body(format: CollectorFormat, status: u16) -> bool {
    matches!(
        (format, status),
        (CollectorFormat::Elasticsearch, 200..=299) | (CollectorFormat::Splunk | CollectorFormat::Loki, 400)
    )
}

/// Judges the response to a batch of `rows` rows. `body` is `None` if it was too long or broke off.
pub fn judge_response(
    format: CollectorFormat,
    rows: usize,
    status: u16,
    body: Option<&[u8]>,
) -> BatchVerdict {
    let why = format!("it answered {status}");
    let text = String::from_utf8_lossy(body.unwrap_or_default());
    match (format, status) {
        (CollectorFormat::Loki, LOKI_BLOCKED) => BatchVerdict::Retry(why),
        (CollectorFormat::Elasticsearch, 200..=299) if body.is_none() && rows > 1 => {
            isolate(rows, "its response cannot be read to the end".to_owned())
        }
        (CollectorFormat::Elasticsearch, 200..=299) => judge_bulk(rows, &text),
        (_, 200..=299) => BatchVerdict::Accepted,
        (_, 413 | 422) | (CollectorFormat::Datadog, 400) => isolate(rows, why),
        (CollectorFormat::Splunk, 400) => match json_of(&text)["code"].as_u64() {
            Some(code) if SPLUNK_EVENT_CODES.contains(&code) => {
                isolate(rows, format!("{why} with code {code}"))
            }
            Some(code) => BatchVerdict::Retry(format!("{why} with code {code}")),
            None => BatchVerdict::Retry(why),
        },
        (CollectorFormat::Loki, 400) if LOKI_TIME_ERRORS.iter().any(|error| text.contains(error)) => {
            if rows == 1 { BatchVerdict::Late } else { isolate(rows, format!("{why} to the time of a row")) }
        }
        (CollectorFormat::Loki, 400) if text.to_lowercase().contains("max entry size") => {
            isolate(rows, format!("{why} to the size of a row"))
        }
        _ => BatchVerdict::Retry(why),
    }
}

/// Halves a batch until the refused row is alone.
fn isolate(rows: usize, why: String) -> BatchVerdict {
    let parts = if rows > 1 {
        vec![(RowFate::Waiting, rows / 2), (RowFate::Waiting, rows.div_ceil(2))]
    } else {
        vec![(RowFate::Failed, rows)]
    };
    BatchVerdict::Divide(parts, why)
}

fn json_of(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_default()
}

fn judge_bulk(rows: usize, text: &str) -> BatchVerdict {
    let response = json_of(text);
    if response["errors"] == false {
        return BatchVerdict::Accepted;
    }
    let Some(items) = response["items"].as_array().filter(|items| items.len() == rows) else {
        return BatchVerdict::Retry(
            "its response has no result for each row; the URL must end in /_bulk".to_owned(),
        );
    };
    let (mut fates, mut refusal) = (Vec::new(), None);
    for item in items {
        let (status, error) = (&item["create"]["status"], &item["create"]["error"]["type"]);
        let (status, error) = (status.as_u64().unwrap_or(0), error.as_str().unwrap_or_default());
        // 409: an earlier attempt has stored the row.
        if matches!(status, 200..=299 | 409) {
            fates.push(RowFate::Delivered);
        } else if DOCUMENT_ERRORS.contains(&error) {
            fates.push(RowFate::Failed);
            refusal = Some(error);
        } else {
            // Only a name is repeated. Other text of a response can contain rows or credentials.
            let is_name = (1..=64).contains(&error.len())
                && error.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_');
            let error = if is_name { error } else { "an error" };
            return BatchVerdict::Retry(format!("it answered {status} to a row, with {error}"));
        }
    }
    let Some(error) = refusal else { return BatchVerdict::Accepted };
    let parts = fates.chunk_by(|one, next| one == next).map(|run| (run[0], run.len()));
    BatchVerdict::Divide(parts.collect(), format!("it refused rows with {error}"))
}

#[cfg(test)]
mod tests {
    use hellojohn_control::documents::CollectorFormat::{Datadog, Elasticsearch, JsonLines, Loki, Splunk};
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    /// The results of one document, as OpenSearch 3.5 gives them.
    const RESULTS: [(u16, &str); 5] = [
        (201, ""),
        (409, "version_conflict_engine_exception"),
        (400, "mapper_parsing_exception"),
        (400, "index_closed_exception"),
        (403, "cluster_block_exception"),
    ];

    #[test]
    fn a_fault_of_the_collector_costs_no_row() {
        for (format, status, body) in [
            (JsonLines, 400, ""),
            (Splunk, 400, r#"{"text":"Incorrect index","code":7,"invalid-event-number":1}"#),
            (Datadog, 403, ""),
            (Elasticsearch, 200, "<html>"),
            (Loki, 400, "no org id"),
            (Loki, LOKI_BLOCKED, ""),
        ] {
            let verdict = judge_response(format, 1, status, Some(body.as_bytes()));
            assert!(matches!(verdict, BatchVerdict::Retry(_)), "{format:?} {status}: {verdict:?}");
        }
    }

    proptest! {
        #[test]
        fn each_row_of_a_bulk_request_gets_its_own_fate(results in prop::collection::vec(0..5_usize, 1..6)) {
            let item = |at: &usize| json!({"create": {"status": RESULTS[*at].0, "error": {"type": RESULTS[*at].1}}});
            let body = json!({"errors": true, "items": results.iter().map(item).collect::<Vec<_>>()}).to_string();
            let worst = results.iter().copied().max().unwrap();
            match judge_response(Elasticsearch, results.len(), 200, Some(body.as_bytes())) {
                BatchVerdict::Accepted => prop_assert!(worst < 2),
                BatchVerdict::Retry(_) | BatchVerdict::Late => prop_assert!(worst > 2),
                BatchVerdict::Divide(parts, _) => {
                    let failed: Vec<_> =
                        parts.into_iter().flat_map(|(fate, rows)| vec![fate == RowFate::Failed; rows]).collect();
                    prop_assert_eq!(worst, 2);
                    prop_assert_eq!(failed, results.iter().map(|at| *at == 2).collect::<Vec<_>>());
                }
            }
        }
    }
}
