//! Accept an invitation to an organization.
//!
//! Its link is only ever mailed, so it proves the mailbox. It opens no account that exists: that user must log in.

use hellojohn_control::documents::Tenant;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::email::Email;
use hellojohn_domain::mail::MailKind;
use hellojohn_domain::organization::Organization;
use hellojohn_domain::rng;
use hellojohn_domain::user::{User, UserId};
use hellojohn_store::UnitOfWork;
use hellojohn_store::pg::organization_invitations::OrganizationInvitation;

use super::LoginService;
use super::directory::is_of_directory;
use super::mailed_token::MailedToken;
use crate::access::is_in_sso_only_domain;
use crate::audit::{AdminAction, AdminEvent, Administrator, Requester};
use crate::default_groups::could_register;
use crate::delivery::mail::Recipient;
use crate::new_accounts::{AccountOrigin, create_account};
use crate::organizations::{LastOwner, LockedOrganization, organization_settings};
use crate::sessions::BrowserUser;
use crate::{Code, Error, Result};

/// What the page of an invitation to an organization shows.
#[derive(Debug)]
pub struct JoinOffer {
    pub organization: Organization,
    pub email: Email,
    /// Whether the link can create the account.
    pub can_register: bool,
}

impl LoginService {
    /// Reads an invitation. It stays valid.
    ///
    /// # Errors
    /// `invalid_mail_token`, `tenant_suspended`, `storage_unavailable`.
    pub async fn read_join_offer(&self, token: &SecretString) -> Result<JoinOffer> {
        let presented = self.parse_mailed_token(token)?;
        let tenant = &presented.entry.tenant;
        let mut work = self.0.stores.read(tenant).await?;
        let (organization, OrganizationInvitation { email, .. }) =
            self.find_organization_invitation(&mut work, &presented).await?;
        let can_register =
            !is_created_elsewhere(tenant, &email) && work.users().find_by_email(&email).await?.is_none();
        Ok(JoinOffer { organization, email, can_register })
    }

    /// Uses the invitation up, and makes the user of this session a member.
    ///
    /// # Errors
    /// `invalid_mail_token`; `forbidden` for a user with another email address; `email_unverified`; `storage_unavailable`.
    pub async fn join_organization(
        &self,
        requester: &Requester,
        token: &SecretString,
        login: &BrowserUser,
    ) -> Result<()> {
        let presented = self.parse_mailed_token(token)?;
        let tenant = &presented.entry.tenant;
        let mut work = self.0.stores.begin(tenant).await?;
        let user = work.users().find_for_update(login.user.id).await?.ok_or(Code::Forbidden)?;
        Box::pin(self.use_organization_invitation(&mut work, &presented, &user)).await?;
        let (by, object) = (Administrator::of_user(&tenant.slug, user.id, requester), user.id.to_string());
        let event = AdminEvent::of_tenant(&by, AdminAction::AddOrganizationMember, &tenant.slug).to(&object);
        self.0.stores.commit_with_audit(work, &[event]).await
    }

    /// Uses the invitation up, and creates the member's account. Returns the token of the tenant's own invitation, with
    /// which the user chooses a login method.
    ///
    /// # Errors
    /// `invalid_mail_token`; `email_taken`; `registration_closed` if the sender may not bring this user in, or the user
    /// could not log in; `storage_unavailable`.
    pub async fn join_organization_as_new_user(
        &self,
        requester: &Requester,
        token: &SecretString,
    ) -> Result<SecretString> {
        let presented = self.parse_mailed_token(token)?;
        let (tenant, now, rng) = (&presented.entry.tenant, self.0.clock.now(), self.0.rng.as_ref());
        let mut work = self.0.stores.begin(tenant).await?;
        let (_, invitation) = self.find_organization_invitation(&mut work, &presented).await?;
        let groups = groups_of_invited(tenant, &invitation).ok_or(Code::RegistrationClosed)?;
        let mut user =
            User { email_verified: true, ..User::new(UserId(rng::uuid(rng)), invitation.email, None, now) };
        create_account(&mut work, rng, AccountOrigin::OrganizationInvitation, &groups, &mut user).await?;
        let methods =
            Box::pin(self.invitation_methods(&mut work, &presented.entry, None, &user, true)).await?;
        if methods.is_empty() || is_created_elsewhere(tenant, &user.email) {
            return Err(Code::RegistrationClosed.into());
        }
        Box::pin(self.use_organization_invitation(&mut work, &presented, &user)).await?;
        let to = Recipient::of(Some(&user), &user.email, requester.language);
        let mut link = self.0.mails.invitation(tenant, MailKind::Invite, &to, None, None, now)?;
        let url = link.take_from_mail(Vec::new());
        let (_, next) = url.rsplit_once("token=").ok_or_else(|| Error::internal("a link has no token"))?;
        work.mail_tokens().issue(&link.token, now).await?;
        let (by, object) = (Administrator::of_user(&tenant.slug, user.id, requester), user.id.to_string());
        let events = [AdminAction::AddOrganizationMember, AdminAction::CreateUser]
            .map(|action| AdminEvent::of_tenant(&by, action, &tenant.slug).to(&object));
        self.0.stores.commit_with_audit(work, &events).await?;
        Ok(SecretString::from(next))
    }

    /// The user's account must be locked. A source may have added the user meanwhile, who then gains the invitation's roles.
    async fn use_organization_invitation(
        &self,
        work: &mut UnitOfWork,
        presented: &MailedToken,
        user: &User,
    ) -> Result<()> {
        let tenant = &presented.entry.tenant;
        let (found, _) = self.find_organization_invitation(work, presented).await?;
        let locked = LockedOrganization::lock(work, tenant, &found.id.into(), self.0.clock.now()).await?;
        // It may have been used or withdrawn during the wait for the lock.
        let (_, invitation) = self.find_organization_invitation(work, presented).await?;
        if invitation.email.key() != user.email.key() {
            return Err(Code::Forbidden.into());
        }
        if !user.email_verified {
            return Err(Code::EmailUnverified.into());
        }
        work.organizations().remove_invitation(found.id, invitation.id).await?;
        let settings = organization_settings(tenant)?;
        let roles = settings.roles_in_force(&invitation.roles);
        match locked.member(work, user.id).await? {
            Some(member) => {
                let roles = [roles, settings.roles_in_force(&member.roles)].concat();
                locked.change_member(work, user.id, &roles, LastOwner::Stays).await.map(drop)
            }
            None => locked.add_member(work, user.id, &roles, None).await.map(drop),
        }
    }

    async fn find_organization_invitation(
        &self,
        work: &mut UnitOfWork,
        presented: &MailedToken,
    ) -> Result<(Organization, OrganizationInvitation)> {
        if presented.entry.tenant.settings.organizations.is_none() {
            return Err(Code::InvalidMailToken.into());
        }
        let found = work.organizations().find_invitation(&presented.hash, self.0.clock.now()).await?;
        let invitation = found.ok_or(Code::InvalidMailToken)?;
        let organization = work.organizations().find(&invitation.organization_id.into()).await?;
        Ok((organization.filter(Organization::is_active).ok_or(Code::InvalidMailToken)?, invitation))
    }
}

/// The groups of the account that the invitation creates. `None` if it creates none.
fn groups_of_invited<'a>(tenant: &'a Tenant, invitation: &OrganizationInvitation) -> Option<Vec<&'a str>> {
    if could_register(tenant, &invitation.email) || invitation.invited_by.is_none() {
        return Some(tenant.default_groups());
    }
    // An owner gives no right in the tenant. Where every user can become one, an owner opens no closed registration either.
    tenant.settings.organizations.as_ref().filter(|settings| !settings.self_creation).map(|_| Vec::new())
}

/// A local account would stand in the way of the one that a directory or a provider creates at the first login.
fn is_created_elsewhere(tenant: &Tenant, email: &Email) -> bool {
    is_of_directory(tenant, email) || is_in_sso_only_domain(tenant, email)
}
