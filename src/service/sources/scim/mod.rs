//! Users and groups that a company's system provisions by SCIM (RFC 7644). A source sees and changes only its own.
//!
//! A message of 32 KiB or more is parsed off the runtime's threads, so it delays no other request.

mod accounts;
mod group_members;
mod group_roles;
mod profile;

use std::sync::Arc;

use hellojohn_cluster::Sealing;
use hellojohn_control::documents::{ScimSource, SecretField, SourceKind};
use hellojohn_control::{Slug, TenantEntry};
use hellojohn_crypto::subject_key::SubjectHasher;
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::runtime::opaque_arc::OpaqueArc;
use hellojohn_domain::runtime::rng::{self};
use hellojohn_domain::sources::scim::mapping::keep_custom_attributes;
use hellojohn_domain::sources::scim::patch::patched;
use hellojohn_domain::sources::scim::path::parse_filter;
use hellojohn_domain::sources::scim::schema::ScimKind;
use hellojohn_domain::sources::scim::{ScimFault, ScimObject};
use hellojohn_store::UnitOfWork;
pub use hellojohn_store::pg::sources::scim::ScimResource;
use hellojohn_store::pg::sources::scim::ScimSearch;
use serde_json::Value;
use uuid::Uuid;

use self::group_members::patch_group;
use crate::access::{BoundSource, check_tenant};
use crate::accounts::AccountChanges;
use crate::audit::{AdminAction, AdminEvent, Administrator, Requester};
use crate::base::{ServiceBase, deref_to_base};
use crate::request::long_work::parse_message;
use crate::sources::linker::AccountLinker;
use crate::sources::mapped_attributes::log_left_out;
use crate::{Code, Error, Result};

/// Most bytes of a resource without its members.
const MAX_RESOURCE: usize = 64 * 1024;

/// A source whose token was shown.
#[derive(Debug, Clone)]
pub struct ScimCaller {
    entry: Arc<TenantEntry>,
    name: String,
    /// The id under which its resources and roles are kept.
    id: String,
    settings: ScimSource,
    by: Administrator,
}

/// What a source sends of a resource that exists.
#[derive(Debug, Clone, Copy)]
pub enum ScimChange<'a> {
    Replace(&'a Value),
    Patch(&'a Value),
}

/// The part of a search's result that a source wants.
#[derive(Debug, Clone, Copy)]
pub struct ScimPage {
    pub offset: i64,
    pub limit: i64,
}

/// `scimType` travels as the code of the one field.
impl From<ScimFault> for Error {
    fn from(fault: ScimFault) -> Self {
        Self::invalid_field("scim", fault.kind, fault.detail)
    }
}

impl ScimCaller {
    fn of(&self, kind: ScimKind) -> (&str, ScimKind) {
        (&self.id, kind)
    }

    /// The source, if it belongs to an organization.
    fn bound_source(&self) -> Option<BoundSource<'_>> {
        BoundSource::find(&self.entry.tenant, SourceKind::Scim, &self.name)
    }

    /// Why the source may only read and dismiss users, if it may do no more.
    async fn find_restriction(&self, work: &mut UnitOfWork) -> Result<Option<Error>> {
        if let Err(suspended) = check_tenant(&self.entry.tenant) {
            return Ok(Some(suspended.into()));
        }
        let Some(source) = self.bound_source() else { return Ok(None) };
        let is_open = source.is_open(work).await?;
        Ok((!is_open).then(|| {
            Error::new(Code::Forbidden).detail("the organization of this source is suspended or disabled")
        }))
    }

    /// Adds what the source maps of custom extensions to a user. `sent` is a PATCH of `patched`, or else the whole user.
    fn keep_mapped(&self, patched: Option<&ScimObject>, sent: &Value, attributes: &mut ScimObject) {
        for attribute in keep_custom_attributes(&self.settings.attributes, patched, sent, attributes) {
            let reason = "it is too long, or contains the character NUL";
            log_left_out(&self.entry.tenant, &self.name, None, attribute, reason);
        }
    }
}

/// The parts of a [`ScimService`].
#[derive(Debug)]
pub struct ScimParts {
    pub base: ServiceBase,
    /// Changes email addresses.
    pub accounts: AccountChanges,
    /// Links accounts to SCIM sources.
    pub linker: AccountLinker,
    /// Opens the tokens of SCIM sources.
    pub sealing: Sealing,
    /// Hashes the tenant that owns a database into the name of its job.
    pub hasher: SubjectHasher,
}

deref_to_base!(ScimParts);

/// Serves the requests of SCIM sources. Cheap to clone.
#[derive(Debug, Clone)]
pub struct ScimService(OpaqueArc<ScimParts>);

impl ScimService {
    /// A service made of `parts`.
    pub fn new(parts: ScimParts) -> Self {
        Self(OpaqueArc::new(parts))
    }

    /// The source with this token.
    ///
    /// # Errors
    /// `invalid_token`, also for an unknown tenant.
    pub fn scim_caller(&self, requester: Requester, tenant: &Slug, token: &str) -> Result<ScimCaller> {
        let entry = self.0.plane.view().tenant(tenant).cloned().ok_or(Code::InvalidToken)?;
        let tenant = &entry.tenant;
        let found = tenant.settings.scim_sources.with_token(token, |name, source| {
            let sealed = source.token.as_ref()?;
            let own = self.0.sealing.open_setting(&tenant.slug, SecretField::ScimToken(name), sealed).ok()?;
            Some(own.expose().to_owned())
        });
        let (name, settings) =
            found.into_iter().find(|(_, source)| source.enabled).ok_or(Code::InvalidToken)?;
        let by = Administrator::of_source(&tenant.slug, "scim", name, Some(requester));
        Ok(ScimCaller {
            name: name.clone(),
            settings: settings.clone(),
            by,
            id: tenant.source_id(SourceKind::Scim, name),
            entry: Arc::clone(&entry),
        })
    }

    /// How many resources the filter finds, and a page of them. Like all results here, a group comes without its members.
    ///
    /// # Errors
    /// `validation_failed`, `storage_unavailable`.
    pub async fn search_scim(
        &self,
        caller: &ScimCaller,
        kind: ScimKind,
        filter: Option<&str>,
        ScimPage { offset, limit }: ScimPage,
    ) -> Result<(i64, Vec<ScimResource>)> {
        let (mut work, mut search) = (self.begin_scim(caller, false).await?, ScimSearch::default());
        for (names, value) in filter.map(|filter| parse_filter(kind, filter)).transpose()?.unwrap_or_default()
        {
            let value = value.replace('\0', "\u{fffd}");
            match names.trim_end_matches(".value") {
                "id" => search.id = Some(value.parse().unwrap_or_default()),
                "externalId" => search.external_id = Some(value),
                "members" => search.user = Some(value.parse().unwrap_or_default()),
                "emails" => {
                    let holder = if let Ok(email) = Email::parse(&value) {
                        work.users().find_by_email(&email).await?
                    } else {
                        None
                    };
                    search.user = Some(holder.map_or(Uuid::nil(), |holder| holder.id.0));
                }
                // Entra ID asks for it, with the id, before it sets a manager.
                name if name.ends_with(".manager") => search.manager = Some(value),
                name if name == kind.naming_attribute() => {
                    search.name_key = Some(value.trim().to_lowercase());
                }
                _ => {
                    let why = "filters compare id, externalId, userName, emails, manager, and displayName and members of groups";
                    return Err(ScimFault::new("invalidFilter", why).into());
                }
            }
        }
        let found = work.scim().find(caller.of(kind), &search, (offset, limit)).await?;
        Ok((work.scim().count(caller.of(kind), &search).await?, found))
    }

    /// # Errors
    /// `user_not_found` for either kind; `storage_unavailable`.
    pub async fn read_scim(&self, caller: &ScimCaller, kind: ScimKind, id: Uuid) -> Result<ScimResource> {
        find(&mut self.begin_scim(caller, false).await?, caller, kind, id).await
    }

    /// # Errors
    /// `validation_failed`; `email_taken` for a name, an external id or an address; `tenant_suspended`; `storage_unavailable`.
    pub async fn create_scim(
        &self,
        caller: &ScimCaller,
        kind: ScimKind,
        sent: &Value,
    ) -> Result<ScimResource> {
        let mut work = self.begin_scim(caller, true).await?;
        if let Some(restriction) = caller.find_restriction(&mut work).await? {
            return Err(restriction);
        }
        let (mut attributes, now) = (kind.read(sent)?, self.0.clock.now());
        if kind == ScimKind::User {
            accounts::keep_status(None, &mut attributes);
            caller.keep_mapped(None, sent, &mut attributes);
        }
        let new =
            ScimResource { id: rng::uuid(self.0.rng.as_ref()), attributes, created_at: now, updated_at: now };
        self.save_scim(work, caller, kind, None, new, None).await
    }

    /// # Errors
    /// Those of reading and of creating.
    pub async fn change_scim(
        &self,
        caller: &ScimCaller,
        kind: ScimKind,
        id: Uuid,
        change: ScimChange<'_>,
    ) -> Result<ScimResource> {
        let mut work = self.begin_scim(caller, true).await?;
        let before = find(&mut work, caller, kind, id).await?;
        let (ScimChange::Replace(sent) | ScimChange::Patch(sent)) = change;
        let read = || {
            let (mut attributes, base) = match change {
                ScimChange::Replace(_) => (kind.read(sent)?, None),
                ScimChange::Patch(_) => {
                    (patched(kind, before.attributes.clone(), sent)?, Some(&before.attributes))
                }
            };
            if kind == ScimKind::User {
                caller.keep_mapped(base, sent, &mut attributes);
            }
            Ok::<_, ScimFault>(attributes)
        };
        let (mut attributes, removed) = if kind == ScimKind::Group && matches!(change, ScimChange::Patch(_)) {
            Box::pin(patch_group(&mut work, &before, sent)).await?
        } else {
            (parse_message(sent.to_string().len(), read).await?, None)
        };
        if let Some(restriction) = caller.find_restriction(&mut work).await? {
            // A dismissal must arrive all the same. Nothing else of the request counts.
            if !accounts::is_off(&attributes) {
                return Err(restriction);
            }
            attributes.clone_from(&before.attributes);
            attributes.insert("active".to_owned(), false.into());
        }
        if kind == ScimKind::User {
            if matches!(change, ScimChange::Replace(_)) || accounts::is_off(&before.attributes) {
                accounts::keep_status(Some(&before.attributes), &mut attributes);
            }
            accounts::check_holder(&before.attributes, &attributes)?;
        }
        let after = ScimResource { attributes, updated_at: self.0.clock.now(), ..before };
        self.save_scim(work, caller, kind, Some(&before.attributes), after, removed.as_deref()).await
    }

    /// Deletes a group, or disables a user whose account is erased later: sources delete by mistake.
    ///
    /// # Errors
    /// As [`Self::read_scim`].
    pub async fn delete_scim(&self, caller: &ScimCaller, kind: ScimKind, id: Uuid) -> Result<()> {
        let mut work = self.begin_scim(caller, true).await?;
        let resource = find(&mut work, caller, kind, id).await?;
        let action = match kind {
            ScimKind::User => self.retire_account(&mut work, caller, &resource).await?,
            ScimKind::Group => work.scim().delete_group(id).await.map(|()| AdminAction::ChangeGroup)?,
        };
        self.map_group_roles(&mut work, &caller.entry.tenant, &caller.name, &caller.settings).await?;
        self.commit_scim(work, caller, action, id).await
    }

    /// With `removed`, a group keeps the other members that it does not list.
    async fn save_scim(
        &self,
        mut work: UnitOfWork,
        caller: &ScimCaller,
        kind: ScimKind,
        before: Option<&ScimObject>,
        mut resource: ScimResource,
        removed: Option<&[Uuid]>,
    ) -> Result<ScimResource> {
        let members = resource.attributes.remove("members").unwrap_or_default();
        if serde_json::to_vec(&resource.attributes).map_err(Error::internal)?.len() > MAX_RESOURCE {
            return Err(ScimFault::new("tooMany", "a resource may have 64 KiB, without its members").into());
        }

        check_unique(&mut work, caller, kind, before, &resource).await?;
        let action = match kind {
            ScimKind::User => self.save_account(&mut work, caller, before, &mut resource).await?,
            ScimKind::Group => AdminAction::ChangeGroup,
        };
        work.scim().save(caller.of(kind), &resource).await?;
        if kind == ScimKind::Group {
            let ids = members
                .as_array()
                .into_iter()
                .flatten()
                .filter_map(|member| member["value"].as_str()?.parse().ok());
            work.scim().set_members(&caller.id, resource.id, &ids.collect::<Vec<_>>(), removed).await?;
        }
        // A member who returns gets the roles of their groups again.
        if kind == ScimKind::Group || action == AdminAction::EnableUser && caller.bound_source().is_some() {
            self.map_group_roles(&mut work, &caller.entry.tenant, &caller.name, &caller.settings).await?;
        }
        self.commit_scim(work, caller, action, resource.id).await?;
        Ok(resource)
    }

    async fn begin_scim(&self, caller: &ScimCaller, writes: bool) -> Result<UnitOfWork> {
        let mut work = self.0.stores.begin(&caller.entry.tenant).await?;
        work.scim().begin(&caller.id, writes).await?;
        if let Some(source) = caller.bound_source()
            && source.read_organization(&mut work).await?.is_none()
        {
            return Err(Error::new(Code::Forbidden).detail("the organization of this source does not exist"));
        }
        Ok(work)
    }

    async fn commit_scim(
        &self,
        work: UnitOfWork,
        caller: &ScimCaller,
        action: AdminAction,
        id: Uuid,
    ) -> Result<()> {
        let object = id.to_string();
        let slug = &caller.entry.tenant.slug;
        let event = AdminEvent::of_tenant(&caller.by, action, slug).to(&object);
        self.commit_mapped_roles(work, &caller.by, slug, &caller.settings, Some(event)).await
    }
}

async fn find(work: &mut UnitOfWork, caller: &ScimCaller, kind: ScimKind, id: Uuid) -> Result<ScimResource> {
    let found = work
        .scim()
        .find(caller.of(kind), &ScimSearch { id: Some(id), ..ScimSearch::default() }, (0, 1))
        .await?
        .pop();
    found.ok_or_else(|| Error::new(Code::UserNotFound).detail(format!("there is no such {}", kind.name())))
}

/// Only a new name is checked. Version 0.1 let groups share one, and their members must stay removable.
async fn check_unique(
    work: &mut UnitOfWork,
    caller: &ScimCaller,
    kind: ScimKind,
    before: Option<&ScimObject>,
    resource: &ScimResource,
) -> Result<()> {
    let naming = kind.naming_attribute();
    let is_new_name = before.is_none_or(|before| before.get(naming) != resource.attributes.get(naming));
    let name_key = is_new_name.then(|| resource.name_key(kind));
    let external_id = resource.text("externalId").map(str::to_owned);
    let searches = [
        (naming, name_key.is_some(), ScimSearch { name_key, ..ScimSearch::default() }),
        ("externalId", external_id.is_some(), ScimSearch { external_id, ..ScimSearch::default() }),
    ];
    for (name, _, search) in searches.into_iter().filter(|(_, is_set, _)| *is_set) {
        if work
            .scim()
            .find(caller.of(kind), &search, (0, 2))
            .await?
            .iter()
            .any(|other| other.id != resource.id)
        {
            return Err(
                Error::new(Code::EmailTaken).detail(format!("another {} has this {name}", kind.name()))
            );
        }
    }
    Ok(())
}
