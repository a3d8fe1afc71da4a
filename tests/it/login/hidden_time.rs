//! Each request whose time could show whether an account exists waits for the end of a slot.

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::ANN;
use crate::world::mailing::{Mailing, asked};
use crate::world::{PASSWORD, World};

const SLOT: Duration = Duration::from_millis(100);
const SHORT_SLOT: Duration = Duration::from_millis(20);
const LOGIN_API: &str = "/v1/auth/login";

fn body_with(email: &str, field: &str, value: &str) -> Value {
    let mut body = asked(email);
    body[field] = json!(value);
    body
}

/// A busy machine only makes a request longer. The first one prepares its statements, and can be slow without a wait.
async fn assert_waits(world: &World, path: &str, body: &Value, status: u16, slot: Duration) {
    for _ in 0..3 {
        let begun = Instant::now();
        let answer = Box::pin(world.post(path, body)).await;
        let took = begun.elapsed();
        assert_eq!(answer.status, status, "{path}: {}", answer.text());
        assert!(took >= slot, "{path} took {took:?} for {body}");
    }
}

#[tokio::test]
async fn logins_registrations_and_requests_for_mails_hide_their_time() {
    let mailing = Mailing::with(&[("REGISTER_ENUMERATION_SAFE", "1")]).await;
    let (world, nobody) = (&mailing.world, "nobody@example.com");
    world.set(json!({"logins": {"mailCode": true, "signUpByCode": true}})).await;
    let wrong_password = body_with(nobody, "password", "wrong wrong wrong");
    for (path, body, status, slot) in [
        ("/v1/auth/register", body_with(ANN, "password", PASSWORD), 202, SLOT),
        ("/v1/auth/forgot", asked(nobody), 202, SLOT),
        ("/v1/auth/code/start", asked(ANN), 202, SLOT),
        ("/v1/auth/code", body_with(nobody, "code", "AAAA-AAAA"), 401, SLOT),
        (LOGIN_API, wrong_password.clone(), 401, SHORT_SLOT),
    ] {
        assert_waits(world, path, &body, status, slot).await;
    }
    // This refusal looks for the user, for the audit log.
    world.set(json!({"logins": {"password": false}})).await;
    assert_waits(world, LOGIN_API, &wrong_password, 403, SLOT).await;
    mailing.end().await;
}

#[tokio::test]
async fn wrong_passwords_of_a_directory_and_of_local_accounts_wait_for_the_same_slot() {
    let corp = json!({"server": "ldaps://127.0.0.1:1", "baseDn": "dc=corp", "domains": ["company.example"]});
    let mailing = Mailing::with_ways(json!({"directories": {"corp": corp}})).await;
    // An empty password is refused without a connection.
    for (email, password) in [("unknown@company.example", ""), (ANN, "wrong wrong wrong")] {
        assert_waits(&mailing.world, LOGIN_API, &body_with(email, "password", password), 401, SLOT).await;
    }
    mailing.end().await;
}
