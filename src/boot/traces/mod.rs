//! Traces of requests, sent to a collector by OTLP. See docs/operate/traces.md.

mod client;
mod conventions;
mod exporter;

use std::time::Duration;

use hellojohn_config::Config;
use hellojohn_connectors::outbound::Egress;
use hellojohn_host::node::node_name;
use opentelemetry::KeyValue;
use opentelemetry::trace::TracerProvider as _;
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::trace::SdkTracerProvider;
use tokio::runtime::Handle;
use tracing::Subscriber;
use tracing_subscriber::Layer;
use tracing_subscriber::filter::{FilterExt as _, LevelFilter, dynamic_filter_fn, filter_fn};
use tracing_subscriber::registry::LookupSpan;

use self::conventions::{BATCHED, COMMIT, DATABASE, REQUEST, RequestSampler};
use self::exporter::OtlpExporter;

/// How long the last spans may hold up the end of the process.
const FLUSH: Duration = Duration::from_secs(3);

/// Collects finished spans, and exports them from a thread of its own.
pub(super) struct Traces(SdkTracerProvider);

impl Traces {
    /// `None` when traces are off. `runtime` drives the connections to the collector.
    pub(super) fn of(config: &Config, runtime: &Handle) -> Result<Option<Self>, String> {
        let Some(export) = &config.traces else { return Ok(None) };
        let exporter = OtlpExporter::new(export, Egress::new(&config.server), runtime.clone())?;
        // Later attributes replace earlier ones.
        let resource = Resource::builder()
            .with_service_name("hellojohn")
            .with_attributes(export.resource.iter().cloned().map(|(name, value)| KeyValue::new(name, value)))
            .with_attributes([
                KeyValue::new("service.version", env!("CARGO_PKG_VERSION")),
                KeyValue::new("service.instance.id", node_name(config)),
            ]);
        let provider = SdkTracerProvider::builder()
            .with_resource(resource.build())
            .with_sampler(RequestSampler(export.sampling))
            .with_batch_exporter(exporter);
        Ok(Some(Self(provider.build())))
    }

    /// Fails where [`Self::of`] would, and starts no thread.
    pub(super) fn check(config: &Config, runtime: &Handle) -> Result<(), String> {
        let Some(export) = &config.traces else { return Ok(()) };
        OtlpExporter::new(export, Egress::new(&config.server), runtime.clone()).map(drop)
    }

    /// Takes the spans of requests. Log lines stay out, because they name users.
    pub(super) fn layer<S>(&self) -> impl Layer<S> + use<S>
    where
        S: Subscriber + for<'a> LookupSpan<'a>,
    {
        let known =
            filter_fn(|site| site.is_span() && [REQUEST, DATABASE, BATCHED, COMMIT].contains(&site.name()))
                .with_max_level_hint(LevelFilter::DEBUG);
        // Each statement of a job would be a trace of its own.
        let in_request =
            dynamic_filter_fn(|site, context| site.name() == REQUEST || context.lookup_current().is_some())
                .with_max_level_hint(LevelFilter::DEBUG);
        tracing_opentelemetry::layer()
            .with_tracer(self.0.tracer("hellojohn"))
            .with_location(false)
            .with_threads(false)
            .with_tracked_inactivity(false)
            .with_filter(known.and(in_request))
    }

    /// Sends the remaining spans. The runtime must still run.
    pub(super) fn flush(self) {
        if let Err(error) = self.0.shutdown_with_timeout(FLUSH) {
            tracing::warn!(%error, "the last traces were not sent");
        }
    }
}
