//! Everything about one user.

use axum::http::Method;
use hellojohn_domain::role::Role;
use hellojohn_service::AdminTask;
use hellojohn_service::users::{AccountLink, UserAccess, UserPasskey};
use hellojohn_texts::device;
use serde::Serialize;
use serde_json::{Value, json};

use super::Shown;
use super::api::{ApiProblem, segment};
use super::events::{EventList, read_events};
use super::groups::find_user;
use super::names::name_client;
use super::offered_names::OfferedNames;
use super::sentences::SentencePart;
use super::users::UserLine;
use super::visit::{Visit, VisitParts, go_to};
use crate::api::admin::consents::ConsentBody;
use crate::api::admin::rbac::RolesAnswer;
use crate::api::admin::users::{UserFactors, UserLinks, UserPasskeys};
use crate::api::sessions::SessionBody;
use crate::server::extract::PageOf;

/// Events and sessions on the page.
const LATEST: &str = "15";

#[derive(Serialize)]
struct UserView<'a> {
    user: UserLine,
    /// The sessions.
    page: PageOf<SessionLine>,
    factors: Vec<String>,
    passkeys: Vec<UserPasskey>,
    links: Vec<AccountLink>,
    roles: Vec<Role>,
    consents: Vec<ConsentBody>,
    events: EventList,
    /// The application that the visitor has asked about, the answer, and the groups that it allows.
    check: &'a str,
    access: Option<UserAccess>,
    allowed: Vec<String>,
    known: OfferedNames,
    is_admin_tenant: bool,
}

#[derive(Serialize)]
struct SessionLine {
    device: String,
    application: Option<SentencePart>,
    session: SessionBody,
}

/// Shows a user, and takes the forms that change their profile and roles.
pub(super) async fn show(visit: Visit) -> Shown {
    let (id, mut problem) = (segment(&visit.id), None);
    if visit.is_post() {
        match change(&visit, &id).await {
            Ok(_) => return go_to(&visit.tenant_page(&format!("/people/{id}?done=saved"))),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let page = Box::pin(read_page(&visit, &id)).await?;
    visit.show_again("person", page, problem.as_ref())
}

async fn change(visit: &Visit, id: &str) -> Result<Value, ApiProblem> {
    if visit.values("email").next().is_none() {
        let path = visit.users_api(&format!("/rbac/users/{id}/roles"), &[]);
        let roles = json!({"add": visit.role_names("add"), "remove": visit.role_names("remove")});
        return visit.send(Method::POST, &path, &roles).await;
    }
    let mut patch = json!({});
    for name in ["email", "given_name", "family_name"] {
        if visit.value(name) != visit.value(&format!("was.{name}")) {
            patch[name] = json!(Some(visit.value(name)).filter(|text| !text.is_empty()));
        }
    }
    visit.send(Method::PATCH, &visit.users_api(&format!("/users/{id}"), &[]), &patch).await
}

async fn read_page<'a>(visit: &'a Visit, id: &str) -> Result<UserView<'a>, ApiProblem> {
    let (mut user, entry) = futures::try_join!(UserLine::read(visit, id), visit.tenant_entry())?;
    if !user.account.has_password && user.account.last_login_at.is_none() {
        user.summary =
            find_user(visit, &user.account.email).await?.and_then(|found| found.summary).unwrap_or_default();
    }
    let [links, factors, passkeys] =
        ["links", "mfa", "passkeys"].map(|list| visit.users_api(&format!("/users/{id}/{list}"), &[]));
    let sessions = visit
        .users_api(&format!("/users/{id}/sessions"), &[("limit", LATEST), ("cursor", visit.value("cursor"))]);
    let roles = visit.users_api(&format!("/rbac/users/{id}/roles"), &[]);
    let consents = visit.users_api(&format!("/consents/by-user/{id}"), &[("active_only", "true")]);
    let (sessions, links, factors, passkeys, roles, consents, events) = futures::try_join!(
        visit.read::<PageOf<SessionBody>>(&sessions),
        visit.read::<UserLinks>(&links),
        visit.read::<UserFactors>(&factors),
        visit.read::<UserPasskeys>(&passkeys),
        visit.read::<RolesAnswer>(&roles),
        visit.read::<PageOf<ConsentBody>>(&consents),
        read_history(visit, id),
    )?;
    let (check, mut access, mut allowed) = (visit.value("check"), None, Vec::new());
    if let Some(client) = entry.clients.get(check) {
        let path = visit.users_api(&format!("/users/{id}/access"), &[("client_id", check)]);
        access = Some(visit.read::<UserAccess>(&path).await?);
        allowed.extend(client.access.iter().flat_map(|access| &access.allow).cloned());
    }
    let line = |session: SessionBody| SessionLine {
        device: device(visit.requester.language, session.user_agent.as_deref()),
        application: session.client_id.as_deref().map(|client| name_client(visit, &visit.slug, client)),
        session,
    };
    Ok(UserView {
        user,
        page: PageOf {
            items: sessions.items.into_iter().map(line).collect(),
            next_cursor: sessions.next_cursor,
        },
        factors: factors.methods,
        passkeys: passkeys.items,
        links: links.items,
        roles: roles.roles,
        consents: consents.items,
        events,
        check,
        access,
        allowed,
        known: OfferedNames::of(visit, &entry),
        is_admin_tenant: visit.app().settings.admin.tenants.contains(&entry.tenant.slug),
    })
}

async fn read_history(visit: &Visit, id: &str) -> Result<EventList, ApiProblem> {
    if !visit.rights().may(AdminTask::Read) {
        return Ok(EventList::default());
    }
    read_events(
        visit,
        &[("tenant_id", visit.slug.as_str()), ("user", id), ("routine", "false"), ("limit", LATEST)],
    )
    .await
}

/// A `sys:` role or another email address gives a user the rights of another, or takes them.
pub(super) fn changes_access(visit: &VisitParts, _: &Value) -> bool {
    visit.role_names("add").union(&visit.role_names("remove")).any(|role| role.starts_with("sys:"))
        || visit.value("email") != visit.value("was.email")
}
