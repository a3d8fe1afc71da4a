//! A user is disabled at one node. A page, a webhook and a gRPC caller learn it from the cluster.

use std::time::{Duration, Instant};

use axum::Router;
use axum::routing::post;
use data_encoding::BASE64;
use hellojohn_harness::grpc::verify_token;
use hellojohn_harness::until;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

use super::PASSWORD;
use super::app::App;
use crate::cluster::wait_everywhere;
use crate::harness::browser::Browser;
use crate::harness::cluster::{NAMES, ProcessCluster};
use crate::harness::process::free_port;

/// Longer than the script's longest pause.
const PATIENCE: Duration = Duration::from_secs(90);
const INTROSPECTION_SECRET: &str = "0123456789abcdef0123456789abcdef";

/// The URL of a webhook, and the bodies that it receives.
async fn start_webhook() -> (String, UnboundedReceiver<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());
    let (sender, bodies) = unbounded_channel();
    let take = move |body: String| {
        let _test_is_over = sender.send(body);
        std::future::ready(())
    };
    let routes: Router = Router::new().route("/", post(take));
    tokio::spawn(async move { axum::serve(listener, routes).await });
    (url, bodies)
}

async fn wait_in_page(browser: &Browser, condition: &str) {
    let script = format!("return {condition}");
    until(condition, PATIENCE, async || (browser.run(&script).await == json!(true)).then_some(()))
        .await
        .unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_page_a_webhook_and_a_grpc_caller_learn_that_a_user_is_disabled() {
    let Some(browser) = Browser::start("instant logout").await else { return };
    let [admin_node, page_node, grpc_node] = NAMES;
    let mut cluster = ProcessCluster::prepare().await;
    cluster.set("SERVER_OUTBOUND_NETWORKS", "127.0.0.1/32");
    cluster.set("INTROSPECT_BASIC_USER", "gateway");
    cluster.set("INTROSPECT_BASIC_PASS", INTROSPECTION_SECRET);
    let grpc = format!("127.0.0.1:{}", free_port());
    cluster.nodes.get_mut(grpc_node).unwrap().env.insert("GRPC_ADDR".to_owned(), grpc.clone());
    cluster.start_all().await;

    let (admin, (url, mut bodies)) = (cluster.mint_token(), start_webhook().await);
    let webhook = json!({"url": url, "secret": format!("whsec_{}", BASE64.encode(INTROSPECTION_SECRET.as_bytes())), "events": ["user.disabled"]});
    let tenant = json!({"settings": {"events": {}, "webhooks": {"test": webhook}}});
    cluster.put(&admin, "/v1/admin/tenants/acme", &tenant).await;
    let index =
        cluster.put(&admin, "/v1/admin/tenants/acme/clients/web", &json!({"scopes": ["openid"]})).await;
    wait_everywhere(&cluster, index).await;
    let ann =
        json!({"tenant_id": "acme", "client_id": "web", "email": "ann@example.test", "password": PASSWORD});
    let api = cluster.api(admin_node);
    let registered = api.post("/v1/auth/register", ann.clone()).await.expect(201).json();
    let tokens = api.post("/v1/auth/login", ann).await.expect(200).json();
    let (user, token) =
        (registered["user"]["id"].as_str().unwrap(), tokens["access_token"].as_str().unwrap());

    // The page starts at a node that stops, and must find the next one.
    let (first, second) = (cluster.url(grpc_node), cluster.url(page_node));
    let app = App::start().await;
    browser.open(&format!("{}/welcome", app.url)).await;
    let script = format!(
        "return import('{second}/client/events.js').then(({{watchSession}}) => {{
            const nodes = ['{first}']
            window.connections = 0
            watchSession({{nodes, getToken: () => '{token}', onLogout: () => {{ window.loggedOut = true }},
                onEvent: ({{type}}) => {{ if (type === 'ready') {{ nodes[0] = '{second}'; connections++ }} }}}})
        }})"
    );
    browser.run(&script).await;
    wait_in_page(&browser, "connections >= 1").await;
    cluster.restart(grpc_node).await;
    wait_in_page(&browser, "connections >= 2 && !window.loggedOut").await;

    let grpc = format!("http://{grpc}");
    let basic = format!("Basic {}", BASE64.encode(format!("gateway:{INTROSPECTION_SECRET}").as_bytes()));
    assert!(verify_token(&grpc, &basic, token).await);

    let began = Instant::now();
    api.bearer(&admin)
        .post(&format!("/v1/admin/users/{user}/disable?tenant_id=acme"), json!({}))
        .await
        .expect(200);
    let page = async {
        wait_in_page(&browser, "window.loggedOut").await;
        began.elapsed()
    };
    let webhook = async {
        let body = tokio::time::timeout(PATIENCE, bodies.recv()).await.unwrap().unwrap();
        let event: Value = serde_json::from_str(&body).unwrap();
        assert_eq!((&event["type"], &event["user_id"]), (&json!("user.disabled"), &json!(user)));
        began.elapsed()
    };
    let caller = async {
        assert!(!verify_token(&grpc, &basic, token).await);
        began.elapsed()
    };
    let (page, webhook, caller) = tokio::join!(page, webhook, caller);
    println!("the page knew after {page:?}, the webhook after {webhook:?}, the gRPC caller after {caller:?}");
}
