//! The kinds of mails, and the purposes of mailed tokens.

use std::str::FromStr;

/// The kind of a mail.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum MailKind {
    /// Confirm this address.
    Verify,
    /// Choose a new password.
    Reset,
    /// Somebody tried to register an address that has an account (`REGISTER_ENUMERATION_SAFE`).
    Registered,
    /// Somebody logged in from a device that was not seen before.
    NewDevice,
    /// Confirm this address with a code.
    VerifyCode,
    /// An account at a provider was linked.
    Linked,
    /// The same, and the account has lost its password by it.
    Reclaimed,
    /// The password was changed.
    PasswordChanged,
    /// An authenticator was set up.
    MfaOn,
    /// The second factor was removed.
    MfaOff,
    /// Somebody logged in with a recovery code.
    RecoveryCodeUsed,
    /// An administrator has made an account; choose its login method.
    Invite,
    /// Connect your company with this link.
    SetupLink,
    /// Log in with this code.
    LoginCode,
    /// The password was right; finish the login with this code.
    PasswordCode,
    /// Confirm with this code that the account gets another address.
    AddressCode,
    /// Show with this code that you read this mailbox.
    MailboxCode,
    /// A passkey or a phone number was added.
    FactorAdded,
    /// One of several second factors was removed.
    FactorRemoved,
    /// The user has made an API key. The mail does not contain it.
    ApiKeyCreated,
    /// The user has made a key of an organization. A new password does not revoke it.
    OrganizationKeyCreated,
    /// Support has made a recovery link. The mail does not contain it.
    RecoveryLinkMade,
    /// Support has opened an application as the reader.
    Impersonated,
    /// Somebody logged in with a recovery link.
    RecoveryLinkUsed,
    /// A user asks to join a group that the reader approves for.
    AccessRequested,
    /// The reader's request to join a group was approved.
    AccessApproved,
    /// Join this organization.
    OrganizationInvite,
    /// An organization's source has given the account another email address. It goes to the former one.
    EmailChanged,
    /// An owner has suspended the enforcement of the organization's SSO. It goes to all owners.
    SsoSuspended,
}

/// The order in which mails are sent. The SQL function `mail_urgency` gives the same numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(i16)]
pub enum MailUrgency {
    /// A user waits for it, and it expires within minutes.
    Code = 0,
    /// A user waits for it.
    Requested = 1,
    Notice = 2,
    /// It can be one of thousands.
    Invitation = 3,
}

/// A text is not the name of a [`MailKind`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("unknown kind of mail")]
pub struct InvalidMailKind;

impl MailKind {
    /// Every kind.
    pub const ALL: [Self; 29] = [
        Self::Verify,
        Self::Reset,
        Self::Registered,
        Self::NewDevice,
        Self::VerifyCode,
        Self::Linked,
        Self::Reclaimed,
        Self::PasswordChanged,
        Self::MfaOn,
        Self::MfaOff,
        Self::RecoveryCodeUsed,
        Self::Invite,
        Self::SetupLink,
        Self::LoginCode,
        Self::PasswordCode,
        Self::AddressCode,
        Self::MailboxCode,
        Self::FactorAdded,
        Self::FactorRemoved,
        Self::ApiKeyCreated,
        Self::OrganizationKeyCreated,
        Self::RecoveryLinkMade,
        Self::Impersonated,
        Self::RecoveryLinkUsed,
        Self::AccessRequested,
        Self::AccessApproved,
        Self::OrganizationInvite,
        Self::EmailChanged,
        Self::SsoSuspended,
    ];

    /// The name in the database, in metrics and in file names of templates.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Verify => "verify",
            Self::Reset => "reset",
            Self::Registered => "registered",
            Self::NewDevice => "new_device",
            Self::VerifyCode => "verify_code",
            Self::Linked => "linked",
            Self::Reclaimed => "reclaimed",
            Self::PasswordChanged => "password_changed",
            Self::MfaOn => "mfa_on",
            Self::MfaOff => "mfa_off",
            Self::RecoveryCodeUsed => "recovery_code_used",
            Self::Invite => "invite",
            Self::SetupLink => "setup_link",
            Self::LoginCode => "login_code",
            Self::PasswordCode => "password_code",
            Self::AddressCode => "address_code",
            Self::MailboxCode => "mailbox_code",
            Self::FactorAdded => "factor_added",
            Self::FactorRemoved => "factor_removed",
            Self::ApiKeyCreated => "api_key_created",
            Self::OrganizationKeyCreated => "organization_key_created",
            Self::RecoveryLinkMade => "recovery_link_made",
            Self::Impersonated => "impersonated",
            Self::RecoveryLinkUsed => "recovery_link_used",
            Self::AccessRequested => "access_requested",
            Self::AccessApproved => "access_approved",
            Self::OrganizationInvite => "organization_invite",
            Self::EmailChanged => "email_changed",
            Self::SsoSuspended => "sso_suspended",
        }
    }

    /// The kind of its row in the outbox and in metrics. The table knows four; the sealed content names the others.
    #[must_use]
    pub const fn stored_as(self) -> Self {
        match self {
            Self::VerifyCode
            | Self::LoginCode
            | Self::PasswordCode
            | Self::AddressCode
            | Self::MailboxCode => Self::Verify,
            Self::Invite | Self::SetupLink | Self::OrganizationInvite => Self::Reset,
            Self::Linked
            | Self::Reclaimed
            | Self::PasswordChanged
            | Self::MfaOn
            | Self::MfaOff
            | Self::RecoveryLinkMade
            | Self::RecoveryLinkUsed
            | Self::ApiKeyCreated
            | Self::OrganizationKeyCreated
            | Self::FactorAdded
            | Self::FactorRemoved
            | Self::AccessRequested
            | Self::AccessApproved
            | Self::SsoSuspended
            | Self::Impersonated
            | Self::EmailChanged
            | Self::RecoveryCodeUsed => Self::NewDevice,
            Self::Verify | Self::Reset | Self::Registered | Self::NewDevice => self,
        }
    }

    /// Its rank in the outbox.
    pub const fn urgency(self) -> MailUrgency {
        match self {
            Self::LoginCode | Self::PasswordCode | Self::AddressCode | Self::MailboxCode => MailUrgency::Code,
            Self::Verify | Self::VerifyCode | Self::Reset | Self::Registered => MailUrgency::Requested,
            Self::NewDevice
            | Self::Linked
            | Self::Reclaimed
            | Self::PasswordChanged
            | Self::MfaOn
            | Self::MfaOff
            | Self::RecoveryCodeUsed
            | Self::RecoveryLinkMade
            | Self::RecoveryLinkUsed
            | Self::ApiKeyCreated
            | Self::OrganizationKeyCreated
            | Self::FactorAdded
            | Self::FactorRemoved
            | Self::AccessRequested
            | Self::AccessApproved
            | Self::SsoSuspended
            | Self::Impersonated
            | Self::EmailChanged => MailUrgency::Notice,
            Self::Invite | Self::SetupLink | Self::OrganizationInvite => MailUrgency::Invitation,
        }
    }

    /// Whether a stranger can have it sent, without a credential of its recipient.
    pub const fn is_open_to_strangers(self) -> bool {
        match self {
            // Any user can name another's email address as their new one.
            Self::AddressCode
            | Self::MailboxCode
            | Self::Verify
            | Self::VerifyCode
            | Self::Reset
            | Self::Registered
            | Self::AccessRequested
            | Self::OrganizationInvite
            | Self::LoginCode => true,
            Self::NewDevice
            | Self::Linked
            | Self::Reclaimed
            | Self::PasswordChanged
            | Self::MfaOn
            | Self::MfaOff
            | Self::RecoveryCodeUsed
            | Self::Invite
            | Self::SetupLink
            | Self::PasswordCode
            | Self::RecoveryLinkMade
            | Self::RecoveryLinkUsed
            | Self::ApiKeyCreated
            | Self::OrganizationKeyCreated
            | Self::FactorAdded
            | Self::AccessApproved
            | Self::SsoSuspended
            | Self::Impersonated
            | Self::EmailChanged
            | Self::FactorRemoved => false,
        }
    }

    /// Whether it warns of a possible intruder, and advises a new password.
    pub const fn advises_new_password(self) -> bool {
        matches!(
            self,
            Self::NewDevice
                | Self::PasswordChanged
                | Self::MfaOn
                | Self::MfaOff
                | Self::RecoveryCodeUsed
                | Self::RecoveryLinkMade
                | Self::RecoveryLinkUsed
                | Self::ApiKeyCreated
                | Self::FactorAdded
                | Self::FactorRemoved
        )
    }

    /// The purpose of the token in its link; `None` for a mail without a token of an account.
    pub const fn purpose(self) -> Option<TokenPurpose> {
        match self {
            Self::Verify | Self::VerifyCode => Some(TokenPurpose::Verify),
            Self::Reset | Self::Registered | Self::Invite => Some(TokenPurpose::Reset),
            Self::NewDevice
            | Self::SetupLink
            | Self::Linked
            | Self::Reclaimed
            | Self::PasswordChanged
            | Self::MfaOn
            | Self::MfaOff
            | Self::LoginCode
            | Self::PasswordCode
            | Self::AddressCode
            | Self::MailboxCode
            | Self::RecoveryLinkMade
            | Self::RecoveryLinkUsed
            | Self::ApiKeyCreated
            | Self::OrganizationKeyCreated
            | Self::FactorAdded
            | Self::FactorRemoved
            | Self::AccessRequested
            | Self::AccessApproved
            | Self::SsoSuspended
            | Self::Impersonated
            | Self::EmailChanged
            | Self::OrganizationInvite
            | Self::RecoveryCodeUsed => None,
        }
    }
}

impl FromStr for MailKind {
    type Err = InvalidMailKind;
    fn from_str(text: &str) -> Result<Self, InvalidMailKind> {
        Self::ALL.into_iter().find(|kind| kind.as_str() == text).ok_or(InvalidMailKind)
    }
}

/// The purpose of a mailed token. A token that is presented for another purpose is refused like a forged one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum TokenPurpose {
    /// Verifies the address.
    Verify,
    /// Sets a new password.
    Reset,
}

impl TokenPurpose {
    /// The name in the database.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Verify => "verify",
            Self::Reset => "reset",
        }
    }
}
