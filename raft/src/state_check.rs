//! Compares the state of this node with the states of the other members.
//!
//! Nodes that apply the same log have the same state. They differ only if a disk was replaced by an older copy, or if
//! all machines were restored from backups of different times. Raft does not notice that. So each node regularly asks
//! the others for the log id of one entry and for the hash of one state, and a majority of the voters decides. A node
//! in the minority stops serving and joins again with an empty log (see [`crate::lifecycle`]).
//!
//! Must not delay the log: hashes are computed seldom, on a low-priority thread.

mod verdict;

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use arc_swap::ArcSwapOption;
use futures::future::join_all;
use hellojohn_control::FORMAT;
use openraft::Vote;
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};

use self::verdict::{StateVerdict, compare_answers};
use crate::background::{self, ThreadPriority};
use crate::machine::AppliedState;
use crate::network::{PeerClient, RpcFailure, RpcKind};
use crate::node::Node;
use crate::node_shared::NodeShared;
use crate::raft_instance::RaftInstance;
use crate::status::name_of;
use crate::types::{LogId, Metrics};

/// Longest time for which a node with a used disk stays out of service to be compared.
const HOLD: Duration = Duration::from_secs(5);
/// Time until the next comparison, after a node has started to serve.
const FIRST: Duration = Duration::from_secs(1);
/// Time between two comparisons.
const LOOK: Duration = Duration::from_secs(5);
/// Shortest time between two comparisons, also when one is requested.
const REST: Duration = Duration::from_millis(200);
/// Hashing uses at most this fraction (1/n) of the time. Every node hashes, so a fiftieth cost busy writers a twentieth.
const SHARE: u32 = 250;
/// Time limit for a peer to answer which states it has.
const ANSWER: Duration = Duration::from_secs(2);
/// Time limit for a peer to hash a state.
const HASH: Duration = Duration::from_secs(20);
/// How long a contradiction to a leader's log counts.
const MEMORY: Duration = Duration::from_secs(15);
/// Shortest time between two such rejoins of a node. If it differs again so soon, its build probably computes other
/// states, and joining again does not help.
const AGAIN: Duration = Duration::from_secs(3600);
/// Counter of the differences that were found.
const DIFFERENCES: &str = "hellojohn_raft_state_differences_total";
/// The manual for operators, as errors cite it.
const MANUAL: &str = "docs/operate/recovery.md, \"When the nodes differ\"";

/// Asks a member for its log ids and state hashes. Unknown fields are ignored, so that a later release can add some.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StateQuestion {
    /// The entry whose log id is asked for.
    #[serde(default)]
    entry: Option<u64>,
    /// The state whose hash is asked for, by the index of its last entry.
    #[serde(default)]
    state: Option<u64>,
}

/// The answer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StateAnswer {
    /// The newest format that the member knows. Hashes are compared only between releases that know the same format,
    /// because another release may encode a state differently.
    format: u16,
    /// The states that it can hash, by the index of their last entry, the newest first.
    states: Vec<u64>,
    /// The log id of the requested entry, if it is applied and known.
    entry: Option<LogId>,
    /// The hash of the requested state, if the member has it.
    hash: Option<String>,
}

/// A difference between this node and other members.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct StateDifference {
    /// A text for human readers. It is public.
    pub(crate) detail: String,
    /// Whether this node is in the minority, so that it must not serve.
    pub(crate) is_outvoted: bool,
}

/// The result of the last comparisons.
#[derive(Debug, Default)]
pub(crate) struct StateCheck {
    difference: ArcSwapOption<StateDifference>,
    /// When and at which entry a leader's log last contradicted the applied entries.
    contradicted: Mutex<Option<(Instant, u64)>>,
    /// Until when this node waits for its first comparison.
    held_until: Mutex<Option<Instant>>,
    due: Notify,
}

impl StateCheck {
    /// The difference to other members, if there is one.
    pub(crate) fn difference(&self) -> Option<Arc<StateDifference>> {
        self.difference.load_full()
    }

    /// Keeps this node out of service until its state is compared, at most for [`HOLD`].
    pub(crate) fn hold(&self) {
        *self.held_until.lock().unwrap_or_else(PoisonError::into_inner) = Some(Instant::now() + HOLD);
        self.due.notify_one();
    }

    pub(crate) fn is_held(&self) -> bool {
        self.held_until.lock().unwrap_or_else(PoisonError::into_inner).is_some_and(|end| Instant::now() < end)
    }

    fn release(&self) {
        *self.held_until.lock().unwrap_or_else(PoisonError::into_inner) = None;
    }

    /// Waits this long, or until a comparison is requested.
    async fn rest(&self, longest: Duration) {
        tokio::select! {
            () = sleep(longest) => {}
            () = self.due.notified() => {}
        }
    }

    fn contradicted(&self) -> Option<u64> {
        let seen = self.contradicted.lock().unwrap_or_else(PoisonError::into_inner);
        seen.filter(|(at, _)| at.elapsed() < MEMORY).map(|(_, index)| index)
    }

    fn contradict(&self, peer: &str, id: LogId) {
        if self.contradicted().is_none() {
            let (index, term) = (id.index, id.leader_id.term);
            tracing::error!(
                peer,
                index,
                term,
                "the leader has another entry where this node has applied one"
            );
            self.due.notify_one();
        }
        let mut seen = self.contradicted.lock().unwrap_or_else(PoisonError::into_inner);
        *seen = Some((Instant::now(), id.index));
    }

    fn forget(&self) {
        *self.contradicted.lock().unwrap_or_else(PoisonError::into_inner) = None;
        self.conclude(None);
    }

    fn conclude(&self, difference: Option<StateDifference>) {
        let now = difference.as_ref().map(|difference| (difference.is_outvoted, difference.detail.clone()));
        let before = self.difference.swap(difference.map(Arc::new)).map(|before| before.is_outvoted);
        match now {
            // Log it only once, because the text names another entry each time.
            Some((is_outvoted, reason)) if before != Some(is_outvoted) => {
                tracing::error!(reason, "the members have different states");
                metrics::counter!(DIFFERENCES).increment(1);
            }
            None if before.is_some() => tracing::info!("this node has the state of the others again"),
            Some(_) | None => {}
        }
    }
}

/// Refuses entries from a leader whose log contradicts the applied entries. Raft would acknowledge them as if they were
/// the same.
pub(crate) fn check_leader_log(
    shared: &NodeShared,
    peer: &str,
    vote: &Vote<u64>,
    ids: &mut dyn Iterator<Item = LogId>,
) -> Result<(), RpcFailure> {
    let found = shared.views.applied_state().history.first_conflict(vote, ids);
    // While a node joins again, readers still see its old state.
    let Some(id) = found.filter(|_| !shared.views.are_hidden()) else { return Ok(()) };
    shared.state_check.contradict(peer, id);
    Err(RpcFailure::Unavailable { detail: format!("another entry {} is applied here", id.index) })
}

/// Answers a peer.
///
/// # Errors
/// [`RpcFailure::Unavailable`] while this node has no complete state.
pub(crate) async fn answer(
    shared: &NodeShared,
    running: &RaftInstance,
    question: StateQuestion,
) -> Result<StateAnswer, RpcFailure> {
    if !running.is_ready() {
        return Err(RpcFailure::Unavailable { detail: "this node is still catching up".to_owned() });
    }
    Ok(describe(&shared.views.recent_states(), &question).await)
}

async fn describe(states: &[Arc<AppliedState>], question: &StateQuestion) -> StateAnswer {
    let index = |state: &Arc<AppliedState>| state.view.applied_index();
    let entry = question.entry.and_then(|entry| states.first()?.history.at(entry));
    let hash = match states.iter().find(|state| question.state == Some(index(state))) {
        Some(state) => hash(Arc::clone(state)).await,
        None => None,
    };
    StateAnswer { format: FORMAT, states: states.iter().map(index).collect(), entry, hash }
}

async fn hash(state: Arc<AppliedState>) -> Option<String> {
    let hashed = background::run("state-hash", ThreadPriority::Low, move || state.hash()).await;
    let hashed = hashed.unwrap_or_else(|error| Err(error.to_string()));
    hashed.inspect_err(|error| tracing::warn!(error, "the state cannot be hashed")).ok()
}

/// Compares this node with the other members regularly. Returns when a majority of the voters has another state, so
/// that this node must join again; it no longer leads then. `renewed` is when it last did that.
pub(crate) async fn compare_until_outvoted(node: &Node, running: &RaftInstance, renewed: Option<Instant>) {
    let check = &node.shared.state_check;
    // Create the series, because Prometheus sees an increase only if it exists before.
    metrics::counter!(DIFFERENCES).increment(0);
    let mut comparison = StateComparison { shared: &node.shared, clients: HashMap::new() };
    while !running.is_ready() {
        check.rest(REST).await;
    }
    check.forget();
    // No majority can contradict the only voter.
    let metrics = running.metrics();
    if metrics.membership_config.membership().voter_ids().eq([metrics.id]) {
        check.release();
    }
    let last_on_disk = metrics.last_log_index.unwrap_or(0);
    let mut rest = FIRST;
    loop {
        let is_held = check.is_held();
        if !is_held {
            check.rest(rest).await;
        }
        let helps = renewed.is_none_or(|at| at.elapsed() >= AGAIN);
        if let Some(found) = comparison.compare(running, helps).await {
            if found.difference.is_some() || found.same_at.is_some() {
                check.conclude(found.difference);
            }
            if found.is_outvoted && helps {
                give_up_leadership(node).await;
                return;
            }
            if !is_held {
                rest = LOOK.max(found.hashing * SHARE);
            } else if found.lacks_majority || found.same_at >= Some(last_on_disk) {
                // An older state proves nothing about the last entries that this disk brought along.
                check.release();
            }
        }
        sleep(REST).await;
    }
}

/// Hands over the leadership, if this node leads.
async fn give_up_leadership(node: &Node) {
    if node.check_writable().is_ok()
        && let Err(error) = node.hand_over(None).await
    {
        tracing::warn!(%error, "the leadership was not handed over; the others elect when this node is gone");
    }
}

/// The result of one comparison.
struct ComparisonResult {
    difference: Option<StateDifference>,
    /// The index at which a majority of the voters has the same state as this node.
    same_at: Option<u64>,
    /// Whether too few voters of this release answer for a verdict on the state.
    lacks_majority: bool,
    /// Whether a majority has another state.
    is_outvoted: bool,
    /// How long this node needed to hash its own state.
    hashing: Duration,
}

/// Asks the members.
struct StateComparison<'a> {
    shared: &'a NodeShared,
    clients: HashMap<u64, PeerClient>,
}

impl StateComparison<'_> {
    /// Compares this node with the others once. `helps` says whether joining again would help. `None` during a change
    /// of the members, when two majorities count.
    async fn compare(&mut self, running: &RaftInstance, helps: bool) -> Option<ComparisonResult> {
        let metrics = running.metrics();
        let membership = metrics.membership_config.membership();
        let [voters] = membership.get_joint_config().as_slice() else { return None };
        // The answer of a permanent learner decides nothing, and a silent one would delay the comparison.
        let others = membership.nodes().filter(|(id, node)| {
            **id != metrics.id
                && (voters.contains(*id) || !self.shared.settings.is_permanent_learner(&node.name))
        });
        let others: Vec<(u64, &str)> = others.map(|(id, node)| (*id, node.name.as_str())).collect();
        for (id, name) in &others {
            self.clients.entry(*id).or_insert_with(|| self.shared.dialer.member_client(name, *id));
        }
        self.clients.retain(|id, _| others.iter().any(|(other, _)| other == id));

        let own = self.shared.views.recent_states();
        let mut held = self.ask(&StateQuestion::default(), ANSWER).await;
        // A silent member must not delay the next questions, too.
        self.clients.retain(|id, _| held.contains_key(id));
        held.insert(metrics.id, describe(&own, &StateQuestion::default()).await);
        let comparable =
            held.iter().filter(|(id, said)| voters.contains(*id) && said.format == FORMAT).count();
        let mut verdicts = (StateVerdict::Unknown, StateVerdict::Unknown);
        let (mut question, mut hashing) = (StateQuestion::default(), Duration::ZERO);
        for next in questions(&held) {
            question = next;
            let began = Instant::now();
            let mine = describe(&own, &question).await;
            hashing += began.elapsed();
            let mut said = self.ask(&question, HASH).await;
            said.insert(metrics.id, mine);
            let entries = said.iter().filter_map(|(id, said)| Some((*id, said.entry?)));
            let hashes = said.iter().filter(|(_, said)| said.format == FORMAT);
            let hashes = hashes.filter_map(|(id, said)| Some((*id, said.hash.clone()?)));
            verdicts = (
                compare_answers(metrics.id, voters, &entries.collect()),
                compare_answers(metrics.id, voters, &hashes.collect()),
            );
            // A member may no longer have the state that it named before.
            if verdicts.1 != StateVerdict::Unknown {
                break;
            }
        }
        let contradicted =
            self.shared.state_check.contradicted().filter(|_| verdicts.0 != StateVerdict::Agrees);
        let difference = explain(&metrics, &question, &verdicts, helps);
        Some(ComparisonResult {
            difference: difference.or_else(|| contradicted.map(contradiction)),
            same_at: question.state.filter(|_| verdicts.1 == StateVerdict::Agrees),
            lacks_majority: comparable <= voters.len() / 2,
            is_outvoted: matches!(verdicts, (StateVerdict::Outvoted(_), _) | (_, StateVerdict::Outvoted(_))),
            hashing,
        })
    }

    async fn ask(&self, question: &StateQuestion, within: Duration) -> BTreeMap<u64, StateAnswer> {
        let asked = self.clients.iter().map(|(id, peer)| async move {
            match peer.call_json::<_, StateAnswer>(RpcKind::CompareState, question, within).await {
                Ok(answer) => Some((*id, answer)),
                // The member is down, still catching up, or runs a release without this question.
                Err(error) => {
                    tracing::debug!(peer = peer.name(), %error, "its state is not known");
                    None
                }
            }
        });
        join_all(asked).await.into_iter().flatten().collect()
    }
}

/// The next questions, the best first: the last entry that all members have applied, and a state that most of them can
/// hash.
fn questions(held: &BTreeMap<u64, StateAnswer>) -> Vec<StateQuestion> {
    let entry = held.values().filter_map(|said| said.states.first().copied()).min();
    let mut holders: BTreeMap<u64, usize> = BTreeMap::new();
    for state in held.values().flat_map(|said| &said.states) {
        *holders.entry(*state).or_default() += 1;
    }
    let mut states: Vec<(usize, u64)> =
        holders.into_iter().filter(|(_, count)| *count > 1).map(|(state, count)| (count, state)).collect();
    states.sort_unstable();
    let mut questions: Vec<StateQuestion> = states
        .into_iter()
        .rev()
        .take(2)
        .map(|(_, state)| StateQuestion { entry, state: Some(state) })
        .collect();
    if questions.is_empty() {
        questions.push(StateQuestion { entry, state: None });
    }
    questions
}

fn explain(
    metrics: &Metrics,
    question: &StateQuestion,
    (entries, hashes): &(StateVerdict, StateVerdict),
    helps: bool,
) -> Option<StateDifference> {
    let then = if helps {
        "it begins anew with theirs, and keeps its old raft/"
    } else {
        "it began anew less than an hour ago, and differs again: do all nodes run the same build?"
    };
    let index = |asked: Option<u64>| asked.unwrap_or(0);
    let (entry, state) = (index(question.entry), index(question.state));
    let outvoted = |what: String, others: &[u64]| StateDifference {
        detail: format!(
            "{what} differs from that of {}, who are a majority: {then}; see {MANUAL}",
            names(metrics, others)
        ),
        is_outvoted: true,
    };
    let undecided = |what: String, silent: &[u64]| StateDifference {
        detail: if silent.is_empty() {
            format!(
                "the members differ in {what}, and no majority of them agrees: choose one, and make a new cluster of it with \
                 `hellojohn cluster recover`; see {MANUAL}"
            )
        } else {
            format!(
                "the members differ in {what}, and who is right depends on {}, whose answer is missing; see {MANUAL}",
                names(metrics, silent)
            )
        },
        is_outvoted: false,
    };
    match (entries, hashes) {
        (StateVerdict::Outvoted(others), _) => {
            Some(outvoted(format!("entry {entry} of this node's log"), others))
        }
        (_, StateVerdict::Outvoted(others)) => {
            Some(outvoted(format!("this node's state after entry {state}"), others))
        }
        (StateVerdict::Undecided(silent), _) => {
            Some(undecided(format!("entry {entry} of their logs"), silent))
        }
        (_, StateVerdict::Undecided(silent)) => {
            Some(undecided(format!("their states after entry {state}"), silent))
        }
        (StateVerdict::Agrees | StateVerdict::Unknown, StateVerdict::Agrees | StateVerdict::Unknown) => None,
    }
}

/// The difference that is reported while the members do not say which state is right. Older releases do not know the
/// question.
fn contradiction(index: u64) -> StateDifference {
    StateDifference {
        detail: format!(
            "the leader has another entry {index} than the one that is applied here, and no majority says which is right: if \
             this stays, stop this node, move its raft/ aside and start it again; see {MANUAL}"
        ),
        is_outvoted: true,
    }
}

fn names(metrics: &Metrics, ids: &[u64]) -> String {
    let names: Vec<String> =
        ids.iter().map(|id| name_of(metrics, *id).unwrap_or_else(|| format!("member {id}"))).collect();
    names.join(" and ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn held(states: &[u64]) -> StateAnswer {
        StateAnswer { format: FORMAT, states: states.to_vec(), entry: None, hash: None }
    }

    fn asked(answers: &[&[u64]]) -> Vec<(Option<u64>, Option<u64>)> {
        let answers = (1..).zip(answers.iter().map(|states| held(states))).collect();
        questions(&answers).iter().map(|question| (question.entry, question.state)).collect()
    }

    #[test]
    fn the_state_that_most_have_is_asked_for() {
        assert_eq!(asked(&[&[7], &[7], &[7]]), [(Some(7), Some(7))]);
        // Under constant writes each member is at another entry, but all have the same checkpoints.
        let writing: [&[u64]; 3] = [&[1030, 1024, 768], &[1029, 1024, 768], &[1031, 1024, 768]];
        assert_eq!(asked(&writing), [(Some(1029), Some(1024)), (Some(1029), Some(768))]);
        // A member that no longer follows does not prevent the comparison of the others.
        assert_eq!(asked(&[&[1030, 1024], &[1030, 1024], &[300, 256]])[0], (Some(300), Some(1030)));
        assert_eq!(asked(&[&[5], &[6]]), [(Some(5), None)]);
    }

    #[test]
    fn a_question_of_a_later_release_is_read() {
        let question: StateQuestion = serde_json::from_str(r#"{"state":7,"later":1}"#).unwrap();
        assert_eq!(question, StateQuestion { entry: None, state: Some(7) });
        let json = serde_json::to_string(&held(&[7, 4])).unwrap();
        assert_eq!(json, format!(r#"{{"format":{FORMAT},"states":[7,4],"entry":null,"hash":null}}"#));
        let later = json.replace("\"format\"", "\"later\":{},\"format\"");
        assert_eq!(serde_json::from_str::<StateAnswer>(&later).unwrap(), held(&[7, 4]));
    }
}
