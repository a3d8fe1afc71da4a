//! `hellojohn cluster …`: how the nodes are doing, and which of them are members.

mod allow_calls;
mod database;
mod format;
mod members;
mod wait;

use std::collections::BTreeMap;
use std::sync::Arc;

use clap::{Args, Subcommand};
use hellojohn_api::operations::health::{GetReadiness, Readiness};
use hellojohn_client::{AllowedHosts, ApiClient, CallError, RetryLimits};
use hellojohn_config::sections::cluster::parse_leader_redirects;
use hellojohn_config::value::url::BaseUrl;
use serde_json::{Value, json};

use self::members::{MembersCommand, StepDownCommand};
use super::connection::NodeAddress;
use super::context::CommandContext;
use super::error::{CommandError, ExitKind};
use super::terminal::{cell, table};
use crate::runtime::block_on;

#[derive(Debug, Subcommand)]
pub enum ClusterCommand {
    /// Show the role, term, applied index and readiness of one node or all nodes
    ///
    /// The command calls GET /readyz, which needs no credentials. The exit code is 5 if a node is unreachable or
    /// not ready.
    #[command(after_long_help = "Examples:
  hellojohn cluster status
  hellojohn cluster status --all --url http://localhost:8081
  hellojohn cluster status --output json | jq .nodes[0].readyz.cluster.raft")]
    Status(ClusterStatus),
    Wait(wait::Wait),
    Database(database::ShowDatabase),
    /// List, add, promote and remove cluster members
    #[command(subcommand)]
    Members(MembersCommand),
    /// Transfer the leadership to another voter, for example before you restart the leader's machine
    ///
    /// The leader finishes the current write. It waits until its successor has the whole log, and then triggers the
    /// election. Writes pause for some milliseconds, and none is lost.
    ///
    /// A leader that receives SIGTERM transfers the leadership automatically.
    #[command(after_long_help = "Examples:
  hellojohn cluster step-down
  hellojohn cluster step-down --to node2")]
    StepDown(StepDownCommand),
    /// Raise the cluster's data format to finish an upgrade
    #[command(subcommand)]
    Format(format::FormatCommand),
    AllowCalls(allow_calls::AllowCallsCommand),
}

#[derive(Debug, Args)]
pub struct ClusterStatus {
    /// Show every node in LEADER_REDIRECTS
    ///
    /// The command reads LEADER_REDIRECTS from the environment. If it is unset there, the node at --url supplies
    /// the list. A single node (CLUSTER_MODE=off) lists only itself.
    #[arg(long)]
    all: bool,
    #[command(flatten)]
    address: NodeAddress,
}

impl ClusterCommand {
    pub fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        block_on(async {
            match self {
                ClusterCommand::Status(status) => status.run(context).await,
                ClusterCommand::Wait(wait) => wait.run(context).await,
                ClusterCommand::Database(database) => database.run(context).await,
                ClusterCommand::Members(members) => members.run(context).await,
                ClusterCommand::StepDown(step_down) => step_down.run(context).await,
                ClusterCommand::Format(format) => format.run(context).await,
                ClusterCommand::AllowCalls(allow) => allow.run(context).await,
            }
        })
    }
}

/// The answer of a node about itself.
struct NodeReadiness {
    url: BaseUrl,
    name: Option<String>,
    answer: Result<(u16, Value), String>,
}

impl ClusterStatus {
    async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let said = if self.all {
            let nodes = open_nodes(&self.address, RetryLimits::default(), context).await?;
            futures::future::join_all(nodes.iter().map(|(name, api)| ask(api, Some(name.clone())))).await
        } else {
            vec![ask(&self.address.open(context)?, None).await]
        };
        let ready = said.iter().all(|said| matches!(said.answer, Ok((200, _))));
        let nodes: Vec<Value> = said.iter().map(NodeReadiness::to_json).collect();
        context.terminal.show(&json!({ "nodes": nodes }), || {
            let rows: Vec<Vec<String>> = said.iter().map(NodeReadiness::row).collect();
            let headings =
                ["NODE", "URL", "STATUS", "ROLE", "LEADER", "TERM", "APPLIED", "COMMITTED", "QUORUM", "NOTE"];
            table(&headings, &rows, "no nodes")
        })?;
        Ok(if ready { ExitKind::Ok } else { ExitKind::Unavailable })
    }
}

/// A client for each node, by name. Fails as unavailable if the list must come from a node that does not answer.
async fn open_nodes(
    address: &NodeAddress,
    limits: RetryLimits,
    context: &CommandContext<'_>,
) -> Result<BTreeMap<String, ApiClient>, CommandError> {
    let variables = context.variables()?;
    // A single node ignores a `LEADER_REDIRECTS` that is left in its settings.
    let is_single = matches!(variables.get("CLUSTER_MODE"), Some("off" | "0" | "false"));
    let urls = if let Some(text) = variables.get("LEADER_REDIRECTS").filter(|_| !is_single) {
        parse_node_urls(text)?
    } else {
        let api = address.open(context)?;
        let answer = api.look(GetReadiness::call()).await.map_err(|error| {
            // Includes the error page of a reverse proxy whose node is down.
            let mut failure = readiness_error(error);
            failure.exit = ExitKind::Unavailable;
            failure
        })?;
        let body = answer.body().unwrap_or_default();
        if body.cluster.mode == "off" {
            // Unlike a new client, this one trusts the local node's own certificate.
            return Ok(BTreeMap::from([(body.cluster.node_id, api)]));
        }
        read_node_urls(&body, api.base())?
    };
    let open = |(name, url): (String, BaseUrl)| {
        let hosts = AllowedHosts::new(url.clone(), Vec::new());
        let api = ApiClient::new(url, hosts, limits, Arc::clone(&context.rng))?;
        Ok((name, api))
    };
    urls.into_iter().map(open).collect()
}

fn parse_node_urls(text: &str) -> Result<BTreeMap<String, BaseUrl>, CommandError> {
    let nodes = parse_leader_redirects(text).map_err(|invalid| {
        CommandError::usage(format!("LEADER_REDIRECTS {}; {}", invalid.reason, invalid.remedy))
    })?;
    Ok(nodes.into_iter().map(|(name, url)| (name.as_str().to_owned(), url)).collect())
}

/// The nodes that the `/readyz` response of `source` lists.
fn read_node_urls(body: &Readiness, source: &BaseUrl) -> Result<BTreeMap<String, BaseUrl>, CommandError> {
    let nodes: BTreeMap<String, BaseUrl> = body
        .cluster
        .leader_redirects
        .iter()
        .filter_map(|(name, url)| Some((name.clone(), BaseUrl::parse(url).ok()?)))
        .collect();
    if nodes.is_empty() {
        return Err(CommandError::usage(format!("{source} does not know the URLs of the other nodes"))
            .remedy(
                "set LEADER_REDIRECTS=node1=http://host:8081,… here or on the nodes, or leave --all out",
            ));
    }
    Ok(nodes)
}

async fn ask(api: &ApiClient, name: Option<String>) -> NodeReadiness {
    let answer = api.look(GetReadiness::call()).await;
    let answer = answer
        .map(|answer| (answer.status, answer.json))
        .map_err(|error| extract_reason(readiness_error(error)));
    NodeReadiness { url: api.base().clone(), name, answer }
}

/// The shipped load balancers deny `/readyz`, with a page of their own.
fn readiness_error(error: CallError) -> CommandError {
    match error {
        CallError::Strange(_) => CommandError { remedy: None, ..error.into() }.because(
            "no node responded; a load balancer keeps /readyz private, so give a node's own address in --url",
        ),
        other => other.into(),
    }
}

/// The cause of a failed call, without the command's advice.
pub fn extract_reason(failure: CommandError) -> String {
    failure.particulars.first().cloned().unwrap_or(failure.what)
}

impl NodeReadiness {
    fn to_json(&self) -> Value {
        match &self.answer {
            Ok((status, body)) => {
                json!({ "url": self.url.as_str(), "reachable": true, "status": status, "readyz": body })
            }
            Err(reason) => {
                json!({ "node": self.name, "url": self.url.as_str(), "reachable": false, "reason": reason })
            }
        }
    }

    /// `None` without a response, and for a problem in its place.
    fn body(&self) -> Option<Readiness> {
        let (_, body) = self.answer.as_ref().ok()?;
        hellojohn_api::json::from_value(body).ok()
    }

    fn row(&self) -> Vec<String> {
        let (name, url) = (cell(&self.name), self.url.as_str().to_owned());
        let Some(body) = self.body() else {
            let (status, note) = match &self.answer {
                Ok((status, _)) => (status.to_string(), String::new()),
                Err(reason) => ("unreachable".to_owned(), reason.clone()),
            };
            return [vec![name, url, status], vec![String::new(); 6], vec![note]].concat();
        };
        let Readiness { status, cluster, raft, .. } = &body;
        vec![
            if cluster.node_id.is_empty() { name } else { cell(&cluster.node_id) },
            url,
            cell(status),
            cell(&cluster.role),
            cell(&cluster.leader_id),
            cell(&cluster.term),
            cell(&raft.applied_index),
            cell(&raft.commit_index),
            cell(&raft.quorum_ok),
            failing(&body),
        ]
    }
}

/// Why a node is not ready, its warnings, and whether its files are behind.
fn failing(body: &Readiness) -> String {
    let mut notes: Vec<String> =
        body.failing.iter().chain(&body.warnings).map(|check| check.detail.clone()).collect();
    // With these faults, a node stays in service unless a majority works without it.
    for fault in [cell(&body.cluster.state_differs), cell(&body.cluster.cut_off)] {
        if !fault.is_empty() && !notes.contains(&fault) {
            notes.push(fault);
        }
    }
    if body.fs_degraded {
        notes.push("files cannot be written (fs_degraded)".to_owned());
    }
    notes.join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_shows_what_matters_of_readyz() {
        let body = json!({
            "status": "unavailable", "fs_degraded": true,
            "failing": [{"code": "cluster_not_formed", "detail": "node3 is missing"}],
            "cluster": {"node_id": "node1", "role": "follower", "leader_id": null, "term": 0},
            "raft": {"applied_index": 0, "commit_index": 0, "quorum_ok": false},
        });
        let url = BaseUrl::parse("http://localhost:8081").unwrap();
        let said = NodeReadiness { url: url.clone(), name: None, answer: Ok((503, body)) };
        assert_eq!(
            said.row().join("|"),
            "node1|http://localhost:8081|unavailable|follower||0|0|0|false|\
             node3 is missing; files cannot be written (fs_degraded)"
        );
        let failing = |body: &Value| failing(&hellojohn_api::json::from_value(body).unwrap());
        let differs = json!({"status": "ready", "cluster": {"state_differs": "no majority agrees"}});
        assert_eq!(failing(&differs), "no majority agrees");
        let outvoted = json!({"failing": [{"detail": "one"}], "cluster": {"state_differs": "one"}});
        assert_eq!(failing(&outvoted), "one");
        assert_eq!(failing(&json!({"status": "ready", "cluster": {"cut_off": "expired"}})), "expired");
        let gone =
            NodeReadiness { url, name: Some("node2".into()), answer: Err("connection refused".into()) };
        assert_eq!(gone.row().join("|"), "node2|http://localhost:8081|unreachable|||||||connection refused");
        assert_eq!(gone.to_json()["reachable"], false);
        let refused = NodeReadiness { answer: Ok((503, json!({"status": 503}))), ..gone };
        assert_eq!(refused.row().join("|"), "node2|http://localhost:8081|503|||||||");
    }

    #[test]
    fn the_page_of_a_load_balancer_leads_to_a_node() {
        let note = extract_reason(readiness_error(CallError::Strange("it did not send JSON".to_owned())));
        assert!(note.ends_with("give a node's own address in --url"), "{note}");
    }

    #[test]
    fn leader_redirects_of_the_environment_are_read() {
        let nodes = parse_node_urls("n1=http://localhost:8081; n2=http://localhost:8082").unwrap();
        assert_eq!(nodes["n2"].as_str(), "http://localhost:8082");
        assert_eq!(parse_node_urls("n1").unwrap_err().exit, ExitKind::Usage);
    }
}
