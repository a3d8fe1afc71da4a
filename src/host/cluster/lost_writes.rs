//! Acknowledged writes that a recovered or restored state lacks. The global database has copies of their audit records.

use std::time::Duration;

use hellojohn_cli::context::CommandContext;
use hellojohn_cli::terminal::printable;
use hellojohn_config::value::dsn::PostgresUrl;
use hellojohn_control::Slug;
use hellojohn_control::audit::{AuditRecord, ChainHead};
use hellojohn_store::{Dsn, PoolSettings, Pools};
use serde_json::{Value, json};

use crate::node::node_config;

/// How long the end of the connections may take.
const CLOSE: Duration = Duration::from_secs(5);
/// Writes that are shown to human readers.
const SHOWN: usize = 50;

/// What the database says.
pub(crate) enum LostWrites {
    /// These are lost, the oldest first.
    Known(Vec<AuditRecord>),
    /// The lost writes are not known, for this reason.
    Unknown(String),
}

impl LostWrites {
    /// The place of the newest one in the chain.
    pub(crate) fn end(&self) -> Option<ChainHead> {
        match self {
            Self::Known(records) => records.last().map(AuditRecord::head),
            Self::Unknown(_) => None,
        }
    }

    /// The writes after `head`, the last one that the state has, from the database at `STORAGE_DSN`. Returns no error,
    /// because the recovery itself has already succeeded.
    pub(crate) async fn after(head: ChainHead, context: &CommandContext<'_>) -> Self {
        let variables = match context.variables() {
            Ok(variables) => variables,
            Err(failure) => return Self::Unknown(failure.what),
        };
        // The variable is enough on a host without master keys. Only the whole configuration reads `STORAGE_DSN_FILE`.
        let configured = node_config(context).ok().and_then(|loaded| loaded.config.storage.dsn);
        let Some(dsn) = variables.get("STORAGE_DSN").or(configured.as_ref().map(PostgresUrl::expose)) else {
            let why = "with STORAGE_DSN set, the writes are listed that the database has records of";
            return Self::Unknown(why.to_owned());
        };
        let dsn = match Dsn::parse(dsn) {
            Ok(dsn) => dsn,
            Err(error) => return Self::Unknown(format!("STORAGE_DSN: {error}")),
        };
        let pools = Pools::new(PoolSettings::default(), Some(&dsn));
        let found = match pools.global() {
            Some(database) => database.control_audit_after(head).await,
            None => Ok(Vec::new()),
        };
        pools.close(CLOSE).await;
        match found {
            // A refused write changed nothing.
            Ok(records) => {
                Self::Known(records.into_iter().filter(|record| record.reason.is_none()).collect())
            }
            Err(error) => Self::Unknown(format!("the database at STORAGE_DSN cannot be read: {error}")),
        }
    }

    pub(crate) fn to_json(&self) -> Value {
        match self {
            Self::Known(records) => json!(records),
            Self::Unknown(_) => Value::Null,
        }
    }

    /// For human readers.
    pub(crate) fn to_text(&self) -> String {
        let records = match self {
            Self::Unknown(why) => {
                return format!("lost: whatever was acknowledged after the last entry above; {why}\n");
            }
            Self::Known(records) => records,
        };
        let mut text = match records.len() {
            0 => "lost: no write that the database has a record of".to_owned(),
            number => format!("lost: {number} writes that the database has records of"),
        };
        text.push_str("; those of the last seconds may not have reached it\n");
        text.extend(records.iter().take(SHOWN).map(line));
        if records.len() > SHOWN {
            text.push_str(&format!("  and {} more; --output json has them all\n", records.len() - SHOWN));
        }
        text
    }
}

fn line(record: &AuditRecord) -> String {
    let objects = record.tenant.as_ref().map(Slug::as_str).into_iter().chain(record.target.as_deref());
    let what: Vec<&str> = std::iter::once(record.action.as_str()).chain(objects).collect();
    format!("  {}\n", printable(&format!("{} by {} at {}", what.join(" "), record.actor, record.at)))
}
