//! What the import of a realm prints.

use std::path::PathBuf;

use hellojohn_control::Slug;
use hellojohn_import::keycloak::ConvertedRealm;
use serde_json::{Value, json};

use super::proxy_rules::KeycloakProxyRules;
use crate::context::CommandContext;
use crate::error::CommandError;
use crate::terminal::{pairs, printable};
use crate::users::report::LineCounts;

/// Most subjects of one note in the output for humans.
const SHOWN: usize = 20;

pub(super) struct RealmImportOutcome {
    pub(super) directory: PathBuf,
    pub(super) users: LineCounts,
    pub(super) proxy: KeycloakProxyRules,
}

/// A dry run has no outcome.
pub(super) fn show_report(
    realm: &ConvertedRealm,
    slug: &Slug,
    issuer: &str,
    outcome: Option<&RealmImportOutcome>,
    context: &mut CommandContext<'_>,
) -> Result<(), CommandError> {
    let mut notes: Vec<Value> = Vec::new();
    for ((problem, remedy), subjects) in &realm.notes.0 {
        notes.push(json!({"problem": problem, "remedy": remedy, "subjects": subjects}));
    }
    let mut document = json!({"tenant": slug, "issuer": issuer, "dry_run": outcome.is_none(),
        "clients": realm.clients.len(), "users": realm.users.len(),
        "organizations": realm.organizations.len(), "notes": notes});
    let mut summary = vec![
        ("tenant", slug.to_string()),
        ("issuer", issuer.to_owned()),
        ("clients", realm.clients.len().to_string()),
        ("users", realm.users.len().to_string()),
    ];
    if !realm.organizations.is_empty() {
        summary.push(("organizations", realm.organizations.len().to_string()));
    }
    let mut ending = "This was a dry run. Nothing was written.".to_owned();
    if let Some(RealmImportOutcome { directory, users, proxy }) = outcome {
        let directory = directory.display().to_string();
        document["created"] = json!(users.created);
        document["unchanged"] = json!(users.unchanged);
        document["refused"] = json!(users.refused);
        document["directory"] = json!(directory);
        document["proxy_rules"] = json!(proxy);
        summary.extend([("result", users.in_words(false)), ("files", directory)]);
        ending = format!(
            "The tenant has Keycloak's issuer (issuerOverride) and its form of tokens (each client's keycloak_profile and claims).\n\
             To keep its URLs, add one of these to the proxy of Keycloak's host, and list that proxy in TRUSTED_PROXIES.\n\n{}\n{}",
            proxy.nginx, proxy.caddy
        );
    }
    context.terminal.show(&document, || {
        let mut lines = vec![pairs(&summary)];
        for ((problem, remedy), subjects) in &realm.notes.0 {
            lines.push(printable(problem));
            lines.extend(subjects.iter().take(SHOWN).map(|subject| format!("  - {}", printable(subject))));
            if subjects.len() > SHOWN {
                lines.push(format!("  - and {} more; --output json lists all", subjects.len() - SHOWN));
            }
            lines.push(format!("  {remedy}\n"));
        }
        lines.push(ending);
        lines.join("\n")
    })
}
