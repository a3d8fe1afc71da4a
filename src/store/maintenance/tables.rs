//! All tables of hellojohn. Backups, moves and restores know no others, and a test compares the lists with the schema.

use hellojohn_control::Slug;
use sqlx::Row as _;

use super::{MaintenanceConnection, NAME};
use crate::{Outage, StoreError};

/// The tables with rows of tenants. Each comes after those that it refers to.
pub(super) const COPIED: &[&str] = &[
    "tenant_lives",
    "users",
    "given_usernames",
    "import_states",
    "user_roles",
    "role_permissions",
    "mapped_roles",
    "membership_requests",
    "organizations",
    "organization_members",
    "organization_invitations",
    "organization_keys",
    "organization_domains",
    "organization_join_requests",
    "organization_removals",
    "provider_tests",
    "provider_failures",
    "bulk_changes",
    "consents",
    "terms_acceptances",
    "impersonations",
    "last_uses",
    "last_use_positions",
    "identities",
    "ended_identities",
    "apple_grants",
    "directory_entries",
    "directory_errors",
    "scim_users",
    "scim_groups",
    "scim_members",
    "provisioned_users",
    "provisioned_groups",
    "totp_factors",
    "totp_enrolments",
    "recovery_codes",
    "passkeys",
    "phone_numbers",
    "wrong_proofs",
    "pictures",
    "picture_objects",
    "saml_metadata",
    "used_uris",
    "tenant_stats",
    "audit_events",
    "former_emails",
    "events",
    "trusted_devices",
    "known_devices",
    "token_families",
    "refresh_tokens",
    "browser_sessions",
    "saml_sessions",
    "denied_jti",
    "client_revocations",
    "client_assertions",
    "authorization_codes",
    "device_requests",
    "pushed_requests",
    "finished_attempts",
    "provider_logins",
    "form_answers",
    "kept_forms",
    "mfa_tokens",
    "mail_tokens",
    "sent_codes",
    "sign_up_codes",
    "sms_counters",
    "webhook_states",
    "webhook_outbox",
    "mail_outbox",
    "mail_log",
    "sms_outbox",
    "logout_outbox",
    "logout_results",
];

/// These are copied once, at the end. With a row in `event_streams`, triggers would report every copied user as new.
/// With one in `provisioning_targets`, they would mark every copied user.
pub(super) const COPIED_LAST: &[&str] =
    &["pending_events", "event_streams", "provisioning_marks", "provisioning_targets"];

/// The tables that belong to a database as a whole.
const SHARED: &[&str] = &[
    "_sqlx_migrations",
    "additive_migrations",
    "database_identity",
    "database_owner",
    "node_heartbeats",
    "lost_time",
    "commit_probes",
    "jobs",
    "mail_servers",
    "backups",
    "pending_restores",
    "pending_audit",
    "tenant_moves",
    "move_changes",
];

/// A copy adds to these and deletes nothing. They hold evidence, revocations, and objects that wait for their deletion.
pub(super) const LASTING: &[&str] = &[
    "audit_events",
    "former_emails",
    "given_usernames",
    "denied_jti",
    "client_revocations",
    "client_assertions",
    "finished_attempts",
    "picture_objects",
];

/// Sessions, and the codes, links and cookies that lead to one.
pub(crate) const SESSIONS: &[&str] = &[
    "token_families",
    "refresh_tokens",
    "browser_sessions",
    "saml_sessions",
    "authorization_codes",
    "device_requests",
    "pushed_requests",
    "provider_logins",
    "form_answers",
    "kept_forms",
    "mfa_tokens",
    "mail_tokens",
    "organization_invitations",
    "organization_keys",
    "sent_codes",
    "sign_up_codes",
    "totp_enrolments",
    "trusted_devices",
];

/// The tables that the copy of a tenant covers.
pub fn tenant_tables() -> impl DoubleEndedIterator<Item = &'static str> {
    [COPIED, COPIED_LAST].concat().into_iter()
}

/// The tables that a backup covers.
pub fn all_tables() -> impl Iterator<Item = &'static str> {
    [COPIED, COPIED_LAST, SHARED].concat().into_iter()
}

/// The condition for a tenant's rows. Records and events of the control plane stay in the global database.
pub(super) fn owned_by(table: &str, tenant: &Slug) -> String {
    match table {
        "audit_events" => format!("tenant = '{tenant}' AND chain_seq IS NULL"),
        "pending_events" => format!("tenant = '{tenant}' AND NOT data ? 'change_id'"),
        _ => format!("tenant = '{tenant}'"),
    }
}

#[derive(Debug, Clone)]
pub(super) struct TableLayout {
    pub(super) name: &'static str,
    /// Without those that the database numbers itself.
    pub(super) columns: Vec<String>,
    pub(super) key: Vec<String>,
}

impl MaintenanceConnection {
    pub(super) async fn layout(&mut self, name: &'static str) -> Result<TableLayout, StoreError> {
        let statement = format!(
            "SELECT attname::text, attidentity = '', attnum = ANY (indkey) FROM pg_attribute \
             JOIN pg_index ON indrelid = attrelid AND indisprimary \
             WHERE attrelid = '{name}'::regclass AND attnum > 0 AND NOT attisdropped ORDER BY attnum"
        );
        let found: Vec<(String, bool, bool)> =
            self.rows(&statement, |row| Ok((row.try_get(0)?, row.try_get(1)?, row.try_get(2)?))).await?;
        let mut layout = TableLayout { name, columns: Vec::new(), key: Vec::new() };
        for (column, is_copied, is_key) in found {
            // A tenant may own this server, and the name goes into statements at another one.
            if !column.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_') {
                return Err(other_columns(name));
            }
            layout.key.extend(is_key.then(|| column.clone()));
            layout.columns.extend(is_copied.then_some(column));
        }
        Ok(layout)
    }
}

pub(super) fn other_columns(table: &str) -> StoreError {
    StoreError::unavailable(
        Outage::NotMigrated,
        NAME,
        format!("the columns of {table} differ between the databases"),
    )
}

/// The quoted names with commas between them, each after `prefix`.
pub(super) fn listed(prefix: &str, columns: &[String]) -> String {
    columns.iter().map(|column| format!("{prefix}\"{column}\"")).collect::<Vec<_>>().join(", ")
}
