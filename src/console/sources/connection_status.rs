//! The head of a connection's page: its state, its users, and the progress of a setup link.

use hellojohn_api::operations::sources::GetSourceActivity;
use hellojohn_control::Timestamp;
use hellojohn_control::documents::TenantSettings;
use hellojohn_domain::sources::activity::SourceActivity;
use hellojohn_http::pages::table::ListTable;
use hellojohn_service::console::link_covers_its_parts;
use hellojohn_store::pg::sources::activity::{MAX_COUNTED_MEMBERS, MAX_COUNTED_USERS};
use serde::Serialize;
use serde_json::{Value, json};

use super::connections::{ConnectionKind, ConnectionLine, expiry_of, find_parts, parts_of};
use crate::frame::visit::Visit;
use crate::organizations::connections::link_to_connections;

#[derive(Serialize)]
struct LinkProgress {
    expires_at: Option<Timestamp>,
    covers_its_parts: bool,
    /// The end of the name of a text, and whether the step is done.
    steps: [(&'static str, bool); 3],
    parts: Vec<ConnectionLine>,
}

/// The value `status` of templates, for the connection that the path names. Its `line` is `null` for a new one.
pub(super) async fn read_status(visit: &Visit, settings: &TenantSettings, kind: ConnectionKind) -> Value {
    let mut line = ConnectionLine::find(visit, settings, kind, &visit.id);
    let (activity, link) = match kind {
        ConnectionKind::Link => (None, Box::pin(read_progress(visit, settings)).await),
        _ => (read_activity(visit, settings, kind, &visit.id).await, None),
    };
    if let (Some(line), Some(activity)) = (line.as_mut().filter(|line| line.is_enabled), &activity) {
        if activity.last_error.is_some() {
            line.state = "failing";
        } else if activity.last_sync_at.or(activity.last_login_at).is_some() {
            line.state = "active";
        }
    }
    let organization = line.as_ref().map_or_else(|| visit.given("of"), |line| line.organization.clone());
    let organization = organization.filter(|_| settings.organizations.is_some());
    let users = activity.iter().flat_map(|activity| &activity.recent_users).map(|user| json!(user));
    let groups = activity.iter().flat_map(|activity| &activity.recent_groups).map(|group| json!(group));
    let (users, groups) = (ListTable::excerpt(users), ListTable::excerpt(groups));
    json!({
        "line": line,
        "activity": activity,
        "sent_users": users,
        "sent_groups": groups,
        "link": link,
        "organization_page": organization.map(|id| link_to_connections(visit, &id)),
        "max_users": MAX_COUNTED_USERS,
        "max_members": MAX_COUNTED_MEMBERS,
    })
}

/// `None` too while the tenant's database is down, because the form must still open.
async fn read_activity(
    visit: &Visit,
    settings: &TenantSettings,
    kind: ConnectionKind,
    name: &str,
) -> Option<SourceActivity> {
    if !kind.has(settings, name) {
        return None;
    }
    let found = visit.read(GetSourceActivity::call(&visit.slug, name)).await.ok()?;
    found.items.into_iter().find(|activity| activity.kind == kind.name())
}

async fn read_progress(visit: &Visit, settings: &TenantSettings) -> Option<LinkProgress> {
    let link = settings.setup_links.get(&visit.id)?;
    let mut is_used = false;
    for (kind, name) in parts_of(&visit.id) {
        is_used = is_used
            || read_activity(visit, settings, kind, &name).await.is_some_and(|activity| activity.users > 0);
    }
    let parts = find_parts(visit, settings, &visit.id);
    Some(LinkProgress {
        expires_at: expiry_of(link),
        covers_its_parts: link_covers_its_parts(settings, &visit.id, link),
        steps: [
            ("saved", !parts.is_empty()),
            ("enabled", parts.iter().any(|part| part.is_enabled)),
            ("used", is_used),
        ],
        parts,
    })
}
