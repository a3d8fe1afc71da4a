//! The last hour of this node, in its memory: traffic by the minute, and changes of the leader.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};

use hellojohn_control::Timestamp;
use serde::{Deserialize, Serialize};

const MINUTES: i64 = 60;
/// Most changes of the leader that are kept.
const MAX_CHANGES: usize = 20;
/// Routes that are asked all the time, and would hide the latency that users meet.
const PROBES: [&str; 5] = ["/grpc.health.v1.Health/Check", "/readyz", "/livez", "/metrics", "/cluster/live"];

/// The traffic of one minute, or the totals up to a moment in it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct Minute {
    /// Minutes since 1970.
    pub number: i64,
    pub logins: f64,
    /// Answers with a status from 500.
    pub errors: f64,
    pub requests: f64,
    /// The time that all requests took.
    pub seconds: f64,
}

impl Minute {
    /// The totals in the text of `/metrics`, so that the console and the dashboards tell the same.
    fn of_metrics(now: Timestamp, metrics: &str) -> Self {
        let mut totals = Self { number: now.secs() / 60, ..Self::default() };
        for (series, value) in metrics.lines().filter_map(|line| line.rsplit_once(' ')) {
            let (Some((name, labels)), Ok(value)) = (series.split_once('{'), value.parse::<f64>()) else {
                continue;
            };
            let has = |label: &str, value: &str| labels.contains(&format!("{label}=\"{value}\""));
            let total = match name {
                "hellojohn_auth_events_total" if has("action", "user.login") && has("outcome", "ok") => {
                    &mut totals.logins
                }
                "hellojohn_http_requests_total" if labels.contains("status=\"5") => &mut totals.errors,
                "hellojohn_http_request_seconds_count" => &mut totals.requests,
                "hellojohn_http_request_seconds_sum" => &mut totals.seconds,
                _ => continue,
            };
            if !PROBES.iter().any(|probe| has("route", probe)) {
                *total += value;
            }
        }
        totals
    }

    fn until(self, later: Self) -> Self {
        Self {
            number: self.number,
            logins: later.logins - self.logins,
            errors: later.errors - self.errors,
            requests: later.requests - self.requests,
            seconds: later.seconds - self.seconds,
        }
    }
}

/// The moment at which this node learnt of a new leader.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaderChange {
    pub at: Timestamp,
    pub leader: String,
    pub term: u64,
}

/// What this node remembers.
#[derive(Debug, Default)]
pub struct NodeHistory {
    /// The totals at the beginning of each minute.
    totals: Mutex<VecDeque<Minute>>,
    changes: Mutex<VecDeque<LeaderChange>>,
}

impl NodeHistory {
    /// Notes the present state. `metrics` is called once a minute.
    pub fn note(&self, at: Timestamp, leader: Option<String>, term: u64, metrics: impl FnOnce() -> String) {
        let (mut totals, number) = (locked(&self.totals), at.secs() / 60);
        if totals.back().is_none_or(|last| last.number != number) {
            // The clock may have been set back.
            totals.retain(|minute| (number - MINUTES + 1..number).contains(&minute.number));
            totals.push_back(Minute::of_metrics(at, &metrics()));
        }
        let mut changes = locked(&self.changes);
        if let Some(leader) = leader.filter(|_| changes.back().is_none_or(|last| last.term != term)) {
            changes.push_back(LeaderChange { at, leader, term });
            if changes.len() > MAX_CHANGES {
                changes.pop_front();
            }
        }
    }

    /// The minutes of the last hour, oldest first; the last one is not over.
    pub fn minutes(&self, now: Timestamp, metrics: &str) -> Vec<Minute> {
        let present = Minute::of_metrics(now, metrics);
        let totals = locked(&self.totals);
        totals
            .iter()
            .zip(totals.iter().skip(1).chain([&present]))
            .map(|(begin, end)| begin.until(*end))
            .collect()
    }

    /// The latest changes of the leader, oldest first.
    pub fn leader_changes(&self) -> Vec<LeaderChange> {
        locked(&self.changes).iter().cloned().collect()
    }
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn metrics(n: i64) -> String {
        format!(
            "# TYPE hellojohn_auth_events_total counter
hellojohn_auth_events_total{{action=\"user.login\",outcome=\"ok\"}} {}
hellojohn_auth_events_total{{action=\"user.login\",outcome=\"refused\"}} {n}
hellojohn_http_requests_total{{route=\"/login\",method=\"POST\",status=\"503\"}} {n}
hellojohn_http_requests_total{{route=\"/readyz\",method=\"GET\",status=\"503\"}} {n}
hellojohn_http_request_seconds_count{{route=\"/login\",method=\"POST\"}} {}
hellojohn_http_request_seconds_sum{{route=\"/login\",method=\"POST\"}} {n}.5",
            3 * n,
            4 * n
        )
    }

    #[test]
    fn the_last_hour_is_kept_by_the_minute() {
        let history = NodeHistory::default();
        for second in (0..2 * 3600).step_by(20) {
            let term = u64::try_from(second / 100).unwrap();
            history.note(Timestamp::from_secs(second), Some("n1".to_owned()), term, || metrics(second / 60));
        }
        let minutes = history.minutes(Timestamp::from_secs(2 * 3600 - 1), &metrics(120));
        let expected =
            (60..120).map(|number| Minute { number, logins: 3.0, errors: 1.0, requests: 4.0, seconds: 1.0 });
        assert_eq!(minutes, expected.collect::<Vec<_>>());
        let terms: Vec<u64> = history.leader_changes().iter().map(|change| change.term).collect();
        assert_eq!(terms, (52..72).collect::<Vec<_>>());
    }
}
