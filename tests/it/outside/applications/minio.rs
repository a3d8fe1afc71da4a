//! MinIO's console: policies by role.

use reqwest::Method;
use serde_json::{Value, json};

use super::provider::ProviderNode;
use crate::harness::process::free_port;
use crate::harness::programs::MINIO;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn minio_gives_the_policies_that_roles_name() {
    let Some(place) = MINIO.find().await else { return };
    let node = ProviderNode::start(&["consoleAdmin"]).await;
    let (api, console, data) = (free_port(), free_port(), node.file("minio").display().to_string());
    let url = format!("http://localhost:{console}");
    let variables =
        [("MINIO_ROOT_USER", "root"), ("MINIO_ROOT_PASSWORD", "of-a-test"), ("MINIO_UPDATE", "off")];
    let log_in = async |lines: &str| -> Value {
        let server = format!(
            "exec minio server --address 127.0.0.1:{api} --console-address 127.0.0.1:{console} {data}"
        );
        let _process = node.serve(&place, &format!("set -a\n{lines}\n{server}"), &variables, "minio.log");
        node.answers(&url, None).await;
        // What the script of its page does.
        let mut person = node.browser();
        let (_, login) = person.ask(Method::GET, &format!("{url}/api/v1/login"), None).await;
        let to = login["redirectRules"][0]["redirect"].as_str().unwrap_or_else(|| panic!("{login}"));
        let back = person.visit(to, &format!("{url}/oauth_callback")).await.url;
        let value =
            |name: &str| back.query_pairs().find(|(key, _)| key == name).map(|(_, value)| value.into_owned());
        let body = json!({"code": value("code"), "state": value("state")});
        let (status, told) =
            person.ask(Method::POST, &format!("{url}/api/v1/login/oauth2/auth"), Some(&body)).await;
        assert_eq!(status, 204, "{told}");
        let (status, session) = person.ask(Method::GET, &format!("{url}/api/v1/session"), None).await;
        assert_eq!(status, 200, "{session}");
        session["permissions"].clone()
    };
    let may_write = |permissions: &Value| {
        let text = permissions.to_string();
        ["\"s3:PutObject\"", "\"s3:*\""].iter().any(|right| text.contains(right))
    };

    let secret = node.register("minio", &format!("{url}/oauth_callback"));
    let plain = format!(
        "MINIO_IDENTITY_OPENID_CONFIG_URL={}/.well-known/openid-configuration\nMINIO_IDENTITY_OPENID_CLIENT_ID=minio\n\
         MINIO_IDENTITY_OPENID_CLIENT_SECRET={secret}\nMINIO_IDENTITY_OPENID_ROLE_POLICY=readonly\n\
         MINIO_IDENTITY_OPENID_SCOPES=openid,profile,email\n\
         MINIO_BROWSER_REDIRECT_URL={url}",
        node.issuer
    );
    assert!(!may_write(&log_in(&plain).await));
    let lines = node.complete("minio", &url, &secret);
    assert!(may_write(&log_in(&lines[0]).await));
}
