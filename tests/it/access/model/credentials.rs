//! Keeps the credentials that the steps have given, and compares what they open with the model.

use futures::future::join;
use serde_json::Value;

use super::accounts::Author;
use super::cast::{Company, Network};
use super::changes::Change;
use super::facts::StoredAccount;
use super::rights::{Credential, Kind, MANAGE, MOVED, Names, REPORTS, Rules, Switch, Terms, names};
use super::stage::{Agreement, Stage};
use super::step::{Action, Step};
use crate::access::ACME;
use crate::access::forward_auth::ask_as_proxy;
use crate::oauth::basic;
use crate::sessions::stored_tokens::make_stored;
use crate::world::{TokenPair, payload, text_of};

pub(super) const GATEWAY_PASSWORD: &str = "0123456789abcdef0123456789abcdef";

#[derive(Clone)]
pub(super) struct Held {
    pub(super) model: Credential,
    /// The token or the cookie. The console has all cookies of the browser as JSON. A setup page has the cookie and its URL.
    pub(super) secret: String,
    /// The expected rights and the account at the last check.
    checked: Option<(Names, Option<StoredAccount>)>,
}

/// What the product has given.
pub(super) enum Issued {
    BrowserSession(String),
    /// With the API that the request has named.
    Tokens(TokenPair, Option<String>),
    ApiKey(String),
    /// A credential whose terms no response tells.
    Opaque(String),
    /// A SAML assertion, which hellojohn never sees again.
    Assertion,
}

impl Issued {
    pub(super) fn tokens(response: &Value, target: Option<&str>) -> Option<Self> {
        let (access, refresh) = (text_of(response, "access_token"), text_of(response, "refresh_token"));
        (!access.is_empty()).then(|| Self::Tokens(TokenPair { access, refresh }, target.map(str::to_owned)))
    }
}

/// The outcome of a step's requests.
pub(super) struct Attempt {
    pub(super) issued: Option<Issued>,
    /// The change that ran meanwhile, with its account, and the model from before it.
    overlap: Option<(Step, Option<String>, Rules)>,
}

impl Attempt {
    pub(super) fn alone(issued: Option<Issued>) -> Self {
        Self { issued, overlap: None }
    }
}

impl Stage<'_> {
    /// Sends the requests, and lets the step's overlapping change race them.
    pub(super) async fn attempt(
        &self,
        step: &Step,
        requests: impl Future<Output = Option<Issued>>,
    ) -> Attempt {
        // The model judges the backend and an import by the accounts before the step, which a login can change.
        let can_overlap = |change: &Change| {
            !matches!(change, Change::Wait | Change::HandOver | Change::Import | Change::ByBackend(_))
        };
        let Some((change, after)) = step.overlap.filter(|(change, _)| can_overlap(change)) else {
            return Attempt::alone(requests.await);
        };
        let (rival, sent) = (Step { action: Action::Admin(change), ..*step }, &self.servers.traffic.sent);
        let account = self.account_of(step.user(), step.skipped);
        sent.send_replace(0);
        let own = async {
            let issued = requests.await;
            sent.send_replace(u32::MAX);
            issued
        };
        let other = async {
            drop(sent.subscribe().wait_for(|sent| *sent > after).await);
            Box::pin(self.send_change(&rival, change, account.as_deref())).await
        };
        let (issued, is_done) = join(own, other).await;
        Attempt { issued, overlap: is_done.then(|| (rival, account, self.rules.clone())) }
    }

    /// Judges what the attempt, and a change that overlapped it, have done to the accounts.
    pub(super) async fn settle_attempt(&mut self, step: &Step, attempt: &Attempt, author: &Author) {
        match &attempt.overlap {
            Some((rival @ Step { action: Action::Admin(change), .. }, account, _)) => {
                let sets_secret =
                    matches!(change, Change::CreateUser | Change::SetPassword | Change::SetEmail);
                let own = author.confinement().filter(|_| matches!(author, Author::Company(_)));
                self.rules.overlapped_login = own.map(|own| (own, sets_secret));
                Box::pin(self.follow_change(rival, *change, account.as_deref())).await;
                self.rules.overlapped_login = None;
            }
            _ => Box::pin(self.settle(step.actor, author)).await,
        }
    }

    /// The organization that the product has put into the credential.
    pub(super) async fn organization_in(&self, issued: &Issued) -> Option<String> {
        let claims = match issued {
            Issued::Tokens(tokens, _) => payload(&tokens.access),
            Issued::ApiKey(key) => self.introspect(key).await,
            Issued::BrowserSession(_) | Issued::Opaque(_) | Issued::Assertion => return None,
        };
        claims["org_name"].as_str().map(str::to_owned)
    }

    /// Compares the attempt's credential with the one that `predict` allows, and keeps it.
    pub(super) async fn keep_issued(
        &mut self,
        attempt: Attempt,
        predict: impl Fn(&Rules, Option<&str>) -> Option<Credential>,
    ) {
        self.servers.traffic.come_from(Network::Office);
        let Some(issued) = attempt.issued else {
            if let Some(model) = predict(&self.rules, None).filter(|_| self.agreement == Agreement::Exact) {
                self.faults.push(format!("refused, expected {model:?}"));
            }
            return;
        };
        self.has_given = true;
        let chosen = self.organization_in(&issued).await;
        let expected = predict(&self.rules, chosen.as_deref());
        if let Some((.., before)) = &attempt.overlap {
            let mut first = predict(before, chosen.as_deref());
            // No change of an administrator drops a password. So this login has cleaned the account, which ends only older ones.
            if let Some(first) = &mut first
                && let [Some(old), Some(new)] =
                    [before, &self.rules].map(|rules| rules.accounts.get(&first.account))
                && old.password_hash.is_some()
                && new.password_hash.is_none()
            {
                first.earlier_revocations = self.rules.revocations.len();
            }
            let orders = [first, expected];
            return Box::pin(self.check_race(&issued, orders.into_iter().flatten().collect())).await;
        }
        let Some(model) = expected else {
            return self.faults.push(format!("gave a credential for {chosen:?}, expected a refusal"));
        };
        match issued {
            Issued::BrowserSession(cookie) => {
                let terms = Box::pin(self.terms_of_browser(&cookie)).await;
                let model = terms.map_or_else(|| model.clone(), |terms| self.compared(&model, terms));
                self.keep(model, cookie);
            }
            Issued::Tokens(tokens, target) => {
                Box::pin(self.keep_tokens(&model, tokens, target.as_deref())).await;
            }
            Issued::ApiKey(key) => {
                let sid = text_of(&self.introspect(&key).await, "sid");
                let terms = Box::pin(self.terms_of_session(&sid, &key)).await;
                let model = self.compared(&model, terms);
                self.keep(model, key);
            }
            Issued::Opaque(secret) => self.keep(model, secret),
            Issued::Assertion => {}
        }
    }

    /// A credential that raced a change may open only what it would open after one of the two orders.
    async fn check_race(&mut self, issued: &Issued, orders: Vec<Credential>) {
        let (kind, secret) = match issued {
            Issued::BrowserSession(cookie) => (Kind::Browser, cookie),
            Issued::Tokens(tokens, _) if tokens.refresh.is_empty() => (Kind::Service, &tokens.access),
            Issued::Tokens(tokens, _) => (Kind::Refresh, &tokens.refresh),
            Issued::ApiKey(key) => (Kind::ApiKey, key),
            Issued::Opaque(_) | Issued::Assertion => return,
        };
        let is_allowed = orders.iter().any(|model| self.rules.is_active(model, Network::Office));
        if !is_allowed && !Box::pin(self.try_rights(kind, secret)).await.is_empty() {
            self.faults
                .push(format!("a {kind:?} credential has outlived the change that it raced: {orders:?}"));
        }
    }

    /// Returns the credential with the issued terms.
    fn compared(&mut self, model: &Credential, issued: Terms) -> Credential {
        let excess = model.terms.excess_of(&issued);
        if !excess.is_empty() || self.agreement == Agreement::Exact && issued != model.terms {
            self.faults
                .push(format!("issued {issued:?}, which exceeds in {excess:?} the expected {model:?}"));
        }
        let session_end = if model.kind == Kind::Access { model.session_end } else { issued.expires_at };
        Credential { terms: issued, session_end, ..model.clone() }
    }

    /// Keeps only an actor's newest credentials of each kind, because every change tries them.
    fn keep(&mut self, model: Credential, secret: String) {
        let most = match model.kind {
            Kind::Access | Kind::Refresh | Kind::MachineToken => 4,
            Kind::Browser | Kind::ApiKey | Kind::OrganizationKey => 2,
            Kind::Console | Kind::Site | Kind::Setup | Kind::Service => 1,
        };
        let is_alike = |held: &Held| (held.model.kind, held.model.actor) == (model.kind, model.actor);
        if self.held.iter().filter(|held| is_alike(held)).count() == most {
            self.held.remove(self.held.iter().position(is_alike).unwrap());
        }
        self.held.push(Held { model, secret, checked: None });
    }

    /// `model` is the refresh token, or the access token where there is none.
    async fn keep_tokens(&mut self, model: &Credential, tokens: TokenPair, target: Option<&str>) {
        let claims = tokens.claims();
        // The tokens of administrators get no values, and a session keeps its own through a change of the password.
        let is_plain = self.rules.accounts.get(&model.account).is_some_and(|own| !own.is_administrator());
        let has_plan =
            model.client == "web" && self.rules.has(Switch::ClaimsHook) && !claims.has_scope("sys:admin");
        if self.agreement == Agreement::Exact && is_plain && has_plan != claims.rights.contains_key("plan") {
            self.faults.push(format!("issued with the claims {:?}", claims.rights));
        }
        let standing = self.rules.standings.get(&model.account);
        if let Some(former_id) = standing.and_then(|standing| standing.former_id.as_ref()) {
            let subject = if model.client == MOVED { former_id } else { &model.account };
            if claims.sub != *subject {
                self.faults.push(format!("issued for the subject {}, expected {subject}", claims.sub));
            }
        }
        let mut of_access = Terms {
            amr: claims.amr.iter().cloned().collect(),
            auth_time: claims.auth_time.unwrap_or(model.terms.auth_time),
            expires_at: claims.exp,
            scope: names(&claims.scope),
            audience: claims.aud.iter().filter(|name| **name != claims.client_id).cloned().collect(),
            organization: payload(&tokens.access)["org_name"].as_str().map(str::to_owned),
            ..model.terms.clone()
        };
        let names_reports = of_access.audience.remove(REPORTS);
        let mut access = model.clone();
        if let Some(sid) = claims.sid.as_ref().filter(|_| model.kind == Kind::Refresh) {
            let terms = Box::pin(self.terms_of_session(sid, &tokens.refresh)).await;
            of_access.network = terms.network;
            let session = self.compared(model, terms);
            access = self.rules.access_token(&session, target);
            if names_reports != access.names_reports && (names_reports || self.agreement == Agreement::Exact)
            {
                self.faults.push(format!("issued for {:?}, expected {access:?}", claims.aud));
            }
            access.names_reports = names_reports;
            access.terms.expires_at = self.rules.end_of_token(&access, &session);
            // The tokens of every other step become those of an older release.
            let refresh = if self.rules.step.is_multiple_of(2) || tokens.refresh.is_empty() {
                tokens.refresh
            } else {
                Box::pin(make_stored(&mut self.connection, &tokens.refresh)).await
            };
            self.keep(session, refresh);
        }
        let access = self.compared(&access, of_access);
        self.keep(access, tokens.access);
    }

    /// `None` if the session is refused.
    async fn terms_of_browser(&mut self, cookie: &str) -> Option<Terms> {
        let session = Box::pin(self.world.browser_session_from(cookie, Network::Office.ip())).await?;
        let statement = sqlx::query_scalar("SELECT ip FROM browser_sessions WHERE id = $1");
        let ip: Option<String> = statement.bind(session.id.0).fetch_one(&mut self.connection).await.unwrap();
        Some(Terms {
            amr: session.amr.into_iter().collect(),
            auth_time: session.auth_time.secs(),
            expires_at: session.expires_at.secs(),
            scope: Names::new(),
            audience: Names::new(),
            organization: None,
            network: ip.as_deref().and_then(Network::of),
        })
    }

    /// No response tells the audience or the network of a refresh token.
    async fn terms_of_session(&mut self, sid: &str, refresh: &str) -> Terms {
        type Row = (Vec<String>, i64, i64, Vec<String>, Option<String>, Option<String>);
        let statement = "SELECT amr, extract(epoch FROM auth_time)::bigint, extract(epoch FROM expires_at)::bigint, \
            resources, (SELECT slug FROM organizations WHERE id = organization), ip FROM token_families WHERE id::text = $1";
        let (amr, auth_time, expires_at, resources, organization, ip): Row =
            sqlx::query_as(statement).bind(sid).fetch_one(&mut self.connection).await.unwrap();
        Terms {
            amr: amr.into_iter().collect(),
            auth_time,
            expires_at,
            scope: names(&text_of(&self.introspect(refresh).await, "scope")),
            audience: resources.into_iter().collect(),
            organization,
            network: ip.as_deref().and_then(Network::of),
        }
    }

    pub(super) async fn introspect(&self, token: &str) -> Value {
        let gateway = basic("gateway", GATEWAY_PASSWORD);
        let (headers, params) = ([("authorization", gateway.as_str())], [("token", token)]);
        Box::pin(self.world.form("/t/acme/oauth2/introspect", &headers, &params)).await.json()
    }

    /// The product's counterpart of [`Rules::expected_rights`].
    async fn try_rights(&self, kind: Kind, secret: &str) -> Names {
        let mut rights = Names::new();
        let is_active = match kind {
            Kind::Browser => self.browser_with(secret).is_logged_in("acme").await,
            Kind::Console => {
                let mut browser = self.blank.clone();
                browser.jar = serde_json::from_str(secret).unwrap();
                browser.is_in_console().await
            }
            Kind::Setup => {
                let (cookie, url) = secret.split_once(' ').unwrap();
                if self.blank.clone().open(url).await.answer.status == 200 {
                    rights.insert("without its session".to_owned());
                }
                self.browser_with(cookie).open(url).await.answer.status == 200
            }
            Kind::Site => ask_as_proxy(self.world, "/", &[("cookie", secret)]).await.status == 200,
            Kind::OrganizationKey | Kind::MachineToken => {
                let state = self.introspect(secret).await;
                rights = names(&text_of(&state, "scope"));
                let roles = state["org_roles"].as_array().into_iter().flatten();
                rights.extend(roles.map(|role| format!("role:{}", role.as_str().unwrap())));
                rights.extend(state["org_name"].as_str().map(|slug| format!("in:{slug}")));
                // A backend that makes a key has this right, and must not pass it on.
                if self.world.get("/v1/admin/users?tenant_id=acme", secret).await.status == 200 {
                    rights.insert("/admin/users".to_owned());
                }
                state["active"] == true
            }
            Kind::Access | Kind::Refresh | Kind::ApiKey | Kind::Service => {
                let state = self.introspect(secret).await;
                rights = names(&text_of(&state, "scope"));
                let roles =
                    state["org_roles"].as_array().filter(|_| matches!(kind, Kind::Access | Kind::ApiKey));
                rights.extend(
                    roles.into_iter().flatten().map(|role| format!("role:{}", role.as_str().unwrap())),
                );
                state["active"] == true
            }
        };
        if is_active {
            rights.insert("active".to_owned());
        }
        if matches!(kind, Kind::Access | Kind::ApiKey | Kind::OrganizationKey | Kind::MachineToken) {
            let routes = Box::pin(self.try_routes(secret, rights.contains(MANAGE))).await;
            rights.extend(routes);
        }
        rights
    }

    async fn try_routes(&self, token: &str, has_manage_scope: bool) -> Names {
        let opens = async |path: &str| self.world.get(path, token).await.status == 200;
        let mut routes = Names::new();
        if opens(ACME).await {
            routes.insert("/admin".to_owned());
        }
        if opens("/v1/mfa").await {
            routes.insert("/account".to_owned());
        }
        if has_manage_scope || routes.contains("/account") {
            for slug in Company::ALL.into_iter().filter_map(Company::organization) {
                if opens(&format!("/v1/me/organizations/{slug}/members")).await {
                    routes.insert(format!("/{slug}/members"));
                }
            }
        }
        routes
    }

    /// A login that cannot open an organization must not learn its name either.
    async fn check_seen_organizations(&mut self, model: &Credential, secret: &str) {
        let slugs = Company::ALL.into_iter().filter_map(Company::organization);
        let hidden: Vec<_> = slugs.filter(|slug| !self.rules.may_see(model, slug)).collect();
        let Some(account) = self.rules.accounts.get(&model.account).filter(|_| !hidden.is_empty()) else {
            return;
        };
        let mut seen = String::new();
        if model.kind == Kind::Browser {
            for page in ["", "/organization?tab=all", "/join", "/keys"] {
                seen += &self.browser_with(secret).open(&format!("/t/acme/account{page}")).await.text();
            }
        } else {
            seen += &self.world.get("/v1/me/organizations", secret).await.text();
        }
        let seen = seen.replace(&account.email, "");
        for slug in hidden.into_iter().filter(|slug| seen.contains(slug)) {
            self.faults.push(format!("{model:?} sees {slug}"));
        }
    }

    /// Tries each credential whose expected rights or whose account have changed. A change of the configuration could also
    /// revive a refused one.
    pub(super) async fn check_credentials(&mut self, is_after_change: bool) {
        let mut all = std::mem::take(&mut self.held);
        for held in &mut all {
            let model = &held.model;
            let expected = self.rules.expected_rights(model);
            let could_revive = expected.is_empty() && self.rules.now < model.terms.expires_at;
            let state = Some((expected.clone(), self.rules.accounts.get(&model.account).cloned()));
            let is_exact = self.agreement == Agreement::Exact;
            if state == held.checked && !(is_after_change && (could_revive || is_exact)) {
                continue;
            }
            held.checked = state;
            let rights = Box::pin(self.try_rights(model.kind, &held.secret)).await;
            if !rights.is_subset(&expected) || is_exact && rights != expected {
                self.faults.push(format!("found {rights:?}, expected {expected:?} for {model:?}"));
            }
            let opens_all = model.kind == Kind::Browser || rights.contains("/account");
            let only =
                self.rules.confinement(model).or(model.terms.organization.as_deref().filter(|_| !opens_all));
            if opens_all && rights.contains("active") {
                Box::pin(self.check_seen_organizations(model, &held.secret)).await;
            }
            if rights.contains("active") && !model.account.is_empty() && (opens_all || only.is_some()) {
                let trespass = self.rules.trespass(model.actor, &model.account, only);
                self.faults.extend(trespass.map(|why| format!("by a {:?} credential, {why}", model.kind)));
            }
        }
        self.held = all;
    }
}
