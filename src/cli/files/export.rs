//! `hellojohn export`.

use clap::Args;
use hellojohn_api::operations::files::ExportTenantFiles;
use hellojohn_api::operations::tenants::ListTenants;
use hellojohn_control::documents::Tenant;
use hellojohn_control::{Slug, field};
use hellojohn_domain::control_plane::tenant_files::{FileField, TENANT_FILE};
use serde_json::json;

use super::read::documents_in;
use super::write::{write_documents, write_schemas};
use super::{FileSelection, call_patiently, secrets};
use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};
use crate::response_field::read_field;
use crate::runtime::block_on;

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
    pub fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        block_on(async {
            let (api, root) = (
                self.connection.authorised(context).await?,
                context.directory.join(&self.selection.directory),
            );
            let mut slugs: Vec<Slug> = self.selection.tenant.iter().cloned().collect();
            if slugs.is_empty() {
                let tenants = api.list(ListTenants::call().linearizable()).await?.json;
                for tenant in tenants.as_array().into_iter().flatten() {
                    slugs.push(read_field(&field!(Tenant.slug), tenant)?);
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
                let call = ExportTenantFiles::call(slug).linearizable();
                let mut files = call_patiently(&api, context.rng.as_ref(), &call).await?.body()?;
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
        })
    }
}
