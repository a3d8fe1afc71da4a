//! Support opens one application as one user. `matrix::impersonation_rows` has the reasons to refuse, and tries every route.

use std::time::Duration;

use hellojohn_control::documents::SourceKind;
use hellojohn_domain::runtime::clock::Clock as _;
use serde_json::{Value, json};

use super::ADA;
use crate::oauth::{ASK, CALLBACK, encoded, with};
use crate::roles::tenant_roles::{ADMIN, AUDITOR, IMPERSONATOR, SUPPORT};
use crate::world::answer::payload;
use crate::world::mailing::Mailing;
use crate::world::page_browser::{PageBrowser, VisitedPage};
use crate::world::{TestAnswer, TokenPair, World, slug, text_of};

pub(crate) const SAM: &str = "sam@support.example";
pub(crate) const COOKIE: &str = "__Host-hj_impersonation";
pub(crate) const LOGIN_URL: &str = "https://app.example/login";
const SCOPE: &str = "openid email offline_access account sys:admin";

/// The account of a member of support, with the role and TOTP.
#[derive(Clone)]
pub(crate) struct SupportAccount {
    pub(crate) id: String,
    totp: String,
}

/// A member of support who has just logged in.
#[derive(Clone)]
pub(crate) struct SupportLogin<'a> {
    pub(crate) browser: PageBrowser<'a>,
    /// For the admin API. It was granted in that browser.
    pub(crate) token: String,
}

impl World {
    pub(crate) async fn hire_support(&self) -> SupportAccount {
        self.wait_for_newest_format().await;
        self.add_scopes("acme", json!([{"name": "sys:admin"}, {"name": "account"}])).await;
        self.put_client("acme", "desk", json!({"redirect_uris": [CALLBACK], "scopes": ["sys:admin"]})).await;
        let id = self.make_user(SAM, false).await;
        let body = json!({"tenant_id": "acme", "client_id": "desk", "email": SAM, "password": crate::world::PASSWORD});
        let totp =
            self.enrol_totp(&text_of(&self.post("/v1/auth/login", &body).await.json(), "access_token")).await;
        assert_eq!(self.change_role(&self.root(), &id, json!({"add": [IMPERSONATOR]})).await.status, 200);
        let consent =
            json!({"tenant_id": "acme", "user_id": id, "client_id": "desk", "scopes": ["sys:admin"]});
        self.ask("POST", "/v1/admin/consents/upsert", &self.root(), consent).await;
        SupportAccount { id, totp }
    }

    async fn introspect_as_server(&self, token: &str) -> Value {
        let gateway = crate::oauth::basic("gateway", GATEWAY);
        self.form("/t/acme/oauth2/introspect", &[("authorization", &gateway)], &[("token", token)])
            .await
            .json()
    }

    async fn end_closed_impersonations(&self) {
        Box::pin(self.state.users.remove_expired_access(&self.deletion_clock())).await.unwrap();
    }
}

impl SupportAccount {
    /// `None` if a login rule refuses the login, or the account lacks the rights for the token.
    pub(crate) async fn try_log_in<'a>(&self, mut browser: PageBrowser<'a>) -> Option<SupportLogin<'a>> {
        let world = browser.world;
        let page = browser.open("/login?tenant_id=acme").await;
        let entered = browser.submit_login(&page, SAM).await;
        entered.answer.header("location")?;
        let page = browser.follow(&entered).await;
        browser.submit(&page, &[("code", &world.next_code(&self.totp))]).await;
        let code = code_at(&mut browser, "desk", &[("scope", "sys:admin")]).await?;
        let tokens = world.redeem(&code, &[("client_id", "desk")]).await.json();
        Some(SupportLogin { browser, token: tokens["access_token"].as_str()?.to_owned() })
    }

    pub(crate) async fn log_in<'a>(&self, world: &'a World) -> SupportLogin<'a> {
        Box::pin(self.try_log_in(world.at_console(&world.services))).await.unwrap()
    }
}

async fn authorize_at(browser: &mut PageBrowser<'_>, client: &str, more: &[(&str, &str)]) -> VisitedPage {
    let ask = with(&with(&ASK, &[("client_id", client), ("scope", "openid")]), more);
    browser.open(&format!("/oauth2/authorize?{}", encoded(&ask))).await
}

pub(crate) async fn code_at(
    browser: &mut PageBrowser<'_>,
    client: &str,
    more: &[(&str, &str)],
) -> Option<String> {
    let page = authorize_at(browser, client, more).await;
    page.answer.header("location").filter(|to| to.starts_with(CALLBACK))?;
    page.sent("code")
}

impl SupportLogin<'_> {
    pub(crate) async fn try_start(&self, user: &str, new: Value) -> TestAnswer {
        let path = format!("/v1/admin/users/{user}/impersonations?tenant_id=acme");
        self.browser.world.ask("POST", &path, &self.token, new).await
    }

    /// Starts an impersonation, and opens its link. Returns its id.
    pub(crate) async fn start(&mut self, user: &str, client: &str) -> String {
        let started = self.try_start(user, json!({"client_id": client, "reason": "Ticket <4711>"})).await;
        assert_eq!(started.status, 201, "{}", started.text());
        let opened = self.browser.open(&text_of(&started.json(), "url")).await;
        assert!(opened.answer.header("location").unwrap().starts_with(&format!("{LOGIN_URL}?iss=")));
        text_of(&started.json(), "id")
    }

    /// The response of the token endpoint to the application.
    pub(crate) async fn tokens_at(&mut self, client: &str, more: &[(&str, &str)]) -> Value {
        let page = authorize_at(&mut self.browser, client, more).await;
        let code = page.sent("code").unwrap_or_else(|| panic!("{:?}", page.answer.header("location")));
        let tokens = self.browser.world.redeem(&code, &[("client_id", client)]).await;
        assert_eq!(tokens.status, 200, "{}", tokens.text());
        tokens.json()
    }

    pub(crate) async fn access_token(&mut self) -> String {
        text_of(&self.tokens_at("app", &[]).await, "access_token")
    }
}

pub(crate) const GATEWAY: &str = "0123456789abcdef0123456789abcdef";

/// `app` allows impersonation. Returns the id of Ada too.
pub(crate) async fn set_up() -> (Mailing, SupportAccount, String) {
    let env = [
        ("INTROSPECT_BASIC_USER", "gateway"),
        ("INTROSPECT_BASIC_PASS", GATEWAY),
        ("SERVER_OUTBOUND_NETWORKS", "127.0.0.0/8"),
    ];
    let (mailing, _) = Box::pin(Mailing::with_company(&env)).await;
    let world = &mailing.world;
    let support = Box::pin(world.hire_support()).await;
    let app = json!({"impersonation": true, "initiate_login_uri": LOGIN_URL, "first_party": true,
        "scopes": Vec::from_iter(SCOPE.split(' ')), "post_logout_redirect_uris": [CALLBACK]});
    world.put_client("acme", "app", app).await;
    let ada = world.make_user(ADA, true).await;
    (mailing, support, ada)
}

/// The actions and actors of the audit rows about a user, oldest first.
async fn history_of(world: &World, user: &str) -> Vec<(String, String)> {
    let rows = "SELECT action, right(actor, 36) FROM audit_events WHERE (target = $1 OR actor = 'acme/' || $1) \
        AND outcome = 'ok' AND action <> 'user.create' ORDER BY at, action DESC";
    sqlx::query_as(rows).bind(user).fetch_all(&mut world.db.connection().await).await.unwrap()
}

#[tokio::test]
async fn every_token_names_the_impersonator_and_nothing_of_it_outlasts_thirty_minutes() {
    let (mailing, support, ada) = Box::pin(set_up()).await;
    let world = &mailing.world;
    world.put_client("acme", "app", json!({"access_ttl_seconds": 86_400})).await;
    let mut sam = support.log_in(world).await;
    let (id, end) = (sam.start(&ada, "app").await, world.clock.now().secs() + 30 * 60);
    // A request for a privileged scope would need a login of the last ten minutes.
    world.clock.advance(Duration::from_secs(20 * 60));
    let tokens = sam.tokens_at("app", &[("scope", SCOPE)]).await;
    assert_eq!((&tokens["scope"], &tokens["refresh_token"]), (&json!("openid email"), &Value::Null));
    let access = text_of(&tokens, "access_token");
    let id_token = payload(&text_of(&tokens, "id_token"));
    assert_eq!(
        (&id_token["sid"], &id_token["exp"], &tokens["expires_in"]),
        (&json!(id), &json!(end), &json!(600))
    );
    let userinfo = world.get("/userinfo", &access).await.json();
    for claims in [payload(&access), id_token, userinfo, world.introspect_as_server(&access).await] {
        assert_eq!(
            (&claims["sub"], &claims["act"]),
            (&json!(ada), &json!({"sub": support.id, "email": SAM}))
        );
    }

    world.clock.advance(Duration::from_secs(10 * 60));
    assert!(!world.accepts(&access).await);
    assert_eq!(payload(&sam.access_token().await)["sub"], support.id, "the own session is still there");
    mailing.end().await;
}

#[tokio::test]
async fn the_user_is_told_and_keeps_their_own_history() {
    let (mailing, support, ada) = Box::pin(set_up()).await;
    let world = &mailing.world;
    let mut sam = support.log_in(world).await;
    let (id, mail) = mailing.mail_after(Box::pin(sam.start(&ada, "app"))).await;
    let text = mail.unwrap().part("text/plain");
    assert!(text.contains("opened an application as you") && text.contains("/account/sessions"), "{text}");
    let access = sam.access_token().await;
    let traces = "SELECT (SELECT count(*) FROM users WHERE email LIKE 'ada@%' AND last_login_at IS NOT NULL) \
        + (SELECT count(*) FROM consents WHERE client_id = 'app') \
        + (SELECT count(*) FROM known_devices d JOIN users u ON u.id = d.user_id WHERE u.email LIKE 'ada@%')";
    assert_eq!(world.count(traces).await, 0);
    let receipt = world.on_user("GET", &ada, "/receipt").await.json();
    assert!(
        receipt["applications"].as_array().unwrap().iter().all(|one| one["last_used_at"].is_null()),
        "{receipt}"
    );
    let sessions = world.on_user("GET", &ada, "/sessions").await.json();
    assert!(sessions["items"].as_array().unwrap().iter().all(|one| one["ip"].is_null()), "{sessions}");
    let by_sam = |action: &str| (format!("impersonation.{action}"), support.id.clone());
    assert_eq!(history_of(world, &ada).await, ["use", "use", "start"].map(by_sam));
    let history = world.on_user("GET", &ada, "/history").await.text();
    assert!(history.contains(r#""reason":"Ticket <4711>""#), "{history}");

    let mut own = world.visitor();
    own.sit(ADA).await;
    let page = own.open("/account/sessions?tenant_id=acme").await;
    page.says(200, &format!("{SAM} opened app as you"));
    page.says(200, "Ticket &lt;4711&gt;");
    own.submit(&page, &[("session", &id), ("do", "end")]).await.says(200, "Access by support");
    assert!(!world.accepts(&access).await);
    world.sql("DELETE FROM token_families").await;
    assert_eq!(world.count("SELECT count(*) FROM last_uses WHERE client_id = 'app'").await, 0);
    mailing.end().await;
}

#[tokio::test]
async fn only_a_holder_of_the_role_with_a_recent_login_by_mfa_in_a_browser_starts_one() {
    let (mailing, support, ada) = Box::pin(set_up()).await;
    let world = &mailing.world;
    let new = json!({"client_id": "app", "reason": "Ticket"});
    let sam = support.log_in(world).await;
    let refusal_of = async |token: &str, user: &str, new: &Value| {
        let response =
            SupportLogin { token: token.to_owned(), ..sam.clone() }.try_start(user, new.clone()).await;
        format!("{} {}", response.refusal().1, response.text())
    };
    let refuses = |refusal: String, words: [&str; 2]| {
        assert!(words.iter().all(|word| refusal.contains(word)), "{refusal}");
    };
    refuses(refusal_of(&world.root(), &ada, &new).await, ["forbidden", "only a user of this tenant"]);
    refuses(
        refusal_of(&world.holder_of(SUPPORT).await.access, &ada, &new).await,
        ["forbidden", IMPERSONATOR],
    );
    let without_mfa = world.holder_of(IMPERSONATOR).await;
    refuses(refusal_of(&without_mfa.access, &ada, &new).await, ["impersonation_refused", "needs MFA"]);
    for target in [&support.id, &world.holder_of(AUDITOR).await.claims().sub] {
        refuses(refusal_of(&sam.token, target, &new).await, ["impersonation_refused", "is an administrator"]);
    }
    let elsewhere = json!({"client_id": "web", "reason": "Ticket"});
    refuses(
        refusal_of(&sam.token, &ada, &elsewhere).await,
        ["impersonation_refused", "set its field impersonation"],
    );
    for reason in [" \u{202e}\n".to_owned(), "x".repeat(301)] {
        let new = json!({"client_id": "app", "reason": reason});
        refuses(refusal_of(&sam.token, &ada, &new).await, ["validation_failed", "reason"]);
    }
    let body = json!({"tenant_id": "acme", "client_id": "web", "email": SAM, "password": crate::world::PASSWORD,
        "mfa_code": world.next_code(&support.totp)});
    let by_api = TokenPair::of(&world.post("/v1/auth/login", &body).await);
    refuses(refusal_of(&by_api.access, &ada, &new).await, ["reauthentication_required", "in a browser"]);

    world.change_role(&world.root(), &support.id, json!({"add": [ADMIN], "remove": [IMPERSONATOR]})).await;
    refuses(refusal_of(&sam.token, &ada, &new).await, ["impersonation_refused", IMPERSONATOR]);
    world.change_role(&world.root(), &support.id, json!({"add": [IMPERSONATOR]})).await;
    world.clock.advance(Duration::from_secs(601));
    refuses(refusal_of(&sam.token, &ada, &new).await, ["reauthentication_required", "ten minutes"]);
    assert_eq!(world.count("SELECT count(*) FROM impersonations").await, 0);
    mailing.end().await;
}

#[tokio::test]
async fn support_cannot_take_over_the_account_of_an_impersonator() {
    let (mailing, support, _) = Box::pin(set_up()).await;
    let (world, path) = (&mailing.world, format!("/v1/admin/users/{}/sessions?tenant_id=acme", support.id));
    for (role, is_allowed) in [(SUPPORT, false), (ADMIN, true)] {
        let response = world.ask("DELETE", &path, &world.holder_of(role).await.access, Value::Null).await;
        assert_eq!(response.status.is_success(), is_allowed, "{role}: {}", response.text());
    }
    mailing.end().await;
}

#[tokio::test]
async fn it_opens_one_application_in_the_browser_that_has_started_it() {
    let (mailing, support, ada) = Box::pin(set_up()).await;
    let world = &mailing.world;
    let other = json!({"redirect_uris": [CALLBACK], "scopes": ["openid"], "impersonation": true});
    world.put_client("acme", "other", other).await;
    world.put_client("acme", "app", json!({"default_audiences": ["other", "server"]})).await;
    let mut sam = support.log_in(world).await;
    let url =
        text_of(&sam.try_start(&ada, json!({"client_id": "app", "reason": "Ticket"})).await.json(), "url");
    for mut stranger in [world.visitor(), support.log_in(world).await.browser] {
        stranger.open(&url).await.says(400, "started in another browser");
        assert!(!stranger.jar.contains_key(COOKIE));
    }
    sam.browser.open(&url).await;
    let first = sam.access_token().await;
    assert_eq!(payload(&first)["aud"], json!(["app", "other"]), "only an audience that has opted in");
    assert_eq!(payload(&text_of(&sam.tokens_at("other", &[]).await, "access_token"))["sub"], support.id);
    sam.browser.open("/account?tenant_id=acme").await.says(200, SAM);
    for step_up in [("prompt", "login"), ("max_age", "1"), ("max_age", "1799")] {
        assert_eq!(
            authorize_at(&mut sam.browser, "app", &[step_up]).await.sent("error").unwrap(),
            "login_required"
        );
    }

    let bob = world.make_user("bob@company.example", true).await;
    sam.start(&bob, "app").await;
    assert!(!world.accepts(&first).await, "a browser has one impersonation at a time");
    assert_eq!(payload(&sam.access_token().await)["sub"], bob);
    mailing.end().await;
}

#[tokio::test]
async fn the_role_of_a_provider_opens_only_an_application_that_accepts_the_provider() {
    let (mailing, support, ada) = Box::pin(set_up()).await;
    let world = &mailing.world;
    let provider = json!({"kind": "oidc", "issuer": "https://sso.example", "clientId": "id", "clientSecret": GATEWAY,
        "groupRoles": {"fin": "finance"}});
    world.put_tenant("acme", json!({"settings": {"socialProviders": {"sso": provider}}})).await;
    assert_eq!(world.change_role(&world.root(), &ada, json!({"add": ["finance"]})).await.status, 200);
    let map = "INSERT INTO mapped_roles (tenant, user_id, source, role) \
        SELECT tenant, user_id, 'provider:' || $1, role FROM user_roles WHERE role = 'finance'";
    let id = world.plane.view().tenant(&slug("acme")).unwrap().tenant.source_id(SourceKind::Provider, "sso");
    sqlx::query(map).bind(id).execute(&mut world.db.connection().await).await.unwrap();
    let sam = support.log_in(world).await;
    for (providers, is_open) in [(json!(["password"]), false), (json!(["password", "sso"]), true)] {
        world
            .put_client("acme", "app", json!({"access": {"allow": ["finance"]}, "providers": providers}))
            .await;
        let started = sam.try_start(&ada, json!({"client_id": "app", "reason": "Ticket"})).await;
        assert_eq!(started.status == 201, is_open, "{}", started.text());
    }
    mailing.end().await;
}

#[tokio::test]
async fn a_code_that_is_refused_after_an_opt_out_is_not_recorded_as_the_users_own() {
    let (mailing, support, ada) = Box::pin(set_up()).await;
    let world = &mailing.world;
    let mut sam = support.log_in(world).await;
    sam.start(&ada, "app").await;
    let code = code_at(&mut sam.browser, "app", &[]).await.unwrap();
    world.put_client("acme", "app", json!({"impersonation": false})).await;
    assert_eq!(world.redeem(&code, &[]).await.status, 400);
    let refusals = "SELECT action, right(actor, 36) FROM audit_events WHERE outcome <> 'ok'";
    let rows: Vec<(String, String)> =
        sqlx::query_as(refusals).fetch_all(&mut world.db.connection().await).await.unwrap();
    assert_eq!(rows, [("impersonation.use".to_owned(), support.id.clone())]);
    mailing.end().await;
}

#[tokio::test]
async fn it_gives_an_application_no_scope_that_the_user_has_not_consented_to() {
    let (mailing, support, ada) = Box::pin(set_up()).await;
    let world = &mailing.world;
    world.put_client("acme", "app", json!({"first_party": false})).await;
    let mut sam = support.log_in(world).await;
    sam.start(&ada, "app").await;
    assert_eq!(sam.tokens_at("app", &[("scope", "openid email")]).await["scope"], "openid");
    world.put_client("acme", "app", json!({"require_consent": true})).await;
    assert_eq!(authorize_at(&mut sam.browser, "app", &[]).await.sent("error").unwrap(), "consent_required");
    mailing.end().await;
}

#[tokio::test]
async fn each_end_is_final_and_sends_the_application_a_logout_notice() {
    let (mailing, support, ada) = Box::pin(set_up()).await;
    let world = &mailing.world;
    let listener = super::lost_access::restrict_and_listen(world).await;
    world.put_client("acme", "app", json!({"access": null})).await;
    let role = async |change: &str| {
        world.change_role(&world.root(), &support.id, json!({change: [IMPERSONATOR]})).await
    };
    let ends = [
        "api",
        "administrator",
        "logout",
        "logout by cookie",
        "revocation",
        "expiry",
        "role",
        "own logout",
        "client",
        "user",
    ];
    for cause in ends {
        let mut sam = support.log_in(world).await;
        let id = sam.start(&ada, "app").await;
        let tokens = sam.tokens_at("app", &[]).await;
        let (access, id_token) = (text_of(&tokens, "access_token"), text_of(&tokens, "id_token"));
        let waiting = code_at(&mut sam.browser, "app", &[]).await.unwrap();
        match cause {
            "api" | "administrator" => {
                let token = if cause == "api" { sam.token.clone() } else { world.root() };
                let path = format!("/v1/admin/users/{ada}/impersonations/{id}?tenant_id=acme");
                assert_eq!(world.ask("DELETE", &path, &token, Value::Null).await.status, 204);
            }
            "logout" | "logout by cookie" => {
                let named = if cause == "logout" {
                    ("id_token_hint", id_token.as_str())
                } else {
                    ("client_id", "app")
                };
                let query = encoded(&[named, ("post_logout_redirect_uri", CALLBACK)]);
                let left = sam.browser.open(&format!("/t/acme/oauth2/logout?{query}")).await;
                assert_eq!(left.answer.header("location"), Some(CALLBACK));
            }
            "revocation" => {
                drop(world.form("/oauth2/revoke", &[], &[("client_id", "app"), ("token", &access)]).await);
            }
            "expiry" => world.clock.advance(Duration::from_secs(30 * 60)),
            "role" => drop(role("remove").await),
            "own logout" => drop(world.on_user("DELETE", &support.id, "/sessions").await),
            "client" => world.put_client("acme", "app", json!({"impersonation": false})).await,
            _ => drop(world.on_user("DELETE", &ada, "/sessions").await),
        }
        assert!(!world.accepts(&access).await, "{cause}");
        assert_eq!(world.redeem(&waiting, &[]).await.status, 400, "{cause}");
        world.end_closed_impersonations().await;
        world.deliver_logouts().await;
        let notices = listener.tokens();
        assert_eq!((notices.len(), &payload(&notices[0])["sid"]), (1, &json!(id)), "{cause}");
        role("add").await;
        world.put_client("acme", "app", json!({"impersonation": true})).await;
        assert!(!world.accepts(&access).await, "{cause}: it stays ended");
        assert_eq!(sam.browser.is_logged_in("acme").await, cause != "own logout", "{cause}");
    }
    let history = history_of(world, &ada).await;
    assert_eq!(history.iter().filter(|(action, _)| action == "impersonation.end").count(), ends.len());
    assert_eq!(history.iter().filter(|(action, _)| action == "user.session_revoke").count(), 1);
    assert!(history.iter().all(|(_, actor)| *actor != ada), "{history:?}");
    mailing.end().await;
}

#[tokio::test]
async fn a_token_expires_with_the_role_of_its_impersonator() {
    let (mailing, support, ada) = Box::pin(set_up()).await;
    let world = &mailing.world;
    let end = world.clock.now().plus(Duration::from_secs(120));
    for change in [json!({"remove": [IMPERSONATOR]}), json!({"add": [IMPERSONATOR], "until": end})] {
        assert_eq!(world.change_role(&world.root(), &support.id, change).await.status, 200);
    }
    let mut sam = support.log_in(world).await;
    sam.start(&ada, "app").await;
    assert_eq!(payload(&sam.access_token().await)["exp"], end.secs());
    mailing.end().await;
}

#[tokio::test]
async fn an_organization_is_chosen_at_the_start_and_any_of_them_can_opt_out() {
    let (mailing, support, ada) = Box::pin(set_up()).await;
    let world = &mailing.world;
    world.set(json!({"organizations": {}})).await;
    world.put_client("acme", "app", json!({"organizations": "required"})).await;
    world.put_globex_with_owner(&ada).await;
    let initech = world.add_organization_named("initech").await;
    world.give_membership("initech", &ada, "member").await;
    // The impersonator could never log in at this provider.
    let mut provider = crate::federation::company::CompanyProvider::new(world).settings();
    (provider["organization"], provider["ssoOnly"]) = (json!(initech), json!(true));
    (provider["trustedEmailDomains"], provider["saml"]["groupRoles"]) =
        (json!(["initech.example"]), json!({}));
    world.set(json!({"socialProviders": {"initech": provider}})).await;
    let mut sam = support.log_in(world).await;
    let mut at_console = sam.browser.clone();
    assert!(at_console.enters_console().await);
    let form = at_console.visit(&format!("/tenants/acme/people/{ada}/impersonate")).await;
    form.says(200, &format!("<option value=\"{initech}\""));
    let mut new = json!({"client_id": "app", "reason": "Ticket"});
    assert_eq!(sam.try_start(&ada, new.clone()).await.refusal().1, "organization_required");
    new["organization"] = json!("initech");
    let url = text_of(&sam.try_start(&ada, new.clone()).await.json(), "url");
    sam.browser.open(&url).await;
    let access = sam.access_token().await;
    assert_eq!(payload(&access)["org_name"], "initech");
    world.end_closed_impersonations().await;
    assert!(world.accepts(&access).await);

    let mut owner = world.visitor();
    owner.sit(ADA).await;
    let page = owner.open("/account/organization?tenant_id=acme&organization=globex&tab=settings").await;
    page.says(200, "Turn off support access");
    owner.submit(&page, &[("do", "refuse_impersonation")]).await;
    assert_eq!(
        world.at_organizations("GET", "/globex", Value::Null).await.json()["allow_impersonation"],
        false
    );
    assert!(!world.accepts(&access).await);
    assert_eq!(authorize_at(&mut sam.browser, "app", &[]).await.sent("error").unwrap(), "access_denied");
    assert_eq!(sam.try_start(&ada, new.clone()).await.refusal().1, "impersonation_refused");
    world.at_organizations("PATCH", "/globex", json!({"allow_impersonation": null})).await;
    assert_eq!(sam.try_start(&ada, new).await.status, 201);
    mailing.end().await;
}

#[tokio::test]
async fn the_console_starts_one_and_ends_it_with_one_click() {
    let (mailing, support, ada) = Box::pin(set_up()).await;
    let world = &mailing.world;
    let mut sam = support.log_in(world).await;
    assert!(sam.browser.enters_console().await);
    let user_page = format!("/tenants/acme/people/{ada}");
    sam.browser.visit(&user_page).await.says(200, "Impersonate user");
    let form = sam.browser.visit(&format!("{user_page}/impersonate")).await;
    let post = async |browser: &mut PageBrowser<'_>, fields: &[(&str, &str)]| {
        let hidden = form.hidden();
        let token = hidden.iter().find(|(name, _)| name == "form_token").unwrap();
        let fields = [fields, &[("form_token", token.1.as_str())]].concat();
        Box::pin(browser.post(&form.url, &[("origin", "https://console.example")], &fields)).await
    };
    let started = post(&mut sam.browser, &[("client_id", "app"), ("reason", "Ticket 4711")]).await;
    sam.browser.open(&started.link("Open the application")).await;
    let access = sam.access_token().await;
    assert_eq!(payload(&access)["sub"], ada);

    world.clock.advance(Duration::from_secs(11 * 60));
    sam.browser.visit(&user_page).await.says(200, "End impersonation");
    let id = text_of(&world.on_user("GET", &ada, "/impersonations").await.json()["items"][0], "id");
    let ended = post(&mut sam.browser, &[("end", &id)]).await;
    assert!(ended.answer.header("location").unwrap().contains("done=end_impersonation"));
    assert!(!world.accepts(&access).await);
    mailing.end().await;
}
