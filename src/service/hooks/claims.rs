//! The hook that supplies values for claims. It decides nothing, so it is called only after the access decision.

use hellojohn_connectors::outbound::OutboundError;
use hellojohn_control::ScopeName;
use hellojohn_control::documents::{ClaimsFailureRule, Client, HookKind, Tenant};
use hellojohn_domain::accounts::user::User;
use serde::Serialize;
use serde_json::json;

use super::values::{HookValues, read_values};
use super::{HookCaller, RawResponse, count_call, note_failure};
use crate::access::AllowedGrant;
use crate::audit::Requester;
use crate::{Code, Error, Result};

/// A third of what a tenant can have, so that a hook that hangs for one client still serves the others.
const MAX_CALLS_OF_CLIENT: usize = 64;

/// Why tokens are made.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ClaimsTrigger {
    Login,
    Code,
    Refresh,
    Preview,
}

/// The tokens for which the hook is called.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ClaimsRequest<'a> {
    pub(crate) requester: &'a Requester,
    pub(crate) trigger: ClaimsTrigger,
    pub(crate) tenant: &'a Tenant,
    pub(crate) client: &'a Client,
    pub(crate) user: &'a User,
    pub(crate) grant: &'a AllowedGrant,
}

impl HookCaller {
    /// The values for tokens. After a failure with `onFailure: omit` there are none.
    ///
    /// # Errors
    /// `claims_unavailable`.
    pub(crate) async fn fetch_values(&self, request: ClaimsRequest<'_>) -> Result<HookValues> {
        self.call_for_values(request).await.or_else(|why| apply_failure_rule(request.tenant, &why))
    }

    /// The values, or why there are none.
    pub(crate) async fn call_for_values(
        &self,
        request: ClaimsRequest<'_>,
    ) -> std::result::Result<HookValues, String> {
        let ClaimsRequest { requester, trigger, tenant, client, user, grant } = request;
        let of_client =
            self.0.claims_calls_of_clients.try_acquire_for(client.id.to_string(), MAX_CALLS_OF_CLIENT);
        let Some(_places) = of_client.zip(self.0.claims_calls.try_acquire(&tenant.slug)) else {
            count_call(HookKind::Claims, "busy");
            return Err("too many calls wait for its response".to_owned());
        };
        let organization = grant
            .organization_claims()
            .map(|own| json!({"id": own.id.to_string(), "slug": own.slug.as_str(), "roles": own.roles}));
        let body = json!({
            "trigger": trigger,
            "client_id": client.client_id.as_str(),
            "scope": Vec::from_iter(grant.scope().iter().map(ScopeName::as_str)),
            "amr": grant.amr(),
            "impersonator_id": grant.impersonator().map(|by| by.id),
            "organization": organization,
            "user": {
                "id": user.id.to_string(),
                "email": (!user.email.is_placeholder()).then_some(user.email.as_str()),
                "email_verified": user.email_verified,
                "custom": user.custom,
            },
        });
        let response = Box::pin(self.post(tenant, HookKind::Claims, requester, body)).await;
        response
            .and_then(RawResponse::into_body)
            .and_then(|body| read_values(&body).map_err(OutboundError::Unusable))
            .inspect(|_| count_call(HookKind::Claims, "supplied"))
            .inspect_err(|error| note_failure(tenant, HookKind::Claims, error))
            .map_err(|error| error.to_string())
    }
}

/// What tokens get when the hook has failed.
///
/// # Errors
/// `claims_unavailable`, unless the tenant has `onFailure: omit`.
pub(crate) fn apply_failure_rule(tenant: &Tenant, why: &str) -> Result<HookValues> {
    let hook = tenant.settings.hooks.as_ref().and_then(|hooks| hooks.claims.as_ref());
    if hook.is_some_and(|hook| hook.on_failure == ClaimsFailureRule::Omit) {
        return Ok(HookValues::new());
    }
    let detail = "settings.hooks.claims has failed; try again later, and see the log line `a hook has failed` for the cause";
    Err(Error::new(Code::ClaimsUnavailable).detail(detail).context(why))
}
