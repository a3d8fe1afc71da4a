//! Reports each field that is set, and that the import neither reads nor knows to be harmless.
//!
//! The lists are separated by commas. `prefix*` stands for several fields. `name=value` is harmless only with that value.

use serde_json::Value;

use super::RealmConversion;
use super::clients::BUILT_IN_CLIENTS;
use super::clients::saml::is_saml;
use super::export::{entries, list, text};

/// Other modules convert or report these.
const REALM_READ: &str = "realm, displayName, enabled, attributes, components, users, federatedUsers, groups, roles, \
    defaultRole, defaultGroups, clients, clientScopes, defaultDefaultClientScopes, defaultOptionalClientScopes, \
    scopeMappings, clientScopeMappings, identityProviders, identityProviderMappers, authenticationFlows, \
    authenticatorConfig, requiredActions, browserFlow, registrationFlow, firstBrokerLoginFlow, registrationAllowed, \
    verifyEmail, resetPasswordAllowed, passwordPolicy, smtpServer, defaultSignatureAlgorithm, accessTokenLifespan, \
    rememberMe, ssoSessionIdleTimeoutRememberMe, ssoSessionMaxLifespanRememberMe, \
    ssoSessionMaxLifespan, ssoSessionIdleTimeout, offlineSessionIdleTimeout, clientSessionMaxLifespan, \
    clientSessionIdleTimeout, clientOfflineSessionMaxLifespan, clientOfflineSessionIdleTimeout, loginTheme, emailTheme, \
    accountTheme, localizationTexts, eventsEnabled, bruteForceProtected, organizations, organizationsEnabled, \
    clientPolicies, frontendUrl";
/// Most are details of a feature whose loss is reported. Older exports repeat some among the realm's attributes.
const REALM_HARMLESS: &str = "id, keycloakVersion, displayNameHtml, adminTheme, darkMode, notBefore, sslRequired, \
    requiredCredentials, revokeRefreshToken, refreshTokenMaxReuse, offlineSessionMaxLifespan, \
    accessTokenLifespanForImplicitFlow, \
    registrationEmailAsUsername, editUsernameAllowed, duplicateEmailsAllowed, userProfileEnabled, bruteForceStrategy, \
    permanentLockout, failureFactor, maxFailureWaitSeconds, maxDeltaTimeSeconds, maxTemporaryLockouts, \
    minimumQuickLoginWaitSeconds, quickLoginCheckMilliSeconds, waitIncrementSeconds, otpPolicy*, \
    otpSupportedApplications, realmReusableOtpCode, webAuthnPolicy*, browserSecurityHeaders, _browser_header.*, \
    eventsListeners, eventsExpiration, enabledEventTypes, adminEvents*, clientProfiles, ciba*, parRequestUriLifespan, \
    oauth2DevicePollingInterval, privateKey, publicKey, certificate, codeSecret, dockerAuthenticationFlow, \
    loginWithEmailAllowed=true, accessCodeLifespan=60, accessCodeLifespanLogin=1800, accessCodeLifespanUserAction=300, \
    actionTokenGeneratedByAdminLifespan=43200, actionTokenGeneratedByUserLifespan=300, oauth2DeviceCodeLifespan=600, \
    directGrantFlow=direct grant, resetCredentialsFlow=reset credentials, clientAuthenticationFlow=clients";
const COMPONENTS: &str = "org.keycloak.keys.KeyProvider, org.keycloak.storage.UserStorageProvider, \
    org.keycloak.userprofile.UserProfileProvider, org.keycloak.services.clientregistration.policy.*";

const CLIENT_READ: &str = "clientId, name, enabled, protocol, secret, clientAuthenticatorType, publicClient, bearerOnly, \
    consentRequired, standardFlowEnabled, implicitFlowEnabled, directAccessGrantsEnabled, serviceAccountsEnabled, \
    authorizationServicesEnabled, frontchannelLogout, fullScopeAllowed, rootUrl, baseUrl, redirectUris, webOrigins, \
    attributes, protocolMappers, defaultClientScopes, optionalClientScopes, authenticationFlowBindingOverrides";
const CLIENT_HARMLESS: &str = "id, description, access, adminUrl, alwaysDisplayInConsole, authorizationSettings, \
    nodeReRegistrationTimeout, registeredNodes, notBefore, surrogateAuthRequired";
const CLIENT_ATTRIBUTES_READ: &str = "access.token.lifespan, client.session.max.lifespan, client.session.idle.timeout, \
    client.offline.session.max.lifespan, client.offline.session.idle.timeout, client.secret.expiration.time, \
    pkce.code.challenge.method, use.refresh.tokens, oauth2.device.authorization.grant.enabled, oidc.ciba.grant.enabled, \
    standard.token.exchange.enabled, minimum.acr.value, post.logout.redirect.uris, backchannel.logout.url, logoUri, \
    policyUri, tosUri, dpop.bound.access.tokens, tls.client.certificate.bound.access.tokens, \
    require.pushed.authorization.requests, request.object.required, id.token.signed.response.alg, \
    access.token.signed.response.alg, id.token.encrypted.response.*, user.info.encrypted.response.*, \
    user.info.response.signature.alg";
const CLIENT_ATTRIBUTES_HARMLESS: &str = "client.secret.creation.time, backchannel.logout.session.required, \
    frontchannel.logout.*, display.on.consent.screen, consent.screen.text, exclude.session.state.from.auth.response, \
    oauth2.device.polling.interval, oauth2.device.code.lifespan=600, realm_client";
const OIDC_ATTRIBUTES_HARMLESS: &str = "saml*";
const SAML_ATTRIBUTES_READ: &str = "saml_assertion_consumer_url_post, saml_assertion_consumer_url_redirect, \
    saml_single_logout_service_url_post, saml_single_logout_service_url_redirect, saml_name_id_format, \
    saml_force_name_id_format, saml_idp_initiated_sso_url_name, saml.server.signature, saml.assertion.signature, \
    saml.client.signature, saml.signing.certificate, saml.encrypt, saml.artifact.binding, saml.onetimeuse.condition, \
    saml.force.post.binding, minimum.acr.value";
const SAML_ATTRIBUTES_HARMLESS: &str = "saml.authnstatement, saml.signing.private.key, saml.encryption.*, \
    saml.artifact.binding.identifier, saml.server.signature.keyinfo.*, saml.signature.algorithm=RSA_SHA256, \
    saml_signature_canonicalization_method=http://www.w3.org/2001/10/xml-exc-c14n#, post.logout.redirect.uris, \
    use.refresh.tokens";

const USER: &str = "id, username, enabled, email, emailVerified, firstName, lastName, attributes, createdTimestamp, \
    credentials, totp, requiredActions, realmRoles, clientRoles, groups, federatedIdentities, federationLink, \
    serviceAccountClientId, clientConsents, disableableCredentialTypes, notBefore, access, origin";
const GROUP: &str = "id, name, description, path, parentId, attributes, realmRoles, clientRoles, subGroups, \
    subGroupCount, access";
const ORGANIZATION: &str =
    "id, name, alias, enabled, description, attributes, domains, members, identityProviders, groups";
const ROLE: &str = "id, name, description, composite, composites, clientRole, containerId";
const SCOPE: &str = "id, name, description, protocol, attributes, protocolMappers";
const SCOPE_ATTRIBUTES: &str = "include.in.token.scope, include.in.openid.provider.metadata, \
    display.on.consent.screen, consent.screen.text, gui.order";
/// The realm's roles, and the parts of a composite role.
const ROLE_LISTS: &str = "realm, client";

impl RealmConversion<'_> {
    pub(super) fn note_unread_fields(&mut self) {
        let realm = self.realm;
        self.note_unread("the realm", "", realm, &[REALM_READ, REALM_HARMLESS]);
        self.note_unread("the realm", "attributes.", &realm["attributes"], &[REALM_READ, REALM_HARMLESS]);
        self.note_unread("the realm", "components.", &realm["components"], &[COMPONENTS]);
        self.note_unread("the realm", "roles.", &realm["roles"], &[ROLE_LISTS]);
        for client in list(&realm["clients"]) {
            let id = text(&client["clientId"]);
            if self.result.clients.contains_key(self.roles.client_id(id)) && !BUILT_IN_CLIENTS.contains(&id) {
                let known = if is_saml(client) {
                    [SAML_ATTRIBUTES_READ, SAML_ATTRIBUTES_HARMLESS, CLIENT_ATTRIBUTES_HARMLESS]
                } else {
                    [CLIENT_ATTRIBUTES_READ, OIDC_ATTRIBUTES_HARMLESS, CLIENT_ATTRIBUTES_HARMLESS]
                };
                let prefix = format!("{id}: ");
                self.note_unread("clients", &prefix, client, &[CLIENT_READ, CLIENT_HARMLESS]);
                self.note_unread("clients", &prefix, &client["attributes"], &known);
            }
        }
        for user in list(&realm["users"]) {
            self.note_unread("users", "", user, &[USER]);
        }
        for organization in list(&realm["organizations"]) {
            self.note_unread("organizations", "", organization, &[ORGANIZATION]);
        }
        let mut groups: Vec<&Value> = list(&realm["groups"]).collect();
        while let Some(group) = groups.pop() {
            self.note_unread("groups", "", group, &[GROUP]);
            groups.extend(list(&group["subGroups"]));
        }
        let of_clients = entries(&realm["roles"]["client"]).flat_map(|(_, roles)| list(roles));
        for role in list(&realm["roles"]["realm"]).chain(of_clients) {
            self.note_unread("roles", "", role, &[ROLE]);
            self.note_unread("roles", "composites.", &role["composites"], &[ROLE_LISTS]);
        }
        for scope in list(&realm["clientScopes"]) {
            let prefix = format!("{}: ", text(&scope["name"]));
            self.note_unread("client scopes", &prefix, scope, &[SCOPE]);
            self.note_unread("client scopes", &prefix, &scope["attributes"], &[SCOPE_ATTRIBUTES]);
        }
    }

    /// The note has no values, because an unknown field can hold a secret.
    pub(super) fn note_unread(&mut self, owner: &str, prefix: &str, object: &Value, known: &[&str]) {
        for (name, _) in entries(object).filter(|(name, value)| !is_accounted_for(name, value, known)) {
            self.note(
                &format!("{prefix}{name}"),
                &format!("Fields of {owner} are left out, because the import does not read them."),
                "Check in Keycloak whether you rely on them.",
            );
        }
    }
}

fn is_accounted_for(name: &str, value: &Value, known: &[&str]) -> bool {
    let written = || value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    for entry in known.iter().flat_map(|names| names.split(',')).map(str::trim) {
        if entry == name || entry.strip_suffix('*').is_some_and(|prefix| name.starts_with(prefix)) {
            return true;
        }
        if let Some(usual) = entry.strip_prefix(name).and_then(|rest| rest.strip_prefix('=')) {
            return value.is_null() || written() == usual;
        }
    }
    ["null", "", "false", "0", "[]", "{}"].contains(&written().as_str())
}
