//! What the database says about each account. The model does not predict these facts. It judges each change of them.

use std::collections::BTreeMap;

use serde::Deserialize;
use sqlx::PgConnection;

use super::rights::Names;
use crate::roles::tenant_roles::AUDITOR;

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub(super) struct StoredAccount {
    pub(super) email: String,
    pub(super) is_active: bool,
    pub(super) is_verified: bool,
    /// The email address is verified, and not only by a link that was opened outside the account's session.
    pub(super) is_proven: bool,
    pub(super) password_hash: Option<String>,
    /// The id of the factor.
    pub(super) totp: Option<String>,
    pub(super) passkeys: Names,
    /// The tenant's roles, with their expiries.
    pub(super) roles: BTreeMap<String, Option<i64>>,
    /// The roles in each organization.
    pub(super) memberships: BTreeMap<String, Names>,
    /// The subjects at providers.
    pub(super) links: Names,
}

impl StoredAccount {
    pub(super) fn has_role_in(&self, organization: &str, role: &str) -> bool {
        self.memberships.get(organization).is_some_and(|roles| roles.contains(role))
    }

    pub(super) fn may_invite(&self, organization: &str, role: &str) -> bool {
        self.is_active
            && (self.has_role_in(organization, "owner")
                || role != "owner" && self.has_role_in(organization, "billing"))
    }

    pub(super) fn is_administrator(&self) -> bool {
        self.roles.contains_key(AUDITOR)
    }

    pub(super) fn factors(&self) -> impl Iterator<Item = &String> {
        self.totp.iter().chain(&self.passkeys)
    }
}

/// By id.
pub(super) type StoredAccounts = BTreeMap<String, StoredAccount>;

/// Without that of support, which only `impersonations` uses.
pub(super) async fn read_accounts(connection: &mut PgConnection) -> StoredAccounts {
    const ACCOUNTS: &str = "SELECT COALESCE(json_object_agg(u.id, json_build_object( \
        'email', email, 'is_active', status = 'active', 'password_hash', password_hash, \
        'is_verified', email_verified, 'is_proven', email_verified AND owner_is_known IS NOT FALSE, \
        'totp', (SELECT id FROM totp_factors WHERE user_id = u.id), \
        'passkeys', ARRAY(SELECT get_byte(id, 15)::text FROM passkeys WHERE user_id = u.id), \
        'links', ARRAY(SELECT subject FROM identities WHERE user_id = u.id), \
        'roles', (SELECT COALESCE(json_object_agg(role, extract(epoch FROM expires_at)::bigint), '{}') \
            FROM user_roles WHERE user_id = u.id), \
        'memberships', (SELECT COALESCE(json_object_agg(o.slug, m.roles), '{}') \
            FROM organization_members m JOIN organizations o ON o.id = m.organization_id WHERE m.user_id = u.id) \
        )), '{}')::text FROM users u WHERE tenant = 'acme' AND email NOT LIKE '%@support.example'";
    let json: String = sqlx::query_scalar(ACCOUNTS).fetch_one(connection).await.unwrap();
    serde_json::from_str(&json).unwrap()
}
