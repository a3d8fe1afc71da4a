//! The cluster page: every node, what works, and the last hour. It needs no database.

use std::collections::BTreeMap;

use axum::http::Method;
use futures::future::join_all;
use hellojohn_control::Timestamp;
use hellojohn_service::console::Minute;
use serde_json::{Value, json};

use super::Shown;
use super::api::{ApiProblem, items, text_at};
use super::node_report::NodeReport;
use super::visit::{Visit, go_to, with_query};

/// A certificate that ends within this many days is marked.
const CERTIFICATE_DAYS: i64 = 30;
/// A clock that differs by more milliseconds than this is marked.
const CLOCK_MS: u64 = 1000;

pub(super) async fn show(visit: Visit) -> Shown {
    page(&visit, None).await
}

/// The part of the page that its script renews.
pub(super) async fn live(visit: Visit) -> Shown {
    visit.show("cluster_live", picture(&visit).await?)
}

pub(super) async fn hand_over(visit: Visit) -> Shown {
    let to = Some(visit.value("to")).filter(|to| !to.is_empty());
    match visit.send(Method::POST, "/v1/admin/cluster/step-down", &json!({"to": to})).await {
        Ok(done) => go_to(&with_query("/cluster", &[("gap", &done["gap_ms"].to_string())])),
        Err(problem) => page(&visit, Some(&problem)).await,
    }
}

async fn page(visit: &Visit, problem: Option<&ApiProblem>) -> Shown {
    let mut values = picture(visit).await?;
    values["members"] = json!(visit.app().catalogue.plane().node().members());
    values["is_cluster"] = json!(visit.app().settings.cluster.embedded.is_some());
    values["gap"] = json!(visit.value("gap").parse::<u64>().ok());
    visit.show_again("cluster", values, problem)
}

async fn picture(visit: &Visit) -> Result<Value, ApiProblem> {
    visit.rights().check_installation()?;
    let app = visit.app();
    let node = app.catalogue.plane().node();
    let mut names: Vec<String> = node.members().into_iter().map(|member| member.name).collect();
    // A node that has not joined yet knows no members.
    if !names.iter().any(|name| name == node.name()) {
        names.push(node.name().to_owned());
    }
    let reports = join_all(names.iter().map(|name| NodeReport::of(app, name))).await;
    let (now, answering) = (app.clock.now(), reports.iter().flatten());
    // A leader that was cut off may not know it yet.
    let leader = answering.clone().find(|report| leads(report));
    let nodes = names.iter().zip(&reports).map(|(name, report)| card(name, report.as_ref(), leader, now));
    let mut changes = BTreeMap::new();
    for change in answering.clone().flat_map(|report| &report.leader_changes) {
        let first = changes.entry(change.term).or_insert(change);
        *first = if change.at < first.at { change } else { first };
    }
    Ok(json!({
        "nodes": nodes.collect::<Vec<_>>(),
        "works": {
            "people": answering.clone().any(|report| report.ready["status"] == "ready" && report.ready["checks"]["db"] == "ok"),
            "writes": leader.is_some(),
            "keys": answering.clone().any(|report| report.ready["checks"]["keystore"] == "ok"),
        },
        "charts": charts(answering.flat_map(|report| &report.minutes), now),
        "changes": changes.values().rev().take(8).collect::<Vec<_>>(),
    }))
}

fn leads(report: &NodeReport) -> bool {
    matches!(text_at(&report.ready, "/cluster/role"), "leader" | "single")
        && report.ready["raft"]["quorum_ok"] == true
}

/// What the page tells of one node. The leader knows its lag and its clock.
fn card(name: &str, report: Option<&NodeReport>, leader: Option<&NodeReport>, now: Timestamp) -> Value {
    let Some(NodeReport { ready, release, .. }) = report else {
        return json!({"name": name, "role": "silent"});
    };
    let peer = leader
        .and_then(|leader| items(&leader.ready["raft"]["peers"]).iter().find(|peer| peer["id"] == name));
    let clock = peer.and_then(|peer| peer["clock_ahead_ms"].as_i64());
    let ends = serde_json::from_value::<Timestamp>(ready["cluster"]["certificate_ends"].clone()).ok();
    json!({
        "name": name,
        "role": ready["cluster"]["role"],
        "is_ready": ready["status"] == "ready",
        "failing": ready["failing"],
        "lag": peer.map(|peer| &peer["lag"]),
        "applied": ready["raft"]["applied_index"],
        "snapshot": ready["raft"]["snapshot_index"],
        "disk_fails": ready["fs_degraded"],
        "database": ready["checks"]["db"],
        "release": release,
        "certificate_ends": ends,
        "certificate_ends_soon": ends.is_some_and(|ends| ends.secs() - now.secs() < CERTIFICATE_DAYS * 86_400),
        "clock": clock,
        "clock_is_off": clock.is_some_and(|ahead| ahead.unsigned_abs() > CLOCK_MS),
    })
}

/// Logins, errors and mean latency of all nodes, with a bar for each of the last 60 minutes.
fn charts<'a>(minutes: impl Iterator<Item = &'a Minute>, now: Timestamp) -> Vec<Value> {
    let (mut hour, mut whole) = ([Minute::default(); 60], Minute::default());
    for minute in minutes {
        let place =
            usize::try_from(minute.number - now.secs() / 60 + 59).ok().and_then(|place| hour.get_mut(place));
        let Some(place) = place else { continue };
        for sum in [place, &mut whole] {
            sum.logins += minute.logins;
            sum.errors += minute.errors;
            sum.requests += minute.requests;
            sum.seconds += minute.seconds;
        }
    }
    let chart = |name: &str, figure: fn(&Minute) -> f64| {
        let peak = hour.iter().map(figure).fold(0.0, f64::max);
        let heights: Vec<f64> =
            hour.iter().map(|minute| (figure(minute) / peak.max(f64::MIN_POSITIVE) * 40.0).ceil()).collect();
        json!({"name": name, "whole": format!("{:.0}", figure(&whole)), "peak": format!("{peak:.0}"), "heights": heights})
    };
    vec![
        chart("logins", |minute| minute.logins),
        chart("errors", |minute| minute.errors),
        chart("latency", |minute| minute.seconds * 1000.0 / minute.requests.max(1.0)),
    ]
}
