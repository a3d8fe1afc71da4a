//! Real identity servers as providers, set up as docs/login/providers.md says. Ann logs in there and is in her account here.

use std::path::Path;

use reqwest::Method;
use serde_json::{Value, json};
use tokio::process::Command;

use super::provider::{EMAIL, PASSWORD, ProviderNode};
use crate::harness::install::{install, run};
use crate::harness::process::free_port;
use crate::harness::programs::{GITEA, VAULT};
use crate::harness::user_agent::UserAgent;

impl ProviderNode {
    fn callback(&self) -> String {
        format!("{}/v1/auth/social/corp/callback", self.issuer)
    }

    /// Names the provider `corp`. Gives the address that starts a login there.
    fn trust(&self, provider: &Value) -> String {
        let file = self.file("provider.json");
        std::fs::write(&file, json!({"settings": {"socialProviders": {"corp": provider}}}).to_string())
            .unwrap();
        self.administer(&["tenants", "put", "acme", "--file", file.to_str().unwrap()]);
        format!("{}/v1/auth/social/corp/start?tenant_id=acme", self.issuer.trim_end_matches("/t/acme"))
    }

    /// Goes through all pages from `start`, and looks at the account.
    async fn ends_in_the_account(&self, browser: &mut UserAgent, start: &str) {
        let base = self.issuer.trim_end_matches("/t/acme");
        let last = browser.visit(start, &format!("{base}/account")).await;
        let page = browser.open(last.url.as_str()).await;
        assert!(
            page.text.contains(EMAIL) && page.text.contains("Linked accounts"),
            "{}: {}",
            page.url,
            page.text
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn gitea_is_a_provider_by_openid_connect_and_by_plain_oauth() {
    let Some(place) = GITEA.find().await else { return };
    let node = ProviderNode::start(&[]).await;
    let (port, home) = (free_port(), node.file("gitea"));
    let url = format!("http://127.0.0.1:{port}");
    std::fs::create_dir_all(home.join("conf")).unwrap();
    let settings = format!(
        "[server]\nHTTP_ADDR = 127.0.0.1\nHTTP_PORT = {port}\nROOT_URL = {url}/\nOFFLINE_MODE = true\nDISABLE_SSH = true\n\
         [database]\nDB_TYPE = sqlite3\n[security]\nINSTALL_LOCK = true\nPASSWORD_HASH_ALGO = pbkdf2_v1\n\
         [oauth2]\nJWT_SIGNING_ALGORITHM = ES256\n"
    );
    std::fs::write(home.join("conf/app.ini"), settings).unwrap();
    let home = home.display().to_string();
    let variables = [
        ("GITEA_WORK_DIR", home.as_str()),
        ("GITEA_CUSTOM", &home),
        ("GITEA_I_AM_BEING_UNSAFE_RUNNING_AS_ROOT", "true"),
    ];
    let prepare = format!(
        "gitea migrate >&2\n\
         gitea admin user create --username ann --password '{PASSWORD}' --email {EMAIL} --must-change-password=false >&2\n\
         gitea admin user generate-access-token --username ann --scopes write:user --raw"
    );
    let token = node.shell(&place, &prepare, &variables);
    let _server = node.serve(&place, "exec gitea web", &variables, "gitea.log");
    node.answers(&url, None).await;
    let plain = json!({"kind": "oauth2", "issuer": null, "authorizationEndpoint": format!("{url}/login/oauth/authorize"),
        "tokenEndpoint": format!("{url}/login/oauth/access_token"), "userinfoEndpoint": format!("{url}/api/v1/user"),
        "scopes": ["read:user"], "trustedEmailDomains": ["example.com"]});
    for mut provider in [json!({"kind": "oidc", "issuer": url}), plain] {
        let application =
            json!({"name": "hellojohn", "redirect_uris": [node.callback()], "confidential_client": true});
        let at = format!("{url}/api/v1/user/applications/oauth2");
        let (status, made) = node.ask(Method::POST, &at, token.lines().last(), Some(&application)).await;
        assert_eq!(status, 201, "{made}");
        (provider["clientId"], provider["clientSecret"]) =
            (made["client_id"].clone(), made["client_secret"].clone());
        node.ends_in_the_account(&mut node.browser(), &node.trust(&provider)).await;
    }
}

/// This build of Vault has no web page, so the test calls the API that the page would call.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn vault_is_a_provider() {
    let Some(place) = VAULT.find().await else { return };
    let node = ProviderNode::start(&[]).await;
    let (port, callback) = (free_port(), node.callback());
    let url = format!("http://127.0.0.1:{port}");
    let server = format!(
        "exec vault server -dev -dev-root-token-id=root -dev-no-store-token -dev-listen-address=127.0.0.1:{port}"
    );
    let _process = node.serve(&place, &server, &[], "vault.log");
    node.answers(&format!("{url}/v1/sys/health"), None).await;
    let post = async |path: &str, body: Value| {
        let (status, answer) =
            node.ask(Method::POST, &format!("{url}/v1/{path}"), Some("root"), Some(&body)).await;
        assert!(status < 300, "{path}: {answer}");
        answer
    };
    post("sys/auth/userpass", json!({"type": "userpass"})).await;
    post("auth/userpass/users/ann", json!({"password": PASSWORD})).await;
    let ann = post("auth/userpass/login/ann", json!({"password": PASSWORD})).await["auth"].clone();
    post(
        &format!("identity/entity/id/{}", ann["entity_id"].as_str().unwrap()),
        json!({"metadata": {"email": EMAIL}}),
    )
    .await;
    post(
        "identity/oidc/client/hellojohn",
        json!({"redirect_uris": [callback], "assignments": ["allow_all"]}),
    )
    .await;
    post(
        "identity/oidc/scope/email",
        json!({"template": r#"{"email": {{identity.entity.metadata.email}}}"#}),
    )
    .await;
    post("identity/oidc/provider/corp", json!({"allowed_client_ids": ["*"], "scopes_supported": ["email"]}))
        .await;
    let (_, client) =
        node.ask(Method::GET, &format!("{url}/v1/identity/oidc/client/hellojohn"), Some("root"), None).await;
    let issuer = format!("{url}/v1/identity/oidc/provider/corp");
    let start = node.trust(&json!({"kind": "oidc", "issuer": issuer, "trustedEmailDomains": ["example.com"],
        "clientId": client["data"]["client_id"], "clientSecret": client["data"]["client_secret"]}));

    let mut browser = node.browser();
    let request = browser.visit(&start, &url).await.url;
    let authorize = format!("{issuer}/authorize?{}", request.query().unwrap());
    let (status, answer) = node.ask(Method::GET, &authorize, ann["client_token"].as_str(), None).await;
    assert_eq!(status, 200, "{answer}");
    let back = format!(
        "{callback}?code={}&state={}",
        answer["code"].as_str().unwrap(),
        answer["state"].as_str().unwrap()
    );
    node.ends_in_the_account(&mut browser, &back).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn oidc_provider_is_a_provider() {
    let sources = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/interop/identity-providers/node");
    let all = ["package.json", "package-lock.json", "oidc-provider.mjs"]
        .map(|name| (name, std::fs::read(sources.join(name)).unwrap()));
    let wanted: Vec<u8> = all.iter().flat_map(|(_, content)| content.clone()).collect();
    let installed = install("oidc-provider", &wanted, async |place| {
        std::fs::create_dir_all(place).unwrap();
        for (name, content) in &all {
            std::fs::write(place.join(name), content).unwrap();
        }
        run(Command::new("npm")
            .args(["ci", "--ignore-scripts", "--no-audit", "--no-fund"])
            .current_dir(place))
        .await?;
        // An older Node.js cannot load it.
        run(Command::new("node")
            .args(["--input-type=module", "-e", "import 'oidc-provider'"])
            .current_dir(place))
        .await
    });
    let Some(place) = installed.await else { return };
    let (node, port) = (ProviderNode::start(&[]).await, free_port());
    #[expect(clippy::disallowed_methods, reason = "Node.js is where the search path of the tests has it")]
    let (issuer, path) = (format!("http://127.0.0.1:{port}"), std::env::var("PATH").unwrap());
    let server =
        format!("PATH='{path}' exec node {}/oidc-provider.mjs {port} {}", place.display(), node.callback());
    let _process = node.serve(&place, &server, &[], "oidc-provider.log");
    node.answers(&format!("{issuer}/.well-known/openid-configuration"), None).await;
    let start = node
        .trust(&json!({"kind": "oidc", "issuer": issuer, "clientId": "hellojohn", "clientSecret": "secret",
        "trustedEmailDomains": ["example.com"]}));
    node.ends_in_the_account(&mut node.browser(), &start).await;
}
