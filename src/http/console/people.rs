//! The people of a tenant: search, new accounts, and everything about one person.

use std::collections::BTreeMap;

use axum::http::Method;
use hellojohn_control::documents::Tenant;
use hellojohn_service::AdminTask;
use hellojohn_texts::device;
use serde_json::{Value, json};

use super::Shown;
use super::addresses::addresses;
use super::api::{ApiProblem, items, segment, text_at};
use super::groups::{change_members, group_path};
use super::visit::{Visit, VisitParts, go_to, with_query};

/// Events and sessions on a person's page.
const LATEST: &str = "20";
/// The parameters of the search, which the form names as the API does.
const FILTERS: [&str; 7] = ["q", "status", "role", "source", "mfa", "last_login_after", "last_login_before"];

/// Searches users, makes an account, and adds the selected users to a group.
pub(super) async fn list(visit: Visit) -> Shown {
    let given = |name| Some(visit.value(name)).filter(|text| !text.is_empty());
    let new = json!({"tenant_id": visit.slug, "email": visit.value("email"), "given_name": given("given_name"), "family_name": given("family_name")});
    let mut problem = None;
    let (group, selected) = (visit.value("add_to"), Vec::from_iter(visit.values("user")));
    if visit.is_post() && group.is_empty() {
        match visit.send(Method::POST, "/v1/admin/users", &new).await {
            Ok(made) => return Box::pin(welcome(&visit, text_at(&made, "/user/id"))).await,
            Err(refusal) => problem = Some(refusal),
        }
    } else if visit.is_post() {
        match change_members(&visit, group, &json!({"add": selected})).await {
            Ok(_) => return go_to(&visit.tenant_page(&format!("{}?done=saved", group_path(group)))),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let (known, entry) = (visit.suggestions().await?, visit.tenant_entry().await?);
    let page = visit.get(&search_path(&visit)).await?;
    let filters = FILTERS.map(|name| (name, visit.value(name)));
    let values = json!({
        "page": page,
        "filters": BTreeMap::from(filters),
        "query": with_query("", &filters).trim_start_matches('?'),
        "sources": source_filters(&entry.tenant),
        "known": known,
        "new": new,
        "chosen": visit.role_names("chosen"),
        "client_id": visit.value("client_id"),
        "add_to": group,
        "selected": selected,
        "now": visit.app().clock.now(),
    });
    visit.show_again("people", values, problem.as_ref())
}

/// The form has days where the API takes times.
fn search_path(visit: &Visit) -> String {
    let values = FILTERS.map(|name| match visit.value(name) {
        day if name.starts_with("last_login") && !day.is_empty() => format!("{day}T00:00:00Z"),
        value => value.to_owned(),
    });
    let mut query: Vec<_> = FILTERS.into_iter().zip(values.iter().map(String::as_str)).collect();
    query.push(("cursor", visit.value("cursor")));
    visit.people_api("/users", &query)
}

/// The values to suggest for the filter `source`.
fn source_filters(tenant: &Tenant) -> Vec<String> {
    let settings = &tenant.settings;
    std::iter::once("local".to_owned())
        .chain(settings.directories.keys().map(|name| format!("ldap:{name}")))
        .chain(settings.scim_sources.keys().map(|name| format!("scim:{name}")))
        .chain(settings.social_providers.keys().map(|name| format!("provider:{name}")))
        .collect()
}

/// Puts a user into the chosen groups, with an invitation if that was asked for.
async fn welcome(visit: &Visit, id: &str) -> Shown {
    let invites = !visit.value("invite").is_empty();
    let done = if invites { invite(visit, id).await } else { join_groups(visit, id).await };
    if let Err(problem) = done {
        return page(visit, id, Some(&problem)).await;
    }
    go_to(&visit.tenant_page(&format!("/people/{id}?done={}", if invites { "invite" } else { "created" })))
}

async fn invite(visit: &Visit, id: &str) -> Result<(), ApiProblem> {
    let mut body = json!({"groups": visit.role_names("chosen")});
    if !visit.value("client_id").is_empty() {
        body["client_id"] = json!(visit.value("client_id"));
    }
    visit.send(Method::POST, &visit.people_api(&format!("/users/{id}/invite"), &[]), &body).await.map(drop)
}

async fn join_groups(visit: &Visit, id: &str) -> Result<(), ApiProblem> {
    for group in visit.role_names("chosen") {
        change_members(visit, group, &json!({"add": [id]})).await?;
    }
    Ok(())
}

/// Shows a person, and takes the forms that change their profile and roles.
pub(super) async fn person(visit: Visit) -> Shown {
    let id = segment(&visit.id);
    if !visit.is_post() {
        return page(&visit, &id, None).await;
    }
    if !visit.value("invite").is_empty() {
        return Box::pin(welcome(&visit, &id)).await;
    }
    let [add, remove] =
        ["add", "remove"].map(|name| visit.values(name).filter(|role| !role.is_empty()).collect::<Vec<_>>());
    match change(&visit, &id, &add, &remove).await {
        Ok(_) => go_to(&visit.tenant_page(&format!("/people/{id}?done=saved"))),
        Err(problem) => page(&visit, &id, Some(&problem)).await,
    }
}

async fn change(visit: &Visit, id: &str, add: &[&str], remove: &[&str]) -> Result<Value, ApiProblem> {
    if visit.values("email").next().is_none() {
        let path = visit.people_api(&format!("/rbac/users/{id}/roles"), &[]);
        return visit.send(Method::POST, &path, &json!({"add": add, "remove": remove})).await;
    }
    let mut patch = json!({});
    for name in ["email", "given_name", "family_name"] {
        if visit.value(name) != visit.value(&format!("was.{name}")) {
            patch[name] = json!(Some(visit.value(name)).filter(|text| !text.is_empty()));
        }
    }
    visit.send(Method::PATCH, &visit.people_api(&format!("/users/{id}"), &[]), &patch).await
}

async fn page(visit: &Visit, id: &str, problem: Option<&ApiProblem>) -> Shown {
    let get = async |path: String, more: &[(&str, &str)]| visit.get(&visit.people_api(&path, more)).await;
    let user = get(format!("/users/{id}"), &[]).await?;
    let latest = [("limit", LATEST)];
    let actor = format!("{}/{id}", visit.slug);
    let events = async {
        let may_read = visit.rights().may(AdminTask::Read);
        if may_read {
            get("/audit".to_owned(), &[("actor", &actor), ("limit", LATEST)]).await
        } else {
            Ok(Value::Null)
        }
    };
    let (mut sessions, links, factors, roles, consents, events) = futures::try_join!(
        get(format!("/users/{id}/sessions"), &latest),
        get(format!("/users/{id}/links"), &[]),
        get(format!("/users/{id}/mfa"), &[]),
        get(format!("/rbac/users/{id}/roles"), &[]),
        get(format!("/consents/by-user/{id}"), &[("active_only", "true")]),
        events,
    )?;
    for session in sessions["items"].as_array_mut().into_iter().flatten() {
        session["device"] = json!(device(visit.requester.language, session["user_agent"].as_str()));
    }
    let (known, check) = (visit.suggestions().await?, visit.value("check"));
    let access = if check.is_empty() {
        Value::Null
    } else {
        let path = visit.people_api(&format!("/users/{id}/access"), &[("client_id", check)]);
        visit.get(&path).await.unwrap_or_else(|refusal| refusal.body)
    };
    let values = json!({
        "user": user["user"],
        "known": known,
        "chosen": visit.role_names("chosen"),
        "client_id": visit.value("client_id"),
        "check": check,
        "access": access,
        "sessions": sessions,
        "factors": factors["methods"],
        "links": links["items"],
        "roles": roles["roles"],
        "consents": consents["items"],
        "addresses": addresses(visit, items(&events["items"])).await,
        "events": events["items"],
        "is_admin_tenant": visit.app().settings.admin.tenants.iter().any(|tenant| tenant.as_str() == visit.slug),
        "now": visit.app().clock.now(),
    });
    visit.show_again("person", values, problem)
}

/// A `sys:` role or another email address gives somebody the rights of another, or takes them.
pub(super) fn changes_access(visit: &VisitParts, _: &Value) -> bool {
    visit.values("add").chain(visit.values("remove")).any(|role| role.starts_with("sys:"))
        || visit.value("email") != visit.value("was.email")
}
