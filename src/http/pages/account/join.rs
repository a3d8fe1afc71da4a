//! `/account/join`: the step of a login in which a user accepts an invitation, joins by the domain, or creates an organization.
//!
//! It also takes the invitations that `/account/organization` lists.

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use hellojohn_api::page::MAX_LIMIT;
use hellojohn_domain::organizations::{OrganizationId, OrganizationRef, OrganizationStatus};
use hellojohn_service::audit::Requester;
use hellojohn_service::oauth::Params;
use hellojohn_service::organizations::InvitationId;
use hellojohn_service::registration::{DomainOffer, ReceivedInvitation};
use hellojohn_service::{Code, Error, Result};
use minijinja::{Value, context};

use super::account_page::{AccountPage, account_error};
use super::{denied, mailbox, nothing_to_do};
use crate::ApiResult;
use crate::pages::frame::form_page::FormError;
use crate::pages::frame::html_page::HtmlPage;
use crate::pages::redirect;
use crate::server::extract::Extracted;
use crate::server::state::AppState;

pub(super) const PAGE: &str = "account_join";

pub(super) async fn show(
    State(state): State<AppState>,
    Extracted(requester): Extracted<Requester>,
    page: AccountPage,
) -> ApiResult<Response> {
    let inactive = Box::pin(list_inactive_organizations(&state, &requester, &page)).await?;
    let (values, has_offer) = Box::pin(offers(&state, &page, &inactive)).await?;
    if has_offer {
        return Ok(page.show(PAGE, values)?);
    }
    Ok(Box::pin(denied::show_without_organization(&state.roles, page, &inactive)).await?)
}

pub(super) async fn submit(
    State(state): State<AppState>,
    Extracted(requester): Extracted<Requester>,
    page: AccountPage,
    Extracted(params): Extracted<Params>,
) -> ApiResult<Response> {
    let outcome = Box::pin(act(&state, &requester, &page, &params)).await;
    Box::pin(respond(&state, &requester, &page, &params, outcome)).await
}

/// Accepts the invitation for which the user has just entered a code.
pub(super) async fn accept_after_proof(
    state: AppState,
    requester: Requester,
    page: AccountPage,
    params: Params,
) -> ApiResult<Response> {
    let outcome = Box::pin(accept(&state, &requester, &page, &params)).await;
    Box::pin(respond(&state, &requester, &page, &params, outcome)).await
}

async fn respond(
    state: &AppState,
    requester: &Requester,
    page: &AccountPage,
    params: &Params,
    outcome: Result<Response>,
) -> ApiResult<Response> {
    let error = match outcome {
        Ok(next) => return Ok(next),
        Err(error) => error,
    };
    let inactive = Box::pin(list_inactive_organizations(state, requester, page)).await?;
    let ((values, _), told) = (Box::pin(offers(state, page, &inactive)).await?, form_error(&error));
    Ok(page.show_error(PAGE, context! { typed_name => params.get("name"), ..values }, error, told)?)
}

/// Returns the way to the next page.
async fn act(
    state: &AppState,
    requester: &Requester,
    page: &AccountPage,
    params: &Params,
) -> Result<Response> {
    page.check(params)?;
    let organization = match params.get("do") {
        Some("verify") => {
            state.registration.request_own_verification(requester, &page.principal()).await?;
            return lead_to(page, &page.request.link_to("account/email"));
        }
        Some("accept") => return Box::pin(accept(state, requester, page, params)).await,
        Some("create") => {
            let session = state.organizations.member_session_of_browser(requester, &page.login)?;
            let name = params.get("name").unwrap_or_default();
            Box::pin(state.organizations.create_own_organization(&session, name)).await?.id
        }
        Some(_) | None => return Err(nothing_to_do()),
    };
    continue_in(page, organization)
}

async fn accept(
    state: &AppState,
    requester: &Requester,
    page: &AccountPage,
    params: &Params,
) -> Result<Response> {
    // The offer of a domain has the id of its organization.
    let (registration, id) = (&state.registration, params.get("invitation").unwrap_or_default());
    if let Ok(organization) = OrganizationId::parse(id) {
        if Box::pin(registration.join_by_domain(requester, &page.login, organization)).await? {
            return continue_in(page, organization);
        }
        let is_in_login = page.request.return_to.is_some();
        return redirect(&page.request.link_to(if is_in_login {
            "account/join"
        } else {
            "account/organization"
        }));
    }
    let id = InvitationId(id.parse().map_err(|_| nothing_to_do())?);
    continue_in(page, Box::pin(registration.accept_received_invitation(requester, &page.login, id)).await?)
}

/// Repeats the application's request, with the new organization as the user's choice.
fn continue_in(page: &AccountPage, organization: OrganizationId) -> Result<Response> {
    let visit = &page.request;
    match &visit.return_to {
        Some(request) => {
            lead_to(page, &visit.relative(&request.with_choice(page.login.user.id, organization)))
        }
        None => redirect(&visit.link_to("account/organization")),
    }
}

/// After a form, browsers would apply `form-action` to a redirect that ends at the application.
fn lead_to(page: &AccountPage, to: &str) -> Result<Response> {
    HtmlPage { go_to: Some(to), ..page.request.page(Some(&page.tenant), "one_moment") }.show_message("")
}

fn form_error(error: &Error) -> Option<FormError> {
    match error.code() {
        Code::ValidationFailed => Some((StatusCode::UNPROCESSABLE_ENTITY, "own_org_name_wrong")),
        Code::EmailUnverified => Some((StatusCode::FORBIDDEN, "access_request_unconfirmed")),
        Code::Forbidden | Code::InvitationNotFound | Code::InvalidMailToken => {
            Some((StatusCode::FORBIDDEN, "own_org_changed"))
        }
        Code::MailboxProofRequired => Some((StatusCode::FORBIDDEN, "own_org_prove_first")),
        Code::InvalidParameter | Code::UnmetAuthenticationRequirements => None,
        _ => account_error(error),
    }
}

/// No other organization would satisfy an application that names one.
fn named_organization(page: &AccountPage) -> Option<OrganizationRef> {
    let named = page.request.return_to.as_ref()?.authorization_parameter("organization");
    named.and_then(|named| OrganizationRef::parse(&named).ok()).or_else(|| page.organization_in_scope())
}

/// The user's suspended and disabled organizations that the request can mean, for `inactive_organizations.html`.
async fn list_inactive_organizations(
    state: &AppState,
    requester: &Requester,
    page: &AccountPage,
) -> Result<Vec<Value>> {
    if page.tenant.document().settings.organizations.is_none() {
        return Ok(Vec::new());
    }
    let session = state.organizations.member_session_of_browser(requester, &page.login)?;
    let mut own = state.organizations.list_own_organizations(&session, None, MAX_LIMIT).await?;
    own.retain(|one| one.status != OrganizationStatus::Active);
    match named_organization(page) {
        Some(OrganizationRef::Id(id)) => own.retain(|one| one.id == id),
        Some(OrganizationRef::Slug(slug)) => own.retain(|one| one.slug == slug.as_str()),
        None => {}
    }
    let rows = own.iter().map(|one| {
        let is_suspended = one.status == OrganizationStatus::Suspended;
        context! { name => one.name.as_str(), is_suspended }
    });
    Ok(rows.collect())
}

/// The values of the page, and whether the user can do anything on it.
async fn offers(state: &AppState, page: &AccountPage, inactive: &[Value]) -> Result<(Value, bool)> {
    let (visit, user) = (&page.request, &page.login.user);
    let settings = page.tenant.document().settings.organizations.as_ref();
    let named = named_organization(page);
    let received = state.registration.list_received_invitations(&page.login).await?;
    let (is_proven, mut invitations) = (received.is_some(), received.unwrap_or_default());
    invitations.retain(|one| {
        named.as_ref().is_none_or(|named| named.names(one.organization.id, &one.organization.slug))
    });
    let offer = state.registration.read_domain_offer(&page.login).await?.filter(|offer| {
        named.as_ref().is_none_or(|named| named.names(offer.organization.id, &offer.organization.slug))
    });
    let can_join = offer.is_some() || !invitations.is_empty();
    let may_create = named.is_none() && settings.is_some_and(|settings| settings.self_creation);
    let can_prove = !is_proven
        && settings.is_some()
        && !user.email.is_placeholder()
        && state.login_service.sends_links(page.tenant.slug());
    let prove_mailbox = mailbox::link_if_needed(state, page).await?;
    let is_confined = prove_mailbox.is_some();
    let can_create = may_create && is_proven && !is_confined;
    let values = context! {
        client => page.tenant.client().map(|client| client.name.as_str()),
        received => describe_invitations(page, &invitations, offer),
        needs_invitation => !may_create && !can_join && inactive.is_empty() && !is_confined,
        prove_mailbox,
        inactive,
        can_create,
        can_verify => can_prove && !user.email_verified,
        is_doubted => can_prove && user.email_verified,
        again => visit.target(),
        forgot => visit.link_to("forgot"),
        another => visit.link_to_new_login(),
    };
    Ok((values, can_create || can_prove || is_confined || can_join))
}

/// The user's open invitations and the offer of their domain, for `received_invitations.html`.
pub(super) async fn list_invitations(state: &AppState, page: &AccountPage) -> Result<Value> {
    let received = state.registration.list_received_invitations(&page.login).await?;
    let offer = state.registration.read_domain_offer(&page.login).await?;
    Ok(describe_invitations(page, &received.unwrap_or_default(), offer))
}

fn describe_invitations(
    page: &AccountPage,
    invitations: &[ReceivedInvitation],
    offer: Option<DomainOffer>,
) -> Value {
    let offer = offer.map(|DomainOffer { organization, domain, needs_approval, is_requested, needs_proof }| {
        context! { id => organization.id.to_string(), name => organization.name, domain, needs_approval, is_requested, needs_proof }
    });
    let rows = invitations.iter().map(|invitation| {
        context! {
            id => invitation.id.0.to_string(),
            name => invitation.organization.name.as_str(),
            sender => invitation.sender.as_deref(),
            roles => invitation.roles.join(", "),
            needs_proof => invitation.needs_proof,
        }
    });
    context! {
        invitations => rows.collect::<Vec<Value>>(),
        offer,
        action => page.request.link_to("account/join"),
        proof_action => page.request.link_to("account/mailbox"),
    }
}
