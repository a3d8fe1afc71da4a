//! The hook that checks the password of an imported user.

use std::time::Duration;

use hellojohn_control::documents::{HookKind, Tenant};
use hellojohn_crypto::password::Password;
use hellojohn_domain::accounts::user::User;
use hellojohn_store::RequestScope;
use serde_json::json;
use tokio::time::{Instant, sleep_until};

use super::{HookCaller, TIMEOUT};
use crate::audit::Requester;

/// The least time of a refused login in a tenant with this hook. It covers a hash and a call that times out.
const REFUSAL_TIME: Duration = TIMEOUT.saturating_add(Duration::from_millis(500));

impl HookCaller {
    /// Whether the hook accepts the password. `None` if it has decided nothing.
    pub(crate) async fn check_password(
        &self,
        tenant: &Tenant,
        requester: &Requester,
        user: &User,
        typed: &Password,
    ) -> Option<bool> {
        let body = json!({
            "user": {
                "id": user.id.to_string(),
                "email": (!user.email.is_placeholder()).then_some(user.email.as_str()),
                "username": user.preferred_username(),
                "custom": user.custom,
            },
            "password": typed.expose_as_typed(),
        });
        // The former system may count wrong passwords.
        RequestScope::note_effect();
        let hook = (HookKind::Password, &self.0.password_calls);
        let response = Box::pin(self.ask_for_verdict(tenant, hook, requester, body)).await;
        response.ok().map(|response| response.allow)
    }

    /// Delays the refusal of a password login that started at `begun`. Otherwise the hook's time would show that the account
    /// exists. Without a free place it returns at once, so that refusals cannot fill the node.
    pub(crate) async fn delay_refusal(&self, tenant: &Tenant, begun: Instant) {
        if tenant.settings.hook(HookKind::Password).is_some()
            && let Some(_place) = self.0.delayed_refusals.try_acquire(&tenant.slug)
        {
            sleep_until(begun + REFUSAL_TIME).await;
        }
    }
}
