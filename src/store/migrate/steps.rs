//! Divides a migration into steps that hold no long lock. `additive_migrations/README.md` has the kinds of files.

use sqlx::migrate::Migration;

/// The first line of a migration that fills a column.
const IN_BATCHES: &str = "-- in batches";

/// Work that comes before a migration is recorded. A run that was interrupted does it again, so it must be idempotent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum MigrationStep<'a> {
    /// Statements in one short transaction.
    Transaction(&'a str),
    /// One `CREATE INDEX CONCURRENTLY`.
    Index { name: &'a str, sql: &'a str },
    /// One statement that is repeated, each time in a transaction of its own.
    Batches(&'a str),
}

/// The steps of a migration, and the statements that are committed together with its record.
pub(super) fn divide(migration: &Migration) -> (Vec<MigrationStep<'_>>, &str) {
    let sql = migration.sql.as_str();
    // Two released files would lock a large table while they build an index. Their text cannot change.
    match migration.version {
        20_261_223_060_000 => {
            let column =
                MigrationStep::Transaction("ALTER TABLE users ADD COLUMN IF NOT EXISTS username text");
            let index = MigrationStep::Index {
                name: "users_by_username",
                sql: r#"CREATE UNIQUE INDEX CONCURRENTLY users_by_username
                        ON users (tenant, username COLLATE "C") WHERE username IS NOT NULL"#,
            };
            (vec![column, index], sql.find("CREATE TABLE").map_or("", |rest| &sql[rest..]))
        }
        20_261_226_130_000 => {
            let index = MigrationStep::Index {
                name: "audit_events_target",
                sql: "CREATE INDEX CONCURRENTLY audit_events_target ON audit_events (target, at) WHERE target IS NOT NULL",
            };
            (vec![index], "")
        }
        _ if sql.starts_with(IN_BATCHES) => (vec![MigrationStep::Batches(sql)], ""),
        _ => match names_after(sql, &["CONCURRENTLY"]).first() {
            Some(name) => (vec![MigrationStep::Index { name, sql }], ""),
            None => (Vec::new(), sql),
        },
    }
}

/// The keywords and names of statements, without comment lines.
pub(super) fn words(sql: &str) -> Vec<&str> {
    let code = sql.lines().filter(|line| !line.trim_start().starts_with("--"));
    let words = code.flat_map(|line| line.split(|c: char| !c.is_ascii_alphanumeric() && c != '_'));
    words.filter(|word| !word.is_empty()).collect()
}

/// The words that follow one of these keywords.
pub(super) fn names_after<'a>(sql: &'a str, keywords: &[&str]) -> Vec<&'a str> {
    let words = words(sql);
    let pairs = words.iter().zip(words.iter().skip(1));
    let named = pairs.filter(|(word, _)| keywords.iter().any(|keyword| word.eq_ignore_ascii_case(keyword)));
    named.map(|(_, name)| *name).collect()
}
