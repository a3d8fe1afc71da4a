//! Discovery and key sets.

use axum::body::Body;
use axum::http::Request;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hellojohn::boot::surface;
use hellojohn_http::server::edge::Connection;
use http_body_util::BodyExt as _;
use serde_json::{Value, json};
use tower::ServiceExt as _;

use crate::harness::node::{TestNode, send};
use crate::harness::stand_ins::silent_server::SilentServer;

#[tokio::test]
async fn the_global_documents_name_the_configured_issuer_whatever_the_host() {
    let node = TestNode::new().await;
    for path in ["/.well-known/openid-configuration", "/.well-known/oauth-authorization-server"] {
        let answer = node.call_with("GET", path, &[("host", "evil.example")], Value::Null).await;
        assert_eq!((answer.status, &answer.json()["issuer"]), (200, &"https://id.test".into()), "{path}");
        assert_eq!(answer.json()["jwks_uri"], "https://id.test/.well-known/jwks.json");
        assert_eq!(answer.header("content-type"), "application/json; charset=utf-8");
        assert_eq!((answer.header("cache-control"), answer.header("pragma")), ("no-store", "no-cache"));
        assert!(!answer.header("x-applied-index").is_empty());
    }
}

#[tokio::test]
async fn a_tenant_has_its_own_documents_once_its_issuer_is_its_path() {
    let node = TestNode::new().await;
    node.call("PUT", "/v1/admin/tenants/acme", json!({})).await;
    let discovery =
        ["/t/acme/.well-known/openid-configuration", "/.well-known/oauth-authorization-server/t/acme"];
    for path in discovery {
        let answer = node.get(path).await;
        assert_eq!((answer.status, answer.code().as_str()), (404, "issuer_mode_global"), "{path}");
    }
    let global = node.get("/.well-known/jwks.json").await;
    assert_eq!(node.get("/.well-known/jwks/acme.json").await.body, global.body, "the global set meanwhile");

    node.call("PUT", "/v1/admin/tenants/acme", json!({"settings": {"issuerMode": "path"}})).await;
    for path in discovery {
        let answer = node.get(path).await;
        assert_eq!(
            (answer.status, &answer.json()["issuer"]),
            (200, &"https://id.test/t/acme".into()),
            "{path}"
        );
        assert_eq!(answer.json()["jwks_uri"], "https://id.test/.well-known/jwks/acme.json");
    }
    let own = node.get("/.well-known/jwks/acme.json").await;
    assert_eq!((own.status, own.json()["keys"].as_array().unwrap().len()), (200, 1));
    assert_ne!(own.body, global.body);
}

/// Initiating User Registration 1.0 §4: `create` where people may make accounts.
#[tokio::test]
async fn discovery_tells_whether_people_may_register() {
    let node = TestNode::new().await;
    for (open, values) in [(true, 5), (false, 4), (true, 5)] {
        let settings = json!({"settings": {"issuerMode": "path", "selfRegistration": open}});
        let written = node.call("PUT", "/v1/admin/tenants/acme", settings).await;
        assert!([200, 201].contains(&written.status), "{}", written.json());
        let document = node.get("/t/acme/.well-known/openid-configuration").await.json();
        let prompts = document["prompt_values_supported"].as_array().unwrap();
        assert_eq!((prompts.contains(&json!("create")), prompts.len()), (open, values));
    }
}

#[tokio::test]
async fn unknown_tenants_are_404_and_names_that_are_none_are_400() {
    let node = TestNode::new().await;
    for path in [
        "/t/none/.well-known/openid-configuration",
        "/.well-known/oauth-authorization-server/t/none",
        "/.well-known/jwks/none.json",
        "/.well-known/paserk/none.json",
    ] {
        let answer = node.get(path).await;
        assert_eq!((answer.status, answer.code().as_str()), (404, "tenant_not_found"), "{path}");
    }
    for path in [
        "/.well-known/jwks/none",
        "/.well-known/jwks/..%2fx.json",
        "/t/.well-known/.well-known/openid-configuration",
    ] {
        let answer = node.get(path).await;
        assert_eq!((answer.status, answer.code().as_str()), (400, "invalid_slug"), "{path}");
    }
}

/// Keys, discovery and tokens for clients need no database.
#[tokio::test]
async fn what_needs_no_person_never_asks_the_database() {
    let database = SilentServer::start().await;
    let dsn = format!("postgres://app:secret@127.0.0.1:{}/people?sslmode=disable", database.port);
    let node = TestNode::with(&[("STORAGE_DSN", &dsn), ("POSTGRES_MAX_IDLE_CONNS", "0")]).await;
    node.call("PUT", "/v1/admin/tenants/acme", json!({})).await;
    let service =
        json!({"client_type": "confidential", "grant_types": ["client_credentials"], "scopes": ["profile"]});
    let client = node.call("PUT", "/v1/admin/tenants/acme/clients/service", service).await;
    assert_eq!(client.status, 201, "{}", client.json());
    let credentials = format!("service:{}", client.json()["client_secret"].as_str().unwrap());
    let headers = [
        ("authorization", &*format!("Basic {}", STANDARD.encode(credentials))),
        ("content-type", "application/x-www-form-urlencoded"),
    ];
    for _ in 0..3 {
        let form = "grant_type=client_credentials".to_owned();
        let token = send(&node.router, "POST", "/oauth2/token", None, &headers, form).await;
        assert_eq!(token.status, 200, "{}", token.json());
        for path in
            ["/.well-known/jwks.json", "/.well-known/jwks/acme.json", "/.well-known/openid-configuration"]
        {
            assert_eq!(node.get(path).await.status, 200, "{path}");
        }
    }
    assert!(database.most() <= 1, "only the watcher connects to the database");
}

/// The cached answers of a listener are those of the routes, and change with the catalogue.
#[tokio::test]
async fn a_listener_answers_as_the_routes_do_and_follows_the_catalogue() {
    let node = TestNode::new().await;
    let front =
        surface().into_service(&node.assembled.services.edge, node.assembled.services.state.clone()).unwrap();
    let connection = Connection { peer: "192.0.2.1:1".parse().unwrap(), tls: false };
    let ask = async |path: &str| {
        let request = || Request::get(path).body(Body::empty()).unwrap();
        let mut by_routes = request();
        by_routes.extensions_mut().insert(connection);
        let answers = [
            front.answer(connection, request()).await,
            front.answer(connection, request()).await,
            front.router().clone().oneshot(by_routes).await.unwrap(),
        ];
        let mut read = Vec::new();
        for answer in answers {
            let (mut head, body) = answer.into_parts();
            // Each request has its own.
            for own in ["x-request-id", "ratelimit-remaining", "ratelimit-reset"] {
                assert!(head.headers.remove(own).is_some_and(|value| !value.is_empty()), "{path}: {own}");
            }
            read.push((head.status, head.headers, body.collect().await.unwrap().to_bytes()));
        }
        assert_eq!(read[0], read[2], "{path}");
        assert_eq!(read[1], read[2], "{path}");
        read.remove(0)
    };
    for path in [
        "/.well-known/jwks.json",
        "/.well-known/openid-configuration",
        "/.well-known/oauth-authorization-server",
    ] {
        assert_eq!(ask(path).await.0, 200, "{path}");
    }
    let (_, _, before) = ask("/.well-known/jwks.json").await;
    assert_eq!(node.call("POST", "/v1/admin/keys/rotate", json!({})).await.status, 200);
    let (_, _, after) = ask("/.well-known/jwks.json").await;
    assert_ne!(before, after, "the new key is told at once");
}
