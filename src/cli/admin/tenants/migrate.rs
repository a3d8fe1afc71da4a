//! `hellojohn admin tenants migrate`: asks for the migration of one tenant's database after the other.

use clap::Args;
use hellojohn_control::Slug;
use serde_json::{Value, json};

use super::path;
use crate::cli::api::CallError;
use crate::cli::connection::ApiConnection;
use crate::cli::context::CommandContext;
use crate::cli::error::{CommandError, ExitKind};
use crate::cli::terminal::{cell, table};

#[derive(Debug, Args)]
pub struct MigrateTenants {
    /// Tenants to migrate [default: all that have their own database]
    #[arg(value_name = "SLUG", value_parser = Slug::parse)]
    slugs: Vec<Slug>,
    #[command(flatten)]
    connection: ApiConnection,
}

impl MigrateTenants {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let api = self.connection.authorised(context).await?;
        let mut slugs = self.slugs.clone();
        if slugs.is_empty() {
            let tenants = api.list("/v1/admin/tenants").await?;
            let own = tenants
                .iter()
                .filter(|tenant| tenant.pointer("/settings/userStore/dsnSet") == Some(&json!(true)));
            for tenant in own {
                let slug = tenant.get("slug").and_then(Value::as_str).unwrap_or_default();
                let slug =
                    Slug::parse(slug).map_err(|_| CallError::Strange("a tenant has no slug".to_owned()))?;
                slugs.push(slug);
            }
        }
        let (mut items, mut failed) = (Vec::new(), 0_usize);
        for (number, slug) in slugs.iter().enumerate() {
            context.terminal.note(&format!("{slug} ({} of {})", number + 1, slugs.len()));
            match api.post(&format!("{}/user-store/migrate", path(slug)), &json!({})).await {
                Ok(answer) => {
                    items.push(json!({ "slug": slug, "applied": answer.body.get("applied"), "error": null }));
                }
                Err(error) => {
                    failed += 1;
                    let told = CommandError::from(error).to_json();
                    items.push(json!({ "slug": slug, "applied": null, "error": told.get("error") }));
                }
            }
        }
        context.terminal.show(&json!({ "items": items }), || {
            let row =
                |item: &Value| ["/slug", "/applied", "/error/what"].map(|member| cell(item, member)).to_vec();
            let rows: Vec<Vec<String>> = items.iter().map(row).collect();
            table(&["TENANT", "MIGRATIONS", "ERROR"], &rows, "no tenant has a database of its own")
        })?;
        if failed == 0 {
            return Ok(ExitKind::Ok);
        }
        let what = format!("{failed} of {} databases were not brought to this version", slugs.len());
        Err(CommandError::failed(what).remedy(
            "correct the errors in the table and run this again; finished databases stay as they are",
        ))
    }
}
