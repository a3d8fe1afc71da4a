//! Signing keys, and the change of the master keys.

use hellojohn_control::documents::{Alg, KeyState, PublicJwk, SigningKey};
use hellojohn_control::{Kid, Timestamp, limits};
use hellojohn_crypto::secret::SecretString;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Auth;
use crate::operation::operations;
use crate::parameter::{CONSISTENCY, IDEMPOTENCY_KEY, MIN_INDEX, SLUG};
use crate::request::{OptionalJson, RequiredJson};
use crate::response::{APPLIED_INDEX, REPLAYED, ResponseSpec, body};
use crate::schema::{MaybeTimeSchema, expose};

const KEYS: ResponseSpec = body("All keys. There is always one page.").headers(&[APPLIED_INDEX]);
const ROTATED_KEY: ResponseSpec =
    body("The new key, and the keys that it replaces.").headers(&[APPLIED_INDEX, REPLAYED]);

operations! {
    /// List the signing keys of the global issuer
    ListGlobalKeys() = Get "/v1/admin/keys" {
        tag: "keys", plane: Control, guard: Auth::Admin,
        parameters: [CONSISTENCY, MIN_INDEX],
        response: SigningKeyPage,
        statuses: [200: KEYS],
    }

    /// Encrypt the stored secrets with the primary master keys
    ///
    /// One request works for about a second. Repeat it with `next_cursor` as `cursor`, until that is `null`. Every
    /// request can be repeated. All cluster members must run with the same primary master keys, and the leader needs
    /// the former keys as secondary keys.
    ResealSecrets() = Post "/v1/admin/keys/reseal" {
        tag: "keys", plane: Control, guard: Auth::Admin,
        request: OptionalJson<ResealRequest>,
        response: ResealStep,
        statuses: [200: body("What this request did.").headers(&[APPLIED_INDEX])],
        codes: [MasterKeysNotReady, UpgradePending, TenantDbError],
    }

    /// Rotate the signing key of the global issuer
    ///
    /// The new key is published first. When all nodes that answer have it, it replaces the old one. During that time
    /// another rotation of the same algorithm is answered with 409 `rotation_pending`.
    RotateGlobalKeys() = Post "/v1/admin/keys/rotate" {
        tag: "keys", plane: Control, guard: Auth::Admin,
        parameters: [IDEMPOTENCY_KEY],
        request: OptionalJson<RotationOptions>,
        response: RotatedKey,
        statuses: [200: ROTATED_KEY],
        codes: [RotationPending, LimitReached, UpgradePending],
    }

    /// Import a signing key for the global issuer
    ///
    /// A rotation to the given key. Anyone with a copy of that key can administer the installation until the key is
    /// retired.
    ImportGlobalKey() = Post "/v1/admin/keys/import" {
        tag: "keys", plane: Control, guard: Auth::Admin,
        parameters: [IDEMPOTENCY_KEY],
        request: RequiredJson<KeyImport>,
        response: RotatedKey,
        statuses: [200: ROTATED_KEY],
        codes: [RotationPending, LimitReached, UpgradePending],
    }

    /// List the signing keys of a tenant
    ListTenantKeys(slug: SLUG) = Get "/v1/admin/tenants/{slug}/keys" {
        tag: "keys", plane: Control, guard: Auth::READ,
        parameters: [CONSISTENCY, MIN_INDEX],
        response: SigningKeyPage,
        statuses: [200: KEYS],
        codes: [TenantNotFound],
    }

    /// Rotate the signing key of a tenant
    ///
    /// As for the global issuer. The tenant must use path mode (else 404 `issuer_mode_global`).
    RotateTenantKeys(slug: SLUG) = Post "/v1/admin/tenants/{slug}/keys/rotate" {
        tag: "keys", plane: Control, guard: Auth::MANAGE,
        parameters: [IDEMPOTENCY_KEY],
        request: OptionalJson<RotationOptions>,
        response: RotatedKey,
        statuses: [200: ROTATED_KEY],
        codes: [TenantNotFound, IssuerModeGlobal, RotationPending, LimitReached, UpgradePending],
    }

    /// Import a signing key for a tenant
    ///
    /// A rotation to the given key. The tenant must use path mode. A key that another issuer has is refused.
    ImportTenantKey(slug: SLUG) = Post "/v1/admin/tenants/{slug}/keys/import" {
        tag: "keys", plane: Control, guard: Auth::Admin,
        parameters: [IDEMPOTENCY_KEY],
        request: RequiredJson<KeyImport>,
        response: RotatedKey,
        statuses: [200: ROTATED_KEY],
        codes: [TenantNotFound, IssuerModeGlobal, RotationPending, LimitReached, UpgradePending],
    }
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SigningKeyPage {
    pub items: Vec<ShownKey>,
    // The state machine limits the number of keys, so there is always one page.
    pub next_cursor: (),
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "SigningKey")]
pub struct ShownKey {
    pub kid: Kid,
    pub alg: Alg,
    pub state: KeyState,
    pub public_jwk: PublicJwk,
    pub not_before: Timestamp,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retire_at: Option<Timestamp>,
    pub created_at: Timestamp,
}

impl From<&SigningKey> for ShownKey {
    fn from(key: &SigningKey) -> Self {
        let SigningKey {
            kid,
            alg,
            public_jwk,
            private_key: _,
            state,
            not_before,
            activation: _,
            retire_at,
            created_at,
        } = key;
        Self {
            kid: kid.clone(),
            alg: *alg,
            state: *state,
            public_jwk: public_jwk.clone(),
            not_before: *not_before,
            retire_at: *retire_at,
            created_at: *created_at,
        }
    }
}

#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[schemars(rename = "Rotation", rename_all = "camelCase")]
pub struct RotationOptions {
    /// How long the old key stays published. With 0, it is removed at once. The default is
    /// `KEY_ROTATION_GRACE_SECONDS`. Without that setting, the key stays until its tokens expire, or for 60 seconds if
    /// `activate` is `now`.
    #[schemars(range(max = limits::GRACE_SECONDS))]
    pub grace_seconds: Option<u32>,
    /// How long the new key is published before it is used for signing.
    #[schemars(range(max = limits::GRACE_SECONDS), extend("x-default" = 0))]
    pub prepublish_seconds: u32,
    /// `now`: do not wait for the other nodes. For use after a key was stolen.
    #[schemars(extend("x-default" = ActivationTime::default()))]
    pub activate: ActivationTime,
    /// Default: every algorithm that the keys sign with. The answer is about the first.
    pub alg: Option<Alg>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(inline)]
pub enum ActivationTime {
    // When every node that responds has the key, and its pre-publication is over.
    #[default]
    WhenVisible,
    Now,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename_all = "camelCase")]
pub struct KeyImport {
    /// A private key, Ed25519 or RSA with 2048 to 4096 bits. Give PKCS#8 or PKCS#1 as PEM or Base64, or the text of a
    /// JWK.
    #[serde(serialize_with = "expose")]
    #[schemars(with = "String", extend("example" = "MIIEvQIBADANBgkq..."))]
    pub key: SecretString,
    /// The id under which applications know the key. It is required unless the JWK has one.
    #[schemars(with = "Option<Kid>")]
    pub kid: Option<String>,
    /// How long the replaced key stays published, as in a rotation.
    pub grace_seconds: Option<u32>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct RotatedKey {
    pub kid: Kid,
    pub alg: Alg,
    pub state: KeyState,
    pub retiring: Vec<RetiringKey>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct RetiringKey {
    pub kid: Kid,
    #[schemars(with = "MaybeTimeSchema")]
    pub retire_at: Option<Timestamp>,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ResealRequest {
    /// The `next_cursor` of the previous response.
    #[schemars(extend("example" = "WyJhIl0"))]
    pub cursor: Option<String>,
    /// Whether to leave values that no master key decrypts.
    #[schemars(extend("x-default" = false))]
    pub skip_unreadable: bool,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct ResealStep {
    /// The number of values that were encrypted again.
    pub resealed: usize,
    /// The number of values that were left.
    pub unreadable: usize,
    /// `null` when the reseal is finished.
    pub next_cursor: Option<String>,
    /// In the last response, the recorded backups that need a secondary key.
    pub backups: Vec<OlderBackup>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct OlderBackup {
    #[schemars(with = "String", extend("format" = "date-time"))]
    pub made_at: Timestamp,
    pub place: String,
}
