//! `hellojohn tenants move`: asks the leader for the move, and shows its progress.

use std::path::PathBuf;
use std::time::Duration;

use clap::{ArgGroup, Args};
use hellojohn_api::operations::databases::{
    CancelMoveQuery, CancelTenantMove, GetTenantMove, MoveStatus, MoveTarget, MoveTenant,
};
use hellojohn_control::Slug;
use hellojohn_control::databases::MovePhase;

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::document;
use crate::error::{CommandError, ExitKind};

const PAUSE: Duration = Duration::from_millis(500);
/// Failed looks in a row after which the command ends, so that it outlasts the restart of a node.
const MOST_FAILURES: u32 = 60;
/// Looks without progress after which it ends: half an hour.
const MOST_IDLE: u32 = 3600;

/// Move a tenant's users to another database
///
/// The leader copies the tenant while its users go on working. Their requests wait for some seconds at the end, and
/// nobody is logged out. The leader then deletes the tenant's rows from the former database.
///
/// The move goes on if this command is interrupted. Run it again to follow the move.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("where").required(true)), after_long_help = "Examples:
  hellojohn tenants move acme --to-dsn-file acme.dsn
  hellojohn tenants move acme --to-global
  hellojohn tenants move acme --cancel")]
pub struct MoveTenantArgs {
    /// Slug of the tenant
    #[arg(value_parser = Slug::parse)]
    slug: Slug,
    /// File with the DSN of the tenant's new database, or - for standard input
    #[arg(long, value_name = "FILE", group = "where")]
    to_dsn_file: Option<PathBuf>,
    /// Move the tenant to the global database
    #[arg(long, group = "where")]
    to_global: bool,
    /// Give the move up
    #[arg(long, group = "where")]
    cancel: bool,
    /// With --cancel: skip a clean-up that a lost database holds up, or open a closed tenant that has no move
    #[arg(long, conflicts_with_all = ["to_dsn_file", "to_global"])]
    force: bool,
    #[command(flatten)]
    connection: ApiConnection,
}

impl MoveTenantArgs {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<(), CommandError> {
        let (slug, dsn) = (&self.slug, self.to_dsn_file.as_deref().map(document::dsn_text).transpose()?);
        let api = self.connection.authorised(context).await?;
        let mut answer = if self.cancel {
            let query = CancelMoveQuery { force: self.force.then(|| "1".to_owned()) };
            api.send(CancelTenantMove::call(slug).query(&query)).await?
        } else {
            api.send(MoveTenant::call(slug).body(&MoveTarget { dsn })).await?
        };
        let (mut shown, mut failures, mut idle) = (String::new(), 0, 0);
        let goes_on =
            |error: CommandError| error.because("the leader goes on; run this again to follow the move");
        loop {
            let MoveStatus { phase, reason, rows, total_rows } = answer.body()?;
            let line = match phase {
                Some(MovePhase::Copying) if total_rows == 0 => "preparing both databases".to_owned(),
                Some(MovePhase::Copying) if rows < total_rows => {
                    format!("copied {rows} of {total_rows} rows")
                }
                Some(MovePhase::Copying) => format!("copied {rows} rows; comparing them and catching up"),
                Some(MovePhase::Switched) => {
                    format!("{slug} uses its new database; deleted {rows} rows from the former one")
                }
                Some(MovePhase::Undoing) => "undoing the move".to_owned(),
                Some(MovePhase::Failed) if !self.cancel => {
                    let failed =
                        CommandError::failed(format!("the move has failed, and {slug} stays where it was"));
                    return Err(failed
                        .because(reason.unwrap_or_default())
                        .remedy("remove the cause, and run this again"));
                }
                Some(MovePhase::Failed) | None => break,
            };
            idle += 1;
            if line != shown {
                context.terminal.note(&line);
                (shown, idle) = (line, 0);
            } else if idle > MOST_IDLE {
                let stuck = CommandError::new(ExitKind::Unavailable, "the move shows no progress");
                return Err(goes_on(stuck.remedy("look for the job `moves` in the leader's log")));
            }
            tokio::time::sleep(PAUSE).await;
            match api.send(GetTenantMove::call(slug)).await.map_err(CommandError::from) {
                Ok(next) => (answer, failures) = (next, 0),
                Err(error) if error.exit == ExitKind::Unavailable && failures < MOST_FAILURES => {
                    failures += 1;
                }
                Err(error) => return Err(goes_on(error)),
            }
        }
        context.terminal.show(&answer.json, || match (self.cancel, self.to_global) {
            (true, _) => format!("{slug} is not moving\n"),
            (false, true) => format!("{slug} uses the global database\n"),
            (false, false) => format!("{slug} uses its own database\n"),
        })
    }
}
