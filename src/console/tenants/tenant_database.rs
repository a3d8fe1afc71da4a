//! Where a tenant's users are stored, and their move to another database.

use hellojohn_api::operations::databases::{
    CancelTenantMove, GetTenantMove, KnownDatabases, ListDatabases, MoveStatus, MoveTarget, MoveTenant,
};
use serde::Serialize;
use uuid::Uuid;

use crate::Shown;
use crate::frame::visit::{Visit, go_to};

#[derive(Serialize)]
struct TenantDatabasePage {
    is_own: bool,
    identity: Option<Uuid>,
    status: MoveStatus,
}

pub(crate) async fn show(visit: Visit) -> Shown {
    let (slug, mut problem) = (visit.tenant()?, None);
    if visit.is_post() {
        let move_to = |dsn| visit.send(MoveTenant::call(&slug).body(&MoveTarget { dsn }));
        let sent = match visit.value("do") {
            "cancel" => visit.send(CancelTenantMove::call(&slug)),
            "to_global" => move_to(None),
            _ => move_to(Some(visit.value("dsn").into())),
        };
        match sent.await {
            Ok(_) => return go_to(&visit.tenant_page("/database")),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let KnownDatabases { items } = visit.read(ListDatabases::call()).await?;
    let own = items.iter().find(|database| database.tenant_id.as_ref() == Some(&slug));
    let used = own.or_else(|| items.iter().find(|database| database.tenant_id.is_none()));
    let (is_own, identity) = (own.is_some(), used.and_then(|database| database.identity));
    let page = TenantDatabasePage { is_own, identity, status: visit.read(GetTenantMove::call(&slug)).await? };
    visit.show_again("tenant_database", page, problem.as_ref())
}
