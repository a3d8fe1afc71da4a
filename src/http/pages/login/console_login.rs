//! `/t/{slug}/login/console`: hands a user's login over to the console. It leads to `CONSOLE_PUBLIC_URL` only.

use axum::extract::{RawQuery, State};
use axum::response::Response;
use hellojohn_crypto::pkce::CodeChallenge;
use hellojohn_domain::login::return_to::ReturnTo;
use hellojohn_service::access::AccessRefusal;
use hellojohn_service::audit::Requester;
use hellojohn_service::{Code, Error};
use url::form_urlencoded::{self, Serializer};

use crate::ApiResult;
use crate::api::oauth2;
use crate::pages::frame::page_request::PageRequest;
use crate::server::extract::Extracted;
use crate::server::redirect::redirect;
use crate::server::state::AppState;

/// The name of the text that says why the console wants a new login, if the page leads there for that.
pub(crate) fn reason_of_fresh_login(request: &PageRequest) -> Option<&'static str> {
    let (path, query) = request.return_to.as_ref()?.as_str().split_once('?')?;
    let value = |wanted: &str| form_urlencoded::parse(query.as_bytes()).find(|(name, _)| name == wanted);
    let keeps_form = value("next").is_some_and(|(_, next)| next.starts_with("/kept?"));
    (path.ends_with("/login/console") && value("fresh").is_some()).then_some(if keeps_form {
        "fresh_console_form"
    } else {
        "fresh_console_step"
    })
}

pub(crate) async fn hand_over(
    State(state): State<AppState>,
    Extracted(requester): Extracted<Requester>,
    mut request: PageRequest,
    RawQuery(query): RawQuery,
) -> ApiResult<Response> {
    let settings = &state.settings.console;
    let console =
        settings.public_url.as_deref().filter(|_| settings.dir.is_none()).ok_or(Code::RouteNotFound)?;
    let params = oauth2::parse_query(query.as_deref())?;
    let challenge = params.get("challenge").and_then(|text| CodeChallenge::parse(text).ok());
    let challenge = challenge.ok_or_else(|| {
        Error::bad_input(Code::InvalidParameter, "challenge is missing: begin at the console")
    })?;
    let (tenant, must_be_fresh) = (request.find_tenant()?, params.get("fresh").is_some());
    let login = match request.sessions().of(tenant.slug()) {
        Some(token) => state.login_service.sessions().browser_user(token, requester.ip).await?,
        None => None,
    };
    let refusal = match &login {
        Some(login) => state.console.check_arrival(&requester, login).await?,
        None => None,
    };
    let here = format!("{}?{}", request.path, query.unwrap_or_default()).parse::<ReturnTo>().ok();
    if refusal == Some(AccessRefusal::RegistrationUnconfirmed) {
        return Ok(redirect(&request.link_and_return("account/email", None, here.as_ref()))?);
    }
    if refusal == Some(AccessRefusal::PasskeyRequired) {
        return Ok(redirect(&request.link_and_return("account/mfa", None, here.as_ref()))?);
    }
    let is_weak = refusal == Some(AccessRefusal::MfaRequired);
    // The console itself tells a user that they administer nothing.
    let is_enough = matches!(refusal, None | Some(AccessRefusal::NoAdministrator));
    let login = match login {
        // Without a second factor, another login would not help.
        Some(login)
            if is_weak && state.own_account.mfa_status(&login.principal()).await?.methods.is_empty() =>
        {
            return Ok(redirect(&request.link_and_return("account/mfa", None, here.as_ref()))?);
        }
        Some(login) if is_enough && (!must_be_fresh || state.console.is_fresh(&login).await?) => login,
        former => {
            request.two_factors = must_be_fresh || is_weak;
            request.asks_again = must_be_fresh || former.is_some();
            request.login_hint = former.map(|former| former.user.label().to_owned());
            return Ok(redirect(&request.link_and_return("login", None, here.as_ref()))?);
        }
    };
    let code = match state.console.issue_code(&requester, &login, &challenge).await {
        Err(error) if error.code() == Code::Forbidden => None,
        issued => Some(issued?),
    };
    let outcome = code.as_ref().map_or(("refused", tenant.slug().as_str()), |code| ("code", code.expose()));
    let answer = [outcome, ("next", params.get("next").unwrap_or("/"))];
    Ok(redirect(&format!(
        "{console}/callback?{}",
        Serializer::new(String::new()).extend_pairs(answer).finish()
    ))?)
}
