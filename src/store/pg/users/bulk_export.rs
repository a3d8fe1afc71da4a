//! Reads all users of a tenant page by page, for a move to another installation.

use hellojohn_control::documents::Tenant;
use hellojohn_domain::accounts::user::{PasswordHash, User, UserId};
use hellojohn_domain::factors::mfa::SealedTotpSecret;
use hellojohn_domain::roles::held_roles::HeldRoles;
use sqlx::Row as _;
use sqlx::postgres::PgRow;
use sqlx::types::Json;
use uuid::Uuid;

use super::criteria::{SearchFilters, UserCriterion};
use super::reach::SearchReach;
use crate::error::StoreError;
use crate::pg::accounts::users::{Users, listed_users, user_columns};
use crate::pg::factors::tables::other_factors;
use crate::pg::organizations::OfDomain;
use crate::pg::rows::{DomainRow, read_row, to_db};

// A mapped role lasts as long as its source says so. An import would make it permanent.
const PAGE: &str = concat!(
    "SELECT ",
    user_columns!(),
    ", ARRAY(SELECT role FROM live_roles($4) r WHERE r.tenant = $1 AND r.user_id = u.id AND role NOT LIKE 'sys:%' \
        AND NOT EXISTS (SELECT FROM mapped_roles m WHERE m.tenant = $1 AND m.user_id = u.id AND m.role = r.role) \
        ORDER BY role COLLATE \"C\") AS roles, \
    (SELECT COALESCE(jsonb_object_agg(r.name, r.terms), '{}') FROM role_terms($1, u.id) r \
        WHERE jsonb_typeof(r.terms) = 'number') AS expiring, \
    NOT COALESCE(owner_is_known, import_digest IS NOT NULL) AND NOT COALESCE( \
        (SELECT address_verified IS NOT FALSE FROM totp_factors f WHERE f.tenant = $1 AND f.user_id = u.id), \
        (SELECT bool_and(address_verified) FROM passkeys p WHERE p.tenant = $1 AND p.user_id = u.id), \
        email_verified) AS is_unproven \
    FROM (SELECT * FROM users WHERE tenant = $1 AND id > $2 ORDER BY id LIMIT $3) u ORDER BY id"
);

const SECRETS: &str = concat!(
    "SELECT id, password_hash, directory IS NOT NULL AS is_of_directory, \
    (SELECT secret FROM totp_factors WHERE tenant = $1 AND user_id = u.id) AS totp, \
    EXISTS (",
    other_factors!("1", "WHERE tenant = $1 AND user_id = u.id"),
    ") AS has_other_factor FROM ",
    listed_users!()
);

/// A user, with the roles and groups that an import can give.
#[derive(Debug)]
pub struct UserWithRoles {
    pub user: User,
    pub roles: Vec<String>,
    /// All stored roles that have an expiry.
    pub expiring: HeldRoles,
    /// No owner is recorded, and the TOTP secret is unproven, or else a passkey. Without both, the email address is unconfirmed.
    pub is_unproven: bool,
}

/// What a user logs in with.
#[derive(Debug)]
pub struct StoredSecrets {
    pub user: UserId,
    pub password_hash: Option<PasswordHash>,
    pub totp: Option<SealedTotpSecret>,
    /// Whether the user has a passkey or a phone number.
    pub has_other_factor: bool,
    /// Whether a directory checks the password.
    pub is_of_directory: bool,
}

impl DomainRow for UserWithRoles {
    fn read(row: &PgRow) -> sqlx::Result<Self> {
        Ok(Self {
            user: User::read(row)?,
            roles: row.try_get("roles")?,
            expiring: row.try_get::<Json<HeldRoles>, _>("expiring")?.0,
            is_unproven: row.try_get("is_unproven")?,
        })
    }
}

impl DomainRow for StoredSecrets {
    fn read(row: &PgRow) -> sqlx::Result<Self> {
        Ok(Self {
            user: UserId(row.try_get("id")?),
            password_hash: row.try_get::<Option<_>, _>("password_hash")?.map(PasswordHash::new),
            totp: row.try_get::<Option<_>, _>("totp")?.map(SealedTotpSecret::new),
            has_other_factor: row.try_get("has_other_factor")?,
            is_of_directory: row.try_get("is_of_directory")?,
        })
    }
}

impl Users<'_> {
    /// The next users by id, of those that meet the criteria.
    pub async fn page_with_roles(
        &mut self,
        tenant: &Tenant,
        criteria: &[UserCriterion],
        after: Option<UserId>,
        limit: usize,
    ) -> Result<Vec<UserWithRoles>, StoreError> {
        let (now, reach) = (self.0.roles().now()?, SearchReach::All);
        let filters = SearchFilters { tenant, criteria, reach: &reach, now };
        let (connection, slug, call) = self.0.call("users.page_with_roles")?;
        let query = filters
            .narrow::<OfDomain<UserWithRoles>>(PAGE)
            .bind(slug.as_str())
            .bind(after.map_or(Uuid::nil(), |id| id.0))
            .bind(i64::try_from(limit).unwrap_or(i64::MAX))
            .bind(to_db(now));
        let rows = call.run(filters.bind_to(query).fetch_all(connection)).await?;
        Ok(rows.into_iter().map(|row| row.0).collect())
    }

    /// The secrets of those of these users that exist. No route may answer with them.
    pub async fn secrets(&mut self, ids: &[Uuid]) -> Result<Vec<StoredSecrets>, StoreError> {
        let (connection, tenant, call) = self.0.call("users.secrets")?;
        let query = sqlx::query(SECRETS).bind(tenant.as_str()).bind(ids);
        call.run(query.try_map(read_row).fetch_all(connection)).await
    }
}
