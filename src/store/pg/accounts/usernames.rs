//! Usernames of accounts. Each name is given once in a tenant, whatever becomes of the account.
//!
//! A name is reserved in both forms of [`LoginName`]. Version 0.3 reserves and reads only the spelling.

use std::collections::BTreeSet;

use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::accounts::login_name::LoginName;
use hellojohn_domain::accounts::user::{User, UserId};
use sqlx::postgres::PgRow;
use sqlx::{Postgres, Row as _};
use unicode_normalization::UnicodeNormalization as _;
use uuid::Uuid;

use super::users::user_columns;
use crate::error::StoreError;
use crate::pg::rows::{DomainRow as _, from_columns};
use crate::pg::statement::statement;
use crate::unit_of_work::UnitOfWork;

/// The usernames of the unit of work's tenant.
#[derive(Debug)]
pub struct Usernames<'a>(pub(crate) &'a mut UnitOfWork);

/// A name for an account that has none.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProposedUsername {
    /// The account.
    pub user: UserId,
    /// The name.
    pub name: String,
    /// The name instead if the account was imported.
    pub name_if_imported: String,
}

/// An account and its username.
#[derive(Debug, Clone, PartialEq, Eq)]
struct GivenUsername {
    id: Uuid,
    username: String,
}

from_columns!(GivenUsername: id, username);

// The account is locked first, so that no name is used up for one that is getting another name. Names are stored in
// the order of their digests, so that concurrent imports wait for each other and cannot deadlock. Of two accounts
// that want one name in the same statement, the first gets it.
const GIVE: &str = "WITH asked AS MATERIALIZED (\
        SELECT u.id, u.username, n, CASE WHEN u.import_digest IS NULL THEN name ELSE name_if_imported END AS name \
        FROM unnest($2::uuid[], $3::text[], $4::text[]) WITH ORDINALITY AS q (user_id, name, name_if_imported, n) \
        JOIN users u ON u.tenant = $1 AND u.id = user_id FOR NO KEY UPDATE OF u), \
    wanted AS (SELECT DISTINCT ON (name) id, name, sha256(convert_to(name, 'UTF8')) AS digest \
        FROM asked WHERE username IS NULL ORDER BY name, n), \
    free AS (INSERT INTO given_usernames AS g (tenant, digest, holder) SELECT $1, digest, id FROM wanted ORDER BY digest \
        ON CONFLICT (tenant, digest) DO UPDATE SET holder = g.holder WHERE g.holder = excluded.holder RETURNING digest), \
    named AS (UPDATE users u SET username = name FROM wanted JOIN free USING (digest) \
        WHERE u.tenant = $1 AND u.id = wanted.id RETURNING u.id, u.username) \
    SELECT id, username FROM asked WHERE username IS NOT NULL UNION ALL SELECT id, username FROM named";

// The update changes nothing. It counts a name that the user holds already.
const RESERVE: &str = "INSERT INTO given_usernames AS g (tenant, digest, holder) \
    SELECT $1, sha256(convert_to(name, 'UTF8')), id FROM unnest($2::text[], $3::uuid[]) AS q (name, id) ORDER BY 2 \
    ON CONFLICT (tenant, digest) DO UPDATE SET holder = g.holder WHERE g.holder = excluded.holder";

// Finds the attributes that version 0.3 has stored, by the index of the search. That index ignores accents too, so the caller
// compares the names. Without `MATERIALIZED`, PostgreSQL would read the tenant in the hope of an early match.
macro_rules! holders_of_attribute {
    ($names:literal) => {
        concat!(
            "unnest(",
            $names,
            ") AS name, LATERAL (WITH alike AS MATERIALIZED (SELECT tenant, id, custom FROM users \
             WHERE search_words @@ (SELECT quote_literal($1 || '=' || left(fold_text(name), 64))::tsquery)) \
             SELECT id, custom ->> 'preferred_username' AS attribute FROM alike WHERE tenant = $1 LIMIT 32) holders"
        )
    };
}

// The hidden length of `$3` keeps the cost below that of JIT.
const HOLDERS: &str = concat!(
    "SELECT name, holder FROM unnest($2::text[]) AS name \
     JOIN given_usernames ON tenant = $1 AND digest = sha256(convert_to(name, 'UTF8')) \
     UNION ALL SELECT attribute, id FROM ",
    holders_of_attribute!("(SELECT $3::text[])")
);

// `$3` is the spelling, `$4` the folded name, and `$5` that name decomposed. A reservation outlives its attribute, so the
// attribute is compared too. An attribute that is reserved for another user does not count.
const FIND_USER: &str = concat!(
    "WITH exact AS MATERIALIZED (SELECT coalesce(\
        (SELECT id FROM users WHERE tenant = $1 AND email_key = $2), \
        (SELECT id FROM users WHERE tenant = $1 AND username IS NOT NULL AND username COLLATE \"C\" = $3 \
            AND (directory IS NULL OR $6)), \
        (SELECT u.id FROM given_usernames g JOIN users u ON u.tenant = $1 AND u.id = g.holder \
            WHERE g.tenant = $1 AND g.digest = sha256(convert_to($3, 'UTF8')) AND (u.directory IS NULL OR $6) \
            AND lower((u.custom ->> 'preferred_username') COLLATE \"C\") = $3)) AS id), \
    similar_names AS (SELECT id FROM users WHERE tenant = $1 AND username IS NOT NULL AND username COLLATE \"C\" = $4 \
        UNION SELECT holder FROM given_usernames WHERE tenant = $1 AND digest = sha256(convert_to($4, 'UTF8')) \
        UNION SELECT id FROM ",
    holders_of_attribute!("ARRAY[$4::text, $5::text]"),
    ") SELECT is_exact, ",
    user_columns!(),
    " FROM (SELECT id, true FROM exact \
        UNION ALL SELECT id, false FROM similar_names WHERE (SELECT id FROM exact) IS NULL) found (wanted, is_exact), \
    LATERAL (SELECT * FROM users WHERE tenant = $1 AND id = wanted OFFSET 0) u \
    WHERE is_exact OR ((directory IS NULL OR $6) AND (username = $4 OR id = (SELECT holder FROM given_usernames \
        WHERE tenant = $1 AND digest = sha256(convert_to(lower((custom ->> 'preferred_username') COLLATE \"C\"), 'UTF8')))))"
);

fn reserved_forms(name: &LoginName) -> [&str; 2] {
    [name.spelling(), name.folded()]
}

/// The search does not normalize all scripts, for example Korean.
fn decompose(name: &LoginName) -> String {
    name.folded().nfd().collect()
}

impl Usernames<'_> {
    /// The user who logs in here with this email address, else with this name. A name never means a directory's user, whose
    /// password is not checked here.
    pub async fn find_login(
        &mut self,
        email: Option<&Email>,
        name: &LoginName,
    ) -> Result<Option<User>, StoreError> {
        self.find(email, name, false).await
    }

    /// The user with this name, also of a directory.
    pub async fn find_user(&mut self, name: &LoginName) -> Result<Option<User>, StoreError> {
        self.find(None, name, true).await
    }

    /// The user with exactly this spelling, else the only one whose name folds alike.
    async fn find(
        &mut self,
        email: Option<&Email>,
        name: &LoginName,
        includes_directories: bool,
    ) -> Result<Option<User>, StoreError> {
        let (connection, tenant, call) = self.0.call("usernames.find")?;
        let query = sqlx::query(FIND_USER)
            .bind(tenant.as_str())
            .bind(email.map(Email::key))
            .bind(name.spelling())
            .bind(name.folded())
            .bind(decompose(name))
            .bind(includes_directories)
            .try_map(|row: PgRow| Ok((row.try_get::<bool, _>("is_exact")?, User::read(&row)?)));
        let mut found: Vec<(bool, User)> = call.run(query.fetch_all(connection)).await?;
        found.retain(|(is_exact, user)| *is_exact || user.names().any(|own| name.matches(own)));
        Ok(found.pop().filter(|_| found.is_empty()).map(|(_, user)| user))
    }

    /// Those of these names that are taken, each with the id of its user if that was recorded. A name can occur several times,
    /// and so can names that only resemble one.
    pub async fn holders(
        &mut self,
        names: &[LoginName],
    ) -> Result<Vec<(LoginName, Option<Uuid>)>, StoreError> {
        if names.is_empty() {
            return Ok(Vec::new());
        }
        let reserved: BTreeSet<&str> = names.iter().flat_map(reserved_forms).collect();
        // Version 0.3 folds ASCII too, so the usual import needs no search.
        let searched: BTreeSet<String> = names
            .iter()
            .filter(|name| !name.spelling().is_ascii())
            .flat_map(|name| [name.folded().to_owned(), decompose(name)])
            .collect();
        let (connection, tenant, call) = self.0.call("usernames.holders")?;
        // It is planned each time, because a plan from before a large import would read all users for each name.
        let query = sqlx::query_as::<Postgres, (String, Option<Uuid>)>(HOLDERS)
            .persistent(false)
            .bind(tenant.as_str())
            .bind(Vec::from_iter(reserved))
            .bind(Vec::from_iter(searched));
        let rows = call.run(query.fetch_all(connection)).await?;
        Ok(rows.into_iter().map(|(name, holder)| (LoginName::new(&name), holder)).collect())
    }

    /// Reserves each name for its user. No two users may want the same name. False if one is reserved for another user.
    /// Ask [`Self::holders`] first, which also knows the names of version 0.3.
    pub async fn reserve(&mut self, wanted: &[(LoginName, UserId)]) -> Result<bool, StoreError> {
        if wanted.is_empty() {
            return Ok(true);
        }
        let forms: BTreeSet<(&str, Uuid)> =
            wanted.iter().flat_map(|(name, id)| reserved_forms(name).map(|form| (form, id.0))).collect();
        let count = forms.len() as u64;
        let (names, ids): (Vec<&str>, Vec<Uuid>) = forms.into_iter().unzip();
        let done = statement!(self.0, "usernames.reserve", sqlx::query(RESERVE), [names, ids], execute)?;
        Ok(done.rows_affected() == count)
    }

    /// Gives each account the proposed name, unless it has one or the name is taken. Returns the accounts that have a
    /// username now.
    pub async fn give(&mut self, proposed: &[ProposedUsername]) -> Result<Vec<(UserId, String)>, StoreError> {
        let (connection, tenant, call) = self.0.call("usernames.give")?;
        let query = sqlx::query_as(GIVE)
            .bind(tenant.as_str())
            .bind(proposed.iter().map(|one| one.user.0).collect::<Vec<_>>())
            .bind(proposed.iter().map(|one| one.name.as_str()).collect::<Vec<_>>())
            .bind(proposed.iter().map(|one| one.name_if_imported.as_str()).collect::<Vec<_>>());
        let given: Vec<GivenUsername> = call.run(query.fetch_all(connection)).await?;
        Ok(given.into_iter().map(|GivenUsername { id, username }| (UserId(id), username)).collect())
    }
}
