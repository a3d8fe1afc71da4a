//! The APIs of a tenant, and the form of one.

use hellojohn_control::documents::{ShownObject, Tenant, TenantApi};
use hellojohn_control::field;
use hellojohn_http::pages::table::ListLayout;
use hellojohn_service::{AdminTask, Code, Error};
use serde_json::json;

use super::api_keys::{switch_api_keys, switches_api_keys, view_api_keys};
use super::scopes::add_missing_scopes;
use crate::Shown;
use crate::forms::editor::Editor;
use crate::forms::fields::{TENANT_API, texts_in};
use crate::frame::api::{ApiProblem, segment};
use crate::frame::visit::{Visit, go_to};
use crate::mfa::sentences::RuleLine;

const APIS: ListLayout = ListLayout {
    name: "apis",
    searched: &["name", "resource", "scopes", "allow"],
    orders: &["name_asc", "resource_asc"],
    csv: &["name", "resource", "scopes", "everybody", "allow", "agents"],
    ..ListLayout::PLAIN
};

pub(crate) async fn list(visit: Visit) -> Shown {
    let entry = visit.read_tenant().await?;
    let rows = entry.tenant.settings.apis.iter().map(|(name, api)| {
        json!({
            "name": name,
            "resource": api.resource,
            "scopes": api.scopes,
            "everybody": api.everybody,
            "allow": api.allow,
            "agents": api.agents,
        })
    });
    visit.show_list("apis", &APIS, rows, json!({}))
}

/// Changes an API. Without a name in the path, the form asks for one and adds the API.
pub(crate) async fn edit(visit: Visit) -> Shown {
    let (entry, is_new) = (visit.read_tenant().await?, visit.id.is_empty());
    let stored = entry.tenant.settings.apis.get(&visit.id);
    if is_new {
        visit.rights().check_task(AdminTask::Manage)?;
    } else if stored.is_none() {
        return Err(Error::new(Code::RouteNotFound).into());
    }
    let name = if is_new { visit.value("name").to_lowercase() } else { visit.id.clone() };
    let editor = Editor::new(&visit, &TENANT_API)
        .at(&field!(Tenant.settings.apis[&name]).dotted())
        .section("", &["resource", "displayName", "scopes", "clients", "signingAlg"])
        .section("api_access", &["allow", "everybody", "agents"]);
    let mut problem = None;
    if visit.is_post() {
        let saved = match stored.filter(|_| switches_api_keys(&visit)) {
            Some(api) => Box::pin(switch_api_keys(&visit, &entry, api)).await,
            None => Box::pin(save(&visit, &editor, &name)).await,
        };
        match saved {
            Ok(response) => return Ok(response),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let values = json!({
        "form": editor.view(&stored.map(ShownObject), entry.tenant.revision, problem.as_ref()),
        "name": name,
        "api_keys": stored.map(|api| view_api_keys(&visit, &entry, api)),
        "issuer": visit.app().control_plane.plane().view().issuer_of(&entry),
        "login_rule": stored.map(|api| RuleLine::of_api(&visit, &name, api)),
    });
    visit.show_again("api_settings", values, problem.as_ref())
}

/// Also adds the API's scopes to the tenant.
async fn save(visit: &Visit, editor: &Editor<'_>, name: &str) -> Shown {
    let (entry, patch) = (visit.read_tenant().await?, editor.patch());
    if visit.id.is_empty() && entry.tenant.settings.apis.contains_key(name) {
        return Err(ApiProblem::name_taken());
    }
    editor.save_tenant(field!(Tenant.settings.apis[name]).patch(patch.clone())).await?;
    let scopes = Vec::from_iter(texts_in(field!(TenantApi.scopes).of(&patch)));
    add_missing_scopes(visit, &entry, &scopes).await?;
    go_to(&visit.tenant_page(&format!("/apis/{}?done=saved", segment(name))))
}
