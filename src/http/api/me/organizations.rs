//! The routes below /v1/me/organizations.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use hellojohn_api::PageOf;
use hellojohn_api::operations::organization_invitations::{
    NewOrganizationInvitation, OrganizationInvitationBody,
};
use hellojohn_api::operations::organizations::{OrganizationMemberBody, OrganizationMemberSearch};
use hellojohn_api::operations::own_organizations::{
    CreateMyOrganization, DeleteMyOrganization, InviteToMyOrganization, ListMyOrganizationInvitations,
    ListMyOrganizationMembers, ListMyOrganizations, NewOwnOrganization, OwnMemberRoles, OwnOrganization,
    OwnOrganizationName, RemoveMyOrganizationMember, RenameMyOrganization, SetMyOrganizationMemberRoles,
    WithdrawMyOrganizationInvitation,
};
use hellojohn_api::page::CountedPage;
use hellojohn_control::Slug;
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::organizations::OrganizationRef;
use hellojohn_service::audit::Requester;
use hellojohn_service::organizations::{InvitationId, OrganizationManager, OrganizationService};

use crate::api::admin::organizations::{answer_found, parse_member_search};
use crate::server::extract::{Caller, Extracted, JsonBody, Page, Query, Segment};
use crate::server::state::AppState;
use crate::{ApiResult, Surface};

pub(super) fn surface() -> Surface<AppState> {
    Surface::new()
        .serve(ListMyOrganizations, list)
        .serve(CreateMyOrganization, create)
        .serve(RenameMyOrganization, rename)
        .serve(DeleteMyOrganization, delete)
        .serve(ListMyOrganizationMembers, members)
        .serve(SetMyOrganizationMemberRoles, set_roles)
        .serve(RemoveMyOrganizationMember, remove_member)
        .serve(ListMyOrganizationInvitations, invitations)
        .serve(InviteToMyOrganization, invite)
        .serve(WithdrawMyOrganizationInvitation, withdraw)
}

async fn list(
    State(organizations): State<OrganizationService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
    page: Page,
) -> ApiResult<Json<PageOf<OwnOrganization>>> {
    let after = page.after(Slug::parse)?;
    let session = organizations.member_session_of_token(&requester, &principal).await?;
    let found = organizations.list_own_organizations(&session, after.as_ref(), page.limit + 1).await?;
    Ok(Json(page.answer(found, |item| item.slug.as_str())))
}

async fn create(
    State(organizations): State<OrganizationService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
    JsonBody(new): JsonBody<NewOwnOrganization>,
) -> ApiResult<(StatusCode, Json<OwnOrganization>)> {
    let session = organizations.member_session_of_token(&requester, &principal).await?;
    Ok((
        StatusCode::CREATED,
        Json(Box::pin(organizations.create_own_organization(&session, &new.name)).await?),
    ))
}

async fn rename(
    State(organizations): State<OrganizationService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
    Segment(named): Segment<OrganizationRef>,
    JsonBody(body): JsonBody<OwnOrganizationName>,
) -> ApiResult<StatusCode> {
    let session = organizations.member_session_of_token(&requester, &principal).await?;
    organizations.rename_own_organization(&session, &named, &body.name).await?;
    Ok(StatusCode::NO_CONTENT)
}

async fn delete(
    State(organizations): State<OrganizationService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
    Segment(named): Segment<OrganizationRef>,
) -> ApiResult<StatusCode> {
    let session = organizations.member_session_of_token(&requester, &principal).await?;
    organizations.delete_own_organization(&session, &named).await?;
    Ok(StatusCode::NO_CONTENT)
}

async fn members(
    State(organizations): State<OrganizationService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
    Segment(named): Segment<OrganizationRef>,
    Query(search): Query<OrganizationMemberSearch>,
    page: Page,
) -> ApiResult<Json<CountedPage<OrganizationMemberBody>>> {
    let after = page.after(str::parse)?;
    let search = parse_member_search(search)?;
    let session = organizations.member_session_of_token(&requester, &principal).await?;
    let found = organizations.list_members_as_user(&session, &named, &search, after.as_ref(), page.limit);
    Ok(answer_found(Box::pin(found).await?))
}

async fn set_roles(
    State(organizations): State<OrganizationService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
    Segment(named): Segment<OrganizationRef>,
    Segment(user): Segment<UserId>,
    JsonBody(body): JsonBody<OwnMemberRoles>,
) -> ApiResult<StatusCode> {
    let session = organizations.member_session_of_token(&requester, &principal).await?;
    organizations.change_member_as_user(&session, &named, user, Some(body.roles.as_slice())).await?;
    Ok(StatusCode::NO_CONTENT)
}

async fn remove_member(
    State(organizations): State<OrganizationService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
    Segment(named): Segment<OrganizationRef>,
    Segment(user): Segment<UserId>,
) -> ApiResult<StatusCode> {
    let session = organizations.member_session_of_token(&requester, &principal).await?;
    organizations.change_member_as_user(&session, &named, user, None).await?;
    Ok(StatusCode::NO_CONTENT)
}

async fn invitations(
    State(organizations): State<OrganizationService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
    Segment(named): Segment<OrganizationRef>,
    page: Page,
) -> ApiResult<Json<PageOf<OrganizationInvitationBody>>> {
    let after = page.after(Email::parse)?;
    let session = organizations.member_session_of_token(&requester, &principal).await?;
    let owner = OrganizationManager::Owner(&session);
    let found =
        organizations.list_organization_invitations(owner, &named, after.as_ref(), page.limit + 1).await?;
    Ok(Json(page.answer(found, |item| item.email.as_str())))
}

async fn invite(
    State(state): State<AppState>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
    Segment(named): Segment<OrganizationRef>,
    JsonBody(new): JsonBody<NewOrganizationInvitation>,
) -> ApiResult<(StatusCode, Json<OrganizationInvitationBody>)> {
    let organizations = &state.organizations;
    let session = organizations.member_session_of_token(&requester, &principal).await?;
    let owner = OrganizationManager::Owner(&session);
    Ok((
        StatusCode::CREATED,
        Json(organizations.invite_to_organization(owner, &named, &new, &state.mail_samples).await?),
    ))
}

async fn withdraw(
    State(organizations): State<OrganizationService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
    Segment(named): Segment<OrganizationRef>,
    Segment(id): Segment<InvitationId>,
) -> ApiResult<StatusCode> {
    let session = organizations.member_session_of_token(&requester, &principal).await?;
    organizations.withdraw_organization_invitation(OrganizationManager::Owner(&session), &named, id).await?;
    Ok(StatusCode::NO_CONTENT)
}
