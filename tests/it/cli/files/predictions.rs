//! What `plan` says about who gains and who loses access.

use std::collections::BTreeSet;

use hellojohn_store::{PoolSettings, Pools};
use proptest::prelude::*;
use proptest::sample::subsequence;
use proptest::strategy::ValueTree as _;
use serde_json::{Map, Value, json};

use super::{Checkout, assert_has};
use crate::access::model::seeded_runner;
use crate::world::{Choice, PASSWORD, World, call, send};

const CLIENTS: [&str; 3] = ["git", "web", "wiki"];
/// The roles of each user. Users with the same roles differ in their accounts, or not at all.
const USERS: [&[&str]; 8] = [&[], &["a"], &["a"], &["a"], &["a"], &["b"], &["c"], &["b", "c"]];

fn client_files() -> impl Strategy<Value = Value> {
    let allowed = prop::option::weighted(0.75, subsequence(vec!["a", "b", "c"], 0..=2));
    (allowed, prop::bool::weighted(0.9), prop::bool::weighted(0.25)).prop_map(
        |(allowed, enabled, verified)| {
            let mut client =
                json!({"scopes": ["openid"], "enabled": enabled, "require_verified_email": verified});
            if let Some(allowed) = allowed {
                client["access"] = json!({"allow": allowed});
            }
            client
        },
    )
}

/// Groups that include each other, passwords on or off, and clients that come and go.
fn tenant_files() -> impl Strategy<Value = Value> {
    let clients = prop::collection::vec(prop::option::weighted(0.85, client_files()), CLIENTS.len());
    let included = (subsequence(vec!["b", "c"], 0..=2), subsequence(vec!["c"], 0..=1));
    (clients, included, prop::bool::weighted(0.85)).prop_map(|(clients, (in_a, in_b), password)| {
        let named = CLIENTS.iter().zip(clients);
        let clients: Map<String, Value> = named.filter_map(|(name, file)| Some(((*name).to_owned(), file?))).collect();
        let groups = json!({"a": {"roles": in_a}, "b": {"roles": in_b}, "c": {}});
        json!({"tenant": {"settings": {"groups": groups, "logins": {"password": password}}}, "clients": clients})
    })
}

/// The users whose login succeeds, for each of the [`CLIENTS`].
async fn log_everybody_in(world: &World) -> Vec<BTreeSet<usize>> {
    let mut admitted = Vec::new();
    for client in CLIENTS {
        let mut users = BTreeSet::new();
        for user in 0..USERS.len() {
            let email = format!("u{user}@example.com");
            let login =
                json!({"tenant_id": "acme", "client_id": client, "email": email, "password": PASSWORD});
            let status = world.post("/v1/auth/login", &login).await.status;
            assert!(!status.is_server_error(), "{status}");
            users.extend((status == 200).then_some(user));
        }
        admitted.push(users);
    }
    admitted
}

#[tokio::test]
async fn a_plan_predicts_the_logins_after_its_apply() {
    let world = World::new().await;
    world.wait_for_newest_format().await;
    let token = world.root();
    for (user, roles) in USERS.iter().enumerate() {
        let id = world.session("acme", &format!("u{user}@example.com")).await.claims().sub;
        if !roles.is_empty() {
            assert_eq!(world.change_role(&token, &id, json!({"add": roles})).await.status, 200);
        }
    }
    world.sql("UPDATE users SET email_verified = true WHERE email ~ '^u[1237]@'").await;
    world.sql("UPDATE users SET status = 'disabled' WHERE email = 'u3@example.com'").await;
    let (mut runner, mut before, mut changed) = (seeded_runner(), log_everybody_in(&world).await, 0);
    for _ in 0..10 {
        let files = tenant_files().new_tree(&mut runner).unwrap().current();
        let request = json!({"tenants": {"acme": files}, "prune": true});
        let plans = world.ask("POST", "/v1/admin/plan", &token, request).await.json();
        let request = json!({"files": files, "prune": true});
        let applied = world.ask("POST", "/v1/admin/tenants/acme/apply", &token, request).await;
        assert_eq!(applied.status, 204, "{files}: {}", applied.text());

        let after = log_everybody_in(&world).await;
        let mut real = Vec::new();
        for (client, (old, new)) in CLIENTS.iter().zip(before.iter().zip(&after)) {
            let (gaining, losing) = (new.difference(old).count(), old.difference(new).count());
            real.extend(
                (old != new).then(|| json!({"client_id": client, "gaining": gaining, "losing": losing})),
            );
        }
        assert_eq!(plans["items"][0]["access"]["applications"], json!(real), "{files}: {plans}");
        changed += real.len();
        before = after;
    }
    assert!(changed > 0);
    world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn commands_say_who_has_access_and_who_would_lose_it() {
    let files = Checkout::new().await;
    let world = &files.world;
    world.session("acme", "ann@example.com").await;
    world.register("acme", "bob@example.com").await;
    assert_has(
        &files.run("admin clients users --tenant acme web", 0).await.out,
        &["bob@example.com", "Total: 2"],
    );
    let found =
        files.run("admin clients users --tenant acme web --search bob --sort last_used_at_asc", 0).await.out;
    assert_has(&found, &["bob@example.com", "Total: 1"]);
    let review = files.run("admin access-review --tenant acme", 0).await.out;
    assert_has(
        &review,
        &["\"client_id\"\r\n", "\"ann@example.com\"", "\"bob@example.com\"", "\"(everybody)\""],
    );
    let review = files.run("admin access-review --tenant acme --output json", 0).await.out;
    assert_eq!(
        serde_json::from_str::<Value>(&review).unwrap()["items"][1]["applications"][0]["client_id"],
        "web"
    );
    let csv = files.run("users applications --tenant acme ann@example.com --csv", 0).await.out;
    assert_has(&csv, &["\"client_id\",\"name\",\"through\",\"last_used_at\"\r\n\"web\","]);

    files.write("acme/tenant.yaml", "name: Acme\n");
    files.write("acme/clients/web.yaml", "scopes: [openid]\naccess:\n  allow: [staff]\n");
    files.write("acme/clients/wiki.yaml", "scopes: [openid]\n");
    let effects = ["! acme: web: 2 users lose access\n", "! acme: wiki: 2 users gain access\n"];
    assert_has(&files.run("plan DIR", 6).await.out, &effects);

    let without_database = world.rebuilt(Pools::new(PoolSettings::default(), None), &Choice::default());
    let request = json!({"tenants": {"acme": {"clients": {"web": {"enabled": false}}}}}).to_string();
    let plans =
        send(&without_database, call("POST", "/v1/admin/plan", Some(&files.bearer), &request)).await.json();
    let plan = &plans["items"][0];
    assert!(plan["changes"][0].is_object() && plan["access"]["not_counted"].is_string(), "{plans}");
}
