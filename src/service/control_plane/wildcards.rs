//! Lists the redirect URIs that a client used through a wildcard, and puts them in the wildcards' place.

use std::sync::Arc;

use hellojohn_api::operations::used_uris::{ChosenUris, UsedUri, UsedUris};
use hellojohn_control::documents::{Client, ClientPatch, RedirectKind, Tenant};
use hellojohn_control::validate::DocumentErrors;
use hellojohn_control::{ClientId, Slug};
use hellojohn_store::pg::oauth::used_uris::{MAX_USED_URIS, UsedUriRow};

use super::{ControlPlaneService, StoredClient};
use crate::user_store::UserStores;
use crate::{AdminRights, Code, Error, Result, WriteContext};

const LOGINS: &str = "redirect_uris";
const LOGOUTS: &str = "post_logout_redirect_uris";

impl ControlPlaneService {
    /// The recorded URIs of a client.
    ///
    /// # Errors
    /// `tenant_not_found`, `client_not_found`, `storage_unavailable`.
    pub async fn used_uris(
        &self,
        rights: &AdminRights,
        slug: &Slug,
        client_id: &ClientId,
    ) -> Result<UsedUris> {
        let entry = Arc::clone(rights.tenant(&self.plane.view(), slug)?);
        let client = entry.clients.get(client_id).ok_or(Code::ClientNotFound)?;
        read_used_uris(&self.stores, &entry.tenant, client).await
    }

    /// Adds the chosen URIs to the client and removes the wildcards of their kind, in one write.
    ///
    /// # Errors
    /// `validation_failed` for a choice that the record does not support, and those of [`Self::put_client`].
    pub async fn adopt_used_uris(
        &self,
        context: &WriteContext,
        slug: &Slug,
        client_id: &ClientId,
        chosen: ChosenUris,
    ) -> Result<StoredClient> {
        let entry = Arc::clone(context.principal.rights.tenant(&self.plane.view(), slug)?);
        if self.writer.was_done(context) {
            // The cluster repeats its first response. No client has this revision, so nothing is written.
            let (repeated, patch) = (context.for_checked_document(Some(0)), ClientPatch::default());
            return Box::pin(self.put_client(&repeated, slug, client_id, patch, None)).await;
        }
        let client = entry.clients.get(client_id).ok_or(Code::ClientNotFound)?;
        if !client.has_wildcards() {
            let why = "the client has no wildcard; change its redirect_uris directly";
            return Err(Error::invalid_field("exceptions", "no_wildcard", why));
        }
        let used = Box::pin(read_used_uris(&self.stores, &entry.tenant, client)).await?;
        let (logins, logouts) = choose_uris(&used, chosen)?;
        let patch = client.replace_wildcards(&logins, &logouts);
        let checked = context.for_checked_document(Some(client.revision));
        let put = Box::pin(self.put_client(&checked, slug, client_id, patch, None)).await?;
        self.stores.forget_used_uris(&entry.tenant, client).await;
        Ok(put)
    }
}

async fn read_used_uris(stores: &UserStores, tenant: &Tenant, client: &Client) -> Result<UsedUris> {
    if !client.has_wildcards() {
        return Ok(UsedUris::default());
    }
    let mut work = stores.read(tenant).await?;
    let logins = work.used_uris().list(client.id, RedirectKind::Login).await?;
    let logouts = work.used_uris().list(client.id, RedirectKind::Logout).await?;
    Ok(UsedUris {
        is_full: logins.len().max(logouts.len()) >= MAX_USED_URIS,
        redirect_uris: still_allowed(client, RedirectKind::Login, logins),
        post_logout_redirect_uris: still_allowed(client, RedirectKind::Logout, logouts),
    })
}

/// A URI must not come back after an administrator has narrowed its wildcard.
fn still_allowed(client: &Client, kind: RedirectKind, rows: Vec<UsedUriRow>) -> Vec<UsedUri> {
    let allowed = rows.into_iter().filter(|row| client.is_below_wildcard(kind, &row.used.uri));
    let shown = allowed.map(|UsedUriRow { used, first_used_at, last_used_at }| UsedUri {
        uri: used.uri,
        has_parameters: used.has_parameters,
        first_used_at,
        last_used_at,
    });
    shown.collect()
}

/// The URIs of logins and of logouts to add.
fn choose_uris(used: &UsedUris, chosen: ChosenUris) -> Result<(Vec<String>, Vec<String>)> {
    if used.redirect_uris.is_empty() && used.post_logout_redirect_uris.is_empty() {
        let why = "no URI is recorded yet; log in to the application and log out, or enter its exact redirect URIs yourself";
        return Err(Error::invalid_field(LOGINS, "nothing_recorded", why));
    }
    let (logins, logouts) = match (chosen.redirect_uris, chosen.post_logout_redirect_uris) {
        (None, None) if used.is_full => {
            let why = "the list is full, so URIs in use may be missing; name the URIs to keep";
            return Err(Error::invalid_field(LOGINS, "list_full", why));
        }
        (None, None) => {
            (all_uris(LOGINS, &used.redirect_uris)?, all_uris(LOGOUTS, &used.post_logout_redirect_uris)?)
        }
        (logins, logouts) => (logins.unwrap_or_default(), logouts.unwrap_or_default()),
    };
    if logins.is_empty() && logouts.is_empty() {
        return Err(Error::invalid_field(
            LOGINS,
            "nothing_chosen",
            "choose at least one of the recorded URIs",
        ));
    }
    check_recorded(LOGINS, &logins, &used.redirect_uris)?;
    check_recorded(LOGOUTS, &logouts, &used.post_logout_redirect_uris)?;
    check_valid_as_exact(LOGINS, &logins)?;
    check_valid_as_exact(LOGOUTS, &logouts)?;
    Ok((logins, logouts))
}

fn all_uris(field: &'static str, used: &[UsedUri]) -> Result<Vec<String>> {
    if let Some(UsedUri { uri, .. }) = used.iter().find(|entry| entry.has_parameters) {
        let why = format!(
            "{uri} was used with parameters, and such requests would fail; make the application leave them out or add \
             the whole URI to {field}, and then name the URIs to keep"
        );
        return Err(Error::invalid_field(field, "has_parameters", why));
    }
    Ok(used.iter().map(|entry| entry.uri.clone()).collect())
}

fn check_recorded(field: &str, chosen: &[String], used: &[UsedUri]) -> Result<()> {
    let is_recorded = |uri: &str| used.iter().any(|entry| entry.uri == uri && !entry.has_parameters);
    let Some(index) = chosen.iter().position(|uri| !is_recorded(uri)) else { return Ok(()) };
    let why = format!(
        "is not among the URIs that were used without parameters; add it to the client's {field} yourself"
    );
    Err(Error::invalid_field(format!("{field}[{index}]"), "not_recorded", why))
}

/// A wildcard matches a host in any case, but an exact `http` URI needs `localhost` in lower case.
fn check_valid_as_exact(field: &'static str, chosen: &[String]) -> Result<()> {
    let is_refused = |uri: &&String| {
        let mut errors = DocumentErrors::default();
        errors.redirect_pattern(field, uri);
        errors.into_result().is_err()
    };
    let Some(uri) = chosen.iter().find(is_refused) else { return Ok(()) };
    let why = format!(
        "{uri} cannot be an exact URI, because http needs localhost in lower case; correct it in the application, \
         and then name the URIs to keep"
    );
    Err(Error::invalid_field(field, "invalid_url", why))
}
