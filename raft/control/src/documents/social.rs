//! Upstream identity providers of a tenant.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::declare::object;
use super::value::{TextRule, choices};
use super::{Patch, SamlProvider, SecretField};
use crate::format::{ACCESS_FORMAT, APPLICATIONS_FORMAT, FIRST_FORMAT, OIDC_FORMAT};
use crate::validate::DocumentErrors;
use crate::{ClientId, Sealed};

/// What protocol an upstream provider speaks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SocialKind {
    /// Google.
    Google,
    /// GitHub (OAuth 2.0 with its own user API).
    Github,
    /// Any OpenID Connect issuer.
    Oidc,
    /// Sign in with Apple.
    Apple,
    /// A plain OAuth 2 server, by its three endpoints.
    Oauth2,
    /// A SAML 2.0 identity provider.
    Saml,
}

choices! {
    SocialKind {
        Google, Github, Oidc,
        Apple since APPLICATIONS_FORMAT, Oauth2 since APPLICATIONS_FORMAT, Saml since APPLICATIONS_FORMAT
    }
}

object! {
    /// An upstream identity provider.
    pub struct SocialProvider in "camelCase", patch SocialProviderPatch<S> {
        /// Protocol; needed for a new provider.
        kind: SocialKind = SocialKind::Google;
        /// Whether people may use it; true unless set.
        enabled: bool = true;
        /// The client id that the provider gave us. For `saml` our entity id: the address of our metadata unless set.
        client_id / "clientId": String [TextRule::Short("123.apps.example")] = String::new();
        /// The client secret that the provider gave us; for Apple the private key in PEM.
        client_secret / "clientSecret": Option<Sealed>
            [(|name| SecretField::SocialClientSecret(name), "secret")] = None, shown "clientSecretSet";
        /// Issuer URL of an `oidc` provider, or the address of a GitHub Enterprise Server or Cloud.
        issuer: Option<String> [TextRule::WebUrl("https://login.example")] = None;
        /// Scopes to ask for.
        scopes: Vec<String> [TextRule::Short("openid")] = Vec::new(), since FIRST_FORMAT;
        /// Clients that offer it; all unless set.
        allowed_clients / "allowedClients": Vec<ClientId> = Vec::new(), since OIDC_FORMAT;
        /// Domains that an account at the provider must belong to (Google's `hd`, else the domain of the verified
        /// address); all unless set.
        hosted_domains / "hostedDomains": Vec<String>
            [TextRule::Domain("acme.example")] = Vec::new(), since OIDC_FORMAT;
        /// Whether a login is linked to an existing account when both have the same verified address; true unless set.
        link_by_email / "linkByEmail": bool = true, since OIDC_FORMAT;
        /// The name on its button and in mails; unless set, the name under which it is listed here.
        display_name / "displayName": Option<String> [TextRule::Short("Acme Login")] = None, since APPLICATIONS_FORMAT;
        /// Domains for whose addresses you vouch, whatever the provider says in `email_verified`. If there are any, all
        /// other addresses of this provider count as unconfirmed.
        trusted_email_domains / "trustedEmailDomains": Vec<String>
            [TextRule::Domain("acme.example")] = Vec::new(), since APPLICATIONS_FORMAT;
        /// The organisations whose people may log in, for an issuer with `{tenantid}` in its name (Microsoft Entra ID).
        /// Their addresses count as unconfirmed.
        organizations: Vec<String>
            [TextRule::Short("9188040d-6c67-4c5b-b112-36a304b66dad")] = Vec::new(), since APPLICATIONS_FORMAT;
        /// Whether confirmed address, name and picture follow the provider at each login; true unless set.
        sync_profile / "syncProfile": bool = true, since APPLICATIONS_FORMAT;
        /// Whether an ID token must repeat our `nonce`; true unless set. A wrong one is always refused.
        require_nonce / "requireNonce": bool = true, since APPLICATIONS_FORMAT;
        /// Whether PKCE is sent; true unless set.
        pkce: bool = true, since APPLICATIONS_FORMAT;
        /// Where people log in; needed for `oauth2`, else that of discovery.
        authorization_endpoint / "authorizationEndpoint": Option<String>
            [TextRule::WebUrl("https://login.example/authorize")] = None, since APPLICATIONS_FORMAT;
        /// Where codes are redeemed; needed for `oauth2`, else that of discovery.
        token_endpoint / "tokenEndpoint": Option<String>
            [TextRule::WebUrl("https://login.example/token")] = None, since APPLICATIONS_FORMAT;
        /// What tells who the person is; needed for `oauth2`, else that of discovery.
        userinfo_endpoint / "userinfoEndpoint": Option<String>
            [TextRule::WebUrl("https://login.example/me")] = None, since APPLICATIONS_FORMAT;
        /// The member of an `oauth2` provider's answer with the person's permanent id, such as `data.id`; `id` unless set.
        subject_member / "subjectMember": Option<String> [TextRule::Short("id")] = None, since APPLICATIONS_FORMAT;
        /// Apple's Team ID. With it and `keyId`, the client secret is made from the key for each login.
        team_id / "teamId": Option<String> [TextRule::Short("A1B2C3D4E5")] = None, since APPLICATIONS_FORMAT;
        /// The id of the key at Apple.
        key_id / "keyId": Option<String> [TextRule::Short("F6G7H8J9K0")] = None, since APPLICATIONS_FORMAT;
        /// Whether the login page has a button for it; true unless set. Without one, people get there by an address in
        /// `hostedDomains` or `trustedEmailDomains`, at every client that has `password`.
        button: bool = true, since APPLICATIONS_FORMAT;
        /// Whether it is the only login method of its users; false unless set. Its users are those who are linked to it, and
        /// those with an email address in `hostedDomains` or `trustedEmailDomains` who are no administrators.
        sso_only / "ssoOnly": bool = false, since ACCESS_FORMAT;
        /// The settings of a `saml` provider.
        saml: Option<SamlProvider> = None, since APPLICATIONS_FORMAT;
    }
}

/// Name of the login with a password, which no upstream provider may have.
const PASSWORD_LOGIN: &str = "password";

type SocialProviders = BTreeMap<String, SocialProvider>;

impl SocialProvider {
    /// Checks what the merged providers no longer show: whether a provider is new, and whether its kind was given.
    pub(super) fn check_patches(
        existing: &SocialProviders,
        patches: &BTreeMap<String, Patch<SocialProviderPatch>>,
        format: u16,
        errors: &mut DocumentErrors,
    ) {
        for (name, patch) in patches {
            let Patch::Set(patch) = patch else { continue };
            let is_new = !existing.contains_key(name);
            if format >= OIDC_FORMAT && name == PASSWORD_LOGIN && is_new {
                let message = "password is the login with a password; choose another name";
                errors.add(format!("settings.socialProviders.{name}"), "invalid_name", message);
            }
            let has_kind = match patch.kind {
                Patch::Keep => !is_new,
                Patch::Clear => false,
                Patch::Set(_) => true,
            };
            if !has_kind {
                let field = format!("settings.socialProviders.{name}.kind");
                let kinds = if format < APPLICATIONS_FORMAT {
                    "github or oidc"
                } else {
                    "github, apple, oidc, oauth2 or saml"
                };
                errors.add(field, "required", format!("must be google, {kinds}"));
            }
        }
    }

    pub(super) fn check_all(providers: &SocialProviders, errors: &mut DocumentErrors) {
        for (name, provider) in providers {
            let field = format!("settings.socialProviders.{name}");
            if !check_name(name, &field, errors) {
                continue;
            }
            if provider.kind == SocialKind::Oidc && provider.issuer.is_none() {
                errors.add(format!("{field}.issuer"), "required", "an oidc provider needs its issuer URL");
            } else {
                provider.check_together(&field, errors);
            }
        }
    }

    /// Rules between members that came with [`APPLICATIONS_FORMAT`]; none refuses an older document.
    fn check_together(&self, field: &str, errors: &mut DocumentErrors) {
        let mut require = |name: &str, value: &Option<String>, why: &str| {
            if value.is_none() {
                errors.add(format!("{field}.{name}"), "required", why);
            }
        };
        if self.kind == SocialKind::Oauth2 {
            let why = "an oauth2 provider needs its three endpoints";
            require("authorizationEndpoint", &self.authorization_endpoint, why);
            require("tokenEndpoint", &self.token_endpoint, why);
            require("userinfoEndpoint", &self.userinfo_endpoint, why);
        }
        if self.team_id.is_some() || self.key_id.is_some() {
            require("teamId", &self.team_id, "teamId and keyId go together");
            require("keyId", &self.key_id, "teamId and keyId go together");
        }
        match (&self.saml, self.kind == SocialKind::Saml) {
            (Some(saml), true) => saml.check_rules(field, errors),
            (None, true) => errors.add(format!("{field}.saml"), "required", "a saml provider needs it"),
            (Some(_), false) => {
                errors.add(format!("{field}.saml"), "invalid_value", "is for the kind saml alone");
            }
            (None, false) => {}
        }
        let member =
            self.subject_member.as_deref().and_then(|path| path.rsplit('.').next()).unwrap_or_default();
        if ["mail", "name", "login"].iter().any(|changing| member.to_ascii_lowercase().ends_with(changing)) {
            let why = "names and addresses pass to other people; name the member with the permanent id";
            errors.add(format!("{field}.subjectMember"), "invalid_name", why);
        }
        if !self.organizations.is_empty() && !self.trusted_email_domains.is_empty() {
            let why = "each of several organisations can name any address; leave this out, or use the issuer of one";
            errors.add(format!("{field}.trustedEmailDomains"), "invalid_domain", why);
        }
    }
}

/// Whether a name can stand in paths.
pub(super) fn check_name(name: &str, field: &str, errors: &mut DocumentErrors) -> bool {
    let plain = |b: u8| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-';
    let is_valid = (1..=32).contains(&name.len()) && name.bytes().all(plain);
    if !is_valid {
        errors.add(field, "invalid_name", "must be 1 to 32 of a-z, 0-9 and '-'");
    }
    is_valid
}
