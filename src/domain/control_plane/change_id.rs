//! The id of a write to the control plane: `42-9f3ac1`, its number and the beginning of its hash.
//!
//! The number alone is not enough: after a recovery, lost writes and new ones have the same numbers.

use std::fmt;
use std::str::FromStr;

use data_encoding::HEXLOWER_PERMISSIVE;
use hellojohn_control::audit::AuditRecord;
use hellojohn_control::named_schema;

/// The id of a change. The newest is the greatest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ChangeId {
    /// The number of its audit record.
    pub seq: u64,
    /// The first bytes of that record's hash.
    pub hash: [u8; 3],
}

named_schema!(ChangeId, "ChangeId", {
    "type": "string",
    "description": "`seq` of the security event, and the first six digits of its `hash`.",
    "pattern": "^[0-9]{1,19}-[0-9a-f]{6}$",
    "example": "42-9f3ac1",
});

/// A text is no [`ChangeId`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the id of a change has the form 42-9f3ac1; `hellojohn changes list` shows the ids")]
pub struct InvalidChangeId;

impl ChangeId {
    /// The id of this write.
    pub fn of(record: &AuditRecord) -> Self {
        let [first, second, third, ..] = *record.hash.as_bytes();
        Self { seq: record.seq, hash: [first, second, third] }
    }
}

impl fmt::Display for ChangeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.seq, HEXLOWER_PERMISSIVE.encode(&self.hash))
    }
}

impl FromStr for ChangeId {
    type Err = InvalidChangeId;

    fn from_str(text: &str) -> Result<Self, InvalidChangeId> {
        let (seq, hash) = text.trim().split_once('-').ok_or(InvalidChangeId)?;
        let hash = HEXLOWER_PERMISSIVE.decode(hash.as_bytes()).map_err(|_| InvalidChangeId)?;
        Ok(Self {
            seq: seq.parse().map_err(|_| InvalidChangeId)?,
            hash: hash.try_into().map_err(|_| InvalidChangeId)?,
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn an_id_is_read_back_and_a_part_of_it_is_none(seq: u64, hash: [u8; 3], cut in 1..8_usize) {
            let text = ChangeId { seq, hash }.to_string();
            prop_assert_eq!(format!(" {}\n", text.to_uppercase()).parse(), Ok(ChangeId { seq, hash }));
            prop_assert_eq!(text[..text.len() - cut].parse::<ChangeId>(), Err(InvalidChangeId));
        }
    }
}
