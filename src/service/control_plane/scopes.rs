//! Change a tenant's scope catalogue.

use std::sync::Arc;

use futures::{StreamExt as _, TryStreamExt as _};
use hellojohn_cluster::{ProposeError, WriteOrigin};
use hellojohn_control::documents::{ClientPatch, Patch, Scope, ScopeCatalogue, Tenant};
use hellojohn_control::{Command, Outcome, Precondition, Reject, ScopeName, ScopesMode, Slug};
use hellojohn_domain::applications::usual_scopes::has_usual_scopes;

use super::{ControlPlaneService, origin, unexpected};
use crate::error::refusals;
use crate::user_store::UserStores;
use crate::{Code, Error, Result, WriteContext};

/// Most attempts to remove scopes, while clients with the usual scopes are being made.
const ATTEMPTS: usize = 5;
/// Clients that are changed at the same time. Their commands share log entries.
const AT_ONCE: usize = 64;

impl ControlPlaneService {
    /// Replaces the scope catalogue, or merges scopes into it; answers with the scope catalogue and the log index. A client that got
    /// the usual scopes by default does not keep one of them in the scope catalogue: it loses that scope first.
    ///
    /// # Errors
    /// `tenant_not_found`, `validation_failed`, `scope_in_use`, `precondition_failed`, and the cluster's
    /// refusals; `storage_unavailable` when scopes are removed and consents cannot be looked at.
    pub async fn put_scopes(
        &self,
        context: &WriteContext,
        slug: &Slug,
        scopes: Vec<Scope>,
        mode: ScopesMode,
    ) -> Result<(Arc<ScopeCatalogue>, u64)> {
        context.principal.rights.check_tenant(slug)?;
        self.check_unused(slug, &scopes, mode).await?;
        for _ in 0..ATTEMPTS {
            let command = Command::PutScopes { slug: slug.clone(), scopes: scopes.clone(), mode };
            match self.writer.write(context, command).await {
                Ok(written) => {
                    return match written.outcome {
                        Outcome::Scopes { scopes } => Ok((scopes, written.index)),
                        other => Err(unexpected(&other)),
                    };
                }
                Err(ProposeError::Rejected(refusal @ Reject::ScopeInUse { .. })) => {
                    self.release_usual_scopes(context, slug, &scopes, refusal).await?;
                }
                Err(error) => return Err(self.writer.refused(error)),
            }
        }
        Err(self.writer.busy())
    }

    /// Takes the scopes that are not among `staying` out of the clients that have just the usual scopes.
    ///
    /// # Errors
    /// `refusal`, before any client is changed, if another client has one of the scopes.
    async fn release_usual_scopes(
        &self,
        context: &WriteContext,
        slug: &Slug,
        staying: &[Scope],
        refusal: Reject,
    ) -> Result<()> {
        let entry = self.tenant(slug)?;
        let stays = |name: &ScopeName| staying.iter().any(|scope| scope.name == *name);
        let holding = entry.clients.values().filter(|client| !client.scopes.iter().all(stays));
        let holding: Vec<_> = holding.collect();
        if !holding.iter().all(|client| has_usual_scopes(client, &entry)) {
            return Err(refusals::from_reject(refusal));
        }
        let mut changes = Vec::new();
        for client in holding {
            let left = client.scopes.iter().filter(|name| stays(name)).cloned().collect();
            let command = Command::PutClient {
                slug: slug.clone(),
                client_id: client.client_id.clone(),
                patch: Box::new(ClientPatch { scopes: Patch::Set(left), ..ClientPatch::default() }),
                new_id: self.sealing.new_id(),
                new_secret: self.sealing.new_client_secret().1,
            };
            let precondition = Some(Precondition::Revision(vec![client.revision]));
            changes.push(self.change_client(WriteOrigin { precondition, ..origin(context) }, command));
        }
        futures::stream::iter(changes).buffer_unordered(AT_ONCE).try_collect().await
    }

    /// Changes a client, unless somebody else did. The next attempt to remove the scope looks at it again.
    async fn change_client(&self, origin: WriteOrigin, command: Command) -> Result<()> {
        match self.writer.propose(&origin, command).await {
            Ok(_) | Err(ProposeError::Rejected(Reject::PreconditionFailed { .. })) => Ok(()),
            Err(error) => Err(self.writer.refused(error)),
        }
    }

    /// A scope that is part of a consent is not removed. A consent that is given between this check and the commit has
    /// no effect, because tokens only get scopes of the scope catalogue. The state machine refuses an unknown tenant or
    /// scope.
    pub(super) async fn check_unused(&self, slug: &Slug, scopes: &[Scope], mode: ScopesMode) -> Result<()> {
        let view = self.plane.view();
        let Some(entry) = view.tenant(slug) else { return Ok(()) };
        let stays =
            |had: &Scope| mode == ScopesMode::Merge || scopes.iter().any(|scope| scope.name == had.name);
        let removed = entry.scopes.scopes.iter().filter(|had| !stays(had)).map(|had| had.name.clone());
        let removed: Vec<ScopeName> = removed.collect();
        if removed.is_empty() {
            return Ok(());
        }
        match consented_scope(&self.stores, &entry.tenant, &removed).await? {
            None => Ok(()),
            Some(scope) => Err(Error::new(Code::ScopeInUse)
                .detail(format!("users let clients have the scope {scope}; revoke those consents first"))),
        }
    }
}

/// One of `scopes` that is part of a current consent. `None` if there is none, or without a database.
///
/// # Errors
/// `storage_unavailable` or `tenant_db_error` if the database cannot be asked.
async fn consented_scope(
    stores: &UserStores,
    tenant: &Tenant,
    scopes: &[ScopeName],
) -> Result<Option<String>> {
    if stores.has_no_database(tenant) {
        return Ok(None);
    }
    let mut work = stores.begin(tenant).await?;
    let used = work.consents().in_use(scopes).await?;
    work.commit().await?;
    Ok(used)
}
