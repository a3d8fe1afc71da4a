//! What a user types beside a password: an email address, or a username if the tenant has `logins.username`.

use hellojohn_control::Slug;
use hellojohn_control::documents::Tenant;
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::accounts::login_name::LoginName;
use hellojohn_domain::accounts::user::User;
use hellojohn_store::{StoreError, UnitOfWork};

use crate::request::limits::LimitedAccount;

/// A text can be both, because an imported username can have the form of an email address.
#[derive(Debug)]
pub(crate) struct TypedName {
    pub(crate) email: Option<Email>,
    username: Option<LoginName>,
    /// A username in the form of an email address is no valid address in full-width letters, but must keep its counter.
    folded_email: Option<Email>,
}

impl TypedName {
    pub(crate) fn parse(tenant: &Tenant, typed: &str) -> Self {
        let username = LoginName::parse(typed).filter(|_| tenant.settings.allows_username_login());
        let folded_email = username.as_ref().and_then(|name| Email::parse(name.folded()).ok());
        Self { email: Email::parse(typed).ok(), username, folded_email }
    }

    /// What the rate limit counts by. `None` if no account can have this name.
    ///
    /// A counter that a username shared with its email address would reveal that both exist. The lockout counts by
    /// account, and stays hidden from a caller without the password.
    pub(crate) fn counter<'a>(&'a self, tenant: &'a Slug) -> Option<LimitedAccount<'a>> {
        match self.email.as_ref().or(self.folded_email.as_ref()) {
            Some(email) => Some(LimitedAccount::Email(tenant, email)),
            None => self.username.as_ref().map(|name| LimitedAccount::Name(tenant, name.folded())),
        }
    }

    /// Needs at most one statement, whether or not the account exists.
    pub(crate) async fn find_user(&self, work: &mut UnitOfWork) -> Result<Option<User>, StoreError> {
        match (self.email.as_ref(), self.username.as_ref()) {
            (email, Some(name)) => work.usernames().find_login(email, name).await,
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
            let fold = |typed: &str| TypedName::parse(&tenant, typed).username.map(|name| name.folded().to_owned());
            let name = fold(&typed);
            prop_assert!(name.as_ref().is_none_or(|name| !name.is_empty() && !name.contains('\0')));
            let shouted = format!(" {} ", typed.to_ascii_uppercase());
            prop_assert_eq!(name, fold(&shouted));
        }
    }
}
