//! Connects an application: makes its client, and shows what to enter at the other side.

use axum::http::Method;
use hellojohn_config::value::Invalid;
use hellojohn_config::value::url::BaseUrl;
use hellojohn_control::format::ACCESS_FORMAT;
use hellojohn_domain::applications::{
    APPLICATIONS, Application, ApplicationValues, ProviderMetadata, missing_scopes,
};
use hellojohn_domain::config_warnings::find_warnings;
use hellojohn_service::{AdminTask, Code, Error, WriteCondition};
use serde_json::{Value, json};

use super::Shown;
use super::api::{ApiProblem, items, segment, text_at};
use super::client_access::{chosen_access, typed_rule};
use super::visit::Visit;

/// Kinds of applications that are not in the table.
const PLAIN: [&str; 4] = ["web", "spa", "mobile", "service"];
/// What any application may ask for, by the name of its text.
const ADDRESSES: [(&str, &str); 5] = [
    ("issuer", "<issuer>"),
    ("discovery", "<issuer>/.well-known/openid-configuration"),
    ("authorize", "<authorize>"),
    ("token", "<token>"),
    ("userinfo", "<userinfo>"),
];

pub(super) async fn choose(visit: Visit) -> Shown {
    visit.rights().check_task(AdminTask::Manage)?;
    visit.get(&visit.tenant_api("")).await?;
    let mut known: Vec<&Application> = APPLICATIONS.to_vec();
    known.sort_by_key(|application| application.title.to_lowercase());
    let known: Vec<Value> = known
        .iter()
        .map(|application| json!({"name": application.name, "title": application.title}))
        .collect();
    visit.show("choose", json!({"known": known, "plain": PLAIN}))
}

pub(super) async fn connect(visit: Visit) -> Shown {
    visit.rights().check_task(AdminTask::Manage)?;
    let tenant = visit.get(&visit.tenant_api("")).await?;
    let known = APPLICATIONS.iter().copied().find(|application| application.name == visit.id);
    if known.is_none() && !PLAIN.contains(&visit.id.as_str()) {
        return Err(Error::new(Code::RouteNotFound).into());
    }
    let mut problem = None;
    if visit.is_post() {
        match make_client(&visit, &tenant, known).await {
            Ok(values) => return visit.show("connected", values),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let suggestions = visit.suggestions().await?;
    let values = json!({
        "known": suggestions,
        "rule": asks_for_access(&visit).then(|| typed_rule(&visit)),
        "application": known.map(|known| json!({"title": known.title, "url": known.url})),
        "client_id": if visit.is_post() { visit.value("client_id") } else { known.map_or("", |known| known.name) },
        "url": visit.value("url"),
    });
    visit.show_again("connect", values, problem.as_ref())
}

/// A service has no users, and older formats have no `access`.
fn asks_for_access(visit: &Visit) -> bool {
    visit.id != "service" && visit.app().catalogue.plane().view().format() >= ACCESS_FORMAT
}

/// Makes the client. Returns the values of the page that follows.
async fn make_client(
    visit: &Visit,
    tenant: &Value,
    known: Option<&Application>,
) -> Result<Value, ApiProblem> {
    let (name, typed) = (visit.value("client_id"), visit.value("url"));
    let url = typed.trim_end_matches('/');
    let mut client: Value = match known {
        Some(known) if known.needs_url() => {
            let invalid = |why: Invalid| {
                Error::invalid_field("url", "invalid_url", format!("{}; {}", why.reason, why.remedy))
            };
            known.client(BaseUrl::parse(url).map_err(invalid)?.as_str()).into()
        }
        Some(known) => known.client("").into(),
        None => plain_client(&visit.id, typed),
    };
    // It gives the application a tile on the account page.
    match known {
        Some(known) if known.needs_url() => client["client_uri"] = json!(url),
        None if matches!(visit.id.as_str(), "web" | "spa") && url.starts_with("http") => {
            client["client_uri"] = json!(origin_of(url));
        }
        _ => {}
    }
    if asks_for_access(visit) {
        client["access"] = chosen_access(visit, &Value::Null)?;
    }
    let scopes: Vec<&str> = items(&client["scopes"]).iter().filter_map(Value::as_str).collect();
    let missing = missing_scopes(&visit.get(&visit.tenant_api("/scopes")).await?, &scopes);
    if !missing.is_empty() {
        visit.send(Method::PUT, &visit.tenant_api("/scopes?mode=merge"), &json!({"scopes": missing})).await?;
    }
    // Before the write, because nothing may fail between it and the page that shows the secret.
    let discovery = visit.get(&ProviderMetadata::discovery_path(tenant)).await?;
    let provider = ProviderMetadata::new(tenant, &discovery)
        .ok_or_else(|| Error::internal("discovery lacks its endpoints"))?;
    let path = visit.tenant_api(&format!("/clients/{}", segment(name)));
    let made = visit.call(Method::PUT, &path, &client, WriteCondition::Absent).await?.body;
    let values = ApplicationValues {
        url,
        client: name,
        secret: text_at(&made, "/client_secret"),
        scopes,
        provider: &provider,
    };
    Ok(json!({
        "addresses": ADDRESSES.map(|(name, address)| (name, values.fill(address))),
        "steps": known.map(|known| known.to_json(&values)["steps"].clone()),
        "note": known.map(|known| known.note.replace('`', "")),
        "rights": known.map(|known| known.rights.replace('`', "")),
        "warnings": find_warnings(tenant, Some(&made)),
        "client": made,
    }))
}

/// The document of a client of one of the [`PLAIN`] kinds.
fn plain_client(kind: &str, redirect_uri: &str) -> Value {
    let mut client = json!({"redirect_uris": [redirect_uri], "scopes": ["openid", "profile", "email"], "first_party": true});
    match kind {
        "service" => {
            return json!({"client_type": "confidential", "grant_types": ["client_credentials"], "scopes": []});
        }
        "web" => client["client_type"] = json!("confidential"),
        "spa" => {
            client["allowed_origins"] = json!([origin_of(redirect_uri)]);
        }
        _ => client["scopes"] = json!(["openid", "profile", "email", "offline_access"]),
    }
    client
}

fn origin_of(url: &str) -> String {
    url.splitn(4, '/').take(3).collect::<Vec<_>>().join("/")
}
