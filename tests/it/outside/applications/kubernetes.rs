//! kube-apiserver: people by their address, and groups that role bindings name. Its service accounts as our workloads.

use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hellojohn_crypto::public_key_pem::read_public_key;
use reqwest::Method;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use url::Url;

use super::provider::{EMAIL, ProviderNode};
use crate::harness::process::{BINARY, free_port};
use crate::harness::programs::{ETCD, KUBE_APISERVER};

/// Where a program such as kubelogin listens.
const CALLBACK: &str = "http://localhost:8000";
const VERIFIER: &str = "dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn kubernetes_knows_people_and_their_groups() {
    let Some(etcd) = ETCD.find().await else { return };
    let Some(place) = KUBE_APISERVER.find().await else { return };
    let node = ProviderNode::start(&["admins"]).await;
    let (store, peer, port) = (free_port(), free_port(), free_port());
    let url = format!("https://localhost:{port}");
    let store = format!("http://127.0.0.1:{store}");
    let line = format!(
        "exec etcd --data-dir {} --unsafe-no-fsync --listen-client-urls {store} --advertise-client-urls {store} \
         --listen-peer-urls http://127.0.0.1:{peer}",
        node.file("etcd").display()
    );
    let _store = node.serve(&etcd, &line, &[], "etcd.log");
    node.answers(&format!("{store}/health"), None).await;
    std::fs::write(node.file("tokens.csv"), "root,root,root,\"system:masters\"\n").unwrap();
    let certs = node.file("certs").display().to_string();
    let serve = async |lines: &str| {
        let line = format!(
            "exec kube-apiserver --etcd-servers={store} --bind-address=127.0.0.1 --secure-port={port} \
             --authorization-mode=RBAC --token-auth-file={} --service-account-issuer=https://kubernetes \
             --service-account-key-file={certs}/localhost.pem \
             --service-account-signing-key-file={certs}/localhost-key.pem --tls-cert-file={certs}/localhost.pem \
             --tls-private-key-file={certs}/localhost-key.pem --oidc-ca-file={certs}/ca.pem {}",
            node.file("tokens.csv").display(),
            lines.replace('\n', " ")
        );
        let process = node.serve(&place, &line, &[], "kube-apiserver.log");
        node.answers(&format!("{url}/readyz"), Some("root")).await;
        process
    };
    let review = async |token: &str| -> Value {
        let kind = json!({"apiVersion": "authentication.k8s.io/v1", "kind": "SelfSubjectReview"});
        let path = format!("{url}/apis/authentication.k8s.io/v1/selfsubjectreviews");
        // It fetches the keys after it is ready.
        for _ in 0..100 {
            let (status, answer) = node.ask(Method::POST, &path, Some(token), Some(&kind)).await;
            if status == 201 {
                return answer["status"]["userInfo"].clone();
            }
            tokio::time::sleep(std::time::Duration::from_millis(100)).await;
        }
        panic!("the token is refused")
    };

    node.administer(&["clients", "put", "--tenant", "acme", "kubernetes", "--redirect-uri", CALLBACK]);
    let plain =
        format!("--oidc-issuer-url={} --oidc-client-id=kubernetes --oidc-username-claim=email", node.issuer);
    let first = serve(&plain).await;
    let me = review(&id_token(&node, "openid email").await).await;
    assert_eq!((&me["username"], &me["groups"]), (&json!(EMAIL), &json!(["system:authenticated"])));
    drop(first);

    let lines = node.complete("kubernetes", &url, "");
    let _second = serve(&lines[0]).await;
    let token = id_token(&node, "openid email roles").await;
    assert_eq!(review(&token).await["groups"], json!(["hellojohn:admins", "system:authenticated"]));
    let binding = json!({
        "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding", "metadata": {"name": "admins"},
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "cluster-admin"},
        "subjects": [{"apiGroup": "rbac.authorization.k8s.io", "kind": "Group", "name": "hellojohn:admins"}],
    });
    let secrets = format!("{url}/api/v1/secrets");
    assert_eq!(node.ask(Method::GET, &secrets, Some(&token), None).await.0, 403);
    let bindings = format!("{url}/apis/rbac.authorization.k8s.io/v1/clusterrolebindings");
    assert_eq!(node.ask(Method::POST, &bindings, Some("root"), Some(&binding)).await.0, 201);
    node.answers(&secrets, Some(&token)).await;
    Box::pin(check_service_accounts(&node, &url)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_kube_apiserver_changes_its_key_and_its_pod_goes_on() {
    const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/interop/kubernetes/key-rotation.sh");
    let Some(etcd) = ETCD.find().await else { return };
    let Some(place) = KUBE_APISERVER.find().await else { return };
    let settings = [("SERVER_OUTBOUND_NETWORKS", "127.0.0.0/8,::1/128")];
    let node = Box::pin(ProviderNode::start_with(&["admins"], &settings)).await;
    let line = format!(
        "PATH=\"{}:{}:$PATH\" '{SCRIPT}' {} {} {} {} {}",
        Path::new(BINARY).parent().unwrap().display(),
        etcd.display(),
        node.issuer,
        node.file("certs").display(),
        free_port(),
        free_port(),
        free_port()
    );
    node.shell(&place, &line, &node.administrator_variables());
}

/// The token of a service account gets an access token. One of another account, audience or cluster does not.
async fn check_service_accounts(node: &ProviderNode, cluster: &str) {
    let (_, keys) = node.ask(Method::GET, &format!("{cluster}/openid/v1/jwks"), Some("root"), None).await;
    // Another cluster has the same issuer URL, and only its keys differ.
    let other_pem = std::fs::read_to_string(node.file("certs/ca.pem")).unwrap();
    let other_keys = json!({"keys": [read_public_key(&other_pem).unwrap()]});
    for (name, keys) in [("ours", keys), ("other", other_keys)] {
        let (issuers, file) =
            (json!({name: {"url": "https://kubernetes", "jwks": keys}}), node.file("issuer.json"));
        std::fs::write(&file, json!({"settings": {"workloadIssuers": issuers}}).to_string()).unwrap();
        node.administer(&["tenants", "put", "acme", "--file", file.to_str().unwrap()]);
        let workload = json!({"issuer": name, "subject": "system:serviceaccount:shop:orders"});
        let line = format!(
            "clients put {name} --tenant acme --type confidential --grant-type client_credentials --workload {workload}"
        );
        node.administer(&line.split(' ').collect::<Vec<_>>());
    }
    let create = async |path: &str, body: Value| {
        let url = format!("{cluster}/api/v1/namespaces{path}");
        let (status, answer) = node.ask(Method::POST, &url, Some("root"), Some(&body)).await;
        assert_eq!(status, 201, "{answer}");
        answer
    };
    for (path, name) in [("", "shop"), ("/shop/serviceaccounts", "orders"), ("/shop/serviceaccounts", "mail")]
    {
        create(path, json!({"metadata": {"name": name}})).await;
    }
    let us = node.issuer.as_str();
    for (client, account, audience, expected) in [
        ("ours", "orders", us, "access_token"),
        ("ours", "mail", us, "claim sub"),
        ("ours", "orders", "https://kubernetes", "audience"),
        ("other", "orders", us, "has not proven who it is"),
    ] {
        let issued = create(
            &format!("/shop/serviceaccounts/{account}/token"),
            json!({"spec": {"audiences": [audience]}}),
        )
        .await;
        let form = [
            ("grant_type", "client_credentials"),
            ("client_id", client),
            ("client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"),
            ("client_assertion", issued["status"]["token"].as_str().unwrap()),
        ];
        let answer = node.post_form(&format!("{us}/oauth2/token"), &form).await.to_string();
        assert!(answer.contains(expected), "{client} {account} {audience}: {answer}");
    }
}

/// What kubelogin does.
async fn id_token(node: &ProviderNode, scope: &str) -> String {
    let challenge = URL_SAFE_NO_PAD.encode(Sha256::digest(VERIFIER));
    let query = [
        ("response_type", "code"),
        ("client_id", "kubernetes"),
        ("redirect_uri", CALLBACK),
        ("scope", scope),
        ("code_challenge", &challenge),
        ("code_challenge_method", "S256"),
    ];
    let url = Url::parse_with_params(&format!("{}/oauth2/authorize", node.issuer), query).unwrap();
    let back = node.browser().visit(url.as_str(), CALLBACK).await.url;
    let (_, code) = back.query_pairs().find(|(name, _)| name == "code").unwrap_or_else(|| panic!("{back}"));
    let form = [
        ("grant_type", "authorization_code"),
        ("client_id", "kubernetes"),
        ("redirect_uri", CALLBACK),
        ("code", &code),
        ("code_verifier", VERIFIER),
    ];
    let tokens = node.post_form(&format!("{}/oauth2/token", node.issuer), &form).await;
    tokens["id_token"].as_str().unwrap_or_else(|| panic!("{tokens}")).to_owned()
}
