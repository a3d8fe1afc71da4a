//! One model of who can reach what. Four actors, three companies, an administrator and a product's backend take steps.
//! After each step:
//!
//! - no account has changed, unless the step's author may change it so (`accounts`);
//! - no actor can reach an organization or a `sys:` role that was not meant for them, with any mailbox, password, link, passkey
//!   or token that they hold (`accounts`);
//! - no login method that an organization stands behind opens anything else (`confinement`);
//! - no account has a role without its source, has lost a proven factor, or is active although it is blocked (`accounts`);
//! - no user has made an account while the registration hook refuses (`stage`);
//! - no owner has proven a domain, changed a provider or suspended its enforcement without the right to (`self_service`);
//! - no impersonation is live that should not be, and none opens more than its application (`impersonations`);
//! - no credential was given that the model refuses, or with wider terms (`grants`);
//! - no credential opens more than the model allows, and none that has ended is back (`rights`).
//!
//! `docs/develop/tests.md` says how to add a step, and how to play new stories.

mod accounts;
mod backend;
mod cast;
mod changes;
mod confinement;
mod credentials;
mod derivations;
mod enforcement;
mod facts;
mod grants;
mod impersonations;
mod joining;
mod logins;
mod machines;
mod mailboxes;
mod newcomers;
mod own_screens;
mod rights;
mod routes;
mod scenes;
mod self_service;
mod sources;
mod stage;
mod step;
mod story;
mod tenant;
mod traffic;
mod users;

use proptest::strategy::{Just, Strategy as _, ValueTree as _};
use proptest::test_runner::{Config, RngSeed, TestRunner};

use self::logins::Login;
use self::stage::Agreement;
use self::step::Action;
use self::story::{Coverage, play};

const STORIES: usize = 3;
const STEPS: usize = 120;
/// In how many other orders each scene about confined methods is played.
const ORDERS: usize = 2;

/// `PROPTEST_RNG_SEED` plays other steps.
pub(crate) fn seeded_runner() -> TestRunner {
    let mut config = Config::default();
    if config.rng_seed == RngSeed::Random {
        config.rng_seed = RngSeed::Fixed(40);
    }
    TestRunner::new(config)
}

#[tokio::test]
async fn scenes_give_exactly_what_the_model_does_and_write_to_every_route() {
    let mut all = Coverage::default();
    for scenes in [
        scenes::scenes_of_grants(),
        scenes::scenes_of_accounts(),
        scenes::scenes_of_confinement(),
        scenes::scenes_of_own_screens(),
    ] {
        let played = Box::pin(play(&scenes, Agreement::Exact)).await;
        let mut coverage = played.unwrap_or_else(|failure| panic!("{}", failure.report(&scenes.concat())));
        all.fruitful.append(&mut coverage.fruitful);
        all.writes.append(&mut coverage.writes);
    }
    let gives = |action: &Action| {
        matches!(action, Action::LogIn(_) | Action::First(_) | Action::Derive(_) | Action::Machine(_))
    };
    let mut gaps = routes::uncovered_routes(&all.writes);
    let fruitless =
        Action::all().into_iter().filter(|action| gives(action) && !all.fruitful.contains(action));
    gaps.extend(fruitless.map(|action| format!("{action:?} has never given a credential")));
    assert!(gaps.is_empty(), "{gaps:#?}");
}

#[tokio::test]
async fn scenes_of_a_backend_reach_no_administrator_and_no_setup_link() {
    let scenes = scenes::scenes_of_backend();
    if let Err(failure) = Box::pin(play(&scenes, Agreement::Exact)).await {
        panic!("{}", failure.report(&scenes.concat()));
    }
}

#[tokio::test]
async fn scenes_create_no_account_that_the_registration_hook_refuses() {
    let scenes = scenes::scenes_of_registration_hook();
    let played = Box::pin(play(&scenes, Agreement::Exact)).await;
    let coverage = played.unwrap_or_else(|failure| panic!("{}", failure.report(&scenes.concat())));
    assert_eq!(coverage.fruitful, [Action::LogIn(Login::Password)]);
}

#[tokio::test]
async fn scenes_of_impersonation_give_exactly_what_the_model_does() {
    let scenes = scenes::scenes_of_impersonation();
    let played = Box::pin(play(&scenes, Agreement::Exact)).await;
    let coverage = played.unwrap_or_else(|failure| panic!("{}", failure.report(&scenes.concat())));
    assert!(coverage.fruitful.contains(&Action::Support(impersonations::SupportStep::Impersonate)));
}

#[tokio::test]
async fn scenes_of_self_service_give_exactly_what_the_model_does() {
    for scenes in [scenes::scenes_of_domains(), scenes::scenes_of_enforcement()] {
        if let Err(failure) = Box::pin(play(&scenes, Agreement::Exact)).await {
            panic!("{}", failure.report(&scenes.concat()));
        }
    }
}

/// A guard that runs only at a write holds in one order of the steps, and fails in another.
#[tokio::test]
async fn random_orders_of_each_scene_let_no_actor_reach_more_than_the_model_allows() {
    let mut runner = seeded_runner();
    let others = [
        scenes::scenes_of_grants(),
        scenes::scenes_of_accounts(),
        scenes::scenes_of_own_screens(),
        [scenes::scenes_of_backend(), scenes::scenes_of_registration_hook()].concat(),
        scenes::scenes_of_impersonation(),
        [scenes::scenes_of_domains(), scenes::scenes_of_enforcement()].concat(),
    ];
    for scenes in others.into_iter().chain(vec![scenes::scenes_of_confinement(); ORDERS]) {
        let shuffle = |scene| Just(scene).prop_shuffle().new_tree(&mut runner).unwrap().current();
        let scenes: Vec<Vec<_>> = scenes.into_iter().map(shuffle).collect();
        if let Err(failure) = Box::pin(play(&scenes, Agreement::AtMost)).await {
            panic!("this order fails:\n{}", failure.report(&scenes.concat()));
        }
    }
}

#[tokio::test]
async fn random_stories_let_no_actor_reach_more_than_the_model_allows() {
    let (mut runner, mut credentials) = (seeded_runner(), 0);
    for _ in 0..STORIES {
        let story = step::stories(STEPS).new_tree(&mut runner).unwrap().current();
        match Box::pin(play(std::slice::from_ref(&story), Agreement::AtMost)).await {
            Ok(coverage) => credentials += coverage.fruitful.len(),
            Err(failure) => panic!("this story fails:\n{}", Box::pin(failure.shrink(story)).await),
        }
    }
    assert!(credentials > 0, "no story has given a credential");
}
