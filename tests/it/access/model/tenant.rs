//! The tenant with which every story begins.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::http::StatusCode;
use hellojohn_domain::runtime::clock::Clock as _;
use serde_json::{Value, json};

use super::cast::{Company, NATIVE, NATIVE_APP, Network, PUBLIC, RoleSource, SHARED};
use super::credentials::GATEWAY_PASSWORD;
use super::derivations::AGENT;
use super::grants::{BROWSER_LIFE, STAY_LIFE};
use super::impersonations::Support;
use super::rights::{MANAGE, MAX_AGE, MOVED, PROD, REPORTS, Rules, Switch, TEST};
use super::stage::{Agreement, Servers, Stage};
use super::traffic::Traffic;
use crate::access::forward_auth::SITE;
use crate::access::impersonation::LOGIN_URL;
use crate::harness::stand_ins::dns::FakeDns;
use crate::harness::stand_ins::identity_provider::{CLIENT, FakeProvider, SECRET};
use crate::harness::stand_ins::sms_gateway::FakeSmsGateway as FakeHook;
use crate::oauth::CALLBACK;
use crate::registration::hook::HOOK_SECRET;
use crate::sources::scim::Source;
use crate::world::mailing::Mailing;

/// `password` includes the providers of the organizations.
const METHODS: [&str; 4] = ["password", "corp", PUBLIC, NATIVE];

impl Servers {
    pub(super) async fn start() -> Self {
        let [browser_life, stay_life] = [BROWSER_LIFE, STAY_LIFE].map(|life| format!("{life}s"));
        let dns = FakeDns::start().await;
        let resolver = dns.address();
        let env = [
            ("SERVER_DNS_RESOLVERS", resolver.as_str()),
            ("AUTH_SESSION_TTL", browser_life.as_str()),
            ("AUTH_SESSION_STAY_TTL", stay_life.as_str()),
            // A refresh token then lasts as long as its session.
            ("JWT_REFRESH_IDLE_TTL", "24h"),
            // Actors try outdated passwords and the codes of their other accounts.
            ("AUTH_MAX_FAILED_LOGINS", "95"),
            ("AUTH_LOCK_DURATION", "1h"),
            ("SERVER_OUTBOUND_NETWORKS", "127.0.0.0/8"),
            ("AUTH_ALLOW_BEARER_SESSION", "1"),
            ("AUTH_RESET_AUTO_LOGIN", "1"),
            ("REGISTER_AUTO_LOGIN", "1"),
            ("INTROSPECT_BASIC_USER", "gateway"),
            ("INTROSPECT_BASIC_PASS", GATEWAY_PASSWORD),
        ];
        let ((mut mailing, saml), traffic) =
            (Box::pin(Mailing::with_company(&env)).await, Arc::<Traffic>::default());
        mailing.world.router = traffic.watch(mailing.world.router.clone());
        let public = FakeProvider::start(mailing.world.clock.clone()).await;
        let refusing_hook = FakeHook::start().await;
        refusing_hook.answer_with(StatusCode::OK, r#"{"allow":false}"#);
        // Only `plan` has a claim, so the other values must change nothing.
        let claims_hook = FakeHook::start().await;
        let values = r#"{"allow": false, "values": {"plan": "pro", "scope": "account sys:admin", "aud": "reports",
            "roles": ["staff"], "org_id": "none", "act": {"sub": "relay"}, "exp": 4000000000}}"#;
        claims_hook.answer_with(StatusCode::OK, values);
        Self { mailing, saml, public, dns, refusing_hook, claims_hook, traffic }
    }
}

impl<'a> Stage<'a> {
    /// A tenant without users.
    pub(super) async fn new(servers: &'a Servers, agreement: Agreement) -> Self {
        let world = &servers.mailing.world;
        let mut blank = world.at_console(&world.services);
        blank.console = blank.console.map(|console| servers.traffic.watch(console));
        let switches = [
            Switch::PrivilegedScopes,
            Switch::ProdApi,
            Switch::WriteScope,
            Switch::SelfEmailChange,
            Switch::GrantException,
            Switch::ClaimsHook,
        ];
        let mut stage = Self {
            world,
            servers,
            connection: world.db.connection().await,
            blank,
            agreement,
            rules: Rules { switches: switches.into(), now: world.clock.now().secs(), ..Rules::default() },
            held: Vec::new(),
            support: Support::default(),
            passwords: Vec::new(),
            totp_secrets: BTreeMap::new(),
            passkeys: Vec::new(),
            robot_secret: String::new(),
            shop_secret: String::new(),
            organization_ids: BTreeMap::new(),
            sources: BTreeMap::new(),
            has_given: false,
            faults: Vec::new(),
        };
        Box::pin(stage.add_companies()).await;
        Box::pin(stage.add_applications()).await;
        Box::pin(stage.write_switch(&stage.rules, Switch::ClaimsHook)).await;
        stage
    }

    async fn add_companies(&mut self) {
        let public = json!({"kind": "oidc", "issuer": self.servers.public.issuer, "clientId": CLIENT, "clientSecret": SECRET});
        let mut native = public.clone();
        (native["kind"], native["nativeClientIds"]) = (json!("google"), json!([NATIVE_APP]));
        let settings = json!({"groups": {"staff": {}}, "passkeys": {}, "logins": {"mailCode": true},
            "organizations": {"roles": {"billing": {"manages": "members"}}, "selfCreation": true, "ownersMakeKeys": true,
                "manageScope": true, "selfServiceSso": "all"},
            "socialProviders": {PUBLIC: public, NATIVE: native}});
        self.world.set(settings).await;
        for company in Company::ALL {
            if let Some(slug) = company.organization() {
                let id = self.world.add_organization_named(slug).await;
                self.world
                    .set(json!({"setupLinks": {slug: {"organization": id, "domains": [company.domain()]}}}))
                    .await;
                self.organization_ids.insert(company, id);
            }
            Box::pin(self.add_provider(company)).await;
            Box::pin(self.add_source(company)).await;
        }
        let mut shared = public;
        shared["organization"] = json!(self.organization_ids[&Company::Globex]);
        shared["trustedEmailDomains"] = json!([Company::Globex.domain()]);
        self.world.set(json!({"socialProviders": {SHARED: shared}})).await;
    }

    pub(super) async fn add_provider(&self, company: Company) {
        let mut provider = self.servers.saml.settings();
        provider["organization"] = json!(self.organization_ids.get(&company));
        provider["trustedEmailDomains"] = json!(self.rules.domains_of(company));
        provider["saml"]["emailAttribute"] = json!("email");
        provider["saml"]["groupRoles"] = json!({"Finance": company.mapped_role(RoleSource::Provider)});
        self.world.set(json!({"socialProviders": {company.name(): provider}})).await;
    }

    pub(super) async fn add_source(&mut self, company: Company) {
        let source = Source::new(self.world, "acme", company.name()).await;
        let settings = json!({"organization": self.organization_ids.get(&company), "linkByEmail": true,
            "domains": self.rules.domains_of(company), "groupRoles": {"Staff": company.mapped_role(RoleSource::Scim)}});
        source.set(settings).await;
        self.sources.insert(company, (source, None));
    }

    async fn add_applications(&mut self) {
        let world = self.world;
        let scopes = ["account", MANAGE, "sys:admin", "organization", "read", "write"]
            .map(|name| json!({"name": name}));
        world.add_scopes("acme", json!(scopes)).await;
        let saml = json!({"entity_id": "wiki", "acs_urls": ["https://wiki.example/acs"]});
        world.put_client("acme", "wiki", json!({"saml": saml, "providers": METHODS})).await;
        world
            .put_client("acme", REPORTS, json!({"access": {"allow": ["staff"]}, "providers": METHODS}))
            .await;
        world
            .put_client("acme", "codes", json!({"redirect_uris": [CALLBACK], "providers": ["mail_code"]}))
            .await;
        Box::pin(self.write_apis(&self.rules)).await;
        self.robot_secret = world.secret("acme", "robot").await;
        self.shop_secret = world.secret("acme", "shop").await;
    }

    pub(super) async fn write_client(&self, rules: &Rules, name: &str) {
        let grants = ["authorization_code", "refresh_token", "device_code"];
        let mut client = match name {
            "web" => {
                json!({"grant_types": grants, "api_key_max_days": 1, "first_party": true, "organizations": "optional",
                "ends_with_session": rules.has(Switch::EndsWithSession), "default_audiences": [REPORTS],
                "accept_previous_refresh_token": true, "factor_api": true, "claims": {"plan": "hook.plan"},
                "impersonation": true, "initiate_login_uri": LOGIN_URL})
            }
            "partner" => {
                json!({"grant_types": grants, "require_consent": true, "password_api": false, "organizations": "optional"})
            }
            "script" => {
                json!({"grant_types": ["refresh_token"], "password_api": false, "default_audiences": [REPORTS],
                "exceptions": {"password_grant": rules.has(Switch::GrantException)}})
            }
            "shop" => {
                json!({"client_type": "confidential", "grant_types": ["authorization_code", "refresh_token"],
                "password_api": false, "rotate_refresh_tokens": false})
            }
            MOVED => {
                json!({"grant_types": grants, "password_api": false, "organizations": "optional", "keycloak_profile": true,
                "exceptions": {"former_subject": true, "audience_parameter": true}})
            }
            "app" => json!({"proxy": {"origins": [SITE]}, "first_party": true}),
            "agent" => json!({"metadata_url": AGENT, "password_api": false}),
            "relay" => json!({"client_type": "confidential", "grant_types": ["token_exchange"]}),
            _ => json!({"client_type": "confidential", "grant_types": ["client_credentials"]}),
        };
        (client["scopes"], client["resources"]) = (json!(rules.scopes_of(name)), json!(rules.apis()));
        if name != "robot" {
            (client["redirect_uris"], client["providers"]) = (json!([CALLBACK]), json!(METHODS));
            client["refresh_ttl_seconds"] = json!(rules.session_life(name));
        }
        self.world.put_client("acme", name, client).await;
    }

    /// The clients come first, because an API cannot be deleted while one lists it.
    async fn write_apis(&self, rules: &Rules) {
        for name in ["web", "partner", "shop", MOVED, "app", "agent", "script", "robot", "relay"] {
            Box::pin(self.write_client(rules, name)).await;
        }
        let test = json!({"resource": TEST, "scopes": rules.scopes_of(TEST), "everybody": true, "clients": ["relay"]});
        let rule = rules.has(Switch::ProdInOffice).then(|| json!({"networks": [Network::Office.ip()]}));
        let prod =
            json!({"resource": PROD, "scopes": rules.scopes_of(PROD), "allow": ["staff"], "require": rule});
        let prod = if rules.has(Switch::ProdApi) { prod } else { Value::Null };
        self.world.set(json!({"apis": {"prod": prod, "test": test}})).await;
    }

    /// Writes the part of the configuration that depends on this switch.
    pub(super) async fn write_switch(&self, rules: &Rules, switch: Switch) {
        let (world, is_on) = (self.world, rules.has(switch));
        match switch {
            Switch::PrivilegedScopes | Switch::ShortLifetime | Switch::EndsWithSession => {
                Box::pin(self.write_client(rules, "web")).await;
            }
            Switch::GrantException => Box::pin(self.write_client(rules, "script")).await,
            Switch::ProdApi | Switch::WriteScope | Switch::ProdInOffice => {
                Box::pin(self.write_apis(rules)).await;
            }
            Switch::TenantInOffice => {
                world.set(json!({"require": {"networks": is_on.then(|| [Network::Office.ip()])}})).await;
            }
            Switch::MaxAge => {
                world.set(json!({"require": {"maxAgeSeconds": is_on.then_some(MAX_AGE)}})).await;
            }
            Switch::SelfEmailChange => world.set(json!({"selfEmailChange": is_on})).await,
            Switch::RefusingHook => {
                let hook = json!({"url": self.servers.refusing_hook.url, "secret": HOOK_SECRET});
                world.set(json!({"hooks": {"registration": is_on.then_some(hook)}})).await;
            }
            Switch::ClaimsHook => {
                let hook = json!({"url": self.servers.claims_hook.url, "secret": HOOK_SECRET});
                world.set(json!({"hooks": {"claims": is_on.then_some(hook)}})).await;
            }
            Switch::GlobexMfa => {
                let rule = json!({"require": is_on.then(|| json!({"level": "mfa"}))});
                assert_eq!(world.at_organizations("PATCH", "/globex", rule).await.status, 200);
            }
        }
    }
}
