//! Invitations to organizations. User plane: every node answers.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use hellojohn_api::operations::organization_invitations::{
    InviteToOrganization, ListOrganizationInvitations, NewOrganizationInvitation, OrganizationInvitationBody,
    WithdrawOrganizationInvitation,
};
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::organizations::OrganizationRef;
use hellojohn_service::audit::Administrator;
use hellojohn_service::organizations::{InvitationId, OrganizationManager, OrganizationService};

use crate::server::extract::{Extracted, JsonBody, Page, PageOf, QueryTenant, Segment};
use crate::server::state::AppState;
use crate::{ApiResult, Surface};

pub(super) fn surface() -> Surface<AppState> {
    Surface::new()
        .serve(ListOrganizationInvitations, list)
        .serve(InviteToOrganization, invite)
        .serve(WithdrawOrganizationInvitation, withdraw)
}

async fn list(
    State(organizations): State<OrganizationService>,
    Extracted(by): Extracted<Administrator>,
    QueryTenant(tenant): QueryTenant,
    Segment(named): Segment<OrganizationRef>,
    page: Page,
) -> ApiResult<Json<PageOf<OrganizationInvitationBody>>> {
    let (manager, after) = (OrganizationManager::Administrator(&by, &tenant), page.after(Email::parse)?);
    let found =
        organizations.list_organization_invitations(manager, &named, after.as_ref(), page.limit + 1).await?;
    Ok(Json(page.answer(found, |item| item.email.as_str())))
}

async fn invite(
    State(state): State<AppState>,
    Extracted(by): Extracted<Administrator>,
    QueryTenant(tenant): QueryTenant,
    Segment(named): Segment<OrganizationRef>,
    JsonBody(new): JsonBody<NewOrganizationInvitation>,
) -> ApiResult<(StatusCode, Json<OrganizationInvitationBody>)> {
    let manager = OrganizationManager::Administrator(&by, &tenant);
    let invitation =
        state.organizations.invite_to_organization(manager, &named, &new, &state.mail_samples).await?;
    Ok((StatusCode::CREATED, Json(invitation)))
}

async fn withdraw(
    State(organizations): State<OrganizationService>,
    Extracted(by): Extracted<Administrator>,
    QueryTenant(tenant): QueryTenant,
    Segment(named): Segment<OrganizationRef>,
    Segment(id): Segment<InvitationId>,
) -> ApiResult<StatusCode> {
    organizations
        .withdraw_organization_invitation(OrganizationManager::Administrator(&by, &tenant), &named, id)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}
