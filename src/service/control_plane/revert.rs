//! Reverts a change: an ordinary write that puts the touched members back, with all the checks of such a write.

use hellojohn_api::operations::changes::RevertObstacle;
use hellojohn_api::operations::tenants::{PutTenantQuery, TenantInput};
use hellojohn_control::audit::{AuditRecord, ChangedMember, DocumentMembers};
use hellojohn_control::documents::{Scope, Tenant};
use hellojohn_control::{ClientId, ScopesMode, Slug};
use hellojohn_domain::control_plane::change_id::ChangeId;
use hellojohn_store::pg::audit::control_plane::ChangeQuery;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::checks::tenant_admin_rules;
use super::{CHECKED_ATTEMPTS, ControlPlaneService, DraftedChange};
use crate::{AdminRights, Code, Error, Result, WriteContext};

/// Most later changes of the document that are searched for the one in the way.
const LATER: usize = 200;

/// The document of a change, in its tenant.
enum RevertedDocument {
    Tenant,
    Client(ClientId),
    Scopes,
}

impl ControlPlaneService {
    /// Reverts a change. Returns that change, and the log index of the new write.
    ///
    /// # Errors
    /// `change_not_found`, `no_revert`, `changed_again`, and the errors of the write.
    pub async fn revert(&self, context: &WriteContext, id: ChangeId) -> Result<(AuditRecord, u64)> {
        let change = self.find_change(&context.principal.rights, id).await?;
        let members = RevertObstacle::check(&change)
            .map_err(|why| Error::new(Code::NoRevert).detail(format!("change {id} has no revert: {why}")))?;
        for _ in 0..CHECKED_ATTEMPTS {
            match Box::pin(self.put_back(context, &change, members)).await {
                Err(error) if error.code() == Code::PreconditionFailed && context.is_unconditional() => {}
                written => return written.map(|index| (change, index)),
            }
        }
        Err(self.writer.busy())
    }

    /// The tenant and the write of a revert, for [`Self::predict_access`]. `None` for scopes, and for a change without a revert.
    ///
    /// # Errors
    /// `change_not_found`, `no_revert`, `storage_unavailable`.
    pub async fn draft_revert(
        &self,
        rights: &AdminRights,
        id: ChangeId,
    ) -> Result<Option<(Slug, DraftedChange)>> {
        let change = self.find_change(rights, id).await?;
        let (Ok(members), Some(slug)) = (RevertObstacle::check(&change), &change.tenant) else {
            return Ok(None);
        };
        let patch = with_former(json!({}), members);
        let drafted = match change.target.as_deref() {
            Some(name) => {
                DraftedChange::Client(ClientId::parse(name).map_err(Error::internal)?, Box::new(read(patch)?))
            }
            None if change.action.starts_with("scopes.") => return Ok(None),
            None => DraftedChange::Tenant(
                Box::new(read(without_renames(patch, members)?)?),
                PutTenantQuery::default(),
            ),
        };
        Ok(Some((slug.clone(), drafted)))
    }

    /// Checks the members, and writes them on the condition that the document is still the checked one.
    async fn put_back(
        &self,
        context: &WriteContext,
        change: &AuditRecord,
        members: &[ChangedMember],
    ) -> Result<u64> {
        let slug: &Slug = change.tenant.as_ref().ok_or(Code::NoRevert)?;
        let deleted = || Error::new(Code::ChangedAgain).detail("the document was deleted after this change");
        let entry = self
            .tenant(slug)
            .ok()
            .filter(|entry| entry.tenant.created_at <= change.at)
            .ok_or_else(deleted)?;
        let (document, present, revision): (_, DocumentMembers, _) = match change.target.as_deref() {
            Some(name) => {
                let client = entry
                    .clients
                    .get(name)
                    .filter(|client| client.created_at <= change.at)
                    .ok_or_else(deleted)?;
                (RevertedDocument::Client(client.client_id.clone()), (&**client).into(), client.revision)
            }
            None if change.action.starts_with("scopes.") => {
                (RevertedDocument::Scopes, (&*entry.scopes).into(), entry.scopes.revision)
            }
            None => (RevertedDocument::Tenant, (&*entry.tenant).into(), entry.tenant.revision),
        };
        if let Some(member) = members.iter().find(|member| !present.still_has(member))
            && !self.writer.was_done(context)
        {
            return Err(self.changed_again(context, change, member).await);
        }
        let context = &context.for_checked_document(Some(revision));
        match document {
            RevertedDocument::Tenant => {
                let patch = read(without_renames(with_former(json!({}), members), members)?)?;
                self.check_former_tenant(context, change, &entry.tenant, &patch).await?;
                Ok(self.put_tenant(context, slug, patch).await?.2)
            }
            RevertedDocument::Client(name) => {
                let patch = read(with_former(json!({}), members))?;
                Ok(Box::pin(self.put_client(context, slug, &name, patch, None)).await?.index)
            }
            RevertedDocument::Scopes => {
                let scopes = former_scopes(with_former(present.into_json(), members))?;
                Ok(self.put_scopes(context, slug, scopes, ScopesMode::Replace).await?.1)
            }
        }
    }

    /// Refuses a revert that would give a newer secret to a former address, or would not give the former mail server.
    async fn check_former_tenant(
        &self,
        context: &WriteContext,
        change: &AuditRecord,
        present: &Tenant,
        patch: &TenantInput,
    ) -> Result<()> {
        let former = self.merged_tenant(&self.plane.view(), &present.slug, patch.clone())?;
        if tenant_admin_rules::check_secrets_stay(present, &former).is_err() {
            let later = self.later_changes(context, change).await?;
            let keeps_secrets = |later: &AuditRecord| {
                later
                    .difference
                    .as_ref()
                    .is_some_and(|difference| difference.members.iter().all(|one| !one.secret))
            };
            if later.len() == LATER || !later.iter().all(keeps_secrets) {
                let detail = "a secret may have changed since, and would go to the former address; set address and secret together";
                return Err(Error::new(Code::ChangedAgain).detail(detail));
            }
        }
        let is_unchecked = former.settings.smtp.as_ref().is_some_and(|smtp| !smtp.check_address);
        if is_unchecked && tenant_admin_rules::chooses_mail_server(present, &former) {
            context.principal.rights.check_installation()?;
        }
        Ok(())
    }

    /// The later changes of the same document, the newest first.
    async fn later_changes(&self, context: &WriteContext, change: &AuditRecord) -> Result<Vec<AuditRecord>> {
        let query = ChangeQuery {
            tenant: change.tenant.clone(),
            target: change.target.clone(),
            action: Some(change.action.clone()),
            first: change.seq.saturating_add(1),
            ..ChangeQuery::default()
        };
        self.changes(&context.principal.rights, query, LATER).await
    }

    /// The refusal, with the latest change of the member if that can be found.
    async fn changed_again(
        &self,
        context: &WriteContext,
        change: &AuditRecord,
        member: &ChangedMember,
    ) -> Error {
        let later = self.later_changes(context, change).await.unwrap_or_default();
        let overlaps = |other: &ChangedMember| {
            other.path.starts_with(&member.path) || member.path.starts_with(&other.path)
        };
        let latest =
            later.iter().find(|later| later.difference.iter().flat_map(|of| &of.members).any(overlaps));
        let by =
            latest.map(|later| format!(" by change {} ({}, {})", ChangeId::of(later), later.actor, later.at));
        Error::new(Code::ChangedAgain).detail(format!(
            "{} was changed again{}; revert that first, or set the member yourself",
            member.path.join("."),
            by.unwrap_or_default()
        ))
    }
}

/// Puts the former values into an object. Into an empty one, that gives a merge patch (RFC 7396).
fn with_former(mut object: Value, members: &[ChangedMember]) -> Value {
    for member in members {
        let place = member.path.iter().try_fold(&mut object, |value, name| {
            Some(value.as_object_mut()?.entry(name).or_insert_with(|| json!({})))
        });
        if let Some(place) = place {
            place.clone_from(&member.before);
        }
    }
    object
}

/// Refuses the revert of a group's rename, which would delete the group with its members. A deleted group comes back without its
/// `renamedFrom`, because another group may have that name by now.
fn without_renames(mut patch: Value, members: &[ChangedMember]) -> Result<Value> {
    let Some(Value::Object(groups)) = patch.pointer_mut("/settings/groups") else { return Ok(patch) };
    let mut former_names = members.iter().filter_map(|member| member.after["renamedFrom"].as_str());
    if let Some(old) = former_names.find(|old| groups.contains_key(*old)) {
        let detail = format!("this change has renamed the group {old}; rename it back instead");
        return Err(Error::new(Code::NoRevert).detail(detail));
    }
    for group in groups.values_mut().filter_map(Value::as_object_mut) {
        group.retain(|field, value| field != "renamedFrom" || value.is_null());
    }
    Ok(patch)
}

/// The scopes of a scope catalogue in which `null` stands for what is not there.
fn former_scopes(mut scope_list: Value) -> Result<Vec<Scope>> {
    let by_name = scope_list["scopes"].as_object_mut().into_iter().flatten();
    let scopes = by_name.filter_map(|(_, scope)| scope.as_object_mut()).map(|scope| {
        scope.retain(|_, member| !member.is_null());
        read(std::mem::take(scope).into())
    });
    scopes.collect()
}

fn read<T: DeserializeOwned>(value: Value) -> Result<T> {
    serde_json::from_value(value).map_err(Error::internal)
}
