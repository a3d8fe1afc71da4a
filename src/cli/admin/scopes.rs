//! `hellojohn admin scopes …`: the scope catalogue of a tenant.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use hellojohn_control::documents::{ClaimSource, Scope};
use hellojohn_control::{ScopeName, Slug};
use hellojohn_domain::applications::missing_scopes;
use serde_json::{Value, json};

use crate::cli::api::{ApiAnswer, ApiClient, Condition};
use crate::cli::connection::ApiConnection;
use crate::cli::context::CommandContext;
use crate::cli::document;
use crate::cli::error::{CommandError, ExitKind};
use crate::cli::terminal::{cell, table};

#[derive(Debug, Subcommand)]
pub enum ScopesCommand {
    /// Show the scopes of a tenant
    #[command(after_long_help = "Examples:
  hellojohn admin scopes get --tenant acme")]
    Get(GetScopes),
    /// Replace the scopes of a tenant, or add to them
    ///
    /// With SCOPE, the command adds or changes that scope and keeps the others. With --file, it replaces all
    /// scopes, unless you add --merge.
    ///
    /// The file contains {"scopes": [{"name", "description", "claims"}]}, or only the list. You cannot remove a
    /// scope that a client or a consent uses.
    #[command(after_long_help = "Examples:
  hellojohn admin scopes put --tenant acme orders:read --description 'See your orders'
  hellojohn admin scopes put --tenant acme groups --claim-source groups=roles
  hellojohn admin scopes put --tenant acme --file scopes.json
  echo '[{\"name\": \"orders:read\"}]' | hellojohn admin scopes put --tenant acme --merge --file -")]
    Put(PutScopes),
}

#[derive(Debug, Args)]
pub struct GetScopes {
    /// Tenant of the scopes
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

#[derive(Debug, Args)]
pub struct PutScopes {
    /// Tenant of the scopes
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    /// JSON file with the scopes, or - for standard input
    #[arg(long, value_name = "JSON", required_unless_present = "name", conflicts_with = "name")]
    file: Option<PathBuf>,
    /// Add or change the scopes of the file, and keep the tenant's other scopes
    #[arg(long)]
    merge: bool,
    /// Scope to add or change
    #[arg(value_name = "SCOPE", value_parser = ScopeName::parse)]
    name: Option<ScopeName>,
    /// Text that tells users what the scope allows
    #[arg(long, value_name = "TEXT", requires = "name")]
    description: Option<String>,
    /// Claim that the scope adds to ID tokens and userinfo; repeatable
    #[arg(long = "claim", value_name = "CLAIM", requires = "name")]
    claims: Vec<String>,
    /// Claim whose value comes from roles, groups, permissions or custom.NAME. Access tokens also contain it; repeatable
    #[arg(long = "claim-source", value_name = "CLAIM=SOURCE", requires = "name", value_parser = claim_source)]
    claim_sources: Vec<(String, ClaimSource)>,
    #[command(flatten)]
    connection: ApiConnection,
}

impl ScopesCommand {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        match self {
            ScopesCommand::Get(GetScopes { tenant, connection }) => {
                let answer = connection.authorised(context).await?.get(&path(tenant)).await?;
                show(&answer, context)?;
            }
            ScopesCommand::Put(put) => {
                let body = put.body()?;
                let merges = put.merge || put.name.is_some();
                let api = put.connection.authorised(context).await?;
                show(&write(&api, &put.tenant, &body, merges).await?, context)?;
            }
        }
        Ok(ExitKind::Ok)
    }
}

impl PutScopes {
    fn body(&self) -> Result<Value, CommandError> {
        if let Some(file) = &self.file {
            return Ok(match document::json(file)? {
                Value::Array(scopes) => json!({ "scopes": scopes }),
                other => other,
            });
        }
        // Names every member, so that a new one gets an option.
        let scope = self.name.clone().map(|name| Scope {
            name,
            description: self.description.clone().unwrap_or_default(),
            claims: self.claims.clone(),
            claim_sources: self.claim_sources.iter().cloned().collect(),
        });
        Ok(json!({ "scopes": Vec::from_iter(scope) }))
    }
}

fn claim_source(text: &str) -> Result<(String, ClaimSource), String> {
    let (claim, source) = text.split_once('=').ok_or("write CLAIM=SOURCE, for example groups=roles")?;
    let source = ClaimSource::parse(source).map_err(|error| error.to_string())?;
    Ok((claim.to_owned(), source))
}

/// Adds those of the scopes to the tenant's catalogue that it lacks.
pub(super) async fn add_missing(api: &ApiClient, tenant: &Slug, wanted: &[&str]) -> Result<(), CommandError> {
    let missing = missing_scopes(&api.get(&path(tenant)).await?.body, wanted);
    if !missing.is_empty() {
        write(api, tenant, &json!({ "scopes": missing }), true).await?;
    }
    Ok(())
}

async fn write(
    api: &ApiClient,
    tenant: &Slug,
    body: &Value,
    merges: bool,
) -> Result<ApiAnswer, CommandError> {
    let path = if merges { format!("{}?mode=merge", path(tenant)) } else { path(tenant) };
    api.put(&path, body, Condition::Always).await.map_err(|error| {
        CommandError::from(error).while_doing(format!("cannot put the scopes of the tenant {tenant}"))
    })
}

fn path(tenant: &Slug) -> String {
    format!("/v1/admin/tenants/{tenant}/scopes")
}

fn show(answer: &ApiAnswer, context: &mut CommandContext<'_>) -> Result<(), CommandError> {
    context.terminal.show(&answer.body, || {
        let scopes = answer.body.get("scopes").and_then(Value::as_array).into_iter().flatten();
        let columns = ["/name", "/claims", "/description"];
        let rows: Vec<Vec<String>> =
            scopes.map(|scope| columns.iter().map(|column| cell(scope, column)).collect()).collect();
        table(&["SCOPE", "CLAIMS", "DESCRIPTION"], &rows, "no scopes")
    })
}
