//! The applications (clients) of a tenant.

use std::sync::Arc;

use hellojohn_control::documents::Client;
use hellojohn_domain::config_warnings::find_warnings;
use hellojohn_domain::consent::ADMIN_SCOPE;
use serde_json::{Value, json};

use super::Shown;
use super::api::{items, segment};
use super::editor::Editor;
use super::fields::CLIENT;
use super::visit::{Visit, VisitParts, go_to, with_query};

pub(super) async fn list(visit: Visit) -> Shown {
    let q = visit.value("q");
    let page = visit
        .get(&with_query(&visit.tenant_api("/clients"), &[("q", q), ("cursor", visit.value("cursor"))]))
        .await?;
    visit.show("applications", json!({"page": page, "q": q}))
}

pub(super) async fn edit(visit: Visit) -> Shown {
    let usual = [
        "name",
        "enabled",
        "redirect_uris",
        "post_logout_redirect_uris",
        "scopes",
        "providers",
        "first_party",
    ];
    let (editor, name) = (Editor { visit: &visit, fields: &CLIENT, usual: &usual }, segment(&visit.id));
    let path = visit.tenant_api(&format!("/clients/{name}"));
    let (mut client, mut problem) = (visit.get(&path).await?, None);
    if visit.is_post() {
        let patch = editor.patch(&client);
        match editor.save(&path, &patch).await {
            // A client that becomes confidential gets a secret.
            Ok(put) if put["client_secret"].is_string() => {
                return visit.show("secret", json!({"client": put}));
            }
            Ok(_) => return go_to(&visit.tenant_page(&format!("/applications/{name}?done=saved"))),
            Err(refusal) => (client, problem) = (visit.get(&path).await?, Some(refusal)),
        }
    }
    let form = editor.values(&client, client["revision"].as_u64().unwrap_or(0));
    let tenant = visit.get(&visit.tenant_api("")).await?;
    let values = json!({"form": form, "client": client, "warnings": find_warnings(&tenant, Some(&client))});
    visit.show_again("application", values, problem.as_ref())
}

/// Whether the patch disables the client, or the client can administer before or after it.
pub(super) fn changes_access(visit: &VisitParts, patch: &Value) -> bool {
    let view = visit.app().catalogue.plane().view();
    let client = visit.tenant().ok().and_then(|slug| view.tenant(&slug)?.clients.get(visit.id.as_str()));
    let administers = |client: &Arc<Client>| {
        client.admin_role.is_some() || client.scopes.iter().any(|scope| scope.as_str() == ADMIN_SCOPE)
    };
    client.is_none_or(administers)
        || !patch["admin_role"].is_null()
        || items(&patch["scopes"]).contains(&json!(ADMIN_SCOPE))
        || patch["enabled"] == false
}
