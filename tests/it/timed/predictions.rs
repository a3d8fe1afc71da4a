//! The time that `plan` takes in a large tenant.

use std::time::Duration;

use serde_json::{Map, json};
use tokio::time::Instant;

use crate::world::World;

#[tokio::test]
async fn a_prediction_for_100_000_users_and_100_applications_takes_under_five_seconds() {
    let world = World::new().await;
    world.wait_for_newest_format().await;
    // Each user is in one of 50 teams and in one of 19 projects, which makes 950 combinations.
    let users = "WITH numbered AS MATERIALIZED (SELECT n, gen_random_uuid() AS id FROM generate_series(1, 100000) n), \
        made AS (INSERT INTO users (tenant, id, email, email_key, created_at, updated_at) \
            SELECT 'acme', id, n || '@x.example', n || '@x.example', now(), now() FROM numbered) \
        INSERT INTO user_roles (tenant, user_id, role, granted_at) \
        SELECT 'acme', id, role, now() FROM numbered, unnest(ARRAY['team' || n % 50, 'project' || n % 19]) role";
    world.sql(users).await;
    world.sql("ANALYZE").await;
    let files = |included: &[&str]| {
        let client = |n: usize| {
            (format!("app{n}"), json!({"access": {"allow": ["staff", format!("project{}", n % 19)]}}))
        };
        let groups = json!({"staff": {}, "team0": {"roles": included}});
        json!({"tenant": {"settings": {"groups": groups}}, "clients": (0..100).map(client).collect::<Map<_, _>>()})
    };
    let (token, request) = (world.root(), json!({"files": files(&["staff"])}));
    assert_eq!(world.ask("POST", "/v1/admin/tenants/acme/apply", &token, request).await.status, 204);

    let (request, start) = (json!({"tenants": {"acme": files(&[])}}), Instant::now());
    let plans = world.ask("POST", "/v1/admin/plan", &token, request).await.json();
    let (took, access) = (start.elapsed(), &plans["items"][0]["access"]);
    println!("the plan took {took:?}");
    assert_eq!(access["applications"].as_array().map(Vec::len), Some(100), "{access}");
    assert!(took < Duration::from_secs(5), "{took:?}");
    world.end().await;
}
