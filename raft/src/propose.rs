//! Proposals. Commands wait in a queue while the entry before them is replicated, then share one log entry,
//! so that many writes share one sync of the disk.
//!
//! An error says "nothing was written" only if the command was never handed to Raft. After that the outcome
//! is unknown.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use hellojohn_control::{Batch, Envelope, Outcome, Reject, limits};
use openraft::ServerState;
use openraft::error::{ClientWriteError, RaftError};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::machine::Views;
use crate::status;
use crate::types::{Member, Raft, TypeConfig};

/// Commands that may wait. Further ones are refused, so that memory stays bounded.
const QUEUE: usize = 4096;
/// Bytes of commands in one entry. Later writes wait until it has reached a majority.
const BATCH_BYTES: usize = 512 * 1024;
/// Longest time that an entry waits for more commands, see [`wait_for_more`].
const LONGEST_WAIT: Duration = Duration::from_millis(5);
/// An entry stops waiting when no command came for this long.
const QUIET: Duration = Duration::from_millis(1);
/// Largest command in the log. An entry that takes longer than the time limit of a frame would never reach a
/// follower, and neither would the entries after it.
const COMMAND_BYTES: usize = 4 * 1024 * 1024;
/// A larger command is tried before it is written, so that refused ones do not fill the log. Trying doubles its work.
const UNTRIED_BYTES: usize = 4 * 1024;

/// Why a proposal has no outcome.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    /// This node is not the leader. Nothing was written.
    #[error("this node is not the leader")]
    NotLeader {
        /// Name of the leader, where one is known.
        leader: Option<String>,
    },
    /// The machine refused the command; it changed nothing.
    #[error(transparent)]
    Rejected(#[from] Reject),
    /// No leader with a quorum is known, or the queue is full. Nothing was written.
    #[error("no leader with a quorum is known")]
    Unavailable,
    /// The command was proposed and may still take effect.
    #[error("the outcome of the write is not known")]
    OutcomeUnknown,
    /// The node has failed and is about to stop.
    #[error("this node has failed: {0}")]
    Fatal(String),
}

/// The outcome of a command and its log index.
#[derive(Debug, Clone)]
pub struct Proposed {
    /// Index of the log entry that carried the command.
    pub index: u64,
    pub outcome: Outcome,
}

type ProposalResult = Result<Proposed, ProposeError>;

struct QueuedProposal {
    envelope: Envelope,
    bytes: usize,
    answer: oneshot::Sender<ProposalResult>,
}

/// The queue in front of the log.
#[derive(Debug, Clone)]
pub struct ProposalQueue {
    queue: mpsc::Sender<QueuedProposal>,
    views: Views,
    timeout: Duration,
    turn: Arc<Semaphore>,
}

impl ProposalQueue {
    /// The queue, and the future that writes the queued commands, which the caller must run. It ends when the
    /// last handle is dropped.
    pub(crate) fn new(
        raft: Raft,
        views: Views,
        timeout: Duration,
    ) -> (Self, impl Future<Output = ()> + Send + 'static) {
        let (queue, waiting) = mpsc::channel(QUEUE);
        let turn = Arc::new(Semaphore::new(1));
        (
            Self { queue, views, timeout, turn: Arc::clone(&turn) },
            write_proposals(raft, waiting, timeout, turn),
        )
    }

    /// Waits for the entry in progress, and starts no other while the permit is held: commands wait in the
    /// queue. `None` when it takes longer than `within`.
    pub async fn pause(&self, within: Duration) -> Option<OwnedSemaphorePermit> {
        timeout(within, Arc::clone(&self.turn).acquire_owned()).await.ok()?.ok()
    }

    /// Proposes one command and waits for its outcome, at most the write timeout.
    ///
    /// # Errors
    /// See [`ProposeError`]; only [`ProposeError::OutcomeUnknown`] leaves open whether anything changed.
    pub async fn propose(&self, envelope: Envelope) -> ProposalResult {
        // Checked before anything that older releases cannot read gets into the log. A leader's state may be
        // behind, never ahead.
        self.views.load().may_write(&envelope.command)?;
        let bytes = envelope.encoded_size();
        if bytes > COMMAND_BYTES {
            let limit = u64::try_from(COMMAND_BYTES).unwrap_or(u64::MAX);
            return Err(Reject::LimitReached { what: "bytes of a command".to_owned(), limit }.into());
        }
        if bytes > UNTRIED_BYTES {
            self.views.load().check_limits(&envelope)?;
        }
        let (answer, outcome) = oneshot::channel();
        self.queue
            .try_send(QueuedProposal { envelope, bytes, answer })
            .map_err(|_| ProposeError::Unavailable)?;
        match timeout(self.timeout, outcome).await {
            Ok(Ok(answer)) => answer,
            Ok(Err(_)) | Err(_) => Err(ProposeError::OutcomeUnknown),
        }
    }
}

async fn write_proposals(
    raft: Raft,
    mut queue: mpsc::Receiver<QueuedProposal>,
    patience: Duration,
    turn: Arc<Semaphore>,
) {
    let mut received = Vec::with_capacity(limits::BATCH);
    let mut callers = 1;
    while queue.recv_many(&mut received, limits::BATCH).await > 0 {
        wait_for_more(&mut queue, &mut received, callers).await;
        let mut waiting: VecDeque<QueuedProposal> = received
            .drain(..)
            // A caller that has given up was told that the outcome is unknown. Not writing the command is one
            // of the possible outcomes.
            .filter(|w| !w.answer.is_closed())
            .collect();
        let answered = waiting.len();
        while !waiting.is_empty() {
            // Never closed. The queue is paused only for a limited time.
            let Ok(_turn) = turn.acquire().await else { return };
            // Callers may have given up meanwhile.
            waiting.retain(|w| !w.answer.is_closed());
            if waiting.is_empty() {
                break;
            }
            let (items, answers) = next_entry(&mut waiting);
            if let Some(refusal) = why_not_writable(&raft) {
                answer_all(answers, &refusal);
                continue;
            }
            metrics::histogram!("hellojohn_raft_batch_commands")
                .record(f64::from(u32::try_from(items.len()).unwrap_or(u32::MAX)));
            tokio::select! {
                written = raft.client_write(Batch::new(items)) => deliver(written, answers),
                () = give_up_on_entry(&raft, patience) => answer_all(answers, &ProposeError::OutcomeUnknown),
            }
        }
        callers = answered.saturating_add(queue.len());
    }
}

/// Resolves when the next commands must not wait any longer for the entry in progress: if a snapshot replaces it, openraft
/// never reports its outcome. While this node leads they do wait, so that the retries of a caller who has timed out do
/// not pile up in the log behind a slow link.
async fn give_up_on_entry(raft: &Raft, patience: Duration) {
    let mut metrics = raft.metrics();
    let term = metrics.borrow().current_term;
    sleep(patience).await;
    // An error means that Raft has ended.
    drop(
        metrics
            .wait_for(|metrics| metrics.current_term != term || metrics.state != ServerState::Leader)
            .await,
    );
}

/// Waits until as many commands are queued as there were callers a moment ago, because callers that were just
/// answered often send the next command. Each entry costs every node two messages and a sync, however many
/// commands it has; without the wait each would carry a third of the callers. A single caller never waits.
async fn wait_for_more<T>(queue: &mut mpsc::Receiver<T>, received: &mut Vec<T>, callers: usize) {
    let callers = callers.min(limits::BATCH);
    let end = Instant::now() + LONGEST_WAIT;
    while received.len() < callers {
        let until = end.min(Instant::now() + QUIET);
        let room = limits::BATCH - received.len();
        match timeout_at(until, queue.recv_many(received, room)).await {
            Ok(1..) => {}
            // The last handle was dropped, or no command came.
            Ok(0) | Err(_) => return,
        }
    }
}

/// Takes the commands of the next entry: at least one, and no more than its bytes.
fn next_entry(
    waiting: &mut VecDeque<QueuedProposal>,
) -> (Vec<Envelope>, Vec<oneshot::Sender<ProposalResult>>) {
    let mut bytes = 0_usize;
    let mut count = 0;
    for next in waiting.iter() {
        bytes = bytes.saturating_add(next.bytes);
        if count > 0 && bytes > BATCH_BYTES {
            break;
        }
        count += 1;
    }
    waiting.drain(..count).map(|w| (w.envelope, w.answer)).unzip()
}

/// Why nothing can be proposed now. Checked before a command is handed to Raft, while it is certain that
/// nothing was written.
fn why_not_writable(raft: &Raft) -> Option<ProposeError> {
    let metrics = raft.metrics();
    let metrics = metrics.borrow();
    match (&metrics.running_state, metrics.state) {
        (Err(fatal), _) => Some(ProposeError::Fatal(fatal.to_string())),
        (Ok(()), ServerState::Leader) => None,
        (
            Ok(()),
            ServerState::Learner | ServerState::Follower | ServerState::Candidate | ServerState::Shutdown,
        ) => Some(ProposeError::NotLeader { leader: status::leader_name(&metrics) }),
    }
}

type WriteResult =
    Result<openraft::raft::ClientWriteResponse<TypeConfig>, RaftError<u64, ClientWriteError<u64, Member>>>;

fn deliver(written: WriteResult, answers: Vec<oneshot::Sender<ProposalResult>>) {
    match written {
        Ok(response) => {
            let index = response.log_id.index;
            for (answer, result) in answers.into_iter().zip(response.data) {
                let result =
                    result.map(|outcome| Proposed { index, outcome }).map_err(ProposeError::Rejected);
                // The caller may have given up.
                drop(answer.send(result));
            }
        }
        Err(error) => {
            tracing::info!(%error, "the outcome of a proposal is not known");
            answer_all(answers, &failed_write_error(&error));
        }
    }
}

fn answer_all(answers: Vec<oneshot::Sender<ProposalResult>>, error: &ProposeError) {
    for answer in answers {
        drop(answer.send(Err(error.clone())));
    }
}

/// What to tell the callers of a failed write. openraft returns `ForwardToLeader` for a write that it never
/// took, and also for an entry that it wrote and had to remove again. The latter may be on other nodes and
/// may still be committed. A node that fails or stops may have the entry on its disk.
fn failed_write_error(error: &RaftError<u64, ClientWriteError<u64, Member>>) -> ProposeError {
    match error {
        RaftError::APIError(ClientWriteError::ForwardToLeader(_)) | RaftError::Fatal(_) => {
            ProposeError::OutcomeUnknown
        }
        RaftError::APIError(ClientWriteError::ChangeMembershipError(error)) => {
            ProposeError::Fatal(error.to_string())
        }
    }
}

#[cfg(test)]
mod tests;
