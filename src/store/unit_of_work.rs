//! The unit of work: the one transaction of a request, with its repositories.
//!
//! It belongs to one tenant from its first statement on, so no statement can touch another tenant's rows by mistake.
//! Nothing is written unless [`UnitOfWork::commit`] returns `Ok`.

use std::collections::BTreeMap;
use std::future::Future;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use hellojohn_control::Slug;
use hellojohn_domain::audit::AuditChanges;
use hellojohn_domain::delivery::mail::MailKind;
use sqlx::{AssertSqlSafe, Executor as _};
use tracing::Instrument as _;
use uuid::Uuid;

use super::database::{Lease, OPERATION};
use super::error::StoreError;
use super::failover::RequestScope;
use super::pg::audit::AuditEvents;
use super::pg::deferred_writes::DeferredWrites;
use super::pg::events::EventRows;
use super::pg::organizations::OrganizationRows;
use super::pg::roles::{RoleNotes, Roles};
use super::pg::saml::SamlRows;
use super::pg::sessions::openid_sessions::OpenIdSessions;
use super::statement_guard::StatementGuard;
use super::tenant_generation::TenantGeneration;
use super::work_connection::WorkConnection;
use crate::pg::accounts::mail_tokens::MailTokens;
use crate::pg::accounts::usernames::Usernames;
use crate::pg::accounts::users::Users;
use crate::pg::delivery::sent_codes::SentCodeRows;
use crate::pg::delivery::sms_outbox::TextMessages;
use crate::pg::events::pending::{EventNotes, EventSwitch, write_events};
use crate::pg::events::webhooks::WebhookRows;
use crate::pg::factors::passkeys::Passkeys;
use crate::pg::factors::phone_numbers::PhoneNumbers;
use crate::pg::factors::recovery_codes::RecoveryCodes;
use crate::pg::factors::totp::Totp;
use crate::pg::factors::trusted_devices::TrustedDevices;
use crate::pg::factors::wrong_proofs::WrongProofs;
use crate::pg::login::form_answers::FormAnswers;
use crate::pg::login::kept_forms::KeptForms;
use crate::pg::login::known_devices::KnownDevices;
use crate::pg::login::pending_logins::PendingLogins;
use crate::pg::login::provider_logins::ProviderLogins;
use crate::pg::login::sign_up_codes::SignUpCodeRows;
use crate::pg::oauth::client_assertions::{ClientAssertions, DpopProofs};
use crate::pg::oauth::codes::AuthorizationCodes;
use crate::pg::oauth::consents::Consents;
use crate::pg::oauth::device_requests::DeviceRequests;
use crate::pg::oauth::pushed_requests::PushedRequests;
use crate::pg::oauth::used_uris::UsedUriRows;
use crate::pg::provisioning::results::ProvisioningResults;
use crate::pg::provisioning::targets::ProvisioningTargets;
use crate::pg::provisioning::users::ProvisionedUsers;
use crate::pg::sessions::api_keys::ApiKeys;
use crate::pg::sessions::browser_sessions::BrowserSessions;
use crate::pg::sessions::live_logins::LiveLogins;
use crate::pg::sessions::of_account::UserSessions;
use crate::pg::sessions::refresh_tokens::RefreshTokens;
use crate::pg::sources::activity::SourceActivities;
use crate::pg::sources::directory_entries::DirectoryEntries;
use crate::pg::sources::identities::Identities;
use crate::pg::sources::scim::ScimRows;
use crate::pg::tokens::client_revocations::ClientRevocations;
use crate::pg::tokens::denied_jtis::DeniedJtis;
use crate::pg::upkeep::bulk_changes::BulkChangeRows;
use crate::pg::users::import::Imports;
use crate::pg::users::search::UserSearch;
use crate::pg::users::stats::StatsRows;

/// One transaction on the rows of one tenant, at isolation level READ COMMITTED. Dropping it rolls it back.
#[derive(Debug)]
pub struct UnitOfWork(Option<OpenTransaction>);

/// What a commit does besides writing. A unit of work carries them, so that no caller can skip them.
pub trait CommitDuties: std::fmt::Debug + Send + Sync {
    /// Runs before the commit, for the users from whom `work` has taken a role.
    fn end_lost_access<'a>(
        &'a self,
        work: &'a mut UnitOfWork,
        users: &'a [Uuid],
    ) -> BoxFuture<'a, Result<(), StoreError>>;

    /// Runs after a commit that has queued messages.
    fn wake_outboxes(&self, tenant: &Slug, queued: &QueuedMessages);
}

/// What a unit of work has written into the outboxes.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct QueuedMessages {
    /// A client must be told that a session has ended.
    pub has_logout_notices: bool,
    pub mails: Vec<MailKind>,
    pub text_messages: u64,
}

/// The transaction and its state.
#[derive(Debug)]
pub(super) struct OpenTransaction {
    lease: Lease,
    pub(super) tenant: Slug,
    /// The generation that the rows must belong to. `None` where nothing is created that could belong to another one.
    generation: Option<TenantGeneration>,
    /// How long the next statement may take during an outage.
    limit: Duration,
    /// Whether a transaction is open; without one each statement commits by itself.
    in_transaction: bool,
    may_write: bool,
    /// A statement is running or was abandoned, so the connection cannot be used again.
    busy: bool,
    /// A statement has failed. PostgreSQL ignores all later ones and answers COMMIT with a silent rollback.
    failed: bool,
    /// Whether its commit keeps the request from running again after an outage.
    has_effect: bool,
    waits_for_disk: bool,
    duties: Option<Arc<dyn CommitDuties>>,
    pub(super) queued: QueuedMessages,
    pub(super) roles: RoleNotes,
    pub(super) events: EventNotes,
    /// For the audit rows, by their target.
    pub(super) changes: BTreeMap<String, AuditChanges>,
    pub(super) deferred: Option<Box<DeferredWrites>>,
}

/// One call to the database, and the parts of the transaction that its outcome changes.
#[derive(Debug)]
pub(super) struct DatabaseCall<'a> {
    guard: StatementGuard<'a>,
    limit: &'a mut Duration,
    busy: &'a mut bool,
    failed: &'a mut bool,
}

macro_rules! repositories {
    ($($name:ident: $repository:ident,)*) => {
        impl UnitOfWork {
            $(pub fn $name(&mut self) -> $repository<'_> {
                $repository(self)
            })*
        }
    };
}

repositories! {
    users: Users,
    usernames: Usernames,
    imports: Imports,
    identities: Identities,
    sources: SourceActivities,
    provider_logins: ProviderLogins,
    form_answers: FormAnswers,
    kept_forms: KeptForms,
    sign_up_codes: SignUpCodeRows,
    user_search: UserSearch,
    refresh_tokens: RefreshTokens,
    roles: Roles,
    organizations: OrganizationRows,
    consents: Consents,
    api_keys: ApiKeys,
    browser_sessions: BrowserSessions,
    authorization_codes: AuthorizationCodes,
    device_requests: DeviceRequests,
    pushed_requests: PushedRequests,
    client_assertions: ClientAssertions,
    dpop_proofs: DpopProofs,
    sessions: UserSessions,
    denied_jtis: DeniedJtis,
    client_revocations: ClientRevocations,
    used_uris: UsedUriRows,
    live_logins: LiveLogins,
    bulk_changes: BulkChangeRows,
    totp: Totp,
    wrong_proofs: WrongProofs,
    recovery_codes: RecoveryCodes,
    pending_logins: PendingLogins,
    trusted_devices: TrustedDevices,
    mail_tokens: MailTokens,
    known_devices: KnownDevices,
    passkeys: Passkeys,
    phone_numbers: PhoneNumbers,
    sent_codes: SentCodeRows,
    text_messages: TextMessages,
    directory_entries: DirectoryEntries,
    saml: SamlRows,
    openid_sessions: OpenIdSessions,
    scim: ScimRows,
    provisioning_targets: ProvisioningTargets,
    provisioned_users: ProvisionedUsers,
    provisioning_results: ProvisioningResults,
    webhooks: WebhookRows,
    audit: AuditEvents,
    stats: StatsRows,
    events: EventRows,
}

impl UnitOfWork {
    pub(super) async fn begin(
        lease: Lease,
        tenant: Slug,
        generation: Option<TenantGeneration>,
        events: Option<EventSwitch>,
    ) -> Result<Self, StoreError> {
        let switch_on = events.map(|events| events.statement(&tenant));
        let mut work = Self::without_transaction(lease, tenant, generation, true);
        let transaction = work.transaction("begin")?;
        transaction.has_effect = true;
        transaction.events.are_on = switch_on.is_some();
        let statement = match (transaction.in_transaction, switch_on) {
            (true, None) => return Ok(work),
            (true, Some(switch_on)) => switch_on,
            (false, None) => "BEGIN".to_owned(),
            (false, Some(switch_on)) => format!("BEGIN; {switch_on}"),
        };
        // Set first, so that a failure after the BEGIN is rolled back.
        transaction.in_transaction = true;
        let (connection, _, mut call) = transaction.call("begin")?;
        call.guard.may_be_slow = false;
        call.run(connection.execute(AssertSqlSafe(statement))).await?;
        Ok(work)
    }

    /// For statements that only read, and for single statements that are a whole change. At READ COMMITTED each
    /// statement sees what was committed when it begins, with or without a transaction. This saves the round trips
    /// for BEGIN and COMMIT. Behind a pooler there is a transaction all the same, so a change needs its commit.
    ///
    /// The request may run again after an outage, so a change must do no harm when it is made twice.
    pub(super) fn without_transaction(
        lease: Lease,
        tenant: Slug,
        generation: Option<TenantGeneration>,
        may_write: bool,
    ) -> Self {
        let limit = lease.first_statement_limit();
        let (in_transaction, busy, failed) = (lease.is_behind_pooler(), false, false);
        Self(Some(OpenTransaction {
            lease,
            tenant,
            generation,
            limit,
            in_transaction,
            may_write,
            busy,
            failed,
            has_effect: false,
            waits_for_disk: true,
            duties: None,
            queued: QueuedMessages::default(),
            roles: RoleNotes::default(),
            events: EventNotes::default(),
            changes: BTreeMap::new(),
            deferred: None,
        }))
    }

    /// The same unit of work, whose commit runs these duties.
    #[must_use]
    pub fn with_duties(mut self, duties: Arc<dyn CommitDuties>) -> Self {
        if let Some(transaction) = &mut self.0 {
            transaction.duties = Some(duties);
        }
        self
    }

    /// Makes everything that was done durable and visible.
    ///
    /// With `Unavailable` the outcome is unknown: the connection broke between the request and its answer.
    pub async fn commit(mut self) -> Result<(), StoreError> {
        let transaction = self.transaction("commit")?;
        let (duties, losers) = (transaction.duties.take(), std::mem::take(&mut transaction.roles.losers));
        if let Some(duties) = duties.as_ref().filter(|_| !losers.is_empty()) {
            duties.end_lost_access(&mut self, &losers).await?;
        }
        if self.transaction("commit")?.deferred.is_some() {
            Box::pin(self.write_deferred("deferred_writes")).await?;
        }
        let transaction = self.transaction("commit")?;
        if transaction.failed {
            return Err(StoreError::internal(
                "commit",
                "a statement of this unit of work had failed; nothing was kept",
            ));
        }
        let events = std::mem::take(&mut transaction.events.unwritten);
        if !events.is_empty() {
            let (connection, _, call) = transaction.call("events.write")?;
            call.run(connection.execute(write_events(&events))).await?;
        }
        if transaction.in_transaction {
            let (statement, has_effect) = (transaction.lease.commit_statement(), transaction.has_effect);
            let (connection, _, call) = transaction.call("commit")?;
            let commit = call.run(connection.execute(statement));
            if has_effect { RequestScope::track_commit(commit).await } else { commit.await }?;
        }
        if let Some(transaction) = self.0.take() {
            let database = transaction.lease.database().clone();
            transaction.lease.give_back();
            if let Some(duties) = duties.filter(|_| transaction.queued != QueuedMessages::default()) {
                duties.wake_outboxes(&transaction.tenant, &transaction.queued);
            }
            if transaction.has_effect && transaction.waits_for_disk {
                database.confirm_commit().await?;
            }
        }
        Ok(())
    }

    /// As [`UnitOfWork::commit`], without waiting for the disk: visible at once, durable within a second. For writes
    /// that may be lost in a power failure and must not take longer than no write.
    pub async fn commit_without_waiting_for_disk(mut self) -> Result<(), StoreError> {
        const NAME: &str = "commit_without_waiting_for_disk";
        let transaction = self.transaction(NAME)?;
        transaction.waits_for_disk = false;
        let (connection, _, call) = transaction.call(NAME)?;
        call.run(connection.execute("SET LOCAL synchronous_commit = off")).await?;
        self.commit().await
    }

    /// Rolls back explicitly; dropping the unit of work does the same.
    pub fn rollback(self) {
        drop(self);
    }

    /// Counts the sessions that a statement has ended. Each entry says whether a client must be told.
    pub(super) fn count_ended_sessions(&mut self, sessions: &[bool]) -> u64 {
        if let Some(transaction) = &mut self.0 {
            transaction.queued.has_logout_notices |= sessions.contains(&true);
        }
        u64::try_from(sessions.len()).unwrap_or(u64::MAX)
    }

    /// The tenant whose rows the statements reach.
    pub fn tenant(&self) -> Option<&Slug> {
        self.0.as_ref().map(|transaction| &transaction.tenant)
    }

    /// Makes the statement that locks an account read its roles too. That saves a round trip where they are needed.
    pub fn read_roles_with_lock(&mut self, is_wanted: bool) {
        if let Some(transaction) = &mut self.0 {
            transaction.roles.read_with_lock = is_wanted;
        }
    }

    pub(super) fn transaction(
        &mut self,
        operation: &'static str,
    ) -> Result<&mut OpenTransaction, StoreError> {
        self.0.as_mut().ok_or_else(|| StoreError::internal(operation, "the unit of work is over"))
    }

    /// The generation that it was begun with.
    pub(super) fn generation(
        &mut self,
        operation: &'static str,
    ) -> Result<Option<TenantGeneration>, StoreError> {
        Ok(self.transaction(operation)?.generation)
    }

    /// Makes the next request read the tenant's generation again.
    pub(super) fn forget_generation(&mut self, operation: &'static str) -> Result<(), StoreError> {
        let transaction = self.transaction(operation)?;
        transaction.lease.database().generations().forget(&transaction.tenant);
        Ok(())
    }

    /// The connection and the tenant for one statement, and the call to run it in.
    pub(super) fn call(
        &mut self,
        operation: &'static str,
    ) -> Result<(WorkConnection<'_>, &Slug, DatabaseCall<'_>), StoreError> {
        self.transaction(operation)?.call(operation)
    }
}

impl OpenTransaction {
    fn call(
        &mut self,
        operation: &'static str,
    ) -> Result<(WorkConnection<'_>, &Slug, DatabaseCall<'_>), StoreError> {
        if self.busy {
            return Err(StoreError::internal(operation, "an earlier statement was abandoned half-way"));
        }
        let Self { lease, tenant, limit, busy, failed, may_write, .. } = self;
        let (connection, guard) = lease.connection(operation)?;
        let guard = StatementGuard { may_be_slow: true, ..guard };
        let connection = WorkConnection { connection, may_write: *may_write };
        Ok((connection, tenant, DatabaseCall { guard, limit, busy, failed }))
    }
}

impl DatabaseCall<'_> {
    /// Runs one statement within its limit.
    pub(super) async fn run<T>(
        self,
        statement: impl Future<Output = sqlx::Result<T>>,
    ) -> Result<T, StoreError> {
        // Stays set when this future is dropped or times out, because the state of the connection is unknown then.
        *self.busy = true;
        let span = tracing::debug_span!("db", operation = self.guard.operation);
        let result = self.guard.run(*self.limit, pin!(statement)).instrument(span).await;
        *self.busy = result.as_ref().is_err_and(StoreError::is_unanswered);
        *self.failed |= result.is_err();
        *self.limit = OPERATION;
        result
    }
}

impl Drop for UnitOfWork {
    fn drop(&mut self) {
        match self.0.take() {
            Some(transaction) if transaction.busy => drop(transaction.lease),
            Some(transaction) if transaction.in_transaction => transaction.lease.roll_back(),
            Some(transaction) => transaction.lease.give_back(),
            None => {}
        }
    }
}
