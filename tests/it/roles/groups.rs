//! Groups, their members, and the claims that follow from them.

use hellojohn_control::Command;
use serde_json::{Value, json};

use crate::access::{ACME, ADA};
use crate::login::ANN;
use crate::roles::tenant_roles::ADMIN;
use crate::sources::scim::Source;
use crate::world::mailing::Mailing;
use crate::world::{Choice, PASSWORD, TestAnswer, TokenPair, World, call, send, slug};

pub(super) async fn on_group(world: &World, method: &str, path: &str, body: Value) -> TestAnswer {
    world.wait_for_newest_format().await;
    world.ask(method, &format!("{ACME}/groups/{path}"), &world.root(), body).await
}

pub(crate) async fn put_group(world: &World, name: &str, patch: Value) {
    let answer = on_group(world, "PUT", name, patch).await;
    assert!(answer.status.is_success(), "{}", answer.text());
}

pub(crate) async fn change_members(world: &World, name: &str, change: Value) {
    let answer = on_group(world, "POST", &format!("{name}/members"), change).await;
    assert_eq!(answer.status, 204, "{}", answer.text());
}

/// Writes groups as a leader does that fails before it reaches the user database.
pub(crate) async fn write_without_cleanup(world: &World, groups: Value) {
    let patch = serde_json::from_value(json!({"settings": {"groups": groups}})).unwrap();
    world.propose(Command::PutTenant { slug: slug("acme"), patch, new_keys: Vec::new() }).await;
}

/// One field of all items of a list. `path` has a query.
async fn all_pages(world: &World, path: &str, field: &str) -> Value {
    let (mut values, mut cursor) = (Vec::new(), String::new());
    loop {
        let page = world.get(&format!("{path}{cursor}"), &world.root()).await.json();
        values.extend(page["items"].as_array().unwrap().iter().map(|item| item[field].clone()));
        let Some(next) = page["next_cursor"].as_str() else { return values.into() };
        cursor = format!("&cursor={next}");
    }
}

pub(crate) async fn members(world: &World, name: &str, field: &str) -> Value {
    all_pages(world, &format!("{ACME}/groups/{name}/members?limit=2"), field).await
}

pub(super) async fn permit(world: &World, role: &str, permissions: Value) {
    let path = format!("/v1/admin/rbac/roles/{role}/perms?tenant_id=acme");
    assert_eq!(world.ask("POST", &path, &world.root(), json!({"add": permissions})).await.status, 200);
}

/// Ann is in `staff`, which includes the role `viewer`. The client `web` gets all claims. Returns her id.
pub(super) async fn with_staff(world: &World) -> String {
    put_group(world, "staff", json!({"roles": ["viewer"]})).await;
    world.with_scopes("acme").await;
    world.put_client("acme", "web", json!({"scopes": ["openid", "roles", "permissions", "groups"]})).await;
    let id = world.make_user(ANN, true).await;
    change_members(world, "staff", json!({"add": [id]})).await;
    id
}

#[tokio::test]
async fn groups_members_and_roles_are_listed_in_pages() {
    let world = World::new().await;
    let mut ids = vec![with_staff(&world).await];
    for number in 0..4 {
        ids.push(world.make_user(&format!("user{number}@example.com"), true).await);
    }
    ids.sort();
    put_group(&world, "empty", json!({})).await;
    put_group(&world, "sales", json!({})).await;
    change_members(&world, "sales", json!({"add": ids})).await;
    change_members(&world, "sales", json!({"add": [ids[1]], "remove": [ids[0]]})).await;
    world.change_role(&world.root(), &ids[0], json!({"add": ["editor"]})).await;

    let stranger = world.session("local", ANN).await.claims().sub;
    let refused = on_group(&world, "POST", "sales/members", json!({"add": [stranger], "remove": ids})).await;
    assert_eq!(refused.refusal().1, "user_not_found");
    assert_eq!(members(&world, "sales", "id").await, json!(ids[1..]));
    assert_eq!(members(&world, "empty", "id").await, json!([]));
    assert_eq!(on_group(&world, "GET", "editor/members", Value::Null).await.refusal().1, "group_not_found");

    let groups = all_pages(&world, &format!("{ACME}/groups?limit=2"), "name").await;
    assert_eq!(groups, json!(["empty", "sales", "staff"]));
    for (field, expected) in [
        ("name", json!(["editor", "empty", "sales", "staff", "viewer"])),
        ("is_group", json!([false, true, true, true, false])),
        ("holders", json!([1, 0, 4, 1, 0])),
    ] {
        assert_eq!(all_pages(&world, "/v1/admin/rbac/roles?tenant_id=acme&limit=2", field).await, expected);
    }
    world.end().await;
}

#[tokio::test]
async fn a_tenants_admin_writes_groups_on_conditions_and_without_reserved_roles() {
    let world = World::new().await;
    let (token, path) = (world.holder_of(ADMIN).await.access, format!("{ACME}/groups/staff"));
    let write = async |method: &str, header: &'static str, value: &str| {
        let mut request = call(method, &path, Some(&token), "{}");
        request.headers_mut().insert(header, value.parse().unwrap());
        world.send(request).await
    };
    let made = write("PUT", "if-none-match", "*").await;
    assert_eq!(made.status, 201, "{}", made.text());
    assert_eq!(write("PUT", "if-none-match", "*").await.status, 412);
    assert_eq!(write("PUT", "if-match", made.header("etag").unwrap()).await.status, 200);
    assert_eq!(write("DELETE", "if-match", "\"1\"").await.status, 412);
    for (role, error) in [
        (ADMIN, "settings.groups.staff: reserved"),
        ("staff", "roles: cycle"),
        ("a,b", "roles[0]: invalid_name"),
    ] {
        assert_eq!(world.ask("PUT", &path, &token, json!({"roles": [role]})).await.errors(), [error]);
    }
    let by_settings = world.try_set(json!({"groups": {"sys:admin": {"default": true}}})).await;
    assert_eq!(by_settings.errors(), ["settings.groups.sys:admin: reserved"]);
    for (key, status) in
        [("the-first-deletion", 204), ("the-first-deletion", 204), ("the-second-deletion", 404)]
    {
        assert_eq!(write("DELETE", "idempotency-key", key).await.status, status);
    }
    world.end().await;
}

#[tokio::test]
async fn new_users_of_every_kind_join_the_default_groups_and_existing_users_do_not() {
    let (mailing, company) = Mailing::with_company(&[]).await;
    let world = &mailing.world;
    let existing = world.make_user(ANN, true).await;
    put_group(world, "all", json!({"default": true})).await;
    put_group(world, "some", json!({})).await;

    world.register("acme", "registered@example.com").await;
    world.make_user("created@example.com", true).await;
    company.log_in(world, ADA, &[]).await;
    Source::new(world, "acme", "hr").await.create("Users", json!({"userName": "scim@example.com"})).await;
    let import = json!({"tenant_id": "acme", "users": [{"email": "imported@example.com"}, {"email": ANN}]});
    world.ask("POST", "/v1/admin/users/import", &world.root(), import).await;
    let env = [("REGISTER_ENUMERATION_SAFE", "1"), ("SMTP_HOST", "127.0.0.1"), ("SMTP_FROM", "id@mail.test")];
    let mut env = env.map(|(name, value)| (name, value.to_owned())).to_vec();
    env.push(("SMTP_PORT", mailing.sink.addr.port().to_string()));
    let (_, discreet) = world.twin(&Choice { env, ..Choice::default() });
    for email in ["discreet@example.com", ANN] {
        let body = json!({"tenant_id": "acme", "client_id": "web", "email": email, "password": PASSWORD});
        let answer = send(&discreet, call("POST", "/v1/auth/register", None, &body.to_string())).await;
        assert!(answer.status.is_success(), "{}", answer.text());
    }

    for name in ["registered", "created", ADA, "scim", "imported", "discreet"] {
        assert_eq!(world.stored_roles(&world.id_of(name).await).await, json!(["all"]), "{name}");
    }
    assert_eq!(world.stored_roles(&existing).await, json!([]));
    mailing.end().await;
}

#[tokio::test]
async fn included_roles_count_in_claims_permissions_and_required_mfa() {
    let world = World::new().await;
    with_staff(&world).await;
    put_group(&world, "readers", json!({"roles": ["viewer"]})).await;
    put_group(&world, "staff", json!({"roles": ["readers"]})).await;
    permit(&world, "viewer", json!(["read"])).await;
    assert_eq!(
        world.login("acme", ANN).await.rights(),
        json!({"groups": ["readers", "staff"], "roles": ["readers", "staff", "viewer"], "permissions": ["read"]})
    );

    world
        .put_client("acme", "web", json!({"visible_groups": ["staff"], "access": {"allow": ["readers"]}}))
        .await;
    let tokens = world.login("acme", ANN).await;
    assert_eq!(
        tokens.rights(),
        json!({"groups": ["staff"], "roles": ["staff", "viewer"], "permissions": ["read"]})
    );
    assert_eq!(world.get("/userinfo", &tokens.access).await.json()["groups"], json!(["staff"]));

    world.set(json!({"logins": {"twoFactorRoles": ["viewer"]}})).await;
    assert_eq!(world.try_login("acme", ANN, PASSWORD).await.refusal().1, "unmet_authentication_requirements");
    world.end().await;
}

#[tokio::test]
async fn a_tenant_keeps_its_own_scope_named_groups() {
    let world = World::with_apps().await;
    world.add_scopes("acme", json!([{"name": "groups", "claim_sources": {"groups": "roles"}}])).await;
    with_staff(&world).await;
    assert_eq!(world.login("acme", ANN).await.rights()["groups"], json!(["staff", "viewer"]));
    world.end().await;
}

#[tokio::test]
async fn a_new_group_inherits_nothing_from_a_deleted_one() {
    let world = World::new().await;
    let id = with_staff(&world).await;
    for rows_left in [0, 1] {
        permit(&world, "staff", json!(["read"])).await;
        if rows_left == 0 {
            assert_eq!(on_group(&world, "DELETE", "staff", Value::Null).await.status, 204);
        } else {
            write_without_cleanup(&world, json!({"staff": null})).await;
        }
        assert_eq!(world.count("SELECT count(*) FROM user_roles").await, rows_left);
        assert_eq!(world.stored_roles(&id).await, json!([]));
        assert_eq!(
            world.login("acme", ANN).await.rights(),
            json!({"groups": [], "roles": [], "permissions": []})
        );
        let given = world.change_role(&world.root(), &id, json!({"add": ["staff"]})).await;
        assert_eq!(given.errors(), ["add[0]: deleted_group"]);

        put_group(&world, "staff", json!({})).await;
        assert_eq!(members(&world, "staff", "id").await, json!([]));
        change_members(&world, "staff", json!({"add": [id]})).await;
        assert_eq!(world.login("acme", ANN).await.rights()["permissions"], json!([]));
    }
    world.end().await;
}

#[tokio::test]
async fn a_job_removes_and_reports_the_members_that_an_interrupted_deletion_has_left() {
    let world = World::new().await;
    let id = with_staff(&world).await;
    put_group(&world, "kept", json!({})).await;
    change_members(&world, "kept", json!({"add": [id]})).await;
    world.put_tenant("acme", json!({"settings": {"events": {}}})).await;
    write_without_cleanup(&world, json!({"staff": null})).await;
    Box::pin(world.services.upkeep.finish_group_deletions()).await.unwrap();
    assert_eq!(world.count("SELECT count(*) FROM user_roles WHERE role = 'staff'").await, 0);
    assert_eq!(members(&world, "kept", "id").await, json!([id]));
    // It becomes `group.member_removed` when it is numbered.
    assert_eq!(world.count("SELECT count(*) FROM pending_events WHERE type = 'role.revoked'").await, 1);
    world.end().await;
}

#[tokio::test]
async fn a_role_can_be_removed_from_a_user_with_more_than_64_mapped_roles() {
    let world = World::new().await;
    let source = Source::new(&world, "acme", "hr").await;
    let id = source.create("Users", json!({"userName": ADA})).await;
    world.change_role(&world.root(), &id, json!({"add": ["editor"]})).await;
    let names: Vec<_> = (0..66).map(|number| format!("team{number}")).collect();
    let map: Value = names.iter().map(|name| (name.as_str(), name.as_str())).collect();
    source.set(json!({"groupRoles": map})).await;
    for name in &names {
        source.create("Groups", json!({"displayName": name, "members": [{"value": id}]})).await;
    }
    let left = world.change_role(&world.root(), &id, json!({"remove": ["editor"]})).await.json();
    assert_eq!(left["roles"].as_array().map(Vec::len), Some(66), "{left}");
    world.end().await;
}

#[tokio::test]
async fn claims_that_do_not_fit_are_left_out_and_userinfo_has_the_groups() {
    let world = World::new().await;
    let id = with_staff(&world).await;
    let names: Vec<_> = (0..200).map(|number| format!("n{number:060}")).collect();
    permit(&world, "viewer", json!(names)).await;
    let tokens = world.login("acme", ANN).await;
    assert_eq!(tokens.rights(), json!({"groups": ["staff"], "roles": ["staff", "viewer"]}));

    let groups: Value = names.iter().map(|name| (name.as_str(), json!({}))).collect();
    world.set(json!({"groups": groups})).await;
    for some in names.chunks(50) {
        assert_eq!(world.change_role(&world.root(), &id, json!({"add": some})).await.status, 200);
    }
    let tokens = TokenPair::of(&world.refresh(&tokens.refresh).await);
    assert_eq!(tokens.rights(), json!({}));
    let userinfo = world.get("/userinfo", &tokens.access).await.json();
    assert_eq!(["groups", "roles"].map(|claim| userinfo[claim].as_array().unwrap().len()), [201, 202]);
    world.end().await;
}

#[tokio::test]
async fn a_revert_touches_only_its_group_and_brings_no_member_back() {
    let world = World::new().await;
    let last_change = async || {
        let changes = world.get("/v1/admin/changes?tenant_id=acme", &world.root()).await.json();
        format!("/v1/admin/changes/{}/revert", changes["items"][0]["id"].as_str().unwrap())
    };
    put_group(&world, "first", json!({})).await;
    let creation = last_change().await;
    with_staff(&world).await;
    on_group(&world, "DELETE", "staff", Value::Null).await;
    for revert in [last_change().await, creation] {
        let answer = world.ask("POST", &revert, &world.root(), Value::Null).await;
        assert_eq!(answer.status, 200, "{}", answer.text());
    }
    assert_eq!(all_pages(&world, &format!("{ACME}/groups?limit=2"), "roles").await, json!([["viewer"]]));
    assert_eq!(members(&world, "staff", "id").await, json!([]));
    world.end().await;
}
