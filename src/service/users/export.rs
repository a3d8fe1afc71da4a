//! Lists the users of a tenant in the form that an import reads, and exports all data of one user. Neither has secrets.

use std::collections::HashMap;
use std::sync::Arc;

use hellojohn_api::operations::import::{ExportedUser, ImportedMembership};
use hellojohn_control::documents::Tenant;
use hellojohn_control::{Slug, TenantEntry};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::accounts::user_origin::UserOrigin;
use hellojohn_domain::accounts::username::UsernameStem;
use hellojohn_domain::organizations::{OrganizationMembership, OrganizationRef};
use hellojohn_domain::users::export::UserExport;
use hellojohn_store::UnitOfWork;
use hellojohn_store::pg::users::bulk_export::UserWithRoles;
use hellojohn_store::pg::users::criteria::UserCriterion;

use super::UserService;
use crate::Result;
use crate::accounts::lookup::lock_user;
use crate::audit::{AdminAction, AdminEvent, Administrator};
use crate::own_account::read_user_export;

impl UserService {
    /// The next users by id, of those that meet the criteria.
    ///
    /// # Errors
    /// `tenant_not_found`, `storage_unavailable`.
    pub async fn export_users(
        &self,
        by: &Administrator,
        tenant: &Slug,
        criteria: &[UserCriterion],
        after: Option<UserId>,
        limit: usize,
    ) -> Result<Vec<ExportedUser>> {
        let event = AdminEvent::of_tenant(by, AdminAction::ExportUsers, tenant);
        self.0
            .stores
            .audit_refusal(&event, self.try_export_users(&event, tenant, criteria, after, limit).await)
            .await
    }

    /// Everything that is stored of a user (GDPR Art. 15).
    ///
    /// # Errors
    /// `tenant_not_found`, `user_not_found`; `forbidden` if the account has rights that the administrator lacks; `busy`,
    /// `storage_unavailable`.
    pub async fn export_user_data(
        &self,
        by: &Administrator,
        tenant: &Slug,
        id: UserId,
    ) -> Result<UserExport> {
        let object = id.to_string();
        let event = AdminEvent::of_tenant(by, AdminAction::ExportUserData, tenant).to(&object);
        let allowed: Result<Arc<TenantEntry>> = Box::pin(async {
            let entry = self.entry(by, tenant)?;
            let mut work = self.0.stores.begin(&entry.tenant).await?;
            lock_user(&mut work, by, id).await?;
            // Committed first, so that the user's logins do not wait for the export.
            self.0.stores.commit_with_audit(work, &[event]).await?;
            Ok(entry)
        })
        .await;
        let entry = self.0.stores.audit_refusal(&event, allowed).await?;
        Box::pin(read_user_export(&self.0.stores, &self.0.pictures, &entry.tenant, id)).await
    }

    async fn try_export_users(
        &self,
        event: &AdminEvent<'_>,
        tenant: &Slug,
        criteria: &[UserCriterion],
        after: Option<UserId>,
        limit: usize,
    ) -> Result<Vec<ExportedUser>> {
        let entry = self.entry(event.by, tenant)?;
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        let page = work.users().page_with_roles(&entry.tenant, criteria, after, limit).await?;
        let ids: Vec<UserId> = page.iter().map(|found| found.user.id).collect();
        let mut memberships = Box::pin(read_memberships(&mut work, &entry.tenant, criteria, &ids)).await?;
        let mut users = Vec::with_capacity(page.len());
        for found in page {
            let self_registered =
                found.is_unproven && self.0.accounts.may_be_a_strangers(&mut work, &found.user).await?;
            let organizations = memberships.remove(&found.user.id).unwrap_or_default();
            users.push(export_user(&entry.tenant, found, self_registered, organizations));
        }
        self.0.stores.commit_with_audit(work, &[*event]).await?;
        Ok(users)
    }
}

/// What a source has given is left out, because an import would make it permanent. The export of one organization names no other.
async fn read_memberships(
    work: &mut UnitOfWork,
    tenant: &Tenant,
    criteria: &[UserCriterion],
    users: &[UserId],
) -> Result<HashMap<UserId, Vec<ImportedMembership>>> {
    let mut by_user: HashMap<UserId, Vec<ImportedMembership>> = HashMap::new();
    let Some(settings) = &tenant.settings.organizations else { return Ok(by_user) };
    for OrganizationMembership { organization, member } in work.organizations().of_users(users).await? {
        let is_other = criteria
            .iter()
            .any(|criterion| matches!(criterion, UserCriterion::Organization(id) if *id != organization.id));
        let mut roles = settings.roles_in_force(&member.roles);
        roles.retain(|role| member.role_sources.get(role).is_none_or(Vec::is_empty));
        // No roles would stand for the default role.
        if !is_other && member.source.is_none() && !roles.is_empty() {
            let organization = OrganizationRef::Slug(organization.slug);
            by_user.entry(member.user_id).or_default().push(ImportedMembership { organization, roles });
        }
    }
    Ok(by_user)
}

fn export_user(
    tenant: &Tenant,
    UserWithRoles { user, roles, expiring, .. }: UserWithRoles,
    self_registered: bool,
    organizations: Vec<ImportedMembership>,
) -> ExportedUser {
    let (present, mut roles_expire_at) = (tenant.present_names(&roles), expiring.expiries(tenant));
    roles_expire_at.retain(|role, _| present.contains(role));
    let (groups, roles) =
        present.into_iter().partition(|role| tenant.settings.groups.contains_key(role.as_str()));
    ExportedUser {
        id: user.id.to_string(),
        email: (!user.email.is_placeholder()).then(|| user.email.as_str().to_owned()),
        email_verified: user.email_verified,
        must_confirm_email: user.is_registration_unconfirmed(),
        password_hook: user.has_password_at_hook(),
        must_change_password: user.must_change_password,
        self_registered,
        account_origin: (user.origin == UserOrigin::Organization).then_some(user.origin),
        // Without one, an import would give the plain name to a stranger who has only registered.
        username: user.username.unwrap_or_else(|| UsernameStem::of(&user.email).with_id(user.id)),
        given_name: user.given_name,
        family_name: user.family_name,
        // An import refuses the URL of an upload to an installation without https.
        picture: user.picture.filter(|url| url.starts_with("https://")),
        locale: user.locale,
        custom: user.custom,
        status: user.status,
        expires_at: user.expires_at,
        created_at: user.created_at,
        roles,
        groups,
        organizations,
        roles_expire_at,
        skip_default_groups: true,
    }
}
