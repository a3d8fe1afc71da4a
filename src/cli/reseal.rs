//! `hellojohn keys reseal`: asks the leader for one step after the other, until all secrets have the new master keys.

use clap::Args;
use hellojohn_api::operations::keys::{OlderBackup, ResealRequest, ResealSecrets};
use serde_json::json;

use super::connection::ApiConnection;
use super::context::CommandContext;
use super::error::{CommandError, ExitKind};
use super::terminal::table;

/// Most steps in a row that end where they began. Each takes a second.
const IDLE_STEPS: u32 = 60;

#[derive(Debug, Args)]
pub struct ResealSecretsArgs {
    /// Leave values that no master key decrypts, instead of stopping at the first one
    #[arg(long)]
    skip_unreadable: bool,
    #[command(flatten)]
    connection: ApiConnection,
}

impl ResealSecretsArgs {
    pub async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let api = self.connection.authorised(context).await?;
        let (mut resealed, mut unreadable, mut idle) = (0_usize, 0_usize, 0_u32);
        let mut request = ResealRequest { cursor: None, skip_unreadable: self.skip_unreadable };
        while idle < IDLE_STEPS {
            let step = api.read(ResealSecrets::call().optional_body(&request)).await;
            let step = step.map_err(|error| unfinished(error.into()))?;
            resealed += step.resealed;
            unreadable += step.unreadable;
            if step.next_cursor.is_none() {
                if resealed == 0 {
                    context.terminal.note(
                        "no value had a secondary key; if this was the first run, make the new keys the primary ones and repeat it",
                    );
                }
                let result = json!({"resealed": resealed, "unreadable": unreadable, "backups": step.backups});
                context.terminal.show(&result, || summary(resealed, unreadable, &step.backups))?;
                return Ok(ExitKind::Ok);
            }
            idle = if step.next_cursor == request.cursor { idle + 1 } else { 0 };
            request.cursor = step.next_cursor;
            if step.resealed > 0 {
                context.terminal.note(&format!("{resealed} values encrypted so far"));
            }
        }
        let locked = CommandError::new(ExitKind::Unavailable, "a row of a user database stays locked");
        Err(unfinished(locked.remedy("end the long transaction that pg_stat_activity shows")))
    }
}

fn unfinished(error: CommandError) -> CommandError {
    error
        .while_doing("cannot finish the reseal")
        .because("keep the old keys; the next run continues the work")
}

fn summary(resealed: usize, unreadable: usize, backups: &[OlderBackup]) -> String {
    let rows: Vec<Vec<String>> =
        backups.iter().map(|backup| vec![backup.made_at.to_string(), backup.place.clone()]).collect();
    format!(
        "The reseal is finished: {resealed} values encrypted again, {unreadable} unreadable values left.\n\
         Remove the secondary keys from the nodes in an hour, when running logins have expired. After a leak, remove them now.\n\
         Keep a copy of them for all snapshots, dumps and backups that were made until now:\n\n{}",
        table(&["BACKUP MADE", "PLACE"], &rows, "'hellojohn backup' has recorded none")
    )
}
