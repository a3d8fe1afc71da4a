//! `hellojohn databases …`: the identities of the user databases, and repairs.

use clap::{ArgGroup, Args, Subcommand};
use hellojohn_control::Slug;
use hellojohn_store::{Pools, TenantGeneration};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::connection::ApiConnection;
use super::context::CommandContext;
use super::error::{CommandError, ExitKind};
use super::migrate::tenant_databases::tenant_databases;
use super::migrate::{global, global_pool, guarded_pool, pool_of_tenant};
use super::terminal::table;

#[derive(Debug, Subcommand)]
pub enum DatabasesCommand {
    /// List the databases with the identities that the cluster has recorded
    #[command(after_long_help = "Examples:
  hellojohn databases list")]
    List(ApiConnection),
    Accept(AcceptDatabase),
    EndSessions(EndSessions),
    EarlierUsers(EarlierUsers),
}

/// Take an empty or foreign database in place of the recorded one
///
/// The cluster then serves, migrates and backs up whatever the DSN leads to now. Users who are not in that database
/// cannot log in, and others can register their email addresses. A restored dump needs no such step.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn databases accept
  hellojohn databases accept --tenant acme")]
pub struct AcceptDatabase {
    /// The tenant whose own database it is [default: the global database]
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Option<Slug>,
    #[command(flatten)]
    connection: ApiConnection,
}

/// End the sessions of all users in all databases
///
/// Run it on a node's host, with the node's settings. Links in emails and open invitations become invalid too.
/// Applications receive no logout message.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn databases end-sessions --yes")]
pub struct EndSessions {
    /// Confirm that all users must log in again
    #[arg(long, required = true)]
    yes: bool,
    /// Skip the tenants' own databases
    #[arg(long)]
    global_only: bool,
}

/// Decide on the users that an earlier tenant with the same slug has left
///
/// The tenant's requests answer 503 until then. Run it on a node's host, with the node's settings.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("fate").required(true)), after_long_help = "Examples:
  hellojohn databases earlier-users acme --keep")]
pub struct EarlierUsers {
    /// Slug of the tenant
    #[arg(value_parser = Slug::parse)]
    slug: Slug,
    /// Make them users of the present tenant
    #[arg(long, group = "fate")]
    keep: bool,
    /// Delete them with the tenant's next requests
    #[arg(long, group = "fate")]
    delete: bool,
    #[command(flatten)]
    connection: ApiConnection,
}

impl DatabasesCommand {
    pub async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        match self {
            Self::List(connection) => {
                let list = connection.authorised(context).await?.get("/v1/admin/databases").await?.body;
                let row = |item: &Value| {
                    let cells = [("tenant_id", "(global)"), ("identity", "not recorded yet")];
                    cells.map(|(name, none)| item[name].as_str().unwrap_or(none).to_owned()).to_vec()
                };
                let rows: Vec<_> = list["items"].as_array().into_iter().flatten().map(row).collect();
                context.terminal.show(&list, || table(&["TENANT", "IDENTITY"], &rows, "no databases"))?;
            }
            Self::Accept(AcceptDatabase { tenant, connection }) => {
                let api = connection.authorised(context).await?;
                let known = api.post("/v1/admin/databases/accept", &json!({"tenant_id": tenant})).await?.body;
                context.terminal.show(&known, || match known["identity"].as_str() {
                    Some(identity) => format!("accepted the database with the identity {identity}\n"),
                    None => "accepted the database; now run 'hellojohn migrate'\n".to_owned(),
                })?;
            }
            Self::EndSessions(sessions) => return Box::pin(sessions.run(context)).await,
            Self::EarlierUsers(users) => Box::pin(users.run(context)).await?,
        }
        Ok(ExitKind::Ok)
    }
}

impl EndSessions {
    async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let config = context.config()?.config;
        if !self.global_only && std::fs::read_dir(&config.control_plane.fs_root).is_err() {
            return Err(CommandError::usage(
                "the tenants' own databases are not known without a node's files",
            )
            .remedy("run this on a node's host as its user, or add --global-only"));
        }
        let own = if self.global_only { Vec::new() } else { tenant_databases(&config, context)? };
        let shared = (config.storage.dsn.is_some() || own.is_empty())
            .then(|| ("the global database".to_owned(), global_pool(&config)));
        let own = own.into_iter().map(|own| {
            (
                format!("the database of {}", own.slug),
                own.dsn.map(|dsn| guarded_pool(&config, Some(&own.slug), &dsn)),
            )
        });
        let (mut ended, mut exit) = (Vec::new(), ExitKind::Ok);
        for (label, pools) in shared.into_iter().chain(own) {
            match end_sessions(pools).await {
                Ok(()) => ended.push(label),
                Err(error) => {
                    context.terminal.fail(&error.while_doing(format!("the sessions in {label} go on")));
                    exit = ExitKind::Failed;
                }
            }
        }
        let lines = || ended.iter().map(|label| format!("ended all sessions in {label}\n")).collect();
        context.terminal.show(&json!({"ended": ended}), lines).map(|()| exit)
    }
}

async fn end_sessions(pools: Result<Pools, CommandError>) -> Result<(), CommandError> {
    Ok(global(&pools?)?.maintenance().await?.end_sessions().await?)
}

impl EarlierUsers {
    async fn run(&self, context: &mut CommandContext<'_>) -> Result<(), CommandError> {
        let (slug, api) = (&self.slug, self.connection.authorised(context).await?);
        let tenant = api.get(&format!("/v1/admin/tenants/{slug}?consistency=linearizable")).await?.body;
        let present = TenantGeneration {
            created_at: field(&tenant, "created_at")?,
            revision: field(&tenant, "revision")?,
            cluster: field(&api.get("/v1/admin/cluster").await?.body, "cluster_id")?,
        };
        let pools = pool_of_tenant(&context.config()?.config, slug, context)?;
        let changed =
            global(&pools)?.maintenance().await?.settle_earlier_users(slug, &present, self.keep).await?;
        context.terminal.show(&json!({"changed": changed}), || match (changed, self.keep) {
            (false, _) => {
                format!("the database has no users of an earlier tenant {slug}; nothing was changed\n")
            }
            (true, true) => format!("the earlier users belong to {slug} now\n"),
            (true, false) => format!("the next requests of {slug} delete the earlier users\n"),
        })
    }
}

fn field<T: DeserializeOwned>(answer: &Value, name: &str) -> Result<T, CommandError> {
    T::deserialize(&answer[name])
        .map_err(|error| CommandError::failed(format!("the answer has no {name}: {error}")))
}
