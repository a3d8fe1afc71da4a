//! What a refresh writes. The usual one takes a single statement, and the others a transaction.

use hellojohn_control::TenantEntry;
use hellojohn_domain::events::NewEvent;
use hellojohn_domain::organizations::OrganizationId;
use hellojohn_domain::sessions::refresh_token::TokenFamily;
use hellojohn_store::pg::sessions::refresh_renewal::TokenRenewal;
use hellojohn_store::pg::sessions::refresh_rotation::{TokenReplacement, TokenRotation};
use hellojohn_store::{Database, UnitOfWork};

use crate::Result;
use crate::audit::{AccountEvent, AuditEvent as _};
use crate::hooks::HookValues;
use crate::sessions::Sessions;

/// What a refresh changes in its family.
pub(super) enum FamilyChange {
    Replace(TokenReplacement),
    Renew(TokenRenewal),
    /// A retry after the overlap.
    ReplaceUnused(TokenRenewal),
    /// A retry during the overlap.
    Nothing,
}

/// The session that a refresh writes to, and its audit event.
pub(super) struct RefreshedSession<'a> {
    pub(super) entry: &'a TenantEntry,
    pub(super) family: &'a TokenFamily,
    /// The session's new organization, if the refresh switches it.
    pub(super) switch: Option<OrganizationId>,
    /// What the hook for claims has supplied, if the tokens use it.
    pub(super) hook_values: Option<HookValues>,
    pub(super) event: AccountEvent<'a>,
    /// Whether the event gets a row, and a copy for log collectors. It is logged in any case.
    pub(super) is_audited: bool,
}

impl RefreshedSession<'_> {
    /// Stores what the refresh changes beside the token.
    async fn store_changes(&self, work: &mut UnitOfWork) -> Result<()> {
        if let Some(organization) = self.switch {
            work.refresh_tokens().switch_organization(self.family.id, organization).await?;
        }
        if let Some(values) = &self.hook_values {
            work.refresh_tokens().store_hook_values(self.family.id, values).await?;
        }
        Ok(())
    }
}

impl Sessions {
    /// False if the token was used or revoked since it was read.
    pub(super) async fn store_refresh(
        &self,
        database: &Database,
        session: &RefreshedSession<'_>,
        change: FamilyChange,
    ) -> Result<bool> {
        if let Some(organization) = session.switch {
            self.remember_switch(session, organization).await?;
        }
        match change {
            FamilyChange::Replace(replacement) => self.rotate_token(database, session, replacement).await,
            FamilyChange::Renew(renewal) => self.commit_without_rotation(session, Some(&renewal)).await,
            FamilyChange::ReplaceUnused(renewal) => {
                let is_replaced = self.commit_without_rotation(session, Some(&renewal)).await?;
                metrics::counter!("hellojohn_late_refresh_retries_total").increment(is_replaced.into());
                Ok(is_replaced)
            }
            FamilyChange::Nothing => self.commit_without_rotation(session, None).await,
        }
    }

    /// Makes the organization the client's choice in the family's browser session. This comes before the rotation, so that a
    /// failure leaves the token valid. In the rotation's transaction, it could deadlock with a logout.
    async fn remember_switch(
        &self,
        session: &RefreshedSession<'_>,
        organization: OrganizationId,
    ) -> Result<()> {
        Box::pin(async move {
            let (stores, tenant, family) = (&self.0.stores, &session.entry.tenant, session.family);
            let (Some(sid), client) = (family.browser_session, family.client_uuid) else { return Ok(()) };
            let found = stores.read(tenant).await?.browser_sessions().id_of(family.user_id, sid).await?;
            let Some(browser_session) = found else { return Ok(()) };
            let write = stores.write_once(tenant, async move |work| {
                work.browser_sessions().choose_organization(browser_session, client, organization).await
            });
            write.await
        })
        .await
    }

    async fn rotate_token(
        &self,
        database: &Database,
        session: &RefreshedSession<'_>,
        replacement: TokenReplacement,
    ) -> Result<bool> {
        let (stores, event) = (&self.0.stores, &session.event);
        let rotation =
            TokenRotation { replacement, event: stores.event_row(event), is_audited: session.is_audited };
        let events = if session.is_audited {
            stores.events_of_audit(event, &rotation.event)
        } else {
            Vec::from_iter(stores.event_of_account(event))
        };
        let is_rotated = if events.is_empty() && session.switch.is_none() && session.hook_values.is_none() {
            database.rotate_refresh_token(rotation).await?
        } else {
            self.rotate_in_transaction(session, rotation, events).await?
        };
        if is_rotated {
            event.log();
        }
        Ok(is_rotated)
    }

    async fn rotate_in_transaction(
        &self,
        session: &RefreshedSession<'_>,
        rotation: TokenRotation,
        events: Vec<NewEvent>,
    ) -> Result<bool> {
        Box::pin(async move {
            let mut work = self.0.stores.begin(&session.entry.tenant).await?;
            if !work.rotate_refresh_token(rotation).await? {
                return Ok(false);
            }
            session.store_changes(&mut work).await?;
            work.report_all(events);
            work.commit().await?;
            Ok(true)
        })
        .await
    }

    async fn commit_without_rotation(
        &self,
        session: &RefreshedSession<'_>,
        renewal: Option<&TokenRenewal>,
    ) -> Result<bool> {
        Box::pin(async move {
            let mut work = self.0.stores.begin(&session.entry.tenant).await?;
            let (stores, event) = (&self.0.stores, session.event);
            if let Some(renewal) = renewal
                && !work
                    .refresh_tokens()
                    .renew(renewal, session.is_audited.then_some(event.requester.ip))
                    .await?
            {
                return Ok(false);
            }
            session.store_changes(&mut work).await?;
            if session.is_audited {
                stores.commit_with_audit(work, &[event]).await?;
            } else {
                work.report_all(Vec::from_iter(stores.event_of_account(&event)));
                work.commit().await?;
                event.log();
            }
            Ok(true)
        })
        .await
    }
}
