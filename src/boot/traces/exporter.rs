//! Sends batches of spans by OTLP over HTTP, in protobuf. A batch that fails is dropped, so memory stays bounded.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use hellojohn_config::Secret;
use hellojohn_config::value::url::BaseUrl;
use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use opentelemetry_proto::transform::common::tonic::ResourceAttributesWithSchema;
use opentelemetry_proto::transform::trace::tonic::group_spans_by_resource_and_scope;
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::error::{OTelSdkError, OTelSdkResult};
use opentelemetry_sdk::trace::{SpanData, SpanExporter};
use prost::Message as _;
use reqwest::Client;
use reqwest::header::CONTENT_TYPE;
use reqwest::redirect::Policy;
use tokio::runtime::Handle;

use super::conventions;

const PATH: &str = "/v1/traces";
const ANSWER: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub(super) struct OtlpExporter {
    client: Client,
    url: String,
    headers: Vec<(String, Secret)>,
    runtime: Handle,
    resource: ResourceAttributesWithSchema,
    is_failing: AtomicBool,
}

impl OtlpExporter {
    pub(super) fn new(
        url: &BaseUrl,
        headers: Vec<(String, Secret)>,
        runtime: Handle,
    ) -> reqwest::Result<Self> {
        let client = Client::builder().redirect(Policy::none()).no_proxy().timeout(ANSWER);
        let client = if url.is_https() { client } else { client.tls_certs_only([]) };
        Ok(Self {
            client: client.build()?,
            url: format!("{}{PATH}", url.as_str().trim_end_matches(PATH)),
            headers,
            runtime,
            resource: ResourceAttributesWithSchema::default(),
            is_failing: AtomicBool::new(false),
        })
    }

    async fn post(&self, body: Vec<u8>) -> Result<(), String> {
        let mut request =
            self.client.post(&self.url).header(CONTENT_TYPE, "application/x-protobuf").body(body);
        for (name, value) in &self.headers {
            request = request.header(name, value.expose());
        }
        // The exporting thread has no runtime.
        match self.runtime.spawn(async { request.send().await }).await {
            Ok(Ok(answer)) if answer.status().is_success() => Ok(()),
            Ok(Ok(answer)) => {
                Err(format!("it answers {}; check TRACES_URL and TRACES_HEADERS", answer.status()))
            }
            Ok(Err(error)) => {
                Err(format!("{error}; TRACES_URL must name the port of OTLP over HTTP, usually 4318"))
            }
            Err(error) => Err(error.to_string()),
        }
    }
}

impl SpanExporter for OtlpExporter {
    async fn export(&self, mut batch: Vec<SpanData>) -> OTelSdkResult {
        let spans = batch.len() as u64;
        batch.iter_mut().for_each(conventions::translate);
        let resource_spans = group_spans_by_resource_and_scope(batch, &self.resource);
        let sent = self.post(ExportTraceServiceRequest { resource_spans }.encode_to_vec()).await;
        let outcome = if sent.is_ok() { "sent" } else { "failed" };
        metrics::counter!("hellojohn_trace_spans_total", "outcome" => outcome).increment(spans);
        match (&sent, self.is_failing.swap(sent.is_err(), Ordering::Relaxed)) {
            (Err(error), false) => tracing::warn!(error, "the collector takes no traces"),
            (Ok(()), true) => tracing::info!("the collector takes traces again"),
            _ => {}
        }
        sent.map_err(OTelSdkError::InternalFailure)
    }

    fn set_resource(&mut self, resource: &Resource) {
        self.resource = resource.into();
    }
}
