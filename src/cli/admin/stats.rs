//! `hellojohn admin stats`: a tenant's users and logins in figures.

use clap::Args;
use hellojohn_api::operations::stats::GetStats;
use hellojohn_control::Slug;
use hellojohn_domain::users::stats::{LoginCounts, TenantStats};

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};
use crate::terminal::{cell, pairs, table};

/// Show the active users of a tenant, and its logins of the last 30 days
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn admin stats --tenant acme
  hellojohn admin stats --tenant acme --output json | jq .users")]
pub struct ShowStats {
    /// Slug of the tenant
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

impl ShowStats {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let api = self.connection.authorised(context).await?;
        let answer = api.send(GetStats::call().tenant(&self.tenant)).await?;
        let stats = answer.body()?;
        context.terminal.show(&answer.json, || describe(&stats))?;
        if stats.stale {
            context.terminal.note("newer figures are being counted; repeat the command in a few seconds");
        }
        Ok(ExitKind::Ok)
    }
}

fn describe(stats: &TenantStats) -> String {
    if stats.counted_at.is_none() {
        return "not counted yet".to_owned();
    }
    let row = |first: String, counts: LoginCounts| {
        vec![first, cell(&counts.logins), cell(&counts.authorizations), cell(&counts.refusals)]
    };
    let headings = |first| [first, "LOGINS", "AUTHORIZATIONS", "REFUSALS"];
    let days: Vec<_> = stats.days.iter().map(|day| row(cell(&day.start), day.counts)).collect();
    let clients: Vec<_> =
        stats.clients.iter().map(|client| row(cell(&client.client_id), client.counts)).collect();
    let reasons: Vec<_> =
        stats.reasons.iter().map(|item| vec![cell(&item.reason), cell(&item.refusals)]).collect();
    [
        pairs(&[
            ("counted at", cell(&stats.counted_at)),
            ("users", cell(&stats.users.total)),
            ("with MFA", cell(&stats.users.with_mfa)),
            ("active today", cell(&stats.users.active_today)),
            ("active in 7 days", cell(&stats.users.active_7_days)),
            ("active in 30 days", cell(&stats.users.active_30_days)),
        ]),
        table(&headings("DAY"), &days, "no days"),
        table(&headings("CLIENT"), &clients, "no logins to clients"),
        table(&["REASON", "REFUSALS"], &reasons, "no refusals"),
    ]
    .join("\n")
}
