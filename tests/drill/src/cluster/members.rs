//! Changes of the members, as an operator makes them.

use std::time::Duration;

use hellojohn_harness::until;
use reqwest::Method;
use serde_json::{Value, json};

use super::settings::name;
use super::{DrillCluster, PATIENCE};

const MEMBERS: &str = "/v1/admin/cluster/members";

/// The route that makes the leader hand over.
pub const STEP_DOWN: &str = "/v1/admin/cluster/step-down";

/// A call may wait for a change of the membership.
pub const CHANGE_TIMEOUT: Duration = Duration::from_secs(15);

/// The path of a member in the API.
pub fn member_path(node: usize) -> String {
    format!("{MEMBERS}/{}", name(node))
}

impl DrillCluster {
    /// Removes a member, unless it is removed already.
    pub async fn remove_member(&self, node: usize) -> Result<(), String> {
        self.ask_leader(&Method::DELETE, &member_path(node), None).await
    }

    /// Tells a node to hand over. Returns the next leader, if there is one soon.
    pub async fn step_down(&self, node: usize) -> Option<usize> {
        self.clients.send(node, Method::POST, STEP_DOWN, &[], Some(&json!({}))).await.ok()?;
        self.leader_other_than(Some(node), Duration::from_secs(1)).await.ok()
    }

    /// Starts a removed node with an empty disk, and makes it a voter again.
    pub async fn add_member_again(&mut self, node: usize) -> Result<(), String> {
        self.wipe(node)?;
        self.ask_leader(&Method::POST, MEMBERS, Some(json!({ "name": name(node) }))).await?;
        self.start_node(node)?;
        self.healthy().await?;
        self.ask_leader(&Method::POST, &format!("{}/promote", member_path(node)), Some(json!({}))).await?;
        self.all_vote().await
    }

    /// Empties the disk of a node that does not run.
    pub fn wipe(&self, node: usize) -> Result<(), String> {
        let root = self.root(node);
        std::fs::remove_dir_all(&root).map_err(|error| format!("{}: {error}", root.display()))
    }

    /// Waits until every node is a voter, and no change of the members is in progress.
    pub async fn all_vote(&self) -> Result<(), String> {
        for node in self.nodes() {
            let votes = async || self.clients.status(node).await.filter(|status| status.votes);
            until(&format!("the vote of {}", name(node)), PATIENCE, votes).await?;
        }
        Ok(())
    }

    /// Asks the current leader until it agrees.
    async fn ask_leader(&self, method: &Method, path: &str, body: Option<Value>) -> Result<(), String> {
        let mut last = String::new();
        until(&format!("{method} {path}"), PATIENCE, async || {
            let leader = self.leader(PATIENCE).await.ok()?;
            match self
                .clients
                .send_within(CHANGE_TIMEOUT, leader, method.clone(), path, &[], body.as_ref())
                .await
            {
                Ok(answer) if (200..300).contains(&answer.status) => Some(()),
                Ok(answer) if answer.status == 404 && method == Method::DELETE => Some(()),
                Ok(answer) => {
                    if answer.code() == "member_leads" {
                        self.step_down(leader).await;
                    }
                    last = format!("{} {}", answer.status, String::from_utf8_lossy(&answer.body));
                    None
                }
                Err(silence) => {
                    last = format!("{silence:?}");
                    None
                }
            }
        })
        .await
        .map_err(|error| format!("{error}; last {last}"))
    }
}
