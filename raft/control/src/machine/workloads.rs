//! A client's `workload` always names an issuer that exists. Otherwise a later issuer with that name would get the client's rights.

use super::invalid;
use crate::documents::{Client, Tenant};
use crate::outcome::Reject;
use crate::state::TenantEntry;
use crate::validate::DocumentErrors;

fn missing_issuer<'a>(client: &'a Client, tenant: &Tenant) -> Option<&'a str> {
    let name = client.workload.as_ref()?.issuer.as_str();
    (!tenant.settings.workload_issuers.contains_key(name)).then_some(name)
}

pub(super) fn check_workload_issuer(client: &Client, tenant: &Tenant) -> Result<(), Reject> {
    let mut errors = DocumentErrors::default();
    if missing_issuer(client, tenant).is_some() {
        errors.add(
            "workload.issuer",
            "unknown_issuer",
            "is not among the tenant's workloadIssuers; add it there first",
        );
    }
    errors.into_result().map_err(invalid)
}

pub(super) fn check_removed_issuers(before: &TenantEntry, after: &Tenant) -> Result<(), Reject> {
    let mut errors = DocumentErrors::default();
    if before.tenant.settings.workload_issuers != after.settings.workload_issuers
        && let Some((client_id, name)) =
            before.clients.iter().find_map(|(id, client)| Some((id, missing_issuer(client, after)?)))
    {
        let message = format!("the client {client_id} uses this issuer; change or delete the client first");
        errors.add(format!("settings.workloadIssuers.{name}"), "issuer_in_use", message);
    }
    errors.into_result().map_err(invalid)
}
