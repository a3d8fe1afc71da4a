//! The round trips to PostgreSQL of each hot path, in a tenant with the recommended settings. A feature that adds one must change
//! this list, so that the cost is a decision.

use hellojohn_domain::control_plane::recommended_settings::recommended_tenant;
use serde_json::json;

use crate::events::audit::capture_all;
use crate::login::ANN;
use crate::oauth::{ASK, basic, encoded};
use crate::world::{Choice, ISSUER, PASSWORD, TokenPair, World};

const GATEWAY_PASSWORD: &str = "a-password-of-resource-servers";

const PINNED: &str = "\
login page:
login form: form_answers.claim users.find_by_email begin users.find_for_update totp.find_at_login audit.insert commit \
    form_answers.keep
first code: browser_sessions.find_with_user authorization_codes.insert_if_consented
code exchange: authorization_codes.look authorization_codes.redeem
single sign-on: browser_sessions.find_with_user authorization_codes.insert_if_consented
userinfo: standing
introspection: standing
refresh: exchange.look exchange.rotate
login at the API: users.find_by_email begin users.find_for_update totp.find_at_login audit.insert commit
";

/// Adds a line with the operations of `work`.
async fn record<T>(lines: &mut String, path: &str, work: impl Future<Output = T>) -> T {
    let (captured, guard) = capture_all();
    let result = Box::pin(work).await;
    drop(guard);
    lines.push_str(format!("{path}: {}", captured.operations().join(" ")).trim_end());
    lines.push('\n');
    result
}

async fn walk_hot_paths(world: &World) -> String {
    let (mut lines, mut browser) = (String::new(), world.visitor());
    let page = record(&mut lines, "login page", browser.open_login(&ASK)).await;
    let onward = record(&mut lines, "login form", browser.submit_login(&page, ANN)).await;
    let code = record(&mut lines, "first code", browser.go_on(&onward)).await.sent("code").unwrap();
    let tokens = TokenPair::of(&record(&mut lines, "code exchange", world.redeem(&code, &[])).await);
    let authorize = format!("/oauth2/authorize?{}", encoded(&ASK));
    assert!(record(&mut lines, "single sign-on", browser.open(&authorize)).await.sent("code").is_some());
    assert_eq!(record(&mut lines, "userinfo", world.get("/userinfo", &tokens.access)).await.status, 200);
    let gateway = basic("gateway", GATEWAY_PASSWORD);
    let (headers, form) = ([("authorization", gateway.as_str())], [("token", tokens.access.as_str())]);
    let checked =
        record(&mut lines, "introspection", world.form("/t/acme/oauth2/introspect", &headers, &form)).await;
    assert_eq!(checked.json()["active"], true);
    assert_eq!(record(&mut lines, "refresh", world.refresh(&tokens.refresh)).await.status, 200);
    assert_eq!(
        record(&mut lines, "login at the API", world.try_login("acme", ANN, PASSWORD)).await.status,
        200
    );
    lines
}

#[tokio::test]
async fn no_hot_path_has_gained_a_round_trip() {
    let env = [("INTROSPECT_BASIC_USER", "gateway"), ("INTROSPECT_BASIC_PASS", GATEWAY_PASSWORD)];
    let env = env.map(|(name, value)| (name, value.to_owned())).into();
    let world = World::with(Choice { env, ..Choice::default() }).await;
    world.wait_for_newest_format().await;
    world.furnish_apps("acme").await;
    let mut recommended = recommended_tenant(world.plane.view().format(), &ISSUER.parse().unwrap());
    // The helpers call the shared endpoints.
    recommended["settings"]["discoveryEndpoints"] = json!(null);
    world.put_tenant("acme", recommended).await;
    world.make_user(ANN, true).await;
    // The first login also stores a consent and a username.
    Box::pin(walk_hot_paths(&world)).await;
    let lines = Box::pin(walk_hot_paths(&world)).await;
    // Behind a pooler, each read is a transaction.
    assert!(lines == PINNED || world.db.is_behind_pooler(), "the round trips are now:\n{lines}");
    world.end().await;
}
