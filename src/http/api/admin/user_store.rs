//! Tests the connection to a tenant's user database, and migrates its schema. User plane: every node answers.

use axum::Json;
use axum::extract::State;
use hellojohn_api::operations::tenants::{
    MigrateUserStore, TestUserStore, UserStoreMigration, UserStoreTest,
};
use hellojohn_control::Slug;
use hellojohn_service::audit::Administrator;
use hellojohn_service::user_store::UserStores;
use hellojohn_store::MigrationState;

use crate::server::extract::{Extracted, Segment};
use crate::server::state::AppState;
use crate::{ApiResult, Surface};

pub(super) fn surface() -> Surface<AppState> {
    Surface::new().serve(TestUserStore, test_connection).serve(MigrateUserStore, migrate)
}

async fn test_connection(
    State(stores): State<UserStores>,
    Segment(slug): Segment<Slug>,
    Extracted(by): Extracted<Administrator>,
) -> ApiResult<Json<UserStoreTest>> {
    let tested = stores.test_connection(&by, &slug).await?;
    let (migrations, pending) = match tested.migrations {
        MigrationState::Current => ("current", 0),
        MigrationState::Pending(count) => ("pending", count),
        MigrationState::Unknown(_) => ("unknown", 0),
        MigrationState::Altered(_) => ("altered", 0),
    };
    Ok(Json(UserStoreTest {
        ok: true,
        server_version: tested.server_version,
        migrations: migrations.to_owned(),
        pending,
    }))
}

async fn migrate(
    State(stores): State<UserStores>,
    Segment(slug): Segment<Slug>,
    Extracted(by): Extracted<Administrator>,
) -> ApiResult<Json<UserStoreMigration>> {
    Ok(Json(UserStoreMigration { applied: stores.migrate(&by, &slug).await? }))
}
