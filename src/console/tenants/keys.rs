//! The keys that sign a tenant's tokens: its own, or those of the global issuer.

use hellojohn_api::operations::keys::{ImportTenantKey, KeyImport, ListGlobalKeys, ListTenantKeys, ShownKey};
use hellojohn_control::documents::IssuerMode;
use hellojohn_service::AdminRights;
use serde::Serialize;
use serde_json::json;

use crate::Shown;
use crate::frame::visit::{Visit, go_to};

#[derive(Serialize)]
struct KeysPage {
    is_own: bool,
    issuer: String,
    /// Empty if the visitor may not read them.
    keys: Vec<ShownKey>,
}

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
    visit.show("keys", KeysPage { is_own, issuer, keys })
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
