//! `http`: limits and time-outs of every HTTP listener.

use std::time::Duration;

use crate::section_reader::SectionReader;
use crate::setting::section;
use crate::value::{bytes, duration, whole};

const SECOND: Duration = Duration::from_secs(1);
const MINUTE: Duration = Duration::from_secs(60);
const MIB: usize = 1 << 20;

section! {
    /// Limits of every HTTP listener.
    pub struct HttpConfig in "http" {
        /// How long the node waits for the headers of a request.
        read_header_timeout: Duration = Literal("10s"), env ["HTTP_READ_HEADER_TIMEOUT"], Public,
            duration::between(SECOND, 5 * MINUTE);
        /// How long a request may take, including the time to read its body.
        request_timeout: Duration = Literal("30s"), env ["HTTP_REQUEST_TIMEOUT"], Public,
            duration::between(SECOND, 10 * MINUTE);
        /// How long an idle connection stays open.
        idle_timeout: Duration = Literal("75s"), env ["HTTP_IDLE_TIMEOUT"], Public,
            duration::between(SECOND, 60 * MINUTE);
        /// How long a node keeps serving requests after SIGTERM. During this time, `/readyz` answers 503. Allow more
        /// time than your load balancer needs to notice that.
        shutdown_delay: Duration = Literal("6s"), env ["HTTP_SHUTDOWN_DELAY"], Public,
            duration::between(Duration::ZERO, 10 * MINUTE);
        /// How long running requests may take to finish after `http.shutdown_delay`.
        shutdown_grace: Duration = Literal("20s"), env ["HTTP_SHUTDOWN_GRACE"], Public,
            duration::between(Duration::ZERO, 10 * MINUTE);
        /// The maximum size of a request body. Give bytes, or a number with KiB or MiB.
        max_body_bytes: usize = Literal("1MiB"), env ["HTTP_MAX_BODY_BYTES"], Public, bytes(1_024, 64 * MIB);
        /// The maximum size of the request line and headers. Give bytes, or a number with KiB.
        max_header_bytes: usize = Literal("32KiB"), env ["HTTP_MAX_HEADER_BYTES"], Public, bytes(8_192, MIB);
        /// How many WebSockets for instant logout the node keeps open. They do not count as HTTP connections.
        max_event_listeners: usize = Literal("10000"), env ["EVENTS_MAX_LISTENERS"], Public, whole(0, 1_000_000);
    }
}

impl HttpConfig {
    /// `write_timeout` is how long a control-plane write may take before it is answered.
    pub(crate) fn validate(&self, write_timeout: Duration, intake: &mut SectionReader<'_>) {
        if self.request_timeout <= write_timeout {
            intake.conflict(
                &["http.request_timeout", "cluster.write_timeout_ms"],
                format!(
                    "{} is not longer than a cluster write may take ({})",
                    duration::show(self.request_timeout),
                    duration::show(write_timeout)
                ),
                "make http.request_timeout longer than cluster.write_timeout_ms",
            );
        }
    }
}
