//! Puts one tenant of a backup into the control plane. `hellojohn restore --tenant` copies its rows.

use std::sync::Arc;

use hellojohn_api::operations::databases::{RestoredTenant, TenantRestore};
use hellojohn_control::audit::AuditRecord;
use hellojohn_control::image::TenantImage;
use hellojohn_control::{Command, Outcome, Slug};
use hellojohn_domain::control_plane::change_id::ChangeId;
use hellojohn_store::pg::audit::control_plane::ChangeQuery;

use super::DatabaseService;
use super::replaced_secrets::LaterChanges;
use crate::control_plane::unexpected;
use crate::error::refusals;
use crate::{AdminRights, Code, Error, Result, WriteContext};

/// Changes that are read at once.
const PAGE: usize = 200;

impl DatabaseService {
    /// Also returns the log index.
    ///
    /// # Errors
    /// `precondition_failed` if the tenant exists, `validation_failed`, `master_keys_not_ready`, `upgrade_pending`,
    /// `storage_unavailable`, and the cluster's refusals.
    pub async fn restore_tenant(
        &self,
        context: &WriteContext,
        slug: &Slug,
        mut request: TenantRestore,
    ) -> Result<(RestoredTenant, u64)> {
        context.principal.rights.check_installation()?;
        self.check_restorable(slug, &request)?;
        let view = self.plane.view();
        let present = view.tenant(slug).map(Arc::as_ref);
        if let Some(entry) = present {
            let refused = |why| Err(Error::precondition_failed(Some(entry.tenant.revision)).detail(why));
            if !request.replace {
                return refused(
                    "the tenant exists; add --replace to put its settings and users back to the backup",
                );
            }
            if entry.tenant.settings.user_store != request.image.tenant.settings.user_store {
                return refused("the tenant has got another database meanwhile; run the restore again");
            }
        }
        let same = present.filter(|entry| entry.tenant.created_at == request.image.tenant.created_at);
        let records = self.changes_after(slug, request.last_change).await?;
        let later = LaterChanges { present: same, records: &records, sealing: &self.sealing };
        let mut notes = later.keep_replaced(&mut request.image)?;
        let is_forgotten =
            self.event_retention.is_some_and(|kept| request.made_at.plus(kept) < self.plane.now());
        if same.is_none() && (is_forgotten || !records.iter().any(|record| record.action == "tenant.delete"))
        {
            notes.push("the list of changes does not reach back to the backup; rotate the keys and secrets that you replaced since".to_owned());
        }
        let replaces = present.map(hellojohn_control::TenantEntry::version);
        let command =
            Command::RestoreTenant { image: Box::new(request.image), replaces, made_at: request.made_at };
        if request.dry_run {
            let after = view.rehearse(command, self.plane.now()).map_err(refusals::from_reject)?;
            let revision = after.tenant(slug).ok_or(Code::TenantNotFound)?.tenant.revision;
            return Ok((RestoredTenant { revision, notes }, view.applied_index()));
        }
        let written =
            self.writer.write(context, command).await.map_err(|error| self.writer.refused(error))?;
        match written.outcome {
            Outcome::Tenant { tenant, .. } => {
                Ok((RestoredTenant { revision: tenant.revision, notes }, written.index))
            }
            other => Err(unexpected(&other)),
        }
    }

    fn check_restorable(&self, slug: &Slug, request: &TenantRestore) -> Result<()> {
        let TenantImage { tenant, keys, .. } = &request.image;
        let settings = &tenant.settings;
        if tenant.slug != *slug {
            return Err(Error::invalid_field(
                "image.tenant.slug",
                "invalid_value",
                "must be the slug of the path",
            ));
        }
        self.control_plane.installation(self.plane.view().global_issuer()).check_restored(tenant)?;
        let held = [self.sealing.primary_ids().to_vec(), self.sealing.secondary_ids()].concat();
        let sealed = settings.secrets().chain(keys.iter().map(|key| &key.private_key));
        let mut needed = sealed.map(|value| value.key_id().to_owned()).chain(request.key_ids.iter().cloned());
        match needed.find(|id| !held.contains(id)) {
            None => Ok(()),
            Some(id) => Err(Error::new(Code::MasterKeysNotReady).detail(format!(
                "the backup needs the master key {id}; give it to all nodes as a secondary key, restore the tenant, \
                 and run `hellojohn keys reseal`"
            ))),
        }
    }

    async fn changes_after(&self, slug: &Slug, last: u64) -> Result<Vec<AuditRecord>> {
        let mut query = ChangeQuery {
            tenant: Some(slug.clone()),
            first: last.saturating_add(1),
            ..ChangeQuery::default()
        };
        let mut records = Vec::new();
        loop {
            let page = self.control_plane.changes(&AdminRights::Installation, query.clone(), PAGE).await?;
            let Some(oldest) = page.last() else { return Ok(records) };
            query.before = Some(ChangeId::of(oldest));
            records.extend(page);
        }
    }
}
