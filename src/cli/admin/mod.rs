//! `hellojohn admin …`: the administration API.

mod access_review;
mod apis;
mod attributes;
mod audit;
mod bulk_changes;
mod clients;
mod groups;
mod hooks;
mod links;
mod ping;
mod provisioning;
mod provisioning_trial;
mod roles;
mod scopes;
mod source;
mod sources;
mod stats;
pub mod tenants;
mod webhooks;

pub use access_review::AccessReviewArgs;
pub use apis::ApisCommand;
pub use attributes::AttributesCommand;
pub use audit::ShowAudit;
pub use bulk_changes::ShowBulkChanges;
use clap::Subcommand;
pub use clients::ClientsCommand;
pub use groups::GroupsCommand;
use hellojohn_api::json::from_value;
use hellojohn_api::operations::tenants::{CleanupPending, ListDiscoverableIssuers};
use hellojohn_client::ApiClient;
use hellojohn_control::Slug;
use hellojohn_control::documents::{FieldPath, Scope};
use hellojohn_domain::control_plane::config_warnings::{ConfigWarning, find_warnings};
pub use hooks::HooksCommand;
pub use links::LinksCommand;
pub use ping::PingArgs;
pub use provisioning::ProvisioningCommand;
pub use roles::ListRolesArgs;
pub use scopes::ScopesCommand;
use serde_json::{Value, json};
pub use source::ShowSource;
pub use sources::SourcesCommand;
pub use stats::ShowStats;
pub use tenants::TenantsCommand;
pub use webhooks::WebhooksCommand;

use super::context::CommandContext;
use super::error::{CommandError, ExitKind};
use crate::runtime::block_on;
use crate::terminal::{cell, table};

/// The commands under `admin`. The help of a variant without a comment is that of its type.
#[derive(Debug, Subcommand)]
pub enum AdminCommand {
    Audit(ShowAudit),
    AccessReview(AccessReviewArgs),
    Stats(ShowStats),
    BulkChanges(ShowBulkChanges),
    /// List, show, create, change and delete tenants
    #[command(subcommand)]
    Tenants(TenantsCommand),
    /// List, show, create, change and delete the clients of a tenant
    #[command(subcommand)]
    Clients(ClientsCommand),
    /// List, create, change and delete the APIs and MCP servers of a tenant
    #[command(subcommand)]
    Apis(ApisCommand),
    /// List, declare and delete the attributes of a tenant's users
    #[command(subcommand)]
    Attributes(AttributesCommand),
    /// Show and change the scopes of a tenant
    #[command(subcommand)]
    Scopes(ScopesCommand),
    /// Manage the webhooks and log collectors of a tenant
    #[command(subcommand)]
    Webhooks(WebhooksCommand),
    /// Set and delete the hooks that decide registrations, check imported passwords and supply claims
    #[command(subcommand)]
    Hooks(HooksCommand),
    /// Give an application the accounts and groups of its users by SCIM
    #[command(subcommand)]
    Provisioning(ProvisioningCommand),
    /// Manage the groups of a tenant and their members
    #[command(subcommand)]
    Groups(GroupsCommand),
    Roles(ListRolesArgs),
    Source(ShowSource),
    /// Manage identity providers, directories, SCIM sources and setup links one by one
    #[command(subcommand)]
    Sources(SourcesCommand),
    /// List and remove a user's links to identity providers, directories and SCIM sources
    #[command(subcommand)]
    Links(LinksCommand),
}

impl AdminCommand {
    pub fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        block_on(async {
            match self {
                AdminCommand::Audit(audit) => audit.run(context).await,
                AdminCommand::AccessReview(review) => Box::pin(review.run(context)).await,
                AdminCommand::Stats(stats) => stats.run(context).await,
                AdminCommand::BulkChanges(changes) => changes.run(context).await,
                AdminCommand::Tenants(tenants) => tenants.run(context).await,
                AdminCommand::Clients(clients) => clients.run(context).await,
                AdminCommand::Apis(apis) => Box::pin(apis.run(context)).await,
                AdminCommand::Attributes(attributes) => Box::pin(attributes.run(context)).await,
                AdminCommand::Scopes(scopes) => scopes.run(context).await,
                AdminCommand::Webhooks(webhooks) => Box::pin(webhooks.run(context)).await,
                AdminCommand::Hooks(hooks) => Box::pin(hooks.run(context)).await,
                AdminCommand::Provisioning(provisioning) => Box::pin(provisioning.run(context)).await,
                AdminCommand::Groups(groups) => groups.run(context).await,
                AdminCommand::Roles(roles) => roles.run(context).await,
                AdminCommand::Source(source) => source.run(context).await,
                AdminCommand::Sources(sources) => Box::pin(sources.run(context)).await,
                AdminCommand::Links(links) => links.run(context).await,
            }
        })
    }
}

/// A table of the documents in a JSON array.
fn document_table(items: &Value, columns: &[(&str, FieldPath)], none: &str) -> String {
    let headings: Vec<&str> = columns.iter().map(|(heading, _)| *heading).collect();
    let row = |item: &Value| columns.iter().map(|(_, field)| cell(field.of(item))).collect();
    let rows: Vec<Vec<String>> = items.as_array().into_iter().flatten().map(row).collect();
    table(&headings, &rows, none)
}

/// Warns of a client's settings, or without a client of the tenant's.
fn report_warnings(tenant: &Value, client: Option<(&Value, &[Scope])>, context: &mut CommandContext<'_>) {
    for warning in find_warnings(tenant, client) {
        context.terminal.note(&format!("warning: {warning}"));
    }
}

/// Warns of pasted keys whose issuer publishes its keys. The change is saved, so a failure here is not reported.
pub(crate) async fn report_pasted_keys(api: &ApiClient, tenant: &Slug, context: &mut CommandContext<'_>) {
    let Ok(found) = api.read(ListDiscoverableIssuers::call(tenant)).await else { return };
    for value in &found.issuers {
        context.terminal.note(&format!("warning: {}", ConfigWarning::PastedKeys { value }));
    }
}

/// Reports a removal, and whether the user database was cleaned up already.
fn report_removal(
    what: &str,
    response: &Value,
    context: &mut CommandContext<'_>,
) -> Result<(), CommandError> {
    let pending = from_value::<CleanupPending>(response).is_ok_and(|body| body.cleanup == "pending");
    let cleanup = if pending { "pending" } else { "done" };
    context.terminal.show(&json!({ "removed": what, "cleanup": cleanup }), || {
        let later = if pending { "; the user database is cleaned up later" } else { "" };
        format!("removed {what}{later}")
    })
}
