//! `hellojohn admin tenants …`: tenants and their settings.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use hellojohn_control::Slug;
use serde_json::{Value, json};

use crate::cli::api::{ApiAnswer, Condition};
use crate::cli::connection::ApiConnection;
use crate::cli::context::CommandContext;
use crate::cli::document;
use crate::cli::error::{CommandError, ExitKind};
use crate::cli::keys::{self, RotationRequest};
use crate::cli::terminal::{cell, pairs, table};

mod logo;
mod migrate;
mod move_tenant;

use logo::SetLogo;
use migrate::MigrateTenants;
use move_tenant::MoveTenant;

#[derive(Debug, Subcommand)]
pub enum TenantsCommand {
    /// List all tenants
    #[command(after_long_help = "Examples:
  hellojohn admin tenants list
  hellojohn admin tenants list --output json | jq -r .items[].slug")]
    List(ListTenants),
    /// Show a tenant
    #[command(after_long_help = "Examples:
  hellojohn admin tenants get acme --output json")]
    Get(GetTenant),
    /// Create or change a tenant
    ///
    /// The command merges the given fields into the tenant. The file contains a JSON object with name, status and
    /// settings. In the file, null removes a field.
    #[command(after_long_help = "Examples:
  hellojohn admin tenants put acme --name 'Acme Ltd.'
  hellojohn admin tenants put acme --status suspended
  hellojohn admin tenants put acme --file - < acme.json")]
    Put(PutTenant),
    /// Choose the issuer of a tenant's tokens
    ///
    /// In the mode path, the tenant has its own keys and the issuer {JWT_ISSUER}/t/{slug}. In the mode global, it
    /// uses the global keys and the global issuer.
    #[command(after_long_help = "Examples:
  hellojohn admin tenants set-issuer-mode --slug acme --mode path")]
    SetIssuerMode(SetIssuerMode),
    /// Upload the logo for a tenant's pages and emails
    ///
    /// The nodes need the setting PICTURES_STORE.
    #[command(after_long_help = "Examples:
  hellojohn admin tenants set-logo acme --file logo.png")]
    SetLogo(SetLogo),
    /// Rotate the signing keys of a tenant that has its own keys
    #[command(after_long_help = "Examples:
  hellojohn admin tenants rotate-keys --slug acme --grace-seconds 3600")]
    RotateKeys(RotateKeys),
    /// Migrate the tenants' own user databases
    ///
    /// The node that receives the request migrates each database to its own version. If one database fails, the
    /// command continues with the others.
    #[command(after_long_help = "Examples:
  hellojohn admin tenants migrate
  hellojohn admin tenants migrate acme globex")]
    Migrate(MigrateTenants),
    Move(MoveTenant),
    /// Delete a tenant with its clients, scopes and keys
    ///
    /// Its users stay in the database until you run `hellojohn users erase`.
    #[command(after_long_help = "Examples:
  hellojohn admin tenants delete acme")]
    Delete(DeleteTenant),
}

#[derive(Debug, Args)]
pub struct ListTenants {
    #[command(flatten)]
    connection: ApiConnection,
}

#[derive(Debug, Args)]
pub struct GetTenant {
    /// Slug of the tenant
    #[arg(value_parser = Slug::parse)]
    slug: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

/// Whether users can log in.
#[derive(Debug, Clone, Copy, ValueEnum)]
enum TenantStatusChoice {
    /// Users can log in.
    Active,
    /// Logins and token refreshes are refused.
    Suspended,
}

#[derive(Debug, Args)]
pub struct PutTenant {
    /// Slug of the tenant
    #[arg(value_parser = Slug::parse)]
    slug: Slug,
    /// Display name
    #[arg(long, value_name = "NAME")]
    name: Option<String>,
    /// Whether users can log in
    #[arg(long, value_name = "STATUS")]
    status: Option<TenantStatusChoice>,
    /// The tenant's own domain, which also becomes its issuer; an empty value removes it
    #[arg(long, value_name = "URL")]
    public_url: Option<String>,
    /// File with a JSON object to merge into the tenant, or - for standard input
    #[arg(long, value_name = "JSON")]
    file: Option<PathBuf>,
    /// Save a new settings.userStore.dsn even if its database is unreachable or lacks the tenant's users
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    connection: ApiConnection,
}

/// Who issues a tenant's tokens.
#[derive(Debug, Clone, Copy, ValueEnum)]
enum IssuerModeChoice {
    /// {JWT_ISSUER}/t/{slug}, with the tenant's own keys.
    Path,
    /// {JWT_ISSUER}, with the global keys.
    Global,
}

#[derive(Debug, Args)]
pub struct SetIssuerMode {
    /// Slug of the tenant
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    slug: Slug,
    /// Issuer of the tenant's tokens
    #[arg(long, value_name = "MODE")]
    mode: IssuerModeChoice,
    #[command(flatten)]
    connection: ApiConnection,
}

#[derive(Debug, Args)]
pub struct RotateKeys {
    /// Slug of the tenant
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    slug: Slug,
    /// Seconds that the old key stays published [default: until its tokens expire]
    #[arg(long, value_name = "N")]
    grace_seconds: Option<u32>,
    #[command(flatten)]
    connection: ApiConnection,
}

#[derive(Debug, Args)]
pub struct DeleteTenant {
    /// Slug of the tenant
    #[arg(value_parser = Slug::parse)]
    slug: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

impl TenantsCommand {
    pub async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        match self {
            TenantsCommand::List(ListTenants { connection }) => {
                let items = connection.authorised(context).await?.list("/v1/admin/tenants").await?;
                context.terminal.show(&json!({ "items": items }), || {
                    let columns = ["/slug", "/name", "/status", "/settings/issuerMode", "/revision"];
                    let row = |item: &Value| columns.iter().map(|column| cell(item, column)).collect();
                    let rows: Vec<Vec<String>> = items.iter().map(row).collect();
                    table(&["SLUG", "NAME", "STATUS", "ISSUER", "REVISION"], &rows, "no tenants")
                })?;
            }
            TenantsCommand::Get(GetTenant { slug, connection }) => {
                let answer = connection.authorised(context).await?.get(&path(slug)).await?;
                show(&answer, context)?;
            }
            TenantsCommand::Put(put) => put.run(context).await?,
            TenantsCommand::SetLogo(logo) => logo.run(context).await?,
            TenantsCommand::SetIssuerMode(SetIssuerMode { slug, mode, connection }) => {
                let mode = match mode {
                    IssuerModeChoice::Path => "path",
                    IssuerModeChoice::Global => "global",
                };
                let body = json!({ "slug": slug, "settings": { "issuerMode": mode } });
                let api = connection.authorised(context).await?;
                let answer = api.put(&path(slug), &body, Condition::Always).await?;
                show(&answer, context)?;
            }
            TenantsCommand::RotateKeys(RotateKeys { slug, grace_seconds, connection }) => {
                let api = connection.authorised(context).await?;
                let wanted = RotationRequest { grace_seconds: *grace_seconds, ..RotationRequest::default() };
                return keys::rotate(&api, Some(slug), &wanted, context).await;
            }
            TenantsCommand::Migrate(migrate) => return migrate.run(context).await,
            TenantsCommand::Move(tenant) => tenant.run(context).await?,
            TenantsCommand::Delete(DeleteTenant { slug, connection }) => {
                let answer = connection.authorised(context).await?.delete(&path(slug)).await?;
                super::report_removal(&format!("tenant {slug}"), &answer, context)?;
            }
        }
        Ok(ExitKind::Ok)
    }
}

impl PutTenant {
    async fn run(&self, context: &mut CommandContext<'_>) -> Result<(), CommandError> {
        let mut body = document::object(self.file.as_deref())?;
        if let Some(name) = &self.name {
            body.insert("name".to_owned(), json!(name));
        }
        if let Some(status) = self.status {
            let status = match status {
                TenantStatusChoice::Active => "active",
                TenantStatusChoice::Suspended => "suspended",
            };
            body.insert("status".to_owned(), json!(status));
        }
        if let Some(url) = &self.public_url {
            let settings = body.entry("settings").or_insert_with(|| json!({})).as_object_mut();
            let settings = settings.ok_or_else(|| {
                CommandError::usage("--public-url needs settings in --file to be an object")
            })?;
            settings.insert("publicUrl".to_owned(), json!((!url.is_empty()).then_some(url)));
        }
        let api = self.connection.authorised(context).await?;
        let path = path(&self.slug) + if self.force { "?force=1" } else { "" };
        let answer = api.put(&path, &Value::Object(body), Condition::Always).await.map_err(|error| {
            CommandError::from(error).while_doing(format!("cannot put the tenant {}", self.slug))
        })?;
        super::report_warnings(&answer.body, None, context);
        show(&answer, context)
    }
}

fn path(slug: &Slug) -> String {
    format!("/v1/admin/tenants/{slug}")
}

fn show(answer: &ApiAnswer, context: &mut CommandContext<'_>) -> Result<(), CommandError> {
    let body = &answer.body;
    context.terminal.show(body, || {
        let done = if answer.is_created() { "created\n" } else { "" };
        let shown = pairs(&[
            ("slug", cell(body, "/slug")),
            ("name", cell(body, "/name")),
            ("status", cell(body, "/status")),
            ("public URL", cell(body, "/settings/publicUrl")),
            ("issuer mode", cell(body, "/settings/issuerMode")),
            ("issuer", cell(body, "/settings/issuerOverride")),
            ("own database", cell(body, "/settings/userStore/dsnSet")),
            ("shown as", cell(body, "/settings/branding/displayName")),
            ("logo", cell(body, "/settings/branding/logoUrl")),
            ("colour", cell(body, "/settings/branding/primaryColor")),
            ("self-registration", cell(body, "/settings/selfRegistration")),
            ("revision", cell(body, "/revision")),
            ("updated", cell(body, "/updated_at")),
        ]);
        format!("{done}{shown}")
    })
}
