//! What each kind of bulk change does: its stages, and one portion of a stage.
//!
//! A stage asks whether the deciding fact still holds after it has read its rows. So it never touches a row that was made after
//! a reopening, whichever node has reopened.

use hellojohn_control::documents::{SourceKind, Tenant};
use hellojohn_control::{OrganizationId, Slug};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::organizations::Organization;
use hellojohn_domain::sessions::refresh_token::RevocationReason;
use hellojohn_store::UnitOfWork;
use hellojohn_store::pg::sessions::live_clients::LiveSessions;
use hellojohn_store::pg::sessions::live_logins::{SessionOrigin, SessionScope};
use hellojohn_store::pg::sessions::refresh_tokens::RevokedSessions;
use hellojohn_store::pg::upkeep::bulk_changes::StoredBulkChange;
use hellojohn_store::pg::upkeep::bulk_tasks::BulkTask;
use uuid::Uuid;

use super::BulkWorker;
use super::token_revocation::is_closed;
use crate::organizations::take_mapped_roles;
use crate::{Code, Error, Result};

/// The position of a stage that needs none, because its rows are gone once they are done.
const MORE: Uuid = Uuid::from_u128(1);
/// Most rows of a stage that an estimate counts.
const MOST_COUNTED: i64 = 1_000_000;
/// Taking mapped roles needs about so many statements for each user, so its portions are smaller by this factor.
const STATEMENTS_PER_HOLDER: i64 = 5;

/// One set of rows that a change goes through.
#[derive(Debug, Clone, Copy)]
pub(super) enum BulkStage<'a> {
    Sessions(LiveSessions, SessionScope<'a>),
    /// Ends when none is left, because the client still makes such sessions.
    Grants(RevokedSessions),
    ProvisioningMarks(OrganizationId),
    Members(OrganizationId),
    Invitations(OrganizationId),
    OrganizationRow(OrganizationId),
    GroupMembers(&'a str),
    /// The roles that a source has mapped: in the tenant, or in this organization.
    MappedRoles(&'a str, Option<OrganizationId>),
}

/// The outcome of a portion.
#[derive(Debug, Default)]
pub(super) struct StageStep {
    pub(super) rows: i64,
    /// Where the next portion begins. `None` at the end of the stage.
    pub(super) next: Option<Uuid>,
}

impl StageStep {
    fn of_keys(keys: &[Uuid], limit: i64) -> Self {
        let rows = count_of(keys);
        Self { rows, next: keys.last().copied().filter(|_| rows >= limit) }
    }
}

fn count_of<T>(rows: &[T]) -> i64 {
    i64::try_from(rows.len()).unwrap_or(i64::MAX)
}

fn all_sessions(scope: SessionScope<'_>) -> Vec<BulkStage<'_>> {
    vec![
        BulkStage::Sessions(LiveSessions::Families, scope),
        BulkStage::Sessions(LiveSessions::Browsers, scope),
    ]
}

/// The stages after the `finished` ones. A row stores that number, so a released kind may get new stages only at its end.
pub(super) fn stages_left(task: &BulkTask, finished: u32) -> Vec<BulkStage<'_>> {
    let tokens_of = |id| BulkStage::Sessions(LiveSessions::Families, SessionScope::Organization(id));
    let stages = match task {
        BulkTask::DisableOrganization { id, sources, .. } => {
            let mut stages = vec![BulkStage::ProvisioningMarks(*id), tokens_of(*id)];
            for name in sources {
                stages.extend(all_sessions(SessionScope::BegunAt(name)));
            }
            stages
        }
        BulkTask::EnableOrganization { id, .. } => vec![BulkStage::ProvisioningMarks(*id)],
        BulkTask::DeleteOrganization { id, .. } => vec![
            tokens_of(*id),
            BulkStage::Members(*id),
            BulkStage::Invitations(*id),
            BulkStage::OrganizationRow(*id),
        ],
        BulkTask::CloseTenant | BulkTask::CheckTenant => all_sessions(SessionScope::Tenant),
        BulkTask::CloseClient { id, .. } | BulkTask::CheckClient { id, .. } => {
            all_sessions(SessionScope::Client(*id))
        }
        BulkTask::RevokeClient { id, .. } => {
            let mut stages = all_sessions(SessionScope::Client(*id));
            // A browser session can get new tokens until it is ended.
            stages.push(BulkStage::Sessions(LiveSessions::Families, SessionScope::Client(*id)));
            stages
        }
        BulkTask::EndUserRights { id, .. } => vec![BulkStage::Grants(RevokedSessions::WithUserRights(*id))],
        BulkTask::EndPasswordGrants { id, .. } => {
            vec![BulkStage::Grants(RevokedSessions::OfPasswordGrant(*id))]
        }
        BulkTask::CheckLoginMethod { name } => all_sessions(SessionScope::BegunAt(name)),
        BulkTask::EmptyGroup { name } => vec![BulkStage::GroupMembers(name)],
        // `bulk_portions` works it.
        BulkTask::ChangeUsers { .. } => Vec::new(),
        BulkTask::RemoveSource { source, organization } => {
            let mut stages = vec![BulkStage::MappedRoles(source, None)];
            stages.extend(organization.map(|id| BulkStage::MappedRoles(source, Some(id))));
            stages
        }
    };
    stages.into_iter().skip(usize::try_from(finished).unwrap_or(usize::MAX)).collect()
}

/// About how many rows the stage has after this position; 0 where no index tells.
pub(super) async fn count_rows(work: &mut UnitOfWork, stage: BulkStage<'_>, after: Uuid) -> Result<i64> {
    Ok(match stage {
        BulkStage::Sessions(kind, scope) => {
            work.live_logins().count_page(kind, scope, after, MOST_COUNTED).await?
        }
        BulkStage::ProvisioningMarks(id) | BulkStage::Members(id) | BulkStage::MappedRoles(_, Some(id)) => {
            work.organizations().count_members_after(id, after, MOST_COUNTED).await?
        }
        BulkStage::GroupMembers(name) => work.roles().count_members(name).await?,
        BulkStage::Grants(_)
        | BulkStage::Invitations(_)
        | BulkStage::OrganizationRow(_)
        | BulkStage::MappedRoles(_, None) => 0,
    })
}

/// Whether a provider or directory has this name, and does not belong to the organization.
pub(super) fn is_source_of_another(tenant: &Tenant, name: &str, organization: OrganizationId) -> bool {
    let settings = &tenant.settings;
    let of_provider = settings.social_providers.get(name).map(|own| own.organization.as_deref());
    let owner = of_provider.or_else(|| settings.directories.get(name).map(|own| own.organization.as_deref()));
    owner.is_some_and(|owner| owner.and_then(|id| OrganizationId::parse(id).ok()) != Some(organization))
}

impl BulkWorker {
    /// Works one portion from the change's position. `None` if the deciding fact was undone, which ends the change.
    pub(super) async fn work_stage(
        &self,
        work: &mut UnitOfWork,
        change: &StoredBulkChange,
        stage: BulkStage<'_>,
    ) -> Result<Option<StageStep>> {
        let (after, limit) = (change.after, change.portion);
        let keys = match stage {
            BulkStage::Sessions(kind, scope) => {
                return Box::pin(self.end_some_sessions(work, change, kind, scope)).await;
            }
            BulkStage::GroupMembers(name) => {
                return Box::pin(self.clear_some_members(work, change, name)).await;
            }
            BulkStage::MappedRoles(source, organization) => {
                return Box::pin(self.take_some_roles(work, change, source, organization)).await;
            }
            BulkStage::Grants(of) => {
                let ended = work.refresh_tokens().revoke_some(of, limit, self.plane.now()).await?;
                let rows = i64::try_from(ended).unwrap_or(i64::MAX);
                return Ok(Some(StageStep { rows, next: (rows > 0).then_some(MORE) }));
            }
            BulkStage::ProvisioningMarks(id) => work.organizations().mark_members(id, after, limit).await?,
            BulkStage::Members(id) => work.organizations().remove_members(id, after, limit).await?,
            BulkStage::Invitations(id) => work.organizations().remove_invitations(id, limit).await?,
            BulkStage::OrganizationRow(id) => {
                work.organizations().remove(id).await?;
                Vec::new()
            }
        };
        Ok(Some(StageStep::of_keys(&keys, limit)))
    }

    async fn end_some_sessions(
        &self,
        work: &mut UnitOfWork,
        change: &StoredBulkChange,
        kind: LiveSessions,
        scope: SessionScope<'_>,
    ) -> Result<Option<StageStep>> {
        let mut page = work.live_logins().page(kind, scope, change.after, change.portion).await?;
        let next = page.last().map(|session| session.id).filter(|_| count_of(&page) >= change.portion);
        page.retain(|session| !session.is_revoked);
        if page.is_empty() {
            return Ok(Some(StageStep { rows: 0, next }));
        }
        let (slug, all) = (&change.tenant, ids_of(&page));
        let (ended, reason) = match &change.task {
            BulkTask::DisableOrganization { id, .. } => {
                if work
                    .organizations()
                    .find(&(*id).into())
                    .await?
                    .as_ref()
                    .is_some_and(Organization::is_active)
                {
                    return Ok(None);
                }
                if let SessionScope::BegunAt(name) = scope
                    && is_source_of_another(&self.stores.tenant(slug)?.tenant, name, *id)
                {
                    return Ok(Some(StageStep::default()));
                }
                (all, RevocationReason::Revoked)
            }
            BulkTask::DeleteOrganization { .. } => (all, RevocationReason::Revoked),
            BulkTask::RevokeClient { .. } => (all, RevocationReason::ClientRevoked),
            BulkTask::CloseTenant => {
                if !self.is_still_closed(slug, Uuid::nil()).await? {
                    return Ok(None);
                }
                (all, RevocationReason::TenantRevoked)
            }
            BulkTask::CloseClient { id, .. } => {
                if !self.is_still_closed(slug, *id).await? {
                    return Ok(None);
                }
                (all, RevocationReason::ClientRevoked)
            }
            _ => {
                let entry = self.newest_entry(slug).await?;
                (Box::pin(self.refused_among(work, &entry, kind, &page)).await?, RevocationReason::Revoked)
            }
        };
        work.live_logins().end(kind, &ended, self.plane.now(), reason).await?;
        Ok(Some(StageStep { rows: count_of(&page), next }))
    }

    async fn is_still_closed(&self, slug: &Slug, client: Uuid) -> Result<bool> {
        let view = self.newest_view().await?;
        Ok(is_closed(&view, slug, client))
    }

    /// Moves some rows of a renamed group, or erases some of a deleted one.
    async fn clear_some_members(
        &self,
        work: &mut UnitOfWork,
        change: &StoredBulkChange,
        name: &str,
    ) -> Result<Option<StageStep>> {
        let (after, limit) = (change.after, change.portion);
        let entry = self.newest_entry(&change.tenant).await?;
        if !entry.tenant.deleted_groups.contains(name) {
            return Ok(None);
        }
        let renamed = entry.tenant.renamed_groups.get(name);
        let users = match renamed {
            Some(renamed) => {
                Box::pin(work.roles().move_some([name, renamed.to.as_str()], after, limit)).await?
            }
            None => work.roles().erase_some(name, after, limit).await?,
        };
        // The rows may belong to a new or restored group of this name. The error takes the portion back.
        let newest = self.newest_entry(&change.tenant).await?;
        if !newest.tenant.deleted_groups.contains(name) || newest.tenant.renamed_groups.get(name) != renamed {
            return Err(
                Error::new(Code::Busy).detail(format!("the group {name} was changed meanwhile; try again"))
            );
        }
        Ok(Some(StageStep::of_keys(&users, limit)))
    }

    async fn take_some_roles(
        &self,
        work: &mut UnitOfWork,
        change: &StoredBulkChange,
        source: &str,
        organization: Option<OrganizationId>,
    ) -> Result<Option<StageStep>> {
        let limit = change.portion / STATEMENTS_PER_HOLDER + 1;
        let (holders, step) = if let Some(id) = organization {
            let members = work.organizations().members_with_source(id, source, change.after, limit).await?;
            let all: Vec<Uuid> = members.iter().map(|(user, _)| *user).collect();
            let holders: Vec<Uuid> =
                members.iter().filter(|(_, holds)| *holds).map(|(user, _)| *user).collect();
            (holders, StageStep::of_keys(&all, limit))
        } else {
            let holders = work.roles().holders(source, limit).await?;
            let step = StageStep { rows: count_of(&holders), next: (!holders.is_empty()).then_some(MORE) };
            (holders, step)
        };
        if holders.is_empty() {
            return Ok(Some(step));
        }
        let entry = self.newest_entry(&change.tenant).await?;
        if SourceKind::split(source).is_some_and(|(kind, id)| entry.tenant.has_source(kind, id)) {
            return Ok(None);
        }
        // Accounts are locked before organizations.
        for user in &holders {
            work.users().find_for_update(UserId(*user)).await?;
        }
        for user in holders {
            Box::pin(take_mapped_roles(work, &entry.tenant, UserId(user), source, self.plane.now())).await?;
        }
        Ok(Some(step))
    }
}

fn ids_of(sessions: &[SessionOrigin]) -> Vec<Uuid> {
    sessions.iter().map(|session| session.id).collect()
}
