//! The reasons to refuse access.

use std::net::IpAddr;

use hellojohn_control::documents::{Client, Tenant};
use hellojohn_domain::accounts::user::UserId;

use super::AccessPoint;
use crate::{Code, Error};

/// Why a user is refused, in the order of the checks. The test of the access matrix has a case for each.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum AccessRefusal {
    /// The session has reached its end.
    Expired,
    TenantSuspended,
    ClientDisabled,
    /// The tenant or the client does not have the login method.
    MethodClosed,
    UserDisabled,
    UserLocked,
    /// The session is an impersonation, and its user is an administrator or in an organization that has opted out.
    UserNotImpersonable,
    /// The impersonator has lost the role or their own session.
    ImpersonatorRefused,
    /// The account belongs to a directory, and the login was not there.
    DirectoryOnly,
    /// The account belongs to a provider with `ssoOnly` or `ssoEnforced`, and the login was not there.
    SsoOnly,
    /// The user registered under `registrationDomains`, and has not confirmed the email address.
    RegistrationUnconfirmed,
    /// An organization created the account, and the client has `exclude_organization_accounts`.
    OrganizationAccount,
    /// The user has no group or role that the client's `access` allows.
    NotAllowed,
    /// The client may request no resource of the token any more.
    AudienceRemoved,
    /// The token is for an API of the tenant that does not allow the user.
    ApiNotAllowed,
    /// The client needs a confirmed email address.
    EmailUnverified,
    /// The user is no member of the grant's organization, or it is disabled, or the client needs one and the grant has none.
    NotMember,
    /// The user has several organizations, and the login names none.
    OrganizationNotChosen,
    /// The organization demands its own provider, or the login was at the provider or directory of another one.
    OrganizationLoginOnly,
    /// One organization stands behind the login method, and the user wants another one, or is an administrator.
    MailboxProofRequired,
    /// A login rule does not allow the IP address, or that is unknown.
    OutsideNetworks,
    /// A login rule needs a newer login.
    LoginTooOld,
    /// A login rule needs a passkey, and the login had none.
    PasskeyRequired,
    /// The tenant, a login rule or a role of the user needs a second factor, and the session has none.
    MfaRequired,
    /// The user administers nothing.
    NoAdministrator,
}

impl AccessRefusal {
    pub const ALL: [Self; 25] = [
        Self::Expired,
        Self::TenantSuspended,
        Self::ClientDisabled,
        Self::MethodClosed,
        Self::UserDisabled,
        Self::UserLocked,
        Self::UserNotImpersonable,
        Self::ImpersonatorRefused,
        Self::DirectoryOnly,
        Self::SsoOnly,
        Self::RegistrationUnconfirmed,
        Self::OrganizationAccount,
        Self::NotAllowed,
        Self::AudienceRemoved,
        Self::ApiNotAllowed,
        Self::EmailUnverified,
        Self::NotMember,
        Self::OrganizationNotChosen,
        Self::OrganizationLoginOnly,
        Self::MailboxProofRequired,
        Self::OutsideNetworks,
        Self::LoginTooOld,
        Self::PasskeyRequired,
        Self::MfaRequired,
        Self::NoAdministrator,
    ];

    /// Whether the user gets in by showing a factor, or by setting one up.
    pub fn needs_factor(self) -> bool {
        matches!(self, Self::PasskeyRequired | Self::MfaRequired)
    }

    /// Whether the same login could get in for another organization. Each organization can have login rules of its own.
    pub(crate) fn depends_on_organization(self) -> bool {
        match self {
            Self::NotMember
            | Self::OrganizationNotChosen
            | Self::OrganizationLoginOnly
            | Self::MailboxProofRequired
            | Self::OutsideNetworks
            | Self::LoginTooOld
            | Self::PasskeyRequired
            | Self::MfaRequired => true,
            Self::Expired
            | Self::TenantSuspended
            | Self::ClientDisabled
            | Self::MethodClosed
            | Self::UserDisabled
            | Self::UserLocked
            | Self::UserNotImpersonable
            | Self::ImpersonatorRefused
            | Self::DirectoryOnly
            | Self::SsoOnly
            | Self::RegistrationUnconfirmed
            | Self::OrganizationAccount
            | Self::NotAllowed
            | Self::AudienceRemoved
            | Self::ApiNotAllowed
            | Self::EmailUnverified
            | Self::NoAdministrator => false,
        }
    }

    /// The reason in the audit event of a refused code or refresh token.
    pub fn audit_reason(self) -> &'static str {
        match self {
            Self::UserDisabled | Self::UserLocked => "account_not_active",
            Self::ImpersonatorRefused => "impersonator_refused",
            Self::DirectoryOnly => "not_by_its_directory",
            Self::SsoOnly => "not_by_its_provider",
            Self::Expired => "session_over",
            Self::OrganizationAccount => "organization_account",
            Self::NotAllowed => "not_allowed",
            Self::AudienceRemoved => "resources_removed",
            Self::ApiNotAllowed => "api_not_allowed",
            Self::NotMember => "not_a_member",
            Self::OrganizationLoginOnly => "not_by_its_organization",
            Self::LoginTooOld => "login_too_old",
            Self::PasskeyRequired => "needs_passkey",
            Self::MfaRequired => "needs_two_factors",
            _ => self.code().as_str(),
        }
    }

    /// The reason in the log, and in the explanation of a token.
    pub(crate) fn explanation(self) -> &'static str {
        match self {
            Self::Expired => "the session is over",
            Self::AudienceRemoved => "the client may not request this resource any more",
            Self::TenantSuspended => "the tenant is suspended",
            Self::ClientDisabled => "the client is gone",
            Self::MethodClosed => "its login method is closed",
            Self::UserDisabled | Self::UserLocked => "the account is not active",
            Self::UserNotImpersonable => {
                "the user is an administrator, or a member of an organization that does not allow impersonation"
            }
            Self::ImpersonatorRefused => {
                "the impersonator needs the role sys:tenant-impersonator, and a live browser session with MFA"
            }
            Self::DirectoryOnly => "the user logs in at their directory only",
            Self::SsoOnly => "the user logs in at their identity provider only",
            Self::OrganizationAccount => {
                "an organization created this account, and the application excludes such accounts"
            }
            Self::NotAllowed => "the user has no group or role that the application allows",
            Self::ApiNotAllowed => {
                "the API does not allow this user or application: ask an administrator for access"
            }
            Self::RegistrationUnconfirmed | Self::EmailUnverified => "the email address is not confirmed",
            Self::NotMember => "the user is no member of the organization, or it is suspended or disabled",
            Self::OrganizationNotChosen => {
                "the user is a member of several organizations, and has chosen none"
            }
            Self::OrganizationLoginOnly => "the organization does not accept this login method",
            Self::MailboxProofRequired => "the login method opens only the organization that has verified it",
            Self::OutsideNetworks => "a login rule does not allow this IP address",
            Self::LoginTooOld => "a login rule needs a newer login",
            Self::PasskeyRequired => "a login rule needs a passkey",
            Self::MfaRequired => "the tenant, a login rule or a role of the user needs a second factor",
            Self::NoAdministrator => "not an administrator",
        }
    }

    /// The reason for an administrator, who may know what the client allows.
    pub(crate) fn explanation_at(self, client: &Client) -> String {
        match (self, &client.access) {
            (Self::NotAllowed, Some(access)) if access.allow.is_empty() => {
                "the application allows no user: its access.allow is empty".to_owned()
            }
            (Self::NotAllowed, Some(access)) => {
                format!("{}: {}", self.explanation(), access.allow.join(", "))
            }
            (Self::ClientDisabled, _) => "the client is disabled".to_owned(),
            (Self::MethodClosed, _) => "the application accepts none of the user's login methods".to_owned(),
            _ => self.explanation().to_owned(),
        }
    }

    /// A client's own token has no user, and the token endpoint is no access point for it.
    pub(super) fn log(
        self,
        point: Option<AccessPoint>,
        tenant: &Tenant,
        client: Option<&Client>,
        user: Option<UserId>,
        ip: Option<IpAddr>,
    ) {
        tracing::debug!(
            point = point.map(tracing::field::debug),
            tenant = tenant.slug.as_str(),
            client_id = client.map(|client| client.client_id.as_str()),
            user_id = user.map(tracing::field::display),
            ip = ip.map(tracing::field::display),
            reason = self.explanation(),
            "access refused"
        );
    }

    fn code(self) -> Code {
        match self {
            Self::TenantSuspended => Code::TenantSuspended,
            Self::ClientDisabled => Code::ClientDisabled,
            Self::MethodClosed | Self::DirectoryOnly | Self::SsoOnly => Code::ProviderNotAllowed,
            Self::UserDisabled => Code::AccountDisabled,
            Self::UserLocked => Code::AccountLocked,
            Self::UserNotImpersonable | Self::ImpersonatorRefused => Code::ImpersonationRefused,
            Self::Expired
            | Self::OrganizationAccount
            | Self::NotAllowed
            | Self::AudienceRemoved
            | Self::ApiNotAllowed
            | Self::NotMember => Code::AccessDenied,
            Self::RegistrationUnconfirmed | Self::EmailUnverified => Code::EmailUnverified,
            Self::MailboxProofRequired => Code::MailboxProofRequired,
            Self::OutsideNetworks => Code::NetworkNotAllowed,
            Self::OrganizationNotChosen => Code::OrganizationRequired,
            Self::LoginTooOld | Self::OrganizationLoginOnly => Code::LoginRequired,
            Self::PasskeyRequired | Self::MfaRequired => Code::UnmetAuthenticationRequirements,
            Self::NoAdministrator => Code::Forbidden,
        }
    }
}

impl Error {
    /// Whether a login was refused because the user must log in at their provider. Other refusals have the same code.
    pub fn demands_sso(&self) -> bool {
        self.public_text() == AccessRefusal::SsoOnly.explanation()
    }
}

/// The answer to a login.
impl From<AccessRefusal> for Error {
    fn from(refusal: AccessRefusal) -> Self {
        let error = Self::new(refusal.code());
        match refusal {
            AccessRefusal::DirectoryOnly
            | AccessRefusal::SsoOnly
            | AccessRefusal::UserNotImpersonable
            | AccessRefusal::ImpersonatorRefused
            | AccessRefusal::OrganizationAccount
            | AccessRefusal::NotAllowed
            | AccessRefusal::ApiNotAllowed
            | AccessRefusal::NotMember
            | AccessRefusal::OrganizationLoginOnly
            | AccessRefusal::OutsideNetworks
            | AccessRefusal::LoginTooOld
            | AccessRefusal::PasskeyRequired => error.detail(refusal.explanation()),
            AccessRefusal::RegistrationUnconfirmed => {
                error.detail("the user must first enter the mailed code at /account/email")
            }
            AccessRefusal::EmailUnverified => error.detail(
                "the e-mail address must be confirmed first: `/v1/auth/verify-email/start` mails a new link",
            ),
            AccessRefusal::MailboxProofRequired => error.detail(
                "this login opens only the organization that has verified it: the user must enter a mailed code at \
                 /account/mailbox, log in with a code by email, or reset the password",
            ),
            AccessRefusal::MfaRequired => {
                error.detail("this account needs a second factor: the user must set one up at /account")
            }
            AccessRefusal::NoAdministrator => error.detail("this account has no administrator's role"),
            _ => error,
        }
    }
}
