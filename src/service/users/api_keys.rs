//! List the API keys of an account, and revoke one.

use hellojohn_api::operations::api_keys::ApiKeyBody;
use hellojohn_control::Slug;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::sessions::api_key::ApiKeyId;

use super::UserService;
use crate::Result;
use crate::accounts::lookup::{find_user, lock_user};
use crate::audit::{AdminAction, AdminEvent, Administrator};
use crate::sessions::api_keys::{ListedApiKeys, read_api_keys};

impl UserService {
    /// # Errors
    /// `tenant_not_found`, `user_not_found`, `storage_unavailable`.
    pub async fn api_keys_of_user(
        &self,
        by: &Administrator,
        tenant: &Slug,
        id: UserId,
    ) -> Result<Vec<ApiKeyBody>> {
        let entry = self.entry(by, tenant)?;
        let mut work = self.0.stores.read(&entry.tenant).await?;
        find_user(&mut work, id).await?;
        read_api_keys(&mut work, (&entry.tenant, id), ListedApiKeys::Live, self.0.clock.now()).await
    }

    /// Idempotent.
    ///
    /// # Errors
    /// `tenant_not_found`, `user_not_found`, `forbidden`, `storage_unavailable`.
    pub async fn revoke_api_key_of_user(
        &self,
        by: &Administrator,
        tenant: &Slug,
        id: UserId,
        key: ApiKeyId,
    ) -> Result<()> {
        let object = id.to_string();
        let event = AdminEvent::of_tenant(by, AdminAction::RevokeApiKey, tenant).to(&object);
        self.0.stores.audit_refusal(&event, self.try_revoke_api_key(&event, tenant, id, key).await).await
    }

    async fn try_revoke_api_key(
        &self,
        event: &AdminEvent<'_>,
        tenant: &Slug,
        id: UserId,
        key: ApiKeyId,
    ) -> Result<()> {
        let entry = self.entry(event.by, tenant)?;
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        lock_user(&mut work, event.by, id).await?;
        if !work.api_keys().revoke(id, key, self.0.clock.now()).await? {
            return Ok(());
        }
        self.0.stores.commit_with_audit(work, &[*event]).await
    }
}
