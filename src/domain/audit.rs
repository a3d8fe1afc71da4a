//! Security events as they are stored: who did what to whom, from where, with which outcome.
//!
//! Must never hold a password, a token or an e-mail address. A user is named by the account's id; somebody without an
//! account is not named.

use crate::values::pasted::is_invisible;

mod action;
mod changes;

pub use action::{AccountAction, AdminAction};
pub use changes::AuditChanges;

/// The tenant in rows about the cluster and its nodes. It is not a valid slug.
pub const SYSTEM: &str = "_system";

/// Most bytes of an actor and of a target in a row.
pub const MAX_NAME: usize = 512;
/// Most bytes of a user agent in a row.
pub const MAX_AGENT: usize = 1024;
/// Most bytes of a request id in a row.
pub const MAX_REQUEST_ID: usize = 256;

/// The outcome of an event.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AuditOutcome {
    /// Done.
    Ok,
    /// Refused for this stable reason, which may say more than the answer did.
    Refused(&'static str),
}

impl AuditOutcome {
    /// The stable name in lines, rows and metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Ok => "ok",
            Self::Refused(_) => "refused",
        }
    }

    /// Why it was refused.
    pub fn reason(self) -> Option<&'static str> {
        match self {
            Self::Ok => None,
            Self::Refused(reason) => Some(reason),
        }
    }
}

/// The text without invisible characters and those that change the reading direction, cut to at most `max` bytes.
pub fn truncate_visible(text: &str, max: usize) -> String {
    let mut out = String::with_capacity(text.len().min(max));
    for c in text.chars().filter(|c| !c.is_control() && !is_invisible(*c)) {
        if out.len() + c.len_utf8() > max {
            break;
        }
        out.push(c);
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A caller must not fill rows or hide text in them.
    #[test]
    fn a_text_is_cut_at_a_character_and_has_nothing_invisible() {
        let agent = format!("curl\u{0}\n\u{202e}/8 {}", "\u{e4}".repeat(1000));
        let kept = truncate_visible(&agent, MAX_AGENT);
        assert!(kept.starts_with("curl/8 \u{e4}"), "{kept}");
        assert_eq!(kept.len(), 1023);
        assert_eq!(truncate_visible("\u{0}\u{feff}", 8), "");
    }
}
