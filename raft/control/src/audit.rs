//! Audit records of control-plane writes. Each record has the hash of the one before it. The state keeps the last hash
//! forever, and the records until a job has copied them to the database, so a write is recorded even while the database
//! is down.

mod difference;
mod queue;
mod record;
mod restores;

pub use difference::{ChangedMember, Difference, DocumentFate, DocumentMembers};
pub use queue::{AuditImage, AuditQueue};
pub use record::{AuditRecord, BrokenChain, ChainHash, ChainHead, verify};
pub use restores::{RESTORE_ACTION, undone_by};

pub(crate) use record::NewAuditRecord;

use crate::command::Command;
use crate::envelope::Envelope;
use crate::outcome::{Outcome, Reject};

/// The first format whose members keep records.
pub const AUDIT_FORMAT: u16 = 2;

/// The actor of commands that hellojohn proposes by itself.
pub const SYSTEM: &str = "system";

/// What to record of a command, if anything. `changed` says whether the command changed tenants, global keys or the
/// cluster.
pub(crate) fn record_of<'a>(
    envelope: &'a Envelope,
    result: &Result<Outcome, Reject>,
    changed: bool,
) -> Option<NewAuditRecord<'a>> {
    let by_system = envelope.actor == SYSTEM;
    let reason = match result {
        // A repeated request has its record already, and trimming is not recorded.
        Ok(Outcome::Replayed { .. } | Outcome::AuditTrimmed { .. }) => return None,
        Ok(_) if matches!(envelope.command, Command::RecordRestore { .. }) => None,
        Ok(_) if by_system && !changed => return None,
        Ok(_) => None,
        // The leader makes the key and proposes the command again.
        Err(Reject::KeyNeeded { .. }) => return None,
        // The job tries again.
        Err(_) if by_system => return None,
        Err(reject) => Some(reject.code()),
    };
    let command = &envelope.command;
    Some(NewAuditRecord {
        at: envelope.at,
        tenant: command.tenant(),
        actor: &envelope.actor,
        request_id: &envelope.request_id,
        correlation_id: envelope.correlation_id.as_deref(),
        action: command.action(),
        target: target(command),
        reason,
        ip: envelope.ip,
        difference: None,
    })
}

/// The object of the command, if it is not the tenant itself.
fn target(command: &Command) -> Option<String> {
    match command {
        Command::RaiseFormat { to, .. } => Some(to.to_string()),
        Command::RecordRestore { made_at, .. } | Command::RestoreTenant { made_at, .. } => {
            Some(made_at.to_string())
        }
        Command::RetireKeys { keys } => {
            let names: Vec<String> =
                keys.iter().map(|key| format!("{}/{}", key.set.as_str(), key.kid)).collect();
            Some(names.join(" "))
        }
        other => other.object().map(str::to_owned),
    }
}

#[cfg(test)]
mod tests;
