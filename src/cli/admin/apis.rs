//! `hellojohn admin apis …`: the APIs of a tenant.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use hellojohn_control::{ClientId, ScopeName, Slug};
use hellojohn_domain::role::Role;
use serde_json::{Value, json};

use super::{report_removal, scopes};
use crate::cli::api::{ApiAnswer, ApiClient, Condition};
use crate::cli::connection::ApiConnection;
use crate::cli::context::CommandContext;
use crate::cli::document;
use crate::cli::error::{CommandError, ExitKind};
use crate::cli::terminal::table_of;

const COLUMNS: &[(&str, &str)] = &[
    ("API", "/name"),
    ("RESOURCE", "/resource"),
    ("SCOPES", "/scopes"),
    ("ALLOWS", "/allow"),
    ("EVERYBODY", "/everybody"),
    ("AGENTS", "/agents"),
];

#[derive(Debug, Subcommand)]
pub enum ApisCommand {
    /// List the APIs of a tenant
    #[command(after_long_help = "Examples:
  hellojohn admin apis list --tenant acme")]
    List(ApiOwnerArgs),
    /// Create or change an API
    ///
    /// The command merges the given fields into the API. A list replaces the stored list. Missing scopes are added to
    /// the tenant. A new API refuses all users until you allow some.
    #[command(after_long_help = "Examples:
  hellojohn admin apis put --tenant acme wiki --resource https://wiki.example.com/mcp \\
      --scope wiki:read --allow engineering")]
    Put(Box<PutApiArgs>),
    /// Delete an API
    ///
    /// A client that has the API's URL in its resources then gets tokens for all its users.
    #[command(after_long_help = "Examples:
  hellojohn admin apis delete --tenant acme wiki")]
    Delete(NamedApiArgs),
}

#[derive(Debug, Args)]
pub struct ApiOwnerArgs {
    /// Tenant of the API
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

#[derive(Debug, Args)]
pub struct NamedApiArgs {
    /// Name of the API
    #[arg(value_name = "NAME")]
    name: String,
    #[command(flatten)]
    owner: ApiOwnerArgs,
}

#[derive(Debug, Args)]
pub struct PutApiArgs {
    /// URL of the API, which is the audience of its tokens
    #[arg(long, value_name = "URL")]
    resource: Option<String>,
    /// Name on the consent page
    #[arg(long, value_name = "TEXT")]
    display_name: Option<String>,
    /// Scope that a client can request together with the API; repeatable
    #[arg(long = "scope", value_name = "SCOPE", value_parser = ScopeName::parse)]
    scopes: Vec<ScopeName>,
    /// Let only users with this group or role use the API; repeatable
    #[arg(long, value_name = "GROUP", value_parser = Role::parse)]
    allow: Vec<Role>,
    /// Let every user of the tenant use the API
    #[arg(long, conflicts_with = "allow")]
    allow_everybody: bool,
    /// Whether the tenant's MCP agents may request tokens for the API
    #[arg(long, value_name = "BOOL")]
    agents: Option<bool>,
    /// Confidential client that runs the API, and may introspect its tokens; repeatable
    #[arg(long = "client", value_name = "CLIENT", value_parser = ClientId::parse)]
    clients: Vec<ClientId>,
    /// File with a JSON object to merge into the API, or - for standard input. Other options override it
    #[arg(long, value_name = "JSON")]
    file: Option<PathBuf>,
    #[command(flatten)]
    named: NamedApiArgs,
}

impl ApisCommand {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        match self {
            Self::List(owner) => {
                let tenant = owner.connection.authorised(context).await?.get(&owner.path()).await?.body;
                let names = tenant["settings"]["apis"].as_object().into_iter().flatten();
                let items: Vec<_> = names.map(|(name, _)| api_of(&tenant, name)).collect();
                context.terminal.show(&json!({ "items": items }), || table_of(&items, COLUMNS, "no APIs"))?;
            }
            Self::Put(put) => {
                let (patch, NamedApiArgs { name, owner }) = (put.patch()?, &put.named);
                let client = owner.connection.authorised(context).await?;
                // The write would create a tenant whose slug is mistyped.
                client.get(&format!("{}?consistency=linearizable", owner.path())).await?;
                let api = api_of(&put.named.write(&client, &patch).await?.body, name);
                let wanted: Vec<&str> =
                    api["scopes"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
                scopes::add_missing(&client, &owner.tenant, &wanted).await?;
                context.terminal.show(&api, || table_of(std::slice::from_ref(&api), COLUMNS, ""))?;
            }
            Self::Delete(named) => {
                let NamedApiArgs { name, owner } = named;
                let client = owner.connection.authorised(context).await?;
                let tenant = client.get(&format!("{}?consistency=linearizable", owner.path())).await?.body;
                if tenant["settings"]["apis"][name].is_null() {
                    return Err(CommandError::failed(format!("the tenant has no API {name}"))
                        .remedy("`hellojohn admin apis list` shows the names"));
                }
                report_removal(&format!("API {name}"), &named.write(&client, &Value::Null).await?, context)?;
            }
        }
        Ok(ExitKind::Ok)
    }
}

impl ApiOwnerArgs {
    fn path(&self) -> String {
        format!("/v1/admin/tenants/{}", self.tenant)
    }
}

impl NamedApiArgs {
    async fn write(&self, client: &ApiClient, patch: &Value) -> Result<ApiAnswer, CommandError> {
        let name = &self.name;
        let body = json!({"settings": {"apis": {name: patch}}});
        Ok(client.put(&self.owner.path(), &body, Condition::Always).await?)
    }
}

impl PutApiArgs {
    fn patch(&self) -> Result<Value, CommandError> {
        let mut patch = Value::Object(document::object(self.file.as_deref())?);
        let given = [
            ("resource", json!(self.resource)),
            ("displayName", json!(self.display_name)),
            ("clients", json!((!self.clients.is_empty()).then_some(&self.clients))),
            ("agents", json!(self.agents)),
            ("scopes", json!((!self.scopes.is_empty()).then_some(&self.scopes))),
        ];
        for (field, value) in given.into_iter().filter(|(_, value)| !value.is_null()) {
            patch[field] = value;
        }
        if self.allow_everybody || !self.allow.is_empty() {
            patch["allow"] = json!(self.allow);
            patch["everybody"] = json!(self.allow_everybody);
        }
        Ok(patch)
    }
}

fn api_of(tenant: &Value, name: &str) -> Value {
    let mut api = tenant["settings"]["apis"][name].clone();
    api["name"] = json!(name);
    api
}
