//! `SERVER_HTTPS_ONLY` at the real routes.

use hellojohn::boot::surface;
use hellojohn_config::Inputs;
use hellojohn_http::server::edge::Connection;
use serde_json::json;

use crate::world::answer::send_unchecked;
use crate::world::{Choice, ISSUER, PASSWORD, SECRETBOX, SIGNING, World, call};

const SETTINGS: [(&str, &str); 3] =
    [("SERVER_HTTPS_ONLY", "1"), ("SERVER_PUBLIC_URL", ISSUER), ("TRUSTED_PROXIES", "10.0.0.0/8")];

#[tokio::test]
async fn plain_http_reaches_only_probes_discovery_and_key_sets() {
    let env = SETTINGS.map(|(name, value)| (name, value.to_owned())).into();
    let world = World::with(Choice { env, ..Choice::default() }).await;
    let proxied = |method: &str, path: &str, protocol: &str, body: &str| {
        let mut request = call(method, path, None, body);
        request.headers_mut().insert("x-forwarded-proto", protocol.parse().unwrap());
        request.extensions_mut().insert(Connection { peer: "10.0.0.1:1".parse().unwrap(), tls: false });
        request
    };
    let routes: Vec<_> = surface().routes().copied().collect();
    for route in routes {
        let path = route.path.replace(['{', '}', '*'], "");
        let answer =
            send_unchecked(&world.router, proxied(route.verb.method().as_str(), &path, "http", "")).await;
        let is_refused = answer.status.is_client_error() && answer.text().contains("use the https URL");
        let is_open = ["/livez", "/readyz", "/metrics"].contains(&route.path) || path.contains(".well-known");
        assert_ne!(is_refused, is_open, "{route}: {}", answer.text());
    }
    let ann =
        json!({"tenant_id": "acme", "client_id": "web", "email": "ann@example.com", "password": PASSWORD});
    for (protocol, status) in [("http", 403), ("https", 201)] {
        let answer = world.send(proxied("POST", "/v1/auth/register", protocol, &ann.to_string())).await;
        assert_eq!(answer.status, status, "{}", answer.text());
    }
    world.end().await;
}

#[test]
fn https_only_needs_an_https_url_and_a_source_of_tls() {
    let keys = [("SIGNING_MASTER_KEY", SIGNING), ("SECRETBOX_MASTER_KEY", SECRETBOX)];
    for (left_out, is_valid) in [("", true), ("SERVER_PUBLIC_URL", false), ("TRUSTED_PROXIES", false)] {
        let given = SETTINGS.into_iter().chain(keys).filter(|(name, _)| *name != left_out);
        let env = given.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        assert_eq!(
            hellojohn_config::load(&Inputs { env, ..Inputs::default() }).is_ok(),
            is_valid,
            "{left_out}"
        );
    }
}
