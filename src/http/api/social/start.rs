//! GET /v1/auth/social/{provider}/start: redirects to the provider.

use axum::extract::{Path, State};
use axum::http::{HeaderMap, Uri, header};
use axum::response::Response;
use hellojohn_api::operations::social::{
    ACR_VALUES, APPLICATION_STATE, CODE_CHALLENGE, CODE_CHALLENGE_METHOD, LOGIN_CLIENT, LOGIN_HINT,
    LOGIN_TENANT, REDIRECT_URI, UI_LOCALES,
};
use hellojohn_crypto::pkce::CodeChallenge;
use hellojohn_domain::factors::mfa::LOA_TWO;
use hellojohn_domain::login::return_to::ReturnTo;
use hellojohn_service::audit::Requester;
use hellojohn_service::federation::{FederationService, SocialStart, SocialTarget};
use hellojohn_service::oauth::{OAuthService, PageTenant, Params};
use hellojohn_service::{Code, Error, Result};

use super::providers::find_page_tenant;
use super::{COOKIE, COOKIE_LIFE, account_choice, reads_pages, redirect, redirect_to_application};
use crate::api::oauth2;
use crate::server::cookies::{self, CookieRules};
use crate::server::extract::Extracted;
use crate::{ApiResult, pages};

/// Longest accepted `login_hint` and `ui_locales`, in bytes.
const MAX_HINT: usize = 320;

pub(super) async fn start(
    State(federation): State<FederationService>,
    State(oauth): State<OAuthService>,
    State(rules): State<CookieRules>,
    Extracted(requester): Extracted<Requester>,
    Path(provider): Path<String>,
    uri: Uri,
    headers: HeaderMap,
) -> ApiResult<Response> {
    let program = !reads_pages(&headers);
    let asked = || {
        let params = oauth2::parse_query(uri.query())?;
        let hosted = find_page_tenant(&oauth, params.get(LOGIN_TENANT.name), params.get(LOGIN_CLIENT.name))?;
        let (return_to, cookies) =
            pages::begin_social_login(oauth.clone(), rules.clone(), &requester, &uri, &headers)?;
        let aim = parse_aim(&params, return_to, &hosted)?;
        Ok::<_, Error>((params, hosted, aim, cookies))
    };
    let (params, hosted, aim, cookies) = match asked() {
        Ok(asked) => asked,
        Err(error) if program => return Err(error.into()),
        Err(error) => return Ok(pages::unknown_social_login(&rules, &uri, &headers, &error)),
    };
    let start = SocialStart {
        provider,
        tenant: hosted.slug().clone(),
        client_id: hosted.client().map(|client| client.client_id.clone()),
        aim,
        login_hint: params.get(LOGIN_HINT.name).filter(|hint| hint.len() <= MAX_HINT).map(str::to_owned),
        cookie: cookies::value_of(&headers, &rules.own_name(COOKIE)),
        ip: requester.ip,
        choose_account: account_choice::is_wanted(&rules, &headers, hosted.slug()),
        link_to: None,
    };
    match federation.start_social_login(&start).await {
        Ok(begun) => {
            let mut response = redirect(&begun.location)?;
            let cookie = rules.set(&rules.own_name(COOKIE), &begun.cookie, COOKIE_LIFE)?;
            response.headers_mut().append(header::SET_COOKIE, cookie);
            if matches!(start.aim, SocialTarget::Browser { .. }) {
                let cookies = cookies.into_iter().map(|cookie| (header::SET_COOKIE, cookie));
                response.headers_mut().extend(cookies);
            }
            Ok(response)
        }
        Err(error) if program => Err(error.into()),
        Err(error) if pages::is_outage(&error) => Ok(pages::outage_page(&uri, &headers, error)),
        Err(error) => Ok(match (&start.aim, error.code()) {
            // The redirect URI was verified before the provider was asked.
            (SocialTarget::Application { redirect_uri, state, .. }, Code::ProviderFailed) => {
                redirect_to_application(redirect_uri, state.as_deref(), Err(&error))?
            }
            (SocialTarget::Application { .. }, _) => {
                pages::unknown_social_login(&rules, &uri, &headers, &error)
            }
            (SocialTarget::Browser { .. }, _) => {
                let (tenant, client_id) = (&start.tenant, start.client_id.as_ref());
                let visit = pages::LoginPageQuery::new(uri.path(), tenant, client_id, &start.aim);
                pages::social_login_failed(&headers, &visit, &error)?
            }
        }),
    }
}

/// The purpose of the login: a session of this browser, or tokens for an application.
fn parse_aim(params: &Params, return_to: Option<ReturnTo>, hosted: &PageTenant) -> Result<SocialTarget> {
    let bad = |text: String| Error::bad_input(Code::InvalidParameter, text);
    let challenge = match (params.get(CODE_CHALLENGE.name), params.get(CODE_CHALLENGE_METHOD.name)) {
        (None, None) => None,
        (Some(text), Some("S256")) => {
            Some(CodeChallenge::parse(text).map_err(|error| bad(error.to_string()))?.0)
        }
        _ => return Err(bad("code_challenge and code_challenge_method=S256 go together".to_owned())),
    };
    match (params.get(REDIRECT_URI.name), return_to) {
        (Some(_), Some(_)) => Err(bad("return_to and redirect_uri exclude each other".to_owned())),
        (Some(redirect_uri), None) => Ok(SocialTarget::Application {
            redirect_uri: redirect_uri.to_owned(),
            state: params.get(APPLICATION_STATE.name).map(str::to_owned),
            challenge,
        }),
        (None, return_to) => {
            let account = || format!("/account?tenant_id={}", hosted.slug());
            Ok(SocialTarget::Browser {
                return_to: Some(return_to.map_or_else(account, |path| path.as_str().to_owned())),
                two_factors: params.get(ACR_VALUES.name) == Some(LOA_TWO),
                ui_locales: params
                    .get(UI_LOCALES.name)
                    .filter(|text| text.len() <= MAX_HINT)
                    .map(str::to_owned),
            })
        }
    }
}
