//! The groups that files rename or delete.

use hellojohn_domain::control_plane::tenant_files::RemovedGroup;
use hellojohn_domain::roles::role::Role;
use serde_json::{Map, Value};

use super::draft::TenantDraft;
use crate::Result;

/// Puts each group that the file renames under its new name in `stored`, the present tenant. The file then resets the
/// fields that it leaves out, and the old name needs no `prune`.
pub(super) fn follow_renames(file: &Map<String, Value>, stored: &mut Value) {
    let wanted = file.get("settings").and_then(|settings| settings["groups"].as_object());
    let (Some(wanted), Some(Value::Object(groups))) = (wanted, stored.pointer_mut("/settings/groups")) else {
        return;
    };
    for (new, group) in wanted {
        if let Some(old) = group["renamedFrom"].as_str().and_then(|old| Role::parse(old.trim()).ok())
            && !groups.contains_key(new)
            && let Some(renamed) = groups.remove(old.as_str())
        {
            groups.insert(new.clone(), renamed);
        }
    }
}

impl TenantDraft<'_> {
    /// Adds the groups that the steps rename or delete to the plan.
    pub(super) async fn list_removed_groups(&mut self) -> Result<()> {
        let (Some(before), after) = (self.before.clone(), self.entry()?) else { return Ok(()) };
        let (old, new) = (&before.tenant.settings.groups, &after.tenant.settings.groups);
        let renames = &after.tenant.renamed_groups;
        let renamed_groups = renames
            .iter()
            .filter(|(name, _)| old.contains_key(*name) && !new.contains_key(*name))
            .map(|(name, renamed)| (name.clone(), renamed.to.clone()));
        self.plan.renamed_groups = renamed_groups.collect();
        let removed: Vec<&String> =
            old.keys().filter(|name| !new.contains_key(*name) && !renames.contains_key(*name)).collect();
        if removed.is_empty() {
            return Ok(());
        }
        let added: Vec<&String> = new
            .keys()
            .filter(|name| !old.contains_key(*name) && renames.values().all(|renamed| renamed.to != **name))
            .collect();
        let added_group = if let [only] = added[..] { Some(only) } else { None };
        // The numbers only inform, so a plan does without them.
        let mut work = self.control_plane.stores.read(&before.tenant).await.ok();
        for name in removed {
            let members = match &mut work {
                Some(work) => work.roles().count_members(name).await.ok(),
                None => None,
            };
            let added_group = added_group.cloned();
            self.plan.removed_groups.push(RemovedGroup { name: name.clone(), members, added_group });
        }
        Ok(())
    }
}
