//! The product, the model and what the actors hold, during one story.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use hellojohn_domain::runtime::clock::Clock as _;
use sqlx::PgConnection;

use super::accounts::{Author, Deed};
use super::cast::{Actor, Company, Network};
use super::credentials::Held;
use super::derivations::Derivation;
use super::facts::read_accounts;
use super::impersonations::Support;
use super::logins::Login;
use super::rights::{AuthRequest, Rules, Switch, TEST, names};
use super::step::{Action, Step};
use super::traffic::Traffic;
use crate::federation::company::CompanyProvider;
use crate::harness::stand_ins::dns::FakeDns;
use crate::harness::stand_ins::identity_provider::FakeProvider;
use crate::harness::stand_ins::sms_gateway::FakeSmsGateway as FakeHook;
use crate::sources::scim::Source;
use crate::world::World;
use crate::world::mailing::Mailing;
use crate::world::page_browser::{PageBrowser, VisitedPage};

pub(super) const SESSION_COOKIE: &str = "__Host-hj_session";

/// How the product must agree with the model.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Agreement {
    /// It gives exactly what the model does.
    Exact,
    /// It may refuse more. The model does not know every reason, such as the pause between two emails.
    AtMost,
}

/// The servers of a story.
pub(super) struct Servers {
    pub(super) mailing: Mailing,
    /// It stands in for the SAML providers of all companies.
    pub(super) saml: CompanyProvider,
    pub(super) public: FakeProvider,
    pub(super) dns: FakeDns,
    pub(super) refusing_hook: FakeHook,
    pub(super) claims_hook: FakeHook,
    pub(super) traffic: Arc<Traffic>,
}

pub(super) struct Stage<'a> {
    pub(super) world: &'a World,
    pub(super) servers: &'a Servers,
    pub(super) connection: PgConnection,
    /// A browser without cookies that reaches the console.
    pub(super) blank: PageBrowser<'a>,
    pub(super) agreement: Agreement,
    pub(super) rules: Rules,
    pub(super) held: Vec<Held>,
    pub(super) support: Support<'a>,
    /// Each password that an actor has had, with its account. The newest is last.
    pub(super) passwords: Vec<(Actor, String, String)>,
    /// By the id of the factor.
    pub(super) totp_secrets: BTreeMap<String, (Actor, String)>,
    /// The holder of each `SoftPasskey`, by its number.
    pub(super) passkeys: Vec<Actor>,
    pub(super) robot_secret: String,
    pub(super) shop_secret: String,
    pub(super) organization_ids: BTreeMap<Company, String>,
    /// Each source, and the path of its group once it has one.
    pub(super) sources: BTreeMap<Company, (Source<'a>, Option<String>)>,
    /// Whether the present step has given a credential.
    pub(super) has_given: bool,
    pub(super) faults: Vec<String>,
}

impl<'a> Stage<'a> {
    pub(super) fn wait(&mut self, seconds: u64) {
        self.world.clock.advance(Duration::from_secs(seconds));
        self.rules.now = self.world.clock.now().secs();
    }

    /// Replaces an organization and a scope that the product would refuse at once.
    fn fit(&self, mut step: Step) -> Step {
        let accounts = self.accounts_of(step.actor);
        let is_member = |company: &Company| {
            let has =
                |slug| accounts.iter().any(|id| self.rules.accounts[*id].memberships.contains_key(slug));
            company.organization().is_none_or(has)
        };
        let names_organization = matches!(
            step.action,
            Action::Derive(_)
                | Action::LogIn(
                    Login::Password
                        | Login::PasskeyApi
                        | Login::SecondPasskey
                        | Login::FactorSetup
                        | Login::Native
                )
        );
        if names_organization && !is_member(&step.company) {
            step.company = Company::ALL.into_iter().rfind(is_member).unwrap();
        }
        let AuthRequest(client, scope, resources) = step.request;
        if step.action == Action::Derive(Derivation::ApiKey) && resources.is_empty() {
            step.request = AuthRequest(client, "read", &[TEST]);
        } else if resources.is_empty() && !names(scope).is_subset(&self.rules.scopes_of(client)) {
            step.request = AuthRequest(client, "openid", &[]);
        }
        step
    }

    pub(super) async fn take(&mut self, step: &Step) {
        let step = &if step.is_fitted { self.fit(*step) } else { *step };
        // Each TOTP code works once, and lasts 30 seconds.
        let uses_totp = self.totp_secrets.values().any(|(actor, _)| *actor == step.actor);
        self.wait(step.pause.max(if uses_totp { 30 } else { 0 }));
        (self.rules.step, self.has_given) = (self.rules.step + 1, false);
        self.servers.traffic.come_from(step.network);
        let is_closed = self.rules.has(Switch::RefusingHook) && !step.may_bypass_hook();
        let known = self.rules.standings.len();
        match step.action {
            Action::LogIn(login) => Box::pin(self.log_in(step, login)).await,
            Action::First(login) => Box::pin(self.log_in_first(step, login)).await,
            Action::Derive(derivation) => Box::pin(self.derive(step, derivation)).await,
            Action::Machine(action) => Box::pin(self.act_as_machine(step, action)).await,
            Action::User(action) => Box::pin(self.act_as_user(step, action)).await,
            Action::Sso(action) => Box::pin(self.act_on_sso(step, action)).await,
            Action::Scim(action) => Box::pin(self.act_as_source(step, action)).await,
            Action::Support(action) => Box::pin(self.act_as_support(step, action)).await,
            Action::Admin(change) => Box::pin(self.administer(step, change)).await,
        }
        self.servers.traffic.come_from(Network::Office);
        if is_closed && self.rules.standings.len() > known {
            self.faults.push("has created an account, although the registration hook refuses all".to_owned());
        }
        self.faults.extend(self.rules.broken_promises());
        Box::pin(self.check_credentials(matches!(step.action, Action::Admin(_) | Action::Sso(_)))).await;
        Box::pin(self.check_impersonation()).await;
        self.faults.append(&mut self.servers.traffic.failures.lock().unwrap());
    }

    /// The password that the present step chooses.
    pub(super) fn new_password(&self) -> String {
        format!("quartz lantern meadow {}", self.rules.step)
    }

    /// Reads the accounts after a step, and judges their changes.
    pub(super) async fn settle(&mut self, actor: Actor, author: &Author) {
        self.deliver_mail().await;
        let (accounts, password) = (read_accounts(&mut self.connection).await, self.new_password());
        self.faults.extend(self.rules.follow(&Deed { actor, author, password: &password }, accounts));
        for (id, standing) in &self.rules.standings {
            if standing.password == Some((actor, password.clone())) {
                self.passwords.push((actor, id.clone(), password.clone()));
            }
        }
        self.passwords.dedup();
        let accounts = &self.rules.accounts;
        self.totp_secrets.retain(|id, _| accounts.values().any(|account| account.totp.as_ref() == Some(id)));
    }

    pub(super) async fn deliver_mail(&self) {
        // Each login has a new browser, and a second notice of a new device waits for an hour.
        const DUE: &str = "SELECT count(*) FROM mail_outbox WHERE dead_at IS NULL \
            AND (kind <> 'new_device' OR attempts > 0 OR next_attempt_at <= to_timestamp($1))";
        let is_empty = async || {
            let due = sqlx::query_scalar::<_, i64>(DUE).bind(self.world.clock.now().secs());
            due.fetch_one(&mut self.world.db.connection().await).await.unwrap() == 0
        };
        if !is_empty().await {
            self.servers.mailing.tending("the outbox to empty", is_empty).await;
        }
    }

    /// The recipient and the text of each email after the first `earlier` that the actor can read. The newest is first.
    pub(super) fn mails_of(&self, actor: Actor, earlier: usize) -> Vec<(String, String)> {
        let mails = self.servers.mailing.sink.mails().into_iter().enumerate().skip(earlier).rev();
        let seen = mails.filter_map(|(number, mail)| {
            let to = mail.to[0].split(['<', '>']).nth(1).unwrap();
            self.rules.mailboxes.has_seen(actor, to, number).then(|| (to.to_owned(), mail.part("text/plain")))
        });
        seen.collect()
    }

    pub(super) fn mails_sent(&self) -> usize {
        self.servers.mailing.sink.mails().len()
    }

    /// The recipient and the token of a link to this page that the actor has got. Used links stay in the mailbox.
    pub(super) fn mailed_link(&self, actor: Actor, page: &str, skipped: usize) -> Option<(String, String)> {
        let mark = format!("/{page}?token=");
        let links = self.mails_of(actor, 0).into_iter().filter_map(|(to, text)| {
            Some((to, text.split_once(&mark)?.1.split_whitespace().next()?.to_owned()))
        });
        pick(links.collect(), skipped)
    }

    /// The ids of the accounts with an email address of this actor. The newest is first.
    fn accounts_of(&self, actor: Actor) -> Vec<&String> {
        let own = self
            .rules
            .accounts
            .iter()
            .filter(|(_, account)| self.rules.mailboxes.reads(actor, &account.email));
        let mut ids: Vec<_> = own.map(|(id, _)| id).collect();
        ids.sort_by_key(|id| std::cmp::Reverse(self.rules.standings[*id].number));
        ids
    }

    pub(super) fn account_of(&self, actor: Actor, skipped: usize) -> Option<String> {
        pick(self.accounts_of(actor), skipped).cloned()
    }

    /// The email address of one of the actor's accounts. A step that skips them all gets the address that it has drawn.
    pub(super) fn address_of(&self, actor: Actor, step: &Step) -> String {
        let id = self.accounts_of(actor).get(step.skipped).copied();
        id.map_or_else(|| step.email_of(actor), |id| self.rules.accounts[id].email.clone())
    }

    pub(super) fn account_with(&self, email: &str) -> Option<String> {
        self.rules.accounts.iter().find(|(_, account)| account.email == email).map(|(id, _)| id.clone())
    }

    /// The passwords that the actor has had for accounts that exist. The newest is first.
    pub(super) fn known_passwords(&self, actor: Actor) -> impl Iterator<Item = &(Actor, String, String)> {
        let own = self.passwords.iter().rev().filter(move |(holder, ..)| *holder == actor);
        own.filter(|(_, id, _)| self.rules.accounts.contains_key(id))
    }

    /// The actor's last password of this account, which may be outdated.
    pub(super) fn password_for(&self, actor: Actor, account: &str) -> String {
        let known = self.passwords.iter().rev().find(|(holder, id, _)| *holder == actor && id == account);
        known.map_or("a guess", |(.., password)| password).to_owned()
    }

    pub(super) fn browser_with(&self, cookie: &str) -> PageBrowser<'a> {
        let mut browser = self.blank.clone();
        browser.jar.insert(SESSION_COOKIE.to_owned(), cookie.to_owned());
        browser
    }
}

/// The item after `skipped` others, or else the first.
pub(super) fn pick<T>(mut items: Vec<T>, skipped: usize) -> Option<T> {
    let at = if skipped < items.len() { skipped } else { 0 };
    (!items.is_empty()).then(|| items.swap_remove(at))
}

/// The code in the text of an email: `ABCD-EFGH`.
pub(super) fn code_in_mail(text: &str) -> Option<&str> {
    text.split_whitespace()
        .find(|word| word.len() == 9 && word.find('-') == Some(4) && *word == word.to_uppercase())
}

impl PageBrowser<'_> {
    /// Sends the page's form, if it has one.
    pub(super) async fn try_submit(
        &mut self,
        page: &VisitedPage,
        fields: &[(&str, &str)],
    ) -> Option<VisitedPage> {
        if !page.text().contains("name=\"csrf_token\"") {
            return None;
        }
        Some(Box::pin(self.submit(page, fields)).await)
    }

    pub(super) async fn try_page(&mut self, path: &str, fields: &[(&str, &str)]) -> Option<VisitedPage> {
        let page = Box::pin(self.open(path)).await;
        self.try_submit(&page, fields).await
    }

    /// Sends a form of the account pages, also one that its page does not offer to this session.
    pub(super) async fn post_form(&mut self, path: &str, fields: &[(&str, &str)]) -> Option<VisitedPage> {
        let home = Box::pin(self.open("/t/acme/account")).await;
        let token = (home.answer.status == 200).then(|| home.token())?;
        let (url, fields) = (home.url.join(path).unwrap(), [fields, &[("csrf_token", &token)]].concat());
        Some(Box::pin(self.post(&url, &[], &fields)).await)
    }
}
