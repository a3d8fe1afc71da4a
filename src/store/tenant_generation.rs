//! Generations of tenants. A tenant that is deleted and made again under the same slug finds no users of the old
//! one.
//!
//! A deletion revokes the tokens and leaves the rows. The table `tenant_lives` stores which generation of a tenant
//! the rows belong to. The first use by a later generation removes them. Every request checks the generation, nearly
//! always in memory.
//!
//! That memory can be out of date: a node that lags goes on with the generation that it knows. This does no harm,
//! because every row about a user depends on an account, and a transaction that makes an account reads the table
//! again under the row's lock (`UnitOfWork::lock_generation`).

use std::fmt;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::Arc;
use std::time::{Duration, Instant};

use arc_swap::ArcSwap;
use hellojohn_control::{Slug, Timestamp};
use imbl::OrdMap;
use tokio::sync::Semaphore;
use tokio::time::timeout;
use uuid::Uuid;

use super::database::Database;
use super::error::{Outage, StoreError};
use super::failover::RequestScope;
use super::unit_of_work::UnitOfWork;

/// How long a request waits while rows of an old generation are removed. After it the client has to try again.
const PATIENCE: Duration = Duration::from_secs(3);

/// First checks of one database that can run at the same time. Those of one tenant run one after the other.
const LANES: usize = 16;

/// A generation of a tenant: from the creation of its document to its deletion.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TenantGeneration {
    /// When the document was created.
    pub created_at: Timestamp,
    /// A revision of the document in this generation.
    pub revision: u64,
    /// The cluster that the document belongs to.
    pub cluster: Uuid,
}

/// The generation that the database has stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StoredGeneration {
    pub generation: TenantGeneration,
    /// Whether the tenant was deleted, as far as the database knows.
    pub ended: bool,
}

/// How the generation that a node knows relates to the one that the database has stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum GenerationMatch {
    Same,
    /// The same, in a cluster that was restored from the one that stored it.
    Restored,
    /// A later one; the stored one was deleted.
    Newer,
    /// An earlier one: this node has not received the present one yet.
    Older,
    /// Another one, and the database knows of no deletion, so its users may still be wanted. It belongs to another
    /// cluster, or the control plane was restored from an older snapshot, or the database was down when the tenant
    /// was deleted.
    Foreign,
}

impl TenantGeneration {
    fn compare(&self, kept: &StoredGeneration) -> GenerationMatch {
        let StoredGeneration { generation: kept, ended } = kept;
        match (self.created_at == kept.created_at, self.cluster == kept.cluster) {
            (true, true) => GenerationMatch::Same,
            (true, false) => GenerationMatch::Restored,
            (false, false) => GenerationMatch::Foreign,
            // The revision decides and not the time, because the leader that made the later one may have had a slow
            // clock.
            (false, true) if self.revision > kept.revision && *ended => GenerationMatch::Newer,
            (false, true) if self.revision > kept.revision => GenerationMatch::Foreign,
            (false, true) => GenerationMatch::Older,
        }
    }
}

/// The generations that this process knows of one database.
pub(super) struct KnownGenerations {
    known: ArcSwap<OrdMap<Slug, (Timestamp, Uuid)>>,
    lanes: [Semaphore; LANES],
}

impl Default for KnownGenerations {
    fn default() -> Self {
        Self { known: ArcSwap::default(), lanes: std::array::from_fn(|_| Semaphore::new(1)) }
    }
}

impl fmt::Debug for KnownGenerations {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("KnownGenerations").field("known", &self.known.load().len()).finish_non_exhaustive()
    }
}

impl KnownGenerations {
    fn knows(&self, tenant: &Slug, generation: &TenantGeneration) -> bool {
        self.known.load().get(tenant) == Some(&(generation.created_at, generation.cluster))
    }

    fn remember(&self, tenant: &Slug, generation: &TenantGeneration) {
        self.known.rcu(|known| known.update(tenant.clone(), (generation.created_at, generation.cluster)));
    }

    /// Makes the next request read the table again.
    pub(super) fn forget(&self, tenant: &Slug) {
        self.known.rcu(|known| known.without(tenant));
    }

    pub(super) fn forget_all(&self) {
        self.known.store(Arc::default());
    }

    fn lane(&self, tenant: &Slug) -> Option<&Semaphore> {
        let mut hasher = DefaultHasher::new();
        tenant.hash(&mut hasher);
        let lanes = u64::try_from(LANES).ok()?;
        self.lanes.get(usize::try_from(hasher.finish() % lanes).ok()?)
    }
}

impl Database {
    /// As [`Database::begin`], on rows of this generation only.
    pub async fn begin_in(
        &self,
        tenant: &Slug,
        generation: &TenantGeneration,
    ) -> Result<UnitOfWork, StoreError> {
        self.begin_with_events(tenant, Some(generation), None).await
    }

    /// As [`Database::begin_in`], without a transaction. It refuses writes.
    pub async fn read_in(
        &self,
        tenant: &Slug,
        generation: &TenantGeneration,
    ) -> Result<UnitOfWork, StoreError> {
        self.check_generation(tenant, generation).await?;
        Ok(UnitOfWork::without_transaction(
            self.lease(Some(tenant.as_str()), "read").await?,
            tenant.clone(),
            Some(*generation),
            false,
        ))
    }

    /// Runs one statement that is a whole change, and harmless to repeat. It saves the round trips of a transaction.
    pub async fn write_once_in<T>(
        &self,
        tenant: &Slug,
        generation: &TenantGeneration,
        write: impl AsyncFnOnce(&mut UnitOfWork) -> Result<T, StoreError>,
    ) -> Result<T, StoreError> {
        self.check_generation(tenant, generation).await?;
        let lease = self.lease(Some(tenant.as_str()), "read").await?;
        let mut work = UnitOfWork::without_transaction(lease, tenant.clone(), Some(*generation), true);
        let written = write(&mut work).await?;
        work.commit().await.map(|()| written)
    }

    /// Checks that the tenant's rows are of this generation. Reads the database the first time and answers from
    /// memory afterwards.
    ///
    /// # Errors
    /// `Unavailable`: rows of an earlier generation are being removed (`RemovingOldGeneration`; each call continues
    /// with it), or the database has a later generation or one of another cluster (`OtherGeneration`).
    pub async fn check_generation(
        &self,
        tenant: &Slug,
        generation: &TenantGeneration,
    ) -> Result<(), StoreError> {
        if self.generations().knows(tenant, generation) {
            return Ok(());
        }
        if self.is_for_token_checks() {
            return Box::pin(self.check_tenant_at_server(tenant, generation)).await;
        }
        // Its commits are no effect of the request, which may still run again.
        let look_up = RequestScope::enter(None, self.look_up_generation(tenant, generation));
        Box::pin(look_up).await.inspect_err(|error| {
            self.interrupt_request(error);
            RequestScope::note_tenant(tenant);
        })
    }

    /// Records whose rows these are, although nobody has used the tenant yet. A moved tenant has brought its record along, and
    /// a missing one must stay missing.
    pub async fn note_generation(
        &self,
        tenant: &Slug,
        generation: &TenantGeneration,
    ) -> Result<(), StoreError> {
        if self.owner_check().identity.was_moved(tenant) {
            return Ok(());
        }
        let mut work = self.begin(tenant).await?;
        work.tenant_generation().note(generation).await?;
        work.commit().await
    }

    /// Deletes some rows of a deleted tenant and returns their number. It is 0 when none are left, or when a new tenant
    /// has taken the slug.
    pub async fn erase_deleted_tenant(&self, tenant: &Slug) -> Result<u64, StoreError> {
        let mut work = self.begin(tenant).await?;
        if !work.tenant_generation().find_for_update().await?.is_some_and(|stored| stored.ended) {
            return Ok(0);
        }
        let rows = work.tenant_generation().remove_portion().await?;
        work.commit().await.map(|()| rows)
    }

    async fn look_up_generation(
        &self,
        tenant: &Slug,
        generation: &TenantGeneration,
    ) -> Result<(), StoreError> {
        const NAME: &str = "tenant_generation.check";
        let known = self.generations();
        let lane = known.lane(tenant).ok_or_else(|| StoreError::internal(NAME, "no such lane"))?;
        // The semaphore is never closed.
        let Ok(_turn) = timeout(PATIENCE, lane.acquire()).await else {
            return Err(StoreError::unavailable(
                Outage::RemovingOldGeneration,
                NAME,
                "somebody else is at it",
            ));
        };
        if known.knows(tenant, generation) {
            return Ok(());
        }
        self.check_open(tenant, generation.revision).await?;
        self.update_generation(tenant, generation).await?;
        known.remember(tenant, generation);
        Ok(())
    }

    async fn update_generation(
        &self,
        tenant: &Slug,
        generation: &TenantGeneration,
    ) -> Result<(), StoreError> {
        const NAME: &str = "tenant_generation.update";
        let began = Instant::now();
        let mut removed = 0;
        loop {
            let mut work = self.begin(tenant).await?;
            let mut standing = work.tenant_generation().find().await?.map(|kept| generation.compare(&kept));
            if standing == Some(GenerationMatch::Newer) {
                // Read again under the lock: another request may have done it, or may be making an account.
                standing =
                    work.tenant_generation().find_for_update().await?.map(|kept| generation.compare(&kept));
            }
            match standing {
                Some(GenerationMatch::Same) => return Ok(()),
                None if self.owner_check().identity.was_moved(tenant) => {
                    return Err(StoreError::unavailable(
                        Outage::MoveUndone,
                        NAME,
                        "it has no record of the tenant",
                    ));
                }
                None | Some(GenerationMatch::Restored) => {
                    work.tenant_generation().note(generation).await?;
                    work.commit().await?;
                }
                Some(GenerationMatch::Newer) => {
                    let portion = work.tenant_generation().remove_portion().await?;
                    if portion == 0 {
                        work.tenant_generation().replace(generation).await?;
                    }
                    work.commit().await?;
                    removed += portion;
                    if portion == 0 {
                        tracing::info!(%tenant, removed, "the users of a deleted tenant of this name are removed");
                        return Ok(());
                    }
                }
                Some(GenerationMatch::Older) => {
                    return Err(StoreError::unavailable(
                        Outage::OtherGeneration,
                        NAME,
                        "the tenant was made again, which this node has not heard yet",
                    ));
                }
                Some(GenerationMatch::Foreign) => {
                    return Err(StoreError::unavailable(
                        Outage::OtherGeneration,
                        NAME,
                        "it has users of a tenant of this name of whose deletion it was not told; nothing is removed and nobody let in \
                         until you run `hellojohn databases earlier-users`: docs/operate/deleted-tenants.md",
                    ));
                }
            }
            if began.elapsed() > PATIENCE {
                return Err(StoreError::unavailable(
                    Outage::RemovingOldGeneration,
                    NAME,
                    format!("{removed} rows so far"),
                ));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn generation(created_at: i64, revision: u64, cluster: u128) -> TenantGeneration {
        TenantGeneration {
            created_at: Timestamp::from_secs(created_at),
            revision,
            cluster: Uuid::from_u128(cluster),
        }
    }

    #[test]
    fn a_life_is_told_by_its_beginning_and_its_place_by_the_revision() {
        let kept = StoredGeneration { generation: generation(1_000, 7, 1), ended: true };
        let living = StoredGeneration { ended: false, ..kept };
        assert_eq!(generation(2_000, 8, 1).compare(&living), GenerationMatch::Foreign, "nobody deleted them");
        assert_eq!(generation(1_000, 9, 1).compare(&living), GenerationMatch::Same);
        assert_eq!(generation(2_000, 6, 1).compare(&living), GenerationMatch::Older);
        for (now, standing) in [
            (generation(1_000, 7, 1), GenerationMatch::Same),
            (generation(1_000, 9, 1), GenerationMatch::Same),
            (generation(1_000, 3, 1), GenerationMatch::Same),
            (generation(2_000, 8, 1), GenerationMatch::Newer),
            // Created by a leader with a slow clock.
            (generation(500, 8, 1), GenerationMatch::Newer),
            (generation(500, 6, 1), GenerationMatch::Older),
            (generation(2_000, 6, 1), GenerationMatch::Older),
            // A cluster that was restored from a snapshot, and one that was created anew.
            (generation(1_000, 2, 2), GenerationMatch::Restored),
            (generation(2_000, 1, 2), GenerationMatch::Foreign),
            (generation(2_000, 9, 2), GenerationMatch::Foreign),
        ] {
            assert_eq!(now.compare(&kept), standing, "{now:?}");
        }
    }

    #[test]
    fn what_is_remembered_is_one_life_of_one_tenant() {
        let known = KnownGenerations::default();
        let (acme, other) = (Slug::parse("acme").unwrap(), Slug::parse("other").unwrap());
        known.remember(&acme, &generation(1, 1, 1));
        assert!(known.knows(&acme, &generation(1, 5, 1)));
        assert!(!known.knows(&acme, &generation(2, 5, 1)) && !known.knows(&acme, &generation(1, 1, 2)));
        assert!(!known.knows(&other, &generation(1, 1, 1)));
        known.forget(&acme);
        assert!(!known.knows(&acme, &generation(1, 1, 1)));
    }
}
