//! How old the login behind an authorization request may be.

use hellojohn_control::documents::Client;
use hellojohn_domain::factors::mfa::RECENT_LOGIN;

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
