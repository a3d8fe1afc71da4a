//! The part of the decision about an impersonation: what it opens, whom it may not be of, and whether its impersonator still may.
//!
//! The rest of the decision then judges the user's access, and the impersonator's login by the login rules.

use hellojohn_control::Timestamp;
use hellojohn_control::View;
use hellojohn_control::documents::{Tenant, TenantRole};
use hellojohn_control::format::IMPERSONATION_FORMAT;
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_domain::login::provider_mfa::counts_as_mfa;
use hellojohn_domain::roles::held_roles::HeldRoles;
use hellojohn_domain::roles::role::Role;
use hellojohn_domain::sessions::browser_session::BrowserSession;
use hellojohn_domain::sessions::impersonation::Impersonation;
use hellojohn_domain::sessions::refresh_token::FamilyId;
use hellojohn_store::UnitOfWork;
use serde::Serialize;

use super::login_age::is_idle;
use super::{
    AccessPoint, AccessPolicy, AccessRefusal, AccessRequest, AccountFacts, Grant, api_allows, client_allows,
};
use crate::{AdminRights, Code, Error, Result};

/// The user behind an impersonation, as the claim `act` names them (RFC 8693 §4.1).
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Impersonator {
    #[serde(rename = "sub")]
    pub(crate) id: UserId,
    #[serde(skip_serializing_if = "Option::is_none")]
    email: Option<String>,
}

/// What the database says of an impersonation that was not ended.
#[derive(Debug, Clone)]
pub(crate) struct ImpersonationFacts {
    record: Impersonation,
    is_refused_by_organization: bool,
    /// `None` if the impersonator's own session was ended.
    impersonator: Option<(BrowserSession, User, AccountFacts)>,
}

impl ImpersonationFacts {
    /// `session` is that of the impersonation, or one of its token families.
    pub(super) async fn read(
        work: &mut UnitOfWork,
        tenant: &Tenant,
        session: FamilyId,
    ) -> Result<Option<Box<Self>>> {
        let Some(record) = work.impersonations().find_open(session).await? else { return Ok(None) };
        let is_refused_by_organization = tenant.settings.organizations.is_some()
            && work.impersonations().is_refused_by_organization(record.user_id).await?;
        let (id, mut impersonator) = (record.impersonator_id, None);
        if let Some(own) = work.impersonations().find_session(id, record.impersonator_sid).await?
            && let Some(account) = work.users().find_by_id(id).await?
        {
            impersonator = Some((own, account, AccountFacts::read_in_tenant(work, tenant, id).await?));
        }
        Ok(Some(Box::new(Self { record, is_refused_by_organization, impersonator })))
    }
}

impl AccessPolicy {
    /// Returns what is left of the grant, which then names the impersonator.
    pub(super) fn decide_impersonation(
        &self,
        request: &AccessRequest<'_>,
        facts: &AccountFacts,
        now: Timestamp,
    ) -> std::result::Result<Grant, AccessRefusal> {
        let AccessRequest { point, entry, client, user, .. } = *request;
        let found = facts.impersonation.as_deref().filter(|found| found.record.user_id == user.id);
        let ImpersonationFacts { record, is_refused_by_organization, impersonator } =
            found.ok_or(AccessRefusal::Expired)?;
        // A default audience is another application, so it must opt in too.
        if !point.is_open_to_impersonation()
            || client.is_none_or(|client| client.id != record.client.uuid)
            || request.actors().any(|other| !other.impersonation)
        {
            return Err(AccessRefusal::MethodClosed);
        }
        if *is_refused_by_organization || self.has_reserved_role(user, &facts.roles) {
            return Err(AccessRefusal::UserNotImpersonable);
        }
        let (session, account, own_facts) =
            impersonator.as_ref().ok_or(AccessRefusal::ImpersonatorRefused)?;
        let at_console = AccessRequest {
            point: AccessPoint::Console,
            entry,
            client: None,
            user: account,
            grant: Grant::of_browser(session),
            ip: if point.meets_user() { request.ip } else { request.grant.ip() },
        };
        let own = self.decide(at_console, own_facts, now).ok().filter(|own| {
            matches!(&own.rights, AdminRights::Tenant(_, roles) if roles.contains(&TenantRole::Impersonator))
                && counts_as_mfa(&entry.tenant, &session.amr)
                && !is_idle(&entry.tenant, session, now)
        });
        let own = own.ok_or(AccessRefusal::ImpersonatorRefused)?;
        let has_role = |roles: HeldRoles| {
            roles.stored().filter_map(Role::in_tenant).any(|role| role == TenantRole::Impersonator)
        };
        let ends = own_facts.roles.suffice_until(has_role).into_iter().chain(account.expires_at);
        let end = ends.fold(own.grant.expires_at().min(record.expires_at), Timestamp::min);
        if now >= end {
            return Err(AccessRefusal::Expired);
        }
        let email = (!account.email.is_placeholder()).then(|| account.email.as_str().to_owned());
        Ok(request.grant.clone().impersonated_by(Impersonator { id: account.id, email }).ending_by(end))
    }

    /// An impersonation has the roles of all providers, and the user those of one login. So some login of the user must get in too.
    pub(super) fn check_open_to_user(
        &self,
        request: &AccessRequest<'_>,
        roles: &HeldRoles,
    ) -> std::result::Result<(), AccessRefusal> {
        let (entry, tenant) = (request.entry, &*request.entry.tenant);
        let providers =
            tenant.settings.social_providers.keys().filter_map(|name| FirstFactor::provider(name));
        let accepted = providers.filter(|first| self.allows_method(entry, request.client, first));
        // All other methods have the same roles as a password.
        let is_open = std::iter::once(FirstFactor::Password).chain(accepted).any(|first| {
            let held = roles.of_session(tenant, &first.amr(&[]));
            request.client.into_iter().chain(request.actors()).all(|client| client_allows(client, &held))
                && tenant.settings.apis_among(request.grant.audience()).all(|(_, api)| api_allows(api, &held))
        });
        if is_open { Ok(()) } else { Err(AccessRefusal::NotAllowed) }
    }
}

/// # Errors
/// `upgrade_pending`.
pub(crate) fn check_impersonation_format(view: &View) -> Result<()> {
    if view.format() >= IMPERSONATION_FORMAT {
        return Ok(());
    }
    Err(Error::new(Code::UpgradePending)
        .detail("older nodes do not know impersonation; try again when the upgrade is complete"))
}
