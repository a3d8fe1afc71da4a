//! `hellojohn cluster database`: the servers of the global database.

use clap::Args;
use hellojohn_api::operations::cluster::{ClusterResponse, GetCluster};
use hellojohn_control::field;
use hellojohn_domain::databases::servers::DatabaseServers;

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};
use crate::terminal::table;

/// Show the PostgreSQL primary, and the role and lag of its standbys
///
/// The list comes from the node that receives the request. Roles and lag need the PostgreSQL role pg_read_all_stats.
/// The exit code is 5 if the node knows no primary.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn cluster database
  hellojohn cluster database --output json | jq .standbys")]
pub struct ShowDatabase {
    #[command(flatten)]
    connection: ApiConnection,
}

impl ShowDatabase {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let api = self.connection.authorised(context).await?;
        let failed = |error| CommandError::from(error).while_doing("cannot list the database servers");
        let cluster = api.send(GetCluster::call()).await.map_err(failed)?;
        let Some(servers) = cluster.body()?.database else {
            let text = "the node knows no PostgreSQL primary; `hellojohn cluster status` tells whether its database fails";
            return Err(CommandError::new(ExitKind::Unavailable, text));
        };
        context
            .terminal
            .show(field!(ClusterResponse.database).of(&cluster.json), || server_table(&servers))?;
        if servers.lacks_synchronous_standby() {
            context.terminal.note(DatabaseServers::ASYNCHRONOUS);
        }
        Ok(ExitKind::Ok)
    }
}

fn server_table(servers: &DatabaseServers) -> String {
    let mut rows = vec![vec![servers.primary.clone(), "primary".to_owned(), String::new()]];
    for standby in &servers.standbys {
        let role = match standby.synchronous {
            Some(true) => "synchronous standby",
            Some(false) => "asynchronous standby",
            None => "standby",
        };
        let lag = standby.lag_bytes.map_or_else(|| "unknown".to_owned(), |bytes| format!("{bytes} bytes"));
        rows.push(vec![standby.name.clone(), role.to_owned(), lag]);
    }
    table(&["SERVER", "ROLE", "LAG"], &rows, "")
}
