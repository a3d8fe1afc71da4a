//! The filters of a search for accounts.
//!
//! A filtered statement gets a common table expression named `users`, which hides the table. PostgreSQL inlines it, so it can
//! begin at the index of the search or at that of a filter. A search without filters keeps its statement.

use hellojohn_control::documents::{SourceKind, Tenant};
use hellojohn_control::{Slug, Timestamp};
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::accounts::user::name_key;
use hellojohn_domain::accounts::user_origin::UserOrigin;
use hellojohn_domain::organizations::OrganizationId;
use hellojohn_domain::roles::held_roles::{roles_that_give, stored_names};
use hellojohn_domain::roles::role::Role;
use hellojohn_domain::search_text::SearchWords;
use sqlx::postgres::{PgArguments, PgRow};
use sqlx::query::QueryAs;
use sqlx::{AssertSqlSafe, FromRow, Postgres};

use super::reach::SearchReach;
use crate::pg::accounts::users::user_columns;
use crate::pg::factors::tables::all_factors;
use crate::pg::rows::to_db;
use crate::pg::search_words::{shown_user_query, user_query};

/// `sys:admin`, and the name of each `TenantRole`. A range of the index would depend on the collation.
pub(super) const ADMINISTRATOR_ROLES: [&str; 6] = [
    Role::ADMIN,
    "sys:tenant-admin",
    "sys:tenant-users",
    "sys:tenant-support",
    "sys:tenant-auditor",
    "sys:tenant-impersonator",
];

/// In the locale C, `lower` changes only ASCII. The keys are in lower case in any locale, but have only the beginning of a name.
macro_rules! contains_text {
    ($text:literal) => {
        concat!(
            "(strpos(lower(concat_ws(' ', u.email, u.given_name, u.family_name)), ",
            $text,
            ") > 0 OR strpos(concat_ws(' ', u.email_key, u.given_key, u.family_key), ",
            $text,
            ") > 0)"
        )
    };
}
pub(crate) use contains_text;

/// A condition that an account must meet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum UserCriterion {
    /// Each begins a word of the name, the email address or a username. There must be at least one.
    Words(SearchWords),
    /// The same without usernames, which the members of an organization do not see.
    ShownWords(SearchWords),
    /// A part of the email address or the name, in any case.
    Contains(String),
    Email(Email),
    /// The part of the address after the `@`, as in [`Email::key`].
    Domain(String),
    /// In lower case.
    Username(String),
    /// The custom attribute has this value. Numbers and booleans are compared as texts.
    Custom {
        name: String,
        value: String,
    },
    /// It holds the role, directly or through a group.
    Role(Role),
    /// The same, and the role is a group.
    Group(Role),
    /// It holds the group or role directly.
    MemberOf(Role),
    /// It holds one of the groups or roles that are stored under these names.
    HoldsAny(Vec<String>),
    /// Whether it has `sys_admin` or a `sys:` role.
    Administrator(bool),
    /// It is a member of the organization.
    Organization(OrganizationId),
    /// It has the role in the organization that another criterion names, or else in any.
    OrganizationRole(String),
    /// It is linked to no source.
    Local,
    /// It is linked to the source with this name.
    Source(SourceKind, String),
    /// It is linked to a source of any kind with this name.
    AnySource(String),
    /// Whether it has an open invitation: a mailed link, but neither a password nor a login.
    Invited(bool),
    /// Whether it has TOTP, a passkey or a phone number.
    Mfa(bool),
    Origin(UserOrigin),
    /// It is a member of an organization, which may have created it.
    MemberOfUnknownOrigin,
    /// Whether it has a login method or a session of unknown provenance, and an organization's source may have made that.
    NeedsReview(bool),
    /// Includes accounts that never logged in.
    LastLoginBefore(Timestamp),
    /// Includes the time itself.
    LastLoginAfter(Timestamp),
    CreatedBefore(Timestamp),
    /// It was created before this time, and has not logged in since.
    InactiveSince(Timestamp),
}

// `?` stands for the criterion's parameter, `@` for the time, and `~` for the end of a subquery.
macro_rules! holds {
    () => {
        "EXISTS (SELECT 1 FROM live_roles(@) r WHERE r.tenant = $1 AND r.user_id = u.id AND r.role = ANY(?)~)"
    };
}
const HAS_ORGANIZATION_ROLE: &str = "EXISTS (SELECT 1 FROM organization_members m WHERE m.tenant = $1 AND m.user_id = u.id \
    AND (?)[2] = ANY(m.roles) AND (m.organization_id = nullif((?)[1], '')::uuid OR (?)[1] = '' \
    AND NOT (SELECT o.is_deleted FROM organizations o WHERE o.tenant = $1 AND o.id = m.organization_id))~)";
const OF_ORGANIZATION: &str = "EXISTS (SELECT 1 FROM organization_members m \
    WHERE m.tenant = $1 AND m.organization_id = ? AND m.user_id = u.id~)";
const LOCAL: &str = "u.directory IS NULL \
    AND NOT EXISTS (SELECT 1 FROM identities i WHERE i.tenant = $1 AND i.user_id = u.id~) \
    AND NOT EXISTS (SELECT 1 FROM scim_users s WHERE s.tenant = $1 AND s.user_id = u.id~)";
const OF_PROVIDER: &str =
    "EXISTS (SELECT 1 FROM identities i WHERE i.tenant = $1 AND i.user_id = u.id AND i.provider = ?~)";
const OF_SCIM: &str =
    "EXISTS (SELECT 1 FROM scim_users s WHERE s.tenant = $1 AND s.user_id = u.id AND s.source = ?~)";
const OF_ANY_SOURCE: &str = "(u.directory = (?)[2] \
    OR EXISTS (SELECT 1 FROM identities i WHERE i.tenant = $1 AND i.user_id = u.id AND i.provider = (?)[1]~) \
    OR EXISTS (SELECT 1 FROM scim_users s WHERE s.tenant = $1 AND s.user_id = u.id AND s.source = (?)[3]~))";
const MEMBER_OF_UNKNOWN_ORIGIN: &str = "u.account_origin = 'unknown' \
    AND EXISTS (SELECT 1 FROM organization_members m WHERE m.tenant = $1 AND m.user_id = u.id \
    AND NOT (SELECT o.is_deleted FROM organizations o WHERE o.tenant = $1 AND o.id = m.organization_id)~)";
// The parameter is `review_values`. A link at an organization's own provider is confined without a record.
// An older node starts sessions without a record, even for a confined password.
macro_rules! needs_review {
    () => {
        "(split_part(u.email_key, chr(64), 2) = ANY(?) AND (u.password_hash IS NOT NULL AND u.password_provenance IS NULL \
         OR EXISTS (SELECT 1 FROM passkeys p WHERE p.tenant = $1 AND p.user_id = u.id AND p.provenance IS NULL~) \
         OR EXISTS (SELECT 1 FROM identities i WHERE i.tenant = $1 AND i.user_id = u.id AND i.provenance IS NULL \
            AND concat('provider:', i.provider) <> ALL(?)~) \
         OR u.password_provenance ->> 'verified_by' = 'organization' AND EXISTS (\
            SELECT amr FROM browser_sessions s WHERE s.tenant = $1 AND s.user_id = u.id \
                AND s.provenance IS NULL AND s.revoked_at IS NULL AND s.amr[1] = 'pwd' \
            UNION ALL SELECT amr FROM token_families s WHERE s.tenant = $1 AND s.user_id = u.id \
                AND s.provenance IS NULL AND s.revoked_at IS NULL AND s.amr[1] = 'pwd')))"
    };
}
macro_rules! is_invited {
    () => {
        "(u.password_hash IS NULL AND u.last_login_at IS NULL \
         AND EXISTS (SELECT 1 FROM mail_tokens t WHERE t.tenant = $1 AND t.user_id = u.id AND t.purpose = 'reset'~))"
    };
}
macro_rules! has_factor {
    () => {
        concat!(
            "EXISTS (SELECT 1 FROM (",
            all_factors!("tenant, user_id", ""),
            ") f WHERE f.tenant = $1 AND f.user_id = u.id~)"
        )
    };
}

/// The organization's id or an empty text, and then the role. A role that the tenant has removed is left out.
pub(super) fn organization_role_values(
    tenant: &Tenant,
    criteria: &[UserCriterion],
    role: &str,
) -> Vec<String> {
    let id = criteria.iter().find_map(|criterion| match criterion {
        UserCriterion::Organization(id) => Some(id.0.to_string()),
        _ => None,
    });
    let mut values = vec![id.unwrap_or_default()];
    if tenant.settings.organizations.as_ref().is_some_and(|settings| settings.has_role(role)) {
        values.push(role.to_owned());
    }
    values
}

/// The domains of all sources and setup links of organizations, and the qualified ids of their providers.
fn review_values(tenant: &Tenant) -> Vec<String> {
    let (settings, mut domains, mut values) = (&tenant.settings, Vec::new(), Vec::new());
    for (name, own) in settings.social_providers.iter().filter(|(_, own)| own.organization.is_some()) {
        domains.extend([&own.hosted_domains, &own.trusted_email_domains]);
        values.push(SourceKind::Provider.qualify(&tenant.source_id(SourceKind::Provider, name)));
    }
    domains.extend(
        settings.directories.values().filter(|own| own.organization.is_some()).map(|own| &own.domains),
    );
    domains.extend(
        settings.scim_sources.values().filter(|own| own.organization.is_some()).map(|own| &own.domains),
    );
    domains.extend(
        settings.setup_links.values().filter(|own| own.organization.is_some()).map(|own| &own.domains),
    );
    values.extend(domains.into_iter().flatten().map(|domain| domain.to_ascii_lowercase()));
    values
}

impl UserCriterion {
    pub(super) fn has_words(&self) -> bool {
        matches!(self, Self::Words(_) | Self::ShownWords(_))
    }

    pub(super) fn words_query(&self, tenant: &Slug) -> Option<String> {
        match self {
            Self::Words(words) => Some(user_query(tenant, words)),
            Self::ShownWords(words) => Some(shown_user_query(tenant, words)),
            _ => None,
        }
    }

    /// Whether an index has its matches in the order of their addresses, so that a quick search reads only those.
    pub(super) fn has_ordered_index(&self) -> bool {
        matches!(self, Self::Domain(_))
    }

    pub(crate) fn condition(&self) -> &'static str {
        match self {
            // Unlike its operator, this function uses no index. `SearchReach` decides about that.
            Self::Words(_) | Self::ShownWords(_) => "ts_match_vq(u.search_words, ?::tsquery)",
            Self::Contains(_) => contains_text!("?"),
            // The collation is that of the indexes.
            Self::Email(_) => "u.email_key COLLATE \"C\" = ?",
            // `chr(64)` is the at sign, which has another meaning here.
            Self::Domain(_) => "split_part(u.email_key, chr(64), 2) = ?",
            Self::Username(_) => "u.username COLLATE \"C\" = ?",
            Self::Custom { .. } => "u.custom ->> (?)[1] = (?)[2]",
            Self::Role(_) | Self::Group(_) | Self::MemberOf(_) | Self::HoldsAny(_) => holds!(),
            Self::Administrator(true) => concat!("(u.sys_admin OR ", holds!(), ")"),
            Self::Administrator(false) => concat!("NOT u.sys_admin AND NOT ", holds!()),
            Self::Organization(_) => OF_ORGANIZATION,
            Self::OrganizationRole(_) => HAS_ORGANIZATION_ROLE,
            Self::Local => LOCAL,
            Self::Source(SourceKind::Provider, _) => OF_PROVIDER,
            Self::Source(SourceKind::Directory, _) => "u.directory = ?",
            Self::Source(SourceKind::Scim, _) => OF_SCIM,
            Self::AnySource(_) => OF_ANY_SOURCE,
            Self::Invited(true) => is_invited!(),
            Self::Invited(false) => concat!("NOT ", is_invited!()),
            Self::Mfa(true) => has_factor!(),
            Self::Mfa(false) => concat!("NOT ", has_factor!()),
            Self::Origin(_) => "u.account_origin = ?",
            Self::MemberOfUnknownOrigin => MEMBER_OF_UNKNOWN_ORIGIN,
            Self::NeedsReview(true) => needs_review!(),
            Self::NeedsReview(false) => concat!("NOT ", needs_review!()),
            Self::LastLoginBefore(_) => "(u.last_login_at IS NULL OR u.last_login_at < ?)",
            Self::LastLoginAfter(_) => "u.last_login_at >= ?",
            Self::CreatedBefore(_) => "u.created_at < ?",
            Self::InactiveSince(_) => "u.created_at < ? AND (u.last_login_at IS NULL OR u.last_login_at < ?)",
        }
    }
}

type SearchStatement<'q, Row> = QueryAs<'q, Postgres, Row, PgArguments>;

/// Criteria, and the tenant whose groups and sources they name.
#[derive(Clone, Copy)]
pub(super) struct SearchFilters<'a> {
    pub(crate) tenant: &'a Tenant,
    pub(super) criteria: &'a [UserCriterion],
    pub(crate) reach: &'a SearchReach,
    pub(crate) now: Timestamp,
}

impl<'a> SearchFilters<'a> {
    /// The statement over the accounts that meet the criteria. Bind its own parameters, then call [`Self::bind_to`].
    pub(super) fn narrow<Row: for<'r> FromRow<'r, PgRow>>(
        self,
        statement: &'static str,
    ) -> SearchStatement<'a, Row> {
        if self.criteria.is_empty() {
            return sqlx::query_as(statement);
        }
        // It is planned each time, because a small group needs another plan than a large one.
        sqlx::query_as::<Postgres, Row>(AssertSqlSafe(self.narrow_text(statement))).persistent(false)
    }

    pub(super) fn narrow_text(self, statement: &str) -> String {
        let mut last = (1..u8::MAX).take_while(|number| statement.contains(&format!("${number}"))).count();
        let (mut indexed, mut conditions) = (vec!["true".to_owned()], vec!["true".to_owned()]);
        let mut table = "users".to_owned();
        for criterion in self.criteria {
            let condition = criterion.condition();
            last += usize::from(condition.contains('?'));
            if criterion.has_words() && matches!(self.reach, SearchReach::Words) {
                // The words name the tenant. `OFFSET 0` hides the other indexes, whatever the statistics say.
                table = format!("(SELECT * FROM {table} u WHERE search_words @@ ${last}::tsquery OFFSET 0)");
                continue;
            }
            let list = if criterion.has_ordered_index() { &mut indexed } else { &mut conditions };
            list.push(condition.replace('?', &format!("${last}")));
        }
        let indexed = indexed.join(" AND ");
        // `OFFSET 0` keeps PostgreSQL from reading a whole table to answer for a few accounts.
        let fence =
            if matches!(self.reach, SearchReach::All | SearchReach::Words) { "" } else { " OFFSET 0" };
        let conditions =
            conditions.join(" AND ").replace('~', fence).replace('@', &format!("'{}'", self.now));
        let walk = statement.strip_prefix("SELECT ").and_then(|rest| rest.strip_suffix("LIMIT $6"));
        match (self.reach, walk) {
            // With `id = ANY`, stale statistics lead to a scan of the tenant.
            (SearchReach::Among(_), _) => format!(
                "WITH users AS MATERIALIZED (SELECT u.* FROM (SELECT DISTINCT unnest(${}::uuid[])) among (wanted), \
                 LATERAL (SELECT * FROM users WHERE tenant = $1 AND id BETWEEN wanted AND wanted ORDER BY id LIMIT 1) u \
                 WHERE {indexed} AND {conditions}) {statement}",
                last + 1
            ),
            (SearchReach::Window(rows), Some(walk)) => format!(
                "WITH users AS NOT MATERIALIZED (SELECT * FROM users u WHERE {indexed}) \
                 SELECT place, {}, is_match, is_last FROM (SELECT u.*, ({conditions}) IS TRUE AS is_match, \
                 row_number() OVER (ROWS UNBOUNDED PRECEDING) = {rows} AS is_last \
                 FROM (SELECT search_words, email_key, given_key, family_key, {walk} LIMIT {rows}) u) u WHERE is_match OR is_last LIMIT $6",
                user_columns!()
            ),
            _ => format!(
                "WITH users AS NOT MATERIALIZED (SELECT * FROM {table} u WHERE {indexed} AND {conditions}) {statement}"
            ),
        }
    }

    pub(super) fn bind_to<Row>(self, query: SearchStatement<'a, Row>) -> SearchStatement<'a, Row> {
        let Self { tenant, criteria, reach, .. } = self;
        let query = criteria.iter().fold(query, |query, criterion| match criterion {
            UserCriterion::Words(_) | UserCriterion::ShownWords(_) => {
                query.bind(criterion.words_query(&tenant.slug))
            }
            UserCriterion::Contains(text) => query.bind(name_key(text)),
            UserCriterion::Email(email) => query.bind(email.key()),
            UserCriterion::Username(name) | UserCriterion::Domain(name) => query.bind(name.as_str()),
            UserCriterion::Custom { name, value } => query.bind(vec![name.as_str(), value.as_str()]),
            UserCriterion::Group(name) if !tenant.settings.groups.contains_key(name.as_str()) => {
                query.bind(Vec::<String>::new())
            }
            UserCriterion::Role(name) | UserCriterion::Group(name) => {
                query.bind(roles_that_give(tenant, name.as_str()))
            }
            UserCriterion::MemberOf(name) => query.bind(stored_names(tenant, name.as_str())),
            UserCriterion::HoldsAny(names) => query.bind(names.clone()),
            UserCriterion::Administrator(_) => query.bind(Vec::from(ADMINISTRATOR_ROLES)),
            UserCriterion::Organization(id) => query.bind(id.0),
            UserCriterion::OrganizationRole(role) => {
                query.bind(organization_role_values(tenant, criteria, role))
            }
            UserCriterion::Source(kind, name) => query.bind(tenant.source_id(*kind, name)),
            UserCriterion::LastLoginBefore(time)
            | UserCriterion::LastLoginAfter(time)
            | UserCriterion::CreatedBefore(time)
            | UserCriterion::InactiveSince(time) => query.bind(to_db(*time)),
            UserCriterion::AnySource(name) => {
                query.bind(Vec::from(SourceKind::ALL.map(|kind| tenant.source_id(kind, name))))
            }
            UserCriterion::Origin(origin) => query.bind(origin.as_str()),
            UserCriterion::NeedsReview(_) => query.bind(review_values(tenant)),
            UserCriterion::Local
            | UserCriterion::Mfa(_)
            | UserCriterion::Invited(_)
            | UserCriterion::MemberOfUnknownOrigin => query,
        });
        if let SearchReach::Among(ids) = reach { query.bind(ids) } else { query }
    }
}
