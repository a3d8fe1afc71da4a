//! Gives accounts their usernames.
//!
//! Accounts that administrators make, and those whose verified address lies in a domain of the tenant, get the part
//! before the `@`. All others get it with a random suffix: applications that know users by name would otherwise open
//! somebody's account to a stranger who registers with the same name at another domain.

use std::collections::HashMap;

use hellojohn_control::TenantEntry;
use hellojohn_control::documents::SourceKey;
use hellojohn_domain::accounts::login_name::LoginName;
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_domain::accounts::username::UsernameStem;
use hellojohn_domain::runtime::rng::Rng;
use hellojohn_store::pg::accounts::usernames::ProposedUsername;
use hellojohn_store::{StoreError, UnitOfWork};

use crate::Error;

/// The message of `username_taken`.
pub(crate) const USERNAME_TAKEN: &str = "is or was the name of another user; choose another one";
/// Length of the first suffix. Each further attempt has a longer one.
const SUFFIX: usize = 4;
/// Attempts to find a free name.
const ATTEMPTS: usize = 4;

/// Who answers for the part of an address before the `@`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AddressSource {
    /// An administrator, or the tenant's own domain.
    Tenant,
    /// Whoever registered.
    Anybody,
}

impl AddressSource {
    /// The source of the address of an account that already exists.
    pub(crate) fn of(entry: &TenantEntry, user: &User) -> Self {
        let domain = user.email.key().rsplit('@').next().unwrap_or_default();
        let providers = entry.tenant.settings.social_providers.find(SourceKey::domain(domain));
        // An organization's domain is a customer's, who can make any email address in it.
        let is_own = providers
            .filter(|(_, provider)| provider.organization.is_none())
            .any(|(_, provider)| provider.enabled && provider.hosted_domains.iter().any(|own| own == domain));
        if user.email_verified && is_own { Self::Tenant } else { Self::Anybody }
    }
}

/// Gives usernames to the accounts that have none. Imported accounts count as made by an administrator. An account
/// that was deleted meanwhile is missing in the result.
pub async fn give_usernames(
    work: &mut UnitOfWork,
    rng: &dyn Rng,
    source: AddressSource,
    accounts: &[&User],
) -> Result<HashMap<UserId, String>, StoreError> {
    let mut given = HashMap::new();
    for attempt in 0..ATTEMPTS {
        let propose = |user: &&User| {
            let stem = UsernameStem::of(&user.email);
            let suffixed = stem.with_suffix(rng, SUFFIX * (attempt + 1));
            let plain = stem.plain().filter(|_| attempt == 0).unwrap_or(&suffixed).to_owned();
            match source {
                AddressSource::Tenant => {
                    ProposedUsername { user: user.id, name: plain.clone(), name_if_imported: plain }
                }
                AddressSource::Anybody => {
                    ProposedUsername { user: user.id, name: suffixed, name_if_imported: plain }
                }
            }
        };
        let nameless = accounts.iter().filter(|user| !given.contains_key(&user.id));
        let proposed: Vec<ProposedUsername> = nameless.map(propose).collect();
        if proposed.is_empty() {
            break;
        }
        given.extend(work.usernames().give(&proposed).await?);
    }
    Ok(given)
}

/// Reserves the attribute that replaces the user's username.
///
/// # Errors
/// `validation_failed` if the name is or was another user's; `storage_unavailable`.
pub(crate) async fn reserve_preferred_username(work: &mut UnitOfWork, user: &User) -> Result<(), Error> {
    let name = user.preferred_username().map(LoginName::new);
    let Some(name) = name.filter(|name| Some(name.spelling()) != user.username.as_deref()) else {
        return Ok(());
    };
    let holders = work.usernames().holders(std::slice::from_ref(&name)).await?;
    let is_free = holders.iter().all(|(held, by)| held.folded() != name.folded() || *by == Some(user.id.0));
    if is_free && work.usernames().reserve(&[(name, user.id)]).await? {
        return Ok(());
    }
    Err(Error::invalid_field("custom.preferred_username", "username_taken", USERNAME_TAKEN))
}
