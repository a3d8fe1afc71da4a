//! Who gets an account, and when it is sent.

use std::collections::BTreeSet;

use hellojohn_api::operations::provisioning::ProvisioningState;
use serde_json::json;

use super::{ADA, ProvisionedWiki, follow_a_user_of_a_source, remote_resource, world_with_loopback};
use crate::cli::import::{ran_with, serve};
use crate::harness::node::until;
use crate::harness::stand_ins::scim_server::{FakeScimServer, SCIM_SERVER_TOKEN};
use crate::roles::tenant_roles::ADMIN;
use crate::world::{Choice, ISSUER, World};

#[tokio::test]
async fn an_account_is_created_changed_disabled_and_deleted() {
    let (world, server) = (world_with_loopback().await, FakeScimServer::start().await);
    Box::pin(follow_a_user_of_a_source(&world, &server.url)).await;
    assert_eq!(world.count("SELECT count(*) FROM audit_events WHERE action = 'provisioning.start'").await, 1);

    let moved = json!({"settings": {"provisioning": {"wiki": {"url": "https://other.example"}}}});
    let refused =
        world.ask("PUT", "/v1/admin/tenants/acme", &world.holder_of(ADMIN).await.access, moved).await;
    assert_eq!(refused.errors(), ["settings.provisioning.wiki.token: required"]);
    world.set(json!({"provisioning": {"wiki": null}})).await;
    until("the rows are deleted", || async {
        world.state.provisioning.tend().await.unwrap();
        world.count("SELECT count(*) FROM provisioning_targets").await == 0
    })
    .await;
    assert_eq!(world.count("SELECT count(*) FROM provisioned_users").await, 0);
    world.sql("UPDATE users SET status = 'disabled'").await;
    assert_eq!(world.count("SELECT count(*) FROM provisioning_marks").await, 0);
    world.end().await;
}

#[tokio::test]
async fn an_expired_membership_or_user_is_disabled_by_outbound_scim() {
    let (world, server) = (world_with_loopback().await, FakeScimServer::start().await);
    let wiki = ProvisionedWiki::set_up(&world, &server.url).await;
    wiki.add_staff(3).await;
    wiki.start().await;
    wiki.settle().await;
    let of_role = "UPDATE user_roles SET expires_at = '2001-01-01' \
        WHERE user_id = (SELECT id FROM users WHERE email = 'u1@corp.example')";
    world.sql(of_role).await;
    world.sql("UPDATE users SET valid_until = '2001-01-01' WHERE email = 'u2@corp.example'").await;
    wiki.settle().await;
    assert_eq!(server.all("Users").iter().filter(|user| user["active"] == true).count(), 1);
    world.end().await;
}

#[tokio::test]
async fn only_a_deciding_change_makes_outbound_scim_compare_all_users() {
    let (world, server) = (world_with_loopback().await, FakeScimServer::start().await);
    let wiki = ProvisionedWiki::set_up(&world, &server.url).await;
    let directory =
        json!({"server": "ldaps://dc.corp.example", "baseDn": "dc=corp", "domains": ["dc.example"]});
    world.set(json!({"directories": {"corp": directory}})).await;
    wiki.start().await;
    wiki.settle().await;
    for (settings, decides) in [
        (json!({"texts": {"en": {"login_title": "Welcome"}}}), false),
        (json!({"groups": {"staff": {"description": "Everybody"}}}), false),
        (json!({"directories": {"corp": {"baseDn": "dc=other"}}}), false),
        (json!({"provisioning": {"wiki": {"token": "another-token-of-the-application"}}}), false),
        (json!({"groups": {"interns": {"roles": ["staff"]}}}), true),
        (json!({"directories": {"corp": {"enabled": false}}}), true),
        (json!({"provisioning": {"wiki": {"groups": false}}}), true),
        (json!({"texts": null}), false),
    ] {
        assert_eq!(wiki.begins_pass(Box::pin(world.set(settings.clone()))).await, decides, "{settings}");
    }
    for (patch, decides) in
        [(json!({"name": "The wiki"}), false), (json!({"require_verified_email": true}), true)]
    {
        let change = Box::pin(world.put_client("acme", "wiki", patch.clone()));
        assert_eq!(wiki.begins_pass(change).await, decides, "{patch}");
    }

    // A node of the previous release has compared by other settings, and has stored no digest.
    assert!(wiki.begins_pass(world.sql("UPDATE provisioning_targets SET revision = revision - 1")).await);
    // That release begins no pass for the present revision, so this one must not either.
    assert!(!wiki.begins_pass(world.sql("UPDATE provisioning_targets SET digest_revision = NULL")).await);
    world.end().await;
}

#[tokio::test]
async fn a_marked_leaver_does_not_wait_for_the_comparison_of_all_users() {
    let (world, server) = (world_with_loopback().await, FakeScimServer::start().await);
    let wiki = ProvisionedWiki::set_up(&world, &server.url).await;
    wiki.add_staff(3).await;
    wiki.start().await;
    wiki.settle().await;
    // The daily pass never gets beyond its first portion, and only it finds that u1 has left.
    for statement in [
        "WITH made AS (INSERT INTO users (tenant, id, email, email_key, status, created_at, updated_at) \
         SELECT 'acme', lpad(to_hex(4096 + n), 32, 'f')::uuid, n || '@x.example', n || '@x.example', 'disabled', now(), now() \
         FROM generate_series(1, 200) n RETURNING id) \
         INSERT INTO user_roles (tenant, user_id, role, granted_at) SELECT 'acme', id, 'staff', now() FROM made",
        "CREATE FUNCTION rewind() RETURNS trigger LANGUAGE plpgsql AS \
         $$ BEGIN NEW.pass_after = repeat('0', 32)::uuid; RETURN NEW; END $$",
        "CREATE TRIGGER rewind BEFORE UPDATE ON provisioning_targets FOR EACH ROW EXECUTE FUNCTION rewind()",
        "ALTER TABLE user_roles DISABLE TRIGGER mark_holder",
        "DELETE FROM user_roles WHERE user_id = (SELECT id FROM users WHERE email = 'u1@corp.example')",
        "ALTER TABLE user_roles ENABLE TRIGGER mark_holder",
        "UPDATE provisioning_targets SET next_pass_at = '2001-01-01'",
        "DELETE FROM user_roles WHERE user_id = (SELECT id FROM users WHERE email = 'u2@corp.example')",
    ] {
        world.sql(statement).await;
    }
    until("the marked leaver is disabled", || async {
        world.state.provisioning.tend().await.unwrap();
        wiki.status().await.accounts.disabled > 0
    })
    .await;
    assert_eq!(remote_resource(&server.url, "Users", "u1@corp.example").await["active"], true);
    assert_eq!(remote_resource(&server.url, "Users", "u2@corp.example").await["active"], false);

    world.sql("DROP TRIGGER rewind ON provisioning_targets").await;
    wiki.settle().await;
    assert_eq!(remote_resource(&server.url, "Users", "u1@corp.example").await["active"], false);
    world.end().await;
}

#[tokio::test]
async fn a_login_rule_keeps_nobody_from_outbound_scim() {
    let env = vec![
        ("SERVER_OUTBOUND_NETWORKS", "127.0.0.0/8".to_owned()),
        ("SERVER_PUBLIC_URL", ISSUER.to_owned()),
    ];
    let (world, server) =
        (World::with(Choice { env, ..Choice::default() }).await, FakeScimServer::start().await);
    world.register("acme", "outsider@example.com").await;
    let wiki = ProvisionedWiki::set_up(&world, &server.url).await;
    world.set(json!({"passkeys": {}})).await;
    let rule = json!({"level": "passkey", "maxAgeSeconds": 60, "networks": ["192.0.2.0/24"]});
    world.put_client("acme", "wiki", json!({"access": {"allow": ["staff"]}, "require": rule})).await;
    wiki.add_staff(2).await;
    wiki.start().await;
    wiki.settle().await;
    assert_eq!(server.all("Users").iter().filter(|user| user["active"] == true).count(), 2);
    world.end().await;
}

#[tokio::test]
async fn outbound_scim_keeps_an_account_while_its_new_address_is_unconfirmed() {
    let (world, server) = (world_with_loopback().await, FakeScimServer::start().await);
    let wiki = ProvisionedWiki::set_up(&world, &server.url).await;
    wiki.change(json!({"onLeave": "delete"})).await;
    world.put_client("acme", "wiki", json!({"require_verified_email": true})).await;
    wiki.add_staff(1).await;
    wiki.start().await;
    wiki.settle().await;
    let before = remote_resource(&server.url, "Users", "u1@corp.example").await;
    let path = format!("/v1/admin/users/{}?tenant_id=acme", world.id_of("u1@corp.example").await);
    assert_eq!(world.ask("PATCH", &path, &world.root(), json!({"email": ADA})).await.status, 200);
    wiki.settle().await;
    let kept = remote_resource(&server.url, "Users", "u1@corp.example").await;
    assert_eq!((&kept["active"], &kept["emails"]), (&json!(true), &before["emails"]));

    world.sql("UPDATE users SET email_verified = true, updated_at = now()").await;
    wiki.settle().await;
    assert_eq!(remote_resource(&server.url, "Users", ADA).await["id"], before["id"]);
    world.end().await;
}

#[tokio::test]
async fn outbound_scim_pauses_when_a_directory_loses_everybody() {
    let (world, server) = (world_with_loopback().await, FakeScimServer::start().await);
    let wiki = ProvisionedWiki::set_up(&world, &server.url).await;
    wiki.add_staff(6).await;
    let link = "INSERT INTO directory_entries (tenant, directory, entry_id, user_id) \
        SELECT tenant, 'corp', email, id FROM users WHERE email LIKE 'u%'";
    world.sql(link).await;
    wiki.start().await;
    wiki.settle().await;
    let active = || server.all("Users").iter().filter(|user| user["active"] == true).count();
    world.sql("UPDATE directory_entries SET has_left = true WHERE entry_id = 'u1@corp.example'").await;
    wiki.settle().await;
    assert_eq!(active(), 5);
    world.sql("UPDATE directory_entries SET has_left = true").await;
    wiki.run_until(|status| status.state == ProvisioningState::Paused).await;
    assert_eq!(active(), 5);
    wiki.start().await;
    wiki.settle().await;
    assert_eq!(active(), 0);
    world.end().await;
}

pub(crate) async fn send_users_to_an_unreliable_server(count: u32, fault_cycle: usize) {
    let (world, server) = (world_with_loopback().await, FakeScimServer::start().await);
    server.state().fault_cycle = Some(fault_cycle);
    let wiki = ProvisionedWiki::set_up(&world, &server.url).await;
    wiki.add_staff(count).await;
    wiki.start().await;
    // Each wait has its own limit. An account that waits for a retry can be active already, so `pending` counts.
    for left in (0..count).step_by(50).rev() {
        wiki.run_until(|status| status.accounts.pending <= i64::from(left)).await;
    }
    let (users, groups, count) = (server.all("Users"), server.all("Groups"), usize::try_from(count).unwrap());
    let names: BTreeSet<String> = users.iter().map(|user| user["userName"].to_string()).collect();
    assert_eq!((users.len(), names.len(), groups.len()), (count, count, 1));
    assert_eq!(groups[0]["members"].as_array().unwrap().len(), count);
    world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn users_arrive_without_a_twin_through_429s_and_lost_responses() {
    Box::pin(send_users_to_an_unreliable_server(210, 37)).await;
}

#[tokio::test]
async fn foreign_accounts_stay_untouched_and_a_mass_removal_waits() {
    let (world, server) = (world_with_loopback().await, FakeScimServer::start().await);
    let wiki = ProvisionedWiki::set_up(&world, &server.url).await;
    wiki.change(json!({"userName": "username"})).await;
    wiki.add_staff(8).await;
    world.sql("UPDATE users SET username = split_part(email, '@', 1) WHERE email LIKE 'u%'").await;
    let foreign =
        json!({"id": "a", "userName": "u1", "active": true, "emails": [{"value": "other@corp.example"}]});
    let own = json!({"id": "b", "userName": "u2", "emails": [{"value": "U2@corp.example"}]});
    server.state().resources.extend([("Users/a".to_owned(), foreign.clone()), ("Users/b".to_owned(), own)]);
    wiki.start().await;
    wiki.run_until(|status| (status.accounts.pending, status.accounts.failed) == (1, 1)).await;
    let failed = wiki.read("/users?only=failed").await;
    assert!(failed["items"][0]["error"].as_str().unwrap().contains("confirmed email address"), "{failed}");
    let adopted = remote_resource(&server.url, "Users", "u2").await;
    assert_eq!((&adopted["id"], &adopted["active"]), (&json!("b"), &json!(true)));

    // An account that was deleted there is made again.
    server.state().resources.remove("Users/b");
    world.sql("UPDATE users SET given_name = 'Two', updated_at = now() WHERE username = 'u2'").await;
    world.sql("UPDATE users SET status = 'disabled' WHERE username = 'u1'").await;
    wiki.settle().await;
    assert_eq!(remote_resource(&server.url, "Users", "u2").await["name"]["givenName"], "Two");

    let active = || server.all("Users").iter().filter(|user| user["active"] == true).count();
    for (allowed, state) in [("nobody", ProvisioningState::Paused), ("staff", ProvisioningState::Running)] {
        world.put_client("acme", "wiki", json!({"access": {"allow": [allowed]}})).await;
        wiki.run_until(|status| status.state == state).await;
    }
    wiki.settle().await;
    world.put_client("acme", "wiki", json!({"access": {"allow": ["nobody"]}})).await;
    wiki.run_until(|status| status.state == ProvisioningState::Paused).await;
    world.sql("UPDATE users SET status = 'disabled' WHERE username = 'u3'").await;
    wiki.run_until(|status| status.accounts.pending == 6).await;
    assert_eq!(
        (active(), &wiki.read("/plan").await["disable"]),
        (7, &json!(6)),
        "only the disabled user has left"
    );
    wiki.start().await;
    wiki.settle().await;
    assert_eq!((active(), remote_resource(&server.url, "Users", "u1").await), (1, foreign));
    world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_command_line_sets_up_outbound_scim_from_pasted_values() {
    let (world, server) = (world_with_loopback().await, FakeScimServer::start().await);
    let wiki = ProvisionedWiki::set_up(&world, "https://old.example").await;
    wiki.add_staff(1).await;
    let ((url, _), root) = (serve(world.router.clone(), &[]).await, world.root());
    let (directory, env) = (tempfile::tempdir().unwrap(), [("HELLOJOHN_BEARER", root.as_str())]);
    let token = directory.path().join("token");
    std::fs::write(&token, format!("Bearer {SCIM_SERVER_TOKEN}\n")).unwrap();
    let put = format!("put --to {}/Users/ --token-file {}", server.url, token.display());
    for (words, printed) in [
        (put.as_str(), "on leave"),
        ("plan", "u1@corp.example"),
        ("start", "running"),
        ("get", "on leave"),
        ("users", "active"),
        ("delete", "removed outbound SCIM of wiki"),
    ] {
        let command = format!("hellojohn admin provisioning {words} --tenant acme wiki");
        let ran = ran_with(&url, directory.path(), &command, &env).await;
        assert!(
            ran.out.contains(printed) && !ran.out.contains(SCIM_SERVER_TOKEN),
            "{words}: {}{}",
            ran.out,
            ran.err
        );
        if words == "start" {
            wiki.settle().await;
        }
    }
    world.end().await;
}

#[tokio::test]
async fn a_suspended_organization_deletes_no_account_of_its_members() {
    let (world, server) = (world_with_loopback().await, FakeScimServer::start().await);
    let wiki = ProvisionedWiki::set_up(&world, &server.url).await;
    world.set(json!({"organizations": {}})).await;
    world.put_client("acme", "wiki", json!({"organizations": "required"})).await;
    wiki.change(json!({"onLeave": "delete"})).await;
    let made = world.at_organizations("POST", "", json!({"name": "Globex", "slug": "globex"})).await;
    assert_eq!(made.status, 201, "{}", made.text());
    wiki.add_staff(1).await;
    let find = "SELECT id::text FROM users WHERE email = 'u1@corp.example'";
    let id: String = sqlx::query_scalar(find).fetch_one(&mut world.db.connection().await).await.unwrap();
    let added = world.at_organizations("PUT", &format!("/globex/members/{id}"), json!({})).await;
    assert!(added.status.is_success(), "{}", added.text());
    wiki.start().await;
    wiki.settle().await;

    for (status, active) in [("suspended", json!(false)), ("active", json!(true)), ("disabled", json!(null))]
    {
        assert_eq!(world.at_organizations("PATCH", "/globex", json!({"status": status})).await.status, 200);
        Box::pin(wiki.settle()).await;
        assert_eq!(
            remote_resource(&server.url, "Users", "u1@corp.example").await["active"],
            active,
            "{status}"
        );
    }
    world.end().await;
}
