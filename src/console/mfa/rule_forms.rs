//! The login rule of one application, API or organization.
//!
//! Each form has the whole rule, because its `roles` say whom all its other fields concern.

use hellojohn_api::operations::clients::{PutClient, ShownClient};
use hellojohn_api::operations::organizations::{EditOrganization, GetOrganization, OrganizationPatch};
use hellojohn_control::documents::{ShownObject, Tenant};
use hellojohn_control::field;
use hellojohn_domain::control_plane::config_warnings::{ConfigWarning, find_warnings};
use hellojohn_service::organizations::organization_settings;
use hellojohn_service::{Code, Error};
use serde_json::json;

use super::sentences::RuleLine;
use crate::Shown;
use crate::applications::pages::shown_tenant;
use crate::forms::editor::Editor;
use crate::forms::fields::{CLIENT, ORGANIZATION_RULE, TENANT_API};
use crate::frame::api::{ApiProblem, ApiReply};
use crate::frame::visit::{Visit, go_to};

const RULE: &[&str] = &["require.level", "require.mfaOutsideNetworks", "require"];

pub(crate) async fn application(visit: Visit) -> Shown {
    let editor = Editor::new(&visit, &CLIENT).section("", &["two_factor_roles"]).section("login_rule", RULE);
    let mut problem = None;
    if visit.is_post() {
        match editor.save(PutClient::call(&visit.slug, &visit.id).patch(editor.patch())).await {
            Ok(_) => return confirm(&visit),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let entry = visit.read_tenant().await?;
    let client = entry.clients.get(visit.id.as_str()).ok_or_else(|| Error::new(Code::ClientNotFound))?;
    let (tenant, shown) = (shown_tenant(&entry), json!(ShownClient::from(client)));
    let mut warnings = find_warnings(&tenant, Some((&shown, entry.scopes.scopes.as_slice())));
    warnings.retain(|warning| matches!(warning, ConfigWarning::NoRole { .. }));
    let values = json!({
        "form": editor.view(&shown, client.revision, problem.as_ref()),
        "login_rule": RuleLine::of_client(&visit, client),
        "warnings": warnings,
    });
    visit.show_again("mfa_rule", values, problem.as_ref())
}

pub(crate) async fn api(visit: Visit) -> Shown {
    let place = field!(Tenant.settings.apis[&visit.id]);
    let editor = Editor::new(&visit, &TENANT_API).at(&place.dotted()).section("login_rule", RULE);
    let mut problem = None;
    if visit.is_post() {
        match editor.save_tenant(place.patch(editor.patch())).await {
            Ok(_) => return confirm(&visit),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let entry = visit.read_tenant().await?;
    let api = entry.tenant.settings.apis.get(&visit.id).ok_or_else(|| Error::new(Code::RouteNotFound))?;
    let values = json!({
        "form": editor.view(&ShownObject(api), entry.tenant.revision, problem.as_ref()),
        "login_rule": RuleLine::of_api(&visit, &visit.id, api),
    });
    visit.show_again("mfa_rule", values, problem.as_ref())
}

pub(crate) async fn organization(visit: Visit) -> Shown {
    let entry = visit.read_tenant().await?;
    let roles = organization_settings(&entry.tenant)?.role_names();
    let editor = Editor::new(&visit, &ORGANIZATION_RULE)
        .at("require")
        .section("login_rule", &["level", "mfaOutsideNetworks", "maxAgeSeconds", "networks", "roles"])
        .choices("roles", roles.iter().map(|&role| (role.to_owned(), role.to_owned())));
    let mut problem = None;
    if visit.is_post() {
        match Box::pin(save_organization(&visit, &editor)).await {
            Ok(_) => return confirm(&visit),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let organization = visit.read(GetOrganization::call(&visit.id).tenant(&visit.slug)).await?;
    let values = json!({
        "form": editor.view(&organization.require, 0, problem.as_ref()),
        "login_rule": RuleLine::of_organization(&visit, &organization),
    });
    visit.show_again("mfa_rule", values, problem.as_ref())
}

async fn save_organization(visit: &Visit, editor: &Editor<'_>) -> Result<ApiReply, ApiProblem> {
    let require = visit.parse_field("require.", &editor.patch())?;
    let patch = OrganizationPatch { require, ..OrganizationPatch::default() };
    visit.send(EditOrganization::call(&visit.id).tenant(&visit.slug).body(&patch)).await
}

fn confirm(visit: &Visit) -> Shown {
    go_to(&format!("{}?done=saved", visit.parts.uri.path()))
}
