//! The record of the redirect URIs that a wildcard allowed, and the step to an exact list.

use std::sync::Arc;
use std::time::Duration;

use hellojohn_control::ClientId;
use hellojohn_control::documents::Client;
use hellojohn_domain::runtime::clock::Clock as _;
use serde_json::{Value, json};

use super::{ASK, CALLBACK, encoded, query, value, with};
use crate::cli::import::{ran_with, serve};
use crate::harness::sweeps::swept;
use crate::world::{TestAnswer, World, call, context, slug, text_of};

const USED: &str = "/v1/admin/tenants/acme/clients/app/used-uris";
const ADOPT: &str = "/v1/admin/tenants/acme/clients/app/used-uris/adopt";
const ROWS: &str = "SELECT count(*) FROM used_uris";
pub(crate) const HOME: &str = "https://shop.example/";
pub(crate) const CART: &str = "https://shop.example/cart";
const BYE: &str = "https://shop.example/bye";

fn wildcards(pattern: &str) -> Value {
    json!({"exceptions": {"redirect_uris": [pattern], "post_logout_redirect_uris": [pattern]}})
}

/// A world whose client `app` has wildcards, and the cookie of a user.
async fn shop() -> (World, String) {
    let world = World::with_apps().await;
    world.put_client("acme", "app", wildcards("https://shop.example/*")).await;
    let cookie = world.log_in_browser("ann@example.com").await;
    (world, cookie)
}

async fn code_at(world: &World, cookie: &str, uri: &str) -> String {
    let answer = world.authorize(cookie, &with(&ASK, &[("redirect_uri", uri)])).await;
    let params = query(answer.header("location").unwrap().split_once('?').unwrap().1);
    value(&params, "code").unwrap().to_owned()
}

/// Returns the ID token.
async fn log_in_at(world: &World, cookie: &str, uri: &str) -> String {
    let tokens = world.redeem(&code_at(world, cookie, uri).await, &[("redirect_uri", uri)]).await;
    assert_eq!(tokens.status, 200, "{}", tokens.text());
    text_of(&tokens.json(), "id_token")
}

pub(crate) fn stored_app(world: &World) -> Arc<Client> {
    Arc::clone(&world.plane.view().tenant(&slug("acme")).unwrap().clients["app"])
}

async fn used(world: &World) -> Value {
    world.get(USED, &world.root()).await.json()
}

fn uris(list: &Value) -> Vec<String> {
    list.as_array().unwrap().iter().map(|entry| text_of(entry, "uri")).collect()
}

async fn adopt(world: &World, chosen: Value) -> TestAnswer {
    world.ask("POST", ADOPT, &world.root(), chosen).await
}

#[tokio::test]
async fn only_a_finished_login_or_logout_through_a_wildcard_is_recorded() {
    let (world, cookie) = shop().await;
    let unredeemed = code_at(&world, &cookie, HOME).await;
    assert_eq!(world.redeem(&unredeemed, &[("redirect_uri", CART)]).await.status, 400);
    let stranger = [("client_id", "app"), ("tenant_id", "acme"), ("post_logout_redirect_uri", HOME)];
    let left = world.visitor().open(&format!("/oauth2/logout?{}", encoded(&stranger))).await;
    assert_eq!(left.answer.header("location"), Some(HOME));
    log_in_at(&world, &cookie, CALLBACK).await;
    assert_eq!(world.count(ROWS).await, 0);
    assert_eq!(adopt(&world, json!({})).await.errors(), ["redirect_uris: nothing_recorded"]);

    log_in_at(&world, &cookie, CART).await;
    world.clock.advance(Duration::from_secs(120));
    let id_token = log_in_at(&world, &cookie, CART).await;
    let logout = [("id_token_hint", id_token.as_str()), ("post_logout_redirect_uri", BYE)];
    world.follow(&cookie, &format!("/oauth2/logout?{}", encoded(&logout))).await;
    let list = used(&world).await;
    assert_eq!(uris(&list["redirect_uris"]), [CART]);
    assert_eq!(uris(&list["post_logout_redirect_uris"]), [BYE]);
    let cart = &list["redirect_uris"][0];
    assert!(text_of(cart, "first_used_at") < text_of(cart, "last_used_at"), "{cart}");

    let root = world.root();
    for _ in 0..2 {
        let mut request = call("POST", ADOPT, Some(&root), "{}");
        request.headers_mut().insert("idempotency-key", "adopt-the-used-uris".parse().unwrap());
        let adopted = world.send(request).await;
        assert_eq!(adopted.status, 200, "{}", adopted.text());
    }
    let app = stored_app(&world);
    assert_eq!(app.redirect_uris, [CALLBACK, CART]);
    assert_eq!(app.post_logout_redirect_uris, [BYE]);
    assert!(app.exceptions.is_none());
    assert_eq!(world.count(ROWS).await, 0);
    assert_eq!(adopt(&world, json!({})).await.errors(), ["exceptions: no_wildcard"]);
    world.end().await;
}

#[tokio::test]
async fn parameters_are_not_stored_and_need_a_choice() {
    let (world, cookie) = shop().await;
    for uri in [CART, "https://shop.example/?ticket=secret"] {
        log_in_at(&world, &cookie, uri).await;
    }
    assert_eq!(uris(&used(&world).await["redirect_uris"]), [HOME, CART]);
    assert_eq!(adopt(&world, json!({})).await.errors(), ["redirect_uris: has_parameters"]);
    assert_eq!(adopt(&world, json!({"redirect_uris": []})).await.errors(), ["redirect_uris: nothing_chosen"]);
    let both = json!({"redirect_uris": [CART, HOME]});
    assert_eq!(adopt(&world, both).await.errors(), ["redirect_uris[1]: not_recorded"]);
    assert_eq!(adopt(&world, json!({"redirect_uris": [CART]})).await.status, 200);
    world.end().await;
}

#[tokio::test]
async fn localhost_in_capitals_is_refused_by_name() {
    let (world, cookie) = shop().await;
    world.put_client("acme", "app", wildcards("http://localhost/*")).await;
    let (capitals, lower) = ("http://LOCALHOST/back", "http://localhost/back");
    for uri in [capitals, lower] {
        log_in_at(&world, &cookie, uri).await;
    }
    let refused = adopt(&world, json!({})).await;
    assert_eq!(refused.errors(), ["redirect_uris: invalid_url"]);
    let message = text_of(&refused.json()["errors"][0], "message");
    assert!(message.contains(capitals) && message.contains("lower case"), "{message}");
    assert_eq!(adopt(&world, json!({"redirect_uris": [lower]})).await.status, 200);
    assert_eq!(stored_app(&world).redirect_uris, [CALLBACK, lower]);
    world.end().await;
}

#[tokio::test]
async fn a_full_list_takes_no_more_and_says_so() {
    let (world, cookie) = shop().await;
    log_in_at(&world, &cookie, CART).await;
    let fill = "INSERT INTO used_uris SELECT tenant, client_uuid, false, uri || n, false, first_used_at, last_used_at \
        FROM used_uris, generate_series(1, 99) n";
    world.sql(fill).await;
    world.clock.advance(Duration::from_secs(120));
    for uri in [HOME, CART] {
        log_in_at(&world, &cookie, uri).await;
    }
    assert_eq!(world.count(ROWS).await, 100);
    assert_eq!(world.count("SELECT count(*) FROM used_uris WHERE last_used_at > first_used_at").await, 1);
    assert_eq!(used(&world).await["is_full"], true);
    assert_eq!(adopt(&world, json!({})).await.errors(), ["redirect_uris: list_full"]);
    world.end().await;
}

#[tokio::test]
async fn a_uri_goes_with_its_wildcard_its_client_or_its_age() {
    let (world, cookie) = shop().await;
    log_in_at(&world, &cookie, CART).await;
    world.put_client("acme", "app", wildcards("https://shop.example/narrow/*")).await;
    let cart = json!({"redirect_uris": [CART]});
    assert_eq!(adopt(&world, cart).await.errors(), ["redirect_uris: nothing_recorded"]);

    let (control_plane, app) = (&world.state.control_plane, ClientId::parse("app").unwrap());
    Box::pin(control_plane.delete_client(&context(), &slug("acme"), &app)).await.unwrap();
    assert_eq!(world.count(ROWS).await, 0);

    // As if the database had been down during the deletion.
    let left = "INSERT INTO used_uris VALUES ('acme', gen_random_uuid(), false, 'https://shop.example/', false, \
        '2026-01-01', '2026-01-01')";
    world.sql(left).await;
    world.put_client("acme", "app", wildcards("https://shop.example/*")).await;
    assert_eq!(used(&world).await["redirect_uris"], json!([]));
    assert_eq!(swept(&world.db, world.clock.now()).await["used_uris"], 1);
    assert_eq!(world.count(ROWS).await, 0);
    world.end().await;
}

#[tokio::test]
async fn a_login_succeeds_when_its_uri_cannot_be_recorded() {
    let (world, cookie) = shop().await;
    world.sql("ALTER TABLE used_uris ADD CHECK (false)").await;
    log_in_at(&world, &cookie, CART).await;
    assert_eq!(world.count(ROWS).await, 0);
    world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_command_line_lists_and_adopts_the_used_uris() {
    let (world, cookie) = shop().await;
    for uri in [HOME, CART] {
        log_in_at(&world, &cookie, uri).await;
    }
    let ((url, _), root) = (serve(world.router.clone(), &[]).await, world.root());
    let (directory, env) = (std::env::temp_dir(), [("HELLOJOHN_BEARER", root.as_str())]);
    let listed =
        ran_with(&url, &directory, "hellojohn admin clients used-uris --tenant acme app", &env).await;
    assert!(listed.out.contains(CART), "{}{}", listed.out, listed.err);
    let command = format!("hellojohn admin clients adopt-uris --tenant acme app --redirect-uri {CART}");
    let adopted = ran_with(&url, &directory, &command, &env).await;
    assert_eq!(adopted.code, 0, "{}", adopted.err);
    assert_eq!(adopted.err.trim(), "the logout wildcards stay, because no logout URI was added");
    assert_eq!(stored_app(&world).redirect_uris, [CALLBACK, CART]);
    world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_command_line_shows_exceptions_and_claims() {
    let (world, _) = shop().await;
    world.put_client("acme", "app", json!({"claims": {"dept": "custom.department"}})).await;
    let ((url, _), root) = (serve(world.router.clone(), &[]).await, world.root());
    let (directory, env) = (std::env::temp_dir(), [("HELLOJOHN_BEARER", root.as_str())]);
    let shown = ran_with(&url, &directory, "hellojohn admin clients get --tenant acme app", &env).await.out;
    for row in [" redirect_uris: https://shop.example/*\n", " dept: custom.department\n"] {
        assert!(shown.contains(row), "{shown}");
    }
    assert!(!shown.contains("short_secret"), "{shown}");
    world.end().await;
}
