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
    pub standbys: Vec<Standby>,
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

    /// Whether standbys exist and none is synchronous.
    pub fn lacks_synchronous_standby(&self) -> bool {
        !self.standbys.is_empty() && self.standbys.iter().all(|standby| standby.synchronous == Some(false))
    }
}
