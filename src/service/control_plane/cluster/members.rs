//! Use cases of the cluster's members: add, promote, remove, and a planned change of the leader.

use std::time::Duration;

use hellojohn_cluster::{Handover, HandoverError, MemberRefusal, MemberStatus, WriteOrigin};
use hellojohn_control::{Command, Outcome, limits};

use super::ClusterService;
use crate::audit::{AdminAction, AdminEvent, Administrator};
use crate::control_plane::unexpected;
use crate::{Code, Error, Result, WriteContext};

/// How long the answer waits for a change to take effect.
const SETTLE: Duration = Duration::from_secs(5);

/// A committed change of the members.
#[derive(Debug, Clone)]
pub struct MemberChange {
    /// Log index of the change.
    pub index: u64,
    /// Whether the member is new.
    pub created: bool,
    /// The member as it is now; none when it has left.
    pub member: Option<MemberStatus>,
}

impl ClusterService {
    /// Adds a member of this name. It becomes a learner when it joins with an empty disk.
    ///
    /// # Errors
    /// `member_not_ready` while its address is not known everywhere, `limit_reached`, and the cluster's refusals.
    pub async fn add_member(&self, context: &WriteContext, name: &str) -> Result<MemberChange> {
        if !self.writer.was_done(context) {
            self.plane.node().may_add(name).await.map_err(|why| refusal(&why))?;
        }
        self.change(context, name, Command::AddMember { name: name.to_owned() }).await
    }

    /// Makes a learner a voter. Waits until it votes, for a limited time.
    ///
    /// # Errors
    /// `member_not_found`, `member_not_ready`, and the cluster's refusals.
    pub async fn promote_member(&self, context: &WriteContext, name: &str) -> Result<MemberChange> {
        if !self.writer.was_done(context) {
            self.plane.node().may_promote(name).await.map_err(|why| refusal(&why))?;
        }
        self.change(context, name, Command::PromoteMember { name: name.to_owned() }).await
    }

    /// Takes a member out of the cluster.
    ///
    /// # Errors
    /// `member_not_found`, `member_leads`, `quorum_at_risk`, and the cluster's refusals.
    pub async fn remove_member(&self, context: &WriteContext, name: &str) -> Result<MemberChange> {
        if !self.writer.was_done(context) {
            self.plane.node().may_remove(name).await.map_err(|why| refusal(&why))?;
        }
        self.change(context, name, Command::RemoveMember { name: name.to_owned() }).await
    }

    /// Takes one step that brings the members closer to `CLUSTER_NODES`, where they follow it and this node leads.
    /// New members are added in one run, so that the last of them serves as soon as the first.
    ///
    /// # Errors
    /// Why no due step is possible yet.
    pub async fn follow_node_list(&self) -> Result<()> {
        for _ in 0..limits::MEMBERS {
            let command = match self.plane.node().next_member_change().await {
                Ok(Some(command)) => command,
                Ok(None) => break,
                // The list has this node as a learner. The next leader takes its vote.
                Err(MemberRefusal::Leads(_)) => {
                    let handed = Box::pin(self.plane.node().hand_over(None)).await;
                    return handed.map(drop).map_err(|error| self.handover_failure(error));
                }
                Err(why) => return Err(refusal(&why)),
            };
            let adds = matches!(command, Command::AddMember { .. });
            self.writer
                .propose(&WriteOrigin::system("job-members"), command)
                .await
                .map_err(|e| self.writer.refused(e))?;
            if !adds {
                break;
            }
        }
        Ok(())
    }

    async fn change(&self, context: &WriteContext, name: &str, command: Command) -> Result<MemberChange> {
        let written = self.writer.write(context, command).await.map_err(|e| self.writer.refused(e))?;
        let created = match written.outcome {
            Outcome::Member { created } => created,
            // A node that has the name now joined later.
            Outcome::MemberRemoved if context.was_replayed() => {
                return Ok(MemberChange { index: written.index, created: false, member: None });
            }
            Outcome::MemberRemoved => false,
            other => return Err(unexpected(&other)),
        };
        if !self.plane.node().member_settled(name, SETTLE).await {
            tracing::info!(name, "the change of the members has not taken effect yet");
        }
        let member = self.plane.node().members().into_iter().find(|member| member.name == name);
        Ok(MemberChange { index: written.index, created, member })
    }

    /// Hands the leadership over to `to`, or to the voter with the newest log. `obstacle` says why `to` should not
    /// lead.
    ///
    /// # Errors
    /// `no_successor` while this node still leads; `no_leader` when the successor was not elected; and the cluster's
    /// refusals.
    pub async fn hand_over(
        &self,
        _gated: &WriteContext,
        by: &Administrator,
        to: Option<&str>,
        obstacle: Option<String>,
    ) -> Result<Handover> {
        let handed = match (obstacle, to) {
            (Some(why), Some(to)) => Err(HandoverError::NoSuccessor(format!(
                "{to} cannot take over: {why}; this node still leads"
            ))),
            _ => self.plane.node().hand_over(to).await,
        };
        let result = handed.map_err(|error| self.handover_failure(error));
        let event = AdminEvent::of_node(by, AdminAction::StepDown, to.unwrap_or_default());
        self.stores.audit_outcome(&event, result).await
    }

    fn handover_failure(&self, error: HandoverError) -> Error {
        match error {
            HandoverError::NotLeader(error) => self.writer.refused(error),
            HandoverError::NoSuccessor(why) => Error::new(Code::NoSuccessor).detail(why),
            HandoverError::NotElected(why) => Error::no_leader(self.writer.retry_after).detail(why),
        }
    }
}

fn refusal(refusal: &MemberRefusal) -> Error {
    let text = refusal.to_string();
    let code = match refusal {
        MemberRefusal::Unreachable(_) | MemberRefusal::NotReady(_) => Code::MemberNotReady,
        MemberRefusal::Leads(_) => Code::MemberLeads,
        MemberRefusal::QuorumAtRisk(_) => Code::QuorumAtRisk,
    };
    Error::new(code).detail(text)
}
