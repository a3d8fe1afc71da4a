//! The cookie that remembers by which way this browser logged in last, so that the login page offers it first.

use std::time::Duration;

use axum::http::HeaderValue;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_service::Result;

use crate::pages::frame::form_page::FormPage;
use crate::server::cookies;

const COOKIE: &str = "hj_way";
const LIFE: Duration = Duration::from_secs(180 * 24 * 60 * 60);

/// The name of the way, if it was one of this tenant.
pub(crate) fn read(page: &FormPage) -> Option<String> {
    let value = cookies::value_of(&page.request.headers, &page.request.rules.own_name(COOKIE))?;
    Some(value.expose().strip_prefix(page.tenant.slug().as_str())?.strip_prefix('.')?.to_owned())
}

/// The header that remembers `way`; none where there is no choice.
pub(super) fn remember(page: &FormPage, way: &str) -> Result<Option<HeaderValue>> {
    let FormPage { request, tenant } = page;
    let has_choice = request.oauth.login_methods(tenant).len() > 1
        || request.oauth.allows_way(tenant, &FirstFactor::Passkey);
    let value = SecretString::from(format!("{}.{way}", tenant.slug()));
    has_choice.then(|| request.rules.set(&request.rules.own_name(COOKIE), &value, LIFE)).transpose()
}
