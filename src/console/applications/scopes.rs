//! The scopes of a tenant.

use std::collections::BTreeSet;

use hellojohn_api::ApiCall;
use hellojohn_api::operations::scopes::{PutScopes, PutScopesBody, PutScopesQuery};
use hellojohn_control::documents::Scope;
use hellojohn_control::{ScopesMode, TenantEntry};
use hellojohn_domain::applications::missing_scopes;
use hellojohn_http::pages::table::ListLayout;
use hellojohn_service::{AdminTask, Code, Error};
use serde::Serialize;
use serde_json::{Value, json};

use crate::Shown;
use crate::forms::editor::{Editor, FormView};
use crate::forms::fields::SCOPE;
use crate::forms::form_values::patched;
use crate::frame::api::{ApiProblem, ApiReply};
use crate::frame::visit::{Visit, go_to};

const SCOPES: ListLayout = ListLayout {
    name: "scopes",
    searched: &["name", "description", "claims"],
    orders: &["name_asc", "applications_desc"],
    csv: &["name", "description", "claims", "applications"],
    ..ListLayout::PLAIN
};

#[derive(Serialize)]
struct ScopePage<'a> {
    form: FormView,
    name: &'a str,
    exists: bool,
}

pub(crate) async fn list(visit: Visit) -> Shown {
    if !visit.value("new").is_empty() {
        visit.rights().check_task(AdminTask::Manage)?;
        return Box::pin(edit(visit)).await;
    }
    let entry = visit.read_tenant().await?;
    let rows = entry.scopes.scopes.iter().map(|scope| {
        let claims: BTreeSet<&String> = scope.claims.iter().chain(scope.claim_sources.keys()).collect();
        let applications =
            entry.clients.values().filter(|client| client.scopes.contains(&scope.name)).count();
        json!({
            "name": scope.name.as_str(),
            "description": scope.description,
            "claims": claims,
            "applications": applications,
        })
    });
    visit.show_list("scopes", &SCOPES, rows, json!({}))
}

/// Changes a scope, adds it or removes it. Without a name in the path, the form asks for one.
pub(crate) async fn edit(visit: Visit) -> Shown {
    let editor =
        Editor::new(&visit, &SCOPE).at("scopes[0]").section("", &["description", "claims", "claim_sources"]);
    let name = if visit.id.is_empty() { visit.value("name") } else { visit.id.as_str() };
    let mut problem = None;
    if visit.is_post() {
        match save(&visit, &editor, name).await {
            Ok(_) => return go_to(&visit.tenant_page("/scopes?done=saved")),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let entry = visit.read_tenant().await?;
    let scope = find_scope(&entry, &visit.id);
    let form = editor.view(&scope, entry.scopes.revision, problem.as_ref());
    visit.show_again("scope", ScopePage { form, name, exists: scope.is_some() }, problem.as_ref())
}

fn find_scope<'a>(entry: &'a TenantEntry, name: &str) -> Option<&'a Scope> {
    entry.scopes.scopes.iter().find(|scope| scope.name.as_str() == name)
}

async fn save(visit: &Visit, editor: &Editor<'_>, name: &str) -> Result<ApiReply, ApiProblem> {
    let entry = visit.read_tenant().await?;
    let (mode, scopes) = match find_scope(&entry, name) {
        Some(_) if visit.id.is_empty() => return Err(ApiProblem::name_taken()),
        Some(removed) if !visit.value("remove").is_empty() => {
            check_no_api_lists(&entry, removed)?;
            let staying = entry.scopes.scopes.iter().filter(|scope| *scope != removed);
            (ScopesMode::Replace, json!(Vec::from_iter(staying)))
        }
        None if !visit.value("remove").is_empty() => return Err(Error::new(Code::PreconditionFailed).into()),
        // The API replaces a scope as a whole.
        Some(scope) => (ScopesMode::Merge, json!([patched(&json!(scope), &editor.patch())])),
        None => (ScopesMode::Merge, json!([patched(&json!({"name": name}), &editor.patch())])),
    };
    editor.save(put_scopes(visit, mode, &scopes)?).await
}

/// The admin API allows this removal. The API's clients would get the scope no longer.
fn check_no_api_lists(entry: &TenantEntry, scope: &Scope) -> Result<(), Error> {
    let Some((name, _)) = entry.tenant.settings.apis.iter().find(|(_, api)| api.scopes.contains(&scope.name))
    else {
        return Ok(());
    };
    let why = format!("the API {name} lists the scope {}; take it out of the API first", scope.name);
    Err(Error::new(Code::ScopeInUse).detail(why))
}

pub(super) async fn add_missing_scopes(
    visit: &Visit,
    entry: &TenantEntry,
    wanted: &[&str],
) -> Result<(), ApiProblem> {
    let missing = missing_scopes(&json!(*entry.scopes), wanted);
    if !missing.is_empty() {
        visit.send(put_scopes(visit, ScopesMode::Merge, &json!(missing))?).await?;
    }
    Ok(())
}

fn put_scopes(visit: &Visit, mode: ScopesMode, scopes: &Value) -> Result<ApiCall<PutScopes>, Error> {
    let body = PutScopesBody { scopes: visit.parse_field("scopes", scopes)? };
    Ok(PutScopes::call(&visit.slug).query(&PutScopesQuery { mode }).body(&body))
}
