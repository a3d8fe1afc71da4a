//! Vault: policies of an external group whose alias is a role.

use reqwest::Method;
use serde_json::{Value, json};

use super::provider::ProviderNode;
use crate::harness::process::free_port;
use crate::harness::programs::VAULT;

/// Where `vault login` listens.
const CALLBACK: &str = "http://localhost:8250/oidc/callback";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn vault_gives_the_policies_of_a_role() {
    let Some(place) = VAULT.find().await else { return };
    let node = ProviderNode::start(&["admins"]).await;
    // The port after its own is for its cluster.
    let port = free_port();
    let url = format!("http://localhost:{port}");
    let server = format!(
        "exec vault server -dev -dev-root-token-id=root -dev-no-store-token -dev-listen-address=127.0.0.1:{port}"
    );
    let _process = node.serve(&place, &server, &[], "vault.log");
    node.answers(&format!("{url}/v1/sys/health"), None).await;
    let variables = [("VAULT_ADDR", url.as_str()), ("VAULT_TOKEN", "root")];
    let log_in = async |mount: &str| -> Value {
        let ask = json!({"role": "people", "redirect_uri": CALLBACK, "client_nonce": "n"});
        let at = format!("{url}/v1/auth/{mount}/oidc");
        let (_, answer) = node.ask(Method::POST, &format!("{at}/auth_url"), None, Some(&ask)).await;
        let to = answer["data"]["auth_url"].as_str().unwrap_or_else(|| panic!("{answer}"));
        let back = node.browser().visit(to, CALLBACK).await.url;
        let callback = format!("{at}/callback?client_nonce=n&{}", back.query().unwrap());
        let (status, answer) = node.ask(Method::GET, &callback, None, None).await;
        assert_eq!(status, 200, "{answer}");
        answer["auth"].clone()
    };

    let secret = node.register("vault", CALLBACK);
    node.shell(
        &place,
        &format!(
            "vault auth enable -path=plain oidc\n\
             vault write auth/plain/config oidc_discovery_url={} oidc_client_id=vault oidc_client_secret={secret}\n\
             vault write auth/plain/role/people user_claim=sub allowed_redirect_uris={CALLBACK}",
            node.issuer
        ),
        &variables,
    );
    assert_eq!(log_in("plain").await["identity_policies"], Value::Null);

    let lines = node.complete("vault", &url, &secret);
    node.shell(&place, &lines[0], &variables);
    node.shell(
        &place,
        "echo 'path \"secret/*\" { capabilities = [\"read\"] }' | vault policy write readers -\n\
         group=$(vault write -field=id identity/group name=admins type=external policies=readers)\n\
         accessor=$(vault read -field=accessor sys/auth/oidc)\n\
         vault write identity/group-alias name=admins mount_accessor=$accessor canonical_id=$group",
        &variables,
    );
    assert_eq!(log_in("oidc").await["identity_policies"], json!(["readers"]));
}
