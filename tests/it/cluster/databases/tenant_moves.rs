//! A tenant moves while its users and those of another tenant work, and its leader is killed at the worst time.

use std::cell::Cell;
use std::time::Duration;

use serde_json::json;

use crate::cluster::PASSWORD;
use crate::cluster::account_at_every_node::text;
use crate::cluster::backups::{path_in, start_with};
use crate::harness::cluster::PATIENCE;
use crate::harness::node::until;
use crate::harness::postgres::TestDb;
use crate::harness::process::{BINARY, start_process};

async fn number(db: &TestDb, query: &'static str) -> i64 {
    sqlx::query_scalar(query).fetch_one(&mut db.connection().await).await.unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_request_fails_although_the_leader_is_killed_while_the_tenant_is_closed() {
    const USERS: &str = "SELECT count(*) FROM users WHERE tenant = 'acme'";
    let (mut cluster, own) = (start_with(&[("acme", None), ("other", None)]).await, TestDb::empty().await);
    let (leader, follower) = (cluster.leader().await, cluster.followers().await[0]);
    let (api, mut env, is_done) = (cluster.api(follower), cluster.env(follower), Cell::new(false));
    env.insert("HELLOJOHN_BEARER".to_owned(), cluster.mint_token());
    let work = async |tenant: &str| {
        let user = |n| json!({"tenant_id": tenant, "client_id": "web", "email": format!("user{n}@example.com"), "password": PASSWORD});
        api.post("/v1/auth/register", user(0)).await.expect(201);
        let (mut tokens, mut users) = (api.post("/v1/auth/login", user(0)).await.expect(200), 1);
        while !is_done.get() {
            tokens = api
                .post("/v1/auth/refresh", json!({"refresh_token": text(&tokens, "refresh_token")}))
                .await
                .expect(200);
            api.post("/v1/auth/register", user(users)).await.expect(201);
            users += 1;
            // Limits the load, so that the nodes keep their heartbeats on two cores.
            tokio::time::sleep(Duration::from_millis(150)).await;
        }
        users
    };
    let moves = async {
        let file = path_in(&cluster, "acme.dsn");
        std::fs::write(&file, own.dsn() + "\r\n").unwrap();
        for (target, kills) in [(format!("--to-dsn-file={file}"), true), ("--to-global".to_owned(), false)] {
            let log = cluster.dir.path().join(format!("move-{kills}.log"));
            let mut command =
                start_process(BINARY, &["--env", "tenants", "move", "acme", &target], &env, &log);
            if kills {
                let closed = "SELECT count(*) FROM tenant_moves WHERE state <> 'copying'";
                until("the closing", || async { number(cluster.db.as_ref().unwrap(), closed).await > 0 })
                    .await;
                cluster.kill9(leader);
            }
            let ended = tokio::task::spawn_blocking(move || (command.wait(PATIENCE * 3), command.log_text()));
            let (status, output) = ended.await.unwrap();
            assert!(status.is_some_and(|status| status.success()), "{output}");
            assert_eq!(number(&own, USERS).await > 0, kills, "{output}");
        }
        is_done.set(true);
    };
    let (users, ..) = Box::pin(futures::future::join3(work("acme"), work("other"), moves)).await;
    assert_eq!(number(cluster.db.as_ref().unwrap(), USERS).await, users);
}
