//! Records the redirect URIs that a client uses through a wildcard. A failure here fails no request.

use std::time::Duration;

use hellojohn_control::documents::{Client, RedirectKind, Tenant};
use hellojohn_store::RequestScope;

use crate::Error;
use crate::user_store::UserStores;

/// How long a request waits for one of these writes.
const PATIENCE: Duration = Duration::from_secs(1);

impl UserStores {
    /// Call it only after a login or logout has succeeded, so that strangers cannot add URIs.
    pub(crate) async fn record_used_uri(
        &self,
        tenant: &Tenant,
        client: &Client,
        kind: RedirectKind,
        uri: &str,
    ) {
        let Some(used) = client.wildcard_use(kind, uri) else { return };
        let (client, now) = (client.id, self.now());
        let write = self.write_once(tenant, async move |work| {
            work.used_uris().record(client, kind, &used, now).await.map(drop)
        });
        attempt_write(tenant, Box::pin(write)).await;
    }

    /// `client` is the document before its deletion or the removal of its wildcards. Rows that are left expire.
    pub(crate) async fn forget_used_uris(&self, tenant: &Tenant, client: &Client) {
        if !client.has_wildcards() || self.has_no_database(tenant) {
            return;
        }
        let write = Box::pin(async {
            let mut work = self.begin(tenant).await?;
            work.used_uris().forget(client.id).await?;
            work.commit().await.map_err(Error::from)
        });
        attempt_write(tenant, write).await;
    }
}

async fn attempt_write(tenant: &Tenant, write: impl Future<Output = Result<(), Error>>) {
    // Outside the request's scope, so that an outage neither holds nor repeats the request.
    let written = tokio::time::timeout(PATIENCE, RequestScope::enter(None, write)).await;
    if let Err(error) = written.unwrap_or_else(|_| Err(Error::storage_unavailable("timed out"))) {
        tracing::warn!(?error, tenant = %tenant.slug, "cannot write the list of used redirect URIs");
    }
}
