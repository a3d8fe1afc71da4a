//! Clients that authenticate with a token of their platform.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::http::{HeaderMap, StatusCode};
use axum::routing::get;
use axum::{Json, Router};
use hellojohn_control::documents::Alg;
use hellojohn_domain::runtime::clock::Clock as _;
use hellojohn_store::{PoolSettings, Pools};
use serde_json::{Value, json};

use super::assertion::{AssertionSigner, KIND, OWN};
use crate::cli::import::{ran_with, serve};
use crate::oauth::{FORM, basic, encoded, oauth_error};
use crate::roles::tenant_roles::{ADMIN, AUDITOR, SUPPORT};
use crate::world::{Choice, ISSUER, TestAnswer, World, call, send, text_of};

pub(crate) const TOKEN: &str = "/t/acme/oauth2/token";
const ACME: &str = "/v1/admin/tenants/acme";
pub(super) const ROBOT: &str = "/v1/admin/tenants/acme/clients/robot";
const PLATFORM: &str = "https://ci.example";

/// A pipeline that administers `acme` as the client `robot`.
pub(crate) struct TestPipeline(AssertionSigner);

impl TestPipeline {
    pub(crate) async fn bind(world: &World) -> Self {
        let signer = AssertionSigner::new(world, Alg::Es256);
        world.put_tenant("acme", issuer(&json!({"url": PLATFORM, "jwks": {"keys": [&signer.public]}}))).await;
        let workload = json!({"issuer": "ci", "claims": {"project_id": "7", "ref": "main"}});
        let client = json!({"client_type": "confidential", "grant_types": ["client_credentials"], "admin_role": ADMIN, "workload": workload});
        let made = world.ask("PUT", ROBOT, &world.root(), client).await;
        assert!(made.status == 201 && made.json()["client_secret"].is_null(), "{}", made.text());
        Self(signer)
    }

    fn token(&self, world: &World, changes: &Value) -> String {
        let now = world.clock.now().secs();
        let mut claims = json!({"iss": PLATFORM, "sub": "job", "aud": ISSUER, "iat": now, "exp": now + 600, "jti": "1", "project_id": 7, "ref": "main"});
        claims.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
        self.0.signed(&claims)
    }

    /// Asks for an access token, with these claims changed.
    pub(crate) async fn grant(&self, world: &World, changes: &Value) -> TestAnswer {
        world.form(TOKEN, &[], &parameters(&self.token(world, changes))).await
    }
}

pub(crate) fn parameters(token: &str) -> [(&str, &str); 4] {
    [KIND, OWN, ("client_id", "robot"), ("client_assertion", token)]
}

pub(crate) fn issuer(patch: &Value) -> Value {
    json!({"settings": {"workloadIssuers": {"ci": patch}}})
}

pub(super) async fn world_with_loopback() -> World {
    let env = vec![("SERVER_OUTBOUND_NETWORKS", "127.0.0.0/8".to_owned())];
    let world = World::with(Choice { env, ..Choice::default() }).await;
    world.wait_for_newest_format().await;
    world
}

/// Serves a platform that publishes this key, and returns its URL. It throttles all callers while the key is `null`.
pub(crate) async fn publish(key: Arc<Mutex<Value>>) -> String {
    let keys = move || {
        let key = key.lock().unwrap().clone();
        let status = if key.is_null() { StatusCode::TOO_MANY_REQUESTS } else { StatusCode::OK };
        std::future::ready((status, Json(json!({"keys": [key]}))))
    };
    let discovery = |headers: HeaderMap| async move {
        let url = format!("http://{}", headers["host"].to_str().unwrap());
        Json(json!({"issuer": url, "jwks_uri": format!("{url}/keys")}))
    };
    let platform =
        Router::new().route("/.well-known/openid-configuration", get(discovery)).route("/keys", get(keys));
    serve(platform, &[]).await.0
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_the_bound_workload_gets_in_and_it_needs_no_database() {
    let world = World::with_apps().await;
    let (pipeline, now) = (TestPipeline::bind(&world).await, world.clock.now().secs());
    for (changes, told) in [
        (json!({"iss": "https://ci.example/"}), "claim iss"),
        (json!({"project_id": "70"}), "claim project_id"),
        (json!({"ref": ["main"]}), "claim ref"),
        (json!({"ref": null}), "claim ref"),
        (json!({"aud": "robot"}), "audience"),
        (json!({"aud": [ISSUER, "https://other.example"]}), "audience"),
        (json!({"exp": now}), "expired"),
        (json!({"exp": null}), "expired"),
        (json!({"nbf": now + 61}), "not valid yet"),
        (json!({"iat": now - 86_400}), "maxTokenSeconds"),
    ] {
        let answer = pipeline.grant(&world, &changes).await;
        assert!(answer.status == 401 && answer.text().contains(told), "{changes}: {}", answer.text());
    }
    let stranger = TestPipeline(AssertionSigner::new(&world, Alg::Es256));
    assert_eq!(oauth_error(&stranger.grant(&world, &json!({})).await).1, "invalid_client");

    let token = pipeline.token(&world, &json!({}));
    let without_database = world.rebuilt(Pools::new(PoolSettings::default(), None), &Choice::default());
    let mut request = call("POST", TOKEN, None, &encoded(&parameters(&token)));
    request.headers_mut().insert(FORM.0, FORM.1.parse().unwrap());
    assert_eq!(send(&without_database, request).await.status, 200);

    let ((url, _), directory) = (serve(world.router.clone(), &[]).await, tempfile::tempdir().unwrap());
    let file = directory.path().join("token");
    std::fs::write(&file, format!("{token}\n")).unwrap();
    for source in [
        ("HELLOJOHN_WORKLOAD_TOKEN", token.as_str()),
        ("HELLOJOHN_WORKLOAD_TOKEN_FILE", file.to_str().unwrap()),
    ] {
        let env = [source, ("HELLOJOHN_TENANT_ID", "acme"), ("HELLOJOHN_CLIENT_ID", "robot")];
        for (tenant, code) in [("acme", 0), ("local", 3)] {
            let line = format!("hellojohn admin clients put shop --tenant {tenant} --name Shop");
            let done = ran_with(&url, directory.path(), &line, &env).await;
            assert_eq!(done.code, code, "{}", done.err);
        }
    }
    world.end().await;
}

#[tokio::test]
async fn nobody_gains_a_clients_role_through_issuers_or_bindings() {
    let world = World::with_apps().await;
    let (pipeline, root) = (TestPipeline::bind(&world).await, world.root());
    let token = text_of(&pipeline.grant(&world, &json!({})).await.json(), "access_token");
    let rebound = json!({"workload": {"issuer": "ci", "subject": "another"}});
    for role in [SUPPORT, AUDITOR] {
        world.put_client("acme", "robot", json!({"admin_role": role})).await;
        for (path, patch) in
            [(ACME, issuer(&json!({"url": "https://mine.example"}))), (ROBOT, rebound.clone())]
        {
            assert_eq!(world.ask("PUT", path, &token, patch).await.status, 403, "{role} {path}");
        }
    }
    for (path, patch, error) in [
        (ACME, issuer(&Value::Null), "settings.workloadIssuers.ci: issuer_in_use"),
        (ROBOT, json!({"workload": {"issuer": "later"}}), "workload.issuer: unknown_issuer"),
        (ROBOT, json!({"workload": {"claims": {"project_id": null}}}), "workload.subject: required"),
        (ROBOT, json!({"workload": null}), "workload: required"),
    ] {
        assert_eq!(world.ask("PUT", path, &root, patch).await.errors(), [error]);
    }

    // The former workload loses its tokens, and a former secret never works again.
    let secret = basic("server", &world.secret("acme", "server").await);
    assert_eq!(world.get(ACME, &token).await.status, 200);
    world.clock.advance(Duration::from_secs(1));
    world.put_client("acme", "robot", rebound.clone()).await;
    assert_eq!(world.get(ACME, &token).await.status, 401);
    for patch in [rebound, json!({"token_endpoint_auth_method": "client_secret_basic"})] {
        world.put_client("acme", "server", patch).await;
        assert_eq!(world.form(TOKEN, &[("authorization", &secret)], &[OWN]).await.status, 401);
    }
    world.end().await;
}

#[tokio::test]
async fn the_keys_of_a_platform_are_discovered_and_follow_its_rotation() {
    let world = world_with_loopback().await;
    let (old, new) =
        (TestPipeline::bind(&world).await, TestPipeline(AssertionSigner::new(&world, Alg::Es256)));
    let key = Arc::new(Mutex::new(old.0.public.clone()));
    let url = publish(Arc::clone(&key)).await;
    let claims = json!({"iss": url});

    world.put_tenant("acme", issuer(&json!({"url": format!("{url}/"), "jwks": null}))).await;
    assert_eq!(old.grant(&world, &claims).await.status, 502, "the document names another issuer");
    world.put_tenant("acme", issuer(&json!({"url": url}))).await;
    assert_eq!(old.grant(&world, &claims).await.status, 200);
    key.lock().unwrap().clone_from(&new.0.public);
    assert_eq!(new.grant(&world, &claims).await.status, 200);
    assert_eq!(old.grant(&world, &claims).await.status, 401);

    // The last keys serve for a day of outage. A key that they lack may be a new one, so its token can be tried again.
    *key.lock().unwrap() = Value::Null;
    world.clock.advance(Duration::from_secs(24 * 60 * 60 - 60));
    assert_eq!(new.grant(&world, &claims).await.status, 200);
    assert_eq!(old.grant(&world, &claims).await.status, 502);
    world.clock.advance(Duration::from_secs(60));
    assert_eq!(new.grant(&world, &claims).await.status, 502);
    key.lock().unwrap().clone_from(&old.0.public);
    world.clock.advance(Duration::from_secs(10));
    assert_eq!(old.grant(&world, &claims).await.status, 200);
    assert_eq!(new.grant(&world, &claims).await.status, 401);
    world.end().await;
}

#[tokio::test]
async fn pasted_keys_win_and_only_the_administrator_learns_of_a_new_key() {
    let world = world_with_loopback().await;
    let (old, new) =
        (TestPipeline::bind(&world).await, TestPipeline(AssertionSigner::new(&world, Alg::Es256)));
    let url = publish(Arc::new(Mutex::new(new.0.public.clone()))).await;
    let (claims, discoverable) = (json!({"iss": url}), format!("{ACME}/discoverable-issuers"));
    for (url, expected) in [(format!("{url}/private"), json!([])), (url, json!(["ci"]))] {
        world.put_tenant("acme", issuer(&json!({"url": url}))).await;
        assert_eq!(world.get(&discoverable, &world.root()).await.json()["issuers"], expected);
    }
    assert_eq!(old.grant(&world, &claims).await.status, 200);
    let refused = new.grant(&world, &claims).await;
    assert!(refused.status == 401 && !refused.text().contains("new key"), "{}", refused.text());
    let request = json!({"text": refused.header("x-request-id").unwrap()});
    let explained = world.ask("POST", "/v1/admin/explain", &world.root(), request).await.json();
    assert!(text_of(&explained, "reason").contains("the cluster has a new key"), "{explained}");
    world.end().await;
}
