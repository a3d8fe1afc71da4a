//! The common exchange of a code: two batched statements, without a transaction around them.

use hellojohn_control::documents::ClientOrganizations;
use hellojohn_domain::events::NewEvent;
use hellojohn_domain::sessions::refresh_token::TokenHash;
use hellojohn_store::pg::oauth::codes::batched_redemption::RedeemedCode;
use hellojohn_store::pg::sessions::refresh_tokens::event_of_new_family;
use hellojohn_tasks::TaskContext;

use super::exchange_code::{
    CodeGrant, CodeRedemption, browser_grant, check_redeemer, check_usable, redemption_event,
};
use crate::Result;
use crate::access::{AccessPoint, AccountFacts, has_sso_only_provider};
use crate::audit::{AccountEvent, AuditEvent as _, Requester};
use crate::oauth::{OAuthService, Params};
use crate::request::login_target::TenantClient;
use crate::tokens::TokenSet;

impl OAuthService {
    /// Issues the tokens for a valid code. `None` is no refusal: nothing was written, and the caller decides under the lock of
    /// the account.
    pub(super) async fn exchange_unlocked(
        &self,
        requester: &Requester,
        tenant_client: &TenantClient,
        params: &Params,
        hash: TokenHash,
    ) -> Result<Option<TokenSet>> {
        let (stores, sessions) = (&self.0.stores, &self.0.sessions);
        let TenantClient { entry, client, .. } = tenant_client;
        // These need further statements, so the look-up would be in vain.
        if client.require_dpop
            || client.organizations != ClientOrganizations::Off
            || has_sso_only_provider(&entry.tenant)
        {
            return Ok(None);
        }
        let database = stores.checked_database(&entry.tenant).await?;
        let with_roles = sessions.expects_roles(AccessPoint::CodeExchange, entry, client);
        let Some(code) = database.find_unlocked_code(&entry.tenant.slug, hash, with_roles).await? else {
            return Ok(None);
        };
        let (read, now) = (&code.read, self.0.clock.now());
        check_redeemer(tenant_client, &read.code, CodeRedemption::Real, &requester.dpop, now)?;
        let session = check_usable(client, read, params, now).ok().and_then(|()| browser_grant(read, now));
        let Some((parent, browser_session)) = session else { return Ok(None) };
        let request = self.exchange_request(tenant_client, read, parent, requester.ip, now);
        let roles = code.roles.as_ref().map(|roles| roles.held.clone().at(now));
        let Some(facts) = AccountFacts::known(&request, roles.clone()) else { return Ok(None) };
        let Ok(allowed) = self.0.access.check_without_log(request, &facts) else { return Ok(None) };
        let granted = CodeGrant { grant: allowed.grant, browser_session };
        let opening = granted.into_family(&read.code, client, params, CodeRedemption::Real);
        let issued =
            sessions.issue_unstored_family(tenant_client, (&read.user, roles.as_ref()), opening, now)?;
        let Some((family, token, tokens)) = issued else { return Ok(None) };

        let event = redemption_event(requester, tenant_client, read.user.id);
        let event = AccountEvent { target: Some(family.id.0), ..event };
        let audit = stores.event_row(&event);
        let mut events = stores.events_of_audit(&event, &audit);
        if entry.tenant.settings.has_events() {
            let correlation_id = TaskContext::correlation_id().map(|id| id.to_string());
            events.push(NewEvent { correlation_id, ..event_of_new_family(&family) });
        }
        let hears_logout = client.backchannel_logout_uri.is_some();
        let redeemed = RedeemedCode { code, family, token, hears_logout, audit, events };
        if !database.redeem_unlocked_code(redeemed).await? {
            return Ok(None);
        }
        event.log();
        Ok(Some(tokens.counted()))
    }
}
