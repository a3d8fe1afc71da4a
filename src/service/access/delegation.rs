//! What the clients in the claim `act` may do for a user (RFC 8693). It is checked at the exchange and at every later use.

use hellojohn_control::documents::{Client, GrantType, TenantApi};
use hellojohn_control::{ScopeName, TenantEntry};
use hellojohn_crypto::jwt::AccessClaims;
use hellojohn_domain::oauth::consent::is_privileged_scope;
use hellojohn_store::pg::tokens::status::SessionOfToken;

use super::client_tokens::issued_at;
use super::{AccessRequest, invalid_token};
use crate::Result;
use crate::access::resources::find_allowed;
use crate::user_store::UserStores;

/// The longest chain of exchanges.
pub(crate) const MAX_ACTORS: usize = 3;

/// The client of this name, if it may exchange tokens.
pub(super) fn find_actor<'a>(entry: &'a TenantEntry, name: &str) -> Option<&'a Client> {
    let client: &Client = entry.clients.get(name)?;
    (client.enabled && client.grant_types.contains(&GrantType::TokenExchange)).then_some(client)
}

impl AccessRequest<'_> {
    /// The clients that act for the user, or the default audience that is tried. Their rules for users apply beside those of
    /// the session's client.
    pub(super) fn actors(&self) -> impl Iterator<Item = &Client> {
        let tried =
            self.grant.tried_client().and_then(|name| self.entry.clients.get(name)).map(AsRef::as_ref);
        self.grant.actors().iter().filter_map(move |name| find_actor(self.entry, name)).chain(tried)
    }
}

/// The API with this URL, if the actor may call it. A URL that is no API has no rule for users, so it is no target.
pub(crate) fn find_target<'a>(entry: &'a TenantEntry, actor: &Client, url: &str) -> Option<&'a TenantApi> {
    find_allowed(&entry.tenant, actor, url)?;
    entry.tenant.settings.find_api(url).map(|(_, api)| api)
}

/// No user consents to an exchange, so the actor's own scopes limit those of the API.
pub(crate) fn allows_exchanged_scope(
    entry: &TenantEntry,
    actor: &Client,
    target: &TenantApi,
    scope: &ScopeName,
) -> bool {
    target.scopes.contains(scope)
        && actor.scopes.contains(scope)
        && entry.scopes.contains(scope)
        && !is_privileged_scope(scope.as_str())
}

/// The client at which the user has logged in. An exchanged token names only its actors.
pub(crate) fn client_of_session<'a>(entry: &'a TenantEntry, session: &SessionOfToken) -> Option<&'a Client> {
    entry.clients.values().find(|client| client.id == session.client_uuid).map(AsRef::as_ref)
}

/// Refuses an exchanged token if one of its actors was revoked or replaced after the exchange.
///
/// # Errors
/// `invalid_token`; `storage_unavailable`.
pub(crate) async fn check_actors_unrevoked(
    stores: &UserStores,
    entry: &TenantEntry,
    claims: &AccessClaims,
) -> Result<()> {
    let (issued, names) = (issued_at(claims), Vec::from_iter(claims.actors()));
    let mut work = stores.read(&entry.tenant).await?;
    for name in names {
        let actor = entry.clients.get(name).filter(|actor| issued >= actor.created_at);
        let actor = actor.ok_or_else(|| invalid_token("an acting client is gone"))?;
        if work.client_revocations().covers(actor.id, &claims.jti, issued).await? {
            return Err(invalid_token("an acting client was revoked"));
        }
    }
    Ok(())
}
