//! Lists all that demands MFA in a tenant, and edits what the tenant itself demands.

use hellojohn_api::operations::organizations::OrganizationBody;
use hellojohn_control::{Slug, TenantEntry};
use hellojohn_domain::control_plane::config_warnings::{ConfigWarning, find_warnings};
use hellojohn_http::pages::table::ListLayout;
use serde_json::json;

use super::sentences::RuleLine;
use crate::Shown;
use crate::applications::pages::shown_tenant;
use crate::frame::api::{ApiProblem, segment};
use crate::frame::visit::{Visit, go_to, with_query};
use crate::tenants::setting_places::editor_for;

/// Most rules of organizations in the table. The parameter `after` leads to the following ones.
const MAX_ORGANIZATIONS: usize = 1000;
/// The tenant's form follows the table.
const PAGE_SIZE: usize = 12;

const RULES: ListLayout = ListLayout {
    name: "rules",
    searched: &["name", "kind", "rule"],
    orders: &["place_asc", "name_asc"],
    csv: &["name", "kind", "rule"],
    ..ListLayout::PLAIN
};

pub(crate) async fn edit(visit: Visit) -> Shown {
    // The forms that add a rule name its owner.
    for kind in ["applications", "apis", "organizations"] {
        if let Some(id) = visit.given(kind) {
            return go_to(&visit.tenant_page(&format!("/mfa/{kind}/{}", segment(&id))));
        }
    }
    let (editor, mut problem) = (editor_for(&visit, "/mfa"), None);
    if visit.is_post() {
        match editor.save_tenant(editor.patch()).await {
            Ok(_) => return go_to(&visit.tenant_page("/mfa?done=saved")),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let entry = visit.read_tenant().await?;
    // The tenant's rules can be changed while its own database is down.
    let stats = visit.read_stats().await.ok().filter(|stats| stats.counted_at.is_some());
    let ruled = Box::pin(read_ruled_organizations(&visit, &entry)).await;
    let is_incomplete = ruled.is_err();
    let mut ruled = ruled.unwrap_or_default();
    let next = (ruled.len() > MAX_ORGANIZATIONS).then(|| ruled[MAX_ORGANIZATIONS - 1].slug.clone());
    ruled.truncate(MAX_ORGANIZATIONS);
    let lines = list_lines(&visit, &entry, &ruled);
    let page_url = with_query(&visit.tenant_page("/mfa"), &[("after", visit.value("after"))]);
    let mut table = visit.table_at(&RULES, &page_url).with_page_size(PAGE_SIZE);
    table.set_all(lines.iter().enumerate().map(|(place, line)| line.to_row(&visit, place)));
    // The page says that rules are missing, and a file cannot.
    if table.wants_csv() && !visit.is_post() && !is_incomplete {
        return Ok(table.csv("mfa-rules"));
    }

    let (tenant, settings) = (shown_tenant(&entry), &entry.tenant.settings);
    let mut warnings = find_warnings(&tenant, None);
    warnings.retain(|warning| matches!(warning, ConfigWarning::NoRole { .. }));
    let values = json!({
        "form": editor.view(&tenant, entry.tenant.revision, problem.as_ref()),
        "table": table,
        "has_rules": !lines.is_empty(),
        "is_incomplete": is_incomplete,
        "next_after": next,
        "has_applications": !entry.clients.is_empty(),
        "has_apis": !settings.apis.is_empty(),
        "has_organizations": settings.organizations.is_some(),
        "users": stats.map(|stats| json!({"total": stats.users.total, "with_mfa": stats.users.with_mfa})),
        "has_sms": settings.sms.is_some(),
        "warnings": warnings,
    });
    visit.show_again("mfa", values, problem.as_ref())
}

/// With `after`, only the lines of organizations.
fn list_lines(visit: &Visit, entry: &TenantEntry, organizations: &[OrganizationBody]) -> Vec<RuleLine> {
    let (settings, mut lines) = (&entry.tenant.settings, Vec::new());
    if visit.value("after").is_empty() {
        lines.push(RuleLine::of_tenant(visit, settings));
        lines.extend(entry.clients.values().map(|client| RuleLine::of_client(visit, client)));
        lines.extend(settings.apis.iter().map(|(name, api)| RuleLine::of_api(visit, name, api)));
    }
    lines.extend(organizations.iter().map(|organization| RuleLine::of_organization(visit, organization)));
    lines.retain(|line| !line.sentences.is_empty());
    lines
}

/// The organizations with a rule that follow `after`, and one more than the table takes if there are more.
async fn read_ruled_organizations(
    visit: &Visit,
    entry: &TenantEntry,
) -> Result<Vec<OrganizationBody>, ApiProblem> {
    if entry.tenant.settings.organizations.is_none() {
        return Ok(Vec::new());
    }
    let (by, after) = (visit.administrator()?, Slug::parse(visit.value("after")).ok());
    let organizations = &visit.app().organizations;
    Ok(organizations
        .list_with_login_rule(&by, &entry.tenant.slug, after.as_ref(), MAX_ORGANIZATIONS + 1)
        .await?)
}
