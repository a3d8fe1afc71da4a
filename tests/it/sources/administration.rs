//! Providers, directories, SCIM sources and setup links, one by one.

use serde_json::{Value, json};

use crate::world::{World, text_of};

const ACME: &str = "/v1/admin/tenants/acme";
const PROVIDERS: &str = "/v1/admin/tenants/acme/settings/socialProviders";

/// Inserts organizations with the numbers up to this one into `tenant`. Their ids are their numbers.
pub(crate) async fn insert_organizations(world: &World, tenant: &str, count: i32) {
    let statement = "INSERT INTO organizations (tenant, id, slug, name, name_key, is_active, custom, created_at, updated_at) \
        SELECT $1, lpad(n::text, 32, '0')::uuid, 'c' || n, 'c' || n, 'c' || n, true, '{}', now(), now() \
        FROM generate_series(1, $2) n";
    let mut connection = world.db.connection().await;
    sqlx::query(statement).bind(tenant).bind(count).execute(&mut connection).await.unwrap();
}

fn organization(number: i32) -> String {
    format!("org_{number:032}")
}

pub(crate) fn provider_of(number: i32) -> Value {
    json!({"kind": "oidc", "issuer": "https://op.example", "clientId": "us", "clientSecret": "secret", "button": false,
        "ssoOnly": true, "trustedEmailDomains": [format!("c{number}.example")], "organization": organization(number)})
}

async fn world_with_organizations() -> World {
    let world = World::new().await;
    world.wait_for_newest_format().await;
    world.put_tenant("acme", json!({"settings": {"organizations": {}}})).await;
    world.register("acme", "ann@example.com").await;
    insert_organizations(&world, "acme", 2).await;
    world
}

#[tokio::test]
async fn one_source_is_written_listed_and_deleted_and_apply_spares_those_of_organizations() {
    let world = world_with_organizations().await;
    let root = world.root();
    let own = json!({"kind": "google", "clientId": "us"});
    for (name, provider) in [("c1", provider_of(1)), ("c2", provider_of(2)), ("own", own)] {
        let made = world.ask("PUT", &format!("{PROVIDERS}/{name}"), &root, provider).await;
        assert_eq!(made.status, 201, "{}", made.text());
    }
    let first = format!("{PROVIDERS}/c1");
    let shown = world.get(&first, &root).await.json();
    assert_eq!((&shown["clientSecretSet"], shown.get("clientSecret")), (&json!(true), None));
    assert_eq!(world.ask("PUT", &first, &root, shown.clone()).await.json(), shown);
    let tenant = world.get(ACME, &root).await.json();
    assert_eq!(tenant["settings"]["socialProviders"]["c1"]["organization"], organization(1));

    let names = async |query: &str| {
        let page = world.get(&format!("{PROVIDERS}?{query}"), &root).await.json();
        page["items"].as_array().unwrap().iter().map(|item| text_of(item, "name")).collect::<Vec<_>>()
    };
    let cursor = text_of(&world.get(&format!("{PROVIDERS}?limit=1"), &root).await.json(), "next_cursor");
    assert_eq!(names(&format!("cursor={cursor}")).await, ["c2", "own"]);
    assert_eq!(names(&format!("organization={}", organization(2))).await, ["c2"]);

    let files = json!({"tenant": {"settings": {"organizations": {}}}});
    let applied =
        world.ask("POST", &format!("{ACME}/apply"), &root, json!({"files": files, "prune": true})).await;
    assert_eq!(applied.status, 204, "{}", applied.text());
    assert_eq!(names("").await, ["c1", "c2"]);
    assert!(!world.get(&format!("{ACME}/export"), &root).await.text().contains("c1.example"));

    assert_eq!(world.ask("DELETE", &first, &root, Value::Null).await.status, 204);
    let again = world.ask("DELETE", &first, &root, Value::Null).await;
    assert_eq!(again.refusal(), (404, "source_not_found".to_owned()));
    assert_eq!(names("").await, ["c2"]);
    world.end().await;
}
