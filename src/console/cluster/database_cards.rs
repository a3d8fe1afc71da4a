//! The servers of the global database on the cluster page.

use hellojohn_domain::databases::servers::{DatabaseServers, SecondSite};
use serde::Serialize;

use super::node_report::NodeReport;

/// The threshold of the alerts on a second site.
const FAR_BEHIND_MS: u64 = 30_000;

#[derive(Debug, Serialize)]
pub(super) struct DatabaseCards {
    primary: String,
    /// Seconds without commits, if no node has a primary.
    outage: Option<u64>,
    standbys: Vec<StandbyCard>,
    /// Hosts of the DSN beyond the primary and its standbys.
    missing: usize,
    lacks_synchronous_standby: bool,
    lacks_statistics: bool,
    second_site: Option<SecondSiteCard>,
}

#[derive(Debug, Serialize)]
struct SecondSiteCard {
    /// `connected`, `disconnected` or `unknown`.
    state: &'static str,
    lag: Option<String>,
    lags: bool,
    /// Seconds since the leader heard a learner of the site.
    silence: Option<u64>,
    is_silent: bool,
}

#[derive(Debug, Serialize)]
struct StandbyCard {
    name: String,
    role: &'static str,
    lag: Option<String>,
}

impl DatabaseCards {
    /// By the node with the newest knowledge. `None` if no node has seen a primary.
    pub(crate) fn of<'a>(reports: impl Iterator<Item = &'a NodeReport> + Clone) -> Option<Self> {
        let silence_ms = reports
            .clone()
            .find_map(|report| report.database.as_ref()?.second_site.as_ref()?.learner_silence_ms);
        let known =
            reports.filter_map(|report| Some((report.database.as_ref()?, report.database_outage_seconds)));
        let (servers, outage) = known.min_by_key(|(_, outage)| *outage)?;
        let DatabaseServers { primary, hosts, standbys, second_site } = servers;
        let cards = standbys.iter().map(|standby| StandbyCard {
            name: standby.name.clone(),
            role: match standby.synchronous {
                // Only a primary knows its standbys.
                _ if outage.is_some() => "unknown",
                Some(true) => "synchronous",
                Some(false) => "asynchronous",
                None => "standby",
            },
            lag: standby.lag_bytes.filter(|_| outage.is_none()).map(show_bytes),
        });
        Some(Self {
            primary: primary.clone(),
            outage,
            standbys: cards.collect(),
            missing: hosts.saturating_sub(1 + standbys.len()),
            lacks_synchronous_standby: servers.lacks_synchronous_standby(),
            lacks_statistics: !standbys.is_empty()
                && standbys.iter().all(|standby| standby.lag_bytes.is_none()),
            second_site: second_site
                .as_ref()
                .map(|site| SecondSiteCard::of(outage.is_none().then_some(site), silence_ms)),
        })
    }
}

impl SecondSiteCard {
    /// `site` is `None` while no node has a primary.
    fn of(site: Option<&SecondSite>, silence_ms: Option<u64>) -> Self {
        let lag = site.and_then(|site| site.lag_ms.zip(site.lag_bytes));
        Self {
            state: site.map_or("unknown", |site| if site.connected { "connected" } else { "disconnected" }),
            lag: lag.map(|(millis, bytes)| format!("{} s · {}", millis / 1000, show_bytes(bytes))),
            lags: lag.is_some_and(|(millis, _)| millis > FAR_BEHIND_MS),
            silence: silence_ms.map(|millis| millis / 1000),
            is_silent: silence_ms.is_some_and(|millis| millis > FAR_BEHIND_MS),
        }
    }
}

fn show_bytes(bytes: u64) -> String {
    match bytes {
        ..10_000 => format!("{bytes} B"),
        10_000..10_000_000 => format!("{} kB", bytes / 1000),
        _ => format!("{} MB", bytes / 1_000_000),
    }
}
