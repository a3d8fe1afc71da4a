//! The organizations of a tenant, and the page of one.

use hellojohn_api::operations::organization_invitations::{
    InviteToOrganization, ListOrganizationInvitations, NewOrganizationInvitation,
    WithdrawOrganizationInvitation,
};
use hellojohn_api::operations::organizations::{
    CreateOrganization, EditOrganization, GetOrganization, ListOrganizationMembers, ListOrganizations,
    NewOrganization, OrganizationMemberChange, OrganizationMemberSearch, OrganizationPatch,
    OrganizationSearch, PutOrganizationMember, RemoveOrganizationMember,
};
use hellojohn_api::operations::users::{SearchUsers, UserFilter};
use hellojohn_api::page::MAX_LIMIT;
use hellojohn_control::documents::Patch;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_service::organizations::organization_settings;
use hellojohn_service::{AdminTask, Error};
use serde_json::json;

use super::connections::OrganizationConnections;
use super::keys::{create_key, describe_keys};
use crate::Shown;
use crate::frame::api::{ApiProblem, ApiReply, segment};
use crate::frame::visit::{Visit, go_to};
use crate::mfa::sentences::RuleLine;
use crate::users::groups::find_user;
use crate::users::offered_names::OfferedNames;

/// Lists the organizations, and creates one. While they are off, the page offers to switch them on.
pub(crate) async fn list(visit: Visit) -> Shown {
    if visit.tenant_entry().await?.tenant.settings.organizations.is_none() {
        visit.rights().check_task(AdminTask::Read)?;
        return visit.show("organizations_off", json!({}));
    }
    let mut problem = None;
    if visit.is_post() {
        match create(&visit).await {
            Ok(page) => return go_to(&page),
            Err(refusal) => problem = Some(refusal),
        }
    }
    if visit.is_post() || !visit.value("new").is_empty() {
        visit.rights().check_task(AdminTask::ManageUsers)?;
        let typed = json!({"name": visit.value("name"), "short_name": visit.value("short_name")});
        return visit.show_again("organization_new", typed, problem.as_ref());
    }
    let call = ListOrganizations::call().tenant(&visit.slug).cursor(visit.value("cursor"));
    let search = OrganizationSearch {
        q: visit.given("q"),
        total: Some(true.to_string()),
        ..OrganizationSearch::default()
    };
    let page = visit.read(call.query(&search)).await?;
    let total = page.total;
    let has_unknown = Box::pin(has_members_of_unknown_origin(&visit)).await?;
    visit.show(
        "organizations",
        json!({"page": page, "total": total, "q": visit.value("q"), "has_unknown_origins": has_unknown}),
    )
}

async fn has_members_of_unknown_origin(visit: &Visit) -> Result<bool, ApiProblem> {
    let (origin, quick) = (Some("unknown_member".to_owned()), Some(true.to_string()));
    let filter = UserFilter { origin, quick, ..UserFilter::default() };
    Ok(!visit.read(SearchUsers::call().tenant(&visit.slug).query(&filter)).await?.items.is_empty())
}

/// Returns the page of the new organization.
async fn create(visit: &Visit) -> Result<String, ApiProblem> {
    let typed = json!(visit.given("short_name").map(|text| text.to_lowercase()));
    let slug = visit.parse_field("short_name", &typed)?;
    let new = NewOrganization { name: visit.value("name").to_owned(), slug, custom: None };
    let made = visit.read(CreateOrganization::call().tenant(&visit.slug).body(&new)).await?;
    Ok(visit.tenant_page(&format!("/organizations/{}?done=created", made.slug)))
}

/// Shows an organization, and takes the forms that change it and its members.
pub(crate) async fn show(visit: Visit) -> Shown {
    let entry = visit.tenant_entry().await?;
    let settings = organization_settings(&entry.tenant)?;
    let roles = settings.role_names();
    let mut problem = None;
    if visit.is_post() && visit.value("do") == "make_key" {
        match Box::pin(create_key(&visit)).await {
            Ok(made) => return visit.show("organization_key", json!({"made": made})),
            Err(refusal) => problem = Some(refusal),
        }
    } else if visit.is_post() {
        match Box::pin(change(&visit)).await {
            Ok(_) => {
                return go_to(
                    &visit.tenant_page(&format!("/organizations/{}?done=saved", segment(&visit.id))),
                );
            }
            Err(refusal) => problem = Some(refusal),
        }
    }
    let organization = visit.read(GetOrganization::call(&visit.id).tenant(&visit.slug)).await?;
    let call = ListOrganizationMembers::call(&visit.id).tenant(&visit.slug).cursor(visit.value("cursor"));
    let search = OrganizationMemberSearch { q: visit.given("q"), ..OrganizationMemberSearch::default() };
    let page = visit.read(call.query(&search)).await?;
    let invitations = ListOrganizationInvitations::call(&visit.id).tenant(&visit.slug).limit(MAX_LIMIT);
    let invitations = visit.read(invitations).await?.items;
    let machines = Box::pin(describe_keys(&visit, &entry)).await?;
    let mut bulk_changes = Box::pin(visit.read_running_changes()).await?;
    bulk_changes.retain(|change| {
        matches!(change.kind.as_str(), "disable_organization" | "enable_organization")
            && change.subject.as_deref() == Some(organization.slug.as_str())
    });
    let may_read = visit.rights().may(AdminTask::Read);
    let values = json!({
        "login_rule": RuleLine::of_organization(&visit, &organization),
        "connections": may_read.then(|| OrganizationConnections::of(&visit, &entry.tenant.settings, &organization)),
        "organization": organization,
        "page": page,
        "invitations": invitations,
        "machines": machines,
        "bulk_changes": bulk_changes,
        "q": visit.value("q"),
        // From the form only: a link must not choose who becomes a member.
        "email": if visit.is_post() { visit.value("email") } else { "" },
        "client_id": if visit.is_post() { visit.value("client_id") } else { "" },
        "known": OfferedNames::of(&visit, &entry),
        "role_names": roles,
        "default_role": settings.role_of_new_members(),
    });
    visit.show_again("organization", values, problem.as_ref())
}

/// The field `do` tells the forms apart.
async fn change(visit: &Visit) -> Result<ApiReply, ApiProblem> {
    visit.rights().check_task(AdminTask::ManageUsers)?;
    let (slug, id) = (&visit.slug, &visit.id);
    let put_member = |user: &str, by_email: bool| {
        let roles = visit.values("member_roles").map(str::to_owned).collect();
        PutOrganizationMember::call(id, user).tenant(slug).body(&OrganizationMemberChange { roles, by_email })
    };
    let patch = match visit.value("do") {
        "add" => {
            let email = visit.value("email");
            let unknown =
                || Error::invalid_field("email", "user_not_found", "no user has this email address");
            let (user, by_email) = match email.parse::<UserId>() {
                Ok(user) => (user, false),
                Err(_) => (find_user(visit, email).await?.ok_or_else(unknown)?.id, true),
            };
            return visit.send(put_member(&user.to_string(), by_email)).await;
        }
        "invite" => {
            let roles = visit.values("member_roles").map(str::to_owned).collect();
            let client_id = visit.parse_field("client_id", &json!(visit.given("client_id")))?;
            let new = NewOrganizationInvitation { email: visit.value("email").to_owned(), roles, client_id };
            return visit.send(InviteToOrganization::call(id).tenant(slug).body(&new)).await;
        }
        "withdraw" => {
            return visit
                .send(WithdrawOrganizationInvitation::call(id, visit.value("invitation")).tenant(slug))
                .await;
        }
        "roles" if visit.value("member_roles").is_empty() => {
            return Err(Error::invalid_field("member_roles", "required", "choose at least one role").into());
        }
        "roles" => return visit.send(put_member(visit.value("user"), false)).await,
        "remove" => {
            return visit.send(RemoveOrganizationMember::call(id, visit.value("user")).tenant(slug)).await;
        }
        "rename" => OrganizationPatch {
            name: Patch::Set(visit.value("name").to_owned()),
            ..OrganizationPatch::default()
        },
        _ => {
            return Err(Error::invalid_field("do", "invalid", "names no form of this page; reload it").into());
        }
    };
    visit.send(EditOrganization::call(id).tenant(slug).body(&patch)).await
}
