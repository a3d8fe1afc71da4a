//! `/account/organization`: the user's organizations. Its roles can let the user manage the members and invitations of one at a time.

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use hellojohn_api::operations::organization_invitations::NewOrganizationInvitation;
use hellojohn_api::operations::own_organizations::OwnOrganization;
use hellojohn_api::page::MAX_LIMIT;
use hellojohn_control::documents::OrganizationSettings;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::organizations::{OrganizationRef, OrganizationStatus};
use hellojohn_service::audit::Requester;
use hellojohn_service::console::granted_setup_link;
use hellojohn_service::oauth::Params;
use hellojohn_service::organizations::{
    FoundPage, InvitationId, MemberSession, OrganizationManager, organization_settings,
};
use hellojohn_service::{Code, Error, Payload, Result};
use hellojohn_store::pg::organizations::member_list::MemberCursor;
use hellojohn_store::pg::organizations::members::OrganizationMemberQuery;
use hellojohn_store::pg::users::sorting::UserOrder;
use hellojohn_texts::day;
use minijinja::{Value, context};
use serde::Deserialize;

use super::account_page::{AccountPage, account_error};
use super::nothing_to_do;
use crate::ApiResult;
use crate::pages::frame::form_page::FormError;
use crate::pages::redirect;
use crate::server::extract::{Extracted, Query};
use crate::server::state::AppState;

const PAGE: &str = "account_organization";
const MEMBERS_PER_PAGE: usize = 50;

#[derive(Debug, Deserialize)]
pub(super) struct ManagedOrganizationQuery {
    /// The slug. The default is the first organization whose members the user may list.
    organization: Option<String>,
    /// The last member of the page before.
    after: Option<String>,
}

pub(super) async fn show(
    State(state): State<AppState>,
    Extracted(requester): Extracted<Requester>,
    page: AccountPage,
    Query(query): Query<ManagedOrganizationQuery>,
) -> ApiResult<Response> {
    let session = state.organizations.member_session_of_browser(&requester, &page.login)?;
    let after = query.after.and_then(|place| place.parse().ok());
    let values =
        Box::pin(values(&state, &page, &session, query.organization.as_deref(), after.as_ref())).await?;
    Ok(page.show(PAGE, values)?)
}

pub(super) async fn submit(
    State(state): State<AppState>,
    Extracted(requester): Extracted<Requester>,
    page: AccountPage,
    Extracted(params): Extracted<Params>,
) -> ApiResult<Response> {
    let session = state.organizations.member_session_of_browser(&requester, &page.login)?;
    let outcome = match page.check(&params) {
        Ok(()) if params.get("do") == Some("setup") => {
            match Box::pin(setup_link(&state, &page, &session, &params)).await {
                Ok(link) => return Ok(redirect(&link)?),
                Err(error) => Err(error),
            }
        }
        Ok(()) => Box::pin(change(&state, &page, &session, &params)).await,
        Err(error) => Err(error),
    };
    let values = Box::pin(values(&state, &page, &session, params.get("organization"), None)).await?;
    Ok(match outcome {
        Ok(notice) => page.show_done(PAGE, values, notice),
        Err(error) => {
            let typed = context! { typed_email => params.get("email"), typed_name => params.get("name") };
            let told = form_error(&error);
            page.show_error(PAGE, context! { ..values, ..typed }, error, told)
        }
    }?)
}

fn field<T: std::str::FromStr>(params: &Params, name: &str) -> Result<T> {
    params.get(name).and_then(|text| text.parse().ok()).ok_or_else(nothing_to_do)
}

/// Returns the name of the notice.
async fn change(
    state: &AppState,
    page: &AccountPage,
    session: &MemberSession,
    params: &Params,
) -> Result<&'static str> {
    let (organizations, owner) = (&state.organizations, OrganizationManager::Owner(session));
    if params.get("do") == Some("create") {
        Box::pin(organizations.create_own_organization(session, params.get("name").unwrap_or_default()))
            .await?;
        return Ok("own_org_created");
    }
    let named: OrganizationRef = field(params, "organization")?;
    let roles: Vec<String> =
        params.iter().filter_map(|(name, _)| name.strip_prefix("role.")).map(str::to_owned).collect();
    let (user, roles, notice) = match params.get("do") {
        Some("invite") => {
            let new = NewOrganizationInvitation {
                email: params.get("email").unwrap_or_default().to_owned(),
                roles,
                // The owner has come from this application. An owner cannot invite to an internal one.
                client_id: page
                    .tenant
                    .client()
                    .filter(|client| !client.exclude_organization_accounts)
                    .filter(|_| state.oauth.end_of_invitation(&page.tenant).is_some())
                    .map(|client| client.client_id.clone()),
            };
            organizations.invite_to_organization(owner, &named, &new, &state.mail_samples).await?;
            return Ok("own_org_invited");
        }
        Some("withdraw") => {
            let id = InvitationId(field(params, "invitation")?);
            organizations.withdraw_organization_invitation(owner, &named, id).await?;
            return Ok("own_org_withdrawn");
        }
        Some("rename") => {
            organizations
                .rename_own_organization(session, &named, params.get("new_name").unwrap_or_default())
                .await?;
            return Ok("own_org_renamed");
        }
        Some("delete") => {
            organizations.delete_own_organization(session, &named).await?;
            return Ok("own_org_deleted");
        }
        Some("roles") => (field::<UserId>(params, "user")?, Some(roles), "own_org_saved"),
        Some("remove") => (field::<UserId>(params, "user")?, None, "own_org_removed"),
        Some("leave") => (page.login.user.id, None, "own_org_left"),
        Some(_) | None => return Err(nothing_to_do()),
    };
    organizations.change_member_as_user(session, &named, user, roles.as_deref()).await?;
    Ok(notice)
}

/// The setup page decides who logs in as the company's users, so a stolen session must not reach it.
async fn setup_link(
    state: &AppState,
    page: &AccountPage,
    session: &MemberSession,
    params: &Params,
) -> Result<String> {
    let named: OrganizationRef = field(params, "organization")?;
    let id = state.organizations.read_owned_organization(session, &named).await?.id;
    if !state.own_account.is_fresh(&page.principal()).await? {
        return Err(Code::ReauthenticationRequired.into());
    }
    let token = state.console.issue_owner_setup_token(id, &page.login).await?;
    Ok(page.request.relative(&format!("/t/{}/setup?token={}", page.tenant.slug(), token.expose())))
}

/// Whether the organization's login rules have refused the session.
fn needs_another_login(error: &Error) -> bool {
    matches!(
        error.code(),
        Code::LoginRequired | Code::UnmetAuthenticationRequirements | Code::NetworkNotAllowed
    )
}

fn form_error(error: &Error) -> Option<FormError> {
    if let Payload::Fields(fields) = error.payload() {
        let alert = match fields.first().map(|wrong| (&*wrong.field, &*wrong.code)) {
            Some(("email", "already_member")) => "own_org_is_member",
            Some(("email", _)) => "email_wrong",
            Some(("name", _)) => "own_org_name_wrong",
            Some((_, "no_mail_server")) => "own_org_not_mailed",
            Some(_) | None => "own_org_changed",
        };
        return Some((StatusCode::UNPROCESSABLE_ENTITY, alert));
    }
    match error.code() {
        Code::LastOwner => Some((StatusCode::CONFLICT, "own_org_last_owner")),
        Code::OrganizationHasSources => Some((StatusCode::CONFLICT, "own_org_has_sources")),
        Code::InvitationNotMailed => Some((StatusCode::CONFLICT, "own_org_not_mailed")),
        Code::EmailUnverified => Some((StatusCode::FORBIDDEN, "access_request_unconfirmed")),
        Code::ReauthenticationRequired => Some((StatusCode::UNAUTHORIZED, "fresh_needed")),
        Code::Forbidden
        | Code::AccessDenied
        | Code::OrganizationNotFound
        | Code::OrganizationMemberNotFound
        | Code::InvitationNotFound => Some((StatusCode::FORBIDDEN, "own_org_changed")),
        Code::InvalidParameter => None,
        _ if needs_another_login(error) => Some((StatusCode::FORBIDDEN, "own_org_needs_login")),
        _ => account_error(error),
    }
}

fn is_managed(settings: &OrganizationSettings, organization: &OwnOrganization) -> bool {
    organization.status == OrganizationStatus::Active && settings.may_list_members(&organization.roles)
}

pub(super) fn link_to_organization(page: &AccountPage, slug: &str) -> String {
    let link = page.request.link_to("account/organization");
    format!("{link}{}organization={slug}", if link.contains('?') { '&' } else { '?' })
}

async fn values(
    state: &AppState,
    page: &AccountPage,
    session: &MemberSession,
    wanted: Option<&str>,
    after: Option<&MemberCursor>,
) -> Result<Value> {
    let settings = organization_settings(page.tenant.document())?;
    let own = state.organizations.list_own_organizations(session, None, MAX_LIMIT).await?;
    let owned: Vec<&OwnOrganization> = own.iter().filter(|one| is_managed(settings, one)).collect();
    let shown = owned.iter().find(|one| Some(one.slug.as_str()) == wanted).or(owned.first()).copied();
    let managed = match shown {
        Some(one) => Some(match Box::pin(managed_values(state, page, session, one, after)).await {
            Err(error) if needs_another_login(&error) => {
                let needs_mfa = error.code() == Code::UnmetAuthenticationRequirements;
                context! { name => one.name.as_str(), needs_login => true, needs_mfa }
            }
            found => found?,
        }),
        None => None,
    };
    let received = Box::pin(super::join::list_invitations(state, page)).await?;
    let rows = own.iter().map(|one| {
        let is_other = is_managed(settings, one) && shown.is_some_and(|shown| shown.id != one.id);
        context! {
            name => one.name.as_str(),
            slug => one.slug.as_str(),
            roles => one.roles.join(", "),
            is_disabled => one.status == OrganizationStatus::Disabled,
            is_suspended => one.status == OrganizationStatus::Suspended,
            manage => is_other.then(|| link_to_organization(page, &one.slug)),
        }
    });
    Ok(context! {
        organizations => rows.collect::<Vec<Value>>(),
        received,
        managed,
        default_role => settings.role_of_new_members(),
        can_create => settings.self_creation,
    })
}

async fn managed_values(
    state: &AppState,
    page: &AccountPage,
    session: &MemberSession,
    organization: &OwnOrganization,
    after: Option<&MemberCursor>,
) -> Result<Value> {
    let (named, owner) = (OrganizationRef::Id(organization.id), OrganizationManager::Owner(session));
    let (settings, own) = (organization_settings(page.tenant.document())?, &organization.roles);
    let (manages, is_owner) =
        (settings.manages_members(own), own.iter().any(|role| role == OrganizationSettings::OWNER));
    let all = OrganizationMemberQuery {
        order: Some(UserOrder::EmailAscending),
        ..OrganizationMemberQuery::default()
    };
    let FoundPage { items: members, next, .. } =
        Box::pin(state.organizations.list_members_as_user(session, &named, &all, after, MEMBERS_PER_PAGE))
            .await?;
    let more = next.map(|place| {
        let place: String = url::form_urlencoded::byte_serialize(place.to_string().as_bytes()).collect();
        format!("{}&after={place}", link_to_organization(page, &organization.slug))
    });
    let invitations = if manages {
        state.organizations.list_organization_invitations(owner, &named, None, MAX_LIMIT).await?
    } else {
        Vec::new()
    };
    let has_setup =
        is_owner && granted_setup_link(page.tenant.document(), organization.id, page.login.at).is_some();
    let can_delete = is_owner && settings.owners_delete;
    let is_fresh = (has_setup || can_delete) && state.own_account.is_fresh(&page.principal()).await?;
    let members = members.into_iter().map(|member| {
        let can_change = settings.may_manage_roles(own, &member.roles);
        context! {
            can_change,
            user_id => member.user_id,
            email => member.email,
            name => member.name,
            roles => member.roles,
            source => member.source,
        }
    });
    let invitations = invitations.iter().map(|invitation| {
        context! {
            id => invitation.id.as_str(),
            can_withdraw => settings.may_manage_roles(own, &invitation.roles),
            email => invitation.email.as_str(),
            roles => invitation.roles.join(", "),
            until => day(page.request.language, invitation.expires_at),
        }
    });
    let role_names = settings
        .role_names()
        .into_iter()
        .filter(|role| settings.may_manage_roles(own, &[(*role).to_owned()]));
    Ok(context! {
        role_names => role_names.map(Value::from).collect::<Vec<Value>>(),
        name => organization.name.as_str(),
        slug => organization.slug.as_str(),
        members => members.collect::<Vec<Value>>(),
        more,
        invitations => invitations.collect::<Vec<Value>>(),
        can_invite => manages && state.login_service.sends_links(page.tenant.slug()),
        can_rename => is_owner && settings.owners_edit,
        can_delete,
        has_setup,
        is_fresh,
    })
}
