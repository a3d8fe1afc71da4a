//! When the hook for claims is called. No caller may hold a database connection meanwhile.
//!
//! A code exchange and a refresh decide, call the hook, and then decide again before they write. So a failure uses up nothing.
//! A login stores its session first, because the hook must be able to look up an account that the login has created.

use hellojohn_control::TenantEntry;
use hellojohn_control::documents::{Client, HookKind};
use hellojohn_domain::oauth::consent::ADMIN_SCOPE;

use crate::Result;
use crate::access::AllowedGrant;
use crate::hooks::{ClaimsRequest, HookCaller, HookValues};
use crate::sessions::Sessions;
use crate::tokens::rights_claims::RightsClaims;

/// Whether the tokens of this grant have a claim that the hook fills. Those with `sys:admin` have none, so that an
/// administrator can mend a dead hook.
pub(crate) fn uses_hook(entry: &TenantEntry, client: &Client, grant: &AllowedGrant) -> bool {
    entry.tenant.settings.hook(HookKind::Claims).is_some()
        && grant.scope().iter().all(|scope| scope.as_str() != ADMIN_SCOPE)
        && RightsClaims::of(entry, client, grant.scope()).of_hook().next().is_some()
}

impl Sessions {
    /// For a grant that [`uses_hook`]. Only values with a claim are kept, because users can export what their sessions store.
    ///
    /// # Errors
    /// `claims_unavailable`, `storage_unavailable`.
    pub(crate) async fn fetch_hook_values(
        &self,
        entry: &TenantEntry,
        request: ClaimsRequest<'_>,
    ) -> Result<HookValues> {
        Box::pin(async move {
            if self.administers_without_scope(request).await? {
                return Ok(HookValues::new());
            }
            let mut values = self.0.hooks.fetch_values(request).await?;
            let claims = RightsClaims::of(entry, request.client, request.grant.scope());
            values.retain(|name, _| claims.of_hook().any(|(_, mapped)| mapped == name));
            Ok(values)
        })
        .await
    }

    /// The token of a password login has all rights of its user, without the scope `sys:admin`.
    async fn administers_without_scope(&self, request: ClaimsRequest<'_>) -> Result<bool> {
        let ClaimsRequest { tenant, user, grant, .. } = request;
        if grant.is_delegated() {
            return Ok(false);
        }
        self.0.access.is_administrator(&mut self.0.stores.read(tenant).await?, user).await
    }

    pub(crate) fn hooks(&self) -> &HookCaller {
        &self.0.hooks
    }
}
