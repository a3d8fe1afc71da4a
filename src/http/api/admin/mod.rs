//! The administrators' API: tenants, clients, scopes, keys, user databases, people, security events and the cluster.
//!
//! A handler extracts its input, calls one service function and maps the answer. Answers never contain an encrypted
//! value or the hash of a secret, because the types of `shown` have no member for one.

mod answer;
pub mod audit;
mod body;
pub(crate) mod changes;
mod clients;
mod cluster;
pub mod consents;
pub(crate) mod databases;
mod events;
mod explain;
mod files;
pub(crate) mod groups;
mod import_line;
mod import_users;
mod keys;
#[cfg(feature = "next-format")]
mod next_format;
mod ping;
pub mod rbac;
mod reseal;
mod scopes;
pub(crate) mod shown;
mod snapshot;
pub(crate) mod sources;
mod stats;
mod tenant_or_own;
mod tenants;
pub mod user_store;
pub mod users;
mod webhooks;

pub use explain::with_refusals;
use hellojohn_service::AdminTask;

use crate::server::state::AppState;
use crate::{Auth, Plane, Surface, Verb};

// Routes that tenant roles may call, too.
const FIND_USERS: Auth = Auth::TenantAdmin(AdminTask::FindUsers);
const HELP_USERS: Auth = Auth::TenantAdmin(AdminTask::HelpUsers);
const READ: Auth = Auth::TenantAdmin(AdminTask::Read);
const MANAGE: Auth = Auth::TenantAdmin(AdminTask::Manage);

/// The routes.
pub fn surface() -> Surface<AppState> {
    use Auth::Admin;
    use Plane::{Control, User};
    use Verb::{Delete, Get, Post, Put};
    const TENANTS: &str = "/v1/admin/tenants";
    const TENANT: &str = "/v1/admin/tenants/{slug}";
    const CLIENTS: &str = "/v1/admin/tenants/{slug}/clients";
    const CLIENT: &str = "/v1/admin/tenants/{slug}/clients/{client_id}";
    const SECRET: &str = "/v1/admin/tenants/{slug}/clients/{client_id}/secret";
    const REVOKE: &str = "/v1/admin/tenants/{slug}/clients/{client_id}/revoke";
    const SCOPES: &str = "/v1/admin/tenants/{slug}/scopes";
    const KEYS: &str = "/v1/admin/tenants/{slug}/keys";
    const ROTATE: &str = "/v1/admin/tenants/{slug}/keys/rotate";
    let surface = Surface::new();
    #[cfg(feature = "next-format")]
    let surface = surface.route(Post, "/v1/admin/tenants/{slug}/rename", Control, Admin, next_format::rename);
    surface
        .route(Get, "/v1/admin/ping", User, FIND_USERS, ping::ping)
        .route(Post, "/v1/admin/explain", User, FIND_USERS, explain::explain)
        .route(Get, "/v1/admin/stats", User, READ, stats::get)
        .route(Get, TENANTS, Control, READ, tenants::list)
        .route(Get, TENANT, Control, READ, tenants::get)
        .route(Put, TENANT, Control, MANAGE, tenants::put)
        .route(Delete, TENANT, Control, Admin, tenants::delete)
        .route(Get, CLIENTS, Control, READ, clients::list)
        .route(Get, CLIENT, Control, READ, clients::get)
        .route(Put, CLIENT, Control, MANAGE, clients::put)
        .route(Delete, CLIENT, Control, MANAGE, clients::delete)
        .route(Post, SECRET, Control, MANAGE, clients::rotate_secret)
        .route(Post, REVOKE, User, MANAGE, clients::revoke)
        .route(Get, SCOPES, Control, READ, scopes::get)
        .route(Put, SCOPES, Control, MANAGE, scopes::put)
        .route(Get, "/v1/admin/tenants/{slug}/export", Control, READ, files::export)
        // A plan tells whether a secret is the stored one, so it is not for auditors.
        .route(Post, "/v1/admin/plan", User, MANAGE, files::plan)
        .route(Post, "/v1/admin/tenants/{slug}/apply", Control, MANAGE, files::apply)
        .route(Get, "/v1/admin/tenants/{slug}/sources/{name}", User, READ, sources::get)
        .route(Get, KEYS, Control, READ, keys::list_tenant)
        .route(Post, ROTATE, Control, MANAGE, keys::rotate_tenant)
        .route(Post, "/v1/admin/tenants/{slug}/keys/import", Control, Admin, keys::import_tenant)
        .route(Get, "/v1/admin/changes", Control, READ, changes::list)
        .route(Get, "/v1/admin/changes/{change_id}", Control, READ, changes::get)
        .route(Post, "/v1/admin/changes/{change_id}/revert", Control, MANAGE, changes::revert)
        .route(Get, "/v1/admin/keys", Control, Admin, keys::list_global)
        .route(Post, "/v1/admin/keys/rotate", Control, Admin, keys::rotate_global)
        .route(Post, "/v1/admin/keys/import", Control, Admin, keys::import_global)
        .route(Get, "/v1/admin/cluster", Control, Admin, cluster::get)
        .route(Post, "/v1/admin/cluster/members", Control, Admin, cluster::add)
        .route(Post, "/v1/admin/cluster/members/{id}/promote", Control, Admin, cluster::promote)
        .route(Delete, "/v1/admin/cluster/members/{id}", Control, Admin, cluster::remove)
        .route(Post, "/v1/admin/keys/reseal", Control, Admin, reseal::step)
        .route(Post, "/v1/admin/cluster/format/raise", Control, Admin, cluster::raise_format)
        .route(Post, "/v1/admin/cluster/step-down", Control, Admin, cluster::step_down)
        .route(Post, "/v1/admin/cluster/snapshot", User, Admin, snapshot::save)
        .merge(audit::surface())
        .merge(databases::surface())
        .merge(events::surface())
        .merge(webhooks::surface())
        .merge(import_users::surface())
        .merge(user_store::surface())
        .merge(users::surface())
        .merge(groups::surface())
        .merge(rbac::surface())
        .merge(consents::surface())
}
