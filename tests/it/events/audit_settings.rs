//! What a tenant's audit log keeps: its own retention, and its refreshes.

use std::time::Duration;

use hellojohn_domain::runtime::clock::Clock as _;
use serde_json::json;

use super::audit::capture;
use crate::harness::sweeps::make_due;
use crate::limits::routes::from;
use crate::oauth::{ASK, CALLBACK, VERIFIER, basic, encoded, with};
use crate::roles::tenant_roles::ADMIN;
use crate::world::{Choice, TokenPair, World, call};

const DAY: Duration = Duration::from_hours(24);

/// An event, a write to the control plane and a former email address of each tenant, at the time at which a world starts.
const PLANT: &str = "WITH tenants AS (SELECT unnest(ARRAY['acme', 'local', 'gone']) AS tenant, to_timestamp(1800000000) AS at), \
    hashes AS (INSERT INTO former_emails SELECT tenant, sha256('ann'), gen_random_uuid(), at FROM tenants) \
    INSERT INTO audit_events (tenant, at, id, action, outcome, request_id, chain_seq, chain_hash) \
    SELECT tenant, at, gen_random_uuid(), kind, 'ok', 'planted', seq, hash FROM tenants, \
        (VALUES ('event', NULL::bigint, NULL::bytea), ('write', 1, sha256('write'))) AS kinds (kind, seq, hash)";
const GONE_WAS_DELETED: &str = "INSERT INTO tenant_lives VALUES ('gone', now(), 1, gen_random_uuid(), true)";

/// Lets days pass and sweeps. Returns what is left of [`PLANT`] for `acme`, `local` and `gone`.
async fn left_after(world: &World, days: u32) -> Vec<String> {
    const LEFT: &str = "SELECT (SELECT COALESCE(string_agg(kind, ' ' ORDER BY kind), '') FROM ( \
            SELECT action AS kind FROM audit_events WHERE tenant = slug AND request_id = 'planted' \
            UNION ALL SELECT 'hash' FROM former_emails WHERE tenant = slug) kinds) \
        FROM unnest(ARRAY['acme', 'local', 'gone']) WITH ORDINALITY AS tenants (slug, n) ORDER BY n";
    world.clock.advance(DAY * days);
    make_due(&world.db).await;
    world.services.upkeep.sweep_global(&world.deletion_clock()).await.unwrap();
    sqlx::query_scalar(LEFT).fetch_all(&mut world.db.connection().await).await.unwrap()
}

const ALL: &str = "event hash write";

#[tokio::test]
async fn each_tenant_keeps_its_audit_for_its_own_time_and_the_chain_gets_no_gap() {
    let world = World::new().await;
    world.wait_for_newest_format().await;
    world.put_tenant("acme", json!({"settings": {"audit": {"retentionDays": 7}}})).await;
    world.put_tenant("local", json!({"settings": {"audit": {"retentionDays": 400}}})).await;
    world.sql(PLANT).await;
    world.sql(GONE_WAS_DELETED).await;
    assert_eq!(left_after(&world, 6).await, [ALL, ALL, ALL]);
    assert_eq!(left_after(&world, 1).await, ["write", ALL, ALL]);
    assert_eq!(left_after(&world, 83).await, ["", ALL, ""]);
    assert_eq!(left_after(&world, 309).await, ["", ALL, ""]);
    assert_eq!(left_after(&world, 1).await, ["", "", ""]);

    // A node that does not lead may not know a tenant's time.
    world.sql(PLANT).await;
    world.lose_the_leader().await;
    assert_eq!(left_after(&world, 1).await, [ALL, ALL, ALL]);
    world.end().await;
}

#[tokio::test]
async fn a_tenants_audit_retention_also_holds_where_the_default_is_forever() {
    let env = vec![("AUDIT_RETENTION", "0".to_owned())];
    let world = World::with(Choice { env, ..Choice::default() }).await;
    world.wait_for_newest_format().await;
    world.set(json!({"audit": {"retentionDays": 7}})).await;
    world.sql(PLANT).await;
    assert_eq!(left_after(&world, 400).await, ["write", ALL, ALL]);
    world.end().await;
}

#[tokio::test]
async fn only_sys_admin_chooses_what_a_tenant_audits() {
    let world = World::new().await;
    let admin = world.holder_of(ADMIN).await.access;
    assert_eq!(world.try_set(json!({"audit": {"retentionDays": 400}})).await.status, 200);
    for audit in [json!({"retentionDays": 1}), json!({"refreshes": false}), json!(null)] {
        let answer =
            world.ask("PUT", "/v1/admin/tenants/acme", &admin, json!({"settings": {"audit": audit}})).await;
        assert_eq!(answer.status, 403, "{audit}");
    }
    let apply = "/v1/admin/tenants/acme/apply";
    let shorter = json!({"files": {"tenant": {"settings": {"audit": {"retentionDays": 1}}}}});
    let refused = world.ask("POST", apply, &admin, shorter).await;
    assert!(
        refused.status.is_client_error() && refused.text().contains("settings.audit"),
        "{}",
        refused.text()
    );
    // A file that leaves the setting out must not delete rows.
    let without = json!({"files": {"tenant": {"settings": {}}}});
    assert!(world.ask("POST", apply, &world.root(), without).await.status.is_success());
    let tenant = world.get("/v1/admin/tenants/acme", &world.root()).await.json();
    assert_eq!(tenant["settings"]["audit"]["retentionDays"], 400);
    let none = world.try_set(json!({"audit": {"retentionDays": 0}})).await;
    assert_eq!(none.errors(), ["settings.audit.retentionDays: out_of_range"]);
    world.end().await;
}

#[tokio::test]
async fn a_refresh_that_is_not_audited_keeps_its_log_line_its_event_and_the_last_use() {
    const ROWS: &str = "SELECT count(*) FROM audit_events WHERE tenant = 'acme' AND action = 'token.refresh'";
    let world = World::new().await;
    world.wait_for_newest_format().await;
    world.set(json!({"audit": {"refreshes": false}})).await;
    let first = world.session("acme", "ann@example.com").await;
    let other = world.session("local", "bob@example.com").await;
    world.clock.advance(DAY);

    let (captured, guard) = capture();
    let second = TokenPair::of(&world.refresh(&first.refresh).await);
    // The same token again gets the same successor.
    assert_eq!(world.refresh(&first.refresh).await.status, 200);
    drop(guard);
    assert_eq!(captured.lines().iter().filter(|line| line["action"] == "token.refresh").count(), 2);
    assert_eq!(world.refresh(&other.refresh).await.status, 200);
    assert_eq!(world.count(ROWS).await, 0);
    assert_eq!(world.count("SELECT count(*) FROM audit_events WHERE action = 'token.refresh'").await, 1);
    let path = format!("/v1/admin/users/{}/applications?tenant_id=acme", first.claims().sub);
    let listed = world.get(&path, &world.root()).await.json();
    assert_eq!(listed["items"][0]["last_used_at"], json!(world.clock.now()), "{listed}");

    let collector = json!({"url": "https://siem.example/in", "kind": "audit"});
    world.set_webhooks("acme", json!({"siem": collector})).await;
    world.set(json!({"events": {"refreshes": true}})).await;
    assert_eq!(world.refresh(&second.refresh).await.status, 200);
    assert_eq!(world.count(ROWS).await, 0);
    assert_eq!(world.count("SELECT count(*) FROM pending_events WHERE type = 'token.refreshed'").await, 1);
    assert_eq!(
        world.count("SELECT count(*) FROM pending_audit WHERE item ->> 'action' = 'token.refresh'").await,
        0
    );

    assert_eq!(world.refresh(&first.refresh).await.status, 401);
    assert_eq!(world.count("SELECT count(*) FROM audit_events WHERE reason = 'used_before'").await, 1);
    world.end().await;
}

#[tokio::test]
async fn the_audit_of_an_unknown_tenant_stays_until_a_record_shows_its_deletion() {
    const DELETION: &str = "INSERT INTO audit_events (tenant, at, id, action, outcome, request_id, chain_seq, chain_hash) \
        VALUES ('gone', to_timestamp(1800000000), gen_random_uuid(), 'tenant.delete', 'ok', 'later', 2, sha256('later'))";
    for record in [DELETION, "UPDATE tenant_lives SET ended = true WHERE tenant = 'gone'"] {
        let world = World::new().await;
        world.sql(PLANT).await;
        assert_eq!(left_after(&world, 100).await, ["", "", ALL], "its users may be in its own database");
        world.sql("INSERT INTO tenant_lives VALUES ('gone', now(), 1, gen_random_uuid())").await;
        assert_eq!(left_after(&world, 100).await, ["", "", ALL]);
        world.sql(record).await;
        left_after(&world, 1).await;
        assert_eq!(world.count("SELECT count(*) FROM audit_events WHERE tenant = 'gone'").await, 0);
        world.end().await;
    }
}

#[tokio::test]
async fn an_hourly_audit_keeps_each_new_hour_each_new_ip_address_and_each_retry() {
    const ROWS: &str = "SELECT count(*) FROM audit_events WHERE action = 'token.refresh' AND outcome = 'ok'";
    let world = World::with_apps().await;
    world.wait_for_newest_format().await;
    world.set(json!({"audit": {"hourlyRefreshes": true}})).await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let header = basic("server", &world.secret("acme", "server").await);
    let refresh = async |token: &str, ip: &str| {
        let form = encoded(&[("grant_type", "refresh_token"), ("refresh_token", token)]);
        let mut request = from(ip, call("POST", "/oauth2/token", None, &form));
        for (name, value) in
            [("authorization", header.as_str()), ("content-type", "application/x-www-form-urlencoded")]
        {
            request.headers_mut().insert(name, value.parse().unwrap());
        }
        let before = world.count(ROWS).await;
        let next = TokenPair::of(&world.send(request).await).refresh;
        (next, world.count(ROWS).await - before)
    };
    for rotates in [true, false] {
        world.put_client("acme", "server", json!({"rotate_refresh_tokens": rotates})).await;
        let code = world.auth_code(&cookie, &with(&ASK, &[("client_id", "server")])).await;
        let grant = [
            ("grant_type", "authorization_code"),
            ("redirect_uri", CALLBACK),
            ("code", &code),
            ("code_verifier", VERIFIER),
        ];
        let mut token =
            TokenPair::of(&world.form("/oauth2/token", &[("authorization", &header)], &grant).await).refresh;
        let (home, away) = ("192.0.2.1", "2001:db8::1");
        for (hours, ip, rows) in
            [(0, home, 1), (0, home, 0), (0, away, 1), (0, away, 0), (0, home, 1), (1, home, 1), (0, home, 0)]
        {
            world.clock.advance(Duration::from_hours(hours));
            let (next, added) = refresh(&token, ip).await;
            assert_eq!(added, rows, "{rotates} {hours} {ip}");
            if rotates {
                assert_eq!(refresh(&token, ip).await, (next.clone(), 1), "a retry");
            }
            token = next;
        }
    }
    world.end().await;
}
