//! The members of a group are in PostgreSQL, so a change holds at every node at once and needs no quorum.

use serde_json::json;

use super::account_at_every_node::{EMAIL, text};
use super::{login, person, wait_everywhere, with_acme};
use crate::harness::cluster::NAMES;

const MEMBERS: &str = "/v1/admin/tenants/acme/groups/staff/members";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removed_member_cannot_refresh_at_any_node_even_without_a_quorum() {
    let (mut cluster, token) = with_acme().await;
    cluster.put(&token, "/v1/admin/tenants/acme/groups/staff", &json!({})).await;
    let access = json!({"access": {"allow": ["staff"]}});
    wait_everywhere(&cluster, cluster.put(&token, "/v1/admin/tenants/acme/clients/web", &access).await).await;
    let survivor = cluster.followers().await[0];
    let (api, admin) = (cluster.api(survivor), cluster.api(survivor).bearer(&token));
    let id = api.post("/v1/auth/register", person(EMAIL)).await.expect(201).json()["user"]["id"].clone();

    for running in [&NAMES[..], &[survivor][..]] {
        for name in NAMES.iter().filter(|name| !running.contains(name)) {
            cluster.kill9(name);
        }
        for name in running {
            let node = cluster.api(name);
            admin.post(MEMBERS, json!({"add": [id]})).await.expect(204);
            let refresh = text(&login(&node, EMAIL).await, "refresh_token");
            admin.post(MEMBERS, json!({"remove": [id]})).await.expect(204);
            node.post("/v1/auth/refresh", json!({"refresh_token": refresh})).await.expect(401);
            node.post("/v1/auth/login", person(EMAIL)).await.expect(403);
        }
    }
}
