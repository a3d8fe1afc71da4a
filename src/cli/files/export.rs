//! `hellojohn export`.

use clap::Args;
use hellojohn_control::Slug;
use hellojohn_domain::tenant_files::{FileField, TENANT_FILE, TenantFiles};
use serde_json::json;

use super::read::documents_in;
use super::write::{write_documents, write_schemas};
use super::{FileSelection, call_patiently, read_answer, secrets};
use crate::cli::connection::ApiConnection;
use crate::cli::context::CommandContext;
use crate::cli::error::{CommandError, ExitKind};

/// Write the configuration of tenants as YAML files
///
/// The files have the settings, clients, scopes, groups and permissions of roles, without defaults. A secret
/// becomes a reference to an environment variable. DIR/.schemas gets JSON Schemas for editors.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn export identity
  hellojohn export identity --tenant acme --force")]
pub struct ExportFiles {
    #[command(flatten)]
    selection: FileSelection,
    /// Replace the YAML files that a tenant has in DIR, with their comments and references to secrets
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    connection: ApiConnection,
}

impl ExportFiles {
    pub async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let (api, root) =
            (self.connection.authorised(context).await?, context.directory.join(&self.selection.directory));
        let mut slugs: Vec<Slug> = self.selection.tenant.iter().cloned().collect();
        if slugs.is_empty() {
            for tenant in api.list("/v1/admin/tenants?consistency=linearizable").await? {
                slugs.push(read_answer(&tenant["slug"])?);
            }
        }
        // Nothing is written until all is read.
        let mut exported = Vec::new();
        for slug in &slugs {
            let directory = root.join(slug.as_str());
            if !self.force && !documents_in(&directory)?.is_empty() {
                return Err(CommandError::new(
                    ExitKind::Conflict,
                    format!("{} has YAML files", directory.display()),
                )
                .remedy("add --force to replace them, or name another directory"));
            }
            let path = format!("/v1/admin/tenants/{slug}/export?consistency=linearizable");
            let mut files: TenantFiles =
                read_answer(&call_patiently(&api, context.rng.as_ref(), &path, None).await?)?;
            TENANT_FILE.retain_values(&mut files.tenant, &[], &mut |path, field, value| {
                if field.is_some_and(FileField::is_secret) {
                    *value = secrets::reference_to(slug, path);
                }
                true
            });
            exported.push((directory, files));
        }
        write_schemas(&root)?;
        for (directory, files) in &exported {
            write_documents(directory, files)?;
        }
        context.terminal.show(&json!({"exported": slugs}), || {
            format!("Tenants exported to {}: {}.", root.display(), slugs.len())
        })?;
        Ok(ExitKind::Ok)
    }
}
