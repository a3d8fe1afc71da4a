//! A webhook's headers are safe to send. No response of its receiver loses a row or causes an endless pause.

#![no_main]

use hellojohn_connectors::outbound::retry_after::requested_pause;
use hellojohn_control::Timestamp;
use hellojohn_control::documents::CollectorFormat::{Datadog, Elasticsearch, JsonLines, Loki, Splunk};
use hellojohn_domain::events::collector::{
    BatchVerdict, CollectorBatch, batch_rows, collector_credential, judge_response,
};
use hellojohn_domain::events::webhook_headers::parse_headers;
use hellojohn_fuzz::spliced;
use libfuzzer_sys::fuzz_target;

const GOOD: [&[u8]; 5] = [
    b"X-Scope-OrgID: acme\nTeam=a",
    b"Thu, 01 Jan 1970 00:03:00 GMT",
    br#"{"id":"00000000-0000-0000-0000-000000000001","at":"1970-01-01T00:00:01.005Z"}"#,
    br#"{"text":"Invalid data format","code":6}"#,
    br#"{"items":[{"create":{"status":201}},{"create":{"status":400,"error":{"type":"mapper_parsing_exception"}}}]}"#,
];

fuzz_target!(|input: (u16, u16, &[u8])| {
    let (at, cut, bytes) = input;
    for good in GOOD {
        let body = spliced(good, at, cut, bytes);
        let (text, now) = (String::from_utf8_lossy(&body), Timestamp::default());
        for (name, value) in parse_headers(&text).unwrap_or_default() {
            assert!(name != "host" && !name.contains(char::is_control) && !value.contains(char::is_control));
        }
        assert!(requested_pause(&text, now).is_none_or(|pause| pause.as_secs() <= 3600));
        let rows = batch_rows(&text);
        for format in [JsonLines, Splunk, Datadog, Elasticsearch, Loki] {
            CollectorBatch { format, tenant: "acme", webhook: "siem", rows: &rows, is_late: false }
                .render(now);
            collector_credential(format, &text);
            for status in [200, 400] {
                if let BatchVerdict::Divide(parts, _) = judge_response(format, 2, status, Some(&body)) {
                    assert_eq!(parts.iter().map(|(_, rows)| rows).sum::<usize>(), 2);
                }
            }
        }
    }
});
