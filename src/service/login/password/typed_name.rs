//! What a user types beside a password: an email address, or a username if the tenant has `logins.username`.

use hellojohn_control::Slug;
use hellojohn_control::documents::Tenant;
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::accounts::username::MAX_PREFERRED_USERNAME;
use hellojohn_domain::values::pasted;
use hellojohn_store::{StoreError, UnitOfWork};

use crate::request::limits::LimitedAccount;

/// A text can be both, because an imported username can have the form of an email address.
#[derive(Debug)]
pub(crate) struct TypedName {
    pub(crate) email: Option<Email>,
    /// In lower case, as names are reserved.
    username: Option<String>,
}

impl TypedName {
    pub(crate) fn parse(tenant: &Tenant, typed: &str) -> Self {
        let name = pasted::trim(typed);
        // PostgreSQL refuses a NUL.
        let is_username = tenant.settings.allows_username_login()
            && (1..=MAX_PREFERRED_USERNAME).contains(&name.len())
            && !name.contains('\0');
        Self { email: Email::parse(typed).ok(), username: is_username.then(|| name.to_ascii_lowercase()) }
    }

    /// What the rate limit counts by. `None` if no account can have this name.
    ///
    /// A counter that a username shared with its email address would reveal that both exist. The lockout counts by
    /// account, and stays hidden from a caller without the password.
    pub(crate) fn counter<'a>(&'a self, tenant: &'a Slug) -> Option<LimitedAccount<'a>> {
        match &self.email {
            Some(email) => Some(LimitedAccount::Email(tenant, email)),
            None => self.username.as_deref().map(|name| LimitedAccount::Name(tenant, name)),
        }
    }

    /// Needs at most one statement, whether or not the account exists.
    pub(crate) async fn find_user(&self, work: &mut UnitOfWork) -> Result<Option<User>, StoreError> {
        match (self.email.as_ref(), self.username.as_deref()) {
            (email, Some(name)) => work.users().find_by_email_or_username(email, name).await,
            (Some(email), None) => work.users().find_by_email(email).await,
            (None, None) => Ok(None),
        }
    }
}

#[cfg(test)]
mod tests {
    use hellojohn_control::Timestamp;
    use hellojohn_control::documents::LoginRules;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_username_needs_the_setting_and_has_one_spelling(typed in "(?s).{0,40}") {
            let mut tenant = Tenant::new(Slug::parse("acme").unwrap(), Timestamp::default());
            prop_assert!(TypedName::parse(&tenant, &typed).username.is_none());
            tenant.settings.logins = Some(LoginRules { username: true, ..LoginRules::default() });
            let name = TypedName::parse(&tenant, &typed).username;
            prop_assert!(name.as_ref().is_none_or(|name| !name.is_empty() && !name.contains('\0')));
            let shouted = format!(" {} ", typed.to_ascii_uppercase());
            prop_assert_eq!(name, TypedName::parse(&tenant, &shouted).username);
        }
    }
}
