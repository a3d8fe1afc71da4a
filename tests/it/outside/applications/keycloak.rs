//! A realm of Keycloak is imported, and oauth2-proxy goes on with its settings for Keycloak, behind the printed rules.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use reqwest::Method;
use serde_json::{Value, json};

use super::provider::{EMAIL, ProviderNode};
use crate::harness::install::skip;
use crate::harness::process::free_port;
use crate::harness::programs::{CADDY, OAUTH2_PROXY};

const REALM_22: &str = include_str!("../../../../src/import/keycloak/testdata/realm-22.json");
const REALM_26: &str = include_str!("../../../../src/import/keycloak/testdata/realm-26.json");
const ANNS_TOTP_SECRET: &str = "GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ";

struct RealmMove {
    node: ProviderNode,
    realm: Value,
    keycloak_port: u16,
    wiki_port: u16,
}

impl RealmMove {
    /// Writes the realm and its users into separate files, as `kc.sh export --dir` does.
    async fn prepare(export: &str) -> Self {
        let (node, keycloak_port, wiki_port) =
            (ProviderNode::start(&["admins"]).await, free_port(), free_port());
        let realm: Value = serde_json::from_str(export).unwrap();
        let mut settings = realm.clone();
        settings["clients"][0]["rootUrl"] = json!(format!("http://localhost:{wiki_port}"));
        settings["clients"][1]["attributes"]["oauth2.device.authorization.grant.enabled"] = json!("true");
        let users = json!({"realm": realm["realm"], "users": settings["users"].take()});
        std::fs::write(node.file("realm.json"), settings.to_string()).unwrap();
        std::fs::write(node.file("users.json"), users.to_string()).unwrap();
        Self { node, realm, keycloak_port, wiki_port }
    }

    fn import(&self, options: &[&str], exit_code: i32) -> Value {
        let [realm, users, out] =
            ["realm.json", "users.json", "out"].map(|name| self.node.file(name).display().to_string());
        let url = format!("http://127.0.0.1:{}", self.keycloak_port);
        let command = ["import", "keycloak", &realm, &users, "--out", &out, "--keycloak-url", &url];
        let ran = self.node.command(&[&command[..], options].concat());
        assert_eq!(ran.status.code(), Some(exit_code), "{ran:?}");
        serde_json::from_slice(&ran.stdout).unwrap_or_default()
    }

    /// Ann has the required role through a subgroup and a composite role. Bob, the realm's administrator, lacks it.
    async fn check_logins(&self, place: &Path, issuer: &str, options: &str) {
        let (node, port) = (&self.node, self.wiki_port);
        node.answers(&format!("{issuer}/.well-known/openid-configuration"), None).await;
        let url = format!("http://localhost:{port}");
        let callback = format!("{url}/oauth2/callback");
        let secret = self.realm["clients"][0]["secret"].as_str().unwrap();
        let line = format!(
            "exec oauth2-proxy --provider keycloak-oidc --oidc-issuer-url {issuer} --client-id wiki \
             --client-secret {secret} --redirect-url {callback} --email-domain example.com \
             --http-address 127.0.0.1:{port} --upstream static://202 --cookie-secret 0123456789abcdef \
             --cookie-secure=false --skip-provider-button {options}"
        );
        let _process = node.serve(place, &line, &[], "oauth2-proxy.log");
        node.answers(&format!("{url}/ping"), None).await;

        let mut ann = node.browser();
        ann.totp_secret = Some(ANNS_TOTP_SECRET);
        let back = ann.visit(&url, &callback).await;
        assert_eq!(ann.totp_secret, None, "the login asks for the code");
        assert_eq!(ann.open(back.url.as_str()).await.text, "Authenticated");
        let (_, user) = ann.ask(Method::GET, &format!("{url}/oauth2/userinfo"), None).await;
        assert_eq!(user["user"], self.realm["users"][0]["id"]);
        assert_eq!(
            [&user["email"], &user["preferredUsername"], &user["groups"][0]],
            [EMAIL, "ann", "/staff/it"]
        );

        let mut bob = node.browser_of("bob@example.com");
        let back = bob.visit(&url, &callback).await;
        assert_eq!(bob.ask(Method::GET, back.url.as_str(), None).await.0, 403);

        let device_url = format!("{issuer}/protocol/openid-connect/auth/device");
        let started = node.post_form(&device_url, &[("client_id", "spa")]).await;
        assert!(started["user_code"].is_string(), "{started}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_realm_of_keycloak_22_keeps_its_urls_behind_nginx() {
    let Some(place) = OAUTH2_PROXY.find().await else { return };
    if !Path::new("/usr/sbin/nginx").exists() {
        skip("nginx", "it is not installed");
        return;
    }
    let moving = RealmMove::prepare(REALM_22).await;
    let node = &moving.node;
    assert_eq!(moving.import(&["--dry-run"], 0)["users"], 4);
    moving.import(&["--tenant", "acme"], 4);
    moving.import(&["--keep-key"], 2);
    assert!(!node.file("out").exists());
    let report = moving.import(&[], 0);
    assert_eq!(report["created"], 4, "{report}");
    let secret = std::fs::metadata(node.file("out/.secrets/shop/client-wiki")).unwrap();
    assert_eq!(secret.permissions().mode() & 0o777, 0o600);

    let rules = report["proxy_rules"]["nginx"]
        .as_str()
        .unwrap()
        .replace("/etc/ssl/certs/ca-certificates.crt", "certs/ca.pem");
    let paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
        .map(|kind| format!("{kind}_temp_path tmp;"))
        .concat();
    let config = format!(
        "daemon off; master_process off; pid nginx.pid; events {{}}\n\
         http {{ access_log off; {paths} server {{ listen 127.0.0.1:{};\n{rules} }} }}",
        moving.keycloak_port
    );
    std::fs::write(node.file("nginx.conf"), config).unwrap();
    let _proxy =
        node.serve(Path::new("/usr/sbin"), "exec nginx -e stderr -p ~ -c ~/nginx.conf", &[], "nginx.log");
    let issuer = format!("http://127.0.0.1:{}/realms/shop", moving.keycloak_port);
    let base = format!("{issuer}/protocol/openid-connect");
    let options = format!(
        "--allowed-role reader --skip-oidc-discovery --login-url {base}/auth --redeem-url {base}/token \
         --oidc-jwks-url {base}/certs --profile-url {base}/userinfo"
    );
    moving.check_logins(&place, &issuer, &options).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn organizations_move_with_their_members_and_provider_and_a_second_run_changes_nothing() {
    let mut realm: Value = serde_json::from_str(REALM_26).unwrap();
    let linked = &mut realm["users"][2];
    linked["email"] = json!("hank@globex.example");
    let managed = json!({"username": linked["username"], "membershipType": "MANAGED"});
    realm["organizationsEnabled"] = json!(true);
    realm["identityProviderMappers"] = json!([]);
    realm["organizations"] = json!([
        {"name": "Globex", "alias": "globex", "domains": [{"name": "globex.example"}], "members": [managed],
            "identityProviders": [{"alias": realm["identityProviders"][0]["alias"]}]},
        {"name": "Initech", "alias": "initech", "enabled": false, "members": [{"username": "ann"}]},
    ]);
    let moving = RealmMove::prepare(&realm.to_string()).await;
    let read = |command: &[&str]| -> Value {
        let ran = moving.node.command(command);
        serde_json::from_slice(&ran.stdout).unwrap_or_else(|_| panic!("{ran:?}"))
    };
    let organizations = || read(&["organizations", "list", "--tenant", "works"]);
    assert_eq!(moving.import(&[], 0)["created"], 4);
    let first = organizations();
    let (globex, initech) = (&first["items"][0], &first["items"][1]);
    assert_eq!([&globex["status"], &initech["status"]], ["active", "disabled"], "{first}");
    for (slug, email) in [("globex", "hank@globex.example"), ("initech", EMAIL)] {
        let members = read(&["organizations", "members", "--tenant", "works", slug]);
        assert_eq!(members["items"][0]["email"], email, "{members}");
    }
    let provider =
        || read(&["admin", "tenants", "get", "works"])["settings"]["socialProviders"]["corp-sso"].take();
    assert_eq!(provider()["organization"], globex["id"]);

    assert_eq!(moving.import(&[], 0)["unchanged"], 4);
    assert_eq!(organizations(), first);
    assert_eq!(provider()["organization"], globex["id"]);

    assert_eq!(read(&["organizations", "delete", "--tenant", "works", "initech"])["removed"], "initech");
    let report = moving.import(&[], 0);
    assert_eq!(report["unchanged"], 3, "{report}");
    assert!(report["notes"].to_string().contains("deleted here"), "{report}");
    assert_eq!(organizations()["items"], json!([globex]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_realm_of_keycloak_26_keeps_its_issuer_and_key_behind_caddy() {
    let (Some(place), Some(caddy)) = (OAUTH2_PROXY.find().await, CADDY.find().await) else { return };
    let moving = RealmMove::prepare(REALM_26).await;
    let (node, port) = (&moving.node, moving.keycloak_port);
    assert_eq!(moving.import(&["--keep-key"], 0)["created"], 4);
    let report = moving.import(&["--keep-key"], 0);
    assert_eq!(report["unchanged"], 4, "{report}");

    let rules = report["proxy_rules"]["caddy"].as_str().unwrap();
    let config = format!("{{\nadmin off\n}}\nhttp://127.0.0.1:{port} {{\nbind 127.0.0.1\n{rules}}}\n");
    std::fs::write(node.file("Caddyfile"), config).unwrap();
    let _proxy = node.serve(&caddy, "exec caddy run --config ~/Caddyfile", &[], "caddy.log");
    let issuer = format!("http://127.0.0.1:{port}/realms/works");
    moving.check_logins(&place, &issuer, "--allowed-role wiki:editor").await;

    let secret = moving.realm["clients"][2]["secret"].as_str().unwrap();
    let form = [("grant_type", "client_credentials"), ("client_id", "backup"), ("client_secret", secret)];
    let answer = node.post_form(&format!("{issuer}/protocol/openid-connect/token"), &form).await;
    let header = jsonwebtoken::decode_header(answer["access_token"].as_str().unwrap()).unwrap();
    assert_eq!(header.kid.unwrap(), hellojohn_import::keycloak::find_signing_key(&moving.realm).unwrap().kid);
}
