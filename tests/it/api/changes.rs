//! Writes to the control plane: their differences, and their revert.

use hellojohn_service::upkeep::AuditCopy;
use serde_json::{Value, json};

use crate::cli::import::{ran, serve};
use crate::roles::tenant_roles::ADMIN;
use crate::world::{TestAnswer, World, text_of};

const ACME: &str = "/v1/admin/tenants/acme";
const WEB: &str = "/v1/admin/tenants/acme/clients/web";
const SCOPES: &str = "/v1/admin/tenants/acme/scopes";

impl World {
    async fn recording_changes() -> Self {
        let world = Self::new().await;
        world.wait_for_newest_format().await;
        world
    }

    /// Makes a write, and returns it as the list tells it.
    async fn changed(&self, method: &str, path: &str, body: Value) -> Value {
        let written = self.ask(method, path, &self.root(), body).await;
        assert!(written.status.is_success(), "{}", written.text());
        self.get("/v1/admin/changes?limit=1", &self.root()).await.json()["items"][0].clone()
    }

    async fn revert(&self, change: &Value, by: &str) -> TestAnswer {
        self.ask("POST", &format!("/v1/admin/changes/{}/revert", text_of(change, "id")), by, json!({})).await
    }

    /// The document without what counts its changes.
    async fn members_at(&self, path: &str) -> Value {
        let mut document = self.get(path.split('?').next().unwrap(), &self.root()).await.json();
        document
            .as_object_mut()
            .unwrap()
            .retain(|name, _| !["revision", "version", "updated_at"].contains(&name.as_str()));
        document
    }

    async fn copy_records(&self) {
        AuditCopy::new(self.plane.clone(), self.state.stores.clone()).run().await.unwrap();
    }
}

#[tokio::test]
async fn a_revert_gives_the_former_document() {
    let world = World::recording_changes().await;
    let okta = json!({"kind": "oidc", "issuer": "https://okta.example", "clientId": "a"});
    let orders = |description| json!({"scopes": [{"name": "orders.read", "description": description}]});
    let merge = format!("{SCOPES}?mode=merge");
    let sources =
        json!({"scopes": [{"name": "orders.read", "claim_sources": {"https://a.example/r": "roles"}}]});
    for (path, patch) in [
        (WEB, json!({"redirect_uris": ["https://wrong.example/cb"], "name": "Wrong", "first_party": true})),
        (WEB, json!({"claim_sources": {"email": {"https://a.example/roles": "roles"}}})),
        (WEB, json!({"claim_sources": {"email": {"https://a.example/roles": null, "groups": "roles"}}})),
        (WEB, json!({"enabled": false, "access_ttl_seconds": 60})),
        (ACME, json!({"status": "suspended", "settings": {"selfRegistration": false}})),
        (
            ACME,
            json!({"settings": {"socialProviders": {"okta": okta}, "smtp": {"host": "a.example", "from": "a@a.example"}}}),
        ),
        (ACME, json!({"settings": {"socialProviders": {"okta": {"enabled": false}}, "smtp": null}})),
        (ACME, json!({"settings": {"socialProviders": {"okta": null}}})),
        (&merge, orders("See orders")),
        (&merge, sources),
    ] {
        let before = world.members_at(path).await;
        let change = world.changed("PUT", path, patch.clone()).await;
        assert_ne!(world.members_at(path).await, before);
        let reverted = world.revert(&change, &world.root()).await;
        assert_eq!((reverted.status.as_u16(), reverted.json()), (200, change));
        assert_eq!(world.members_at(path).await, before, "{patch}");
        // The next line begins with this change made.
        world.changed("PUT", path, patch).await;
    }
    world.end().await;
}

#[tokio::test]
async fn a_later_change_is_in_the_way_only_if_it_touched_the_same_member() {
    let world = World::recording_changes().await;
    let brand =
        async |branding| world.changed("PUT", ACME, json!({"settings": {"branding": branding}})).await;
    let first = brand(json!({"primaryColor": "#111111"})).await;
    let expected = json!([{"member": "settings.branding.primaryColor", "before": null, "after": "#111111", "secret": false}]);
    assert_eq!(first["members"], expected);
    let second = brand(json!({"primaryColor": "#222222"})).await;
    world.copy_records().await;
    brand(json!({"displayName": "Acme"})).await;

    let refused = world.revert(&first, &world.root()).await;
    assert_eq!(refused.refusal(), (409, "changed_again".to_owned()));
    let names =
        format!("settings.branding.primaryColor was changed again by change {}", text_of(&second, "id"));
    assert!(refused.text().contains(&names), "{}", refused.text());
    for change in [&second, &first] {
        assert_eq!(world.revert(change, &world.root()).await.status, 200);
    }
    assert_eq!(world.members_at(ACME).await["settings"]["branding"], json!({"displayName": "Acme"}));

    // A new client of the same name is another one.
    let renamed = world.changed("PUT", WEB, json!({"name": "Shop"})).await;
    world.changed("DELETE", WEB, json!({})).await;
    world.clock.advance(std::time::Duration::from_secs(1));
    world.changed("PUT", WEB, json!({"name": "Shop"})).await;
    assert_eq!(world.revert(&renamed, &world.root()).await.refusal(), (409, "changed_again".to_owned()));
    world.end().await;
}

#[tokio::test]
async fn secrets_are_not_recorded_and_some_changes_have_no_revert() {
    let world = World::recording_changes().await;
    let smtp = |password| json!({"settings": {"smtp": {"host": "a.example", "from": "a@a.example", "password": password}}});
    let api = format!("{ACME}/clients/api");
    for (method, path, body, why) in [
        ("PUT", ACME, smtp("first-secret"), "secret"),
        ("PUT", ACME, smtp("second-secret"), "secret"),
        ("PUT", &api, json!({"client_type": "confidential"}), "created"),
        ("POST", &format!("{api}/secret"), json!({}), "secret"),
        ("PUT", &api, json!({}), "empty"),
        ("DELETE", &api, json!({}), "deleted"),
        ("POST", "/v1/admin/keys/rotate", json!({}), "not_recorded"),
    ] {
        let change = world.changed(method, path, body).await;
        assert_eq!(change["no_revert"], why, "{change}");
        assert!(
            !["GCMV1", "-secret", "hash"].iter().any(|part| change["members"].to_string().contains(part)),
            "{change}"
        );
        assert_eq!(world.revert(&change, &world.root()).await.refusal(), (409, "no_revert".to_owned()));
    }
    world.end().await;
}

#[tokio::test]
async fn pages_have_each_change_once_whether_it_was_copied_or_waits() {
    let world = World::recording_changes().await;
    let mut made = Vec::new();
    for number in 0..5 {
        made.insert(
            0,
            world
                .changed("PUT", &format!("{ACME}/clients/paged"), json!({"name": format!("n{number}")}))
                .await,
        );
        if number == 2 {
            world.copy_records().await;
        }
    }
    let (mut listed, mut cursor) = (Vec::new(), Some(String::new()));
    while let Some(after) = cursor {
        let page = world
            .get(&format!("/v1/admin/changes?target=paged&limit=2&cursor={after}"), &world.root())
            .await
            .json();
        listed.extend(page["items"].as_array().unwrap().clone());
        cursor = page["next_cursor"].as_str().map(str::to_owned);
    }
    assert_eq!(listed, made);
    // As the first release copies it.
    world.sql("UPDATE audit_events SET difference = NULL").await;
    let old =
        world.get(&format!("/v1/admin/changes/{}", text_of(&made[4], "id")), &world.root()).await.json();
    assert_eq!((&old["actor"], &old["no_revert"]), (&made[4]["actor"], &json!("not_recorded")));
    world.end().await;
}

#[tokio::test]
async fn a_tenants_admin_reverts_only_what_they_could_write() {
    let world = World::recording_changes().await;
    let admin = world.holder_of(ADMIN).await.access;
    let foreign = world.changed("PUT", "/v1/admin/tenants/local", json!({"name": "Ours"})).await;
    let reserved = world.changed("PUT", ACME, json!({"settings": {"discoveryEndpoints": "tenant"}})).await;
    let own = world.changed("PUT", WEB, json!({"name": "Shop"})).await;
    for _waiting_then_copied in 0..2 {
        assert_eq!(world.revert(&foreign, &admin).await.refusal(), (404, "change_not_found".to_owned()));
        assert_eq!(
            world.get(&format!("/v1/admin/changes/{}", text_of(&foreign, "id")), &admin).await.status,
            404
        );
        assert_eq!(world.revert(&reserved, &admin).await.refusal(), (403, "forbidden".to_owned()));
        let listed = world.get("/v1/admin/changes", &admin).await.json();
        assert!(
            listed["items"].as_array().unwrap().iter().all(|change| change["tenant_id"] == "acme"),
            "{listed}"
        );
        world.copy_records().await;
    }
    assert_eq!(world.revert(&own, &admin).await.status, 200);
    // Their own write would close the node's network to the relay.
    let relay = async |smtp| world.changed("PUT", ACME, json!({"settings": {"smtp": smtp}})).await;
    relay(json!({"host": "relay.internal", "from": "a@a.example"})).await;
    assert_eq!(world.revert(&relay(Value::Null).await, &admin).await.status, 403);
    world.end().await;
}

#[tokio::test]
async fn a_newer_secret_does_not_go_to_a_former_address() {
    let world = World::recording_changes().await;
    let smtp = async |smtp| world.changed("PUT", ACME, json!({"settings": {"smtp": smtp}})).await;
    smtp(json!({"host": "a.example", "from": "a@a.example", "password": "for a"})).await;
    assert_eq!(world.revert(&smtp(json!({"host": "typo.example"})).await, &world.root()).await.status, 200);
    let moved = smtp(json!({"host": "b.example"})).await;
    smtp(json!({"password": "for b"})).await;
    assert_eq!(world.revert(&moved, &world.root()).await.refusal(), (409, "changed_again".to_owned()));
    world.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_command_line_lists_shows_and_reverts() {
    let world = World::recording_changes().await;
    let id = text_of(&world.changed("PUT", WEB, json!({"name": "Wrong"})).await, "id");
    let (url, root) = (serve(world.router.clone(), &[]).await.0, world.root());
    for (command, code, words) in [
        ("list --tenant acme --target web".to_owned(), 0, id.as_str()),
        (format!("show {id}"), 0, "name\n  - \"web\"\n  + \"Wrong\"\n"),
        (format!("revert {id}"), 0, "name\n  - \"Wrong\"\n  + \"web\"\n"),
        (format!("revert {id}"), 4, "name was changed again"),
        ("show 42".to_owned(), 2, "has the form 42-9f3ac1"),
    ] {
        let run =
            ran(&url, &std::env::temp_dir(), &format!("hellojohn changes {command}"), Some(&root)).await;
        let told = run.out + &run.err;
        assert!(run.code == code && told.contains(words), "{command}: {} {told}", run.code);
    }
    world.end().await;
}
