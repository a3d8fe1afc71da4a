//! Deletes expired rows of all tenants in a database. The statements can be repeated and interrupted at any time.
//! Each is a separate job, so that a failing one does not stop the others.

use std::sync::Arc;
use std::time::Duration;

use hellojohn_control::Timestamp;
use sqlx::Executor as _;

use super::jobs::{DatabaseJob, JobTurn};
use super::with_tokens::{delete_families, delete_users};
use crate::database::Database;
use crate::error::StoreError;
use crate::pg::audit::retention::{
    AuditRetention, DELETE_EVENTS, DELETE_HASHES, DELETE_USES, TENANTS_WITH_EVENTS, TENANTS_WITH_HASHES,
    TENANTS_WITH_USES,
};
use crate::pg::rows::to_db_before;
use crate::pg::users::last_uses::{BEGIN_READING_USES, LOCK_LAST_USES, READ_USES};

/// Most rows that one statement changes. A full portion means that there may be more.
const PORTION: u64 = 1000;

/// As [`PORTION`], for users. Each takes rows of some dozen tables with it.
const USERS: u64 = 200;

/// An audit row has the time of its node, and is committed a while later. No row of this age is still to come.
const AUDIT_SETTLES: Duration = Duration::from_secs(10 * 60);

/// How long an expired family is kept, so that reuse of an old token is still recognised.
const KEEP_FAMILIES: Duration = Duration::from_secs(24 * 60 * 60);

/// How long an expired code is kept, so that its second use is still recognised.
const KEEP_CODES: Duration = Duration::from_secs(24 * 60 * 60);

/// How long a device still learns that its request has expired.
const KEEP_DEVICE_REQUESTS: Duration = Duration::from_secs(10 * 60);

/// How long a mail that was given up can be inspected.
const KEEP_DEAD_MAILS: Duration = Duration::from_secs(7 * 24 * 60 * 60);

/// How long a user's page shows what became of a mail.
const KEEP_MAIL_LOG: Duration = Duration::from_secs(30 * 24 * 60 * 60);

/// How long a user sees an impersonation on the account pages.
const KEEP_IMPERSONATIONS: Duration = Duration::from_secs(90 * 24 * 60 * 60);

/// How long the user exists whom the console makes for "Try it".
const KEEP_TEST_USERS: Duration = Duration::from_secs(24 * 60 * 60);

/// How long a redirect URI is listed after its last use.
const KEEP_USED_URIS: Duration = Duration::from_secs(90 * 24 * 60 * 60);

/// How long a finished check of a client keeps a new leader from repeating it.
const KEEP_BULK_CHANGES: Duration = Duration::from_secs(90 * 24 * 60 * 60);

/// Well beyond the longest life of an access token, which is a day.
const KEEP_CLIENT_REVOCATIONS: Duration = Duration::from_secs(30 * 24 * 60 * 60);

/// How long the rows of an identity source or a SAML party stay after their last change. Those of a removed one never change.
const KEEP_SOURCE_ROWS: Duration = Duration::from_secs(90 * 24 * 60 * 60);

/// How long a change of the master keys lists each backup that needs the old keys.
const KEEP_BACKUP_RECORDS: Duration = Duration::from_secs(365 * 24 * 60 * 60);

/// For sealed successors, which must not stay long after their overlap.
const OFTEN: Duration = Duration::from_secs(5);

/// For rows that do no harm while they stay.
const NOW_AND_THEN: Duration = Duration::from_secs(60);

/// One kind of rows that expire.
#[derive(Debug, Clone)]
pub struct Sweep {
    /// The kind as in metrics: `overlaps`, `families`.
    pub kind: &'static str,
    job: DatabaseJob,
    statement: &'static str,
    /// Runs before the statement, with the same `$1`.
    opening: Option<&'static str>,
    /// How long a row is kept after it expires.
    keep: Duration,
    /// For rows that tenants keep for different times: the statement that lists the tenants, and their times.
    by_tenant: Option<(&'static str, Arc<AuditRetention>)>,
}

impl Sweep {
    /// Whether it must go by [`Database::overlap_time`].
    pub fn ends_overlaps(&self) -> bool {
        self.statement == CLEAR_OVERLAPS
    }

    const fn after(mut self, opening: &'static str) -> Self {
        self.opening = Some(opening);
        self
    }
}

macro_rules! sweep {
    ($kind:literal, $statement:expr, $keep:expr) => {
        sweep!($kind, $statement, $keep, NOW_AND_THEN, PORTION)
    };
    ($kind:literal, $statement:expr, $keep:expr, $every:expr, $portion:expr) => {
        Sweep {
            kind: $kind,
            job: DatabaseJob { name: concat!("sweep.", $kind), every: $every, portion: $portion },
            statement: $statement,
            opening: None,
            keep: $keep,
            by_tenant: None,
        }
    };
}

/// DELETE has no LIMIT. With `IN` in place of the array, stale statistics make it repeat the subquery for each row.
macro_rules! delete {
    ($table:literal) => {
        delete!($table, "expires_at <= $1")
    };
    ($table:literal, $expired:literal) => {
        concat!(
            "DELETE FROM ",
            $table,
            " WHERE ctid = ANY (ARRAY(SELECT ctid FROM ",
            $table,
            " WHERE ",
            $expired,
            " LIMIT $2 FOR UPDATE SKIP LOCKED))"
        )
    };
}

/// Ends a statement of `with_tokens`. The tokens count only in a full portion, which must show as full.
macro_rules! count_portion {
    () => {
        "SELECT 1 FROM portion WHERE NOT is_token OR (SELECT count(*) FROM portion) = $2"
    };
}

/// Deletes the due rows `s`, except those that are needed until a later time. These get that time in `$column`, so that
/// no run reads them before. Both count towards the portion.
macro_rules! delete_or_postpone {
    ($table:literal, $due_at:literal, $column:literal, $needed_until:literal) => {
        concat!(
            "WITH due AS (SELECT s.ctid AS place, (",
            $needed_until,
            ") AS needed_until FROM ",
            $table,
            " s WHERE ",
            $due_at,
            " <= $1 LIMIT $2 FOR UPDATE OF s SKIP LOCKED), postponed AS (UPDATE ",
            $table,
            " s SET ",
            $column,
            " = due.needed_until FROM due WHERE s.ctid = due.place AND due.needed_until > $1), \
            deleted AS (DELETE FROM ",
            $table,
            " s USING due WHERE s.ctid = due.place AND (due.needed_until > $1) IS NOT TRUE) \
            SELECT 1 FROM due"
        )
    };
}

// A logout finds its work by this row, so it stays while tokens of the session live. Nobody knows how long a SAML party
// keeps its own session, so a week is assumed.
const SWEEP_BROWSER_SESSIONS: &str = delete_or_postpone!(
    "browser_sessions",
    "COALESCE(s.kept_until, s.expires_at)",
    "kept_until",
    "CASE WHEN s.revoked_at IS NULL THEN GREATEST( \
        (SELECT max(f.expires_at) FROM token_families f \
            WHERE f.tenant = s.tenant AND f.browser_session = COALESCE(s.sid, s.id) AND f.revoked_at IS NULL), \
        (SELECT s.expires_at + interval '168 hours' FROM saml_sessions p \
            WHERE p.tenant = s.tenant AND p.user_id = s.user_id AND p.sid IN (s.id, s.sid) LIMIT 1)) END"
);

// A party stays as long as the row of its browser session, whose own sweep may be behind.
const SWEEP_SAML_SESSIONS: &str = delete_or_postpone!(
    "saml_sessions",
    "s.expires_at",
    "expires_at",
    "SELECT GREATEST(b.expires_at, b.kept_until, $1) + interval '24 hours' FROM browser_sessions b \
        WHERE b.tenant = s.tenant AND b.user_id = s.user_id AND s.sid IN (b.id, b.sid) AND b.revoked_at IS NULL LIMIT 1"
);

// The key of an organization that a revocation covers would work again without it.
const SWEEP_CLIENT_REVOCATIONS: &str = delete!(
    "client_revocations",
    "revoked_at <= $1 AND NOT EXISTS (SELECT FROM organization_keys k WHERE k.tenant = client_revocations.tenant \
        AND client_revocations.client_uuid IN (k.client_uuid, repeat('0', 32)::uuid) \
        AND k.created_at <= client_revocations.revoked_at AND k.expires_at > $1)"
);

/// All rows that expire, and the reading of last uses from the audit log.
pub const SWEEPS: [Sweep; 44] = [
    // Sealed successors of refresh tokens whose overlap has ended.
    sweep!("overlaps", CLEAR_OVERLAPS, Duration::ZERO, OFTEN, PORTION),
    sweep!("events", delete!("events"), Duration::ZERO),
    sweep!("denials", delete!("denied_jti"), Duration::ZERO),
    sweep!("families", DELETE_FAMILIES, KEEP_FAMILIES).after(LOCK_LAST_USES),
    sweep!("mfa_tokens", delete!("mfa_tokens"), Duration::ZERO),
    sweep!("enrolments", delete!("totp_enrolments"), Duration::ZERO),
    sweep!("trusted_devices", delete!("trusted_devices"), Duration::ZERO),
    sweep!("mail_tokens", delete!("mail_tokens"), Duration::ZERO),
    sweep!("mails", delete!("mail_outbox", "dead_at <= $1 OR expires_at <= $1"), KEEP_DEAD_MAILS),
    sweep!("mail_log", delete!("mail_log", "created_at <= $1"), KEEP_MAIL_LOG),
    sweep!("organization_invitations", delete!("organization_invitations"), Duration::ZERO),
    sweep!("organization_keys", delete!("organization_keys"), Duration::ZERO),
    sweep!("organization_join_requests", delete!("organization_join_requests"), Duration::ZERO),
    sweep!("provider_tests", delete!("provider_tests"), Duration::ZERO),
    sweep!("provider_failures", delete!("provider_failures"), Duration::ZERO),
    sweep!("membership_requests", delete!("membership_requests"), Duration::ZERO),
    sweep!("known_devices", delete!("known_devices"), Duration::ZERO),
    sweep!("browser_sessions", SWEEP_BROWSER_SESSIONS, Duration::ZERO),
    sweep!("impersonations", delete!("impersonations"), KEEP_IMPERSONATIONS),
    sweep!("codes", delete!("authorization_codes"), KEEP_CODES),
    sweep!("device_requests", delete!("device_requests"), KEEP_DEVICE_REQUESTS),
    sweep!("pushed_requests", delete!("pushed_requests"), Duration::ZERO),
    sweep!("assertions", delete!("client_assertions"), Duration::ZERO),
    sweep!("attempts", delete!("finished_attempts"), Duration::ZERO),
    sweep!("provider_logins", delete!("provider_logins"), Duration::ZERO),
    sweep!("form_answers", delete!("form_answers"), Duration::ZERO),
    sweep!("kept_forms", delete!("kept_forms"), Duration::ZERO),
    sweep!("saml_sessions", SWEEP_SAML_SESSIONS, Duration::ZERO),
    sweep!("scim_users", ERASE_DELETED, Duration::ZERO, NOW_AND_THEN, USERS),
    sweep!("test_users", DELETE_TEST_USERS, KEEP_TEST_USERS, NOW_AND_THEN, USERS),
    sweep!("sent_codes", delete!("sent_codes"), Duration::ZERO),
    sweep!("sign_up_codes", delete!("sign_up_codes"), Duration::ZERO),
    sweep!("sms", delete!("sms_outbox"), Duration::ZERO),
    sweep!("webhook_messages", delete!("webhook_outbox"), Duration::ZERO),
    sweep!("pending_audit", delete!("pending_audit"), Duration::ZERO),
    sweep!("sms_counters", delete!("sms_counters"), Duration::ZERO),
    sweep!("used_uris", delete!("used_uris", "last_used_at <= $1"), KEEP_USED_URIS),
    sweep!("client_revocations", SWEEP_CLIENT_REVOCATIONS, KEEP_CLIENT_REVOCATIONS),
    sweep!("saml_metadata", delete!("saml_metadata", "checked_at <= $1"), KEEP_SOURCE_ROWS),
    sweep!("directory_errors", delete!("directory_errors", "failed_at <= $1"), KEEP_SOURCE_ROWS),
    sweep!(
        "bulk_changes",
        delete!("bulk_changes", "due_at IS NULL AND progressed_at <= $1"),
        KEEP_BULK_CHANGES
    ),
    // Each directory has a job of its own, and so has SCIM in each database.
    sweep!("jobs", delete!("jobs", "name NOT LIKE 'sweep.%' AND next_at <= $1"), KEEP_SOURCE_ROWS),
    // The last good backup with each set of master keys stays.
    sweep!(
        "backups",
        delete!(
            "backups",
            "made_at <= $1 AND EXISTS (SELECT FROM backups later \
             WHERE later.made_at > backups.made_at AND later.key_ids = backups.key_ids AND later.is_complete)"
        ),
        KEEP_BACKUP_RECORDS
    ),
    sweep!("audited_uses", READ_USES, AUDIT_SETTLES).after(BEGIN_READING_USES),
];

// A family stays until its last use is stored.
const DELETE_FAMILIES: &str = concat!(
    delete_families!(
        "SELECT place, tenant, id FROM (SELECT ctid AS place, * FROM token_families WHERE expires_at <= $1 \
            ORDER BY expires_at LIMIT $2 FOR UPDATE SKIP LOCKED) expired WHERE api_key_hash IS NOT NULL \
            OR store_last_use(tenant, user_id, client_id, last_use_of_family(tenant, id, created_at, refreshed_at))"
    ),
    count_portion!()
);

// Accounts that their SCIM source has deleted, unless an administrator has enabled them since.
const ERASE_DELETED: &str = concat!(
    delete_users!(
        "SELECT u.ctid, u.tenant, u.id FROM scim_users s JOIN users u ON u.tenant = s.tenant AND u.id = s.user_id \
            WHERE s.erase_at <= $1 AND u.status = 'disabled' LIMIT $2 FOR UPDATE OF u SKIP LOCKED"
    ),
    count_portion!()
);

const DELETE_TEST_USERS: &str = concat!(
    delete_users!(
        "SELECT ctid, tenant, id FROM users WHERE email_key = 'test-user@hellojohn.example' AND created_at <= $1 \
            LIMIT $2 FOR UPDATE SKIP LOCKED"
    ),
    count_portion!()
);

const CLEAR_OVERLAPS: &str = "UPDATE refresh_tokens SET successor_sealed = NULL, overlap_until = NULL \
    WHERE ctid = ANY (ARRAY(SELECT ctid FROM refresh_tokens WHERE overlap_until <= $1 LIMIT $2 FOR UPDATE SKIP LOCKED))";

/// Security events that are older than the retention, the hashes that lead to them, and the last uses.
fn events(retention: &Arc<AuditRetention>) -> [Sweep; 3] {
    let by_tenant =
        |list: &'static str, sweep: Sweep| Sweep { by_tenant: Some((list, Arc::clone(retention))), ..sweep };
    [
        by_tenant(TENANTS_WITH_EVENTS, sweep!("audit_events", DELETE_EVENTS, Duration::ZERO)),
        by_tenant(TENANTS_WITH_HASHES, sweep!("former_emails", DELETE_HASHES, Duration::ZERO)),
        by_tenant(TENANTS_WITH_USES, sweep!("last_uses", DELETE_USES, Duration::ZERO)),
    ]
}

impl Database {
    /// Those of [`SWEEPS`] that are due. With a `retention`, also the removal of older security events. One cheap
    /// statement when none is due.
    ///
    /// # Errors
    /// `Unavailable`, also for a database that lacks the migration.
    pub async fn due_sweeps(
        &self,
        retention: Option<&Arc<AuditRetention>>,
    ) -> Result<Vec<Sweep>, StoreError> {
        let mut all = Vec::from(SWEEPS);
        if let Some(retention) = retention.filter(|retention| !retention.keeps_everything()) {
            all.extend(events(retention));
        }
        let names: Vec<&'static str> = all.iter().map(|sweep| sweep.job.name).collect();
        let due = self.due_jobs(&names).await?;
        Ok(all.into_iter().filter(|sweep| due.iter().any(|name| name == sweep.job.name)).collect())
    }

    /// Deletes a portion of the rows that have expired at `now`, if it is due and no other node is doing it. Locked
    /// rows are left for the next run.
    ///
    /// # Errors
    /// What the database refuses. Nothing was removed then, and the sweep stays due. A time-out halves its portion.
    pub async fn sweep(&self, sweep: &Sweep, now: Timestamp) -> Result<JobTurn, StoreError> {
        let before = to_db_before(now, sweep.keep);
        self.run_portion(sweep.job, async |connection, limit| {
            if let Some((list, retention)) = &sweep.by_tenant {
                return Box::pin(retention.delete_portion(connection, (*list, sweep.statement), now, limit))
                    .await;
            }
            if let Some(opening) = sweep.opening {
                connection.execute(sqlx::query(opening).bind(before).persistent(false)).await?;
            }
            // Planned each time, because a plan that was made for a small table would read a large one completely.
            let query = sqlx::query(sweep.statement).bind(before).bind(limit).persistent(false);
            Ok(connection.execute(query).await?.rows_affected())
        })
        .await
    }
}
