//! `/t/{slug}/setup`: the page of a setup link. Its token takes the place of a session, and of a CSRF token.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;

use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::http::{Method, StatusCode, header};
use axum::response::Response;
use hellojohn_api::UntypedCall;
use hellojohn_api::json::from_value;
use hellojohn_api::operations::tenants::{PutTenant, ShownTenant};
use hellojohn_api::problem::Problem;
use hellojohn_control::documents::{Directory, ScimSource, SocialProvider, Tenant};
use hellojohn_control::field;
use hellojohn_crypto::pkce::new_verifier;
use hellojohn_service::audit::Requester;
use hellojohn_service::console::{SetupAccess, SetupPart};
use hellojohn_service::saml::saml_url;
use hellojohn_service::sources::providers::provider_redirect_uri;
use hellojohn_service::{Code, Error, Result};
use hellojohn_texts::{fill, text};
use minijinja::context;
use serde_json::{Value, json};
use tower::ServiceExt as _;
use url::form_urlencoded;

use super::frame::form_page::FormPage;
use super::frame::html_page::HtmlPage;
use crate::api::admin;
use crate::pages::PageHandler;
use crate::server::edge::Connection;
use crate::server::extract::{Extracted, body};
use crate::server::request_id;
use crate::server::state::AppState;
use crate::{ApiResult, Auth, Plane, Surface, Verb};

/// Largest tenant that is read.
const MAX_ANSWER: usize = 16 * 1024 * 1024;

/// A request with a link that works.
struct SetupVisit<'a> {
    state: &'a AppState,
    requester: &'a Requester,
    access: SetupAccess,
    /// The form, or the query.
    sent: Value,
}

/// What a form has led to; a refusal is in the words of the API.
type SetupResult<T> = std::result::Result<T, String>;

impl Surface<AppState> {
    /// Adds a page that only the holder of a setup link reaches.
    pub(super) fn setup(self, verb: Verb, path: &'static str) -> Self {
        self.route(verb, path, Plane::User, Auth::SetupLink, PageHandler::plain(admit))
    }
}

async fn admit(
    State(state): State<AppState>,
    Extracted(requester): Extracted<Requester>,
    page: FormPage,
    request: Request,
) -> ApiResult<Response> {
    let (parts, form) = request.into_parts();
    // Metadata is longer than the fields of other forms may be.
    let form = body::read(&parts.extensions, form).await?;
    let is_post = parts.method == Method::POST;
    let sent: Value = form_urlencoded::parse(if is_post {
        &form
    } else {
        parts.uri.query().unwrap_or_default().as_bytes()
    })
    .collect();
    let token = sent["token"].as_str().unwrap_or_default();
    let access = match Box::pin(state.console.open_setup_link(
        page.tenant.slug(),
        token,
        &page.request.sessions(),
        requester.ip,
    ))
    .await
    {
        Err(error) if error.code() == Code::InvalidMailToken => {
            let dead = HtmlPage {
                status: StatusCode::BAD_REQUEST,
                ..page.request.page(Some(&page.tenant), "link_dead_title")
            };
            let language = page.request.language;
            if state.console.is_owner_setup_token(token) {
                let back = page.request.link_to("account/organization");
                return Ok(dead.show_link(
                    text(language, "setup_dead_owner"),
                    &back,
                    text(language, "go_on"),
                )?);
            }
            return Ok(dead.show_message(text(language, "setup_dead"))?);
        }
        access => access?,
    };
    Ok(Box::pin(SetupVisit { state: &state, requester: &requester, access, sent }.answer(&page, is_post))
        .await?)
}

impl SetupVisit<'_> {
    async fn answer(&self, page: &FormPage, is_post: bool) -> Result<Response> {
        let mut tenant = self.read_tenant()?;
        let (access, language) = (&self.access, page.request.language);
        let part = access.parts().find(|part| is_post && self.sent["part"] == part.form_name());
        let is_new = part.is_some_and(|part| self.stored(&tenant, part).is_null());
        let new_token = new_verifier(self.state.rng.as_ref());
        let mut done = Ok(String::new());
        let patch = match (part, self.sent["do"].as_str()) {
            (Some(SetupPart::Scim), Some("save")) => {
                Some(access.save(SetupPart::Scim, is_new, |_| Some(json!(new_token.expose()))))
            }
            (Some(part), Some("save")) => Some(access.save(part, is_new, |name| self.typed(name))),
            (Some(part), Some(wanted @ ("on" | "off"))) if !is_new => {
                Some(access.switch(part, wanted == "on"))
            }
            (Some(part @ (SetupPart::Saml | SetupPart::Oidc)), Some("test")) => {
                match Box::pin(self.test_url(part)).await? {
                    Ok(to) => {
                        return HtmlPage {
                            go_to: Some(&to),
                            ..page.request.page(Some(&page.tenant), "one_moment")
                        }
                        .show_message("");
                    }
                    Err(why) => done = Err(why),
                }
                None
            }
            (Some(SetupPart::Directory), Some("test")) => {
                let (name, username) = (
                    access.name_of(SetupPart::Directory),
                    self.sent["person"].as_str().filter(|name| !name.is_empty()),
                );
                let tested = self
                    .state
                    .login_service
                    .test_directory(&access.rights(), (&access.tenant, &name), username)
                    .await?;
                done = tested.map(|found| fill(language, "setup_found", &[("found", &found)]));
                None
            }
            _ => None,
        };
        if let Some(patch) = patch {
            done = self.call(PutTenant::call(&access.tenant).patch(patch).untyped).await?.map(|written| {
                let before = std::mem::replace(&mut tenant, written);
                // Of an organization's sources, the response has only those that were written.
                for other in access.parts() {
                    if self.stored(&tenant, other).is_null() {
                        tenant["settings"][other.member()][access.name_of(other)] =
                            self.stored(&before, other).clone();
                    }
                }
                text(language, "setup_saved").to_owned()
            });
        }
        let has_new_token = done.is_ok() && part == Some(SetupPart::Scim) && self.sent["do"] == "save";
        let public_url = &self.state.public_url_of(&access.tenant);
        let provider =
            saml_url(public_url, &access.tenant, &format!("providers/{}", access.name_of(SetupPart::Saml)));
        // `access` is from before this request's write.
        let is_shown =
            |of: &SetupPart| match field!(SocialProvider.kind).of(self.stored(&tenant, *of)).as_str() {
                Some("saml") => *of != SetupPart::Oidc,
                Some(_) => *of != SetupPart::Saml,
                None => true,
            };
        let parts: Vec<_> = access
            .parts()
            .filter(is_shown)
            .map(|of| self.shown(&tenant, of, part == Some(of), done.is_err()))
            .collect();
        let values = context! {
            wide => true,
            notice => done.as_ref().ok(),
            token => self.sent["token"].as_str(),
            domains => access.domains.join(", "),
            parts,
            entity_id => field!(SocialProvider.client_id).of(self.stored(&tenant, SetupPart::Saml)).as_str().unwrap_or(&provider),
            acs_url => format!("{provider}/acs"),
            metadata_url => field!(Tenant.settings.saml).of(&tenant).as_object().map(|_| provider.as_str()),
            redirect_uri => provider_redirect_uri(public_url, &access.tenant, &access.name_of(SetupPart::Oidc)),
            scim_url => format!("{public_url}/t/{}/scim/v2", access.tenant),
            scim_token => has_new_token.then(|| new_token.expose()),
        };
        let status = if done.is_ok() { StatusCode::OK } else { StatusCode::BAD_REQUEST };
        HtmlPage {
            status,
            alert: done.as_ref().err().map(String::as_str),
            ..page.request.page(Some(&page.tenant), "setup_title")
        }
        .show("setup.html", values)
    }

    /// The tenant as administrators see it, without the sources of other organizations.
    fn read_tenant(&self) -> Result<Value> {
        let view = self.state.control_plane.plane().view();
        let entry = view.tenant(&self.access.tenant).ok_or(Code::TenantNotFound)?;
        let names: BTreeSet<String> = self.access.parts().map(|part| self.access.name_of(part)).collect();
        Ok(json!(ShownTenant(Arc::new(entry.tenant.narrowed(&names).into_owned()))))
    }

    /// The URL that begins a test login at the provider.
    async fn test_url(&self, part: SetupPart) -> Result<SetupResult<String>> {
        let (access, name) = (&self.access, self.access.name_of(part));
        if part == SetupPart::Oidc {
            return self.state.federation.start_test_login(&access.rights(), &access.tenant, &name).await;
        }
        match self.state.saml.test_url(&access.tenant, &name).await {
            Err(error) if error.code() == Code::ProviderFailed => {
                Ok(Err(error.private_context().unwrap_or_default().to_owned()))
            }
            url => url.map(Ok),
        }
    }

    fn stored<'t>(&self, tenant: &'t Value, part: SetupPart) -> &'t Value {
        &field!(Tenant.settings).of(tenant)[part.member()][self.access.name_of(part)]
    }

    /// The value of a field for a patch; `None` keeps the member.
    fn typed(&self, name: &str) -> Option<Value> {
        // These are never shown, so an empty field keeps them.
        let is_unshown = is_password(name) || name == field!(SocialProvider.saml.metadata).name();
        match self.sent[name].as_str()?.replace("\r\n", "\n") {
            empty if empty.trim().is_empty() => (!is_unshown).then_some(Value::Null),
            typed if is_password(name) => Some(typed.into()),
            typed => Some(typed.trim().into()),
        }
    }

    /// A part with its fields. After a refusal they have what was typed.
    fn shown(&self, tenant: &Value, part: SetupPart, is_open: bool, is_refused: bool) -> minijinja::Value {
        let stored = self.stored(tenant, part);
        let source = if is_open && is_refused && self.sent["do"] == "save" {
            &self.sent
        } else {
            stored.get(field!(SocialProvider.saml).name()).filter(|saml| !saml.is_null()).unwrap_or(stored)
        };
        let field = |name: &&str| context! { name => *name, value => source[*name].as_str().filter(|_| !is_password(name)).unwrap_or_default() };
        context! {
            member => part.form_name(),
            open => is_open,
            exists => !stored.is_null(),
            on => *field!(SocialProvider.enabled).of(stored) == true,
            fields => part.open_members().iter().filter(|name| **name != field!(ScimSource.token).name()).map(field).collect::<Vec<_>>(),
        }
    }

    /// Writes the tenant through the administrators' API, which takes a write to the leader.
    async fn call(&self, call: UntypedCall) -> Result<SetupResult<Value>> {
        let api = admin::surface()
            .into_router(&self.state.inner_edge, self.state.clone())
            .map_err(Error::internal)?;
        let request = Request::builder()
            .method(call.spec.verb.method())
            .uri(call.target)
            .extension(Connection { peer: SocketAddr::new(self.requester.ip, 0), tls: true })
            .header(request_id::HEADER, &self.requester.request_id)
            .header(header::AUTHORIZATION, format!("Bearer {}", self.access.api_token.expose()));
        // A part that was removed meanwhile would come back without the members that bind it to the link's domains.
        let request = request
            .header(header::IF_MATCH, format!("\"{}\"", self.access.revision))
            .body(Body::from(call.body.to_string()));
        let Ok(response) = api.oneshot(request.map_err(Error::internal)?).await;
        let is_done = response.status().is_success();
        let bytes = to_bytes(response.into_body(), MAX_ANSWER).await.map_err(Error::internal)?;
        let answer: Value = serde_json::from_slice(&bytes).map_err(Error::internal)?;
        if is_done {
            return Ok(Ok(answer));
        }
        let problem: Problem = from_value(&answer).map_err(Error::internal)?;
        Ok(Err(problem.errors.first().map_or(problem.title, |error| {
            format!("{}: {}", error.field.rsplit('.').next().unwrap_or_default(), error.message)
        })))
    }
}

fn is_password(name: &str) -> bool {
    name == field!(Directory.bind_password).name() || name == field!(SocialProvider.client_secret).name()
}
