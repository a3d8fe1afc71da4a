//! What a run of migrations reports while it works.

use std::fmt;

/// What a run is doing. `Display` gives a line for the operator.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MigrationProgress {
    /// Another process is migrating this database.
    WaitingForOtherRun,
    /// The migration with this `number`, counted from 1, begins.
    Started { name: String, number: usize, total: usize },
    /// A transaction of somebody else holds a lock that the migration needs.
    WaitingForLock,
    /// PostgreSQL's own name of the `phase`, and how much of that phase is done.
    BuildingIndex { name: String, phase: String, percent: Option<i64> },
    /// So many rows have been filled.
    Filling { rows: usize },
}

impl fmt::Display for MigrationProgress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::WaitingForOtherRun => {
                f.write_str("waiting for another process that migrates this database")
            }
            Self::Started { name, number, total } => write!(f, "{name} ({number} of {total})"),
            Self::WaitingForLock => {
                f.write_str("waiting for a lock that a long transaction holds; pg_stat_activity shows which")
            }
            Self::BuildingIndex { name, phase, percent: None } => write!(f, "index {name}: {phase}"),
            Self::BuildingIndex { name, phase, percent: Some(percent) } => {
                write!(f, "index {name}: {phase}, {percent} %")
            }
            Self::Filling { rows } => write!(f, "{rows} rows filled"),
        }
    }
}
