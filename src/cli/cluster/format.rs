//! `hellojohn cluster format raise`: the end of an upgrade, after which no node can go back.

use clap::{Args, Subcommand};
use hellojohn_api::operations::cluster::{GetCluster, RaiseFormat};
use serde_json::json;

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};

#[derive(Debug, Subcommand)]
pub enum FormatCommand {
    /// Switch the cluster to the new version's data format to finish an upgrade
    ///
    /// Until the format is raised, requests that need it are refused with upgrade_pending. The leader raises it
    /// automatically one day after the last node was upgraded.
    ///
    /// You cannot undo this step. Afterwards, a node of an older version cannot start or join. An older version can
    /// only restore a snapshot that was saved before.
    ///
    /// Without --no-way-back, the command only shows what would change.
    #[command(after_long_help = "Examples:
  hellojohn cluster snapshot save before-upgrade.snap
  hellojohn cluster format raise                  # what would change?
  hellojohn cluster format raise --no-way-back")]
    Raise(Raise),
}

#[derive(Debug, Args)]
pub struct Raise {
    /// Raise the format. Without this flag, the command only shows what it would do
    #[arg(long)]
    no_way_back: bool,
    #[command(flatten)]
    connection: ApiConnection,
}

impl FormatCommand {
    pub async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        match self {
            FormatCommand::Raise(raise) => raise.run(context).await,
        }
    }
}

impl Raise {
    async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let api = self.connection.authorised(context).await?;
        let failed = |error| CommandError::from(error).while_doing("cannot raise the format");
        if self.no_way_back {
            let answer = api.send(RaiseFormat::call()).await.map_err(failed)?;
            let format = answer.body()?.format;
            context.terminal.show(&answer.json, || {
                format!("the cluster writes format {format}; an older release that does not know it cannot come back\n")
            })?;
            return Ok(ExitKind::Ok);
        }
        let cluster = api.read(GetCluster::call()).await.map_err(failed)?;
        let (format, known) = (cluster.format, cluster.format_known);
        context.terminal.show(&json!({ "changed": false, "format": format, "format_known": known }), || {
            format!("the cluster writes format {format}; the node that was asked knows formats up to {known}\n")
        })?;
        if format >= known {
            return Ok(ExitKind::Ok);
        }
        Err(CommandError::usage(format!(
            "nothing was changed: with format {known} there is no way back to the release before, and --no-way-back is not given"
        ))
        .remedy("save a snapshot with `hellojohn cluster snapshot save`, then repeat it with the flag"))
    }
}
