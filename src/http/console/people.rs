//! The people of a tenant: search, new accounts, and everything about one person.

use axum::http::Method;
use hellojohn_service::AdminTask;
use hellojohn_texts::device;
use serde_json::{Value, json};

use super::Shown;
use super::addresses::addresses;
use super::api::{ApiProblem, items, segment, text_at};
use super::visit::{Visit, VisitParts, go_to};

/// Events and sessions on a person's page.
const LATEST: &str = "20";

/// Searches people, and makes an account.
pub(super) async fn list(visit: Visit) -> Shown {
    let given = |name| Some(visit.value(name)).filter(|text| !text.is_empty());
    let new = json!({"tenant_id": visit.slug, "email": visit.value("email"), "given_name": given("given_name"), "family_name": given("family_name")});
    let mut problem = None;
    if visit.is_post() {
        match visit.send(Method::POST, "/v1/admin/users", &new).await {
            Ok(made) => return welcome(&visit, text_at(&made, "/user/id")).await,
            Err(refusal) => problem = Some(refusal),
        }
    }
    let filter = ["q", "status", "cursor"].map(|name| (name, visit.value(name)));
    let page = visit.get(&visit.people_api("/users", &filter)).await?;
    let values = json!({"page": page, "q": visit.value("q"), "status": visit.value("status"), "new": new, "now": visit.app().clock.now()});
    visit.show_again("people", values, problem.as_ref())
}

/// Invites the owner of a new account, if that was asked for.
async fn welcome(visit: &Visit, id: &str) -> Shown {
    let invites = !visit.value("invite").is_empty();
    if invites
        && let Err(problem) = visit
            .send(Method::POST, &visit.people_api(&format!("/users/{id}/invite"), &[]), &Value::Null)
            .await
    {
        return page(visit, id, Some(&problem)).await;
    }
    go_to(&visit.tenant_page(&format!("/people/{id}?done={}", if invites { "invite" } else { "created" })))
}

/// Shows a person, and takes the forms that change their profile and roles.
pub(super) async fn person(visit: Visit) -> Shown {
    let id = segment(&visit.id);
    if !visit.is_post() {
        return page(&visit, &id, None).await;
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
    let values = json!({
        "user": user["user"],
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
