//! A tenant's events: what writes them, and that a cursor misses none.

use std::collections::BTreeSet;
use std::time::Duration;

use hellojohn_control::format::ACCESS_FORMAT;
use hellojohn_domain::events::EventType;
use hellojohn_service::upkeep::AuditCopy;
use serde_json::{Value, json};
use sqlx::Executor as _;

use crate::cli::import::{ran, serve};
use crate::harness::postgres::TestDb;
use crate::sessions::browser::{cookie_of, credentials};
use crate::world::answer::{TestAnswer, TokenPair, call, send, text_of};
use crate::world::{Choice, PASSWORD, World, context, slug};

const ANN: &str = "ann@example.com";
const PATIENCE: Duration = Duration::from_secs(60);

async fn world_with(settings: Value) -> World {
    let world = World::new().await;
    world.plane.node().views().wait_for(|view| view.format() >= ACCESS_FORMAT).await.unwrap();
    copy_writes(&world).await;
    world.put_tenant("acme", json!({"settings": settings})).await;
    world
}

async fn copy_writes(world: &World) {
    AuditCopy::new(world.plane.clone(), world.state.stores.clone()).run().await.unwrap();
}

/// Runs the job of two nodes until `work` is done.
async fn with_job<T>(world: &World, work: impl Future<Output = T>) -> T {
    let twin = hellojohn_service::events::EventFeed::new(world.state.stores.clone(), Default::default());
    let mut work = Box::pin(tokio::time::timeout(PATIENCE, work));
    loop {
        world.state.events.tend_own_databases();
        tokio::try_join!(world.state.events.tend(), twin.tend()).unwrap();
        if let Ok(done) = tokio::time::timeout(Duration::from_millis(20), &mut work).await {
            return done.unwrap();
        }
    }
}

async fn number(world: &World) {
    with_job(world, async { while world.count("SELECT count(*) FROM pending_events").await > 0 {} }).await;
}

async fn page(world: &World, query: &str) -> TestAnswer {
    world.get(&format!("/v1/admin/events?tenant_id=acme&{query}"), &world.root()).await
}

/// The events after `cursor`, read in small pages. `World::get` compares each with the schema of its type.
pub(super) async fn next(world: &World, cursor: &mut String) -> Vec<Value> {
    number(world).await;
    let mut events = Vec::new();
    loop {
        let after = if cursor.is_empty() { String::new() } else { format!("&after={cursor}") };
        let page = page(world, &format!("limit=7{after}")).await.json();
        *cursor = text_of(&page, "next_cursor");
        match page["items"].as_array().unwrap().as_slice() {
            [] => return events,
            items => events.extend_from_slice(items),
        }
    }
}

pub(super) fn types(events: &[Value]) -> Vec<&str> {
    events.iter().map(|event| event["type"].as_str().unwrap()).collect()
}

pub(super) fn first<'a>(events: &'a [Value], name: &str) -> &'a Value {
    events
        .iter()
        .find(|event| event["type"] == name)
        .unwrap_or_else(|| panic!("no {name} in {:?}", types(events)))
}

pub(super) async fn administer(world: &World, method: &str, path: &str, body: Value) {
    let body = if body.is_null() { String::new() } else { body.to_string() };
    let query = if path.starts_with("tenants") { "" } else { "?tenant_id=acme" };
    let mut request = call(method, &format!("/v1/admin/{path}{query}"), Some(&world.root()), &body);
    request.headers_mut().insert("x-correlation-id", r"ticket-\'7".parse().unwrap());
    let answer = world.send(request).await;
    assert!(answer.status.is_success(), "{path}: {}", answer.text());
    assert_eq!(answer.header("x-correlation-id"), Some(r"ticket-\'7"));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_life_of_an_account_gives_every_type_as_it_is_described() {
    let events = json!({"refreshes": true, "attackFailures": 3});
    let world = world_with(json!({"events": events, "groups": {"staff": {"roles": ["reader"]}}})).await;
    Box::pin(world.offer_organization_keys()).await;
    copy_writes(&world).await;
    let mut cursor = String::new();
    next(&world, &mut cursor).await;
    let ann = world.holder("acme", ANN).await;
    let code = world.next_code(&ann.secret);
    let login = json!({"tenant_id": "acme", "client_id": "web", "email": ANN, "password": PASSWORD});
    let step =
        json!({"mfa_token": world.post("/v1/auth/login", &login).await.json()["mfa_token"], "code": code});
    let mut request = call("POST", "/v1/mfa/totp/challenge", None, &step.to_string());
    request.headers_mut().insert("user-agent", "Phone".parse().unwrap());
    let tokens = TokenPair::of(&world.send(request).await);
    world.make_api_key(&tokens.access, json!({})).await;
    TokenPair::of(&world.refresh(&tokens.refresh).await);
    for _ in 0..world.state.settings.auth.max_failed_logins {
        world.try_login("acme", ANN, "wrong").await;
    }
    world.live_through_an_organization(&tokens.claims().sub).await;
    world.add_organization_named("globex").await;
    let (key, _) = Box::pin(world.make_organization_key("globex")).await;
    administer(&world, "DELETE", &format!("organizations/globex/keys/{key}"), Value::Null).await;
    let user = format!("users/{}", tokens.claims().sub);
    for (method, path, body) in [
        ("POST", format!("{user}/unlock"), Value::Null),
        ("POST", format!("rbac/{user}/roles"), json!({"add": ["editor", "staff"]})),
        ("POST", format!("rbac/{user}/roles"), json!({"remove": ["editor", "staff"]})),
        ("POST", "rbac/roles/editor/perms".into(), json!({"add": ["posts:write"]})),
        ("POST", format!("{user}/disable"), Value::Null),
        ("POST", format!("{user}/enable"), Value::Null),
        ("DELETE", format!("{user}/mfa"), Value::Null),
        ("PATCH", user.clone(), json!({"email": "anna@example.com", "password": "another long passphrase"})),
        ("DELETE", user, Value::Null),
        ("PUT", "tenants/acme/clients/web".into(), json!({"name": "Shop"})),
        (
            "PUT",
            "tenants/acme/scopes?mode=merge".into(),
            json!({"scopes": [{"name": "shop", "description": "Shop"}]}),
        ),
        ("PUT", "tenants/acme".into(), json!({"settings": {"issuerMode": "path"}})),
        ("POST", "tenants/acme/keys/rotate".into(), json!({})),
    ] {
        administer(&world, method, &path, body).await;
    }
    tokio::join!(copy_writes(&world), copy_writes(&world));
    let events = next(&world, &mut cursor).await;

    let numbers: Vec<i64> = events.iter().map(|event| event["seq"].as_i64().unwrap()).collect();
    assert!(numbers.windows(2).all(|pair| pair[1] == pair[0] + 1), "{numbers:?}");
    assert!(cursor.starts_with(&format!("{}-", numbers.last().unwrap())), "{cursor}");
    let all: BTreeSet<_> = EventType::ALL.iter().map(|known| known.as_str()).collect();
    // Invitations need a mail server, so `tables.rs` has them. Links are in `provider_links.rs`.
    let is_elsewhere =
        |name: &str| name.starts_with("organization.invitation_") || name.starts_with("user.provider_");
    let expected = all.iter().copied().filter(|name| !is_elsewhere(name));
    assert_eq!(BTreeSet::from_iter(types(&events)), BTreeSet::from_iter(expected));
    for name in all {
        assert!(include_str!("../../../docs/connect/events.md").contains(&format!("`{name}`")), "{name}");
    }
    for once in ["user.locked", "user.disabled", "login.attack", "client.changed", "factor.removed"] {
        assert_eq!(types(&events).iter().filter(|name| **name == once).count(), 1, "{once}");
    }
    for name in ["user.disabled", "role.granted", "user.password_changed", "client.changed"] {
        assert_eq!(first(&events, name)["correlation_id"], r"ticket-\'7", "{name}");
    }
    assert_eq!(
        first(&events, "group.member_added")["data"],
        json!({"email": ANN, "group": "staff", "roles": ["reader"]})
    );
    assert_eq!(first(&events, "user.updated")["data"]["previous_email"], ANN);
    assert_eq!(first(&events, "user.deleted")["data"], json!({"email": "anna@example.com"}));
    assert_eq!(first(&events, "client.changed")["data"]["fields"], json!(["name"]));
    world.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn every_session_ends_once_whatever_ends_it() {
    let world = world_with(json!({"events": {}})).await;
    let ann = world.session("acme", ANN).await;
    TokenPair::of(&world.refresh(&ann.refresh).await);
    world.visitor().sit(ANN).await;
    administer(&world, "POST", &format!("users/{}/disable", ann.claims().sub), Value::Null).await;
    world.session("acme", "bob@example.com").await;
    administer(&world, "PUT", "tenants/acme", json!({"status": "suspended"})).await;
    administer(&world, "PUT", "tenants/acme", json!({"status": "active"})).await;
    world.session("acme", "cat@example.com").await;
    world.session("acme", "dan@example.com").await;
    let mut cursor = String::new();
    let mut events = next(&world, &mut cursor).await;
    // As the sweeps do, which know no tenant.
    world.sql("DELETE FROM users WHERE email = 'cat@example.com'").await;
    world.sql("DELETE FROM token_families").await;
    events.extend(next(&world, &mut cursor).await);

    let of = |name: &'static str| events.iter().filter(move |event| event["type"] == name);
    let [started, ended] = ["session.started", "session.ended"].map(|name| {
        let mut ids: Vec<_> = of(name).map(|event| text_of(event, "session_id")).collect();
        ids.sort();
        ids
    });
    assert_eq!(started, ended);
    let mut reasons: Vec<_> = of("session.ended").map(|event| text_of(&event["data"], "reason")).collect();
    reasons.dedup();
    assert_eq!(reasons, ["user_disabled", "tenant_revoked", "user_deleted", "expired"]);
    assert_eq!(of("token.refreshed").count(), 0, "nobody has subscribed");
    world.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_late_commit_is_not_missed_and_a_rollback_is_not_reported() {
    let world = world_with(json!({"events": {}})).await;
    world.register("acme", ANN).await;
    let mut cursor = String::new();
    next(&world, &mut cursor).await;
    let mut slow = world.db.connection().await;
    slow.execute("BEGIN; DELETE FROM users; ROLLBACK; BEGIN; UPDATE users SET status = 'disabled'")
        .await
        .unwrap();
    world.try_login("acme", "nobody@example.com", "wrong").await;
    assert_eq!(types(&next(&world, &mut cursor).await), ["login.failed"]);

    let query = format!("after={cursor}&wait=25");
    let mut poll = Box::pin(page(&world, &query));
    assert!(tokio::time::timeout(Duration::from_millis(200), &mut poll).await.is_err(), "it waits");
    slow.execute("COMMIT").await.unwrap();
    let page = with_job(&world, poll).await.json();
    assert_eq!(types(page["items"].as_array().unwrap()), ["user.disabled"]);
    world.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_logins_at_two_nodes_are_one_attack() {
    let world = world_with(json!({"events": {"attackFailures": 4}})).await;
    let (routers, mut cursor) = ([world.router.clone(), world.twin(&Choice::default()).1], String::new());
    let mut attacks = Vec::new();
    for n in 1..=13 {
        if n == 10 {
            world.sql("UPDATE events SET at = at - interval '5 minutes'").await;
        }
        let login = json!({"tenant_id": "acme", "client_id": "web", "email": format!("u{n}@example.com"), "password": "wrong"});
        send(&routers[n % 2], call("POST", "/v1/auth/login", None, &login.to_string())).await;
        let events = next(&world, &mut cursor).await;
        attacks.extend(events.iter().filter(|event| event["type"] == "login.attack").map(|_| n));
    }
    assert_eq!(attacks, [4, 13]);
    world.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cursor_that_would_miss_events_is_gone() {
    let world = world_with(json!({})).await;
    let status = async |cursor: &str| page(&world, &format!("after={cursor}")).await.status;
    let set = async |events: Value| {
        world.put_tenant("acme", json!({"settings": {"events": events}})).await;
        number(&world).await;
    };
    world.session("acme", ANN).await;
    assert_eq!(page(&world, "").await.refusal(), (409, "events_off".into()));
    assert_eq!(world.count("SELECT count(*) FROM pending_events").await, 0);

    set(json!({"retentionDays": 1})).await;
    let start = text_of(&page(&world, "after=now").await.json(), "next_cursor");
    let mut cursor = start.clone();
    world.login("acme", ANN).await;
    assert_eq!(types(&next(&world, &mut cursor).await), ["session.started", "login.succeeded"]);
    world.clock.advance(Duration::from_hours(25));
    assert_eq!(page(&world, &format!("after={start}")).await.refusal(), (410, "cursor_expired".into()));
    assert_eq!(status(&cursor).await, 200, "it has read all that expired");
    world.login("acme", ANN).await;
    assert_eq!(
        status(&format!("2-{}", "0".repeat(32))).await,
        410,
        "a restored database has another second event"
    );
    assert_eq!(next(&world, &mut cursor).await.len(), 2);

    set(Value::Null).await;
    with_job(&world, async {
        while world.count("SELECT count(*) FROM event_streams WHERE is_on").await > 0 {}
    })
    .await;
    set(json!({})).await;
    assert_eq!(status(&cursor).await, 410, "events were off");

    world.login("acme", ANN).await;
    world.state.control_plane.delete_tenant(&context(), &slug("acme")).await.unwrap();
    world.clock.advance(Duration::from_secs(1));
    set(json!({})).await;
    assert_eq!(
        types(&next(&world, &mut String::new()).await),
        [""; 0],
        "a new tenant reads nothing of the old one"
    );
    world.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cursor_moves_with_the_database() {
    let (world, own) = (world_with(json!({"events": {}})).await, TestDb::new().await);
    world.register("acme", "bob@example.com").await;
    world
        .sql(
            "WITH made AS (INSERT INTO organizations VALUES ('acme', new_event_id(), 'globex', 'Globex', 'globex', true, \
             NULL, '{}', now(), now()) RETURNING tenant, id) INSERT INTO organization_invitations \
             SELECT tenant, id, id, 'new@example.org', 'new@example.org', '{member}', 'hash', NULL, now(), now() FROM made",
        )
        .await;
    let mut cursor = String::new();
    copy_writes(&world).await;
    next(&world, &mut cursor).await;
    world.try_login("acme", ANN, "wrong").await;
    number(&world).await;
    let (mut from, mut to) = (world.db.connection().await, own.connection().await);
    for table in ["tenant_lives", "event_streams", "events"] {
        let rows = from.copy_out_raw(&format!("COPY {table} TO STDOUT")).await.unwrap();
        let rows: Vec<bytes::Bytes> = futures::TryStreamExt::try_collect(rows).await.unwrap();
        let mut copy = to.copy_in_raw(&format!("COPY {table} FROM STDIN")).await.unwrap();
        copy.send(rows.concat()).await.unwrap();
        copy.finish().await.unwrap();
    }
    world.put_tenant("acme", json!({"settings": {"userStore": {"dsn": own.dsn()}}})).await;
    world.sql("DELETE FROM users").await;
    world.sql("DELETE FROM organization_invitations").await;
    copy_writes(&world).await;
    assert_eq!(types(&next(&world, &mut cursor).await), ["login.failed", "tenant.changed"]);
    world.register("acme", ANN).await;
    let page = with_job(&world, page(&world, &format!("after={cursor}&wait=25"))).await.json();
    assert_eq!(page["items"][0]["type"], "user.created");
    world.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_command_prints_events_and_where_to_go_on() {
    let world = world_with(json!({"events": {}})).await;
    let ((url, _), root) = (serve(world.router.clone(), &[]).await, world.root());
    let run = async |more: &str| {
        number(&world).await;
        ran(&url, "".as_ref(), format!("hellojohn events --tenant acme {more}").trim(), Some(&root)).await
    };
    world.register("acme", ANN).await;
    let all = run("").await;
    assert!(all.out.contains("user.created") && all.out.contains(ANN), "{}{}", all.out, all.err);
    world.try_login("acme", ANN, "wrong").await;
    let (_, after) = all.err.split_once("to go on: ").unwrap();
    assert_eq!(run(&format!("--output json {after}")).await.json()["data"]["reason"], "wrong_password");
    world.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_with_older_settings_leaves_events_to_the_others_for_a_while() {
    let world = world_with(json!({"events": {}})).await;
    page(&world, "").await;
    world.sql("UPDATE event_streams SET revision = revision + 1").await;
    world.try_login("acme", ANN, "wrong").await;
    world.sql("UPDATE pending_events SET at = now() + interval '1 hour'").await;
    assert_eq!(with_job(&world, page(&world, "wait=1")).await.json()["items"], json!([]));
    world.sql("UPDATE pending_events SET at = now() - interval '11 seconds'").await;
    assert_eq!(types(&next(&world, &mut String::new()).await), ["login.failed"]);
    world.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_cleanup_switches_off_what_no_node_saw_end() {
    let world = world_with(json!({"events": {}})).await;
    page(&world, "").await;
    world.register("acme", ANN).await;
    world.put_tenant("acme", json!({"settings": {"events": {"enabled": false}}})).await;
    world.services.upkeep.revoke_orphans().await.unwrap();
    world.register("acme", "bob@example.com").await;
    assert_eq!(world.count("SELECT count(*) FROM pending_events").await, 0);
    world.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_second_login_in_a_browser_is_no_logout() {
    let world = world_with(json!({"events": {}})).await;
    let ann = world.session("acme", ANN).await;
    let mut cookie = String::new();
    for _ in 0..2 {
        let mut login = call("POST", "/v1/session/login", None, &credentials("acme", ANN).to_string());
        login.headers_mut().insert("content-type", "application/json".parse().unwrap());
        login.headers_mut().insert("cookie", format!("hj_session={cookie}").parse().unwrap());
        cookie = cookie_of(&world.send(login).await);
    }
    administer(&world, "POST", &format!("users/{}/disable", ann.claims().sub), Value::Null).await;

    let mut ended = next(&world, &mut String::new()).await;
    ended.retain(|event| event["type"] == "session.ended" && event["data"]["kind"] == "browser");
    assert_eq!(ended[0]["data"], json!({"email": ANN, "kind": "browser", "reason": "replaced"}));
    assert_eq!(ended[1]["data"]["sid"], ended[0]["session_id"]);
    world.end().await;
}

#[tokio::test]
async fn one_tenant_fills_its_long_polls_and_another_polls() {
    let world = world_with(json!({"events": {"enabled": true}})).await;
    world.put_tenant("local", json!({"settings": {"events": {"enabled": true}}})).await;
    // Opens the stream, so that the polls only read.
    assert_eq!(page(&world, "after=now").await.status, 200);
    let mut polls = tokio::task::JoinSet::new();
    let root = world.root();
    for _ in 0..33 {
        let request = call("GET", "/v1/admin/events?tenant_id=acme&after=now&wait=25", Some(&root), "");
        polls.spawn(tower::ServiceExt::oneshot(world.router.clone(), request));
    }
    assert_eq!(polls.join_next().await.unwrap().unwrap().unwrap().status(), 503);
    assert_eq!(world.get("/v1/admin/events?tenant_id=local&after=now&wait=1", &root).await.status, 200);
    polls.shutdown().await;
    world.end().await;
}
