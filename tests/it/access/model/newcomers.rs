//! The logins that have a further step, such as a demanded password. Each creates an account of its own.

use serde_json::json;

use super::accounts::{Author, TENANT};
use super::cast::{Company, Network};
use super::credentials::{Attempt, Issued};
use super::grants::Widening;
use super::rights::{Kind, Rules, Switch, names};
use super::stage::{SESSION_COOKIE, Stage};
use super::step::Step;
use crate::login::LOGIN;
use crate::login::authenticator::SoftPasskey;
use crate::login::password_hook::import_marked;
use crate::oauth::{ASK, with};
use crate::registration::hook::{ALLOW, start_hook};
use crate::roles::tenant_roles::SUPPORT;
use crate::world::PASSWORD;
use crate::world::page_browser::PageBrowser;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FirstLogin {
    RecoveryLink,
    DemandedPasswordApi,
    DemandedPasswordPage,
    TermsApi,
    TermsPage,
    InvitationPasskey,
    /// An import creates the account, with a passkey and a former id.
    ImportedPasskey,
    PasswordHook,
    /// The link of an organization's invitation, at a client with codes only.
    JoinLink,
    SignUpApi,
    SignUpPage,
    MfaSetup,
    Staying,
}

impl FirstLogin {
    pub(super) const ALL: [Self; 13] = [
        Self::RecoveryLink,
        Self::DemandedPasswordApi,
        Self::DemandedPasswordPage,
        Self::TermsApi,
        Self::TermsPage,
        Self::InvitationPasskey,
        Self::ImportedPasskey,
        Self::PasswordHook,
        Self::JoinLink,
        Self::SignUpApi,
        Self::SignUpPage,
        Self::MfaSetup,
        Self::Staying,
    ];

    /// An administrator creates the accounts of the others.
    pub(super) fn is_sign_up(self) -> bool {
        matches!(self, Self::JoinLink | Self::SignUpApi | Self::SignUpPage)
    }

    /// Its methods, and what it gains after the login.
    fn outcome(self) -> (&'static str, Option<Widening<'static>>) {
        match self {
            Self::RecoveryLink => ("pwd mca mfa", None),
            Self::DemandedPasswordApi | Self::TermsApi | Self::PasswordHook => ("pwd", None),
            Self::DemandedPasswordPage | Self::TermsPage => ("pwd otp mfa", None),
            Self::InvitationPasskey | Self::ImportedPasskey => ("pop mfa", None),
            Self::JoinLink | Self::SignUpApi | Self::SignUpPage => ("otp", None),
            Self::MfaSetup => ("pwd", Some(Widening::FactorSetUp)),
            Self::Staying => ("pwd", Some(Widening::StayLoggedIn)),
        }
    }
}

fn former_id_of(email: &str) -> String {
    format!("auth0|{email}")
}

impl Stage<'_> {
    /// The passkey that the present step has given to its actor.
    fn newest_passkey(&self) -> SoftPasskey {
        SoftPasskey::new(u8::try_from(self.passkeys.len() - 1).unwrap())
    }

    /// Sets up TOTP, and returns an unused code.
    async fn enrol_newcomer(&self, email: &str) -> String {
        let world = self.world;
        world.next_code(&world.enrol_totp(&world.login("acme", email).await.access).await)
    }

    async fn send_first_login_to_api(&self, login: FirstLogin, email: &str) -> Option<Issued> {
        let world = self.world;
        let response = if login == FirstLogin::TermsApi {
            world.set_terms(Some("1")).await;
            let response = world.answer_terms(&world.terms_token(email).await, "1").await;
            world.set_terms(None).await;
            response
        } else {
            world.demand_password(email).await;
            world.set_new_password(&world.password_token(email).await, &self.new_password()).await
        };
        Issued::tokens(&response.json(), None)
    }

    /// The setting goes again. Otherwise the mail to a new user could arrive during a later step.
    async fn sign_up_by_code(&self, login: FirstLogin, email: &str) -> Option<Issued> {
        let (mailing, mut browser) = (&self.servers.mailing, self.blank.clone());
        self.world.set(json!({"logins": {"signUpByCode": true}})).await;
        let issued = if login == FirstLogin::SignUpApi {
            Issued::tokens(&Box::pin(mailing.log_in_by_code_at_api("app", email)).await.json(), None)
        } else {
            let page = browser.open("/register?tenant_id=acme&client_id=app").await;
            Box::pin(browser.sign_up_by_code(mailing, &page, email)).await;
            browser.jar.remove(SESSION_COOKIE).map(Issued::BrowserSession)
        };
        self.world.set(json!({"logins": {"signUpByCode": false}})).await;
        issued
    }

    /// The hook goes again, because every refused password would wait for it.
    async fn log_in_by_password_hook(&self, email: &str) -> Option<Issued> {
        let world = self.world;
        let _hook = start_hook(world, "password", ALLOW).await;
        import_marked(world, email).await;
        let response = world.try_login("acme", email, PASSWORD).await;
        world.set(json!({"hooks": {"password": null}})).await;
        Issued::tokens(&response.json(), None)
    }

    /// Logs in with the password, and sends one field on each page that follows.
    async fn pass_pages(&self, browser: &mut PageBrowser<'_>, email: &str, fields: &[(&str, &str)]) {
        let mut sent = browser.use_page(LOGIN, &[("email", email), ("password", PASSWORD)]).await;
        for field in fields {
            let page = browser.follow(&sent).await;
            sent = browser.submit(&page, &[*field]).await;
        }
    }

    async fn send_first_login(&self, login: FirstLogin, email: &str) -> Option<Issued> {
        let (world, mut browser) = (self.world, self.blank.clone());
        match login {
            FirstLogin::DemandedPasswordApi | FirstLogin::TermsApi => {
                return Box::pin(self.send_first_login_to_api(login, email)).await;
            }
            FirstLogin::SignUpApi | FirstLogin::SignUpPage => {
                return Box::pin(self.sign_up_by_code(login, email)).await;
            }
            FirstLogin::PasswordHook => return Box::pin(self.log_in_by_password_hook(email)).await,
            FirstLogin::RecoveryLink => {
                Box::pin(self.enrol_newcomer(email)).await;
                browser.open(&Box::pin(world.recovery_link_for(email)).await).await;
                Box::pin(self.pass_pages(&mut browser, email, &[("do", "recovery_link")])).await;
            }
            FirstLogin::DemandedPasswordPage => {
                let (code, new) = (Box::pin(self.enrol_newcomer(email)).await, self.new_password());
                world.demand_password(email).await;
                Box::pin(self.pass_pages(&mut browser, email, &[("code", &code), ("new_password", &new)]))
                    .await;
            }
            FirstLogin::TermsPage => {
                let code = Box::pin(self.enrol_newcomer(email)).await;
                world.set_terms(Some("1")).await;
                Box::pin(self.pass_pages(&mut browser, email, &[("code", &code), ("version", "1")])).await;
                world.set_terms(None).await;
            }
            FirstLogin::InvitationPasskey => {
                let token = Box::pin(world.shown_invitation_token(email)).await;
                Box::pin(browser.join_with_passkey(&token, &self.newest_passkey())).await;
            }
            FirstLogin::ImportedPasskey => {
                let passkey = self.newest_passkey();
                Box::pin(world.import_with_passkey(email, &former_id_of(email), &passkey)).await;
                Box::pin(browser.show_passkey(&passkey)).await;
            }
            FirstLogin::JoinLink => {
                let slug = format!("joined-{}", self.rules.step);
                world.add_organization_named(&slug).await;
                let invitation = json!({"email": email, "client_id": "codes"});
                world.at_organizations("POST", &format!("/{slug}/invitations"), invitation).await;
                let mut mails = self.servers.mailing.sink.mails();
                mails.retain(|mail| mail.to[0].contains(email));
                let token = mails.pop().unwrap().token();
                let (path, fields) =
                    (format!("/join?token={token}"), [("token", token.as_str()), ("do", "register")]);
                Box::pin(browser.use_page(&path, &fields)).await;
            }
            FirstLogin::MfaSetup => {
                world.set(json!({"logins": {"requireMfa": true}})).await;
                browser.sit(email).await;
                let page = browser.open_login(&with(&ASK, &[("scope", "openid")])).await;
                Box::pin(browser.set_up_required_totp(world, &page)).await;
                world.set(json!({"logins": {"requireMfa": false}})).await;
            }
            FirstLogin::Staying => {
                browser.use_page(LOGIN, &[("email", email), ("password", PASSWORD), ("stay", "1")]).await;
            }
        }
        browser.jar.remove(SESSION_COOKIE).map(Issued::BrowserSession)
    }

    pub(super) async fn log_in_first(&mut self, step: &Step, login: FirstLogin) {
        // These helpers fail the test at a refusal, so they stay in a network that every rule allows.
        let step = &Step { company: Company::Corp, network: Network::Office, ..*step };
        self.servers.traffic.come_from(step.network);
        let (email, began) = (format!("newcomer-{}@example.com", self.rules.step), self.rules.now);
        if matches!(login, FirstLogin::InvitationPasskey | FirstLogin::ImportedPasskey) {
            self.passkeys.push(step.actor);
        } else if !login.is_sign_up() && login != FirstLogin::PasswordHook {
            self.world.make_user(&email, true).await;
        }
        let issued = Box::pin(self.send_first_login(login, &email)).await;
        // Each TOTP code has moved the product's clock.
        self.wait(0);
        self.settle(step.actor, &Author::Administrator).await;
        if login.is_sign_up() && self.rules.has(Switch::RefusingHook) {
            return Box::pin(self.keep_issued(Attempt::alone(issued), |_, _| None)).await;
        }
        let ((amr, widening), id) = (login.outcome(), self.account_with(&email).unwrap());
        // The helper for a recovery link has made a user of the help desk.
        if let Some(support) = self.account_with(&format!("support.{email}")) {
            self.rules.standing(&support).by_hand.insert(TENANT.to_owned(), names(SUPPORT));
        }
        if login == FirstLogin::ImportedPasskey {
            self.rules.standing(&id).former_id = Some(former_id_of(&email));
        }
        self.passwords.retain(|(_, account, _)| *account != id);
        let predict = |rules: &Rules, _: Option<&str>| {
            let proof = (id.clone(), names(amr));
            if matches!(
                login,
                FirstLogin::DemandedPasswordApi | FirstLogin::TermsApi | FirstLogin::PasswordHook
            ) {
                return rules.log_in(step, Kind::Refresh, proof, ("web", &[]), None);
            }
            if login == FirstLogin::SignUpApi {
                return rules.log_in(step, Kind::Refresh, proof, ("app", &[]), None);
            }
            let Some(widening) = widening else { return rules.log_in_browser(step, proof) };
            let at_login = Rules { now: began, ..rules.clone() };
            Some(at_login.widen(&at_login.log_in_browser(step, proof)?, widening))
        };
        Box::pin(self.keep_issued(Attempt::alone(issued), predict)).await;
    }
}
