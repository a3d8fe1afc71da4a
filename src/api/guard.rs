//! The method of a route, who may call it, and whether it needs the leader.

use hellojohn_control::documents::TenantRole;
use http::Method;

use crate::{Credential, CredentialFlow};

/// Which half of the system a route works on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Plane {
    /// Tenants, clients, scopes, signing keys, membership: mutators need the leader and are gated.
    Control,
    /// Users and everything else: served by every node at all times, never gated.
    User,
}

/// Who may call a route. Checked before the gate and before the body is read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Auth {
    /// No check here. The handler checks the credentials that the route declares.
    Public(CredentialFlow),
    /// A live access token of a user.
    User,
    /// A live access token that may act as the owner of the account.
    Owner,
    /// As `Owner`, or a token with the scope `organizations:manage`. The use case checks the organization.
    Member,
    /// The access token of an administrator of the installation.
    Admin,
    /// As `Admin`, or a token with a tenant role that may do this task. The use case checks the tenant.
    TenantAdmin(AdminTask),
    /// The token of a SCIM source of the tenant. `Surface::scim` checks it, because its refusals have a format of their own.
    ScimSource,
    /// The token of a setup link of the tenant. `Surface::setup` checks it, because it comes in the form.
    SetupLink,
    /// The cookie of an administrator. The console checks it, because its refusals are pages.
    Console,
}

impl Auth {
    /// A public route that takes no credential and gives none.
    pub const ANONYMOUS: Self = Self::Public(CredentialFlow::NONE);
    pub const FIND_USERS: Self = Self::TenantAdmin(AdminTask::FindUsers);
    pub const HELP_USERS: Self = Self::TenantAdmin(AdminTask::HelpUsers);
    pub const MANAGE_USERS: Self = Self::TenantAdmin(AdminTask::ManageUsers);
    pub const IMPERSONATE: Self = Self::TenantAdmin(AdminTask::Impersonate);
    pub const READ_EVENTS: Self = Self::TenantAdmin(AdminTask::ReadEvents);
    pub const READ: Self = Self::TenantAdmin(AdminTask::Read);
    pub const MANAGE: Self = Self::TenantAdmin(AdminTask::Manage);

    pub const fn public(takes: &'static [Credential], gives: &'static [Credential]) -> Self {
        Self::Public(CredentialFlow::new(takes, gives))
    }

    pub const fn credentials(self) -> CredentialFlow {
        let takes: &'static [Credential] = match self {
            Self::Public(declared) => return declared,
            Self::User | Self::Owner | Self::Member | Self::Admin | Self::TenantAdmin(_) => {
                &[Credential::AccessToken]
            }
            Self::ScimSource => &[Credential::ScimToken],
            Self::SetupLink => &[Credential::SetupToken],
            Self::Console => &[Credential::ConsoleCookie],
        };
        CredentialFlow::new(takes, &[])
    }

    /// Whether the route is for administrators of any kind.
    pub const fn administers(self) -> bool {
        matches!(self, Self::Admin | Self::TenantAdmin(_))
    }
}

/// The method of a route. `Get` answers HEAD too.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Verb {
    /// GET and HEAD.
    Get,
    /// POST.
    Post,
    /// PUT.
    Put,
    /// PATCH.
    Patch,
    /// DELETE.
    Delete,
}

impl Verb {
    /// Whether the method may change something.
    pub const fn mutates(self) -> bool {
        match self {
            Verb::Get => false,
            Verb::Post | Verb::Put | Verb::Patch | Verb::Delete => true,
        }
    }

    /// The method as the HTTP libraries name it.
    pub const fn method(self) -> Method {
        match self {
            Verb::Get => Method::GET,
            Verb::Post => Method::POST,
            Verb::Put => Method::PUT,
            Verb::Patch => Method::PATCH,
            Verb::Delete => Method::DELETE,
        }
    }
}

/// A kind of work in one tenant.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum AdminTask {
    /// Read accounts with their sessions, roles, consents, emails and history.
    FindUsers,
    /// Unlock an account, mail it a link for a password, reset or recover its second factor, end its sessions.
    HelpUsers,
    /// Create, change, import, export and delete accounts and organizations, with their roles and members.
    ManageUsers,
    /// Start and end impersonations. An administrator has it to manage the impersonators, and needs their role to be one.
    Impersonate,
    /// Read the tenant's stream of events.
    ReadEvents,
    /// Read settings, clients, scopes, keys and security events.
    Read,
    /// Change anything else.
    Manage,
}

impl AdminTask {
    /// The tasks that a role may do.
    pub fn of(role: TenantRole) -> &'static [Self] {
        match role {
            TenantRole::Admin => &[
                Self::FindUsers,
                Self::HelpUsers,
                Self::ManageUsers,
                Self::Impersonate,
                Self::ReadEvents,
                Self::Read,
                Self::Manage,
            ],
            TenantRole::Users => &[Self::FindUsers, Self::HelpUsers, Self::ManageUsers, Self::ReadEvents],
            TenantRole::Support => &[Self::FindUsers, Self::HelpUsers],
            TenantRole::Auditor => &[Self::FindUsers, Self::ReadEvents, Self::Read],
            TenantRole::Impersonator => &[Self::FindUsers, Self::Impersonate],
        }
    }

    /// Names the roles that may do the task.
    pub fn refusal(self) -> &'static str {
        match self {
            Self::FindUsers => {
                "this needs one of the roles sys:tenant-admin, sys:tenant-users, sys:tenant-support, sys:tenant-auditor and sys:tenant-impersonator"
            }
            Self::HelpUsers => "this needs the role sys:tenant-admin, sys:tenant-users or sys:tenant-support",
            Self::ManageUsers => "this needs the role sys:tenant-admin or sys:tenant-users",
            Self::Impersonate => "this needs the role sys:tenant-impersonator",
            Self::ReadEvents => {
                "this needs the role sys:tenant-admin, sys:tenant-users or sys:tenant-auditor"
            }
            Self::Read => "this needs the role sys:tenant-admin or sys:tenant-auditor",
            Self::Manage => "this needs the role sys:tenant-admin",
        }
    }
}
