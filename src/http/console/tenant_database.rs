//! Where a tenant's users are stored, and their move to another database.

use axum::http::Method;
use hellojohn_service::control_plane::MoveStatus;
use serde::Serialize;
use serde_json::{Value, json};
use uuid::Uuid;

use super::Shown;
use super::visit::{Visit, go_to};
use crate::api::admin::databases::KnownDatabases;

#[derive(Serialize)]
struct TenantDatabasePage {
    is_own: bool,
    identity: Option<Uuid>,
    status: MoveStatus,
}

pub(super) async fn show(visit: Visit) -> Shown {
    let (path, slug) = (visit.tenant_api("/move"), visit.tenant()?);
    let mut problem = None;
    if visit.is_post() {
        let (method, body) = match visit.value("do") {
            "cancel" => (Method::DELETE, Value::Null),
            "to_global" => (Method::POST, json!({"dsn": null})),
            _ => (Method::POST, json!({"dsn": visit.value("dsn")})),
        };
        match visit.send(method, &path, &body).await {
            Ok(_) => return go_to(&visit.tenant_page("/database")),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let KnownDatabases { items } = visit.read("/v1/admin/databases").await?;
    let own = items.iter().find(|database| database.tenant_id.as_ref() == Some(&slug));
    let used = own.or_else(|| items.iter().find(|database| database.tenant_id.is_none()));
    let (is_own, identity) = (own.is_some(), used.and_then(|database| database.identity));
    let page = TenantDatabasePage { is_own, identity, status: visit.read(&path).await? };
    visit.show_again("tenant_database", page, problem.as_ref())
}
