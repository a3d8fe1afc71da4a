//! The applied states of a node: the newest one for readers, and some older ones for comparison with other
//! nodes.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use arc_swap::ArcSwap;
use hellojohn_control::{Image, Issuer, View};
use tokio::sync::watch;

use crate::log_history::LogHistory;
use crate::replica::Replica;
use crate::types::StoredMembership;

/// Number of older states that are kept. They share unchanged data with the newest one.
const KEPT: usize = 4;

/// A view with its position in the log.
#[derive(Debug)]
pub(crate) struct AppliedState {
    pub(crate) view: Arc<View>,
    /// The entries that the view contains.
    pub(crate) history: LogHistory,
    /// The membership as of the last of them.
    pub(crate) membership: StoredMembership,
    hash: OnceLock<Result<String, String>>,
}

impl AppliedState {
    pub(super) fn of(replica: &Replica) -> Self {
        Self {
            view: Arc::new(replica.view()),
            history: replica.history().clone(),
            membership: replica.membership().clone(),
            hash: OnceLock::new(),
        }
    }

    /// SHA-256 of the state. Computed once, which takes long for a large control plane; concurrent callers wait
    /// for it.
    ///
    /// # Errors
    /// A text when the state cannot be encoded.
    pub(crate) fn hash(&self) -> Result<String, String> {
        let hash = || Image::of_view(&self.view).hash().map_err(|error| error.to_string());
        self.hash.get_or_init(hash).clone()
    }
}

/// Publishes the newest view: lock-free for readers, and as a channel for tasks that wait for changes.
#[derive(Debug, Clone)]
pub struct Views {
    current: Arc<ArcSwap<AppliedState>>,
    changes: Arc<watch::Sender<Arc<View>>>,
    history: Arc<Mutex<ViewHistory>>,
}

/// State that readers do not see.
#[derive(Debug, Default)]
struct ViewHistory {
    /// Older states, the newest first.
    kept: VecDeque<Arc<AppliedState>>,
    /// Number of the current machine. States that an earlier one still publishes are ignored.
    machine: u64,
    /// While set, readers see the last state of the previous machine, until the new one has applied this
    /// entry.
    from: Option<u64>,
    /// The newest state that readers do not see yet.
    held: Option<Arc<AppliedState>>,
}

impl Views {
    /// Starts with the view of an empty machine.
    pub fn empty(issuer: Issuer) -> Self {
        let first = AppliedState::of(&Replica::new(issuer));
        let (changes, _) = watch::channel(Arc::clone(&first.view));
        let current = Arc::new(ArcSwap::from_pointee(first));
        Self { current, changes: Arc::new(changes), history: Arc::default() }
    }

    pub fn load(&self) -> Arc<View> {
        Arc::clone(&self.current.load().view)
    }

    /// The newest view with its position in the log.
    pub(crate) fn applied_state(&self) -> Arc<AppliedState> {
        self.current.load_full()
    }

    /// The newest view and the older ones that are kept, the newest first.
    pub(crate) fn recent_states(&self) -> Vec<Arc<AppliedState>> {
        let kept: Vec<_> = self.history().kept.iter().cloned().collect();
        let newest = self.applied_state();
        let index = newest.view.applied_index();
        std::iter::once(newest).chain(kept.into_iter().filter(|s| s.view.applied_index() < index)).collect()
    }

    /// A receiver that sees the newest view each time it changes.
    pub fn subscribe(&self) -> watch::Receiver<Arc<View>> {
        self.changes.subscribe()
    }

    /// Hides the states of the next machine until [`Self::release`]. It starts empty, and readers and files
    /// would see it grow.
    pub(crate) fn hide_next_machine(&self) {
        self.history().from = Some(u64::MAX);
    }

    /// Lets readers see the new machine's states as soon as they contain the entry `index`.
    pub(crate) fn release(&self, index: u64) {
        let mut history = self.history();
        if history.from.is_none() {
            return;
        }
        history.from = Some(index);
        if let Some(held) = history.held.take() {
            self.show(&mut history, held);
        }
    }

    /// Whether readers still see the previous machine's state.
    pub(crate) fn are_hidden(&self) -> bool {
        self.history().from.is_some()
    }

    /// Starts to accept the states of another machine, and returns its number.
    pub(super) fn register_machine(&self) -> u64 {
        let mut history = self.history();
        let (machine, from) = (history.machine + 1, history.from);
        *history = ViewHistory { machine, from, ..ViewHistory::default() };
        machine
    }

    pub(super) fn publish(&self, machine: u64, applied: AppliedState) {
        let mut history = self.history();
        if history.machine == machine {
            self.show(&mut history, Arc::new(applied));
        }
    }

    /// Keeps a state that is older than the newest one.
    pub(super) fn keep(&self, machine: u64, applied: AppliedState) {
        let mut history = self.history();
        if history.machine == machine {
            history.kept.truncate(KEPT - 1);
            history.kept.push_front(Arc::new(applied));
        }
    }

    fn show(&self, history: &mut ViewHistory, applied: Arc<AppliedState>) {
        if history.from.is_some_and(|from| applied.view.applied_index() < from) {
            history.held = Some(applied);
            return;
        }
        (history.from, history.held) = (None, None);
        let view = Arc::clone(&applied.view);
        self.current.store(applied);
        self.changes.send_replace(view);
    }

    fn history(&self) -> MutexGuard<'_, ViewHistory> {
        self.history.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use openraft::{EntryPayload, LeaderId};

    use super::*;
    use crate::types::{Entry, LogId};

    fn machine() -> Replica {
        Replica::new(Issuer::new("http://localhost"))
    }

    fn apply_blank(replica: &mut Replica, index: u64) -> AppliedState {
        let log_id = LogId::new(LeaderId::new(1, 1), index);
        replica.apply(&Entry { log_id, payload: EntryPayload::Blank }).unwrap();
        AppliedState::of(replica)
    }

    #[test]
    fn readers_see_the_old_state_until_the_new_machine_has_what_the_leader_had() {
        let views = Views::empty(Issuer::new("http://localhost"));
        let seen = || (views.load().applied_index(), views.are_hidden());
        let (mut old, first) = (machine(), views.register_machine());
        views.publish(first, apply_blank(&mut old, 9));
        views.hide_next_machine();
        let (mut new, second) = (machine(), views.register_machine());
        views.publish(second, apply_blank(&mut new, 1));
        views.publish(second, apply_blank(&mut new, 12));
        assert_eq!(seen(), (9, true));
        views.release(13);
        assert_eq!(seen(), (9, true));
        views.publish(first, apply_blank(&mut old, 20));
        assert_eq!(seen(), (9, true), "the old machine is ignored");
        views.publish(second, apply_blank(&mut new, 13));
        assert_eq!(seen(), (13, false));

        views.hide_next_machine();
        let third = views.register_machine();
        views.publish(third, apply_blank(&mut machine(), 5));
        views.release(5);
        assert_eq!(seen(), (5, false), "the entry was applied before the release");
        views.release(99);
        views.publish(third, apply_blank(&mut machine(), 6));
        assert_eq!(seen(), (6, false), "releasing twice hides nothing");
    }

    #[test]
    fn some_older_states_are_kept_the_newest_first() {
        let views = Views::empty(Issuer::new("http://localhost"));
        let (mut replica, machine) = (machine(), views.register_machine());
        for index in 1..=10 {
            let applied = apply_blank(&mut replica, index);
            if index % 2 == 0 { views.keep(machine, applied) } else { views.publish(machine, applied) }
        }
        let indexes =
            || -> Vec<u64> { views.recent_states().iter().map(|s| s.view.applied_index()).collect() };
        assert_eq!(indexes(), [9, 8, 6, 4]);
        views.publish(machine, apply_blank(&mut replica, 10));
        assert_eq!(indexes(), [10, 8, 6, 4]);
        views.register_machine();
        assert_eq!(indexes(), [10]);
    }
}
