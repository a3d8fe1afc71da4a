//! Start, list and end the impersonations of a user. `access::impersonation` decides who may, and what one opens.

use hellojohn_api::operations::impersonations::{ImpersonationBody, NewImpersonation, StartedImpersonation};
use hellojohn_control::documents::{Client, Tenant};
use hellojohn_control::{Slug, TenantEntry};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::audit::{AuditChanges, truncate_visible};
use hellojohn_domain::delivery::mail::MailKind;
use hellojohn_domain::login::provider_mfa::counts_as_mfa;
use hellojohn_domain::runtime::rng;
use hellojohn_domain::sessions::impersonation::{IMPERSONATION_LIFE, Impersonation, MAX_REASON};
use hellojohn_domain::sessions::refresh_token::{Authentication, FamilyId};

use super::UserService;
use crate::access::check_impersonation_format;
use crate::accounts::lookup::find_user;
use crate::audit::{AccountAction, AccountEvent, Administrator};
use crate::request::login_target::client_ref;
use crate::sessions::impersonation::{impersonation_event, read_impersonations};
use crate::tokens::authenticator::token_user_of;
use crate::{Code, Error, Principal, Result};

impl UserService {
    /// Starts an impersonation, mails the user, and ends the former one of the same browser. `caller` is the token of `by`.
    ///
    /// # Errors
    /// `tenant_not_found`, `user_not_found`, `client_not_found`, `validation_failed`, `upgrade_pending`;
    /// `forbidden` for a caller who is no user of the tenant; `reauthentication_required`; `impersonation_refused`;
    /// `organization_required`; `storage_unavailable`.
    pub async fn start_impersonation(
        &self,
        by: &Administrator,
        caller: &Principal,
        (tenant, id): (&Slug, UserId),
        new: &NewImpersonation,
    ) -> Result<StartedImpersonation> {
        let entry = self.entry(by, tenant)?;
        let account = (tenant, id);
        let client_id = Some(new.client_id.as_str());
        let own = AccountEvent::on_own_account(
            &by.requester,
            AccountAction::StartImpersonation,
            account,
            client_id,
        );
        let started = Box::pin(self.try_start_impersonation(by, caller, (&entry, id), new)).await;
        self.0.stores.audit_refusal(&AccountEvent { actor: caller.account_in(&entry), ..own }, started).await
    }

    async fn try_start_impersonation(
        &self,
        by: &Administrator,
        caller: &Principal,
        (entry, id): (&TenantEntry, UserId),
        new: &NewImpersonation,
    ) -> Result<StartedImpersonation> {
        check_impersonation_format(&self.0.plane.view())?;
        let reason = read_reason(&new.reason)?;
        let client = find_application(entry, new)?;
        let (impersonator_id, impersonator_sid, login) = self.find_impersonator(entry, caller).await?;
        let (tenant, sessions, now) = (&entry.tenant, self.0.login.sessions(), self.0.clock.now());
        let record = Impersonation {
            id: FamilyId(rng::uuid(self.0.rng.as_ref())),
            user_id: id,
            impersonator_id,
            impersonator_sid,
            ip: by.requester.ip,
            client: client_ref(client),
            reason,
            created_at: now,
            expires_at: now.plus(IMPERSONATION_LIFE),
            ended_at: None,
        };
        let mut work = self.0.stores.begin(tenant).await?;
        let user = work.users().find_for_update(id).await?.ok_or(Code::UserNotFound)?;
        let organization = new.organization.clone();
        sessions
            .store_impersonation(&mut work, (entry, client), (&record, &login), &user, organization)
            .await?;
        let notified = self.0.accounts.notify(&mut work, tenant, &user, MailKind::Impersonated, None).await?;
        let changes = AuditChanges { reason: Some(record.reason.clone()), ..AuditChanges::default() };
        work.audit().note_changes(id.to_string(), changes)?;
        let event =
            impersonation_event(&by.requester, AccountAction::StartImpersonation, &tenant.slug, &record);
        self.0.stores.commit_with_audit(work, &[event]).await?;
        // The new one has started, and the link takes the cookie of the former one in any case.
        if let Err(error) = self.end_former_impersonations(by, tenant, &record).await {
            tracing::warn!(?error, "the former impersonation of a browser was not ended");
        }
        let url = format!("{}&id={}", self.0.mails.page(tenant, "impersonate"), record.id);
        Ok(StartedImpersonation { id: record.id.to_string(), url, expires_at: record.expires_at, notified })
    }

    /// Each locks its own user, so this cannot share the transaction of the start. After it, concurrent starts see each other.
    async fn end_former_impersonations(
        &self,
        by: &Administrator,
        tenant: &Tenant,
        new: &Impersonation,
    ) -> Result<()> {
        let open =
            self.0.stores.read(tenant).await?.impersonations().open_in_browser(new.impersonator_sid).await?;
        for former in open.iter().filter(|other| other.id != new.id) {
            self.0
                .login
                .sessions()
                .end_impersonation(&by.requester, tenant, (former.user_id, former.id))
                .await?;
        }
        Ok(())
    }

    /// The caller's account, the `sid` of their browser session, and their login.
    async fn find_impersonator(
        &self,
        entry: &TenantEntry,
        caller: &Principal,
    ) -> Result<(UserId, FamilyId, Authentication)> {
        let named = token_user_of(caller).ok().filter(|named| named.tenant == entry.tenant.slug).ok_or_else(
            || {
                Error::new(Code::Forbidden).detail(
                    "only a user of this tenant with the role sys:tenant-impersonator can impersonate",
                )
            },
        )?;
        let again = |detail: &'static str| Error::new(Code::ReauthenticationRequired).detail(detail);
        let login = self.find_recent_login(caller).await?.ok_or_else(|| {
            again("an impersonation needs your own login of the last ten minutes, with every factor: log in again")
        })?;
        if !counts_as_mfa(&entry.tenant, &login.amr) {
            let page = self.0.mails.page(&entry.tenant, "account/security");
            let detail =
                format!("an impersonation needs MFA: add a second factor at {page}, and log in with it");
            return Err(Error::new(Code::ImpersonationRefused).detail(detail));
        }
        let mut work = self.0.stores.read(&entry.tenant).await?;
        let sid = match work.refresh_tokens().find_family(named.session).await? {
            Some(family) => family.browser_session,
            None => work.browser_sessions().sid_of(named.user, named.session, self.0.clock.now()).await?,
        };
        let sid = sid.ok_or_else(|| {
            again("an impersonation needs a login in a browser: use the console, or `hellojohn login`")
        })?;
        Ok((named.user, sid, login))
    }

    /// # Errors
    /// `tenant_not_found`, `user_not_found`, `storage_unavailable`.
    pub async fn list_impersonations(
        &self,
        by: &Administrator,
        tenant: &Slug,
        id: UserId,
    ) -> Result<Vec<ImpersonationBody>> {
        let entry = self.entry(by, tenant)?;
        let mut work = self.0.stores.read(&entry.tenant).await?;
        find_user(&mut work, id).await?;
        read_impersonations(&mut work, id).await
    }

    /// Idempotent. An impersonator may end a colleague's too, because that gives no right.
    ///
    /// # Errors
    /// `tenant_not_found`, `user_not_found`, `storage_unavailable`.
    pub async fn end_impersonation(
        &self,
        by: &Administrator,
        tenant: &Slug,
        id: UserId,
        session: FamilyId,
    ) -> Result<()> {
        let entry = self.entry(by, tenant)?;
        self.read_user(by, tenant, id).await?;
        self.0
            .login
            .sessions()
            .end_impersonation_by(&by.requester, Some(by), &entry.tenant, (id, session))
            .await
            .map(drop)
    }
}

/// One line of visible text, because the user's page and the audit log show it.
fn read_reason(typed: &str) -> Result<String> {
    let reason = truncate_visible(&Vec::from_iter(typed.split_whitespace()).join(" "), usize::MAX);
    if reason.trim().is_empty() {
        return Err(Error::invalid_field(
            "reason",
            "required",
            "say why you need it, for example with the number of a ticket",
        ));
    }
    if reason.chars().count() > MAX_REASON {
        return Err(Error::invalid_field(
            "reason",
            "too_long",
            format!("must have at most {MAX_REASON} characters"),
        ));
    }
    Ok(reason)
}

fn find_application<'a>(entry: &'a TenantEntry, new: &NewImpersonation) -> Result<&'a Client> {
    let client: &Client = entry.clients.get(&new.client_id).ok_or(Code::ClientNotFound)?;
    let detail = if !client.impersonation {
        "the application does not allow impersonation: set its field impersonation"
    } else if client.initiate_login_uri.is_none() {
        "the application has no URL at which it starts a login: set its field initiate_login_uri"
    } else {
        return Ok(client);
    };
    Err(Error::new(Code::ImpersonationRefused).detail(detail))
}
