//! `hellojohn admin webhooks …`: the webhooks of a tenant, and their messages.

use std::path::PathBuf;
use std::sync::LazyLock;

use clap::builder::PossibleValuesParser;
use clap::{Args, Subcommand};
use hellojohn_api::operations::tenants::{GetTenant, PutTenant};
use hellojohn_api::operations::webhooks::{
    EnableWebhook, ListWebhookMessages, ListWebhooks, ResendWebhookMessages, TestWebhook,
    WebhookMessageQuery, WebhookQueued, WebhookResend, WebhookStatus, complete_secret,
};
use hellojohn_api::{ApiCall, Operation};
use hellojohn_control::documents::{SchemaSide, Schemas, Tenant, Webhook, WebhookKind};
use hellojohn_control::{Slug, field};
use hellojohn_domain::events::webhook::WebhookDelivery;
use serde_json::{Value, json};
use uuid::Uuid;

use super::report_removal;
use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::document;
use crate::error::{CommandError, ExitKind};
use crate::terminal::{cell, pairs, table};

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
  hellojohn admin webhooks put --tenant acme siem --format loki --to https://loki.example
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
    /// Send the audit to a log collector in this format
    #[arg(long, value_name = "FORMAT", value_parser = collector_formats())]
    format: Option<String>,
    /// File with the collector's key or the value of the Authorization header, or - for standard input
    #[arg(long, value_name = "FILE")]
    authorization_file: Option<PathBuf>,
    /// File with a JSON object to merge into the webhook, or - for standard input. Other options override it
    #[arg(long, value_name = "JSON")]
    file: Option<PathBuf>,
    #[command(flatten)]
    webhook: WebhookArgs,
}

fn collector_formats() -> PossibleValuesParser {
    static SCHEMAS: LazyLock<Value> = LazyLock::new(|| {
        let mut schemas = Schemas::default();
        Webhook::describe(SchemaSide::Patch, &mut schemas);
        Value::Object(schemas.0)
    });
    let names = SCHEMAS.pointer("/CollectorFormat/enum").and_then(Value::as_array);
    PossibleValuesParser::new(names.into_iter().flatten().filter_map(Value::as_str))
}

impl WebhooksCommand {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        match self {
            Self::List(WebhookTenantArgs { tenant, connection }) => {
                let answer = connection.authorised(context).await?.send(ListWebhooks::call(tenant)).await?;
                let webhooks = answer.body()?.items;
                context.terminal.show(&answer.json, || webhook_table(&webhooks))?;
            }
            Self::Put(put) => put.run(context).await?,
            Self::Delete(webhook) => webhook.delete(context).await?,
            Self::Messages { failing, webhook: WebhookArgs { name, owner } } => {
                let mut call = ListWebhookMessages::call(&owner.tenant, name);
                if *failing {
                    call = call.query(&WebhookMessageQuery { only: "failing".to_owned() });
                }
                let answer = owner.connection.authorised(context).await?.send(call).await?;
                let messages = answer.body()?.items;
                context.terminal.show(&answer.json, || message_table(&messages))?;
            }
            Self::Test(WebhookArgs { name, owner }) => {
                owner.queue(TestWebhook::call(&owner.tenant, name), context).await?;
            }
            Self::Resend { message, webhook: WebhookArgs { name, owner } } => {
                let call =
                    ResendWebhookMessages::call(&owner.tenant, name).body(&WebhookResend { id: *message });
                owner.queue(call, context).await?;
            }
            Self::Enable(WebhookArgs { name, owner }) => {
                owner.queue(EnableWebhook::call(&owner.tenant, name), context).await?;
            }
        }
        Ok(ExitKind::Ok)
    }
}

impl WebhookTenantArgs {
    async fn queue(
        &self,
        call: ApiCall<impl Operation<Response = WebhookQueued>>,
        context: &mut CommandContext<'_>,
    ) -> Result<(), CommandError> {
        let answer = self.connection.authorised(context).await?.send(call).await?;
        let queued = answer.body()?.queued;
        context.terminal.show(&answer.json, || format!("messages queued: {queued}"))
    }
}

impl WebhookArgs {
    async fn delete(&self, context: &mut CommandContext<'_>) -> Result<(), CommandError> {
        let Self { name, owner } = self;
        let (api, entry) =
            (owner.connection.authorised(context).await?, field!(Tenant.settings.webhooks[name]));
        let tenant = api.send(GetTenant::call(&owner.tenant).linearizable()).await?.json;
        if entry.of(&tenant).is_null() {
            return Err(CommandError::failed(format!("the tenant has no webhook {name}"))
                .remedy("`hellojohn admin webhooks list` shows the names"));
        }
        let answer = api.send(PutTenant::call(&owner.tenant).patch(entry.patch(Value::Null))).await?;
        report_removal(&format!("webhook {name}"), &answer.json, context)
    }
}

impl PutWebhookArgs {
    async fn run(&self, context: &mut CommandContext<'_>) -> Result<(), CommandError> {
        let WebhookArgs { name, owner } = &self.webhook;
        let mut patch = Value::Object(document::object(self.file.as_deref(), &mut context.terminal)?);
        if let Some(url) = &self.to {
            field!(Webhook.url).set(&mut patch, json!(url));
        }
        if !self.events.is_empty() {
            field!(Webhook.events).set(&mut patch, json!(self.events));
        }
        if let Some(file) = &self.authorization_file {
            field!(Webhook.authorization).set(&mut patch, json!(document::text(file)?));
        }
        let (api, entry) =
            (owner.connection.authorised(context).await?, field!(Tenant.settings.webhooks[name]));
        // This also keeps a mistyped slug from creating a tenant.
        let tenant = api.send(GetTenant::call(&owner.tenant).linearizable()).await?.json;
        if let Some(format) = &self.format {
            field!(Webhook.format).set(&mut patch, json!(format));
            // A stored kind stays, because a change would discard the backlog.
            if entry.of(&tenant).is_null() && field!(Webhook.kind).of(&patch).is_null() {
                field!(Webhook.kind).set(&mut patch, json!(WebhookKind::Audit));
            }
        }
        let secret = complete_secret(&mut patch, entry.of(&tenant), context.rng.as_ref());
        let answer = api.send(PutTenant::call(&owner.tenant).patch(entry.patch(patch))).await?;
        let mut webhook = entry.of(&answer.json).clone();
        if let Some(secret) = secret {
            field!(Webhook.secret).set(&mut webhook, json!(secret.expose()));
            context.terminal.note("The secret is shown only now. Give it to the receiver.");
        }
        let fields = [
            ("url", field!(Webhook.url)),
            ("kind", field!(Webhook.kind)),
            ("format", field!(Webhook.format)),
            ("events", field!(Webhook.events)),
            ("secret", field!(Webhook.secret)),
        ];
        context
            .terminal
            .show(&webhook, || pairs(&fields.map(|(label, field)| (label, cell(field.of(&webhook))))))
    }
}

fn webhook_table(items: &[WebhookStatus]) -> String {
    let row = |webhook: &WebhookStatus| {
        vec![
            cell(&webhook.name),
            cell(&webhook.kind),
            cell(&webhook.state),
            cell(&webhook.health.backlog),
            cell(&webhook.health.dropped),
            cell(&webhook.url),
            cell(&webhook.format),
        ]
    };
    let rows: Vec<_> = items.iter().map(row).collect();
    table(&["WEBHOOK", "KIND", "STATE", "BACKLOG", "DROPPED", "URL", "FORMAT"], &rows, "no webhooks")
}

fn message_table(items: &[WebhookDelivery]) -> String {
    let row = |message: &WebhookDelivery| {
        vec![
            cell(&message.id),
            cell(&message.type_name),
            cell(&message.state),
            cell(&message.attempts.first().map(|attempt| attempt.at)),
            cell(&message.attempts.first().map(|attempt| &attempt.error)),
        ]
    };
    let rows: Vec<_> = items.iter().map(row).collect();
    table(&["ID", "TYPE", "STATE", "LAST ATTEMPT", "ERROR"], &rows, "no messages")
}

#[cfg(test)]
mod tests {
    use hellojohn_control::documents::CollectorFormat;
    use hellojohn_domain::events::webhook::WebhookHealth;

    use super::*;

    #[test]
    fn the_table_shows_the_format_of_a_collector() {
        let text = webhook_table(&[WebhookStatus {
            name: "siem".to_owned(),
            url: "https://logs.example".to_owned(),
            kind: WebhookKind::Audit,
            format: Some(CollectorFormat::Loki),
            state: "active".to_owned(),
            health: WebhookHealth::default(),
        }]);
        assert!(text.contains("  FORMAT\n") && text.ends_with("  loki\n"), "{text}");
    }
}
