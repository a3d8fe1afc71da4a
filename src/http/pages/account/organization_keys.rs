//! `/account/keys?of=SLUG`: an owner lists, makes and revokes the API keys of an organization.

use axum::http::StatusCode;
use axum::response::Response;
use hellojohn_api::operations::api_keys::NewApiKey;
use hellojohn_api::operations::organization_keys::{NewOrganizationKey, OrganizationKeyBody};
use hellojohn_api::page::MAX_LIMIT;
use hellojohn_control::documents::OrganizationSettings;
use hellojohn_control::{ClientId, ScopeName};
use hellojohn_domain::organizations::{OrganizationRef, OrganizationStatus};
use hellojohn_domain::sessions::api_key::ApiKeyId;
use hellojohn_service::audit::Requester;
use hellojohn_service::oauth::Params;
use hellojohn_service::organizations::{MemberSession, OrganizationManager, organization_settings};
use hellojohn_service::own_account::organization_key_offers;
use hellojohn_service::{Code, Error, Payload, Result};
use hellojohn_texts::day;
use minijinja::{Value, context};

use super::account_page::AccountPage;
use super::keys::{PAGE, key_error, read_form, show_offer, typed_values};
use super::nothing_to_do;
use crate::pages::frame::form_page::FormError;
use crate::server::state::AppState;

/// The name and the page of each organization whose keys the user manages.
pub(super) async fn list_links(
    state: &AppState,
    requester: &Requester,
    page: &AccountPage,
) -> Result<Vec<Value>> {
    let settings = page.tenant.document().settings.organizations.as_ref();
    if settings.is_none_or(|settings| !settings.owners_make_keys) {
        return Ok(Vec::new());
    }
    let session = state.organizations.member_session_of_browser(requester, &page.login)?;
    let mut own = state.organizations.list_own_organizations(&session, None, MAX_LIMIT).await?;
    own.retain(|one| {
        one.status == OrganizationStatus::Active
            && one.roles.iter().any(|role| role == OrganizationSettings::OWNER)
    });
    Ok(own.iter().map(|one| context! { name => one.name.as_str(), to => link_to(page, &one.slug) }).collect())
}

pub(super) async fn show(
    state: &AppState,
    requester: &Requester,
    page: &AccountPage,
    of: &str,
) -> Result<Response> {
    let named = OrganizationRef::parse(of).map_err(|_| nothing_to_do())?;
    let session = state.organizations.member_session_of_browser(requester, &page.login)?;
    page.show(PAGE, Box::pin(values(state, page, &session, &named)).await?)
}

pub(super) async fn submit(
    state: &AppState,
    requester: &Requester,
    page: &AccountPage,
    of: &str,
    params: &Params,
) -> Result<Response> {
    let (organizations, named) =
        (&state.organizations, OrganizationRef::parse(of).map_err(|_| nothing_to_do())?);
    let session = organizations.member_session_of_browser(requester, &page.login)?;
    let key = params.get("id").and_then(|id| id.parse().ok()).map(ApiKeyId);
    let done = match (page.check(params), params.get("do"), key) {
        (Err(error), ..) => Err(error),
        (Ok(()), Some("create"), _) => {
            let (new, principal) = (read_new_key(params)?, page.principal());
            let caller = (requester, &principal);
            Box::pin(state.own_account.create_organization_key(organizations, caller, &session, &named, &new))
                .await
                .map(Some)
        }
        (Ok(()), Some("revoke"), Some(key)) => {
            let owner = OrganizationManager::Owner(&session);
            organizations.revoke_organization_key(owner, &named, key).await.map(|()| None)
        }
        (Ok(()), ..) => return Err(nothing_to_do()),
    };
    match done {
        Ok(Some(created)) => {
            let (key_id, back) = (created.key.id.to_string(), link_to(page, &named.to_string()));
            page.show(PAGE, context! { secret => created.secret.expose(), key_id, back })
        }
        Ok(None) => {
            page.show_done(PAGE, Box::pin(values(state, page, &session, &named)).await?, "api_key_revoked")
        }
        Err(error) => {
            let told = form_error(&error);
            let typed = context! { refused_form => typed_values(params), typed_roles => typed_roles(params) };
            let shown = Box::pin(values(state, page, &session, &named)).await?;
            page.show_error(PAGE, context! { ..shown, ..typed }, error, told)
        }
    }
}

pub(super) fn link_to(page: &AccountPage, organization: &str) -> String {
    let link = page.request.link_to("account/keys");
    format!("{link}{}of={organization}", if link.contains('?') { '&' } else { '?' })
}

pub(super) fn typed_roles(params: &Params) -> Vec<String> {
    params.iter().filter_map(|(name, _)| name.strip_prefix("role.")).map(str::to_owned).collect()
}

fn read_new_key(params: &Params) -> Result<NewOrganizationKey> {
    let client_id =
        params.get("client").and_then(|name| ClientId::parse(name).ok()).ok_or_else(nothing_to_do)?;
    let NewApiKey { name, api, scopes, expires_in_days, .. } = read_form(params);
    Ok(NewOrganizationKey { name, client_id, api, scopes, roles: typed_roles(params), expires_in_days })
}

fn form_error(error: &Error) -> Option<FormError> {
    if matches!(error.payload(), Payload::Fields(fields) if fields.iter().any(|one| one.field == "roles")) {
        Some((StatusCode::BAD_REQUEST, "api_key_roles_refused"))
    } else {
        key_error(error)
    }
}

async fn values(
    state: &AppState,
    page: &AccountPage,
    session: &MemberSession,
    named: &OrganizationRef,
) -> Result<Value> {
    let organization = match state.organizations.read_owned_organization(session, named).await {
        Err(error) if matches!(error.code(), Code::LoginRequired | Code::UnmetAuthenticationRequirements) => {
            return Ok(context! { needs_login => true, needs_mfa => error.code() != Code::LoginRequired });
        }
        found => found?,
    };
    let keys = state.organizations.list_organization_keys(OrganizationManager::Owner(session), named).await?;
    let is_fresh = state.own_account.is_fresh(&page.principal()).await?;
    let offers = if is_fresh { organization_key_offers(page.tenant.entry()) } else { Vec::new() };
    let (settings, date) =
        (organization_settings(page.tenant.document())?, |at| day(page.request.language, at));
    let roles = settings.role_names().into_iter().filter(|role| *role != OrganizationSettings::OWNER);
    let show_key = |key: &OrganizationKeyBody| {
        context! {
            id => key.id.to_string(),
            name => key.name.as_str(),
            resource => key.resource.as_str(),
            scopes => key.scopes.iter().map(ScopeName::as_str).collect::<Vec<_>>().join(" "),
            roles => key.roles.join(", "),
            expires => date(key.expires_at),
            used => key.last_used_at.map(date),
        }
    };
    Ok(context! {
        of => context! { slug => organization.slug.as_str(), name => organization.name.as_str() },
        fresh => is_fresh,
        api_keys => keys.iter().map(show_key).collect::<Vec<Value>>(),
        offers => offers.iter().map(show_offer).collect::<Vec<Value>>(),
        role_names => roles.map(Value::from).collect::<Vec<Value>>(),
        default_role => settings.role_of_new_members(),
    })
}
