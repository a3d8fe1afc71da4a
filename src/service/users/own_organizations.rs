//! What members and owners do with their organizations. An owner changes memberships, and nothing else of an account.

use std::sync::Arc;

use hellojohn_api::operations::organizations::OrganizationMemberBody;
use hellojohn_api::operations::own_organizations::OwnOrganization;
use hellojohn_control::documents::{OrganizationSettings, Tenant};
use hellojohn_control::{Slug, TenantEntry};
use hellojohn_domain::derived_slug::derive_slug;
use hellojohn_domain::organization::{Organization, OrganizationId, OrganizationMembership, OrganizationRef};
use hellojohn_domain::user::{User, UserId};
use hellojohn_domain::{pasted, rng};
use hellojohn_store::UnitOfWork;
use hellojohn_store::pg::token_status::ClaimedSession;

use super::UserService;
use super::organizations::member_body;
use crate::access::{AccessPoint, AccessRefusal, AccessRequest, FactSource, Grant};
use crate::audit::{AdminAction, AdminEvent, Administrator, Requester};
use crate::authenticator::{TokenUser, token_user_of};
use crate::delivery::DAY;
use crate::organizations::{LastOwner, LockedOrganization, organization_not_found, organization_settings};
use crate::sessions::BrowserUser;
use crate::{Code, Error, Principal, Result, client_ip};

const CREATIONS_PER_DAY: i64 = 10;
/// Characters of a new slug that come from the name.
const SLUG_STEM: usize = 40;

/// The session of a user who acts in their organizations.
#[derive(Debug)]
pub struct MemberSession {
    pub(super) by: Administrator,
    pub(super) entry: Arc<TenantEntry>,
    pub(super) user: User,
    point: AccessPoint,
    grant: Grant,
}

impl UserService {
    /// The account pages open without a required second factor. An owner needs what an application would need.
    ///
    /// # Errors
    /// `invalid_token`, `organizations_off`.
    pub fn member_session_of_browser(
        &self,
        requester: &Requester,
        login: &BrowserUser,
    ) -> Result<MemberSession> {
        let entry = self.entry_with_organizations(&login.session.tenant)?;
        let by = Administrator::of_user(&entry.tenant.slug, login.user.id, requester);
        let (point, grant) = (AccessPoint::Authorize, Grant::of_browser(&login.session));
        Ok(MemberSession { by, entry, user: login.user.clone(), point, grant })
    }

    /// The route's guard has checked that the token acts as the account's owner.
    ///
    /// # Errors
    /// `invalid_token`, `organizations_off`, `storage_unavailable`.
    pub async fn member_session_of_token(
        &self,
        requester: &Requester,
        principal: &Principal,
    ) -> Result<MemberSession> {
        let TokenUser { tenant, user, session, token_id: jti, .. } = token_user_of(principal)?;
        let entry = self.entry_with_organizations(&tenant)?;
        let by = Administrator::of_user(&tenant, user, requester);
        let status = self.0.stores.token_status(&entry.tenant, ClaimedSession { tenant, jti, session, user });
        let status = status.await?.ok_or(Code::InvalidToken)?;
        let session = status.session.ok_or(Code::InvalidToken)?;
        let grant = Grant::of_login(session.authentication, session.expires_at).used_at(session.ip);
        Ok(MemberSession { by, entry, user: status.user, point: AccessPoint::AccountApi, grant })
    }

    /// The user's next organizations by slug.
    ///
    /// # Errors
    /// `storage_unavailable`.
    pub async fn list_own_organizations(
        &self,
        session: &MemberSession,
        after: Option<&Slug>,
        limit: usize,
    ) -> Result<Vec<OwnOrganization>> {
        let tenant = &session.entry.tenant;
        let (settings, mut work) = (organization_settings(tenant)?, self.0.stores.read(tenant).await?);
        let found = work.organizations().of_user(session.user.id, after, limit).await?;
        let item = |OrganizationMembership { organization, member }| {
            own_organization(organization, settings.roles_in_force(&member.roles))
        };
        Ok(found.into_iter().map(item).collect())
    }

    /// Creates an organization with the user as its owner.
    ///
    /// # Errors
    /// `forbidden` without `selfCreation`; `email_unverified`; `validation_failed`; `too_many_requests`; the refusal of a
    /// session that no application would accept; `storage_unavailable`.
    pub async fn create_own_organization(
        &self,
        session: &MemberSession,
        name: &str,
    ) -> Result<OwnOrganization> {
        let (tenant, user, now) = (&session.entry.tenant, session.user.id, self.0.clock.now());
        let event = AdminEvent::of_tenant(&session.by, AdminAction::CreateOrganization, &tenant.slug);
        if !organization_settings(tenant)?.self_creation {
            let why = "users of this tenant cannot create organizations; ask an administrator";
            return Err(Error::new(Code::Forbidden).detail(why));
        }
        // An owner can have mails sent to anybody.
        if !session.user.email_verified {
            return Err(Code::EmailUnverified.into());
        }
        let (id, name) = (OrganizationId(rng::uuid(self.0.rng.as_ref())), pasted::trim(name));
        let organization = Organization::new(id, slug_with_ending(name, id)?, name.to_owned(), now);
        let mut work = self.0.stores.begin(tenant).await?;
        self.decide_for_member(&mut work, session, None).await??;
        let locked = LockedOrganization::create(&mut work, tenant, organization.clone()).await?;
        let counter = self.0.keyed.hash(&[b"own_organizations", user.0.as_bytes()]);
        if work.count_message(&counter, DAY, now).await?.0 > CREATIONS_PER_DAY {
            let why = format!("a user can create {CREATIONS_PER_DAY} organizations a day");
            return Err(Error::new(Code::TooManyRequests).detail(why));
        }
        work.users().find_for_update(user).await?.ok_or(Code::InvalidToken)?;
        let (roles, object) = (vec![OrganizationSettings::OWNER.to_owned()], user.to_string());
        locked.add_member(&mut work, user, &roles, None).await?;
        let joined = AdminEvent { action: AdminAction::AddOrganizationMember, ..event.to(&object) };
        self.0.stores.commit_with_audit(work, &[event.to(organization.slug.as_str()), joined]).await?;
        Ok(own_organization(organization, roles))
    }

    /// The organization, if this session may manage it.
    ///
    /// # Errors
    /// `organization_not_found`, also for one of which the user is no member; `forbidden` for a member who is no owner; the
    /// refusal of the organization's login rules; `storage_unavailable`.
    pub async fn read_owned_organization(
        &self,
        session: &MemberSession,
        named: &OrganizationRef,
    ) -> Result<Organization> {
        self.check_owner(&mut self.0.stores.read(&session.entry.tenant).await?, session, named).await
    }

    /// The next members by id.
    ///
    /// # Errors
    /// Those of [`Self::read_owned_organization`].
    pub async fn list_members_as_owner(
        &self,
        session: &MemberSession,
        named: &OrganizationRef,
        after: Option<UserId>,
        limit: usize,
    ) -> Result<Vec<OrganizationMemberBody>> {
        let tenant = &session.entry.tenant;
        let (settings, mut work) = (organization_settings(tenant)?, self.0.stores.read(tenant).await?);
        let id = self.check_owner(&mut work, session, named).await?.id;
        let found = work.organizations().page_of_members(id, after, limit).await?;
        Ok(found.iter().map(|row| member_body(settings, &row.member, &row.user)).collect())
    }

    /// Replaces the roles of a member. Without `roles` it removes the member, which every user may do to themselves.
    ///
    /// # Errors
    /// `organization_member_not_found`, `validation_failed`, `last_owner`; those of [`Self::read_owned_organization`].
    pub async fn change_member_as_user(
        &self,
        session: &MemberSession,
        named: &OrganizationRef,
        user: UserId,
        roles: Option<&[String]>,
    ) -> Result<()> {
        let action = match roles {
            Some(_) => AdminAction::ChangeOrganizationMember,
            None => AdminAction::RemoveOrganizationMember,
        };
        let (tenant, object) = (&session.entry.tenant, user.to_string());
        let event = AdminEvent::of_tenant(&session.by, action, &tenant.slug).to(&object);
        let changed: Result<()> = Box::pin(async {
            let mut work = self.0.stores.begin(tenant).await?;
            work.users().find_for_update(user).await?;
            let locked = LockedOrganization::lock(&mut work, tenant, named, self.0.clock.now()).await?;
            if roles.is_none() && user == session.user.id {
                self.check_may_leave(&mut work, session, named).await?;
            } else {
                self.check_owner(&mut work, session, named).await?;
            }
            match roles {
                Some(roles) => drop(locked.change_member(&mut work, user, roles, LastOwner::Stays).await?),
                None if user == session.user.id => locked.leave(&mut work, user).await?,
                None => locked.remove_member(&mut work, user, LastOwner::Stays).await?,
            }
            self.0.stores.commit_with_audit(work, &[event]).await
        })
        .await;
        self.0.stores.audit_refusal(&event, changed).await
    }

    /// Who may manage an organization without a `sys:` role. Before a change, the organization must be locked.
    pub(super) async fn check_owner(
        &self,
        work: &mut UnitOfWork,
        session: &MemberSession,
        named: &OrganizationRef,
    ) -> Result<Organization> {
        let found = find_own_membership(work, &session.entry.tenant, named, session.user.id).await?;
        if !found.member.is_owner() {
            return Err(Error::new(Code::Forbidden).detail("only an owner of the organization can do this"));
        }
        self.decide_for_member(work, session, Some(found.organization.id)).await??;
        Ok(found.organization)
    }

    /// Leaving needs no `require`. But one company's provider must not take a user out of another company.
    async fn check_may_leave(
        &self,
        work: &mut UnitOfWork,
        session: &MemberSession,
        named: &OrganizationRef,
    ) -> Result<()> {
        let found = find_own_membership(work, &session.entry.tenant, named, session.user.id).await?;
        match self.decide_for_member(work, session, Some(found.organization.id)).await? {
            Err(refusal @ AccessRefusal::OrganizationLoginOnly) => Err(refusal.into()),
            Ok(()) | Err(_) => Ok(()),
        }
    }

    async fn decide_for_member(
        &self,
        work: &mut UnitOfWork,
        session: &MemberSession,
        organization: Option<OrganizationId>,
    ) -> Result<std::result::Result<(), AccessRefusal>> {
        let request = AccessRequest {
            point: session.point,
            entry: &session.entry,
            client: None,
            user: &session.user,
            grant: session.grant.clone().in_organization(organization),
            ip: client_ip::current(),
        };
        Ok(Box::pin(self.0.access.check(FactSource::Work(work), request)).await?.map(drop))
    }

    fn entry_with_organizations(&self, tenant: &Slug) -> Result<Arc<TenantEntry>> {
        let entry = self.0.plane.view().tenant(tenant).cloned().ok_or(Code::InvalidToken)?;
        organization_settings(&entry.tenant)?;
        Ok(entry)
    }
}

/// A user cannot tell the organizations of others from those that do not exist.
async fn find_own_membership(
    work: &mut UnitOfWork,
    tenant: &Tenant,
    named: &OrganizationRef,
    user: UserId,
) -> Result<OrganizationMembership> {
    work.organizations().membership(named, user).await?.ok_or_else(|| organization_not_found(tenant, named))
}

/// Applications may know a customer by its slug. The ending keeps a user from taking that of another company.
fn slug_with_ending(name: &str, id: OrganizationId) -> Result<Slug> {
    let stem: String = derive_slug(name)
        .map_or_else(|| "org".to_owned(), |slug| slug.as_str().chars().take(SLUG_STEM).collect());
    Slug::parse(&format!("{}-{:08x}", stem.trim_end_matches('-'), id.0.as_fields().0))
        .map_err(Error::internal)
}

fn own_organization(
    Organization { id, slug, name, status, .. }: Organization,
    roles: Vec<String>,
) -> OwnOrganization {
    OwnOrganization { id, slug: slug.to_string(), name, status, roles }
}
