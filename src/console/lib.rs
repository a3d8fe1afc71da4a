//! The console: pages for administrators, on a listener of their own.
//!
//! Pages read and write through the administrators' API of this process, so rights, forwarding to the leader, conditions and
//! audit are those of the API. They need no script, load nothing from elsewhere and cannot be framed, except the two
//! previews that the console frames itself.

// The futures of pages nest those of the services, and the compiler follows them to prove that they are `Send`.
#![recursion_limit = "256"]

mod access_lists;
mod access_question;
mod api;
mod applications;
mod assets;
mod attributes;
mod audit;
mod changes;
mod charts;
mod checks;
mod claims_preview;
mod client_access;
mod cluster;
mod companies;
mod company;
mod connect;
mod connect_tiles;
mod database_cards;
mod debug_mails;
mod domain;
mod editor;
mod events;
mod example_programs;
mod exceptions;
mod expiry_field;
mod explain;
mod field_defaults;
mod field_view;
mod fields;
mod first_steps;
mod form;
mod form_errors;
mod form_values;
mod groups;
mod icons;
mod import;
mod instructions;
mod invite;
mod issuer_warnings;
mod keys;
mod list_total;
mod login;
mod logins;
mod look;
mod names;
mod node_card;
mod node_report;
mod offered_names;
mod offers;
mod organization_connections;
mod organizations;
mod overview;
pub mod own_admin_ui;
mod provider_presets;
mod providers;
mod provisioning;
mod receipt;
mod render;
mod scopes;
mod search;
mod sentences;
mod settings;
mod side_bar;
mod steps;
mod suggestions;
mod tenant_apis;
mod tenant_database;
mod tenant_list;
mod tenant_texts;
mod trial;
mod user_mails;
mod user_page;
mod users;
mod visit;
mod webhooks;
mod workload_steps;
mod workloads;

use axum::Router;
use axum::extract::{Request, State};
use axum::response::Response;
pub use debug_mails::with_debug_mails;
use futures::FutureExt as _;
use hellojohn_domain::runtime::opaque_arc::OpaqueArc;
use hellojohn_http::server::same_origin::OwnOrigins;
use hellojohn_http::server::state::AppState;
use hellojohn_http::{Auth, Credential, CredentialFlow, Plane, Surface, Verb};
use hellojohn_service::{Code, Error};
pub use node_report::with_node_report;

use self::api::ApiProblem;
use self::visit::{Audience, RecentLogin, Visit, VisitParts};

/// The state of the console's routes. Cheap to clone.
#[derive(Debug, Clone)]
pub struct ConsoleState(OpaqueArc<ConsoleParts>);

#[derive(Debug)]
struct ConsoleParts {
    app: AppState,
    /// The routes of the public listener.
    api: Router,
    origins: OwnOrigins,
    is_https: bool,
}

impl ConsoleState {
    /// A console that calls `api`.
    pub fn new(app: AppState, api: Router) -> Self {
        let url = app.settings.console.public_url.clone().unwrap_or_default();
        Self(OpaqueArc::new(ConsoleParts {
            app,
            api,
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
    use RecentLogin::{Never, ToEdit, ToOpen, ToWrite};
    use Verb::{Get, Post};
    const EVERY_WRITE: RecentLogin = ToEdit(|_, _| true);
    Surface::new()
        .page(Get, "/", Operator, login::home)
        .page(Get, "/login", Anybody(CredentialFlow::NONE), login::begin)
        .page(Get, "/callback", Anybody(CredentialFlow::new(&[OneTimeCode], &[ConsoleCookie])), login::finish)
        .page(Get, "/link", Anybody(CredentialFlow::NONE), login::show_link)
        .page(Post, "/link", Anybody(CredentialFlow::new(&[ConsoleLink], &[ConsoleCookie])), login::use_link)
        .page(Post, "/logout", Operator, login::log_out)
        .page(Get, "/cluster", Operator, cluster::show)
        .page(Get, "/cluster/live", Operator, cluster::live)
        .page(Post, "/cluster/hand-over", Operator, cluster::hand_over)
        .form("/cluster/do/{id}", ToOpen(steps::is_destructive), steps::take)
        .page(Get, "/audit", Administrator, audit::show)
        .page(Get, "/audit/download", Administrator, audit::download)
        .page(Get, "/audit/live", Administrator, audit::live)
        .page(Get, "/changes", Administrator, changes::list)
        .form("/changes/{id}", ToOpen(VisitParts::is_post), changes::one)
        .guarded(Get, "/mail", (Administrator, ToOpen(|_| true)), debug_mails::show)
        .form("/explain", Never, explain::explain)
        .form("/tenants/{slug}", ToEdit(settings::changes_access), settings::edit)
        .form("/tenants/{slug}/domain", EVERY_WRITE, domain::edit)
        .form("/tenants/{slug}/database", EVERY_WRITE, tenant_database::show)
        .form("/search", Never, search::search)
        .form("/tenants", Never, tenant_list::list)
        .page(Get, "/tenants/{slug}/overview", Administrator, overview::show)
        .form("/tenants/{slug}/look", ToWrite(settings::changes_access), look::edit)
        .page(Get, "/tenants/{slug}/look/colors", Administrator, look::colors)
        .page(Get, "/tenants/{slug}/look/login", Administrator, look::login_page)
        .page(Get, "/tenants/{slug}/look/mail", Administrator, look::mail)
        .page(Get, "/tenants/{slug}/look/page", Administrator, tenant_texts::preview)
        .form("/tenants/{slug}/look/texts", ToWrite(settings::changes_access), tenant_texts::edit)
        .page(Post, "/tenants/{slug}/test/{id}", Administrator, checks::test)
        .form("/tenants/{slug}/logins", EVERY_WRITE, logins::edit)
        .page(Get, "/tenants/{slug}/providers", Administrator, providers::open)
        .form("/tenants/{slug}/providers/{id}", EVERY_WRITE, providers::edit)
        .form("/tenants/{slug}/organizations", Never, organizations::list)
        .form("/tenants/{slug}/organizations/{id}", ToWrite(|_, _| true), organizations::show)
        .form("/tenants/{slug}/companies", Never, company::list)
        .page(Get, "/tenants/{slug}/companies/{id}", Administrator, company::show)
        .form("/tenants/{slug}/directories/{id}", EVERY_WRITE, companies::directory)
        .form("/tenants/{slug}/scim/{id}", EVERY_WRITE, companies::scim_source)
        .form("/tenants/{slug}/setup_links/{id}", EVERY_WRITE, companies::setup_link)
        .page(Get, "/tenants/{slug}/keys", Administrator, keys::list)
        .form("/tenants/{slug}/keys/import", EVERY_WRITE, keys::import)
        .form("/tenants/{slug}/scopes", Never, scopes::list)
        .form(
            "/tenants/{slug}/scopes/{id}",
            ToWrite(|visit, _| !visit.value("remove").is_empty()),
            scopes::edit,
        )
        .page(Get, "/tenants/{slug}/apis", Administrator, tenant_apis::list)
        .form("/tenants/{slug}/apis/_new", EVERY_WRITE, tenant_apis::edit)
        .form("/tenants/{slug}/apis/{id}", EVERY_WRITE, tenant_apis::edit)
        .page(Get, "/tenants/{slug}/attributes", Administrator, attributes::list)
        .form("/tenants/{slug}/attributes/_new", EVERY_WRITE, attributes::edit)
        .form("/tenants/{slug}/attributes/{id}", EVERY_WRITE, attributes::edit)
        .page(Get, "/tenants/{slug}/applications", Administrator, applications::list)
        .form("/tenants/{slug}/applications/{id}", ToEdit(applications::changes_access), applications::edit)
        .form("/tenants/{slug}/applications/{id}/access", EVERY_WRITE, client_access::edit)
        .page(Get, "/tenants/{slug}/applications/{id}/users", Administrator, access_lists::users)
        .page(Get, "/tenants/{slug}/people/{id}/applications", Administrator, access_lists::applications)
        .form("/tenants/{slug}/applications/{id}/exceptions", ToWrite(|_, _| true), exceptions::show)
        .form("/tenants/{slug}/applications/{id}/provisioning", ToWrite(|_, _| true), provisioning::show)
        .form("/tenants/{slug}/applications/{id}/provisioning/settings", EVERY_WRITE, provisioning::edit)
        .page(Get, "/tenants/{slug}/exceptions", Administrator, exceptions::list)
        .page(Get, "/tenants/{slug}/applications/{id}/setup", Administrator, instructions::show)
        .page(Get, "/tenants/{slug}/applications/{id}/preview", Administrator, claims_preview::show)
        .page(Get, "/tenants/{slug}/applications/{id}/activity", Administrator, applications::activity)
        .form("/tenants/{slug}/applications/{id}/try", ToOpen(VisitParts::is_post), trial::try_it)
        .page(Get, "/tenants/{slug}/connect", Administrator, connect_tiles::show)
        .form("/tenants/{slug}/connect/workload", EVERY_WRITE, workloads::connect)
        .form("/tenants/{slug}/connect/{id}", EVERY_WRITE, connect::connect)
        .form("/tenants/{slug}/people", ToWrite(users::changes_access), users::list)
        .form("/tenants/{slug}/people/{id}", ToWrite(user_page::changes_access), user_page::show)
        .page(Get, "/tenants/{slug}/people/{id}/receipt", Administrator, receipt::show)
        .form("/tenants/{slug}/invite", ToWrite(invite::shows_links), invite::invite)
        .form("/tenants/{slug}/groups", Never, groups::list)
        .form("/tenants/{slug}/groups/{id}", ToWrite(groups::changes_access), groups::edit)
        .page(Get, "/tenants/{slug}/webhooks", Administrator, webhooks::list)
        .form("/tenants/{slug}/webhooks/_new", EVERY_WRITE, webhooks::edit)
        .form("/tenants/{slug}/webhooks/{id}", Never, webhooks::messages)
        .form("/tenants/{slug}/webhooks/{id}/settings", EVERY_WRITE, webhooks::edit)
        .form("/tenants/{slug}/import", Never, import::import)
        .form("/tenants/{slug}/do/{id}", ToOpen(steps::is_destructive), steps::take)
        .or_missing(|State(state): State<ConsoleState>, request: Request| {
            visit::answer(state, request, (Anybody(CredentialFlow::NONE), Never), &|_| {
                async { Err(Error::new(Code::RouteNotFound).into()) }.boxed()
            })
        })
}

/// Declares the pages of the console.
trait ConsoleRoutes: Sized {
    /// Adds a page that needs no recent login.
    fn page<F>(self, verb: Verb, path: &'static str, audience: Audience, handler: fn(Visit) -> F) -> Self
    where
        F: Future<Output = Shown> + Send + 'static,
    {
        self.guarded(verb, path, (audience, RecentLogin::Never), handler)
    }

    /// Adds a page for administrators whose handler also takes its form, so that a refusal shows the page again.
    fn form<F>(self, path: &'static str, recent_login: RecentLogin, handler: fn(Visit) -> F) -> Self
    where
        F: Future<Output = Shown> + Send + 'static,
    {
        let guard = (Audience::Administrator, recent_login);
        self.guarded(Verb::Get, path, guard, handler).guarded(Verb::Post, path, guard, handler)
    }

    /// Adds a page behind the checks of its audience and of a recent login.
    fn guarded<F>(
        self,
        verb: Verb,
        path: &'static str,
        guard: (Audience, RecentLogin),
        handler: fn(Visit) -> F,
    ) -> Self
    where
        F: Future<Output = Shown> + Send + 'static;
}

impl ConsoleRoutes for Surface<ConsoleState> {
    fn guarded<F>(
        self,
        verb: Verb,
        path: &'static str,
        guard: (Audience, RecentLogin),
        handler: fn(Visit) -> F,
    ) -> Self
    where
        F: Future<Output = Shown> + Send + 'static,
    {
        let handler = async move |State(state): State<ConsoleState>, request: Request| {
            visit::answer(state, request, guard, &move |visit| handler(visit).boxed()).await
        };
        let auth = match guard {
            (Audience::Anybody(credentials), _) => Auth::Public(credentials),
            (_, recent_login) => {
                Auth::Console { needs_recent_login: !matches!(recent_login, RecentLogin::Never) }
            }
        };
        self.route(verb, path, Plane::User, auth, handler)
    }
}
