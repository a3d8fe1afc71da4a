//! What a credential may do, by `docs/connect/grants.md` and `docs/connect/apis.md`. Nothing here calls the product. Times are in seconds.

use std::collections::BTreeSet;

use crate::access::ADA;

/// An API for the group `staff`, with the scope `read`.
pub(super) const PROD: &str = "https://prod.example";
/// An API for all users, with the scopes `read` and `write`.
pub(super) const TEST: &str = "https://test.example";
/// A client for the group `staff`. It is the default audience of `web` and `script`.
pub(super) const REPORTS: &str = "reports";
pub(super) const BROWSER_LIFE: i64 = 3600;
pub(super) const STAY_LIFE: i64 = 86_400;
const KEY_LIFE: i64 = 86_400;
const ACCESS_LIFE: i64 = 900;
const RECENT_LOGIN: i64 = 600;

pub(super) type Names = BTreeSet<String>;

pub(super) fn names(text: &str) -> Names {
    text.split_whitespace().map(str::to_owned).collect()
}

fn is_privileged(scope: &str) -> bool {
    matches!(scope, "account" | "sys:admin")
}

/// The model's grant.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Terms {
    pub(super) amr: String,
    pub(super) auth_time: i64,
    pub(super) expires_at: i64,
    pub(super) scope: Names,
    pub(super) audience: Names,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Browser,
    Console,
    Site,
    Access,
    Refresh,
    ApiKey,
    /// A client's own token.
    Service,
}

#[derive(Debug, Clone)]
pub(super) struct Credential {
    pub(super) kind: Kind,
    pub(super) user: &'static str,
    pub(super) client: &'static str,
    pub(super) terms: Terms,
    /// An access token can expire before its session.
    pub(super) session_end: i64,
    /// Whether it is limited to its scope.
    pub(super) is_delegated: bool,
    pub(super) is_revoked: bool,
    /// Whether an access token was issued with [`REPORTS`] in `aud`. It is refused while that client refuses its user.
    pub(super) names_reports: bool,
}

impl Credential {
    fn until(mut self, end: i64) -> Self {
        (self.terms.expires_at, self.session_end) = (end, end);
        self
    }

    /// The parts in which the terms of a derived credential exceed this one's.
    pub(super) fn excess_of(&self, child: &Terms) -> Vec<&'static str> {
        let own = &self.terms;
        // An empty audience stands for the client, and opens the user's own routes.
        let keeps_audience =
            child.audience.is_subset(&own.audience) && child.audience.is_empty() == own.audience.is_empty();
        let parts = [
            ("method", child.amr != own.amr),
            ("auth_time", child.auth_time > own.auth_time),
            ("expiry", child.expires_at > self.session_end),
            ("scope", self.is_delegated && !child.scope.is_subset(&own.scope)),
            ("audience", self.is_delegated && !keeps_audience),
        ];
        parts.into_iter().filter_map(|(name, exceeds)| exceeds.then_some(name)).collect()
    }
}

/// The only derivations that may exceed their parent.
#[derive(Debug, Clone, Copy)]
pub(super) enum Widening {
    ClientLifetime(AuthRequest),
    PasswordShown,
    ApiKeyRequest,
    ApiKeyLifetime,
    StayLoggedIn,
    FactorSetUp,
    Exchanged,
    OrganizationSwitch,
}

/// The client, the scope and the resources of an authorization request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct AuthRequest(
    pub(super) &'static str,
    pub(super) &'static str,
    pub(super) &'static [&'static str],
);

/// What an administrator turns on and off.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Switch {
    /// `web` has `account` and `sys:admin`.
    PrivilegedScopes,
    /// The sessions of `web` are shorter than an access token's lifetime.
    ShortLifetime,
    /// `web` has `ends_with_session`.
    EndsWithSession,
    /// [`PROD`] exists.
    ProdApi,
    /// [`TEST`] has the scope `write`.
    WriteScope,
    /// Ada is in the group `staff`.
    Staff,
    /// The login rule of [`PROD`] allows the IP address of all requests.
    InNetwork,
    /// Ada's provider has `ssoOnly`.
    SsoOnly,
    /// `script` has the password grant.
    GrantException,
}

/// The configuration and the clock. The clients are `web`, the proxy `app`, `agent`, `script` and the services `robot` and `relay`.
pub(super) struct Rules {
    pub(super) switches: BTreeSet<Switch>,
    pub(super) now: i64,
    /// When Ada's membership in `staff` expires.
    pub(super) staff_until: Option<i64>,
}

impl Rules {
    pub(super) fn has(&self, switch: Switch) -> bool {
        self.switches.contains(&switch)
    }

    /// The scopes of a client or an API.
    pub(super) fn scopes_of(&self, owner: &str) -> Names {
        names(match owner {
            "web" if self.has(Switch::PrivilegedScopes) => "openid offline_access account sys:admin",
            "web" | "agent" => "openid offline_access",
            "app" | "script" => "openid account",
            "robot" => "email",
            TEST if self.has(Switch::WriteScope) => "read write",
            "relay" | TEST | PROD => "read",
            _ => "",
        })
    }

    pub(super) fn session_life(&self, client: &str) -> i64 {
        if client == "web" && self.has(Switch::ShortLifetime) { 120 } else { 7200 }
    }

    pub(super) fn apis(&self) -> Names {
        self.has(Switch::ProdApi).then_some(PROD).into_iter().chain([TEST]).map(str::to_owned).collect()
    }

    pub(super) fn audience_left(&self, held: &Credential) -> Names {
        &held.terms.audience & &self.apis()
    }

    fn scopes_at_any(&self, client: &str, audience: &Names) -> Names {
        audience.iter().flat_map(|api| self.scopes_of(api)).chain(self.scopes_of(client)).collect()
    }

    /// Every API of an access token takes all its scopes for its own.
    fn scope_left(&self, held: &Credential) -> Names {
        let audience = self.audience_left(held);
        let mut scope = &held.terms.scope & &self.scopes_at_any(held.client, &audience);
        if held.kind != Kind::Refresh {
            for api in &audience {
                scope = &scope & &self.scopes_at_any(held.client, &names(api));
            }
        }
        scope
    }

    fn is_staff(&self, held: &Credential) -> bool {
        held.user == ADA && self.has(Switch::Staff) && self.staff_until.is_none_or(|end| self.now < end)
    }

    pub(super) fn is_active(&self, held: &Credential) -> bool {
        let left = self.audience_left(held);
        let has_audience = left == held.terms.audience || held.kind == Kind::Refresh && !left.is_empty();
        let may_use_prod = held.kind == Kind::Service || self.is_staff(held) && self.has(Switch::InNetwork);
        let is_method_open = held.user != ADA || !self.has(Switch::SsoOnly) || held.terms.amr == "corp";
        !held.is_revoked
            && self.now < held.terms.expires_at
            && has_audience
            && is_method_open
            && (held.kind != Kind::Access || !held.names_reports || self.is_staff(held))
            && (may_use_prod || !left.contains(PROD))
    }

    /// `active`, the scopes, and the routes that open: `/account` and `/admin`. Only Ada is an administrator.
    pub(super) fn expected_rights(&self, held: &Credential) -> Names {
        if !self.is_active(held) {
            return Names::new();
        }
        let mut rights = self.scope_left(held);
        if held.kind == Kind::Access && held.terms.audience.is_empty() {
            if !held.is_delegated || rights.contains("account") {
                rights.insert("/account".to_owned());
            }
            if held.user == ADA && (!held.is_delegated || rights.contains("sys:admin")) {
                rights.insert("/admin".to_owned());
            }
        }
        &rights | &names("active")
    }

    fn if_active(&self, credential: Credential) -> Option<Credential> {
        self.is_active(&credential).then_some(credential)
    }

    /// What a login gives, unless it is refused. A browser has no client, and a service has no user.
    pub(super) fn log_in(
        &self,
        kind: Kind,
        (user, amr): (&'static str, &str),
        client: &'static str,
        resources: &[&str],
    ) -> Option<Credential> {
        let audience = names(&resources.join(" "));
        // A service's IP address is checked only here.
        if audience.contains(PROD) && !self.has(Switch::InNetwork) {
            return None;
        }
        let is_passed_on = client == "app" || !audience.is_empty();
        let mut scope = self.scopes_at_any(client, &audience);
        scope.retain(|name| !(is_passed_on && is_privileged(name)));
        let life = match kind {
            Kind::Browser => BROWSER_LIFE,
            Kind::Service => ACCESS_LIFE,
            _ => self.session_life(client),
        };
        let session_end = self.now + life;
        let terms =
            Terms { amr: amr.to_owned(), auth_time: self.now, expires_at: session_end, scope, audience };
        let is_delegated = kind != Kind::Browser && (is_passed_on || !amr.starts_with("pwd"));
        self.narrow(&Credential {
            kind,
            user,
            client,
            terms,
            session_end,
            is_delegated,
            is_revoked: false,
            names_reports: false,
        })
    }

    /// The credential without the scopes that it has lost, unless it is refused.
    pub(super) fn narrow(&self, held: &Credential) -> Option<Credential> {
        let mut child = held.clone();
        child.terms.scope = self.scope_left(held);
        self.if_active(child)
    }

    /// The access token of a session: for `target`, or else for all that is left of its audience.
    pub(super) fn access_token(&self, session: &Credential, target: Option<&str>) -> Credential {
        let mut token = Credential { kind: Kind::Access, ..session.clone() };
        token.terms.audience = target.map_or_else(|| self.audience_left(session), names);
        token.terms.scope = self.scope_left(&token);
        token.terms.expires_at = session.session_end.min(self.now + ACCESS_LIFE);
        token.names_reports = matches!(token.client, "web" | "script")
            && token.is_delegated
            && token.terms.audience.is_empty()
            && !token.terms.scope.iter().any(|name| is_privileged(name))
            && self.is_staff(&token);
        let needs_staff = token.names_reports || self.audience_left(session).contains(PROD);
        if let Some(end) = self.staff_until.filter(|_| needs_staff) {
            token.terms.expires_at = token.terms.expires_at.min(end);
        }
        token
    }

    /// The most that a derivation from `parent` may give.
    pub(super) fn widen(&self, parent: &Credential, widening: Widening) -> Credential {
        let mut limit = parent.clone();
        let (is_renewed, life) = match widening {
            Widening::ClientLifetime(AuthRequest(client, scope, _)) => {
                let is_bound = client == "agent"
                    || client == "web" && self.has(Switch::EndsWithSession)
                    || scope.split(' ').any(is_privileged);
                (!is_bound || scope.contains("offline_access"), self.session_life(client))
            }
            Widening::PasswordShown => {
                let is_by_password = parent.terms.amr == "pwd";
                if is_by_password {
                    limit.terms.auth_time = self.now;
                }
                let life = if parent.kind == Kind::Browser {
                    BROWSER_LIFE
                } else {
                    self.session_life(parent.client)
                };
                if !is_by_password || parent.is_delegated {
                    return limit.until(parent.session_end);
                }
                (true, life)
            }
            Widening::ApiKeyLifetime => (true, KEY_LIFE),
            Widening::StayLoggedIn => (true, STAY_LIFE),
            Widening::Exchanged => {
                (limit.terms.scope, limit.terms.audience) = (self.scopes_of("relay"), names(PROD));
                return limit.until(parent.terms.expires_at);
            }
            // It changes only the organization, which `organizations.rs` checks.
            Widening::ApiKeyRequest | Widening::OrganizationSwitch => return limit,
            Widening::FactorSetUp => {
                limit.terms.amr.push_str(" otp mfa");
                return limit;
            }
        };
        let end = self.now + life;
        limit.until(if is_renewed { end } else { end.min(parent.session_end) })
    }

    pub(super) fn may_request(&self, AuthRequest(client, scope, resources): AuthRequest) -> bool {
        let audience = names(&resources.join(" "));
        audience.is_subset(&self.apis()) && names(scope).is_subset(&self.scopes_at_any(client, &audience))
    }

    /// The session that a code or device code gives, unless it is refused.
    pub(super) fn authorize(&self, parent: &Credential, request: AuthRequest) -> Option<Credential> {
        let AuthRequest(client, scope, resources) = request;
        let is_too_old =
            scope.split(' ').any(is_privileged) && self.now - parent.terms.auth_time > RECENT_LOGIN;
        if !self.is_active(parent) || parent.is_delegated || is_too_old || !self.may_request(request) {
            return None;
        }
        let mut child = self.widen(parent, Widening::ClientLifetime(request));
        (child.terms.scope, child.terms.audience) = (names(scope), names(&resources.join(" ")));
        self.if_active(Credential { kind: Kind::Refresh, client, is_delegated: true, ..child })
    }

    /// The token for [`PROD`] that `relay`, which runs [`TEST`], gets for an access token. It stays in the parent's session.
    pub(super) fn exchange(&self, parent: &Credential) -> Option<Credential> {
        if !self.is_active(parent) || !parent.terms.audience.contains(TEST) {
            return None;
        }
        let mut child = self.widen(parent, Widening::Exchanged);
        if parent.terms.audience.contains(PROD) {
            child.terms.scope = &child.terms.scope & &self.scope_left(parent);
        }
        child.terms.expires_at = child.terms.expires_at.min(self.staff_until.unwrap_or(i64::MAX));
        self.if_active(child)
    }

    /// The key that a browser session with a recent login gives, unless it is refused.
    pub(super) fn make_key(&self, parent: &Credential, request: AuthRequest) -> Option<Credential> {
        let session = self.authorize(&self.widen(parent, Widening::ApiKeyRequest), request)?;
        let end = self.widen(parent, Widening::ApiKeyLifetime).session_end;
        (self.now - parent.terms.auth_time <= RECENT_LOGIN)
            .then(|| Credential { kind: Kind::ApiKey, ..session }.until(end))
    }

    /// Ada's password gives what a code would give in a new browser session, but no privileged scope.
    pub(super) fn grant_for_password(&self, request: AuthRequest) -> Option<Credential> {
        let is_open = self.has(Switch::GrantException) && !request.1.split(' ').any(is_privileged);
        let browser = self.log_in(Kind::Browser, (ADA, "pwd"), "", &[]).filter(|_| is_open)?;
        self.authorize(&browser, request)
    }

    /// The session after Ada has changed her password, unless that is refused.
    pub(super) fn change_password(&self, parent: &Credential) -> Option<Credential> {
        let (kind, right) = if parent.kind == Kind::Browser {
            (Kind::Browser, "active")
        } else {
            (Kind::Refresh, "/account")
        };
        if self.has(Switch::SsoOnly) || !self.expected_rights(parent).contains(right) {
            return None;
        }
        self.narrow(&Credential { kind, ..self.widen(parent, Widening::PasswordShown) })
    }
}

/// `GrantWidening` is private to its crate, so this reads the source.
#[test]
fn the_model_knows_every_widening() {
    let variants = |source: &str, start: &str| -> Vec<String> {
        let lines =
            source.lines().skip_while(|line| !line.contains(start)).skip(1).take_while(|line| *line != "}");
        let words =
            lines.map(|line| line.trim().chars().take_while(char::is_ascii_alphabetic).collect::<String>());
        words.filter(|word| !word.is_empty()).collect()
    };
    let product = include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/src/service/access/grant.rs"));
    assert_eq!(variants(product, "enum GrantWidening"), variants(include_str!("rights.rs"), "enum Widening"));
}
