//! `hellojohn admin tenants …`: tenants and their settings.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use hellojohn_api::operations::keys::RotationOptions;
use hellojohn_api::operations::tenants::{
    DeleteTenant, GetTenant, ListTenants, PutTenant, PutTenantQuery, ShownTenant, TenantFilter,
};
use hellojohn_client::{ApiAnswer, Condition};
use hellojohn_control::documents::{IssuerMode, Tenant, TenantStatus};
use hellojohn_control::{Slug, field};
use serde_json::{Value, json};

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::document;
use crate::error::{CommandError, ExitKind};
use crate::keys;
use crate::terminal::{cell, pairs};

mod logo;
mod migrate;
mod move_tenant;
mod recommended;

use logo::SetLogo;
use migrate::MigrateTenants;
use move_tenant::MoveTenantArgs;
use recommended::add_recommended_settings;

#[derive(Debug, Subcommand)]
pub enum TenantsCommand {
    /// List all tenants
    #[command(after_long_help = "Examples:
  hellojohn admin tenants list
  hellojohn admin tenants list --output json | jq -r .items[].slug")]
    List(ListTenantsArgs),
    /// Show a tenant
    #[command(after_long_help = "Examples:
  hellojohn admin tenants get acme --output json")]
    Get(GetTenantArgs),
    /// Create or change a tenant
    ///
    /// The command merges the given fields into the tenant. The file contains a JSON object with name, status and
    /// settings. In the file, null removes a field.
    #[command(after_long_help = "Examples:
  hellojohn admin tenants put acme --name 'Acme Ltd.' --recommended
  hellojohn admin tenants put acme --status suspended
  hellojohn admin tenants put acme --file - < acme.json")]
    Put(PutTenantArgs),
    /// Choose the issuer of a tenant's tokens
    ///
    /// In the mode path, the tenant has its own keys and the issuer {JWT_ISSUER}/t/{slug}. In the mode global, it
    /// uses the global keys and the global issuer.
    #[command(after_long_help = "Examples:
  hellojohn admin tenants set-issuer-mode --slug acme --mode path")]
    SetIssuerMode(SetIssuerMode),
    /// Upload a logo or a background for the pages and emails of a tenant, a client or an organization
    ///
    /// The nodes need the setting PICTURES_STORE.
    #[command(after_long_help = "Examples:
  hellojohn admin tenants set-logo acme --file logo.png
  hellojohn admin tenants set-logo acme --client web --background --file harbour.jpg")]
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
    Move(MoveTenantArgs),
    /// Delete a tenant with its clients, scopes and keys
    ///
    /// Its users stay in the database until you run `hellojohn users erase`.
    #[command(after_long_help = "Examples:
  hellojohn admin tenants delete acme")]
    Delete(DeleteTenantArgs),
}

#[derive(Debug, Args)]
pub struct ListTenantsArgs {
    /// Beginnings of words of the slug or the name
    #[arg(long, value_name = "WORDS")]
    search: Option<String>,
    #[command(flatten)]
    connection: ApiConnection,
}

#[derive(Debug, Args)]
pub struct GetTenantArgs {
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
pub struct PutTenantArgs {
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
    /// Give a new tenant the settings that the console gives it
    ///
    /// These are its own issuer and endpoints, closed registration, passkeys, events, and the refusal of predictable
    /// passwords. Fields of --file replace them. A tenant that exists does not get them.
    #[arg(long)]
    recommended: bool,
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
pub struct DeleteTenantArgs {
    /// Slug of the tenant
    #[arg(value_parser = Slug::parse)]
    slug: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

impl TenantsCommand {
    pub async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        match self {
            TenantsCommand::List(ListTenantsArgs { search, connection }) => {
                let call = ListTenants::call().query(&TenantFilter { q: None, search: search.clone() });
                let items = connection.authorised(context).await?.list(call).await?.json;
                context.terminal.show(&json!({ "items": items }), || {
                    let columns = [
                        ("SLUG", field!(Tenant.slug)),
                        ("NAME", field!(Tenant.name)),
                        ("STATUS", field!(Tenant.status)),
                        ("ISSUER", field!(Tenant.settings.issuer_mode)),
                        ("REVISION", field!(Tenant.revision)),
                    ];
                    super::document_table(&items, &columns, "no tenants")
                })?;
            }
            TenantsCommand::Get(GetTenantArgs { slug, connection }) => {
                let answer = connection.authorised(context).await?.send(GetTenant::call(slug)).await?;
                show(&answer, context)?;
            }
            TenantsCommand::Put(put) => put.run(context).await?,
            TenantsCommand::SetLogo(logo) => logo.run(context).await?,
            TenantsCommand::SetIssuerMode(SetIssuerMode { slug, mode, connection }) => {
                let mode = match mode {
                    IssuerModeChoice::Path => IssuerMode::Path,
                    IssuerModeChoice::Global => IssuerMode::Global,
                };
                let mut body = field!(Tenant.slug).patch(json!(slug));
                field!(Tenant.settings.issuer_mode).set(&mut body, json!(mode));
                let api = connection.authorised(context).await?;
                let answer = api.send(PutTenant::call(slug).patch(body)).await?;
                show(&answer, context)?;
            }
            TenantsCommand::RotateKeys(RotateKeys { slug, grace_seconds, connection }) => {
                let api = connection.authorised(context).await?;
                let wanted = RotationOptions { grace_seconds: *grace_seconds, ..RotationOptions::default() };
                return keys::rotate(&api, Some(slug), &wanted, context).await;
            }
            TenantsCommand::Migrate(migrate) => return migrate.run(context).await,
            TenantsCommand::Move(tenant) => tenant.run(context).await?,
            TenantsCommand::Delete(DeleteTenantArgs { slug, connection }) => {
                let answer = connection.authorised(context).await?.send(DeleteTenant::call(slug)).await?;
                super::report_removal(&format!("tenant {slug}"), &answer.json, context)?;
            }
        }
        Ok(ExitKind::Ok)
    }
}

impl PutTenantArgs {
    async fn run(&self, context: &mut CommandContext<'_>) -> Result<(), CommandError> {
        let mut body = Value::Object(document::object(self.file.as_deref(), &mut context.terminal)?);
        if let Some(name) = &self.name {
            field!(Tenant.name).set(&mut body, json!(name));
        }
        if let Some(status) = self.status {
            let status = match status {
                TenantStatusChoice::Active => TenantStatus::Active,
                TenantStatusChoice::Suspended => TenantStatus::Suspended,
            };
            field!(Tenant.status).set(&mut body, json!(status));
        }
        if let Some(url) = &self.public_url {
            if body.get(field!(Tenant.settings).name()).is_some_and(|settings| !settings.is_object()) {
                return Err(CommandError::usage("--public-url needs settings in --file to be an object"));
            }
            field!(Tenant.settings.public_url).set(&mut body, json!((!url.is_empty()).then_some(url)));
        }
        let api = self.connection.authorised(context).await?;
        let mut condition = Condition::Always;
        if self.recommended {
            condition = Box::pin(add_recommended_settings(&api, &self.slug, &mut body)).await?;
            if matches!(condition, Condition::Always) {
                context
                    .terminal
                    .note(&format!("the tenant {} exists, so --recommended changes nothing", self.slug));
            }
        }
        let query = PutTenantQuery { force: self.force.then(|| "1".to_owned()), ..PutTenantQuery::default() };
        let answer =
            api.send_if(PutTenant::call(&self.slug).query(&query).patch(body), condition).await.map_err(
                |error| CommandError::from(error).while_doing(format!("cannot put the tenant {}", self.slug)),
            )?;
        super::report_warnings(&answer.json, None, context);
        if self.file.is_some() && field!(Tenant.settings.workload_issuers).of(&answer.json).is_object() {
            super::report_pasted_keys(&api, &self.slug, context).await;
        }
        show(&answer, context)
    }
}

fn show(answer: &ApiAnswer<ShownTenant>, context: &mut CommandContext<'_>) -> Result<(), CommandError> {
    let body = &answer.json;
    context.terminal.show(body, || {
        let done = if answer.is_created() { "created\n" } else { "" };
        let has_store = field!(Tenant.settings.user_store).of(body).is_object();
        let has_dsn = field!(Tenant.settings.user_store.dsn).is_set_in(body);
        let has_organizations = field!(Tenant.settings.organizations).of(body).is_object();
        let texts = field!(Tenant.settings.texts).of(body).as_object();
        let languages: Option<Vec<&String>> = texts.map(|texts| texts.keys().collect());
        let shown = pairs(&[
            ("slug", cell(field!(Tenant.slug).of(body))),
            ("name", cell(field!(Tenant.name).of(body))),
            ("status", cell(field!(Tenant.status).of(body))),
            ("public URL", cell(field!(Tenant.settings.public_url).of(body))),
            ("issuer mode", cell(field!(Tenant.settings.issuer_mode).of(body))),
            ("issuer", cell(field!(Tenant.settings.issuer_override).of(body))),
            ("own database", cell(&has_store.then_some(has_dsn))),
            ("shown as", cell(field!(Tenant.settings.branding.display_name).of(body))),
            ("own texts in", cell(&languages)),
            ("terms", cell(field!(Tenant.settings.terms.version).of(body))),
            ("terms URL", cell(field!(Tenant.settings.terms.url).of(body))),
            ("logo", cell(field!(Tenant.settings.branding.logo_url).of(body))),
            ("colour", cell(field!(Tenant.settings.branding.primary_color).of(body))),
            ("self-registration", cell(field!(Tenant.settings.self_registration).of(body))),
            ("requires", cell(field!(Tenant.settings.require).of(body))),
            ("sessions", cell(field!(Tenant.settings.sessions).of(body))),
            ("self-deletion", cell(field!(Tenant.settings.self_deletion).of(body))),
            ("own email change", cell(field!(Tenant.settings.self_email_change).of(body))),
            ("organizations", cell(&has_organizations.then_some(true))),
            ("pushed requests", cell(field!(Tenant.settings.pushed_requests).of(body))),
            ("days of audit", cell(field!(Tenant.settings.audit.retention_days).of(body))),
            ("audits refreshes", cell(field!(Tenant.settings.audit.refreshes).of(body))),
            ("audits them hourly", cell(field!(Tenant.settings.audit.hourly_refreshes).of(body))),
            ("revision", cell(field!(Tenant.revision).of(body))),
            ("updated", cell(field!(Tenant.updated_at).of(body))),
        ]);
        format!("{done}{shown}")
    })
}
