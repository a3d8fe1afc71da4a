//! Who gets an account at an application by outbound SCIM.

use hellojohn_control::TenantEntry;
use hellojohn_control::documents::{Client, SourceKey};
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::login::first_factor::FirstFactor;

use super::{AccessPolicy, AccountFacts, check_account, login_methods_of};

impl AccessPolicy {
    /// Whether any login would lead into the application. The account is wanted before the first login, so a provider
    /// counts also if the user is not linked to it yet.
    pub(crate) fn may_have_account(
        &self,
        entry: &TenantEntry,
        client: &Client,
        user: &User,
        facts: &AccountFacts,
    ) -> bool {
        let (settings, now) = (&entry.tenant.settings, self.clock.now());
        let mut methods = login_methods_of(user, facts);
        let of_domain = settings.social_providers.find(SourceKey::domain_of(user.email.key()));
        let providers =
            settings.social_providers.own().chain(of_domain).map(|(name, _)| name).chain(&client.providers);
        methods.extend(providers.filter_map(|name| FirstFactor::provider(name)));
        methods.iter().any(|first| self.opens_application(entry, client, (user, facts), first, now))
    }

    /// Whether the account can be used nowhere: it is disabled, locked or expired.
    pub(crate) fn refuses_everywhere(&self, user: &User) -> bool {
        check_account(user, self.clock.now()).is_err()
    }
}
