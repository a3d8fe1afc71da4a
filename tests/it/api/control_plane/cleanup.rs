//! Deleted tenants and clients: their rows in the user database are revoked, at once or by the job.

use std::sync::Arc;

use hellojohn_cluster::Sealing;
use hellojohn_control::documents::ClientPatch;
use hellojohn_control::{ClientId, Slug};
use hellojohn_crypto::sealed::Sealer;
use hellojohn_domain::runtime::rng::OsRng;
use hellojohn_service::upkeep::TokenCleanup;
use hellojohn_service::user_store::UserStores;
use hellojohn_store::pg::sessions::live_clients::LiveSessions;
use hellojohn_store::{Dsn, PoolSettings, Pools};
use serde_json::{Value, json};

use crate::harness::node::{SECRETBOX_KEY, SIGNING_KEY, TestNode, write_context};
use crate::harness::postgres::TestDb;

const ACME: &str = "/v1/admin/tenants/acme";

/// User databases that do not answer: nobody listens at their socket.
fn unreachable_stores(node: &TestNode) -> UserStores {
    let sealing = Sealing::new(
        Arc::new(Sealer::signing(SIGNING_KEY).unwrap()),
        Arc::new(Sealer::secretbox(SECRETBOX_KEY).unwrap()),
        Arc::new(OsRng),
    );
    let dsn = Dsn::parse("postgres://nobody@localhost/none?host=/nonexistent").unwrap();
    let pools = Pools::new(PoolSettings::default(), Some(&dsn));
    UserStores::new(node.assembled.plane.clone(), Arc::new(pools), sealing)
}

async fn node(db: &TestDb) -> TestNode {
    let node = TestNode::with(&[("STORAGE_DSN", &db.dsn()), ("REGISTER_AUTO_LOGIN", "1")]).await;
    node.call("PUT", ACME, json!({})).await;
    node
}

/// Makes the client and a session of somebody there.
async fn session(node: &TestNode, client: &str) {
    let made = node.call("PUT", &format!("{ACME}/clients/{client}"), json!({"scopes": ["openid"]})).await;
    assert_eq!(made.status, 201, "{:?}", made.json());
    let person = json!({"tenant_id": "acme", "client_id": client, "email": format!("{client}@acme.example"),
        "password": "correct horse battery"});
    let registered = node.call("POST", "/v1/auth/register", person).await;
    assert_eq!(registered.status, 201, "{:?}", registered.json());
    assert!(registered.json()["refresh_token"].is_string(), "{:?}", registered.json());
}

async fn live(db: &TestDb) -> usize {
    db.database().live_clients(LiveSessions::Families, None, 1000).await.unwrap().len()
}

#[tokio::test]
async fn a_deletion_answers_after_the_rows_are_revoked() {
    let db = TestDb::new().await;
    let node = node(&db).await;
    for client in ["web", "app", "cli"] {
        session(&node, client).await;
    }
    assert_eq!(live(&db).await, 3);
    assert_eq!(node.call("POST", &format!("{ACME}/clients/cli/revoke"), Value::Null).await.status, 204);
    assert_eq!(live(&db).await, 2);
    assert_eq!(node.call("DELETE", &format!("{ACME}/clients/web"), Value::Null).await.status, 204);
    assert_eq!(live(&db).await, 1);
    assert_eq!(node.call("DELETE", ACME, Value::Null).await.status, 204);
    assert_eq!(live(&db).await, 0);
}

/// The job may run any number of times.
#[tokio::test]
async fn the_job_revokes_what_a_deletion_had_to_leave_and_nothing_else() {
    let db = TestDb::new().await;
    let node = node(&db).await;
    for client in ["web", "app"] {
        session(&node, client).await;
    }
    let unreachable = unreachable_stores(&node);
    let (catalogue, stores) =
        (&node.assembled.services.state.control_plane, &node.assembled.services.state.stores);
    let (acme, web) = (Slug::parse("acme").unwrap(), ClientId::parse("web").unwrap());
    let deleted = catalogue.delete_client(&write_context(), &acme, &web, &unreachable).await.unwrap();
    assert_eq!(deleted.cleanup, TokenCleanup::Pending);
    assert_eq!(live(&db).await, 2);
    for _ in 0..2 {
        catalogue.revoke_orphans(stores).await.unwrap();
        assert_eq!(live(&db).await, 1, "the other client is left alone");
    }
    let off: ClientPatch = serde_json::from_value(json!({"enabled": false})).unwrap();
    let app = ClientId::parse("app").unwrap();
    catalogue.put_client(&write_context(), &acme, &app, off, None, &unreachable).await.unwrap();
    assert_eq!(live(&db).await, 1);
    catalogue.revoke_orphans(stores).await.unwrap();
    assert_eq!(live(&db).await, 0, "a client that is switched off has no sessions");
    session(&node, "api").await;
    let off = serde_json::from_value(json!({"status": "suspended"})).unwrap();
    catalogue.put_tenant(&write_context(), &acme, off, &unreachable).await.unwrap();
    assert_eq!(live(&db).await, 1);
    catalogue.revoke_orphans(stores).await.unwrap();
    assert_eq!(live(&db).await, 0, "a tenant that is suspended has no sessions");
    let on = || serde_json::from_value(json!({"status": "active"})).unwrap();
    let refused = catalogue.put_tenant(&write_context(), &acme, on(), &unreachable).await.unwrap_err();
    assert_eq!(refused.code().as_str(), "storage_unavailable", "its sessions might come back");
    catalogue.put_tenant(&write_context(), &acme, on(), stores).await.unwrap();
    session(&node, "new").await;
    let deleted = catalogue.delete_tenant(&write_context(), &acme, &unreachable).await.unwrap();
    assert_eq!(deleted.cleanup, TokenCleanup::Pending);
    catalogue.revoke_orphans(stores).await.unwrap();
    assert_eq!(live(&db).await, 0);
}
