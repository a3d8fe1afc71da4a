//! Builds the services of a node, with the state and the rules of its routes. The product and the tests use the same function; they
//! differ in what they pass to it.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use hellojohn_cluster::{ControlPlane, Sealing};
use hellojohn_config::Config;
use hellojohn_config::sections::cluster::WriteMode;
use hellojohn_connectors::mail::{SmtpClient, Templates};
use hellojohn_connectors::outbound::OutboundClient;
use hellojohn_connectors::providers::ClientMetadataCache;
use hellojohn_connectors::providers::directory::DirectoryClient;
use hellojohn_crypto::hash_pool::HashPool;
use hellojohn_crypto::sealed::Sealer;
use hellojohn_crypto::sealed_state::StateSealer;
use hellojohn_crypto::signed_timestamp::TimestampSigner;
use hellojohn_crypto::signer::KeyOpener;
use hellojohn_crypto::subject_key::SubjectHasher;
use hellojohn_domain::accounts::password_policy::Blacklist;
use hellojohn_domain::runtime::clock::Clock;
use hellojohn_domain::runtime::rng::Rng;
use hellojohn_host::address_file::AddressFile;
use hellojohn_host::claimant::claim_for_node;
use hellojohn_host::heartbeat_file::HeartbeatFile;
use hellojohn_host::identity_file::IdentityFile;
use hellojohn_http::api::health::HealthState;
use hellojohn_http::api::health::state::HealthParts;
use hellojohn_http::api::openapi::LazyOpenApi;
use hellojohn_http::server::cookies::CookieRules;
use hellojohn_http::server::error::leader::LeaderRedirects;
use hellojohn_http::server::middleware::origins::Origins;
use hellojohn_http::server::state::{AppParts, AppState};
use hellojohn_http::{Edge, EdgeParts, EdgeSettings};
use hellojohn_service::access::{AccessPolicy, AdminPolicy, OpenProviders};
use hellojohn_service::accounts::AccountChanges;
use hellojohn_service::console::api_authorizer::ApiAuthorizer;
use hellojohn_service::console::explain::{ExplainService, RecentRefusals};
use hellojohn_service::console::{ConsoleService, ConsoleTickets, DomainCheck};
use hellojohn_service::control_plane::{
    ClusterService, ClusterServiceParts, ControlPlaneParts, ControlPlaneService, ControlPlaneWriter,
    KeyService, KeyServiceParts,
};
use hellojohn_service::databases::{DatabaseService, DatabaseServiceParts};
use hellojohn_service::delivery::sent_codes::SentCodes;
use hellojohn_service::delivery::{
    LogoutOutbox, LogoutSender, MailOutbox, MailSamples, MailSender, MailSettings, MailWriter, Outbox,
    SmsOutbox, SmsSender,
};
use hellojohn_service::events::webhooks::WebhookService;
use hellojohn_service::events::{EventFeed, ListenerHub};
use hellojohn_service::factors::passkey_ceremonies::PasskeyCeremonies;
use hellojohn_service::factors::{FactorParts, SecondFactors};
use hellojohn_service::federation::{FederationParts, FederationService};
use hellojohn_service::health::clock_watch::ClockWatch;
use hellojohn_service::health::heartbeats::HeartbeatWriter;
use hellojohn_service::health::lost_time::LostTimeService;
use hellojohn_service::health::quorum_watch::QuorumWatch;
use hellojohn_service::health::{HealthService, NodeWatches, Schema};
use hellojohn_service::hooks::HookCaller;
use hellojohn_service::login::{LoginParts, LoginService};
use hellojohn_service::oauth::{OAuthParts, OAuthService, OAuthSettings, ProvenSecrets};
use hellojohn_service::organizations::{OrganizationParts, OrganizationService};
use hellojohn_service::own_account::{OwnAccountParts, OwnAccountService};
use hellojohn_service::pictures::PictureService;
use hellojohn_service::provisioning::ProvisioningService;
use hellojohn_service::registration::{RegistrationParts, RegistrationService};
use hellojohn_service::request::form_answers::{RepeatedFormParts, RepeatedForms};
use hellojohn_service::request::limits::RateLimiter;
use hellojohn_service::request::waiting_reads::WaitingReads;
use hellojohn_service::roles::{RoleParts, RoleService};
use hellojohn_service::saml::{SamlParts, SamlService};
use hellojohn_service::sessions::{SessionParts, Sessions};
use hellojohn_service::settings::AccountSettings;
use hellojohn_service::sources::linker::AccountLinker;
use hellojohn_service::sources::providers::SocialLogins;
use hellojohn_service::sources::scim::{ScimParts, ScimService};
use hellojohn_service::tokens::authenticator::Authenticator;
use hellojohn_service::tokens::{TokenIssuer, TokenLifetimes};
use hellojohn_service::upkeep::{BULK_PATIENCE, BulkUserServices, UpkeepParts, UpkeepService};
use hellojohn_service::user_store::UserStores;
use hellojohn_service::users::{UserService, UserServiceParts};
use hellojohn_store::Pools;

use super::file_limit::make_room_for_listeners;
use super::{BootError, ProcessHandles, forwarding, process_metrics};

/// What the services of a node are built from.
#[derive(Debug)]
pub struct ServiceInputs<'a> {
    /// The configuration.
    pub config: Arc<Config>,
    /// The running control plane.
    pub plane: ControlPlane,
    /// The connections to user databases.
    pub pools: Arc<Pools>,
    /// The threads that hash passwords.
    pub hashes: Arc<HashPool>,
    /// Opens signing keys.
    pub signing: Arc<Sealer>,
    /// Opens all other sealed values.
    pub secretbox: Arc<Sealer>,
    /// Passwords that nobody may choose.
    pub blacklist: Blacklist,
    /// The templates of mails.
    pub templates: Templates,
    /// Signs the forms of pages; see [`OAuthService::marker`].
    pub marker: TimestampSigner,
    /// The clock.
    pub clock: Arc<dyn Clock>,
    /// The random source.
    pub rng: Arc<dyn Rng>,
    /// The process that the node runs in.
    pub process: &'a ProcessHandles,
}

/// The services of a node.
#[derive(Debug, Clone)]
pub struct Services {
    /// The state of the routes, with the services that they call.
    pub state: AppState,
    /// The rules that apply to every route.
    pub edge: Edge,
    /// The same for the console: its writes always go to the leader, and no other origin may call it.
    pub console_edge: Edge,
    /// The origins that may call from a browser. Refreshed when the view changes.
    pub origins: Arc<Origins>,
    /// The addresses of the nodes' APIs.
    pub redirects: LeaderRedirects,
    /// The rate limits.
    pub limits: RateLimiter,
    /// The state of the global database's schema.
    pub schema: Arc<Schema>,
    pub watches: NodeWatches,
    pub identity_file: IdentityFile,
    pub heartbeat_file: HeartbeatFile,
    pub address_file: AddressFile,
    /// The outboxes of mails.
    pub mails: MailOutbox,
    /// The outboxes of text messages.
    pub sms: SmsOutbox,
    /// The outboxes of logout notices.
    pub logouts: LogoutOutbox,
    /// Sweeps and clean-ups of the user databases.
    pub upkeep: UpkeepService,
}

impl Services {
    /// Builds them.
    ///
    /// # Errors
    /// [`BootError`] for a setting that a service refuses.
    pub fn new(inputs: ServiceInputs<'_>) -> Result<Self, BootError> {
        let ServiceInputs {
            config,
            plane,
            pools,
            hashes,
            signing,
            secretbox,
            blacklist,
            templates,
            marker,
            clock,
            rng,
            process,
        } = inputs;
        let admin_tenants: Arc<[_]> = config.admin.tenants.clone().into();
        let sealing = Sealing::new(Arc::clone(&signing), Arc::clone(&secretbox), Arc::clone(&rng));
        let identity_file = IdentityFile::of(&config);
        identity_file.guard(&pools, plane.clone());
        claim_for_node(&pools, &config, plane.clone());
        pools.watch_global();
        let stores = UserStores::new(plane.clone(), Arc::clone(&pools), sealing.clone())
            .with_admin_tenants(&admin_tenants);
        let events = EventFeed::new(stores.clone(), process.stop.clone());
        let limits = RateLimiter::new(&config, Arc::clone(&clock))?;
        let mails = MailWriter::new(MailSettings::new(&config), sealing.clone(), Arc::clone(&rng));
        let outbound = OutboundClient::configured(&config);
        let hasher = SubjectHasher::new(&config.keys.secretbox_keys())?;
        let sms = SmsSender {
            sealing: sealing.clone(),
            hasher: hasher.clone(),
            outbound: outbound.clone(),
            rng: Arc::clone(&rng),
        };
        let webhooks = WebhookService::new(stores.clone(), sealing.clone(), outbound.clone());
        let keys = Arc::new(KeyOpener::new(signing));

        let lifetimes = TokenLifetimes::new(&config.jwt);
        let policy = AdminPolicy {
            enforce: config.admin.enforce,
            subs: config.admin.subs.iter().cloned().collect(),
            tenants: Arc::clone(&admin_tenants),
        };
        let social =
            Arc::new(SocialLogins::new(&config, sealing.clone(), outbound.clone(), Arc::clone(&clock))?);
        let access = AccessPolicy::new(policy, OpenProviders::new(&config), Arc::clone(&clock));
        let provisioning =
            ProvisioningService::new(stores.clone(), access.clone(), sealing.clone(), outbound.clone());
        let retry_after = config.cluster.timers.election_max.max(Duration::from_secs(1));
        let writer = ControlPlaneWriter::new(plane.clone(), retry_after);
        let waiting_reads = WaitingReads::new(plane.clone(), retry_after);
        let upkeep = UpkeepService::new(UpkeepParts {
            plane: plane.clone(),
            waiting_reads: waiting_reads.clone(),
            stores: stores.clone(),
            access: access.clone(),
            refresh_overlap: lifetimes.refresh_overlap,
            event_retention: config.audit.event_retention(),
            retry_after,
            bulk_patience: BULK_PATIENCE,
            user_services: None,
        });
        let key_service = KeyService::new(KeyServiceParts {
            plane: plane.clone(),
            writer: writer.clone(),
            waiting_reads: waiting_reads.clone(),
            sealing: sealing.clone(),
            stores: stores.clone(),
            grace_seconds: config.control_plane.key_rotation_grace_seconds.map(seconds),
            lifetimes,
            client_defaults: config.oauth.client_defaults,
        });
        let cluster = ClusterService::new(ClusterServiceParts {
            plane: plane.clone(),
            writer: writer.clone(),
            stores: stores.clone(),
        });
        let authenticator = Authenticator::new(
            plane.clone(),
            stores.clone(),
            Arc::clone(&clock),
            access.clone(),
            Arc::clone(&keys),
        );
        let tokens = Arc::new(TokenIssuer::new(
            Arc::clone(&keys),
            Arc::clone(&rng),
            lifetimes,
            Arc::clone(&admin_tenants),
        ));
        let settings = Arc::new(AccountSettings::new(&config, blacklist));
        let codes = SentCodes {
            hasher: hasher.clone(),
            mails: mails.clone(),
            sms: sms.clone(),
            clock: Arc::clone(&clock),
            rng: Arc::clone(&rng),
        };
        let passkeys = PasskeyCeremonies {
            hasher: hasher.clone(),
            settings: Arc::clone(&settings),
            clock: Arc::clone(&clock),
            rng: Arc::clone(&rng),
        };
        let sessions = Sessions::new(SessionParts {
            plane: plane.clone(),
            stores: stores.clone(),
            access: access.clone(),
            tokens: Arc::clone(&tokens),
            authenticator: authenticator.clone(),
            settings: Arc::clone(&settings),
            clock: Arc::clone(&clock),
            rng: Arc::clone(&rng),
        });
        let factors = SecondFactors::new(FactorParts {
            plane: plane.clone(),
            stores: stores.clone(),
            access: access.clone(),
            sealer: secretbox,
            hasher: hasher.clone(),
            codes: codes.clone(),
            passkeys: passkeys.clone(),
            settings: Arc::clone(&settings),
            clock: Arc::clone(&clock),
            rng: Arc::clone(&rng),
        });
        let accounts =
            AccountChanges { access: access.clone(), mails: mails.clone(), stores: stores.clone() };
        let linker = AccountLinker {
            accounts: accounts.clone(),
            access: access.clone(),
            social: Arc::clone(&social),
            mails: mails.clone(),
            plane: plane.clone(),
            clock: Arc::clone(&clock),
        };
        let smtp = mail_server(&config, outbound.clone())?;
        let sender = MailSender { writer: mails.clone(), templates, hasher: hasher.clone(), smtp };
        let mail_samples = MailSamples {
            outbox: Outbox::new(stores.clone(), sender),
            stores: stores.clone(),
            limits: limits.clone(),
        };
        let hooks = HookCaller::new(stores.clone(), sealing.clone(), outbound.clone(), Arc::clone(&rng));
        let login_service = LoginService::new(LoginParts {
            mail_samples: mail_samples.clone(),
            hooks: hooks.clone(),
            accounts: accounts.clone(),
            linker: linker.clone(),
            plane: plane.clone(),
            stores: stores.clone(),
            hashes: Arc::clone(&hashes),
            sessions: sessions.clone(),
            factors: factors.clone(),
            codes: codes.clone(),
            passkeys: passkeys.clone(),
            directories: DirectoryClient::new(config.server.directory_networks.clone()),
            sealing: sealing.clone(),
            mails: mails.clone(),
            authenticator: authenticator.clone(),
            social: Arc::clone(&social),
            access: access.clone(),
            limits: limits.clone(),
            settings: Arc::clone(&settings),
            clock: Arc::clone(&clock),
            rng: Arc::clone(&rng),
        });
        let saml = SamlService::new(SamlParts {
            login: login_service.clone(),
            plane: plane.clone(),
            stores: stores.clone(),
            sessions: sessions.clone(),
            social: Arc::clone(&social),
            access: access.clone(),
            sealing: sealing.clone(),
            outbound: outbound.clone(),
            public_url: config.server.public_url.as_str().to_owned(),
            clock: Arc::clone(&clock),
            rng: Arc::clone(&rng),
        });
        let federation = FederationService::new(FederationParts {
            hooks: hooks.clone(),
            login: login_service.clone(),
            saml: saml.clone(),
            accounts: accounts.clone(),
            plane: plane.clone(),
            stores: stores.clone(),
            sessions: sessions.clone(),
            linker: linker.clone(),
            mails: mails.clone(),
            social: Arc::clone(&social),
            access: access.clone(),
            limits: limits.clone(),
            clock: Arc::clone(&clock),
            rng: Arc::clone(&rng),
        });
        let registration = RegistrationService::new(RegistrationParts {
            hooks,
            login: login_service.clone(),
            accounts: accounts.clone(),
            plane: plane.clone(),
            stores: stores.clone(),
            hashes: Arc::clone(&hashes),
            sessions: sessions.clone(),
            factors: factors.clone(),
            linker: linker.clone(),
            passkeys: passkeys.clone(),
            mails: mails.clone(),
            authenticator: authenticator.clone(),
            access: access.clone(),
            limits: limits.clone(),
            settings: Arc::clone(&settings),
            clock: Arc::clone(&clock),
            rng: Arc::clone(&rng),
        });
        let repeated_forms = RepeatedForms::new(RepeatedFormParts {
            plane: plane.clone(),
            stores: stores.clone(),
            hashes: Arc::clone(&hashes),
            clock: Arc::clone(&clock),
            rng: Arc::clone(&rng),
        });
        let domain_check = DomainCheck { plane: plane.clone(), outbound: outbound.clone() };
        let pictures = PictureService::new(Arc::clone(&config), stores.clone())?;
        let own_account = OwnAccountService::new(OwnAccountParts {
            accounts: accounts.clone(),
            pictures: pictures.clone(),
            login: login_service.clone(),
            federation: federation.clone(),
            sessions: sessions.clone(),
            factors: factors.clone(),
            codes,
            passkeys,
            social: Arc::clone(&social),
            access: access.clone(),
            plane: plane.clone(),
            stores: stores.clone(),
            hashes: Arc::clone(&hashes),
            limits: limits.clone(),
            settings: Arc::clone(&settings),
            clock: Arc::clone(&clock),
        });
        let organizations = OrganizationService::new(OrganizationParts {
            accounts: accounts.clone(),
            access: access.clone(),
            factors: factors.clone(),
            plane: plane.clone(),
            stores: stores.clone(),
            bulk_work: Arc::new(upkeep.clone()),
            mails: mails.clone(),
            hasher: hasher.clone(),
            clock: Arc::clone(&clock),
            rng: Arc::clone(&rng),
        });
        let scim = ScimService::new(ScimParts {
            accounts: accounts.clone(),
            linker: linker.clone(),
            access: access.clone(),
            plane: plane.clone(),
            stores: stores.clone(),
            sealing: sealing.clone(),
            hasher: hasher.clone(),
            clock: Arc::clone(&clock),
            rng: Arc::clone(&rng),
        });
        let roles = RoleService::new(RoleParts {
            accounts: accounts.clone(),
            access: access.clone(),
            plane: plane.clone(),
            stores: stores.clone(),
            mails: mails.clone(),
            tokens: Arc::clone(&tokens),
            clock: Arc::clone(&clock),
            rng: Arc::clone(&rng),
        });
        let users = UserService::new(UserServiceParts {
            accounts: accounts.clone(),
            login: login_service.clone(),
            registration: registration.clone(),
            factors,
            linker,
            pictures: pictures.clone(),
            sealing: sealing.clone(),
            hasher: hasher.clone(),
            access: access.clone(),
            plane: plane.clone(),
            stores: stores.clone(),
            mails: mails.clone(),
            hashes: Arc::clone(&hashes),
            tokens: Arc::clone(&tokens),
            settings,
            clock: Arc::clone(&clock),
            rng: Arc::clone(&rng),
        });
        let user_services = BulkUserServices {
            accounts,
            mails: mails.clone(),
            organizations: organizations.clone(),
            roles: roles.clone(),
            users: users.clone(),
        };
        let upkeep = UpkeepService::new(UpkeepParts {
            user_services: Some(user_services),
            ..UpkeepParts::clone(&upkeep)
        });
        let control_plane = ControlPlaneService::new(ControlPlaneParts {
            plane: plane.clone(),
            writer: writer.clone(),
            keys: key_service.clone(),
            upkeep: upkeep.clone(),
            sealing: sealing.clone(),
            stores: stores.clone(),
            access: access.clone(),
            hashes: Arc::clone(&hashes),
            client_defaults: config.oauth.client_defaults,
            admin_tenants: Arc::clone(&admin_tenants),
            public_url: config.server.public_url.clone(),
        });
        let databases = DatabaseService::new(DatabaseServiceParts {
            plane: plane.clone(),
            writer,
            control_plane: control_plane.clone(),
            sealing: sealing.clone(),
            stores: stores.clone(),
            admin_tenants: Arc::clone(&admin_tenants),
            event_retention: config.audit.event_retention(),
        });
        let oauth = OAuthService::new(OAuthParts {
            client_metadata: ClientMetadataCache::new(outbound.clone(), Arc::clone(&clock)),
            proven_secrets: ProvenSecrets::default(),
            plane: plane.clone(),
            stores: stores.clone(),
            login_service: login_service.clone(),
            saml: saml.clone(),
            sessions,
            access: access.clone(),
            authenticator: authenticator.clone(),
            tokens: Arc::clone(&tokens),
            social,
            hashes,
            limits: limits.clone(),
            settings: OAuthSettings::new(&config),
            marker,
            proxy_sealer: StateSealer::new(&config.keys.secretbox_keys(), b"hellojohn/forward-auth/v1")?,
            step_sealer: StateSealer::new(&config.keys.secretbox_keys(), b"hellojohn/page-step/v1")?,
            clock: Arc::clone(&clock),
            rng: Arc::clone(&rng),
        });
        let mails = mail_samples.outbox.clone();
        let sms = Outbox::new(stores.clone(), sms);
        let logouts = Outbox::new(stores.clone(), LogoutSender { tokens, outbound });

        let lost_time =
            Arc::new(LostTimeService::new(stores.clone(), config.storage.lost_time_ends_sessions));
        let heartbeat_file = HeartbeatFile::of(&config);
        let address_file = AddressFile::of(&config);
        let clock_watch = Arc::new(ClockWatch::new(plane.clone(), Arc::clone(&pools), Arc::clone(&clock)));
        let heartbeats = HeartbeatWriter::new(
            stores.clone(),
            Arc::clone(&clock),
            Arc::clone(&clock_watch),
            Arc::clone(&lost_time),
            heartbeat_file.read(),
        );
        let watches = NodeWatches {
            quorum: Arc::new(QuorumWatch::new(
                plane.clone(),
                Arc::clone(&pools),
                config.cluster.max_staleness,
            )),
            clock: clock_watch,
            heartbeats: Arc::new(heartbeats),
            lost_time,
        };
        let leaving = process.leaving.clone();
        let health = HealthService::new(
            plane.clone(),
            pools,
            keys,
            limits.clone(),
            watches.clone(),
            sealing.clone(),
            leaving,
        );
        let schema = health.schema();
        let edge_settings = EdgeSettings::from_config(&config);
        let redirects = edge_settings.redirects.clone();
        let health = HealthState::new(HealthParts {
            build: crate::BUILD,
            health,
            leader_redirects: redirects.clone(),
            metrics: process.metrics.clone(),
            process_metrics: {
                let (started, directory) = (clock.now(), config.control_plane.fs_root.clone());
                Box::new(move || process_metrics::render(started, &directory))
            },
            metrics_elsewhere: config.observability.metrics_addr.is_some(),
            dev_shutdown: config.flags.allow_dev_shutdown.then(|| process.stop.clone()),
        });
        let own_ui = config.console.dir.as_ref().and(config.console.public_url.as_ref());
        let allowed = config.server.cors_allowed_origins.iter().chain(own_ui).cloned().collect();
        let origins = Arc::new(Origins::new(allowed, config.server.ui_public_origin.clone()));
        let tickets = ConsoleTickets::new(&config.keys.secretbox_keys(), Arc::clone(&rng))?;
        let explain = ExplainService {
            oauth: oauth.clone(),
            authenticator: authenticator.clone(),
            stores: stores.clone(),
            refusals: Arc::new(RecentRefusals::new(Arc::clone(&clock))),
            refresh_overlap: lifetimes.refresh_overlap,
        };
        let places = make_room_for_listeners(config.http.max_event_listeners);
        let listeners =
            ListenerHub::new(events.clone(), authenticator.clone(), places, process.leaving.clone());
        let console = ConsoleService::new(tickets, login_service.clone(), access, stores.clone(), sealing);
        let authorizer = Arc::new(ApiAuthorizer { authenticator, console: console.clone() });
        let edge_with = |origins, domains: Option<_>, forwards| {
            Edge::new(EdgeParts {
                // Only the console has no domains of tenants.
                settings: EdgeSettings { is_console: domains.is_none(), ..edge_settings.clone() },
                gate: Arc::new(control_plane.clone()),
                authorizer: authorizer.clone(),
                origins,
                domains,
                forwarder: forwarding::outbound(forwards, &plane),
                limits: limits.clone(),
                recent_refusals: Arc::clone(&explain.refusals),
                rng: Arc::clone(&rng),
            })
        };
        let edge = edge_with(
            Arc::clone(&origins),
            Some(plane.clone()),
            config.cluster.write_mode == WriteMode::Forward,
        );
        let console_edge = edge_with(Arc::new(Origins::new(BTreeSet::new(), None)), None, true);
        let state = AppState::from(AppParts {
            events,
            control_plane,
            keys: key_service,
            cluster,
            databases,
            waiting_reads,
            login_service,
            saml,
            federation,
            registration,
            repeated_forms,
            domain_check,
            own_account,
            pictures,
            users,
            organizations,
            roles,
            scim,
            oauth,
            console,
            inner_edge: console_edge.clone(),
            explain,
            webhooks,
            provisioning,
            mail_samples,
            listeners: Arc::new(listeners),
            history: Arc::default(),
            stores,
            cookies: CookieRules::from_config(&config),
            openapi: LazyOpenApi::new(config.server.public_url.as_str()),
            settings: config,
            health,
            clock,
            rng,
        });
        Ok(Self {
            state,
            edge,
            console_edge,
            origins,
            redirects,
            limits,
            schema,
            watches,
            identity_file,
            heartbeat_file,
            address_file,
            mails,
            sms,
            logouts,
            upkeep,
        })
    }
}

pub(super) fn mail_server(config: &Config, outbound: OutboundClient) -> Result<SmtpClient, BootError> {
    let authorities = config.smtp.ca_file.as_ref().map(|pem| pem.text.expose());
    SmtpClient::new(authorities, config.smtp.helo_name.as_deref(), outbound)
        .map_err(BootError::MailAuthorities)
}

fn seconds(duration: Duration) -> u32 {
    u32::try_from(duration.as_secs()).unwrap_or(u32::MAX)
}
