//! `hellojohn admin webhooks …`: the webhooks of a tenant, and their messages.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use hellojohn_control::Slug;
use hellojohn_service::webhooks::complete_secret;
use serde_json::{Value, json};
use uuid::Uuid;

use super::report_removal;
use crate::cli::api::{Condition, escaped};
use crate::cli::connection::ApiConnection;
use crate::cli::context::CommandContext;
use crate::cli::document;
use crate::cli::error::{CommandError, ExitKind};
use crate::cli::terminal::{cell, pairs, table_of};

#[derive(Debug, Subcommand)]
pub enum WebhooksCommand {
    /// List the webhooks of a tenant with their state and backlog
    #[command(after_long_help = "Examples:
  hellojohn admin webhooks list --tenant acme")]
    List(WebhookTenantArgs),
    /// Create or change a webhook
    ///
    /// A webhook for events gets a new secret if it has none. The command shows that secret once.
    #[command(after_long_help = "Examples:
  hellojohn admin webhooks put --tenant acme crm --to https://crm.example/hooks --event 'user.*'
  hellojohn admin webhooks put --tenant acme siem --file collector.json")]
    Put(PutWebhookArgs),
    /// Delete a webhook and its backlog
    #[command(after_long_help = "Examples:
  hellojohn admin webhooks delete --tenant acme crm")]
    Delete(WebhookArgs),
    /// List the newest messages of a webhook with their attempts
    #[command(after_long_help = "Examples:
  hellojohn admin webhooks messages --tenant acme crm --failing")]
    Messages {
        /// Only messages that were tried and are not delivered
        #[arg(long)]
        failing: bool,
        #[command(flatten)]
        webhook: WebhookArgs,
    },
    /// Send a test event
    #[command(after_long_help = "Examples:
  hellojohn admin webhooks test --tenant acme crm")]
    Test(WebhookArgs),
    /// Send messages again
    #[command(after_long_help = "Examples:
  hellojohn admin webhooks resend --tenant acme crm")]
    Resend {
        /// Id of one message. Default: all that have failed or wait for a retry
        #[arg(long, value_name = "ID")]
        message: Option<Uuid>,
        #[command(flatten)]
        webhook: WebhookArgs,
    },
    /// Switch a webhook on again, and send its backlog
    #[command(after_long_help = "Examples:
  hellojohn admin webhooks enable --tenant acme crm")]
    Enable(WebhookArgs),
}

#[derive(Debug, Args)]
pub struct WebhookTenantArgs {
    /// Tenant of the webhook
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

#[derive(Debug, Args)]
pub struct WebhookArgs {
    /// Name of the webhook
    #[arg(value_name = "WEBHOOK")]
    name: String,
    #[command(flatten)]
    owner: WebhookTenantArgs,
}

#[derive(Debug, Args)]
pub struct PutWebhookArgs {
    /// URL to which messages are posted
    #[arg(long, value_name = "URL")]
    to: Option<String>,
    /// Type of event, or a pattern that ends in an asterisk; repeatable
    #[arg(long = "event", value_name = "TYPE")]
    events: Vec<String>,
    /// File with a JSON object to merge into the webhook, or - for standard input. Other options override it
    #[arg(long, value_name = "JSON")]
    file: Option<PathBuf>,
    #[command(flatten)]
    webhook: WebhookArgs,
}

const WEBHOOK_COLUMNS: &[(&str, &str)] = &[
    ("WEBHOOK", "/name"),
    ("KIND", "/kind"),
    ("STATE", "/state"),
    ("BACKLOG", "/backlog"),
    ("DROPPED", "/dropped"),
    ("URL", "/url"),
];
const MESSAGE_COLUMNS: &[(&str, &str)] = &[
    ("ID", "/id"),
    ("TYPE", "/type"),
    ("STATE", "/state"),
    ("LAST ATTEMPT", "/attempts/0/at"),
    ("ERROR", "/attempts/0/error"),
];

impl WebhooksCommand {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        match self {
            Self::List(owner) => {
                owner
                    .show_list(&format!("{}/webhooks", owner.path()), WEBHOOK_COLUMNS, "no webhooks", context)
                    .await?;
            }
            Self::Put(put) => put.run(context).await?,
            Self::Delete(webhook) => webhook.delete(context).await?,
            Self::Messages { failing, webhook } => {
                let path = webhook.path(if *failing { "messages?only=failing" } else { "messages" });
                webhook.owner.show_list(&path, MESSAGE_COLUMNS, "no messages", context).await?;
            }
            Self::Test(webhook) => webhook.act("test", &json!({}), context).await?,
            Self::Resend { message, webhook } => {
                webhook.act("resend", &json!({"id": message}), context).await?;
            }
            Self::Enable(webhook) => webhook.act("enable", &json!({}), context).await?,
        }
        Ok(ExitKind::Ok)
    }
}

impl WebhookTenantArgs {
    fn path(&self) -> String {
        format!("/v1/admin/tenants/{}", self.tenant)
    }

    async fn show_list(
        &self,
        path: &str,
        columns: &[(&str, &str)],
        none: &str,
        context: &mut CommandContext<'_>,
    ) -> Result<(), CommandError> {
        let list = self.connection.authorised(context).await?.get(path).await?.body;
        let items = list["items"].as_array().map(Vec::as_slice).unwrap_or_default();
        context.terminal.show(&list, || table_of(items, columns, none))
    }
}

impl WebhookArgs {
    fn path(&self, below: &str) -> String {
        format!("{}/webhooks/{}/{below}", self.owner.path(), escaped(&self.name))
    }

    async fn act(
        &self,
        action: &str,
        body: &Value,
        context: &mut CommandContext<'_>,
    ) -> Result<(), CommandError> {
        let answer = self.owner.connection.authorised(context).await?.post(&self.path(action), body).await?;
        context.terminal.show(&answer.body, || format!("messages queued: {}", answer.body["queued"]))
    }

    async fn delete(&self, context: &mut CommandContext<'_>) -> Result<(), CommandError> {
        let (api, path, name) =
            (self.owner.connection.authorised(context).await?, self.owner.path(), &self.name);
        let tenant = api.get(&format!("{path}?consistency=linearizable")).await?.body;
        if tenant["settings"]["webhooks"][name].is_null() {
            return Err(CommandError::failed(format!("the tenant has no webhook {name}"))
                .remedy("`hellojohn admin webhooks list` shows the names"));
        }
        let answer =
            api.put(&path, &json!({"settings": {"webhooks": {name: null}}}), Condition::Always).await?;
        report_removal(&format!("webhook {name}"), &answer, context)
    }
}

impl PutWebhookArgs {
    async fn run(&self, context: &mut CommandContext<'_>) -> Result<(), CommandError> {
        let WebhookArgs { name, owner } = &self.webhook;
        let mut patch = Value::Object(document::object(self.file.as_deref())?);
        if let Some(url) = &self.to {
            patch["url"] = json!(url);
        }
        if !self.events.is_empty() {
            patch["events"] = json!(self.events);
        }
        let (api, path) = (owner.connection.authorised(context).await?, owner.path());
        // This also keeps a mistyped slug from creating a tenant.
        let tenant = api.get(&format!("{path}?consistency=linearizable")).await?.body;
        let secret = complete_secret(&mut patch, &tenant["settings"]["webhooks"][name], context.rng.as_ref());
        let answer =
            api.put(&path, &json!({"settings": {"webhooks": {name: patch}}}), Condition::Always).await?;
        let mut webhook = answer.body["settings"]["webhooks"][name].clone();
        let mut fields = vec!["url", "kind", "events"];
        if let Some(secret) = secret {
            webhook["secret"] = json!(secret.expose());
            fields.push("secret");
            context.terminal.note("The secret is shown only now. Give it to the receiver.");
        }
        let fields: Vec<_> =
            fields.into_iter().map(|field| (field, cell(&webhook, &format!("/{field}")))).collect();
        context.terminal.show(&webhook, || pairs(&fields))
    }
}
