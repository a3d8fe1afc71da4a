//! GET and POST /oauth2/authorize.

use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderValue, Uri, header};
use axum::response::Response;
use hellojohn_control::Slug;
use hellojohn_control::documents::ResponseMode;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::factors::mfa::LOA_TWO;
use hellojohn_service::audit::Requester;
use hellojohn_service::oauth::{
    AuthorizationResponse, AuthorizeInput, AuthorizeOutcome, ConsentPrompt, LoginPrompt, NamedClient,
    OAuthService, Params,
};
use hellojohn_service::{Code, Error, Result};
use hellojohn_texts::Language;
use url::form_urlencoded;

use super::parameters;
use super::token::tenant_hint;
use crate::pages::frame::language::RequestLanguage as _;
use crate::pages::{
    ErrorPlace, FormCookie, error_page, is_outage, post_back, tenant_of_error, with_site_fragment,
};
use crate::server::bearer::bearer_of;
use crate::server::cookies::CookieRules;
use crate::server::error::oauth::{described, error_of};
use crate::server::extract::{Extracted, PathTenant};
use crate::server::redirect::redirect;
use crate::server::relative_address::relative_address;
use crate::{ApiError, ApiResult};

pub(super) async fn get(
    State(oauth): State<OAuthService>,
    State(rules): State<CookieRules>,
    Extracted(requester): Extracted<Requester>,
    PathTenant(path): PathTenant,
    request: Request,
) -> ApiResult<Response> {
    let params = parameters::parse_query(request.uri().query());
    answer(&oauth, &rules, &requester, (path, request.uri()), request.headers(), params).await
}

pub(super) async fn post(
    State(oauth): State<OAuthService>,
    State(rules): State<CookieRules>,
    Extracted(requester): Extracted<Requester>,
    PathTenant(path): PathTenant,
    request: Request,
) -> ApiResult<Response> {
    let (uri, headers) = (request.uri().clone(), request.headers().clone());
    let params = parameters::read_form(request).await.map(|(_, params)| params);
    answer(&oauth, &rules, &requester, (path, &uri), &headers, params).await
}

async fn answer(
    oauth: &OAuthService,
    rules: &CookieRules,
    requester: &Requester,
    (path, uri): (Option<Slug>, &Uri),
    headers: &HeaderMap,
    params: Result<Params>,
) -> ApiResult<Response> {
    let opened = match &params {
        Ok(params) if params.get("request_uri").is_some() => {
            Box::pin(oauth.open_pushed_request(path.clone(), params)).await
        }
        Ok(_) | Err(_) => Ok(None),
    };
    let (params, opened) = match opened {
        Ok(pushed) => (pushed.map_or(params, Ok), Ok(())),
        Err(error) => (params, Err(error)),
    };
    let ui_locales = params.as_ref().ok().and_then(|params| params.get("ui_locales"));
    let reader = (!is_program(headers))
        .then(|| Language::switched_to(uri).unwrap_or_else(|| Language::of(ui_locales, headers)));
    let bound = FormCookie::of_browser(oauth, rules, headers);
    let decided = async {
        opened?;
        let params = params.as_ref().map_err(Clone::clone)?;
        let bearer = bearer_of(headers).ok().map(|bearer| SecretString::from(bearer.expose()));
        let (sessions, browser) = (&rules.sessions_in(headers), bound.cookie());
        let outcome = oauth
            .authorize(&AuthorizeInput {
                requester,
                path: path.clone(),
                params,
                sessions,
                impersonation: rules.impersonation_in(headers).as_ref(),
                browser,
                bearer,
                consent_answer: None,
            })
            .await?;
        if reader.is_some() { keep_outage(outcome, params) } else { Ok(outcome) }
    };
    let refused = |error: ApiError| {
        let client = params.as_ref().ok().and_then(|params| {
            oauth.name_client(&tenant_hint(path.clone(), params), params.get("client_id"), params)
        });
        error.of_client(client)
    };
    match (decided.await, reader) {
        (Ok(decision), reader) => {
            let comes_back =
                !matches!(decision, AuthorizeOutcome::Granted(_) | AuthorizeOutcome::Refused(..));
            let mut response = outcome_response(decision, uri.path(), reader).map_err(refused)?;
            if comes_back {
                response.headers_mut().append(header::SET_COOKIE, bound.header(rules)?);
            } else if let Some(location) = response.headers_mut().get_mut(header::LOCATION)
                && let Some(whole) = location.to_str().ok().and_then(|url| with_site_fragment(url, headers))
            {
                *location = HeaderValue::from_bytes(whole.as_bytes()).map_err(Error::internal)?;
            }
            Ok(response)
        }
        // The redirect URI is not verified, so the error must not go there. Nor does an outage.
        (Err(error), None) => Err(refused(error.into())),
        (Err(error), Some(language)) => {
            let hosted = tenant_of_error(oauth, uri.path(), params.as_ref().unwrap_or(&Params::default()));
            // A request that came as a form is repeated as a GET.
            let repeated = params.as_ref().ok().filter(|_| is_outage(&error)).map(|params| {
                form_urlencoded::Serializer::new(String::new()).extend_pairs(params.iter()).finish()
            });
            let query = repeated.as_deref().or(uri.query());
            let place = ErrorPlace { query, hosted: hosted.as_ref(), ..ErrorPlace::at(uri.path(), language) };
            let page = error_page(place, &error);
            Ok(refused(error.into()).told_by(page))
        }
    }
}

/// Keeps an outage for our own page, unless the request allows no page (OpenID Connect Core §3.1.2.1).
pub(crate) fn keep_outage(outcome: AuthorizeOutcome, params: &Params) -> Result<AuthorizeOutcome> {
    let is_silent = params.get("prompt").is_some_and(|prompt| prompt.split(' ').any(|name| name == "none"));
    match outcome {
        AuthorizeOutcome::Refused(_, _, error) if is_outage(&error) && !is_silent => Err(error),
        outcome => Ok(outcome),
    }
}

/// The answer to the client, with the error that it tells; otherwise the decision that needs a page.
pub(crate) fn client_response(
    decision: AuthorizeOutcome,
) -> std::result::Result<(AuthorizationResponse, Option<ApiError>), AuthorizeOutcome> {
    match decision {
        AuthorizeOutcome::Granted(back) => Ok((back, None)),
        AuthorizeOutcome::Refused(mut back, client, error) => {
            let (_, name) = error_of(error.code());
            back.params.splice(0..0, [("error", name.to_owned()), ("error_description", described(&error))]);
            Ok((back, Some(ApiError::from(error).of_client(Some(client)))))
        }
        AuthorizeOutcome::LogIn(_)
        | AuthorizeOutcome::NotAllowed(..)
        | AuthorizeOutcome::ConfirmAddress(_)
        | AuthorizeOutcome::NeedsMfa(_)
        | AuthorizeOutcome::NeedsOrganization(..)
        | AuthorizeOutcome::ChooseOrganization(..)
        | AuthorizeOutcome::Consent(_) => Err(decision),
    }
}

/// The HTTP answer to a decision on a request for the path `from`. `reader` is the language of a user; programs have
/// none and get JSON.
pub(crate) fn outcome_response(
    decision: AuthorizeOutcome,
    from: &str,
    reader: Option<Language>,
) -> ApiResult<Response> {
    let program = reader.is_none();
    match decision {
        AuthorizeOutcome::Refused(_, _, error)
            if program && matches!(error.code(), Code::LoginRequired | Code::ConsentRequired) =>
        {
            Err(error.into())
        }
        AuthorizeOutcome::LogIn(_) | AuthorizeOutcome::NeedsMfa(_) if program => {
            Err(ApiError::from(Code::LoginRequired))
        }
        AuthorizeOutcome::ConfirmAddress(_) if program => Err(ApiError::from(Code::EmailUnverified)),
        AuthorizeOutcome::Consent(_) if program => Err(ApiError::from(Code::ConsentRequired)),
        AuthorizeOutcome::ChooseOrganization(_, ask) if program => {
            Err(Error::organization_required(ask.choices).into())
        }
        AuthorizeOutcome::ChooseOrganization(page, _) => {
            Ok(redirect(&relative_address(from, &page_address("consent", &page)))?)
        }
        AuthorizeOutcome::NotAllowed(_, error) | AuthorizeOutcome::NeedsOrganization(_, error) if program => {
            Err(error.into())
        }
        AuthorizeOutcome::NotAllowed(page, error) => refuse_on_page("account/denied", from, page, error),
        AuthorizeOutcome::NeedsOrganization(page, error) => refuse_on_page("account/join", from, page, error),
        AuthorizeOutcome::LogIn(page) => {
            let address = match &page.provider {
                Some(provider) => format!("/v1/auth/social/{provider}/start?{}", login_query(&page)),
                None => page_address(if page.create { "register" } else { "login" }, &page),
            };
            Ok(redirect(&relative_address(from, &address))?)
        }
        AuthorizeOutcome::ConfirmAddress(page) => {
            Ok(redirect(&relative_address(from, &page_address("account/email", &page)))?)
        }
        AuthorizeOutcome::NeedsMfa(page) => {
            Ok(redirect(&relative_address(from, &page_address("account/mfa", &page)))?)
        }
        AuthorizeOutcome::Consent(page) => Ok(redirect(&relative_address(from, &consent_page(&page)))?),
        answer => match client_response(answer) {
            Ok((back, refused)) => {
                let response = send_response(&back, reader.unwrap_or(Language::ENGLISH))?;
                Ok(told(refused, response))
            }
            Err(_) => Err(Error::internal("a question was taken for an answer").into()),
        },
    }
}

/// Redirects to the page that explains a refusal. The log and the metrics get its error.
fn refuse_on_page(name: &str, from: &str, page: LoginPrompt, error: Error) -> ApiResult<Response> {
    let response = redirect(&relative_address(from, &page_address(name, &page)))?;
    let client = NamedClient { tenant: Some(page.tenant), client_id: page.client_id };
    Ok(ApiError::from(error).of_client(Some(client)).told_by(response))
}

/// The answer that tells an error, if there is one.
pub(crate) fn told(refused: Option<ApiError>, response: Response) -> Response {
    match refused {
        Some(error) => error.told_by(response),
        None => response,
    }
}

/// Sends the answer to the client.
fn send_response(back: &AuthorizationResponse, language: Language) -> Result<Response> {
    match back.mode {
        ResponseMode::Query | ResponseMode::Fragment => redirect(&back.location()),
        ResponseMode::FormPost => post_back(back, language),
    }
}

fn page_address(name: &str, page: &LoginPrompt) -> String {
    format!("{}/{name}?{}", tenant_prefix(page.below_tenant, &page.tenant), login_query(page))
}

fn login_query(page: &LoginPrompt) -> String {
    let mut query = form_urlencoded::Serializer::new(String::new());
    query.append_pair("tenant_id", page.tenant.as_str()).append_pair("client_id", page.client_id.as_str());
    if let Some(hint) = &page.login_hint {
        query.append_pair("login_hint", hint);
    }
    if let Some(locales) = &page.ui_locales {
        query.append_pair("ui_locales", locales);
    }
    if page.two_factors {
        query.append_pair("acr_values", LOA_TWO);
    }
    query.append_pair("return_to", page.return_to.as_str());
    query.finish()
}

fn consent_page(page: &ConsentPrompt) -> String {
    let mut query = form_urlencoded::Serializer::new(String::new());
    if let Some(locales) = &page.ui_locales {
        query.append_pair("ui_locales", locales);
    }
    query.append_pair("return_to", page.return_to.as_str());
    format!("{}/consent?{}", tenant_prefix(page.below_tenant, &page.tenant), query.finish())
}

fn tenant_prefix(below: bool, tenant: &Slug) -> String {
    if below { format!("/t/{tenant}") } else { String::new() }
}

/// Whether the caller accepts JSON and not HTML.
fn is_program(headers: &HeaderMap) -> bool {
    let accepted = headers.get_all(header::ACCEPT).iter().filter_map(|value| value.to_str().ok());
    let accepted: String = accepted.collect::<Vec<_>>().join(",").to_ascii_lowercase();
    accepted.contains("application/json") && !accepted.contains("text/html")
}
