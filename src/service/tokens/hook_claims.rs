//! Gives a presented token the values that the hook for claims has last supplied for its session. It never calls the hook.

use hellojohn_control::TenantEntry;
use hellojohn_control::documents::Client;
use hellojohn_domain::sessions::refresh_token::FamilyId;
use serde_json::{Map, Value};

use super::rights_claims::RightsClaims;
use crate::Result;
use crate::access::AllowedGrant;
use crate::user_store::UserStores;

/// Sends a statement only for a token with such claims. One from before a switch of the organization keeps its own values.
///
/// # Errors
/// `storage_unavailable`.
pub(super) async fn renew_hook_claims(
    stores: &UserStores,
    (entry, client): (&TenantEntry, &Client),
    (family, grant): (FamilyId, &AllowedGrant),
    claims: &mut Map<String, Value>,
) -> Result<()> {
    let rights = RightsClaims::of(entry, client, grant.scope());
    if rights.of_hook().next().is_none() {
        return Ok(());
    }
    let mut work = stores.read(&entry.tenant).await?;
    let Some(values) = work.refresh_tokens().find_hook_values(family, grant.organization()).await? else {
        return Ok(());
    };
    for (claim, name) in rights.of_hook() {
        match values.get(name).filter(|value| !value.is_null()) {
            Some(value) => claims.insert(claim.to_owned(), value.clone()),
            None => claims.remove(claim),
        };
    }
    Ok(())
}
