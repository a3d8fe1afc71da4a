//! The login page while the hash pool is full.

use hellojohn_crypto::hash_pool::AdmittedLogin;

use crate::account::world::World;

const ANN: &str = "ann@example.com";
const LOGIN: &str = "/t/acme/login";

/// Takes all places of `acme` until the result is dropped.
fn fill_pool(world: &World) -> Vec<AdmittedLogin<'_>> {
    std::iter::from_fn(|| world.hashes.admit("acme").ok()).collect()
}

#[tokio::test]
async fn the_excess_of_a_storm_claims_no_form_in_the_database() {
    let world = World::new().await;
    world.register("acme", ANN).await;
    // Keeps the rows of refused forms, so that they can be counted.
    world.sql("CREATE RULE keep AS ON DELETE TO form_answers DO INSTEAD NOTHING").await;
    let mut ann = world.visitor();
    let page = ann.open(LOGIN).await;
    let storm = fill_pool(&world);
    for email in [ANN, "nobody@example.com"] {
        assert_eq!(ann.submit_login(&page, email).await.answer.status, 503);
    }
    drop(storm);
    assert_eq!(ann.submit_login(&page, "nobody@example.com").await.answer.status, 401);
    assert_eq!(world.count("SELECT count(*) FROM form_answers").await, 1);
    world.end().await;
}
