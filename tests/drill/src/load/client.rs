//! One client: it writes to the leader, reads at any node, and never writes a number twice.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::sessions::CONNECTION_ENDED;
use super::{LoadState, Plan};
use crate::dice::Dice;
use crate::history::{CallOutcome, RecordedCall, RegisterAction};
use hellojohn_harness::client::{NoAnswer, NodeAnswer};

/// Percentage of calls that are writes.
const WRITES: u64 = 60;
/// Pause after a failed call.
const BACK_OFF: Duration = Duration::from_millis(10);

pub(super) struct DrillClient {
    number: usize,
    shared: Arc<LoadState>,
    dice: Dice,
    /// The leader, as far as this client knows.
    leader: usize,
    plan: Plan,
    /// Index and revision of the last acknowledged write to each register.
    known: BTreeMap<String, (u64, u64)>,
}

impl DrillClient {
    pub(super) fn new(number: usize, shared: Arc<LoadState>, dice: Dice, leader: usize, plan: Plan) -> Self {
        Self { number, shared, dice, leader, plan, known: BTreeMap::new() }
    }

    pub(super) async fn run(mut self, stop: CancellationToken) {
        while !stop.is_cancelled() {
            let place = self.dice.below(u64::try_from(self.shared.keys.len()).unwrap_or(1));
            let key = usize::try_from(place).ok().and_then(|place| self.shared.keys.get(place)).cloned();
            let key = key.unwrap_or_default();
            if self.dice.chance(WRITES) {
                self.write(key).await;
            } else if self.shared.reads_linearizably && self.dice.chance(60) {
                self.read(key).await;
            } else {
                self.read_own(key).await;
            }
            sleep(self.plan.pause).await;
        }
    }

    async fn write(&mut self, key: String) {
        let value = self.shared.fresh_value();
        let (node, process) = (self.leader, self.shared.directory.starts(self.leader));
        let start = self.shared.recorder.now();
        let body = json!({ "name": value.to_string() });
        let answer = self.send(node, Method::PUT, &path(&key), &[], Some(&body)).await;
        let end = self.shared.recorder.now();
        let outcome = match answer {
            Ok(answer) => {
                match answer.number("x-applied-index") {
                    // It may be the leader's index, which this node has not reached.
                    Some(index) if self.plan.nodes_forward => self.shared.sessions.record_leader_index(index),
                    _ => self.note(node, process, &answer),
                }
                self.judge(&key, end, &answer)
            }
            Err(NoAnswer::NotSent) => CallOutcome::Refused,
            Err(silence @ (NoAnswer::Lost | NoAnswer::TimedOut)) => {
                self.shared.sessions.unknown(match silence {
                    NoAnswer::TimedOut => "no answer in time",
                    NoAnswer::Lost | NoAnswer::NotSent => CONNECTION_ENDED,
                });
                CallOutcome::Unknown
            }
        };
        self.shared.recorder.record(RecordedCall {
            client: self.number,
            key,
            action: RegisterAction::Write(value),
            start,
            outcome,
        });
        if !matches!(outcome, CallOutcome::Done { .. }) {
            if self.leader == node {
                self.leader = (node + 1) % self.shared.directory.nodes().end;
            }
            sleep(BACK_OFF).await;
        }
    }

    async fn send(
        &self,
        node: usize,
        method: Method,
        path: &str,
        headers: &[(&str, String)],
        body: Option<&Value>,
    ) -> Result<NodeAnswer, NoAnswer> {
        self.shared.directory.send_within(self.plan.patience, node, method, path, headers, body).await
    }

    /// What an answer to a write means.
    fn judge(&mut self, key: &str, end: u64, answer: &NodeAnswer) -> CallOutcome {
        match (answer.status, answer.code().as_str()) {
            (200 | 201, _) => {
                let (index, revision) = (answer.number("x-applied-index"), answer.number("etag"));
                if let (Some(index), Some(revision)) = (index, revision) {
                    self.known.insert(key.to_owned(), (index, revision));
                } else {
                    self.shared.sessions.violation(format!(
                        "a write of {key} was acknowledged without ETag or X-Applied-Index"
                    ));
                }
                CallOutcome::Done { end, revision }
            }
            (409, "follower_conflict") => {
                let leader = answer.header("x-leader-url").and_then(|url| self.shared.directory.node_at(url));
                self.leader = leader.unwrap_or(self.leader);
                CallOutcome::Refused
            }
            (503, "no_leader" | "cluster_not_formed") => CallOutcome::Refused,
            (503 | 500, code) => {
                self.shared.sessions.unknown(code);
                CallOutcome::Unknown
            }
            (status, code) => {
                self.shared.sessions.violation(format!(
                    "a write of {key} was answered {status} {code}, which no fault explains"
                ));
                CallOutcome::Unknown
            }
        }
    }

    /// A read for the history, at any node.
    async fn read(&mut self, key: String) {
        let node = self.anybody();
        let process = self.shared.directory.starts(node);
        let start = self.shared.recorder.now();
        let path = format!("{}?consistency=linearizable", path(&key));
        let answer = self.send(node, Method::GET, &path, &[], None).await;
        let end = self.shared.recorder.now();
        let Ok(answer) = answer else { return };
        self.note(node, process, &answer);
        let Some((value, revision)) = content(&answer) else { return };
        self.shared.recorder.record(RecordedCall {
            client: self.number,
            key,
            action: RegisterAction::Read(value),
            start,
            outcome: CallOutcome::Done { end, revision },
        });
    }

    /// A read at any node that asks for what this client wrote last.
    async fn read_own(&mut self, key: String) {
        let Some((index, revision)) = self.known.get(&key).copied() else { return };
        let node = self.anybody();
        let process = self.shared.directory.starts(node);
        let wanted = [("x-min-index", index.to_string())];
        self.shared.session_reads.fetch_add(1, Ordering::Relaxed);
        let answer = self.send(node, Method::GET, &path(&key), &wanted, None).await;
        let Ok(answer) = answer else { return };
        self.note(node, process, &answer);
        let Some((_, found)) = content(&answer) else { return };
        if found < Some(revision) {
            self.shared.sessions.violation(format!(
                "client {} was acknowledged revision {revision} of {key} at index {index}, and node{} showed it \
                 revision {found:?} at that index",
                self.number,
                node + 1
            ));
        }
    }

    fn anybody(&mut self) -> usize {
        usize::try_from(self.dice.below(u64::try_from(self.shared.directory.nodes().end).unwrap_or(1)))
            .unwrap_or(0)
    }

    fn note(&self, node: usize, process: u64, answer: &NodeAnswer) {
        // If the process was replaced meanwhile, either one may have answered.
        if process != self.shared.directory.starts(node) {
            return;
        }
        if let Some(index) = answer.number("x-applied-index") {
            self.shared.sessions.record_index(self.number, node, process, index);
        }
    }
}

/// Path of a register.
fn path(key: &str) -> String {
    format!("/v1/admin/tenants/{key}")
}

/// Number and revision that a read shows; none where the answer is not about the register.
fn content(answer: &NodeAnswer) -> Option<(Option<u64>, Option<u64>)> {
    match answer.status {
        200 => {
            let name = answer.json().get("name").and_then(Value::as_str).and_then(|name| name.parse().ok());
            name.map(|name| (Some(name), answer.number("etag")))
        }
        404 if answer.code() == "tenant_not_found" => Some((None, None)),
        _ => None,
    }
}
