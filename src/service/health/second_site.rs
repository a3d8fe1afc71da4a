//! Joins what the database's watcher and Raft know of a second site.

use std::time::Duration;

use hellojohn_cluster::{NodeStatus, Role};
use hellojohn_domain::databases::servers::DatabaseServers;
use hellojohn_store::failover::DatabaseWatch;

/// The time since the freshest of the site's learners was heard. Only the leader hears them all the time.
pub fn learner_silence(watch: &DatabaseWatch, status: &NodeStatus) -> Option<Duration> {
    let learners = status.raft.peers.iter().filter(|peer| watch.second_site_members().contains(&peer.id));
    learners.map(|peer| peer.silence).min().filter(|_| status.role == Role::Leader)
}

/// The servers of the global database, with the whole state of a second site.
pub fn servers_of_both_sites(watch: &DatabaseWatch, status: &NodeStatus) -> Option<DatabaseServers> {
    let mut servers = watch.servers()?;
    if let Some(site) = &mut servers.second_site {
        site.learner_silence_ms = learner_silence(watch, status)
            .map(|silence| u64::try_from(silence.as_millis()).unwrap_or(u64::MAX));
    }
    Some(servers)
}
