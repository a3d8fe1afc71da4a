//! Clients of a tenant.

use hellojohn_http::server::middleware::cors::Access;
use serde_json::{Value, json};

use crate::harness::node::{TestNode, send};

const WEB: &str = "/v1/admin/tenants/acme/clients/web";

async fn node() -> TestNode {
    let node = TestNode::new().await;
    assert_eq!(node.call("PUT", "/v1/admin/tenants/acme", json!({})).await.status, 201);
    node
}

#[tokio::test]
async fn a_secret_is_shown_when_it_is_made_and_never_again() {
    let node = node().await;
    let public = node.call("PUT", "/v1/admin/tenants/acme/clients/spa", json!({})).await;
    assert_eq!((public.status, &public.json()["client_secret"]), (201, &Value::Null));

    let made = node.call("PUT", WEB, json!({"clientType": "confidential"})).await;
    assert_eq!((made.status, made.marks().0), (201, "\"1\""));
    let secret = made.json()["client_secret"].as_str().unwrap().to_owned();
    assert!(secret.len() >= 43, "256 bits");
    let read = node.call("GET", WEB, Value::Null).await;
    assert_eq!(read.json()["client_secret"], Value::Null);
    let listed = node.call("GET", "/v1/admin/tenants/acme/clients", Value::Null).await;
    for answer in [&read, &listed] {
        let text = String::from_utf8_lossy(&answer.body).into_owned();
        assert!(!text.contains(&secret) && !text.contains("hash") && !text.contains("sha256"), "{text}");
    }
    let back = node.call("PUT", WEB, read.json()).await;
    assert_eq!((back.status, back.json()), (200, read.json()), "a GET can be put back");

    let rotated = node.call("POST", &format!("{WEB}/secret"), json!({"overlapSeconds": 60})).await;
    assert_eq!(rotated.status, 200);
    assert_ne!(rotated.json()["client_secret"], made.json()["client_secret"]);
    assert_eq!(rotated.json()["secrets"].as_array().unwrap().len(), 2);
    let at_once = node.call("POST", &format!("{WEB}/secret"), Value::Null).await;
    assert_eq!(at_once.json()["secrets"].as_array().unwrap().len(), 1, "without an overlap the old ones go");
    let refused = node.call("POST", "/v1/admin/tenants/acme/clients/spa/secret", Value::Null).await;
    assert_eq!(refused.status, 422);
}

#[tokio::test]
async fn clients_are_searched_by_id_and_name_and_listed_page_by_page() {
    let node = node().await;
    for (id, name) in [("web", "Shop"), ("app", "Webshop app"), ("batch", "Nightly")] {
        let path = format!("/v1/admin/tenants/acme/clients/{id}");
        assert_eq!(node.call("PUT", &path, json!({"name": name})).await.status, 201);
    }
    let ids = |page: &Value| -> Vec<String> {
        let items = page["items"].as_array().unwrap();
        items.iter().map(|c| c["client_id"].as_str().unwrap().to_owned()).collect()
    };
    let list = "/v1/admin/tenants/acme/clients";
    assert_eq!(ids(&node.call("GET", &format!("{list}?q=WEB"), Value::Null).await.json()), ["app", "web"]);
    let first = node.call("GET", &format!("{list}?limit=2"), Value::Null).await.json();
    assert_eq!(ids(&first), ["app", "batch"]);
    let cursor = first["next_cursor"].as_str().unwrap();
    let rest = node.call("GET", &format!("{list}?limit=2&cursor={cursor}"), Value::Null).await.json();
    assert_eq!(ids(&rest), ["web"]);
    assert_eq!(node.call("GET", &format!("{list}?q={}", "x".repeat(201)), Value::Null).await.status, 400);
    assert_eq!(
        node.call("GET", "/v1/admin/tenants/none/clients", Value::Null).await.code(),
        "tenant_not_found"
    );
}

/// `?soft=true` keeps the client. A deleted and created client is another one.
#[tokio::test]
async fn a_soft_deletion_leaves_the_client_and_a_new_one_of_the_name_has_another_id() {
    let node = node().await;
    let first = node.call("PUT", WEB, json!({})).await.json()["id"].clone();
    let soft = node.call("DELETE", &format!("{WEB}?soft=true"), Value::Null).await;
    assert_eq!(soft.status, 204, "no database, nothing to revoke: {:?}", soft.json());
    assert_eq!(node.call("POST", &format!("{WEB}/revoke"), Value::Null).await.status, 204);
    assert_eq!(node.call("GET", WEB, Value::Null).await.status, 200);
    let stale =
        node.call_with("DELETE", &format!("{WEB}?soft=true"), &[("if-match", "\"9\"")], Value::Null).await;
    assert_eq!(stale.status, 412);
    assert_eq!(node.call("DELETE", WEB, Value::Null).await.status, 204);
    assert_eq!(node.call("GET", WEB, Value::Null).await.code(), "client_not_found");
    assert_eq!(node.call("POST", &format!("{WEB}/revoke"), Value::Null).await.code(), "client_not_found");
    assert_ne!(node.call("PUT", WEB, json!({})).await.json()["id"], first);
}

#[tokio::test]
async fn the_origins_of_a_suspended_tenant_are_not_allowed() {
    let node = node().await;
    let origin = "https://app.acme.example";
    assert_eq!(node.call("PUT", WEB, json!({"allowedOrigins": [origin]})).await.status, 201);
    let origins = &node.assembled.services.origins;
    let access = || {
        origins.refresh(&node.assembled.plane.view());
        origins.access(origin, "/v1/auth/login")
    };
    assert_eq!(access(), Access::Allowed);
    assert_eq!(origins.access(origin, "/v1/admin/ping"), Access::Refused);
    node.call("PUT", "/v1/admin/tenants/acme", json!({"status": "suspended"})).await;
    assert_eq!(access(), Access::Refused);
    node.call("PUT", "/v1/admin/tenants/acme", json!({"status": "active"})).await;
    assert_eq!(access(), Access::Allowed);
}

/// The origin of an application may call the routes for applications, without cookies. `null` is never an origin.
#[tokio::test]
async fn an_application_may_call_what_is_for_applications() {
    let node = node().await;
    let origin = "https://app.acme.example";
    assert_eq!(node.call("PUT", WEB, json!({"allowedOrigins": [origin]})).await.status, 201);
    node.assembled.services.origins.refresh(&node.assembled.plane.view());
    let allowed = async |origin: &str, path: &str| {
        let headers = [("origin", origin), ("access-control-request-method", "POST")];
        let preflight = send(&node.router, "OPTIONS", path, None, &headers, String::new()).await;
        let header = |name: &str| preflight.headers.get(name).map(|value| value.to_str().unwrap().to_owned());
        assert_eq!(header("access-control-allow-credentials"), None, "{path}");
        assert!(header("vary").is_some_and(|vary| vary.contains("origin")), "{path}");
        header("access-control-allow-origin").is_some_and(|allowed| allowed == origin)
    };
    for path in [
        "/.well-known/openid-configuration",
        "/t/acme/.well-known/openid-configuration",
        "/.well-known/jwks.json",
    ] {
        assert!(allowed("https://stranger.example", path).await && !allowed("null", path).await, "{path}");
    }
    for path in [
        "/oauth2/token",
        "/t/acme/oauth2/token",
        "/oauth2/revoke",
        "/userinfo",
        "/v1/auth/login",
        "/v1/me",
        "/v1/mfa/totp/enroll",
    ] {
        assert!(allowed(origin, path).await, "{path}");
        for stranger in [
            "null",
            "https://app.acme.example.evil.example",
            "http://app.acme.example",
            "https://APP.acme.example",
        ] {
            assert!(!allowed(stranger, path).await, "{stranger} {path}");
        }
    }
    for path in [
        "/oauth2/authorize",
        "/t/acme/oauth2/authorize",
        "/oauth2/introspect",
        "/v1/admin/tenants",
        "/v1/session/login",
        "/login",
        "/t/acme/consent",
        "/readyz",
    ] {
        assert!(!allowed(origin, path).await, "{path}");
    }
}

#[tokio::test]
async fn an_origin_of_two_clients_goes_with_the_last_of_them() {
    let node = node().await;
    let (first, second) = ("https://app.acme.example", "https://other.acme.example");
    let other = "/v1/admin/tenants/acme/clients/other";
    let origins = &node.assembled.services.origins;
    let access = |origin: &str| {
        origins.refresh(&node.assembled.plane.view());
        origins.access(origin, "/v1/auth/login")
    };
    for (path, body) in
        [(WEB, json!({"allowedOrigins": [first]})), (other, json!({"allowedOrigins": [first, second]}))]
    {
        assert_eq!(node.call("PUT", path, body).await.status, 201);
    }
    assert_eq!((access(first), access(second)), (Access::Allowed, Access::Allowed));
    assert_eq!(
        node.call("PUT", other, json!({"allowedOrigins": [second], "enabled": false})).await.status,
        200
    );
    assert_eq!((access(first), access(second)), (Access::Allowed, Access::Refused));
    assert_eq!(node.call("PUT", other, json!({"enabled": true})).await.status, 200);
    assert_eq!(access(second), Access::Allowed);
    for path in [WEB, other] {
        assert_eq!(node.call("DELETE", path, Value::Null).await.status, 204);
    }
    assert_eq!((access(first), access(second)), (Access::Refused, Access::Refused));
}

#[tokio::test]
async fn bad_client_ids_and_bodies_are_refused_by_name() {
    let node = node().await;
    let bad = node.call("PUT", "/v1/admin/tenants/acme/clients/a%20b", json!({})).await;
    assert_eq!((bad.status, bad.code().as_str()), (400, "invalid_client_id"));
    for (body, field) in [
        (json!({"client_id": "other"}), "client_id"),
        (json!({"redirectUri": "https://a"}), "redirectUri"),
        (json!({"redirect_uris": ["javascript:alert(1)"]}), "redirect_uris[0]"),
        (json!({"scopes": ["nope"]}), "scopes[0]"),
    ] {
        let answer = node.call("PUT", WEB, body.clone()).await;
        assert_eq!((answer.status, &answer.json()["errors"][0]["field"]), (422, &field.into()), "{body}");
    }
}

/// They are accepted in snake_case and camelCase, and shown only when they differ from the default.
#[tokio::test]
async fn members_for_openid_connect_are_taken_and_shown() {
    let node = node().await;
    let key = json!({"kty": "OKP", "crv": "Ed25519", "kid": "a", "use": "sig",
        "x": "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"});
    let kept = json!({"kid": "a", "kty": "OKP", "crv": "Ed25519", "x": "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"});
    let body = json!({
        "clientType": "confidential", "tokenEndpointAuthMethod": "private_key_jwt", "jwks": {"keys": [key]},
        "accessTokenSignedResponseAlg": "RS256", "responseModes": ["form_post"], "resources": ["https://api.example"],
        "backchannelLogoutUri": "https://a.example/out", "backchannelLogoutSessionRequired": true,
        "logoUri": "https://a.example/l", "clientUri": "https://a.example/c", "policyUri": "https://a.example/p",
        "tosUri": "https://a.example/t", "defaultMaxAge": 0,
    });
    let made = node.call("PUT", WEB, body).await;
    assert_eq!(made.status, 201, "{:?}", made.json());
    let shown = node.call("GET", WEB, Value::Null).await.json();
    for (member, value) in [
        ("jwks", json!({"keys": [kept]})),
        ("access_token_signed_response_alg", json!("RS256")),
        ("response_modes", json!(["form_post"])),
        ("backchannel_logout_uri", json!("https://a.example/out")),
        ("backchannel_logout_session_required", json!(true)),
        ("resources", json!(["https://api.example"])),
        ("logo_uri", json!("https://a.example/l")),
        ("client_uri", json!("https://a.example/c")),
        ("policy_uri", json!("https://a.example/p")),
        ("tos_uri", json!("https://a.example/t")),
        ("default_max_age", json!(0)),
    ] {
        assert_eq!(shown[member], value, "{member}");
    }
    let back = node.call("PUT", WEB, shown.clone()).await;
    assert_eq!((back.status, back.json()), (200, shown), "a GET can be put back");
    // A client that signs its requests gets no secret; when it changes to secrets, it asks for one.
    let refused = node.call("POST", &format!("{WEB}/secret"), Value::Null).await;
    assert_eq!(refused.json()["errors"][0]["code"], "signing_client", "{:?}", refused.json());
    let basic = json!({"tokenEndpointAuthMethod": "client_secret_basic"});
    assert_eq!(node.call("PUT", WEB, basic).await.status, 200);
    let ask = async || {
        node.call_with("POST", &format!("{WEB}/secret"), &[("Idempotency-Key", "a")], Value::Null).await
    };
    let asked = ask().await;
    assert!(asked.json()["client_secret"].is_string(), "{:?}", asked.json());
    let signing = json!({"tokenEndpointAuthMethod": "private_key_jwt", "jwks": {"keys": [kept]}});
    assert_eq!(node.call("PUT", WEB, signing).await.status, 200);
    let again = ask().await;
    assert_eq!(
        (again.status, again.json()),
        (200, asked.json()),
        "what holds by now is no reason to refuse it"
    );
    let plain = node.call("POST", &format!("{WEB}/secret"), Value::Null).await;
    assert_eq!(plain.json()["errors"][0]["code"], "signing_client", "{:?}", plain.json());
    let plain = node.call("PUT", "/v1/admin/tenants/acme/clients/spa", json!({})).await.json();
    for member in ["jwks", "response_modes", "resources", "backchannel_logout_session_required"] {
        assert_eq!(plain.get(member), None, "{member}");
    }
}

/// The error names the field, the key and the member, but not the value.
#[tokio::test]
async fn a_private_key_is_refused_before_it_is_anywhere() {
    let node = node().await;
    let key = json!({"kty": "OKP", "crv": "Ed25519", "d": "bm9ib2R5IGtub3dz", "x": "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"});
    let body = json!({"client_type": "confidential", "token_endpoint_auth_method": "private_key_jwt", "jwks": {"keys": [key]}});
    let refused = node.call("PUT", WEB, body).await;
    let text = refused.json().to_string();
    assert_eq!(refused.status, 422, "{text}");
    assert_eq!(refused.json()["errors"][0]["field"], "jwks.keys[0]", "{text}");
    assert!(text.contains("d is a private member") && !text.contains("bm9ib2R5"), "{text}");
    assert_eq!(node.call("GET", WEB, Value::Null).await.status, 404);
}

/// A cluster that this release formed has the defaults that well-known applications expect.
#[tokio::test]
async fn a_name_and_an_address_are_enough_for_a_new_application() {
    let node = TestNode::compatible().await;
    assert_eq!(node.call("PUT", "/v1/admin/tenants/acme", json!({})).await.status, 201);
    let tenant = node.call("GET", "/v1/admin/tenants/acme", Value::Null).await.json();
    assert_eq!(tenant["settings"]["clientDefaults"], "compatible");
    assert_eq!(tenant["settings"]["signingAlgs"], json!(["RS256", "EdDSA"]));
    let given = json!({"client_type": "confidential", "redirect_uris": ["https://app.example.com/cb"]});
    let made = node.call("PUT", WEB, given).await.json();
    assert_eq!(made["scopes"], json!(["openid", "profile", "email", "offline_access"]));
    assert_eq!(made["require_pkce"], false);
    let public = node.call("PUT", WEB, json!({"client_type": "public"})).await;
    assert_eq!((public.status, &public.json()["require_pkce"]), (200, &json!(true)), "{:?}", public.json());
    let old = node.call("PUT", WEB, json!({"client_type": "confidential"})).await.json();
    assert_eq!(old["require_pkce"], true, "only a new client gets defaults");

    let strict = json!({"settings": {"clientDefaults": "strict"}});
    node.call("PUT", "/v1/admin/tenants/strict", strict).await;
    let client = json!({"client_type": "confidential"});
    let made = node.call("PUT", "/v1/admin/tenants/strict/clients/web", client).await.json();
    assert_eq!((&made["scopes"], &made["require_pkce"]), (&json!([]), &json!(true)));
}

#[tokio::test]
async fn usual_scopes_do_not_stay_in_the_catalogue_for_a_client_that_did_not_choose_them() {
    let node = TestNode::compatible().await;
    assert_eq!(node.call("PUT", "/v1/admin/tenants/acme", json!({})).await.status, 201);
    let catalogue = "/v1/admin/tenants/acme/scopes";
    let keep = |names: &[&str]| json!({"scopes": names.iter().map(|name| json!({"name": name})).collect::<Vec<_>>()});
    for id in ["web", "app"] {
        node.call("PUT", &format!("/v1/admin/tenants/acme/clients/{id}"), json!({})).await;
    }
    assert_eq!(node.call("PUT", catalogue, keep(&["openid", "profile", "email"])).await.status, 200);
    let left = json!(["openid", "profile", "email"]);
    assert_eq!(node.call("GET", WEB, Value::Null).await.json()["scopes"], left);
    node.call("PUT", "/v1/admin/tenants/acme/clients/own", json!({"scopes": ["email"]})).await;
    let refused = node.call("PUT", catalogue, keep(&["openid", "profile"])).await;
    assert_eq!((refused.status, refused.code().as_str()), (409, "scope_in_use"));
    assert_eq!(node.call("GET", WEB, Value::Null).await.json()["scopes"], left, "nothing was changed");
}

#[tokio::test]
async fn a_secret_can_be_brought_along_and_is_never_shown() {
    let node = node().await;
    let secret = "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08";
    let with = |secret: &str| json!({"client_type": "confidential", "client_secret": secret});
    let made = node.call("PUT", WEB, with(secret)).await;
    assert_eq!((made.status, &made.json()["client_secret"]), (201, &Value::Null));
    let again = node.call("PUT", WEB, with(secret)).await;
    assert_eq!((again.status, again.marks().0), (200, made.marks().0), "the same document again");
    let other = &secret.replace('a', "b");
    let refused = node.call("PUT", WEB, with(other)).await.json();
    assert_eq!(
        (&refused["errors"][0]["field"], &refused["errors"][0]["code"]),
        (&json!("client_secret"), &json!("has_secret"))
    );
    let rotated = node.call("POST", &format!("{WEB}/secret"), json!({"client_secret": other})).await;
    assert_eq!((rotated.status, &rotated.json()["client_secret"]), (200, &Value::Null));
    assert_eq!(node.call("PUT", WEB, with(other)).await.status, 200);
    for (path, body) in [
        ("/v1/admin/tenants/acme/clients/new", with("changemechangemechangemechangeme")),
        ("/v1/admin/tenants/acme/clients/new", json!({"client_secret": secret})),
    ] {
        let refused = node.call("PUT", path, body).await;
        let text = String::from_utf8_lossy(&refused.body).into_owned();
        assert_eq!(
            (refused.status, text.contains("changeme") || text.contains(secret)),
            (422, false),
            "{text}"
        );
    }
    let command = format!("{:?}", node.assembled.plane.view().tenants());
    assert!(!command.contains(secret) && !command.contains(other.as_str()), "only the hash is replicated");
}
