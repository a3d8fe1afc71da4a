//! A PostgreSQL primary and its standbys. They name a host, so they are for administrators only.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The servers of the global database. Absent while the node has no primary.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DatabaseServers {
    /// Host and port, as in `STORAGE_DSN`.
    pub primary: String,
    /// The number of hosts in `STORAGE_DSN`.
    #[schemars(range(min = 1))]
    pub hosts: usize,
    /// Without those of a second site.
    pub standbys: Vec<Standby>,
    /// Absent without `SECOND_SITE_MEMBERS`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub second_site: Option<SecondSite>,
}

/// How far a second site is behind. The lag is `null` for a database user without `pg_read_all_stats`, and until the node
/// has seen a standby of the site.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SecondSite {
    /// Whether a standby of the site is connected to the primary.
    pub connected: bool,
    /// The WAL that its freshest standby has not replayed yet.
    pub lag_bytes: Option<u64>,
    /// For how long the node has known of the oldest part of that WAL. It also grows while no standby is connected.
    pub lag_ms: Option<u64>,
    /// The time since the leader heard the freshest of the site's learners. `null` at other nodes, and without learners.
    pub learner_silence_ms: Option<u64>,
}

/// A standby that is connected to the primary. A database user without `pg_read_all_stats` gets `null` values.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Standby {
    /// Its `application_name`.
    pub name: String,
    /// Whether commits wait for it, alone or as one of a quorum.
    pub synchronous: Option<bool>,
    /// The WAL that it has not replayed yet.
    pub lag_bytes: Option<u64>,
}

impl DatabaseServers {
    /// What to tell the operator if [`Self::lacks_synchronous_standby`].
    pub const ASYNCHRONOUS: &str = "PostgreSQL has standbys, but commits wait for none of them, so a failover can lose \
        registrations and undo logouts; set synchronous_standby_names, and keep synchronous_commit on";

    /// Removes the standbys that have one of these names, and returns them.
    pub fn take_standbys(&mut self, names: &[String]) -> Vec<Standby> {
        let (taken, kept) =
            std::mem::take(&mut self.standbys).into_iter().partition(|standby| names.contains(&standby.name));
        self.standbys = kept;
        taken
    }

    /// Whether standbys exist and none is synchronous.
    pub fn lacks_synchronous_standby(&self) -> bool {
        !self.standbys.is_empty() && self.standbys.iter().all(|standby| standby.synchronous == Some(false))
    }
}
