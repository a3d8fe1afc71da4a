//! The login page while the hash pool is full.

use hellojohn_crypto::hash_pool::AdmittedLogin;

use crate::world::{PASSWORD, World};

pub(crate) const ANN: &str = "ann@example.com";
pub(crate) const LOGIN: &str = "/t/acme/login";

/// Takes all places of `acme` until the result is dropped.
pub(crate) fn fill_pool(world: &World) -> Vec<AdmittedLogin<'_>> {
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

#[tokio::test]
async fn a_marked_form_keeps_its_page_and_gets_the_wait_in_a_cookie() {
    let world = World::new().await;
    world.register("acme", ANN).await;
    let mut ann = world.visitor();
    let page = ann.open(LOGIN).await;
    let token = page.token();
    let fields = [("csrf_token", token.as_str()), ("email", ANN), ("password", PASSWORD)];
    let marked = |mark: &str| {
        let mut url = page.action();
        url.query_pairs_mut().append_pair("retry", mark);
        url
    };
    let storm = fill_pool(&world);
    let kept = ann.post(&marked("7"), &[], &fields).await;
    assert_eq!((kept.answer.status.as_u16(), kept.text().as_str()), (204, ""));
    assert_eq!(ann.jar["hj_retry"], format!("7.{}", kept.answer.header("retry-after").unwrap()));
    for url in [page.action(), marked("7; Domain=example.com")] {
        let refused = ann.post(&url, &[], &fields).await;
        assert_eq!(refused.answer.status, 503);
        assert!(!refused.text().contains(PASSWORD));
    }
    drop(storm);
    ann.post(&marked("7"), &[], &fields).await;
    assert!(ann.is_logged_in("acme").await);
    world.end().await;
}
