//! Hands batches of spans to `opentelemetry-otlp`, and counts and logs the outcome.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use hellojohn_config::sections::traces::TraceExport;
use hellojohn_connectors::outbound::Egress;
use opentelemetry_otlp::{Protocol, RetryPolicy, WithExportConfig as _, WithHttpConfig as _};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::error::OTelSdkResult;
use opentelemetry_sdk::trace::{SpanData, SpanExporter};
use tokio::runtime::Handle;

use super::client::{CollectorClient, LastCall};
use super::conventions;

/// The queue fills while a batch is retried.
const RETRIES: usize = 3;

#[derive(Debug)]
pub(super) struct OtlpExporter {
    otlp: opentelemetry_otlp::SpanExporter,
    last_call: Arc<LastCall>,
    is_failing: AtomicBool,
    /// What the log advises after a failure.
    remedy: String,
}

impl OtlpExporter {
    /// The error names the cause and the remedy.
    pub(super) fn new(export: &TraceExport, egress: Egress, runtime: Handle) -> Result<Self, String> {
        let last_call = Arc::new(LastCall::default());
        let client = CollectorClient::new(export, egress, runtime, Arc::clone(&last_call))
            .map_err(|error| format!("{error}; check that this machine has CA certificates"))?;
        let otlp = opentelemetry_otlp::SpanExporter::builder()
            .with_http()
            .with_http_client(client)
            .with_protocol(Protocol::HttpBinary)
            .with_endpoint(export.url.as_str())
            .with_timeout(export.timeout)
            .with_retry_policy(RetryPolicy::recommended().with_max_retries(RETRIES))
            .build()
            .map_err(|error| format!("{error}; correct the collector's URL"))?;
        let remedy = format!(
            "check {}, and that {} names the port of OTLP over HTTP, usually 4318",
            export.headers_variable, export.url_variable
        );
        Ok(Self { otlp, last_call, is_failing: AtomicBool::new(false), remedy })
    }

    /// Logs the first failure and the recovery.
    fn log_change(&self, result: &OTelSdkResult, failed: u64) {
        let is_failing = failed > 0;
        if self.is_failing.swap(is_failing, Ordering::Relaxed) == is_failing {
            return;
        }
        match result {
            Err(error) => {
                let cause = self
                    .last_call
                    .failure
                    .load_full()
                    .map_or_else(|| error.to_string(), Arc::unwrap_or_clone);
                let error = format!("{cause}; {}", self.remedy);
                tracing::warn!(error, "the collector takes no traces");
            }
            Ok(()) if is_failing => tracing::warn!(spans = failed, "the collector rejects some spans"),
            Ok(()) => tracing::info!("the collector takes traces again"),
        }
    }
}

impl SpanExporter for OtlpExporter {
    async fn export(&self, mut batch: Vec<SpanData>) -> OTelSdkResult {
        let spans = batch.len() as u64;
        batch.iter_mut().for_each(conventions::translate);
        let result = self.otlp.export(batch).await;
        let failed =
            if result.is_ok() { self.last_call.rejected.load(Ordering::Relaxed).min(spans) } else { spans };
        for (outcome, count) in [("sent", spans - failed), ("failed", failed)] {
            metrics::counter!("hellojohn_trace_spans_total", "outcome" => outcome).increment(count);
        }
        self.log_change(&result, failed);
        result
    }

    fn set_resource(&mut self, resource: &Resource) {
        self.otlp.set_resource(resource);
    }
}
