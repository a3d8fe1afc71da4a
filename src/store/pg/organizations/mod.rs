//! The organizations of a tenant.
//!
//! Order of locks: account, then organization, then token families. Several organizations by slug.
//!
//! The modules below have their members, invitations, keys and domains.

mod domains;
pub mod invitations;
mod joining;
mod keys;
pub mod list;
mod login_rules;
pub mod member_list;
pub mod members;
mod ownerships;
mod portions;
pub mod sso;

use hellojohn_domain::accounts::user::name_key;
use hellojohn_domain::organizations::{Organization, OrganizationId, OrganizationRef, OrganizationStatus};
use sqlx::postgres::PgRow;
use sqlx::types::Json;
use sqlx::{FromRow, Row as _, query, query_as};

use super::rows::{DomainRow, moment, parsed, to_db};
use super::statement::statement;
use crate::error::StoreError;
use crate::unit_of_work::UnitOfWork;

/// The organizations of the unit of work's tenant, and their members.
#[derive(Debug)]
pub struct OrganizationRows<'a>(pub(crate) &'a mut UnitOfWork);

/// The columns of `organizations o`. `custom` can take 16 KiB, but a row from which claims are made needs it.
macro_rules! organization_columns {
    () => {
        organization_columns!("o.custom")
    };
    (without custom) => {
        organization_columns!("'{}'::jsonb")
    };
    ($custom:literal) => {
        concat!(
            "o.id AS o_id, o.slug AS o_slug, o.name AS o_name, o.is_active AS o_is_active, o.require AS o_require, ",
            "o.is_suspended AS o_is_suspended, o.self_service_sso AS o_self_service_sso, o.max_members AS o_max_members, ",
            "o.logo_url AS o_logo_url, o.allow_impersonation AS o_allow_impersonation, ",
            $custom,
            " AS o_custom, o.created_at AS o_created_at, o.updated_at AS o_updated_at"
        )
    };
}
pub(super) use organization_columns;

impl DomainRow for Organization {
    fn read(row: &PgRow) -> sqlx::Result<Self> {
        let status = if row.try_get::<bool, _>("o_is_active")? {
            OrganizationStatus::Active
        } else if row.try_get::<bool, _>("o_is_suspended")? {
            OrganizationStatus::Suspended
        } else {
            OrganizationStatus::Disabled
        };
        let require: Option<Json<_>> = row.try_get("o_require")?;
        let custom: Json<_> = row.try_get("o_custom")?;
        Ok(Self {
            id: OrganizationId(row.try_get("o_id")?),
            slug: parsed(row, "o_slug")?,
            name: row.try_get("o_name")?,
            status,
            require: require.map(|Json(rule)| rule),
            custom: custom.0,
            self_service_sso: row.try_get("o_self_service_sso")?,
            allow_impersonation: row.try_get("o_allow_impersonation")?,
            max_members: row
                .try_get::<Option<i64>, _>("o_max_members")?
                .and_then(|most| most.try_into().ok()),
            logo_url: row.try_get("o_logo_url")?,
            created_at: moment(row, "o_created_at")?,
            updated_at: moment(row, "o_updated_at")?,
        })
    }
}

/// A row as a type of the domain, for `query_as`.
pub(super) struct OfDomain<T>(pub(super) T);

impl<T: DomainRow> FromRow<'_, PgRow> for OfDomain<T> {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        T::read(row).map(Self)
    }
}

macro_rules! select {
    ($rest:literal) => {
        concat!(
            "SELECT ",
            organization_columns!(),
            " FROM organizations o WHERE o.tenant = $1 AND NOT o.is_deleted AND ",
            $rest
        )
    };
}
const FIND_BY_ID: &str = select!("o.id = $2");
const FIND_BY_SLUG: &str = select!("o.slug = $2");
const LOCK_BY_ID: &str = select!("o.id = $2 FOR NO KEY UPDATE");
const LOCK_BY_SLUG: &str = select!("o.slug = $2 FOR NO KEY UPDATE");
// These two wait for each other. A login does not wait for other changes of the organization or of its members.
const BEGIN_LOGIN: &str = "SELECT FROM organizations WHERE tenant = $1 AND id = $2 FOR KEY SHARE";
const AWAIT_LOGINS: &str = "SELECT FROM organizations WHERE tenant = $1 AND id = $2 FOR UPDATE";

const INSERT: &str = "INSERT INTO organizations (tenant, id, name, name_key, is_active, require, custom, updated_at, \
    created_at, slug, is_suspended) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $8, $9, $10) ON CONFLICT DO NOTHING";
// The setting keeps the trigger from marking all members for outbound SCIM at once. A bulk change does that.
const UPDATE: &str = "UPDATE organizations SET name = $3, name_key = $4, is_active = $5, require = $6, custom = $7, \
    updated_at = $8, is_suspended = $9, self_service_sso = $10, max_members = $11, logo_url = $12, allow_impersonation = $13 \
    WHERE tenant = $1 AND id = $2 RETURNING set_config('hellojohn.marked_in_portions', id::text, true)";
// The previous release takes the row for a disabled organization.
const MARK_DELETED: &str = "UPDATE organizations SET is_deleted = true, is_active = false, \
    slug = 'deleted-' || replace(id::text, '-', '') \
    WHERE tenant = $1 AND id = $2 RETURNING set_config('hellojohn.marked_in_portions', id::text, true)";
const DELETE: &str = "DELETE FROM organizations WHERE tenant = $1 AND id = $2 AND is_deleted";

impl OrganizationRows<'_> {
    /// The organization with this id or slug.
    pub async fn find(&mut self, named: &OrganizationRef) -> Result<Option<Organization>, StoreError> {
        self.find_by([FIND_BY_ID, FIND_BY_SLUG], named).await
    }

    /// As [`Self::find`]. Other changes of the organization and of its members wait until the unit of work ends.
    pub async fn find_for_update(
        &mut self,
        named: &OrganizationRef,
    ) -> Result<Option<Organization>, StoreError> {
        self.find_by([LOCK_BY_ID, LOCK_BY_SLUG], named).await
    }

    /// Makes [`Self::await_logins`] wait until the unit of work ends. Read the organization afterwards.
    pub async fn begin_login(&mut self, id: OrganizationId) -> Result<(), StoreError> {
        statement!(self.0, "organizations.begin_login", query(BEGIN_LOGIN), [id.0], execute).map(drop)
    }

    /// Waits for the running logins at the organization's sources. New ones wait until the unit of work ends.
    pub async fn await_logins(&mut self, id: OrganizationId) -> Result<(), StoreError> {
        statement!(self.0, "organizations.await_logins", query(AWAIT_LOGINS), [id.0], execute).map(drop)
    }

    async fn find_by(
        &mut self,
        [by_id, by_slug]: [&'static str; 2],
        named: &OrganizationRef,
    ) -> Result<Option<Organization>, StoreError> {
        let found: Option<OfDomain<Organization>> = match named {
            OrganizationRef::Id(id) => {
                statement!(self.0, "organizations.find_by_id", query_as(by_id), [id.0], fetch_optional)?
            }
            OrganizationRef::Slug(slug) => statement!(
                self.0,
                "organizations.find_by_slug",
                query_as(by_slug),
                [slug.as_str()],
                fetch_optional
            )?,
        };
        Ok(found.map(|row| row.0))
    }

    /// Stores a new organization. False if its slug is taken. Call it before an account is locked.
    pub async fn insert(&mut self, organization: &Organization) -> Result<bool, StoreError> {
        self.0.lock_generation().await?;
        let Organization { id, slug, name, require, custom, created_at, .. } = organization;
        let (is_active, require) = (organization.is_active(), require.as_ref().map(Json));
        let is_suspended = organization.status == OrganizationStatus::Suspended;
        let done = statement!(
            self.0,
            "organizations.insert",
            query(INSERT),
            [
                id.0,
                name,
                name_key(name),
                is_active,
                require,
                Json(custom),
                to_db(*created_at),
                slug.as_str(),
                is_suspended
            ],
            execute
        )?;
        Ok(done.rows_affected() == 1)
    }

    /// Stores the fields that can change. The row must be locked. A new status needs its bulk change.
    pub async fn update(&mut self, organization: &Organization) -> Result<(), StoreError> {
        let Organization { id, name, require, custom, updated_at, .. } = organization;
        let (is_active, require) = (organization.is_active(), require.as_ref().map(Json));
        let is_suspended = organization.status == OrganizationStatus::Suspended;
        statement!(
            self.0,
            "organizations.update",
            query(UPDATE),
            [
                id.0,
                name,
                name_key(name),
                is_active,
                require,
                Json(custom),
                to_db(*updated_at),
                is_suspended,
                organization.self_service_sso,
                organization.max_members.map(i64::from),
                organization.logo_url.as_deref(),
                organization.allow_impersonation
            ],
            execute
        )
        .map(drop)
    }

    /// Hides the organization and frees its slug. A bulk change deletes its rows.
    pub async fn mark_deleted(&mut self, id: OrganizationId) -> Result<(), StoreError> {
        statement!(self.0, "organizations.mark_deleted", query(MARK_DELETED), [id.0], execute).map(drop)
    }

    /// Deletes the row of a deleted organization, with the memberships and invitations that are left.
    pub async fn remove(&mut self, id: OrganizationId) -> Result<(), StoreError> {
        statement!(self.0, "organizations.delete", query(DELETE), [id.0], execute).map(drop)
    }
}
