//! The clients that are connected to a user's account.

use hellojohn_control::{ClientId, ScopeName, Timestamp};
use hellojohn_domain::sessions::refresh_token::RevocationReason;
use uuid::Uuid;

use super::OwnAccountService;
use crate::audit::{AccountAction, AccountEvent, AuditOutcome, Requester};
use crate::tokens::authenticator::token_user_of;
use crate::{Code, Principal, Result};

/// A client that may act for a user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConnectedApp {
    /// Id of the client document.
    pub uuid: Uuid,
    /// The client's name in the tenant.
    pub client_id: ClientId,
    /// The name to show.
    pub name: String,
    /// Its scopes, with their descriptions.
    pub scopes: Vec<(ScopeName, String)>,
    /// Since when it is connected.
    pub since: Timestamp,
}

impl OwnAccountService {
    /// Lists at most `limit` clients that have a consent of the account or live tokens for it, ordered by id, after `after`.
    /// Deleted clients are left out.
    ///
    /// # Errors
    /// `invalid_token`, `storage_unavailable`.
    pub async fn list_connected_apps(
        &self,
        principal: &Principal,
        after: Option<Uuid>,
        limit: usize,
    ) -> Result<Vec<ConnectedApp>> {
        let token_user = token_user_of(principal)?;
        let view = self.0.plane.view();
        let entry = view.tenant(&token_user.tenant).ok_or(Code::InvalidToken)?;
        let (now, mut after, mut apps) = (self.0.clock.now(), after, Vec::new());
        let mut work = self.0.stores.read(&entry.tenant).await?;
        while apps.len() < limit {
            let found = work.consents().connections(token_user.user, now, after, limit).await?;
            let Some(last) = found.last() else { break };
            after = Some(last.client_uuid);
            for connection in found {
                let client = entry.clients.values().find(|client| client.id == connection.client_uuid);
                let Some(client) = client else { continue };
                let described = entry.scopes.scopes.iter();
                let described = described.filter(|known| connection.scopes.contains(&known.name));
                apps.push(ConnectedApp {
                    uuid: client.id,
                    client_id: client.client_id.clone(),
                    name: client.name.clone(),
                    scopes: described.map(|known| (known.name.clone(), known.description.clone())).collect(),
                    since: connection.since,
                });
            }
        }
        work.commit().await?;
        apps.truncate(limit);
        Ok(apps)
    }

    /// Revokes the consent for a client and its refresh tokens. Idempotent; works for a deleted client, too. The user's browser
    /// sessions stay.
    ///
    /// # Errors
    /// `invalid_token`; `storage_unavailable`, and then nothing was revoked.
    pub async fn disconnect_app(
        &self,
        requester: &Requester,
        principal: &Principal,
        client_id: &ClientId,
    ) -> Result<()> {
        let (token_user, mut work) = self.begin(principal).await?;
        // Locks the account first. A code that the client redeems meanwhile either finishes before, or finds no consent.
        work.users().find_for_update(token_user.user).await?;
        let (now, reason) = (self.0.clock.now(), RevocationReason::ConsentRevoked);
        let revoked = work.consents().revoke(token_user.user, client_id, now).await?;
        let ended =
            work.refresh_tokens().revoke_families_of_pair(token_user.user, client_id, now, reason).await?;
        if !revoked && ended == 0 {
            return Ok(work.commit().await?);
        }
        let event = AccountEvent {
            requester,
            action: AccountAction::DisconnectApp,
            outcome: AuditOutcome::Ok,
            tenant: &token_user.tenant,
            actor: Some(token_user.user),
            target: Some(token_user.user.0),
            client_id: Some(client_id.as_str()),
        };
        self.0.stores.commit_with_audit(work, &[event]).await
    }
}
