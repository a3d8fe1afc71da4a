//! The second step of a login.

use std::time::Duration;

use hellojohn_control::Command;
use serde_json::{Value, json};

use super::{Enrolled, PASSWORD, TokenPair, World, mfa_token, refused, text_of};
use crate::users::import::BCRYPT;
use crate::world::slug;

impl World {
    async fn inline(&self, holder: &Enrolled, more: Value) -> super::TestAnswer {
        let mut body = json!({"tenant_id": holder.tenant, "client_id": "web", "email": holder.email, "password": PASSWORD});
        body.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        self.post("/v1/auth/login", &body).await
    }

    async fn failures(&self) -> i64 {
        self.count("SELECT failed_logins::bigint FROM users").await
    }
}

/// A client can send the code together with the password.
#[tokio::test]
async fn a_login_takes_the_second_factor_with_the_password() {
    let world = World::new().await;
    let ann = world.holder("acme", "ann@example.com").await;
    let code = world.next_code(&ann.secret);
    let tokens = TokenPair::of(&world.inline(&ann, json!({"mfa_code": code})).await);
    assert_eq!(tokens.claims().amr, ["pwd", "otp", "mfa"]);
    assert_eq!(tokens.claims().acr.as_deref(), Some("loa:2"));
    // The code is used up.
    let again = world.inline(&ann, json!({"mfaCode": code})).await;
    assert_eq!(again.refusal(), refused("invalid_mfa_code"));
    assert_eq!(world.failures().await, 1);
    let recovered = TokenPair::of(&world.inline(&ann, json!({"recovery_code": ann.recovery[0]})).await);
    assert_eq!(
        (recovered.claims().amr, recovered.claims().acr.as_deref()),
        (vec!["pwd".into(), "mfa".into()], Some("loa:2"))
    );
    assert_eq!(world.failures().await, 0, "both factors clear the count");
    let again = world.inline(&ann, json!({"recoveryCode": ann.recovery[0]})).await;
    assert_eq!(again.refusal(), refused("invalid_mfa_code"));
    // An account without a second factor ignores the code.
    let bea = Enrolled { email: "bea@example.com", ..ann };
    world.register("acme", bea.email).await;
    TokenPair::of(&world.inline(&bea, json!({"mfa_code": "123456"})).await);
    world.end().await;
}

/// A missing or empty code does not skip the second factor.
#[tokio::test]
async fn leaving_the_code_out_gives_no_tokens() {
    let world = World::new().await;
    let ann = world.holder("acme", "ann@example.com").await;
    for nothing in [json!({}), json!({"mfa_code": null}), json!({"recovery_code": null, "mfa_code": null})] {
        mfa_token(&world.inline(&ann, nothing).await);
    }
    for wrong in [json!({"mfa_code": ""}), json!({"recovery_code": ""})] {
        let answer = world.inline(&ann, wrong.clone()).await;
        assert_eq!(answer.status, 422, "{wrong}: {}", answer.text());
    }
    let token = world.first_step(&ann).await;
    for nothing in [
        json!({"mfa_token": token}),
        json!({"mfa_token": token, "code": null}),
        json!({"mfa_token": token, "code": ""}),
        json!({"mfa_token": token, "code": null, "recovery_code": null, "remember_device": true}),
    ] {
        let answer = world.post("/v1/mfa/totp/challenge", &nothing).await;
        assert_eq!(answer.status, 422, "{nothing}: {}", answer.text());
        assert!(answer.header("set-cookie").is_none());
    }
    assert_eq!(world.count("SELECT count(*) FROM token_families WHERE revoked_at IS NULL").await, 1);
    assert_eq!(world.failures().await, 0);
    world.end().await;
}

/// The token of a pending login works only here, and no other token does.
#[tokio::test]
async fn the_token_of_a_half_login_is_no_other_token() {
    let world = World::new().await;
    let ann = world.holder("acme", "ann@example.com").await;
    let token = world.first_step(&ann).await;
    assert_eq!(token.split('.').count(), 2, "no JWT");
    for (method, path) in
        [("GET", "/v1/me"), ("GET", "/v1/mfa"), ("POST", "/v1/auth/logout-all"), ("GET", "/v1/admin/ping")]
    {
        let answer = world.send(super::call(method, path, Some(&token), "")).await;
        assert_eq!(answer.refusal(), refused("invalid_token"), "{path}");
    }
    let body = json!({"password": PASSWORD, "code": world.code(&ann.secret)});
    for path in ["/v1/mfa/totp/enroll", "/v1/mfa/totp/disable", "/v1/mfa/recovery/rotate"] {
        assert_eq!(world.with_token(path, &token, &body).await.refusal(), refused("invalid_token"), "{path}");
    }
    let change = json!({"current_password": PASSWORD, "new_password": "another horse, battery"});
    assert_eq!(world.with_token("/v1/me/password", &token, &change).await.status, 401);
    assert_eq!(world.refresh(&token).await.refusal(), refused("invalid_refresh_token"));
    assert_eq!(world.refresh(&token.replacen("hjm_", "hjr_", 1)).await.status, 401);

    let code = world.next_code(&ann.secret);
    for other in [
        &ann.tokens.access,
        &ann.tokens.refresh,
        &ann.tokens.refresh.replacen("hjr_", "hjm_", 1),
        &token.replacen("acme", "local", 1),
        &token.replacen("acme", "nobody", 1),
        &token.replacen("hjm_", "hjd_", 1),
        &String::new(),
        &"x".repeat(10_000),
    ] {
        assert_eq!(world.second_step(other, &code).await.refusal(), refused("invalid_mfa_token"), "{other}");
    }
    TokenPair::of(&world.second_step(&token, &code).await);
    world.end().await;
}

/// Codes of the current step and its neighbours are accepted, each once, and none older than the last.
#[tokio::test]
async fn a_step_is_accepted_once_and_none_before_it_afterwards() {
    let world = World::new().await;
    let ann = world.holder("acme", "ann@example.com").await;
    world.clock.advance(Duration::from_secs(300));
    let now = hellojohn_domain::runtime::clock::Clock::now(world.clock.as_ref());
    let at = |steps: i64| {
        super::totp(&ann.secret, hellojohn_control::Timestamp::from_secs(now.secs() + steps * 30))
    };
    let wrong = refused("invalid_mfa_code");
    for (steps, right) in
        [(2, false), (-2, false), (-1, true), (-1, false), (1, true), (1, false), (0, false), (-1, false)]
    {
        let token = world.first_step(&ann).await;
        let answer = world.second_step(&token, &at(steps)).await;
        if right {
            TokenPair::of(&answer);
        } else {
            assert_eq!(answer.refusal(), wrong, "{steps}");
        }
    }
    world.end().await;
}

/// A pending login ends after five minutes, one success, or five wrong codes.
#[tokio::test]
async fn a_half_login_ends_after_five_minutes_five_wrong_codes_or_one_right_one() {
    let world = World::new().await;
    let ann = world.holder("acme", "ann@example.com").await;
    let over = refused("invalid_mfa_token");
    let (early, late) = (world.first_step(&ann).await, world.first_step(&ann).await);
    world.clock.advance(Duration::from_millis(299_999));
    TokenPair::of(&world.second_step(&early, &world.code(&ann.secret)).await);
    assert_eq!(world.recover(&early, &ann.recovery[0]).await.refusal(), over, "used");
    world.clock.advance(Duration::from_millis(1));
    assert_eq!(world.second_step(&late, &world.next_code(&ann.secret)).await.refusal(), over);

    let token = world.first_step(&ann).await;
    for n in 0..5 {
        let answer = match n % 2 {
            0 => world.second_step(&token, &world.wrong_code(&ann.secret)).await,
            _ => world.recover(&token, "aaaa-bbbb-cccc-dddd-eeee-ffff").await,
        };
        assert_eq!(answer.refusal(), refused("invalid_mfa_code"), "{n}");
    }
    assert_eq!(world.second_step(&token, &world.next_code(&ann.secret)).await.refusal(), over);
    assert_eq!(world.recover(&token, &ann.recovery[0]).await.refusal(), over);
    assert_eq!(world.failures().await, 5);
    TokenPair::of(&world.recover(&world.first_step(&ann).await, &ann.recovery[0]).await);
    world.end().await;
}

/// The right password alone does not reset the counter of wrong codes, so somebody who knows it cannot guess codes without limit.
#[tokio::test]
async fn wrong_codes_hold_the_account_back_whatever_the_passwords_in_between() {
    let world = World::new().await;
    let ann = world.holder("acme", "ann@example.com").await;
    for n in 0..10 {
        let token = world.first_step(&ann).await;
        assert_eq!(world.failures().await, n);
        world.second_step(&token, &world.wrong_code(&ann.secret)).await;
    }
    let locked = (403, "account_locked".to_owned());
    assert_eq!(world.try_login("acme", ann.email, PASSWORD).await.refusal(), locked);
    let inline = world.inline(&ann, json!({"mfa_code": world.next_code(&ann.secret)})).await;
    assert_eq!(inline.refusal(), locked);
    // An earlier pending login is locked, too, and its code is not checked.
    world.sql("UPDATE users SET locked_until = NULL").await;
    let token = world.first_step(&ann).await;
    assert_eq!(
        world.second_step(&token, &world.code(&ann.secret)).await.refusal(),
        locked,
        "the factor is held for itself"
    );
    world.sql("UPDATE totp_factors SET held_until = NULL").await;
    world.sql("UPDATE users SET locked_until = '2100-01-01T00:00:00Z'").await;
    assert_eq!(world.second_step(&token, &world.code(&ann.secret)).await.refusal(), locked);
    world.sql("UPDATE users SET locked_until = NULL").await;
    TokenPair::of(&world.second_step(&token, &world.code(&ann.secret)).await);
    assert_eq!(world.failures().await, 0);
    // Passwords and codes share one count.
    for _ in 0..5 {
        world.try_login("acme", ann.email, "a wrong guess").await;
        let inline = json!({"mfa_code": world.wrong_code(&ann.secret)});
        assert_eq!(world.inline(&ann, inline).await.refusal(), refused("invalid_mfa_code"));
    }
    assert_eq!(world.try_login("acme", ann.email, PASSWORD).await.refusal(), locked);
    world.clock.advance(Duration::from_secs(15 * 60));
    world.full_login(&ann).await;
    world.end().await;
}

/// The second step repeats the checks of the first.
#[tokio::test]
async fn what_happened_between_the_halves_counts() {
    let world = World::new().await;
    let ann = world.holder("acme", "ann@example.com").await;
    let (web, off) = (json!({"providers": null, "enabled": true}), |code: &str| (403, code.to_owned()));
    for (patch, code) in [
        (json!({"enabled": false}), "client_disabled"),
        (json!({"providers": ["google"]}), "provider_not_allowed"),
    ] {
        let token = world.first_step(&ann).await;
        world.put_client("acme", "web", patch).await;
        assert_eq!(world.second_step(&token, &world.next_code(&ann.secret)).await.refusal(), off(code));
        world.put_client("acme", "web", web.clone()).await;
        assert_eq!(
            world.second_step(&token, &world.code(&ann.secret)).await.refusal(),
            refused("invalid_mfa_token"),
            "it stays ended"
        );
    }
    let token = world.first_step(&ann).await;
    world.put_tenant("acme", json!({"status": "suspended"})).await;
    assert_eq!(
        world.second_step(&token, &world.next_code(&ann.secret)).await.refusal(),
        off("tenant_suspended")
    );
    world.put_tenant("acme", json!({"status": "active"})).await;
    let token = world.first_step(&ann).await;
    for (statement, code) in [
        ("UPDATE users SET status = 'disabled'", "account_disabled"),
        ("UPDATE users SET status = 'locked'", "account_locked"),
    ] {
        world.sql(statement).await;
        assert_eq!(world.second_step(&token, &world.code(&ann.secret)).await.refusal(), off(code));
        world.sql("UPDATE users SET status = 'active'").await;
    }
    // A new password ends the pending login, even if its row still exists.
    let hash = "UPDATE users SET password_hash = (SELECT password_hash FROM users WHERE email = 'bea@example.com') \
        WHERE email = 'ann@example.com'";
    world.register("acme", "bea@example.com").await;
    world.sql(hash).await;
    assert_eq!(
        world.second_step(&token, &world.code(&ann.secret)).await.refusal(),
        refused("invalid_mfa_token")
    );
    assert_eq!(world.count("SELECT count(*) FROM mfa_tokens").await, 1);

    // A client or tenant that was deleted and created again is another one.
    let token = world.first_step(&ann).await;
    world.delete_client("acme", "web").await;
    assert_eq!(
        world.second_step(&token, &world.code(&ann.secret)).await.refusal(),
        refused("invalid_mfa_token")
    );
    world.put_client("acme", "web", json!({})).await;
    assert_eq!(
        world.second_step(&token, &world.code(&ann.secret)).await.refusal(),
        refused("invalid_mfa_token")
    );
    let token = world.first_step(&ann).await;
    world.propose(Command::DeleteTenant { slug: slug("acme") }).await;
    assert_eq!(
        world.second_step(&token, &world.code(&ann.secret)).await.refusal(),
        refused("invalid_mfa_token")
    );
    world.end().await;
}

/// The second factor belongs to one account in one tenant, not to the address.
#[tokio::test]
async fn another_tenant_knows_neither_the_factor_nor_its_codes() {
    let world = World::new().await;
    let ann = world.holder("acme", "ann@example.com").await;
    let elsewhere = world.session("local", "ann@example.com").await;
    assert_eq!(world.status(&elsewhere.access).await["totp_enabled"], false);
    let other = world.holder("local", "bea@example.com").await;
    let token = world.first_step(&other).await;
    assert_eq!(world.recover(&token, &ann.recovery[0]).await.refusal(), refused("invalid_mfa_code"));
    let foreign = world.first_step(&ann).await.replacen("acme", "local", 1);
    assert_eq!(
        world.second_step(&foreign, &world.next_code(&other.secret)).await.refusal(),
        refused("invalid_mfa_token")
    );
    // A secret that is copied to another account in the database does not work there.
    world
        .sql("UPDATE totp_factors SET secret = (SELECT secret FROM totp_factors WHERE tenant = 'acme')")
        .await;
    let answer = world.second_step(&token, &world.code(&ann.secret)).await;
    assert_eq!(answer.refusal(), (500, "internal".to_owned()));
    assert!(!text_of(&answer.json(), "detail").contains("seal"), "{}", answer.text());
    world.end().await;
}

/// The first step replaces an old hash, and the second step still works.
#[tokio::test]
async fn an_old_hash_is_renewed_by_the_first_half() {
    let world = World::new().await;
    let ann = world.holder("acme", "ann@example.com").await;
    let mut connection = world.db.connection().await;
    sqlx::query("UPDATE users SET password_hash = $1").bind(BCRYPT).execute(&mut connection).await.unwrap();
    world.full_login(&ann).await;
    assert_eq!(world.count("SELECT count(*) FROM users WHERE password_hash LIKE '$argon2id$%'").await, 1);
    world.end().await;
}

/// Without the database, logins fail, and a guess that cannot be counted gets no answer.
#[tokio::test]
async fn what_the_database_cannot_tell_or_keep_lets_nobody_in() {
    let world = World::new().await;
    let ann = world.holder("acme", "ann@example.com").await;
    let token = world.first_step(&ann).await;
    for (breaks, mends) in [
        ("ALTER TABLE totp_factors RENAME TO gone", "ALTER TABLE gone RENAME TO totp_factors"),
        ("ALTER TABLE mfa_tokens RENAME TO gone", "ALTER TABLE gone RENAME TO mfa_tokens"),
    ] {
        world.sql(breaks).await;
        let answer = world.try_login("acme", ann.email, PASSWORD).await;
        assert_eq!(answer.refusal(), (503, "storage_unavailable".to_owned()), "{breaks}");
        let answer = world.second_step(&token, &world.code(&ann.secret)).await;
        assert_eq!(answer.refusal(), (503, "storage_unavailable".to_owned()), "{breaks}");
        world.sql(mends).await;
    }
    world.sql("ALTER TABLE users ADD CONSTRAINT uncounted CHECK (failed_logins = 0)").await;
    for answer in [
        world.second_step(&token, &world.wrong_code(&ann.secret)).await,
        world.inline(&ann, json!({"mfa_code": world.wrong_code(&ann.secret)})).await,
    ] {
        assert_eq!(answer.refusal(), (500, "internal".to_owned()));
    }
    TokenPair::of(&world.second_step(&token, &world.next_code(&ann.secret)).await);
    world.end().await;
}
