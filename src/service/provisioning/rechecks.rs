//! The daily read of disabled accounts, which finds those that were enabled again at the application.
//!
//! It sends nothing. With `repair` it makes such an account due. Otherwise the account keeps no `due_at`, so that a node of
//! the previous release leaves it alone too. A failed read holds back only further reads, so it delays no leaver.

use std::time::Duration;

use futures::future::join_all;
use hellojohn_connectors::outbound::ScimCallError;
use hellojohn_domain::provisioning::{RemoteAccount, RemoteState, TrackedAccount};
use hellojohn_store::jittered;
use hellojohn_store::pg::provisioning::users::{RECHECK_EVERY, RecheckSequel};

use super::accounts::AccountRequests;
use super::goals::{ComparedUser, TargetSetup};
use super::sender::TargetSender;
use super::steps::{NO_ACTIVE, ProvenSteps};
use crate::Result;

/// After a failed read. Also for an enabled account, so that its alert ends soon after it is disabled there.
const RECHECK_SOON: Duration = Duration::from_hours(1);
/// After an unavailable server, all reads wait for half of this time or more.
const RECHECKS_REST: Duration = Duration::from_mins(10);

type RecheckOutcome = std::result::Result<(), ScimCallError>;

impl ComparedUser {
    /// Whether the account was enabled at the application, and the present goal is no new reason to remove it.
    pub(super) fn stays_enabled_there(&self) -> bool {
        self.stored.as_ref().is_some_and(|stored| {
            stored.remote.is_enabled_there
                && self.goal.state != RemoteState::Active
                && self.goal.state == stored.goal.state
                && (stored.goal.is_blocked || !self.goal.is_blocked)
        })
    }
}

impl TargetSender {
    pub(super) async fn recheck(&self, setup: TargetSetup<'_>, mut users: Vec<TrackedAccount>) -> Result<()> {
        let outcomes: Vec<RecheckOutcome> = match Box::pin(self.service.connect(setup)).await {
            Ok(scim) => {
                let (steps, groups_turn) = (ProvenSteps(scim), tokio::sync::Mutex::default());
                let requests = AccountRequests { sender: self, setup, steps, groups_turn };
                let mut reads = Vec::new();
                for user in &mut users {
                    reads.push(Box::pin(requests.read_leaver(user)));
                }
                join_all(reads).await
            }
            Err(error) => vec![Err(error); users.len()],
        };
        Box::pin(self.store_rechecks(setup, &users, outcomes)).await
    }

    async fn store_rechecks(
        &self,
        setup: TargetSetup<'_>,
        users: &[TrackedAccount],
        outcomes: Vec<RecheckOutcome>,
    ) -> Result<()> {
        let ((mut work, _), now) = (self.hold().await?, self.service.0.stores.now());
        let (tenant, client_id) = (self.slug.as_str(), setup.client.client_id.as_str());
        let mut rest: Option<Duration> = None;
        for (user, outcome) in users.iter().zip(outcomes) {
            if let Err(error) = &outcome {
                let user_id = user.id;
                tracing::warn!(tenant, client_id, %user_id, trouble = %error, "a leaver's account cannot be read");
                if let ScimCallError::Unavailable { pause, .. } = error {
                    rest = rest.max(Some(pause.unwrap_or_default().max(jittered(RECHECKS_REST))));
                }
            }
            let is_read = outcome.is_ok() && user.remote.read_at.is_some();
            if outcome.is_ok() && !is_read {
                let (user_id, trouble) = (user.id, NO_ACTIVE);
                tracing::warn!(tenant, client_id, %user_id, trouble, "a leaver's account cannot be read");
            }
            let wait = if is_read && !user.remote.is_enabled_there { RECHECK_EVERY } else { RECHECK_SOON };
            let outcome = if is_read { user.state.as_str() } else { "failed" };
            metrics::counter!("hellojohn_provisioning_rechecks_total", "outcome" => outcome).increment(1);
            let is_due = user.remote.is_enabled_there && setup.settings.repair;
            let sequel = RecheckSequel { recheck_at: now.plus(wait), is_due };
            work.provisioned_users().finish_recheck(self.client, user, &sequel, now).await?;
        }
        if let Some(rest) = rest {
            work.provisioning_targets().rest_rechecks(self.client, now.plus(rest)).await?;
        }
        Ok(work.commit().await?)
    }
}

impl AccountRequests<'_> {
    /// `user` has all that is known afterwards, also after an error.
    async fn read_leaver(&self, user: &mut TrackedAccount) -> RecheckOutcome {
        let outcome = Box::pin(self.read_own(user)).await.map(drop);
        let (tenant, client_id) = (self.sender.slug.as_str(), self.setup.client.client_id.as_str());
        let user_id = user.id;
        if user.state == RemoteState::Active && !user.remote.is_enabled_there {
            user.remote.is_enabled_there = true;
            tracing::warn!(tenant, client_id, %user_id, "a leaver's account was enabled again at the application");
        }
        if user.state == RemoteState::Deleted {
            user.remote = RemoteAccount { read_at: user.remote.read_at, ..RemoteAccount::default() };
        }
        outcome
    }
}
