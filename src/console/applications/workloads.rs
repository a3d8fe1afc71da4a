//! Connects a pod or a pipeline: trusts its issuer, and makes a client that is bound to it.

use hellojohn_api::operations::tenants::PutTenant;
use hellojohn_control::documents::{Client, Tenant, Workload, WorkloadJwks};
use hellojohn_control::{TenantEntry, field};
use hellojohn_service::{AdminTask, Error, WriteCondition};
use serde_json::{Value, json};

use super::connect::{create, service_editor, service_scopes, setup_page};
use crate::Shown;
use crate::frame::api::ApiProblem;
use crate::frame::visit::{Visit, go_to};

/// The choice of an issuer that the tenant does not trust yet. No issuer can have this name.
const NEW_ISSUER: &str = "_new";

pub(crate) async fn connect(visit: Visit) -> Shown {
    visit.rights().check_task(AdminTask::Manage)?;
    let entry = visit.read_tenant().await?;
    let editor = service_editor(&visit, &entry, &["admin_role"]);
    let mut problem = None;
    if visit.is_post() {
        match Box::pin(make_client(&visit, &entry, editor.patch())).await {
            Ok(()) => return go_to(&setup_page(&visit)),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let mut typed = json!({});
    for name in [
        "client_id",
        "platform",
        "namespace",
        "service_account",
        "project_id",
        "branch",
        "issuer",
        "issuer_url",
    ] {
        typed[name] = json!(visit.value(name));
    }
    // An unreadable text may be a private key.
    typed["keys"] = json!(if pasted_keys(&visit).is_ok() { visit.value("keys") } else { "" });
    let values = json!({
        "form": editor.view(&Value::Null, 0, problem.as_ref()),
        "typed": typed,
        "issuers": Vec::from_iter(&entry.tenant.settings.workload_issuers),
    });
    visit.show_again("connect_workload", values, problem.as_ref())
}

async fn make_client(visit: &Visit, entry: &TenantEntry, mut client: Value) -> Result<(), ApiProblem> {
    if entry.clients.contains_key(required(visit, "client_id")?) {
        return Err(ApiProblem::name_taken());
    }
    let mut workload = typed_workload(visit)?;
    let issuer = match visit.value("issuer") {
        NEW_ISSUER => trust_issuer(visit, &entry.tenant).await?,
        name => name.to_owned(),
    };
    field!(Workload.issuer).set(&mut workload, json!(issuer));
    field!(Client.workload).set(&mut client, workload);
    field!(Client.client_type).set(&mut client, json!("confidential"));
    field!(Client.grant_types).set(&mut client, json!(["client_credentials"]));
    let scopes = service_scopes(&client);
    field!(Client.scopes).set(&mut client, scopes);
    create(visit, &client).await?;
    Ok(())
}

/// What the tokens must say. A pipeline is bound to an id, because a name can pass to another owner.
fn typed_workload(visit: &Visit) -> Result<Value, Error> {
    if visit.value("platform") == "kubernetes" {
        let (namespace, account) = (required(visit, "namespace")?, required(visit, "service_account")?);
        return Ok(
            field!(Workload.subject).patch(format!("system:serviceaccount:{namespace}:{account}").into())
        );
    }
    let (id, branch) = (visit.value("project_id"), required(visit, "branch")?);
    if id.parse::<u64>().is_err() {
        let message = "must be a number; enter the ID of the repository or project";
        return Err(Error::invalid_field("project_id", "invalid_value", message));
    }
    let claims = if visit.value("platform") == "github" {
        // Strangers can cause other events on this branch, such as `pull_request_target`.
        json!({"repository_id": id, "ref": format!("refs/heads/{branch}"), "event_name": "push"})
    } else {
        json!({"project_id": id, "ref_type": "branch", "ref": branch, "ref_protected": "true"})
    };
    Ok(field!(Workload.claims).patch(claims))
}

/// Adds the typed issuer unless the tenant has it, and returns its name. Many clusters share a URL, so the keys count too.
async fn trust_issuer(visit: &Visit, tenant: &Tenant) -> Result<String, ApiProblem> {
    let (platform, issuers) = (visit.value("platform"), &tenant.settings.workload_issuers);
    let url = match (platform, visit.value("issuer_url")) {
        ("github", "") => "https://token.actions.githubusercontent.com",
        // GitLab has no default. On gitlab.com, the id of a self-hosted project belongs to a stranger.
        _ => required(visit, "issuer_url")?,
    };
    let jwks = pasted_keys(visit)?;
    if let Some((name, _)) =
        issuers.iter().find(|(_, known)| known.url == url && known.jwks == jwks && known.bundle_url.is_none())
    {
        return Ok(name.clone());
    }
    let (mut name, mut number) = (platform.to_owned(), 1);
    while issuers.contains_key(&name) {
        number += 1;
        name = format!("{platform}-{number}");
    }
    let mut patch = field!(Tenant.settings.workload_issuers[&name].url).patch(json!(url));
    field!(Tenant.settings.workload_issuers[&name].jwks).set(&mut patch, json!(jwks));
    let call = PutTenant::call(&visit.slug).patch(patch);
    // Another administrator may take the name meanwhile.
    visit.call(call.untyped, WriteCondition::Revision(tenant.revision)).await?;
    Ok(name)
}

fn pasted_keys(visit: &Visit) -> Result<Option<WorkloadJwks>, Error> {
    let pasted = Some(visit.value("keys")).filter(|text| !text.is_empty());
    pasted.map(serde_json::from_str::<WorkloadJwks>).transpose().map_err(|_| {
        Error::invalid_field(
            "keys",
            "invalid_value",
            "is no set of public keys; paste the issuer's whole JWKS",
        )
    })
}

fn required<'a>(visit: &'a Visit, name: &'static str) -> Result<&'a str, Error> {
    match visit.value(name) {
        "" => Err(Error::invalid_field(name, "required", "is empty; fill it in")),
        text => Ok(text),
    }
}
