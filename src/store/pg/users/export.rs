//! Reads everything that is stored of one user, without secrets and hashes.

use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::users::export::UserExport;
use serde_json::Value;
use sqlx::{AssertSqlSafe, Postgres, query_scalar};

use crate::error::StoreError;
use crate::pg::statement::statement;
use crate::unit_of_work::UnitOfWork;

/// Most rows of one table.
const MAX_ROWS: usize = 5000;

const OF_USER: &str = "user_id = $2";

// The rows of a deleted organization stay until a bulk change reaches them.
macro_rules! and_organization_exists {
    () => {
        " AND NOT (SELECT o.is_deleted FROM organizations o WHERE o.tenant = $1 AND o.id = organization_id)"
    };
}

// The IP address and the browser of an administrator are not the user's data.
const AUDIT_COLUMNS: &str = "at, action, outcome, reason, target, client_id, request_id, changes, \
    (actor = $1 || '/' || $2::text) IS TRUE AS by_user, \
    CASE WHEN actor = $1 || '/' || $2::text THEN ip END AS ip, \
    CASE WHEN actor = $1 || '/' || $2::text THEN user_agent END AS user_agent";

/// Table, columns and condition. The columns are named, so that a new secret stays out. The first one orders the rows.
const TABLES: &[(&str, &str, &str)] = &[
    (
        "users",
        "id, email, username, email_verified, given_name, family_name, picture, locale, custom, status, \
         sys_admin, directory, login_name, failed_logins, locked_until, owner_is_known, admin_block, \
         admin_block_at, created_at, updated_at, last_login_at, password_reset_at, device_notice_at, \
         must_change_password, valid_until, account_origin, password_provenance, email_provenance",
        "id = $2",
    ),
    ("import_states", "imported_at", OF_USER),
    ("user_roles", "granted_at, role, expires_at", OF_USER),
    ("mapped_roles", "source, role", OF_USER),
    ("membership_requests", "created_at, role, client_id, reason, is_declined, expires_at", OF_USER),
    (
        "organization_members",
        "created_at, (SELECT o.slug FROM organizations o WHERE o.tenant = $1 AND o.id = organization_id) AS \
         organization, roles, role_sources, source",
        concat!("user_id = $2", and_organization_exists!()),
    ),
    (
        "organization_invitations",
        "created_at, roles, expires_at",
        concat!(
            "email_key = (SELECT u.email_key FROM users u WHERE u.tenant = $1 AND u.id = $2 AND u.email_verified)",
            and_organization_exists!()
        ),
    ),
    (
        "organization_join_requests",
        "created_at, (SELECT o.slug FROM organizations o WHERE o.tenant = $1 AND o.id = organization_id) AS \
         organization, expires_at",
        concat!("user_id = $2", and_organization_exists!()),
    ),
    ("terms_acceptances", "accepted_at, version, url", OF_USER),
    ("last_uses", "used_at, client_id", OF_USER),
    ("consents", "granted_at, client_id, scopes, organization_scopes, updated_at, revoked_at", OF_USER),
    (
        "browser_sessions",
        "created_at, id, client_id, amr, auth_time, last_used_at, expires_at, revoked_at, revoke_reason, \
         ip, user_agent, chosen_organizations, provenance",
        OF_USER,
    ),
    (
        "token_families",
        "created_at, id, client_id, grant_type, origin, browser_session, resources, organization, amr, auth_time, expires_at, \
         revoked_at, revoke_reason, CASE WHEN amr[1] IS DISTINCT FROM 'urn:hellojohn:impersonation' THEN ip END AS ip, user_agent, \
         api_key_name, api_key_scopes, api_key_used_at, scope, refreshed_at, provenance, hook_values, audited_ip",
        OF_USER,
    ),
    ("impersonations", "created_at, id, impersonator_id, client_id, reason, expires_at, ended_at", OF_USER),
    ("saml_sessions", "created_at, party, is_provider, name_id, expires_at", OF_USER),
    (
        "identities",
        "linked_at, provider, issuer, subject, permanent_id, address_verified, last_profile, last_used_at, provenance",
        OF_USER,
    ),
    ("ended_identities", "ended_at, provider, issuer, subject, last_profile", OF_USER),
    ("apple_grants", "created_at, provider, app_id", "user_tenant = $1 AND user_id = $2"),
    ("directory_entries", "directory, entry_id, last_used_at, has_left", OF_USER),
    ("provisioned_users", "client_uuid, goal, remote, state, since", OF_USER),
    ("provisioning_marks", "client_uuid", OF_USER),
    ("scim_users", "created_at, source, external_id, attributes, updated_at, erase_at", OF_USER),
    (
        "scim_members",
        "group_id, (SELECT g.name_key FROM scim_groups g WHERE g.tenant = $1 AND g.id = group_id) AS \
         name",
        OF_USER,
    ),
    ("totp_factors", "created_at, address_verified, wrong_proofs, held_until, provenance", OF_USER),
    (
        "passkeys",
        "created_at, name, rp_id, transports, sign_count, address_verified, opened_alone, last_used_at, \
         second_factor_only, provenance",
        OF_USER,
    ),
    ("phone_numbers", "created_at, number, address_verified, provenance", OF_USER),
    ("pictures", "created_at, id, media_type", OF_USER),
    ("picture_objects", "id", "picture IN (SELECT id FROM pictures WHERE tenant = $1 AND user_id = $2)"),
    ("wrong_proofs", "wrong_proofs, held_until", OF_USER),
    ("trusted_devices", "created_at, expires_at", OF_USER),
    ("known_devices", "seen_at, expires_at", OF_USER),
    ("mail_tokens", "created_at, purpose, client_id, expires_at, invited_until", OF_USER),
    ("sent_codes", "created_at, purpose, recipient, wrong_codes, expires_at", OF_USER),
    ("mail_outbox", "created_at, kind, attempts, dead_at, dead_reason", OF_USER),
    ("mail_log", "created_at, kind, state, problem, tried_at", OF_USER),
    ("sms_outbox", "created_at, attempts", OF_USER),
    ("logout_outbox", "created_at, client_id, attempts", OF_USER),
    ("logout_results", "ended_at, client_uuid, has_failed", OF_USER),
    ("pending_events", "at, type, client_id, session_id, data", OF_USER),
    ("events", "at, type, client_id, session_id, data", OF_USER),
    ("audit_events", AUDIT_COLUMNS, "(actor = $1 || '/' || $2::text OR target = $2::text)"),
];

impl UnitOfWork {
    /// Needs a transaction, because a pooler keeps unnamed statements only within one.
    pub async fn export_user(&mut self, user: UserId) -> Result<UserExport, StoreError> {
        let (mut export, limit) = (UserExport::default(), MAX_ROWS + 1);
        for &(table, columns, condition) in TABLES {
            let select = format!("SELECT {columns} FROM {table} WHERE tenant = $1 AND {condition}");
            let sql = format!("SELECT to_jsonb(r) FROM ({select} ORDER BY 1 DESC LIMIT {limit}) r");
            // These rare statements must not push those of logins out of the connection's cache.
            let query = query_scalar::<Postgres, Value>(AssertSqlSafe(sql)).persistent(false);
            let mut rows: Vec<Value> = statement!(self, "users.export", query, [user.0], fetch_all)?;
            if rows.len() > MAX_ROWS {
                rows.truncate(MAX_ROWS);
                export.truncated.push(table);
            }
            export.data.insert(table, rows);
        }
        Ok(export)
    }
}
