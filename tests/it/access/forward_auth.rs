//! Forward auth, as a proxy sees it. The access matrix has the reasons to refuse a user.

use std::time::Duration;

use axum::http::HeaderValue;
use serde_json::{Value, json};

use super::restricted_clients::{make_member, restrict};
use super::{ACME, ADA};
use crate::oauth::{ASK, encoded, oauth_error, query, value, with};
use crate::roles::groups::change_members;
use crate::tokens::dpop::TestDpopKey;
use crate::world::page_browser::PageBrowser;
use crate::world::{Choice, TestAnswer, World, call};

pub(crate) const SITE: &str = "https://site.example";
const OTHER_SITE: &str = "https://other.example";
const CHECK: &str = "/t/acme/oauth2/proxy/app";
const ENDPOINTS: &str = "/t/acme/oauth2/site/app/https/site.example";
const PAGE_LOAD: (&str, &str) = ("sec-fetch-mode", "navigate");

pub(crate) async fn ask_as_proxy(world: &World, uri: &str, headers: &[(&'static str, &str)]) -> TestAnswer {
    let headers = [&[("x-hellojohn-origin", SITE), ("x-forwarded-uri", uri)][..], headers].concat();
    send_check(world, "GET", CHECK, &headers).await
}

async fn send_check(
    world: &World,
    method: &str,
    target: &str,
    headers: &[(&'static str, &str)],
) -> TestAnswer {
    let mut request = call(method, target, None, "");
    for (name, value) in headers {
        request.headers_mut().insert(*name, HeaderValue::from_bytes(value.as_bytes()).unwrap());
    }
    Box::pin(world.send(request)).await
}

fn cookie_of(answer: &TestAnswer) -> String {
    assert_eq!(answer.status, 303, "{}", answer.text());
    let cookie = answer.header("set-cookie").unwrap();
    assert!(cookie.starts_with("__Host-"));
    cookie.strip_suffix("; Path=/; HttpOnly; SameSite=Lax; Secure").unwrap().to_owned()
}

/// The login cookie and the callback's URI, for a browser that has a session at the tenant.
async fn begin_login(world: &World, browser: &mut PageBrowser<'_>, uri: &str) -> (String, String) {
    let begun = ask_as_proxy(world, uri, &[PAGE_LOAD]).await;
    let (cookie, granted) = (cookie_of(&begun), browser.open(begun.header("location").unwrap()).await);
    assert_eq!(begun.header("strict-transport-security"), None);
    (cookie, granted.answer.header("location").unwrap().strip_prefix(SITE).unwrap().to_owned())
}

/// The site's cookie.
pub(crate) async fn enter_site(world: &World, browser: &mut PageBrowser<'_>) -> String {
    let (cookie, callback) = begin_login(world, browser, "/").await;
    cookie_of(&ask_as_proxy(world, &callback, &[("cookie", &cookie)]).await)
}

/// Returns the id of Ada, who is in the allowed group, and her browser.
async fn protect_sites(world: &World) -> (String, PageBrowser<'_>) {
    world
        .put_client("acme", "app", json!({"proxy": {"origins": [SITE, OTHER_SITE]}, "first_party": true}))
        .await;
    restrict(world, "app").await;
    let (id, mut browser) = (make_member(world, ADA).await, world.visitor());
    browser.sit(ADA).await;
    (id, browser)
}

#[tokio::test]
async fn dpop_refuses_a_bound_token_at_a_site_and_leaves_its_cookie() {
    let world = World::with_apps().await;
    let (_, mut browser) = protect_sites(&world).await;
    world.put_client("acme", "app", json!({"require_dpop": true})).await;
    let cookie = enter_site(&world, &mut browser).await;
    assert!(ask_as_proxy(&world, "/", &[("cookie", &cookie)]).await.status.is_success());
    let token = TestDpopKey(1).log_in(&world, "app", ADA).await.access;
    for scheme in ["Bearer", "DPoP"] {
        let response = ask_as_proxy(&world, "/", &[("authorization", &format!("{scheme} {token}"))]).await;
        assert_eq!(response.status, 401, "{scheme}");
    }
    drop(browser);
    world.end().await;
}

#[tokio::test]
async fn a_site_receives_the_user_as_the_account_is_now() {
    let world = World::with_apps().await;
    let (id, mut browser) = protect_sites(&world).await;
    let cookie = format!("city=Köln; {}", enter_site(&world, &mut browser).await);
    let check = async || {
        ask_as_proxy(&world, "/", &[("cookie", &cookie), ("authorization", "Bearer of-the-site")]).await
    };
    world
        .sql("INSERT INTO user_roles SELECT tenant, id, 'sys:admin', now() FROM users ON CONFLICT DO NOTHING")
        .await;
    let passed = check().await;
    let told = ["remote-id", "remote-user", "remote-name", "remote-email", "remote-groups"]
        .map(|name| passed.header(name));
    assert_eq!(told, [id.as_str(), "ada", "", ADA, "finance"].map(Some));

    world.sql("UPDATE users SET email_verified = false, given_name = 'Adá'").await;
    world.put_client("acme", "app", json!({"visible_groups": []})).await;
    let passed = check().await;
    assert_eq!(passed.headers["remote-name"].as_bytes(), "Adá".as_bytes());
    assert_eq!((passed.header("remote-email"), passed.header("remote-groups")), (Some(""), Some("")));

    change_members(&world, "finance", json!({"remove": [id]})).await;
    assert_eq!(check().await.status, 401);
    drop(browser);
    world.end().await;
}

#[tokio::test]
async fn a_site_receives_each_configured_header_as_the_preview_says() {
    let world = World::with_apps().await;
    let (id, mut browser) = protect_sites(&world).await;
    let expected = [
        ("X-Department", "custom.department", "Sales  Spain"),
        ("X-Floors", "custom.floors", "1,two"),
        ("X-Missing", "custom.missing", ""),
        ("X-Level", "by_role:finance=Editor", "Editor"),
        ("X-May", "permissions", "pay"),
        ("X-Mail", "email", ""),
    ];
    let headers: Value = expected.iter().map(|(name, source, _)| (*name, *source)).collect();
    world.put_client("acme", "app", json!({"proxy": {"headers": headers}})).await;
    let permissions = "/v1/admin/rbac/roles/finance/perms?tenant_id=acme";
    assert_eq!(world.ask("POST", permissions, &world.root(), json!({"add": ["pay"]})).await.status, 200);
    let cookie = enter_site(&world, &mut browser).await;
    world.sql(r#"UPDATE users SET custom = '{"department": "Sales\r\nSpain", "floors": [1, "two"]}'"#).await;
    world.sql("UPDATE users SET email_verified = false").await;

    let passed = ask_as_proxy(&world, "/", &[("cookie", &cookie), ("x-missing", "forged")]).await;
    let preview = world.preview(&id, "client_id=app").await;
    for (name, _, value) in expected {
        assert_eq!(passed.header(name), Some(value), "{name}");
        assert_eq!(preview["headers"][name], value, "{preview}");
    }

    let long = format!("text:{}", "x".repeat(2000));
    world
        .put_client("acme", "app", json!({"proxy": {"headers": {"X-A": long, "X-B": long, "X-C": long}}}))
        .await;
    let refused = ask_as_proxy(&world, "/", &[("cookie", &cookie)]).await;
    assert_eq!(oauth_error(&refused), (400, "access_denied".to_owned()));
    assert_eq!(world.preview(&id, "client_id=app").await["reason"], "access_denied");
    drop(browser);
    world.end().await;
}

#[tokio::test]
async fn a_cookie_opens_one_site_while_its_browser_session_lasts() {
    let world = World::with_apps().await;
    let (_, mut browser) = protect_sites(&world).await;
    world.sql("UPDATE browser_sessions SET expires_at = created_at + interval '10 minutes'").await;
    let cookie = enter_site(&world, &mut browser).await;
    for (origin, status) in [(SITE, 200), (OTHER_SITE, 401), ("https://unlisted.example", 400), ("", 400)] {
        let answer = ask_as_proxy(&world, "/", &[("cookie", &cookie), ("x-hellojohn-origin", origin)]).await;
        assert_eq!(answer.status.as_u16(), status, "{origin}");
    }
    let of_other_client = format!("Bearer {}", world.login("acme", ADA).await.access);
    assert_eq!(ask_as_proxy(&world, "/", &[("authorization", &of_other_client)]).await.status, 401);
    for origin in ["http://site.example", "capacitor://localhost", "https://site.example/path"] {
        let patch = json!({"proxy": {"origins": [origin]}});
        assert_eq!(
            world.ask("PUT", &format!("{ACME}/clients/app"), &world.root(), patch).await.status,
            422,
            "{origin}"
        );
    }

    world.clock.advance(Duration::from_secs(600));
    // A service worker turns `navigate` into `same-origin`.
    for (uri, mode, status) in
        [("/", "navigate", 303), ("/", "same-origin", 303), ("/", "cors", 401), ("", "navigate", 401)]
    {
        let answer = ask_as_proxy(
            &world,
            uri,
            &[("cookie", &cookie), ("accept", "text/html"), ("sec-fetch-mode", mode)],
        )
        .await;
        assert_eq!(answer.status.as_u16(), status, "{uri} {mode}");
    }
    drop(browser);
    world.end().await;
}

#[tokio::test]
async fn a_login_at_a_site_ends_in_the_browser_that_began_it() {
    let world = World::with_apps().await;
    let (_, mut browser) = protect_sites(&world).await;
    let (own, callback) = begin_login(&world, &mut browser, "/a?b=%2F&c").await;
    let (foreign, foreign_callback) = begin_login(&world, &mut browser, ".other.example/").await;
    assert_eq!(ask_as_proxy(&world, &callback, &[]).await.status, 400);
    let planted = ask_as_proxy(&world, &callback, &[("cookie", &foreign)]).await;
    assert_eq!((planted.status.as_u16(), planted.header("set-cookie")), (303, None));
    let home = ask_as_proxy(&world, &foreign_callback, &[("cookie", &foreign)]).await;
    assert_eq!(home.header("location"), Some("https://site.example/"));

    let done = ask_as_proxy(&world, &callback, &[("cookie", &own)]).await;
    assert_eq!(done.header("location"), Some("https://site.example/a?b=%2F&c"));
    // The back button repeats the callback.
    let both = format!("{own}; {}", cookie_of(&done));
    assert_eq!(ask_as_proxy(&world, &callback, &[("cookie", &both)]).await.status, 303);
    assert_eq!(ask_as_proxy(&world, "/", &[("cookie", &both)]).await.status, 200);
    drop(browser);
    world.end().await;
}

#[tokio::test]
async fn a_site_closes_when_another_user_logs_in_with_the_browser() {
    const EVE: &str = "eve@example.com";
    let world = World::with_apps().await;
    let (_, mut browser) = protect_sites(&world).await;
    make_member(&world, EVE).await;
    let cookie = enter_site(&world, &mut browser).await;
    for (email, status) in [(ADA, 200), (EVE, 401)] {
        world.clock.advance(Duration::from_secs(5));
        let page = browser.open_login(&with(&ASK, &[("prompt", "login")])).await;
        browser.submit_login(&page, email).await;
        assert_eq!(ask_as_proxy(&world, "/", &[("cookie", &cookie)]).await.status, status, "{email}");
    }
    drop(browser);
    world.end().await;
}

#[tokio::test]
async fn a_site_asks_for_a_login_at_the_tenants_new_domain() {
    let world = World::with_apps().await;
    let (_, mut browser) = protect_sites(&world).await;
    let cookie = enter_site(&world, &mut browser).await;
    let url = world.give_domain("acme").await;
    let asked = ask_as_proxy(&world, "/", &[("cookie", &cookie), PAGE_LOAD]).await;
    assert!(asked.header("location").unwrap().starts_with(&url));
    drop(browser);
    world.end().await;
}

#[tokio::test]
async fn an_outage_lets_nobody_pass_and_only_a_page_load_tries_again() {
    let mut world = World::with_apps().await;
    let link = world.link_database(0, &Choice::default()).await;
    let cookie = enter_site(&world, &mut protect_sites(&world).await.1).await;
    link.stop();
    for (mode, method, tries_again) in
        [("navigate", "GET", true), ("navigate", "POST", false), ("cors", "GET", false)]
    {
        let headers = [("cookie", cookie.as_str()), ("sec-fetch-mode", mode), ("x-forwarded-method", method)];
        let answer = ask_as_proxy(&world, "/wiki?page=7", &headers).await;
        assert_eq!((answer.status.as_u16(), answer.text().contains("href=\"?page=7\"")), (503, tries_again));
    }
    world.end().await;
}

#[tokio::test]
async fn max_age_in_the_address_bar_does_not_lift_the_limit_of_a_site() {
    let world = World::with_apps().await;
    let (_, mut ada) = protect_sites(&world).await;
    world.put_client("acme", "app", json!({"default_max_age": 60})).await;
    let begun = ask_as_proxy(&world, "/", &[PAGE_LOAD]).await;
    for gets_code in [true, false] {
        let answer = ada.open(&format!("{}&max_age=99999", begun.header("location").unwrap())).await.answer;
        assert_eq!(answer.header("location").unwrap().starts_with(SITE), gets_code);
        world.clock.advance(Duration::from_secs(61));
    }
    drop(ada);
    world.end().await;
}

#[tokio::test]
async fn only_the_check_redeems_the_code_of_a_site() {
    let world = World::with_apps().await;
    let (_, mut ada) = protect_sites(&world).await;
    let callback = [("redirect_uri", "https://site.example/_hellojohn/callback")];
    let granted = ada.open(&format!("/oauth2/authorize?{}", encoded(&with(&ASK, &callback)))).await;
    let back = query(granted.answer.header("location").unwrap().split_once('?').unwrap().1);
    let answer = world.redeem(value(&back, "code").unwrap(), &callback).await;
    assert!(answer.text().contains("only forward auth"), "{}", answer.text());
    drop(ada);
    world.end().await;
}

#[tokio::test]
async fn a_check_treats_every_method_alike_and_a_preflight_needs_the_switch() {
    let world = World::with_apps().await;
    let cookie = enter_site(&world, &mut protect_sites(&world).await.1).await;
    let origin = ("x-hellojohn-origin", SITE);
    let ext_authz = format!("{ENDPOINTS}/ext-authz?uri=/a?method=OPTIONS");
    let targets = [CHECK.to_owned(), format!("{CHECK}/"), format!("{CHECK}/a//b?c"), ext_authz.clone()];
    for target in &targets {
        for method in ["GET", "HEAD", "POST", "OPTIONS", "PROPFIND"] {
            assert_eq!(send_check(&world, method, target, &[origin]).await.status, 401, "{method} {target}");
            let passed = send_check(&world, method, target, &[origin, ("cookie", &cookie)]).await;
            assert_eq!(passed.header("remote-user"), Some("ada"), "{method} {target}");
        }
    }
    // No header replaces the origin of the URL.
    let of_other = ext_authz.replace("site.example", "other.example");
    assert_eq!(send_check(&world, "GET", &of_other, &[origin, ("cookie", &cookie)]).await.status, 401);

    let preflight = [
        origin,
        ("origin", OTHER_SITE),
        ("access-control-request-method", "PUT"),
        ("x-forwarded-method", "OPTIONS"),
    ];
    assert_eq!(send_check(&world, "OPTIONS", &ext_authz, &preflight).await.status, 401);
    let proxy = json!({"allow_preflight": true, "headers": {"X-Level": "text:high"}});
    world.put_client("acme", "app", json!({"proxy": proxy})).await;
    for (method, target, status) in [
        ("OPTIONS", ext_authz.clone(), 200),
        ("GET", format!("{ENDPOINTS}/check?method=OPTIONS"), 200),
        ("GET", format!("{ENDPOINTS}/auth-request?method=OPTIONS"), 200),
        ("GET", format!("{ENDPOINTS}/forwarded"), 200),
        ("GET", ext_authz.clone(), 401),
        ("GET", format!("{ENDPOINTS}/check?method=GET"), 401),
        ("GET", format!("{CHECK}?method=OPTIONS"), 401),
    ] {
        let answer = send_check(&world, method, &target, &preflight).await;
        assert_eq!(answer.status.as_u16(), status, "{method} {target}");
        let empty = (status == 200).then_some("");
        assert_eq!((answer.header("remote-user"), answer.header("x-level")), (empty, empty));
    }
    assert_eq!(send_check(&world, "OPTIONS", &ext_authz, &preflight[..2]).await.status, 401);
    world.end().await;
}

#[tokio::test]
async fn a_login_at_a_site_needs_no_forwarded_header_and_keeps_the_fragment() {
    let world = World::with_apps().await;
    let (_, mut browser) = protect_sites(&world).await;
    for (endpoint, status) in [("forwarded", 470), ("check", 401), ("unknown", 404)] {
        let answer = send_check(&world, "GET", &format!("{ENDPOINTS}/{endpoint}"), &[PAGE_LOAD]).await;
        assert_eq!(answer.status.as_u16(), status, "{endpoint}");
    }
    for (target, uri) in [
        (format!("{CHECK}/a?b=%2F"), "/other"),
        (format!("{ENDPOINTS}/check?method=GET"), "/a?b=%2F"),
        (format!("{ENDPOINTS}/ext-authz?uri=/a?b=%2F"), "/other"),
        (format!("{ENDPOINTS}/start?rd=https://elsewhere.example%2Fa%3Fb%3D%252F"), "/other"),
    ] {
        let headers = [PAGE_LOAD, ("x-hellojohn-origin", SITE), ("x-hellojohn-uri", uri)];
        let begun = send_check(&world, "GET", &target, &headers).await;
        let granted = browser.open(begun.header("location").unwrap()).await;
        let (_, response) = granted.answer.header("location").unwrap().split_once('?').unwrap();
        let callback = format!("{ENDPOINTS}/callback?{response}");
        let done = send_check(&world, "GET", &callback, &[("cookie", &cookie_of(&begun))]).await;
        assert_eq!(done.header("location"), Some("https://site.example/a?b=%2F"), "{target}");
        assert!(cookie_of(&done).starts_with("__Host-hj_proxy="));
    }

    let begun = ask_as_proxy(&world, "/", &[PAGE_LOAD]).await;
    let authorize = begun.header("location").unwrap();
    let asked = query(authorize.split_once('?').unwrap().1);
    let kept = format!("{}%23%2Fdash%2F7", value(&asked, "state").unwrap());
    browser.jar.insert("hj_fragment".to_owned(), kept);
    assert!(browser.open(authorize).await.answer.header("location").unwrap().ends_with("#/dash/7"));
    drop(browser);
    world.end().await;
}
