//! The keys that sign a tenant's tokens: its own, or those of the global issuer.

use hellojohn_api::operations::keys::{ImportTenantKey, KeyImport, ListGlobalKeys, ListTenantKeys};
use hellojohn_control::documents::IssuerMode;
use hellojohn_http::pages::table::ListLayout;
use hellojohn_service::AdminRights;
use serde_json::json;

use crate::Shown;
use crate::frame::visit::{Visit, go_to};

const KEYS: ListLayout = ListLayout {
    name: "keys",
    orders: &["not_before_desc", "alg_asc", "state_asc", "retire_at_desc"],
    csv: &["kid", "alg", "state", "created_at", "not_before", "retire_at"],
    ..ListLayout::PLAIN
};

pub(crate) async fn list(visit: Visit) -> Shown {
    let entry = visit.read_tenant().await?;
    let is_own = entry.tenant.settings.issuer_mode == IssuerMode::Path;
    let keys = if is_own {
        visit.read(ListTenantKeys::call(&visit.slug)).await?.items
    } else if *visit.rights() == AdminRights::Installation {
        visit.read(ListGlobalKeys::call()).await?.items
    } else {
        Vec::new()
    };
    let issuer = visit.app().control_plane.plane().view().issuer_of(&entry);
    let rows = keys.iter().map(|key| json!(key));
    visit.show_list("keys", &KEYS, rows, json!({"is_own": is_own, "issuer": issuer}))
}

/// Only for a tenant's own keys. On a tenant's page, its key must not become a global one by mistake.
pub(crate) async fn import(visit: Visit) -> Shown {
    visit.rights().check_installation()?;
    visit.read_tenant().await?;
    let (kid, mut problem) = (visit.value("kid").trim(), None);
    if visit.is_post() {
        let body = KeyImport { key: visit.value("key").into(), kid: visit.given("kid"), grace_seconds: None };
        match visit.send(ImportTenantKey::call(&visit.slug).body(&body)).await {
            Ok(_) => return go_to(&visit.tenant_page("/keys?done=import_key")),
            Err(refusal) => problem = Some(refusal),
        }
    }
    visit.show_again("key_import", json!({"kid": kid}), problem.as_ref())
}
