use std::sync::atomic::{AtomicU64, Ordering};

use axum::response::IntoResponse as _;
use metrics_exporter_prometheus::PrometheusBuilder;

use super::*;
use crate::server::testing::{RouterAnswer, edge_that_lets_ask, read, request};
use crate::{Auth, Plane, Surface, Verb};

const PATH: &str = "/.well-known/document";
/// The index that the fake gate returns.
const INDEX: u64 = 7;

/// Routes with one document, whose body is the number of times that its handler ran.
fn front(lets_ask: u32, index: u64) -> ListenerService {
    let made = AtomicU64::new(0);
    let handler = move || {
        let body = Bytes::from((made.fetch_add(1, Ordering::Relaxed) + 1).to_string());
        let mut response = body.clone().into_response();
        response.extensions_mut().insert(Cacheable { index, body });
        std::future::ready(response)
    };
    let handler = Arc::new(handler);
    Surface::new()
        .route(Verb::Get, PATH, Plane::Control, Auth::ANONYMOUS, move || handler())
        .into_service(&edge_that_lets_ask(lets_ask), ())
        .unwrap()
}

async fn ask(front: &ListenerService, method: &str, uri: &str, headers: &[(&str, &str)]) -> RouterAnswer {
    let connection = Connection { peer: "192.0.2.1:1".parse().unwrap(), tls: false };
    read(front.answer(connection, request(method, uri, headers, "")).await).await
}

#[tokio::test]
async fn a_repeated_answer_differs_in_request_id_and_standing_only() {
    let front = front(10, INDEX);
    let mut first = ask(&front, "GET", PATH, &[]).await;
    let mut second = ask(&front, "GET", PATH, &[]).await;
    assert_eq!((&first.body[..], &second.body[..]), (&b"1"[..], &b"1"[..]), "made once");
    assert_eq!(
        (first.header("ratelimit-remaining"), second.header("ratelimit-remaining")),
        (Some("9"), Some("8"))
    );
    assert_eq!(second.header("x-request-id").map(str::len), Some(32));
    for own in ["x-request-id", "ratelimit-remaining"] {
        assert_ne!(first.headers.remove(own), second.headers.remove(own), "{own}");
    }
    assert_eq!(first.headers, second.headers);
    assert_eq!(
        ask(&front, "GET", PATH, &[("x-request-id", "mine")]).await.header("x-request-id"),
        Some("mine")
    );
}

#[tokio::test]
async fn whoever_asks_for_more_is_answered_by_the_routes() {
    let front = front(100, INDEX);
    ask(&front, "GET", PATH, &[]).await;
    let query = format!("{PATH}?consistency=linearizable");
    let more: [(&str, &[(&str, &str)]); 3] =
        [(&query, &[]), (PATH, &[("origin", "https://app.test")]), (PATH, &[("x-min-index", "1")])];
    for ((uri, headers), made) in more.into_iter().zip(2..) {
        assert_eq!(ask(&front, "GET", uri, headers).await.body, made.to_string(), "{uri} {headers:?}");
    }
    assert_eq!(ask(&front, "HEAD", PATH, &[]).await.body, "");
    assert_eq!(ask(&front, "POST", PATH, &[]).await.status, 405);
    assert_eq!(ask(&front, "GET", PATH, &[]).await.body, "1", "and what they got is not repeated to others");
}

#[tokio::test]
async fn an_answer_of_another_state_is_not_repeated() {
    let front = front(10, INDEX - 1);
    for made in 1..4 {
        assert_eq!(ask(&front, "GET", PATH, &[]).await.body, made.to_string());
    }
}

#[tokio::test]
async fn who_asks_too_often_is_refused_as_anywhere() {
    let front = front(3, INDEX);
    for _ in 0..3 {
        assert_eq!(ask(&front, "GET", PATH, &[]).await.status, 200);
    }
    let refused = ask(&front, "GET", PATH, &[]).await;
    assert_eq!((refused.status.as_u16(), refused.code().as_str()), (429, "too_many_requests"));
    assert!(refused.header("retry-after").is_some());
}

#[test]
fn repeated_answers_are_counted_as_any() {
    let recorder = PrometheusBuilder::new().build_recorder();
    metrics::with_local_recorder(&recorder, || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let front = front(10, INDEX);
            for _ in 0..3 {
                ask(&front, "GET", PATH, &[]).await;
            }
        });
    });
    let text = recorder.handle().render();
    let series = format!("{{route=\"{PATH}\",method=\"GET\"");
    assert!(text.contains(&format!("hellojohn_http_requests_total{series},status=\"200\"}} 3")), "{text}");
    assert!(text.contains(&format!("hellojohn_http_request_seconds_count{series}}} 3")), "{text}");
}
