//! The time that a database has lost by going back, as after the promotion of an asynchronous standby.

use std::time::Duration;

use hellojohn_control::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Both times are by the database's clock. The loss can be a few seconds longer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LostTime {
    /// The last write that the database has kept.
    pub back_to: Timestamp,
    /// The last write that it has lost.
    pub lost_until: Timestamp,
    pub older_sessions: OlderSessions,
}

/// What became of the sessions from before the loss was noticed. Some of them may have been logged out in the lost time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum OlderSessions {
    Undecided,
    Ending,
    Ended,
    Kept,
}

impl LostTime {
    pub fn length(&self) -> Duration {
        self.lost_until.since(self.back_to)
    }

    /// Whether sessions still work that nobody has accepted.
    pub fn is_open(&self) -> bool {
        matches!(self.older_sessions, OlderSessions::Undecided | OlderSessions::Ending)
    }
}

impl OlderSessions {
    pub const ALL: [Self; 4] = [Self::Undecided, Self::Ending, Self::Ended, Self::Kept];

    /// Its name in rows and responses.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Undecided => "undecided",
            Self::Ending => "ending",
            Self::Ended => "ended",
            Self::Kept => "kept",
        }
    }
}
