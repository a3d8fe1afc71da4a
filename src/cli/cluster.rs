//! `hellojohn cluster …`: how the nodes are doing, who is a member, certificates for them, and what is done to their disks.

mod database;
pub(super) mod disk;
mod format;
mod inspect;
pub(super) mod key_check;
pub(super) mod lost_writes;
mod members;
mod recover;
mod reset_promise;
mod restore;
pub(super) mod snapshot;
mod wait;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use clap::{Args, Subcommand};
use hellojohn_config::cluster::parse_leader_redirects;
use hellojohn_config::value::url::BaseUrl;
use serde_json::{Value, json};

use self::members::{MembersCommand, StepDownCommand};
use super::api::{AllowedHosts, ApiClient, RetryLimits};
use super::certs;
use super::connection::NodeAddress;
use super::context::CommandContext;
use super::error::{CommandError, ExitKind};
use super::terminal::{cell, table};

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
    /// Create a development CA and a certificate for each node
    ///
    /// The DNS names of a certificate are the node's name and the names from --san. Each certificate is valid for
    /// both client and server authentication. If the directory already contains a CA, the command reuses it, so you
    /// can add nodes later.
    ///
    /// In production, use certificates from your own CA.
    #[command(after_long_help = "Examples:
  hellojohn cluster certs --out .local/certs --node node1 --node node2 --node node3
  hellojohn cluster certs --out certs --node n4 --san raft.example.com")]
    Certs(Certs),
    /// Save, inspect and restore the control plane
    #[command(subcommand)]
    Snapshot(snapshot::SnapshotCommand),
    Recover(recover::Recover),
    ResetPromise(reset_promise::ResetPromise),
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

#[derive(Debug, Args)]
pub struct Certs {
    /// Directory for the files; created if missing
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// Name of a node (its NODE_ID); repeatable
    #[arg(long = "node", value_name = "NAME", required = true)]
    nodes: Vec<String>,
    /// Additional DNS name for every certificate, such as RAFT_TLS_SERVER_NAME; repeatable
    #[arg(long = "san", value_name = "NAME")]
    sans: Vec<String>,
    /// Replace existing certificates of these nodes. The CA is always kept
    #[arg(long)]
    overwrite: bool,
}

impl ClusterCommand {
    pub async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        match self {
            ClusterCommand::Status(status) => status.run(context).await,
            ClusterCommand::Wait(wait) => wait.run(context).await,
            ClusterCommand::Database(database) => database.run(context).await,
            ClusterCommand::Members(members) => members.run(context).await,
            ClusterCommand::StepDown(step_down) => step_down.run(context).await,
            ClusterCommand::Format(format) => format.run(context).await,
            ClusterCommand::Certs(certs) => certs.run(context),
            ClusterCommand::Snapshot(snapshot) => snapshot.run(context).await,
            ClusterCommand::Recover(recover) => recover.run(context).await,
            ClusterCommand::ResetPromise(reset) => reset.run(context),
        }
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
        let (_, body) = api.look("/readyz").await.map_err(|error| {
            // Includes the error page of a reverse proxy whose node is down.
            let mut failure = CommandError::from(error);
            failure.exit = ExitKind::Unavailable;
            failure
        })?;
        if cell(&body, "/cluster/mode") == "off" {
            // Unlike a new client, this one trusts the local node's own certificate.
            return Ok(BTreeMap::from([(cell(&body, "/cluster/node_id"), api)]));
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
fn read_node_urls(body: &Value, source: &BaseUrl) -> Result<BTreeMap<String, BaseUrl>, CommandError> {
    let known = body.pointer("/cluster/leader_redirects").and_then(Value::as_object);
    let nodes: BTreeMap<String, BaseUrl> = known
        .into_iter()
        .flatten()
        .filter_map(|(name, url)| Some((name.clone(), BaseUrl::parse(url.as_str()?).ok()?)))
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
    let answer = api.look("/readyz").await.map_err(|error| extract_reason(error.into()));
    NodeReadiness { url: api.base().clone(), name, answer }
}

fn extract_reason(failure: CommandError) -> String {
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

    fn row(&self) -> Vec<String> {
        let (body, status, note) = match &self.answer {
            Ok((_, body)) => (body, cell(body, "/status"), failing(body)),
            Err(reason) => (&Value::Null, "unreachable".to_owned(), reason.clone()),
        };
        let name = match cell(body, "/cluster/node_id") {
            name if name.is_empty() => self.name.clone().unwrap_or_default(),
            name => name,
        };
        let raft = |member: &str| cell(body, &format!("/raft/{member}"));
        vec![
            name,
            self.url.as_str().to_owned(),
            status,
            cell(body, "/cluster/role"),
            cell(body, "/cluster/leader_id"),
            cell(body, "/cluster/term"),
            raft("applied_index"),
            raft("commit_index"),
            raft("quorum_ok"),
            note,
        ]
    }
}

/// Why a node is not ready, and whether its files are behind.
fn failing(body: &Value) -> String {
    let details = body.get("failing").and_then(Value::as_array).into_iter().flatten();
    let mut notes: Vec<String> = details.map(|failing| cell(failing, "/detail")).collect();
    // With these faults, a node stays in service unless a majority works without it.
    for fault in [cell(body, "/cluster/state_differs"), cell(body, "/cluster/cut_off")] {
        if !fault.is_empty() && !notes.contains(&fault) {
            notes.push(fault);
        }
    }
    if body.get("fs_degraded") == Some(&Value::Bool(true)) {
        notes.push("files cannot be written (fs_degraded)".to_owned());
    }
    notes.join("; ")
}

impl Certs {
    fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let options = certs::CertificateOptions { overwrite: self.overwrite, extra_sans: self.sans.clone() };
        let directory = context.directory.join(&self.out);
        let written = certs::generate(&directory, &self.nodes, &options, context.clock.as_ref())
            .map_err(|error| failed(&error))?;
        let files: Vec<String> = written.iter().map(|path| path.display().to_string()).collect();
        context.terminal.show(&json!({ "written": files }), || {
            files.iter().map(|file| format!("wrote {file}\n")).collect()
        })?;
        Ok(ExitKind::Ok)
    }
}

fn failed(error: &certs::CertificateError) -> CommandError {
    let text = error.to_string();
    match error {
        certs::CertificateError::Name { .. } => CommandError::usage(text),
        certs::CertificateError::Exists { .. } => CommandError::new(ExitKind::Conflict, text)
            .remedy("--overwrite replaces the certificates of the nodes that you name"),
        certs::CertificateError::Ca { .. }
        | certs::CertificateError::Io { .. }
        | certs::CertificateError::Certificate { .. } => CommandError::failed(text),
    }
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
        let differs = json!({"status": "ready", "cluster": {"state_differs": "no majority agrees"}});
        assert_eq!(failing(&differs), "no majority agrees");
        let outvoted = json!({"failing": [{"detail": "one"}], "cluster": {"state_differs": "one"}});
        assert_eq!(failing(&outvoted), "one");
        assert_eq!(failing(&json!({"status": "ready", "cluster": {"cut_off": "expired"}})), "expired");
        let gone =
            NodeReadiness { url, name: Some("node2".into()), answer: Err("connection refused".into()) };
        assert_eq!(gone.row().join("|"), "node2|http://localhost:8081|unreachable|||||||connection refused");
        assert_eq!(gone.to_json()["reachable"], false);
    }

    #[test]
    fn leader_redirects_of_the_environment_are_read() {
        let nodes = parse_node_urls("n1=http://localhost:8081; n2=http://localhost:8082").unwrap();
        assert_eq!(nodes["n2"].as_str(), "http://localhost:8082");
        assert_eq!(parse_node_urls("n1").unwrap_err().exit, ExitKind::Usage);
    }
}
