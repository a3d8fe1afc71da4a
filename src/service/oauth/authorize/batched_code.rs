//! The code of a user who returns to an application: one statement, without a transaction around it.

use hellojohn_domain::oauth::authorization_code::AuthorizationCode;
use hellojohn_domain::sessions::refresh_token::TokenHash;
use hellojohn_store::pg::sessions::browser_sessions::UnlockedRoles;

use crate::Result;
use crate::access::{AccessRequest, AccountFacts, FactSource};
use crate::audit::{AccountEvent, AuditEvent as _};
use crate::oauth::OAuthService;

impl OAuthService {
    /// Stores the code and its audit row if the user gets in and has consented to its scope. False is no refusal:
    /// nothing was written, and the caller decides under the lock of the account.
    pub(super) async fn store_consented_code(
        &self,
        access: &AccessRequest<'_>,
        roles: Option<&UnlockedRoles>,
        hash: &TokenHash,
        code: &mut AuthorizationCode,
        event: &AccountEvent<'_>,
    ) -> Result<bool> {
        let stores = &self.0.stores;
        let row = stores.event_row(event);
        // Copies for log collectors need a transaction.
        if !stores.events_of_audit(event, &row).is_empty() {
            return Ok(false);
        }
        let Some(mut facts) =
            AccountFacts::known_in_tenant(access, roles.map(|roles| roles.held.clone().at(stores.now())))
        else {
            return Ok(false);
        };
        // Roles and memberships need no lock, because the exchange of the code checks them again.
        if access.needs_memberships() {
            facts = Box::pin(AccountFacts::read_alone(stores, access, Some(facts.roles))).await?;
        }
        let Ok(allowed) = self.0.access.check(FactSource::Known(&facts), access.clone()).await? else {
            return Ok(false);
        };
        code.organization = allowed.grant.organization();
        let database = stores.checked_database(&access.entry.tenant).await?;
        let is_stored = database.insert_code_if_consented(hash, code, access.user, row).await?;
        if is_stored {
            event.log();
        }
        Ok(is_stored)
    }
}
