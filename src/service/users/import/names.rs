//! The names that imported users bring along. A line whose name is taken is refused, because applications would open
//! another user's account.

use std::collections::HashMap;

use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::accounts::login_name::LoginName;
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::accounts::username::{PREFERRED_USERNAME, UsernameStem, is_username};
use hellojohn_domain::runtime::rng::Rng;
use hellojohn_store::UnitOfWork;
use hellojohn_store::pg::users::import::ImportedAccount;
use sha2::{Digest as _, Sha256};
use uuid::Uuid;

use crate::accounts::usernames::{AddressSource, give_usernames};
use crate::{Error, Result};

/// Stands in for a missing email address. It follows from the username, so that a second import recognises the user.
/// It must stay as version 0.3 made it, so it is not of the folded name.
pub(super) fn placeholder_for(username: &str) -> Email {
    let digest: [u8; 32] = Sha256::digest(LoginName::new(username).spelling()).into();
    Email::placeholder(username, Uuid::from_slice(&digest[..16]).unwrap_or_default())
}

/// Lets applications receive exactly this name, unless the user has an attribute that replaces it.
pub(super) fn keep_name(user: &mut User, name: String) {
    if is_username(&name) {
        user.username = Some(name);
    } else {
        user.custom.entry(PREFERRED_USERNAME).or_insert(name.into());
        // The plain name may be that of a later line.
        user.username = Some(UsernameStem::of(&user.email).with_id(user.id));
    }
}

/// Leaves out the accounts that bring the name of another user, or of an earlier line.
pub(super) async fn retain_free(work: &mut UnitOfWork, arrivals: &mut Vec<&ImportedAccount>) -> Result<()> {
    let wanted: Vec<LoginName> =
        arrivals.iter().flat_map(|arrival| arrival.user.names()).map(LoginName::new).collect();
    let mut holders: HashMap<String, Vec<Option<Uuid>>> = HashMap::new();
    for (name, holder) in work.usernames().holders(&wanted).await? {
        holders.entry(name.folded().to_owned()).or_default().push(holder);
    }
    arrivals.retain(|arrival| {
        let names: Vec<String> =
            arrival.user.names().map(|name| LoginName::new(name).folded().to_owned()).collect();
        let own = Some(arrival.user.id.0);
        let is_free =
            names.iter().filter_map(|name| holders.get(name)).flatten().all(|holder| *holder == own);
        if is_free {
            holders.extend(names.into_iter().map(|name| (name, vec![own])));
        }
        is_free
    });
    Ok(())
}

/// Reserves the names that new accounts have brought, and then names the others.
///
/// # Errors
/// `storage_unavailable`, also if a name was taken since [`retain_free`]. The next attempt refuses that line.
pub(super) async fn reserve(work: &mut UnitOfWork, rng: &dyn Rng, new: &[&User]) -> Result<()> {
    let mut brought = Vec::new();
    for user in new {
        brought.extend(user.names().map(|name| (LoginName::new(name), user.id)));
    }
    if !work.usernames().reserve(&brought).await? {
        return Err(Error::storage_unavailable("a username was taken during the import"));
    }
    let nameless: Vec<&User> = new.iter().copied().filter(|user| user.username.is_none()).collect();
    give_usernames(work, rng, AddressSource::Tenant, &nameless).await?;
    Ok(())
}
