//! The claims of an access token.

use hellojohn_domain::login::first_factor::is_impersonation;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// The claim with the clients that act for the user (RFC 8693 §4.1).
pub const ACT_CLAIM: &str = "act";
/// Tells an API that the credential is an API key, or was exchanged for one. Its value is the key's id.
pub const API_KEY_CLAIM: &str = "urn:hellojohn:api_key";

/// The claims of an access token. Unknown claims do no harm, so this release verifies tokens of the next one
/// during a rolling upgrade.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct AccessClaims {
    /// Issuer: `{JWT_ISSUER}`, or `{JWT_ISSUER}/t/{slug}` of a path tenant.
    pub iss: String,
    /// The user's id, or the client_id for client credentials.
    pub sub: String,
    /// Audiences, at least one; written as a plain string when it is one (RFC 7519 §4.1.3).
    #[serde(with = "audience")]
    pub aud: Vec<String>,
    /// The client that the token was issued to (RFC 9068 §2.2).
    pub client_id: String,
    /// Authorised party: the same client, for OpenID relying parties.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub azp: Option<String>,
    /// Granted scopes, separated by spaces.
    #[serde(default)]
    pub scope: String,
    /// Tenant slug; `_system` in a break-glass token.
    pub tid: String,
    /// Session id; absent where nobody is logged in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sid: Option<String>,
    /// Expiry, seconds since the epoch.
    pub exp: i64,
    /// Time of issue, seconds since the epoch.
    pub iat: i64,
    /// Not valid before, seconds since the epoch.
    pub nbf: i64,
    /// Id of the token, for the deny-list.
    pub jti: String,
    /// How the user authenticated (RFC 8176): `pwd`, `otp`, `mfa`, `google`, `refresh`…
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub amr: Vec<String>,
    /// `loa:1`, or `loa:2` with a second factor.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub acr: Option<String>,
    /// When the user logged in, seconds since the epoch (RFC 9470 §6.1).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub auth_time: Option<i64>,
    /// The key to which the token is bound. Absent in a bearer token.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cnf: Option<KeyConfirmation>,
    /// Namespaced extras, such as `urn:hellojohn:sys` of an administrator.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub custom: Option<Map<String, Value>>,
    /// Claims for applications, such as `roles`, when the scope asks for them. Nothing is decided by them here.
    #[serde(flatten)]
    pub rights: Map<String, Value>,
}

/// The claim `cnf` (RFC 9449 §6.1).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyConfirmation {
    /// The thumbprint of a DPoP key (RFC 7638).
    pub jkt: String,
}

impl AccessClaims {
    /// Says in the claim `typ` that this is an access token, as Keycloak does.
    pub fn mark_as_bearer(&mut self) {
        self.rights.insert("typ".to_owned(), Value::from("Bearer"));
    }

    pub(super) fn is_marked_as_bearer(&self) -> bool {
        self.rights.get("typ").and_then(Value::as_str) == Some("Bearer")
    }

    /// The clients that act for the user, the latest first. Only an exchanged token has any. The `act` of an impersonation
    /// names a user.
    pub fn actors(&self) -> impl Iterator<Item = &str> {
        let latest = self.rights.get(ACT_CLAIM).filter(|_| !is_impersonation(&self.amr));
        let chain = std::iter::successors(latest, |act| act.get(ACT_CLAIM));
        chain.map(|act| act.get("sub").and_then(Value::as_str).unwrap_or_default())
    }

    /// The id of the user behind the token of an impersonation.
    pub fn impersonator_id(&self) -> Option<&str> {
        self.rights.get(ACT_CLAIM).filter(|_| is_impersonation(&self.amr))?.get("sub")?.as_str()
    }

    /// Names the client that has exchanged `subject` for this token, before the actors of `subject`.
    pub fn name_actor(&mut self, client_id: &str, subject: &Self) {
        let mut act = Map::from_iter([("sub".to_owned(), Value::from(client_id))]);
        act.extend(subject.rights.get(ACT_CLAIM).map(|earlier| (ACT_CLAIM.to_owned(), earlier.clone())));
        self.rights.insert(ACT_CLAIM.to_owned(), Value::Object(act));
    }

    /// Whether `scope` was granted.
    pub fn has_scope(&self, scope: &str) -> bool {
        self.scope.split(' ').any(|granted| granted == scope)
    }
}

/// `aud` is a string or an array of strings (RFC 7519 §4.1.3).
pub(super) mod audience {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    #[derive(Deserialize)]
    #[serde(untagged)]
    enum OneOrMany {
        One(String),
        Many(Vec<String>),
    }

    pub(super) fn serialize<S: Serializer>(aud: &[String], serializer: S) -> Result<S::Ok, S::Error> {
        match aud {
            [only] => only.serialize(serializer),
            many => many.serialize(serializer),
        }
    }

    pub(in crate::jwt) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Vec<String>, D::Error> {
        Ok(match OneOrMany::deserialize(deserializer)? {
            OneOrMany::One(only) => vec![only],
            OneOrMany::Many(many) => many,
        })
    }
}
