//! A renamed group keeps its members, and gives nothing to anybody else.

use std::time::Duration;

use serde_json::{Value, json};

use super::groups::{
    change_members, members, on_group, permit, put_group, with_staff, write_without_cleanup,
};
use crate::access::{ACME, ADA};
use crate::login::ANN;
use crate::sources::scim::Source;
use crate::world::{PASSWORD, TestAnswer, TokenPair, World};

const OLD_ROWS: &str = "SELECT count(*) FROM (SELECT role FROM user_roles UNION ALL SELECT role FROM mapped_roles \
    UNION ALL SELECT role FROM role_permissions) stored WHERE role = 'staff'";

async fn try_rename(world: &World, old: &str, new: &str) -> TestAnswer {
    on_group(world, "POST", &format!("{old}/rename"), json!({"name": new})).await
}

async fn rename(world: &World, old: &str, new: &str) {
    let answer = try_rename(world, old, new).await;
    assert_eq!(answer.status, 200, "{}", answer.text());
}

async fn run_job(world: &World) {
    Box::pin(world.services.upkeep.finish_group_deletions()).await.unwrap();
}

fn wait_a_minute(world: &World) {
    world.clock.advance(Duration::from_secs(61));
}

#[tokio::test]
async fn members_keep_their_tokens_and_rights_before_and_after_their_rows_move() {
    let world = World::new().await;
    let id = with_staff(&world).await;
    permit(&world, "staff", json!(["read"])).await;
    world.put_client("acme", "web", json!({"access": {"allow": ["staff"]}})).await;
    world.put_tenant("acme", json!({"settings": {"events": {}}})).await;
    let mut tokens = world.login("acme", ANN).await;
    rename(&world, "staff", "team").await;
    rename(&world, "team", "crew").await;
    for rows_left in [2, 0] {
        run_job(&world).await;
        Box::pin(world.services.upkeep.revoke_lost_access()).await.unwrap();
        assert_eq!(world.count(OLD_ROWS).await, rows_left);
        tokens = TokenPair::of(&world.refresh(&tokens.refresh).await);
        assert_eq!(
            tokens.rights(),
            json!({"groups": ["crew"], "roles": ["crew", "viewer"], "permissions": ["read"]})
        );
        assert_eq!(members(&world, "crew", "id").await, json!([id]));
        assert_eq!(world.stored_roles(&id).await, json!(["crew"]));
        let roles = world.get("/v1/admin/rbac/roles?tenant_id=acme", &world.root()).await.json();
        assert_eq!([&roles["items"][0]["name"], &roles["items"][0]["holders"]], [&json!("crew"), &json!(1)]);
        wait_a_minute(&world);
    }
    assert_eq!(world.count("SELECT count(*) FROM pending_events WHERE type LIKE 'role.%'").await, 0);
    world.end().await;
}

#[tokio::test]
async fn a_member_and_a_permission_can_be_removed_before_their_rows_move() {
    let world = World::new().await;
    let id = with_staff(&world).await;
    permit(&world, "staff", json!(["read", "write"])).await;
    world.put_client("acme", "web", json!({"access": {"allow": ["staff"]}})).await;
    write_without_cleanup(&world, json!({"crew": {"renamedFrom": "staff"}})).await;
    let path = "/v1/admin/rbac/roles/crew/perms?tenant_id=acme";
    assert_eq!(world.ask("POST", path, &world.root(), json!({"remove": ["write"]})).await.status, 200);
    assert_eq!(world.login("acme", ANN).await.rights()["permissions"], json!(["read"]));
    change_members(&world, "crew", json!({"remove": [id]})).await;
    assert_eq!(world.try_login("acme", ANN, PASSWORD).await.refusal().1, "access_denied");
    world.end().await;
}

#[tokio::test]
async fn a_name_that_gives_or_has_anything_is_refused() {
    let world = World::new().await;
    with_staff(&world).await;
    let ada = world.make_user(ADA, true).await;
    put_group(&world, "group", json!({})).await;
    world.change_role(&world.root(), &ada, json!({"add": ["held"]})).await;
    permit(&world, "permitted", json!(["write"])).await;
    world.put_client("acme", "wiki", json!({"access": {"allow": ["allowed"]}})).await;
    for name in ["staff", "group", "held", "permitted", "allowed", "viewer"] {
        assert_eq!(try_rename(&world, "staff", name).await.errors(), ["name: name_taken"], "{name}");
    }
    assert_eq!(try_rename(&world, "staff", "sys:admin").await.errors(), ["name: reserved"]);
    assert_eq!(try_rename(&world, "held", "other").await.refusal().1, "group_not_found");
    world.end().await;
}

#[tokio::test]
async fn a_name_that_is_used_again_brings_no_member() {
    let world = World::new().await;
    let (ann, ada) = (with_staff(&world).await, world.make_user(ADA, true).await);
    put_group(&world, "crew", json!({})).await;
    change_members(&world, "crew", json!({"add": [ada]})).await;
    write_without_cleanup(&world, json!({"crew": null})).await;
    put_group(&world, "heir", json!({"renamedFrom": "crew"})).await;
    assert_eq!(members(&world, "heir", "id").await, json!([]));
    rename(&world, "staff", "crew").await;
    assert_eq!(members(&world, "crew", "id").await, json!([ann]));

    let changes = world.get("/v1/admin/changes?tenant_id=acme", &world.root()).await.json();
    let revert = format!("/v1/admin/changes/{}/revert", changes["items"][0]["id"].as_str().unwrap());
    assert_eq!(world.ask("POST", &revert, &world.root(), Value::Null).await.refusal().1, "no_revert");

    let too_early = on_group(&world, "PUT", "staff", json!({})).await;
    assert_eq!(too_early.errors(), ["settings.groups.staff: name_taken"]);
    rename(&world, "crew", "staff").await;
    rename(&world, "staff", "team").await;
    wait_a_minute(&world);
    for name in ["staff", "crew"] {
        put_group(&world, name, json!({})).await;
        assert_eq!(members(&world, name, "id").await, json!([]));
    }
    assert_eq!(members(&world, "team", "id").await, json!([ann]));

    rename(&world, "team", "last").await;
    assert_eq!(on_group(&world, "DELETE", "last", Value::Null).await.status, 204);
    assert_eq!(world.count("SELECT count(*) FROM user_roles").await, 0);
    world.end().await;
}

#[tokio::test]
async fn a_source_still_decides_about_its_members() {
    let world = World::new().await;
    put_group(&world, "staff", json!({})).await;
    let source = Source::new(&world, "acme", "hr").await;
    source.set(json!({"groupRoles": {"Staff": "staff"}})).await;
    let id = source.create("Users", json!({"userName": ADA})).await;
    let group = source.create("Groups", json!({"displayName": "Staff", "members": [{"value": id}]})).await;
    rename(&world, "staff", "crew").await;
    let settings = world.get(ACME, &world.root()).await.json()["settings"].clone();
    assert_eq!(settings["scimSources"]["hr"]["groupRoles"], json!({"Staff": "crew"}));
    wait_a_minute(&world);
    run_job(&world).await;
    assert_eq!(world.count(OLD_ROWS).await, 0);
    assert_eq!(members(&world, "crew", "sources").await, json!([["scim:hr"]]));
    source.expect(204, "DELETE", &format!("Groups/{group}"), &Value::Null).await;
    assert_eq!(members(&world, "crew", "id").await, json!([]));
    world.end().await;
}
