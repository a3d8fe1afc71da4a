//! Deleted tenants and clients: their rows in the user database are revoked, at once or by the job.

use std::sync::Arc;

use hellojohn_control::documents::ClientPatch;
use hellojohn_control::{ClientId, Slug};
use hellojohn_service::ServiceBase;
use hellojohn_service::control_plane::{ControlPlaneParts, ControlPlaneService};
use hellojohn_service::upkeep::{BulkWorker, TokenCleanup, UpkeepParts, UpkeepService};
use hellojohn_service::user_store::UserStores;
use hellojohn_store::pg::sessions::live_clients::LiveSessions;
use hellojohn_store::{Dsn, PoolSettings, Pools};
use serde_json::{Value, json};

use crate::harness::node::{TestNode, write_context};
use crate::harness::postgres::TestDb;

const ACME: &str = "/v1/admin/tenants/acme";

/// The node's service, with user databases that do not answer: nobody listens at their socket.
fn with_unreachable_stores(node: &TestNode) -> ControlPlaneService {
    let parts = ControlPlaneParts::clone(&node.assembled.services.state.control_plane);
    let dsn = Dsn::parse("postgres://nobody@localhost/none?host=/nonexistent").unwrap();
    let pools = Pools::new(PoolSettings::default(), Some(&dsn));
    let stores = UserStores::new(parts.plane.clone(), Arc::new(pools), parts.sealing.clone());
    let base = ServiceBase { stores: stores.clone(), ..parts.upkeep.base.clone() };
    let bulk = BulkWorker { base: base.clone(), ..parts.upkeep.bulk.clone() };
    let upkeep = UpkeepService::new(UpkeepParts { base, bulk, ..UpkeepParts::clone(&parts.upkeep) });
    ControlPlaneService::new(ControlPlaneParts { upkeep, stores, ..parts })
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
    let unreachable = with_unreachable_stores(&node);
    let services = &node.assembled.services;
    let (acme, web) = (Slug::parse("acme").unwrap(), ClientId::parse("web").unwrap());
    let deleted = unreachable.delete_client(&write_context(), &acme, &web).await.unwrap();
    assert_eq!(deleted.cleanup, TokenCleanup::Pending);
    assert_eq!(live(&db).await, 2);
    for _ in 0..2 {
        services.upkeep.revoke_orphans().await.unwrap();
        assert_eq!(live(&db).await, 1, "the other client is left alone");
    }
    let off: ClientPatch = serde_json::from_value(json!({"enabled": false})).unwrap();
    let app = ClientId::parse("app").unwrap();
    unreachable.put_client(&write_context(), &acme, &app, off, None).await.unwrap();
    assert_eq!(live(&db).await, 1);
    services.upkeep.revoke_orphans().await.unwrap();
    assert_eq!(live(&db).await, 0, "a client that is switched off has no sessions");
    session(&node, "api").await;
    let off = serde_json::from_value(json!({"status": "suspended"})).unwrap();
    unreachable.put_tenant(&write_context(), &acme, off).await.unwrap();
    assert_eq!(live(&db).await, 1);
    services.upkeep.revoke_orphans().await.unwrap();
    assert_eq!(live(&db).await, 0, "a tenant that is suspended has no sessions");
    let on = || serde_json::from_value(json!({"status": "active"})).unwrap();
    let refused = unreachable.put_tenant(&write_context(), &acme, on()).await.unwrap_err();
    assert_eq!(refused.code().as_str(), "storage_unavailable", "its sessions might come back");
    services.state.control_plane.put_tenant(&write_context(), &acme, on()).await.unwrap();
    session(&node, "new").await;
    let deleted = unreachable.delete_tenant(&write_context(), &acme).await.unwrap();
    assert_eq!(deleted.cleanup, TokenCleanup::Pending);
    services.upkeep.revoke_orphans().await.unwrap();
    assert_eq!(live(&db).await, 0);
}
