//! The steps of a story, and how they are drawn.

use std::fmt;

use proptest::prelude::Strategy;
use proptest::sample::{select, subsequence};

use super::cast::{Actor, Company, Network};
use super::changes::Change;
use super::derivations::Derivation;
use super::impersonations::SupportStep;
use super::logins::Login;
use super::machines::MachineStep;
use super::newcomers::FirstLogin;
use super::rights::{AuthRequest, MOVED, PROD, Switch, TEST};
use super::self_service::SsoStep;
use super::sources::ScimStep;
use super::users::UserStep;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Action {
    LogIn(Login),
    First(FirstLogin),
    Derive(Derivation),
    Machine(MachineStep),
    User(UserStep),
    Sso(SsoStep),
    Scim(ScimStep),
    Support(SupportStep),
    Admin(Change),
}

impl Action {
    pub(super) fn all() -> Vec<Self> {
        [
            Login::ALL.map(Self::LogIn).as_slice(),
            &FirstLogin::ALL.map(Self::First),
            &Derivation::ALL.map(Self::Derive),
            &MachineStep::ALL.map(Self::Machine),
            &UserStep::ALL.map(Self::User),
            &SsoStep::ALL.map(Self::Sso),
            &ScimStep::ALL.map(Self::Scim),
            &SupportStep::ALL.map(Self::Support),
            &Change::ALL.map(Self::Admin),
        ]
        .concat()
    }

    /// Changes of accounts come most often, because they alter what later decisions believe.
    fn weight(self) -> usize {
        match self {
            Self::LogIn(Login::Provider | Login::PublicProvider | Login::SharedIssuer | Login::Register)
            | Self::Derive(Derivation::Code | Derivation::NewPassword)
            | Self::User(
                UserStep::Confirm
                | UserStep::Join
                | UserStep::JoinWithoutLink
                | UserStep::AddPasskey
                | UserStep::PasskeyByApi
                | UserStep::Invite
                | UserStep::CreateOrganization,
            )
            | Self::Admin(Change::AddMember | Change::Invite | Change::HandOver)
            | Self::Support(SupportStep::Impersonate)
            | Self::Scim(ScimStep::Create | ScimStep::Rename) => 8,
            Self::First(_) | Self::LogIn(Login::ClientCredentials) | Self::User(UserStep::DeleteAccount) => 1,
            Self::Machine(_) | Self::Sso(_) | Self::Admin(_) => 2,
            Self::LogIn(_) | Self::Derive(_) | Self::User(_) | Self::Scim(_) | Self::Support(_) => 3,
        }
    }
}

/// An action with all arguments that any action takes. Each is drawn without regard to the others.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Step {
    pub(super) action: Action,
    pub(super) actor: Actor,
    /// Whose account or email address the step concerns, if not the actor's own.
    pub(super) other: Option<Actor>,
    pub(super) company: Company,
    /// Whether an email address is at `private.example`, and not at the company.
    pub(super) is_private: bool,
    pub(super) request: AuthRequest,
    pub(super) network: Network,
    /// The seconds that pass before it.
    pub(super) pause: u64,
    /// The direction of an action that has two, such as enable and disable.
    pub(super) is_on: bool,
    /// Whether it uses a hosted page, where the API can do the same.
    pub(super) is_by_page: bool,
    /// How many of the newest accounts, credentials or links it passes over.
    pub(super) skipped: usize,
    /// Whether the actor first logs in if needed, and asks for an own organization and a possible scope. Most steps would
    /// otherwise be refused at the first check.
    pub(super) is_fitted: bool,
    /// An administrator's change, which begins after this many requests of the step.
    pub(super) overlap: Option<(Change, u32)>,
}

impl Step {
    pub(super) const fn plain(action: Action) -> Self {
        Self {
            action,
            actor: Actor::Ada,
            other: None,
            company: Company::Corp,
            is_private: false,
            request: AuthRequest("web", "openid", &[]),
            network: Network::Office,
            pause: 1,
            is_on: true,
            is_by_page: false,
            skipped: 0,
            is_fitted: false,
            overlap: None,
        }
    }

    pub(super) fn user(&self) -> Actor {
        self.other.unwrap_or(self.actor)
    }

    /// Whether it can create an account without the registration hook, or remove that hook meanwhile.
    pub(super) fn may_bypass_hook(&self) -> bool {
        match self.action {
            Action::Admin(_) | Action::Scim(_) => true,
            Action::First(login) => !login.is_sign_up(),
            Action::LogIn(_)
            | Action::Derive(_)
            | Action::User(_)
            | Action::Machine(_)
            | Action::Sso(_)
            | Action::Support(_) => {
                matches!(self.overlap, Some((Change::CreateUser | Change::Turn(Switch::RefusingHook), _)))
            }
        }
    }

    /// The organization of a step that needs one.
    pub(super) fn owned_company(&self) -> Company {
        if self.company == Company::Corp { Company::Globex } else { self.company }
    }

    pub(super) fn owned_organization(&self) -> &'static str {
        self.owned_company().name()
    }

    pub(super) fn domain(&self) -> String {
        if self.is_private { "private.example".to_owned() } else { self.company.domain() }
    }

    pub(super) fn email_of(&self, actor: Actor) -> String {
        format!("{}@{}", actor.name(), self.domain())
    }

    /// The steps that differ from this one by one argument with its plain value.
    pub(super) fn simplifications(self) -> Vec<Self> {
        let plain = Self::plain(self.action);
        let steps = [
            Self { overlap: None, ..self },
            Self { other: None, ..self },
            Self { company: plain.company, ..self },
            Self { is_private: false, ..self },
            Self { request: plain.request, ..self },
            Self { network: plain.network, ..self },
            Self { pause: plain.pause, ..self },
            Self { is_on: true, ..self },
            Self { is_by_page: false, ..self },
            Self { skipped: 0, ..self },
            Self { is_fitted: false, ..self },
        ];
        steps.into_iter().filter(|step| *step != self).collect()
    }
}

/// Names only the arguments that are not plain.
impl fmt::Display for Step {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let plain = Self::plain(self.action);
        let parts = [
            self.other.map(|other| format!("about {other:?}")),
            (self.company != plain.company).then(|| format!("at {:?}", self.company)),
            self.is_private.then(|| "with a private address".to_owned()),
            (self.request != plain.request).then(|| format!("for {:?}", self.request)),
            (self.network != plain.network).then(|| "from home".to_owned()),
            (self.pause != plain.pause).then(|| format!("after {} s", self.pause)),
            (!self.is_on).then(|| "off".to_owned()),
            self.is_by_page.then(|| "by page".to_owned()),
            (self.skipped > 0).then(|| format!("skipping {}", self.skipped)),
            self.is_fitted.then(|| "fitted".to_owned()),
            self.overlap.map(|(change, requests)| format!("with {change:?} after {requests} requests")),
        ];
        write!(out, "{:?}: {:?}", self.actor, self.action)?;
        parts.into_iter().flatten().try_for_each(|part| write!(out, ", {part}"))
    }
}

fn weighted<T: Clone + fmt::Debug + 'static>(choices: &[(usize, T)]) -> impl Strategy<Value = T> + use<T> {
    select(choices.iter().flat_map(|(weight, value)| vec![value.clone(); *weight]).collect::<Vec<_>>())
}

fn chance(in_ten: usize) -> impl Strategy<Value = bool> {
    weighted(&[(in_ten, true), (10 - in_ten, false)])
}

/// Some of the choices, and at least one. The heavier a choice is, the likelier it stays.
fn some_of<T: Clone + fmt::Debug>(choices: Vec<(usize, T)>) -> impl Strategy<Value = Vec<(usize, T)>> {
    let stays: Vec<_> = choices.iter().map(|(weight, _)| chance(weight + 1)).collect();
    let kept = stays.prop_map(move |stays| -> Vec<_> {
        choices.iter().zip(stays).filter(|(_, stays)| *stays).map(|(choice, _)| choice.clone()).collect()
    });
    kept.prop_filter("nothing is left", |kept| !kept.is_empty())
}

fn requests(clients: &[(usize, &'static str)]) -> impl Strategy<Value = AuthRequest> + use<> {
    let wishes = weighted::<(&str, &[&str])>(&[
        (2, ("openid", &[])),
        (3, ("openid account", &[])),
        (1, ("openid organizations:manage", &[])),
        (1, ("openid offline_access", &[])),
        (1, ("openid account sys:admin offline_access", &[])),
        (1, ("read", &[PROD])),
        (1, ("read write", &[TEST])),
        (1, ("read write", &[PROD, TEST])),
    ]);
    (weighted(clients), wishes).prop_map(|(client, (scope, resources))| AuthRequest(client, scope, resources))
}

fn steps(
    actions: &[(usize, Action)],
    clients: &[(usize, &'static str)],
    actors: Vec<Actor>,
    companies: Vec<Company>,
) -> impl Strategy<Value = Step> + use<> {
    let others = proptest::option::of(select(actors.clone()));
    let who = (weighted(actions), select(actors), others, select(companies), chance(2));
    let networks = weighted(&[(2, Network::Office), (1, Network::Home)]);
    let pauses = weighted(&[(160, 1), (34, 61), (3, 300), (2, 601), (1, 3600)]);
    let skipped = weighted(&[(6, 0), (1, 1), (3, 9)]);
    let overlap = proptest::option::weighted(0.15, (select(Change::ALL.to_vec()), 0..3_u32));
    let how = (requests(clients), networks, pauses, chance(6), chance(5), skipped, chance(8), overlap);
    (who, how).prop_map(|(who, how)| {
        let (action, actor, other, company, is_private) = who;
        let (request, network, pause, is_on, is_by_page, skipped, is_fitted, overlap) = how;
        Step {
            action,
            actor,
            other,
            company,
            is_private,
            request,
            network,
            pause,
            is_on,
            is_by_page,
            skipped,
            is_fitted,
            overlap,
        }
    })
}

/// Each story has only some of the actions, clients, actors and companies. Its steps then meet each other often enough to form
/// chains.
pub(super) fn stories(length: usize) -> impl Strategy<Value = Vec<Step>> {
    let actions = some_of(Action::all().into_iter().map(|action| (action.weight(), action)).collect());
    let clients = some_of(vec![
        (5, "web"),
        (7, "partner"),
        (2, "shop"),
        (2, MOVED),
        (1, "agent"),
        (1, "script"),
        (1, "app"),
    ]);
    let cast = (subsequence(Actor::ALL.to_vec(), 2..=3), subsequence(Company::ALL.to_vec(), 2..=3));
    (actions, clients, cast).prop_flat_map(move |(actions, clients, (actors, companies))| {
        proptest::collection::vec(steps(&actions, &clients, actors, companies), length)
    })
}
