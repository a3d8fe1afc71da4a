//! Any path below `/realms/` leads to a route of the realm's tenant or to none, and never to another host's realm.

#![no_main]

use hellojohn_fuzz::spliced;
use libfuzzer_sys::fuzz_target;

#[path = "../../../src/http/server/realm_path.rs"]
mod realm_path;

use realm_path::{REALMS, RealmPath, route_of};

const ENDPOINTS: [&str; 5] = ["auth", "registrations", "logout", "token/introspect", "certs"];
const PAGES: [&str; 3] = ["/account", "/oauth2/authorize", "/oauth2/logout"];

fuzz_target!(|input: (bool, u16, u16, &[u8])| {
    let (is_post, at, cut, bytes) = input;
    for endpoint in ENDPOINTS {
        let good =
            format!("/auth/realms/sh%6Fp/protocol/openid-connect/{endpoint}?client_id=web&prompt=none");
        check(is_post, &String::from_utf8_lossy(&spliced(good.as_bytes(), at, cut, bytes)));
    }
});

fn check(is_post: bool, target: &str) {
    let (text, query) = target.split_once('?').map_or((target, None), |(path, query)| (path, Some(query)));
    let Some(path) = RealmPath::parse(text) else { return };
    assert!(!path.name.is_empty() && !path.name.contains('/'));
    let realm = format!("{}{REALMS}{}", path.prefix, path.name);
    assert!(text == realm || text == format!("{realm}/{}", path.endpoint));

    if let Some(key) = path.key_at("sso.example") {
        assert_eq!(path.key_at("SSO.example.:443").as_ref(), Some(&key));
        assert_eq!(RealmPath::parse(&realm).unwrap().key_at("sso.example").as_ref(), Some(&key));
        assert!(key.starts_with("sso.example:"));
        for other in ["sso.example:8443", "other.example"] {
            assert_ne!(path.key_at(other).as_ref(), Some(&key));
        }
    }

    let Some((route, page)) = route_of(is_post, path.endpoint, query) else { return };
    assert!(route.starts_with("/t/{slug}/") || route == "/.well-known/jwks/{slug}.json");
    let Some(page) = page else { return };
    let (location, parameters) = page.split_once('?').unwrap_or((page.as_str(), ""));
    assert!(PAGES.contains(&location), "{page}");
    if path.endpoint == "protocol/openid-connect/registrations" {
        let prompts: Vec<&str> = parameters.split('&').filter(|pair| pair.starts_with("prompt=")).collect();
        assert_eq!(prompts, ["prompt=create"]);
    }
}
