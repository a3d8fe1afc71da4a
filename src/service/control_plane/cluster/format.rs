//! Raises the cluster's format after an upgrade. Older releases cannot read it, so the upgrade can then no longer be
//! undone.

use std::collections::BTreeSet;

use hellojohn_control::{Command, Outcome};

use super::ClusterService;
use crate::control_plane::unexpected;
use crate::{Code, Error, Result, WriteContext};

/// What the cluster writes.
#[derive(Debug, Clone, Copy)]
pub struct ClusterFormat {
    /// The format.
    pub format: u16,
    /// A log index from which on it is in use.
    pub index: u64,
}

impl ClusterService {
    /// Raises the format to the newest one that every member knows. Without this, the leader does so after a day.
    ///
    /// # Errors
    /// `upgrade_pending` names the member that does not know a newer one or does not answer; `member_not_ready` when
    /// the members have changed; and the cluster's refusals.
    pub async fn raise_format(&self, context: &WriteContext) -> Result<ClusterFormat> {
        let view = self.plane.view();
        let command = if self.writer.was_done(context) {
            // A repeated request gets the first answer.
            Command::RaiseFormat { to: view.format(), seen: BTreeSet::new(), issuer: None }
        } else {
            let raisable = self.plane.node().raisable_format().await;
            match raisable.map_err(|why| Error::new(Code::UpgradePending).detail(why))? {
                Some(raisable) => Command::RaiseFormat {
                    to: raisable.to,
                    seen: raisable.seen,
                    issuer: view.issuer_to_record(raisable.to),
                },
                None => return Ok(ClusterFormat { format: view.format(), index: view.applied_index() }),
            }
        };
        let written =
            self.writer.write(context, command).await.map_err(|error| self.writer.refused(error))?;
        match written.outcome {
            Outcome::FormatRaised { format } => Ok(ClusterFormat { format, index: written.index }),
            other => Err(unexpected(&other)),
        }
    }
}
