//! How old the login behind an authorization request may be, and how long a browser session may stay unused.

use std::time::Duration;

use hellojohn_control::Timestamp;
use hellojohn_control::documents::{Client, Tenant};
use hellojohn_domain::factors::mfa::RECENT_LOGIN;
use hellojohn_domain::sessions::browser_session::BrowserSession;

/// In seconds. `requested` is `max_age`. A request for a privileged scope needs a recent login.
///
/// `max_age` replaces the client's default, because the application checks `auth_time` (OpenID Connect Dynamic Client
/// Registration 1.0 §2). A site behind forward auth checks nothing, so there it can only shorten it.
pub(crate) fn longest_login_age(
    client: Option<&Client>,
    requested: Option<u64>,
    is_privileged: bool,
) -> Option<u64> {
    let client = client.filter(|client| requested.is_none() || client.proxy.is_some());
    let of_client = client.and_then(|client| client.default_max_age).map(u64::from);
    [requested, of_client, is_privileged.then_some(RECENT_LOGIN.as_secs())].into_iter().flatten().min()
}

pub(crate) fn idle_limit(tenant: &Tenant) -> Option<Duration> {
    tenant.settings.sessions.as_ref()?.idle_seconds.map(|seconds| Duration::from_secs(seconds.into()))
}

pub(crate) fn is_idle(tenant: &Tenant, session: &BrowserSession, now: Timestamp) -> bool {
    idle_limit(tenant).is_some_and(|limit| now.since(session.last_used_at) >= limit)
}
