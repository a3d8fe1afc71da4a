//! Looks at every node all the time: who leads in which term, and that a node which says that it is ready can read
//! its state and shows keys.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use serde_json::Value;
use tokio::task::JoinSet;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::cluster::node_clients::NodeClients;
use hellojohn_harness::client::NodeAnswer;

const EVERY: Duration = Duration::from_millis(100);
/// Every so many looks, the observer also reads the keys and a document.
const DEEP: u32 = 5;

/// A tenant that every drill writes before anything else.
pub const PLANTED: &str = "planted";

/// What was seen.
#[derive(Debug, Default, Clone)]
pub struct Observations {
    leaders: BTreeMap<u64, BTreeSet<usize>>,
    /// The highest term.
    pub term: u64,
    last_leader: Option<(u64, usize)>,
    /// How often another node led than before.
    pub changes: u64,
    violations: BTreeSet<String>,
}

impl Observations {
    fn leads(&mut self, term: u64, node: usize) {
        self.leaders.entry(term).or_default().insert(node);
        if self.last_leader.is_none_or(|(before, _)| before < term) {
            let changed = self.last_leader.is_some_and(|(_, before)| before != node);
            self.changes += u64::from(changed);
            self.last_leader = Some((term, node));
        }
    }

    /// The violations that were seen.
    pub fn violations(&self) -> Vec<String> {
        let two = self.leaders.iter().filter(|(_, nodes)| nodes.len() > 1);
        let two = two.map(|(term, nodes)| {
            let names: Vec<String> = nodes.iter().map(|node| format!("node{}", node + 1)).collect();
            format!("in term {term} these said that they lead: {}", names.join(", "))
        });
        two.chain(self.violations.iter().cloned()).collect()
    }
}

/// Running looks.
#[derive(Debug, Default)]
pub struct Observer {
    observations: Arc<Mutex<Observations>>,
    stop: CancellationToken,
    tasks: JoinSet<()>,
}

impl Observer {
    /// Starts to look.
    pub fn start(directory: &Arc<NodeClients>) -> Self {
        let (seen, stop, mut tasks) =
            (Arc::<Mutex<Observations>>::default(), CancellationToken::new(), JoinSet::new());
        for node in directory.nodes() {
            let (directory, seen, stop) = (Arc::clone(directory), Arc::clone(&seen), stop.clone());
            tasks.spawn(async move {
                let mut looks = 0_u32;
                while !stop.is_cancelled() {
                    looks = looks.wrapping_add(1);
                    look(&directory, &seen, node, looks.is_multiple_of(DEEP)).await;
                    sleep(EVERY).await;
                }
            });
        }
        Self { observations: seen, stop, tasks }
    }

    /// What was seen so far.
    pub fn seen(&self) -> Observations {
        self.observations.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Ends looking.
    pub async fn stop(mut self) -> Observations {
        self.stop.cancel();
        while self.tasks.join_next().await.is_some() {}
        self.seen()
    }
}

async fn look(directory: &NodeClients, seen: &Mutex<Observations>, node: usize, deep: bool) {
    let process = directory.starts(node);
    let Some(status) = directory.status(node).await else { return };
    {
        let mut seen = seen.lock().unwrap_or_else(PoisonError::into_inner);
        seen.term = seen.term.max(status.term);
        if status.leads {
            seen.leads(status.term, node);
        }
    }
    if !status.ready || !deep {
        return;
    }
    for (path, fits) in [
        ("/.well-known/jwks.json".to_owned(), has_keys as fn(&NodeAnswer) -> bool),
        (format!("/v1/admin/tenants/{PLANTED}"), is_there as fn(&NodeAnswer) -> bool),
    ] {
        let Some(answer) = directory.get(node, &path).await else { continue };
        if fits(&answer) || process != directory.starts(node) {
            continue;
        }
        let what = format!(
            "node{} said that it is ready, and answered {path} with {} {}",
            node + 1,
            answer.status,
            answer.code()
        );
        seen.lock().unwrap_or_else(PoisonError::into_inner).violations.insert(what);
    }
}

/// Whether an answer is a key set with a key in it.
pub fn has_keys(answer: &NodeAnswer) -> bool {
    let body = answer.json();
    let keys = body.get("keys").and_then(Value::as_array);
    answer.status == 200 && keys.is_some_and(|keys| !keys.is_empty())
}

fn is_there(answer: &NodeAnswer) -> bool {
    answer.status == 200
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_leaders_in_one_term_are_a_violation_and_in_two_terms_a_change() {
        let mut seen = Observations::default();
        seen.leads(1, 0);
        seen.leads(2, 1);
        // The one before has not noticed yet.
        seen.leads(1, 0);
        seen.leads(3, 1);
        assert_eq!((seen.changes, seen.violations()), (1, Vec::new()));
        seen.leads(3, 2);
        assert_eq!(seen.violations(), ["in term 3 these said that they lead: node2, node3"]);
    }
}
