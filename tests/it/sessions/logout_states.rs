//! A logout reaches every application, whether or not its session can still log anybody in.

use std::time::Duration;

use hellojohn_domain::runtime::clock::Clock as _;
use hellojohn_harness::saml_provider::SamlStandIn;
use serde_json::json;

use crate::federation::saml_providers::answer;
use crate::harness::node::until;
use crate::harness::sweeps::swept;
use crate::login::{ANN, LOGIN};
use crate::oauth::backchannel::LogoutListener;
use crate::oauth::{ASK, encoded};
use crate::world::mailing::Mailing;
use crate::world::page_browser::{PageBrowser, VisitedPage};
use crate::world::{TokenPair, World, call, text_of};

const APPLICATION_SLO: &str = "https://wiki.example/slo";
const PROVIDER_SLO: &str = "https://company.example/slo";
const LOGOUT: &str = "/t/acme/oauth2/logout";
const DAY: Duration = Duration::from_hours(24);

#[derive(Debug, Clone, Copy)]
enum SessionAge {
    Live,
    Idle,
    Expired,
    Swept,
}

impl SessionAge {
    const ALL: [Self; 4] = [Self::Live, Self::Idle, Self::Expired, Self::Swept];

    /// An ID token is still valid afterwards.
    async fn reach(self, world: &World, browser: &PageBrowser<'_>) {
        world.clock.advance(Duration::from_secs(match self {
            Self::Live => 0,
            Self::Idle => 301,
            Self::Expired | Self::Swept => 901,
        }));
        if matches!(self, Self::Swept) {
            swept(&world.db, world.clock.now()).await;
        }
        assert_eq!(browser.clone().is_logged_in("acme").await, matches!(self, Self::Live), "{self:?}");
    }
}

/// `app` takes logout tokens, and `wiki` is a SAML application.
async fn with_short_sessions() -> (Mailing, LogoutListener) {
    let mailing = Mailing::with_ways(json!({"saml": {}})).await;
    let (world, listener) = (&mailing.world, LogoutListener::start().await);
    world.wait_for_newest_format().await;
    world.set(json!({"sessions": {"lifetimeSeconds": 900, "idleSeconds": 300}})).await;
    let app = json!({"backchannel_logout_uri": listener.url(), "access_ttl_seconds": 3600});
    world.put_client("acme", "app", app).await;
    let saml =
        json!({"entity_id": "wiki", "acs_urls": ["https://wiki.example/acs"], "slo_url": APPLICATION_SLO});
    world.put_client("acme", "wiki", json!({"saml": saml})).await;
    (mailing, listener)
}

/// A browser in which Ann has opened `app` and `wiki`.
struct OpenApplications<'a> {
    browser: PageBrowser<'a>,
    hinted_logout: String,
    refresh_token: String,
    assertion: String,
}

impl<'a> OpenApplications<'a> {
    async fn new(world: &'a World) -> Self {
        let mut browser = world.visitor();
        browser.sit(ANN).await;
        let sent = browser.open(&format!("/oauth2/authorize?{}", encoded(&ASK))).await;
        let tokens = world.redeem(&sent.sent("code").unwrap(), &[]).await;
        let assertion = browser.ask_by_saml("").await.saml_response();
        let hinted_logout = format!("{LOGOUT}?id_token_hint={}", text_of(&tokens.json(), "id_token"));
        Self { browser, hinted_logout, refresh_token: TokenPair::of(&tokens).refresh, assertion }
    }

    async fn assert_app_is_logged_out(&self, world: &World, listener: &LogoutListener, case: &str) {
        world.deliver_logouts().await;
        assert_eq!(listener.tokens().len(), 1, "{case}");
        let refused = world.refresh(&self.refresh_token).await;
        assert_eq!(refused.status, 401, "{case}: {}", refused.text());
    }
}

#[track_caller]
fn assert_visits(page: &VisitedPage, slo_url: &str, case: &str) {
    let next = page.answer.header("location").map_or_else(|| page.goes_to(), str::to_owned);
    assert!(next.starts_with(&format!("{slo_url}?SAMLRequest=")), "{case}: {next}");
}

async fn confirm(browser: &mut PageBrowser<'_>, question: &VisitedPage) -> VisitedPage {
    question.shows(200, "Log out?");
    browser.submit(question, &[("tenant_id", "acme")]).await
}

async fn log_out_without_hint(browser: &mut PageBrowser<'_>) -> VisitedPage {
    let question = browser.open(LOGOUT).await;
    confirm(browser, &question).await
}

#[tokio::test]
async fn a_logout_in_the_browser_reaches_every_application_at_any_age_of_the_session() {
    let (mailing, listener) = Box::pin(with_short_sessions()).await;
    let world = &mailing.world;
    for age in SessionAge::ALL {
        for way in ["hint", "hint without the cookie", "question", "account page"] {
            let (case, mut ann) = (format!("{age:?}, {way}"), Box::pin(OpenApplications::new(world)).await);
            let account = ann.browser.open("/t/acme/account").await;
            age.reach(world, &ann.browser).await;
            let logout = Box::pin(async {
                match way {
                    "hint" => ann.browser.open(&ann.hinted_logout).await,
                    "hint without the cookie" => {
                        let url = account.url.join(&ann.hinted_logout).unwrap();
                        world.visitor().exchange("GET", url, &[("sec-fetch-mode", "navigate")], "").await
                    }
                    "question" => log_out_without_hint(&mut ann.browser).await,
                    _ => {
                        let sent = ann.browser.submit(&account, &[("do", "log_out")]).await;
                        if matches!(age, SessionAge::Live) {
                            sent
                        } else {
                            let question = ann.browser.follow(&sent).await;
                            confirm(&mut ann.browser, &question).await
                        }
                    }
                }
            });
            // The browser waits for the delivery.
            let (left, ()) = tokio::join!(logout, async {
                until(&case, || async { world.count("SELECT count(*) FROM logout_outbox").await > 0 }).await;
                world.deliver_logouts().await;
            });
            assert_visits(&left, APPLICATION_SLO, &case);
            ann.assert_app_is_logged_out(world, &listener, &case).await;
        }
    }
    mailing.end().await;
}

#[tokio::test]
async fn a_logout_by_an_application_ends_the_tokens_at_any_age_of_the_session() {
    let (mailing, listener) = Box::pin(with_short_sessions()).await;
    let world = &mailing.world;
    for age in SessionAge::ALL {
        for way in ["server", "session API", "SAML application"] {
            let (case, mut ann) = (format!("{age:?}, {way}"), Box::pin(OpenApplications::new(world)).await);
            age.reach(world, &ann.browser).await;
            match way {
                "server" => {
                    let page = world.send(call("GET", &ann.hinted_logout, None, "")).await.text();
                    assert!(page.contains("You are logged out"), "{case}: {page}");
                }
                "session API" => {
                    let cookies =
                        Vec::from_iter(ann.browser.jar.iter().map(|(name, value)| format!("{name}={value}")))
                            .join("; ");
                    let headers = [("content-type", "application/json"), ("cookie", cookies.as_str())];
                    assert_eq!(world.browse("/v1/session/logout", &headers, "").await.status, 204, "{case}");
                }
                _ => {
                    let name = ann.assertion.split(":NameID>").next().unwrap().rsplit('>').next().unwrap();
                    let name = name.split('<').next().unwrap();
                    let index =
                        ann.assertion.split("SessionIndex=\"").nth(1).unwrap().split('"').next().unwrap();
                    let session = format!("<a:NameID>{name}</a:NameID><SessionIndex>{index}</SessionIndex>");
                    let now = format!("IssueInstant='{}'", world.clock.now());
                    let left = ann.browser.post_saml("slo", "LogoutRequest", &now, &session).await;
                    assert!(
                        left.goes_to().starts_with(&format!("{APPLICATION_SLO}?SAMLResponse=")),
                        "{case}"
                    );
                }
            }
            ann.assert_app_is_logged_out(world, &listener, &case).await;
        }
    }
    mailing.end().await;
}

#[tokio::test]
async fn a_logout_visits_the_saml_provider_at_any_age_of_the_session() {
    let (mailing, _listener) = Box::pin(with_short_sessions()).await;
    let world = &mailing.world;
    let provider = SamlStandIn::new(world.clock.now()).unwrap();
    let mut corp = provider.settings();
    corp["saml"]["sloUrl"] = json!(PROVIDER_SLO);
    world.set(json!({"socialProviders": {"corp": corp}})).await;
    world.put_client("acme", "app", json!({"providers": ["password", "corp"]})).await;
    for age in SessionAge::ALL {
        let mut ada = world.visitor();
        // The second login takes the place of the first at the provider.
        for _ in 0..2 {
            let begun = ada.open("/v1/auth/social/corp/start?tenant_id=acme&client_id=app").await;
            answer(world, &provider, &mut ada, begun.answer.header("location").unwrap()).await;
            age.reach(world, &ada).await;
        }
        assert_visits(&log_out_without_hint(&mut ada).await, PROVIDER_SLO, &format!("{age:?}"));
        assert_eq!(world.count("SELECT count(*) FROM saml_sessions").await, 0, "{age:?}");
    }
    mailing.end().await;
}

#[tokio::test]
async fn a_logout_reaches_the_applications_from_before_a_new_login() {
    let (mailing, listener) = Box::pin(with_short_sessions()).await;
    let world = &mailing.world;
    let mut ann = Box::pin(OpenApplications::new(world)).await;
    SessionAge::Swept.reach(world, &ann.browser).await;
    ann.browser.sit(ANN).await;
    assert_visits(&ann.browser.open(&ann.hinted_logout).await, APPLICATION_SLO, "the same user");
    ann.assert_app_is_logged_out(world, &listener, "the same user").await;

    // Ann's session has made way for Bob's, but her ID token still names her tokens.
    world.register("acme", "bob@example.com").await;
    let mut ann = Box::pin(OpenApplications::new(world)).await;
    SessionAge::Swept.reach(world, &ann.browser).await;
    let page = ann.browser.open(LOGIN).await;
    ann.browser.submit_login(&page, "bob@example.com").await;
    world.send(call("GET", &ann.hinted_logout, None, "")).await;
    ann.assert_app_is_logged_out(world, &listener, "another user").await;
    assert!(ann.browser.is_logged_in("acme").await);
    mailing.end().await;
}

#[tokio::test]
async fn an_expired_session_is_kept_only_while_a_logout_has_work_in_it() {
    let (mailing, _listener) = Box::pin(with_short_sessions()).await;
    let world = &mailing.world;
    world.put_client("acme", "app", json!({"refresh_ttl_seconds": 20 * DAY.as_secs()})).await;
    let (mut without_applications, mut with_saml) = (world.visitor(), world.visitor());
    without_applications.sit(ANN).await;
    with_saml.sit(ANN).await;
    with_saml.ask_by_saml("").await.saml_response();
    Box::pin(OpenApplications::new(world)).await;
    for (days, kept) in [(1, 2), (5, 2), (3, 1), (10, 1), (3, 0)] {
        world.clock.advance(DAY * days);
        swept(&world.db, world.clock.now()).await;
        assert_eq!(world.count("SELECT count(*) FROM browser_sessions").await, kept, "{days}");
        assert_eq!(world.count("SELECT count(*) FROM saml_sessions").await, kept, "{days}");
        assert_eq!(swept(&world.db, world.clock.now()).await["browser_sessions"], 0, "no row is read again");
    }
    mailing.end().await;
}
