//! The form that starts an impersonation, and the button that ends one.

use hellojohn_api::operations::impersonations::{
    EndImpersonation, ImpersonationBody, ListImpersonations, NewImpersonation, StartImpersonation,
    StartedImpersonation,
};
use hellojohn_api::operations::organizations::ListUserOrganizations;
use hellojohn_api::operations::users::GetUser;
use hellojohn_api::page::MAX_LIMIT;
use hellojohn_service::AdminTask;
use serde_json::{Value, json};

use crate::Shown;
use crate::audit::names::name_client;
use crate::frame::api::{ApiProblem, segment};
use crate::frame::visit::{Visit, go_to};

pub(crate) async fn show(visit: Visit) -> Shown {
    visit.rights().check_task(AdminTask::Impersonate)?;
    let (id, slug, mut problem) = (visit.id.as_str(), &visit.slug, None);
    if visit.is_post() {
        if let Some(session) = visit.given("end") {
            visit.send(EndImpersonation::call(id, &session).tenant(slug)).await?;
            return go_to(
                &visit.tenant_page(&format!("/people/{}?tab=security&done=end_impersonation", segment(id))),
            );
        }
        match Box::pin(start(&visit)).await {
            // After a form, browsers would apply `form-action` to the redirects that end at the application.
            Ok(started) => return visit.show("impersonate", json!({"onward": started.url})),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let entry = visit.tenant_entry().await?;
    let applications = entry
        .clients
        .values()
        .filter(|client| client.impersonation && client.enabled && client.initiate_login_uri.is_some());
    let organizations = if entry.tenant.settings.organizations.is_some() {
        visit.read(ListUserOrganizations::call(id).tenant(slug).limit(MAX_LIMIT)).await?.items
    } else {
        Vec::new()
    };
    let values = json!({
        "subject": visit.read(GetUser::call(id).tenant(slug)).await?.user.label(),
        "applications": Vec::from_iter(applications.map(|client| json!({"id": client.client_id, "name": client.name}))),
        "organizations": Vec::from_iter(organizations.iter().map(|membership| &membership.organization)),
        "typed": Value::from_iter(["client_id", "organization", "reason"].map(|name| (name, visit.value(name)))),
    });
    visit.show_again("impersonate", values, problem.as_ref())
}

async fn start(visit: &Visit) -> Result<StartedImpersonation, ApiProblem> {
    let new = NewImpersonation {
        client_id: visit.parse_field("client_id", &json!(visit.value("client_id")))?,
        reason: visit.value("reason").to_owned(),
        organization: visit.parse_field("organization", &json!(visit.given("organization")))?,
    };
    visit.send(StartImpersonation::call(&visit.id).tenant(&visit.slug).body(&new)).await?.parse()
}

/// The rows for the user's page.
pub(super) async fn read_impersonations(visit: &Visit, id: &str) -> Result<Vec<Value>, ApiProblem> {
    let row = |one: &ImpersonationBody| json!({"record": one, "application": name_client(visit, &visit.slug, one.client_id.as_str())});
    Ok(visit.read(ListImpersonations::call(id).tenant(&visit.slug)).await?.items.iter().map(row).collect())
}
