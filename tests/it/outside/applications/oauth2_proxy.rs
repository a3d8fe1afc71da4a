//! oauth2-proxy: lets in by group, and tells the application who it is.

use reqwest::Method;

use super::provider::{EMAIL, ProviderNode};
use crate::harness::process::free_port;
use crate::harness::programs::OAUTH2_PROXY;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn oauth2_proxy_lets_people_in_by_their_roles() {
    let Some(place) = OAUTH2_PROXY.find().await else { return };
    let node = ProviderNode::start(&["admins"]).await;
    let port = free_port();
    let (url, listens) = (format!("http://localhost:{port}"), format!("127.0.0.1:{port}"));
    let variables = [
        ("OAUTH2_PROXY_HTTP_ADDRESS", listens.as_str()),
        ("OAUTH2_PROXY_UPSTREAMS", "static://202"),
        ("OAUTH2_PROXY_COOKIE_SECRET", "0123456789abcdef"),
        ("OAUTH2_PROXY_COOKIE_SECURE", "false"),
        ("OAUTH2_PROXY_SKIP_PROVIDER_BUTTON", "true"),
    ];
    let log_in = async |config: &str| {
        let file = node.file("oauth2-proxy.cfg");
        std::fs::write(&file, config).unwrap();
        let line = format!("exec oauth2-proxy --config {}", file.display());
        let _process = node.serve(&place, &line, &variables, "oauth2-proxy.log");
        node.answers(&format!("{url}/ping"), None).await;
        let mut person = node.browser();
        let back = person.visit(&url, &format!("{url}/oauth2/callback")).await;
        assert_eq!(person.open(back.url.as_str()).await.text, "Authenticated");
        let (_, told) = person.ask(Method::GET, &format!("{url}/oauth2/userinfo"), None).await;
        assert_eq!(told["email"], EMAIL);
        told["groups"][0].as_str().map(str::to_owned)
    };

    let secret = node.register("oauth2-proxy", &format!("{url}/oauth2/callback"));
    let plain = format!(
        "provider = \"oidc\"\noidc_issuer_url = \"{}\"\nclient_id = \"oauth2-proxy\"\nclient_secret = \"{secret}\"\n\
         redirect_url = \"{url}/oauth2/callback\"\nemail_domains = [\"*\"]\n",
        node.issuer
    );
    assert_eq!(log_in(&plain).await, None);
    let lines = node.complete("oauth2-proxy", &url, &secret);
    assert_eq!(log_in(&lines[0]).await.as_deref(), Some("admins"));
}
