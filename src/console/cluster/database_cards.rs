//! The servers of the global database on the cluster page.

use hellojohn_domain::databases::servers::DatabaseServers;
use serde::Serialize;

use super::node_report::NodeReport;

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
}

#[derive(Debug, Serialize)]
struct StandbyCard {
    name: String,
    role: &'static str,
    lag: Option<String>,
}

impl DatabaseCards {
    /// By the node with the newest knowledge. `None` if no node has seen a primary.
    pub(crate) fn of<'a>(reports: impl Iterator<Item = &'a NodeReport>) -> Option<Self> {
        let known =
            reports.filter_map(|report| Some((report.database.as_ref()?, report.database_outage_seconds)));
        let (servers, outage) = known.min_by_key(|(_, outage)| *outage)?;
        let DatabaseServers { primary, hosts, standbys } = servers;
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
        })
    }
}

fn show_bytes(bytes: u64) -> String {
    match bytes {
        ..10_000 => format!("{bytes} B"),
        10_000..10_000_000 => format!("{} kB", bytes / 1000),
        _ => format!("{} MB", bytes / 1_000_000),
    }
}
