//! What operators see of refused requests: one log line each, and the metric by client.

use metrics_exporter_prometheus::PrometheusBuilder;
use serde_json::Value;

use super::{ASK, basic, encoded, with};
use crate::harness::logs::{CapturedLogs, capture};
use crate::world::{World, call};

fn refusals(logs: &CapturedLogs) -> Vec<Value> {
    logs.lines().into_iter().filter(|line| line["message"] == "request refused").collect()
}

/// Whether the client learns of it, a person, or neither.
#[tokio::test]
async fn each_refused_request_leaves_one_line_and_counts_for_its_client() {
    let recorder = PrometheusBuilder::new().build_recorder();
    let figures = recorder.handle();
    let _counted = metrics::set_default_local_recorder(&recorder);
    let (logs, _logging) = capture();
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let secret = world.secret("acme", "server").await;
    let right = basic("server", &secret);
    let authorize = async |more: &[(&str, &str)]| world.authorize(&cookie, &with(&ASK, more)).await;
    let form = async |path: &str, header: &str, params: &[(&str, &str)]| {
        world.form(path, &[("authorization", header)], params).await
    };
    let own = [("grant_type", "client_credentials")];
    let wrong = basic("server", "hjs_wrong");
    let bye = encoded(&[("client_id", "app"), ("id_token_hint", "x")]);
    let cases = [
        (authorize(&[("response_type", "token")]).await, "app", "unsupported_response_type", "response_type"),
        (authorize(&[("redirect_uri", "https://evil.example/?a=b")]).await, "app", "invalid_request", "evil"),
        (authorize(&[("client_id", "unheard-of")]).await, "unheard-of", "invalid_request", "not exist"),
        (form("/oauth2/token", &wrong, &own).await, "server", "invalid_client", "its secret is wrong"),
        (
            form("/oauth2/token", &right, &with(&own, &[("client_secret", "x")])).await,
            "server",
            "invalid_client",
            "two ways",
        ),
        (
            form("/oauth2/token", &right, &[("grant_type", "password")]).await,
            "server",
            "unsupported_grant_type",
            "grant_type",
        ),
        (form("/oauth2/introspect", &right, &[]).await, "server", "invalid_request", "token is missing"),
        (
            world.follow(&cookie, &format!("/oauth2/logout?{bye}")).await,
            "app",
            "invalid_request",
            "id_token_hint",
        ),
    ];
    let told = refusals(&logs);
    assert_eq!(told.len(), cases.len(), "{told:#?}");
    for ((answer, client, error, reason), line) in cases.iter().zip(&told) {
        assert_eq!(
            (line["client_id"].as_str(), line["error"].as_str()),
            (Some(*client), Some(*error)),
            "{line}"
        );
        assert!(line["reason"].as_str().unwrap().contains(reason), "{line}");
        assert_eq!(line["span"]["request_id"].as_str(), answer.header("x-request-id"), "{line}");
        assert_eq!(line["tenant"].as_str(), (*client != "unheard-of").then_some("acme"), "{line}");
    }
    assert!(!logs.text().contains("a=b") && !logs.text().contains(&secret), "{}", logs.text());
    let text = figures.render();
    for (client, tenant, error, count) in [
        ("app", "acme", "invalid_request", 2),
        ("server", "acme", "invalid_client", 2),
        ("other", "other", "invalid_request", 1),
    ] {
        let series = text.lines().find(|line| {
            line.starts_with("hellojohn_client_refusals_total")
                && [("client", client), ("tenant", tenant), ("error", error)]
                    .iter()
                    .all(|(name, value)| line.contains(&format!("{name}=\"{value}\"")))
        });
        assert!(series.is_some_and(|line| line.ends_with(&format!(" {count}"))), "{client} {error}: {text}");
    }
    world.end().await;
}

/// A name that no client can have is neither logged nor counted, and no text of a request begins a line.
#[tokio::test]
async fn a_strange_client_id_forges_no_log_line_and_makes_no_series() {
    let recorder = PrometheusBuilder::new().build_recorder();
    let figures = recorder.handle();
    let _counted = metrics::set_default_local_recorder(&recorder);
    let (logs, _logging) = capture();
    let world = World::with_apps().await;
    let forged = "x\n{\"message\":\"request refused\",\"client_id\":\"app\"}\u{2028}";
    for name in [forged, &"x".repeat(5000), "../app"] {
        world.authorize("", &with(&ASK, &[("client_id", name)])).await;
        world.form("/oauth2/token", &[], &[("grant_type", "x"), ("client_id", name)]).await;
        let twice = format!("/oauth2/authorize?{0}=1&{0}=2", encoded(&[(name, "")]).trim_end_matches('='));
        world.send(call("GET", &twice, None, "")).await;
    }
    let told = refusals(&logs);
    assert_eq!(told.len(), 9, "{told:#?}");
    for line in &told {
        assert!(line.get("client_id").is_none() && line["reason"].as_str().unwrap().len() < 400, "{line}");
        assert!(line["reason"].as_str().unwrap().chars().all(|c| (' '..='~').contains(&c)), "{line}");
    }
    let text = figures.render();
    let series = text.lines().filter(|line| line.starts_with("hellojohn_client_refusals_total"));
    assert!(
        series.clone().count() > 0 && series.clone().all(|line| line.contains("client=\"other\"")),
        "{text}"
    );
    world.end().await;
}
