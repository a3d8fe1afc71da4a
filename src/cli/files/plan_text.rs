//! Plans as text.

use hellojohn_control::audit::{ChangedMember, DocumentFate};
use hellojohn_domain::control_plane::predicted_access::PredictedAccess;
use hellojohn_domain::control_plane::tenant_files::{RemovedGroup, TenantPlan};
use serde_json::Value;

use crate::terminal::printable;

/// `verb` says in the last line what happens to the tenants.
pub(super) fn plan_text(plans: &[TenantPlan], verb: &str) -> String {
    let mut lines = Vec::new();
    for plan in plans {
        let slug = &plan.tenant_id;
        for change in &plan.changes {
            let (sign, fields) = match change.fate {
                DocumentFate::Created => ('+', change.fields.as_slice()),
                DocumentFate::Changed => ('~', change.fields.as_slice()),
                DocumentFate::Deleted => ('-', &[][..]),
            };
            lines.push(format!("{sign} {slug}/{}", change.document));
            for field in fields {
                let what = renaming(plan, field).unwrap_or_else(|| difference(field, change.fate));
                lines.push(format!("    {}: {what}", field.path.join(".")));
            }
        }
        lines.extend(plan.removed_groups.iter().map(|group| format!("! {slug}: {}", removal(group))));
        let effects = plan.access.iter().flat_map(access_effects);
        lines.extend(effects.map(|effect| format!("! {slug}: {effect}")));
        lines.extend(
            plan.kept.iter().map(|name| format!("? {slug}: {name} is in no file; --prune deletes it")),
        );
    }
    lines.push(match plans.iter().filter(|plan| !plan.changes.is_empty()).count() {
        0 => "Nothing to do.".to_owned(),
        count => format!("Tenants {verb}: {count} of {}.", plans.len()),
    });
    lines.iter().map(|line| printable(line) + "\n").collect()
}

fn renaming(plan: &TenantPlan, field: &ChangedMember) -> Option<String> {
    let path = field.path.join(".");
    let new = plan.renamed_groups.get(path.strip_prefix("settings.groups.")?)?;
    Some(format!("renamed to {new}, and keeps its members"))
}

fn removal(RemovedGroup { name, members, added_group }: &RemovedGroup) -> String {
    let loss = match members {
        Some(1) => "1 member".to_owned(),
        Some(count) => format!("{count} members"),
        None => "its members".to_owned(),
    };
    let hint = added_group.as_ref().filter(|_| *members != Some(0));
    let hint = hint.map(|new| format!("; to rename it instead, give {new} \"renamedFrom: {name}\""));
    format!("deleting the group {name} drops {loss}{}", hint.unwrap_or_default())
}

fn access_effects(access: &PredictedAccess) -> Vec<String> {
    let mut effects = Vec::new();
    for application in &access.applications {
        let name = &application.client_id;
        for (count, verb) in [(application.losing, "lose"), (application.gaining, "gain")] {
            match count {
                0 => {}
                1 => effects.push(format!("{name}: 1 user {verb}s access")),
                _ => effects.push(format!("{name}: {count} users {verb} access")),
            }
        }
    }
    if access.locks_out_author {
        effects.push("you can no longer log in as an administrator".to_owned());
    }
    if access.locks_out_administrators {
        effects.push("no administrator of this tenant can log in any more".to_owned());
    }
    if let Some(why) = &access.not_counted {
        effects.push(format!("could not count who gains or loses access: {why}"));
    }
    effects
}

fn difference(field: &ChangedMember, fate: DocumentFate) -> String {
    match (&field.before, &field.after) {
        (_, Value::Null) => "removed".to_owned(),
        (_, Value::String(_)) if field.secret => "changed".to_owned(),
        (before, after) if before.is_null() || fate == DocumentFate::Created => after.to_string(),
        (Value::Array(before), Value::Array(after)) => {
            let gone = before.iter().filter(|item| !after.contains(item)).map(|item| format!("- {item}"));
            let new = after.iter().filter(|item| !before.contains(item)).map(|item| format!("+ {item}"));
            let items: Vec<String> = gone.chain(new).collect();
            if items.is_empty() { format!("reordered to {}", field.after) } else { items.join(", ") }
        }
        (before, after) => format!("{before} -> {after}"),
    }
}
