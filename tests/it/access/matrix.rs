//! The access matrix: every login method, at every place that accepts a session or token, with every reason to refuse.
//!
//! The reasons are written straight into the database and the control plane. So no sweep ends a session, and only the decision at
//! each place can refuse it. The places come from the routers, through `drivers`.

mod agent_rows;
mod api_key_rows;
mod audience_rows;
mod dpop_rows;
mod drivers;
mod impersonation_rows;
mod moved_rows;
mod native_rows;
mod organization_rows;
mod password_grant_rows;
mod password_hook_rows;
mod route_rows;
mod terms_rows;

use std::time::Duration;

use hellojohn_control::Command;
use hellojohn_control::documents::{GrantType, SourceKind};
use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_domain::runtime::clock::Clock as _;
use hellojohn_http::Credential;
use hellojohn_service::access::{AccessPoint, AccessRefusal};
use serde_json::{Value, json};

use self::drivers::{DRIVEN, RouteDriver, driven_points};
use super::forward_auth::{SITE, ask_as_proxy, enter_site};
use super::{ACME, ADA};
use crate::federation::company::{CompanyProvider, START};
use crate::harness::directory::{DIRECTORY_PASSWORD, OpenLdap};
use crate::login::authenticator::SoftPasskey;
use crate::oauth::client_authentication::workload::TestPipeline;
use crate::oauth::device::TestDevice;
use crate::oauth::token_exchange::TestActor;
use crate::oauth::{ASK, CALLBACK, CHALLENGE, VERIFIER, basic, encoded, with};
use crate::roles::tenant_roles::AUDITOR;
use crate::world::mailing::Mailing;
use crate::world::page_browser::PageBrowser;
use crate::world::{PASSWORD, TokenPair, World, slug, text_of};

const SCOPE: &str = "openid account sys:admin";
const CLIENTS: [&str; 7] = ["agent", "app", "bound", "script", "spa", "web", "wiki"];
const RESOURCE: &str = "https://api.example";
/// The API that `relay` calls for the users of [`RESOURCE`].
const CALLED: &str = "https://called.example";
const GATEWAY_PASSWORD: &str = "0123456789abcdef0123456789abcdef";

/// Lists every variant: one that is missing does not compile.
macro_rules! every {
    ($kind:ident: $($variant:ident $(($name:expr))?),*) => {{
        let all = [$($kind::$variant $(($name.to_owned()))?),*];
        let ($($kind::$variant { .. })|*) = &all[0];
        all
    }};
}

/// Why a user is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Reason {
    None,
    Refusal(AccessRefusal),
    /// The account or the membership has expired by the node's clock, and no job has run.
    Expiry(AccessRefusal),
    /// `requireMfa`, which refuses as a role that needs MFA does.
    MfaForAll,
    /// An administrator removes the link. It stands last, because it is not undone.
    LinkRemoved,
}

fn reasons() -> impl Iterator<Item = Reason> {
    [Reason::None, Reason::MfaForAll]
        .into_iter()
        .chain(
            AccessRefusal::ALL
                .into_iter()
                .filter(|refusal| {
                    !organization_rows::REFUSALS.contains(refusal)
                        && !impersonation_rows::REFUSALS.contains(refusal)
                })
                .map(Reason::Refusal),
        )
        .chain([Reason::LinkRemoved])
}

/// What must be accepted.
fn is_open(method: &FirstFactor, point: AccessPoint, reason: Reason) -> bool {
    use AccessPoint::{
        AccountPages, AdminApi, Authorize, BrowserLogin, CodeExchange, Console, Saml, TokenLogin,
    };
    let is_directory = matches!(method, FirstFactor::Directory(_));
    let refusal = match reason {
        Reason::None => return true,
        Reason::LinkRemoved => return !is_directory && !matches!(method, FirstFactor::Provider(_)),
        Reason::Refusal(refusal) | Reason::Expiry(refusal) => refusal,
        Reason::MfaForAll => AccessRefusal::MfaRequired,
    };
    match refusal {
        AccessRefusal::TenantSuspended
        | AccessRefusal::MethodClosed
        | AccessRefusal::UserDisabled
        | AccessRefusal::UserLocked
        | AccessRefusal::UserNotImpersonable
        | AccessRefusal::ImpersonatorRefused
        | AccessRefusal::DirectoryOnly => false,
        AccessRefusal::ClientDisabled => matches!(point, AccountPages | Console),
        AccessRefusal::OrganizationAccount
        | AccessRefusal::NotAllowed
        | AccessRefusal::NotMember
        | AccessRefusal::OrganizationLoginOnly => {
            matches!(point, BrowserLogin | AccountPages | Console)
        }
        AccessRefusal::MailboxProofRequired => matches!(point, BrowserLogin | AccountPages),
        AccessRefusal::OrganizationNotChosen => !matches!(point, TokenLogin | Authorize | Saml),
        // The login rules are those of the clients.
        AccessRefusal::OutsideNetworks => matches!(point, BrowserLogin | AccountPages | Console),
        AccessRefusal::LoginTooOld => matches!(point, BrowserLogin | TokenLogin | AccountPages | Console),
        AccessRefusal::PasskeyRequired => {
            *method == FirstFactor::Passkey || matches!(point, BrowserLogin | AccountPages | Console)
        }
        AccessRefusal::SsoOnly => is_directory,
        // These sessions and tokens are for no API of the tenant.
        AccessRefusal::AudienceRemoved | AccessRefusal::ApiNotAllowed => true,
        AccessRefusal::Expired => matches!(point, BrowserLogin | TokenLogin),
        // A login at a provider or directory that vouches for the email address confirms it again.
        AccessRefusal::RegistrationUnconfirmed | AccessRefusal::EmailUnverified if point == TokenLogin => {
            *method != FirstFactor::Password
        }
        AccessRefusal::RegistrationUnconfirmed => matches!(point, BrowserLogin | AccountPages),
        AccessRefusal::EmailUnverified => !matches!(point, Authorize | CodeExchange | Saml),
        // The user sets MFA up on the account pages, and needs a session for that.
        AccessRefusal::MfaRequired => {
            method.is_two_factors()
                || *method == FirstFactor::Impersonation
                || matches!(point, AccountPages | BrowserLogin)
        }
        AccessRefusal::NoAdministrator => !matches!(point, AdminApi | Console),
    }
}

/// Whether a refusal must appear in the user's history.
fn is_in_history(method: &FirstFactor, point: AccessPoint, reason: Reason) -> bool {
    let refusal = match reason {
        Reason::None | Reason::LinkRemoved => return false,
        Reason::Refusal(refusal) | Reason::Expiry(refusal) => refusal,
        Reason::MfaForAll => AccessRefusal::MfaRequired,
    };
    match point {
        AccessPoint::TokenLogin if method.is_typed_password() => true,
        // The earlier reasons refuse before the user has said who they are.
        AccessPoint::TokenLogin
        | AccessPoint::BrowserLogin
        | AccessPoint::CodeExchange
        | AccessPoint::Refresh => refusal >= AccessRefusal::UserDisabled,
        // With the earlier reasons the session does not count, and the user gets the login page.
        AccessPoint::Authorize | AccessPoint::Saml => refusal >= AccessRefusal::RegistrationUnconfirmed,
        AccessPoint::Console => refusal >= AccessRefusal::MfaRequired,
        // Nobody logs in here.
        AccessPoint::AccountPages
        | AccessPoint::Userinfo
        | AccessPoint::Introspection
        | AccessPoint::TokenExchange
        | AccessPoint::ForwardAuth
        | AccessPoint::AccountApi
        | AccessPoint::AdminApi => false,
    }
}

fn email_of(method: &FirstFactor) -> &'static str {
    match method {
        FirstFactor::Password => "password@example.com",
        FirstFactor::Provider(_) => ADA,
        FirstFactor::Directory(_) => "ada.lee@corp.example",
        FirstFactor::Passkey => "passkey@example.com",
        FirstFactor::MailCode => "code@example.com",
        FirstFactor::Impersonation => "impersonated@example.com",
    }
}

fn password_of(method: &FirstFactor) -> &'static str {
    if *method == FirstFactor::Password { PASSWORD } else { DIRECTORY_PASSWORD }
}

/// What a user holds after a login.
struct Credentials<'a> {
    browser: PageBrowser<'a>,
    /// One that waits for the user, and one that the user has allowed.
    devices: [TestDevice; 2],
    code: String,
    tokens: TokenPair,
    paseto: String,
    /// What `relay` has got for `paseto`.
    exchanged: String,
    site_cookie: String,
}

struct Matrix {
    mailing: Mailing,
    company: CompanyProvider,
    passkey: SoftPasskey,
    relay: TestActor,
}

impl Matrix {
    async fn new(ldap: Option<&OpenLdap>, methods: &[FirstFactor]) -> Self {
        let (mailing, company) = Mailing::with_company(&[
            ("INTROSPECT_BASIC_USER", "gateway"),
            ("INTROSPECT_BASIC_PASS", GATEWAY_PASSWORD),
            ("AUTH_ALLOW_BEARER_SESSION", "1"),
            ("AUTH_RESET_AUTO_LOGIN", "1"),
            ("REGISTER_AUTO_LOGIN", "1"),
            ("SERVER_OUTBOUND_NETWORKS", "127.0.0.0/8"),
        ])
        .await;
        let (world, mut owner) = (&mailing.world, company.settings());
        if let Some(mut directory) = ldap.map(OpenLdap::settings) {
            directory["linkByEmail"] = json!(true);
            world.set(json!({"directories": {"ldap": directory}})).await;
        }
        (owner["ssoOnly"], owner["trustedEmailDomains"]) = (json!(true), json!([]));
        world
            .set(json!({"passkeys": {}, "logins": {"mailCode": true}, "socialProviders": {"owner": owner}}))
            .await;
        world.add_scopes("acme", json!([{"name": "sys:admin"}, {"name": "account"}])).await;
        world
            .put_client(
                "acme",
                "app",
                json!({"scopes": ["openid", "account", "sys:admin"], "require_verified_email": true}),
            )
            .await;
        world
            .put_client("acme", "app", json!({"resources": [RESOURCE], "resource_token_format": "paseto"}))
            .await;
        world
            .put_client(
                "acme",
                "app",
                json!({"grant_types": ["authorization_code", "refresh_token", "device_code"]}),
            )
            .await;
        world.put_client("acme", "app", json!({"proxy": {"origins": [SITE]}})).await;
        world.put_client("acme", "web", json!({"require_verified_email": true})).await;
        world.put_client("acme", "spa", json!({"scopes": ["openid"], "refresh_cookie": true})).await;
        let saml = json!({"entity_id": "wiki", "acs_urls": ["https://wiki.example/acs"]});
        world.put_client("acme", "wiki", json!({"saml": saml, "providers": ["password", "corp"]})).await;
        for method in [FirstFactor::Password, FirstFactor::Passkey, FirstFactor::MailCode] {
            world.make_user(email_of(&method), true).await;
        }
        let (passkey, mut browser) = (SoftPasskey::new(1), world.visitor());
        browser.sit(email_of(&FirstFactor::Passkey)).await;
        browser.add_passkey(&passkey).await;
        drop(browser);
        let relay =
            json!({"client_type": "confidential", "grant_types": ["token_exchange"], "resources": [CALLED]});
        world.put_client("acme", "relay", relay).await;
        let calling = json!({"resource": RESOURCE, "everybody": true, "clients": ["relay"]});
        world
            .set(json!({"apis": {"calling": calling, "called": {"resource": CALLED, "everybody": true}}}))
            .await;
        let relay = TestActor::of(world, "relay").await;
        let matrix = Self { mailing, company, passkey, relay };
        matrix.add_agent().await;
        Box::pin(matrix.list_key_api(true)).await;
        Box::pin(matrix.add_script()).await;
        Box::pin(matrix.add_dpop_client()).await;
        for method in methods {
            let world = &matrix.mailing.world;
            assert!(matrix.log_in(method, "&client_id=app").await.is_some(), "{method:?}");
            let id = world.id_of(email_of(method)).await;
            world.change_role(&world.root(), &id, json!({"add": [AUDITOR]})).await;
        }
        matrix
    }

    /// A browser with a new session, if the method gives one.
    async fn log_in(&self, method: &FirstFactor, client: &str) -> Option<PageBrowser<'_>> {
        let (world, email) = (&self.mailing.world, email_of(method));
        let mut browser = world.at_console(&world.services);
        let page = browser.open(&format!("/login?tenant_id=acme{client}")).await;
        let has_form = page.text().contains("csrf_token");
        match method {
            FirstFactor::Password | FirstFactor::Directory(_) if has_form => {
                browser.submit(&page, &[("email", email), ("password", password_of(method))]).await;
            }
            FirstFactor::Provider(_) => {
                let begun = browser.open(&START.replace("&client_id=app", client)).await;
                self.company.answer(world, &mut browser, begun, email, &[]).await;
            }
            FirstFactor::Passkey if page.text().contains("data-passkey") => {
                browser.submit(&page, &[("passkey", &self.passkey.get(&page))]).await;
            }
            FirstFactor::MailCode if has_form => {
                let (asked, mail) = self
                    .mailing
                    .mail_after(browser.submit(&page, &[("email", email), ("do", "mail_code")]))
                    .await;
                let (code, page) = (mail?.code(), browser.follow(&asked).await);
                browser.submit(&page, &[("code", &code)]).await;
            }
            _ => {}
        }
        browser.jar.contains_key("__Host-hj_session").then_some(browser)
    }

    async fn credentials(&self, method: &FirstFactor) -> Credentials<'_> {
        let world = &self.mailing.world;
        // Beyond the pause between two mailed codes.
        world.clock.advance(Duration::from_secs(61));
        let consent = json!({"tenant_id": "acme", "user_id": world.id_of(email_of(method)).await, "client_id": "app", "scopes": ["openid", "account", "sys:admin"]});
        world.ask("POST", "/v1/admin/consents/upsert", &world.root(), consent).await;
        let mut browser = self.log_in(method, "").await.unwrap();
        assert!(browser.enters_console().await, "{method:?}");
        let devices = [TestDevice::start(world, &[]).await, TestDevice::start(world, &[]).await];
        browser.allow_device(&devices[1].user_code).await;
        let tokens = TokenPair::of(&world.redeem(&browser.code_for(SCOPE).await.unwrap(), &[]).await);
        let ask = encoded(&with(&ASK, &[("scope", SCOPE), ("resource", RESOURCE)]));
        let code = browser.open(&format!("/oauth2/authorize?{ask}")).await.sent("code").unwrap();
        let paseto = TokenPair::of(&world.redeem(&code, &[]).await).access;
        let exchanged =
            text_of(&self.relay.exchange(world, &paseto, CALLED, &[]).await.json(), "access_token");
        let site_cookie = Box::pin(enter_site(world, &mut browser)).await;
        Credentials {
            code: browser.code_for(SCOPE).await.unwrap(),
            browser,
            devices,
            tokens,
            paseto,
            exchanged,
            site_cookie,
        }
    }

    /// Whether the place accepts the user; `None` if it does not have the method.
    async fn accepts(
        &self,
        method: &FirstFactor,
        point: AccessPoint,
        held: &Credentials<'_>,
    ) -> Option<bool> {
        let (world, mut browser, TokenPair { access, refresh }) =
            (&self.mailing.world, held.browser.clone(), &held.tokens);
        Some(match point {
            AccessPoint::BrowserLogin => self.log_in(method, "&client_id=app").await.is_some(),
            AccessPoint::TokenLogin => self.token_login(method).await?,
            AccessPoint::AccountPages => browser.is_logged_in("acme").await,
            AccessPoint::Authorize => browser.code_for(SCOPE).await.is_some(),
            AccessPoint::CodeExchange => world.redeem(&held.code, &[]).await.status == 200,
            AccessPoint::Refresh => {
                let grant =
                    [("grant_type", "refresh_token"), ("client_id", "app"), ("refresh_token", refresh)];
                world.form("/oauth2/token", &[], &grant).await.status == 200
            }
            AccessPoint::Userinfo => world.accepts(access).await,
            AccessPoint::Introspection => {
                let mut active = Vec::new();
                for token in [access, &held.paseto, &held.exchanged, refresh] {
                    let told = world
                        .form(
                            "/t/acme/oauth2/introspect",
                            &[("authorization", &basic("gateway", GATEWAY_PASSWORD))],
                            &[("token", token)],
                        )
                        .await;
                    active.push(told.json()["active"] == true);
                }
                assert_eq!(active[0], active[1], "a JWT and a PASETO token get the same decision");
                assert_eq!(active[1], active[2], "an exchanged token gets the decision of its subject");
                active.contains(&true)
            }
            AccessPoint::Saml => {
                let begun = browser.open("/t/acme/saml/start/wiki").await;
                begun.answer.status == 303 && browser.follow(&begun).await.text().contains("SAMLResponse")
            }
            AccessPoint::ForwardAuth => {
                let by_cookie = ask_as_proxy(world, "/", &[("cookie", &held.site_cookie)]).await.status;
                let by_token =
                    ask_as_proxy(world, "/", &[("authorization", &format!("Bearer {access}"))]).await.status;
                assert_eq!(by_cookie, by_token, "a cookie and a bearer token get the same decision");
                by_cookie == 200
            }
            AccessPoint::AccountApi => world.get("/v1/mfa", access).await.status == 200,
            AccessPoint::AdminApi => world.get(ACME, access).await.status == 200,
            AccessPoint::Console => browser.is_in_console().await,
            AccessPoint::TokenExchange => {
                self.relay.exchange(world, &held.paseto, CALLED, &[]).await.status == 200
            }
        })
    }

    /// As [`Self::accepts`] for the device grant, which passes the two places of the code flow.
    async fn accepts_device(&self, point: AccessPoint, held: &Credentials<'_>) -> Option<bool> {
        let ([waiting, allowed], mut browser) = (&held.devices, held.browser.clone());
        match point {
            AccessPoint::Authorize => Some(browser.device_question(&waiting.user_code).await.is_some()),
            AccessPoint::CodeExchange => Some(allowed.poll(&self.mailing.world, &[]).await.status == 200),
            _ => None,
        }
    }

    async fn token_login(&self, method: &FirstFactor) -> Option<bool> {
        let world = &self.mailing.world;
        let answer = match method {
            FirstFactor::Password | FirstFactor::Directory(_) => {
                let login = json!({"tenant_id": "acme", "client_id": "app", "email": email_of(method), "password": password_of(method)});
                world.post("/v1/auth/login", &login).await
            }
            FirstFactor::Provider(_) => {
                let mut browser = world.visitor();
                let start = format!(
                    "{START}&redirect_uri={CALLBACK}&code_challenge_method=S256&code_challenge={CHALLENGE}"
                );
                let begun = browser.open(&start).await;
                let back = self.company.answer(world, &mut browser, begun, ADA, &[]).await;
                let is_back = back.answer.header("location").is_some_and(|to| to.starts_with(CALLBACK));
                let Some(code) = is_back.then(|| back.sent("code")).flatten() else { return Some(false) };
                world
                    .post("/v1/auth/social/exchange", &json!({"code": code, "code_verifier": VERIFIER}))
                    .await
            }
            FirstFactor::Passkey | FirstFactor::MailCode | FirstFactor::Impersonation => return None,
        };
        Some(answer.json()["access_token"].is_string())
    }

    /// Makes the reason hold, or undoes that.
    async fn set_reason(&self, method: &FirstFactor, reason: Reason, holds: bool) {
        let world = &self.mailing.world;
        match reason {
            Reason::MfaForAll => world.set(json!({"logins": {"requireMfa": holds}})).await,
            Reason::Refusal(refusal) => Box::pin(self.set(method, refusal, holds)).await,
            Reason::Expiry(refusal) => {
                let statement = if refusal == AccessRefusal::NotAllowed {
                    Box::pin(self.set(method, refusal, false)).await;
                    "UPDATE user_roles SET expires_at = to_timestamp($1) WHERE role = 'member'"
                } else {
                    "UPDATE users SET valid_until = to_timestamp($1)"
                };
                let end = holds.then(|| world.clock.now().secs());
                sqlx::query(statement).bind(end).execute(&mut world.db.connection().await).await.unwrap();
            }
            Reason::LinkRemoved if holds => {
                for kind in ["provider", "ldap"] {
                    world.remove_links(&world.id_of(email_of(method)).await, kind).await;
                }
            }
            Reason::None | Reason::LinkRemoved => {}
        }
    }

    async fn set(&self, method: &FirstFactor, refusal: AccessRefusal, holds: bool) {
        let world = &self.mailing.world;
        let tenant = async |patch: Value| {
            world
                .propose(Command::PutTenant {
                    slug: slug("acme"),
                    patch: serde_json::from_value(patch).unwrap(),
                    new_keys: Vec::new(),
                })
                .await;
        };
        let sql = async |on, off| {
            world.sql(if holds { on } else { off }).await;
        };
        let require = async |rule: Value| {
            for client in CLIENTS {
                world.put_client("acme", client, json!({"require": holds.then_some(&rule)})).await;
            }
        };
        let active = "UPDATE users SET status = 'active'";
        match refusal {
            AccessRefusal::TenantSuspended => {
                tenant(json!({"status": if holds { "suspended" } else { "active" }})).await;
            }
            AccessRefusal::ClientDisabled => {
                for client in CLIENTS {
                    world.put_client("acme", client, json!({"enabled": !holds})).await;
                }
            }
            AccessRefusal::OrganizationAccount => {
                for client in CLIENTS {
                    world.put_client("acme", client, json!({"exclude_organization_accounts": holds})).await;
                }
                sql(
                    "UPDATE users SET account_origin = 'organization'",
                    "UPDATE users SET account_origin = 'tenant'",
                )
                .await;
            }
            AccessRefusal::NotAllowed => {
                let join = "INSERT INTO user_roles SELECT tenant, id, 'member', now() FROM users ON CONFLICT DO NOTHING";
                world.sql(join).await;
                for client in CLIENTS {
                    world.put_client("acme", client, json!({"access": {"allow": ["member"]}})).await;
                }
                sql("DELETE FROM user_roles WHERE role = 'member'", join).await;
            }
            AccessRefusal::OutsideNetworks => require(json!({"networks": ["192.0.2.0/24"]})).await,
            AccessRefusal::PasskeyRequired => require(json!({"level": "passkey"})).await,
            AccessRefusal::LoginTooOld => {
                world.sql("UPDATE token_families SET auth_time = auth_time - interval '1 minute'").await;
                world.sql("UPDATE browser_sessions SET auth_time = auth_time - interval '1 minute'").await;
                require(json!({"maxAgeSeconds": 60})).await;
            }
            AccessRefusal::Expired => {
                world
                    .sql("UPDATE token_families SET created_at = '2000-01-01', expires_at = '2000-01-02'")
                    .await;
                world
                    .sql("UPDATE browser_sessions SET created_at = '2000-01-01', expires_at = '2000-01-02'")
                    .await;
            }
            AccessRefusal::AudienceRemoved => {
                let resources = Vec::from_iter((!holds).then_some(agent_rows::LISTED_URL));
                world.put_client("acme", "agent", json!({"resources": resources})).await;
                Box::pin(self.list_key_api(!holds)).await;
            }
            AccessRefusal::ApiNotAllowed => {
                let api = json!({"resource": super::apis::WIKI.1, "everybody": !holds});
                let site = json!({"resource": SITE, "clients": ["relay"], "everybody": !holds});
                tenant(json!({"settings": {"apis": {"wiki": api, "site": site}}})).await;
            }
            AccessRefusal::MethodClosed => {
                let settings = match method {
                    FirstFactor::Password => json!({"logins": {"password": !holds}}),
                    FirstFactor::Provider(name) => json!({"socialProviders": {name: {"enabled": !holds}}}),
                    FirstFactor::Directory(name) => json!({"directories": {name: {"enabled": !holds}}}),
                    FirstFactor::Passkey => json!({"passkeys": {"enabled": !holds}}),
                    FirstFactor::MailCode => json!({"logins": {"mailCode": !holds}}),
                    FirstFactor::Impersonation => {
                        return world.put_client("acme", "web", json!({"impersonation": !holds})).await;
                    }
                };
                tenant(json!({"settings": settings})).await;
            }
            AccessRefusal::UserDisabled => sql("UPDATE users SET status = 'disabled'", active).await,
            AccessRefusal::UserLocked => sql("UPDATE users SET status = 'locked'", active).await,
            AccessRefusal::DirectoryOnly => {
                let undo = "UPDATE users u SET directory = (SELECT directory FROM directory_entries WHERE user_id = u.id)";
                sql("UPDATE users SET directory = 'another'", undo).await;
            }
            AccessRefusal::SsoOnly if holds => {
                let owner = world
                    .plane
                    .view()
                    .tenant(&slug("acme"))
                    .unwrap()
                    .tenant
                    .source_id(SourceKind::Provider, "owner");
                let link = "INSERT INTO identities (tenant, issuer, subject, user_id, linked_at, address_verified, provider) \
                    SELECT tenant, 'owner', id, id, now(), true, $1 FROM users";
                sqlx::query(link).bind(owner).execute(&mut world.db.connection().await).await.unwrap();
            }
            AccessRefusal::SsoOnly => drop(world.sql("DELETE FROM identities WHERE issuer = 'owner'").await),
            AccessRefusal::RegistrationUnconfirmed => {
                sql(
                    "UPDATE users SET must_confirm_email = true, email_verified = false",
                    "UPDATE users SET must_confirm_email = false, email_verified = true",
                )
                .await;
            }
            AccessRefusal::EmailUnverified => {
                sql("UPDATE users SET email_verified = false", "UPDATE users SET email_verified = true")
                    .await;
            }
            AccessRefusal::MfaRequired => tenant(
                json!({"settings": {"logins": {"twoFactorRoles": Vec::from_iter(holds.then_some(AUDITOR))}}}),
            )
            .await,
            AccessRefusal::NotMember
            | AccessRefusal::OrganizationNotChosen
            | AccessRefusal::OrganizationLoginOnly
            | AccessRefusal::MailboxProofRequired => unreachable!("these have rows of their own"),
            AccessRefusal::ImpersonatorRefused => {
                let lose =
                    "UPDATE user_roles SET expires_at = '2000-01-01' WHERE role = 'sys:tenant-impersonator'";
                sql(lose, "UPDATE user_roles SET expires_at = NULL").await;
            }
            AccessRefusal::UserNotImpersonable => {
                let (id, change) =
                    (world.id_of(email_of(method)).await, if holds { "add" } else { "remove" });
                world.change_role(&world.root(), &id, json!({change: [AUDITOR]})).await;
            }
            AccessRefusal::NoAdministrator => {
                let (id, change) =
                    (world.id_of(email_of(method)).await, if holds { "remove" } else { "add" });
                world.change_role(&world.root(), &id, json!({change: [AUDITOR]})).await;
            }
        }
    }

    async fn count_refusals(&self, method: &FirstFactor) -> usize {
        let (world, email) = (&self.mailing.world, email_of(method));
        let path = format!("/v1/admin/audit?tenant_id=acme&user={email}&outcome=refused&limit=200");
        world.get(&path, &world.root()).await.json()["items"].as_array().unwrap().len()
    }

    /// The cells of one method and one reason that are wrong.
    async fn wrong_cells(&self, method: &FirstFactor, reason: Reason) -> Vec<String> {
        println!("{method:?} with {reason:?}");
        let (world, held) = (&self.mailing.world, self.credentials(method).await);
        let of_agent = Box::pin(self.agent_credentials(&held.browser)).await;
        let api_key = Box::pin(self.api_key(&held.browser)).await;
        let of_script = Box::pin(self.script_tokens(method)).await;
        let bound = Box::pin(self.dpop_tokens(method)).await;
        self.set_reason(method, reason, true).await;
        let mut wrong = Box::pin(self.wrong_agent_cells(method, reason, &held.browser, &of_agent)).await;
        wrong.extend(Box::pin(self.wrong_key_cells(method, reason, &api_key)).await);
        wrong.extend(Box::pin(self.wrong_script_cells(method, reason, of_script.as_ref())).await);
        wrong.extend(Box::pin(self.wrong_dpop_cells(method, reason, bound.as_ref())).await);
        world.sql("DELETE FROM audit_events WHERE outcome = 'refused'").await;
        // Logins last, because they change the account.
        let mut points = driven_points();
        points.sort_by_key(|point| {
            [AccessPoint::TokenLogin, AccessPoint::BrowserLogin].iter().position(|login| login == point)
        });
        for point in points {
            if point == AccessPoint::BrowserLogin {
                world.clock.advance(Duration::from_secs(61));
            }
            let is_recorded = !is_open(method, point, reason) && is_in_history(method, point, reason);
            let before = if is_recorded { self.count_refusals(method).await } else { 0 };
            let accepted = Box::pin(self.accepts(method, point, &held)).await;
            if is_recorded && point == AccessPoint::Console {
                Box::pin(held.browser.clone().enters_console()).await;
            }
            if is_recorded && accepted.is_some() && self.count_refusals(method).await == before {
                wrong.push(format!("{method:?} at {point:?} with {reason:?}: not in the history"));
            }
            if Box::pin(self.accepts_device(point, &held)).await == Some(!is_open(method, point, reason)) {
                wrong.push(format!("{method:?} at {point:?} with {reason:?}: wrong for a device"));
            }
            if Box::pin(self.accepts_password_grant(method, point)).await
                == Some(!is_open(method, point, reason))
            {
                wrong.push(format!("{method:?} at {point:?} with {reason:?}: wrong for the password grant"));
            }
            if accepted.is_some_and(|accepted| accepted != is_open(method, point, reason)) {
                wrong.push(format!("{method:?} at {point:?} with {reason:?}: accepted is {accepted:?}"));
            }
        }
        self.set_reason(method, reason, false).await;
        wrong
    }
}

#[test]
fn every_route_has_a_driver_and_every_access_point_a_route() {
    let points = every!(AccessPoint: BrowserLogin, TokenLogin, AccountPages, Authorize, CodeExchange, Refresh,
        Userinfo, Introspection, Saml, ForwardAuth, AccountApi, AdminApi, Console, TokenExchange);
    assert_eq!(driven_points(), points);
}

#[tokio::test]
async fn every_login_method_meets_every_access_point_with_every_reason_to_refuse() {
    Box::pin(check_rows(None)).await;
}

/// Checks the rows of the directory, or without one those of all other login methods.
pub(crate) async fn check_rows(ldap: Option<&OpenLdap>) {
    let mut methods = Vec::from(
        every!(FirstFactor: Password, Provider("corp"), Directory("ldap"), Passkey, MailCode, Impersonation),
    );
    // It has rows of its own, because it opens few places.
    methods.retain(|method| *method != FirstFactor::Impersonation);
    methods.retain(|method| matches!(method, FirstFactor::Directory(_)) == ldap.is_some());
    let matrix = Box::pin(Matrix::new(ldap, &methods)).await;
    let mut wrong = Box::pin(matrix.wrong_audience_cells(&methods)).await;
    wrong.extend(Box::pin(matrix.wrong_terms_cells(&methods)).await);
    for reason in reasons() {
        for method in &methods {
            wrong.extend(Box::pin(matrix.wrong_cells(method, reason)).await);
        }
    }
    // One login method suffices, because an expiry leads to two refusals that all methods have met.
    if ldap.is_none() {
        for reason in [AccessRefusal::UserDisabled, AccessRefusal::NotAllowed].map(Reason::Expiry) {
            wrong.extend(Box::pin(matrix.wrong_cells(&FirstFactor::Password, reason)).await);
        }
        wrong.extend(Box::pin(matrix.wrong_organization_cells()).await);
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    matrix.mailing.end().await;
}

/// A grant for a user is a row of the matrix above. The other has no user, and meets the reasons that a client can have.
#[tokio::test]
async fn every_grant_is_in_the_access_matrix() {
    let world = World::with_apps().await;
    world.put_client("acme", "server", json!({"admin_role": AUDITOR})).await;
    let server = basic("server", &world.secret("acme", "server").await);
    let pipeline = TestPipeline::bind(&world).await;
    let grant = async |client: &str| {
        if client == "robot" {
            return pipeline.grant(&world, &json!({})).await;
        }
        world
            .form("/oauth2/token", &[("authorization", &server)], &[("grant_type", "client_credentials")])
            .await
    };
    let has_row = |credential: Credential| {
        DRIVEN.iter().any(|route| {
            route.name == "POST /oauth2/token"
                && route.takes == credential
                && matches!(route.driver, RouteDriver::Point(_))
        })
    };
    // The password grant is an exception of a client, and no `GrantType`.
    assert!(has_row(Credential::Password));
    for grant_type in
        every!(GrantType: AuthorizationCode, RefreshToken, ClientCredentials, DeviceCode, TokenExchange)
    {
        match grant_type {
            GrantType::AuthorizationCode => assert!(has_row(Credential::OneTimeCode)),
            GrantType::DeviceCode => assert!(has_row(Credential::DeviceCode)),
            GrantType::TokenExchange => assert!(has_row(Credential::AccessToken)),
            GrantType::RefreshToken => assert!(has_row(Credential::RefreshToken)),
            GrantType::ClientCredentials => {
                // With a secret, and as a workload.
                let reasons = ["server", "robot"].map(|client| {
                    [
                        (client, String::new(), json!({"status": "suspended"}), json!({"status": "active"})),
                        (
                            client,
                            format!("/clients/{client}"),
                            json!({"enabled": false}),
                            json!({"enabled": true}),
                        ),
                    ]
                });
                for (client, below, close, open) in reasons.into_iter().flatten() {
                    world.clock.advance(Duration::from_secs(1));
                    let (token, path) =
                        (text_of(&grant(client).await.json(), "access_token"), format!("{ACME}{below}"));
                    assert_eq!(world.get(ACME, &token).await.status, 200);
                    world.ask("PUT", &path, &world.root(), close).await;
                    assert!(
                        grant(client).await.status.is_client_error()
                            && world.get(ACME, &token).await.status == 401,
                        "{path}"
                    );
                    world.ask("PUT", &path, &world.root(), open).await;
                    assert_eq!(
                        world.get(ACME, &token).await.status,
                        401,
                        "{path}: the token has ended for good"
                    );
                }
            }
        }
    }
    world.end().await;
}
