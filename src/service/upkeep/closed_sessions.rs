//! Ends the sessions of a login method, client or tenant that was closed, so that they stay ended when it is opened again.
//!
//! While it is closed, the access policy refuses them anyway. So a write that closes never waits for long, and succeeds without the
//! database. A write that opens first ends whatever is left, and fails without the database.

use std::collections::HashMap;
use std::sync::Arc;

use hellojohn_api::operations::tenants::TenantInput;
use hellojohn_control::documents::{Client, Patch, SourceKey, SourceKind, Tenant};
use hellojohn_control::{ClientId, TenantEntry};
use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_store::UnitOfWork;
use hellojohn_store::pg::sessions::live_clients::LiveSessions;
use hellojohn_store::pg::sessions::live_logins::{AccountWithLinks, SessionOrigin};
use uuid::Uuid;

use super::bulk_changes::tasks_of;
use super::bulk_stages::is_source_of_another;
use super::deciding_fields::DecidingFields;
use super::{BulkWorker, UpkeepService};
use crate::access::{AccountFacts, BoundSource, check_tenant, has_sso_only_provider, without_access};
use crate::request::bulk_work::{BulkWork as _, await_change};
use crate::{Code, Error, Result};

/// Whether a patch has a field that decides about login methods.
pub(crate) fn touches_login_methods(input: &TenantInput) -> bool {
    !input.status.is_keep()
        || match &input.settings {
            Patch::Keep => false,
            Patch::Clear => true,
            Patch::Set(settings) => {
                !(settings.logins.is_keep()
                    && settings.passkeys.is_keep()
                    && settings.social_providers.is_keep()
                    && settings.directories.is_keep())
            }
        }
}

fn allows_more(old: &Client, new: &Client) -> bool {
    if old.exclude_organization_accounts && !new.exclude_organization_accounts {
        return true;
    }
    let Some(old) = &old.access else { return false };
    new.access.as_ref().is_none_or(|new| new.allow.iter().any(|name| !old.allow.contains(name)))
}

/// Whether a group begins to include a role that a client allows.
fn groups_allow_more(before: &TenantEntry, after: &TenantEntry) -> bool {
    let mut added = Vec::new();
    for (name, old) in &before.tenant.settings.groups {
        let roles = after.tenant.settings.groups.get(name).into_iter().flat_map(|new| &new.roles);
        added.extend(roles.filter(|role| !old.roles.contains(role)).map(String::as_str));
    }
    let added = after.tenant.with_included_roles(added);
    let rules = after.clients.values().filter_map(|client| client.access.as_ref());
    rules.flat_map(|access| &access.allow).any(|name| added.contains(name.as_str()))
}

impl UpkeepService {
    /// Prepares a write that turns `before` into `after`: of the tenant, or of the one `client`.
    ///
    /// # Errors
    /// `storage_unavailable`, `tenant_db_error`, and `busy` with the progress, if the write opens anything.
    pub(crate) async fn prepare_opening(
        &self,
        before: &TenantEntry,
        after: &TenantEntry,
        client: Option<&ClientId>,
    ) -> Result<()> {
        if self.stores.has_no_database(&before.tenant) {
            return Ok(());
        }
        Box::pin(self.prepare_moved_sources(&before.tenant, &after.tenant)).await?;
        let (old, new) = (
            client.and_then(|name| before.clients.get(name)),
            client.and_then(|name| after.clients.get(name)),
        );
        let is_active = |entry: &TenantEntry, client: Option<&Arc<Client>>| {
            check_tenant(&entry.tenant).is_ok() && client.is_none_or(|client| client.enabled)
        };
        let activates = !is_active(before, old) && is_active(after, new);
        let widens =
            old.zip(new).map_or_else(|| groups_allow_more(before, after), |(old, new)| allows_more(old, new));
        if !activates && !widens && !self.opens_method(before, after, client) {
            return Ok(());
        }
        let orders = DecidingFields::of(before).openings_to(&DecidingFields::of(after));
        if orders.is_empty() {
            return Ok(());
        }
        let ended = async {
            let mut work = self.stores.begin(&before.tenant).await?;
            if activates {
                work.client_revocations().record(old.map(|client| client.id), self.plane.now()).await?;
            }
            for order in &orders {
                await_change(&mut work, &order.task, order.rules, self.plane.now()).await?;
            }
            work.commit().await?;
            self.bulk.finish_changes(&before.tenant, &tasks_of(&orders)).await?;
            self.bulk.drop_closed_logins(before).await
        };
        Box::pin(ended).await.map_err(|error: Error| {
            if error.code() == Code::Busy {
                return error;
            }
            error.detail("the user database must answer before a tenant, client or login method is switched on or allows more users, so that its old sessions stay ended")
        })
    }

    /// A source that leaves a disabled organization must not take its old sessions along.
    async fn prepare_moved_sources(&self, before: &Tenant, after: &Tenant) -> Result<()> {
        for name in before.settings.changed_sources(&after.settings) {
            for kind in [SourceKind::Provider, SourceKind::Directory] {
                let owner =
                    BoundSource::find(before, kind, &name).and_then(|source| source.organization_id());
                let Some(id) = owner.map(|(id, _)| id) else { continue };
                if is_source_of_another(after, &name, id) {
                    let subject = id.to_string();
                    let tasks =
                        self.stores.read(before).await?.bulk_changes().running_tasks(&subject).await?;
                    self.bulk.finish_changes(before, &tasks).await?;
                }
            }
        }
        Ok(())
    }

    fn opens_method(&self, before: &TenantEntry, after: &TenantEntry, only: Option<&ClientId>) -> bool {
        let (old, new) = (&before.tenant.settings, &after.tenant.settings);
        // Removing a provider of the tenant can uncover that of the installation.
        let listed =
            only.and_then(|name| after.clients.get(name)).into_iter().flat_map(|client| &client.providers);
        // A source that is the same opens only with its tenant or client, or with the client's `password`. So one that the
        // client did not list stands for all of them.
        let enough =
            1 + only.and_then(|name| before.clients.get(name)).map_or(0, |client| client.providers.len());
        let samples = new.social_providers.find(SourceKey::Button(false));
        let samples = samples.filter(|(_, provider)| {
            provider.allowed_clients.is_empty()
                || only.is_some_and(|name| provider.allowed_clients.contains(name))
        });
        let changed = old.social_providers.changed_names(&new.social_providers);
        let providers = changed
            .iter()
            .copied()
            .chain(listed.clone())
            .chain(samples.take(enough).map(|(name, _)| name))
            .filter_map(|name| FirstFactor::provider(name));
        let directories = old
            .directories
            .changed_names(&new.directories)
            .into_iter()
            .chain(listed)
            .chain(new.directories.find(SourceKey::Enabled).take(enough).map(|(name, _)| name));
        let methods: Vec<_> = [FirstFactor::Password, FirstFactor::Passkey, FirstFactor::MailCode]
            .into_iter()
            .chain(providers)
            .chain(directories.cloned().map(FirstFactor::Directory))
            .collect();
        let opens_for = |name: Option<&ClientId>| {
            let allows = |entry: &TenantEntry, method| {
                self.access
                    .check_method(
                        entry,
                        name.and_then(|name| entry.clients.get(name)).map(AsRef::as_ref),
                        method,
                    )
                    .is_ok()
            };
            methods.iter().any(|method| !allows(before, method) && allows(after, method))
        };
        changed.iter().any(|name| old.social_providers.get(name).is_some_and(|provider| provider.sso_only))
            || opens_for(only)
            || only.is_none() && after.clients.keys().any(|name| opens_for(Some(name)))
    }
}

impl BulkWorker {
    /// Those of the sessions whose login method is closed to them, and the tokens of users whom their client does not allow.
    pub(super) async fn refused_among(
        &self,
        work: &mut UnitOfWork,
        entry: &TenantEntry,
        kind: LiveSessions,
        sessions: &[SessionOrigin],
    ) -> Result<Vec<Uuid>> {
        let mut refused = self.closed_among(work, entry, sessions).await?;
        if kind == LiveSessions::Families {
            refused.extend(without_access(work, entry, sessions).await?);
        }
        Ok(refused)
    }

    async fn closed_among(
        &self,
        work: &mut UnitOfWork,
        entry: &TenantEntry,
        sessions: &[SessionOrigin],
    ) -> Result<Vec<Uuid>> {
        let mut accounts = HashMap::new();
        if has_sso_only_provider(&entry.tenant) {
            let users: Vec<_> = sessions.iter().map(|session| session.user_id).collect();
            for AccountWithLinks { user, roles, providers, memberships } in
                work.live_logins().accounts(&users).await?
            {
                accounts.insert(
                    user.id.0,
                    (user, AccountFacts { roles, providers, memberships, ..AccountFacts::default() }),
                );
            }
        }
        let is_open = |session: &SessionOrigin| {
            FirstFactor::from_amr(&session.amr).is_some_and(|first| {
                self.is_open(entry, session.client_id.as_deref(), &first)
                    && accounts.get(&session.user_id).is_none_or(|(user, facts)| {
                        self.access.decide_account_method(&entry.tenant, user, &first, facts).is_ok()
                    })
            })
        };
        Ok(sessions.iter().filter(|session| !is_open(session)).map(|session| session.id).collect())
    }

    /// A login that waits for its second factor would otherwise become a session after the opening.
    async fn drop_closed_logins(&self, entry: &TenantEntry) -> Result<()> {
        let mut work = self.stores.begin(&entry.tenant).await?;
        for (token, login) in work.pending_logins().all().await? {
            if !self.is_open(
                entry,
                login.target.client().map(|client| client.client_id.as_str()),
                &login.first,
            ) {
                work.pending_logins().use_up(&token).await?;
            }
        }
        Ok(work.commit().await?)
    }

    fn is_open(&self, entry: &TenantEntry, client: Option<&str>, first: &FirstFactor) -> bool {
        match client.map(|name| entry.clients.get(name)) {
            Some(None) => false,
            known => self.access.check_method(entry, known.flatten().map(AsRef::as_ref), first).is_ok(),
        }
    }
}
