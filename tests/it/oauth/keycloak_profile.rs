//! What Keycloak's libraries need of HTTP: a realm's URLs, CORS with credentials, and logout by refresh token.

use axum::body::{Body, to_bytes};
use axum::http::{HeaderName, Request};
use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use hellojohn::boot::surface;
use hellojohn_http::server::edge::Connection;
use hellojohn_http::server::response_cache::ListenerService;
use serde_json::json;
use sha2::{Digest as _, Sha256};

use super::backchannel::LogoutListener;
use super::{ASK, FORM, basic, encoded, oauth_error, sent, value, with};
use crate::tokens::dpop::TestDpopKey;
use crate::world::{TestAnswer, TokenPair, World, call, payload, text_of};

const REALM: &str = "https://sso.example/auth/realms/My%20Shop";
const LOGOUT: &str = "/t/acme/oauth2/logout";
const ANN: &str = "ann@example.com";

/// The tenant `acme` with the issuer [`REALM`]. Its clients `app` and `server` have the profile, and `web` lacks it.
struct RealmWorld {
    world: World,
    listener: ListenerService,
}

impl RealmWorld {
    async fn new() -> Self {
        let world = World::with_apps().await;
        let settings =
            json!({"issuerMode": "path", "issuerOverride": REALM, "signingAlgs": ["EdDSA", "RS256"]});
        world.put_tenant("acme", json!({"settings": settings})).await;
        for client in ["app", "server"] {
            world.put_client("acme", client, json!({"keycloak_profile": true})).await;
        }
        let listener = surface().into_service(&world.services.edge, world.state.clone()).unwrap();
        Self { world, listener }
    }

    async fn send(&self, request: Request<Body>) -> TestAnswer {
        let connection = Connection { peer: "127.0.0.1:1".parse().unwrap(), tls: true };
        let (parts, body) = Box::pin(self.listener.answer(connection, request)).await.into_parts();
        TestAnswer {
            status: parts.status,
            headers: parts.headers,
            body: to_bytes(body, usize::MAX).await.unwrap(),
        }
    }

    async fn get(&self, url: &str) -> TestAnswer {
        self.send(call("GET", url, None, "")).await
    }

    async fn post(&self, endpoint: &str, form: &[(&str, &str)]) -> TestAnswer {
        self.send(with_headers(call("POST", &protocol(endpoint), None, &encoded(form)), &[FORM])).await
    }

    async fn refresh(&self, token: &str) -> TestAnswer {
        self.post("token", &[("grant_type", "refresh_token"), ("client_id", "app"), ("refresh_token", token)])
            .await
    }

    async fn is_logged_in(&self, cookie: &str) -> bool {
        let response = self.world.authorize(cookie, &with(&ASK, &[("prompt", "none")])).await;
        value(&sent(&response), "code").is_some()
    }
}

fn protocol(endpoint: &str) -> String {
    format!("{REALM}/protocol/openid-connect/{endpoint}")
}

fn with_headers(mut request: Request<Body>, headers: &[(&'static str, &str)]) -> Request<Body> {
    for &(name, value) in headers {
        request.headers_mut().insert(HeaderName::from_static(name), value.parse().unwrap());
    }
    request
}

#[tokio::test]
async fn applications_call_the_tenant_at_the_urls_of_its_realm() {
    let realm = RealmWorld::new().await;
    let discovery = realm.get(&format!("{REALM}/.well-known/openid-configuration")).await;
    assert_eq!(discovery.json()["issuer"], REALM);
    let keys = realm.get(&protocol("certs")).await.json();
    let rsa = keys["keys"].as_array().unwrap().iter().find(|key| key["kty"] == "RSA").unwrap();

    let description = realm.get(REALM).await.json();
    assert_eq!(description["realm"], "My Shop");
    assert_eq!(description["token-service"], format!("{REALM}/protocol/openid-connect"));
    assert_eq!(description["account-service"], format!("{REALM}/account"));
    let public_key = text_of(&description, "public_key");
    assert!(public_key.starts_with("MIIBIjANBgkqhkiG9w0BAQEFAAOCAQ8A"), "{public_key}");
    let modulus = URL_SAFE_NO_PAD.decode(text_of(rsa, "n")).unwrap();
    assert!(STANDARD.decode(public_key).unwrap().windows(modulus.len()).any(|part| part == modulus));

    let cookie = realm.world.log_in_browser(ANN).await;
    let tokens = TokenPair::of(&realm.refresh(&realm.world.tokens_for_app(&cookie).await.refresh).await);
    let userinfo = realm.send(call("GET", &protocol("userinfo"), Some(&tokens.access), "")).await;
    assert_eq!(userinfo.json()["sub"], payload(&tokens.access)["sub"]);
    for endpoint in ["token/introspect", "revoke", "auth/device"] {
        let refused = realm.post(endpoint, &[("client_id", "server"), ("token", "x")]).await;
        assert_eq!(oauth_error(&refused), (401, "invalid_client".to_owned()), "{endpoint}");
    }
    realm.world.end().await;
}

#[tokio::test]
async fn only_the_host_and_path_of_the_present_issuer_select_the_tenant() {
    let realm = RealmWorld::new().await;
    for (host, path, status) in [
        ("SSO.example:443", "/auth/realms/My%20Sh%6fp", 200),
        ("id.example", "/auth/realms/My%20Shop", 404),
        ("sso.example:8443", "/auth/realms/My%20Shop", 404),
        ("sso.example", "/realms/My%20Shop", 404),
        ("sso.example", "/auth/realms/My%20Shop/protocol/saml", 404),
        ("sso.example", "/t/acme/oauth2/keycloak/realm", 404),
        ("sso.example", "/t/acme/oauth2/keycloak/3p-cookies", 404),
    ] {
        let response = realm.send(with_headers(call("GET", path, None, ""), &[("host", host)])).await;
        assert_eq!(response.status, status, "{host} {path}");
    }
    let moved = "https://other.localhost/realms/shop";
    realm.world.put_tenant("acme", json!({"settings": {"issuerOverride": moved}})).await;
    assert_eq!(realm.get(REALM).await.status, 404);
    assert_eq!(realm.get(moved).await.status, 200);
    // The host becomes the domain of another tenant.
    realm.world.put_tenant("other", json!({})).await;
    realm.world.give_domain("other").await;
    assert_eq!(realm.get(moved).await.refusal(), (404, "route_not_found".to_owned()));
    realm.world.end().await;
}

#[tokio::test]
async fn a_dpop_proof_names_the_url_of_the_realm() {
    let (realm, key) = (RealmWorld::new().await, TestDpopKey(1));
    realm.world.put_client("acme", "server", json!({"require_dpop": true})).await;
    let login = basic("server", &realm.world.secret("acme", "server").await);
    for (named, status) in [(protocol("token"), 200), (protocol("userinfo"), 400)] {
        let proof = key.proof(&realm.world, "POST", "", &json!({"htu": named}));
        let request = call("POST", &protocol("token"), None, "grant_type=client_credentials");
        let headers = [FORM, ("authorization", login.as_str()), ("dpop", proof.as_str())];
        let response = realm.send(with_headers(request, &headers)).await;
        assert_eq!(response.status, status, "{named}: {}", response.text());
    }
    realm.world.end().await;
}

#[tokio::test]
async fn browsers_go_from_the_realm_to_the_public_url_of_the_tenant() {
    let realm = RealmWorld::new().await;
    let installation = realm.world.state.settings.server.public_url.as_str();
    let account = realm.get(&format!("{REALM}/account/applications?referrer=app")).await;
    assert_eq!(account.header("location").unwrap(), format!("{installation}/t/acme/account"));

    let domain = realm.world.give_domain("acme").await;
    for (response, page) in [
        (realm.get(&protocol("auth?state=a%20b")).await, "authorize?state=a%20b"),
        (realm.post("auth", &ASK).await, "authorize"),
        (realm.get(&protocol("registrations?prompt=login&state=a")).await, "authorize?state=a&prompt=create"),
        (realm.get(&protocol("logout?client_id=app")).await, "logout?client_id=app"),
        (realm.post("logout", &[("client_id", "app")]).await, "logout"),
    ] {
        assert_eq!(response.status, 307, "{page}");
        assert_eq!(response.header("location").unwrap(), format!("{domain}/t/acme/oauth2/{page}"));
    }
    realm.world.end().await;
}

#[tokio::test]
async fn the_cookie_check_can_be_framed_and_runs_only_its_own_script() {
    let realm = RealmWorld::new().await;
    let page = realm.get(&protocol("3p-cookies/step1.html")).await;
    let text = page.text();
    let script = text.split_once("<script>").unwrap().1.trim_end_matches("</script>");
    assert_eq!(script, "parent.postMessage('unsupported', '*')");
    let hash = STANDARD.encode(Sha256::digest(script));
    assert_eq!(
        page.header("content-security-policy").unwrap(),
        format!("default-src 'none'; script-src 'sha256-{hash}'; base-uri 'none'; form-action 'none'")
    );
    assert_eq!(page.header("x-frame-options"), None);
    assert_eq!(realm.get(REALM).await.header("x-frame-options"), Some("DENY"));
    realm.world.end().await;
}

#[tokio::test]
async fn only_origins_of_the_profile_may_send_credentials_and_only_for_tokens() {
    const SPA: &str = "https://spa.example";
    const PLAIN: &str = "https://plain.example";
    let realm = RealmWorld::new().await;
    let world = &realm.world;
    world.put_client("acme", "app", json!({"allowed_origins": [SPA]})).await;
    world.put_client("acme", "web", json!({"allowed_origins": [PLAIN]})).await;
    let allows = async |method: &str, url: &str, origin: &str| {
        world.services.origins.refresh(&world.plane.view());
        let response = realm.send(with_headers(call(method, url, None, ""), &[("origin", origin)])).await;
        response.header("access-control-allow-credentials") == Some("true")
    };
    for url in [protocol("token"), protocol("revoke"), protocol("userinfo"), "/oauth2/token".to_owned()] {
        for method in ["OPTIONS", "POST"] {
            assert!(allows(method, &url, SPA).await, "{method} {url}");
            assert!(!allows(method, &url, PLAIN).await, "{method} {url}");
        }
    }
    for url in [protocol("auth"), protocol("logout"), protocol("auth/device"), "/v1/auth/refresh".to_owned()]
    {
        assert!(!allows("POST", &url, SPA).await, "{url}");
    }
    world.put_client("acme", "app", json!({"enabled": false})).await;
    assert!(!allows("POST", "/oauth2/token", SPA).await);
    realm.world.end().await;
}

#[tokio::test]
async fn a_logout_by_refresh_token_ends_the_browser_session_and_tells_its_clients() {
    let (realm, backchannel) = (RealmWorld::new().await, LogoutListener::start().await);
    let world = &realm.world;
    world.tend_keys().await;
    world.put_client("acme", "server", json!({"backchannel_logout_uri": backchannel.url()})).await;
    let (cookie, secret) = (world.log_in_browser(ANN).await, world.secret("acme", "server").await);
    let other_browser = world.browser("acme", ANN).await;
    let code = world.auth_code(&cookie, &with(&ASK, &[("client_id", "server")])).await;
    let of_server =
        TokenPair::of(&world.redeem(&code, &[("client_id", "server"), ("client_secret", &secret)]).await);
    let tokens = world.tokens_for_app(&cookie).await;

    let form = [("client_id", "app"), ("refresh_token", tokens.refresh.as_str())];
    assert_eq!(realm.post("logout", &form).await.status, 204);
    assert_eq!(oauth_error(&realm.refresh(&tokens.refresh).await), (400, "invalid_grant".to_owned()));
    assert_eq!(world.get("/userinfo", &of_server.access).await.status, 401);
    assert!(!realm.is_logged_in(&cookie).await);
    assert!(realm.is_logged_in(&other_browser).await);
    assert_eq!(world.count("SELECT count(*) FROM audit_events WHERE action = 'user.logout'").await, 1);
    world.deliver_logouts().await;
    assert_eq!(backchannel.tokens().len(), 1);
    // Nothing is left to end.
    assert_eq!(oauth_error(&realm.post("logout", &form).await), (400, "invalid_grant".to_owned()));
    realm.world.end().await;
}

#[tokio::test]
async fn a_logout_by_refresh_token_needs_the_client_of_the_token() {
    let realm = RealmWorld::new().await;
    let world = &realm.world;
    let (cookie, secret) = (world.log_in_browser(ANN).await, world.secret("acme", "server").await);
    let code = world.auth_code(&cookie, &with(&ASK, &[("client_id", "server")])).await;
    let tokens =
        TokenPair::of(&world.redeem(&code, &[("client_id", "server"), ("client_secret", &secret)]).await);
    let form =
        [("client_id", "server"), ("client_secret", secret.as_str()), ("refresh_token", &tokens.refresh)];
    let (nameless, public) =
        ([("client_id", ""), ("client_secret", "")], [("client_id", "app"), ("client_secret", "")]);
    for (changed, status, error) in [
        (&[("client_secret", "wrong")][..], 401, "invalid_client"),
        // A library has dropped HTTP Basic at a redirect.
        (&nameless[..], 401, "invalid_client"),
        (&public[..], 400, "invalid_grant"),
        (&[("refresh_token", "unknown")][..], 400, "invalid_grant"),
    ] {
        let refused = world.form(LOGOUT, &[], &with(&form, changed)).await;
        assert_eq!(oauth_error(&refused), (status, error.to_owned()), "{changed:?}");
    }
    assert!(realm.is_logged_in(&cookie).await);
    let header = basic("server", &secret);
    assert_eq!(world.form(LOGOUT, &[("authorization", &header)], &with(&form, &nameless)).await.status, 204);
    assert!(!realm.is_logged_in(&cookie).await);
    realm.world.end().await;
}

#[tokio::test]
async fn a_client_without_the_profile_cannot_log_out_by_refresh_token() {
    let realm = RealmWorld::new().await;
    let tokens = realm.world.session("acme", ANN).await;
    let form = [("client_id", "web"), ("refresh_token", tokens.refresh.as_str())];
    assert_eq!(realm.world.form(LOGOUT, &[], &form).await.status, 303);
    assert_eq!(oauth_error(&realm.post("logout", &form).await), (400, "unauthorized_client".to_owned()));
    assert_eq!(realm.world.refresh(&tokens.refresh).await.status, 200);
    realm.world.end().await;
}
