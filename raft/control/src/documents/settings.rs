//! The settings of a tenant. Their JSON and YAML members are camelCase everywhere.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::apis::TenantApi;
use super::audit_settings::AuditSettings;
use super::bot_protection::BotProtection;
use super::branding::Branding;
use super::budgets::Budgets;
use super::client::provisioning::ProvisioningTarget;
use super::client::workloads::WorkloadIssuer;
use super::declaration::declare::object;
use super::declaration::value::{TextRule, choices};
use super::hooks::TenantHooks;
use super::mail::TenantSmtp;
use super::organizations::OrganizationSettings;
use super::requirements::{LoginLevel, LoginRequirement, SessionLifetimes};
use super::sources::social::{SocialProvider, check_name};
use super::webhooks::Webhook;
use super::{
    Alg, Directory, EventSettings, Group, LoginRules, PasskeySettings, Patch, SamlSettings, ScimSource,
    SecretField, SetupLink, SmsSettings, SourceMap, TenantTerms, UserAttribute,
};
use crate::format::{
    ACCESS_FORMAT, APPLICATIONS_FORMAT, CLAIMS_FORMAT, PRODUCTS_FORMAT, PROTECTION_FORMAT,
    REGISTRATION_FORMAT,
};
use crate::validate::DocumentErrors;
use crate::{Sealed, limits};

/// Who issues a tenant's tokens.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum IssuerMode {
    /// `{JWT_ISSUER}`, signed with the global keys.
    #[default]
    Global,
    /// `{JWT_ISSUER}/t/{slug}`, signed with the tenant's own keys.
    Path,
}

/// Which endpoints a path tenant's discovery document names.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DiscoveryEndpoints {
    /// The global ones.
    #[default]
    Global,
    /// Those below `/t/{slug}`.
    Tenant,
}

/// Which defaults new clients of a tenant have.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ClientDefaults {
    /// Those of the first release: PKCE for every client, and no scopes.
    #[default]
    Strict,
    /// Those that well-known applications expect.
    Compatible,
}

choices! {
    IssuerMode { Global, Path }
    ClientDefaults { Strict, Compatible }
    DiscoveryEndpoints { Global, Tenant }
}

object! {
    /// A tenant's own user database.
    pub struct UserStore in "camelCase", patch UserStorePatch<S> {
        /// The PostgreSQL connection string. A new value is refused with `tenant_db_error` if the database does not
        /// answer. A request with `?force=1` skips this check.
        SysAdmin dsn: Option<Sealed>
            [(|_| SecretField::UserStoreDsn, "postgres://app:secret@db.acme.example/people")] = None, shown "dsnSet";
    }
}

object! {
    /// Lifetimes of tokens that differ from the node's configuration.
    pub struct TokenTtls in "camelCase", patch TokenTtlsPatch {
        /// The lifetime of an access token, in seconds.
        RecentLogin access_ttl_seconds / "accessTtlSeconds": Option<u32> [1..=limits::ACCESS_TTL_SECONDS] = None;
        /// The lifetime of a refresh token family, in seconds.
        RecentLogin refresh_ttl_seconds / "refreshTtlSeconds": Option<u32> [1..=limits::REFRESH_TTL_SECONDS] = None;
    }
}

object! {
    /// The parts of the password policy that differ from the node's configuration.
    pub struct PasswordRules in "camelCase", patch PasswordRulesPatch {
        /// The minimum number of characters in a password.
        RecentLogin min_length / "minLength": Option<u16> [8..=128] = None;
        /// The maximum number of characters in a password.
        RecentLogin max_length / "maxLength": Option<u16> [64..=256] = None;
        /// Whether a password must contain an upper-case letter.
        RecentLogin require_upper / "requireUpper": Option<bool> = None;
        /// Whether a password must contain a lower-case letter.
        RecentLogin require_lower / "requireLower": Option<bool> = None;
        /// Whether a password must contain a digit.
        RecentLogin require_digit / "requireDigit": Option<bool> = None;
        /// Whether a password must contain a symbol.
        RecentLogin require_symbol / "requireSymbol": Option<bool> = None;
        /// Whether sequences, repetitions, and common passwords with digits or symbols appended are refused. Default:
        /// false.
        RecentLogin refuse_predictable / "refusePredictable": bool = false, since ACCESS_FORMAT;
        /// Whether new passwords are refused that are known from data breaches. The nodes ask the range service at
        /// `SECURITY_PASSWORD_BREACH_URL`, which learns only five digits of a hash. Default: false.
        RecentLogin refuse_breached / "refuseBreached": bool = false, since PROTECTION_FORMAT;
    }
}

object! {
    /// The settings of a tenant.
    pub struct TenantSettings in "camelCase", patch SettingsPatch<S> {
        // The global keys would sign whatever the tenant says of its users.
        /// Which issuer signs the tenant's tokens. With `path`, the tenant has its own issuer and keys at `/t/{slug}`.
        /// Default: `global`.
        SysAdmin issuer_mode / "issuerMode": IssuerMode = IssuerMode::Global;
        /// An https URL that replaces the issuer of a tenant in path mode.
        SysAdmin issuer_override / "issuerOverride": Option<String>
            [TextRule::WebUrl("https://login.acme.example")] = None;
        /// The tenant's own domain, as an origin. Its pages, issuer, endpoints, emails, SAML and passkeys use it, and
        /// that host serves no other tenant. Setting it also sets `issuerMode: path` and `discoveryEndpoints: tenant`.
        /// Only `sys:admin` can change it. Default: the URL of the installation.
        SysAdmin public_url / "publicUrl": Option<String>
            [TextRule::Origin("https://login.acme.example")] = None, since ACCESS_FORMAT;
        // With the global endpoints, the names of its clients are closed to other tenants.
        /// Which endpoints the discovery document lists in path mode. With `tenant`, it lists the tenant's own
        /// endpoints. Another tenant can then have a client with the same client ID. Default: `global`.
        SysAdmin discovery_endpoints / "discoveryEndpoints": DiscoveryEndpoints = DiscoveryEndpoints::Global;
        /// The tenant's own user database. Default: the global database.
        SysAdmin user_store / "userStore": Option<UserStore> = None;
        /// The algorithms that may sign the tenant's tokens. At least one is required. Clients use the first for ID
        /// tokens unless they choose another. Default: `[EdDSA]`, but `[RS256, EdDSA]` for a new tenant whose
        /// `clientDefaults` is `compatible`.
        RecentLogin signing_algs / "signingAlgs": Vec<Alg> = vec![Alg::EdDsa];
        /// The lifetimes of tokens. Default: the node's settings.
        RecentLogin tokens: Option<TokenTtls> = None;
        /// Whether clients can push authorization requests (PAR, RFC 9126). The tenant's own discovery document then lists
        /// the endpoint, and some libraries start using it. Default: false.
        RecentLogin pushed_requests / "pushedRequests": bool = false, since CLAIMS_FORMAT;
        /// The password policy. Default: the node's settings.
        RecentLogin password_policy / "passwordPolicy": Option<PasswordRules> = None;
        /// The challenge that keeps bots from registering and from requesting emails. Set `{}` for the built-in proof of
        /// work. Default: off.
        RecentLogin bot_protection / "botProtection": Option<BotProtection> = None, since PROTECTION_FORMAT;
        /// The branding of pages and emails.
        Harmless branding: Option<Branding> = None;
        /// The tenant's own texts of pages and emails, by language tag and then by the name of the text. They are plain
        /// text, and may use the `{placeholders}` of the text that they replace. Set an entry to `null` to remove it.
        RecentLogin texts: BTreeMap<String, BTreeMap<String, String>>
            [TextRule::Paragraph("Welcome back")] = BTreeMap::new(), since CLAIMS_FORMAT;
        /// The terms that users must accept in the login. Default: none.
        RecentLogin terms: Option<TenantTerms> = None, since CLAIMS_FORMAT;
        /// The tenant's own mail server. Default: the node's mail server.
        RecentLogin smtp: Option<TenantSmtp> = None;
        /// The upstream identity providers, by name. A name must not be `password` or another value of `amr` (RFC
        /// 8176). Set an entry to `null` to remove it.
        RecentLogin social_providers / "socialProviders": SourceMap<SocialProvider> = SourceMap::default();
        /// Whether users can create their own accounts. If this is false, administrators create them. Default: true.
        RecentLogin self_registration / "selfRegistration": bool = true, since REGISTRATION_FORMAT;
        /// The domains whose email addresses can register, also by a first login at an identity provider. Such a user
        /// must confirm the email address before using any application. Default: any domain, without confirmation.
        RecentLogin registration_domains / "registrationDomains": Vec<String>
            [TextRule::Domain("corp.example")] = Vec::new(), since ACCESS_FORMAT;
        /// Whether users can delete their own accounts. Default: true.
        RecentLogin self_deletion / "selfDeletion": bool = true, since CLAIMS_FORMAT;
        /// Whether users can change their own email address, or add one. Default: true.
        RecentLogin self_email_change / "selfEmailChange": bool = true, since CLAIMS_FORMAT;
        /// The defaults of new clients. With `compatible`, PKCE is optional for a confidential client, and a client
        /// without `scopes` gets the usual scopes. With `strict`, a new client requires PKCE and has no scopes. A new
        /// tenant gets the value of `CLIENT_DEFAULTS`.
        RecentLogin client_defaults / "clientDefaults": ClientDefaults
            = ClientDefaults::Strict, since APPLICATIONS_FORMAT;
        /// Whether the console warns that the tenant is managed from files. `hellojohn apply` sets it. Default: false.
        RecentLogin managed_by_files / "managedByFiles": bool = false, since ACCESS_FORMAT;
        /// The tenant's login methods, and the roles that need MFA.
        RecentLogin logins: Option<LoginRules> = None, since APPLICATIONS_FORMAT;
        /// The login rule for the whole tenant: its applications, its account pages and the console. Default: none.
        RecentLogin require: Option<LoginRequirement> = None, since CLAIMS_FORMAT;
        /// The lifetimes of browser sessions. Default: the node's settings.
        RecentLogin sessions: Option<SessionLifetimes> = None, since CLAIMS_FORMAT;
        /// The settings for passkeys (WebAuthn). Set `{}` to switch passkeys on. Default: off.
        RecentLogin passkeys: Option<PasskeySettings> = None, since APPLICATIONS_FORMAT;
        /// The settings for SMS codes as a second factor. Default: off.
        RecentLogin sms: Option<SmsSettings> = None, since APPLICATIONS_FORMAT;
        /// The LDAP directories, by name. A directory cannot have the name of an identity provider. Set an entry to
        /// `null` to remove it.
        RecentLogin directories: SourceMap<Directory> = SourceMap::default(), since APPLICATIONS_FORMAT;
        /// The systems that provision users through SCIM, by name. Set an entry to `null` to remove it.
        RecentLogin scim_sources / "scimSources": SourceMap<ScimSource>
            = SourceMap::default(), since APPLICATIONS_FORMAT;
        /// The links with which companies set up their own single sign-on (SSO), by name. The company's identity
        /// provider and SCIM source get the name of the link. Set an entry to `null` to revoke it.
        RecentLogin setup_links / "setupLinks": SourceMap<SetupLink>
            = SourceMap::default(), since APPLICATIONS_FORMAT;
        /// The platforms whose tokens can authenticate a client's `workload`, by name. Set an entry to `null` to remove it.
        RecentLogin workload_issuers / "workloadIssuers": BTreeMap<String, WorkloadIssuer>
            = BTreeMap::new(), since ACCESS_FORMAT;
        /// The tenant's SAML keys. Set `{}` to generate the first key. Adding a SAML identity provider also generates
        /// it.
        RecentLogin saml: Option<SamlSettings> = None, since APPLICATIONS_FORMAT;
        /// Limits on the shared resources that the tenant may use. Only `sys:admin` can change them.
        SysAdmin budgets: Option<Budgets> = None, since ACCESS_FORMAT;
        /// What the tenant's audit log keeps. Only `sys:admin` can change it.
        SysAdmin audit: Option<AuditSettings> = None, since CLAIMS_FORMAT;
        /// The groups by name. `null` deletes a group, and its members leave it.
        Harmless groups: BTreeMap<String, Group> = BTreeMap::new(), since ACCESS_FORMAT;
        /// The attributes of users, by name. Registration, the account page and the console show them as fields. Setting an
        /// entry to `null` removes the declaration, and keeps the users' values.
        Harmless attributes: BTreeMap<String, UserAttribute> = BTreeMap::new(), since CLAIMS_FORMAT;
        /// The settings for organizations, which are customer companies with members. Set `{}` to switch organizations on.
        /// Default: off.
        RecentLogin organizations: Option<OrganizationSettings> = None, since CLAIMS_FORMAT;
        /// The APIs and MCP servers that accept the tenant's tokens, by name. Set an entry to `null` to remove it.
        RecentLogin apis: BTreeMap<String, TenantApi> = BTreeMap::new(), since ACCESS_FORMAT;
        /// The settings for events, which programs and browsers can follow. Set `{}` to switch events on. Default: off.
        RecentLogin events: Option<EventSettings> = None, since ACCESS_FORMAT;
        /// The receivers of events and the log collectors, by name. Set an entry to `null` to remove it.
        RecentLogin webhooks: BTreeMap<String, Webhook> = BTreeMap::new(), since ACCESS_FORMAT;
        /// The URLs that allow or refuse new accounts, check the passwords of imported users, and supply claims. Default: none.
        RecentLogin hooks: Option<TenantHooks> = None, since PRODUCTS_FORMAT;
        /// The SCIM servers at which applications get the accounts of their users, by `client_id`. Set an entry to `null`
        /// to remove it. The accounts then stay as they are.
        RecentLogin provisioning: BTreeMap<String, ProvisioningTarget> = BTreeMap::new(), since CLAIMS_FORMAT;
    }
}

impl TenantSettings {
    /// All secrets in it, which are sealed with `SECRETBOX_MASTER_KEY`.
    pub fn secrets(&self) -> impl Iterator<Item = &Sealed> {
        self.secrets_with_fields().into_iter().map(|(_, secret)| secret)
    }

    /// The same, each with its field. The list follows from the declarations, so it cannot miss a new secret.
    pub fn secrets_with_fields(&self) -> Vec<(SecretField<'_>, &Sealed)> {
        let mut found = Vec::new();
        super::MemberValue::find_secrets(self, (), "", &mut found);
        found
    }

    /// Whether any application has outbound SCIM.
    pub fn has_provisioning(&self) -> bool {
        !self.provisioning.is_empty()
    }

    /// The budgets that are set, or the defaults.
    pub fn budgets(&self) -> Budgets {
        self.budgets.clone().unwrap_or_default()
    }

    /// Whether all users need MFA.
    pub fn requires_mfa(&self) -> bool {
        self.logins.as_ref().is_some_and(|logins| logins.require_mfa)
            || self
                .require
                .as_ref()
                .is_some_and(|rule| rule.level != LoginLevel::Any && rule.roles.is_empty())
    }

    /// Whether users can enter their username in place of their email address.
    pub fn allows_username_login(&self) -> bool {
        self.logins.as_ref().is_some_and(|logins| logins.username)
    }

    /// Whether users can log in with a password.
    pub fn allows_password_login(&self) -> bool {
        self.logins.as_ref().is_none_or(|logins| logins.password)
    }

    /// Whether a code by email can create an account.
    pub fn signs_up_by_code(&self) -> bool {
        self.logins.as_ref().is_some_and(|logins| logins.sign_up_by_code)
    }

    /// Whether users without a second factor get a code by email after their password.
    pub fn mails_code_after_password(&self) -> bool {
        self.logins.as_ref().is_some_and(|logins| logins.mail_code_after_password)
    }

    /// The domain that passkeys are made for, if they are switched on.
    pub fn passkey_domain(&self) -> Option<&str> {
        self.passkeys.as_ref().filter(|passkeys| passkeys.enabled)?.rp_id.as_deref()
    }

    /// Removes what the merged settings do not need, and checks what they no longer show.
    pub(super) fn finish_merge(
        &mut self,
        before: &Self,
        patch: &SettingsPatch,
        format: u16,
        errors: &mut DocumentErrors,
    ) {
        if let Patch::Set(providers) = &patch.social_providers {
            SocialProvider::check_patches(&before.social_providers, providers, format, errors);
        }
        self.check_new_api_urls(before, format, errors);
        for (client_id, target) in &self.provisioning {
            target.check_name_parts(client_id, format, errors);
        }
        self.texts.retain(|_, texts| !texts.is_empty());
        if self.user_store.as_ref().is_some_and(|store| store.dsn.is_none()) {
            self.user_store = None;
        }
    }

    /// Checks the rules that concern several members, or a member beyond its type.
    pub(super) fn check_rules(&self, format: u16, errors: &mut DocumentErrors) {
        let issuer = self.issuer_override.as_deref().unwrap_or_default();
        if format < PRODUCTS_FORMAT && (issuer.ends_with('/') || issuer.contains('?')) {
            errors.add("settings.issuerOverride", "invalid_url", "must not end in '/' or have a query");
        } else if issuer.contains('?') {
            errors.add("settings.issuerOverride", "invalid_url", "must not have a query");
        }
        self.check_public_url(errors);
        self.check_passkey_origins(errors);
        if self.smtp.as_ref().is_some_and(|smtp| smtp.oauth.is_some() && smtp.username.is_none()) {
            errors.add(
                "settings.smtp.username",
                "required",
                "a login by OAuth needs the name of the mailbox",
            );
        }
        if self.signing_algs.is_empty() {
            errors.add("settings.signingAlgs", "required", "must name at least one algorithm");
        }
        let lengths = self.password_policy.as_ref().and_then(|rules| rules.min_length.zip(rules.max_length));
        if lengths.is_some_and(|(min, max)| min > max) {
            errors.add("settings.passwordPolicy.minLength", "out_of_range", "must not exceed maxLength");
        }
        SocialProvider::check_all(&self.social_providers, errors);
        self.check_apis(errors);
        self.check_requirements(errors);
        self.check_attributes(errors);
        self.check_hooks(errors);
        for (name, directory) in &self.directories {
            let field = format!("settings.directories.{name}");
            // The directory would receive the passwords of local users.
            if directory.enabled && directory.takes_bare_names() && self.allows_username_login() {
                errors.add(
                    format!("{field}.bareNames"),
                    "invalid",
                    "a username cannot be checked both here and at the directory: switch off bareNames or \
                     settings.logins.username",
                );
            }
            if check_name(name, &field, errors) && self.social_providers.contains_key(name) {
                errors.add(field, "name_taken", "a provider has this name");
            }
        }
        for (name, webhook) in &self.webhooks {
            webhook.check_rules(name, errors);
        }
        for (client_id, target) in &self.provisioning {
            target.check_rules(client_id, errors);
        }
        for name in self.scim_sources.keys() {
            check_name(name, &format!("settings.scimSources.{name}"), errors);
        }
        for (name, issuer) in &self.workload_issuers {
            check_name(name, &format!("settings.workloadIssuers.{name}"), errors);
            issuer.check_rules(name, errors);
        }
        for (name, link) in &self.setup_links {
            let field = format!("settings.setupLinks.{name}");
            // Its directory is called after it.
            if check_name(&format!("{name}-ldap"), &field, errors) && link.domains.is_empty() {
                errors.add(format!("{field}.domains"), "required", "must name the company's domains");
            }
        }
        if let Some(organizations) = &self.organizations {
            organizations.check_rules(errors);
        }
        if let Some(protection) = &self.bot_protection {
            protection.check_rules(errors);
        }
        if let Some(sms) = &self.sms {
            sms.check_rules(errors);
        }
        if let Some(saml) = &self.saml {
            saml.check_rules(errors);
        }
    }
}
