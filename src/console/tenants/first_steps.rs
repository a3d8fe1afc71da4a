//! The checklist of a new tenant. It does not count what the seed or a trial has made, or what the node's settings give.

use hellojohn_api::operations::users::{SearchUsers, UserBody};
use hellojohn_control::TenantEntry;
use hellojohn_domain::users::stats::TenantStats;
use serde::Serialize;

use super::settings::MAIL_TAB;
use crate::applications::trial::TEST_USER;
use crate::frame::api::ApiProblem;
use crate::frame::visit::Visit;

/// The client of the default seed and of the Helm chart. The command line logs in with it.
const SEEDED_CLIENT: &str = "local-web";
/// A tenant with more users than this has added some.
const USERS_READ: usize = 10;

#[derive(Serialize)]
pub(super) struct FirstStep {
    /// The name of its texts and its icon.
    name: &'static str,
    page: String,
    is_done: bool,
}

/// Empty once the tenant is in use.
pub(super) async fn find_first_steps(
    visit: &Visit,
    entry: &TenantEntry,
    stats: &TenantStats,
) -> Result<Vec<FirstStep>, ApiProblem> {
    // A tenant may do without some steps. One active user can be its administrator, who is still trying it out.
    if stats.counted_at.is_none() || (stats.users.active_30_days > 1 && !stats.clients.is_empty()) {
        return Ok(Vec::new());
    }
    let settings = &entry.tenant.settings;
    let mut steps = vec![
        ("applications", "/connect", entry.clients.keys().any(|id| id.as_str() != SEEDED_CLIENT)),
        ("mail", MAIL_TAB, settings.smtp.is_some()),
        ("users", "/invite", has_added_users(visit).await?),
        ("look", "/look", settings.branding.as_ref().is_some_and(|branding| branding.logo_url.is_some())),
    ];
    if visit.app().settings.smtp.host.is_some() {
        steps.retain(|(name, ..)| *name != "mail");
    }
    let mut steps: Vec<_> = steps
        .into_iter()
        .map(|(name, page, is_done)| FirstStep { name, page: visit.tenant_page(page), is_done })
        .collect();
    if let Some(first) = find_tenant_step(visit, entry) {
        // Only administrators see this tenant's login page.
        steps.retain(|step| step.name != "look");
        steps.insert(0, first);
    }
    Ok(if steps.iter().all(|step| step.is_done) { Vec::new() } else { steps })
}

/// In the administrators' tenant the first step is another tenant, which keeps users apart from the installation's rights.
fn find_tenant_step(visit: &Visit, entry: &TenantEntry) -> Option<FirstStep> {
    let of_administrators = &visit.app().settings.admin.tenants;
    if !of_administrators.contains(&entry.tenant.slug) || visit.rights().check_installation().is_err() {
        return None;
    }
    let view = visit.app().control_plane.plane().view();
    let is_done = view.tenants_after(None).any(|other| !of_administrators.contains(&other.tenant.slug));
    Some(FirstStep { name: "tenants", page: "/tenants?new=1".to_owned(), is_done })
}

async fn has_added_users(visit: &Visit) -> Result<bool, ApiProblem> {
    let own = visit.user.as_ref().and_then(|user| user.login.as_ref()).map(|login| login.user.id);
    let users = visit.read(SearchUsers::call().tenant(&visit.slug).limit(USERS_READ)).await?;
    // The seed marks its administrators with `sys_admin`.
    let is_added = |user: &UserBody| !user.sys_admin && Some(user.id) != own && user.email != TEST_USER;
    Ok(users.next_cursor.is_some() || users.items.iter().any(is_added))
}
