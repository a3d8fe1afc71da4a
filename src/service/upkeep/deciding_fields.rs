//! Which sessions a write of a tenant or a client concerns. It compares the fields that the access decision reads, so a change of
//! a text concerns none, and a change of one client only that client's.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hellojohn_control::documents::{Client, SocialProvider, SourceKey};
use hellojohn_control::{ClientId, TenantEntry};
use hellojohn_domain::factors::mfa::AMR_OTP;
use hellojohn_domain::login::first_factor::AMR_PASSKEY;
use hellojohn_store::pg::upkeep::bulk_tasks::BulkTask;
use serde::Serialize;
use serde_json::json;
use sha2::{Digest as _, Sha256};

use super::bulk_changes::BulkOrder;
use crate::access::check_tenant;

/// One version of a tenant and its clients.
#[derive(Debug)]
pub(super) struct DecidingFields<'a> {
    entry: &'a TenantEntry,
    /// For each role, the groups that include it.
    givers: BTreeMap<&'a str, Vec<&'a str>>,
}

/// The names in a client's `providers`, and its other limits.
#[derive(Debug, Serialize)]
struct LimitsOfClient<'a> {
    methods: BTreeSet<&'a str>,
    excludes_organization_accounts: bool,
    /// The roles and groups that give access. `None` if all users have it.
    admitted: Option<BTreeSet<&'a str>>,
}

impl LimitsOfClient<'_> {
    fn allows_more_than(&self, narrow: &LimitsOfClient<'_>) -> bool {
        let admits_more = match (&self.admitted, &narrow.admitted) {
            (_, None) => false,
            (None, Some(_)) => true,
            (Some(own), Some(fewer)) => own.iter().any(|name| !fewer.contains(*name)),
        };
        admits_more
            || narrow.excludes_organization_accounts && !self.excludes_organization_accounts
            || self.methods.iter().any(|name| !narrow.methods.contains(*name))
    }
}

/// PostgreSQL stores the hash, so every build must compute the same one.
fn hash_of(fields: &impl Serialize) -> i64 {
    let digest = Sha256::digest(json!(fields).to_string());
    i64::from_be_bytes(std::array::from_fn(|index| digest[index]))
}

/// The domains whose users must log in at the provider, beside the linked users. `None` unless it has `ssoOnly`.
fn demanded_domains(provider: &SocialProvider) -> Option<BTreeSet<&str>> {
    let domains = provider.hosted_domains.iter().chain(&provider.trusted_email_domains);
    provider.sso_only.then(|| domains.filter(|_| provider.enabled).map(String::as_str).collect())
}

pub(super) fn check_of_client(client: &Client) -> BulkTask {
    BulkTask::CheckClient { id: client.id, name: client.client_id.to_string() }
}

impl<'a> DecidingFields<'a> {
    pub(super) fn of(entry: &'a TenantEntry) -> Self {
        let mut givers: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for (name, group) in &entry.tenant.settings.groups {
            if !group.roles.is_empty() {
                for role in entry.tenant.with_included_roles(group.roles.iter().map(String::as_str)) {
                    givers.entry(role).or_default().push(name.as_str());
                }
            }
        }
        Self { entry, givers }
    }

    /// The changes that must be finished before this version becomes `after`, so that no refused session revives.
    pub(super) fn openings_to(&self, after: &DecidingFields<'_>) -> Vec<BulkOrder> {
        after.gains_over(self, false).into_iter().map(|task| self.order(task)).collect()
    }

    /// The changes that end the sessions which `before` allowed and this version refuses.
    pub(super) fn closings_since(&self, before: &DecidingFields<'_>) -> Vec<BulkOrder> {
        before.gains_over(self, true).into_iter().map(|task| self.order(task)).collect()
    }

    pub(super) fn order(&self, task: BulkTask) -> BulkOrder {
        BulkOrder { rules: self.rules_of(&task), task }
    }

    /// A hash of the fields that decide what the task ends.
    pub(super) fn rules_of(&self, task: &BulkTask) -> i64 {
        let (tenant, clients) = (&self.entry.tenant, &self.entry.clients);
        match task {
            BulkTask::CloseTenant => hash_of(&tenant.revision),
            BulkTask::CloseClient { name, .. } => {
                hash_of(&clients.get(name.as_str()).map(|own| own.revision))
            }
            BulkTask::CheckClient { name, .. } => {
                hash_of(&clients.get(name.as_str()).map(|own| self.limits_of(own)))
            }
            BulkTask::CheckLoginMethod { name } => hash_of(&(self.rules_of_source(name), self.own_methods())),
            BulkTask::CheckTenant => {
                let demanding = tenant.settings.social_providers.find(SourceKey::SsoOnly);
                let demands: Vec<_> = demanding.map(|(name, own)| (name, demanded_domains(own))).collect();
                hash_of(&(self.own_methods(), demands))
            }
            _ => 0,
        }
    }

    /// The sessions that this version may allow, and `narrow` refuses. `is_closing` if `narrow` is the later one.
    fn gains_over(&self, narrow: &DecidingFields<'_>, is_closing: bool) -> Vec<BulkTask> {
        let (wide_tenant, narrow_tenant) = (&self.entry.tenant, &narrow.entry.tenant);
        // A suspension ends all sessions, so nothing else counts while it lasts.
        match (check_tenant(wide_tenant).is_ok(), check_tenant(narrow_tenant).is_ok()) {
            (false, _) => return Vec::new(),
            (true, false) => return vec![BulkTask::CloseTenant],
            (true, true) => {}
        }
        let has_same_groups =
            self.givers == narrow.givers && wide_tenant.deleted_groups == narrow_tenant.deleted_groups;
        let mut tasks = Vec::new();
        for (name, wide) in &self.entry.clients {
            let close = || BulkTask::CloseClient { id: wide.id, name: name.to_string() };
            match narrow.entry.clients.get(name).filter(|client| client.id == wide.id) {
                None if is_closing => tasks.push(close()),
                Some(client) if wide.enabled && !client.enabled => tasks.push(close()),
                Some(client) if has_same_groups && Arc::ptr_eq(client, wide) => {}
                Some(client)
                    if wide.enabled && self.limits_of(wide).allows_more_than(&narrow.limits_of(client)) =>
                {
                    tasks.push(check_of_client(wide));
                }
                None | Some(_) => {}
            }
        }
        tasks.extend(self.gains_of_methods(narrow, is_closing));
        tasks
    }

    fn gains_of_methods(&self, narrow: &DecidingFields<'_>, is_closing: bool) -> Vec<BulkTask> {
        let (settings, fewer) = (&self.entry.tenant.settings, &narrow.entry.tenant.settings);
        let ([password, passkey, mail_code], [had_password, had_passkey, had_mail_code]) =
            (self.own_methods(), narrow.own_methods());
        let providers = settings.social_providers.changed_names(&fewer.social_providers);
        let frees_users = |name: &str| {
            let Some(demanding) = fewer.social_providers.get(name) else { return false };
            let own = settings.social_providers.get(name);
            // Nobody is linked to a new provider, and its domains count once it is enabled.
            let is_unused = is_closing && own.is_none() && !demanding.enabled;
            !is_unused
                && demanded_domains(demanding).is_some_and(|demanded| {
                    own.and_then(demanded_domains).is_none_or(|kept| !demanded.is_subset(&kept))
                })
        };
        if password && !had_password || providers.iter().any(|name| frees_users(name.as_str())) {
            return vec![BulkTask::CheckTenant];
        }
        let mut names = BTreeSet::new();
        for name in providers.into_iter().chain(settings.directories.changed_names(&fewer.directories)) {
            if self.rules_of_source(name) != narrow.rules_of_source(name) {
                names.insert(name.clone());
            }
        }
        names.extend((passkey && !had_passkey).then(|| AMR_PASSKEY.to_owned()));
        names.extend((mail_code && !had_mail_code).then(|| AMR_OTP.to_owned()));
        names.into_iter().map(|name| BulkTask::CheckLoginMethod { name }).collect()
    }

    /// Whether the tenant has passwords, passkeys and mailed codes.
    fn own_methods(&self) -> [bool; 3] {
        let settings = &self.entry.tenant.settings;
        [
            settings.logins.as_ref().is_none_or(|logins| logins.password),
            settings.passkey_domain().is_some(),
            settings.logins.as_ref().is_some_and(|logins| logins.mail_code),
        ]
    }

    fn rules_of_source(&self, name: &str) -> i64 {
        let settings = &self.entry.tenant.settings;
        let provider = settings.social_providers.get(name).map(|own| {
            let clients: Vec<&str> = own.allowed_clients.iter().map(ClientId::as_str).collect();
            let domains = (&own.hosted_domains, &own.trusted_email_domains);
            (own.enabled, own.has_button(), own.sso_only, clients, &own.organization, domains)
        });
        let directory =
            settings.directories.get(name).map(|own| (own.enabled, &own.organization, &own.domains));
        hash_of(&(provider, directory))
    }

    fn limits_of<'b>(&'b self, client: &'b Client) -> LimitsOfClient<'b> {
        let admitted = client.access.as_ref().map(|access| {
            let mut admitted: BTreeSet<&str> = BTreeSet::new();
            for name in &access.allow {
                if !self.entry.tenant.deleted_groups.contains(name) {
                    admitted.insert(name.as_str());
                }
                admitted.extend(self.givers.get(name.as_str()).into_iter().flatten().copied());
            }
            admitted
        });
        LimitsOfClient {
            methods: client.providers.iter().map(String::as_str).collect(),
            excludes_organization_accounts: client.exclude_organization_accounts,
            admitted,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hash_is_the_start_of_the_sha_256_of_the_fields_as_json() {
        let limits = LimitsOfClient {
            methods: ["password"].into(),
            excludes_organization_accounts: false,
            admitted: Some(["staff"].into()),
        };
        assert_eq!(format!("{:016x}", hash_of(&limits)), "d8359abc556fae6d");
    }
}
