//! `idp_hint` skips the login page.

use serde_json::json;

use super::here;
use crate::oauth::{ASK, encoded};
use crate::world::World;
use crate::world::page_browser::PageBrowser;

const CORP: &str = "/v1/auth/social/corp/start";

fn request(more: &str) -> String {
    format!("/oauth2/authorize?{}&{more}", encoded(&ASK))
}

async fn redirect_of(browser: &mut PageBrowser<'_>, path: &str) -> url::Url {
    let page = browser.open(path).await;
    page.leads_to(page.answer.header("location").unwrap())
}

#[tokio::test]
async fn a_hint_leads_to_a_provider_that_the_client_accepts() {
    let (world, provider) = World::with_provider().await;
    world.put_provider("another", &provider, json!({})).await;
    let mut ann = world.visitor();
    for ignored in ["idp_hint=another", "idp_hint=unknown", "idp_hint=password", "kc_idp_hint=corp"] {
        assert_eq!(redirect_of(&mut ann, &request(ignored)).await.path(), "/login", "{ignored}");
    }
    let silent = ann.open(&request("idp_hint=corp&prompt=none")).await;
    assert_eq!(silent.sent("error").as_deref(), Some("login_required"));
    world.put_client("acme", "app", json!({"keycloak_profile": true})).await;
    assert_eq!(redirect_of(&mut ann, &request("kc_idp_hint=Corp")).await.path(), CORP);

    let start = redirect_of(&mut ann, &request("idp_hint=corp")).await;
    assert_eq!(start.path(), CORP);
    let back = ann.through(&provider, &here(&start)).await;
    assert!(ann.go_on(&back).await.sent("code").is_some());
    world.end().await;
}

#[tokio::test]
async fn a_cancelled_login_at_the_hinted_provider_ends_on_the_login_page() {
    let (world, provider) = World::with_provider().await;
    provider.set(|manner| manner.error = Some("access_denied"));
    let mut ann = world.visitor();
    let start = redirect_of(&mut ann, &request("idp_hint=corp")).await;
    let back = ann.through(&provider, &here(&start)).await;
    assert_eq!(back.problem(), "access_denied");
    ann.follow(&back).await.shows(200, "Continue with corp");
    let (_, repeated) = start.query_pairs().find(|(name, _)| name == "return_to").unwrap();
    assert_eq!(redirect_of(&mut ann, &repeated).await.path(), "/login");
    world.end().await;
}
