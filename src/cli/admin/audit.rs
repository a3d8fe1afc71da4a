//! `hellojohn admin audit`: security events and control-plane writes.

use clap::{Args, ValueEnum};
use hellojohn_api::ApiCall;
use hellojohn_api::operations::audit::{AuditItem, AuditListQuery, ListAuditEvents};
use hellojohn_control::Timestamp;
use hellojohn_domain::audit::AuditChanges;
use hellojohn_domain::values::typed_time::{LocalCalendar, TypedTime};

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};
use crate::expiry_options::ZoneOption;
use crate::terminal::{cell, table};

/// How an event ended.
#[derive(Debug, Clone, Copy, ValueEnum)]
enum OutcomeChoice {
    /// The action succeeded.
    Ok,
    /// The action was refused.
    Refused,
}

/// List audit events, newest first
///
/// The command prints one page. With --output json, the field `next_cursor` holds the cursor of the next page.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn admin audit --tenant acme --action user.login --outcome refused
  hellojohn admin audit --tenant acme --changed sys:tenant-admin
  hellojohn admin audit --actor local/$ID --from 2026-01-01T00:00:00Z
  hellojohn admin audit --tenant acme --limit 200 --output json --cursor \"$NEXT\"")]
pub struct ShowAudit {
    /// Only events of this tenant, or _system for the cluster [default: all events in the global database]
    #[arg(long, value_name = "SLUG")]
    tenant: Option<String>,
    /// Only events by or about the user with this id or email address
    #[arg(long, value_name = "USER", requires = "tenant")]
    user: Option<String>,
    /// Only events at this client
    #[arg(long, value_name = "CLIENT_ID")]
    client: Option<String>,
    /// Only refusals with this reason
    #[arg(long, value_name = "REASON")]
    reason: Option<String>,
    /// Only events by this actor: tenant/subject, or the id or email address of a user
    #[arg(long, value_name = "ACTOR")]
    actor: Option<String>,
    /// Only events with this action, such as user.login
    #[arg(long, value_name = "ACTION")]
    action: Option<String>,
    /// Only events about the user or client with this id or email address
    #[arg(long, value_name = "TARGET")]
    target: Option<String>,
    /// Only events that changed this role, group, permission or field
    #[arg(long, value_name = "NAME")]
    changed: Option<String>,
    /// Only events with this outcome
    #[arg(long, value_name = "OUTCOME")]
    outcome: Option<OutcomeChoice>,
    /// Only events at or after this time, or since this day
    #[arg(long, value_name = "TIME")]
    from: Option<String>,
    /// Only events before this time, or until the end of this day
    #[arg(long, value_name = "TIME")]
    to: Option<String>,
    #[command(flatten)]
    zone: ZoneOption,
    /// Number of events on a page
    #[arg(long, value_name = "N", default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..=200))]
    limit: u32,
    /// The next_cursor of the previous page
    #[arg(long, value_name = "CURSOR")]
    cursor: Option<String>,
    #[command(flatten)]
    connection: ApiConnection,
}

impl ShowAudit {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let call = self.call(context.clock.now(), |line| context.terminal.note(line));
        let answer = self.connection.authorised(context).await?.send(call).await?;
        let events = answer.body()?.items;
        context.terminal.show(&answer.json, || event_table(&events))?;
        Ok(ExitKind::Ok)
    }

    /// `note` tells the user what a day means.
    fn call(&self, now: Timestamp, mut note: impl FnMut(&str)) -> ApiCall<ListAuditEvents> {
        let calendar = self.zone.calendar(now);
        let mut read = |option: &str, text: &str, bound: fn(&LocalCalendar, TypedTime) -> Timestamp| {
            // The API takes RFC 3339, and refuses what is no day either.
            let (Err(_), Ok(typed)) = (text.parse::<Timestamp>(), text.parse::<TypedTime>()) else {
                return text.to_owned();
            };
            let moment = bound(&calendar, typed);
            note(&format!("{option} means {}", calendar.zone.describe(moment)));
            moment.to_string()
        };
        let outcome = self.outcome.map(|outcome| match outcome {
            OutcomeChoice::Ok => "ok",
            OutcomeChoice::Refused => "refused",
        });
        let query = AuditListQuery {
            tenant_id: self.tenant.clone(),
            client_id: self.client.clone(),
            outcome: outcome.map(str::to_owned),
            user: self.user.clone(),
            reason: self.reason.clone(),
            actor: self.actor.clone(),
            action: self.action.clone(),
            target: self.target.clone(),
            changed: self.changed.clone(),
            from: self.from.as_deref().map(|text| read("--from", text, LocalCalendar::period_start)),
            to: self.to.as_deref().map(|text| read("--to", text, LocalCalendar::period_end)),
            ..AuditListQuery::default()
        };
        ListAuditEvents::call()
            .limit(self.limit as usize)
            .query(&query)
            .cursor(self.cursor.as_deref().unwrap_or_default())
    }
}

/// Such as `+editor, -viewer, given_name`.
fn changes_cell(changes: &AuditChanges) -> String {
    let mut parts = Vec::new();
    for (sign, names) in [("+", &changes.added), ("-", &changes.removed), ("", &changes.fields)] {
        parts.extend(names.iter().map(|name| format!("{sign}{name}")));
    }
    parts.extend((changes.omitted > 0).then(|| format!("and {} more", changes.omitted)));
    parts.extend(changes.reason.clone());
    parts.join(", ")
}

fn event_table(items: &[AuditItem]) -> String {
    let row = |event: &AuditItem| {
        vec![
            cell(&event.at),
            cell(&event.tenant_id),
            cell(&event.action),
            cell(&event.outcome),
            cell(&event.reason),
            cell(&event.actor),
            cell(&event.target),
            cell(&event.client_id),
            cell(&event.ip),
            cell(&event.request_id),
            event.changes.as_ref().map_or_default(changes_cell),
        ]
    };
    let rows: Vec<_> = items.iter().map(row).collect();
    table(
        &[
            "TIME",
            "TENANT",
            "ACTION",
            "OUTCOME",
            "REASON",
            "ACTOR",
            "TARGET",
            "CLIENT",
            "IP ADDRESS",
            "REQUEST ID",
            "CHANGES",
        ],
        &rows,
        "no events",
    )
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct AuditLine {
        #[command(flatten)]
        audit: ShowAudit,
    }

    fn parameters(args: &[&str]) -> Vec<String> {
        let line = AuditLine::try_parse_from([&["audit"], args].concat()).unwrap();
        let call = line.audit.call(Timestamp::default(), |_| {});
        let mut parameters: Vec<_> =
            call.untyped.target.split(['?', '&']).skip(1).map(str::to_owned).collect();
        parameters.sort();
        parameters
    }

    #[test]
    fn a_day_counts_in_full_in_its_zone() {
        assert_eq!(
            parameters(&["--from", "2026-01-01", "--to", "2026-01-01", "--zone", "Europe/Madrid"]),
            ["from=2025-12-31T23%3A00%3A00.000Z", "limit=50", "to=2026-01-01T23%3A00%3A00.000Z"]
        );
    }

    #[test]
    fn options_become_parameters_that_arrive_as_they_were_typed() {
        assert_eq!(parameters(&[]), ["limit=50"]);
        let asked = parameters(&[
            "--tenant",
            "_system",
            "--outcome",
            "refused",
            "--from",
            "2026-01-01T00:00:00+01:00",
        ]);
        assert_eq!(
            asked,
            ["from=2026-01-01T00%3A00%3A00%2B01%3A00", "limit=50", "outcome=refused", "tenant_id=_system"]
        );
        assert!(AuditLine::try_parse_from(["audit", "--limit", "201"]).is_err());
    }
}
