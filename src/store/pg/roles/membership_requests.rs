//! The requests of users to join a group.

use std::collections::BTreeMap;

use hellojohn_control::Timestamp;
use hellojohn_domain::accounts::user::{User, UserId};
use sqlx::postgres::PgRow;
use sqlx::{FromRow, Row as _, query, query_as};
use uuid::Uuid;

use super::Roles;
use crate::error::StoreError;
use crate::pg::accounts::users::user_columns;
use crate::pg::rows::{DomainRow as _, moment, to_db};
use crate::pg::statement::statement;

/// A request that waits for its decision.
#[derive(Debug)]
pub struct MembershipRequest {
    pub id: Uuid,
    pub user: User,
    /// The present name of the group.
    pub group: String,
    /// The client that has refused the user.
    pub client_id: String,
    pub reason: Option<String>,
    pub created_at: Timestamp,
}

impl FromRow<'_, PgRow> for MembershipRequest {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        Ok(Self {
            id: row.try_get("request_id")?,
            user: User::read(row)?,
            group: row.try_get("role")?,
            client_id: row.try_get("client_id")?,
            reason: row.try_get("reason")?,
            created_at: moment(row, "requested_at")?,
        })
    }
}

const OF_USER: &str = "SELECT role, is_declined FROM membership_requests WHERE tenant = $1 AND user_id = $2 AND expires_at > $3";
const INSERT: &str = "INSERT INTO membership_requests (tenant, id, user_id, role, client_id, reason, created_at, expires_at) \
    VALUES ($1, $2, $3, $4, $5, $6, $7, $8)";

macro_rules! select_open {
    ($condition:literal) => {
        concat!(
            "SELECT u.*, q.id AS request_id, q.role, q.client_id, q.reason, q.created_at AS requested_at \
             FROM membership_requests q CROSS JOIN LATERAL (SELECT ",
            user_columns!(),
            " FROM users WHERE tenant = $1 AND id = q.user_id AND status = 'active') u \
             WHERE q.tenant = $1 AND q.expires_at > $2 AND NOT q.is_declined AND ",
            $condition
        )
    };
}
const OF_GROUPS: &str =
    select_open!("q.role = ANY($3) AND q.user_id <> $4 ORDER BY q.created_at, q.id LIMIT 200");
const FIND: &str = select_open!("q.id = $3");

const DELETE: &str = "DELETE FROM membership_requests WHERE tenant = $1 AND id = $2 AND NOT is_declined";
const DECLINE: &str =
    "UPDATE membership_requests SET is_declined = true WHERE tenant = $1 AND id = $2 AND NOT is_declined";

impl Roles<'_> {
    /// The groups that the user has asked for, and whether each request was declined.
    pub async fn requested_groups(&mut self, user: UserId) -> Result<BTreeMap<String, bool>, StoreError> {
        let now = to_db(self.now()?);
        let rows: Vec<(String, bool)> =
            statement!(self.0, "membership_requests.of_user", query_as(OF_USER), [user.0, now], fetch_all)?;
        let mut groups = BTreeMap::new();
        for (role, is_declined) in rows {
            groups.insert(self.present_name(&role)?, is_declined);
        }
        Ok(groups)
    }

    /// Stores a request. The account's row must be locked.
    pub async fn add_request(
        &mut self,
        request: &MembershipRequest,
        expires_at: Timestamp,
    ) -> Result<(), StoreError> {
        let MembershipRequest { id, user, group, client_id, reason, created_at } = request;
        statement!(
            self.0,
            "membership_requests.insert",
            query(INSERT),
            [*id, user.id.0, group, client_id, reason, to_db(*created_at), to_db(expires_at)],
            execute
        )
        .map(drop)
    }

    /// The oldest open requests for these groups, except the approver's own.
    pub async fn open_requests(
        &mut self,
        groups: &[&str],
        approver: UserId,
    ) -> Result<Vec<MembershipRequest>, StoreError> {
        let (names, now) = (self.stored_names(groups)?, to_db(self.now()?));
        let mut requests: Vec<MembershipRequest> = statement!(
            self.0,
            "membership_requests.of_groups",
            query_as(OF_GROUPS),
            [now, names, approver.0],
            fetch_all
        )?;
        for request in &mut requests {
            request.group = self.present_name(&request.group)?;
        }
        Ok(requests)
    }

    /// The request, if it is open.
    pub async fn find_request(&mut self, id: Uuid) -> Result<Option<MembershipRequest>, StoreError> {
        let now = to_db(self.now()?);
        let found: Option<MembershipRequest> =
            statement!(self.0, "membership_requests.find", query_as(FIND), [now, id], fetch_optional)?;
        let Some(mut request) = found else { return Ok(None) };
        request.group = self.present_name(&request.group)?;
        Ok(Some(request))
    }

    /// Records the decision. False if another one came first.
    pub async fn close_request(&mut self, id: Uuid, is_approved: bool) -> Result<bool, StoreError> {
        let close = if is_approved { DELETE } else { DECLINE };
        let done = statement!(self.0, "membership_requests.close", query(close), [id], execute)?;
        Ok(done.rows_affected() == 1)
    }
}
