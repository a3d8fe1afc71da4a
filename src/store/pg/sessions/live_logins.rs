//! Pages through all sessions of a tenant, so that the caller can end those whose login method is closed.

use hellojohn_control::Timestamp;
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::organizations::OrganizationMembership;
use hellojohn_domain::roles::held_roles::HeldRoles;
use hellojohn_domain::sessions::refresh_token::RevocationReason;
use sqlx::postgres::PgRow;
use sqlx::{Row as _, query, query_as, query_scalar};
use uuid::Uuid;

use super::live_clients::LiveSessions;
use super::{browser_sessions, refresh_tokens};
use crate::error::StoreError;
use crate::pg::accounts::users::user_columns;
use crate::pg::rows::{DomainRow as _, from_columns, to_db};
use crate::pg::statement::statement;
use crate::unit_of_work::UnitOfWork;

/// The sessions of the unit of work's tenant.
#[derive(Debug)]
pub struct LiveLogins<'a>(pub(crate) &'a mut UnitOfWork);

/// How a session began.
#[derive(Debug)]
pub struct SessionOrigin {
    pub id: Uuid,
    pub user_id: Uuid,
    pub client_id: Option<String>,
    pub amr: Vec<String>,
    pub is_revoked: bool,
}

from_columns!(SessionOrigin: id, user_id, client_id, amr, is_revoked);

/// An account with its roles, its memberships of organizations, and the ids of the providers that it is linked to.
#[derive(Debug)]
pub struct AccountWithLinks {
    pub user: User,
    pub roles: HeldRoles,
    pub providers: Vec<String>,
    pub memberships: Vec<OrganizationMembership>,
}

// A page includes revoked sessions, so that no statement reads more rows than these.
macro_rules! page {
    ($table:literal) => {
        concat!(
            "SELECT id, user_id, client_id, amr, revoked_at IS NOT NULL AS is_revoked FROM ",
            $table,
            " WHERE tenant = $1 AND id > $2 ORDER BY id LIMIT 5000"
        )
    };
}
const OF_USERS: &str = "SELECT id, user_id, client_id, amr, false AS is_revoked FROM token_families \
    WHERE tenant = $1 AND user_id = ANY($2) AND client_uuid = ANY($3) AND revoked_at IS NULL";
macro_rules! begun_at {
    ($table:literal) => {
        concat!(
            "SELECT id FROM ",
            $table,
            " WHERE tenant = $1 AND amr[1] = ANY($2) AND revoked_at IS NULL AND expires_at > $3"
        )
    };
}
const ACCOUNTS: &str = concat!(
    "SELECT ",
    user_columns!(),
    ", held_roles($1, id) AS roles, \
     ARRAY(SELECT provider FROM identities WHERE tenant = $1 AND user_id = users.id AND provider IS NOT NULL) AS providers, \
     EXISTS (SELECT 1 FROM organization_members WHERE tenant = $1 AND user_id = users.id) AS is_member \
     FROM users WHERE tenant = $1 AND id = ANY($2)"
);

impl LiveLogins<'_> {
    /// The next sessions by id.
    pub async fn page(&mut self, kind: LiveSessions, after: Uuid) -> Result<Vec<SessionOrigin>, StoreError> {
        let page = match kind {
            LiveSessions::Families => page!("token_families"),
            LiveSessions::Browsers => page!("browser_sessions"),
        };
        statement!(self.0, "live_logins.page", query_as(page), [after], fetch_all)
    }

    /// The token families of these users at these clients, unless they are revoked.
    pub async fn families_of(
        &mut self,
        users: &[Uuid],
        clients: &[Uuid],
    ) -> Result<Vec<SessionOrigin>, StoreError> {
        statement!(self.0, "live_logins.families_of", query_as(OF_USERS), [users, clients], fetch_all)
    }

    /// The ids of the live sessions that began at the providers or directories with these names.
    pub async fn begun_at(
        &mut self,
        kind: LiveSessions,
        names: &[&str],
        now: Timestamp,
    ) -> Result<Vec<Uuid>, StoreError> {
        let select = match kind {
            LiveSessions::Families => begun_at!("token_families"),
            LiveSessions::Browsers => begun_at!("browser_sessions"),
        };
        statement!(self.0, "live_logins.begun_at", query_scalar(select), [names, to_db(now)], fetch_all)
    }

    /// These accounts, as far as they exist.
    pub async fn accounts(&mut self, users: &[Uuid]) -> Result<Vec<AccountWithLinks>, StoreError> {
        let now = self.0.roles().now()?;
        let read = |row: &PgRow| {
            let account = AccountWithLinks {
                user: User::read(row)?,
                roles: HeldRoles::read(row)?.at(now),
                providers: row.try_get("providers")?,
                memberships: Vec::new(),
            };
            Ok((account, row.try_get("is_member")?))
        };
        let rows = statement!(self.0, "live_logins.accounts", query(ACCOUNTS), [users], fetch_all)?;
        let mut accounts: Vec<(AccountWithLinks, bool)> = rows
            .iter()
            .map(read)
            .collect::<sqlx::Result<_>>()
            .map_err(|error| StoreError::from_sqlx("live_logins.accounts", &error))?;
        let members =
            accounts.iter_mut().filter_map(|(account, is_member)| is_member.then_some(account)).collect();
        self.0.organizations().fill_memberships(members).await?;
        Ok(accounts.into_iter().map(|(account, _)| account).collect())
    }

    /// Ends these sessions, and returns their number.
    pub async fn end(&mut self, kind: LiveSessions, ids: &[Uuid], now: Timestamp) -> Result<u64, StoreError> {
        let end = match kind {
            LiveSessions::Families => refresh_tokens::REVOKE_LISTED,
            LiveSessions::Browsers => browser_sessions::END_LISTED,
        };
        let reason = RevocationReason::Revoked.as_str();
        let ended: Vec<bool> =
            statement!(self.0, "live_logins.end", query_scalar(end), [ids, to_db(now), reason], fetch_all)?;
        Ok(self.0.count_ended_sessions(&ended))
    }
}
