//! Which requests are traced, and what their spans are called in OpenTelemetry's semantic conventions.

use opentelemetry::trace::{Link, SpanKind, Status};
use opentelemetry::{Context, KeyValue, TraceId, Value};
use opentelemetry_sdk::trace::{Sampler, SamplingResult, ShouldSample, SpanData};

pub(super) const REQUEST: &str = "http.request";
pub(super) const DATABASE: &str = "db";
/// The wait for a statement that answers several requests.
pub(super) const BATCHED: &str = "db.batched";
pub(super) const COMMIT: &str = "raft.commit";

/// The fields that leave the node, with their names there. The log keeps its own names.
const ATTRIBUTES: [(&str, &str); 6] = [
    ("method", "http.request.method"),
    ("route", "http.route"),
    ("status", "http.response.status_code"),
    ("request_id", "hellojohn.request_id"),
    ("operation", "db.operation.name"),
    ("action", "hellojohn.action"),
];
/// Load balancers ask these several times a second.
const PROBES: [&str; 3] = ["/livez", "/readyz", "/metrics"];

fn field<'a>(attributes: &'a [KeyValue], name: &str) -> Option<&'a Value> {
    attributes.iter().find(|attribute| attribute.key.as_str() == name).map(|attribute| &attribute.value)
}

/// Gives a span its name, kind, status and attributes.
pub(super) fn translate(span: &mut SpanData) {
    let fields = std::mem::take(&mut span.attributes);
    let text = |name| field(&fields, name).map(Value::as_str).unwrap_or_default();
    span.attributes.extend(
        ATTRIBUTES
            .iter()
            .filter_map(|(ours, theirs)| Some(KeyValue::new(*theirs, field(&fields, ours)?.clone()))),
    );
    if span.name == REQUEST {
        span.name = format!("{} {}", text("method"), text("route")).into();
        span.span_kind = SpanKind::Server;
        if matches!(field(&fields, "status"), Some(Value::I64(500..))) {
            span.status = Status::error("");
        }
    } else if span.name == DATABASE || span.name == BATCHED {
        span.name = text("operation").into_owned().into();
        span.span_kind = SpanKind::Client;
        span.attributes.push(KeyValue::new("db.system.name", "postgresql"));
    }
}

/// A sampler that leaves out health checks.
#[derive(Debug, Clone)]
pub(super) struct WithoutProbes(pub(super) Sampler);

impl ShouldSample for WithoutProbes {
    fn should_sample(
        &self,
        parent: Option<&Context>,
        trace: TraceId,
        name: &str,
        kind: &SpanKind,
        attributes: &[KeyValue],
        links: &[Link],
    ) -> SamplingResult {
        let is_probe = field(attributes, "route").is_some_and(|route| PROBES.contains(&&*route.as_str()));
        let sampler = if is_probe { &Sampler::AlwaysOff } else { &self.0 };
        sampler.should_sample(parent, trace, name, kind, attributes, links)
    }
}
