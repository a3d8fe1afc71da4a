//! Who leads, as far as this node may tell others.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::node_shared::NodeShared;
use crate::propose::ProposeError;
use crate::raft_instance::RaftInstance;
use crate::status;
use crate::types::Metrics;

/// How often a leader whose quorum is late checks for its answer.
const CHECK_INTERVAL: Duration = Duration::from_millis(10);

impl NodeShared {
    /// As [`Self::check_writable`], but waits for a late quorum until the longest election timeout after its
    /// last answer. So a disk or network that stalls for half a second delays writes but fails none. Nothing
    /// is proposed meanwhile, so after a refusal it is certain that nothing was written.
    pub(crate) async fn wait_until_writable(&self, running: &RaftInstance) -> Result<(), ProposeError> {
        let until = Instant::now() + self.settings.timers.election_max;
        loop {
            match self.check_writable(running) {
                Err(ProposeError::Unavailable)
                    if self.may_regain_quorum(running) && Instant::now() < until =>
                {
                    sleep(CHECK_INTERVAL).await;
                }
                checked => return checked,
            }
        }
    }

    /// Whether this node leads and its quorum may still answer. Becomes false by itself when no answer comes.
    fn may_regain_quorum(&self, running: &RaftInstance) -> bool {
        let metrics = running.raft.metrics();
        let metrics = metrics.borrow();
        let longest = self.settings.timers.election_max;
        status::leads_quorum(&metrics, running.core_watch.age(), longest)
    }

    /// Whether this node takes writes now; see [`crate::Node::check_writable`].
    pub(crate) fn check_writable(&self, running: &RaftInstance) -> Result<(), ProposeError> {
        let metrics = running.raft.metrics();
        let metrics = metrics.borrow();
        if let Err(fatal) = &metrics.running_state {
            return Err(ProposeError::Fatal(fatal.to_string()));
        }
        if status::leads_quorum(&metrics, running.core_watch.age(), self.leader_silence()) {
            return Ok(());
        }
        match self.current_leader(&metrics, running.core_watch.age()) {
            Some(leader) => Err(ProposeError::NotLeader { leader: Some(leader) }),
            None => Err(ProposeError::Unavailable),
        }
    }

    /// Name of another node that leads and was heard from recently.
    pub(crate) fn current_leader(&self, metrics: &Metrics, age: Duration) -> Option<String> {
        let leader = status::leader_name(metrics)?;
        if leader == self.settings.name {
            return status::leads_quorum(metrics, age, self.leader_silence()).then_some(leader);
        }
        // openraft names the last leader until the next election begins. One that was silent for longer than
        // a follower waits is not named to clients. Its other requests do not count, because they go on without a quorum.
        self.appends.age(&leader).is_some_and(|age| age <= self.leader_silence()).then_some(leader)
    }

    pub(crate) fn leader_silence(&self) -> Duration {
        self.settings.timers.leader_silence()
    }
}
