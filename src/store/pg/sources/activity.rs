//! What providers, directories and SCIM sources have done lately. Counts stop at a limit, so a large source answers quickly.

use hellojohn_control::Timestamp;
use hellojohn_control::documents::{SourceKind, Tenant};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_domain::sources::activity::{ProvisionedGroup, ProvisionedUser, SourceActivity, SourceFailure};
use sqlx::{query, query_as};
use time::OffsetDateTime;
use uuid::Uuid;

use crate::error::StoreError;
use crate::pg::rows::{from_db, to_db};
use crate::pg::statement::statement;
use crate::unit_of_work::UnitOfWork;

/// The count of a source's users stops here.
pub const MAX_COUNTED_USERS: i64 = 10_000;
/// The count of a group's members stops here.
pub const MAX_COUNTED_MEMBERS: i64 = 1_000;
/// Most characters of an error that are kept. A directory chooses a part of the text.
const MAX_ERROR: usize = 500;

/// The identity sources of the unit of work's tenant.
#[derive(Debug)]
pub struct SourceActivities<'a>(pub(crate) &'a mut UnitOfWork);

// With `=` the planner could choose the index of the source, and read all of its links.
const NOTE_PROVIDER: &str = "UPDATE identities SET last_used_at = $4 WHERE tenant = $1 AND user_id = $2 AND provider IS NOT DISTINCT FROM $3";
const NOTE_DIRECTORY: &str = "UPDATE directory_entries SET last_used_at = $4 WHERE tenant = $1 AND user_id = $2 AND directory IS NOT DISTINCT FROM $3";

const LAST_LOGIN: &str = "SELECT max(last_used_at) FROM identities WHERE tenant = $1 AND user_id = $2 AND provider IS NOT DISTINCT FROM $3";

const OF_PROVIDER: &str = "SELECT count(*), (SELECT max(last_used_at) FROM identities WHERE tenant = $1 AND provider = $2) \
    FROM (SELECT 1 FROM identities WHERE tenant = $1 AND provider = $2 LIMIT $3) counted";
const OF_DIRECTORY: &str = "SELECT count(*), (SELECT max(last_used_at) FROM directory_entries WHERE tenant = $1 AND directory = $2) \
    FROM (SELECT 1 FROM directory_entries WHERE tenant = $1 AND directory = $2 LIMIT $3) counted";
const OF_SCIM: &str = "SELECT count(*), NULL::timestamptz \
    FROM (SELECT 1 FROM scim_users WHERE tenant = $1 AND source = $2 AND erase_at IS NULL LIMIT $3) counted";

const NOTE_ERROR: &str = "INSERT INTO directory_errors (tenant, directory, message, failed_at) VALUES ($1, $2, $3, $4) \
    ON CONFLICT (tenant, directory) DO UPDATE SET message = $3, failed_at = $4";
const FORGET_ERROR: &str = "DELETE FROM directory_errors WHERE tenant = $1 AND directory = $2";
// A later login hides the error, so that a login need not delete it.
const LAST_ERROR: &str = "SELECT message, failed_at FROM directory_errors \
    WHERE tenant = $1 AND directory = $2 AND failed_at >= COALESCE($3, failed_at)";

const RECENT_USERS: &str = "SELECT user_id, name_key, erase_at IS NULL AND attributes->>'active' IS DISTINCT FROM 'false', updated_at \
    FROM scim_users WHERE tenant = $1 AND source = $2 ORDER BY updated_at DESC LIMIT 10";
const RECENT_GROUPS: &str = "SELECT COALESCE(attributes->>'displayName', name_key), \
        (SELECT count(*) FROM (SELECT 1 FROM scim_members m WHERE m.tenant = $1 AND m.group_id = g.id LIMIT $3) counted), updated_at \
    FROM (SELECT * FROM scim_groups WHERE tenant = $1 AND source = $2 ORDER BY updated_at DESC LIMIT 50) g \
    ORDER BY updated_at DESC, name_key";

impl SourceActivities<'_> {
    /// Notes a login at a provider or directory. Other login methods cost no statement. Lock the account's row first.
    pub async fn note_login(
        &mut self,
        tenant: &Tenant,
        user: UserId,
        first: &FirstFactor,
        now: Timestamp,
    ) -> Result<(), StoreError> {
        let (sql, id) = match first {
            FirstFactor::Provider(name) => (NOTE_PROVIDER, tenant.source_id(SourceKind::Provider, name)),
            FirstFactor::Directory(name) => (NOTE_DIRECTORY, tenant.source_id(SourceKind::Directory, name)),
            _ => return Ok(()),
        };
        statement!(self.0, "sources.note_login", query(sql), [user.0, id, to_db(now)], execute).map(drop)
    }

    /// The user's last login at the provider with this id.
    pub async fn last_login_at_provider(
        &mut self,
        user: UserId,
        provider: &str,
    ) -> Result<Option<Timestamp>, StoreError> {
        let (last,): (Option<OffsetDateTime>,) =
            statement!(self.0, "sources.last_login", query_as(LAST_LOGIN), [user.0, provider], fetch_one)?;
        Ok(last.map(from_db))
    }

    /// Keeps the error of the directory with this id, or with `None` forgets its last one.
    pub async fn note_directory_error(
        &mut self,
        id: &str,
        error: Option<&str>,
        now: Timestamp,
    ) -> Result<(), StoreError> {
        let Some(error) = error else {
            return statement!(self.0, "sources.forget_error", query(FORGET_ERROR), [id], execute).map(drop);
        };
        let message: String = error.chars().filter(|sign| !sign.is_control()).take(MAX_ERROR).collect();
        statement!(self.0, "sources.note_error", query(NOTE_ERROR), [id, message, to_db(now)], execute)
            .map(drop)
    }

    /// The activity of the source with this id.
    pub async fn read(&mut self, kind: SourceKind, id: &str) -> Result<SourceActivity, StoreError> {
        let sql = match kind {
            SourceKind::Provider => OF_PROVIDER,
            SourceKind::Directory => OF_DIRECTORY,
            SourceKind::Scim => OF_SCIM,
        };
        let (users, last_login): (i64, Option<OffsetDateTime>) =
            statement!(self.0, "sources.read", query_as(sql), [id, MAX_COUNTED_USERS], fetch_one)?;
        let mut activity = SourceActivity {
            kind: kind.as_str().to_owned(),
            users,
            last_login_at: last_login.map(from_db),
            ..SourceActivity::default()
        };
        if kind == SourceKind::Directory {
            let error: Option<(String, OffsetDateTime)> = statement!(
                self.0,
                "sources.last_error",
                query_as(LAST_ERROR),
                [id, last_login],
                fetch_optional
            )?;
            activity.last_error = error.map(|(message, at)| SourceFailure { at: from_db(at), message });
        }
        if kind == SourceKind::Scim {
            activity.recent_users = self.read_recent_users(id).await?;
            activity.recent_groups = self.read_recent_groups(id).await?;
            let of_users = activity.recent_users.first().map(|user| user.updated_at);
            activity.last_sync_at =
                of_users.max(activity.recent_groups.first().map(|group| group.updated_at));
        }
        Ok(activity)
    }

    async fn read_recent_users(&mut self, source: &str) -> Result<Vec<ProvisionedUser>, StoreError> {
        let rows: Vec<(Uuid, String, bool, OffsetDateTime)> =
            statement!(self.0, "sources.recent_users", query_as(RECENT_USERS), [source], fetch_all)?;
        let user = |(id, name, active, at)| ProvisionedUser { id, name, active, updated_at: from_db(at) };
        Ok(rows.into_iter().map(user).collect())
    }

    async fn read_recent_groups(&mut self, source: &str) -> Result<Vec<ProvisionedGroup>, StoreError> {
        let rows: Vec<(String, i64, OffsetDateTime)> = statement!(
            self.0,
            "sources.recent_groups",
            query_as(RECENT_GROUPS),
            [source, MAX_COUNTED_MEMBERS],
            fetch_all
        )?;
        let group = |(name, members, at)| ProvisionedGroup { name, members, updated_at: from_db(at) };
        Ok(rows.into_iter().map(group).collect())
    }
}
