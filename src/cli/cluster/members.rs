//! `hellojohn cluster members …` and `cluster step-down`: the members of the cluster, and its leader.

use clap::{Args, Subcommand};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};

use crate::cli::connection::ApiConnection;
use crate::cli::context::CommandContext;
use crate::cli::error::{CommandError, ExitKind};
use crate::cli::terminal::{cell, pairs, table};

const MEMBERS: &str = "/v1/admin/cluster/members";

#[derive(Debug, Subcommand)]
pub enum MembersCommand {
    /// List the cluster members and their states
    ///
    /// The list comes from the node that receives the request.
    ///
    /// An 'expected' node was added and has not connected yet. A 'joining' node is receiving the log. A 'learner'
    /// has the log but no vote. A 'voter' takes part in every decision. A 'leaving' node waits for the cluster to
    /// agree on its removal.
    #[command(after_long_help = "Examples:
  hellojohn cluster members list
  hellojohn cluster members list --output json | jq .members")]
    List(ListMembers),
    /// Allow a new node to join the cluster
    ///
    /// First add the node to CLUSTER_NODES on every node, and restart the nodes one at a time. Then run this
    /// command, and start the new node with an empty disk. The node becomes a learner automatically. Finally,
    /// promote it.
    #[command(after_long_help = "Examples:
  hellojohn cluster members add node4
  hellojohn cluster members list      # until node4 is a learner
  hellojohn cluster members promote node4")]
    Add(MemberArgs),
    /// Promote a learner to a voter
    ///
    /// The command is refused while the learner's log is far behind. Aim for an odd number of voters. Four voters
    /// tolerate only as many failures as three.
    #[command(after_long_help = "Examples:
  hellojohn cluster members promote node4")]
    Promote(MemberArgs),
    /// Remove a node from the cluster
    ///
    /// The node's process reports the reason and exits. A majority of the remaining voters must be reachable. To
    /// remove the leader, run 'cluster step-down' first.
    #[command(after_long_help = "Examples:
  hellojohn cluster members remove node2")]
    Remove(MemberArgs),
}

#[derive(Debug, Args)]
pub struct ListMembers {
    #[command(flatten)]
    connection: ApiConnection,
}

/// A member, and how to reach the cluster.
#[derive(Debug, Args)]
pub struct MemberArgs {
    /// NODE_ID of the node
    #[arg(value_name = "NAME")]
    name: String,
    #[command(flatten)]
    connection: ApiConnection,
}

#[derive(Debug, Args)]
pub struct StepDownCommand {
    /// NODE_ID of the next leader [default: the voter with the newest log]
    #[arg(long, value_name = "NAME")]
    to: Option<String>,
    #[command(flatten)]
    connection: ApiConnection,
}

impl MembersCommand {
    pub async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        match self {
            MembersCommand::List(list) => list.run(context).await,
            MembersCommand::Add(named) => named.add(context).await,
            MembersCommand::Promote(named) => named.promote(context).await,
            MembersCommand::Remove(named) => named.remove(context).await,
        }
    }
}

impl ListMembers {
    async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let api = self.connection.authorised(context).await?;
        let answer = api
            .get("/v1/admin/cluster")
            .await
            .map_err(|error| CommandError::from(error).while_doing("cannot list the cluster members"))?;
        context.terminal.show(&answer.body, || members(&answer.body))?;
        if let Some(note) = upgrading(&answer.body) {
            context.terminal.note(&note);
        }
        Ok(ExitKind::Ok)
    }
}

/// Notes for a cluster whose nodes run two releases.
fn upgrading(cluster: &Value) -> Option<String> {
    let number = |pointer: &str| cluster.pointer(pointer).and_then(Value::as_u64);
    let (format, known) = (number("/format")?, number("/format_known")?);
    (format < known).then(|| {
        format!(
            "the cluster writes format {format}, the node that was asked knows {known}: going back is possible until it is \
             raised, a day after the last node was upgraded or by `hellojohn cluster format raise`"
        )
    })
}

fn members(cluster: &Value) -> String {
    let leader = cell(cluster, "/leader_id");
    let listed = cluster.get("members").and_then(Value::as_array).map(Vec::as_slice).unwrap_or_default();
    let rows: Vec<Vec<String>> = listed
        .iter()
        .map(|member| {
            let name = cell(member, "/name");
            let leads = if name == leader { "leader".to_owned() } else { String::new() };
            vec![name, cell(member, "/state"), leads, cell(member, "/raft_id"), cell(member, "/addr")]
        })
        .collect();
    table(&["NAME", "STATE", "ROLE", "RAFT ID", "ADDRESS"], &rows, "no members")
}

impl MemberArgs {
    async fn add(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let api = self.connection.authorised(context).await?;
        let answer = api
            .post(MEMBERS, &json!({ "name": self.name }))
            .await
            .map_err(|error| CommandError::from(error).while_doing(format!("cannot add {}", self.name)))?;
        self.show(context, &answer.body)?;
        if cell(&answer.body, "/state") == "expected" {
            context.terminal.note("start it with an empty disk; it becomes a learner by itself");
        }
        Ok(ExitKind::Ok)
    }

    async fn promote(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let api = self.connection.authorised(context).await?;
        let answer = api.post(&format!("{}/promote", self.path()), &json!({})).await.map_err(|error| {
            CommandError::from(error).while_doing(format!("cannot promote {}", self.name))
        })?;
        self.show(context, &answer.body)?;
        if cell(&answer.body, "/state") != "voter" {
            context.terminal.note("the cluster members have not agreed yet; the leader keeps trying");
        }
        Ok(ExitKind::Ok)
    }

    async fn remove(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let api = self.connection.authorised(context).await?;
        let answer = api
            .delete(&self.path())
            .await
            .map_err(|error| CommandError::from(error).while_doing(format!("cannot remove {}", self.name)))?;
        let left = answer.body.is_null();
        context.terminal.show(&json!({ "removed": self.name, "left": left }), || {
            if left {
                format!("{} has left the cluster\n", self.name)
            } else {
                format!("{} is leaving; the other nodes have not agreed yet\n", self.name)
            }
        })?;
        Ok(ExitKind::Ok)
    }

    fn show(&self, context: &mut CommandContext<'_>, member: &Value) -> Result<(), CommandError> {
        context.terminal.show(member, || {
            pairs(&[
                ("name", cell(member, "/name")),
                ("state", cell(member, "/state")),
                ("raft id", cell(member, "/raft_id")),
                ("address", cell(member, "/addr")),
            ])
        })
    }

    fn path(&self) -> String {
        format!("{MEMBERS}/{}", utf8_percent_encode(&self.name, NON_ALPHANUMERIC))
    }
}

impl StepDownCommand {
    pub async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let api = self.connection.authorised(context).await?;
        let body = self.to.as_ref().map_or_else(|| json!({}), |to| json!({ "to": to }));
        let answer = api
            .post("/v1/admin/cluster/step-down", &body)
            .await
            .map_err(|error| CommandError::from(error).while_doing("cannot hand over the leadership"))?;
        context.terminal.show(&answer.body, || {
            pairs(&[
                ("leader", cell(&answer.body, "/leader")),
                ("term", cell(&answer.body, "/term")),
                ("milliseconds without writes", cell(&answer.body, "/gap_ms")),
            ])
        })?;
        Ok(ExitKind::Ok)
    }
}
