//! The documents of the control plane (tenants, clients, scopes, signing keys): their members, how a merge patch
//! changes them, and when they are valid.

mod agents;
mod apis;
mod attributes;
mod audit_settings;
mod bot_protection;
mod branding;
mod budgets;
mod claim_json;
mod claim_source;
pub mod client;
pub mod declaration;
mod events;
mod groups;
mod hooks;
mod logins;
pub mod mail;
mod organizations;
mod public_url;
mod requirements;
mod resource;
mod role_references;
mod saml;
pub mod scopes;
pub mod settings;
pub mod signing_key;
pub mod sources;
pub mod tenant;
mod tenant_role;
mod terms;
mod webhooks;

pub use apis::{TenantApi, TenantApiPatch};
pub use attributes::{
    AttributeAccess, AttributeKind, AttributeMisfit, UserAttribute, UserAttributePatch, is_attribute_name,
    is_identifying_attribute, is_never_writable_attribute,
};
pub use audit_settings::AuditSettings;
pub use bot_protection::{BotProtection, ChallengeKind};
pub use branding::{BrandFont, BrandLayout, BrandTheme, Branding, BrandingPatch};
pub use budgets::Budgets;
pub use claim_source::{ClaimSource, KeycloakClaim, OrganizationField, UnknownClaimSource, UserField};
pub use client::exceptions::{ClientExceptions, ClientExceptionsPatch};
pub use client::jwks::{ClientJwk, ClientJwks};
pub use client::provisioning::{LeaveAction, ProvisioningTarget, ProvisioningTargetPatch, RemoteUserName};
pub use client::proxy::{ClientProxy, ClientProxyPatch, PROXY_CALLBACK_PATH};
pub use client::saml_source::SamlSource;
pub use client::secret_hash::SecretHash;
pub use client::wildcards::{RedirectKind, WildcardUse};
pub use client::workload_jwks::{JWT_SVID, WorkloadJwk, WorkloadJwks};
pub use client::workloads::{SPIFFE_SCHEME, Workload, WorkloadIssuer, WorkloadIssuerPatch, WorkloadPatch};
pub use client::{
    AuthMethod, Client, ClientPatch, ClientSecret, ClientType, GrantType, NewClientSecret, ResponseMode,
    TokenFormat,
};
pub use declaration::field_class::FieldClass;
pub use declaration::field_path::{FieldPath, HasFields, TypedPath};
pub use declaration::patch::Patch;
pub use declaration::schema::{MemberSchemas, SchemaSide, Schemas};
pub use declaration::value::{MemberValue, ShowMembers, ShownObject, TextRule};
pub use events::EventSettings;
pub use groups::{ClientAccess, ClientAccessPatch, Group, GroupPatch, RenamedGroup};
pub use hooks::{
    ClaimsFailureRule, ClaimsHook, HookFailureRule, HookKind, PasswordHook, RegistrationHook, TenantHooks,
};
pub use logins::passkey_origins::PasskeyOrigin;
pub use logins::{LoginRules, PasskeySettings, PasskeySettingsPatch, SmsKind, SmsSettings};
pub use mail::{SmtpOAuth, SmtpOAuthPatch, SmtpPatch, SmtpTls, TenantSmtp};
pub use organizations::{
    ClientOrganizations, ManagedByRole, OrganizationRole, OrganizationSettings, SelfServiceSso,
};
pub use requirements::{LoginLevel, LoginRequirement, LoginRequirementPatch, SessionLifetimes};
pub(crate) use resource::is_same_resource_in_format;
pub use resource::{find_spelling, is_same_resource};
pub(crate) use role_references::NamesRoles;
pub use saml::{
    SamlApplication, SamlApplicationPatch, SamlBinding, SamlKey, SamlKeyPatch, SamlProvider,
    SamlProviderPatch, SamlSettings, SamlSettingsPatch, SamlSigning, SamlValue,
};
pub use scopes::{Scope, ScopeCatalogue};
pub use settings::{
    ClientDefaults, DiscoveryEndpoints, IssuerMode, PasswordRules, SettingsPatch, TenantSettings, TokenTtls,
    UserStore, UserStorePatch,
};
pub use signing_key::{Activation, Alg, KeySet, KeyState, NewKey, PublicJwk, SigningKey};
pub use sources::directory::{
    Directory, DirectoryPatch, ScimSource, ScimSourcePatch, SetupLink, SetupLinkPatch,
};
pub use sources::organization_sources::NamedSources;
pub use sources::social::{ProviderMfa, SocialKind, SocialProvider, SocialProviderPatch};
pub use sources::source_field::SourceField;
pub use sources::source_keys::{IndexedSource, SourceKey};
pub use sources::source_map::{SourceIter, SourceMap};
pub use sources::{SourceKind, SourceRevisions, source_name};
pub use tenant::{SecretField, Tenant, TenantPatch, TenantStatus};
pub use tenant_role::TenantRole;
pub use terms::TenantTerms;
pub use webhooks::{CollectorFormat, Webhook, WebhookKind};
