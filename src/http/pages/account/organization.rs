//! `/account/organization`: the user's organizations. One whose members the user may list has tabs.

use axum::extract::{RawQuery, State};
use axum::http::StatusCode;
use axum::response::Response;
use hellojohn_api::operations::own_organizations::OwnOrganization;
use hellojohn_control::documents::{OrganizationSettings, SourceKey};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::organizations::{OrganizationRef, OrganizationStatus};
use hellojohn_service::audit::Requester;
use hellojohn_service::console::offers_setup;
use hellojohn_service::oauth::Params;
use hellojohn_service::organizations::{InvitationId, OrganizationManager};
use hellojohn_service::{Code, Error, Payload, Result};
use minijinja::value::Serde;
use minijinja::{Value, context};
use serde_json::json;

use super::account_page::{AccountPage, account_error};
use super::owner_visit::{
    OwnerReport, OwnerVisit, is_managed, link_to_all, link_to_organization, link_to_tab,
};
use super::{nothing_to_do, organization_invitations, organization_keys, organization_members};
use crate::ApiResult;
use crate::pages::frame::form_page::FormError;
use crate::pages::frame::html_page::alert_text;
use crate::pages::redirect;
use crate::pages::setup::write_tenant;
use crate::server::extract::Extracted;
use crate::server::state::AppState;

const PAGE: &str = "account_organization";

pub(super) async fn show(
    State(state): State<AppState>,
    Extracted(requester): Extracted<Requester>,
    page: AccountPage,
    RawQuery(query): RawQuery,
) -> ApiResult<Response> {
    let visit = OwnerVisit::new(state, &requester, page, query, Params::default())?;
    if visit.url.get("format") == Some("csv") {
        return Ok(Box::pin(organization_members::download(visit)).await?);
    }
    // An owner's login at the provider comes back here, and goes on to the step that has asked for it.
    if visit.url.get("tab") == Some("sso")
        && let Ok(link) = Box::pin(setup_link(&visit)).await
    {
        return Ok(redirect(&link)?);
    }
    let values = Box::pin(describe_page(&visit, false)).await?;
    Ok(visit.page.show(PAGE, values)?)
}

pub(super) async fn submit(
    State(state): State<AppState>,
    Extracted(requester): Extracted<Requester>,
    page: AccountPage,
    RawQuery(query): RawQuery,
    Extracted(form): Extracted<Params>,
) -> ApiResult<Response> {
    let visit = OwnerVisit::new(state, &requester, page, query, form)?;
    let (page, form) = (&visit.page, &visit.form);
    let outcome = match page.check(form) {
        Ok(()) if form.get("do") == Some("setup") => match Box::pin(setup_link(&visit)).await {
            Ok(link) => return Ok(redirect(&link)?),
            Err(error) => Err(error),
        },
        Ok(()) if form.get("do") == Some("suspend_sso") => Box::pin(suspend_sso(&visit, &requester)).await,
        Ok(()) => Box::pin(change(&visit)).await,
        Err(error) => Err(error),
    };
    let OwnerReport { notice, refusal, unsent, question } = outcome.unwrap_or_else(OwnerReport::from);
    if let Some(question) = question {
        return Ok(page.show(PAGE, question)?);
    }
    let values = Box::pin(describe_page(&visit, refusal.is_some())).await?;
    let Some((error, names)) = refusal else { return Ok(page.show_notice(PAGE, values, &notice)?) };
    let told = form_error(&error);
    let alert = told.map(|(_, name)| alert_text(page.request.language, name, Some(&error)));
    let refused = context! {
        notice,
        alert => alert.map(|alert| if names.is_empty() { alert } else { format!("{names}: {alert}") }),
        typed_email => if unsent.is_empty() { form.get("email") } else { Some(unsent.as_str()) },
        typed_roles => (form.get("do") == Some("invite")).then(|| visit.typed_roles()),
        typed_name => form.get("name"),
    };
    Ok(page.show_error(PAGE, context! { ..refused, ..values }, error, told)?)
}

fn field<T: std::str::FromStr>(form: &Params, name: &str) -> Result<T> {
    form.get(name).and_then(|text| text.parse().ok()).ok_or_else(nothing_to_do)
}

async fn change(visit: &OwnerVisit) -> Result<OwnerReport> {
    let (organizations, session, form) = (&visit.state.organizations, &visit.session, &visit.form);
    if form.get("do") == Some("create") {
        Box::pin(organizations.create_own_organization(session, form.get("name").unwrap_or_default()))
            .await?;
        return Ok(visit.report_done("own_org_created"));
    }
    let named = visit.named()?;
    let (user, roles, notice) = match form.get("do") {
        Some("invite") => return Ok(Box::pin(organization_invitations::invite(visit, &named)).await),
        Some("withdraw") => {
            let (owner, id) = (OrganizationManager::Owner(session), InvitationId(field(form, "invitation")?));
            organizations.withdraw_organization_invitation(owner, &named, id).await?;
            return Ok(visit.report_done("own_org_withdrawn"));
        }
        Some(decision @ ("approve" | "decline")) => {
            let (user, is_approved) = (field(form, "user")?, decision == "approve");
            organizations.decide_join_request(session, &named, user, is_approved).await?;
            return Ok(visit.report_done(if is_approved {
                "access_request_approved"
            } else {
                "access_request_declined"
            }));
        }
        Some("rename") => {
            organizations
                .rename_own_organization(session, &named, form.get("new_name").unwrap_or_default())
                .await?;
            return Ok(visit.report_done("own_org_renamed"));
        }
        Some(choice @ ("allow_impersonation" | "refuse_impersonation")) => {
            organizations.set_own_impersonation(session, &named, choice == "allow_impersonation").await?;
            return Ok(visit.report_done("own_org_impersonation_saved"));
        }
        Some("delete") => {
            organizations.delete_own_organization(session, &named).await?;
            return Ok(visit.report_done("own_org_deleted"));
        }
        // The forms of version 0.3 name one `user`, and get no question.
        Some("roles" | "remove") if form.get("user").is_none() => {
            return Box::pin(organization_members::change_selected(visit, &named)).await;
        }
        Some("roles") => (field::<UserId>(form, "user")?, Some(visit.typed_roles()), "own_org_saved"),
        Some("remove") => (field::<UserId>(form, "user")?, None, "own_org_removed"),
        Some("leave") => (visit.page.login.user.id, None, "own_org_left"),
        Some(_) | None => return Err(nothing_to_do()),
    };
    organizations.change_member_as_user(session, &named, user, roles.as_deref()).await?;
    Ok(visit.report_done(notice))
}

/// The setup page decides who logs in as the company's users, so a stolen session must not reach it.
async fn setup_link(visit: &OwnerVisit) -> Result<String> {
    let (state, page, named) = (&visit.state, &visit.page, visit.named()?);
    let id = state.organizations.read_owned_organization(&visit.session, &named).await?.id;
    if !state.own_account.is_fresh(&page.principal()).await? {
        return Err(Code::ReauthenticationRequired.into());
    }
    let token = state.console.issue_owner_setup_token(id, &page.login).await?;
    Ok(page.request.relative(&format!("/t/{}/setup?token={}", page.tenant.slug(), token.expose())))
}

async fn suspend_sso(visit: &OwnerVisit, requester: &Requester) -> Result<OwnerReport> {
    let (state, login, named) = (&visit.state, &visit.page.login, visit.named()?);
    let code = visit.form.get("recovery_code").unwrap_or_default();
    let write = state.setup.suspend_enforcement(requester, login, &named, code).await?;
    Box::pin(write_tenant(state, requester, write)).await?;
    state.setup.use_up_recovery_code(login, &named, code).await?;
    // This request knows the tenant from before the write, so the next one shows the organization.
    let next = link_to_tab(&visit.page, visit.slug().unwrap_or_default(), "settings");
    let question = context! { suspended => next };
    Ok(OwnerReport { question: Some(question), ..OwnerReport::default() })
}

/// For an owner whose login does not open the organization, because it enforces SSO.
fn describe_recovery(visit: &OwnerVisit, organization: &OwnOrganization) -> Option<Value> {
    let (page, key) = (&visit.page, SourceKey::organization(&organization.id.to_string()));
    let is_enforced =
        page.tenant.document().settings.social_providers.find(key).any(|(_, own)| own.is_enforced());
    let is_proven = page.login.session.provenance.is_fresh_mailbox_proof(page.login.at);
    (is_enforced && organization.roles.iter().any(|role| role == OrganizationSettings::OWNER))
        .then(|| context! { prove => (!is_proven).then(|| page.link_to_mailbox()) })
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
            Some(("email", "guests_not_allowed")) => "own_org_no_guests",
            Some(("step", "wrong_code")) => "own_org_wrong_code",
            Some(("email", _)) => "email_wrong",
            Some(("name", _)) => "own_org_name_wrong",
            Some(("roles", "required")) => "own_org_no_role",
            Some(("all", _)) => "own_org_too_many",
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
        Code::MailboxProofRequired => Some((StatusCode::FORBIDDEN, "own_org_prove_first")),
        Code::InvalidParameter | Code::PreconditionFailed => {
            Some((StatusCode::BAD_REQUEST, "own_org_changed"))
        }
        // With a 5xx, a proxy might send the form again.
        Code::DeadlineExceeded => Some((StatusCode::TOO_MANY_REQUESTS, "own_org_unfinished")),
        _ if needs_another_login(error) => Some((StatusCode::FORBIDDEN, "own_org_needs_login")),
        _ => account_error(error),
    }
}

/// A user with one organization and no invitation needs no list to choose from.
async fn describe_page(visit: &OwnerVisit, is_refused: bool) -> Result<Value> {
    let (page, settings, own) = (&visit.page, visit.settings()?, visit.list_own().await?);
    let received = Box::pin(super::join::list_invitations(&visit.state, page)).await?;
    let is_invited =
        ["invitations", "offer"].iter().any(|name| received.get_attr(name).is_ok_and(|all| all.is_true()));
    let prove_mailbox = super::mailbox::link_if_needed(&visit.state, page).await?;
    let has_choice = own.len() != 1 || is_invited;
    let shown = match visit.slug() {
        Some(slug) => own.iter().find(|one| one.slug == slug),
        None => own.first().filter(|_| !has_choice && visit.url.get("tab") != Some("all")),
    };
    if let Some(organization) = shown.filter(|one| is_managed(settings, one)) {
        let all = (has_choice || settings.self_creation).then(|| link_to_all(page));
        let tab = Box::pin(describe_tab(visit, organization, is_refused)).await?;
        return Ok(context! { all, prove_mailbox, ..tab });
    }
    let rows = own.iter().map(|one| {
        context! {
            name => one.name.as_str(),
            slug => one.slug.as_str(),
            roles => one.roles.join(", "),
            is_disabled => one.status == OrganizationStatus::Disabled,
            is_suspended => one.status == OrganizationStatus::Suspended,
            manage => is_managed(settings, one).then(|| link_to_organization(page, &one.slug)),
        }
    });
    // The provider may still have had the session of the user who ran the test.
    let not_owner = (visit.url.get("tab") == Some("sso")).then(|| {
        context! { email => page.login.user.label(), another => page.link_to_other_account() }
    });
    Ok(context! {
        not_owner,
        organizations => rows.collect::<Vec<Value>>(),
        received,
        prove_mailbox,
        can_create => settings.self_creation,
        step_url => link_to_all(page),
    })
}

/// The forms of a tab are posted to its `step_url`, which has the search and the place in its table.
async fn describe_tab(visit: &OwnerVisit, organization: &OwnOrganization, is_refused: bool) -> Result<Value> {
    let (page, settings, slug) = (&visit.page, visit.settings()?, organization.slug.as_str());
    let (named, manages) =
        (OrganizationRef::Id(organization.id), settings.manages_members(&organization.roles));
    let mut tabs = vec![("members", link_to_organization(page, slug))];
    if manages {
        tabs.push(("invitations", link_to_tab(page, slug, "invitations")));
    }
    tabs.push(("settings", link_to_tab(page, slug, "settings")));
    let wanted = visit.url.get("tab").map(|tab| if tab == "sso" { "settings" } else { tab });
    let at = tabs.iter().position(|(name, _)| wanted == Some(*name)).unwrap_or(0);
    let (tab, url) = (tabs[at].0, tabs[at].1.as_str());
    let described = match tab {
        "invitations" => Box::pin(organization_invitations::describe(visit, &named, organization, url)).await,
        "settings" => Box::pin(describe_settings(visit, &named, organization)).await,
        _ => Box::pin(organization_members::describe(visit, &named, url, is_refused)).await,
    };
    let own = match described {
        Err(error) if needs_another_login(&error) => {
            let needs_mfa = error.code() == Code::UnmetAuthenticationRequirements;
            let recovery =
                describe_recovery(visit, organization).filter(|_| error.code() == Code::LoginRequired);
            context! { needs_login => true, needs_mfa, recovery }
        }
        found => found?,
    };
    let shared = Value::from(Serde(json!({
        "title": organization.name,
        "managed": organization,
        "manages": manages,
        "tabs": tabs,
        "tab": tab,
        "typed_name": visit.form.get("new_name").filter(|_| is_refused),
        "step_url": url,
        "role_names": visit.list_givable_roles(organization)?,
        "role_descriptions": visit.describe_roles()?,
        "default_role": settings.role_of_new_members(),
        "can_invite": manages && visit.state.login_service.sends_links(page.tenant.slug()),
    })));
    Ok(context! { ..own, ..shared })
}

async fn describe_settings(
    visit: &OwnerVisit,
    named: &OrganizationRef,
    organization: &OwnOrganization,
) -> Result<Value> {
    if organization.roles.iter().all(|role| role != OrganizationSettings::OWNER) {
        return Ok(context! {});
    }
    let (state, page, settings) = (&visit.state, &visit.page, visit.settings()?);
    let owned = state.organizations.read_owned_organization(&visit.session, named).await?;
    let has_setup = offers_setup(page.tenant.document(), &owned, page.login.at);
    let can_delete = settings.owners_delete;
    let is_fresh = (has_setup || can_delete) && state.own_account.is_fresh(&page.principal()).await?;
    Ok(context! {
        can_rename => settings.owners_edit,
        offers_impersonation => page.tenant.offers_impersonation(),
        allows_impersonation => owned.allow_impersonation,
        keys_page => settings.owners_make_keys.then(|| organization_keys::link_to(page, &organization.slug)),
        can_delete,
        has_setup,
        is_fresh,
    })
}
