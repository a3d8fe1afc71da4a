//! Two tenants on two domains.

use axum::body::{Body, to_bytes};
use axum::http::Request;
use hellojohn::boot::surface;
use hellojohn_control::Command;
use hellojohn_domain::runtime::clock::Clock as _;
use hellojohn_harness::saml_provider::SamlStandIn;
use hellojohn_http::server::edge::Connection;
use serde_json::{Value, json};

use super::ANN;
use super::authenticator::SoftPasskey;
use crate::federation::saml_providers::answer;
use crate::mail::delivery::accepting;
use crate::oauth::{ASK, encoded};
use crate::roles::tenant_roles::ADMIN;
use crate::world::answer::send_unchecked;
use crate::world::mailing::Mailing;
use crate::world::page_browser::PageBrowser;
use crate::world::{ISSUER, PASSWORD, TokenPair, World, call, slug};

const ACME: &str = "https://login.acme.example";
const GLOBEX: &str = "https://id.globex.example";
const TENANTS: [(&str, &str); 2] = [("acme", ACME), ("globex", GLOBEX)];

/// Ann has registered at both tenants. They had switched passkeys on before they got their domains.
async fn with_domains() -> Mailing {
    let mailing =
        Mailing::with(&[("SERVER_PUBLIC_URL", ISSUER), ("AUTH_SESSION_DOMAIN", "id.example")]).await;
    let world = &mailing.world;
    for (tenant, url) in TENANTS {
        world
            .put_tenant(tenant, json!({"name": format!("{tenant} Inc"), "settings": {"passkeys": {}}}))
            .await;
        world.put_tenant(tenant, json!({"settings": {"publicUrl": format!("{url}/")}})).await;
        world.put_client(tenant, "web", json!({"scopes": ["openid"]})).await;
        world.furnish_apps(tenant).await;
        world.register(tenant, ANN).await;
    }
    mailing
}

fn at(url: &str, mut request: Request<Body>) -> Request<Body> {
    request.headers_mut().insert("host", url.trim_start_matches("https://").parse().unwrap());
    request
}

/// Only the host names the tenant.
async fn log_in<'a>(world: &'a World, url: &str) -> PageBrowser<'a> {
    let mut ann = world.visitor();
    let page = ann.open(&format!("{url}/login")).await;
    let done = ann.submit_login(&page, ANN).await.answer;
    assert_eq!(done.status, 303, "{}", done.text());
    assert!(done.headers.get_all("set-cookie").iter().all(|set| !set.to_str().unwrap().contains("Domain=")));
    ann
}

#[tokio::test]
async fn password_managers_find_the_account_pages_of_each_host() {
    const PASSKEYS: &str = "/.well-known/passkey-endpoints";
    let mailing = with_domains().await;
    let world = &mailing.world;
    let mut ann = log_in(world, ACME).await;
    for url in [ISSUER, ACME] {
        let sent = ann.open(&format!("{url}/.well-known/change-password")).await.answer;
        assert_eq!(sent.header("location"), Some(format!("{url}/account/password").as_str()));
        let page = format!("{url}/account/passkeys");
        let document = ann.open(&format!("{url}{PASSKEYS}")).await.answer.json();
        assert_eq!(document, json!({"enroll": page, "manage": page}));
    }
    for page in ["password", "passkeys"] {
        assert_eq!(ann.open(&format!("{ACME}/account/{page}")).await.answer.status, 200, "{page}");
    }
    world.put_tenant("initech", json!({"settings": {"publicUrl": "https://id.initech.example"}})).await;
    assert_eq!(ann.open(&format!("https://id.initech.example{PASSKEYS}")).await.answer.status, 404);
    drop(ann);
    mailing.end().await;
}

#[tokio::test]
async fn mails_and_passkeys_work_at_each_domain_and_passkeys_hold_it_in_place() {
    let mailing = with_domains().await;
    let (world, mails) = (&mailing.world, mailing.delivered(2).await);
    for (number, url, other) in [(1, ACME, GLOBEX), (2, GLOBEX, ACME)] {
        let mail =
            mails.iter().find(|mail| mail.link().starts_with(&format!("{url}/verify-email?"))).unwrap();
        let confirm = format!("/v1/auth/verify-email?token={}", mail.token());
        for (host, works) in [(other, false), (url, true)] {
            assert_eq!(
                world.send(at(host, accepting(&confirm, "application/json"))).await.status.is_success(),
                works
            );
        }

        let (mut ann, key) =
            (log_in(world, url).await, SoftPasskey { origin: url, ..SoftPasskey::new(number) });
        let page = ann.open(&format!("{url}/account/passkeys")).await;
        assert!(page.after("data-passkey=\"").contains(url.trim_start_matches("https://")));
        ann.submit(&page, &[("passkey", &key.create(&page)), ("name", "Key")])
            .await
            .shows(200, "Your recovery codes");
        for (origin, status) in [(ISSUER, 401), (other, 401), (url, 303)] {
            let mut ann = world.visitor();
            let page = ann.open(&format!("{url}/login")).await;
            let proof = SoftPasskey { origin, ..key.clone() }.get(&page);
            assert_eq!(ann.submit(&page, &[("passkey", &proof)]).await.answer.status, status, "{origin}");
        }
    }
    for moved in [json!("https://id.acme.example"), Value::Null] {
        assert_eq!(
            world.try_set(json!({"publicUrl": moved})).await.errors(),
            ["settings.passkeys.rpId: in_use"]
        );
    }
    assert_eq!(world.try_set(json!({"publicUrl": "https://eu.login.acme.example"})).await.status, 200);
    mailing.end().await;
}

#[tokio::test]
async fn saml_works_in_both_directions_at_each_domain() {
    let mailing = with_domains().await;
    let world = &mailing.world;
    world.sql("UPDATE users SET email_verified = true").await;
    let provider = SamlStandIn::new(world.clock.now()).unwrap();
    let corp = provider.settings();
    for (tenant, url) in TENANTS {
        world.put_tenant(tenant, json!({"settings": {"socialProviders": {"corp": corp}}})).await;
        world.put_client(tenant, "app", json!({"providers": ["password", "corp"]})).await;
        let mut ada = world.visitor();
        let metadata = ada.open(&format!("{url}/t/{tenant}/saml/providers/corp")).await.text();
        assert!(metadata.contains(url) && !metadata.contains(ISSUER), "{metadata}");
        let begun =
            ada.open(&format!("{url}/v1/auth/social/corp/start?tenant_id={tenant}&client_id=app")).await;
        let done = answer(world, &provider, &mut ada, begun.answer.header("location").unwrap()).await;
        assert!(done.url.as_str().starts_with(url), "{}", done.url);
        assert_eq!(ada.open(&format!("{url}/t/{tenant}/account")).await.answer.status, 200);

        let wiki = json!({"saml": {"entity_id": "wiki", "acs_urls": ["https://wiki.example/acs"]}});
        world.put_client(tenant, "wiki", wiki).await;
        let mut ann = log_in(world, url).await;
        let begun = ann.open(&format!("{url}/t/{tenant}/saml/start/wiki")).await;
        let response = ann.follow(&begun).await.saml_response();
        assert!(
            response.contains(ANN) && response.contains(&format!(">{url}/t/{tenant}/saml/metadata<")),
            "{response}"
        );
    }
    mailing.end().await;
}

#[tokio::test]
async fn an_application_finds_the_issuer_at_the_domain_and_former_urls_lead_there() {
    let mailing = with_domains().await;
    let world = &mailing.world;
    // With the cache of answers, which must keep the hosts apart.
    let listener = surface().into_service(&world.services.edge, world.state.clone()).unwrap();
    let connection = Connection { peer: "127.0.0.1:1".parse().unwrap(), tls: true };
    let discover = |base: &str| call("GET", &format!("{base}/.well-known/openid-configuration"), None, "");
    for (request, issuer) in [
        (at(ISSUER, discover("")), ISSUER),
        (at(ACME, discover("")), ACME),
        (at("LOGIN.acme.example.:443", discover("")), ACME),
        (discover(GLOBEX), GLOBEX),
        (at(ISSUER, discover("")), ISSUER),
    ] {
        let body = Box::pin(listener.answer(connection, request)).await.into_body();
        let document: Value = serde_json::from_slice(&to_bytes(body, usize::MAX).await.unwrap()).unwrap();
        assert_eq!(document["issuer"], issuer);
        let mut urls = document.as_object().unwrap().values().filter_map(Value::as_str);
        assert!(urls.all(|url| url.starts_with(issuer)), "{document}");
    }

    let collector = json!({"url": "https://siem.example", "kind": "installation_audit"});
    world.put_tenant("local", json!({"settings": {"webhooks": {"siem": collector}}})).await;
    let mut ann = log_in(world, ACME).await;
    assert!(
        world.count("SELECT count(*) FROM pending_audit").await > 0,
        "the collector of all tenants gets the login"
    );

    let moved = ann.open(&format!("/oauth2/authorize?{}", encoded(&ASK))).await;
    assert!(moved.answer.header("location").unwrap().starts_with(ACME));
    let code = ann.follow(&moved).await.sent("code").unwrap();
    assert_eq!(TokenPair::of(&world.redeem(&code, &[]).await).claims().iss, ACME);
    mailing.end().await;
}

#[tokio::test]
async fn logins_and_logouts_at_the_installation_reach_the_session_at_the_domain() {
    let mailing = with_domains().await;
    let world = &mailing.world;
    world.put_client("acme", "shop", json!({})).await;
    for path in ["/login", "/oauth2/authorize", "/oauth2/logout", "/t/acme/oauth2/logout"] {
        let moved = world.visitor().open(&format!("{path}?client_id=shop")).await.answer;
        assert_eq!(moved.header("location").unwrap(), format!("{ACME}{path}?client_id=shop"));
    }

    // An application's server has no cookie, and follows no redirect.
    let mut ann = log_in(world, ACME).await;
    let code = ann.open(&format!("{ACME}/oauth2/authorize?{}", encoded(&ASK))).await.sent("code").unwrap();
    let tokens = world.redeem(&code, &[]).await.json();
    let logout = format!("/t/acme/oauth2/logout?id_token_hint={}", tokens["id_token"].as_str().unwrap());
    assert_eq!(world.visitor().open(&logout).await.answer.status, 200);
    assert_eq!(ann.open(&format!("{ACME}/account")).await.answer.status, 303);
    mailing.end().await;
}

/// Hosts below `AUTH_SESSION_DOMAIN` share the cookie, as all hosts do in this browser.
#[tokio::test]
async fn a_logout_at_a_domain_leaves_other_tenants_in_the_cookie() {
    let mailing = with_domains().await;
    let mut ann = log_in(&mailing.world, GLOBEX).await;
    let page = ann.open(&format!("{ACME}/oauth2/logout")).await;
    assert_eq!(page.answer.status, 200);
    let cookie = format!("hj_session={}", ann.jar["hj_session"]);
    let mut request = at(ACME, call("POST", "/v1/session/logout", None, "{}"));
    request.headers_mut().insert("content-type", "application/json".parse().unwrap());
    request.headers_mut().insert("cookie", cookie.parse().unwrap());
    assert!(mailing.world.send(request).await.header("set-cookie").unwrap().starts_with(&cookie));
    assert_eq!(ann.open(&format!("{GLOBEX}/account")).await.answer.status, 200);
    mailing.end().await;
}

#[tokio::test]
async fn only_the_installation_gives_a_domain_and_never_its_own() {
    let mailing = with_domains().await;
    let world = &mailing.world;
    let wanted = json!({"settings": {"publicUrl": "https://other.example"}});
    let own_admin = world.holder_of(ADMIN).await.access;
    assert_eq!(world.ask("PUT", "/v1/admin/tenants/acme", &own_admin, wanted.clone()).await.status, 403);
    let of_admins = world.ask("PUT", "/v1/admin/tenants/local", &world.root(), wanted).await;
    assert_eq!(of_admins.errors(), ["settings.publicUrl: admin_tenant"]);
    for (url, code) in [
        ("https://id.example:8443", "reserved_domain"),
        (GLOBEX, "domain_in_use"),
        ("http://acme.localhost", "invalid_value"),
    ] {
        assert_eq!(
            world.try_set(json!({"publicUrl": url})).await.errors(),
            [format!("settings.publicUrl: {code}")]
        );
    }
    mailing.end().await;
}

/// Requests that name globex in each place where a route could look for a tenant.
fn naming_globex(method: &str, route: &str, tokens: &TokenPair, cookie: &str) -> [Request<Body>; 4] {
    const JSON: &str = "application/json";
    let path = |tenant: &str| {
        route.replace("{slug}", tenant).replace("{file}", "globex.json").replace(['{', '}', '*'], "")
    };
    let login = json!({"tenant_id": "globex", "client_id": "web", "email": ANN, "password": PASSWORD});
    let grant =
        [("grant_type", "refresh_token"), ("client_id", "web"), ("refresh_token", tokens.refresh.as_str())];
    let bearer = Some(tokens.access.as_str());
    [
        (format!("{}?tenant_id=globex&client_id=web", path("globex")), None, JSON, login.to_string()),
        (path("globex"), bearer, JSON, "{}".to_owned()),
        (path("acme"), bearer, JSON, json!({"refresh_token": tokens.refresh}).to_string()),
        (path("acme"), None, "application/x-www-form-urlencoded", encoded(&grant)),
    ]
    .map(|(target, bearer, media_type, body)| {
        let mut request = call(method, &target, bearer, &body);
        request.headers_mut().insert("content-type", media_type.parse().unwrap());
        request.headers_mut().insert("cookie", cookie.parse().unwrap());
        request
    })
}

#[tokio::test]
async fn every_route_at_a_domain_answers_as_if_no_other_tenant_existed() {
    let mailing = with_domains().await;
    let world = &mailing.world;
    let (tokens, jar) = (world.login("globex", ANN).await, log_in(world, GLOBEX).await.jar);
    let cookie = jar.iter().map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join("; ");
    let ask = async |url: &str, method: &str, route: &str| {
        let mut statuses = Vec::new();
        for request in naming_globex(method, route, &tokens, &cookie) {
            let answer = send_unchecked(&world.router, at(url, request)).await;
            assert!(url == GLOBEX || !answer.text().contains("globex Inc"), "{method} {route}");
            statuses.push(answer.status.as_u16());
        }
        statuses
    };
    let (routes, mut before): (Vec<_>, _) = (surface().routes().copied().collect(), Vec::new());
    for route in &routes {
        let statuses = ask(ACME, route.verb.method().as_str(), route.path).await;
        if route.auth.administers() || ["/metrics", "/readyz"].contains(&route.path) {
            assert_eq!(statuses, [404; 4], "{route}");
        }
        before.push(statuses);
    }
    // The same requests work at their own domain, so the logouts among them have ended nothing.
    for (method, route) in [
        ("GET", "/t/{slug}/.well-known/openid-configuration"),
        ("GET", "/account"),
        ("GET", "/v1/me"),
        ("POST", "/v1/auth/login"),
        ("POST", "/v1/auth/refresh"),
    ] {
        assert!(ask(GLOBEX, method, route).await.contains(&200), "{method} {route}");
    }
    world.propose(Command::DeleteTenant { slug: slug("globex") }).await;
    for (route, before) in routes.iter().zip(before) {
        assert_eq!(ask(ACME, route.verb.method().as_str(), route.path).await, before, "{route}");
    }
    mailing.end().await;
}
