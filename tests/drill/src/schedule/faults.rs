//! The faults of a random drill, and the words in which a report names them.

use std::fmt;

use crate::net::links::LinkQuality;
use crate::net::trigger::{PeerMessage, TriggeredFault};

/// The node that a fault hits. The leader is the node that leads when the fault begins.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FaultTarget {
    /// Whoever leads.
    Leader,
    /// This node, whatever it does.
    Node(usize),
}

impl fmt::Display for FaultTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Leader => f.write_str("the leader"),
            Self::Node(node) => write!(f, "node{}", node + 1),
        }
    }
}

/// The directions of the links that a fault hits. `None` stands for all nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct LinkTarget {
    /// The sender.
    pub(super) from: Option<FaultTarget>,
    /// The receiver.
    pub(super) to: Option<FaultTarget>,
}

impl fmt::Display for LinkTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = |end: Option<FaultTarget>| end.map_or_else(|| "all".to_owned(), |node| node.to_string());
        write!(f, "from {} to {}", name(self.from), name(self.to))
    }
}

/// What happens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ScheduledFault {
    /// kill -9, and a start when the step is over.
    Kill(FaultTarget),
    /// kill -9 of all at once.
    KillAll,
    /// SIGTERM, and a start when the step is over.
    Terminate(FaultTarget),
    /// SIGSTOP, and SIGCONT when the step is over.
    Pause(FaultTarget),
    /// Nothing from or to it.
    Isolate(FaultTarget),
    /// Nothing from the one to the other.
    OneWay(FaultTarget, FaultTarget),
    /// Nothing between two.
    Part(FaultTarget, FaultTarget),
    /// So many of 100 packets between the nodes are lost (packet filter).
    Lose(u8),
    /// Some directions get a delay, or little bandwidth (proxies).
    SlowLinks(LinkTarget, LinkQuality),
    /// Each write and sync takes so many milliseconds longer (strace).
    SlowDisk(FaultTarget, u64),
    /// Syncs fail, which ends it, and a start when the step is over (strace).
    FailingDisk(FaultTarget),
    /// One write of so many kilobytes.
    LargeWrite(usize),
    /// The leader is told to step down.
    Handover,
    /// kill -9, and at once a start with an empty disk.
    Wipe(FaultTarget),
    /// The member is removed, and added again with an empty disk when the step is over.
    Remove(FaultTarget),
    /// A fault that waits for a message (proxies).
    AtMessage(PeerMessage, TriggeredFault),
}

impl ScheduledFault {
    /// Whether a node loses its disk. A cluster survives only one such loss at a time.
    pub(super) fn costs_a_disk(&self) -> bool {
        matches!(self, Self::Wipe(_) | Self::Remove(_))
    }
}

impl fmt::Display for ScheduledFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Kill(whom) => write!(f, "kill -9 {whom}"),
            Self::KillAll => f.write_str("kill -9 all"),
            Self::Terminate(whom) => write!(f, "SIGTERM {whom}"),
            Self::Pause(whom) => write!(f, "SIGSTOP {whom}"),
            Self::Isolate(whom) => write!(f, "cut off {whom}"),
            Self::OneWay(from, to) => write!(f, "cut {from} to {to}, one way"),
            Self::Part(one, other) => write!(f, "cut {one} and {other}"),
            Self::Lose(percent) => write!(f, "lose {percent} % of packets"),
            Self::SlowLinks(links, quality) => write!(f, "slow the links {links} to {quality}"),
            Self::SlowDisk(whom, millis) => write!(f, "slow the disk of {whom} by {millis} ms"),
            Self::FailingDisk(whom) => write!(f, "fail the disk of {whom}"),
            Self::LargeWrite(kilobytes) => write!(f, "write {kilobytes} kB"),
            Self::Handover => f.write_str("hand over"),
            Self::Wipe(whom) => write!(f, "wipe {whom}"),
            Self::Remove(whom) => write!(f, "remove {whom}"),
            Self::AtMessage(message, TriggeredFault::Hold(millis)) => {
                write!(f, "hold the first {message} for {millis} ms")
            }
            Self::AtMessage(message, TriggeredFault::CutSender) => {
                write!(f, "cut off the sender of the first {message}")
            }
        }
    }
}
