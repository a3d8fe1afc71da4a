//! The migrations that `build.rs` has listed. Their checksums are computed once.

use std::sync::LazyLock;

use sqlx::SqlSafeStr as _;
use sqlx::migrate::{Migration, MigrationType};

pub(super) static FIRST: LazyLock<Vec<Migration>> =
    LazyLock::new(|| include!(concat!(env!("OUT_DIR"), "/migrations.rs")).map(migration).into());

pub(super) static ADDITIVE: LazyLock<Vec<Migration>> =
    LazyLock::new(|| include!(concat!(env!("OUT_DIR"), "/additive_migrations.rs")).map(migration).into());

fn migration((version, description, sql): (i64, &'static str, &'static str)) -> Migration {
    Migration::new(version, description.into(), MigrationType::Simple, sql.into_sql_str(), false)
}
