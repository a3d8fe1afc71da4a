//! `/consent`: shows what a client asks for and takes the user's answer. `return_to` holds the whole
//! authorization request, and the form's URL names the organization, so the answer is for exactly what the page showed.
//! The choice of an organization comes first.

use axum::extract::State;
use axum::http::{StatusCode, Uri};
use axum::response::Response;
use hellojohn_control::documents::ResponseMode;
use hellojohn_control::{ScopeName, Slug};
use hellojohn_domain::login::return_to::ReturnTo;
use hellojohn_domain::organizations::OrganizationId;
use hellojohn_service::audit::Requester;
use hellojohn_service::login::LoginService;
use hellojohn_service::oauth::{
    AuthorizationResponse, AuthorizeInput, AuthorizeOutcome, ConsentButton, ConsentPrompt, Params,
    TenantHint, device_user_code,
};
use hellojohn_service::{Code, Error, Result};
use hellojohn_texts::{Language, fill, text};
use minijinja::{Value, context};
use url::Url;

use super::form_post::post_back;
use super::organization_choice;
use super::site_fragment::with_site_fragment;
use crate::ApiResult;
use crate::api::oauth2;
use crate::pages::frame::csrf::{allow_same_origin_referrer, check_answer_form};
use crate::pages::frame::error::{is_outage, outage_page};
use crate::pages::frame::form_page::FormPage;
use crate::pages::frame::html_page::HtmlPage;
use crate::pages::frame::page_request::PageRequest;
use crate::pages::frame::page_step::PageStep;
use crate::pages::login::present_session::{find_user, show_logged_in};
use crate::server::extract::Extracted;

/// The parameter of the form's URL with the id of the organization that the page named.
const SHOWN_ORGANIZATION: &str = "shown_organization";

pub(crate) async fn show(
    State(login_service): State<LoginService>,
    Extracted(requester): Extracted<Requester>,
    visit: PageRequest,
) -> ApiResult<Response> {
    let question = ConsentPage::of(visit)?;
    match question.authorize(&requester, None).await? {
        AuthorizeOutcome::Consent(ask) => Ok(question.for_reader(&ask).show(&ask, StatusCode::OK, None)?),
        AuthorizeOutcome::ChooseOrganization(prompt, ask) => {
            Ok(organization_choice::show(question.visit, &ask, &prompt.return_to)?)
        }
        // The user has answered, and has come back. The application would not expect a second response.
        AuthorizeOutcome::Granted(_) if question.visit.step == Some(PageStep::Shown) => {
            let page = FormPage::at(question.visit)?;
            let login = find_user(&login_service, &page).await?.ok_or(Code::LoginRequired)?;
            Ok(show_logged_in(&page.request, &page.tenant, &login, &page.request.target())?)
        }
        other => oauth2::outcome_response(other, &question.visit.path, Some(question.visit.language)),
    }
}

pub(crate) async fn submit(
    Extracted(requester): Extracted<Requester>,
    visit: PageRequest,
    uri: Uri,
    Extracted(params): Extracted<Params>,
) -> ApiResult<Response> {
    let question = ConsentPage::of(visit)?;
    let query = oauth2::parse_query(uri.query())?;
    let shown = query.get(SHOWN_ORGANIZATION).and_then(|id| OrganizationId::parse(id).ok());
    let answer = match params.get("answer") {
        Some("allow") => ConsentButton::Allow(shown),
        Some("deny") => ConsentButton::Deny,
        Some(_) | None => {
            let detail = "the form needs an answer: allow or deny";
            return Err(Error::bad_input(Code::InvalidParameter, detail).into());
        }
    };
    let refused = check_answer_form(&question.visit, &params, question.matter()).err();
    let answer = refused.is_none().then_some(answer);
    let outcome = match question.authorize(&requester, answer).await {
        Err(error) if is_outage(&error) => return Ok(outage_page(&uri, &question.visit.headers, error)),
        decided => decided?,
    };
    match outcome {
        AuthorizeOutcome::Consent(ask) => {
            // Only an answer for another organization leads back here from a valid form.
            let (status, alert) = if refused.is_some() {
                (StatusCode::FORBIDDEN, "form_expired")
            } else {
                (StatusCode::OK, "consent_organization_changed")
            };
            Ok(question.for_reader(&ask).show(&ask, status, Some(alert))?)
        }
        other => match oauth2::client_response(other) {
            Ok((back, refused)) => Ok(oauth2::told(refused, question.send_response(&back)?)),
            Err(other) => {
                oauth2::outcome_response(other, &question.visit.path, Some(question.visit.language))
            }
        },
    }
}

/// The authorization request that the page is about.
struct ConsentPage {
    visit: PageRequest,
    path: Option<Slug>,
    params: Params,
}

impl ConsentPage {
    fn of(visit: PageRequest) -> Result<Self> {
        let (path, params) = visit.authorization_request()?;
        Ok(Self { visit, path, params })
    }

    fn for_reader(self, ask: &ConsentPrompt) -> Self {
        Self { visit: self.visit.for_reader(ask.locale.as_deref()).for_tenant(&ask.tenant), ..self }
    }

    /// What the form's CSRF token is bound to.
    fn matter(&self) -> &str {
        self.visit.return_to.as_ref().map_or_default(ReturnTo::as_str)
    }

    /// Repeats the authorization request, with the user's answer if there is one.
    async fn authorize(
        &self,
        requester: &Requester,
        answered: Option<ConsentButton>,
    ) -> Result<AuthorizeOutcome> {
        let (path, params) = (self.path.clone(), &self.params);
        let (sessions, browser) = (&self.visit.sessions(), self.visit.form_cookie.cookie());
        let asked = AuthorizeInput {
            impersonation: None,
            requester,
            path,
            params,
            sessions,
            browser,
            bearer: None,
            consent_answer: answered,
        };
        oauth2::keep_outage(self.visit.oauth.authorize(&asked).await?, params)
    }

    /// `alert` is the name of a text.
    fn show(&self, ask: &ConsentPrompt, status: StatusCode, alert: Option<&str>) -> Result<Response> {
        let oauth = &self.visit.oauth;
        let language = self.visit.language;
        let tenant_hint = TenantHint { path: Some(ask.tenant.clone()), named: None, token: None };
        let hosted = oauth.find_page_tenant(&tenant_hint, Some(&ask.client_id))?;
        let title = fill(language, "consent_title", &[("client", &ask.client_name)]);
        let here = self.visit.link_to("consent");
        let shown = ask.organization_id.map_or_default(|id| format!("&{SHOWN_ORGANIZATION}={id}"));
        let page = HtmlPage {
            here: Some(&here),
            status,
            alert: alert.map(|name| text(language, name)),
            ..HtmlPage::new(language, Some(&hosted), &title)
        };
        let scopes = describe_scopes(language, &ask.scopes);
        let sessions = self.visit.sessions();
        let session = sessions.of(&ask.tenant).ok_or(Code::LoginRequired)?;
        let client = hosted.client();
        let organization_text =
            if ask.manages_all_organizations { "consent_login_organization" } else { "consent_organization" };
        let values = context! {
            email => ask.email.as_str(),
            scopes,
            apis => ask.apis.clone(),
            organization => ask.organization.as_deref().map(|name| fill(language, organization_text, &[("organization", name)])),
            manages_all_organizations => ask.manages_all_organizations,
            receiver => ask.redirect_uri.as_deref().map(|uri| describe_receiver(language, uri)),
            csrf_token => oauth.csrf_token(session.secret(), self.matter()),
            client => ask.client_name.as_str(),
            action => format!("{here}{shown}"),
            user_code => device_user_code(&self.params),
            login => self.visit.link_to_new_login(),
            step_url => self.visit.link_to_step("consent", PageStep::Shown),
            policy => client.and_then(|client| client.policy_uri.as_deref()),
            tos => client.and_then(|client| client.tos_uri.as_deref()),
        };
        let mut response = page.show("consent.html", values)?;
        allow_same_origin_referrer(&mut response);
        Ok(response)
    }

    /// Sends the answer to the client.
    fn send_response(&self, back: &AuthorizationResponse) -> Result<Response> {
        match back.mode {
            ResponseMode::FormPost => post_back(back, self.visit.language),
            ResponseMode::Query | ResponseMode::Fragment => {
                let (language, location) = (self.visit.language, back.location());
                let location = with_site_fragment(&location, &self.visit.headers).unwrap_or(location);
                let page = HtmlPage {
                    go_to: Some(&location),
                    ..HtmlPage::new(language, None, text(language, "one_moment"))
                };
                page.show_message("")
            }
        }
    }
}

/// Says who receives the code. Only an https host has proven its name. All other redirect URIs lead to the user's device.
fn describe_receiver(language: Language, redirect_uri: &str) -> String {
    let url = Url::parse(redirect_uri).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    let host = url.as_ref().and_then(Url::host_str).unwrap_or(redirect_uri);
    let name = if redirect_uri.starts_with("https:") { "consent_goes_to" } else { "consent_goes_to_device" };
    fill(language, name, &[("host", host)])
}

/// The descriptions of scopes: our own texts for standard scopes, otherwise the tenant's. Who the user is comes first,
/// and how long the access lasts comes last.
pub(crate) fn describe_scopes(language: Language, scopes: &[(ScopeName, String)]) -> Vec<Value> {
    /// Each scope with its icon. The empty name stands for the tenant's own scopes.
    const ORDER: [(&str, &str); 5] = [
        ("openid", "identity"),
        ("profile", "profile"),
        ("email", "address"),
        ("", "check"),
        ("offline_access", "clock"),
    ];
    let described = scopes.iter().map(|(name, said)| {
        let standard = ORDER.iter().position(|(known, _)| *known == name.as_str());
        let words = standard.map_or(said.as_str(), |_| text(language, &format!("scope_{name}")));
        (standard.unwrap_or(3), if words.is_empty() { name.as_str() } else { words })
    });
    let mut described: Vec<_> = described.collect();
    described.sort_by_key(|(place, _)| *place);
    described
        .into_iter()
        .map(|(place, words)| context! { words, icon => ORDER.get(place).map(|(_, icon)| *icon) })
        .collect()
}
