//! The content of a log entry: commands, each with its time, actor and precondition.

use std::fmt;
use std::net::IpAddr;
use std::sync::{Arc, OnceLock};

use serde::de::{self, Deserializer, MapAccess, Visitor};
use serde::ser::{self, Serializer};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use crate::Timestamp;
use crate::command::Command;
use crate::format::{ACCESS_FORMAT, FIRST_FORMAT, check_version};
use crate::sealed::Sealed;

/// A command with what the leader knows about the request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Envelope {
    /// The leader's time. Applying a command uses no other clock.
    pub at: Timestamp,
    /// Who asked: the subject of a token, or `system`.
    pub actor: String,
    /// The request that asked, for logs and audit.
    pub request_id: String,
    /// The caller's `X-Correlation-ID`, from format 6 on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub correlation_id: Option<String>,
    /// Where the request came from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ip: Option<IpAddr>,
    /// The condition on the document, from `If-Match` or `If-None-Match`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub precondition: Option<Precondition>,
    /// The caller's idempotency key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub idempotency: Option<Idempotency>,
    /// The command itself.
    pub command: Command,
}

impl Envelope {
    fn format(&self) -> u16 {
        self.command.format().max(if self.correlation_id.is_some() { ACCESS_FORMAT } else { FIRST_FORMAT })
    }

    /// The length of the command in the log. One that cannot be encoded is larger than any limit.
    pub fn encoded_size(&self) -> usize {
        // A writer that only counts would compile the serializers of all commands once more.
        serde_json::to_vec(self).map_or(usize::MAX, |json| json.len())
    }
}

/// A condition on the document that a command changes (RFC 9110 §13.1).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Precondition {
    /// `If-Match` with entity tags: the document has one of these revisions.
    Revision(Vec<u64>),
    /// `If-None-Match: *`: the document does not exist.
    Absent,
}

/// Identifies a request, so that a repetition is answered like the first one and changes nothing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Idempotency {
    /// 1 to 128 printable ASCII characters.
    pub key: String,
    /// HTTP method.
    pub method: String,
    /// Request path.
    pub path: String,
    /// SHA-256 of the body, hex.
    pub body_hash: String,
    /// The secret that the answer shows, sealed, so that the answer to a repetition can show it too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<Sealed>,
}

/// The payload of a log entry: all commands that waited while the previous entry was being written, so that many writes
/// share one sync of the disk. The version is the first member and is checked as soon as it is read. A member that does
/// not know it reports the version, not the first unknown field.
///
/// Each member writes the entry to its log, and the leader sends it to each follower. So a batch is cheap to clone, and
/// it keeps its JSON.
#[derive(Debug, Clone)]
pub struct Batch {
    v: u16,
    items: Arc<[Envelope]>,
    json: Arc<OnceLock<Box<RawValue>>>,
}

impl Batch {
    /// A batch in the lowest format that has all of these commands.
    pub fn new(items: Vec<Envelope>) -> Self {
        let v = items.iter().map(Envelope::format).max().unwrap_or(FIRST_FORMAT);
        Self::of_version(v, items.into())
    }

    pub(crate) fn of_version(v: u16, items: Arc<[Envelope]>) -> Self {
        Self { v, items, json: Arc::default() }
    }

    /// Its format; see [`crate::format`].
    pub fn version(&self) -> u16 {
        self.v
    }

    /// The commands, in the order in which they run.
    pub fn items(&self) -> &[Envelope] {
        &self.items
    }
}

/// The JSON follows from the other members.
impl PartialEq for Batch {
    fn eq(&self, other: &Self) -> bool {
        (self.v, &self.items) == (other.v, &other.items)
    }
}

impl Eq for Batch {}

impl Serialize for Batch {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if self.json.get().is_none() {
            let written = BatchToWrite { v: self.v, items: &self.items };
            let json = serde_json::value::to_raw_value(&written).map_err(ser::Error::custom)?;
            // Another thread may have set it first, to the same JSON.
            drop(self.json.set(json));
        }
        self.json.get().serialize(serializer)
    }
}

/// The JSON form of a batch, to write.
#[derive(Serialize)]
struct BatchToWrite<'a> {
    v: u16,
    items: &'a [Envelope],
}

impl<'de> Deserialize<'de> for Batch {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let json = Box::<RawValue>::deserialize(deserializer)?;
        let ParsedBatch { v, items } = serde_json::from_str(json.get()).map_err(de::Error::custom)?;
        Ok(Self { v, items, json: Arc::new(OnceLock::from(json)) })
    }
}

/// The JSON form of a batch, to read.
struct ParsedBatch {
    v: u16,
    items: Arc<[Envelope]>,
}

impl<'de> Deserialize<'de> for ParsedBatch {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        const FIELDS: &[&str] = &["v", "items"];

        #[derive(Deserialize)]
        #[serde(field_identifier, rename_all = "snake_case")]
        enum BatchField {
            V,
            Items,
        }

        struct BatchVisitor;

        impl<'de> Visitor<'de> for BatchVisitor {
            type Value = ParsedBatch;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a batch of commands with its version")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<ParsedBatch, A::Error> {
                let (mut v, mut items) = (None, None);
                while let Some(field) = map.next_key()? {
                    match field {
                        BatchField::V if v.is_some() => return Err(de::Error::duplicate_field("v")),
                        BatchField::Items if items.is_some() => {
                            return Err(de::Error::duplicate_field("items"));
                        }
                        BatchField::V => {
                            let found: u16 = map.next_value()?;
                            check_version(found).map_err(de::Error::custom)?;
                            v = Some(found);
                        }
                        BatchField::Items => items = Some(map.next_value()?),
                    }
                }
                Ok(ParsedBatch {
                    v: v.ok_or_else(|| de::Error::missing_field("v"))?,
                    items: items.ok_or_else(|| de::Error::missing_field("items"))?,
                })
            }
        }

        deserializer.deserialize_struct("Batch", FIELDS, BatchVisitor)
    }
}
