//! A request for a page: the parameters of its address, the browser's cookies and the services that answer it.

use std::borrow::Cow;
use std::net::IpAddr;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::http::{HeaderMap, Method, Uri};
use hellojohn_control::{ClientId, Slug};
use hellojohn_crypto::cookie_tokens::CookieTokens;
use hellojohn_crypto::opaque_token::OpaqueToken;
use hellojohn_domain::factors::mfa::LOA_TWO;
use hellojohn_domain::login::return_to::ReturnTo;
use hellojohn_domain::values::pasted;
use hellojohn_service::audit::Requester;
use hellojohn_service::oauth::{AuthorizeInput, OAuthService, PageTenant, Params, TenantHint};
use hellojohn_service::{Code, Error, Result};
use hellojohn_tasks::TaskContext;
use hellojohn_texts::{Language, find_tenant_text, text};
use url::form_urlencoded::Serializer;

use super::csrf::FormCookie;
use super::html_page::HtmlPage;
use super::language::{MAX_LOCALES, RequestLanguage as _};
use super::page_step::PageStep;
use super::samples::DraftBranding;
use crate::api::oauth2;
use crate::pages::login::return_cookie::kept_return;
use crate::server::cookies::CookieRules;
use crate::server::extract::{ClientInfo, PathTenant};
use crate::server::relative_address::relative_address;
use crate::server::state::AppState;
use crate::{ApiError, ApiResult};

/// Longest accepted address in `login_hint`, in bytes.
const MAX_HINT: usize = 320;

/// A request for a page.
#[derive(Debug)]
pub(crate) struct PageRequest {
    pub(crate) oauth: OAuthService,
    pub(crate) rules: CookieRules,
    pub(crate) headers: HeaderMap,
    /// The IP address of the browser, after trusted proxies.
    pub(crate) ip: IpAddr,
    /// To which the forms of this request's page are bound.
    pub(crate) form_cookie: FormCookie,
    below: Option<Slug>,
    tenant_id: Option<String>,
    /// The path of the request.
    pub(crate) path: String,
    pub(crate) client_id: Option<ClientId>,
    pub(crate) return_to: Option<ReturnTo>,
    pub(crate) login_hint: Option<String>,
    ui_locales: Option<String>,
    /// Whether trusted devices must show the second factor, too.
    pub(crate) two_factors: bool,
    /// Whether the user wants to stay logged in. The page of the second factor keeps it in its address.
    pub(crate) stays: bool,
    /// Whether the pages of a login must not offer the browser's session. Their URLs then have `prompt=login`.
    pub(crate) asks_again: bool,
    /// The step that the URL names.
    pub(crate) step: Option<PageStep>,
    /// Whether the request is a POST.
    pub(crate) is_form: bool,
    pub(crate) language: Language,
    /// Whether the language comes before that of the profile.
    is_language_asked: bool,
    pub(super) draft: Option<DraftBranding>,
}

/// The tenant that a path begins with.
pub(crate) fn tenant_in_path(path: &str) -> Option<Slug> {
    Slug::parse(path.strip_prefix("/t/")?.split('/').next()?).ok()
}

impl FromRequestParts<AppState> for PageRequest {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &AppState) -> ApiResult<Self> {
        let PathTenant(below) = PathTenant::from_request_parts(parts, state).await?;
        let (oauth, rules) = (state.oauth.clone(), state.cookies.clone());
        let ip = ClientInfo::of(&parts.extensions).ip;
        let request = Self::read(oauth, rules, below, &parts.uri, &parts.headers, ip)?;
        Ok(Self { is_form: parts.method == Method::POST, draft: parts.extensions.get().cloned(), ..request })
    }
}

impl PageRequest {
    /// Reads the parameters of a page's address.
    ///
    /// # Errors
    /// `invalid_parameter`, `invalid_client_id`.
    pub(crate) fn read(
        oauth: OAuthService,
        rules: CookieRules,
        below: Option<Slug>,
        uri: &Uri,
        headers: &HeaderMap,
        ip: IpAddr,
    ) -> Result<Self> {
        let params = oauth2::parse_query(uri.query())?;
        let return_to = params.get("return_to").map(str::parse::<ReturnTo>).transpose();
        let return_to = return_to
            .map_err(|error| Error::bad_input(Code::InvalidParameter, format!("return_to {error}")))?;
        // The client comes from the authorization request in `return_to`, so a link cannot make one application
        // pass for another.
        let asking = return_to.as_ref().and_then(|request| request.authorization_parameter("client_id"));
        let client_id = asking.as_deref().or(params.get("client_id")).map(ClientId::parse).transpose();
        let kept = |name: &str, longest: usize| {
            params.get(name).filter(|text| text.len() <= longest).map(str::to_owned)
        };
        Ok(Self {
            path: uri.path().to_owned(),
            form_cookie: FormCookie::of_browser(&oauth, &rules, headers),
            oauth,
            rules,
            below,
            tenant_id: params.get("tenant_id").map(str::to_owned),
            client_id: client_id
                .map_err(|error| Error::bad_input(Code::InvalidClientId, format!("client_id: {error}")))?,
            return_to,
            login_hint: kept("login_hint", MAX_HINT),
            ui_locales: kept("ui_locales", MAX_LOCALES),
            two_factors: params.get("acr_values") == Some(LOA_TWO),
            stays: params.get("stay").is_some(),
            asks_again: params.get("prompt") == Some("login"),
            step: params.get(PageStep::PARAMETER).and_then(PageStep::parse),
            is_form: false,
            draft: None,
            language: Language::at(uri, headers),
            is_language_asked: Language::asked_at(uri, headers).is_some(),
            headers: headers.clone(),
            ip,
        })
    }

    /// The authorization request that `return_to` repeats: the tenant in its path, and its parameters.
    ///
    /// # Errors
    /// `invalid_parameter` if it leads elsewhere.
    pub(crate) fn authorization_request(&self) -> Result<(Option<Slug>, Params)> {
        let none = || Error::bad_input(Code::InvalidParameter, "return_to is no authorization request");
        let return_to = self.return_to.as_ref().map(ReturnTo::as_str).ok_or_else(none)?;
        let (path, query) = return_to.split_once('?').ok_or_else(none)?;
        let path = match path.strip_prefix("/t/").and_then(|path| path.split_once('/')) {
            Some((slug, "oauth2/authorize")) => Some(Slug::parse(slug).map_err(|_| none())?),
            None if path == "/oauth2/authorize" => None,
            Some(_) | None => return Err(none()),
        };
        Ok((path, oauth2::parse_query(Some(query))?))
    }

    /// The same request, before a login that is meant for the authorization request in `return_to`. The page may have been
    /// open for longer than that request is valid, so it begins now.
    pub(crate) fn begin_anew(mut self, requester: &Requester) -> Self {
        if let Ok((path, params)) = self.authorization_request() {
            let asked = AuthorizeInput {
                impersonation: None,
                requester,
                path,
                params: &params,
                sessions: &self.sessions(),
                browser: self.form_cookie.cookie(),
                bearer: None,
                consent_answer: None,
            };
            // An invalid request is refused after the login.
            self.return_to = self.oauth.begin_anew(&asked).ok().or(self.return_to);
        }
        self
    }

    /// The same request, whose links name this tenant.
    pub(crate) fn for_tenant(self, tenant: &Slug) -> Self {
        let named = self.below.is_none().then(|| tenant.to_string());
        Self { tenant_id: named.or(self.tenant_id), ..self }
    }

    /// The same request, by a user whose profile has this language.
    pub(crate) fn for_reader(self, locale: Option<&str>) -> Self {
        let own = locale.and_then(Language::parse).filter(|_| !self.is_language_asked);
        Self { language: own.unwrap_or(self.language), ..self }
    }

    /// The same request, after the user has chosen this language for their profile. Nothing else counts then.
    pub(crate) fn with_new_profile(self, locale: Option<&str>) -> Self {
        let language = Language::accepted(&self.headers);
        Self { language, ui_locales: None, is_language_asked: false, ..self }.for_reader(locale)
    }

    /// The same request, whose links take this address along, if there is one.
    pub(crate) fn with_hint(self, email: Option<&str>) -> Self {
        let email = email.map(pasted::trim).filter(|email| email.contains('@') && email.len() <= MAX_HINT);
        Self { login_hint: email.map(str::to_owned).or(self.login_hint), ..self }
    }

    /// The request for a mailed link, on the way to where the user was going when they asked for the mail. Another
    /// browser knows at most the client that `asked` for it.
    pub(crate) fn on_kept_way(self, tenant: &Slug, asked: Option<&ClientId>) -> Self {
        let return_to = kept_return(&self.rules, &self.headers, Some(tenant));
        let parameter = |name| return_to.as_ref()?.authorization_parameter(name).map(Cow::into_owned);
        let client_id =
            parameter("client_id").and_then(|id| ClientId::parse(&id).ok()).or_else(|| asked.cloned());
        let ui_locales = parameter("ui_locales").filter(|_| !self.is_language_asked);
        let language = ui_locales.as_deref().and_then(|tags| Language::asked(Some(tags), &self.headers));
        let visit = Self {
            two_factors: parameter("acr_values").as_deref() == Some(LOA_TWO),
            ui_locales: ui_locales.filter(|_| language.is_some()).or(self.ui_locales),
            is_language_asked: self.is_language_asked || language.is_some(),
            language: language.unwrap_or(self.language),
            client_id,
            return_to,
            ..self
        };
        let visit = visit.for_tenant(tenant);
        // The client may be gone.
        if visit.find_tenant().is_ok() { visit } else { Self { client_id: None, return_to: None, ..visit } }
    }

    /// A page in the language of this request.
    pub(crate) fn page<'a>(&self, hosted: Option<&'a PageTenant>, title: &str) -> HtmlPage<'a> {
        let own = hosted
            .and_then(|hosted| find_tenant_text(&hosted.document().settings.texts, self.language, title));
        let title = own.unwrap_or_else(|| text(self.language, title));
        let allows_css = hosted.is_some_and(|hosted| self.allows_css(hosted));
        HtmlPage { answers_form: self.is_form, allows_css, ..HtmlPage::new(self.language, hosted, title) }
    }

    /// Custom CSS comes from one administrator, and must not change what the others see when they log in to the console.
    /// It also stays at the tenant's own domain, although a form can be posted to the origin that tenants share.
    fn allows_css(&self, hosted: &PageTenant) -> bool {
        let is_elsewhere =
            hosted.document().settings.public_url.is_some() && TaskContext::host_tenant().is_none();
        self.draft.is_some()
            || !is_elsewhere && !self.return_to.as_ref().is_some_and(ReturnTo::leads_to_console)
    }

    /// What the address says about the tenant.
    pub(crate) fn tenant_hint(&self) -> TenantHint {
        TenantHint { path: self.below.clone(), named: self.tenant_id.clone(), token: None }
    }

    /// The tenant and the client of the page.
    pub(crate) fn find_tenant(&self) -> Result<PageTenant> {
        let found = self.oauth.find_page_tenant(&self.tenant_hint(), self.client_id.as_ref())?;
        Ok(found.with_draft(self.draft.clone().map(|draft| draft.0)))
    }

    /// The sessions in the browser's cookie.
    pub(crate) fn sessions(&self) -> CookieTokens {
        self.rules.sessions_in(&self.headers)
    }

    /// The tenant of the browser's latest session, if it still exists.
    pub(crate) fn last_tenant(&self) -> Option<Slug> {
        let is_there = |tenant: &Slug| {
            let tenant_hint = TenantHint { path: Some(tenant.clone()), ..TenantHint::default() };
            self.oauth.find_page_tenant(&tenant_hint, self.client_id.as_ref()).is_ok()
        };
        self.sessions().iter().map(OpaqueToken::tenant).find(|tenant| is_there(tenant)).cloned()
    }

    /// The parameters that a login at a provider must keep.
    pub(super) fn login_parameters(&self) -> [(&'static str, Option<String>); 4] {
        [
            ("login_hint", self.login_hint.clone()),
            ("ui_locales", self.ui_locales.clone()),
            ("acr_values", self.two_factors.then(|| LOA_TWO.to_owned())),
            ("return_to", self.return_to.as_ref().map(ReturnTo::to_string)),
        ]
    }

    /// A link to a path of this server.
    pub(crate) fn relative(&self, target: &str) -> String {
        relative_address(&self.path, target)
    }

    /// A link to the start URL of an application.
    pub(crate) fn link_to_application(&self, url: String) -> String {
        if url.starts_with('/') { self.relative(&url) } else { url }
    }

    /// A link to the page to show after the login.
    pub(crate) fn target(&self) -> String {
        let target = self.return_to.as_ref().map(|target| self.relative(target.as_str()));
        target.unwrap_or_else(|| self.link_to("account"))
    }

    /// A link to another page with the same parameters.
    pub(crate) fn link_to(&self, page: &str) -> String {
        self.link_to_with_client(page, self.client_id.as_ref())
    }

    /// The same link, to a step of that page.
    pub(crate) fn link_to_step(&self, page: &str, step: PageStep) -> String {
        with_parameter(&self.link_to(page), PageStep::PARAMETER, step.name())
    }

    /// A link to the login page for a user who wants another account, or whose session does not suffice.
    pub(crate) fn link_to_new_login(&self) -> String {
        self.link_to_new_login_and_return(self.client_id.as_ref(), self.return_to.as_ref())
    }

    /// The same link through a client, which leads back to `here`.
    pub(crate) fn link_to_new_login_and_return(
        &self,
        client_id: Option<&ClientId>,
        here: Option<&ReturnTo>,
    ) -> String {
        let link = self.address("login", client_id, here);
        if self.asks_again { link } else { with_parameter(&link, "prompt", "login") }
    }

    /// As [`Self::link_to`], with another client or none.
    pub(crate) fn link_to_with_client(&self, page: &str, client_id: Option<&ClientId>) -> String {
        self.address(page, client_id, self.return_to.as_ref())
    }

    /// A link through a client to a page that leads back to `here`.
    pub(crate) fn link_and_return(
        &self,
        page: &str,
        client_id: Option<&ClientId>,
        here: Option<&ReturnTo>,
    ) -> String {
        self.address(page, client_id, here)
    }

    fn address(&self, page: &str, client_id: Option<&ClientId>, return_to: Option<&ReturnTo>) -> String {
        let mut query = Serializer::new(String::new());
        let leads_to_login = matches!(page, "login" | "code" | "register" | "forgot");
        let kept = [
            ("tenant_id", self.tenant_id.as_deref()),
            ("client_id", client_id.map(ClientId::as_str)),
            ("login_hint", self.login_hint.as_deref()),
            ("ui_locales", self.ui_locales.as_deref()),
            ("acr_values", self.two_factors.then_some(LOA_TWO)),
            ("stay", (self.stays && matches!(page, "mfa" | "code" | "password" | "terms")).then_some("1")),
            ("prompt", (self.asks_again && leads_to_login).then_some("login")),
            ("return_to", return_to.map(ReturnTo::as_str)),
        ];
        for (name, value) in kept.into_iter().filter_map(|(name, value)| Some((name, value?))) {
            query.append_pair(name, value);
        }
        let below = self.below.as_ref().map_or_default(|slug| format!("/t/{slug}"));
        self.relative(&match query.finish() {
            query if query.is_empty() => format!("{below}/{page}"),
            query => format!("{below}/{page}?{query}"),
        })
    }
}

fn with_parameter(link: &str, name: &str, value: &str) -> String {
    format!("{link}{}{name}={value}", if link.contains('?') { '&' } else { '?' })
}
