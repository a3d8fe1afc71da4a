//! Usernames of accounts. Each name is given once in a tenant, whatever becomes of the account.

use hellojohn_domain::accounts::user::UserId;
use uuid::Uuid;

use crate::error::StoreError;
use crate::pg::rows::from_columns;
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

const HOLDERS: &str = "SELECT name, holder FROM unnest($2::text[]) AS name \
    JOIN given_usernames ON tenant = $1 AND digest = sha256(convert_to(name, 'UTF8'))";

impl Usernames<'_> {
    /// Those of these names that are taken, each with the id of its user if that was recorded.
    pub async fn holders(&mut self, names: &[&str]) -> Result<Vec<(String, Option<Uuid>)>, StoreError> {
        if names.is_empty() {
            return Ok(Vec::new());
        }
        statement!(self.0, "usernames.holders", sqlx::query_as(HOLDERS), [names], fetch_all)
    }

    /// Reserves each name for its user. The names are distinct and in lower case. False if one is another user's.
    pub async fn reserve(&mut self, wanted: &[(String, UserId)]) -> Result<bool, StoreError> {
        if wanted.is_empty() {
            return Ok(true);
        }
        let (names, ids): (Vec<&str>, Vec<Uuid>) =
            wanted.iter().map(|(name, id)| (name.as_str(), id.0)).unzip();
        let done = statement!(self.0, "usernames.reserve", sqlx::query(RESERVE), [names, ids], execute)?;
        Ok(done.rows_affected() == wanted.len() as u64)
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
