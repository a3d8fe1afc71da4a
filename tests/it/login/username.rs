//! The login by username, and users without an email address.

use serde_json::{Value, json};

use super::{ANN, LOGIN};
use crate::world::{Choice, PASSWORD, TestAnswer, TokenPair, World, text_of};

const WRONG: &str = "wrong wrong wrong";

async fn world_with_usernames(env: &[(&'static str, &str)]) -> World {
    let env = env.iter().map(|(name, value)| (*name, (*value).to_owned())).collect();
    let world = World::with(Choice { env, ..Choice::default() }).await;
    world.wait_for_newest_format().await;
    world.set(json!({"logins": {"username": true}})).await;
    world
}

async fn create(world: &World, mut user: Value) -> TestAnswer {
    user["tenant_id"] = json!("acme");
    world.ask("POST", "/v1/admin/users", &world.root(), user).await
}

async fn status_of(world: &World, name: &str, password: &str) -> u16 {
    world.try_login("acme", name, password).await.status.as_u16()
}

#[tokio::test]
async fn a_user_without_an_email_address_logs_in_by_username() {
    let world = world_with_usernames(&[]).await;
    let user = json!({"username": "Ann.Lee", "password": PASSWORD, "email_verified": true});
    let made = create(&world, user.clone()).await.json();
    assert_eq!((&made["user"]["username"], &made["user"]["email"]), (&json!("ann.lee"), &json!("")));
    assert_eq!(made["user"]["email_verified"], false);
    assert_eq!(create(&world, user).await.errors(), ["username: username_taken"]);
    assert_eq!(create(&world, json!({"username": "bob"})).await.errors(), ["password: required"]);
    assert_eq!(
        create(&world, json!({"username": "b b", "email": ANN})).await.errors(),
        ["username: invalid"]
    );
    assert_eq!(create(&world, json!({})).await.errors(), ["email: required"]);
    assert_eq!(world.count("SELECT count(*) FROM users WHERE tenant = 'acme'").await, 1);

    TokenPair::of(&world.try_login("acme", " ANN.lee", PASSWORD).await);
    let mut browser = world.visitor();
    let page = browser.open(LOGIN).await;
    page.shows(200, "Email address or username");
    assert!(!page.text().contains("email-hint"));
    browser.submit_login(&page, "ann.lee").await;
    assert!(browser.is_logged_in("acme").await);
    let confirmation = browser.open("/account/email?tenant_id=acme").await;
    confirmation.shows(200, "Your account has no email address");
    assert!(!confirmation.text().contains("we sent"));

    world.set(json!({"logins": {"username": false}})).await;
    assert_eq!(status_of(&world, "ann.lee", PASSWORD).await, 401);
    let refused = create(&world, json!({"username": "bob", "password": PASSWORD})).await;
    assert_eq!(refused.errors(), ["username: invalid"]);
    world.end().await;
}

#[tokio::test]
async fn a_preferred_username_logs_in_while_the_user_has_it() {
    let world = world_with_usernames(&[]).await;
    for (username, preferred) in [("ann", "Ann Lee"), ("bob", "bob@old.example")] {
        let custom = json!({"preferred_username": preferred});
        create(&world, json!({"username": username, "password": PASSWORD, "custom": custom})).await;
        assert_eq!(status_of(&world, &preferred.to_uppercase(), PASSWORD).await, 200, "{preferred}");
    }
    world.sql("UPDATE users SET custom = '{}' WHERE username = 'ann'").await;
    assert_eq!(status_of(&world, "Ann Lee", PASSWORD).await, 401);
    assert_eq!(status_of(&world, "ann", PASSWORD).await, 200);
    world.end().await;
}

#[tokio::test]
async fn an_unknown_username_and_a_wrong_password_look_the_same() {
    let world = world_with_usernames(&[("RATE_ENABLED", "1"), ("RATE_LOGIN_LIMIT", "2")]).await;
    create(&world, json!({"email": ANN, "password": PASSWORD})).await;
    // The email address uses up its own limit first, which must not show at the username.
    for name in [ANN, "ann", "nobody"] {
        for spelling in [name.to_owned(), name.to_uppercase()] {
            let hashed = world.hashes.begun();
            let answer = world.try_login("acme", &spelling, WRONG).await;
            assert_eq!(answer.refusal(), (401, "invalid_credentials".to_owned()), "{spelling}");
            assert_eq!(world.hashes.begun() - hashed, 1, "{spelling}");
        }
        assert_eq!(status_of(&world, name, WRONG).await, 429, "{name}");
    }
    assert_eq!(world.count("SELECT count(*) FROM users WHERE failed_logins = 4").await, 1);
    assert_eq!(status_of(&world, "a\0n", WRONG).await, 401);
    world.end().await;
}

/// Imports users without an email address. Returns each line's status, or the code of its refusal.
async fn import(world: &World, names: &[&str]) -> Vec<String> {
    let users: Vec<Value> = names.iter().map(|name| json!({"username": name})).collect();
    let body = json!({"tenant_id": "acme", "users": users});
    let answer = world.ask("POST", "/v1/admin/users/import", &world.root(), body).await.json();
    let outcome =
        |line: &Value| line["errors"][0]["code"].as_str().or(line["status"].as_str()).map(str::to_owned);
    answer["results"].as_array().unwrap().iter().filter_map(outcome).collect()
}

/// Returns the id of a new user with a password and this attribute.
async fn create_with_attribute(world: &World, username: &str, name: &str) -> String {
    let user = json!({"username": username, "password": PASSWORD, "custom": {"preferred_username": name}});
    text_of(&create(world, user).await.json()["user"], "id")
}

/// The same, with the rows of version 0.3: it compares and reserves only the spelling.
async fn create_as_older_node(world: &World, username: &str, name: &str) -> String {
    const SET: &str = "WITH named AS (UPDATE users SET custom = jsonb_build_object('preferred_username', $2::text) \
        WHERE username = $1 RETURNING tenant, id) INSERT INTO given_usernames (tenant, digest, holder) \
        SELECT tenant, sha256(convert_to(lower($2::text COLLATE \"C\"), 'UTF8')), id FROM named ON CONFLICT DO NOTHING";
    let id = create_with_attribute(world, username, username).await;
    sqlx::query(SET).bind(username).bind(name).execute(&mut world.db.connection().await).await.unwrap();
    id
}

async fn user_of_login(world: &World, name: &str) -> Option<String> {
    let answer = world.try_login("acme", name, PASSWORD).await;
    (answer.status != 401).then(|| TokenPair::of(&answer).claims().sub)
}

#[tokio::test]
async fn a_login_ignores_case_width_and_unicode_form_but_no_accent() {
    let world = world_with_usernames(&[]).await;
    let accented = create_with_attribute(&world, "ann", "Équipe").await;
    // The search does not fold Georgian.
    let georgian = create_with_attribute(&world, "bob", "\u{1c90}\u{10d1}").await;
    for name in ["équipe", "E\u{301}QUIPE", "éｑｕｉｐｅ", "ＡＮＮ"] {
        assert_eq!(user_of_login(&world, name).await.as_ref(), Some(&accented), "{name}");
    }
    assert_eq!(user_of_login(&world, "\u{10d0}\u{1c91}").await, Some(georgian));
    assert_eq!(user_of_login(&world, "equipe").await, None);
    world.sql("UPDATE users SET custom = '{\"preferred_username\": \"ann\"}' WHERE username = 'ann'").await;
    assert_eq!(user_of_login(&world, "équipe").await, None, "the attribute has changed");
    world.end().await;
}

#[tokio::test]
async fn no_spelling_of_a_name_passes_to_another_user() {
    const TAKEN: &str = "username_taken";
    let world = world_with_usernames(&[]).await;
    let names = ["Équipe", "équipe", "e\u{301}quipe", "equipe", "ｋｉｏｓｋ", "kiosk"];
    for kept in ["created", "unchanged"] {
        assert_eq!(import(&world, &names).await, [kept, TAKEN, TAKEN, kept, kept, TAKEN]);
    }
    world.sql("DELETE FROM users WHERE tenant = 'acme'").await;
    assert_eq!(import(&world, &["équipe"]).await, [TAKEN], "the name of a deleted user");

    create_as_older_node(&world, "old", "МакЛёд").await;
    assert_eq!(import(&world, &["маклёд", "маклед"]).await, [TAKEN, "created"]);
    let refused = create(&world, json!({"email": ANN, "custom": {"preferred_username": "МАКЛЁД"}})).await;
    assert_eq!(refused.errors(), ["custom.preferred_username: username_taken"]);
    world.end().await;
}

#[tokio::test]
async fn stored_names_that_fold_alike_each_log_in_by_their_spelling() {
    let world = world_with_usernames(&[]).await;
    let upper = create_as_older_node(&world, "upper", "Équipe").await;
    // Version 0.1 let users share an attribute. It logs in the one for whom it is reserved.
    create_as_older_node(&world, "second", "Équipe").await;
    assert_eq!(user_of_login(&world, "équipe").await.as_ref(), Some(&upper));

    let lower = create_as_older_node(&world, "lower", "équipe").await;
    assert_eq!(user_of_login(&world, "Équipe").await, Some(upper));
    assert_eq!(user_of_login(&world, "éQUIPE").await, Some(lower));
    assert_eq!(user_of_login(&world, "e\u{301}quipe").await, None, "it could mean either");

    let korean = create_as_older_node(&world, "min", "\u{1106}\u{1175}\u{11ab}").await;
    assert_eq!(user_of_login(&world, "민").await, Some(korean));
    world.sql("UPDATE users SET directory = 'corp' WHERE username = 'min'").await;
    assert_eq!(user_of_login(&world, "민").await, None);
    world.end().await;
}

#[tokio::test]
async fn all_spellings_of_a_name_share_its_rate_limit_and_lockout() {
    let world = world_with_usernames(&[("RATE_ENABLED", "1"), ("RATE_LOGIN_LIMIT", "2")]).await;
    for (username, spellings) in [
        ("ann", ["équipe", "Équipe", "e\u{301}quipe"]),
        ("bob", ["bob@old.example", "ｂob@old.example", "bob＠old.example"]),
    ] {
        create_with_attribute(&world, username, spellings[0]).await;
        for (spelling, status) in spellings.into_iter().zip([401, 401, 429]) {
            assert_eq!(status_of(&world, spelling, WRONG).await, status, "{spelling}");
        }
    }
    assert_eq!(world.count("SELECT count(*) FROM users WHERE failed_logins = 2").await, 2);
    world.end().await;
}

#[tokio::test]
async fn a_username_goes_to_a_directory_or_to_a_local_user() {
    let world = world_with_usernames(&[]).await;
    let corp = json!({"server": "ldaps://127.0.0.1:1", "baseDn": "dc=corp", "enabled": false});
    world.set(json!({"directories": {"corp": corp}})).await;
    let refused = world.try_set(json!({"directories": {"corp": {"enabled": true}}})).await;
    assert_eq!(refused.errors(), ["settings.directories.corp.bareNames: invalid"]);

    create(&world, json!({"username": "ada", "password": PASSWORD})).await;
    assert_eq!(world.sql("UPDATE users SET directory = 'corp' WHERE username = 'ada'").await, 1);
    let answer = world.try_login("acme", "ada", PASSWORD).await;
    assert_eq!(answer.refusal(), (401, "invalid_credentials".to_owned()));
    world.end().await;
}

#[tokio::test]
async fn an_invitation_link_confirms_no_missing_email_address() {
    let world = world_with_usernames(&[]).await;
    let made = create(&world, json!({"username": "ann", "password": PASSWORD})).await.json();
    world.sql("UPDATE users SET password_hash = NULL WHERE username = 'ann'").await;
    let invite = format!("/v1/admin/users/{}/invite?tenant_id=acme", text_of(&made["user"], "id"));
    let shown = world.ask("POST", &invite, &world.root(), json!({"show_link": true})).await.json();
    let link = url::Url::parse(&text_of(&shown, "link")).unwrap();
    let (_, token) = link.query_pairs().find(|(name, _)| name == "token").unwrap();
    world.post("/v1/auth/reset", &json!({"token": token, "new_password": PASSWORD})).await;
    assert_eq!(status_of(&world, "ann", PASSWORD).await, 200);
    assert_eq!(world.count("SELECT count(*) FROM users WHERE username = 'ann' AND email_verified").await, 0);
    world.end().await;
}
