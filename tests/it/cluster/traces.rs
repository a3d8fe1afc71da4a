//! A node that takes its collector from OpenTelemetry's variables. `outside::interop::traces` has a whole trace.

use std::sync::{Arc, Mutex};

use axum::Router;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::routing::post;
use hellojohn_harness::grpc::{VERIFY_TOKEN, call};
use hellojohn_harness::until;
use opentelemetry_proto::tonic::collector::trace::v1::{
    ExportTracePartialSuccess, ExportTraceServiceRequest, ExportTraceServiceResponse,
};
use opentelemetry_proto::tonic::common::v1::KeyValue;
use opentelemetry_proto::tonic::common::v1::any_value::Value;
use prost::Message as _;
use reqwest::Method;
use tokio::net::TcpListener;

use super::startup::SingleNode;
use crate::harness::api::NodeApi;
use crate::harness::cluster::PATIENCE;
use crate::harness::process::free_port;

type Received = Arc<Mutex<Vec<(HeaderMap, Bytes)>>>;

/// Refuses twice, and then rejects one span of each batch.
async fn collect(State(received): State<Received>, headers: HeaderMap, body: Bytes) -> (StatusCode, Vec<u8>) {
    let mut received = received.lock().unwrap();
    received.push((headers, body));
    let partial_success = Some(ExportTracePartialSuccess { rejected_spans: 1, error_message: String::new() });
    match received.len() {
        1 => (StatusCode::TOO_MANY_REQUESTS, Vec::new()),
        2 => (StatusCode::SERVICE_UNAVAILABLE, Vec::new()),
        _ => (StatusCode::OK, ExportTraceServiceResponse { partial_success }.encode_to_vec()),
    }
}

fn find_text<'a>(attributes: &'a [KeyValue], name: &str) -> Option<&'a str> {
    match attributes.iter().find(|attribute| attribute.key == name)?.value.as_ref()?.value.as_ref()? {
        Value::StringValue(text) => Some(text),
        _ => None,
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_grpc_span_reaches_the_platforms_busy_collector() {
    Box::pin(check_span_export(false)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_span_goes_through_the_egress_proxy() {
    Box::pin(check_span_export(true)).await;
}

/// With `has_proxy`, the collector plays the egress proxy. The proxy of the environment is always dead.
async fn check_span_export(has_proxy: bool) {
    let (received, listener) = (Received::default(), TcpListener::bind("127.0.0.1:0").await.unwrap());
    let url = format!("http://{}", listener.local_addr().unwrap());
    let endpoint = if has_proxy { "http://collector.invalid/otlp".to_owned() } else { format!("{url}/otlp") };
    let collector = Router::new().route("/otlp/v1/traces", post(collect)).with_state(Arc::clone(&received));
    tokio::spawn(async move { axum::serve(listener, collector).await.unwrap() });
    let [http, grpc, dead] = [free_port(), free_port(), free_port()].map(|port| format!("127.0.0.1:{port}"));
    let node = SingleNode::new()
        .with("SERVER_ADDR", &http)
        .with("GRPC_ADDR", &grpc)
        .with("TRACES_URL", "platform")
        .with("TRACES_HEADERS", "api-key=own")
        .with("OTEL_EXPORTER_OTLP_ENDPOINT", &endpoint)
        .with("OTEL_EXPORTER_OTLP_HEADERS", "api-key=injected,other=injected")
        .with("OTEL_SERVICE_NAME", "login")
        .with("OTEL_RESOURCE_ATTRIBUTES", "service.name=other,team=red%20team")
        .with("OTEL_TRACES_SAMPLER", "always_on")
        .with("OTEL_BSP_SCHEDULE_DELAY", "50")
        .with("HTTP_PROXY", &format!("http://{dead}"))
        .with("HTTPS_PROXY", &format!("http://{dead}"));
    let node = if has_proxy { node.with("SERVER_OUTBOUND_PROXY", &url) } else { node };
    let process = node.start();
    let api = NodeApi::new(&format!("http://{http}"));
    let is_ready =
        async || api.try_send(Method::GET, "/readyz", &[], None).await.filter(|it| it.status == 200);
    until("a ready node", PATIENCE, is_ready).await.unwrap();

    // This sampler does not follow the caller's flag.
    let metadata = [
        ("traceparent", "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-00"),
        ("tracestate", "a=1"),
        ("tracestate", "b=2"),
    ];
    let refused = call::<(), ()>(&format!("http://{grpc}"), VERIFY_TOKEN, &metadata, &()).await;
    assert_eq!(refused.unwrap_err(), "grpc-status 16");
    let is_counted = async || {
        let metrics = String::from_utf8(api.get("/metrics").await.body).unwrap();
        metrics.contains(r#"hellojohn_trace_spans_total{outcome="failed"} 1"#).then_some(metrics)
    };
    let metrics = until("the rejected span", PATIENCE, is_counted).await.unwrap();
    assert!(metrics.contains(r#"hellojohn_trace_spans_total{outcome="sent"} 0"#), "{metrics}");

    let received = received.lock().unwrap();
    assert_eq!(received.len(), 3, "{}", process.log_text());
    let (headers, body) = &received[2];
    assert_eq!(*body, received[0].1);
    assert_eq!(headers["api-key"], "own");
    assert!(!headers.contains_key("other"));
    let batch = ExportTraceServiceRequest::decode(body.clone()).unwrap().resource_spans.remove(0);
    let resource = &batch.resource.as_ref().unwrap().attributes;
    assert_eq!(find_text(resource, "service.name"), Some("login"));
    assert_eq!(find_text(resource, "team"), Some("red team"));
    let span = &batch.scope_spans[0].spans[0];
    assert_eq!((span.name.as_str(), span.trace_state.as_str()), (VERIFY_TOKEN, "a=1,b=2"));
    assert_eq!(find_text(&span.attributes, "rpc.system.name"), Some("grpc"));
    assert_eq!(find_text(&span.attributes, "rpc.method"), Some(VERIFY_TOKEN));
    assert_eq!(find_text(&span.attributes, "rpc.response.status_code"), Some("UNAUTHENTICATED"));
    assert!(span.attributes.iter().all(|attribute| !attribute.key.starts_with("http.")), "{span:?}");
}
