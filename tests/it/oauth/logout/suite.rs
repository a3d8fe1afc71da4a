//! The conformance suite's modules for logout.

use serde_json::json;

use super::{ASK, GOODBYE, VisitedPage, World, base64_of, encoded, gone_to, with};

/// The browser stays on our page.
fn stays(page: &VisitedPage) -> bool {
    page.answer.header("location").is_none() && !page.text().contains("http-equiv")
}

/// oidcc-rp-initiated-logout, oidcc-rp-initiated-logout-no-state
#[tokio::test]
async fn a_logout_returns_with_the_state_only() {
    let world = World::with_exits().await;
    let long = "x".repeat(128);
    for (email, state) in [("ann@example.com", long.as_str()), ("bob@example.com", "")] {
        let mut seat = world.browser_with_app(email).await;
        let token = seat.id_token.clone();
        let params = [("id_token_hint", token.as_str()), ("post_logout_redirect_uri", GOODBYE)];
        let left = seat.leave(&with(&params, &[("state", state)])).await;
        let told = if state.is_empty() { String::new() } else { format!("&state={state}") };
        assert_eq!(gone_to(&left.answer), format!("{GOODBYE}{told}"));
        let quiet = encoded(&with(&ASK, &[("prompt", "none")]));
        let asked = seat.visitor.open(&format!("/oauth2/authorize?{quiet}")).await;
        assert_eq!(asked.sent("error").as_deref(), Some("login_required"));
    }
    world.end().await;
}

/// oidcc-rp-initiated-logout-modified-id-token-hint, oidcc-rp-initiated-logout-bad-id-token-hint,
/// oidcc-rp-initiated-logout-no-id-token-hint
#[tokio::test]
async fn without_a_valid_id_token_the_browser_stays_here() {
    let world = World::with_exits().await;
    let mut ann = world.browser_with_app("ann@example.com").await;
    let token = ann.id_token.clone();
    let parts: Vec<&str> = token.split('.').collect();
    let unsigned = format!("{}.{}.", base64_of(&json!({"alg": "none"})), parts[1]);
    let header = json!({"alg": "EdDSA", "kid": "suite", "typ": "JWT"});
    let foreign = format!("{}.{}.{}", base64_of(&header), parts[1], parts[2]);
    let back = [("post_logout_redirect_uri", GOODBYE), ("state", "x")];
    for hint in [unsigned.as_str(), foreign.as_str(), ""] {
        let page = ann.leave(&with(&back, &[("id_token_hint", hint)])).await;
        assert!(stays(&page) && ann.sits().await, "{hint}: {}", page.text());
    }
    // Nothing names the client, so its address is not used, not even after a confirmation.
    let page = ann.leave(&back).await;
    let left = ann.say_yes(&page).await;
    assert!(stays(&left) && !ann.sits().await, "{}", left.text());
    world.end().await;
}

/// oidcc-rp-initiated-logout-no-params, oidcc-rp-initiated-logout-only-state,
/// oidcc-rp-initiated-logout-no-post-logout-redirect-uri
#[tokio::test]
async fn without_a_logout_uri_the_page_confirms_the_logout() {
    let world = World::with_exits().await;
    let mut ann = world.browser_with_app("ann@example.com").await;
    let token = ann.id_token.clone();
    let left = ann.leave(&[("id_token_hint", &token), ("state", "x")]).await;
    assert!(left.text().contains("You are logged out") && stays(&left), "{}", left.text());
    assert!(!ann.sits().await);
    for params in [&[][..], &[("state", "x")]] {
        let mut ann = world.another_browser("ann@example.com", &[]).await;
        let page = ann.leave(params).await;
        let left = ann.say_yes(&page).await;
        assert!(left.text().contains("You are logged out") && stays(&left), "{}", left.text());
        assert!(!ann.sits().await);
    }
    world.end().await;
}
