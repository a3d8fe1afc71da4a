//! The groups and applications that the pages about users offer.

use hellojohn_control::TenantEntry;
use hellojohn_service::AdminTask;
use serde::Serialize;

use crate::audit::names::client_label;
use crate::frame::visit::Visit;

/// Most entries of a list. Beyond that the visitor types a name.
const MAX_OFFERED: usize = 200;

/// The value `known` of the templates `group_choice` and `choices`.
#[derive(Debug, Default, Serialize)]
pub(crate) struct OfferedNames {
    groups: Vec<String>,
    /// The id and the name of each.
    applications: Vec<(String, String)>,
    has_all_groups: bool,
    has_all_applications: bool,
}

impl OfferedNames {
    pub(crate) fn of(visit: &Visit, entry: &TenantEntry) -> Self {
        let groups = &entry.tenant.settings.groups;
        let has_all_applications = visit.rights().may(AdminTask::Read) && entry.clients.len() <= MAX_OFFERED;
        let clients = entry.clients.values().take_while(|_| has_all_applications);
        Self {
            groups: groups.keys().take(MAX_OFFERED).cloned().collect(),
            applications: clients
                .map(|client| (client.client_id.to_string(), client_label(client).to_owned()))
                .collect(),
            has_all_groups: groups.len() <= MAX_OFFERED,
            has_all_applications,
        }
    }
}
