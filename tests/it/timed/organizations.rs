//! The cost of logins and writes in a tenant with many organizations.

use serde_json::{Map, Value, json};

use crate::sources::administration::{insert_organizations, provider_of};
use crate::world::World;

/// The user and system time of this process, in clock ticks.
fn processor_ticks() -> u32 {
    let status = std::fs::read_to_string("/proc/self/stat").unwrap();
    let fields = status.rsplit(')').next().unwrap().split_whitespace();
    fields.skip(11).take(2).map(|ticks| ticks.parse::<u32>().unwrap()).sum()
}

/// A tenant with 10,000 organizations takes at most a tenth more of the node's processor time than one with ten.
#[tokio::test]
async fn the_cost_of_10000_organizations() {
    const TENANTS: [(&str, i32); 2] = [("few", 10), ("many", 10_000)];
    let world = World::new().await;
    world.wait_for_newest_format().await;
    for (tenant, count) in TENANTS {
        world.put_tenant(tenant, json!({"settings": {"organizations": {}}})).await;
        world.put_client(tenant, "web", json!({"scopes": ["openid"]})).await;
        world.register(tenant, "ann@example.com").await;
        insert_organizations(&world, tenant, count).await;
        let numbers: Vec<i32> = (1..=count / 5).collect();
        for chunk in numbers.chunks(100) {
            let providers: Map<String, Value> =
                chunk.iter().map(|n| (format!("c{n}"), provider_of(*n))).collect();
            world.put_tenant(tenant, json!({"settings": {"socialProviders": providers}})).await;
        }
    }
    let root = world.root();
    let mut too_costly = Vec::new();
    for work in ["login", "provider", "setting", "client"] {
        let mut ticks = [0_u32; 2];
        // The tenants take many short turns, so that a growing log or a busy moment costs both the same.
        for round in 0..50 {
            for ((tenant, _), sum) in TENANTS.into_iter().zip(&mut ticks) {
                let start = processor_ticks();
                for step in 0..20 {
                    let name = format!("Name {round} {step}");
                    let (path, patch) = match work {
                        "provider" => ("/settings/socialProviders/c1", json!({"displayName": name})),
                        "setting" => ("", json!({"settings": {"branding": {"displayName": name}}})),
                        "client" => ("/clients/web", json!({"name": name})),
                        _ => {
                            world.login(tenant, "ann@example.com").await;
                            continue;
                        }
                    };
                    let answer =
                        world.ask("PUT", &format!("/v1/admin/tenants/{tenant}{path}"), &root, patch).await;
                    assert_eq!(answer.status, 200, "{}", answer.text());
                }
                *sum += processor_ticks() - start;
            }
        }
        let [few, many] = ticks.map(f64::from);
        println!("{work}: {few} ticks with ten, {many} with 10,000, ratio {:.2}", many / few);
        if many > few * 1.1 {
            too_costly.push(work);
        }
    }
    assert_eq!(too_costly, [""; 0]);
    world.end().await;
}
