//! SAML with other people's software on both sides: pysaml2 as a company's provider; pysaml2, node-saml and mod_auth_mellon
//! as applications. The programs are in `tests/interop/relying-parties/saml`.

mod applications;
mod peer;
mod provider;

use reqwest::Method;
use serde_json::{Value, json};

use super::fixture::RelyingPartyFixture;
use crate::harness::api::NodeApi;
use crate::harness::user_agent::UserAgent;

/// Names that XML must escape.
const GIVEN_NAME: &str = "Zoë";
const FAMILY_NAME: &str = "O'Neill & <Sons>";

/// A cluster whose tenant has the active key `first`.
async fn with_saml() -> RelyingPartyFixture {
    let stage = RelyingPartyFixture::start().await;
    set_saml(&stage, json!({})).await;
    stage
}

async fn set_saml(stage: &RelyingPartyFixture, saml: Value) {
    stage.put("", json!({"settings": {"saml": saml}})).await;
}

/// A page of the tenant.
fn page(stage: &RelyingPartyFixture, path: &str) -> String {
    format!("{}/t/acme/{path}", stage.front.url)
}

async fn fetch(url: &str) -> String {
    String::from_utf8(NodeApi::new(url).get("").await.expect(200).body).unwrap()
}

/// Whether the browser has a session with us.
async fn has_session(stage: &RelyingPartyFixture, browser: &UserAgent) -> bool {
    let account = page(stage, "account");
    let shown = browser.clone().open(&account).await.url;
    assert!(matches!(shown.path(), "/t/acme/account" | "/t/acme/login"), "{shown}");
    shown.as_str() == account
}

/// What a peer knows of the browser's person.
async fn known_at(peer: &peer::Peer, browser: &UserAgent) -> Value {
    let (status, known) = browser.clone().ask(Method::GET, &peer.at("/me"), None).await;
    assert!(status == 200 && known["email"].is_string(), "{}: {status} {known}", peer.name);
    known
}

/// Which of the peers have a session for the browser.
async fn sessions_at(peers: &[&peer::Peer], browser: &UserAgent) -> Vec<&'static str> {
    let mut names = Vec::new();
    for peer in peers {
        if known_at(peer, browser).await["email"] != "" {
            names.push(peer.name);
        }
    }
    names
}

/// What the applications show of a person.
fn person(email: &str, roles: &str) -> Value {
    json!({"email": email, "firstName": GIVEN_NAME, "lastName": FAMILY_NAME, "roles": roles})
}
