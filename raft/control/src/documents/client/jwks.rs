//! Public keys of a client that signs its own assertions (RFC 7517, RFC 7523).
//!
//! A set is checked when it is parsed, before it becomes part of a command: a private key that is sent by mistake must
//! never reach the log or an error message. Logs and snapshots are parsed by the same rules, so a rule may be loosened,
//! never tightened.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, de};
use serde_json::{Map, Value, json};

use crate::documents::declaration::schema::{SchemaSide, Schemas};
use crate::documents::declaration::value::{MemberValue, replaced_as_a_whole};
use crate::documents::{Alg, PublicJwk};
use crate::limits;
use crate::validate::DocumentErrors;

/// Private members, and the member of a symmetric key (RFC 7518 §6.2.2, §6.3.2, §6.4).
const PRIVATE: [&str; 8] = ["d", "p", "q", "dp", "dq", "qi", "oth", "k"];

/// Members that are kept.
const KEPT: [&str; 8] = ["kty", "kid", "alg", "crv", "x", "y", "n", "e"];

/// Known members of public keys that are not used. Any other member is refused: a later release may use it, and a node
/// that dropped it would have a different state.
const DROPPED: [&str; 7] = ["use", "key_ops", "ext", "x5u", "x5c", "x5t", "x5t#S256"];

/// The public key of RFC 8037 §A.2.
pub(super) const EXAMPLE_X: &str = "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo";

/// Public keys (RFC 7517) of a client that authenticates with `private_key_jwt`. A client with that method requires
/// them. Other methods do not allow them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(extend("example" = {"keys": [{"kty": "OKP", "crv": "Ed25519", "kid": "key-1", "x": EXAMPLE_X}]}))]
pub struct ClientJwks {
    #[schemars(length(min = 1, max = limits::CLIENT_KEYS))]
    pub keys: Vec<ClientJwk>,
}

/// One public key, with the members that are used. `use` is always `sig`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ClientJwk {
    /// Which key an assertion names; unique in the set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kid: Option<String>,
    /// The algorithm, if the set names it. It follows from the kind of key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub alg: Option<Alg>,
    /// The key itself.
    #[serde(flatten)]
    pub public: PublicJwk,
}

impl ClientJwk {
    /// The algorithm that fits the key.
    pub fn fitting_alg(&self) -> Alg {
        match self.public {
            PublicJwk::Okp { .. } => Alg::EdDsa,
            PublicJwk::Ec { .. } => Alg::Es256,
            PublicJwk::Rsa { .. } => Alg::Rs256,
        }
    }

    pub(super) fn read(members: &Map<String, Value>) -> Result<Self, String> {
        check_members(members)?;
        if text_member(members, "use")?.is_some_and(|usage| usage != "sig") {
            return Err("use must be sig".to_owned());
        }
        let (kid, public) = read_public_members(members, &[("P-256", 32)])?;
        let mut key = Self { kid, alg: None, public };
        if let Some(alg) = text_member(members, "alg")? {
            let fitting = key.fitting_alg();
            // Ed25519 has two names (RFC 9864 §2.2); the older one is stored.
            if alg != fitting.as_str() && !(fitting == Alg::EdDsa && alg == "Ed25519") {
                return Err(format!("alg must be {} for a key of this kind", fitting.as_str()));
            }
            key.alg = Some(fitting);
        }
        Ok(key)
    }
}

impl<'de> Deserialize<'de> for ClientJwk {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::read(&Map::deserialize(deserializer)?).map_err(de::Error::custom)
    }
}

impl JsonSchema for ClientJwk {
    fn schema_name() -> Cow<'static, str> {
        "ClientJwk".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "object",
            "description": "A public key. A validation error names the whole key, such as `jwks.keys[0]`. Private key \
                fields are refused. Unknown fields are dropped.",
            "x-judged-together": true,
            "required": ["kty"],
            "additionalProperties": true,
            "properties": {
                "kty": {"enum": ["RSA", "EC", "OKP"]},
                "kid": {"type": "string", "minLength": 1, "maxLength": limits::TEXT, "example": "key-1"},
                "alg": generator.subschema_for::<Alg>(),
                "use": {"enum": ["sig"], "description": "Accepted in a request, and left out of answers."},
                "crv": {"enum": ["P-256", "Ed25519"]},
                "x": {"type": "string", "example": EXAMPLE_X},
                "y": {"type": "string"},
                "n": {"type": "string", "description": "2048 to 4096 bits."},
                "e": {"type": "string", "example": "AQAB"},
            },
        })
    }
}

impl MemberValue for ClientJwks {
    type Rule = ();
    replaced_as_a_whole!();

    fn check(&self, (): (), field: &str, errors: &mut DocumentErrors) {
        check_key_ids(&Vec::from_iter(self.keys.iter().map(|key| key.kid.as_deref())), field, errors);
    }

    fn schema((): (), _: SchemaSide, _: &mut Schemas) -> Value {
        json!({"$ref": "#/components/schemas/ClientJwks"})
    }
}

/// Checks the number of keys in a set, and that no two have the same `kid`.
pub(super) fn check_key_ids(kids: &[Option<&str>], field: &str, errors: &mut DocumentErrors) {
    if kids.is_empty() || kids.len() > limits::CLIENT_KEYS {
        let message = format!("must have 1 to {} keys", limits::CLIENT_KEYS);
        errors.add(format!("{field}.keys"), "out_of_range", message);
        return;
    }
    for (i, kid) in kids.iter().enumerate() {
        if kid.is_some() && kids.iter().take(i).any(|earlier| earlier == kid) {
            errors.add(format!("{field}.keys[{i}].kid"), "duplicate", "appears twice");
        }
    }
}

/// Refuses private and unknown members.
pub(crate) fn check_members(members: &Map<String, Value>) -> Result<(), String> {
    if let Some(name) = PRIVATE.into_iter().find(|name| members.contains_key(*name)) {
        return Err(format!("{name} is a private member; send public keys alone, and make a new key"));
    }
    let known = |name: &str| KEPT.contains(&name) || DROPPED.contains(&name);
    if let Some(name) = members.keys().find(|name| !known(name)) {
        let name: String = name.chars().take(64).collect();
        return Err(format!("unknown field `{name}`, there is no such member of a public key"));
    }
    Ok(())
}

fn text_member<'a>(members: &'a Map<String, Value>, name: &str) -> Result<Option<&'a str>, String> {
    match members.get(name) {
        None => Ok(None),
        Some(Value::String(text)) => Ok(Some(text.as_str())),
        Some(_) => Err(format!("{name} must be a string")),
    }
}

/// Reads the `kid` and the key. `curves` are the allowed curves of EC keys, each with the bytes of a coordinate.
pub(super) fn read_public_members(
    members: &Map<String, Value>,
    curves: &[(&str, usize)],
) -> Result<(Option<String>, PublicJwk), String> {
    let needed = |name: &str| text_member(members, name)?.ok_or_else(|| format!("{name} is required"));
    let kid = text_member(members, "kid")?;
    if kid.is_some_and(|kid| {
        kid.is_empty() || kid.chars().count() > limits::TEXT || kid.chars().any(char::is_control)
    }) {
        return Err(format!("kid must have 1 to {} characters and no control characters", limits::TEXT));
    }
    let of_length = |name: &str, length: usize| match decoded(needed(name)?) {
        Some(bytes) if bytes.len() == length => Ok(needed(name)?.to_owned()),
        _ => Err(format!("{name} must be {length} bytes in base64url without padding")),
    };
    let (kty, crv) = (needed("kty")?, text_member(members, "crv")?);
    let public = match (kty, curves.iter().find(|(name, _)| Some(*name) == crv)) {
        ("OKP", _) if crv == Some("Ed25519") => {
            PublicJwk::Okp { crv: "Ed25519".to_owned(), x: of_length("x", 32)? }
        }
        ("EC", Some(&(name, length))) => {
            PublicJwk::Ec { crv: name.to_owned(), x: of_length("x", length)?, y: of_length("y", length)? }
        }
        ("RSA", _) => {
            check_rsa(needed("n")?, needed("e")?)?;
            PublicJwk::Rsa { n: needed("n")?.to_owned(), e: needed("e")?.to_owned() }
        }
        _ => {
            let names = Vec::from_iter(curves.iter().map(|(name, _)| *name)).join(" or ");
            return Err(format!("kty must be RSA, EC with crv {names}, or OKP with crv Ed25519"));
        }
    };
    Ok((kid.map(str::to_owned), public))
}

/// Checks for a modulus of 2048 to 4096 bits and an odd exponent from 3 that fits four bytes, which common verifiers
/// accept.
fn check_rsa(n: &str, e: &str) -> Result<(), String> {
    let minimal = |bytes: &Vec<u8>| bytes.first().is_some_and(|first| *first != 0);
    let is_odd = |bytes: &[u8]| bytes.last().is_some_and(|last| last % 2 == 1);
    let modulus = decoded(n).filter(minimal).ok_or("n must be a number in base64url without padding")?;
    let leading = modulus.first().map_or(8, |first| first.leading_zeros());
    let bits = u32::try_from(modulus.len() * 8).unwrap_or(u32::MAX) - leading;
    if !(2048..=4096).contains(&bits) || !is_odd(&modulus) {
        return Err("n must be an odd number of 2048 to 4096 bits".to_owned());
    }
    let exponent = decoded(e).filter(minimal).ok_or("e must be a number in base64url without padding")?;
    if exponent.len() > 4 || !is_odd(&exponent) || exponent == [1] {
        return Err("e must be an odd number from 3 of at most 32 bits".to_owned());
    }
    Ok(())
}

/// Strict base64url without padding (RFC 7515 §2): each value has exactly one text, so trailing bits must be zero.
fn decoded(text: &str) -> Option<Vec<u8>> {
    if text.is_empty() || text.len() > limits::JWK_MEMBER || text.len() % 4 == 1 {
        return None;
    }
    let mut bytes = Vec::with_capacity(text.len() * 3 / 4);
    let (mut buffer, mut held) = (0_u32, 0_u32);
    for b in text.bytes() {
        let six = match b {
            b'A'..=b'Z' => b - b'A',
            b'a'..=b'z' => b - b'a' + 26,
            b'0'..=b'9' => b - b'0' + 52,
            b'-' => 62,
            b'_' => 63,
            _ => return None,
        };
        buffer = (buffer << 6) | u32::from(six);
        held += 6;
        if held >= 8 {
            held -= 8;
            bytes.push(u8::try_from((buffer >> held) & 0xff).ok()?);
            buffer &= (1 << held) - 1;
        }
    }
    (buffer == 0).then_some(bytes)
}
