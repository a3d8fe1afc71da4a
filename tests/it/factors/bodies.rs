//! The request bodies of the routes.

use serde_json::json;

use super::{PASSWORD, World};
use crate::sessions::browser::with_members;

/// What the requests that are generated from the description of the API cannot know.
#[tokio::test]
async fn codes_that_contradict_or_are_none_are_refused_and_not_repeated() {
    let world = World::new().await;
    let ann = world.holder("acme", "ann@example.com").await;
    let both = json!({"password": PASSWORD, "code": "123456", "recovery_code": ann.recovery[0]});
    for path in ["/v1/mfa/totp/enroll", "/v1/mfa/totp/disable", "/v1/mfa/recovery/rotate"] {
        let answer = world.with_token(path, &ann.tokens.access, &both).await;
        assert_eq!(answer.errors(), ["recovery_code: conflict"], "{path}");
        assert_eq!(world.post(path, &both).await.status, 401, "{path}: before the body is looked at");
    }
    let token = world.first_step(&ann).await;
    for (body, error) in [
        (json!({"code": "123456", "recovery_code": ann.recovery[0]}), "recovery_code: conflict"),
        (json!({"recovery_code": "0".repeat(29)}), "recovery_code: invalid"),
        (json!({"code": "98765"}), "code: invalid"),
    ] {
        let body = with_members(body, json!({"mfa_token": token}));
        let answer = world.post("/v1/mfa/totp/challenge", &body).await;
        assert_eq!(answer.errors(), [error], "{body}");
        assert!(!answer.text().contains("98765"), "{}", answer.text());
    }
    assert_eq!(world.count("SELECT failed_logins::bigint FROM users").await, 0, "none counts as a guess");
    world.end().await;
}

/// Authenticators show codes in groups, and people type them so.
#[tokio::test]
async fn codes_are_taken_with_the_spaces_that_authenticators_show() {
    let world = World::new().await;
    let ann = world.holder("acme", "ann@example.com").await;
    let code = world.next_code(&ann.secret);
    let token = world.first_step(&ann).await;
    let spaced = format!("{} {}", &code[..3], &code[3..]);
    assert_eq!(world.second_step(&token, &spaced).await.status, 200);
    world.end().await;
}
