//! GET and POST /oauth2/logout: asks whether to log out, then sends the browser on.

use axum::extract::State;
use axum::http::{Extensions, StatusCode, Uri, header};
use axum::response::Response;
use hellojohn_control::Slug;
use hellojohn_service::audit::Requester;
use hellojohn_service::oauth::{LogoutInput, LogoutOutcome, PageTenant, Params};
use hellojohn_service::{Code, Error, Result};
use hellojohn_tasks::TaskContext;
use hellojohn_texts::{Language, text};
use minijinja::context;
use url::form_urlencoded::Serializer;

use crate::api::oauth2;
use crate::pages::frame::csrf::{allow_same_origin_referrer, check_answer_form};
use crate::pages::frame::html_page::HtmlPage;
use crate::pages::frame::language::RequestLanguage as _;
use crate::pages::frame::page_request::PageRequest;
use crate::pages::redirect;
use crate::server::extract::{Extracted, PathTenant};
use crate::server::realm_urls::RealmRequest;
use crate::server::same_origin::is_cross_site;
use crate::server::state::AppState;
use crate::{ApiError, ApiResult};

/// Request parameters that the form repeats.
const KEPT: [&str; 3] = ["post_logout_redirect_uri", "state", "ui_locales"];

pub(crate) async fn get(
    Extracted(requester): Extracted<Requester>,
    PathTenant(path): PathTenant,
    visit: PageRequest,
    uri: Uri,
) -> ApiResult<Response> {
    let params = oauth2::parse_query(uri.query())?;
    if visit.rules.session_stays_home() && visit.sessions().is_empty() && is_cross_site(&visit.headers) {
        // Browsers send the strict cookie when our own page leads here.
        let go = visit.relative(&format!("{}?{}", visit.path, uri.query().unwrap_or_default()));
        let page = HtmlPage {
            go_to: Some(&go),
            ..HtmlPage::new(visit.language, None, text(visit.language, "one_moment"))
        };
        return Ok(page.show_message("")?);
    }
    LogoutPage { visit, path, params, form: None }.answer(&requester).await
}

pub(crate) async fn post(
    State(state): State<AppState>,
    Extracted(requester): Extracted<Requester>,
    PathTenant(path): PathTenant,
    visit: PageRequest,
    extensions: Extensions,
    Extracted(params): Extracted<Params>,
) -> ApiResult<Response> {
    let (realm, tenant_hint) = (extensions.get::<RealmRequest>(), oauth2::tenant_hint(path.clone(), &params));
    let by_token = oauth2::try_refresh_logout(
        &state.oauth,
        &requester,
        &tenant_hint,
        &visit.headers,
        &params,
        realm.is_some(),
    );
    if let Some(response) = Box::pin(by_token).await {
        return Ok(response);
    }
    if let Some(realm) = realm {
        return Ok(oauth2::redirect_to_page(&state, realm)?);
    }
    let form = params.get("csrf_token").map(|_| check_answer_form(&visit, &params, "").is_ok());
    let foreign = visit.rules.pages().check_form(&visit.headers).is_err();
    if (form.is_none() || foreign) && visit.sessions().is_empty() {
        // Browsers do not send our cookie with a form of another site, but do with the redirect that follows.
        let query = Serializer::new(String::new()).extend_pairs(params.iter()).finish();
        return Ok(redirect(&visit.relative(&format!("{}?{query}", visit.path)))?);
    }
    LogoutPage { visit, path, params, form }.answer(&requester).await
}

/// A logout request at this page.
struct LogoutPage {
    visit: PageRequest,
    path: Option<Slug>,
    params: Params,
    /// Whether our own form was sent, and whether its CSRF token is valid.
    form: Option<bool>,
}

impl LogoutPage {
    async fn answer(mut self, requester: &Requester) -> ApiResult<Response> {
        let impersonation = self.visit.rules.impersonation_in(&self.visit.headers);
        let asked = LogoutInput {
            requester,
            path: self.path.clone(),
            params: &self.params,
            sessions: &self.visit.sessions(),
            impersonation: impersonation.as_ref(),
            confirmed: self.form == Some(true),
            is_navigation: self.visit.headers.get("sec-fetch-mode").is_some_and(|mode| mode == "navigate"),
        };
        let leaving = Box::pin(self.visit.oauth.log_out(&asked)).await.map_err(|error| {
            let (params, tenant_hint) = (&self.params, oauth2::tenant_hint(self.path.clone(), &self.params));
            let client = self.visit.oauth.name_client(&tenant_hint, params.get("client_id"), params);
            ApiError::from(error).of_client(client)
        })?;
        if let Some(url) = self.url_at_own_domain(&leaving) {
            return Ok(redirect(&url)?);
        }
        if let Some(hosted) = &leaving.hosted {
            self.visit = self.visit.for_tenant(hosted.slug());
        }
        self.visit = self.visit.for_reader(leaving.locale.as_deref());
        match &leaving.ask {
            Some(email) => Ok(self.ask(&leaving, email)?),
            None if leaving.lost => {
                let detail =
                    "post_logout_redirect_uri is unknown: add it to the client's post_logout_redirect_uris";
                let error = ApiError::from(Error::bad_input(Code::InvalidParameter, detail));
                let client = leaving.hosted.as_ref().and_then(PageTenant::name_client);
                Ok(error.of_client(client).told_by(self.leave(&leaving)?))
            }
            None => Ok(self.leave(&leaving)?),
        }
    }

    /// This request at the tenant's own domain, which has the browser's cookie. `None` if it is answered here.
    fn url_at_own_domain(&self, leaving: &LogoutOutcome) -> Option<String> {
        let base = leaving.hosted.as_ref()?.document().settings.public_url.as_deref()?;
        if leaving.ended || self.form.is_some() || TaskContext::host_tenant().is_some() {
            return None;
        }
        let query = Serializer::new(String::new()).extend_pairs(self.params.iter()).finish();
        Some(format!("{base}{}?{query}", self.visit.path))
    }

    fn language(&self) -> Language {
        // A form has `ui_locales` in its body.
        let sent = self.params.get("ui_locales").filter(|_| self.params.get("language").is_none());
        sent.and_then(|tags| Language::asked(Some(tags), &self.visit.headers)).unwrap_or(self.visit.language)
    }

    fn ask(&self, leaving: &LogoutOutcome, email: &str) -> Result<Response> {
        let (language, hosted) = (self.language(), leaving.hosted.as_ref());
        let refused = self.form == Some(false);
        let client = hosted.and_then(PageTenant::client);
        let named = [
            ("tenant_id", hosted.map(|hosted| hosted.slug().as_str())),
            ("client_id", client.map(|client| client.client_id.as_str())),
        ];
        let kept = KEPT.map(|name| (name, self.params.get(name)));
        let fields =
            named.into_iter().chain(kept).filter_map(|(name, value)| Some((name, value?.to_owned())));
        let fields: Vec<_> = fields.collect();
        let here = format!("?{}", Serializer::new(String::new()).extend_pairs(&fields).finish());
        let page = HtmlPage {
            status: if refused { StatusCode::FORBIDDEN } else { StatusCode::OK },
            alert: refused.then(|| text(language, "form_expired")),
            here: Some(&here),
            answers_form: self.visit.is_form,
            ..HtmlPage::new(language, hosted, text(language, "logout_title"))
        };
        let sessions = self.visit.sessions();
        let session = hosted.and_then(|hosted| sessions.of(hosted.slug())).ok_or(Code::LoginRequired)?;
        let values = context! {
            email,
            action => self.visit.relative(&self.visit.path),
            client => client.map(|client| client.name.as_str()),
            fields,
            stay => self.visit.link_to_with_client("account", None),
            csrf_token => self.visit.oauth.csrf_token(session.secret(), ""),
        };
        let mut response = page.show("logout.html", values)?;
        allow_same_origin_referrer(&mut response);
        Ok(response)
    }

    fn leave(&self, leaving: &LogoutOutcome) -> Result<Response> {
        let (language, hosted) = (self.language(), leaving.hosted.as_ref());
        let mut response = match &leaving.back {
            // After a form, browsers would apply `form-action` to a redirect.
            Some(back) if self.form.is_some() => HtmlPage {
                go_to: Some(back),
                ..HtmlPage::new(language, hosted, text(language, "one_moment"))
            }
            .show_message("")?,
            Some(back) => redirect(back)?,
            None => {
                let alert = leaving.lost.then(|| text(language, "logout_lost"));
                let (title, said) = if leaving.ended {
                    ("logged_out_title", "logged_out_text")
                } else {
                    ("no_session_title", "no_session_text")
                };
                let (link, words) = match hosted {
                    Some(_) => (self.visit.link_to_with_client("login", None), "log_in"),
                    None => (self.visit.relative("/"), "error_home"),
                };
                let answers_form = self.visit.is_form;
                HtmlPage { alert, answers_form, ..HtmlPage::new(language, hosted, text(language, title)) }
                    .show_end(text(language, said), &link, text(language, words))?
            }
        };
        // If the cookie was not sent, the browser may still have sessions.
        if !self.visit.sessions().is_empty() {
            for cookie in self.visit.rules.after_logout(&self.visit.headers, &leaving.kept)? {
                response.headers_mut().append(header::SET_COOKIE, cookie);
            }
        }
        Ok(response)
    }
}
