//! People and groups by SCIM, in the forms that Entra ID and Okta send.

use std::time::Duration;

use hellojohn_domain::runtime::clock::Clock as _;
use serde_json::{Value, json};
use url::form_urlencoded::byte_serialize;

use crate::harness::sweeps::{make_due, swept};
use crate::world::{PASSWORD, TestAnswer, World, call, text_of};

const USER: &str = "urn:ietf:params:scim:schemas:core:2.0:User";
const GROUP: &str = "urn:ietf:params:scim:schemas:core:2.0:Group";
const ENTERPRISE: &str = "urn:ietf:params:scim:schemas:extension:enterprise:2.0:User";
const ADA: &str = "ada@corp.example";
const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// A company's system.
pub(crate) struct Source<'a> {
    world: &'a World,
    tenant: &'static str,
    name: &'static str,
    token: String,
}

impl<'a> Source<'a> {
    pub(crate) async fn new(world: &'a World, tenant: &'static str, name: &'static str) -> Self {
        world.wait_for_newest_format().await;
        let token = format!("0123456789abcdef0123456789abcdef-{tenant}-{name}");
        let source = Self { world, tenant, name, token };
        source.set(json!({"token": source.token})).await;
        source
    }

    pub(crate) async fn set(&self, settings: Value) {
        self.world.put_tenant(self.tenant, json!({"settings": {"scimSources": {self.name: settings}}})).await;
    }

    pub(crate) async fn ask(&self, method: &str, path: &str, body: &Value) -> TestAnswer {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let mut request =
            call(method, &format!("/t/{}/scim/v2/{path}", self.tenant), Some(&self.token), &body);
        request.headers_mut().insert("content-type", "application/scim+json; charset=utf-8".parse().unwrap());
        self.world.send(request).await
    }

    /// The body of an answer with this status.
    pub(crate) async fn expect(&self, status: u16, method: &str, path: &str, body: &Value) -> Value {
        let answer = self.ask(method, path, body).await;
        assert_eq!(answer.status, status, "{method} {path}: {}", answer.text());
        if status == 204 {
            return Value::Null;
        }
        assert_eq!(answer.header("content-type"), Some("application/scim+json"));
        answer.json()
    }

    pub(crate) async fn get(&self, path: &str) -> Value {
        self.expect(200, "GET", path, &Value::Null).await
    }

    /// The id of the new resource.
    pub(crate) async fn create(&self, endpoint: &str, body: Value) -> String {
        text_of(&self.expect(201, "POST", endpoint, &body).await, "id")
    }

    pub(crate) async fn patch(&self, path: &str, operations: Value) -> Value {
        self.expect(if path.starts_with("Groups") { 204 } else { 200 }, "PATCH", path, &patch(&operations))
            .await
    }

    /// The ids of what the filter finds.
    async fn find(&self, endpoint: &str, filter: &str) -> Vec<String> {
        let filter: String = byte_serialize(filter.as_bytes()).collect();
        let page = self.get(&format!("{endpoint}?filter={filter}&startIndex=1&count=100")).await;
        let found = page["Resources"].as_array().unwrap();
        assert_eq!(page["totalResults"], found.len());
        found.iter().map(|resource| text_of(resource, "id")).collect()
    }
}

pub(crate) fn patch(operations: &Value) -> Value {
    json!({"schemas": ["urn:ietf:params:scim:api:messages:2.0:PatchOp"], "Operations": operations})
}

/// Calls a route of the administrators on an account of `acme`.
async fn administer(
    world: &World,
    admin: &str,
    (method, id, verb): (&str, &str, &str),
    body: Value,
) -> Value {
    let answer = world.ask(method, &format!("/v1/admin/users/{id}{verb}?tenant_id=acme"), admin, body).await;
    assert_eq!(answer.status, 200, "{}", answer.text());
    answer.json()["user"].clone()
}

/// The address, the names and the status of an account.
async fn account(world: &World, admin: &str, id: &str) -> [String; 4] {
    let user = administer(world, admin, ("GET", id, ""), Value::Null).await;
    ["email", "given_name", "family_name", "status"].map(|member| text_of(&user, member))
}

async fn roles(world: &World, admin: &str, id: &str) -> Value {
    world.get(&format!("/v1/admin/rbac/users/{id}/roles?tenant_id=acme"), admin).await.json()["roles"].clone()
}

#[tokio::test]
async fn entra_id_creates_changes_disables_and_finds() {
    let world = World::new().await;
    let (admin, entra) = (world.admin().await, Source::new(&world, "acme", "entra").await);
    // Its test of the connection looks for somebody who cannot exist.
    assert!(entra.find("Users", r#"userName eq "7f0c1d6e-52a4-4f6b-9d1e-0b8a3c5e7f21""#).await.is_empty());
    let boss = entra.create("Users", json!({"userName": "boss"})).await;
    let ada = json!({"schemas": [USER, ENTERPRISE], "externalId": "ada", "userName": "Ada@corp.onmicrosoft.example",
        "active": true, "emails": [{"primary": true, "type": "work", "value": ADA}], "meta": {"resourceType": "User"},
        "name": {"formatted": "Ada Byron", "familyName": "Byron", "givenName": "Ada"}, "roles": [],
        ENTERPRISE: {"department": "Engines"}});
    let id = entra.create("Users?aadOptscim062020", ada.clone()).await;
    let path = format!("Users/{id}");
    assert_eq!(account(&world, &admin, &id).await, [ADA, "Ada", "Byron", "active"]);
    assert_eq!(entra.expect(409, "POST", "Users", &ada).await["scimType"], "uniqueness");
    for filter in [
        r#"userName eq "ada@corp.onmicrosoft.example""#,
        r#"externalId eq "ada""#,
        r#"emails[type eq "work"].value eq "ada@corp.example""#,
    ] {
        assert_eq!(entra.find("Users", filter).await, [id.as_str()], "{filter}");
    }

    let operations = json!([
        {"op": "Replace", "path": "emails[type eq \"work\"].value", "value": "lovelace@corp.example"},
        {"op": "Replace", "path": "name.familyName", "value": "Lovelace"},
        {"op": "Add", "path": "phoneNumbers[type eq \"mobile\"].value", "value": "+44 7700 900123"},
        {"op": "Add", "path": format!("{ENTERPRISE}:manager"), "value": boss},
        {"op": "Replace", "path": "active", "value": "False"},
    ]);
    let changed = entra.patch(&path, operations).await;
    assert_eq!(changed[ENTERPRISE], json!({"department": "Engines", "manager": {"value": boss}}));
    assert_eq!((&changed["active"], &entra.get(&path).await), (&json!(false), &changed));
    assert_eq!(account(&world, &admin, &id).await, ["lovelace@corp.example", "Ada", "Lovelace", "disabled"]);
    // It asks whether a reference is set before it sets one.
    for (manager, found) in [(&boss, 1), (&id, 0)] {
        assert_eq!(
            entra.find("Users", &format!(r#"id eq "{id}" and manager eq "{manager}""#)).await.len(),
            found
        );
    }
    // With `aadOptscim062020` it sends paths as the names of members.
    let value =
        json!({"active": true, "name.givenName": "Augusta", format!("{ENTERPRISE}:employeeNumber"): "7"});
    entra.patch(&path, json!([{"op": "replace", "value": value}])).await;
    assert_eq!(
        account(&world, &admin, &id).await,
        ["lovelace@corp.example", "Augusta", "Lovelace", "active"]
    );

    let group = json!({"schemas": [GROUP], "externalId": "g-1", "displayName": "Staff", "members": []});
    let group = entra.create("Groups", group).await;
    let (path, is_member) = (format!("Groups/{group}"), format!(r#"id eq "{group}" and members eq "{id}""#));
    let members = |op| json!([{"op": op, "path": "members", "value": [{"$ref": null, "value": id}]}]);
    entra.patch(&path, members("Add")).await;
    assert_eq!(entra.find("Groups", &is_member).await, [group.as_str()]);
    assert_eq!(entra.get(&format!("{path}?excludedAttributes=members")).await.get("members"), None);
    entra.patch(&path, members("Remove")).await;
    assert!(entra.find("Groups", &is_member).await.is_empty());
    world.end().await;
}

#[tokio::test]
async fn okta_creates_changes_disables_and_finds() {
    let world = World::new().await;
    let (admin, okta) = (world.admin().await, Source::new(&world, "acme", "okta").await);
    let by_name = format!(r#"userName eq "{ADA}""#);
    assert!(okta.find("Users", &by_name).await.is_empty());
    let mut ada = json!({"schemas": [USER], "userName": ADA, "name": {"givenName": "Ada", "familyName": "Byron"},
        "emails": [{"primary": true, "value": ADA, "type": "work"}], "displayName": "Ada Byron", "locale": "en-US",
        "externalId": "00u1", "groups": [], "password": PASSWORD, "active": true});
    let id = okta.create("Users", ada.clone()).await;
    let path = format!("Users/{id}");
    assert_eq!(okta.find("Users", &by_name).await, [id.as_str()]);
    assert_eq!(okta.get(&path).await.get("password"), None);
    assert_eq!(world.try_login("acme", ADA, PASSWORD).await.status, 401, "its passwords are not taken");

    (ada["id"], ada["name"]["familyName"]) = (json!(id), json!("Lovelace"));
    okta.expect(200, "PUT", &path, &ada).await;
    okta.patch(&path, json!([{"op": "replace", "path": "active", "value": false}])).await;
    let removals = json!([{"op": "remove", "path": "active"}, {"op": "remove", "path": "externalId"}]);
    let kept = okta.patch(&path, removals).await;
    assert_eq!((&kept["active"], &kept["externalId"]), (&json!(false), &json!("00u1")));
    assert_eq!(account(&world, &admin, &id).await[3], "disabled");
    for (active, status) in [(false, "disabled"), (true, "active")] {
        let changed = okta.patch(&path, json!([{"op": "replace", "value": {"active": active}}])).await;
        assert_eq!(changed["active"], active);
        assert_eq!(account(&world, &admin, &id).await, [ADA, "Ada", "Lovelace", status]);
    }

    let bob = okta.create("Users", json!({"userName": "bob@corp.example"})).await;
    let mut paged = Vec::new();
    for start in 1..=3 {
        let page = okta.get(&format!("Users?startIndex={start}&count=1")).await;
        assert_eq!((&page["totalResults"], &page["startIndex"]), (&json!(2), &json!(start)));
        paged.extend(page["Resources"].as_array().unwrap().iter().map(|user| text_of(user, "id")));
    }
    assert!(paged.len() == 2 && paged.contains(&id) && paged.contains(&bob), "{paged:?}");

    let group =
        json!({"schemas": [GROUP], "displayName": "Staff", "members": [{"value": id, "display": ADA}]});
    let group = okta.create("Groups", group).await;
    let operations = json!([
        {"op": "replace", "value": {"id": group, "displayName": "Crew"}},
        {"op": "remove", "path": format!("members[value eq \"{id}\"]")},
        {"op": "add", "path": "members", "value": [{"value": bob, "display": "bob@corp.example"}]},
    ]);
    okta.patch(&format!("Groups/{group}"), operations).await;
    assert_eq!(okta.find("Groups", r#"displayName eq "Crew""#).await, [group.as_str()]);
    let members = okta.get(&format!("Groups/{group}")).await["members"].clone();
    assert_eq!((&members[0]["value"], &members[1]), (&json!(bob), &Value::Null));
    world.end().await;
}

#[tokio::test]
async fn a_group_cannot_take_the_name_of_another() {
    let world = World::new().await;
    let source = Source::new(&world, "acme", "hr").await;
    let named = |name: &str| json!({"displayName": name});
    source.create("Groups", named("Finance")).await;
    assert_eq!(source.expect(409, "POST", "Groups", &named("finance")).await["scimType"], "uniqueness");
    let other = format!("Groups/{}", source.create("Groups", named("Staff")).await);
    source.expect(409, "PUT", &other, &named("Finance")).await;
    source.expect(200, "PUT", &other, &named("STAFF")).await;
    // Namesakes from version 0.1 can still be changed.
    world.sql(r#"UPDATE scim_groups SET name_key = 'staff', attributes = '{"displayName": "Staff"}'"#).await;
    source.patch(&other, json!([{"op": "remove", "path": "members"}])).await;
    world.end().await;
}

#[tokio::test]
async fn a_source_corrects_the_case_of_an_email_address() {
    let world = World::new().await;
    let (admin, source) = (world.admin().await, Source::new(&world, "acme", "hr").await);
    let id = source.create("Users", json!({"userName": "ADA@corp.example"})).await;
    let put = async || {
        source.expect(200, "PUT", &format!("Users/{id}"), &json!({"userName": ADA})).await;
        administer(&world, &admin, ("GET", &id, ""), Value::Null).await["email"].clone()
    };
    assert_eq!(put().await, ADA);
    world.sql("UPDATE users SET email = 'Ada@corp.example' WHERE email = 'ada@corp.example'").await;
    assert_eq!(put().await, "Ada@corp.example", "the source has changed nothing");
    world.end().await;
}

#[tokio::test]
async fn the_display_name_and_the_language_reach_the_profile() {
    let world = World::new().await;
    let (admin, source) = (world.admin().await, Source::new(&world, "acme", "hr").await);
    let id =
        source.create("Users", json!({"userName": ADA, "displayName": "Ada Byron", "locale": "en_GB"})).await;
    let profile_after = async |value: Value| {
        source.patch(&format!("Users/{id}"), json!([{"op": "replace", "value": value}])).await;
        let user = administer(&world, &admin, ("GET", &id, ""), Value::Null).await;
        ["given_name", "locale"].map(|field| text_of(&user, field))
    };
    assert_eq!(profile_after(json!({"preferredLanguage": "no tag!"})).await, ["Ada Byron", "en-GB"]);
    administer(&world, &admin, ("PATCH", &id, ""), json!({"locale": "de"})).await;
    assert_eq!(profile_after(json!({"name.givenName": "Ada"})).await, ["Ada", "de"]);
    assert_eq!(profile_after(json!({"preferredLanguage": "es-MX, en;q=0.8"})).await, ["Ada", "es-MX"]);
    world.end().await;
}

#[tokio::test]
async fn a_slash_may_follow_the_base_url_or_the_path() {
    let world = World::new().await;
    let source = Source::new(&world, "acme", "hr").await;
    let id = source.create("Users/", json!({"userName": ADA})).await;
    assert_eq!(source.get("/Users").await["totalResults"], 1);
    for path in [format!("/Users/{id}"), format!("Users/{id}/")] {
        assert_eq!(source.get(&path).await["userName"], ADA);
    }
    world.end().await;
}

#[tokio::test]
async fn only_mapped_groups_give_roles() {
    let world = World::new().await;
    let (admin, source) = (world.admin().await, Source::new(&world, "acme", "hr").await);
    source.set(json!({"groupRoles": {"B\u{fc}ro": "staff", "g-7": "editor"}})).await;
    let id = source.create("Users", json!({"userName": ADA, "roles": [{"value": "owner"}]})).await;
    let group = async |name: &str, external: &str| {
        let group = json!({"displayName": name, "externalId": external, "members": [{"value": id}]});
        format!("Groups/{}", source.create("Groups", group).await)
    };
    group("owner", "g-1").await;
    group("sys:admin", "g-2").await;
    assert_eq!(roles(&world, &admin, &id).await, json!([]));
    let (staff, writers) = (group("BU\u{308}RO", "g-3").await, group("Writers", "g-7").await);
    assert_eq!(roles(&world, &admin, &id).await, json!(["editor", "staff"]));
    source.patch(&staff, json!([{"op": "remove", "path": "members"}])).await;
    assert_eq!(roles(&world, &admin, &id).await, json!(["editor"]));
    source.expect(204, "DELETE", &writers, &Value::Null).await;
    assert_eq!(roles(&world, &admin, &id).await, json!([]));

    // The job follows a changed map.
    for (role, expected) in [(json!("boss"), json!(["boss"])), (Value::Null, json!([]))] {
        source.set(json!({"groupRoles": {"owner": role}})).await;
        make_due(&world.db).await;
        world.state.scim.follow_scim_groups().await.unwrap();
        assert_eq!(roles(&world, &admin, &id).await, expected);
    }
    let map = json!({"settings": {"scimSources": {"hr": {"groupRoles": {"owner": "sys:admin"}}}}});
    let refused = world.ask("PUT", "/v1/admin/tenants/acme", &admin, map).await;
    assert_eq!(refused.errors(), ["settings.scimSources.hr.groupRoles.owner: invalid_name"]);
    world.end().await;
}

#[tokio::test]
async fn switching_off_ends_sessions_at_once() {
    let world = World::new().await;
    let (admin, source) = (world.admin().await, Source::new(&world, "acme", "hr").await);
    let id = source.create("Users", json!({"userName": ADA})).await;
    // The address that the source knows is somebody else's by now, which must not keep her switched on.
    let moved = json!({"email": "lovelace@corp.example", "password": PASSWORD});
    administer(&world, &admin, ("PATCH", &id, ""), moved).await;
    let other = world.session("acme", ADA).await;
    let tokens = world.login("acme", "lovelace@corp.example").await;
    let cookie = world.browser("acme", "lovelace@corp.example").await;
    assert!(world.browser_session(&cookie).await.is_some());

    source.patch(&format!("Users/{id}"), json!([{"op": "replace", "path": "active", "value": false}])).await;
    assert_eq!(world.get("/v1/me", &tokens.access).await.status, 401);
    assert_eq!(world.refresh(&tokens.refresh).await.status, 401);
    assert!(world.browser_session(&cookie).await.is_none());
    assert!(world.try_login("acme", "lovelace@corp.example", PASSWORD).await.status.is_client_error());
    assert_eq!(world.get("/v1/me", &other.access).await.status, 200);
    world.end().await;
}

#[tokio::test]
async fn a_token_opens_its_own_source_only() {
    let world = World::new().await;
    let (admin, hr) = (world.admin().await, Source::new(&world, "acme", "hr").await);
    let id = hr.create("Users", json!({"userName": ADA, "externalId": "1"})).await;
    let group = hr.create("Groups", json!({"displayName": "Staff", "members": [{"value": id}]})).await;
    let (neighbour, foreign) =
        (Source::new(&world, "acme", "it").await, Source::new(&world, "local", "hr").await);
    let change = json!({"userName": "x", "displayName": "x", "Operations": []});
    for other in [&neighbour, &foreign] {
        other
            .set(json!({"groupRoles": {"Staff": "staff"}, "domains": ["corp.example"], "linkByEmail": true}))
            .await;
        for (endpoint, id) in [("Users", &id), ("Groups", &group)] {
            assert_eq!(other.get(endpoint).await["totalResults"], 0);
            for method in ["GET", "PUT", "PATCH", "DELETE"] {
                other.expect(404, method, &format!("{endpoint}/{id}"), &change).await;
            }
        }
        assert!(other.find("Users", &format!(r#"emails eq "{ADA}""#)).await.is_empty());
        let own = other.create("Groups", json!({"displayName": "Staff", "members": [{"value": id}]})).await;
        assert_eq!(other.get(&format!("Groups/{own}")).await.get("members"), None);
    }
    neighbour.expect(409, "POST", "Users", &json!({"userName": ADA, "externalId": "1"})).await;
    assert_ne!(foreign.create("Users", json!({"userName": ADA, "externalId": "1"})).await, id);
    assert_eq!(roles(&world, &admin, &id).await, json!([]));

    neighbour.set(json!({"enabled": false})).await;
    let longer = format!("{}0", hr.token);
    for (tenant, token) in [
        ("acme", None),
        ("acme", Some("")),
        ("acme", Some(&hr.token[1..])),
        ("acme", Some(longer.as_str())),
        ("acme", Some(admin.as_str())),
        ("acme", Some(neighbour.token.as_str())),
        ("acme", Some(foreign.token.as_str())),
        ("nobody", Some(hr.token.as_str())),
    ] {
        let answer = world.send(call("GET", &format!("/t/{tenant}/scim/v2/Users"), token, "")).await;
        assert_eq!((answer.status.as_u16(), &answer.json()["status"]), (401, &json!("401")), "{token:?}");
        assert!(answer.header("www-authenticate").is_some());
    }
    assert_eq!(world.get("/v1/admin/users?tenant_id=acme", &hr.token).await.status, 401);
    world.end().await;
}

#[tokio::test]
async fn a_local_account_is_taken_only_with_link_by_email() {
    let world = World::new().await;
    let source = Source::new(&world, "acme", "hr").await;
    let verified = world.session("acme", ADA).await;
    world.register("acme", "root@corp.example").await;
    world.sql("UPDATE users SET email_verified = true, sys_admin = (email = 'root@corp.example')").await;
    let squatter = world.session("acme", "bob@corp.example").await;
    let named = |name: &str| json!({"userName": name});
    for half in [json!({"linkByEmail": true}), json!({"linkByEmail": false, "domains": ["corp.example"]})] {
        source.set(half).await;
        assert_eq!(source.expect(409, "POST", "Users", &named(ADA)).await["scimType"], "uniqueness");
    }

    source.set(json!({"linkByEmail": true})).await;
    source.expect(409, "POST", "Users", &named("root@corp.example")).await;
    assert_eq!(
        source.expect(400, "POST", "Users", &named("eve@other.example")).await["scimType"],
        "invalidValue"
    );
    // A change of the address takes nothing over.
    let carl = source.create("Users", named("carl@corp.example")).await;
    source.expect(409, "PUT", &format!("Users/{carl}"), &named(ADA)).await;
    assert_eq!(source.create("Users", named(ADA)).await, verified.claims().sub);
    world.login("acme", ADA).await;
    // Whoever has not proved the address loses the account.
    assert_eq!(source.create("Users", named("bob@corp.example")).await, squatter.claims().sub);
    assert_eq!(world.refresh(&squatter.refresh).await.status, 401);
    assert_eq!(world.try_login("acme", "bob@corp.example", PASSWORD).await.status, 401);
    world.end().await;
}

#[tokio::test]
async fn delete_disables_and_erases_after_thirty_days() {
    let world = World::new().await;
    let (admin, source) = (world.admin().await, Source::new(&world, "acme", "hr").await);
    let person = |name: &str| json!({"userName": format!("{name}@corp.example"), "externalId": name});
    let deleted = async |name: &str| {
        let id = source.create("Users", person(name)).await;
        source.expect(204, "DELETE", &format!("Users/{id}"), &Value::Null).await;
        source.expect(404, "GET", &format!("Users/{id}"), &Value::Null).await;
        assert_eq!(account(&world, &admin, &id).await[3], "disabled");
        id
    };
    let (gone, mistake, kept) = (deleted("ada").await, deleted("bob").await, deleted("cy").await);
    // The same person gets the account back, and a successor gets only the address.
    assert_eq!(source.create("Users", person("bob")).await, mistake);
    assert_eq!(account(&world, &admin, &mistake).await[3], "active");
    assert_ne!(source.create("Users", json!({"userName": ADA, "externalId": "another"})).await, gone);
    // An account that an administrator has enabled stays, also if it is disabled again.
    for verb in ["/enable", "/disable"] {
        administer(&world, &admin, ("POST", &kept, verb), Value::Null).await;
    }

    for (days, erased, left) in [(29, 0, 4), (30, 1, 3)] {
        assert_eq!(swept(&world.db, world.clock.now().plus(days * DAY)).await["scim_users"], erased);
        assert_eq!(world.count("SELECT count(*) FROM users WHERE tenant = 'acme'").await, left);
    }
    assert_eq!(world.count("SELECT count(*) FROM scim_users WHERE external_id = 'ada'").await, 0);
    world.end().await;
}
