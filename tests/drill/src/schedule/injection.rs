//! Begins the faults of one step, and repairs them.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use hellojohn_harness::bad_disk::BadDisk;
use nix::sys::signal::Signal;
use reqwest::Method;
use serde_json::{Map, Value, json};
use tokio::task::JoinSet;

use super::faults::{FaultTarget, LinkTarget, ScheduledFault};
use crate::cluster::members::{CHANGE_TIMEOUT, STEP_DOWN, member_path};
use crate::cluster::{DrillCluster, PATIENCE};
use crate::net::NodePlacement;
use crate::net::links::LinkQuality;
use crate::net::trigger::Trigger;

/// What the faults of one step have done, apart from the links.
#[derive(Default)]
pub(super) struct ActiveFaults {
    /// The nodes whose process or disk a fault has hit.
    pub(super) unhealthy: BTreeSet<usize>,
    /// The voter that is being removed.
    pub(super) leaving: Option<usize>,
    pub(super) loses_packets: bool,
    /// Bytes of the large writes.
    pub(super) large_bytes: usize,
    stopped: BTreeSet<usize>,
    paused: Vec<usize>,
    disks: Vec<BadDisk>,
    /// Those whose disk fails.
    failing: Vec<usize>,
    /// An operator's requests in progress, each with what is wrong with its response.
    requests: JoinSet<Option<String>>,
}

impl ActiveFaults {
    /// Begins one more fault. `step` makes a large write differ from the one before.
    pub(super) async fn begin(
        &mut self,
        cluster: &mut DrillCluster,
        fault: ScheduledFault,
        step: usize,
    ) -> Result<(), String> {
        // Nobody may lead any more when the second fault of a step begins.
        let leader = cluster.leader(Duration::from_millis(300)).await.unwrap_or(0);
        let node = |whom: FaultTarget| match whom {
            FaultTarget::Leader => leader,
            FaultTarget::Node(node) => node,
        };
        match fault {
            ScheduledFault::Kill(whom) => self.kill(cluster, node(whom))?,
            ScheduledFault::KillAll => cluster.nodes().try_for_each(|node| self.kill(cluster, node))?,
            // A node that stands still cannot end in order, and a process takes only one strace.
            ScheduledFault::Terminate(whom)
            | ScheduledFault::Pause(whom)
            | ScheduledFault::SlowDisk(whom, _)
            | ScheduledFault::FailingDisk(whom)
                if self.unhealthy.contains(&node(whom)) || self.leaving == Some(node(whom)) => {}
            ScheduledFault::Terminate(whom) => {
                self.unhealthy.insert(node(whom));
                self.stopped.insert(node(whom));
                cluster.terminate(node(whom)).await?;
            }
            ScheduledFault::Pause(whom) => {
                self.unhealthy.insert(node(whom));
                self.paused.push(node(whom));
                cluster.signal(node(whom), Signal::SIGSTOP)?;
            }
            ScheduledFault::SlowDisk(whom, millis) => {
                self.unhealthy.insert(node(whom));
                let pid = cluster.process(node(whom))?.pid();
                self.disks.push(BadDisk::slow_to_write(pid, Duration::from_millis(millis)).await?);
            }
            ScheduledFault::FailingDisk(whom) => {
                self.unhealthy.insert(node(whom));
                self.failing.push(node(whom));
                self.disks.push(BadDisk::failing(cluster.process(node(whom))?.pid()).await?);
            }
            ScheduledFault::Isolate(whom) => {
                for other in cluster.nodes().filter(|other| *other != node(whom)) {
                    cluster.part(node(whom), other).await?;
                }
            }
            ScheduledFault::OneWay(from, to) => cluster.cut(node(from), node(to)).await?,
            ScheduledFault::Part(one, other) => cluster.part(node(one), node(other)).await?,
            ScheduledFault::Lose(percent) if cluster.net.place() == NodePlacement::Namespaces => {
                self.loses_packets = true;
                cluster.net.lose(percent).await?;
            }
            // Without the packet filter there is nothing that loses packets; a delay has to do.
            ScheduledFault::Lose(_) => slow_links(cluster, (None, None), LinkQuality::delayed(75, 50)),
            ScheduledFault::SlowLinks(LinkTarget { from, to }, quality) => {
                slow_links(cluster, (from.map(node), to.map(node)), quality);
            }
            ScheduledFault::LargeWrite(kilobytes) => {
                self.large_bytes += kilobytes * 1000;
                let (path, body) =
                    ("/v1/admin/tenants/large/apply".to_owned(), large_tenant(kilobytes, step));
                self.request(cluster, leader, (Method::POST, path, Some(body)));
            }
            ScheduledFault::Handover => {
                self.request(cluster, leader, (Method::POST, STEP_DOWN.to_owned(), Some(json!({}))));
            }
            ScheduledFault::Wipe(whom) if self.unhealthy.contains(&node(whom)) => {}
            ScheduledFault::Wipe(whom) => {
                self.unhealthy.insert(node(whom));
                cluster.kill9(node(whom))?;
                cluster.wipe(node(whom))?;
                cluster.start_node(node(whom))?;
            }
            ScheduledFault::Remove(whom) => {
                // The API refuses to remove the leader.
                let successor = if node(whom) == leader { cluster.step_down(leader).await } else { None };
                self.leaving = Some(node(whom));
                cluster.net.links().change(|state| {
                    state.trigger.iter_mut().for_each(|trigger| trigger.leaving = self.leaving);
                });
                self.request(
                    cluster,
                    successor.unwrap_or(leader),
                    (Method::DELETE, member_path(node(whom)), None),
                );
            }
            ScheduledFault::AtMessage(message, fault) => {
                let trigger = Trigger { message, fault, leaving: self.leaving };
                cluster.net.links().change(|state| state.trigger = Some(trigger));
            }
        }
        Ok(())
    }

    fn kill(&mut self, cluster: &mut DrillCluster, node: usize) -> Result<(), String> {
        self.unhealthy.insert(node);
        if cluster.runs(node) {
            self.stopped.insert(node);
            cluster.kill9(node)?;
        }
        Ok(())
    }

    /// Sends a request without waiting for it, so that the next fault can hit it.
    fn request(&mut self, cluster: &DrillCluster, node: usize, request: (Method, String, Option<Value>)) {
        let (clients, (method, path, body)) = (Arc::clone(&cluster.clients), request);
        self.requests.spawn(async move {
            let answer =
                clients.send_within(CHANGE_TIMEOUT, node, method, &path, &[], body.as_ref()).await.ok()?;
            // Another fault can explain a conflict, and a request that found no leader.
            let is_wrong = answer.status >= 400 && !matches!(answer.status, 409 | 412 | 503);
            is_wrong.then(|| format!("{path} was answered {} {}", answer.status, answer.json()))
        });
    }

    /// Fails if a node has exited that no fault was meant to end. The repair would start it again unnoticed.
    pub(super) fn check_exits(&self, cluster: &DrillCluster) -> Result<(), String> {
        let may_exit = |node: &usize| {
            self.stopped.contains(node) || self.failing.contains(node) || self.leaving == Some(*node)
        };
        match cluster.nodes().find(|node| !cluster.runs(*node) && !may_exit(node)) {
            Some(node) => Err(format!("node{} has exited, although no fault ends it; see its log", node + 1)),
            None => Ok(()),
        }
    }

    /// Lets paused processes go on, and gives the nodes their disks back.
    pub(super) async fn release_nodes(&mut self, cluster: &mut DrillCluster) -> Result<(), String> {
        for node in self.paused.drain(..) {
            // A second fault of the step may have ended it.
            let _gone = cluster.signal(node, Signal::SIGCONT);
        }
        for node in &self.failing {
            // One that has met an error ends, and is started again only when it has. One that is cut off has nothing to sync
            // and goes on.
            let _ended = cluster.ended(*node, Duration::from_secs(3)).await;
        }
        for disk in self.disks.drain(..) {
            disk.end().await?;
        }
        Ok(())
    }

    /// Waits until all nodes run and vote again. The links must be repaired before.
    pub(super) async fn restore_members(mut self, cluster: &mut DrillCluster) -> Result<(), String> {
        self.check_exits(cluster)?;
        for node in cluster.nodes().filter(|node| self.leaving != Some(*node)) {
            cluster.start_node(node)?;
        }
        while let Some(answered) = self.requests.join_next().await {
            if let Some(wrong) = answered.map_err(|error| error.to_string())? {
                return Err(wrong);
            }
        }
        if let Some(node) = self.leaving {
            cluster.remove_member(node).await?;
            if cluster.runs(node) {
                cluster.ended(node, PATIENCE).await?;
            }
            cluster.add_member_again(node).await?;
        }
        cluster.healthy().await?;
        cluster.all_vote().await
    }
}

/// Gives this quality to the directions between the two ends. An end that is `None` stands for all nodes.
fn slow_links(cluster: &DrillCluster, ends: (Option<usize>, Option<usize>), quality: LinkQuality) {
    let nodes = |end: Option<usize>| cluster.nodes().filter(move |node| end.is_none_or(|end| end == *node));
    cluster.net.links().change(|state| {
        for from in nodes(ends.0) {
            state.directions.extend(nodes(ends.1).map(|to| ((from, to), quality)));
        }
    });
}

/// The files of a tenant whose clients have long redirect URIs, 50 kB of them each.
fn large_tenant(kilobytes: usize, step: usize) -> Value {
    let uris: Vec<String> =
        (0..25).map(|uri| format!("https://app.example/{step}/{uri}/{}", "x".repeat(1_970))).collect();
    let clients: Map<String, Value> = (0..kilobytes / 50)
        .map(|client| (format!("client-{client}"), json!({ "redirect_uris": uris })))
        .collect();
    json!({ "files": { "tenant": { "name": "Large" }, "clients": clients } })
}
