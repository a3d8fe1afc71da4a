//! The language of pages and mails.

use hellojohn_texts::Language;
use serde_json::json;

use crate::oauth::{ASK, with};
use crate::world::mailing::Mailing;
use crate::world::page_browser::VisitedPage;
use crate::world::{PASSWORD, World, call};

const ANN: &str = "ann@example.com";

fn language(page: &VisitedPage) -> String {
    page.after("<html lang=\"")
}

async fn switch(
    browser: &mut crate::world::page_browser::PageBrowser<'_>,
    page: &VisitedPage,
    tag: &str,
) -> VisitedPage {
    let text = page.text();
    let (before, _) = text.split_once(&format!("\" lang=\"{tag}\" hreflang")).unwrap();
    let link = crate::harness::markup::unescaped(before.rsplit('"').next().unwrap());
    browser.open(page.leads_to(&link).as_str()).await
}

/// The switch holds on the way through the authorization request, and comes before the application's wish.
#[tokio::test]
async fn the_switch_chooses_the_language_of_the_whole_way() {
    let world = World::with_apps().await;
    world.register("acme", ANN).await;
    let mut ann = world.visitor();
    let login = ann.open_login(&with(&ASK, &[("prompt", "consent"), ("ui_locales", "en")])).await;
    let login = switch(&mut ann, &login, "es").await;
    assert!(login.text().contains("<h1>Iniciar sesión</h1>"), "{}", login.text());
    let done = ann.submit_login(&login, ANN).await;
    let asked = ann.go_on(&done).await;
    let consent = ann.follow(&asked).await;
    assert_eq!((consent.url.path(), language(&consent).as_str()), ("/consent", "es"));
    assert_eq!(language(&switch(&mut ann, &consent, "en").await), "en");
    world.end().await;
}

#[tokio::test]
async fn discovery_lists_every_built_in_language() {
    let world = World::new().await;
    let discovery = world.send(call("GET", "/.well-known/openid-configuration", None, "")).await.json();
    let tags: Vec<&str> = Language::all().map(Language::tag).collect();
    assert_eq!(discovery["ui_locales_supported"], json!(tags));
    world.end().await;
}

#[tokio::test]
async fn the_profile_comes_before_the_browser() {
    let world = World::with_apps().await;
    world.register("acme", ANN).await;
    let mut ann = world.visitor();
    ann.sit(ANN).await;
    let page = ann.open("/account/profile?ui_locales=en&language=en").await;
    let saved = ann.submit(&page, &[("locale", "es-AR")]).await;
    assert!(saved.text().contains("Se guardaron los cambios."), "{}", saved.text());
    assert_eq!(language(&ann.open(saved.leads_to(&saved.link("Su cuenta")).as_str()).await), "es");
    assert_eq!(language(&ann.open("/oauth2/logout").await), "es");
    assert_eq!(language(&ann.open_login(&with(&ASK, &[("prompt", "consent")])).await), "es");
    assert_eq!(language(&ann.open("/account?ui_locales=en").await), "en");
    world.end().await;
}

#[tokio::test]
async fn a_mail_has_the_language_of_the_account_or_else_of_the_page() {
    let mailing = Mailing::new().await;
    let mut ann = mailing.world.visitor();
    ann.language = "es-AR";
    let page = ann.open("/register?tenant_id=acme&client_id=web").await;
    ann.submit(&page, &[("given_name", "Ann"), ("email", ANN), ("password", PASSWORD)]).await;
    let mail = mailing.delivered(1).await.remove(0);
    assert!(mail.part("text/plain").contains("El enlace vence en 24 horas."), "{}", mail.part("text/plain"));
    assert!(mail.part("text/html").contains("<html lang=\"es\">"));
    mailing.world.sql("UPDATE users SET locale = 'en-GB'").await;
    let page = ann.open("/forgot?tenant_id=acme").await;
    ann.submit(&page, &[("email", ANN)]).await;
    let mail = mailing.delivered(2).await.remove(1);
    assert_eq!(mail.header("Subject"), "Choose a new password for acme");
    assert_eq!(language(&ann.open(&format!("/reset?token={}", mail.token())).await), "en");
    mailing.end().await;
}
