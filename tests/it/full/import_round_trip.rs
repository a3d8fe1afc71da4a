//! The export and import of many users.

use crate::cli::import_round_trip::move_users;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ten_thousand_users_move_to_another_installation() {
    Box::pin(move_users(10_000)).await;
}
