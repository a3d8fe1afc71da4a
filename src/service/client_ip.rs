//! The IP address of the running request, after trusted proxies. The access decision receives it.

use std::net::IpAddr;

tokio::task_local! {
    static CURRENT: Option<IpAddr>;
}

/// Runs `work` for this IP address. A request that goes on in another task must take it along.
pub fn scope<F: Future>(ip: Option<IpAddr>, work: F) -> impl Future<Output = F::Output> {
    CURRENT.scope(ip, work)
}

/// `None` in a job.
pub(crate) fn current() -> Option<IpAddr> {
    CURRENT.try_with(|ip| *ip).ok().flatten()
}
