//! `hellojohn admin apis …`: the APIs of a tenant.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use hellojohn_api::operations::tenants::{GetTenant, PutTenant};
use hellojohn_client::ApiClient;
use hellojohn_control::documents::{Alg, Tenant, TenantApi};
use hellojohn_control::{ClientId, ScopeName, Slug, field};
use hellojohn_domain::roles::role::Role;
use serde_json::{Value, json};

use super::{report_removal, scopes};
use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::document;
use crate::error::{CommandError, ExitKind};
use crate::keys::Algorithm;
use crate::terminal::{Terminal, cell, table};

/// The output adds this field to an API. In the tenant, the name is the key of the entry.
const NAME: &str = "name";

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
    /// Algorithm that signs the API's tokens [default: that of the client]
    #[arg(long, value_name = "ALG")]
    signing_alg: Option<Algorithm>,
    /// Login rule of the API, such as {"level": "mfa"}
    #[arg(long, value_name = "JSON", value_parser = |text: &str| serde_json::from_str::<Value>(text))]
    require: Option<Value>,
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
                let tenant = owner
                    .connection
                    .authorised(context)
                    .await?
                    .send(GetTenant::call(&owner.tenant))
                    .await?
                    .json;
                let names = field!(Tenant.settings.apis).of(&tenant).as_object().into_iter().flatten();
                let items: Vec<_> = names.map(|(name, _)| api_of(&tenant, name)).collect();
                context.terminal.show(&json!({ "items": items }), || api_table(&items))?;
            }
            Self::Put(put) => {
                let (patch, NamedApiArgs { name, owner }) = (put.patch(&mut context.terminal)?, &put.named);
                let client = owner.connection.authorised(context).await?;
                // The write would create a tenant whose slug is mistyped.
                client.send(GetTenant::call(&owner.tenant).linearizable()).await?;
                let api = api_of(&put.named.write(&client, patch).await?, name);
                let wanted: Vec<&str> = field!(TenantApi.scopes)
                    .of(&api)
                    .as_array()
                    .into_iter()
                    .flatten()
                    .filter_map(Value::as_str)
                    .collect();
                scopes::add_missing(&client, &owner.tenant, &wanted).await?;
                context.terminal.show(&api, || api_table(std::slice::from_ref(&api)))?;
            }
            Self::Delete(named) => {
                let NamedApiArgs { name, owner } = named;
                let client = owner.connection.authorised(context).await?;
                let tenant = client.send(GetTenant::call(&owner.tenant).linearizable()).await?.json;
                if field!(Tenant.settings.apis[name]).of(&tenant).is_null() {
                    return Err(CommandError::failed(format!("the tenant has no API {name}"))
                        .remedy("`hellojohn admin apis list` shows the names"));
                }
                report_removal(&format!("API {name}"), &named.write(&client, Value::Null).await?, context)?;
            }
        }
        Ok(ExitKind::Ok)
    }
}

impl NamedApiArgs {
    /// Returns the changed tenant.
    async fn write(&self, client: &ApiClient, patch: Value) -> Result<Value, CommandError> {
        let patch = field!(Tenant.settings.apis[&self.name]).patch(patch);
        Ok(client.send(PutTenant::call(&self.owner.tenant).patch(patch)).await?.json)
    }
}

impl PutApiArgs {
    fn patch(&self, terminal: &mut Terminal<'_>) -> Result<Value, CommandError> {
        let mut patch = Value::Object(document::object(self.file.as_deref(), terminal)?);
        let given = [
            (field!(TenantApi.resource), json!(self.resource)),
            (field!(TenantApi.display_name), json!(self.display_name)),
            (field!(TenantApi.clients), json!((!self.clients.is_empty()).then_some(&self.clients))),
            (field!(TenantApi.agents), json!(self.agents)),
            (field!(TenantApi.signing_alg), json!(self.signing_alg.map(Alg::from))),
            (field!(TenantApi.scopes), json!((!self.scopes.is_empty()).then_some(&self.scopes))),
        ];
        for (field, value) in given.into_iter().filter(|(_, value)| !value.is_null()) {
            field.set(&mut patch, value);
        }
        if let Some(rule) = &self.require {
            field!(TenantApi.require).set(&mut patch, rule.clone());
        }
        if self.allow_everybody || !self.allow.is_empty() {
            field!(TenantApi.allow).set(&mut patch, json!(self.allow));
            field!(TenantApi.everybody).set(&mut patch, json!(self.allow_everybody));
        }
        Ok(patch)
    }
}

fn api_of(tenant: &Value, name: &str) -> Value {
    let mut api = field!(Tenant.settings.apis[name]).of(tenant).clone();
    api[NAME] = json!(name);
    api
}

fn api_table(items: &[Value]) -> String {
    let row = |api: &Value| {
        vec![
            cell(&api[NAME]),
            cell(field!(TenantApi.resource).of(api)),
            cell(field!(TenantApi.scopes).of(api)),
            cell(field!(TenantApi.allow).of(api)),
            cell(field!(TenantApi.everybody).of(api)),
            cell(field!(TenantApi.agents).of(api)),
            cell(field!(TenantApi.require).of(api)),
            cell(field!(TenantApi.clients).of(api)),
            cell(field!(TenantApi.signing_alg).of(api)),
        ]
    };
    let rows: Vec<_> = items.iter().map(row).collect();
    table(
        &["API", "RESOURCE", "SCOPES", "ALLOWS", "EVERYBODY", "AGENTS", "REQUIRES", "CLIENTS", "ALGORITHM"],
        &rows,
        "no APIs",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_shows_the_clients_of_an_api() {
        let text = api_table(&[field!(TenantApi.clients).patch(json!(["orders", "billing"]))]);
        assert!(text.contains("  CLIENTS  ") && text.ends_with("  orders billing\n"), "{text}");
    }

    #[test]
    fn the_table_shows_the_algorithm_of_an_api() {
        let text = api_table(&[field!(TenantApi.signing_alg).patch(json!("RS256"))]);
        assert!(text.contains("  ALGORITHM\n") && text.ends_with("  RS256\n"), "{text}");
    }
}
