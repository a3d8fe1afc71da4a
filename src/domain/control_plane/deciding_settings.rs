//! The settings of a tenant and of a client that can decide who gets in. Outbound SCIM and the predictions of a change read
//! all users only when one of them changes.
//!
//! Every field counts unless it is cleared here. So a new field can cost needless work, but never hide an effect.

use hellojohn_control::documents::{
    Client, Directory, LoginLevel, LoginRequirement, SocialProvider, SourceKind, Tenant, TenantSettings,
};

use super::config_warnings::GOOGLE;
use crate::applications::client_kind::is_service;

macro_rules! clear {
    ($document:ident: $($field:ident)+) => {
        $($document.$field = Default::default();)+
    };
}

/// The provider, the directory and the SCIM source with one name, each with its id.
pub type DecidingSources = (Option<(String, SocialProvider)>, Option<(String, Directory)>, Option<String>);

/// Without its sources and its targets of outbound SCIM.
pub fn deciding_tenant(tenant: &Tenant) -> Tenant {
    let mut tenant = tenant.clone();
    clear!(tenant: name revision updated_at source_revisions);
    let settings: &mut TenantSettings = &mut tenant.settings;
    clear!(settings: social_providers directories scim_sources provisioning);
    clear!(settings: issuer_mode issuer_override public_url discovery_endpoints signing_algs tokens pushed_requests);
    clear!(settings: password_policy branding texts terms smtp sms sessions saml setup_links workload_issuers);
    clear!(settings: self_registration registration_domains self_deletion self_email_change client_defaults);
    clear!(settings: managed_by_files budgets audit attributes apis events webhooks hooks bot_protection);
    if let Some(organizations) = &mut settings.organizations {
        clear!(organizations: owners_edit owners_delete owners_make_keys manage_scope self_service_sso);
        for role in organizations.roles.values_mut() {
            clear!(role: description manages lists_members);
        }
    }
    if let Some(passkeys) = &mut settings.passkeys {
        clear!(passkeys: origins);
    }
    if let Some(logins) = &mut settings.logins {
        clear!(logins: sign_up_by_code);
    }
    for group in settings.groups.values_mut() {
        clear!(group: description approvers approval_seconds);
    }
    tenant
}

pub fn deciding_client(client: &Client) -> Client {
    let mut client = client.clone();
    clear!(client: name version revision updated_at secrets jwks);
    clear!(client: logo_uri client_uri policy_uri tos_uri initiate_login_uri branding);
    clear!(client: redirect_uris post_logout_redirect_uris allowed_origins response_modes);
    clear!(client: backchannel_logout_uri backchannel_logout_session_required);
    clear!(client: access_ttl_seconds refresh_ttl_seconds require_consent first_party factor_api require_pkce);
    clear!(client: rotate_refresh_tokens accept_previous_refresh_token id_token_on_refresh impersonation);
    clear!(client: scopes default_scopes claims claim_sources service_claims service_roles);
    if let Some(access) = &mut client.access {
        clear!(access: contact);
    }
    client
}

/// What a source maps is left out, because it is stored with the source's users.
pub fn deciding_sources(tenant: &Tenant, name: &str) -> DecidingSources {
    let provider = tenant.settings.social_providers.get(name).cloned().map(|mut provider| {
        clear!(provider: display_name client_id client_secret issuer scopes saml team_id key_id);
        clear!(provider: authorization_endpoint token_endpoint userinfo_endpoint require_nonce pkce);
        clear!(provider: sync_profile groups_claim group_roles attributes native_client_ids);
        clear!(provider: backchannel_logout rp_initiated_logout);
        (tenant.source_id(SourceKind::Provider, name), provider)
    });
    let directory = tenant.settings.directories.get(name).cloned().map(|mut directory| {
        clear!(directory: server ca base_dn bind_dn bind_password group_roles attributes);
        clear!(directory: user_search_base user_search_filter group_search_base group_search_filter);
        (tenant.source_id(SourceKind::Directory, name), directory)
    });
    // A SCIM source is no login method. Its roles count while it exists, and an organization's gives none of the tenant.
    let scim = tenant.settings.scim_sources.get(name).filter(|source| source.organization.is_none());
    let scim = scim.map(|_| tenant.source_id(SourceKind::Scim, name));
    (provider, directory, scim)
}

/// Whether this change of a tenant can let an existing user in, or keep one out.
pub fn tenant_change_decides(before: &Tenant, after: &Tenant) -> bool {
    let mut names = before.settings.changed_sources(&after.settings);
    names.extend(before.sources_with_other_ids(after));
    tenant_for_login(before) != tenant_for_login(after)
        || names.iter().any(|name| source_change_decides(before, after, name))
}

/// The same for a change of a client.
pub fn client_change_decides(before: &Client, after: &Client) -> bool {
    is_service(before) != is_service(after) || client_for_login(before) != client_for_login(after)
}

/// What is left for a new login in a browser, with a second factor and from an allowed network.
fn tenant_for_login(tenant: &Tenant) -> Tenant {
    let mut tenant = deciding_tenant(tenant);
    let settings = &mut tenant.settings;
    settings.require = settings.require.take().filter(demands_passkey);
    let logins = settings.logins.get_or_insert_default();
    clear!(logins: username mail_code_after_password require_mfa two_factor_roles);
    if let Some(organizations) = &mut settings.organizations {
        clear!(organizations: roles default_role self_creation);
    }
    for group in settings.groups.values_mut() {
        clear!(group: default);
    }
    tenant
}

fn client_for_login(client: &Client) -> Client {
    let mut client = deciding_client(client);
    client.require = client.require.take().filter(demands_passkey);
    clear!(client: two_factor_roles default_max_age grant_types saml proxy exceptions password_api);
    clear!(client: require_pushed_requests require_dpop refresh_cookie ends_with_session api_key_max_days);
    clear!(client: id_token_signed_response_alg access_token_signed_response_alg keycloak_profile visible_groups);
    clear!(client: resources default_audiences only_listed_scopes admin_role);
    client
}

/// A user can set up a second factor at any login, but a passkey only while the tenant has them.
fn demands_passkey(rule: &LoginRequirement) -> bool {
    rule.level == LoginLevel::Passkey
}

/// No user is linked to a new source yet.
fn source_change_decides(before: &Tenant, after: &Tenant, name: &str) -> bool {
    let (old_provider, old_directory, old_scim) = deciding_sources(before, name);
    let (provider, directory, scim) = deciding_sources(after, name);
    let by_provider = match (old_provider, provider) {
        // It can hide the installation's Google, or take over the users of its domains.
        (None, Some((_, new))) => name == GOOGLE || (new.enabled && new.sso_only) || new.is_enforced(),
        (old, new) => old != new,
    };
    let by_directory = match (old_directory, directory) {
        (None, _) => false,
        (Some((old_id, old)), Some((id, new))) if old_id == id && !old.enabled && !new.enabled => false,
        (old, new) => old != new,
    };
    by_provider || by_directory || (old_scim.is_some() && old_scim != scim)
}
