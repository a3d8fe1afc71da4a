//! No table grows with time alone. Each table declares here what bounds it.

use std::collections::BTreeMap;
use std::time::Duration;

use hellojohn_domain::runtime::clock::Clock as _;
use hellojohn_store::maintenance::all_tables;
use sqlx::AssertSqlSafe;

use self::TableBound::{Expires, OnePer, Queue};
use super::{life, now, tenant};
use crate::harness::postgres::TestDb;
use crate::harness::sweeps::make_due;
use crate::world::{TokenPair, World, call};

const DAY: Duration = Duration::from_hours(24);

enum TableBound {
    /// A sweep deletes every row by its age.
    Expires,
    /// This job takes the rows out. The job's own tests show that.
    Queue(&'static str),
    /// The table has one row for each of these, however often they are used.
    OnePer(&'static str),
}

const BOUNDS: &[(&str, TableBound)] = &[
    ("audit_events", Expires),
    ("authorization_codes", Expires),
    ("browser_sessions", Expires),
    ("bulk_changes", Expires),
    ("client_assertions", Expires),
    ("client_revocations", Expires),
    ("denied_jti", Expires),
    ("device_requests", Expires),
    ("directory_errors", Expires),
    ("events", Expires),
    ("finished_attempts", Expires),
    ("form_answers", Expires),
    ("former_emails", Expires),
    ("kept_forms", Expires),
    ("known_devices", Expires),
    ("last_uses", Expires),
    ("mail_log", Expires),
    ("mail_outbox", Expires),
    ("mail_tokens", Expires),
    ("membership_requests", Expires),
    ("mfa_tokens", Expires),
    ("organization_invitations", Expires),
    ("organization_join_requests", Expires),
    ("organization_keys", Expires),
    ("pending_audit", Expires),
    ("provider_failures", Expires),
    ("provider_logins", Expires),
    ("provider_tests", Expires),
    ("pushed_requests", Expires),
    ("refresh_tokens", Expires),
    ("saml_metadata", Expires),
    ("saml_sessions", Expires),
    ("sent_codes", Expires),
    ("sign_up_codes", Expires),
    ("sms_counters", Expires),
    ("sms_outbox", Expires),
    ("token_families", Expires),
    ("totp_enrolments", Expires),
    ("trusted_devices", Expires),
    ("used_uris", Expires),
    ("webhook_outbox", Expires),
    ("logout_outbox", Queue("`logout` gives a notice up after a day")),
    ("pending_events", Queue("`events` numbers them, and `cleanup` drops those of a tenant without events")),
    ("provisioning_marks", Queue("`provisioning` takes them, and two days without a sender stop new ones")),
    ("pending_restores", Queue("`restores` records them")),
    ("move_changes", Queue("`moves` copies them")),
    ("picture_objects", Queue("`pictures` deletes those without a picture")),
    ("_sqlx_migrations", OnePer("migration")),
    ("additive_migrations", OnePer("migration")),
    ("database_identity", OnePer("database")),
    ("database_owner", OnePer("database")),
    ("lost_time", OnePer("database")),
    ("node_heartbeats", OnePer("node of each cluster that has owned the database")),
    ("commit_probes", OnePer("probe among the last thousand")),
    ("backups", OnePer("backup of the last year, and set of master keys")),
    ("jobs", OnePer("sweep, and source of the last 90 days")),
    ("mail_servers", OnePer("slug of a tenant, and one for SMTP_HOST")),
    ("tenant_lives", OnePer("slug of a tenant")),
    ("tenant_moves", OnePer("slug of a tenant")),
    ("tenant_stats", OnePer("slug of a tenant")),
    ("last_use_positions", OnePer("slug of a tenant")),
    ("event_streams", OnePer("slug of a tenant")),
    ("users", OnePer("user")),
    ("import_states", OnePer("user")),
    ("totp_factors", OnePer("user")),
    ("phone_numbers", OnePer("user")),
    ("wrong_proofs", OnePer("user")),
    ("scim_users", OnePer("user")),
    ("pictures", OnePer("user, and recent logo")),
    ("recovery_codes", OnePer("credential that a user has now")),
    ("passkeys", OnePer("credential that a user has now")),
    ("given_usernames", OnePer("username that was ever given, because none may be given twice")),
    ("user_roles", OnePer("membership")),
    ("mapped_roles", OnePer("membership")),
    ("scim_members", OnePer("membership")),
    ("organization_members", OnePer("membership")),
    ("role_permissions", OnePer("permission of a role")),
    ("organizations", OnePer("organization")),
    ("organization_domains", OnePer("domain that an organization claims or has held")),
    ("organization_removals", OnePer("id and email address of a removed member")),
    ("scim_groups", OnePer("group")),
    ("provisioned_groups", OnePer("group")),
    ("consents", OnePer("user and client")),
    ("logout_results", OnePer("user and client")),
    ("provisioned_users", OnePer("user and client")),
    ("terms_acceptances", OnePer("user and version of the terms")),
    ("identities", OnePer("outside identity of a user")),
    ("impersonations", Expires),
    ("ended_identities", OnePer("outside identity of a user")),
    (
        "apple_grants",
        OnePer("identity at Apple and application, until `apple revocations` revokes it or gives up"),
    ),
    ("directory_entries", OnePer("outside identity of a user")),
    ("provisioning_targets", OnePer("client")),
    ("webhook_states", OnePer("webhook")),
];

fn bound_of(table: &str) -> &'static TableBound {
    let found = BOUNDS.iter().find(|(name, _)| *name == table);
    &found.unwrap_or_else(|| panic!("declare in BOUNDS what bounds the table {table}")).1
}

fn expiring_tables() -> Vec<&'static str> {
    all_tables().filter(|table| matches!(bound_of(table), Expires)).collect()
}

async fn rows_by_table(world: &World) -> BTreeMap<String, i64> {
    let counts: Vec<String> =
        all_tables().map(|table| format!("SELECT '{table}'::text, count(*) FROM {table}")).collect();
    let mut connection = world.db.connection().await;
    let rows: Vec<(String, i64)> =
        sqlx::query_as(AssertSqlSafe(counts.join(" UNION ALL "))).fetch_all(&mut connection).await.unwrap();
    rows.into_iter().collect()
}

async fn sweep_after(world: &World, days: u32) {
    world.clock.advance(DAY * days);
    make_due(&world.db).await;
    world.services.upkeep.sweep_global(&world.deletion_clock()).await.unwrap();
}

/// Adds a row of this moment to each table. Every UUID is the user's, so the rows refer to each other.
async fn plant_rows(world: &World, tables: &[&str], user: &str) {
    // The columns that need a value. Checks demand the last two.
    const COLUMNS: &str = "SELECT attname::text, atttypid::regtype::text FROM pg_attribute \
        WHERE attrelid = $1::text::regclass AND attnum > 0 AND NOT attisdropped \
        AND (attnotnull AND NOT atthasdef AND attidentity = '' \
            OR $1::text || '.' || attname::text IN ('browser_sessions.client_id', 'authorization_codes.browser_session'))";
    let now = world.clock.now().secs();
    let value = |column: &str, kind: &str| match (column, kind) {
        ("tenant", _) => "'acme'".to_owned(),
        ("kind" | "purpose", _) => "'verify'".to_owned(),
        ("outcome", _) => "'ok'".to_owned(),
        ("secret", _) => "'GCMV1-MFA:planted'".to_owned(),
        ("expires_at", _) => format!("to_timestamp({now} + 3600)"),
        (_, "timestamp with time zone") => format!("to_timestamp({now})"),
        (_, "uuid") => format!("'{user}'"),
        (_, "bytea") => "sha256('planted')".to_owned(),
        (_, "jsonb" | "text[]") => "'{}'".to_owned(),
        (_, "text") => "'planted'".to_owned(),
        // A number or a boolean.
        _ => "'1'".to_owned(),
    };
    let mut connection = world.db.connection().await;
    for table in tables {
        let columns: Vec<(String, String)> =
            sqlx::query_as(COLUMNS).bind(*table).fetch_all(&mut connection).await.unwrap();
        let (names, values): (Vec<String>, Vec<String>) =
            columns.iter().map(|(name, kind)| (format!("\"{name}\""), value(name, kind))).unzip();
        let insert = format!(
            "INSERT INTO {table} ({}) VALUES ({}) ON CONFLICT DO NOTHING",
            names.join(", "),
            values.join(", ")
        );
        let planted = sqlx::query(AssertSqlSafe(insert)).execute(&mut connection).await;
        assert!(planted.is_ok(), "{table}: {planted:?}");
    }
}

#[test]
fn every_table_declares_what_bounds_it() {
    for table in all_tables() {
        assert!(!matches!(bound_of(table), Queue("") | OnePer("")), "{table} needs its reason");
    }
    assert_eq!(BOUNDS.len(), all_tables().count(), "BOUNDS has a table twice, or one that does not exist");
}

#[tokio::test]
async fn no_table_grows_in_the_second_half_of_a_year_of_logins() {
    let world = World::new().await;
    world.register("acme", "ann@example.com").await;
    let mut months = Vec::new();
    for _ in 0..12 {
        assert_eq!(world.try_login("acme", "ann@example.com", "wrong wrong wrong").await.status, 401);
        let kept = world.login("acme", "ann@example.com").await;
        let next = TokenPair::of(&world.refresh(&kept.refresh).await);
        assert_eq!(world.refresh(&next.refresh).await.status, 200);
        let ended = world.login("acme", "ann@example.com").await;
        assert!(
            world.send(call("POST", "/v1/auth/logout", Some(&ended.access), "")).await.status.is_success()
        );
        sweep_after(&world, 31).await;
        let mut rows = rows_by_table(&world).await;
        // The probes follow the real clock.
        rows.remove("commit_probes");
        months.push(rows);
    }
    assert!(months[6]["audit_events"] > 0);
    for (table, rows) in &months[11] {
        assert!(*rows <= months[6][table], "{table} grew from {} to {rows} rows", months[6][table]);
    }
    world.end().await;
}

#[tokio::test]
async fn a_year_later_every_table_that_expires_is_empty() {
    let world = World::new().await;
    let user = world.session("acme", "ann@example.com").await.claims().sub;
    let expiring = expiring_tables();
    plant_rows(&world, &["organizations", "jobs", "backups"], &user).await;
    plant_rows(&world, &expiring, &user).await;
    world.clock.advance(Duration::from_secs(1));
    plant_rows(&world, &["backups"], &user).await;
    let before = rows_by_table(&world).await;
    sweep_after(&world, 366).await;
    let after = rows_by_table(&world).await;
    for table in expiring {
        assert!(
            before[table] > 0 && after[table] == 0,
            "{table}: {} rows, then {}",
            before[table],
            after[table]
        );
    }
    assert_eq!((before["backups"], after["backups"], after["users"]), (2, 1, 1));
    assert_eq!(world.count("SELECT count(*) FROM jobs WHERE name = 'planted'").await, 0);
    world.end().await;
}

#[tokio::test]
async fn one_leaver_is_weighed_against_a_few_of_the_accounts_that_stay() {
    let db = TestDb::new().await;
    let accounts = "INSERT INTO provisioned_users (tenant, client_uuid, user_id, goal, urgency, state, removal_at, due_at) \
        SELECT 'acme', '00000000-0000-0000-0000-000000000000', gen_random_uuid(), '{}', CASE n WHEN 1 THEN 1 ELSE 4 END, \
            'active', CASE n WHEN 1 THEN now() END, CASE n WHEN 1 THEN now() END FROM generate_series(1, 1000) n";
    sqlx::raw_sql(accounts).execute(&mut db.connection().await).await.unwrap();
    let mut work = db.database().begin_in(&tenant("acme"), &life()).await.unwrap();
    let counts =
        work.provisioned_users().count_removals(uuid::Uuid::nil(), now(), Duration::ZERO).await.unwrap();
    assert_eq!((counts.waiting, counts.staying), (1, 4));
}

#[tokio::test]
async fn postgresql_compiles_no_statement_of_a_node() {
    let db = TestDb::new().await;
    // The first unit of work of a tenant writes this row.
    let rule = "ALTER TABLE tenant_lives ADD CHECK (current_setting('jit') = 'off')";
    let mut connection = db.connection().await;
    sqlx::raw_sql(rule).execute(&mut connection).await.unwrap();
    db.database().begin_in(&tenant("acme"), &life()).await.unwrap().commit().await.unwrap();
    let rows: i64 =
        sqlx::query_scalar("SELECT count(*) FROM tenant_lives").fetch_one(&mut connection).await.unwrap();
    assert_eq!(rows, 1);
}
