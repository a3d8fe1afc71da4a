//! A fault that begins at a chosen message. Some windows last a millisecond, so a random moment never hits them.

use std::fmt;
use std::time::Duration;

use serde_json::Value;

use super::MAX_NODES;
use super::links::LinkState;

/// Tags of frames, from `raft/src/network/frame.rs` and `rpc.rs`.
const ANSWER: u8 = 3;
const APPEND: u8 = 0x81;
const VOTE: u8 = 0x82;
const STAND: u8 = 0x8a;

/// A kind of message between nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PeerMessage {
    /// An append with the entry that begins a change of the voters.
    JointMembership,
    /// An append with the entry that ends it, or with one that changes the learners.
    FinalMembership,
    /// A follower's response that it lacks the entry before an append.
    Conflict,
    /// A request for a vote.
    Vote,
    /// The leader's request that its successor start an election.
    Handover,
}

impl PeerMessage {
    /// Whether a frame, with its four bytes of length, is such a message.
    pub(super) fn matches(self, frame: &[u8]) -> bool {
        let (tag, payload) = (frame.get(4).copied(), frame.get(9..).unwrap_or_default());
        match self {
            Self::JointMembership => tag == Some(APPEND) && has_membership(payload, 2),
            Self::FinalMembership => tag == Some(APPEND) && has_membership(payload, 1),
            Self::Conflict => tag == Some(ANSWER) && payload == br#"{"Ok":"Conflict"}"#,
            Self::Vote => tag == Some(VOTE),
            Self::Handover => tag == Some(STAND),
        }
    }
}

/// Whether an append has a membership with so many sets of voters.
fn has_membership(append: &[u8], sets: usize) -> bool {
    // Parsing every append would slow the proxy down.
    if !str::from_utf8(append).is_ok_and(|text| text.contains("\"Membership\"")) {
        return false;
    }
    let append: Value = serde_json::from_slice(append).unwrap_or_default();
    let entries = append.get("entries").and_then(Value::as_array).into_iter().flatten();
    entries
        .filter_map(|entry| entry.pointer("/payload/Membership/configs")?.as_array())
        .any(|configs| configs.len() == sets)
}

impl fmt::Display for PeerMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::JointMembership => "joint membership",
            Self::FinalMembership => "final membership",
            Self::Conflict => "conflict",
            Self::Vote => "vote request",
            Self::Handover => "handover request",
        })
    }
}

/// What happens at the message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TriggeredFault {
    /// The message takes so many milliseconds longer.
    Hold(u64),
    /// Its sender is cut from all nodes, except from one that is being removed.
    CutSender,
}

/// A fault and the message that starts it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Trigger {
    /// The first such message counts.
    pub message: PeerMessage,
    /// What happens then.
    pub fault: TriggeredFault,
    /// The node that is being removed.
    pub leaving: Option<usize>,
}

impl Trigger {
    /// Starts the fault. Returns how long the message is held.
    pub(super) fn fire(self, sender: usize, links: &mut LinkState) -> Duration {
        match self.fault {
            TriggeredFault::Hold(millis) => return Duration::from_millis(millis),
            TriggeredFault::CutSender => {
                for other in (0..MAX_NODES).filter(|other| *other != sender && Some(*other) != self.leaving) {
                    links.cut(sender, other);
                    links.cut(other, sender);
                }
            }
        }
        Duration::ZERO
    }
}

#[cfg(test)]
mod tests {
    use super::super::links::Links;
    use super::*;

    fn frame(tag: u8, payload: &str) -> Vec<u8> {
        [&[0, 0, 0, 0, tag, 0, 0, 0, 1], payload.as_bytes()].concat()
    }

    fn membership(configs: &str) -> Vec<u8> {
        let entries =
            format!(r#"[{{"payload":"Blank"}},{{"payload":{{"Membership":{{"configs":{configs}}}}}}}]"#);
        frame(APPEND, &format!(r#"{{"entries":{entries}}}"#))
    }

    #[test]
    fn only_the_first_matching_message_starts_the_fault() {
        let links = Links::default();
        let (message, fault) = (PeerMessage::FinalMembership, TriggeredFault::CutSender);
        links.change(|state| state.trigger = Some(Trigger { message, fault, leaving: Some(3) }));
        links.inspect(0, &membership("[[1,2,3,4],[1,2,3]]"));
        links.inspect(0, &frame(VOTE, "{}"));
        assert_eq!(links.now().triggered_at, None);
        links.inspect(0, &membership("[[1,2,3]]"));
        links.inspect(1, &membership("[[1,2,3]]"));
        let state = links.now();
        assert!(state.is_cut(0, 1) && state.is_cut(2, 0));
        assert!(!state.is_cut(0, 3) && !state.is_cut(1, 2));
    }

    #[test]
    fn a_held_message_cuts_nothing() {
        let links = Links::default();
        let (message, fault) = (PeerMessage::Conflict, TriggeredFault::Hold(200));
        links.change(|state| state.trigger = Some(Trigger { message, fault, leaving: None }));
        assert_eq!(links.inspect(0, &frame(ANSWER, r#"{"Ok":"Success"}"#)), Duration::ZERO);
        assert_eq!(links.inspect(0, &frame(ANSWER, r#"{"Ok":"Conflict"}"#)), Duration::from_millis(200));
        assert!(!links.now().is_cut(0, 1));
    }
}
