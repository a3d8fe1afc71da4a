//! Whether Patroni and etcd could replace the primary now.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::causes::{FindingList, show_seconds};
use super::{Examination, ExaminedDatabase, ExaminedUrl};

/// Patroni reads etcd in each loop, which is every ten seconds by default.
const ETCD_UNSEEN_SECONDS: i64 = 30;

/// Patroni's `GET /patroni`. Unlike `/cluster`, it responds without etcd.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct PatroniStatus {
    pub(super) state: String,
    #[serde(default)]
    pub(super) role: String,
    #[serde(default)]
    pub(super) pause: bool,
    pub(super) dcs_last_seen: Option<i64>,
    /// Whether etcd lists it as a standby that has the acknowledged commits.
    #[serde(default, alias = "quorum_standby")]
    pub(super) sync_standby: bool,
    #[serde(default, skip_serializing)]
    pub(super) tags: BTreeMap<String, Value>,
}

/// Patroni's `GET /config`.
#[derive(Debug, Deserialize)]
pub(super) struct PatroniConfig {
    #[serde(default)]
    synchronous_mode: Value,
    #[serde(default)]
    standby_cluster: Value,
}

impl PatroniConfig {
    /// Whether Patroni promotes only a synchronous standby. A standby cluster ignores the mode.
    pub(super) fn is_synchronous(&self) -> bool {
        let mode = &self.synchronous_mode;
        (*mode == true || matches!(mode.as_str(), Some("quorum" | "on" | "true")))
            && self.standby_cluster.is_null()
    }
}

/// etcd's `GET /health`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct EtcdHealth {
    pub(super) health: String,
    #[serde(default)]
    pub(super) reason: String,
}

/// All of these become critical when a failover is due.
pub(super) fn diagnose(examination: &Examination, is_due: bool, list: &mut FindingList) {
    let Examination { etcd, patroni, .. } = examination;
    let has_standbys = examination.global_database().is_some_and(ExaminedDatabase::has_several_hosts);
    if !examination.second_site.is_empty() {
        list.skip("Patroni and etcd of the second site", "their alerts watch them");
    }
    for (name, setting, is_unset) in [
        ("Patroni", "POSTGRES_PATRONI_URLS", patroni.is_empty()),
        ("etcd", "POSTGRES_ETCD_URLS", etcd.is_empty()),
    ] {
        if is_unset && has_standbys {
            list.skip(name, format!("set {setting} if Patroni manages PostgreSQL"));
        }
    }
    let has_quorum = diagnose_etcd(etcd, is_due, list);
    for ExaminedUrl { url, response, .. } in patroni {
        let status = match response {
            Ok(status) => status,
            Err(why) => {
                list.add(is_due, "patroni_down", url, format!("Patroni does not respond: {why}"));
                continue;
            }
        };
        if status.pause {
            list.add(is_due, "patroni_paused", url, "Patroni is paused, so it replaces no primary");
        }
        let unseen =
            status.dcs_last_seen.filter(|seen| *seen > 0).map_or(0, |seen| examination.now().secs() - seen);
        if has_quorum && unseen > ETCD_UNSEEN_SECONDS {
            let detail = format!("Patroni has not reached etcd for {}", show_seconds(unseen.unsigned_abs()));
            list.add(is_due, "patroni_without_etcd", url, detail);
        }
    }
    let members = || patroni.iter().filter_map(|member| member.response.as_ref().ok());
    let is_candidate = |member: &PatroniStatus| {
        let is_excluded = member.tags.get("nofailover") == Some(&Value::Bool(true))
            || member
                .tags
                .get("failover_priority")
                .and_then(Value::as_i64)
                .is_some_and(|priority| priority <= 0);
        member.role == "replica"
            && member.state == "running"
            && !is_excluded
            && (member.sync_standby || !examination.is_patroni_synchronous)
    };
    if patroni.len() > 1 && members().next().is_some() && !members().any(is_candidate) {
        list.add(is_due, "no_failover_candidate", "Patroni", "no standby could become the primary");
    }
}

/// Returns false if etcd is known to lack a quorum.
fn diagnose_etcd(members: &[ExaminedUrl<EtcdHealth>], is_due: bool, list: &mut FindingList) -> bool {
    // A member is healthy only with a quorum.
    let is_healthy =
        |member: &ExaminedUrl<EtcdHealth>| member.response.as_ref().is_ok_and(|etcd| etcd.health == "true");
    let healthy = members.iter().filter(|member| is_healthy(member)).count();
    let has_quorum = members.is_empty() || healthy > 0;
    let consequence =
        if healthy == members.len() / 2 + 1 { "; one more failure makes a failover impossible" } else { "" };
    for member in members.iter().filter(|member| !is_healthy(member)) {
        let detail = match &member.response {
            Err(why) => format!("etcd does not respond: {why}{consequence}"),
            // Without a quorum, that is only the symptom. An alarm, such as NOSPACE, is a cause.
            Ok(etcd) if !has_quorum && !etcd.reason.contains("ALARM") => continue,
            Ok(etcd) if etcd.reason.is_empty() => format!("etcd is not healthy{consequence}"),
            Ok(etcd) => format!("etcd is not healthy: {}{consequence}", etcd.reason),
        };
        list.add(is_due && !has_quorum, "etcd_member_down", &member.url, detail);
    }
    if !has_quorum {
        list.add(
            is_due,
            "etcd_no_quorum",
            "etcd",
            "no member is healthy, so Patroni cannot replace a primary",
        );
    }
    has_quorum
}
