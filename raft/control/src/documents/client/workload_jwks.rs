//! The pasted keys of a workload issuer: a key set as clients have it, or a SPIFFE bundle (JWT-SVID §6).
//!
//! As with a client's keys, a set is checked when it is parsed, and a rule may never be tightened.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, de};
use serde_json::{Map, Value, json};

use super::jwks::{EXAMPLE_X, check_key_ids, check_members, read_public_members};
use crate::documents::declaration::schema::{SchemaSide, Schemas};
use crate::documents::declaration::value::{MemberValue, replaced_as_a_whole};
use crate::documents::{ClientJwk, PublicJwk};
use crate::format::{CLAIMS_FORMAT, FIRST_FORMAT};
use crate::limits;
use crate::validate::DocumentErrors;

/// The `use` of a bundle's keys for tokens.
pub const JWT_SVID: &str = "jwt-svid";
/// The `use` of a bundle's certificate authorities.
const X509_SVID: &str = "x509-svid";
const SVID_CURVES: [(&str, usize); 3] = [("P-256", 32), ("P-384", 48), ("P-521", 66)];

/// The keys that sign an issuer's tokens.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "PastedKeySet")]
pub struct WorkloadJwks {
    pub keys: Vec<WorkloadJwk>,
}

/// One public key of an issuer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum WorkloadJwk {
    /// A key that a client could have too.
    Plain(ClientJwk),
    /// A key of a SPIFFE bundle. It names no algorithm.
    Svid {
        /// Always [`JWT_SVID`].
        #[serde(rename = "use")]
        purpose: &'static str,
        #[serde(skip_serializing_if = "Option::is_none")]
        kid: Option<String>,
        #[serde(flatten)]
        public: PublicJwk,
    },
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct PastedKeySet {
    keys: Vec<PastedKey>,
    #[serde(rename = "spiffe_sequence")]
    _sequence: Option<u64>,
    #[serde(rename = "spiffe_refresh_hint")]
    _refresh_hint: Option<u64>,
}

/// `None` for a certificate authority, whose key must not verify tokens.
struct PastedKey(Option<WorkloadJwk>);

impl From<PastedKeySet> for WorkloadJwks {
    fn from(set: PastedKeySet) -> Self {
        Self { keys: set.keys.into_iter().filter_map(|key| key.0).collect() }
    }
}

impl<'de> Deserialize<'de> for PastedKey {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        WorkloadJwk::read(&Map::deserialize(deserializer)?).map(Self).map_err(de::Error::custom)
    }
}

impl WorkloadJwks {
    /// Whether the keys come from a SPIFFE bundle.
    pub fn is_bundle(&self) -> bool {
        self.keys.iter().any(|key| matches!(key, WorkloadJwk::Svid { .. }))
    }
}

impl WorkloadJwk {
    pub fn kid(&self) -> Option<&str> {
        match self {
            Self::Plain(ClientJwk { kid, .. }) | Self::Svid { kid, .. } => kid.as_deref(),
        }
    }

    pub fn public(&self) -> &PublicJwk {
        match self {
            Self::Plain(ClientJwk { public, .. }) | Self::Svid { public, .. } => public,
        }
    }

    fn read(members: &Map<String, Value>) -> Result<Option<Self>, String> {
        check_members(members)?;
        match members.get("use").and_then(Value::as_str) {
            Some(X509_SVID) => Ok(None),
            Some(JWT_SVID) => {
                let (kid, public) = read_public_members(members, &SVID_CURVES)?;
                Ok(Some(Self::Svid { purpose: JWT_SVID, kid, public }))
            }
            _ => Ok(Some(Self::Plain(ClientJwk::read(members)?))),
        }
    }
}

impl JsonSchema for WorkloadJwks {
    fn schema_name() -> Cow<'static, str> {
        "WorkloadJwks".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let dropped =
            json!({"type": "integer", "minimum": 0, "description": "Accepted in a request, and not stored."});
        json_schema!({
            "type": "object",
            "description": "Public keys (RFC 7517) of a workload issuer, or its SPIFFE bundle.",
            "example": {"keys": [{"kty": "OKP", "crv": "Ed25519", "kid": "key-1", "x": EXAMPLE_X}]},
            "required": ["keys"],
            "additionalProperties": false,
            "properties": {
                "keys": {
                    "type": "array",
                    "minItems": 1,
                    "maxItems": limits::CLIENT_KEYS,
                    "items": generator.subschema_for::<WorkloadJwk>(),
                },
                "spiffe_sequence": dropped,
                "spiffe_refresh_hint": dropped,
            },
        })
    }
}

impl JsonSchema for WorkloadJwk {
    fn schema_name() -> Cow<'static, str> {
        "WorkloadJwk".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let mut schema = ClientJwk::json_schema(generator).to_value();
        schema["properties"]["use"] = json!({
            "enum": ["sig", JWT_SVID, X509_SVID],
            "description": "Only `jwt-svid` is stored. A key with `x509-svid` is dropped.",
        });
        schema["properties"]["crv"] = json!({
            "enum": ["P-256", "Ed25519", "P-384", "P-521"],
            "description": "`P-384` and `P-521` need the use `jwt-svid`.",
        });
        schema.try_into().unwrap_or_default()
    }
}

impl MemberValue for WorkloadJwks {
    type Rule = ();
    replaced_as_a_whole!();

    fn patch_format(patch: &Self) -> u16 {
        if patch.is_bundle() { CLAIMS_FORMAT } else { FIRST_FORMAT }
    }

    fn check(&self, (): (), field: &str, errors: &mut DocumentErrors) {
        check_key_ids(&Vec::from_iter(self.keys.iter().map(WorkloadJwk::kid)), field, errors);
    }

    fn schema((): (), _: SchemaSide, _: &mut Schemas) -> Value {
        json!({"$ref": "#/components/schemas/WorkloadJwks"})
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::documents::ClientJwks;

    proptest! {
        #[test]
        fn a_bundle_keeps_its_token_keys_and_is_no_key_set_of_a_client(
            entries in prop::collection::vec((any::<bool>(), 0..3_usize), 1..6),
        ) {
            let key = |&(signs_tokens, curve): &(bool, usize)| {
                let (crv, bytes) = SVID_CURVES[curve];
                let number = "A".repeat((bytes * 4).div_ceil(3));
                let purpose = if signs_tokens { JWT_SVID } else { X509_SVID };
                json!({"use": purpose, "kty": "EC", "crv": crv, "x": number, "y": number})
            };
            let keys = Vec::from_iter(entries.iter().map(key));
            let bundle = json!({"keys": keys, "spiffe_sequence": 7, "spiffe_refresh_hint": 300});
            let read: WorkloadJwks = serde_json::from_value(bundle).unwrap();
            let kept = Vec::from_iter(keys.iter().filter(|key| key["use"] == JWT_SVID));
            let (stored, expected, plain) = (json!(read), json!({"keys": kept}), json!({"keys": keys}));
            prop_assert_eq!(&stored, &expected);
            prop_assert_eq!(serde_json::from_value::<WorkloadJwks>(stored).unwrap(), read);
            prop_assert!(serde_json::from_value::<ClientJwks>(plain).is_err());
        }
    }

    #[test]
    fn a_bundle_has_no_private_keys_and_other_sets_no_further_curves() {
        let number = "A".repeat(64);
        for (mut key, why) in [
            (json!({"use": JWT_SVID, "d": "secret"}), "private member"),
            (json!({"use": X509_SVID, "d": "secret"}), "private member"),
            (json!({"use": "sig"}), "EC with crv P-256,"),
        ] {
            for (name, value) in
                [("kty", "EC"), ("crv", "P-384"), ("x", number.as_str()), ("y", number.as_str())]
            {
                key[name] = json!(value);
            }
            let error =
                serde_json::from_value::<WorkloadJwks>(json!({"keys": [key]})).unwrap_err().to_string();
            assert!(error.contains(why) && !error.contains("secret"), "{error}");
        }
    }
}
