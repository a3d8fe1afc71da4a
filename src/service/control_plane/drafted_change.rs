//! Predicts what a single write would do to access.

use std::sync::Arc;

use hellojohn_api::operations::clients::ShownClient;
use hellojohn_api::operations::tenants::{PutTenantQuery, ShownTenant, TenantInput};
use hellojohn_control::documents::{Client, ClientPatch};
use hellojohn_control::{ClientId, Reject, Slug, TenantEntry};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::control_plane::config_warnings::{ConfigWarning, find_new_opening};
use hellojohn_domain::control_plane::predicted_access::PredictedAccess;
use serde::Serialize;
use serde_json::json;
use tokio::time::Instant;

use super::ControlPlaneService;
use crate::access::{AccountLoss, PREDICTION_TIME, PredictedApiAccess};
use crate::{AdminTask, Code, Principal, Result};

/// A write that has not been made yet.
#[derive(Debug)]
pub enum DraftedChange {
    /// With the clients at which it offers or withdraws a provider.
    Tenant(Box<TenantInput>, PutTenantQuery),
    Client(ClientId, Box<ClientPatch>),
    Account(UserId, AccountLoss),
}

/// What a [`DraftedChange`] does to access.
#[derive(Debug, Serialize)]
pub struct DraftedEffect {
    /// For the users of today.
    predicted: PredictedAccess,
    /// The APIs at which a user gains or loses access. `None` if the users could not be counted.
    apis: Option<Vec<PredictedApiAccess>>,
    /// The clients that begin to let in accounts that no administrator has created.
    openings: Vec<(ClientId, ConfigWarning<'static>)>,
}

impl DraftedEffect {
    /// Whether it is known that access stays as it is.
    pub fn is_none(&self) -> bool {
        self.predicted.is_unchanged()
            && self.apis.as_ref().is_some_and(Vec::is_empty)
            && self.openings.is_empty()
    }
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
    ) -> Result<DraftedEffect> {
        author.rights.check_task(AdminTask::Manage)?;
        let before = Arc::clone(author.rights.tenant(&self.plane.view(), slug)?);
        let (mut after, deadline) = (TenantEntry::clone(&before), Instant::now() + PREDICTION_TIME);
        match change {
            DraftedChange::Tenant(input, offers) => {
                after.tenant = Arc::new(self.draft_tenant(&author.rights, slug, *input)?);
                draft_offers(&before, &mut after, &offers);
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
                let author = author.account_in(&before);
                let predicted = self
                    .access
                    .predict_account_loss(&self.stores, &before, user, &loss, author, deadline)
                    .await;
                return Ok(DraftedEffect { predicted, apis: Some(Vec::new()), openings: Vec::new() });
            }
        }
        let predicted =
            self.access.predict(&self.stores, &before, &after, author.account_in(&before), deadline).await;
        let states = [&*before.tenant, &*after.tenant];
        let apis = self.access.predict_api_access(&self.stores, states, deadline).await;
        Ok(DraftedEffect { predicted, apis, openings: find_openings(&before, &after) })
    }
}

/// The offers of a new provider are left out, because no user is linked to it.
fn draft_offers(before: &TenantEntry, after: &mut TenantEntry, offers: &PutTenantQuery) {
    let providers = &before.tenant.settings.social_providers;
    let Some(provider) = offers.provider.as_ref().filter(|name| providers.contains_key(name.as_str())) else {
        return;
    };
    for (names, is_offered) in [(&offers.offer_at, true), (&offers.withdraw_from, false)] {
        for name in names.as_deref().unwrap_or_default().split(',') {
            let Some(old) = before.clients.get(name) else { continue };
            let mut client = Client::clone(old);
            client.providers.retain(|own| own != provider);
            client.providers.extend(is_offered.then(|| provider.clone()));
            after.clients.insert(old.client_id.clone(), Arc::new(client));
        }
    }
}

fn find_openings(before: &TenantEntry, after: &TenantEntry) -> Vec<(ClientId, ConfigWarning<'static>)> {
    let [old_tenant, new_tenant] = [before, after].map(|entry| json!(ShownTenant(Arc::clone(&entry.tenant))));
    let mut openings = Vec::new();
    for (client_id, new) in &after.clients {
        let Some(old) = before.clients.get(client_id) else { continue };
        if !(Arc::ptr_eq(&before.tenant, &after.tenant) && Arc::ptr_eq(old, new)) {
            let [old, new] = [old, new].map(|client| json!(ShownClient::from(client)));
            let opening = find_new_opening((&old_tenant, &old), (&new_tenant, &new));
            openings.extend(opening.map(|warning| (client_id.clone(), warning)));
        }
    }
    openings
}
