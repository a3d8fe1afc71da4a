//! The pages of a tenant's directories, SCIM sources and setup links. Each is an entry of a map in its settings.

use std::sync::LazyLock;

use hellojohn_crypto::pkce::new_verifier;
use serde_json::{Value, json};

use super::Shown;
use super::api::segment;
use super::editor::Editor;
use super::fields::{DIRECTORY, FormField, SCIM_SOURCE, SETUP_LINK};
use super::visit::{Visit, go_to};

/// A map of the settings.
pub(super) struct SettingsMap {
    /// Its name in addresses and texts.
    pub(super) page: &'static str,
    pub(super) member: &'static str,
    fields: &'static LazyLock<Vec<FormField>>,
    usual: &'static [&'static str],
}

pub(super) static MAPS: [SettingsMap; 3] = [
    SettingsMap {
        page: "directories",
        member: "directories",
        fields: &DIRECTORY,
        usual: &["server", "baseDn", "bindDn", "bindPassword", "ca", "domains", "groupRoles", "enabled"],
    },
    SettingsMap {
        page: "scim",
        member: "scimSources",
        fields: &SCIM_SOURCE,
        usual: &["domains", "groupRoles", "enabled"],
    },
    SettingsMap {
        page: "setup_links",
        member: "setupLinks",
        fields: &SETUP_LINK,
        usual: &["domains", "expiresAt"],
    },
];

pub(super) async fn directory(visit: Visit) -> Shown {
    edit(visit, &MAPS[0]).await
}

pub(super) async fn scim_source(visit: Visit) -> Shown {
    edit(visit, &MAPS[1]).await
}

pub(super) async fn setup_link(visit: Visit) -> Shown {
    edit(visit, &MAPS[2]).await
}

/// Changes an entry, or adds it.
async fn edit(visit: Visit, map: &SettingsMap) -> Shown {
    let (editor, path, name) =
        (Editor { visit: &visit, fields: map.fields, usual: map.usual }, visit.tenant_api(""), &visit.id);
    let here = visit.tenant_page(&format!("/{}/{}", map.page, segment(name)));
    let public = format!("{}/t/{}", visit.app().settings.server.public_url, visit.slug);
    let mut problem = None;
    if visit.is_post() {
        let mut entry = editor.patch(&Value::Null);
        let has_token = visit.get(&path).await?["settings"][map.member][name]["tokenSet"] == true;
        let lacks_token = map.page != "directories" && entry.get("token").map_or(!has_token, Value::is_null);
        let token = lacks_token.then(|| new_verifier(visit.app().rng.as_ref()));
        if let Some(token) = &token {
            entry["token"] = json!(token.expose());
        }
        match (editor.save(&path, &json!({"settings": {map.member: {name: entry}}})).await, token) {
            (Ok(_), None) => return go_to(&format!("{here}?done=saved")),
            (Ok(_), Some(token)) => {
                let link = if map.page == "scim" { String::new() } else { format!("{public}/setup?token=") };
                return visit
                    .show("token", json!({"token": format!("{link}{}", token.expose()), "back": here}));
            }
            (Err(refusal), _) => problem = Some(refusal),
        }
    }
    let tenant = visit.get(&path).await?;
    let entry = &tenant["settings"][map.member][name];
    let values = json!({
        "form": editor.values(entry, tenant["revision"].as_u64().unwrap_or(0)),
        "exists": !entry.is_null(),
        "page": map.page,
        "prefix": format!("settings.{}.{name}.", map.member),
        "scim_url": format!("{public}/scim/v2"),
    });
    visit.show_again("company", values, problem.as_ref())
}
