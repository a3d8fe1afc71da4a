//! What the proxies do with the traffic; it can change while they run.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::Instant;

use super::trigger::Trigger;

const TIMER_SLACK: Duration = Duration::from_millis(3);

/// Delay and bandwidth of one direction of a link. The default is a perfect link.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct LinkQuality {
    /// Milliseconds of delay.
    pub delay_ms: u64,
    /// How much more or less the delay may be.
    pub jitter_ms: u64,
    /// Kilobits a second, which all connections in this direction share.
    pub kilobits: Option<u64>,
}

impl LinkQuality {
    /// A link with a delay, and no limit of its bandwidth.
    pub fn delayed(delay_ms: u64, jitter_ms: u64) -> Self {
        Self { delay_ms, jitter_ms, kilobits: None }
    }

    /// How long the link is busy with so many bytes.
    pub fn transfer_time(&self, bytes: usize) -> Duration {
        let bits = u64::try_from(bytes).unwrap_or(u64::MAX).saturating_mul(8);
        Duration::from_micros(self.kilobits.and_then(|rate| (bits * 1000).checked_div(rate)).unwrap_or(0))
    }
}

impl fmt::Display for LinkQuality {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ± {} ms", self.delay_ms, self.jitter_ms)?;
        self.kilobits.map_or(Ok(()), |kilobits| write!(f, " and {kilobits} kbit/s"))
    }
}

/// State of all links between the nodes. From and to are meant as seen by a packet.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LinkState {
    cut: BTreeSet<(usize, usize)>,
    /// The quality of each direction that `directions` lacks.
    pub quality: LinkQuality,
    /// The quality of single directions, by sender and receiver.
    pub directions: BTreeMap<(usize, usize), LinkQuality>,
    /// Percentage of calls between nodes that fail, because the question or the answer vanishes.
    pub lost_calls: u8,
    /// Links whose connections end after so many bytes from the one who dialled.
    pub reset_after: Option<u64>,
    /// A fault that waits for its message.
    pub trigger: Option<Trigger>,
    /// When that message came.
    pub triggered_at: Option<Instant>,
}

impl LinkState {
    /// Holds everything back from `from` to `to`.
    pub fn cut(&mut self, from: usize, to: usize) {
        self.cut.insert((from, to));
    }

    /// Percentage of messages in one direction that vanish, so that `lost_calls` fail: half of those lose the question,
    /// and the rest the answer.
    pub fn lost_messages(&self, question: bool) -> u64 {
        let half = u64::from(self.lost_calls) / 2;
        if question { half } else { (half * 100).checked_div(100 - half).unwrap_or(0) }
    }

    /// The quality from `from` to `to`.
    pub fn quality_of(&self, from: usize, to: usize) -> LinkQuality {
        self.directions.get(&(from, to)).copied().unwrap_or(self.quality)
    }

    /// Whether nothing passes from `from` to `to`.
    pub fn is_cut(&self, from: usize, to: usize) -> bool {
        self.cut.contains(&(from, to))
    }
}

/// The state, shared with every proxy.
#[derive(Debug, Clone)]
pub struct Links {
    state: Arc<watch::Sender<LinkState>>,
    struck: Arc<AtomicU64>,
    /// Until when each direction is busy with the bytes that it has taken.
    busy: Arc<Mutex<BTreeMap<(usize, usize), Instant>>>,
}

impl Default for Links {
    fn default() -> Self {
        Self {
            state: Arc::new(watch::Sender::new(LinkState::default())),
            struck: Arc::default(),
            busy: Arc::default(),
        }
    }
}

impl Links {
    /// Changes the state at once.
    pub fn change(&self, change: impl FnOnce(&mut LinkState)) {
        self.state.send_modify(change);
    }

    /// The state now.
    pub fn now(&self) -> LinkState {
        self.state.borrow().clone()
    }

    /// The quality from `from` to `to` now.
    pub(super) fn quality_of(&self, from: usize, to: usize) -> LinkQuality {
        self.state.borrow().quality_of(from, to)
    }

    /// Queues bytes behind those of all connections in this direction. Returns when they have passed, or `None`
    /// without a limit of the bandwidth.
    pub(super) fn queue(&self, from: usize, to: usize, bytes: usize) -> Option<Instant> {
        let quality = Some(self.quality_of(from, to)).filter(|quality| quality.kilobits.is_some())?;
        let mut busy = self.busy.lock().unwrap_or_else(PoisonError::into_inner);
        // Timers fire late, and the link would have worked meanwhile.
        let earliest = Instant::now() - TIMER_SLACK;
        let until = busy.entry((from, to)).or_insert(earliest);
        *until = earliest.max(*until) + quality.transfer_time(bytes);
        Some(*until)
    }

    /// Starts the fault that waits for this message, if there is one. Returns how long the message is held.
    pub(super) fn inspect(&self, from: usize, frame: &[u8]) -> Duration {
        let mut hold = Duration::ZERO;
        self.state.send_if_modified(|state| {
            let Some(trigger) = state.trigger.take_if(|trigger| trigger.message.matches(frame)) else {
                return false;
            };
            state.triggered_at = Some(Instant::now());
            hold = trigger.fire(from, state);
            true
        });
        hold
    }

    /// A proxy ended a connection or lost a message.
    pub(super) fn strike(&self) {
        self.struck.fetch_add(1, Ordering::Relaxed);
    }

    /// Connections ended and messages lost so far.
    pub fn struck(&self) -> u64 {
        self.struck.load(Ordering::Relaxed)
    }

    /// Waits until something passes from `from` to `to`.
    pub async fn open(&self, from: usize, to: usize) {
        let mut watched = self.state.subscribe();
        // The sender lives as long as this value.
        let _open = watched.wait_for(|state| !state.is_cut(from, to)).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connections_in_one_direction_share_its_bandwidth() {
        let links = Links::default();
        let narrow = LinkQuality { kilobits: Some(1_000), ..LinkQuality::default() };
        links.change(|state| state.directions = [((0, 1), narrow)].into());
        let (first, second) = (links.queue(0, 1, 12_500_000).unwrap(), links.queue(0, 1, 125_000).unwrap());
        assert_eq!(second - first, Duration::from_secs(1));
        assert_eq!(links.queue(1, 0, 125_000), None);
    }

    #[test]
    fn questions_and_answers_together_lose_what_was_asked_for() {
        let state = LinkState { lost_calls: 50, ..LinkState::default() };
        let (question, answer) = (state.lost_messages(true), state.lost_messages(false));
        let pass = (100 - question) * (100 - answer) / 100;
        assert!((49..=51).contains(&pass), "{pass}");
        assert_eq!(LinkState::default().lost_messages(true), 0);
    }
}
