//! The URL, the credential and the body that each format expects.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hellojohn_control::Timestamp;
use hellojohn_control::documents::CollectorFormat;
use serde_json::json;
use url::Url;

use super::BatchRow;
use crate::values::pasted::{is_quoted, trim};

/// Datadog responds with 202 to a row that is older than 18 hours, and discards it.
const DATADOG_MAX_AGE: Duration = Duration::from_hours(17);

/// The rows of one request.
#[derive(Debug, Clone, Copy)]
pub struct CollectorBatch<'a> {
    pub format: CollectorFormat,
    /// The collector's tenant.
    pub tenant: &'a str,
    /// The collector's name.
    pub webhook: &'a str,
    pub rows: &'a [BatchRow<'a>],
    /// Loki has refused the time of these rows.
    pub is_late: bool,
}

impl CollectorBatch<'_> {
    /// The media type and the body of a request at `now`.
    pub fn render(&self, now: Timestamp) -> (&'static str, String) {
        // A tenant's own database can hold any time, and Loki cannot read a request with one in the far future.
        let rows: Vec<_> = self.rows.iter().map(|row| BatchRow { at: row.at.min(now), ..*row }).collect();
        let rows = rows.iter();
        match self.format {
            CollectorFormat::JsonLines => {
                ("application/x-ndjson", rows.flat_map(|row| [row.text, "\n"]).collect())
            }
            CollectorFormat::Splunk => ("application/json", rows.map(splunk_event).collect()),
            CollectorFormat::Datadog => {
                let entries: Vec<_> = rows.map(|row| datadog_entry(row, now)).collect();
                ("application/json", json!(entries).to_string())
            }
            CollectorFormat::Elasticsearch => ("application/x-ndjson", rows.map(bulk_action).collect()),
            CollectorFormat::Loki => ("application/json", self.loki_stream(rows.as_slice(), now)),
        }
    }

    /// Loki refuses rows that lag behind their stream, so each collector has its own stream, and late rows another.
    fn loki_stream(&self, rows: &[BatchRow<'_>], now: Timestamp) -> String {
        let mut labels = json!({"service_name": "hellojohn", "tenant": self.tenant, "webhook": self.webhook});
        if self.is_late {
            labels["late"] = json!("true");
        }
        let entry = |row: &BatchRow<'_>| {
            let at = if self.is_late { now } else { row.at };
            json!([format!("{}000000", at.millis()), row.text])
        };
        let values: Vec<_> = rows.iter().map(entry).collect();
        json!({"streams": [{"stream": labels, "values": values}]}).to_string()
    }
}

fn splunk_event(row: &BatchRow<'_>) -> String {
    let (seconds, millis, event) = (row.at.secs(), row.at.millis() % 1000, row.text);
    format!(
        "{{\"time\":{seconds}.{millis:03},\"source\":\"hellojohn\",\"sourcetype\":\"hellojohn:audit\",\"event\":{event}}}\n"
    )
}

/// Without `timestamp`, Datadog takes the time of arrival.
fn datadog_entry(row: &BatchRow<'_>, now: Timestamp) -> serde_json::Value {
    let mut entry = json!({"ddsource": "hellojohn", "service": "hellojohn", "message": row.text});
    if now.since(row.at) < DATADOG_MAX_AGE {
        entry["timestamp"] = json!(row.at.millis());
    }
    entry
}

/// `create` with the row's id stores a repeated row once. Data streams take no other action, and require `@timestamp`.
fn bulk_action(row: &BatchRow<'_>) -> String {
    let (id, at, fields) = (row.id, row.at, row.text.strip_prefix('{').unwrap_or(row.text));
    format!("{{\"create\":{{\"_id\":\"{id}\"}}}}\n{{\"@timestamp\":\"{at}\",{fields}\n")
}

/// Gives a URL without a path the usual path of the format.
pub fn collector_url(format: CollectorFormat, url: &str) -> String {
    let path = match format {
        CollectorFormat::JsonLines => return url.to_owned(),
        CollectorFormat::Splunk => "/services/collector/event",
        CollectorFormat::Datadog => "/api/v2/logs",
        CollectorFormat::Elasticsearch => "/hellojohn-audit/_bulk",
        CollectorFormat::Loki => "/loki/api/v1/push",
    };
    match Url::parse(url) {
        Ok(mut bare) if bare.path() == "/" => {
            bare.set_path(path);
            bare.into()
        }
        _ => url.to_owned(),
    }
}

/// The header for a webhook's `authorization`. A value without a scheme is sent as the format's product expects it.
pub fn collector_credential(format: CollectorFormat, value: &str) -> (&'static str, String) {
    // Version 0.2 has only JSON Lines, and sends the value as it is.
    let value = if format == CollectorFormat::JsonLines { value } else { bare_credential(value) };
    let value = match format {
        CollectorFormat::JsonLines => value.to_owned(),
        _ if value.contains(' ') => value.to_owned(),
        CollectorFormat::Datadog => return ("dd-api-key", value.to_owned()),
        _ if value.contains(':') => format!("Basic {}", STANDARD.encode(value)),
        CollectorFormat::Splunk => format!("Splunk {value}"),
        CollectorFormat::Elasticsearch => format!("ApiKey {value}"),
        CollectorFormat::Loki => format!("Bearer {value}"),
    };
    ("authorization", value)
}

/// Removes the quotes and the header's name, which come along from a vendor's example.
fn bare_credential(pasted: &str) -> &str {
    let is_header =
        |name: &str| ["authorization", "dd-api-key"].iter().any(|own| name.eq_ignore_ascii_case(own));
    let text = unquote(pasted);
    text.split_once(':').filter(|(name, _)| is_header(name)).map_or(text, |(_, value)| unquote(value))
}

fn unquote(text: &str) -> &str {
    let text = trim(text);
    if is_quoted(text) { trim(&text[1..text.len() - 1]) } else { text }
}

#[cfg(test)]
mod tests {
    use hellojohn_control::documents::CollectorFormat::{Datadog, Elasticsearch, JsonLines, Loki, Splunk};
    use proptest::prelude::*;
    use serde_json::Value;

    use super::*;
    use crate::events::collector::batch_rows;

    #[test]
    fn a_preset_completes_only_a_bare_url_and_a_bare_key() {
        assert_eq!(collector_url(Loki, "https://a.example?b=c"), "https://a.example/loki/api/v1/push?b=c");
        assert_eq!(collector_url(Elasticsearch, "https://a.example/b/_bulk"), "https://a.example/b/_bulk");
        assert_eq!(collector_url(JsonLines, "https://a.example"), "https://a.example");
        for (format, given, name, sent) in [
            (JsonLines, "a:b", "authorization", "a:b"),
            (Splunk, "Splunk k", "authorization", "Splunk k"),
            (Datadog, "k", "dd-api-key", "k"),
            (Elasticsearch, "a:b", "authorization", "Basic YTpi"),
            (Loki, "k", "authorization", "Bearer k"),
        ] {
            assert_eq!(collector_credential(format, given), (name, sent.to_owned()));
        }
    }

    #[test]
    fn a_row_from_the_future_is_sent_with_the_present_time() {
        let rows =
            batch_rows(r#"{"id":"00000000-0000-0000-0000-000000000001","at":"9999-01-01T00:00:00.000Z"}"#);
        for (format, time) in [
            (Splunk, r#""time":7.000,"#),
            (Datadog, r#""timestamp":7000"#),
            (Elasticsearch, r#""@timestamp":"1970-01-01T00:00:07.000Z""#),
            (Loki, r#"["7000000000","#),
        ] {
            let batch =
                CollectorBatch { format, tenant: "acme", webhook: "siem", rows: &rows, is_late: false };
            let (_, body) = batch.render(Timestamp::from_secs(7));
            assert!(body.contains(time) && body.contains("9999-01-01"), "{body}");
        }
    }

    #[test]
    fn a_row_keeps_its_time_while_the_collector_takes_it() {
        let rows =
            batch_rows(r#"{"id":"00000000-0000-0000-0000-000000000001","at":"1970-01-01T00:00:01.005Z"}"#);
        let body = |format, hours: i64| -> Value {
            let batch =
                CollectorBatch { format, tenant: "acme", webhook: "siem", rows: &rows, is_late: false };
            serde_json::from_str(&batch.render(Timestamp::from_secs(hours * 3600)).1).unwrap()
        };
        assert!((body(Splunk, 18)["time"].as_f64().unwrap() - 1.005).abs() < 1e-6);
        assert_eq!(body(Loki, 18)["streams"][0]["values"][0][0], "1005000000");
        assert_eq!(body(Datadog, 16)[0]["timestamp"], 1005);
        assert!(body(Datadog, 18)[0]["timestamp"].is_null());
    }

    proptest! {
        #[test]
        fn a_pasted_key_loses_its_quotes_and_header_name_except_in_json_lines(
            key in "(Bearer |ann:)?[a-z0-9=]{1,20}",
            name in "(Authorization: |authorization:|DD-API-KEY: )?",
            quote in "[\"']?",
        ) {
            for pasted in [format!("{quote}{name}{key}{quote}"), format!("{name}{quote}{key}{quote}")] {
                for format in [Splunk, Datadog, Elasticsearch, Loki] {
                    prop_assert_eq!(collector_credential(format, &pasted), collector_credential(format, &key));
                }
                prop_assert_eq!(collector_credential(JsonLines, &pasted).1, pasted.as_str());
            }
        }
    }
}
