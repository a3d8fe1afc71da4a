//! `hellojohn admin tenants migrate`: asks for the migration of one tenant's database after the other.

use clap::Args;
use hellojohn_api::operations::tenants::{ListTenants, MigrateUserStore};
use hellojohn_client::CallError;
use hellojohn_control::documents::Tenant;
use hellojohn_control::{Slug, field};
use serde_json::json;

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};
use crate::terminal::{cell, table};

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
            let tenants = api.list(ListTenants::call()).await?.json;
            let dsn = field!(Tenant.settings.user_store.dsn);
            for tenant in tenants.as_array().into_iter().flatten().filter(|tenant| dsn.is_set_in(tenant)) {
                let slug = field!(Tenant.slug).of(tenant).as_str().unwrap_or_default();
                let slug =
                    Slug::parse(slug).map_err(|_| CallError::Strange("a tenant has no slug".to_owned()))?;
                slugs.push(slug);
            }
        }
        let (mut items, mut rows, mut failed) = (Vec::new(), Vec::new(), 0_usize);
        for (number, slug) in slugs.iter().enumerate() {
            context.terminal.note(&format!("{slug} ({} of {})", number + 1, slugs.len()));
            match api.read(MigrateUserStore::call(slug)).await.map_err(CommandError::from) {
                Ok(migration) => {
                    items.push(json!({ "slug": slug, "applied": migration.applied, "error": null }));
                    rows.push(vec![cell(slug), cell(&migration.applied), String::new()]);
                }
                Err(error) => {
                    failed += 1;
                    items.push(
                        json!({ "slug": slug, "applied": null, "error": error.to_json().get("error") }),
                    );
                    rows.push(vec![cell(slug), String::new(), error.what]);
                }
            }
        }
        context.terminal.show(&json!({ "items": items }), || {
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
