//! The metrics of requests. Each series is registered once and then looked up, because making its labels for every
//! request would cost more than counting.

use std::collections::HashMap;
use std::time::Duration;

use arc_swap::ArcSwap;
use metrics::{Counter, Histogram};

/// The series of each route. Only routes, known methods and statuses make series.
#[derive(Debug, Default)]
pub(crate) struct Meters(ArcSwap<HashMap<Box<str>, Vec<Meter>>>);

#[derive(Debug, Clone)]
struct Meter {
    method: &'static str,
    status: u16,
    requests: Counter,
    seconds: Histogram,
}

impl Meters {
    /// Counts a request that was answered.
    pub(super) fn count(&self, route: &str, method: &'static str, status: u16, took: Duration) {
        let known = self.0.load();
        let of_route = known.get(route).map_or(&[][..], Vec::as_slice);
        match of_route.iter().find(|meter| meter.status == status && meter.method == method) {
            Some(meter) => meter.count(took),
            None => self.add(route, method, status).count(took),
        }
    }

    fn add(&self, route: &str, method: &'static str, status: u16) -> Meter {
        let label = || route.to_owned();
        let meter = Meter {
            method,
            status,
            requests: metrics::counter!("hellojohn_http_requests_total",
                "route" => label(), "method" => method, "status" => status.to_string()),
            seconds: metrics::histogram!("hellojohn_http_request_seconds", "route" => label(), "method" => method),
        };
        self.0.rcu(|known| {
            let mut known = HashMap::clone(known);
            known.entry(route.into()).or_default().push(meter.clone());
            known
        });
        meter
    }
}

impl Meter {
    fn count(&self, took: Duration) {
        self.requests.increment(1);
        self.seconds.record(took.as_secs_f64());
    }
}
