//! What a credential may do, by `docs/develop/access-model.md` and the pages that it links. Nothing here calls the product.
//! Times are in seconds.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use super::accounts::Standing;
use super::cast::{Actor, Company, Network, SHARED};
use super::enforcement::{Guests, SelfService};
use super::facts::StoredAccounts;
use super::mailboxes::Mailboxes;

/// An API for the group `staff`, with the scope `read`.
pub(super) const PROD: &str = "https://prod.example";
/// An API for all users, with the scopes `read` and `write`.
pub(super) const TEST: &str = "https://test.example";
/// A client for the group `staff`. It is the default audience of `web` and `script`.
pub(super) const REPORTS: &str = "reports";
/// A client that has moved here. It receives former subjects, and names an API by `audience` and an organization by Keycloak's scope.
pub(super) const MOVED: &str = "moved";
/// The scope that reaches only the organization of its token.
pub(super) const MANAGE: &str = "organizations:manage";
pub(super) const ACCESS_LIFE: i64 = 900;
pub(super) const MAX_AGE: i64 = 1200;

pub(super) type Names = BTreeSet<String>;

pub(super) fn names(text: &str) -> Names {
    text.split_whitespace().map(str::to_owned).collect()
}

pub(super) fn is_privileged(scope: &str) -> bool {
    matches!(scope, "account" | "sys:admin")
}

/// The model's grant.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Terms {
    pub(super) amr: Names,
    pub(super) auth_time: i64,
    pub(super) expires_at: i64,
    pub(super) scope: Names,
    pub(super) audience: Names,
    pub(super) organization: Option<String>,
    pub(super) network: Option<Network>,
}

impl Terms {
    /// The parts in which other terms exceed these.
    pub(super) fn excess_of(&self, issued: &Self) -> Vec<&'static str> {
        // An empty audience stands for the client, and opens the user's own routes.
        let keeps_audience = issued.audience.is_subset(&self.audience)
            && issued.audience.is_empty() == self.audience.is_empty();
        let parts = [
            ("method", !issued.amr.is_subset(&self.amr)),
            ("auth_time", issued.auth_time > self.auth_time),
            ("expiry", issued.expires_at > self.expires_at),
            ("scope", !issued.scope.is_subset(&self.scope)),
            ("audience", !keeps_audience),
            ("organization", issued.organization != self.organization),
            // A login that was not renewed keeps its former network.
            ("network", issued.network != self.network && issued.auth_time == self.auth_time),
        ];
        parts.into_iter().filter_map(|(name, exceeds)| exceeds.then_some(name)).collect()
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Browser,
    Console,
    Site,
    /// An owner's page of the organization's setup link.
    Setup,
    Access,
    Refresh,
    ApiKey,
    /// It has no account, and the default role.
    OrganizationKey,
    /// An access token that derives from an organization's key.
    MachineToken,
    /// A client's own token.
    Service,
}

#[derive(Debug, Clone)]
pub(super) struct Credential {
    pub(super) kind: Kind,
    pub(super) actor: Actor,
    /// Empty for a service.
    pub(super) account: String,
    pub(super) client: &'static str,
    pub(super) terms: Terms,
    /// An access token can expire before its session.
    pub(super) session_end: i64,
    /// Whether it is limited to its scope.
    pub(super) is_delegated: bool,
    /// Whether an access token was issued with [`REPORTS`] in `aud`. It is refused while that client refuses its user.
    pub(super) names_reports: bool,
    /// The one organization that its login method opened at the login.
    pub(super) confined_to: Option<&'static str>,
    /// The number of the step with the login from which it descends.
    pub(super) login: usize,
    /// The number of the step that began its session.
    pub(super) session: usize,
    pub(super) ends_at_logout: bool,
    /// Whether its session has since switched to another organization.
    pub(super) is_left_behind: bool,
    /// How many revocations came before it.
    pub(super) earlier_revocations: usize,
}

impl Credential {
    pub(super) fn until(mut self, end: i64) -> Self {
        (self.terms.expires_at, self.session_end) = (end, end);
        self
    }

    pub(super) fn began_at(&self, company: Company) -> bool {
        self.terms.amr.contains(company.name())
    }

    /// `script` has no other grant.
    pub(super) fn is_by_password_grant(&self) -> bool {
        self.client == "script"
    }

    /// Whether it ends with the membership. A setup page and a token from before a switch are only refused without one.
    pub(super) fn is_token_of(&self, organization: &str) -> bool {
        self.kind != Kind::Setup
            && !self.is_left_behind
            && self.terms.organization.as_deref() == Some(organization)
    }

    /// The one organization that a login at its provider opens.
    pub(super) fn provider_organization(&self) -> Option<&'static str> {
        if self.terms.amr.contains(SHARED) {
            return Company::Globex.organization();
        }
        Company::ALL.into_iter().find(|company| self.began_at(*company))?.organization()
    }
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
    /// The login rule of [`PROD`] allows only the office.
    ProdInOffice,
    /// So does the tenant's.
    TenantInOffice,
    /// The tenant's login rule has [`MAX_AGE`].
    MaxAge,
    /// The login rule of `globex` demands MFA.
    GlobexMfa,
    SelfEmailChange,
    /// The tenant has a registration hook that refuses every account.
    RefusingHook,
    /// The tenant has a hook for claims, which `web` uses.
    ClaimsHook,
    /// `script` has the password grant.
    GrantException,
}

/// An open invitation to an organization.
#[derive(Debug, Clone)]
pub(super) struct OpenInvitation {
    pub(super) token: String,
    pub(super) organization: &'static str,
    pub(super) email: String,
    pub(super) role: &'static str,
    /// The owner's account. `None` for an administrator.
    pub(super) sender: Option<String>,
    /// The numbers of its email and of its step.
    pub(super) mail: usize,
    pub(super) step: usize,
}

type Revocation = Rc<dyn Fn(&Credential) -> bool>;

/// The state of the model. The clients are `web`, the third party `partner`, the proxy `app`, `agent`, `script` and the services
/// `robot` and `relay`. The confidential `shop` keeps its refresh tokens. Only `web`, `partner` and [`MOVED`] have organizations.
#[derive(Clone, Default)]
pub(super) struct Rules {
    pub(super) now: i64,
    /// The number of the present step.
    pub(super) step: usize,
    pub(super) switches: BTreeSet<Switch>,
    /// At most one provider has `ssoOnly`.
    pub(super) sso_only: Option<Company>,
    /// The providers of organizations with `ssoEnforced`.
    pub(super) sso_enforced: BTreeMap<Company, Guests>,
    pub(super) self_service: BTreeMap<Company, SelfService>,
    /// The email addresses that an organization has removed or declined, with its slug.
    pub(super) turned_away: BTreeSet<(String, String)>,
    pub(super) disabled_providers: BTreeSet<Company>,
    pub(super) replaced_providers: Vec<Company>,
    /// Also the suspended ones.
    pub(super) disabled_organizations: BTreeSet<&'static str>,
    pub(super) accounts: StoredAccounts,
    pub(super) standings: BTreeMap<String, Standing>,
    pub(super) invitations: Vec<OpenInvitation>,
    pub(super) mailboxes: Mailboxes,
    /// While an overlapping change is judged: the organization whose provider has made the login, and whether the change
    /// itself can set a password or an email address.
    pub(super) overlapped_login: Option<(&'static str, bool)>,
    pub(super) revocations: Vec<Revocation>,
}

impl Rules {
    pub(super) fn has(&self, switch: Switch) -> bool {
        self.switches.contains(&switch)
    }

    /// Ends the present credentials that match, and all that derives from them.
    pub(super) fn revoke(&mut self, is_hit: impl Fn(&Credential) -> bool + 'static) {
        self.revocations.push(Rc::new(is_hit));
    }

    fn is_revoked(&self, held: &Credential) -> bool {
        self.revocations[held.earlier_revocations..].iter().any(|is_hit| is_hit(held))
    }

    /// A copy from which a child is made. Revocations that have missed the parent do not concern the child.
    pub(super) fn as_parent(&self, held: &Credential) -> Option<Credential> {
        (!self.is_revoked(held))
            .then(|| Credential { earlier_revocations: self.revocations.len(), ..held.clone() })
    }

    pub(super) fn revoke_of(&mut self, account: &str, is_hit: impl Fn(&Credential) -> bool + 'static) {
        let account = account.to_owned();
        self.revoke(move |held| held.account == account && is_hit(held));
    }

    /// The scopes of a client or an API.
    pub(super) fn scopes_of(&self, owner: &str) -> Names {
        names(match owner {
            "web" if self.has(Switch::PrivilegedScopes) => {
                "openid offline_access organizations:manage account sys:admin"
            }
            "web" => "openid offline_access organizations:manage",
            "shop" | "agent" => "openid offline_access",
            "partner" => "openid offline_access organizations:manage account",
            "app" | "script" => "openid account",
            MOVED => "openid organization",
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

    pub(super) fn scopes_at_any(&self, client: &str, audience: &Names) -> Names {
        audience.iter().flat_map(|api| self.scopes_of(api)).chain(self.scopes_of(client)).collect()
    }

    /// Every API of an access token takes all its scopes for its own.
    pub(super) fn scope_left(&self, held: &Credential) -> Names {
        let audience = self.audience_left(held);
        let mut scope = &held.terms.scope & &self.scopes_at_any(held.client, &audience);
        if held.kind != Kind::Refresh {
            for api in &audience {
                scope = &scope & &self.scopes_at_any(held.client, &names(api));
            }
        }
        scope
    }

    /// When the user's membership in `staff` expires. `None` if there is none.
    pub(super) fn end_as_staff(&self, held: &Credential) -> Option<i64> {
        let end = self.accounts.get(&held.account)?.roles.get("staff")?.unwrap_or(i64::MAX);
        (self.now < end).then_some(end)
    }

    /// The roles that count in this login.
    pub(super) fn roles_in(&self, held: &Credential, organization: &str) -> Names {
        let given = self.standings[&held.account].given_roles(organization, |company| held.began_at(company));
        self.accounts[&held.account].memberships.get(organization).map_or_default(|stored| stored & &given)
    }

    fn opens(&self, held: &Credential, organization: &str) -> bool {
        let enforced = self.sso_only.filter(|company| {
            company.organization() == Some(organization) && !self.disabled_providers.contains(company)
        });
        let needs_mfa = organization == "globex" && self.has(Switch::GlobexMfa);
        self.accounts[&held.account].memberships.contains_key(organization)
            && !self.disabled_organizations.contains(organization)
            && self.confinement(held).is_none_or(|own| own == organization)
            && enforced.is_none_or(|company| held.began_at(company))
            && self.enforcement_opens(held, organization)
            && (!needs_mfa || held.terms.amr.contains("mfa"))
    }

    fn accepts_login(&self, held: &Credential, network: Network) -> bool {
        let Some(account) = self.accounts.get(&held.account) else { return false };
        let is_provider_open = |company: Company| {
            self.reaches(company, account)
                && company.organization().is_none_or(|slug| !self.disabled_organizations.contains(slug))
        };
        let mut companies = Company::ALL.into_iter().filter(|company| held.began_at(*company));
        // An administrator can only show the mailbox with such a login.
        let is_confined_administrator = self.method_confinement(held).is_some() && account.is_administrator();
        let is_in_office = match held.kind {
            Kind::Browser | Kind::Console | Kind::Setup => network == Network::Office,
            _ => held.terms.network == Some(Network::Office),
        };
        let is_old = held.kind != Kind::ApiKey && self.now - held.terms.auth_time > MAX_AGE;
        account.is_active
            && self.enforced_provider(account).is_none_or(|company| held.began_at(company))
            && self.enforcement_allows_login(held, account)
            && companies
                .all(|company| is_provider_open(company) && !self.disabled_providers.contains(&company))
            && (!held.terms.amr.contains(SHARED)
                || is_provider_open(Company::Globex) && Company::Globex.has_granted_address(&account.email))
            && (!is_confined_administrator || held.kind == Kind::Browser)
            && (is_in_office || !self.has(Switch::TenantInOffice))
            && !(is_old && self.has(Switch::MaxAge))
            && held.terms.organization.as_ref().is_none_or(|slug| self.opens(held, slug))
            && (held.kind != Kind::Access || !held.names_reports || self.end_as_staff(held).is_some())
            && (held.kind != Kind::Console || account.is_administrator())
    }

    /// Whether it is accepted in a request from this network.
    pub(super) fn is_active(&self, held: &Credential, network: Network) -> bool {
        if matches!(held.kind, Kind::OrganizationKey | Kind::MachineToken) {
            let is_closed = self.disabled_organizations.iter().any(|slug| held.is_token_of(slug));
            return !is_closed && !self.is_revoked(held) && self.now < held.terms.expires_at;
        }
        let left = self.audience_left(held);
        let has_audience = left == held.terms.audience || held.kind == Kind::Refresh && !left.is_empty();
        let is_in_network = !self.has(Switch::ProdInOffice) || held.terms.network == Some(Network::Office);
        let may_use_prod = self.end_as_staff(held).is_some() && is_in_network;
        !self.is_revoked(held)
            && self.now < held.terms.expires_at
            && has_audience
            && (held.kind == Kind::Service
                || self.accepts_login(held, network) && (may_use_prod || !left.contains(PROD)))
    }

    fn opens_own_routes(&self, held: &Credential, scope: &str) -> bool {
        held.kind == Kind::Access
            && held.terms.audience.is_empty()
            && (!held.is_delegated || self.scope_left(held).contains(scope))
    }

    pub(super) fn controls_account(&self, held: &Credential, network: Network) -> bool {
        let is_page = matches!(held.kind, Kind::Browser | Kind::Setup);
        self.is_active(held, network) && (is_page || self.opens_own_routes(held, "account"))
    }

    pub(super) fn has_manage_scope(&self, held: &Credential, network: Network) -> bool {
        self.is_active(held, network) && held.is_delegated && self.opens_own_routes(held, MANAGE)
    }

    pub(super) fn manages_by_scope(&self, held: &Credential, organization: &str, network: Network) -> bool {
        self.has_manage_scope(held, network) && held.terms.organization.as_deref() == Some(organization)
    }

    /// A third party's token stays in the organization that it names, and a confined login in its own.
    pub(super) fn may_see(&self, held: &Credential, organization: &str) -> bool {
        (held.client != "partner" || held.terms.organization.as_ref().is_none_or(|own| own == organization))
            && self.confinement(held).is_none_or(|own| own == organization)
    }

    pub(super) fn may_manage(&self, held: &Credential, organization: &str, network: Network) -> bool {
        self.acts_as(held, organization, network, "owner")
    }

    /// The role `billing` manages members too.
    pub(super) fn may_manage_members(&self, held: &Credential, organization: &str, network: Network) -> bool {
        ["owner", "billing"].into_iter().any(|role| self.acts_as(held, organization, network, role))
    }

    fn acts_as(&self, held: &Credential, organization: &str, network: Network, role: &str) -> bool {
        (self.controls_account(held, network) || self.manages_by_scope(held, organization, network))
            && self.may_see(held, organization)
            && self.opens(held, organization)
            && self.roles_in(held, organization).contains(role)
    }

    /// `active`, the scopes, the roles in its organization, and the routes that open from the office.
    pub(super) fn expected_rights(&self, held: &Credential) -> Names {
        let organization = held.terms.organization.as_deref();
        let is_active = match organization.filter(|_| held.kind == Kind::Setup) {
            Some(slug) => self.may_manage(held, slug, Network::Office),
            None => self.is_active(held, Network::Office),
        };
        if !is_active {
            return Names::new();
        }
        let mut rights = &self.scope_left(held) | &names("active");
        if let Some(slug) = organization.filter(|_| matches!(held.kind, Kind::Access | Kind::ApiKey)) {
            rights.extend(self.roles_in(held, slug).iter().map(|role| format!("role:{role}")));
        }
        if matches!(held.kind, Kind::OrganizationKey | Kind::MachineToken) {
            rights.insert("role:member".to_owned());
            rights.extend(organization.map(|slug| format!("in:{slug}")));
        }
        if self.opens_own_routes(held, "account") {
            rights.insert("/account".to_owned());
        }
        if held.kind == Kind::Access {
            let managed = Company::ALL.into_iter().filter_map(Company::organization);
            let managed = managed.filter(|slug| self.may_manage_members(held, slug, Network::Office));
            rights.extend(managed.map(|slug| format!("/{slug}/members")));
        }
        if self.opens_own_routes(held, "sys:admin") && self.accounts[&held.account].is_administrator() {
            rights.insert("/admin".to_owned());
        }
        rights
    }
}
