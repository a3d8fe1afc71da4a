//! Memberships, roles and accounts that expire.

use std::time::Duration;

use hellojohn_control::Timestamp;
use hellojohn_domain::runtime::clock::Clock as _;
use serde_json::{Value, json};

use super::groups::{change_members, members, on_group, put_group, with_staff};
use crate::access::lost_access::{LOOPBACK, assert_ended, restrict_and_listen};
use crate::access::{ACME, ADA};
use crate::cli::import::{ran_with, serve};
use crate::login::ANN;
use crate::roles::tenant_roles::ADMIN;
use crate::sources::scim::Source;
use crate::world::mailing::Mailing;
use crate::world::{PASSWORD, TestAnswer, TokenPair, World};

fn in_seconds(world: &World, seconds: u64) -> Timestamp {
    world.clock.now().plus(Duration::from_secs(seconds))
}

fn wait(world: &World, seconds: u64) {
    world.clock.advance(Duration::from_secs(seconds));
}

async fn run_job(world: &World) {
    Box::pin(world.state.users.remove_expired_access(&world.deletion_clock())).await.unwrap();
}

async fn edit(world: &World, by: &str, id: &str, patch: Value) -> TestAnswer {
    world.ask("PATCH", &format!("/v1/admin/users/{id}?tenant_id=acme"), by, patch).await
}

async fn set_expiry(world: &World, by: &str, id: &str, role: &str, change: Value) -> TestAnswer {
    world
        .ask("PUT", &format!("/v1/admin/rbac/users/{id}/roles/{role}/expiry?tenant_id=acme"), by, change)
        .await
}

#[tokio::test]
async fn an_expired_membership_stops_counting_at_once_and_a_job_then_logs_its_user_out() {
    let mailing = Mailing::with(&LOOPBACK).await;
    let world = &mailing.world;
    world.furnish_apps("acme").await;
    world.set(json!({"saml": {}, "events": {}})).await;
    let listener = restrict_and_listen(world).await;
    let saml = json!({"entity_id": "wiki", "acs_urls": ["https://wiki.example/acs"]});
    world.put_client("acme", "wiki", json!({"saml": saml, "access": {"allow": ["finance"]}})).await;
    let (ann, end) = (world.make_user(ANN, true).await, in_seconds(world, 100));
    change_members(world, "finance", json!({"add": [ann], "until": end})).await;
    assert_eq!(members(world, "finance", "expires_at").await, json!([end]));

    let mut browser = world.visitor();
    browser.sit(ANN).await;
    let tokens = TokenPair::of(&world.redeem(&browser.code_for("openid").await.unwrap(), &[]).await);
    assert_eq!(tokens.claims().exp, end.secs());
    assert!(
        world.login("acme", ANN).await.claims().exp > end.secs(),
        "this token does not depend on the group"
    );
    let begun = browser.open("/t/acme/saml/start/wiki").await;
    let assertion = browser.follow(&begun).await.saml_response();
    let limit = format!("NotOnOrAfter=\"{}", &end.to_string()[..19]);
    assert_eq!(assertion.matches(&limit).count(), 3, "{assertion}");

    wait(world, 99);
    run_job(world).await;
    assert!(browser.code_for("openid").await.is_some());
    wait(world, 1);
    assert!(browser.code_for("openid").await.is_none());
    assert_eq!(members(world, "finance", "id").await, json!([]));
    assert_eq!(world.stored_roles(&ann).await, json!([]));
    let holders = world.get("/v1/admin/users?tenant_id=acme&role=finance", &world.root()).await;
    assert_eq!(holders.json()["items"], json!([]));
    assert_eq!(world.count("SELECT count(*) FROM user_roles").await, 1);

    run_job(world).await;
    assert_eq!(world.count("SELECT count(*) FROM user_roles").await, 0);
    assert_eq!(world.count("SELECT count(*) FROM pending_events WHERE type = 'role.revoked'").await, 1);
    let audited = "SELECT count(*) FROM audit_events WHERE actor = 'acme/job:expiry' AND changes -> 'removed' ->> 0 = 'finance'";
    assert_eq!(world.count(audited).await, 1);
    assert_ended(world, &listener, &tokens).await;
    drop(browser);
    mailing.end().await;
}

#[tokio::test]
async fn an_expiry_shortens_no_lasting_membership_and_survives_a_rename_and_an_export() {
    let world = World::new().await;
    let ann = with_staff(&world).await;
    let (ada, end, later) =
        (world.make_user(ADA, true).await, in_seconds(&world, 100), in_seconds(&world, 200));
    for (user, until, error) in
        [(&ann, end, "until: permanent"), (&ada, in_seconds(&world, 0), "until: in_the_past")]
    {
        let refused = on_group(&world, "POST", "staff/members", json!({"add": [user], "until": until})).await;
        assert_eq!(refused.errors(), [error]);
    }
    // The token names the group, so it expires with the membership.
    for until in [end, later] {
        change_members(&world, "staff", json!({"add": [ada], "until": until})).await;
        assert_eq!(world.login("acme", ADA).await.claims().exp, until.secs());
    }

    assert_eq!(on_group(&world, "POST", "staff/rename", json!({"name": "crew"})).await.status, 200);
    wait(&world, 61);
    Box::pin(world.services.upkeep.finish_group_deletions()).await.unwrap();
    assert_eq!(edit(&world, &world.root(), &ada, json!({"expires_at": later})).await.status, 200);
    let export = async || {
        let page = world.get("/v1/admin/users/export?tenant_id=acme", &world.root()).await.json();
        page["items"].as_array().unwrap().iter().find(|line| line["email"] == ADA).unwrap().clone()
    };
    let mut line = export().await;
    assert_eq!((&line["roles_expire_at"], &line["expires_at"]), (&json!({"crew": later}), &json!(later)));
    world.on_user("DELETE", &ada, "").await;
    line["username"] = json!("ada-again");
    let body = json!({"tenant_id": "acme", "users": [line]});
    let imported = world.ask("POST", "/v1/admin/users/import", &world.root(), body).await;
    assert_eq!(imported.json()["created"], 1, "{}", imported.text());
    assert_eq!(export().await, line);

    change_members(&world, "crew", json!({"add": [ada]})).await;
    assert_eq!(members(&world, "crew", "expires_at").await, json!([null, null]));
    world.end().await;
}

#[tokio::test]
async fn an_addition_can_keep_an_expiry_and_one_request_changes_it() {
    let world = World::new().await;
    let (ann, root) = (with_staff(&world).await, world.root());
    let (end, later) = (in_seconds(&world, 100), in_seconds(&world, 200));
    let set = set_expiry(&world, &root, &ann, "staff", json!({"until": end})).await;
    assert_eq!(set.json()["expires_at"], json!({"staff": end}));
    for until in [None, Some(later)] {
        change_members(&world, "staff", json!({"add": [ann], "until": until, "keep_expiry": true})).await;
        let roles = json!({"add": ["staff"], "until": until, "keep_expiry": true});
        assert_eq!(world.change_role(&root, &ann, roles).await.json()["expires_at"], json!({"staff": end}));
    }
    for (role, change, error) in [
        ("staff", json!({}), "until: invalid"),
        ("staff", json!({"until": later, "permanent": true}), "until: invalid"),
        ("staff", json!({"until": in_seconds(&world, 0)}), "until: in_the_past"),
        ("viewer", json!({"until": later}), "role: not_member"),
    ] {
        assert_eq!(set_expiry(&world, &root, &ann, role, change).await.errors(), [error]);
    }

    // The row still has the former name.
    assert_eq!(on_group(&world, "POST", "staff/rename", json!({"name": "crew"})).await.status, 200);
    set_expiry(&world, &root, &ann, "crew", json!({"permanent": true})).await;
    assert_eq!(members(&world, "crew", "expires_at").await, json!([null]));

    set_expiry(&world, &root, &ann, "crew", json!({"until": end})).await;
    wait(&world, 100);
    let revived = set_expiry(&world, &root, &ann, "crew", json!({"permanent": true})).await;
    assert_eq!(revived.errors(), ["role: not_member"]);
    world.end().await;
}

#[tokio::test]
async fn a_source_takes_over_a_membership_with_an_expiry() {
    let world = World::new().await;
    put_group(&world, "staff", json!({})).await;
    let source = Source::new(&world, "acme", "hr").await;
    source.set(json!({"groupRoles": {"Staff": "staff"}})).await;
    let ada = source.create("Users", json!({"userName": ADA})).await;
    let change = json!({"add": [world.id_of(ADA).await], "until": in_seconds(&world, 100)});
    change_members(&world, "staff", change.clone()).await;
    source.create("Groups", json!({"displayName": "Staff", "members": [{"value": ada}]})).await;
    assert_eq!(on_group(&world, "POST", "staff/members", change).await.errors(), ["until: permanent"]);
    let until = json!({"until": in_seconds(&world, 100)});
    let refused = set_expiry(&world, &world.root(), &world.id_of(ADA).await, "staff", until).await;
    assert_eq!(refused.errors(), ["role: from_source"]);
    wait(&world, 100);
    run_job(&world).await;
    assert_eq!(members(&world, "staff", "sources").await, json!([["scim:hr"]]));
    world.end().await;
}

#[tokio::test]
async fn an_account_with_an_expiry_is_refused_and_then_disabled() {
    let world = World::with_apps().await;
    let end = in_seconds(&world, 100);
    let user = json!({"tenant_id": "acme", "email": ANN, "password": PASSWORD, "expires_at": end});
    assert_eq!(world.ask("POST", "/v1/admin/users", &world.root(), user).await.status, 201);
    let (ann, tokens) = (world.id_of(ANN).await, world.login("acme", ANN).await);
    assert_eq!(tokens.claims().exp, end.secs());
    wait(&world, 100);
    assert_eq!(world.try_login("acme", ANN, PASSWORD).await.refusal().1, "account_disabled");
    assert!(!world.is_disabled(&ann).await);
    run_job(&world).await;
    assert!(world.is_disabled(&ann).await);
    assert_eq!(world.on_user("POST", &ann, "/enable").await.json()["user"]["expires_at"], Value::Null);
    assert_eq!(world.refresh(&tokens.refresh).await.status, 401);
    world.login("acme", ANN).await;
    world.end().await;
}

#[tokio::test]
async fn an_administrator_with_an_expiry_makes_no_rights_that_last_longer() {
    let world = World::with_apps().await;
    let permanent = world.holder_of(ADMIN).await.claims().sub;
    let (ann, ada) = (world.make_user(ANN, true).await, world.make_user(ADA, true).await);
    let (end, later) = (in_seconds(&world, 100), in_seconds(&world, 101));
    world.change_role(&world.root(), &ann, json!({"add": [ADMIN], "until": end})).await;
    let token = world.login("acme", ANN).await.access;
    for (user, change, status) in [
        (&ann, json!({"add": [ADMIN]}), 403),
        (&ann, json!({"add": [ADMIN], "until": later}), 403),
        (&ada, json!({"add": [ADMIN]}), 403),
        (&ada, json!({"add": ["editor"]}), 200),
        (&ada, json!({"add": [ADMIN], "until": end}), 200),
    ] {
        assert_eq!(world.change_role(&token, user, change.clone()).await.status, status, "{change}");
    }
    for user in [&ann, &ada] {
        for change in [json!({"permanent": true}), json!({"until": later})] {
            assert_eq!(set_expiry(&world, &token, user, ADMIN, change).await.status, 403);
        }
    }
    assert_eq!(edit(&world, &token, &permanent, json!({"email": "mine@example.com"})).await.status, 403);
    let (server, service_account) = (format!("{ACME}/clients/server"), json!({"admin_role": ADMIN}));
    assert_eq!(world.ask("PUT", &server, &token, json!({"name": "Server"})).await.status, 200);
    assert_eq!(world.ask("PUT", &server, &token, service_account.clone()).await.status, 403);
    world.put_client("acme", "server", service_account).await;
    assert_eq!(world.ask("POST", &format!("{server}/secret"), &token, json!({})).await.status, 403);

    // The expiry of the account counts as that of its roles.
    world.change_role(&world.root(), &ada, json!({"add": [ADMIN]})).await;
    edit(&world, &world.root(), &ada, json!({"expires_at": later})).await;
    let of_ada = world.login("acme", ADA).await.access;
    assert_eq!(edit(&world, &of_ada, &ada, json!({"expires_at": null})).await.status, 403);
    wait(&world, 100);
    assert_eq!(world.get(ACME, &token).await.status, 403);
    world.end().await;
}

#[tokio::test]
async fn the_command_line_sets_and_shows_an_expiry() {
    let world = World::new().await;
    put_group(&world, "staff", json!({})).await;
    let bearer = world.admin().await;
    world.make_user(ANN, true).await;
    let (url, _) = serve(world.router.clone(), &[]).await;
    let (directory, env) = (tempfile::tempdir().unwrap(), [("HELLOJOHN_BEARER", bearer.as_str())]);
    for (command, shown) in [
        ("admin groups add staff ann@example.com --until 2090-01-31", "until 2090-01-31T23:59:59"),
        ("admin groups members staff", "2090-01-31T23:59:59"),
        ("users roles ann@example.com --add editor --until 2091-01-31T12:00+01:00", "2091-01-31T11:00:00"),
        ("users roles ann@example.com --add editor --keep-expiry", "2091-01-31T11:00:00"),
        ("users expire ann@example.com --role staff --until 2092-01-31", "2092-01-31T23:59:59"),
        ("admin groups add staff ann@example.com --keep-expiry", "users added: 1"),
        ("admin groups members staff", "2092-01-31T23:59:59"),
        ("users expire ann@example.com --for 3000d", "expires"),
        ("users expire ann@example.com --never", "never"),
    ] {
        let done =
            ran_with(&url, directory.path(), &format!("hellojohn {command} --tenant acme"), &env).await;
        assert!(done.code == 0 && done.out.contains(shown), "{command}: {} {}", done.out, done.err);
    }
    world.end().await;
}

#[tokio::test]
async fn a_day_means_the_same_in_an_import_and_on_the_command_line() {
    let world = World::new().await;
    world.wait_for_newest_format().await;
    let bearer = world.admin().await;
    let (url, _) = serve(world.router.clone(), &[]).await;
    let (directory, env) = (tempfile::tempdir().unwrap(), [("HELLOJOHN_BEARER", bearer.as_str())]);
    let run = async |command: &str| {
        let done =
            ran_with(&url, directory.path(), &format!("hellojohn {command} --tenant acme"), &env).await;
        assert_eq!(done.code, 0, "{command}: {} {}", done.out, done.err);
        done.err
    };
    let expiry_of = async |email: &str| {
        world.on_user("GET", &world.id_of(email).await, "").await.json()["user"]["expires_at"].clone()
    };
    for (email, zone, end) in
        [(ANN, "UTC", "2090-01-31T23:59:59.000Z"), (ADA, "Asia/Tokyo", "2090-01-31T14:59:59.000Z")]
    {
        std::fs::write(directory.path().join("users.csv"), format!("email,expires_at\n{email},2090-01-31\n"))
            .unwrap();
        run(&format!("users import {} --zone {zone}", directory.path().join("users.csv").display())).await;
        assert_eq!(expiry_of(email).await, end);
        run(&format!("users expire {email} --never")).await;
        let noted = run(&format!("users expire {email} --until 2090-01-31 --zone {zone}")).await;
        assert!(noted.contains(&format!("tuesday 2090-01-31 23:59:59 {zone}")), "{noted}");
        assert_eq!(expiry_of(email).await, end);
    }
    let line = json!({"email": "cy@example.com", "expires_at": "2090-01-31"});
    world.ask("POST", "/v1/admin/users/import", &bearer, json!({"tenant_id": "acme", "users": [line]})).await;
    assert_eq!(expiry_of("cy@example.com").await, "2090-01-31T23:59:59.000Z");
    world.end().await;
}

#[tokio::test]
async fn an_administrator_removes_neither_of_their_two_expiries() {
    let world = World::with_apps().await;
    let (ann, ada) = (world.make_user(ANN, true).await, world.make_user(ADA, true).await);
    let (end, later) = (in_seconds(&world, 100), in_seconds(&world, 200));
    world.change_role(&world.root(), &ann, json!({"add": [ADMIN], "until": end})).await;
    for id in [&ann, &ada] {
        assert_eq!(edit(&world, &world.root(), id, json!({"expires_at": later})).await.status, 200);
    }
    let (token, never) = (world.login("acme", ANN).await.access, json!({"expires_at": null}));
    assert_eq!(edit(&world, &token, &ann, never.clone()).await.status, 403);
    assert_eq!(edit(&world, &token, &ada, never).await.status, 200, "Ada is no administrator");

    assert_eq!(edit(&world, &token, &ann, json!({"expires_at": end})).await.status, 200);
    assert_eq!(world.change_role(&token, &ann, json!({"add": [ADMIN]})).await.status, 403);
    assert_eq!(world.change_role(&token, &ann, json!({"add": ["editor"]})).await.status, 200);
    world.end().await;
}
