//! A form that is sent twice, by a second tap or by reloading, gets the answer of the first time.
//!
//! Refusals are not kept, so a second try is a real one.

use std::pin::Pin;

use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::http::request::Parts;
use axum::http::{HeaderMap, header};
use axum::response::{IntoResponse as _, Response};
use hellojohn_control::Slug;
use hellojohn_control::documents::BrandTheme;
use hellojohn_service::Error;
use hellojohn_service::request::form_answers::FormTurn;
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::brand_style::base_style;
use super::csrf::{check_answer_form, check_form, form_cookie_name};
use super::page_request::{PageRequest, tenant_in_path};
use crate::ApiError;
use crate::api::oauth2;
use crate::pages::registration::mailed_link::parse_token;
use crate::server::cookies::value_of;
use crate::server::error::area_of;
use crate::server::extract::{ClientInfo, body};
use crate::server::state::AppState;

/// The handler of a form.
pub(super) type FormHandler =
    Box<dyn FnOnce(Request) -> Pin<Box<dyn Future<Output = Response> + Send>> + Send>;

/// An answer as it is kept.
#[derive(Serialize, Deserialize)]
struct KeptAnswer {
    /// The cookies that tell the browser, as the first request had them; empty if it had none.
    cookies: Vec<(String, String)>,
    status: u16,
    headers: Vec<(String, String)>,
    body: String,
    /// The theme and the hash of the style that was cut out of the body. It is nine tenths of a page, and every node has it.
    #[serde(default)]
    base_style: Option<(BrandTheme, String)>,
}

/// Where the style of every page was.
const EMPTY_STYLE: &str = "<style></style>";

impl KeptAnswer {
    fn cut_base_style(&mut self) {
        for theme in [BrandTheme::Auto, BrandTheme::Light, BrandTheme::Dark] {
            let (style, hash) = base_style(theme);
            let element = format!("<style>{style}</style>");
            if self.body.contains(&element) {
                self.body = self.body.replacen(&element, EMPTY_STYLE, 1);
                self.base_style = Some((theme, hash.to_owned()));
                return;
            }
        }
    }

    /// During an upgrade this node can have another style, so the Content-Security-Policy gets its hash.
    fn restore_base_style(&mut self) {
        let Some((theme, former_hash)) = self.base_style.take() else { return };
        let (style, hash) = base_style(theme);
        self.body = self.body.replacen(EMPTY_STYLE, &format!("<style>{style}</style>"), 1);
        for (_, value) in &mut self.headers {
            *value = value.replace(&former_hash, hash);
        }
    }
}

/// Calls `handler`, unless the same form has an answer.
pub(super) async fn answer_once(state: &AppState, request: Request, handler: FormHandler) -> Response {
    let (parts, sent) = request.into_parts();
    let bytes = match body::read(&parts.extensions, sent).await {
        Ok(bytes) => bytes,
        Err(error) => return ApiError::from(error).into_response(),
    };
    let form = Zeroizing::new([parts.uri.to_string().as_bytes(), b"\n", &bytes].concat());
    let turn = match tenant_of(state, &parts, &bytes) {
        Some((tenant, may_claim)) if is_password_login(&parts, &bytes) => {
            state.repeated_forms.claim_login_form(&tenant, &form, may_claim).await.ok().flatten()
        }
        Some((tenant, may_claim)) => {
            state.repeated_forms.claim_form(&tenant, &form, may_claim).await.ok().flatten()
        }
        None => None,
    };
    let names = state.cookies.session_names().into_iter().chain([form_cookie_name(&state.cookies)]);
    let cookies = names.map(|name| (name.clone(), cookie(&parts.headers, &name))).collect();
    let request = Request::from_parts(parts, Body::from(bytes));
    match turn {
        Some(FormTurn::First(claim)) => {
            let work = async move { keep(handler(request).await, cookies).await };
            let answered =
                state.repeated_forms.answer_form(claim, state.settings.http.request_timeout, work).await;
            answered.unwrap_or_else(|error| ApiError::from(error).into_response())
        }
        Some(FormTurn::Again(kept)) => match give_again(kept.expose(), request.headers()) {
            Some(response) => response,
            None => handler(request).await,
        },
        None => handler(request).await,
    }
}

/// The tenant in whose database the answer is kept, and whether this request may add one. That needs a valid CSRF token,
/// which a reloaded form lacks if its answer has changed the session. `None` for a form of another site.
fn tenant_of(state: &AppState, parts: &Parts, form: &[u8]) -> Option<(Slug, bool)> {
    state.cookies.pages().check_form(&parts.headers).ok()?;
    let params = oauth2::parse_query(str::from_utf8(form).ok()).ok()?;
    let (path, below) = (parts.uri.path(), tenant_in_path(parts.uri.path()));
    if let (Some("reset" | "verify-email" | "join"), Some(token)) = (area_of(path), params.secret("token")) {
        return Some((parse_token(below.as_ref(), token)?.tenant().clone(), true));
    }
    params.get("csrf_token")?;
    let ip = ClientInfo::of(&parts.extensions).ip;
    let visit =
        PageRequest::read(state.oauth.clone(), state.cookies.clone(), below, &parts.uri, &parts.headers, ip)
            .ok()?;
    let checked = match area_of(path) {
        Some("account" | "oauth2") => check_answer_form(&visit, &params, ""),
        _ => check_form(&visit, &params),
    };
    let tenant = match params.get("tenant_id") {
        Some(named) => Slug::parse(named).ok()?,
        None => visit.find_tenant().ok()?.slug().clone(),
    };
    Some((tenant, checked.is_ok()))
}

fn is_password_login(parts: &Parts, form: &[u8]) -> bool {
    area_of(parts.uri.path()) == Some("login")
        && oauth2::parse_query(str::from_utf8(form).ok())
            .is_ok_and(|params| params.get("password").is_some() && params.get("do").is_none())
}

fn cookie(headers: &HeaderMap, name: &str) -> String {
    value_of(headers, name).map_or_default(|value| value.expose().to_owned())
}

/// The response, and what is kept of it.
async fn keep(response: Response, cookies: Vec<(String, String)>) -> (Response, Option<Vec<u8>>) {
    if response.status().as_u16() >= 400 {
        return (response, None);
    }
    let (parts, body) = response.into_parts();
    let body = match to_bytes(body, usize::MAX).await {
        Ok(body) => body,
        Err(error) => return (ApiError::from(Error::internal(error)).into_response(), None),
    };
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let headers =
        parts.headers.iter().map(|(name, value)| (name.to_string(), text(value.as_bytes()))).collect();
    let mut kept =
        KeptAnswer { cookies, status: parts.status.as_u16(), headers, body: text(&body), base_style: None };
    kept.cut_base_style();
    (Response::from_parts(parts, Body::from(body)), serde_json::to_vec(&kept).ok())
}

/// The kept answer, if the request comes from the same browser. It has the cookies from before or after that answer.
fn give_again(kept: &[u8], sent: &HeaderMap) -> Option<Response> {
    let mut kept: KeptAnswer = serde_json::from_slice(kept).ok()?;
    kept.restore_base_style();
    let KeptAnswer { cookies, status, headers, body, .. } = kept;
    let is_same = cookies.iter().all(|(name, before)| {
        let now = cookie(sent, name);
        let set = format!("{name}={now};");
        now == *before
            || headers
                .iter()
                .any(|(name, value)| header::SET_COOKIE == name.as_str() && value.starts_with(&set))
    });
    let response = headers.into_iter().fold(Response::builder().status(status), |built, (name, value)| {
        built.header(name, value.as_bytes())
    });
    response.body(Body::from(body)).ok().filter(|_| is_same)
}
