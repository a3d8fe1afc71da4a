//! All nodes hold the same state, the same files and the same keys.

use std::collections::BTreeSet;

use hellojohn_harness::cluster::tree;
use serde_json::Value;

use crate::cluster::DrillCluster;
use crate::observer::has_keys;

/// What differs between nodes that have applied the same.
pub async fn differences(cluster: &DrillCluster) -> Vec<String> {
    let mut wrong = Vec::new();
    let mut hashes = BTreeSet::new();
    let mut key_sets = BTreeSet::new();
    for node in cluster.nodes() {
        // Told only by releases that have the endpoint; the files are compared in any case.
        if let Some(answer) = cluster.clients.get(node, "/v1/admin/cluster").await
            && let Some(hash) = answer.json().get("state_hash").and_then(Value::as_str)
        {
            hashes.insert(hash.to_owned());
        }
        match cluster.clients.get(node, "/.well-known/jwks.json").await {
            Some(answer) if has_keys(&answer) => {
                key_sets.insert(answer.body);
            }
            Some(answer) => wrong.push(format!("node{} shows no keys ({})", node + 1, answer.status)),
            None => wrong.push(format!("node{} does not answer for its keys", node + 1)),
        }
    }
    if hashes.len() > 1 {
        wrong.push(format!("the nodes have different states: {hashes:?}"));
    }
    if key_sets.len() > 1 {
        wrong.push("the nodes show different key sets".to_owned());
    }
    wrong.extend(files(cluster));
    wrong
}

fn files(cluster: &DrillCluster) -> Vec<String> {
    let first = tree(&cluster.root(0));
    let mut wrong = Vec::new();
    if first.is_empty() {
        wrong.push("node1 has no files".to_owned());
    }
    for node in cluster.nodes().skip(1) {
        let other = tree(&cluster.root(node));
        let names: BTreeSet<&String> = first.keys().chain(other.keys()).collect();
        let differing: Vec<&str> = names
            .into_iter()
            .filter(|name| first.get(*name) != other.get(*name))
            .map(String::as_str)
            .collect();
        if !differing.is_empty() {
            wrong.push(format!("node{} and node1 differ in {}", node + 1, differing.join(", ")));
        }
    }
    wrong
}
