//! The applications (clients) of a tenant.

use hellojohn_domain::consent::ADMIN_SCOPE;
use serde_json::{Value, json};

use super::Shown;
use super::api::{items, segment};
use super::editor::Editor;
use super::fields::CLIENT;
use super::visit::{Visit, go_to, with_query};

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
        // Whoever gets the tokens of such a client can administer.
        let administers = |client: &Value| {
            !client["admin_role"].is_null() || items(&client["scopes"]).contains(&json!(ADMIN_SCOPE))
        };
        let is_sensitive = administers(&client) || administers(&patch) || patch["enabled"] == false;
        match editor.save(&path, &patch, is_sensitive).await {
            // A client that becomes confidential gets a secret.
            Ok(put) if put["client_secret"].is_string() => {
                return visit.show("secret", json!({"client": put}));
            }
            Ok(_) => return go_to(&visit.tenant_page(&format!("/applications/{name}?done=saved"))),
            Err(refusal) => (client, problem) = (visit.get(&path).await?, Some(refusal)),
        }
    }
    let form = editor.values(&client, client["revision"].as_u64().unwrap_or(0));
    visit.show_again("application", json!({"form": form, "client": client}), problem.as_ref())
}
