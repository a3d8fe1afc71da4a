//! Revokes the grants at Apple whose accounts were deleted, as the App Store demands (App Review Guideline 5.1.1(v)).
//!
//! The database detaches a grant when its account goes. No commit wakes this outbox, because sweeps delete accounts too.

use std::sync::Arc;
use std::time::Duration;

use hellojohn_connectors::providers::ProviderError;
use hellojohn_control::documents::SocialKind;
use hellojohn_control::{TenantEntry, Timestamp, View};
use hellojohn_store::Database;
use hellojohn_store::pg::delivery::outbox::Taken;
use hellojohn_store::pg::sources::apple_grants::AppleGrant;

use crate::Result;
use crate::delivery::outbox::{Failure, Lane, MessageSender, Outbox, Pace};
use crate::sources::providers::SocialLogins;
use crate::user_store::{OutboxSignal, UserStores};

/// How long a revocation is tried. An administrator has this time to repair the provider's key.
const PATIENCE: Duration = Duration::from_hours(7 * 24);

/// Sends revocations to Apple, with a lane for each tenant.
#[derive(Debug)]
pub struct AppleRevoker {
    social: Arc<SocialLogins>,
    signal: Arc<OutboxSignal>,
}

pub type RevocationOutbox = Outbox<AppleRevoker>;

impl AppleRevoker {
    pub fn new(social: Arc<SocialLogins>) -> Self {
        Self { social, signal: Arc::default() }
    }
}

impl MessageSender for AppleRevoker {
    type Message = AppleGrant;
    type Receiver = Arc<TenantEntry>;

    const PACE: Pace = Pace {
        batch: 16,
        at_once: 4,
        // Four rounds, each with discovery and the call, of at most 10 s each.
        lease: Duration::from_mins(2),
        first_pause: Duration::from_mins(1),
        longest_pause: Duration::from_hours(6),
        // More than `PATIENCE` has room for.
        max_refusals: 50,
        outcomes: ["revoked", "refused"],
    };
    const FIGURES: [&'static str; 2] =
        ["hellojohn_apple_revocations_waiting", "hellojohn_apple_revocation_oldest_waiting_seconds"];

    fn signal<'a>(&'a self, _stores: &'a UserStores) -> &'a Arc<OutboxSignal> {
        &self.signal
    }

    async fn lanes(&self, stores: &UserStores, view: &View, database: &Database) -> Result<Vec<Lane<Self>>> {
        let due = database.tenants_with_due_revocations(stores.now()).await?;
        Ok(Lane::of_tenants(stores, view, database, due, Arc::clone).await)
    }

    async fn send(
        &self,
        _stores: &UserStores,
        _view: &View,
        entry: &Self::Receiver,
        grant: &Taken<AppleGrant>,
    ) -> std::result::Result<(), Failure> {
        let AppleGrant { id, provider: name, app_id, sealed } = &grant.message;
        // A provider that is switched off still has its key.
        let provider = self
            .social
            .provider_to_test(entry, name)
            .ok()
            .filter(|own| own.settings.kind == SocialKind::Apple);
        let provider = provider.ok_or_else(|| {
            Failure::Unusable(format!("the tenant has no usable provider {name} of the kind apple"))
        })?;
        let token = self.social.sealing.open_mail(&grant.tenant, *id, sealed);
        let token = token.map_err(|error| Failure::Unusable(error.to_string()))?;
        let token = str::from_utf8(token.expose()).map_err(|_| Failure::Obsolete("unreadable"))?;
        self.social.client.revoke_apple_grant(&provider, app_id, token).await.map_err(|error| {
            let why = error.to_string();
            match error {
                ProviderError::Call { .. } => Failure::Unreachable(why),
                ProviderError::Refused { .. } => Failure::Refused(why),
                ProviderError::NotOAuth | ProviderError::InvalidAnswer { .. } => Failure::Unusable(why),
            }
        })
    }

    fn expires_at(grant: &Taken<AppleGrant>) -> Timestamp {
        grant.created_at.plus(PATIENCE)
    }

    async fn give_up(
        database: &Database,
        grant: &Taken<AppleGrant>,
        _: &'static str,
        _: Timestamp,
    ) -> Result<bool> {
        Ok(database.delete_message(grant).await?)
    }

    fn record(grant: &Taken<AppleGrant>, outcome: &'static str) {
        metrics::counter!("hellojohn_apple_revocations_total", "outcome" => outcome).increment(1);
        if !matches!(outcome, "revoked" | "retried") {
            tracing::warn!(
                tenant = grant.tenant.as_str(),
                provider = grant.message.provider,
                reason = outcome,
                attempts = grant.attempts,
                "a revocation at Apple was given up"
            );
        }
    }

    fn log_problem(lane: &Lane<Self>, problem: Option<&str>) {
        let tenant = lane.name.as_str();
        match problem {
            Some(_) => tracing::warn!(tenant, problem, "a revocation at Apple failed"),
            None => tracing::info!(tenant, "revocations at Apple work again"),
        }
    }
}
