//! The parts of the decision that are about login methods: which ones a tenant and a client have, and which ones open an account.
//!
//! `source_reaches` limits the accounts that an organization's source can open.

use hellojohn_control::TenantEntry;
use hellojohn_control::documents::{Client, SocialProvider, SourceKey, SourceKind, Tenant, source_name};
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::login::first_factor::{FirstFactor, PASSWORD};
use hellojohn_domain::roles::held_roles::HeldRoles;
use hellojohn_store::UnitOfWork;

use super::{AccessPolicy, AccessRefusal, AccountFacts, BoundSource, check_client, check_tenant};

type MethodVerdict = Result<(), AccessRefusal>;

impl AccessPolicy {
    /// The part of the decision that needs no user. A login asks it before it looks at any credential.
    pub(crate) fn check_method(
        &self,
        entry: &TenantEntry,
        client: Option<&Client>,
        first: &FirstFactor,
    ) -> MethodVerdict {
        match client {
            Some(client) => check_client(entry, client)?,
            None => check_tenant(&entry.tenant)?,
        }
        if self.allows_method(entry, client, first) { Ok(()) } else { Err(AccessRefusal::MethodClosed) }
    }

    /// Whether tenant and client have this login method. The tenant's own methods come with `password`, or by name.
    pub(crate) fn allows_method(
        &self,
        entry: &TenantEntry,
        client: Option<&Client>,
        first: &FirstFactor,
    ) -> bool {
        let settings = &entry.tenant.settings;
        let lists =
            |name: &str| client.is_none_or(|client| client.providers.iter().any(|listed| listed == name));
        if settings.organizations.is_none() && BoundSource::of_login(&entry.tenant, first).is_some() {
            return false;
        }
        let tenant_has = match first {
            FirstFactor::Provider(name)
                if settings.social_providers.get(name).is_none_or(SocialProvider::has_button) =>
            {
                return lists(name) && self.providers.has(entry, client, name);
            }
            // Users get there through the form with the email address.
            FirstFactor::Provider(name) => self.providers.has(entry, client, name),
            FirstFactor::Impersonation => return client.is_some_and(|client| client.impersonation),
            FirstFactor::Password => settings.allows_password_login(),
            FirstFactor::MailCode => settings.logins.as_ref().is_some_and(|logins| logins.mail_code),
            FirstFactor::Passkey => settings.passkey_domain().is_some(),
            FirstFactor::Directory(name) => {
                settings.directories.get(name).is_some_and(|directory| directory.enabled)
            }
        };
        tenant_has && (lists(PASSWORD) || lists(first.name()))
    }

    /// The part of the decision that says whether this method opens this account. A mailed link or code asks it before it is sent.
    ///
    /// # Errors
    /// `storage_unavailable`.
    pub(crate) async fn check_account_method(
        &self,
        work: &mut UnitOfWork,
        tenant: &Tenant,
        user: &User,
        first: &FirstFactor,
    ) -> crate::Result<MethodVerdict> {
        let facts = if has_sso_only_provider(tenant)
            || enforcing_source(tenant, &user.email).is_some()
            || BoundSource::of_login(tenant, first).is_some()
        {
            AccountFacts::read_in_tenant(work, tenant, user.id).await?
        } else {
            AccountFacts::default()
        };
        Ok(self.decide_account_method(tenant, user, first, &facts))
    }

    /// Whether an organization's source may log in to this account, link it, or change it.
    pub(crate) async fn source_reaches(
        &self,
        work: &mut UnitOfWork,
        source: BoundSource<'_>,
        user: &User,
    ) -> crate::Result<bool> {
        Ok(self.decide_source_reach(source, user, &work.roles().held(user.id).await?))
    }

    fn decide_source_reach(&self, source: BoundSource<'_>, user: &User, roles: &HeldRoles) -> bool {
        // Directories and SCIM sources create accounts for users who have no email address.
        let has_no_address = source.kind != SourceKind::Provider && user.email.is_placeholder();
        (has_no_address || source.is_granted(&user.email)) && !self.has_reserved_role(user, roles)
    }

    /// A provider with `allowedClients` opens only those, and a further login method would open all.
    pub(crate) fn may_add_login_method(&self, entry: &TenantEntry, amr: &[String]) -> bool {
        !matches!(FirstFactor::from_amr(amr), Some(FirstFactor::Provider(name)) if !self.providers.has(entry, None, &name))
    }

    /// A company decides about its users at each login. Another method would still work after the company has dismissed the user.
    pub(crate) fn decide_account_method(
        &self,
        tenant: &Tenant,
        user: &User,
        first: &FirstFactor,
        facts: &AccountFacts,
    ) -> MethodVerdict {
        if BoundSource::of_login(tenant, first)
            .is_some_and(|source| !self.decide_source_reach(source, user, &facts.roles))
        {
            return Err(AccessRefusal::MethodClosed);
        }
        let directory = match first {
            FirstFactor::Directory(name) => Some(tenant.source_id(SourceKind::Directory, name)),
            _ => None,
        };
        if directory.is_some() || user.directory.is_some() {
            return if directory == user.directory { Ok(()) } else { Err(AccessRefusal::DirectoryOnly) };
        }
        if is_closed_by_enforcement(tenant, &user.email, first) && !self.has_reserved_role(user, &facts.roles)
        {
            return Err(AccessRefusal::SsoOnly);
        }
        // No email address links an administrator, so a domain alone would lock them out.
        let owns_user = |(name, provider): &(&String, &SocialProvider)| {
            facts.providers.contains(&tenant.source_id(SourceKind::Provider, name))
                || serves_domain_of(provider, &user.email) && !self.has_reserved_role(user, &facts.roles)
        };
        let providers = &tenant.settings.social_providers;
        let linked = facts.providers.iter().filter_map(|id| providers.get_key_value(source_name(id)));
        let candidates = linked.chain(providers.find(SourceKey::domain_of(user.email.key())));
        let mut owners = candidates.filter(|(_, provider)| provider.sso_only).filter(owns_user).peekable();
        if owners.peek().is_none()
            || owners.any(|(name, _)| matches!(first, FirstFactor::Provider(used) if used == name))
        {
            return Ok(());
        }
        Err(AccessRefusal::SsoOnly)
    }
}

/// The provider with `ssoEnforced` that has the domain of this email address.
pub(crate) fn enforcing_source<'a>(tenant: &'a Tenant, email: &Email) -> Option<BoundSource<'a>> {
    let of_domain = tenant.settings.social_providers.find(SourceKey::domain_of(email.key()));
    of_domain
        .filter(|(_, provider)| provider.is_enforced())
        .filter_map(|(name, _)| BoundSource::find(tenant, SourceKind::Provider, name))
        .find(|source| source.is_granted(email))
}

/// A code by email stays open, because a company that dismisses a user also closes the mailbox. In a tenant without codes
/// every method stays open, or the users could reach neither their other organizations nor their data.
fn is_closed_by_enforcement(tenant: &Tenant, email: &Email, first: &FirstFactor) -> bool {
    let has_codes = tenant.settings.logins.as_ref().is_some_and(|logins| logins.mail_code);
    has_codes
        && *first != FirstFactor::MailCode
        && BoundSource::of_login(tenant, first).is_none()
        && enforcing_source(tenant, email).is_some()
}

fn sso_only_providers(tenant: &Tenant) -> impl Iterator<Item = (&String, &SocialProvider)> {
    tenant.settings.social_providers.find(SourceKey::SsoOnly)
}

pub(crate) fn has_sso_only_provider(tenant: &Tenant) -> bool {
    sso_only_providers(tenant).next().is_some()
}

/// Whether only a provider may create an account with this email address.
pub(crate) fn is_in_sso_only_domain(tenant: &Tenant, email: &Email) -> bool {
    let mut of_domain = tenant.settings.social_providers.find(SourceKey::domain_of(email.key()));
    of_domain.any(|(_, provider)| {
        (provider.sso_only || provider.sso_enforced) && serves_domain_of(provider, email)
    })
}

/// A provider is set up and tested while it is disabled. Its domains count from when it is enabled.
fn serves_domain_of(provider: &SocialProvider, email: &Email) -> bool {
    let own = email.key().rsplit('@').next().unwrap_or_default();
    provider.enabled && domains_of(provider).any(|domain| domain.eq_ignore_ascii_case(own))
}

fn domains_of(provider: &SocialProvider) -> impl Iterator<Item = &String> {
    provider.hosted_domains.iter().chain(&provider.trusted_email_domains)
}

/// The only email domains that the decision tells from others, in lower case.
pub(super) fn deciding_domains(tenant: &Tenant) -> Vec<String> {
    let providers =
        tenant.settings.social_providers.values().filter(|own| own.sso_only || own.organization.is_some());
    let directories = tenant.settings.directories.values().filter(|own| own.organization.is_some());
    let domains = providers.flat_map(domains_of).chain(directories.flat_map(|own| &own.domains));
    domains.map(|domain| domain.to_ascii_lowercase()).collect()
}
