//! Metrics of the process and its disk. Those of the process have the names that Prometheus' client libraries use.
//!
//! They are written as text at each scrape, because the recorder's counters cannot hold fractions of a second.

use std::fs;
use std::path::Path;

use hellojohn_control::Timestamp;
use nix::sys::statvfs::statvfs;
use rustix::process::{Resource, getrlimit};

/// The unit of times in `/proc`, which does not depend on the kernel's timer frequency.
const TICKS_PER_SECOND: f64 = 100.0;

/// The metrics in Prometheus' text format. One that the system does not have is left out. Blocks.
pub(super) fn render(started: Timestamp, data_directory: &Path) -> String {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let field = |name: &str| -> Option<f64> {
        status.lines().find_map(|line| line.strip_prefix(name))?.split_whitespace().next()?.parse().ok()
    };
    let disk = statvfs(data_directory).ok();
    let available = disk.map(|disk| disk.blocks_available() as f64 * disk.fragment_size() as f64);
    let metrics = [
        ("process_cpu_seconds_total", "counter", cpu_seconds()),
        ("process_resident_memory_bytes", "gauge", field("VmRSS:").map(|kib| kib * 1024.0)),
        ("process_threads", "gauge", field("Threads:")),
        ("process_open_fds", "gauge", open_descriptors()),
        ("process_max_fds", "gauge", getrlimit(Resource::Nofile).current.map(|limit| limit as f64)),
        ("process_start_time_seconds", "gauge", Some(started.secs() as f64)),
        ("hellojohn_disk_available_bytes", "gauge", available),
    ];
    metrics
        .into_iter()
        .filter_map(|(name, kind, value)| Some(format!("# TYPE {name} {kind}\n{name} {}\n", value?)))
        .collect()
}

fn cpu_seconds() -> Option<f64> {
    let stat = fs::read_to_string("/proc/self/stat").ok()?;
    // `utime` and `stime` of proc(5). The program's name before them may contain blanks.
    let times = stat.rsplit_once(')')?.1.split_whitespace().skip(11).take(2);
    let ticks: Option<f64> = times.map(|ticks| ticks.parse::<f64>().ok()).sum();
    Some(ticks? / TICKS_PER_SECOND)
}

fn open_descriptors() -> Option<f64> {
    // Since Linux 6.2 the size is their number, which saves a walk over every connection.
    match fs::metadata("/proc/self/fd").ok()?.len() {
        0 => Some(fs::read_dir("/proc/self/fd").ok()?.count() as f64),
        count => Some(count as f64),
    }
}
