//! The changes of an organization and of its members, within the caller's transaction.
//!
//! The caller decides who may make a change, and writes its audit row. It locks a member's account before the organization,
//! so that a concurrent login of that member sees the change or has its tokens ended by it.

use std::collections::BTreeMap;

use hellojohn_control::Timestamp;
use hellojohn_control::documents::{OrganizationSettings, SourceKey, Tenant};
use hellojohn_control::limits;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::audit::AuditChanges;
use hellojohn_domain::branding::loadable_url;
use hellojohn_domain::events::{EventType, NewEvent};
use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_domain::organizations::{
    Organization, OrganizationChoice, OrganizationId, OrganizationMember, OrganizationRef, OrganizationStatus,
};
use hellojohn_domain::sessions::api_key::{ApiKeyId, MAX_API_KEYS};
use hellojohn_domain::sessions::organization_key::OrganizationKey;
use hellojohn_domain::sessions::refresh_token::TokenHash;
use hellojohn_store::UnitOfWork;
use hellojohn_store::pg::upkeep::bulk_tasks::BulkTask;
use serde_json::{Value, json};

use super::event_data::state_of;
use super::{checked_member_roles, organization_not_found, organization_settings};
use crate::accounts::fields::FieldErrors;
use crate::{Code, Error, FieldError, Result};

/// Whether a change may leave an organization without an owner.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LastOwner {
    /// The change is refused.
    Stays,
    /// The organization's own identity source has decided, or the only member leaves.
    MayGo,
}

/// An organization whose row is locked until the unit of work ends.
#[derive(Debug)]
pub struct LockedOrganization<'a> {
    tenant: &'a Tenant,
    settings: &'a OrganizationSettings,
    organization: Organization,
    now: Timestamp,
}

impl<'a> LockedOrganization<'a> {
    /// # Errors
    /// `organizations_off`, `organization_not_found`, `storage_unavailable`.
    pub async fn lock(
        work: &mut UnitOfWork,
        tenant: &'a Tenant,
        named: &OrganizationRef,
        now: Timestamp,
    ) -> Result<Self> {
        let settings = organization_settings(tenant)?;
        let found = work.organizations().find_for_update(named).await?;
        Ok(Self {
            tenant,
            settings,
            organization: found.ok_or_else(|| organization_not_found(tenant, named))?,
            now,
        })
    }

    /// Stores a new organization.
    ///
    /// # Errors
    /// `organizations_off`, `validation_failed`, `organization_exists`, `storage_unavailable`.
    pub async fn create(
        work: &mut UnitOfWork,
        tenant: &'a Tenant,
        organization: Organization,
    ) -> Result<Self> {
        let settings = organization_settings(tenant)?;
        check_fields(tenant, &organization, true)?;
        if !work.organizations().insert(&organization).await? {
            let why = format!("an organization has the slug {} already; choose another", organization.slug);
            return Err(Error::new(Code::OrganizationExists).detail(why));
        }
        let created = Self { tenant, settings, now: organization.created_at, organization };
        let details = json!({"organization": state_of(&created.organization)});
        created.report(work, EventType::OrganizationCreated, None, details);
        Ok(created)
    }

    /// The organization as it is now.
    pub fn organization(&self) -> &Organization {
        &self.organization
    }

    /// Stores the fields of `changed`. A new status starts a bulk change, which
    /// ends the sessions of a disabled organization.
    ///
    /// # Errors
    /// `validation_failed`; `busy` for enabling or suspending while those sessions are being ended; `storage_unavailable`.
    pub async fn update(self, work: &mut UnitOfWork, changed: Organization) -> Result<Organization> {
        let before = &self.organization;
        let is_new_rule = changed.require != before.require;
        let fields = [
            ("name", changed.name != before.name),
            ("status", changed.status != before.status),
            ("require", is_new_rule),
            ("custom", changed.custom != before.custom),
            ("self_service_sso", changed.self_service_sso != before.self_service_sso),
            ("max_members", changed.max_members != before.max_members),
            ("allow_impersonation", changed.allow_impersonation != before.allow_impersonation),
            ("logo_url", changed.logo_url != before.logo_url),
        ];
        let fields = Vec::from_iter(fields.into_iter().filter(|(_, differs)| *differs).map(|(name, _)| name));
        if fields.is_empty() {
            return Ok(changed);
        }
        check_fields(self.tenant, &changed, is_new_rule)?;
        let after = Organization { updated_at: self.now, ..changed };
        if before.status != after.status {
            self.start_status_change(work, after.status).await?;
        }
        work.organizations().update(&after).await?;
        let details =
            json!({"fields": fields, "status": after.status.as_str(), "organization": state_of(&after)});
        self.report(work, EventType::OrganizationUpdated, None, details);
        let changes = AuditChanges::of_fields(fields.into_iter().map(str::to_owned));
        work.audit().note_changes(before.slug.to_string(), changes)?;
        Ok(after)
    }

    /// Deletes the organization. A bulk change ends its tokens, and deletes its memberships and invitations.
    /// A job removes the sources that its owners have set up by self-service.
    ///
    /// # Errors
    /// `organization_has_sources`, `storage_unavailable`.
    pub async fn delete(self, work: &mut UnitOfWork) -> Result<()> {
        self.check_has_no_sources()?;
        let (id, slug) = (self.organization.id, self.organization.slug.clone());
        self.revoke_keys(work, None).await?;
        work.organizations().release_domains(id, None, Some(self.now)).await?;
        work.organizations().mark_deleted(id).await?;
        work.bulk_changes().start(&BulkTask::DeleteOrganization { id, slug }, 0, self.now).await?;
        self.report(work, EventType::OrganizationDeleted, None, json!({}));
        Ok(())
    }

    /// A source that stayed behind would refuse its users, and keep them from every other login method.
    fn check_has_no_sources(&self) -> Result<()> {
        let names = lasting_sources(self.tenant, self.organization.id);
        if names.is_empty() {
            return Ok(());
        }
        let why = format!("remove these sources of {} first: {}", self.organization.slug, names.join(", "));
        Err(Error::new(Code::OrganizationHasSources).detail(why))
    }

    async fn start_status_change(&self, work: &mut UnitOfWork, status: OrganizationStatus) -> Result<()> {
        let (id, slug) = (self.organization.id, self.organization.slug.clone());
        if self.organization.status == OrganizationStatus::Disabled {
            let running = work.bulk_changes().running_tasks(&id.to_string()).await?;
            if running.iter().any(|task| matches!(task, BulkTask::DisableOrganization { .. })) {
                let why = format!(
                    "The sessions of {slug} are still being ended. Nothing was reopened. Try again in a moment."
                );
                let context = format!("disable_organization of {} is still running", self.tenant.slug);
                return Err(Error::new(Code::Busy).detail(why).context(context));
            }
            // An older node can disable it again, and starts no change then.
            work.bulk_changes().label(&self.disabling_task(), [0, 0], false).await?;
        }
        let task = if status == OrganizationStatus::Disabled {
            work.organizations().await_logins(id).await?;
            self.revoke_keys(work, None).await?;
            self.disabling_task()
        } else {
            BulkTask::EnableOrganization { id, slug }
        };
        Ok(work.bulk_changes().start(&task, 0, self.now).await?)
    }

    /// The bulk change that ends the organization's sessions.
    pub(super) fn disabling_task(&self) -> BulkTask {
        let (id, slug) = (self.organization.id, self.organization.slug.clone());
        BulkTask::DisableOrganization { id, slug, sources: self.login_sources() }
    }

    /// The names of the organization's providers and directories.
    fn login_sources(&self) -> Vec<String> {
        let (settings, key) =
            (&self.tenant.settings, SourceKey::organization(&self.organization.id.to_string()));
        let mut names: Vec<String> =
            settings.social_providers.find(key.clone()).map(|(name, _)| name.clone()).collect();
        names.extend(settings.directories.find(key).map(|(name, _)| name.clone()));
        // A source called `pop` must not end the logins by passkey.
        names.retain(|name| FirstFactor::provider(name).is_some());
        names
    }

    /// # Errors
    /// `validation_failed` unless the organization is active; `limit_reached`; `storage_unavailable`.
    pub(super) async fn add_key(
        &self,
        work: &mut UnitOfWork,
        key: &OrganizationKey,
        hash: &TokenHash,
    ) -> Result<()> {
        if !self.organization.is_active() {
            return Err(Error::invalid_field("organization", "not_active", "enable the organization first"));
        }
        if work.organizations().keys_of(self.organization.id, self.now).await?.len() >= MAX_API_KEYS {
            let why = format!("an organization can have {MAX_API_KEYS} API keys: revoke one first");
            return Err(Error::new(Code::LimitReached).detail(why));
        }
        work.organizations().insert_key(key, hash).await?;
        let OrganizationKey { name, resource, scopes, roles, .. } = key;
        let id = key.id.0.to_string();
        let data =
            json!({"key_id": id, "name": name, "resource": resource, "scopes": scopes, "roles": roles});
        self.report(work, EventType::OrganizationKeyCreated, None, data);
        let changes = AuditChanges::of_names([], [id.as_str()]);
        Ok(work.audit().note_changes(self.organization.slug.to_string(), changes)?)
    }

    /// Revokes the key with this id, or else all keys. False if there was none.
    pub(super) async fn revoke_keys(&self, work: &mut UnitOfWork, only: Option<ApiKeyId>) -> Result<bool> {
        let mut keys = work.organizations().keys_of(self.organization.id, self.now).await?;
        keys.retain(|key| only.is_none_or(|id| id == key.id));
        for key in &keys {
            work.organizations().remove_key(key.id).await?;
            let id = key.id.0.to_string();
            self.report(
                work,
                EventType::OrganizationKeyRevoked,
                None,
                json!({"key_id": id, "name": key.name}),
            );
            let changes = AuditChanges::of_names([id.as_str()], []);
            work.audit().note_changes(self.organization.slug.to_string(), changes)?;
        }
        Ok(!keys.is_empty())
    }

    /// The user's place in the organization, if the user is a member.
    pub async fn member(&self, work: &mut UnitOfWork, user: UserId) -> Result<Option<OrganizationMember>> {
        let found = work.organizations().membership(&self.organization.id.into(), user).await?;
        Ok(found.map(|membership| membership.member))
    }

    /// Makes the user a member. No roles stand for the default role. A present member stays unchanged, and gives `None`.
    ///
    /// # Errors
    /// `validation_failed`, `storage_unavailable`.
    pub async fn add_member(
        &self,
        work: &mut UnitOfWork,
        user: UserId,
        roles: &[String],
        source: Option<&str>,
    ) -> Result<Option<OrganizationMember>> {
        let roles = checked_member_roles(self.settings, roles)?;
        if self.member(work, user).await?.is_some() {
            return Ok(None);
        }
        let mut member = self.new_member(user, source);
        for role in &roles {
            member.give_role(role, None);
        }
        self.store_member(work, None, &member, LastOwner::Stays).await?;
        work.organizations().settle_invitations(user, Some(self.organization.id)).await?;
        Ok(Some(member))
    }

    /// A member without roles, who is not stored.
    pub(crate) fn new_member(&self, user: UserId, source: Option<&str>) -> OrganizationMember {
        OrganizationMember {
            organization_id: self.organization.id,
            user_id: user,
            roles: Vec::new(),
            role_sources: BTreeMap::new(),
            source: source.map(str::to_owned),
            created_at: self.now,
        }
    }

    /// Stores a new or changed member. An open invitation stays, because a source adds the user who is about to accept it.
    ///
    /// # Errors
    /// `last_owner`, `organization_full`, `storage_unavailable`.
    pub(crate) async fn store_member(
        &self,
        work: &mut UnitOfWork,
        before: Option<&OrganizationMember>,
        after: &OrganizationMember,
        last_owner: LastOwner,
    ) -> Result<()> {
        if before == Some(after) {
            return Ok(());
        }
        let loses_role =
            |before: &&OrganizationMember| before.roles.iter().any(|role| !after.roles.contains(role));
        if let Some(before) = before.filter(loses_role).filter(|_| !after.is_owner()) {
            self.end_ownership(work, before, last_owner).await?;
        }
        if before.is_none() {
            check_room(work, &self.organization).await?;
            work.organizations().note_arrival(self.organization.id, after.user_id).await?;
        }
        work.organizations().put_member(after).await?;
        let (event, roles_before) = match before {
            None => (EventType::OrganizationMemberAdded, [].as_slice()),
            Some(before) if before.roles == after.roles => return Ok(()),
            Some(before) => (EventType::OrganizationMemberUpdated, before.roles.as_slice()),
        };
        self.report(work, event, Some(after.user_id), json!({"roles": after.roles}));
        self.note_roles(work, after.user_id, roles_before, &after.roles)
    }

    /// Replaces the roles of a member. No roles stand for the default role. A role that stays keeps its source.
    ///
    /// # Errors
    /// `validation_failed`, `organization_member_not_found`, `last_owner`, `storage_unavailable`.
    pub async fn change_member(
        &self,
        work: &mut UnitOfWork,
        user: UserId,
        roles: &[String],
        last_owner: LastOwner,
    ) -> Result<OrganizationMember> {
        let roles = checked_member_roles(self.settings, roles)?;
        let before = self.existing_member(work, user).await?;
        let mut after = before.clone();
        after.roles.retain(|role| roles.contains(role));
        after.role_sources.retain(|role, _| roles.contains(role));
        for role in roles.iter().filter(|role| !before.roles.contains(role)) {
            after.give_role(role, None);
        }
        if after.roles != before.roles {
            self.store_member(work, Some(&before), &after, last_owner).await?;
            work.organizations().settle_invitations(user, Some(self.organization.id)).await?;
        }
        Ok(after)
    }

    /// Ends a membership, its open invitation, the link that created the account, and the user's tokens that name the organization.
    /// The user cannot come back by the domain.
    ///
    /// # Errors
    /// `organization_member_not_found`, `last_owner`, `storage_unavailable`.
    pub async fn remove_member(
        &self,
        work: &mut UnitOfWork,
        user: UserId,
        last_owner: LastOwner,
    ) -> Result<()> {
        self.end_membership(work, user, last_owner).await?;
        Ok(work.organizations().note_removal(self.organization.id, user).await?)
    }

    async fn end_membership(&self, work: &mut UnitOfWork, user: UserId, last_owner: LastOwner) -> Result<()> {
        let member = self.existing_member(work, user).await?;
        self.end_ownership(work, &member, last_owner).await?;
        work.organizations().settle_invitations(user, Some(self.organization.id)).await?;
        work.mail_tokens().drop_join_link(user).await?;
        work.organizations().remove_member(self.organization.id, user).await?;
        work.refresh_tokens().revoke_of_member(self.organization.id, user, self.now).await?;
        self.report(work, EventType::OrganizationMemberRemoved, Some(user), json!({"roles": member.roles}));
        self.note_roles(work, user, &member.roles, &[])
    }

    /// Ends a membership at the user's own wish. The only member may go, because there is nobody to hand over to.
    /// Nobody could revoke the API keys then, so they go too.
    ///
    /// # Errors
    /// Those of [`Self::remove_member`].
    pub(crate) async fn leave(&self, work: &mut UnitOfWork, user: UserId) -> Result<()> {
        if work.organizations().has_members(self.organization.id, 2).await? {
            return self.end_membership(work, user, LastOwner::Stays).await;
        }
        self.end_membership(work, user, LastOwner::MayGo).await?;
        self.revoke_keys(work, None).await.map(drop)
    }

    /// # Errors
    /// `organization_member_not_found`, `storage_unavailable`.
    pub async fn existing_member(&self, work: &mut UnitOfWork, user: UserId) -> Result<OrganizationMember> {
        self.member(work, user).await?.ok_or_else(|| super::member_not_found(&self.organization.slug))
    }

    /// `member` is about to lose a role, is no owner afterwards, and loses the invitations that they have sent.
    ///
    /// The lock keeps two owners from removing each other.
    async fn end_ownership(
        &self,
        work: &mut UnitOfWork,
        member: &OrganizationMember,
        last_owner: LastOwner,
    ) -> Result<()> {
        if !self.settings.manages_members(&member.roles) {
            return Ok(());
        }
        if last_owner == LastOwner::Stays
            && work.organizations().is_last_owner(self.organization.id, member.user_id).await?
        {
            return Err(Error::last_owner(OrganizationChoice::from(&self.organization)));
        }
        Ok(work.organizations().remove_sent_invitations(member.user_id, Some(self.organization.id)).await?)
    }

    /// Reports a change of something that has a table of its own, such as `domains`.
    pub(crate) fn report_change(&self, work: &mut UnitOfWork, field: &str) {
        let (status, state) = (self.organization.status.as_str(), state_of(&self.organization));
        let details = json!({"fields": [field], "status": status, "organization": state});
        self.report(work, EventType::OrganizationUpdated, None, details);
    }

    pub(super) fn report(
        &self,
        work: &mut UnitOfWork,
        event: EventType,
        user: Option<UserId>,
        mut data: Value,
    ) {
        metrics::counter!("hellojohn_organization_changes_total", "type" => event.as_str()).increment(1);
        data["org_id"] = json!(self.organization.id);
        data["org_name"] = json!(self.organization.slug);
        work.report(|tenant| NewEvent::new(tenant, event, user.map(|user| user.0), data));
    }

    /// The audit row about the user names each role as `SLUG/ROLE`.
    fn note_roles(
        &self,
        work: &mut UnitOfWork,
        user: UserId,
        before: &[String],
        after: &[String],
    ) -> Result<()> {
        let slug = &self.organization.slug;
        let [before, after] =
            [before, after].map(|roles| Vec::from_iter(roles.iter().map(|role| format!("{slug}/{role}"))));
        let changes =
            AuditChanges::of_names(before.iter().map(String::as_str), after.iter().map(String::as_str));
        Ok(work.audit().note_changes(user.to_string(), changes)?)
    }
}

/// # Errors
/// `organization_full`, `storage_unavailable`.
pub(super) async fn check_room(work: &mut UnitOfWork, organization: &Organization) -> Result<()> {
    match organization.max_members {
        Some(most) if work.organizations().has_members(organization.id, most).await? => {
            let why =
                format!("{} can have {most} members; remove one, or raise max_members", organization.slug);
            Err(Error::new(Code::OrganizationFull).detail(why))
        }
        Some(_) | None => Ok(()),
    }
}

/// The organization's sources that would outlast its deletion, each with its kind.
pub(super) fn lasting_sources(tenant: &Tenant, id: OrganizationId) -> Vec<String> {
    let (settings, key) = (&tenant.settings, SourceKey::organization(&id.to_string()));
    let is_by_owner =
        |link: &str| settings.setup_links.find(key.clone()).any(|(name, own)| own.by_owner && name == link);
    let providers =
        settings.social_providers.find(key.clone()).map(|(name, _)| ("provider", name, Some(name.as_str())));
    let directories = settings
        .directories
        .find(key.clone())
        .map(|(name, _)| ("directory", name, name.strip_suffix("-ldap")));
    let scim =
        settings.scim_sources.find(key.clone()).map(|(name, _)| ("SCIM source", name, Some(name.as_str())));
    let lasting =
        providers.chain(directories).chain(scim).filter(|(.., link)| !link.is_some_and(is_by_owner));
    lasting.map(|(kind, name, _)| format!("{kind} {name}")).collect()
}

fn is_logo_url(url: &str) -> bool {
    url.len() <= limits::URL && !url.contains(char::is_control) && loadable_url(url).is_some()
}

/// A stored rule is not checked again, so that a change of the tenant's settings cannot keep anybody from disabling.
fn check_fields(tenant: &Tenant, organization: &Organization, is_new_rule: bool) -> Result<()> {
    let mut errors = FieldErrors::default();
    if errors.name("name", Some(&organization.name)).is_none() {
        errors.add("name", "required", "must not be empty".to_owned());
    }
    errors.custom(&organization.custom);
    if organization.max_members == Some(0) {
        errors.add("max_members", "out_of_range", "must be at least 1, or null for no limit".to_owned());
    }
    if organization.logo_url.as_deref().is_some_and(|url| !is_logo_url(url)) {
        errors.add(
            "logo_url",
            "invalid_url",
            format!("must be an https URL of at most {} bytes", limits::URL),
        );
    }
    let mut errors = errors.into_errors();
    if let Some(rule) = organization.require.as_ref().filter(|_| is_new_rule) {
        let of_rule = tenant.settings.organization_rule_errors(rule).into_iter();
        errors.extend(of_rule.map(|error| FieldError::new(error.field, error.code, error.message)));
    }
    if errors.is_empty() { Ok(()) } else { Err(Error::invalid(errors)) }
}
