//! Administer consents.

use hellojohn_control::{ClientId, ScopeName, Slug};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::oauth::consent::Consent;
use hellojohn_domain::sessions::refresh_token::RevocationReason;
use hellojohn_store::UnitOfWork;
use hellojohn_store::pg::oauth::consents::{ConsentReach, ConsentsOf};
use uuid::Uuid;

use super::UserService;
use crate::accounts::lookup::{find_user, lock_user};
use crate::audit::{AdminAction, AdminEvent, Administrator};
use crate::tokens::allowed_scopes;
use crate::{Code, Error, FieldError, Result};

/// Most scopes of a consent.
const MAX_SCOPES: usize = 256;

/// A user and a client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConsentKey {
    /// The tenant of both.
    pub tenant: Slug,
    /// The user.
    pub user: UserId,
    /// The client.
    pub client_id: ClientId,
}

/// Which consents are listed.
#[derive(Debug, Clone)]
pub struct ConsentSearch {
    pub user: Option<UserId>,
    pub client_id: Option<ClientId>,
    /// Whether revoked ones are left out.
    pub active_only: bool,
}

impl ConsentKey {
    fn object(&self) -> String {
        format!("{}/{}", self.user, self.client_id)
    }
}

impl UserService {
    /// Creates a consent or adds scopes to it. A revoked consent is replaced by one with these scopes only.
    ///
    /// # Errors
    /// `tenant_not_found`, `client_not_found`, `user_not_found`; `validation_failed` for a scope that the client does not have;
    /// `storage_unavailable`.
    pub async fn upsert_consent(
        &self,
        by: &Administrator,
        pair: &ConsentKey,
        scopes: &[ScopeName],
    ) -> Result<Consent> {
        let object = pair.object();
        let event = AdminEvent::of_tenant(by, AdminAction::UpsertConsent, &pair.tenant).to(&object);
        self.0.stores.audit_refusal(&event, self.try_upsert_consent(&event, pair, scopes).await).await
    }

    async fn try_upsert_consent(
        &self,
        event: &AdminEvent<'_>,
        pair: &ConsentKey,
        scopes: &[ScopeName],
    ) -> Result<Consent> {
        let entry = self.entry(event.by, &pair.tenant)?;
        let client = entry.clients.get(&pair.client_id).ok_or(Code::ClientNotFound)?;
        if scopes.is_empty() || scopes.len() > MAX_SCOPES {
            let message = format!("must name 1 to {MAX_SCOPES} scopes");
            return Err(Error::invalid_field("scopes", "out_of_range", message));
        }
        let allowed = allowed_scopes(&entry, client, scopes);
        let not_allowed = |(index, _): (usize, &ScopeName)| {
            let message = "the client or the tenant does not have this scope";
            FieldError::new(format!("scopes[{index}]"), "not_allowed", message)
        };
        let outside = scopes.iter().enumerate().filter(|(_, scope)| !allowed.contains(scope));
        let outside: Vec<FieldError> = outside.map(not_allowed).collect();
        if !outside.is_empty() {
            return Err(Error::invalid(outside));
        }
        let mut unique = scopes.to_vec();
        unique.sort();
        unique.dedup();
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        lock_user(&mut work, event.by, pair.user).await?;
        let document = (client.id, &client.client_id);
        let consent = work
            .consents()
            .upsert(pair.user, document, &unique, self.0.clock.now())
            .await?
            .ok_or(Code::UserNotFound)?;
        work.consents()
            .extend_to(pair.user, client.id, ConsentReach::Everywhere, &unique, self.0.clock.now())
            .await?;
        self.0.stores.commit_with_audit(work, &[*event]).await?;
        Ok(consent)
    }

    /// Lists at most `limit` consents of the tenant, ordered by account and client, after `after`.
    ///
    /// # Errors
    /// `tenant_not_found`, `client_not_found`, `storage_unavailable`.
    pub async fn list_consents(
        &self,
        by: &Administrator,
        tenant: &Slug,
        wanted: &ConsentSearch,
        after: Option<(UserId, Uuid)>,
        limit: usize,
    ) -> Result<Vec<Consent>> {
        let entry = self.entry(by, tenant)?;
        let client = wanted
            .client_id
            .as_ref()
            .map(|client_id| entry.clients.get(client_id).ok_or(Code::ClientNotFound));
        let of = match (wanted.user, client.transpose()?.map(|client| client.id)) {
            (None, None) => ConsentsOf::Tenant,
            (None, Some(client)) => ConsentsOf::Client(client),
            (Some(user), client) => ConsentsOf::User(user, client),
        };
        let mut work = self.0.stores.read(&entry.tenant).await?;
        let consents = work.consents().list(of, wanted.active_only, after, limit).await?;
        work.commit().await?;
        Ok(consents)
    }

    /// Lists at most `limit` consents of an account, after `after`.
    ///
    /// # Errors
    /// `tenant_not_found`, `user_not_found`, `storage_unavailable`.
    pub async fn list_consents_of_user(
        &self,
        by: &Administrator,
        tenant: &Slug,
        user: UserId,
        active_only: bool,
        after: Option<(UserId, Uuid)>,
        limit: usize,
    ) -> Result<Vec<Consent>> {
        let entry = self.entry(by, tenant)?;
        let mut work = self.0.stores.read(&entry.tenant).await?;
        find_user(&mut work, user).await?;
        let consents = work.consents().list(ConsentsOf::User(user, None), active_only, after, limit).await?;
        work.commit().await?;
        Ok(consents)
    }

    /// Revokes a consent and the user's sessions at the client. Idempotent; works for a deleted client, too.
    ///
    /// # Errors
    /// `tenant_not_found`, `user_not_found`, `storage_unavailable`.
    pub async fn revoke_consent(&self, by: &Administrator, pair: &ConsentKey) -> Result<()> {
        let object = pair.object();
        let event = AdminEvent::of_tenant(by, AdminAction::RevokeConsent, &pair.tenant).to(&object);
        self.0.stores.audit_refusal(&event, self.try_revoke_consent(&event, pair).await).await
    }

    async fn try_revoke_consent(&self, event: &AdminEvent<'_>, pair: &ConsentKey) -> Result<()> {
        let entry = self.entry(event.by, &pair.tenant)?;
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        lock_user(&mut work, event.by, pair.user).await?;
        work.consents().revoke(pair.user, &pair.client_id, self.0.clock.now()).await?;
        self.end_sessions_of_pair(event, work, pair).await
    }

    /// Deletes a consent and revokes the user's sessions at the client.
    pub async fn delete_consent(&self, by: &Administrator, pair: &ConsentKey) -> Result<()> {
        let object = pair.object();
        let event = AdminEvent::of_tenant(by, AdminAction::DeleteConsent, &pair.tenant).to(&object);
        self.0.stores.audit_refusal(&event, self.try_delete_consent(&event, pair).await).await
    }

    async fn try_delete_consent(&self, event: &AdminEvent<'_>, pair: &ConsentKey) -> Result<()> {
        let entry = self.entry(event.by, &pair.tenant)?;
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        lock_user(&mut work, event.by, pair.user).await?;
        work.consents().delete(pair.user, &pair.client_id).await?;
        self.end_sessions_of_pair(event, work, pair).await
    }

    async fn end_sessions_of_pair(
        &self,
        event: &AdminEvent<'_>,
        mut work: UnitOfWork,
        pair: &ConsentKey,
    ) -> Result<()> {
        let (now, reason) = (self.0.clock.now(), RevocationReason::ConsentRevoked);
        work.refresh_tokens().revoke_of_pair(pair.user, &pair.client_id, now, reason).await?;
        self.0.stores.commit_with_audit(work, &[*event]).await
    }
}
