//! The cluster page: every node, the database servers, what works, and the last hour. It needs no database.

use std::collections::BTreeMap;

use futures::future::join_all;
use hellojohn_api::json::from_value;
use hellojohn_api::operations::cluster::{StepDown, StepDownRequest};
use hellojohn_api::operations::databases::LostTimeOfDatabase;
use hellojohn_api::operations::doctor::Diagnosis;
use hellojohn_api::operations::health::Readiness;
use hellojohn_cluster::MemberStatus;
use hellojohn_control::Timestamp;
use hellojohn_service::console::{LeaderChange, Minute};
use hellojohn_service::databases::LastBackup;
use serde::Serialize;

use super::database_cards::DatabaseCards;
use super::node_card::{NodeCard, has_no_spare_voter, leads, serves_keys, serves_logins};
use super::node_report::NodeReport;
use crate::Shown;
use crate::frame::api::ApiProblem;
use crate::frame::visit::{Visit, go_to};

#[derive(Serialize)]
struct ClusterPage {
    at: Timestamp,
    works: [(&'static str, bool); 3],
    has_no_spare_voter: bool,
    /// `None` until the first examination has ended.
    diagnosis: Option<Diagnosis>,
    last_backup: Option<LastBackup>,
    nodes: Vec<NodeCard>,
    database: Option<DatabaseCards>,
    lost_times: Vec<LostTimeOfDatabase>,
    charts: [HourChart; 3],
    /// The nodes whose figures the charts lack.
    silent_nodes: Vec<String>,
    changes: Vec<LeaderChange>,
    members: Vec<MemberStatus>,
    is_cluster: bool,
    /// Milliseconds without a leader, after a hand-over.
    gap: Option<u64>,
}

#[derive(Serialize)]
struct HourChart {
    name: &'static str,
    whole: String,
    peak: String,
    heights: Vec<f64>,
}

pub(crate) async fn show(visit: Visit) -> Shown {
    visit.show("cluster", ask_nodes(&visit).await?)
}

/// The part of the page that its script renews.
pub(crate) async fn live(visit: Visit) -> Shown {
    visit.show("cluster_live", ask_nodes(&visit).await?)
}

pub(crate) async fn hand_over(visit: Visit) -> Shown {
    match visit.read(StepDown::call().optional_body(&StepDownRequest { to: visit.given("to") })).await {
        Ok(done) => go_to(&format!("/cluster?gap={}", done.gap_ms)),
        Err(problem) => visit.show_again("cluster", ask_nodes(&visit).await?, Some(&problem)),
    }
}

async fn ask_nodes(visit: &Visit) -> Result<ClusterPage, ApiProblem> {
    visit.rights().check_installation()?;
    let app = visit.app();
    let node = app.control_plane.plane().node();
    let members = node.members();
    let mut names: Vec<String> = members.iter().map(|member| member.name.clone()).collect();
    // A node that has not joined yet knows no members.
    if !names.iter().any(|name| name == node.name()) {
        names.push(node.name().to_owned());
    }
    let now = app.clock.now();
    let reports = join_all(names.iter().map(|name| NodeReport::of(app, name))).await;
    let mut answers = BTreeMap::new();
    for (name, report) in names.iter().zip(&reports) {
        if let Some(report) = report {
            answers.insert(name.as_str(), from_value::<Readiness>(&report.ready).unwrap_or_default());
        }
    }
    let nodes = names.iter().zip(&reports).map(|(name, report)| {
        NodeCard::of(name, report.as_ref().and_then(|report| report.release.clone()), &answers, now)
    });
    let voters = members.iter().filter(|member| member.state == "voter");
    let voters: Vec<&str> = voters.map(|member| member.name.as_str()).collect();
    let has_no_spare_voter = has_no_spare_voter(&voters, &answers);
    Ok(ClusterPage {
        at: now,
        works: [
            ("people", answers.values().any(serves_logins)),
            ("writes", answers.values().any(leads)),
            ("keys", answers.values().any(serves_keys)),
        ],
        has_no_spare_voter,
        diagnosis: app.health.recent_diagnosis(),
        last_backup: app.databases.last_backup(),
        nodes: nodes.collect(),
        database: DatabaseCards::of(reports.iter().flatten()),
        lost_times: lost_times(&reports),
        charts: charts(reports.iter().flatten().flat_map(|report| &report.minutes), now),
        silent_nodes: names.iter().filter(|name| !answers.contains_key(name.as_str())).cloned().collect(),
        changes: latest_changes(&reports),
        members,
        is_cluster: app.settings.cluster.embedded.is_some(),
        gap: visit.value("gap").parse().ok(),
    })
}

/// The open losses that any node knows, one for each database.
fn lost_times(reports: &[Option<NodeReport>]) -> Vec<LostTimeOfDatabase> {
    let known = reports.iter().flatten().flat_map(|report| &report.lost_times);
    known.map(|loss| (&loss.tenant_id, loss)).collect::<BTreeMap<_, _>>().into_values().cloned().collect()
}

/// The latest changes of the leader, each with the time of the node that saw it first.
fn latest_changes(reports: &[Option<NodeReport>]) -> Vec<LeaderChange> {
    let mut changes = BTreeMap::new();
    for change in reports.iter().flatten().flat_map(|report| &report.leader_changes) {
        let first = changes.entry(change.term).or_insert(change);
        if change.at < first.at {
            *first = change;
        }
    }
    changes.into_values().rev().take(8).cloned().collect()
}

/// Logins, errors and mean latency of all nodes, with a bar for each of the last 60 minutes.
fn charts<'a>(minutes: impl Iterator<Item = &'a Minute>, now: Timestamp) -> [HourChart; 3] {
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
    let chart = |name: &'static str, figure: fn(&Minute) -> f64| {
        let peak = hour.iter().map(figure).fold(0.0, f64::max);
        let heights: Vec<f64> =
            hour.iter().map(|minute| (figure(minute) / peak.max(f64::MIN_POSITIVE) * 40.0).ceil()).collect();
        HourChart { name, whole: format!("{:.0}", figure(&whole)), peak: format!("{peak:.0}"), heights }
    };
    [
        chart("logins", |minute| minute.logins),
        chart("errors", |minute| minute.errors),
        chart("latency", |minute| minute.seconds * 1000.0 / minute.requests.max(1.0)),
    ]
}
