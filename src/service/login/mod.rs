//! Logins: how users get a session. `sequence` has the steps that every login goes through.
//!
//! Must never depend on Raft, hold a database connection while a password is hashed, or answer wrong credentials with more than
//! `invalid_credentials`.

pub(crate) mod audited;
mod browser_login;
mod change_notice;
mod code_after_password;
mod constant_time;
mod directory;
mod domain_check;
mod federation;
mod form_answers;
pub(crate) mod login_target;
mod mail_code;
mod mailed_token;
mod new_device_mail;
mod passkey;
mod password;
pub(crate) mod password_check;
pub(crate) mod pending_login;
mod refused_user;
mod register;
mod request_mail_link;
mod reset_password;
pub(crate) mod sequence;
mod verify_email;

use std::sync::Arc;
use std::time::Duration;

pub use browser_login::{BrowserEntry, BrowserLogin};
pub use federation::finish::{SocialLogin, SocialOutcome, SocialReturn};
pub use federation::login_code::LoginCodeRequest;
pub use federation::providers::{LoginMethod, SocialLogins};
pub use federation::start::{ProviderRedirect, SocialStart, SocialTarget};
pub use form_answers::FormTurn;
use hellojohn_cluster::{ControlPlane, Sealing};
use hellojohn_config::Config;
use hellojohn_connectors::outbound::OutboundClient;
use hellojohn_connectors::providers::directory::DirectoryClient;
use hellojohn_control::{ClientId, Slug};
use hellojohn_crypto::hash_pool::{HashPool, HashPoolError};
use hellojohn_crypto::password::Password;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::clock::Clock;
use hellojohn_domain::consent::ConsentPolicy;
use hellojohn_domain::password_policy::{Blacklist, PasswordPolicy};
use hellojohn_domain::rng::Rng;
pub(crate) use login_target::{TenantClient, check_redirect_uri, client_ref};
pub use password::Credentials;
pub use pending_login::{CompletedLogin, MfaRequired, PendingLoginAnswer};
pub use register::{FirstSession, NewAccount, Registration, RegistrationOutcome};
pub use request_mail_link::LinkRequest;
pub use reset_password::{CompletedReset, PasswordReset};
pub use sequence::LoginOutcome;

use crate::access::AccessPolicy;
use crate::account_fields::password_policy_of;
use crate::account_linker::AccountLinker;
use crate::authenticator::Authenticator;
use crate::delivery::MailWriter;
use crate::delivery::sent_codes::SentCodes;
use crate::implied_tenant::{implied_tenant, tenants_of_client};
use crate::limits::RateLimiter;
use crate::passkey_ceremonies::PasskeyCeremonies;
use crate::second_factors::SecondFactors;
use crate::sessions::Sessions;
use crate::user_store::UserStores;
use crate::{Code, Error, Result};

/// `Retry-After` for a busy node.
pub(crate) const BUSY_RETRY: Duration = Duration::from_secs(1);

/// The part of the configuration that accounts use.
#[derive(Debug, Clone)]
pub struct AccountSettings {
    /// Rules for new passwords, unless the tenant has its own.
    pub password_policy: PasswordPolicy,
    /// Forbidden passwords.
    pub blacklist: Blacklist,
    /// Whether a registration is answered with tokens (`REGISTER_AUTO_LOGIN`).
    pub auto_login: bool,
    /// Whether a registration is answered the same for a taken address (`REGISTER_ENUMERATION_SAFE`).
    pub enumeration_safe: bool,
    /// Whether a password reset is answered with tokens (`AUTH_RESET_AUTO_LOGIN`).
    pub reset_auto_login: bool,
    /// Failed logins in a row that lock an account (`AUTH_MAX_FAILED_LOGINS`).
    pub max_failed_logins: u32,
    /// How long such a lockout lasts (`AUTH_LOCK_DURATION`).
    pub lock_duration: Duration,
    /// Lifetime of a browser session (`AUTH_SESSION_TTL`).
    pub session_ttl: Duration,
    /// The same for people who want to stay logged in; zero if they cannot (`AUTH_SESSION_STAY_TTL`).
    pub stay_ttl: Duration,
    /// Which scopes are granted without asking.
    pub consent: ConsentPolicy,
    /// The origin of the hosted pages, which passkeys sign.
    pub origin: String,
    /// `SERVER_PUBLIC_URL`.
    pub public_url: String,
}

impl AccountSettings {
    /// The settings of `config`. `blacklist` is the content of the file that it names.
    pub fn new(config: &Config, blacklist: Blacklist) -> Self {
        let chars = |count: u32| usize::try_from(count).unwrap_or(usize::MAX);
        let rules = &config.password;
        Self {
            password_policy: PasswordPolicy {
                min_length: chars(rules.min_length),
                max_length: chars(rules.max_length),
                require_upper: rules.require_upper,
                require_lower: rules.require_lower,
                require_digit: rules.require_digit,
                require_symbol: rules.require_symbol,
                refuse_predictable: false,
            },
            blacklist,
            public_url: config.server.public_url.as_str().to_owned(),
            origin: config.server.public_url.url().origin().ascii_serialization(),
            auto_login: config.register.auto_login,
            enumeration_safe: config.register.enumeration_safe,
            reset_auto_login: config.auth.reset_auto_login,
            max_failed_logins: config.auth.max_failed_logins,
            lock_duration: config.auth.lock_duration,
            session_ttl: config.auth.session_ttl,
            stay_ttl: config.auth.session_stay_ttl,
            consent: ConsentPolicy {
                auto_scopes: if config.oauth.consent_auto {
                    config.oauth.consent_auto_scopes.clone()
                } else {
                    Vec::new()
                },
            },
        }
    }
}

/// The parts of a [`LoginService`].
#[derive(Debug)]
pub struct LoginParts {
    /// Tenants and clients.
    pub plane: ControlPlane,
    /// The user databases.
    pub stores: UserStores,
    /// Hashes passwords.
    pub hashes: Arc<HashPool>,
    /// Starts the session of a login.
    pub sessions: Sessions,
    /// Checks the second factor of a login.
    pub factors: SecondFactors,
    /// Links accounts to providers and directories.
    pub linker: AccountLinker,
    /// Sends and checks codes by mail.
    pub codes: SentCodes,
    /// Checks passkeys.
    pub passkeys: PasskeyCeremonies,
    /// Writes mails.
    pub mails: MailWriter,

    /// Reads access tokens.
    pub authenticator: Authenticator,
    /// Identity providers.
    pub social: Arc<SocialLogins>,
    /// Decides who gets in.
    pub access: AccessPolicy,
    /// LDAP directories.
    pub directories: DirectoryClient,
    /// Opens the secrets of tenants.
    pub sealing: Sealing,
    /// Fetches the metadata of others.
    pub outbound: OutboundClient,
    /// Rate limits.
    pub limits: RateLimiter,
    /// The settings.
    pub settings: Arc<AccountSettings>,
    /// The clock.
    pub clock: Arc<dyn Clock>,
    /// Randomness.
    pub rng: Arc<dyn Rng>,
}

/// The use cases of logins. Cheap to clone.
#[derive(Debug, Clone)]
pub struct LoginService(pub(crate) Arc<LoginParts>);

impl LoginService {
    /// The use cases over `parts`.
    pub fn new(parts: LoginParts) -> Self {
        Self(Arc::new(parts))
    }

    /// The tenant that a request names, else that of its client, else that of its access token.
    ///
    /// # Errors
    /// `validation_failed` if none of them tells.
    pub fn tenant_meant(
        &self,
        named: Option<Slug>,
        client: Option<&ClientId>,
        bearer: Option<&str>,
    ) -> Result<Slug> {
        let implied = || {
            let claims = bearer.and_then(|bearer| self.0.authenticator.verify(bearer).ok());
            let view = self.0.plane.view();
            implied_tenant(&view, client, claims.as_ref().map(|claims| claims.tid.as_str())).or_else(|| {
                match &tenants_of_client(&view, client?)[..] {
                    [only] => Some(only.tenant.slug.clone()),
                    _ => None,
                }
            })
        };
        let missing = || {
            Error::invalid_field(
                "tenant_id",
                "required",
                "is required unless the client's name tells the tenant",
            )
        };
        named.or_else(implied).ok_or_else(missing)
    }

    /// The sessions that logins start.
    pub fn sessions(&self) -> &Sessions {
        &self.0.sessions
    }

    /// The second factors that logins ask for.
    pub fn second_factors(&self) -> &SecondFactors {
        &self.0.factors
    }

    /// The rules for new passwords in a tenant.
    pub fn password_policy(&self, tenant: &Slug) -> PasswordPolicy {
        let view = self.0.plane.view();
        let own = view.tenant(tenant).and_then(|entry| entry.tenant.settings.password_policy.as_ref());
        password_policy_of(&self.0.settings.password_policy, own)
    }

    /// Whether the tenant can send mails with links.
    pub fn sends_links(&self, tenant: &Slug) -> bool {
        self.0.plane.view().tenant(tenant).is_some_and(|entry| self.0.mails.reaches_people(&entry.tenant))
    }

    /// Which scopes are granted without asking.
    pub(crate) fn consent_policy(&self) -> &ConsentPolicy {
        &self.0.settings.consent
    }
}

/// The answer to an error of the hash pool.
pub(crate) fn hash_pool_error(error: &HashPoolError) -> Error {
    match error {
        HashPoolError::Busy | HashPoolError::ShuttingDown => Error::busy(BUSY_RETRY).context(error),
        HashPoolError::Hash(_) => Error::internal(error),
    }
}

impl From<HashPoolError> for Error {
    fn from(error: HashPoolError) -> Self {
        hash_pool_error(&error)
    }
}

/// Parses a typed password. Its length is limited, because hashing a very long one would cost too much.
pub(crate) fn parse_password(typed: &SecretString) -> Result<Password> {
    Password::parse(typed).map_err(|error| Error::bad_input(Code::InvalidParameter, error.to_string()))
}
