//! Lets an account follow what its SCIM source says of the person.

use std::time::Duration;

use hellojohn_domain::email::Email;
use hellojohn_domain::scim::schema::ScimKind;
use hellojohn_domain::scim::{ScimFault, ScimObject};
use hellojohn_domain::user::{User, UserId, UserStatus};
use hellojohn_store::UnitOfWork;
use serde_json::Value;
use uuid::Uuid;

use super::{ScimCaller, ScimResource};
use crate::account_fields::valid_name;
use crate::audit::AdminAction;
use crate::people::PeopleService;
use crate::usernames::{AddressSource, give_usernames};
use crate::{Code, Error, Result};

/// How long a deleted person's account stays, disabled.
const ERASE_AFTER: Duration = Duration::from_secs(30 * 24 * 60 * 60);

impl PeopleService {
    /// Creates or changes the account. A new person may get the id of an account that exists.
    pub(super) async fn save_account(
        &self,
        work: &mut UnitOfWork,
        caller: &ScimCaller,
        before: Option<&ScimObject>,
        person: &mut ScimResource,
    ) -> Result<AdminAction> {
        let (address, now) = (address_of(caller, person)?, self.0.clock.now());
        let (mut user, was_off) = match before {
            Some(before) => (
                work.users().find_for_update(UserId(person.id)).await?.ok_or(Code::UserNotFound)?,
                is_off(before),
            ),
            None => self.account_for(work, caller, person, address.as_ref()).await?,
        };
        let unchanged = user.clone();
        person.id = user.id.0;
        let name = |part: &str| valid_name(person.attributes.get("name")?.get(part)?.as_str());
        (user.given_name, user.family_name) = (name("givenName"), name("familyName"));
        if let Some(address) = address.filter(|address| address.key() != user.email.key()) {
            // Whoever sets the address can reset the password.
            if self.0.access.is_administrator(work, &user).await? {
                tracing::warn!(source = caller.name, user = %user.id, "SCIM does not change the address of an administrator");
            } else if !user.email.is_placeholder() && !is_listed(caller, &user.email) {
                // The source's name may have been another company's.
                tracing::warn!(source = caller.name, user = %user.id, "SCIM does not change an address outside its domains");
            } else if is_off(&person.attributes) && work.users().find_by_email(&address).await?.is_some() {
                // Switching off must not fail for an address that another account has by now.
                tracing::warn!(source = caller.name, user = %user.id, "the address that SCIM has sent is taken");
            } else {
                (user.email, user.email_verified) = (address, true);
                work.mail_tokens().drop_all_of_user(user.id).await?;
            }
        }
        if user != unchanged {
            work.users().update(&user, now).await?;
        }
        // An account that an administrator has disabled stays so, unless the source has switched it off, too.
        let action = match (is_off(&person.attributes), was_off) {
            (true, _) if user.status != UserStatus::Disabled => {
                self.disable_locked(work, user.id).await.map(|()| AdminAction::DisableUser)?
            }
            (false, true) => {
                work.users().set_status(user.id, &[UserStatus::Disabled], UserStatus::Active, now).await?;
                AdminAction::EnableUser
            }
            _ => AdminAction::EditUser,
        };
        Ok(if before.is_some() { action } else { AdminAction::CreateUser })
    }

    /// The locked account for a new person, and whether this source has deleted it before.
    async fn account_for(
        &self,
        work: &mut UnitOfWork,
        caller: &ScimCaller,
        person: &ScimResource,
        address: Option<&Email>,
    ) -> Result<(User, bool)> {
        let (name, now) = (person.name_key(ScimKind::User), self.0.clock.now());
        let email = address.cloned().unwrap_or_else(|| Email::placeholder(&name, person.id));
        if let Some(holder) = work.users().find_by_email(&email).await? {
            let holder = work
                .users()
                .find_for_update(holder.id)
                .await?
                .filter(|holder| holder.email.key() == email.key());
            let mut holder = holder.ok_or(Code::EmailTaken)?;
            let taken = |why: &str| {
                Err(Error::new(Code::EmailTaken).detail(format!("an account has this address, and {why}")))
            };
            match work.scim().owner(holder.id).await? {
                Some(owner) if owner.source != caller.name || !owner.is_deleted => {
                    return taken("another resource stands for it");
                }
                Some(owner)
                    if owner.external_id.as_deref() == person.text("externalId")
                        && owner.name_key == name =>
                {
                    return Ok((holder, true));
                }
                // A successor gets the address, and not the account.
                Some(_) if holder.status == UserStatus::Disabled => {
                    (holder.email, holder.email_verified) = (Email::placeholder(&name, holder.id.0), false);
                    work.users().update(&holder, now).await?;
                }
                Some(_) => return taken("an administrator has enabled it"),
                None if !caller.settings.link_by_email || caller.settings.domains.is_empty() => {
                    return taken("linkByEmail and domains of the source do not allow to take it over");
                }
                None if self.0.access.is_administrator(work, &holder).await? => {
                    return taken("it is an administrator's");
                }
                None if holder.status == UserStatus::Disabled => {
                    return taken("an administrator has disabled it");
                }
                None => {
                    if !holder.email_verified {
                        self.0.login.reclaim_account(work, &mut holder, now).await?;
                    }
                    return Ok((holder, false));
                }
            }
        }
        let mut user =
            User { email_verified: address.is_some(), ..User::new(UserId(person.id), email, None, now) };
        work.users().insert(&user).await?;
        // A source for some domains is one company among several, and must not take the plain names.
        let source =
            if caller.settings.domains.is_empty() { AddressSource::Tenant } else { AddressSource::Anybody };
        user.username = give_usernames(work, self.0.rng.as_ref(), source, &[&user]).await?.remove(&user.id);
        Ok((user, false))
    }

    /// Disables the account of a deleted person.
    pub(super) async fn retire_account(&self, work: &mut UnitOfWork, id: Uuid) -> Result<()> {
        work.users().find_for_update(UserId(id)).await?;
        self.disable_locked(work, UserId(id)).await?;
        Ok(work.scim().delete_user(UserId(id), self.0.clock.now().plus(ERASE_AFTER)).await?)
    }
}

fn is_listed(caller: &ScimCaller, email: &Email) -> bool {
    let (domains, own) = (&caller.settings.domains, email.key().rsplit('@').next().unwrap_or_default());
    domains.is_empty() || domains.iter().any(|domain| own.eq_ignore_ascii_case(domain))
}

fn is_off(attributes: &ScimObject) -> bool {
    attributes.get("active") == Some(&Value::Bool(false))
}

/// The primary address, else that of work, else any, else a `userName` that is one.
///
/// # Errors
/// `validation_failed` if none of them is in the source's domains, unless the person is switched off: that must
/// never fail.
fn address_of(caller: &ScimCaller, person: &ScimResource) -> Result<Option<Email>> {
    let mut listed: Vec<&Value> =
        person.attributes.get("emails").and_then(Value::as_array).into_iter().flatten().collect();
    listed.sort_by_key(|email| (email["primary"] != true, email["type"] != "work"));
    let texts = listed.into_iter().filter_map(|email| email["value"].as_str()).chain(person.text("userName"));
    let addresses: Vec<Email> = texts.filter_map(|text| Email::parse(text).ok()).collect();
    let domains = &caller.settings.domains;
    match addresses.iter().find(|email| is_listed(caller, email)) {
        None if !addresses.is_empty() && !is_off(&person.attributes) => {
            Err(ScimFault::new("invalidValue", format!("the address must lie in {}", domains.join(", ")))
                .into())
        }
        found => Ok(found.cloned()),
    }
}
