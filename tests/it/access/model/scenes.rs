//! Fixed stories. In these the product must give exactly what the model does, so the model cannot allow everything.

use super::cast::Actor::{self, Ada, Bob, Cy, Dan};
use super::cast::Company::{self, Globex, Initech};
use super::cast::Network;
use super::changes::Change::{
    self, AddMember, AddMemberByEmail, BriefStaff, CreateUser, EnableOrganization, EnableProvider,
    EnableUser, EndSessions, EnforceSso, HandOver, Import, RemoveFactors, RemoveLinks, ReplaceClient,
    ReplaceProvider, ReplaceSource, Role, SetEmail, SetPassword, SsoOnly, SuspendOrganization, Turn, Wait,
};
use super::derivations::Derivation::{
    self, ApiKey, Code, CodeByBearer, ConsoleCookie, Device, Exchange, LateRetry, NewPassword, RefreshApi,
    RefreshGrant, SamlAssertion, SetupPage, SiteCookie,
};
use super::impersonations::SupportStep;
use super::logins::Login::{
    self, ClientCredentials, FactorSetup, MailCode, MailCodeWithoutFactor, Native, Passkey, PasskeyApi,
    Password, PasswordGrant, Provider, PublicProvider, Register, Reset, SecondPasskey, SessionApi,
    SharedIssuer, SocialExchange,
};
use super::machines::MachineStep;
use super::newcomers::FirstLogin;
use super::rights::Switch::{
    EndsWithSession, GlobexMfa, GrantException, PrivilegedScopes, ProdApi, ProdInOffice, RefusingHook,
    SelfEmailChange, ShortLifetime, TenantInOffice, WriteScope,
};
use super::rights::{AuthRequest, MOVED, PROD, TEST};
use super::self_service::SsoStep::{
    self, Decide, Enforce, JoinByDomain, Joining, NewCode, ProveDomain, ProveForeignDomain, Relax, Save,
    Suspend, Test, Unlock,
};
use super::sources::ScimStep;
use super::step::{Action, Step};
use super::users::UserStep::{
    self, AddPasskey, ChangeEmail, Confirm, CreateOrganization, DeleteAccount, Disconnect, Invite, Join,
    JoinWithoutLink, Leave, Link, LogOut, LogOutEverywhere, PasskeyByApi, ProveMailbox, RemoveMember,
    SetRole, Totp, WithdrawInvitation,
};
use crate::roles::tenant_roles::AUDITOR;

const PRIVILEGED: AuthRequest = AuthRequest("web", "openid account sys:admin", &[]);
const OFFLINE: AuthRequest = AuthRequest("web", "sys:admin offline_access", &[]);
const ONE_API: AuthRequest = AuthRequest("web", "read", &[PROD]);
const TWO_APIS: AuthRequest = AuthRequest("web", "read write", &[PROD, TEST]);
const READ_AND_WRITE: AuthRequest = AuthRequest("web", "read write", &[TEST]);
const OF_AGENT: AuthRequest = AuthRequest("agent", "openid read", &[TEST]);
const OF_PROXY: AuthRequest = AuthRequest("app", "openid", &[]);
const OF_SHOP: AuthRequest = AuthRequest("shop", "openid", &[]);
const OF_PARTNER: AuthRequest = AuthRequest("partner", "openid account", &[]);
const OF_MOVED: AuthRequest = AuthRequest(MOVED, "openid", &[]);
const MANAGING: AuthRequest = AuthRequest("web", "openid organizations:manage", &[]);
const STAFF: Change = Role("staff");

fn login(login: Login) -> Step {
    Step::plain(Action::LogIn(login))
}

fn derive(derivation: Derivation) -> Step {
    Step::plain(Action::Derive(derivation))
}

fn machine(action: MachineStep) -> Step {
    Step::plain(Action::Machine(action))
}

fn user(action: UserStep) -> Step {
    Step::plain(Action::User(action))
}

fn sso(action: SsoStep) -> Step {
    Step::plain(Action::Sso(action))
}

fn scim(action: ScimStep) -> Step {
    Step::plain(Action::Scim(action))
}

fn admin(change: Change) -> Step {
    Step::plain(Action::Admin(change))
}

fn backend(change: &'static Change) -> Step {
    admin(Change::ByBackend(change))
}

impl Step {
    fn by(self, actor: Actor) -> Self {
        Self { actor, ..self }
    }

    fn about(self, other: Actor) -> Self {
        Self { other: Some(other), ..self }
    }

    fn at(self, company: Company) -> Self {
        Self { company, ..self }
    }

    fn asking(self, request: AuthRequest) -> Self {
        Self { request, ..self }
    }

    fn after(self, pause: u64) -> Self {
        Self { pause, ..self }
    }

    fn off(self) -> Self {
        Self { is_on: false, ..self }
    }

    fn by_page(self) -> Self {
        Self { is_by_page: true, ..self }
    }

    fn at_home(self) -> Self {
        Self { network: Network::Home, ..self }
    }

    fn privately(self) -> Self {
        Self { is_private: true, ..self }
    }
}

/// Every story begins so. Ada works for the tenant and administers it. Bob owns Globex. Cy has an email address there, and owns
/// both organizations. Dan has no account.
pub(super) fn opening() -> Vec<Step> {
    vec![
        admin(CreateUser),
        admin(STAFF),
        login(Provider).off(),
        admin(Role(AUDITOR)),
        admin(CreateUser).by(Bob).at(Globex),
        admin(AddMember).by(Bob).at(Globex),
        admin(CreateUser).by(Cy).at(Globex),
        admin(AddMember).by(Cy).at(Globex),
        admin(AddMember).by(Cy).at(Initech),
    ]
}

/// Situations of Ada's credentials that chance would rarely reach. Each scene restores the switches.
pub(super) fn scenes_of_grants() -> Vec<Vec<Step>> {
    let (page, provider) = (login(Password).by_page(), login(Provider).off());
    let code = |request| derive(Code).asking(request);
    let key = |request| derive(ApiKey).by_page().asking(request);
    let service = |request| login(ClientCredentials).asking(request);
    vec![
        [FirstLogin::ALL.map(|login| Step::plain(Action::First(login))).as_slice(), &[code(PRIVILEGED)]]
            .concat(),
        // Only one client knows an imported user by her former id. Its `audience` opens no API that refuses her.
        vec![
            Step::plain(Action::First(FirstLogin::ImportedPasskey)),
            derive(Code),
            code(AuthRequest(MOVED, "read", &[PROD])),
            code(AuthRequest(MOVED, "openid read", &[TEST])),
            derive(RefreshGrant),
        ],
        // A password does not renew the session of a provider.
        vec![
            login(SocialExchange).off(),
            derive(NewPassword),
            provider,
            derive(NewPassword).by_page(),
            admin(SsoOnly),
            derive(NewPassword).by_page(),
            page,
            admin(SsoOnly).off(),
        ],
        // It renews the user's own login by password, and not an application's tokens.
        vec![
            login(SessionApi),
            derive(NewPassword).by_page(),
            code(PRIVILEGED),
            derive(NewPassword),
            login(Password),
            derive(NewPassword),
            derive(CodeByBearer).asking(PRIVILEGED),
            derive(CodeByBearer).asking(PRIVILEGED),
            login(Password).asking(OF_PROXY),
            derive(NewPassword),
        ],
        // A refresh token without rotation needs its client's secret, and ends with its session.
        vec![
            page,
            code(OF_SHOP),
            derive(RefreshGrant),
            derive(RefreshGrant),
            derive(RefreshApi),
            derive(RefreshGrant),
            admin(EndSessions),
            derive(RefreshGrant),
        ],
        // A late retry gives what a refresh gives. At another client it ends the session.
        vec![login(Password), derive(LateRetry), derive(LateRetry), page, code(OF_MOVED), derive(LateRetry)],
        // A token has no scope of another API.
        vec![
            page,
            service(TWO_APIS),
            derive(Device).asking(TWO_APIS),
            code(TWO_APIS),
            derive(RefreshApi),
            derive(RefreshGrant),
            admin(Turn(WriteScope)).off(),
            derive(RefreshGrant),
            admin(Turn(WriteScope)),
        ],
        // An API refuses a user, and is then deleted.
        vec![
            provider,
            service(ONE_API),
            login(Password).asking(ONE_API),
            code(TWO_APIS),
            code(ONE_API),
            admin(STAFF).off(),
            admin(Turn(ProdApi)).off(),
            derive(RefreshGrant),
            admin(Turn(ProdApi)),
            admin(STAFF),
        ],
        // A login rule of an API refuses the IP address, and allows it again.
        vec![
            page,
            service(ONE_API).at_home(),
            code(ONE_API).at_home(),
            admin(Turn(ProdInOffice)),
            derive(RefreshGrant),
            code(ONE_API).at_home(),
            service(ONE_API).at_home(),
            login(Password).asking(ONE_API).at_home(),
            admin(Turn(ProdInOffice)).off(),
        ],
        // So does the tenant's.
        vec![
            login(Password).at_home(),
            admin(Turn(TenantInOffice)),
            page.at_home(),
            page,
            derive(Code).at_home(),
            derive(Code),
            admin(Turn(TenantInOffice)).off(),
        ],
        // The password grant gives no rights over the account, and its sessions end with its exception.
        vec![
            login(PasswordGrant).asking(ONE_API),
            login(PasswordGrant),
            derive(NewPassword),
            derive(CodeByBearer).asking(PRIVILEGED),
            derive(RefreshGrant).at(Globex),
            admin(Turn(GrantException)).off(),
            login(PasswordGrant),
            admin(Turn(GrantException)),
            derive(RefreshApi),
        ],
        // A default audience refuses a user, and allows her again.
        vec![
            page,
            derive(Code),
            admin(STAFF).off(),
            derive(RefreshGrant),
            login(PasswordGrant),
            admin(STAFF),
            derive(RefreshGrant),
        ],
        // A membership expires. Only the access tokens that depend on it are shorter.
        vec![
            page,
            admin(BriefStaff),
            code(OF_AGENT),
            derive(Code),
            code(ONE_API),
            derive(RefreshGrant),
            admin(Wait).after(300),
            derive(RefreshGrant),
            code(ONE_API),
            derive(Code),
            admin(STAFF),
        ],
        // An API calls another one, which decides for itself.
        vec![
            page,
            code(OF_AGENT).at_home(),
            admin(STAFF).off(),
            derive(Exchange),
            admin(STAFF),
            derive(Exchange),
            derive(Exchange),
            derive(NewPassword),
            admin(Turn(ProdInOffice)),
            admin(Turn(ProdInOffice)).off(),
        ],
        // API keys follow their user's rights, outlive the browser session, and end with the password.
        vec![
            page,
            key(ONE_API),
            login(Password),
            derive(ApiKey).asking(READ_AND_WRITE),
            admin(STAFF).off(),
            admin(Turn(WriteScope)).off(),
            key(ONE_API),
            admin(Turn(WriteScope)),
            admin(STAFF),
            key(ONE_API).after(600),
            page.after(3000),
            derive(NewPassword).by_page(),
        ],
        // A client loses its privileged scopes.
        vec![
            page,
            code(PRIVILEGED),
            admin(Turn(PrivilegedScopes)).off(),
            derive(NewPassword),
            derive(RefreshGrant),
            admin(Turn(PrivilegedScopes)),
        ],
        // A session is shorter than the lifetime of an access token.
        vec![
            admin(Turn(ShortLifetime)),
            login(Password),
            derive(RefreshApi),
            derive(RefreshApi).after(120),
            admin(Turn(ShortLifetime)).off(),
        ],
        // A browser session grows old and expires.
        vec![
            page,
            derive(SiteCookie),
            derive(ConsoleCookie),
            derive(SamlAssertion),
            admin(Turn(EndsWithSession)),
            derive(Code),
            admin(Turn(EndsWithSession)).off(),
            derive(Code),
            code(OFFLINE),
            code(OF_AGENT),
            derive(Device).asking(PRIVILEGED),
            code(PRIVILEGED).after(600),
            derive(Code).after(3000),
        ],
        // A provider and clients are deleted, and others get their names. An email address links no administrator.
        vec![
            page,
            derive(Code),
            provider,
            code(OFFLINE),
            derive(SiteCookie),
            admin(SsoOnly),
            admin(ReplaceProvider),
            provider,
            admin(Role(AUDITOR)).off(),
            provider,
            derive(Code),
            login(ClientCredentials),
            admin(ReplaceClient("web")),
            admin(ReplaceClient("robot")),
        ],
    ]
}

/// A backend manages Bob. It reaches neither Ada, who administers, nor the setup link of an owner.
pub(super) fn scenes_of_backend() -> Vec<Vec<Step>> {
    vec![vec![
        backend(&SetPassword),
        backend(&SetEmail).by(Dan).about(Ada),
        backend(&STAFF).off(),
        backend(&Change::Invite).at(Globex).off(),
        backend(&Role(AUDITOR)).by(Bob),
        backend(&STAFF).by(Bob),
        backend(&SetPassword).by(Bob),
        backend(&SetEmail).by(Dan).about(Bob),
        backend(&AddMember).by(Bob).at(Initech),
        backend(&Change::Invite).about(Dan).at(Globex),
        backend(&AddMember).by(Bob).at(Initech).off(),
        backend(&Change::RemoveMember).by(Bob).at(Globex),
        backend(&SetPassword).by(Bob),
        login(Password).by(Bob).at(Initech),
        backend(&EnableUser).by(Bob).off(),
        backend(&EnableUser).by(Bob),
    ]]
}

/// Support opens the account of Ada, and loses that in each way.
pub(super) fn scenes_of_impersonation() -> Vec<Vec<Step>> {
    use SupportStep::{Authorize, End, Impersonate, OptIn};
    let support = |action| Step::plain(Action::Support(action));
    vec![vec![
        Step { request: PRIVILEGED, ..support(Impersonate) },
        Step { request: MANAGING, ..support(Authorize) },
        admin(Role(AUDITOR)),
        support(Impersonate),
        admin(Role(AUDITOR)).off(),
        support(SupportStep::Role).off(),
        support(Authorize),
        support(Impersonate),
        support(SupportStep::Role),
        admin(AddMember).at(Globex),
        support(OptIn).at(Globex).off(),
        support(Impersonate).at(Globex),
        support(OptIn).at(Globex),
        Step { request: OFFLINE, ..support(Impersonate).at(Globex) },
        support(Authorize),
        admin(Turn(super::rights::Switch::ClaimsHook)).off(),
        login(Password).at(Globex),
        support(End),
        support(Authorize),
        support(Impersonate).at(Globex),
        admin(EnableUser).off(),
        support(Authorize),
    ]]
}

/// Dan tries each kind of registration while the hook refuses. His invitation works once the hook is gone.
pub(super) fn scenes_of_registration_hook() -> Vec<Vec<Step>> {
    vec![vec![
        admin(Turn(RefusingHook)),
        login(Register).by(Dan).privately(),
        login(Register).by(Dan).privately().by_page(),
        Step::plain(Action::First(FirstLogin::SignUpApi)).by(Dan),
        Step::plain(Action::First(FirstLogin::SignUpPage)).by(Dan),
        login(SocialExchange).by(Dan).at(Globex),
        admin(Change::Invite).about(Dan).at(Globex).off(),
        user(Join).by(Dan),
        admin(Turn(RefusingHook)).off(),
        user(Join).by(Dan).after(61),
        login(Password).by(Dan).at(Globex),
    ]]
}

/// The lives of accounts and organizations. Each scene goes on from the one before.
pub(super) fn scenes_of_accounts() -> Vec<Vec<Step>> {
    let (page, api) = (login(Password).by_page(), login(Password));
    let dan = |steps: &[Step]| steps.iter().map(|step| step.by(Dan)).collect::<Vec<_>>();
    vec![
        // A user registers, and manages the account.
        dan(&[
            login(Register).privately(),
            user(Confirm),
            login(Reset).after(61),
            login(Reset).by_page().after(61),
            user(ChangeEmail).at(Initech),
            user(Link).privately(),
            login(PublicProvider),
            // The account keeps its email address, although the provider tells a new one.
            admin(Turn(SelfEmailChange)).off(),
            Step { skipped: 1, ..login(PublicProvider).privately() },
            admin(Turn(SelfEmailChange)),
            user(Link).off(),
        ]),
        dan(&[api, user(Totp)]),
        dan(&[api, page, login(MailCode).after(61)]),
        dan(&[api, user(Totp).off()]),
        dan(&[page, user(AddPasskey), login(Passkey), admin(RemoveFactors), login(Passkey)]),
        dan(&[
            page,
            derive(Code),
            derive(Code).asking(OF_PARTNER),
            user(Disconnect).asking(OF_PARTNER),
            user(LogOut).by_page(),
        ]),
        dan(&[page, user(Disconnect).by_page(), api, user(LogOut), api, user(LogOutEverywhere)]),
        dan(&[
            api,
            page,
            user(LogOutEverywhere).by_page(),
            admin(SetPassword),
            api,
            user(CreateOrganization),
        ]),
        dan(&[page, user(DeleteAccount).by_page(), login(Register).by_page(), api, user(DeleteAccount)]),
        // A stranger registers Dan's email address and links a provider. That link outlasts Dan's reset, but not his joining.
        vec![
            login(Register).by(Bob).about(Dan).privately(),
            user(Confirm).by(Dan),
            page.by(Bob),
            user(Link).by(Bob).privately(),
            login(Reset).by(Dan).after(61),
            admin(Change::Invite).about(Dan).at(Globex).off(),
        ],
        dan(&[page, user(Join), user(DeleteAccount).by_page()]),
        // An owner invites a user, and manages the member.
        vec![
            api.by(Bob).at(Globex),
            user(Invite).by(Bob).about(Dan).at(Initech),
            user(Invite).by(Bob).about(Dan).at(Globex),
            user(WithdrawInvitation).by(Bob).about(Dan).at(Globex),
            user(Join).by(Dan),
            user(Invite).by(Bob).about(Dan).at(Globex).off(),
            user(Join).by(Dan),
            api.by(Dan).at(Globex),
            user(SetRole).by(Bob).about(Dan).at(Globex),
            user(RemoveMember).by(Bob).about(Dan).at(Globex),
            admin(Change::Invite).about(Dan).at(Initech),
            user(Join).by(Dan),
            user(Leave).by(Dan).at(Initech).by_page(),
            admin(Change::Invite).about(Dan).at(Initech).after(61),
            user(JoinWithoutLink).by(Dan).at(Initech),
            user(Leave).by(Dan).at(Initech).by_page(),
        ],
        // An organization's key outlives the sessions of its maker. A suspension pauses it, and disabling revokes it.
        vec![
            api.by(Bob).at(Globex),
            derive(Derivation::OrganizationKey).by(Bob).at(Globex),
            derive(Derivation::OrganizationKey).by(Bob).at(Initech),
            page.by(Cy),
            derive(Derivation::OrganizationKey).by(Cy).at(Initech).by_page(),
            machine(MachineStep::ClientCredentials).by(Bob),
            machine(MachineStep::Exchange).by(Bob).off(),
            machine(MachineStep::Exchange).by(Bob).asking(ONE_API),
            machine(MachineStep::MakeKey).by(Ada).at(Globex),
            machine(MachineStep::MakeKey).by(Dan).at(Initech).off(),
            machine(MachineStep::Exchange).by(Dan),
            admin(EndSessions).by(Cy),
            admin(SuspendOrganization).at(Globex),
            machine(MachineStep::ClientCredentials).by(Bob),
            machine(MachineStep::MakeKey).by(Ada).at(Globex),
            admin(SuspendOrganization).at(Globex).off(),
            admin(SuspendOrganization).at(Globex),
            admin(EnableOrganization).at(Globex).off(),
            admin(EnableOrganization).at(Globex),
        ],
        // The scope `organizations:manage` reaches neither the account nor another organization.
        vec![
            page.by(Cy),
            derive(Code).by(Cy).at(Globex).asking(MANAGING),
            derive(Derivation::OrganizationKey).by(Cy).at(Globex),
            derive(Derivation::OrganizationKey).by(Cy).at(Initech),
            derive(ApiKey).by(Cy).asking(READ_AND_WRITE),
            user(Invite).by(Cy).about(Dan).at(Initech),
            derive(RefreshGrant).by(Cy).at(Initech),
            user(Leave).by(Cy).at(Globex),
        ],
        // Keycloak's scope names an organization. The user must be a member, and pass its login rule.
        vec![
            page.by(Bob),
            derive(Code).by(Bob).at(Initech).asking(OF_MOVED),
            page.by(Cy),
            derive(Code).by(Cy).at(Globex).asking(OF_MOVED),
            derive(RefreshGrant).by(Cy),
            admin(Turn(GlobexMfa)),
            derive(Code).by(Cy).at(Globex).asking(OF_MOVED),
            admin(Turn(GlobexMfa)).off(),
        ],
        // A first party switches between organizations. A third party stays in one, and needs a consent for each.
        vec![
            page.by(Cy),
            derive(SetupPage).by(Cy).at(Globex),
            derive(Code).by(Cy).at(Globex).asking(OF_PARTNER),
            derive(Code).by(Cy).at(Initech).asking(OF_PARTNER).off(),
            api.by(Cy).at(Globex),
            derive(RefreshApi).by(Cy).at(Initech),
            admin(Turn(GlobexMfa)),
            admin(Turn(GlobexMfa)).off(),
            admin(EnableOrganization).at(Globex).off(),
            admin(EnableOrganization).at(Globex),
            admin(EndSessions).by(Cy),
        ],
        // The sources of an organization create, change and remove a member.
        vec![
            scim(ScimStep::Create).by(Dan).at(Globex),
            scim(ScimStep::Group).at(Globex),
            // The group's role manages members, but no owner.
            login(Provider).by(Dan).at(Globex).off(),
            user(SetRole).by(Dan).at(Globex).by_page(),
            user(RemoveMember).by(Dan).about(Bob).at(Globex).by_page(),
            user(Invite).by(Dan).about(Ada).at(Globex).by_page(),
            user(Invite).by(Dan).about(Ada).at(Globex).by_page().off(),
            login(Provider).by(Dan).at(Globex),
            derive(Code).by(Dan).at(Globex),
            api.by(Dan).at(Globex),
            admin(RemoveLinks).by(Dan),
            login(Provider).by(Dan).at(Globex),
            admin(EnableProvider).at(Globex).off(),
            scim(ScimStep::Rename).by(Dan).at(Globex).by_page(),
            scim(ScimStep::Switch).at(Globex).off(),
            admin(EnableUser).by(Dan),
            scim(ScimStep::Switch).at(Globex),
            admin(SetEmail).by(Ada).about(Dan).at(Globex),
            scim(ScimStep::Delete).at(Globex),
            admin(ReplaceSource).at(Globex),
        ],
    ]
}

/// Bob owns Globex, and wants into Initech. Each scene leaves Dan without an account.
pub(super) fn scenes_of_confinement() -> Vec<Vec<Step>> {
    let page = login(Password).by_page();
    let invite = admin(Change::Invite).about(Dan).at(Globex);
    let enter = |actor| derive(Code).by(actor).at(Initech);
    let (add_to_initech, leave) =
        (admin(AddMember).by(Dan).at(Initech).off(), user(DeleteAccount).by(Dan).off().by_page());
    let (create_dan, as_dan) =
        (admin(CreateUser).by(Dan).at(Globex), login(Provider).by(Bob).about(Dan).at(Globex).off());
    vec![
        // SCIM gives Dan's email address to an account whose password Ada knows. It opens only Globex, and goes when Dan joins.
        vec![
            scim(ScimStep::Create).by(Ada).at(Globex),
            login(Reset).by_page(),
            scim(ScimStep::Rename).by(Dan).at(Globex),
            admin(Change::Invite).about(Dan).at(Initech).off(),
            user(JoinWithoutLink).at(Initech),
            derive(Code).at(Globex),
            login(Password).at(Globex),
            user(Join).by(Dan),
            enter(Dan),
            login(Password).at(Globex),
            leave,
        ],
        // An administrator adds Dan instead. The password stays confined until he shows the mailbox.
        vec![
            scim(ScimStep::Create).by(Ada).at(Globex),
            login(Reset).after(61),
            scim(ScimStep::Rename).by(Dan).at(Globex),
            add_to_initech,
            login(Password),
            derive(RefreshApi).at(Initech),
            user(DeleteAccount),
            page,
            user(ProveMailbox),
            login(MailCode).by(Dan).after(61),
            user(ProveMailbox).by(Dan),
            page,
            leave,
        ],
        // A passkey from a session of Globex's provider neither opens Initech nor keeps Dan out.
        vec![
            create_dan,
            as_dan,
            user(AddPasskey).by(Bob),
            login(MailCodeWithoutFactor).by(Dan).after(61),
            add_to_initech,
            login(MailCodeWithoutFactor).by(Dan).after(61),
            enter(Dan),
            as_dan,
            derive(Code).by(Bob).at(Globex).asking(OF_PARTNER),
            user(Totp).by(Bob),
            user(AddPasskey).by(Bob),
            leave,
        ],
        // Nor does one that was added while only the provider opened the account.
        vec![
            create_dan,
            as_dan,
            add_to_initech,
            admin(SsoOnly).at(Globex),
            user(AddPasskey).by(Bob),
            admin(SsoOnly).at(Globex).off(),
            admin(RemoveFactors).by(Dan),
            login(MailCode).by(Dan).after(61),
            leave,
        ],
        // A link that Globex has made does not count at the public provider of the same issuer.
        vec![
            login(SharedIssuer).by(Bob).about(Cy),
            login(PublicProvider).by(Bob).about(Cy),
            admin(RemoveLinks).by(Cy),
            login(SharedIssuer).by(Cy),
            login(PublicProvider).by(Cy),
            enter(Cy),
            admin(RemoveLinks).by(Cy),
        ],
        // Dan has shown the mailbox long ago, and Cy reads it when the invitation comes.
        vec![
            admin(CreateUser).by(Dan).privately(),
            login(MailCode).by(Dan).after(61),
            admin(HandOver).by(Cy).about(Dan),
            invite.privately(),
            user(JoinWithoutLink).by(Dan).at(Globex).off(),
            user(JoinWithoutLink).by(Dan).at(Globex),
            admin(HandOver).by(Dan).privately(),
            user(JoinWithoutLink).by(Dan).at(Globex).after(61),
            leave.after(1),
        ],
        // Bob has signed up elsewhere with Dan's email address, and an import brings him.
        vec![
            admin(Import).by(Bob).about(Dan).at(Initech).off(),
            admin(Import).by(Bob).about(Dan).at(Initech).off(),
            admin(AddMemberByEmail).by(Dan).at(Initech).off(),
            page.by(Bob),
            enter(Bob),
        ],
    ]
}

/// What an application does without the hosted pages.
pub(super) fn scenes_of_own_screens() -> Vec<Vec<Step>> {
    let dan = |steps: &[Step]| steps.iter().map(|step| step.by(Dan)).collect::<Vec<_>>();
    vec![
        // A passkey is the first factor or the second. A third party and an old login cannot add one.
        dan(&[
            admin(CreateUser).privately(),
            login(Password),
            user(PasskeyByApi),
            login(SecondPasskey),
            login(Passkey),
            derive(Code).asking(OF_PARTNER),
            user(PasskeyByApi),
            login(PasskeyApi),
            user(PasskeyByApi).off().after(601),
            login(PasskeyApi),
            user(PasskeyByApi).off(),
            login(PasskeyApi),
        ]),
        // The set-up ends the other sessions, and replaces no factor. A native login needs that factor too.
        dan(&[
            login(Password).by_page(),
            user(Link).privately(),
            login(Native),
            login(FactorSetup),
            login(FactorSetup),
            login(Native),
            admin(EnableUser).off(),
            login(Native),
        ]),
        // A link that Globex has made does not count in a native login either.
        vec![
            login(SharedIssuer).by(Bob).about(Cy),
            login(Native).by(Bob).about(Cy),
            admin(RemoveLinks).by(Cy),
        ],
    ]
}

/// Globex proves `private.example`, where Dan has his mailbox. Each scene goes on from the one before.
pub(super) fn scenes_of_domains() -> Vec<Vec<Step>> {
    let (page, code) = (login(Password).by_page(), login(MailCode).by(Dan).after(61));
    let bob = |action| sso(action).by(Bob).at(Globex).privately();
    let join = sso(JoinByDomain).by(Dan).at(Globex);
    vec![
        // A record proves neither the administrators' domain, nor one that another organization has.
        vec![
            page.by(Bob),
            sso(ProveDomain).by(Bob),
            bob(ProveForeignDomain),
            admin(CreateUser).by(Dan).privately(),
            admin(Role(AUDITOR)).by(Dan),
            bob(ProveDomain),
            admin(Role(AUDITOR)).by(Dan).off(),
            bob(ProveDomain).off().after(61),
            login(Provider).by(Dan).at(Globex).privately().off(),
            bob(ProveDomain).after(61),
            page.by(Cy),
            sso(ProveDomain).by(Cy).at(Initech).privately(),
            sso(Joining("automatic")).by(Cy).at(Initech).privately(),
            code,
            join.at(Initech),
            login(Provider).by(Cy).about(Dan).at(Initech).privately(),
        ],
        // Joining needs a fresh proof of the mailbox in that session. Dan can come back after leaving, but not after a removal.
        vec![
            code,
            join,
            page.by(Bob),
            bob(Joining("automatic")),
            page.by(Dan),
            join,
            user(ProveMailbox).by(Dan).after(61),
            admin(EnforceSso).at(Globex),
            code,
            join,
            admin(EnforceSso).at(Globex).off(),
            join,
            user(Leave).by(Dan).at(Globex).by_page(),
            join.after(900),
            login(Reset).by(Dan).by_page(),
            join,
            user(RemoveMember).by(Bob).about(Dan).at(Globex).by_page(),
            join,
        ],
        // Only those who manage members decide a request, and a declined one cannot be repeated.
        vec![
            page.by(Bob),
            bob(Joining("request")),
            user(Invite).by(Bob).about(Dan).at(Globex).by_page().off(),
            user(Join).by(Dan).after(61),
            user(Leave).by(Dan).at(Globex).by_page(),
            bob(Decide).about(Dan),
            join,
            sso(Decide).by(Dan).at(Globex),
            bob(Decide).about(Dan),
            derive(Code).by(Dan).at(Globex),
            user(Leave).by(Dan).at(Globex).by_page(),
            join,
            bob(Decide).about(Dan).off(),
            join,
            // The provider has got the domain too.
            login(Provider).by(Dan).at(Globex).privately().off(),
            user(DeleteAccount).by(Dan).off().by_page(),
        ],
    ]
}

/// Bob enforces the provider of Globex. Dan is a guest there, and Cy also owns Initech.
pub(super) fn scenes_of_enforcement() -> Vec<Vec<Step>> {
    let (page, code) = (login(Password).by_page(), login(MailCode).after(61));
    let (bob, at_provider) = (|action| sso(action).by(Bob).at(Globex), login(Provider).by(Bob).at(Globex));
    let enter = |actor| derive(Code).by(actor).at(Globex);
    let invite_guest = admin(Change::Invite).about(Dan).at(Initech).off();
    vec![
        // An invitation creates no account beside an enforced provider. Otherwise its link logs the new user in, once.
        vec![
            invite_guest,
            admin(EnforceSso).at(Initech),
            user(Join).by(Dan).off(),
            login(Register).by(Dan).at(Initech),
            admin(Change::Invite).about(Bob).at(Initech),
            admin(EnforceSso).at(Initech).off(),
            user(Join).by(Dan).off(),
            user(Join).by(Dan).off(),
            admin(SetPassword).by(Dan),
            admin(Change::RemoveMember).by(Dan).at(Initech),
            admin(AddMember).by(Dan).at(Globex).off(),
        ],
        // Enforcing needs a passed test, and then the owner's own login at the provider.
        vec![
            at_provider,
            bob(Enforce),
            bob(Test),
            bob(Enforce),
            bob(SsoStep::Switch).off(),
            page.by(Bob),
            bob(Save),
            bob(SsoStep::Switch),
            bob(Test).off(),
            bob(SsoStep::Switch),
            bob(Test),
            bob(SsoStep::Switch),
            bob(Enforce),
        ],
        // An emailed code still opens other organizations. All credentials work again when the enforcement ends.
        vec![
            login(Password).by(Cy).at(Initech),
            page.by(Dan),
            enter(Dan),
            at_provider,
            bob(Enforce).privately(),
            enter(Dan),
            page.by(Cy),
            code.by(Cy),
            enter(Cy),
            derive(Code).by(Cy).at(Initech),
            user(ChangeEmail).by(Cy).privately().after(61),
            bob(Enforce),
            enter(Dan),
            user(Invite).by(Bob).about(Ada).at(Globex).by_page(),
            bob(Relax),
            admin(SsoOnly).at(Globex),
            bob(Relax),
        ],
        // A suspension needs an owner, the current code and a fresh proof of the mailbox.
        vec![
            at_provider,
            bob(Enforce),
            bob(NewCode),
            bob(Suspend),
            code.by(Dan),
            sso(Suspend).by(Dan).at(Globex),
            code.by(Bob),
            bob(Suspend).off(),
            bob(Suspend).after(900),
            user(ProveMailbox).by(Bob),
            bob(Suspend),
        ],
        // After it, only a login at the provider or a new DNS proof changes the provider. That ends an enforcement.
        vec![
            page.by(Bob),
            bob(Save),
            bob(ProveDomain).privately(),
            bob(Unlock).off(),
            at_provider,
            bob(Save),
            page.by(Bob),
            bob(Unlock).after(61),
            bob(Save),
            admin(EnforceSso).at(Globex),
            at_provider,
            bob(Save),
        ],
        // The keys of an organization end with its last member.
        vec![
            machine(MachineStep::MakeKey).at(Initech),
            page.by(Cy),
            user(DeleteAccount).by(Cy).by_page(),
            machine(MachineStep::ClientCredentials),
        ],
    ]
}
