//! Predicts what a single write would do to access.

use std::sync::Arc;

use hellojohn_api::operations::tenants::TenantInput;
use hellojohn_control::documents::ClientPatch;
use hellojohn_control::{ClientId, Reject, Slug, TenantEntry};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::control_plane::predicted_access::PredictedAccess;
use tokio::time::Instant;

use super::ControlPlaneService;
use crate::access::{AccountLoss, PREDICTION_TIME};
use crate::{AdminTask, Code, Principal, Result};

/// A write that has not been made yet.
#[derive(Debug)]
pub enum DraftedChange {
    Tenant(Box<TenantInput>),
    Client(ClientId, Box<ClientPatch>),
    Account(UserId, AccountLoss),
}

impl ControlPlaneService {
    /// Who would gain and lose access. Nothing is written.
    ///
    /// # Errors
    /// `forbidden`; `tenant_not_found` and `client_not_found`, also for a write that would create them; `validation_failed`.
    pub async fn predict_access(
        &self,
        author: &Principal,
        slug: &Slug,
        change: DraftedChange,
    ) -> Result<PredictedAccess> {
        author.rights.check_task(AdminTask::Manage)?;
        let before = Arc::clone(author.rights.tenant(&self.plane.view(), slug)?);
        let (mut after, deadline) = (TenantEntry::clone(&before), Instant::now() + PREDICTION_TIME);
        match change {
            DraftedChange::Tenant(input) => {
                after.tenant = Arc::new(self.draft_tenant(&author.rights, slug, *input)?);
            }
            DraftedChange::Client(client_id, patch) => {
                let old = before.clients.get(&client_id).ok_or(Code::ClientNotFound)?;
                let patch = Box::pin(self.checked_client_patch(slug, &client_id, *patch)).await?;
                let new = old
                    .merged(&patch, self.plane.view().format())
                    .map_err(|errors| self.writer.refused(Reject::Invalid { errors }.into()))?;
                after.clients.insert(client_id, Arc::new(new));
            }
            DraftedChange::Account(user, loss) => {
                return Ok(self
                    .access
                    .predict_account_loss(
                        &self.stores,
                        &before,
                        user,
                        &loss,
                        author.account_in(&before),
                        deadline,
                    )
                    .await);
            }
        }
        Ok(self.access.predict(&self.stores, &before, &after, author.account_in(&before), deadline).await)
    }
}
