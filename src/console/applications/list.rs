//! The list of a tenant's applications.

use std::collections::BTreeSet;

use hellojohn_api::operations::clients::ShownClient;
use hellojohn_domain::control_plane::config_warnings::find_warnings;
use hellojohn_http::pages::table::ListLayout;
use serde_json::{Value, json};

use super::exceptions::has_exceptions;
use super::pages::{ApplicationSummary, shown_tenant};
use crate::Shown;
use crate::frame::visit::Visit;

const APPLICATIONS: ListLayout = ListLayout {
    name: "applications",
    filters: &["kind"],
    searched: &["name", "client_id", "allowed"],
    orders: &["name_asc", "client_id_asc", "kind_asc", "enabled_asc"],
    csv: &[
        "name",
        "client_id",
        "kind",
        "enabled",
        "everybody",
        "allowed",
        "requires_organization",
        "excludes",
        "administers",
    ],
    ..ListLayout::PLAIN
};

pub(crate) async fn show(visit: Visit) -> Shown {
    let (entry, mut table) = (visit.read_tenant().await?, visit.table(&APPLICATIONS));
    let mut rows: Vec<Value> = Vec::new();
    for client in entry.clients.values() {
        let mut row = json!(ApplicationSummary::of(&visit, client));
        // In the download, an empty `allowed` could mean everybody or nobody.
        row["everybody"] = json!(row["allowed"].is_null() && row["kind"] != "service");
        rows.push(row);
    }
    let kinds: BTreeSet<String> =
        rows.iter().filter_map(|row| row["kind"].as_str()).map(str::to_owned).collect();
    table.set_all(rows);
    if table.wants_csv() {
        return Ok(table.csv(APPLICATIONS.name));
    }
    let tenant = shown_tenant(&entry);
    for row in table.rows_mut() {
        let Some(client) = row["client_id"].as_str().and_then(|id| entry.clients.get(id)) else { continue };
        let shown = json!(ShownClient::from(client));
        row["warnings"] = json!(find_warnings(&tenant, Some((&shown, entry.scopes.scopes.as_slice()))));
    }
    let any_exceptions = entry.clients.values().any(|client| has_exceptions(client));
    visit.show("applications", json!({"table": table, "kinds": kinds, "any_exceptions": any_exceptions}))
}
