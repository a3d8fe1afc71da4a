//! What the HTTP layer must know to put a refresh token into a cookie.

use std::sync::Arc;
use std::time::Duration;

use hellojohn_control::documents::Client;
use hellojohn_control::{Slug, Timestamp};

use super::AuthorizedGrant;

/// Whose cookie it is, and how long it is useful.
#[derive(Debug)]
pub struct RefreshCookieTerms {
    pub tenant: Slug,
    pub client: Arc<Client>,
    /// The time until the session expires.
    pub life: Duration,
}

impl RefreshCookieTerms {
    pub(super) fn of(grant: &AuthorizedGrant<'_>, now: Timestamp) -> Option<Self> {
        if !grant.client.refresh_cookie {
            return None;
        }
        Some(Self {
            tenant: grant.entry.tenant.slug.clone(),
            client: Arc::clone(grant.entry.clients.get(&grant.client.client_id)?),
            life: grant.family.expires_at.since(now),
        })
    }
}
