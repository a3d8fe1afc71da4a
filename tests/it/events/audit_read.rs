//! Security events, read by administrators.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::{Value, json};

use crate::harness::postgres::TestDb;
use crate::world::{PASSWORD, World, call, text_of};

const AUDIT: &str = "/v1/admin/audit";

impl World {
    /// All matching events, read page by page.
    async fn events(&self, admin: &str, query: &str, limit: usize) -> Vec<Value> {
        let (mut found, mut cursor) = (Vec::new(), String::new());
        loop {
            let path = format!("{AUDIT}?limit={limit}{query}&cursor={cursor}");
            let answer = self.get(&path, admin).await;
            assert_eq!(answer.status, 200, "{path}: {}", answer.text());
            let page = answer.json();
            let items = page["items"].as_array().unwrap();
            assert!(items.len() <= limit, "{path}");
            found.extend(items.iter().cloned());
            match page["next_cursor"].as_str() {
                Some(next) => cursor = next.to_owned(),
                None => return found,
            }
        }
    }
}

fn told(events: &[Value]) -> Vec<(String, String, String)> {
    events.iter().map(|e| (text_of(e, "tenant_id"), text_of(e, "action"), text_of(e, "reason"))).collect()
}

fn expected(events: &[(&str, &str, &str)]) -> Vec<(String, String, String)> {
    events.iter().map(|(a, b, c)| ((*a).to_owned(), (*b).to_owned(), (*c).to_owned())).collect()
}

/// Events come newest first, each once whatever the page size, and every filter works.
#[tokio::test]
async fn events_are_read_newest_first_and_filtered() {
    let world = World::new().await;
    let admin = world.admin().await;
    world.sql("DELETE FROM audit_events").await;
    let step = || world.clock.advance(Duration::from_secs(1));
    step();
    let ann = text_of(&world.register("acme", "ann@example.com").await.json()["user"], "id");
    step();
    world.try_login("acme", "ann@example.com", "wrong wrong wrong").await;
    step();
    world.login("acme", "ann@example.com").await;
    step();
    world.register("local", "eve@example.com").await;
    step();
    world.ask("POST", &format!("/v1/admin/users/{ann}/disable?tenant_id=acme"), &admin, Value::Null).await;
    step();
    world.ask("POST", "/v1/admin/cluster/snapshot", &admin, Value::Null).await;

    let all = expected(&[
        ("_system", "cluster.snapshot", ""),
        ("acme", "user.disable", ""),
        ("local", "user.register", ""),
        ("acme", "user.login", ""),
        ("acme", "user.login", "wrong_password"),
        ("acme", "user.register", ""),
    ]);
    for limit in [1, 2, 200] {
        assert_eq!(told(&world.events(&admin, "", limit).await), all, "{limit}");
    }
    let found = async |query: &str| {
        let pages = world.events(&admin, query, 1).await;
        assert_eq!(pages, world.events(&admin, query, 200).await, "{query}");
        told(&pages)
    };
    let of_acme: Vec<_> = all.iter().filter(|(tenant, _, _)| tenant == "acme").cloned().collect();
    assert_eq!(found("&tenant_id=acme").await, of_acme);
    assert_eq!(found("&tenantId=_system").await, all[..1]);
    assert_eq!(found("&tenant_id=nobody").await, []);
    assert_eq!(found(&format!("&tenant_id=acme&actor=acme/{ann}")).await, of_acme[1..]);
    assert_eq!(found(&format!("&actor=acme/{ann}&outcome=refused")).await, of_acme[2..3]);
    // The actor must match completely, with the tenant.
    assert_eq!(found(&format!("&tenant_id=local&actor=acme/{ann}")).await, []);
    assert_eq!(found("&actor=acme").await, []);
    assert_eq!(found("&tenant_id=acme&action=user.login").await, of_acme[1..3]);
    assert_eq!(found("&action=user.login&outcome=ok").await, of_acme[1..2]);
    assert_eq!(found("&tenant_id=acme&action=user.login&outcome=refused&target=").await, of_acme[2..3]);
    assert_eq!(found(&format!("&target={ann}&action=user.disable")).await, of_acme[..1]);
    assert_eq!(found("&action=user%25").await, []);
    // `from` is inclusive, `to` is exclusive.
    let snapshot = world.events(&admin, "", 1).await[0]["at"].as_str().unwrap().to_owned();
    assert_eq!(found(&format!("&from={snapshot}")).await, all[..1]);
    assert_eq!(found(&format!("&to={snapshot}")).await, all[1..]);
    assert_eq!(found(&format!("&from={snapshot}&to={snapshot}")).await, []);

    let login = &world.events(&admin, "&tenant_id=acme&action=user.login&outcome=ok", 1).await[0];
    assert_eq!((&login["actor"], &login["client_id"]), (&json!(format!("acme/{ann}")), &json!("web")));
    assert_eq!((&login["request_id"], &login["ip"]), (&json!("req-1"), &json!("0.0.0.0")));
    assert_eq!((&login["seq"], &login["hash"]), (&Value::Null, &Value::Null));
    world.end().await;
}

/// Events of the same time come once each, whatever the page size. Those of one transaction keep their order.
#[tokio::test]
async fn events_of_one_moment_come_once_each() {
    let world = World::new().await;
    let admin = world.admin().await;
    world.sql("DELETE FROM audit_events").await;
    for n in 0..7 {
        world.register("acme", &format!("ann-{n}@example.com")).await;
    }
    for limit in [1, 2, 3, 7] {
        let events = world.events(&admin, "&tenant_id=acme", limit).await;
        let ids: BTreeSet<String> = events.iter().map(|event| text_of(event, "id")).collect();
        assert_eq!((events.len(), ids.len()), (7, 7), "{limit}");
    }
    world.end().await;
}

/// Invalid parameters are refused by name. A cursor is only a position.
#[tokio::test]
async fn parameters_that_make_no_sense_are_refused_by_name() {
    let world = World::new().await;
    let admin = world.admin().await;
    let long = "x".repeat(513);
    for (query, named) in [
        ("user=ann".to_owned(), "user names no"),
        ("tenant=acme".to_owned(), "tenant is not"),
        ("actor=a&actor=b".to_owned(), "actor is given twice"),
        (format!("target={long}"), "target must"),
        ("action=%00".to_owned(), "action must"),
        ("outcome=maybe".to_owned(), "outcome must"),
        ("from=yesterday".to_owned(), "from must"),
        ("to=2026-11-23T21:00:00+01:00".to_owned(), "to must"),
        ("from=1969-12-31T23:59:59Z".to_owned(), "from must"),
        ("limit=0".to_owned(), "limit must"),
        ("cursor=YQ".to_owned(), "cursor is not"),
        // Far beyond the range of the database.
        (
            "cursor=OTIyMzM3MjAzNjg1NDc3NTgwNy8wMDAwMDAwMC0wMDAwLTAwMDAtMDAwMC0wMDAwMDAwMDAwMDA".to_owned(),
            "cursor is not",
        ),
    ] {
        let answer = world.get(&format!("{AUDIT}?{query}"), &admin).await;
        assert_eq!(answer.refusal(), (400, "invalid_parameter".to_owned()), "{query}");
        let detail = text_of(&answer.json(), "detail");
        assert!(detail.contains(named), "{query}: {detail}");
    }
    let answer = world.get(&format!("{AUDIT}?tenant_id=A!"), &admin).await;
    assert_eq!(answer.refusal(), (400, "invalid_slug".to_owned()));
    // A cursor from another search continues at the same time, and the filters still apply.
    world.register("acme", "ann@example.com").await;
    world.clock.advance(Duration::from_secs(1));
    world.register("local", "bob@example.com").await;
    let first = world.get(&format!("{AUDIT}?limit=1&tenant_id=local"), &admin).await.json();
    let cursor = first["next_cursor"].as_str().unwrap();
    let other = world.get(&format!("{AUDIT}?tenant_id=acme&cursor={cursor}"), &admin).await.json();
    let tenants: BTreeSet<String> =
        other["items"].as_array().unwrap().iter().map(|event| text_of(event, "tenant_id")).collect();
    assert_eq!(tenants, BTreeSet::from(["acme".to_owned()]));
    world.end().await;
}

/// The events of a tenant with its own database are stored only there. A search for the tenant returns them together
/// with the records of control-plane writes, which are in the global database.
#[tokio::test]
async fn the_events_of_a_tenants_own_database_are_read_with_those_of_the_global_one() {
    let world = World::new().await;
    let admin = world.admin().await;
    world.sql("DELETE FROM audit_events").await;
    let own = TestDb::new().await;
    world.put_tenant("acme", json!({"settings": {"userStore": {"dsn": own.dsn()}}})).await;
    let at = |seconds: i64| hellojohn_control::Timestamp::from_secs(1_800_000_000 + seconds).to_string();
    let mut global = world.db.connection().await;
    for (seconds, tenant, action, seq) in
        [(0, "acme", "tenant.put", 1_i64), (10, "acme", "client.put", 2), (10, "local", "client.put", 3)]
    {
        sqlx::query(
            "INSERT INTO audit_events (tenant, at, id, action, outcome, actor, request_id, chain_seq, chain_hash) VALUES \
             ($1, $2::text::timestamptz, gen_random_uuid(), $3, 'ok', 'local/root', 'req-0', $4, sha256('x'))",
        )
        .bind(tenant)
        .bind(at(seconds))
        .bind(action)
        .bind(seq)
        .execute(&mut global)
        .await
        .unwrap();
    }
    world.clock.advance(Duration::from_secs(5));
    world.register("acme", "ann@example.com").await;
    world.clock.advance(Duration::from_secs(10));
    world.try_login("acme", "ann@example.com", PASSWORD).await;
    let of_acme = expected(&[
        ("acme", "user.login", ""),
        ("acme", "client.put", ""),
        ("acme", "user.register", ""),
        ("acme", "tenant.put", ""),
    ]);
    for limit in [1, 2, 3, 200] {
        assert_eq!(told(&world.events(&admin, "&tenant_id=acme", limit).await), of_acme, "{limit}");
    }
    let global = world.events(&admin, "", 200).await;
    let actions: Vec<String> = global.iter().map(|event| text_of(event, "action")).collect();
    assert!(!actions.iter().any(|action| action == "user.register"), "{actions:?}");
    let put = global.iter().find(|event| event["seq"] == 2).unwrap();
    assert_eq!(put["hash"], "2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881");
    // The same database under another address is read twice, but each event appears once.
    world.put_tenant("acme", json!({"settings": {"userStore": {"dsn": world.db.dsn()}}})).await;
    assert_eq!(world.events(&admin, "&tenant_id=acme", 200).await.len(), 2);
    world.end().await;
}

#[tokio::test]
async fn filters_take_an_email_address_or_an_id() {
    let world = World::new().await;
    let admin = world.admin().await;
    let ann = world.session("acme", "ann@example.com").await;
    let id = ann.claims().sub;
    world.register("acme", "bob@example.com").await;
    world.refresh(&ann.refresh).await;
    world.try_login("acme", "ann@example.com", "wrong wrong wrong").await;
    world.ask("POST", &format!("/v1/admin/users/{id}/unlock?tenant_id=acme"), &admin, Value::Null).await;
    for (filters, expected) in [
        ("user=Ann@example.com&routine=false", "user.login user.login user.register user.unlock"),
        (format!("actor={id}&outcome=ok").as_str(), "token.refresh user.login user.register"),
        ("actor=root@example.com&target=ann@example.com", "user.unlock"),
        ("user=ann@example.com&client_id=web&reason=wrong_password", "user.login"),
        ("user=nobody@example.com", ""),
    ] {
        for quick in [false, true] {
            let events = world.events(&admin, &format!("&tenant_id=acme&quick={quick}&{filters}"), 2).await;
            let mut actions: Vec<_> = events.iter().map(|event| text_of(event, "action")).collect();
            actions.sort();
            assert_eq!(actions.join(" "), expected, "{filters}");
        }
    }
    world.end().await;
}

#[tokio::test]
async fn rows_carry_the_correlation_id_or_else_the_request_id() {
    let world = World::new().await;
    let admin = world.admin().await;
    let ann = text_of(&world.register("acme", "ann@example.com").await.json()["user"], "id");
    let mut disable =
        call("POST", &format!("/v1/admin/users/{ann}/disable?tenant_id=acme"), Some(&admin), "");
    disable.headers_mut().insert("x-correlation-id", "ticket-4711".parse().unwrap());
    assert!(world.send(disable).await.status.is_success());
    for (action, id) in [("user.disable", "ticket-4711"), ("user.register", "req-1")] {
        let rows = world.events(&admin, &format!("&tenant_id=acme&action={action}"), 10).await;
        assert_eq!(rows[0]["correlation_id"], id, "{action}");
    }
    world.end().await;
}
