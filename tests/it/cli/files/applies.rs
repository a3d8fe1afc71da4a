//! What an apply changes, and who may apply.

use serde_json::{Value, json};

use super::{Checkout, SECRET, assert_has};
use crate::roles::tenant_roles::ADMIN;
use crate::world::slug;

const APPLY: &str = "/v1/admin/tenants/acme/apply";
const WEB: &str = "scopes: [openid, profile, email]\n";
const SMTP: &str = "settings:\n  smtp:\n    host: smtp.acme.example\n    from: id@acme.example\n";
const LIVE_FAMILIES: &str = "SELECT count(*) FROM token_families WHERE revoked_at IS NULL";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn of_two_applies_at_once_one_is_refused_and_so_is_an_outdated_plan() {
    let files = Checkout::new().await;
    let (world, admin) = (&files.world, files.world.holder_of(ADMIN).await.access);
    files.write("acme/tenant.yaml", "name: Planned\n");
    let plan = files.run("plan DIR --output json", 6).await;
    files.write("plan.json", &plan.out);
    let body = |name: &str| json!({"version": plan.json()["items"][0]["version"], "files": {"tenant": {"name": name}, "clients": {name: {}}}});
    let (one, two) = futures::future::join(
        Box::pin(world.ask("POST", APPLY, &files.bearer, body("one"))),
        Box::pin(world.ask("POST", APPLY, &admin, body("two"))),
    )
    .await;
    let (winner, refused) = if one.status == 204 { ("one", two) } else { ("two", one) };
    assert_has(&refused.text(), &["precondition_failed", "was changed since the plan"]);
    let entry = world.state.control_plane.tenant(&slug("acme")).unwrap();
    assert_eq!((entry.tenant.name.as_str(), entry.clients.len()), (winner, 2));

    assert_has(&files.run("apply DIR --plan plan.json", 4).await.err, &["acme was changed since the plan"]);
    files.write("plan.json", files.run("plan DIR --output json", 6).await.out);
    files.run("apply DIR --plan plan.json --prune", 4).await;
    files.run("apply DIR --plan plan.json --message 4f1c9be", 0).await;
    let last = world.get("/v1/admin/changes?tenant_id=acme", &admin).await.json()["items"][0].clone();
    assert_eq!([&last["action"], &last["target"]], ["tenant.apply", "4f1c9be"]);
    assert!(world.state.control_plane.tenant(&slug("acme")).unwrap().tenant.settings.managed_by_files);
    files.world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_another_secret_is_a_change() {
    let files = Checkout::new().await;
    files.write(".secret", format!("{SECRET}\r\n"));
    files.write("acme/tenant.yaml", format!("{SMTP}    password: {{fromFile: .secret}}\n"));
    files.write("acme/clients/web.yaml", "client_type: confidential\nclient_secret: {fromFile: .secret}\n");
    files.run("apply DIR", 0).await;
    files.run("plan DIR", 0).await;
    files.write(".secret", format!("{SECRET}7"));
    assert_has(
        &files.run("apply DIR", 0).await.out,
        &["settings.smtp.password: changed", "secrets: changed"],
    );
    files.run("plan DIR", 0).await;
    files.write("acme/tenant.yaml", SMTP);
    files.write("acme/clients/web.yaml", "client_type: confidential\n");
    files.run("plan DIR --prune", 0).await;
    files.write("acme/tenant.yaml", format!("{SMTP}    password: false\n"));
    assert_has(&files.run("plan DIR", 6).await.out, &["settings.smtp.password: removed"]);

    let unresolved = json!({"files": {"clients": {"web": {"client_secret": {"fromEnv": "NAME"}}}}});
    let answer = files.world.ask("POST", APPLY, &files.bearer, unresolved).await;
    assert_eq!(answer.errors(), ["files.clients.web.client_secret: wrong_type"]);
    files.world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_apply_ends_sessions_and_empties_groups_and_deletes_only_with_prune() {
    let files = Checkout::new().await;
    let world = &files.world;
    let ann = world.session("acme", "ann@example.com").await.claims().sub;
    files.write("acme/tenant.yaml", "settings: {groups: {staff: {}}}\n");
    files.write("acme/scopes.yaml", "scopes: [{name: orders}]\n");
    files.write("acme/clients/web.yaml", "scopes: [openid, orders]\naccess: {allow: [staff]}\n");
    files.write("acme/roles.yaml", "editor: [write, read]\n");
    files.run("apply DIR", 0).await;
    assert_eq!(world.count(LIVE_FAMILIES).await, 0);
    assert_eq!(world.change_role(&files.bearer, &ann, json!({"add": ["staff"]})).await.status, 200);

    // As if the leader had failed before the permissions.
    assert_eq!(world.sql("DELETE FROM role_permissions").await, 2);
    assert_has(&files.run("apply DIR", 0).await.out, &["~ acme/roles\n    editor: [\"read\",\"write\"]"]);

    files.write("acme/tenant.yaml", "{}");
    files.remove("acme/scopes.yaml");
    files.remove("acme/roles.yaml");
    assert_has(
        &files.run("plan DIR", 0).await.out,
        &["settings.groups.staff is in no file", "scopes.orders"],
    );
    assert_has(&files.run("apply DIR --prune", 2).await.err, &["allows this group", "orders is in use"]);
    files.write("acme/clients/web.yaml", WEB);
    files.run("apply DIR --prune", 0).await;
    assert_eq!(world.count("SELECT count(*) FROM user_roles WHERE role = 'staff'").await, 0);
    assert_eq!(world.count("SELECT count(*) FROM role_permissions").await, 0);

    world.login("acme", "ann@example.com").await;
    files.remove("acme/clients/web.yaml");
    assert_has(&files.run("apply DIR --prune", 0).await.out, &["- acme/clients/web"]);
    assert_eq!(world.count(LIVE_FAMILIES).await, 0);
    assert_eq!(world.plane.view().tenants().len(), 2);
    files.world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_declare_and_prune_attributes() {
    let files = Checkout::new().await;
    files.write("shop/tenant.yaml", "settings:\n  attributes:\n    floor: {kind: number}\n    team: {}\n");
    files.run("apply DIR", 0).await;
    files.run("plan DIR", 0).await;
    files.write("shop/tenant.yaml", "{}");
    assert_has(&files.run("apply DIR --prune", 0).await.out, &["settings.attributes: removed"]);
    files.world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_apply_moves_or_deletes_an_api_but_never_opens_its_url() {
    let files = Checkout::new().await;
    for url in ["https://old.example", "https://new.example"] {
        files.write("shop/tenant.yaml", format!("settings:\n  apis:\n    orders:\n      resource: {url}\n"));
        files.write("shop/clients/till.yaml", format!("resources: [{url}]\n"));
        files.run("apply DIR", 0).await;
        files.run("plan DIR", 0).await;
    }
    files.write("shop/tenant.yaml", "{}");
    assert_has(&files.run("apply DIR --prune", 2).await.err, &["all users of the client till"]);
    files.write("shop/clients/till.yaml", "{}");
    files.write("shop/clients/kiosk.yaml", "resources: [https://new.example/]\n");
    assert_has(&files.run("apply DIR --prune", 2).await.err, &["kiosk.yaml:1: resources: all users"]);
    files.remove("shop/clients/kiosk.yaml");
    assert_has(&files.run("apply DIR --prune", 0).await.out, &["settings.apis: removed"]);
    files.world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_apply_swaps_a_header_and_the_right_to_edit_its_attribute() {
    const HEADER: &str = "proxy:\n  headers:\n    X-Team: custom.team\n";
    let files = Checkout::new().await;
    let write = |user: &str, client: &str| {
        files.write("shop/tenant.yaml", format!("settings:\n  attributes:\n    team:\n      user: {user}\n"));
        files.write("shop/clients/wiki.yaml", client);
    };
    for (user, client) in [("read", HEADER), ("write", "{}"), ("read", HEADER)] {
        write(user, client);
        files.run("apply DIR", 0).await;
        files.run("plan DIR", 0).await;
    }
    write("write", HEADER);
    assert_has(&files.run("apply DIR", 2).await.err, &["users could choose the header X-Team"]);
    files.world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenants_administrator_has_the_limits_of_single_writes() {
    let mut files = Checkout::new().await;
    files.bearer = files.world.holder_of(ADMIN).await.access;
    assert_eq!(files.run("export DIR --output json", 0).await.json(), json!({"exported": ["acme"]}));
    files.write("acme/tenant.yaml", SMTP);
    files.run("apply DIR", 0).await;
    files.run("plan DIR", 0).await;
    let entry = files.world.state.control_plane.tenant(&slug("acme")).unwrap();
    assert!(entry.tenant.settings.smtp.as_ref().unwrap().check_address);

    let exported: Value = files.world.get("/v1/admin/tenants/acme/export", &files.bearer).await.json();
    for (object, field, value) in [
        ("/tenant/settings", "budgets", json!({"mailsPerDay": 1})),
        ("/tenant/settings/smtp", "checkAddress", json!(false)),
        ("/clients/web", "resources", json!(["https://api.example"])),
    ] {
        let mut wanted = exported.clone();
        wanted.pointer_mut(object).unwrap()[field] = value;
        let answer = files.world.ask("POST", APPLY, &files.bearer, json!({"files": wanted})).await;
        assert_has(&answer.text(), &["forbidden", field]);
    }
    files.write("acme/tenant.yaml", "{}");
    assert_has(&files.run("apply DIR --prune", 3).await.err, &["settings.smtp, by removing it"]);
    files.world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_apply_deletes_no_client_that_an_api_still_names() {
    const API: &str = "settings:\n  apis:\n    orders:\n      resource: https://orders.example\n";
    let files = Checkout::new().await;
    files.write("shop/tenant.yaml", format!("{API}      clients: [till]\n"));
    files.write("shop/clients/till.yaml", "{}");
    files.write("shop/clients/kiosk.yaml", "{}");
    files.run("apply DIR", 0).await;
    files.remove("shop/clients/till.yaml");
    assert_has(&files.run("apply DIR --prune", 2).await.err, &["the client till runs the API orders"]);
    files.write("shop/tenant.yaml", API);
    files.run("apply DIR --prune", 0).await;
    files.world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_rename_a_group_with_its_members() {
    let files = Checkout::new().await;
    let world = &files.world;
    let ann = world.session("acme", "ann@example.com").await.claims().sub;
    let write = |groups: &str, name: &str| {
        files.write("acme/tenant.yaml", format!("settings:\n  groups:\n    {groups}\n"));
        files.write("acme/clients/web.yaml", format!("{WEB}access:\n  allow: [{name}]\n"));
        files.write("acme/roles.yaml", format!("{name}: [read]\n"));
    };
    write("staff: {roles: [editor]}", "staff");
    files.run("apply DIR", 0).await;
    assert_eq!(world.change_role(&files.bearer, &ann, json!({"add": ["staff"]})).await.status, 200);
    let tokens = world.login("acme", "ann@example.com").await;

    write("Staff: {}", "Staff");
    assert_has(
        &files.run("plan DIR --prune", 6).await.out,
        &["deleting the group staff drops 1 member;", "give Staff \"renamedFrom: staff\""],
    );
    write("Staff: {renamedFrom: staff}", "staff");
    assert_has(&files.run("plan DIR", 2).await.err, &["the group staff was renamed to Staff"]);

    write("Staff: {renamedFrom: staff}", "Staff");
    let planned = files.run("plan DIR", 6).await.out;
    assert_has(&planned, &["settings.groups.staff: renamed to Staff, and keeps its members"]);
    let applied = files.run("apply DIR", 0).await.out;
    assert!(!applied.contains("drops") && !applied.contains("groups.staff is in no file"), "{applied}");
    files.run("plan DIR --prune", 0).await;
    write("Staff: {}", "Staff");
    files.run("apply DIR --prune", 0).await;
    assert_eq!(world.refresh(&tokens.refresh).await.status, 200);
    assert_eq!(world.count("SELECT count(*) FROM role_permissions").await, 1);
    files.world.end().await;
}
