//! The first page of Connect: a tile for each kind of application and each preset.

use hellojohn_domain::applications::{APPLICATIONS, SAML_PRESETS};
use hellojohn_service::AdminTask;
use serde::Serialize;
use serde_json::json;

use crate::Shown;
use crate::frame::visit::Visit;

/// Each has a text `category_…`, and a colour in the style sheet.
const CATEGORIES: [&str; 5] = ["development", "infrastructure", "data", "work", "agents"];

#[derive(Serialize)]
struct PresetTile {
    name: &'static str,
    title: &'static str,
    category: &'static str,
    icon: &'static str,
    is_saml: bool,
}

fn preset_tiles() -> Vec<PresetTile> {
    let tile = |[name, title, category, icon]: [&'static str; 4], is_saml: bool| PresetTile {
        name,
        title,
        category,
        icon,
        is_saml,
    };
    let oidc = APPLICATIONS.iter().map(|one| tile([one.name, one.title, one.category, one.icon], false));
    let saml = SAML_PRESETS.iter().map(|one| tile([one.name, one.title, one.category, one.icon], true));
    let mut tiles: Vec<PresetTile> = oidc.chain(saml).collect();
    tiles.sort_by_key(|tile| tile.title.to_lowercase());
    tiles
}

pub(crate) async fn show(visit: Visit) -> Shown {
    visit.rights().check_task(AdminTask::Manage)?;
    visit.read_tenant().await?;
    let values = json!({
        "presets": preset_tiles(),
        "categories": CATEGORIES,
        "chosen": CATEGORIES.into_iter().find(|category| *category == visit.value("category")),
        "q": visit.value("q"),
    });
    visit.show("choose", values)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::frame::icons::icon;

    #[test]
    fn every_preset_has_a_category_and_an_icon() {
        for tile in preset_tiles() {
            assert!(CATEGORIES.contains(&tile.category) && icon(tile.icon).is_ok(), "{}", tile.name);
        }
    }
}
