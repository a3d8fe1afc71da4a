//! Three nodes without a user database, with one for all tenants, with one for each tenant, and restored from
//! a snapshot. Each step of a person is at another node.

use serde_json::{Value, json};

use crate::cluster::members::until_done;
use crate::cluster::snapshots::{JWKS, json_output, restore, save};
use crate::cluster::{PASSWORD, make_acme, wait_everywhere};
use crate::harness::api::{NodeAnswer, NodeApi};
use crate::harness::cluster::{NAMES, ProcessCluster};
use crate::harness::postgres::TestDb;

const ANN: &str = "ann@example.test";

/// A person's id and tokens.
struct UserTokens {
    id: String,
    access: String,
    refresh: String,
}

fn text(answer: &Value, member: &str) -> String {
    assert!(answer[member].is_string(), "{member}: {answer}");
    answer[member].as_str().unwrap().to_owned()
}

/// Body of a registration or login in a tenant.
fn in_tenant(tenant: &str, email: &str, password: &str) -> Value {
    json!({"tenant_id": tenant, "client_id": "web", "email": email, "password": password})
}

fn nodes(cluster: &ProcessCluster) -> [NodeApi; 3] {
    NAMES.map(|name| cluster.api(name))
}

/// The tenant with the client `web`, at every node.
async fn make_tenant(cluster: &ProcessCluster, token: &str, tenant: &str, settings: Value) {
    let path = format!("/v1/admin/tenants/{tenant}");
    cluster.put(token, &path, &json!({"name": tenant, "settings": settings})).await;
    let client = json!({"client_type": "public", "scopes": ["openid", "profile", "email"]});
    let index = cluster.put(token, &format!("{path}/clients/web"), &client).await;
    wait_everywhere(cluster, index).await;
}

async fn log_in(api: &NodeApi, tenant: &str, email: &str, password: &str) -> Value {
    api.post("/v1/auth/login", in_tenant(tenant, email, password)).await.expect(200).json()
}

/// Registers at one node, logs in at the next, refreshes at the third, and checks the token at all of them.
async fn use_every_node(cluster: &ProcessCluster, tenant: &str, email: &str, password: &str) -> UserTokens {
    let [one, two, three] = nodes(cluster);
    let body = in_tenant(tenant, email, password);
    let registered = one.post("/v1/auth/register", body).await.expect(201).json();
    let login = log_in(&two, tenant, email, password).await;
    let exchanged = json!({"refresh_token": text(&login, "refresh_token")});
    let refreshed = three.post("/v1/auth/refresh", exchanged).await.expect(200).json();
    let id = text(&registered["user"], "id");
    let session = UserTokens {
        id,
        access: text(&refreshed, "access_token"),
        refresh: text(&refreshed, "refresh_token"),
    };
    is_known(cluster, &session).await;
    session
}

/// Every node accepts the access token.
async fn is_known(cluster: &ProcessCluster, session: &UserTokens) {
    for api in nodes(cluster) {
        let me = api.bearer(&session.access).get("/v1/me").await.expect(200).json();
        assert_eq!(me["user"]["id"], session.id);
    }
}

async fn people_in(db: &TestDb) -> i64 {
    sqlx::query_scalar("SELECT count(*) FROM users").fetch_one(&mut db.connection().await).await.unwrap()
}

/// The answer says what is missing and when to try again.
fn names_the_missing_database(answer: &NodeAnswer) {
    assert_eq!((answer.status, answer.code().as_str()), (503, "storage_unavailable"), "{answer:?}");
    assert!(answer.header("retry-after").is_some(), "{answer:?}");
    let detail = text(&answer.json(), "detail");
    assert!(detail.contains("STORAGE_DSN"), "{detail}");
}

/// The control plane works, and requests that need a person name the missing database.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_a_user_database_the_control_plane_works_and_people_are_refused_with_the_reason() {
    let (cluster, token) = ProcessCluster::start_without_database().await;
    wait_everywhere(&cluster, make_acme(&cluster, &token).await).await;
    let leader = cluster.api(cluster.leader().await).bearer(&token);
    let rotated = leader.post("/v1/admin/keys/rotate", json!({"graceSeconds": 3600})).await.expect(200);
    wait_everywhere(&cluster, rotated.header("x-applied-index").unwrap().parse().unwrap()).await;

    let mut published = Vec::new();
    for api in nodes(&cluster) {
        let ready = api.get("/readyz").await.expect(200).json();
        assert_eq!(ready["checks"]["db"], "disabled", "{ready}");
        let discovery = api.get("/.well-known/openid-configuration").await.expect(200).json();
        assert_eq!(discovery["issuer"], cluster.issuer());
        let mut sets = Vec::new();
        for path in JWKS {
            sets.push(api.get(path).await.expect(200).body);
        }
        published.push(sets);
        let admin = api.bearer(&token);
        assert_eq!(admin.get("/v1/admin/ping").await.expect(200).json()["tenant"], "_system");
        assert_eq!(admin.get("/v1/admin/tenants/acme").await.expect(200).json()["slug"], "acme");
        for what in ["test-connection", "migrate"] {
            let path = format!("/v1/admin/tenants/acme/user-store/{what}");
            assert_eq!(admin.post(&path, json!({})).await.expect(501).code(), "tenant_db_missing");
        }

        let person = in_tenant("acme", ANN, PASSWORD);
        for path in ["/v1/auth/register", "/v1/auth/login"] {
            names_the_missing_database(&api.post(path, person.clone()).await);
        }
        let forgot = json!({"tenant_id": "acme", "client_id": "web", "email": ANN});
        names_the_missing_database(&api.post("/v1/auth/forgot", forgot).await);
        names_the_missing_database(&admin.get("/v1/admin/users?tenant_id=acme").await);
    }
    assert!(published.iter().all(|sets| *sets == published[0]), "byte-identical key sets");
    let kid = text(&rotated.json(), "kid");
    assert!(String::from_utf8_lossy(&published[0][0]).contains(&kid), "the new key is published");
}

/// The same email address is a different person in each tenant.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tenants_in_one_database_have_their_own_people() {
    let cluster = ProcessCluster::start().await;
    let token = cluster.mint_token();
    for tenant in ["acme", "beta"] {
        make_tenant(&cluster, &token, tenant, json!({})).await;
    }
    are_apart(&cluster).await;
    assert_eq!(people_in(cluster.db.as_ref().unwrap()).await, 2);
}

/// The same email address is a different person in `acme` and in `beta`.
async fn are_apart(cluster: &ProcessCluster) {
    let here = use_every_node(cluster, "acme", ANN, PASSWORD).await;
    let there = use_every_node(cluster, "beta", ANN, "another horse, battery").await;
    assert_ne!(here.id, there.id);
    let [one, two, three] = nodes(cluster);
    let swapped = in_tenant("beta", ANN, PASSWORD);
    assert_eq!(three.post("/v1/auth/login", swapped).await.expect(401).code(), "invalid_credentials");
    let moved = json!({"refresh_token": here.refresh, "tenant_id": "beta"});
    assert_eq!(two.post("/v1/auth/refresh", moved).await.expect(401).code(), "invalid_refresh_token");
    // A logout in one tenant does not end the session in the other.
    let session = json!({"refresh_token": here.refresh});
    one.bearer(&here.access).post("/v1/auth/logout", session.clone()).await.expect(204);
    for api in [two, three] {
        api.bearer(&here.access).get("/v1/me").await.expect(401);
        api.post("/v1/auth/refresh", session.clone()).await.expect(401);
    }
    is_known(cluster, &there).await;
}

/// The schema of each database is created through the nodes, each database has only its tenant's people, and
/// a tenant without a database cannot use another one.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tenants_with_their_own_databases_use_only_those() {
    let databases = [("acme", TestDb::empty().await), ("beta", TestDb::empty().await)];
    let (cluster, token) = ProcessCluster::start_without_database().await;
    let [one, two, three] = nodes(&cluster).map(|api| api.bearer(&token));
    for (tenant, db) in &databases {
        make_tenant(&cluster, &token, tenant, json!({"userStore": {"dsn": db.dsn()}})).await;
        let path = format!("/v1/admin/tenants/{tenant}/user-store");
        let tested = async |api: &NodeApi| {
            api.post(&format!("{path}/test-connection"), json!({})).await.expect(200).json()
        };
        let before = tested(&one).await;
        assert_eq!(before["migrations"], "pending", "{before}");
        let too_early = two.post("/v1/auth/login", in_tenant(tenant, ANN, PASSWORD)).await;
        assert_eq!(too_early.status, 503, "{too_early:?}");
        let migrate = format!("{path}/migrate");
        let migrated = two.post(&migrate, json!({})).await.expect(200).json();
        assert_eq!(migrated["applied"], before["pending"]);
        assert_eq!(three.post(&migrate, json!({})).await.expect(200).json(), json!({"applied": 0}));
        assert_eq!(tested(&three).await["migrations"], "current");
    }
    make_tenant(&cluster, &token, "homeless", json!({})).await;

    are_apart(&cluster).await;
    for (tenant, db) in &databases {
        assert_eq!(people_in(db).await, 1, "{tenant}");
    }
    for api in nodes(&cluster) {
        let person = in_tenant("homeless", ANN, PASSWORD);
        names_the_missing_database(&api.post("/v1/auth/register", person).await);
        // A missing tenant database does not make a node unready.
        api.get("/readyz").await.expect(200);
    }
}

/// The `kid` in the head of a token.
fn kid(token: &str) -> String {
    let head = token.split('.').next().unwrap();
    let head = data_encoding::BASE64URL_NOPAD.decode(head.as_bytes()).unwrap();
    text(&serde_json::from_slice(&head).unwrap(), "kid")
}

/// Kills all nodes, removes their disks, and creates a new cluster of three from the archive, as
/// docs/operate/recovery.md says.
async fn made_anew(cluster: &mut ProcessCluster, archive: &std::path::Path) {
    for name in NAMES {
        cluster.kill9(name);
        std::fs::remove_dir_all(cluster.root(name)).unwrap();
    }
    json_output(&restore(archive, &cluster.root("node1"), "node1"));
    cluster.start_node("node1");
    assert_eq!(cluster.leader().await, "node1");
    let ready = cluster.ready("node1").await;
    cluster.projected("node1", ready["raft"]["applied_index"].as_u64().unwrap()).await;
    let token = cluster.mint_token();
    for name in ["node2", "node3"] {
        cluster.start_node(name);
        cluster
            .until(name, "told that it is no member", |answer| {
                answer.json()["cluster"]["waiting"].to_string().contains("members add")
            })
            .await;
        let members = "/v1/admin/cluster/members";
        until_done(cluster, &token, members, json!({"name": name})).await;
        cluster.ready(name).await;
        until_done(cluster, &token, &format!("{members}/{name}/promote"), json!({})).await;
    }
}

/// After a restore everybody with an account can log in, and sessions continue, also with tokens of the
/// previous key until its grace is removed. Both with the global keys and with those of a tenant.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn accounts_and_tokens_are_valid_after_a_rotation_and_a_restore() {
    let mut cluster = ProcessCluster::start().await;
    let token = cluster.mint_token();
    make_tenant(&cluster, &token, "acme", json!({})).await;
    make_tenant(&cluster, &token, "beta", json!({"issuerMode": "path"})).await;
    let tenants = [("acme", "/v1/admin/keys/rotate"), ("beta", "/v1/admin/tenants/beta/keys/rotate")];
    let mut sessions = Vec::new();
    for (tenant, rotate) in tenants {
        let before = use_every_node(&cluster, tenant, ANN, PASSWORD).await;
        let leader = cluster.api(cluster.leader().await).bearer(&token);
        let rotated = leader.post(rotate, json!({"graceSeconds": 3600})).await.expect(200);
        wait_everywhere(&cluster, rotated.header("x-applied-index").unwrap().parse().unwrap()).await;
        let after = use_every_node(&cluster, tenant, "bob@example.test", PASSWORD).await;
        assert_eq!(kid(&after.access), text(&rotated.json(), "kid"));
        assert_ne!(kid(&before.access), kid(&after.access));
        sessions.push((tenant, rotate, before, after));
    }
    let published = nodes(&cluster)[0].get(JWKS[0]).await.expect(200).body;
    let archive = cluster.dir.path().join("rotated.snap");
    save(&cluster, "node2", &token, &archive);
    let old = cluster.readyz("node1").await.unwrap().json()["cluster"]["cluster_id"].clone();

    made_anew(&mut cluster, &archive).await;
    let token = cluster.mint_token();
    let apis = nodes(&cluster);
    let [one, two, three] = &apis;
    for (tenant, _, before, after) in &sessions {
        for session in [before, after] {
            is_known(&cluster, session).await;
        }
        let exchanged = json!({"refresh_token": before.refresh});
        let refreshed = three.post("/v1/auth/refresh", exchanged).await.expect(200).json();
        assert_eq!(kid(&text(&refreshed, "access_token")), kid(&after.access), "{tenant}");
        let login = log_in(two, tenant, ANN, PASSWORD).await;
        one.bearer(&text(&login, "access_token")).get("/v1/me").await.expect(200);
        use_every_node(&cluster, tenant, "new@example.test", PASSWORD).await;
    }
    for api in &apis {
        let ready = api.get("/readyz").await.expect(200).json();
        assert_ne!(ready["cluster"]["cluster_id"], old);
        assert_eq!(api.get(JWKS[0]).await.expect(200).body, published);
    }
    // A rotation without a grace also ends the grace of this tenant's earlier keys.
    let leader = cluster.api(cluster.leader().await).bearer(&token);
    for (tenant, rotate, before, after) in &sessions[1..] {
        let rotated = leader.post(rotate, json!({"graceSeconds": 0})).await.expect(200);
        wait_everywhere(&cluster, rotated.header("x-applied-index").unwrap().parse().unwrap()).await;
        for (api, session) in apis.iter().flat_map(|api| [(api, before), (api, after)]) {
            let refused = api.bearer(&session.access).get("/v1/me").await.expect(401);
            assert_eq!(refused.code(), "invalid_token", "{tenant}");
        }
    }
    is_known(&cluster, &sessions[0].2).await;
}
