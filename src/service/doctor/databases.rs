//! The findings about the servers of the user databases.

use hellojohn_store::pg::health::examination::{
    BlockingSession, ExaminedHost, ExaminedPrimary, ExaminedServer,
};

use super::causes::{FindingList, show_seconds};
use super::{Examination, ExaminedDatabase};

/// A standby that lacks more WAL delays a failover.
const FAR_BEHIND_BYTES: u64 = 1 << 30;
/// A server's clock may differ by so many milliseconds from this machine's.
const CLOCK_MS: u64 = 2000;

impl ExaminedDatabase {
    pub(super) fn name(&self) -> String {
        self.tenant
            .as_ref()
            .map_or_else(|| "the global database".to_owned(), |slug| format!("the database of {slug}"))
    }

    fn servers(&self) -> impl Iterator<Item = (&str, &ExaminedServer)> {
        self.hosts
            .iter()
            .flatten()
            .filter_map(|host| Some((host.address.as_str(), host.server.as_ref().ok()?)))
    }

    pub(super) fn primary(&self) -> Option<(&str, &ExaminedPrimary)> {
        self.servers().find_map(|(address, server)| Some((address, server.primary.as_ref()?)))
    }

    /// Whether no server commits.
    fn is_stopped(&self) -> bool {
        self.primary().is_none_or(|(_, primary)| primary.disk_wait.or(primary.standby_wait).is_some())
    }
}

/// Returns whether the global database commits nothing.
pub(super) fn diagnose(examination: &Examination, list: &mut FindingList) -> bool {
    if examination.databases.first().is_none_or(|first| first.tenant.is_some()) {
        list.skip("the global database", "STORAGE_DSN is not set");
    }
    let working_node = examination.responses().find(|(_, node)| node.checks.db == "ok").map(|(name, _)| name);
    let mut is_global_stopped = false;
    for database in &examination.databases {
        let is_global = database.tenant.is_none();
        let hosts = match &database.hosts {
            Ok(hosts) => hosts,
            Err(why) => {
                list.skip(&database.name(), why);
                continue;
            }
        };
        let is_silent = |host: &ExaminedHost| host.server.as_ref().is_err_and(|failure| !failure.is_running);
        if let Some(node) = working_node.filter(|_| is_global && hosts.iter().all(is_silent)) {
            let detail = format!("none of its hosts responds to this machine, although {node} can use it");
            list.warn("db_unreachable_from_here", &database.name(), detail);
            continue;
        }
        is_global_stopped |= is_global && database.is_stopped();
        diagnose_hosts(database, hosts, list);
        if let Some((address, primary)) = database.primary() {
            diagnose_primary(address, primary, list);
            diagnose_standbys(examination, database, list);
        }
    }
    is_global_stopped
}

fn diagnose_hosts(database: &ExaminedDatabase, hosts: &[ExaminedHost], list: &mut FindingList) {
    // With a hung disk at the primary, a lost standby is not the cause.
    let is_cause =
        database.primary().is_none_or(|(_, primary)| primary.disk_wait.is_none()) && database.is_stopped();
    for ExaminedHost { address, server } in hosts {
        match server {
            Err(failure) if failure.is_running => {
                list.add(
                    is_cause,
                    "db_host_refuses",
                    address,
                    format!("PostgreSQL gives no connection: {}", failure.detail),
                );
            }
            Err(failure) => {
                list.add(is_cause, "db_host_down", address, format!("PostgreSQL is down: {}", failure.detail))
            }
            Ok(server) => {
                if server.clock_ahead_ms.unsigned_abs() > CLOCK_MS {
                    let difference = show_seconds(server.clock_ahead_ms.unsigned_abs() / 1000);
                    list.warn(
                        "clock_off",
                        address,
                        format!("its clock differs from this machine's by {difference}"),
                    );
                }
                if server.primary.is_some() && server.is_read_only {
                    list.add(true, "db_read_only", address, "the primary refuses writes");
                }
            }
        }
    }
    let primaries: Vec<_> = database.servers().filter(|(_, server)| server.primary.is_some()).collect();
    match primaries.as_slice() {
        [] => list.add(true, "db_no_primary", &database.name(), "no host of its DSN responds as a primary"),
        [(_, first), others @ ..] if others.iter().any(|(_, other)| other.started_at != first.started_at) => {
            for (address, _) in &primaries {
                list.add(true, "db_two_primaries", address, "several servers of one DSN accept writes");
            }
        }
        _ => {}
    }
}

fn diagnose_primary(address: &str, primary: &ExaminedPrimary, list: &mut FindingList) {
    if let Some(seconds) = primary.disk_wait {
        list.add(
            true,
            "db_disk_hangs",
            address,
            format!("a commit has waited for the primary's disk for {seconds} s"),
        );
    } else if let Some(seconds) = primary.standby_wait {
        list.add(
            true,
            "db_commits_wait",
            address,
            format!("a commit has waited for a standby for {seconds} s"),
        );
    } else {
        // A stalled commit keeps its locks, so it would be named here too.
        for session in &primary.blocking_sessions {
            list.add(true, "db_blocking_session", address, describe_session(session));
        }
    }
    if let Some(failure) = &primary.failure {
        list.skip(&format!("parts of {address}"), failure);
    }
}

fn describe_session(session: &BlockingSession) -> String {
    let BlockingSession { pid, role, application, state, transaction_seconds, tables } = session;
    let blocked = tables.as_ref().map_or_else(
        || "holds a lock for which other sessions wait".to_owned(),
        |tables| format!("blocks all writes to {}", tables.join(", ")),
    );
    let age =
        transaction_seconds.map(|seconds| format!("began {} ago", show_seconds(seconds.unsigned_abs())));
    let known = [Some(format!("role {role}")), application.clone(), state.clone(), age];
    let known: Vec<_> = known.into_iter().flatten().filter(|text| !text.is_empty()).collect();
    format!("the session with the PID {pid} {blocked} ({})", known.join(", "))
}

fn diagnose_standbys(examination: &Examination, database: &ExaminedDatabase, list: &mut FindingList) {
    let Some((address, primary)) = database.primary() else { return };
    let Some(mut servers) = primary.servers.clone() else { return };
    let (is_global, is_cause) = (database.tenant.is_none(), primary.standby_wait.is_some());
    if servers.take_standbys(&examination.second_site).is_empty()
        && is_global
        && !examination.second_site.is_empty()
    {
        list.warn("second_site_lost", "the second site", "none of its standbys is connected to the primary");
    }
    let mut explained = database.hosts.iter().flatten().filter(|host| host.server.is_err()).count();
    for (standby, _) in
        database.servers().filter(|(_, server)| server.primary.is_none() && !server.is_streaming)
    {
        list.add(is_cause, "db_standby_missing", standby, "the standby receives no WAL from the primary");
        explained += 1;
    }
    let (connected, expected) = (servers.standbys.len(), examination.expected_standbys);
    if is_global && connected + explained < expected {
        let detail =
            format!("the primary has {connected} of the {expected} standbys in POSTGRES_EXPECTED_STANDBYS");
        list.add(is_cause, "db_standby_missing", address, detail);
    }
    if servers.lacks_synchronous_standby() {
        list.warn("db_not_synchronous", address, "commits wait for no standby, so a failover can lose them");
    }
    for standby in &servers.standbys {
        match standby.lag_bytes {
            None => list.skip("the lag of the standbys", "grant pg_read_all_stats to the role of the DSN"),
            Some(bytes) if bytes > FAR_BEHIND_BYTES => {
                list.warn(
                    "db_standby_lags",
                    &standby.name,
                    format!("the standby is {} MiB behind", bytes >> 20),
                );
            }
            Some(_) => {}
        }
    }
}
