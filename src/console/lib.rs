//! The console: pages for administrators, on a listener of their own.
//!
//! Pages read and write through the administrators' API of this process, so rights, forwarding to the leader, conditions and
//! audit are those of the API. They need no script, load nothing from elsewhere and cannot be framed, except the two
//! previews that the console frames itself.
//!
//! A request for a page takes these steps:
//! 1. `frame/visit.rs` checks the session and the form's token.
//! 2. The page calls the admin API with the administrator's rights (`frame/api.rs`). It uses the operations and types of
//!    `hellojohn-api`, and names the fields of tenants and clients with `field!`. `frame/recent_login.rs` decides which calls
//!    need a recent login.
//! 3. `forms/` makes a form from the declaration of its document. Labels and help are in `texts/fields/`.
//! 4. `frame/render.rs` renders a template. A missing value is an error.
//!
//! A page needs no code for what surrounds its writes. `forms/access_question.rs` asks before one that changes access,
//! `frame/kept_form.rs` keeps the form during that question or a login, and `frame/confirmation.rs` says what has changed.
//!
//! The overview is counted from the audit when an administrator opens it, so a login writes nothing for it.

// The futures of pages nest those of the services, and the compiler follows them to prove that they are `Send`.
#![recursion_limit = "256"]

mod applications;
mod audit;
mod cluster;
mod forms;
pub mod frame;
mod mfa;
mod organizations;
mod sources;
mod tenants;
mod texts;
mod users;

use axum::Router;
use axum::extract::{Request, State};
use axum::response::Response;
pub use cluster::debug_mails::with_debug_mails;
pub use cluster::node_report::with_node_report;
use futures::FutureExt as _;
use hellojohn_domain::runtime::opaque_arc::OpaqueArc;
use hellojohn_http::server::same_origin::OwnOrigins;
use hellojohn_http::server::state::AppState;
use hellojohn_http::{Auth, Credential, CredentialFlow, Plane, Surface, Verb};
use hellojohn_service::{Code, Error};
pub use tenants::setting_places::{SettingLink, list_settings};
pub use texts::built_in_languages;

use self::frame::api::{ApiProblem, ConsoleApi};
use self::frame::visit::{Audience, Visit};

/// The state of the console's routes. Cheap to clone.
#[derive(Debug, Clone)]
pub struct ConsoleState(OpaqueArc<ConsoleParts>);

#[derive(Debug)]
struct ConsoleParts {
    app: AppState,
    api: ConsoleApi,
    origins: OwnOrigins,
    is_https: bool,
}

impl ConsoleState {
    /// A console that calls `api`.
    pub fn new(app: AppState, api: Router) -> Self {
        let url = app.settings.console.public_url.clone().unwrap_or_default();
        Self(OpaqueArc::new(ConsoleParts {
            app,
            api: ConsoleApi::new(api),
            origins: OwnOrigins::of_console(&url),
            is_https: url.starts_with("https:"),
        }))
    }
}

/// A page, or the problem to show in its place.
type Shown = Result<Response, ApiProblem>;

/// The routes.
pub fn surface() -> Surface<ConsoleState> {
    use Audience::{Administrator, Anybody, Operator};
    use Credential::{ConsoleCookie, ConsoleLink, OneTimeCode};
    use Verb::{Get, Post};
    Surface::new()
        .page(Get, "/", Operator, frame::login::home)
        .page(Get, "/login", Anybody(CredentialFlow::NONE), frame::login::begin)
        .page(
            Get,
            "/callback",
            Anybody(CredentialFlow::new(&[OneTimeCode], &[ConsoleCookie])),
            frame::login::finish,
        )
        .page(Get, "/link", Anybody(CredentialFlow::NONE), frame::login::show_link)
        .page(
            Post,
            "/link",
            Anybody(CredentialFlow::new(&[ConsoleLink], &[ConsoleCookie])),
            frame::login::use_link,
        )
        .page(Post, "/logout", Operator, frame::login::log_out)
        .page(Get, "/kept", Administrator, frame::kept_form::show)
        .page(Get, "/cluster", Operator, cluster::page::show)
        .page(Get, "/cluster/live", Operator, cluster::page::live)
        .page(Post, "/cluster/hand-over", Operator, cluster::page::hand_over)
        .form("/cluster/do/{id}", forms::steps::take)
        .page(Get, "/audit", Administrator, audit::log::show)
        .page(Get, "/audit/download", Administrator, audit::log::download)
        .page(Get, "/audit/live", Administrator, audit::log::live)
        .page(Get, "/changes", Administrator, audit::changes::list)
        .form("/changes/{id}", audit::changes::one)
        .page(Get, "/mail", Administrator, cluster::debug_mails::show)
        .form("/explain", audit::explain::explain)
        .form("/tenants/{slug}", tenants::settings::edit)
        .form("/tenants/{slug}/domain", tenants::domain::edit)
        .form("/tenants/{slug}/database", tenants::tenant_database::show)
        .page(Get, "/search", Administrator, frame::search::show)
        .page(Post, "/search", Administrator, frame::search::submit)
        .page(Post, "/search/options", Administrator, frame::search::list_options)
        .form("/tenants", tenants::tenant_list::list)
        .page(Get, "/tenants/{slug}/pick/{id}", Administrator, forms::picker::list_options)
        .page(Get, "/tenants/{slug}/overview", Administrator, tenants::overview::show)
        .form("/tenants/{slug}/look", tenants::look::edit)
        .page(Get, "/tenants/{slug}/look/colors", Administrator, tenants::look_preview::colors)
        .page(Get, "/tenants/{slug}/look/login", Administrator, tenants::look_preview::page)
        .page(Get, "/tenants/{slug}/look/mail", Administrator, tenants::look_preview::mail)
        .page(Get, "/tenants/{slug}/look/page", Administrator, tenants::look_preview::page)
        .form("/tenants/{slug}/look/texts", tenants::tenant_texts::edit)
        .page(Post, "/tenants/{slug}/test/{id}", Administrator, tenants::checks::test)
        .form("/tenants/{slug}/logins", sources::logins::edit)
        .form("/tenants/{slug}/mfa", mfa::page::edit)
        .form("/tenants/{slug}/mfa/applications/{id}", mfa::rule_forms::application)
        .form("/tenants/{slug}/mfa/apis/{id}", mfa::rule_forms::api)
        .form("/tenants/{slug}/mfa/organizations/{id}", mfa::rule_forms::organization)
        .page(Get, "/tenants/{slug}/providers", Administrator, sources::providers::open)
        .form("/tenants/{slug}/providers/{id}", sources::providers::edit)
        .form("/tenants/{slug}/organizations", organizations::list::show)
        .form("/tenants/{slug}/organizations/{id}", organizations::pages::show)
        .page(Get, "/tenants/{slug}/logins/connections", Administrator, sources::connections::list)
        .page(Get, "/tenants/{slug}/companies", Administrator, sources::connections::redirect_company)
        .page(Get, "/tenants/{slug}/companies/{id}", Administrator, sources::connections::redirect_company)
        .form("/tenants/{slug}/directories/_new", sources::connection_forms::directory)
        .form("/tenants/{slug}/directories/{id}", sources::connection_forms::directory)
        .form("/tenants/{slug}/scim/_new", sources::connection_forms::scim_source)
        .form("/tenants/{slug}/scim/{id}", sources::connection_forms::scim_source)
        .form("/tenants/{slug}/setup_links/_new", sources::connection_forms::setup_link)
        .form("/tenants/{slug}/setup_links/{id}", sources::connection_forms::setup_link)
        .page(Get, "/tenants/{slug}/keys", Administrator, tenants::keys::list)
        .form("/tenants/{slug}/keys/import", tenants::keys::import)
        .form("/tenants/{slug}/scopes", applications::scopes::list)
        .form("/tenants/{slug}/scopes/{id}", applications::scopes::edit)
        .page(Get, "/tenants/{slug}/apis", Administrator, applications::tenant_apis::list)
        .form("/tenants/{slug}/apis/_new", applications::tenant_apis::edit)
        .form("/tenants/{slug}/apis/{id}", applications::tenant_apis::edit)
        .page(Get, "/tenants/{slug}/attributes", Administrator, users::attributes::list)
        .form("/tenants/{slug}/attributes/_new", users::attributes::edit)
        .form("/tenants/{slug}/attributes/{id}", users::attributes::edit)
        .page(Get, "/tenants/{slug}/applications", Administrator, applications::list::show)
        .form("/tenants/{slug}/applications/{id}", applications::form_tabs::settings)
        .form("/tenants/{slug}/applications/{id}/login", applications::form_tabs::login)
        .form("/tenants/{slug}/applications/{id}/branding", applications::branding::edit)
        .form("/tenants/{slug}/applications/{id}/tokens", applications::form_tabs::tokens)
        .form("/tenants/{slug}/applications/{id}/protocol", applications::form_tabs::protocol)
        .form("/tenants/{slug}/applications/{id}/exceptions/settings", applications::form_tabs::exceptions)
        .form("/tenants/{slug}/applications/{id}/access", applications::client_access::edit)
        .form("/tenants/{slug}/applications/{id}/users", applications::allowed_users::show)
        .page(
            Get,
            "/tenants/{slug}/access-review",
            Administrator,
            applications::access_lists::download_review,
        )
        .page(
            Get,
            "/tenants/{slug}/people/{id}/applications",
            Administrator,
            applications::access_lists::applications,
        )
        .form("/tenants/{slug}/applications/{id}/exceptions", applications::exceptions::show)
        .form("/tenants/{slug}/applications/{id}/provisioning", applications::provisioning::show)
        .form("/tenants/{slug}/applications/{id}/provisioning/settings", applications::provisioning::edit)
        .form("/tenants/{slug}/applications/{id}/provisioning/test", applications::provisioning_trial::show)
        .page(Get, "/tenants/{slug}/exceptions", Administrator, applications::exceptions::list)
        .page(Get, "/tenants/{slug}/applications/{id}/setup", Administrator, applications::instructions::show)
        .page(
            Get,
            "/tenants/{slug}/applications/{id}/preview",
            Administrator,
            applications::claims_preview::show,
        )
        .page(Get, "/tenants/{slug}/applications/{id}/activity", Administrator, applications::pages::activity)
        .form("/tenants/{slug}/applications/{id}/try", applications::trial::try_it)
        .page(Get, "/tenants/{slug}/connect", Administrator, applications::connect_tiles::show)
        .form("/tenants/{slug}/connect/workload", applications::workloads::connect)
        .form("/tenants/{slug}/connect/{id}", applications::connect::connect)
        .form("/tenants/{slug}/people", users::list::list)
        .form("/tenants/{slug}/people/{id}", users::user_page::show)
        .form("/tenants/{slug}/people/{id}/expiry", users::role_expiry::edit)
        .form("/tenants/{slug}/people/{id}/impersonate", users::impersonate::show)
        .page(Get, "/tenants/{slug}/people/{id}/receipt", Administrator, users::receipt::show)
        .page(Get, "/tenants/{slug}/people/{id}/data", Administrator, users::data_export::download)
        .form("/tenants/{slug}/invite", users::invite::invite)
        .form("/tenants/{slug}/groups", users::group_list::list)
        .form("/tenants/{slug}/groups/{id}", users::groups::edit)
        .page(Get, "/tenants/{slug}/webhooks", Administrator, tenants::webhooks::list)
        .form("/tenants/{slug}/webhooks/_new", tenants::webhooks::edit)
        .form("/tenants/{slug}/webhooks/{id}", tenants::webhooks::messages)
        .form("/tenants/{slug}/webhooks/{id}/settings", tenants::webhooks::edit)
        .form("/tenants/{slug}/import", users::import::import)
        .form("/tenants/{slug}/cancel-action", users::actions::cancel)
        .form("/tenants/{slug}/do/{id}", forms::steps::take)
        .or_missing(|State(state): State<ConsoleState>, request: Request| {
            frame::visit::answer(state, request, Anybody(CredentialFlow::NONE), &|_| {
                async { Err(Error::new(Code::RouteNotFound).into()) }.boxed()
            })
        })
}

/// Declares the pages of the console.
trait ConsoleRoutes: Sized {
    /// Adds a page behind the checks of its audience.
    fn page<F>(self, verb: Verb, path: &'static str, audience: Audience, handler: fn(Visit) -> F) -> Self
    where
        F: Future<Output = Shown> + Send + 'static;

    /// Adds a page for administrators whose handler also takes its form, so that a refusal shows the page again.
    fn form<F>(self, path: &'static str, handler: fn(Visit) -> F) -> Self
    where
        F: Future<Output = Shown> + Send + 'static,
    {
        let audience = Audience::Administrator;
        self.page(Verb::Get, path, audience, handler).page(Verb::Post, path, audience, handler)
    }
}

impl ConsoleRoutes for Surface<ConsoleState> {
    fn page<F>(self, verb: Verb, path: &'static str, audience: Audience, handler: fn(Visit) -> F) -> Self
    where
        F: Future<Output = Shown> + Send + 'static,
    {
        let handler = async move |State(state): State<ConsoleState>, request: Request| {
            frame::visit::answer(state, request, audience, &move |visit| handler(visit).boxed()).await
        };
        let auth = match audience {
            Audience::Anybody(credentials) => Auth::Public(credentials),
            Audience::Administrator | Audience::Operator => Auth::Console,
        };
        self.route(verb, path, Plane::User, auth, handler)
    }
}
