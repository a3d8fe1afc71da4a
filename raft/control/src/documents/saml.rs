//! SAML 2.0: a tenant's keys, the identity providers that it trusts, and the applications that trust it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::claim_source::refuse_hook_sources;
use super::declaration::declare::object;
use super::declaration::value::{TextRule, choices};
use super::{SamlSource, SecretField};
use crate::Sealed;
use crate::format::ACCESS_FORMAT;
use crate::validate::DocumentErrors;

object! {
    /// A key for SAML. It is not published in a JWKS. It is never rotated automatically, because the other side pins
    /// its certificate.
    pub struct SamlKey in "camelCase", patch SamlKeyPatch<S> {
        /// The key's certificate, in PEM. If a new key has none, hellojohn generates the key and its certificate.
        RecentLogin certificate: Option<String> [TextRule::Long("-----BEGIN CERTIFICATE-----")] = None;
        /// The RSA private key of the certificate, in PEM.
        RecentLogin private_key / "privateKey": Option<Sealed>
            [(|name| SecretField::SamlKey(name), "-----BEGIN PRIVATE KEY-----")] = None, shown "privateKeySet";
    }
}

object! {
    /// The tenant's SAML keys.
    pub struct SamlSettings in "camelCase", patch SamlSettingsPatch<S> {
        /// The SAML keys, by name. The metadata lists all of them. `{"next": {}}` generates a key with the name `next`.
        RecentLogin keys: BTreeMap<String, SamlKey> = BTreeMap::new();
        /// The name of the key that signs.
        RecentLogin active_key / "activeKey": Option<String> [TextRule::Short("first")] = None;
    }
}

object! {
    /// A SAML identity provider (IdP).
    pub struct SamlProvider in "camelCase", patch SamlProviderPatch {
        /// The identity provider's metadata, as XML. It sets `entityId`, `ssoUrl`, `sloUrl` and `certificate`. The XML
        /// itself is not stored.
        RecentLogin metadata: Option<String> [TextRule::File("<EntityDescriptor …>")] = None;
        /// The URL of the identity provider's metadata. It is fetched every hour. It supplies `entityId`, `ssoUrl`,
        /// `sloUrl` and `certificate`.
        RecentLogin metadata_url / "metadataUrl": Option<String>
            [TextRule::WebUrl("https://idp.example/metadata")] = None;
        /// The entity ID of the identity provider.
        RecentLogin entity_id / "entityId": Option<String> [TextRule::Short("https://idp.example")] = None;
        /// The identity provider's single sign-on (SSO) URL.
        RecentLogin sso_url / "ssoUrl": Option<String> [TextRule::WebUrl("https://idp.example/sso")] = None;
        /// How login requests reach `ssoUrl`. Metadata supplies it. Default: `redirect`.
        RecentLogin sso_binding / "ssoBinding": SamlBinding = SamlBinding::Redirect, since ACCESS_FORMAT;
        /// The identity provider's single logout URL, for the redirect binding.
        RecentLogin slo_url / "sloUrl": Option<String> [TextRule::WebUrl("https://idp.example/slo")] = None;
        /// The URL for responses to the identity provider's logout requests. Metadata supplies it. Default: `sloUrl`.
        RecentLogin slo_response_url / "sloResponseUrl": Option<String>
            [TextRule::WebUrl("https://idp.example/slo/done")] = None, since ACCESS_FORMAT;
        /// The identity provider's signing certificates, in PEM.
        RecentLogin certificate: Option<String> [TextRule::Long("-----BEGIN CERTIFICATE-----")] = None;
        /// The attribute that holds the user's permanent ID. Default: the NameID.
        RecentLogin subject_attribute / "subjectAttribute": Option<String> [TextRule::Short("objectGUID")] = None;
        /// The attribute that holds the email address. By default, the common attribute names are tried.
        RecentLogin email_attribute / "emailAttribute": Option<String> [TextRule::Short("mail")] = None;
        /// The attribute that holds the given name. By default, the common attribute names are tried.
        RecentLogin given_name_attribute / "givenNameAttribute": Option<String> [TextRule::Short("givenName")] = None;
        /// The attribute that holds the family name. By default, the common attribute names are tried.
        RecentLogin family_name_attribute / "familyNameAttribute": Option<String> [TextRule::Short("sn")] = None;
        /// The attribute that holds the groups. By default, the common attribute names are tried.
        RecentLogin groups_attribute / "groupsAttribute": Option<String> [TextRule::Short("groups")] = None;
        /// Maps a group to the role that its users get, such as `{"Finance": "finance"}`.
        RecentLogin group_roles / "groupRoles": BTreeMap<String, String> [TextRule::Short("staff")] = BTreeMap::new();
        /// The client that the tile in the identity provider's portal opens. Default: the client that lists this
        /// provider, if there is exactly one.
        RecentLogin portal_client / "portalClient": Option<String> [TextRule::Short("web")] = None, since ACCESS_FORMAT;
        /// Whether hellojohn's metadata offers the identity provider a key for encryption. Default: true.
        RecentLogin offer_encryption / "offerEncryption": bool = true, since ACCESS_FORMAT;
    }
}

/// How a browser carries a request.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SamlBinding {
    /// In the query of a redirect.
    #[default]
    Redirect,
    /// In a form.
    Post,
}

/// What a NameID is made of. Only some of these are valid. Logs hold commands that were refused for the others.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SamlValue {
    /// The id of the account.
    Id,
    /// The email address.
    Email,
    /// The username.
    Username,
    /// The given name.
    GivenName,
    /// The family name.
    FamilyName,
    /// Both names.
    Name,
    /// The roles, without those that begin with `sys:`.
    Roles,
    /// How the user has logged in, as in the claim `amr`.
    Amr,
    /// A new random name at each login; for `name_id` only.
    Transient,
}

/// What is signed of an answer to an application.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SamlSigning {
    /// The assertion.
    Assertion,
    /// The response around it.
    Response,
    /// Both.
    Both,
}

choices! {
    SamlBinding { Redirect, Post }
    SamlValue { Id, Email, Username, GivenName, FamilyName, Name, Roles, Amr since ACCESS_FORMAT, Transient }
    SamlSigning { Assertion, Response, Both }
}

object! {
    /// A SAML service provider (SP).
    pub struct SamlApplication in "snake_case", patch SamlApplicationPatch {
        /// The service provider's metadata, as XML. It sets `entity_id`, `acs_urls`, `slo_url` and `certificate`. The
        /// XML itself is not stored.
        RecentLogin metadata: Option<String> [TextRule::File("<EntityDescriptor …>")] = None;
        /// The entity ID of the service provider. Required.
        RecentLogin entity_id / "entityId": String [TextRule::Short("https://app.example.com/saml")] = String::new();
        /// The URL of the service provider's metadata. It is fetched every hour. It supplies `acs_urls`, `slo_url` and
        /// `certificate`.
        RecentLogin metadata_url / "metadataUrl": Option<String>
            [TextRule::WebUrl("https://app.example.com/saml/metadata")] = None;
        /// The assertion consumer service (ACS) URLs, to which assertions may be posted. The first is used unless a
        /// request names another.
        RecentLogin acs_urls / "acsUrls": Vec<String>
            [TextRule::WebUrl("https://app.example.com/saml/acs")] = Vec::new();
        /// Maps the index by which a request names an ACS to one of `acs_urls`. Metadata supplies it.
        RecentLogin acs_indexes / "acsIndexes": BTreeMap<String, String>
            [TextRule::WebUrl("https://app.example.com/saml/acs")] = BTreeMap::new(), since ACCESS_FORMAT;
        /// The service provider's single logout URL, for the redirect binding. It also applies when the metadata has no
        /// such URL.
        RecentLogin slo_url / "sloUrl": Option<String> [TextRule::WebUrl("https://app.example.com/saml/slo")] = None;
        /// The URL for responses to the service provider's logout requests. Metadata supplies it. Default: `slo_url`.
        RecentLogin slo_response_url / "sloResponseUrl": Option<String>
            [TextRule::WebUrl("https://app.example.com/saml/slo/done")] = None, since ACCESS_FORMAT;
        /// The service provider's signing certificates, in PEM. If they are set, its logout requests must be signed.
        RecentLogin certificate: Option<String> [TextRule::Long("-----BEGIN CERTIFICATE-----")] = None;
        /// The value that identifies the user in the NameID: `id`, `email`, `username` or `transient`. Default: `id`.
        RecentLogin name_id / "nameId": SamlValue = SamlValue::Id;
        /// Whether a user's attribute `preferred_username` replaces the username, as in OpenID Connect. New clients get
        /// `true`. A change renames those users at the service provider.
        RecentLogin use_preferred_username / "usePreferredUsername": bool = false, since ACCESS_FORMAT;
        /// Whether the assertion, the response or both are signed. Default: `both`.
        RecentLogin sign: SamlSigning = SamlSigning::Both;
        /// The attributes that the service provider receives, by name. Each has the source of a claim, such as
        /// `custom.department`, or `amr`. Default: `email`, `firstName`, `lastName`, `displayName` and `roles`.
        RecentLogin attributes: BTreeMap<String, SamlSource> = BTreeMap::new();
        /// Whether the default attributes are sent while `attributes` is empty. Default: true.
        RecentLogin default_attributes / "defaultAttributes": bool = true, since ACCESS_FORMAT;
        /// Attributes with the same value for every user, such as `{"company": "Acme"}`.
        RecentLogin fixed_attributes / "fixedAttributes": BTreeMap<String, String>
            [TextRule::Short("Acme")] = BTreeMap::new(), since ACCESS_FORMAT;
        /// Attributes with a value for each group or role of the user, such as `{"level": {"finance": "Approver"}}`.
        RecentLogin role_attributes / "roleAttributes": BTreeMap<String, BTreeMap<String, String>>
            [TextRule::Short("Approver")] = BTreeMap::new(), since ACCESS_FORMAT;
        /// Whether a request for another NameID format or authentication context gets an error status. By default, it
        /// gets the usual assertion.
        RecentLogin strict_requests / "strictRequests": bool = false, since ACCESS_FORMAT;
    }
}

impl SamlSettings {
    pub(super) fn check_rules(&self, errors: &mut DocumentErrors) {
        if self.active_key.as_ref().is_some_and(|name| !self.keys.contains_key(name)) {
            errors.add("settings.saml.activeKey", "invalid_value", "must name one of keys");
        }
    }
}

impl SamlProvider {
    pub(super) fn check_rules(&self, field: &str, errors: &mut DocumentErrors) {
        let members =
            [("entityId", &self.entity_id), ("ssoUrl", &self.sso_url), ("certificate", &self.certificate)];
        for (name, _) in members.iter().filter(|(_, value)| value.is_none() && self.metadata_url.is_none()) {
            errors.add(format!("{field}.saml.{name}"), "required", "is needed without metadataUrl");
        }
    }
}

impl SamlApplication {
    pub(super) fn check_rules(&self, errors: &mut DocumentErrors) {
        if self.acs_urls.is_empty() && self.metadata_url.is_none() {
            errors.add("saml.acs_urls", "required", "is needed without metadata_url");
        }
        let names = [SamlValue::Id, SamlValue::Email, SamlValue::Username, SamlValue::Transient];
        if !names.contains(&self.name_id) {
            errors.add("saml.name_id", "invalid_value", "must be id, email, username or transient");
        }
        if self.attributes.values().any(|value| *value == SamlSource::Transient) {
            errors.add("saml.attributes", "invalid_value", "transient is for name_id only");
        }
        let claims = self.attributes.iter().filter_map(|(name, source)| match source {
            SamlSource::Claim(claim) => Some((name, claim)),
            SamlSource::Amr | SamlSource::Transient => None,
        });
        refuse_hook_sources(claims, "saml.attributes", errors);
    }
}
