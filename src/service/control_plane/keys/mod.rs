//! Signing keys: their rotation and import, and the leader's job that activates, retires and creates them. Master keys: `reseal`.
//!
//! The leader encrypts a new signing key and publishes it as *next*. It waits until the nodes have the key, and then activates it.
//! The old key is *retiring* until its grace period expires. If the leader fails in between, the job `keys` of the next
//! leader continues.
//!
//! A node encrypts with its primary master keys, and also decrypts with its secondary keys. `reseal` encrypts the control plane
//! and the databases anew, in short steps with a cursor. After the last step each node takes a snapshot, and then records the
//! new fingerprints on its disk. Until then it does not start without the old keys.
//!
//! May use the writer and `user_store`. Must never use `ControlPlaneService`, which asks this service for the keys of tenants.

mod import;
mod reseal;
mod spare;

use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use hellojohn_api::operations::keys::{ActivationTime, RotationOptions};
use hellojohn_cluster::{AppliedWrite, ControlPlane, ProposeError, Sealing, WriteOrigin};
use hellojohn_control::documents::{Activation, Alg, ClientDefaults, KeySet, NewKey, SigningKey};
use hellojohn_control::format::OIDC_FORMAT;
use hellojohn_control::{Command, KeyRef, Outcome, Reject, Slug, Timestamp, View};
use hellojohn_domain::runtime::opaque_arc::OpaqueArc;
use tokio::sync::Semaphore;

use self::import::check_in_no_other_set;
use self::spare::SpareKeys;
use super::{ControlPlaneWriter, origin, unexpected};
use crate::error::refusals;
use crate::request::waiting_reads::WaitingReads;
use crate::tokens::TokenLifetimes;
use crate::user_store::UserStores;
use crate::{Code, Error, Result, WriteContext};

/// The result of a rotation.
#[derive(Debug)]
pub struct FinishedRotation {
    /// The new key; the first one if there are several.
    pub key: Arc<SigningKey>,
    /// The keys that still verify but no longer sign.
    pub retiring: Vec<Arc<SigningKey>>,
    /// Log index of the last write.
    pub index: u64,
}

/// How long to wait until all nodes have a new key, before it signs.
const VISIBLE_WITHIN: Duration = Duration::from_secs(5);
/// Most keys that one command retires, so that it fits into an entry.
const RETIRED_AT_ONCE: usize = 1_000;
/// Most keys that one run of the leader's job makes. The next run continues.
const MADE_AT_ONCE: usize = 8;
/// How much longer an old key stays published than its tokens live, for nodes that learn of the new one late.
const MARGIN_SECONDS: u32 = 60;
/// How long a key stays published that is replaced at once, because it may be stolen.
const REPLACED_AT_ONCE_SECONDS: u32 = 60;
/// How long a rotation, or the creation of a key, waits for the previous one.
const TURN: Duration = Duration::from_secs(10);

/// What a [`KeyService`] is built from.
#[derive(Debug)]
pub struct KeyServiceParts {
    /// The control plane, for reads.
    pub plane: ControlPlane,
    /// Proposes commands.
    pub writer: ControlPlaneWriter,
    /// Waits for the newest view.
    pub waiting_reads: WaitingReads,
    /// The master keys.
    pub sealing: Sealing,
    /// The user databases.
    pub stores: UserStores,
    /// `KEY_ROTATION_GRACE_SECONDS`, unless the request says otherwise.
    pub grace_seconds: Option<u32>,
    /// How long tokens live, and so the keys that verify them.
    pub lifetimes: TokenLifetimes,
    /// `CLIENT_DEFAULTS`.
    pub client_defaults: Option<ClientDefaults>,
}

/// Signing keys and master keys. Cheap to clone.
#[derive(Debug, Clone)]
pub struct KeyService {
    parts: OpaqueArc<KeyServiceParts>,
    /// One rotation at a time. A rotation waits until all nodes have its key, and a second one would be refused.
    rotations: Arc<Semaphore>,
    /// One key is made at a time, because it takes a whole core.
    minting: Arc<Semaphore>,
    spare_keys: SpareKeys,
}

impl Deref for KeyService {
    type Target = KeyServiceParts;

    fn deref(&self) -> &KeyServiceParts {
        &self.parts
    }
}

impl KeyService {
    /// Builds the service.
    pub fn new(parts: KeyServiceParts) -> Self {
        Self {
            parts: OpaqueArc::new(parts),
            rotations: Arc::new(Semaphore::new(1)),
            minting: Arc::new(Semaphore::new(1)),
            spare_keys: SpareKeys::default(),
        }
    }

    /// Adds keys to the set, and activates them unless they are to be pre-published.
    ///
    /// # Errors
    /// `tenant_not_found`, `issuer_mode_global`, `rotation_pending`, `validation_failed`, and the cluster's
    /// refusals. When the activation fails after a key was added, a leader's job finishes it.
    pub async fn rotate_keys(
        &self,
        context: &WriteContext,
        set: KeySet,
        rotation: RotationOptions,
    ) -> Result<FinishedRotation> {
        self.rotate_to(context, set, rotation, None).await
    }

    /// Rotates to `imported`, whose algorithm `rotation` must name, or else to new keys.
    async fn rotate_to(
        &self,
        context: &WriteContext,
        set: KeySet,
        rotation: RotationOptions,
        imported: Option<&NewKey>,
    ) -> Result<FinishedRotation> {
        match &set {
            KeySet::Global => context.principal.rights.check_installation()?,
            KeySet::Tenant(slug) => context.principal.rights.check_tenant(slug)?,
        }
        // Tenants' admins form no queue, so that they cannot delay a rotation of the global keys.
        let patience = if context.principal.rights.own_tenant().is_some() { Duration::ZERO } else { TURN };
        let turn = tokio::time::timeout(patience, self.rotations.acquire()).await;
        let Ok(Ok(_permit)) = turn else {
            return Err(self.writer.busy());
        };
        let view = self.plane.view();
        // Under the permit, so that two imports of one key cannot both pass.
        if let Some(key) = imported {
            check_in_no_other_set(&view, &set, key)?;
        }
        let ring = view.keys(&set);
        let mut algs = match (rotation.alg, ring) {
            (Some(alg), _) => vec![alg],
            (None, Some(ring)) if !ring.is_empty() => {
                // The first key of an algorithm verifies tokens while it waits, and may be stolen too.
                let is_urgent = rotation.activate == ActivationTime::Now;
                let is_replaced =
                    |alg: &Alg| ring.active(*alg).is_some() || (is_urgent && ring.next(*alg).is_some());
                Alg::ALL.into_iter().filter(is_replaced).collect()
            }
            // The state machine says why there is nothing to rotate.
            (None, _) => vec![Alg::EdDsa],
        };
        // The first one comes last, so that its outcome is the answer.
        algs.reverse();
        if let Some(pending) = algs.last().and_then(|alg| ring?.next(*alg))
            && rotation.activate == ActivationTime::WhenVisible
            && !self.writer.was_done(context)
        {
            return Err(refusals::from_reject(Reject::RotationPending { kid: pending.kid.clone() }));
        }
        let added = self
            .add_keys(context, &set, &algs, &rotation, self.grace_of(&view, &set, &rotation), imported)
            .await?;
        let Some(last) = added.last().cloned() else { return Err(Error::internal("no key was rotated")) };
        let (replayed, index) = (last.replayed, last.index);
        let mut answer = rotated(last)?;
        if replayed {
            return self.as_it_is_now(&set, answer);
        }
        if rotation.activate == ActivationTime::Now || rotation.prepublish_seconds > 0 {
            return Ok(answer);
        }
        self.plane.node().wait_applied_everywhere(index, VISIBLE_WITHIN).await;
        for added in added {
            let command = Command::ActivateKey { set: set.clone(), kid: rotated(added)?.key.kid.clone() };
            // Without the caller's idempotency key, which belongs to the first command.
            match self.writer.propose(&origin(context), command).await {
                Ok(activated) => answer = rotated(activated)?,
                // The rotation is in the log, and another leader finishes it. An answer that says "nothing was written"
                // would make the caller rotate again.
                Err(
                    ProposeError::NotLeader { .. } | ProposeError::Unavailable | ProposeError::OutcomeUnknown,
                ) => return self.as_it_is_now(&set, answer),
                Err(error) => return Err(self.writer.refused(error)),
            }
        }
        Ok(answer)
    }

    /// Adds a new key of each algorithm to the set. The last one decides about the request.
    async fn add_keys(
        &self,
        context: &WriteContext,
        set: &KeySet,
        algs: &[Alg],
        rotation: &RotationOptions,
        grace_seconds: u32,
        imported: Option<&NewKey>,
    ) -> Result<Vec<AppliedWrite>> {
        let tenant = match set {
            KeySet::Global => None,
            KeySet::Tenant(slug) => Some(slug),
        };
        // Making a key can fail on a busy node, and must not leave half of the rotation done.
        let mut keys = Vec::new();
        for alg in algs {
            keys.push(match imported {
                Some(key) => key.clone(),
                None => self.mint_key(tenant, *alg).await?,
            });
        }
        let mut added = Vec::new();
        for (i, key) in keys.into_iter().enumerate() {
            let alg = key.alg;
            let command = Command::RotateKeys {
                set: set.clone(),
                key,
                grace_seconds,
                prepublish_seconds: rotation.prepublish_seconds,
                activate_now: rotation.activate == ActivationTime::Now,
            };
            let is_last = i + 1 == algs.len();
            let written = if is_last {
                self.writer.write(context, command).await
            } else {
                self.writer.write(&context.for_part(alg.as_str()), command).await
            };
            match written {
                Ok(written) => added.push(written),
                // An earlier rotation is about to replace this one.
                Err(ProposeError::Rejected(Reject::RotationPending { .. })) if !is_last => {}
                // Some keys are in the log, so it would be wrong to say that nothing was written.
                Err(ProposeError::NotLeader { .. } | ProposeError::Unavailable) if !added.is_empty() => {
                    return Err(self.writer.refused(ProposeError::OutcomeUnknown));
                }
                Err(error) => return Err(self.writer.refused(error)),
            }
        }
        Ok(added)
    }

    /// Seconds that a replaced key stays published.
    fn grace_of(&self, view: &View, set: &KeySet, rotation: &RotationOptions) -> u32 {
        let given = rotation.grace_seconds.or(self.grace_seconds);
        given.unwrap_or_else(|| match rotation.activate {
            ActivationTime::Now => REPLACED_AT_ONCE_SECONDS,
            ActivationTime::WhenVisible => {
                let signed = view.tenants().values().filter(|entry| view.signing_set(entry) == *set);
                let lives = signed.map(|entry| self.lifetimes.longest_access_of(entry));
                let longest = lives.max().unwrap_or_default().max(self.lifetimes.access);
                u32::try_from(longest.as_secs()).unwrap_or(u32::MAX).saturating_add(MARGIN_SECONDS)
            }
        })
    }

    /// The result of a repeated request, with the current state of its key. The leader's job activates the key if that
    /// is still to be done.
    fn as_it_is_now(&self, set: &KeySet, rotated: FinishedRotation) -> Result<FinishedRotation> {
        let view = self.plane.view();
        let ring = view.keys(set).ok_or_else(|| Error::new(Code::TenantNotFound))?;
        let key = ring.get(rotated.key.kid.as_str()).cloned().unwrap_or(rotated.key);
        let mut retiring: Vec<_> = ring.retiring().cloned().collect();
        retiring.sort_by_key(|old| old.alg != key.alg);
        Ok(FinishedRotation { key, retiring, index: rotated.index })
    }

    /// Stores the fingerprints of this node's master keys on its disk, once the secrets in the control plane and in the
    /// global database show that they are the cluster's keys. If the database is down, a later run does it.
    ///
    /// # Errors
    /// When the disk cannot be written.
    pub async fn keep_master_keys(&self) -> Result<()> {
        if self.plane.node().master_keys_recorded() {
            return Ok(());
        }
        if !self.sealing.secondary_ids().is_empty() {
            // Until then the disk names the former keys, so the node does not start without them.
            if self.sealing.is_resealed(&self.plane.view()) {
                self.plane.node().record_new_master_keys().await.map_err(Error::internal)?;
            }
            return Ok(());
        }
        if !self.sealing.sealed_all_of(&self.plane.view()) {
            return Ok(());
        }
        if let Some(global) = self.stores.pools().global()
            && global.is_sealed_with_another_key(&self.sealing.secretbox_ids()).await.unwrap_or(true)
        {
            return Ok(());
        }
        self.plane.node().record_master_keys().await.map_err(Error::internal)
    }

    /// The leader's job for signing keys: creates missing ones, activates waiting ones, and retires old ones. Does
    /// nothing on other nodes. Idempotent.
    ///
    /// # Errors
    /// The first error; the next run tries again.
    pub async fn tend_keys(&self, now: Timestamp) -> Result<()> {
        if self.plane.node().check_writable().is_err() {
            self.spare_keys.clear();
            return Ok(());
        }
        let system = WriteOrigin::system("job-keys");
        self.make_missing_keys(&system).await?;
        let view = self.plane.view();
        let mut due = view.pending_activations();
        due.retain(|(key, activation)| signs_from(&view, key, activation) <= now);
        self.finish_activations(&system, view.applied_index(), due.into_iter().map(|(key, _)| key)).await?;
        for keys in view.due_retirements(now).chunks(RETIRED_AT_ONCE) {
            let command = Command::RetireKeys { keys: keys.to_vec() };
            self.writer.propose(&system, command).await.map_err(|e| self.writer.refused(e))?;
        }
        self.make_spare_key();
        Ok(())
    }

    /// Creates keys for chosen algorithms that have none. The first global keys sign at once, because nothing can be
    /// signed without them. Keys of a tenant are added by an ordinary rotation, so that every node has them before they
    /// sign.
    async fn make_missing_keys(&self, system: &WriteOrigin) -> Result<()> {
        let view = self.plane.view();
        if view.formation().is_none() {
            return Ok(());
        }
        let missing = view.missing_keys(MADE_AT_ONCE).into_iter();
        for (set, alg) in missing.filter(|(_, alg)| known_to_all(*alg, view.format())) {
            let command = match set {
                KeySet::Global => Command::EnsureGlobalKeys { keys: vec![self.mint_key(None, alg).await?] },
                KeySet::Tenant(slug) => Command::RotateKeys {
                    key: self.mint_key(Some(&slug), alg).await?,
                    grace_seconds: self.grace_of(
                        &view,
                        &KeySet::Tenant(slug.clone()),
                        &RotationOptions::default(),
                    ),
                    set: KeySet::Tenant(slug),
                    prepublish_seconds: 0,
                    activate_now: false,
                },
            };
            match self.writer.propose(system, command).await {
                // The key was made in the meantime, or is no longer needed.
                Ok(_)
                | Err(ProposeError::Rejected(
                    Reject::RotationPending { .. } | Reject::TenantNotFound | Reject::IssuerModeGlobal,
                )) => {}
                Err(error) => return Err(self.writer.refused(error)),
            }
        }
        Ok(())
    }

    /// Activates keys that an earlier leader or a failed request left waiting. All nodes get the same time to receive
    /// the keys as in a request, because a new leader does not know what they have.
    async fn finish_activations(
        &self,
        system: &WriteOrigin,
        index: u64,
        keys: impl ExactSizeIterator<Item = KeyRef>,
    ) -> Result<()> {
        if keys.len() == 0 {
            return Ok(());
        }
        // A running request may be about to activate the key itself.
        let Ok(_permit) = self.rotations.try_acquire() else { return Ok(()) };
        self.plane.node().wait_applied_everywhere(index, VISIBLE_WITHIN).await;
        for key in keys {
            self.finish_activation(system, key).await?;
        }
        Ok(())
    }

    async fn finish_activation(&self, system: &WriteOrigin, key: KeyRef) -> Result<()> {
        let command = Command::ActivateKey { set: key.set, kid: key.kid };
        match self.writer.propose(system, command).await {
            // The key was deleted or activated in the meantime.
            Ok(_) | Err(ProposeError::Rejected(Reject::KeyNotFound | Reject::TenantNotFound)) => Ok(()),
            Err(error) => Err(self.writer.refused(error)),
        }
    }

    /// A new signing key: a spare one, if there is one. An RSA key takes a good part of a second, so keys are made on a
    /// blocking thread, one at a time.
    ///
    /// # Errors
    /// `node_failed` when the active key is sealed with another master key than this node's, because no other node
    /// could open the new one; `upgrade_pending` for an algorithm that a member of the cluster does not know; `busy`.
    pub(super) async fn mint_key(&self, tenant: Option<&Slug>, alg: Alg) -> Result<NewKey> {
        self.check_may_seal(alg)?;
        let mut spare = self.spare_keys.take(alg);
        let permit = if spare.is_some() {
            None
        } else {
            let turn = tokio::time::timeout(TURN, Arc::clone(&self.minting).acquire_owned()).await;
            let Ok(Ok(permit)) = turn else {
                return Err(self.writer.busy());
            };
            // It may have been made while this waited.
            spare = self.spare_keys.take(alg);
            Some(permit)
        };
        let (sealing, tenant) = (self.sealing.clone(), tenant.cloned());
        let minted = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            let key = spare.map_or_else(|| sealing.new_private_key(alg), Ok)?;
            sealing.seal_key(tenant.as_ref(), key)
        });
        minted.await.map_err(Error::internal)?.map_err(refusals::from_seal_failure)
    }

    /// Whether every other node could use a key of this algorithm that this node seals.
    fn check_may_seal(&self, alg: Alg) -> Result<()> {
        let view = self.plane.view();
        if self.sealing.is_foreign_to(&view) {
            return Err(Error::fatal("keys are sealed with another SIGNING_MASTER_KEY than this node's")
                .detail("this node does not open the cluster's keys and makes none; see its /readyz"));
        }
        check_known_to_all(alg, view.format())
    }
}

/// When a waiting key may start to sign. A pre-published key waits longer: a relying party may have cached a JWKS from
/// the slowest node just before that node got the key.
fn signs_from(view: &View, key: &KeyRef, activation: &Activation) -> Timestamp {
    let known = view.keys(&key.set).and_then(|ring| ring.get(key.kid.as_str()));
    let prepublished = known.is_some_and(|key| key.created_at < activation.not_before);
    activation.not_before.plus(if prepublished { VISIBLE_WITHIN } else { Duration::ZERO })
}

/// Whether every member of a cluster with this format can verify `alg`. Before [`OIDC_FORMAT`] there was only EdDSA.
fn known_to_all(alg: Alg, format: u16) -> bool {
    alg == Alg::EdDsa || format >= OIDC_FORMAT
}

/// # Errors
/// `upgrade_pending` for an algorithm that a member of the cluster does not know.
pub(super) fn check_known_to_all(alg: Alg, format: u16) -> Result<()> {
    if known_to_all(alg, format) {
        Ok(())
    } else {
        Err(refusals::from_reject(Reject::UpgradePending { needed: OIDC_FORMAT, format }))
    }
}

fn rotated(written: AppliedWrite) -> Result<FinishedRotation> {
    match written.outcome {
        Outcome::Keys { key: Some(key), mut retiring } => {
            // The key that it replaces comes first.
            retiring.sort_by_key(|old| old.alg != key.alg);
            Ok(FinishedRotation { key, retiring, index: written.index })
        }
        other => Err(unexpected(&other)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A node of an older release verifies only EdDSA, so it would refuse tokens with other algorithms.
    #[test]
    fn other_algorithms_wait_for_the_upgrade_of_every_node() {
        for format in [OIDC_FORMAT - 1, OIDC_FORMAT] {
            for alg in Alg::ALL {
                let code = check_known_to_all(alg, format).map_err(|error| error.code());
                let waits = alg != Alg::EdDsa && format < OIDC_FORMAT;
                assert_eq!(code, if waits { Err(Code::UpgradePending) } else { Ok(()) }, "{alg:?} {format}");
            }
        }
    }
}
