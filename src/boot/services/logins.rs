//! The services that users and applications call: logins, registration, sessions, OAuth and the own account.

use std::sync::Arc;

use hellojohn_connectors::mail::Templates;
use hellojohn_connectors::providers::ClientMetadataCache;
use hellojohn_connectors::providers::directory::DirectoryClient;
use hellojohn_crypto::sealed::Sealer;
use hellojohn_crypto::sealed_state::StateSealer;
use hellojohn_crypto::signed_timestamp::TimestampSigner;
use hellojohn_service::delivery::sent_codes::SentCodes;
use hellojohn_service::delivery::{MailSamples, MailSender, Outbox};
use hellojohn_service::factors::passkey_ceremonies::PasskeyCeremonies;
use hellojohn_service::factors::{FactorParts, SecondFactors};
use hellojohn_service::federation::{FederationParts, FederationService};
use hellojohn_service::hooks::HookCaller;
use hellojohn_service::login::{LoginParts, LoginService};
use hellojohn_service::oauth::{OAuthParts, OAuthService, OAuthSettings, ProvenSecrets};
use hellojohn_service::own_account::{OwnAccountParts, OwnAccountService};
use hellojohn_service::protection::BotGuard;
use hellojohn_service::registration::{RegistrationParts, RegistrationService};
use hellojohn_service::saml::{SamlParts, SamlService};
use hellojohn_service::sessions::{SessionParts, Sessions};

use super::mail_server;
use super::shared::SharedParts;
use crate::boot::BootError;

/// The steps that the login methods share.
pub(super) struct LoginSteps {
    sessions: Sessions,
    pub(super) factors: SecondFactors,
    codes: SentCodes,
    passkeys: PasskeyCeremonies,
    hooks: HookCaller,
    pub(super) mail_samples: MailSamples,
}

impl LoginSteps {
    pub(super) fn new(
        shared: &SharedParts,
        secretbox: Arc<Sealer>,
        templates: Templates,
    ) -> Result<Self, BootError> {
        let SharedParts { base, settings, hasher, mails, outbound, .. } = shared;
        let codes = SentCodes {
            hasher: hasher.clone(),
            mails: mails.clone(),
            sms: shared.sms.clone(),
            clock: base.clock.clone(),
            rng: base.rng.clone(),
        };
        let passkeys = PasskeyCeremonies {
            hasher: hasher.clone(),
            settings: settings.clone(),
            clock: base.clock.clone(),
            rng: base.rng.clone(),
        };
        let smtp = mail_server(&shared.config, outbound.clone())?;
        let sender = MailSender { writer: mails.clone(), templates, hasher: hasher.clone(), smtp };
        let hooks =
            HookCaller::new(base.stores.clone(), shared.sealing.clone(), outbound.clone(), base.rng.clone());
        Ok(Self {
            sessions: Sessions::new(SessionParts {
                base: base.clone(),
                tokens: shared.tokens.clone(),
                authenticator: shared.authenticator.clone(),
                settings: settings.clone(),
                hooks: hooks.clone(),
            }),
            factors: SecondFactors::new(FactorParts {
                base: base.clone(),
                sealer: secretbox,
                hasher: hasher.clone(),
                codes: codes.clone(),
                passkeys: passkeys.clone(),
                settings: settings.clone(),
            }),
            hooks,
            mail_samples: MailSamples {
                outbox: Outbox::new(base.stores.clone(), sender),
                stores: base.stores.clone(),
                limits: shared.limits.clone(),
            },
            codes,
            passkeys,
        })
    }
}

pub(super) struct LoginServices {
    pub(super) login: LoginService,
    pub(super) saml: SamlService,
    pub(super) federation: FederationService,
    pub(super) registration: RegistrationService,
    pub(super) own_account: OwnAccountService,
    pub(super) oauth: OAuthService,
}

impl LoginServices {
    pub(super) fn new(
        shared: &SharedParts,
        steps: &LoginSteps,
        marker: TimestampSigner,
    ) -> Result<Self, BootError> {
        let login = login(shared, steps);
        let saml = saml(shared, steps, &login);
        let federation = federation(shared, steps, &login, &saml);
        Ok(Self {
            registration: registration(shared, steps, &login),
            own_account: own_account(shared, steps, &login, &federation),
            oauth: oauth(shared, steps, &login, &saml, marker)?,
            login,
            saml,
            federation,
        })
    }
}

fn login(shared: &SharedParts, steps: &LoginSteps) -> LoginService {
    LoginService::new(LoginParts {
        base: shared.base.clone(),
        bots: BotGuard::new(
            &shared.config,
            shared.base.clone(),
            shared.hasher.clone(),
            shared.sealing.clone(),
            shared.outbound.clone(),
        ),
        mail_samples: steps.mail_samples.clone(),
        hooks: steps.hooks.clone(),
        accounts: shared.accounts.clone(),
        linker: shared.linker.clone(),
        hashes: shared.hashes.clone(),
        sessions: steps.sessions.clone(),
        factors: steps.factors.clone(),
        codes: steps.codes.clone(),
        passkeys: steps.passkeys.clone(),
        sealing: shared.sealing.clone(),
        mails: shared.mails.clone(),
        authenticator: shared.authenticator.clone(),
        social: shared.social.clone(),
        limits: shared.limits.clone(),
        settings: shared.settings.clone(),
        directories: DirectoryClient::new(
            shared.config.server.directory_networks.clone(),
            shared.calls.clone(),
        ),
    })
}

fn saml(shared: &SharedParts, steps: &LoginSteps, login: &LoginService) -> SamlService {
    SamlService::new(SamlParts {
        base: shared.base.clone(),
        login: login.clone(),
        sessions: steps.sessions.clone(),
        social: shared.social.clone(),
        sealing: shared.sealing.clone(),
        outbound: shared.outbound.clone(),
        public_url: shared.config.server.public_url.as_str().to_owned(),
    })
}

fn federation(
    shared: &SharedParts,
    steps: &LoginSteps,
    login: &LoginService,
    saml: &SamlService,
) -> FederationService {
    FederationService::new(FederationParts {
        base: shared.base.clone(),
        hooks: steps.hooks.clone(),
        login: login.clone(),
        saml: saml.clone(),
        accounts: shared.accounts.clone(),
        sessions: steps.sessions.clone(),
        linker: shared.linker.clone(),
        mails: shared.mails.clone(),
        social: shared.social.clone(),
        limits: shared.limits.clone(),
    })
}

fn registration(shared: &SharedParts, steps: &LoginSteps, login: &LoginService) -> RegistrationService {
    RegistrationService::new(RegistrationParts {
        base: shared.base.clone(),
        hooks: steps.hooks.clone(),
        login: login.clone(),
        accounts: shared.accounts.clone(),
        hashes: shared.hashes.clone(),
        sessions: steps.sessions.clone(),
        factors: steps.factors.clone(),
        linker: shared.linker.clone(),
        passkeys: steps.passkeys.clone(),
        mails: shared.mails.clone(),
        authenticator: shared.authenticator.clone(),
        limits: shared.limits.clone(),
        settings: shared.settings.clone(),
    })
}

fn own_account(
    shared: &SharedParts,
    steps: &LoginSteps,
    login: &LoginService,
    federation: &FederationService,
) -> OwnAccountService {
    OwnAccountService::new(OwnAccountParts {
        base: shared.base.clone(),
        accounts: shared.accounts.clone(),
        pictures: shared.pictures.clone(),
        login: login.clone(),
        federation: federation.clone(),
        sessions: steps.sessions.clone(),
        factors: steps.factors.clone(),
        codes: steps.codes.clone(),
        passkeys: steps.passkeys.clone(),
        social: shared.social.clone(),
        hashes: shared.hashes.clone(),
        limits: shared.limits.clone(),
        settings: shared.settings.clone(),
    })
}

fn oauth(
    shared: &SharedParts,
    steps: &LoginSteps,
    login: &LoginService,
    saml: &SamlService,
    marker: TimestampSigner,
) -> Result<OAuthService, BootError> {
    let keys = shared.config.keys.secretbox_keys();
    Ok(OAuthService::new(OAuthParts {
        base: shared.base.clone(),
        login_service: login.clone(),
        saml: saml.clone(),
        sessions: steps.sessions.clone(),
        authenticator: shared.authenticator.clone(),
        tokens: shared.tokens.clone(),
        social: shared.social.clone(),
        hashes: shared.hashes.clone(),
        limits: shared.limits.clone(),
        client_metadata: ClientMetadataCache::new(shared.outbound.clone(), shared.base.clock.clone()),
        proven_secrets: ProvenSecrets::default(),
        settings: OAuthSettings::new(&shared.config),
        marker,
        proxy_sealer: StateSealer::new(&keys, b"hellojohn/forward-auth/v1")?,
        step_sealer: StateSealer::new(&keys, b"hellojohn/page-step/v1")?,
    }))
}
