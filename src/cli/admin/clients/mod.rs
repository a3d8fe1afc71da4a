//! `hellojohn admin clients …`: the clients of a tenant.

mod application;
mod members;
mod proxy_preset;
mod saml_preset;

use std::path::PathBuf;

use clap::{Args, Subcommand};
use hellojohn_config::value::url::BaseUrl;
use hellojohn_control::{ClientId, Slug};
use hellojohn_domain::applications::{ApplicationValues, SECRET};
use hellojohn_domain::role::Role;
use serde_json::{Map, Value, json};

use self::application::{ClientPreset, fetch_metadata};
use self::members::ClientMembers;
use super::{report_removal, report_warnings, scopes};
use crate::cli::api::{ApiAnswer, ApiClient, CallError, Condition};
use crate::cli::connection::ApiConnection;
use crate::cli::context::CommandContext;
use crate::cli::document;
use crate::cli::error::{CommandError, ExitKind};
use crate::cli::terminal::{cell, pairs, table};

#[derive(Debug, Subcommand)]
pub enum ClientsCommand {
    /// List the clients of a tenant
    #[command(after_long_help = "Examples:
  hellojohn admin clients list --tenant acme")]
    List(ListClients),
    /// Show a client
    #[command(after_long_help = "Examples:
  hellojohn admin clients get --tenant acme web --output json")]
    Get(ClientArgs),
    /// Create or change a client
    ///
    /// The command merges the given fields into the client. A list replaces the stored list. In a file, null resets
    /// a field to its default.
    ///
    /// The secret of a new confidential client is shown only once.
    #[command(after_long_help = "Examples:
  hellojohn admin clients put --tenant acme web --type public --scope openid --scope email \\
      --redirect-uri https://app.example.com/cb
  hellojohn admin clients put --tenant acme gitea --for gitea --url https://git.example.com
  hellojohn admin clients put --tenant acme gitea --allow engineering --allow support
  hellojohn admin clients put --tenant acme backend --type confidential \\
      --grant-type client_credentials
  hellojohn admin clients put --tenant acme web --file web.json")]
    Put(Box<PutClientArgs>),
    /// Delete a client, or only revoke its sessions
    #[command(after_long_help = "Examples:
  hellojohn admin clients delete --tenant acme web
  hellojohn admin clients delete --tenant acme web --soft     # only revoke its sessions")]
    Delete(DeleteClient),
    /// Give a confidential client a new secret, and show it once
    #[command(after_long_help = "Examples:
  hellojohn admin clients rotate-secret --tenant acme backend --overlap-seconds 3600")]
    RotateSecret(RotateSecret),
}

#[derive(Debug, Args)]
pub struct ListClients {
    /// Tenant of the clients
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

/// One client.
#[derive(Debug, Args)]
pub struct ClientArgs {
    /// Tenant of the client
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    /// Client id
    #[arg(value_name = "CLIENT_ID", value_parser = ClientId::parse)]
    client_id: ClientId,
    #[command(flatten)]
    connection: ApiConnection,
}

#[derive(Debug, Args)]
pub struct PutClientArgs {
    /// File with a JSON object to merge into the client, or - for standard input. Other options override it
    #[arg(long, value_name = "JSON")]
    file: Option<PathBuf>,
    /// Use the preset of this application, and print the settings to enter there. --url is then the application's
    /// URL
    ///
    /// The command then takes the node's URL from HELLOJOHN_ADMIN_URL. Other options and --file override the
    /// preset. Missing scopes are added to the tenant.
    #[arg(long = "for", value_name = "APPLICATION", value_parser = application::known_application())]
    application: Option<ClientPreset>,
    /// Let only users with this group or role use the client; repeatable
    #[arg(long, value_name = "GROUP", value_parser = Role::parse)]
    allow: Vec<Role>,
    /// Let every user of the tenant use the client, as a new client does
    #[arg(long, conflicts_with_all = ["allow", "access"])]
    allow_everybody: bool,
    #[command(flatten)]
    members: ClientMembers,
    #[command(flatten)]
    client: ClientArgs,
}

#[derive(Debug, Args)]
pub struct DeleteClient {
    /// Keep the client, and only revoke its sessions
    #[arg(long)]
    soft: bool,
    #[command(flatten)]
    client: ClientArgs,
}

#[derive(Debug, Args)]
pub struct RotateSecret {
    /// Seconds until the old secrets expire
    #[arg(long, value_name = "N", default_value_t = 0)]
    overlap_seconds: u32,
    #[command(flatten)]
    client: ClientArgs,
}

impl ClientsCommand {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        match self {
            ClientsCommand::List(ListClients { tenant, connection }) => {
                let path = format!("/v1/admin/tenants/{tenant}/clients");
                let items = connection.authorised(context).await?.list(&path).await?;
                context.terminal.show(&json!({ "items": items }), || {
                    let columns = ["/client_id", "/name", "/client_type", "/enabled", "/scopes", "/revision"];
                    let row = |item: &Value| columns.iter().map(|column| cell(item, column)).collect();
                    let rows: Vec<Vec<String>> = items.iter().map(row).collect();
                    table(&["CLIENT", "NAME", "TYPE", "ENABLED", "SCOPES", "REVISION"], &rows, "no clients")
                })?;
            }
            ClientsCommand::Get(client) => {
                let answer = client.connection.authorised(context).await?.get(&client.path()).await?;
                show(&answer, context)?;
            }
            ClientsCommand::Put(put) => put.run(context).await?,
            ClientsCommand::Delete(DeleteClient { client, soft }) => {
                let api = client.connection.authorised(context).await?;
                let path = if *soft { format!("{}?soft=true", client.path()) } else { client.path() };
                let answer = api.delete(&path).await?;
                let what = if *soft { "sessions of client" } else { "client" };
                report_removal(&format!("{what} {}", client.client_id), &answer, context)?;
            }
            ClientsCommand::RotateSecret(RotateSecret { client, overlap_seconds }) => {
                let api = client.connection.authorised(context).await?;
                let body = json!({ "overlap_seconds": overlap_seconds });
                let answer = api.post(&format!("{}/secret", client.path()), &body).await?;
                show(&answer, context)?;
            }
        }
        Ok(ExitKind::Ok)
    }
}

impl ClientArgs {
    fn path(&self) -> String {
        format!("/v1/admin/tenants/{}/clients/{}", self.tenant, self.client_id)
    }
}

impl PutClientArgs {
    async fn run(&self, context: &mut CommandContext<'_>) -> Result<(), CommandError> {
        let mut given = document::object(self.file.as_deref())?;
        given.extend(self.members.0.clone());
        if self.allow_everybody {
            given.insert("access".to_owned(), Value::Null);
        } else if !self.allow.is_empty() {
            let mut access = given.remove("access").filter(Value::is_object).unwrap_or_default();
            access["allow"] = json!(self.allow);
            given.insert("access".to_owned(), access);
        }
        let application = match self.application {
            Some(ClientPreset::Oidc(application)) => application,
            Some(ClientPreset::Proxy(preset)) => {
                return Box::pin(self.put_proxy_preset(preset, given, context)).await;
            }
            Some(ClientPreset::Saml(preset)) => {
                return Box::pin(self.put_saml_preset(preset, given, context)).await;
            }
            None => {
                let api = self.client.connection.authorised(context).await?;
                return show(&self.put(&api, &given, context).await?, context);
            }
        };
        let mut connection = self.client.connection.clone();
        let url = connection.address.url.take();
        if url.is_none() && application.needs_url() {
            let missing = format!("--for {} needs the URL of {}", application.name, application.title);
            return Err(CommandError::usage(missing).remedy(format!("add --url {}", application.url)));
        }
        let url = url.as_ref().map_or("", BaseUrl::as_str);
        let mut client = application.client(url);
        client.extend(given);
        let api = connection.authorised(context).await?;
        let wanted: Vec<&str> = client
            .get("scopes")
            .and_then(Value::as_array)
            .into_iter()
            .flatten()
            .filter_map(Value::as_str)
            .collect();
        scopes::add_missing(&api, &self.client.tenant, &wanted).await?;
        let provider = fetch_metadata(&api, &self.client.tenant).await?;
        let answer = self.put(&api, &client, context).await?;
        let secret = answer.body.get("client_secret").and_then(Value::as_str);
        if secret.is_none() && !application.public {
            let remedy = format!(
                "{SECRET} stands for the client's secret, which was shown when it was made; \
                 'hellojohn admin clients rotate-secret --tenant {} {}' makes a new one",
                self.client.tenant, self.client.client_id
            );
            context.terminal.note(&remedy);
        }
        if wanted.contains(&"profile") && !provider.tells_usernames {
            context.terminal.note(&format!(
                "tenant {} sends no usernames to applications; if {} needs them, set its clientDefaults to compatible: \
                 see \"Defaults of new applications\" in docs/reference/http-api.md first",
                self.client.tenant, application.title
            ));
        }
        if provider.names_shared_endpoints {
            context.terminal.note(&format!(
                "discovery of tenant {} names the shared endpoints, where {} means the oldest client of this name in \
                 any tenant; see the first command of docs/connect/applications.md",
                self.client.tenant, self.client.client_id
            ));
        }
        let values = ApplicationValues {
            url,
            client: self.client.client_id.as_str(),
            secret: secret.unwrap_or(SECRET),
            scopes: wanted,
            provider: &provider,
        };
        let mut body = answer.body.clone();
        body["application"] = application.to_json(&values);
        context.terminal.show(&body, || format!("{}{}", describe(&answer), application.instructions(&values)))
    }

    /// The new client of a preset gets no password API, if the cluster knows that field. Programs need it at a proxy.
    async fn write(&self, api: &ApiClient, body: Value) -> Result<ApiAnswer, CallError> {
        let path = self.client.path();
        let is_chosen = ["password_api", "passwordApi"].iter().any(|name| body.get(name).is_some());
        if matches!(self.application, Some(ClientPreset::Oidc(_) | ClientPreset::Saml(_))) && !is_chosen {
            let mut closed = body.clone();
            closed["password_api"] = json!(false);
            match api.put(&path, &closed, Condition::Absent).await {
                Err(CallError::Refused(refusal))
                    if matches!(
                        refusal.code.as_str(),
                        "precondition_failed" | "upgrade_pending" | "validation_failed"
                    ) => {}
                written => return written,
            }
        }
        api.put(&path, &body, Condition::Always).await
    }

    async fn put(
        &self,
        api: &ApiClient,
        members: &Map<String, Value>,
        context: &mut CommandContext<'_>,
    ) -> Result<ApiAnswer, CommandError> {
        let answer = self.write(api, Value::Object(members.clone())).await.map_err(|error| {
            CommandError::from(error).while_doing(format!("cannot put the client {}", self.client.client_id))
        })?;
        // A failure here must not hide a secret that is shown only once.
        if let Ok(tenant) = api.get(&format!("/v1/admin/tenants/{}", self.client.tenant)).await {
            report_warnings(&tenant.body, Some(&answer.body), context);
        }
        Ok(answer)
    }
}

fn show(answer: &ApiAnswer, context: &mut CommandContext<'_>) -> Result<(), CommandError> {
    context.terminal.show(&answer.body, || describe(answer))
}

/// A client for people.
fn describe(answer: &ApiAnswer) -> String {
    let body = &answer.body;
    let done = if answer.is_created() { "created\n" } else { "" };
    let allowed = match cell(body, "/access/allow") {
        names if names.is_empty() && body["access"].is_object() => "(nobody)".to_owned(),
        names => names,
    };
    let shown = pairs(&[
        ("client", cell(body, "/client_id")),
        ("name", cell(body, "/name")),
        ("type", cell(body, "/client_type")),
        ("enabled", cell(body, "/enabled")),
        ("redirect URIs", cell(body, "/redirect_uris")),
        ("after a logout", cell(body, "/post_logout_redirect_uris")),
        ("scopes", cell(body, "/scopes")),
        ("grants", cell(body, "/grant_types")),
        ("providers", cell(body, "/providers")),
        ("allows only", allowed),
        ("origins", cell(body, "/allowed_origins")),
        ("protects", cell(body, "/proxy/origins")),
        ("revision", cell(body, "/revision")),
        ("secret", cell(body, "/client_secret")),
    ]);
    let once = if body.get("client_secret").is_some() { "the secret is shown this once\n" } else { "" };
    format!("{done}{shown}{once}")
}
