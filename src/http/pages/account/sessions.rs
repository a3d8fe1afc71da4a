//! `/account/sessions`: lists the devices that are logged in, and logs them out.

use axum::extract::State;
use axum::response::Response;
use hellojohn_api::operations::impersonations::ImpersonationBody;
use hellojohn_domain::login::first_factor::is_impersonation;
use hellojohn_domain::sessions::refresh_token::{FamilyGrant, FamilyId, Session, SessionKind};
use hellojohn_service::audit::Requester;
use hellojohn_service::oauth::Params;
use hellojohn_service::own_account::OwnAccountService;
use hellojohn_service::{Code, Result};
use hellojohn_texts::{ago, day, device, fill, text};
use minijinja::{Value, context};

use super::account_page::{AccountPage, account_error};
use super::nothing_to_do;
use crate::ApiResult;
use crate::server::extract::Extracted;

const PAGE: &str = "account_sessions";
/// Most sessions on the page. All others can still be ended at once.
const MOST: usize = 200;

pub(super) async fn show(State(account): State<OwnAccountService>, page: AccountPage) -> ApiResult<Response> {
    Ok(page.show(PAGE, values(&account, &page).await?)?)
}

pub(super) async fn submit(
    State(account): State<OwnAccountService>,
    Extracted(requester): Extracted<Requester>,
    page: AccountPage,
    Extracted(params): Extracted<Params>,
) -> ApiResult<Response> {
    let (principal, session) = (page.principal(), params.get("session").and_then(|id| id.parse().ok()));
    let language = page.request.language;
    let ended = match (page.check(&params), params.get("do"), session.map(FamilyId)) {
        (Err(error), _, _) => Err(error),
        (Ok(()), Some("end"), Some(id)) => {
            let live = account.list_own_sessions(&principal, None, MOST).await?;
            let name = live.iter().find(|live| live.id == id).map(|live| {
                if is_impersonation(&live.amr) {
                    text(language, "impersonation_support").to_owned()
                } else {
                    device(language, live.user_agent.as_deref())
                }
            });
            match (account.end_own_session(&requester, &principal, id).await, name) {
                // If it is not found, it has ended already, as wanted.
                (Err(error), _) if error.code() != Code::SessionNotFound => Err(error),
                (_, Some(name)) => Ok(fill(language, "session_ended", &[("device", &name)])),
                (_, None) => Ok(text(language, "session_gone").to_owned()),
            }
        }
        (Ok(()), Some("end_others"), _) => {
            let ended = account.end_other_sessions(&requester, &principal).await;
            ended.map(|()| text(language, "session_ended_others").to_owned())
        }
        (Ok(()), _, _) => return Err(nothing_to_do().into()),
    };
    let error = match ended {
        Ok(notice) => return Ok(page.show_notice(PAGE, values(&account, &page).await?, &notice)?),
        Err(error) => error,
    };
    let told = account_error(&error);
    Ok(page.show_error(PAGE, values(&account, &page).await?, error, told)?)
}

/// Browsers, and applications in which users logged in directly. Tokens that a browser session granted belong to
/// the connected applications instead.
async fn values(account: &OwnAccountService, page: &AccountPage) -> Result<Value> {
    let (language, now) = (page.request.language, page.login.at);
    let mut sessions = account.list_own_sessions(&page.principal(), None, MOST).await?;
    let impersonation = |record: &ImpersonationBody| {
        context! {
            id => record.id.as_str(),
            title => fill(language, "impersonation_by", &[
                ("email", record.impersonator_email.as_deref().unwrap_or(text(language, "impersonation_support"))),
                ("app", page.tenant.client_name(&record.client_id).unwrap_or(record.client_id.as_str())),
            ]),
            reason => record.reason.as_str(),
            day => day(language, record.created_at),
            is_live => sessions.iter().any(|live| live.id.to_string() == record.id),
        }
    };
    let impersonations: Vec<Value> =
        account.list_own_impersonations(&page.principal()).await?.iter().map(impersonation).collect();
    sessions.retain(|session| session.grant == FamilyGrant::Login && !is_impersonation(&session.amr));
    sessions.sort_by_key(|session| (session.id != page.login.session.id, -session.last_used_at.millis()));
    let shown = |session: &Session| {
        let app = match session.kind {
            SessionKind::Tokens => {
                session.client_id.as_ref().map(|id| page.tenant.client_name(id).unwrap_or(id.as_str()))
            }
            SessionKind::Browser => None,
        };
        context! {
            id => session.id.to_string(),
            this => session.id == page.login.session.id,
            device => device(language, session.user_agent.as_deref()),
            app,
            ip => session.ip.as_deref(),
            used => ago(language, session.last_used_at, now),
            since => day(language, session.created_at),
        }
    };
    let sessions: Vec<Value> = sessions.iter().map(shown).collect();
    Ok(context! { others => sessions.len() > 1, sessions, impersonations })
}
