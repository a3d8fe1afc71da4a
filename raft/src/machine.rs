//! openraft's state machine around the pure one: applies entries, builds and installs snapshots, publishes
//! views. Applying changes memory only; the log and the snapshots are on disk.

mod snapshots;
mod views;

pub use snapshots::{SnapshotWriter, ViewSnapshotBuilder};
pub(crate) use views::AppliedState;
pub use views::Views;

use std::io::Cursor;
use std::sync::Arc;
use std::time::Instant;

use hellojohn_control::{Image, Issuer};
use openraft::storage::RaftStateMachine;

use crate::background::ThreadPriority;
use crate::replica::Replica;
use crate::types::{
    Applied, Entry, LogId, Snapshot, SnapshotMeta, StorageError, StorageIOError, StoredMembership, TypeConfig,
};
use snapshots::{decode, load_newest};

/// A state is kept after every so many entries, the same ones on all nodes, so that nodes can be compared
/// while they are at different entries.
const CHECKPOINT_INTERVAL: u64 = 256;

#[derive(Debug)]
pub struct StateMachine {
    replica: Replica,
    views: Views,
    /// Identifies this machine among those that publish to `views`.
    number: u64,
    writer: SnapshotWriter,
}

impl StateMachine {
    /// Starts from the newest valid snapshot, or empty; publishes to `views` from then on.
    ///
    /// # Errors
    /// A snapshot that is there but cannot be used is an error, never an empty state.
    pub fn open(issuer: Issuer, writer: SnapshotWriter, views: Views) -> Result<Self, StorageError> {
        let number = views.register_machine();
        let mut shell = Self { replica: Replica::new(issuer), views, number, writer };
        if let Some((meta, payload)) = load_newest(&shell.writer.store)?.snapshot {
            shell.install(&meta, decode(&meta, &payload)?)?;
        }
        Ok(shell)
    }

    /// The last entry that the state contains.
    pub fn last_applied(&self) -> Option<LogId> {
        self.replica.last_applied()
    }

    fn install(&mut self, meta: &SnapshotMeta, image: Image) -> Result<(), StorageError> {
        let installed = self.replica.install(meta, image);
        installed.map_err(|e| StorageIOError::read_snapshot(Some(meta.signature()), &e))?;
        // The states that were kept do not lead to this one.
        self.number = self.views.register_machine();
        self.publish();
        Ok(())
    }

    fn publish(&self) {
        self.views.publish(self.number, AppliedState::of(&self.replica));
    }
}

impl RaftStateMachine<TypeConfig> for StateMachine {
    type SnapshotBuilder = ViewSnapshotBuilder;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembership), StorageError> {
        Ok((self.replica.last_applied(), self.replica.membership().clone()))
    }

    async fn apply<I>(&mut self, entries: I) -> Result<Vec<Applied>, StorageError>
    where
        I: IntoIterator<Item = Entry> + openraft::OptionalSend,
        I::IntoIter: openraft::OptionalSend,
    {
        let mut results = Vec::new();
        for entry in entries {
            let started = Instant::now();
            let applied = self.replica.apply(&entry);
            metrics::histogram!("hellojohn_raft_apply_seconds").record(started.elapsed().as_secs_f64());
            results.push(applied.map_err(|e| StorageIOError::apply(entry.log_id, &e))?);
            if entry.log_id.index.is_multiple_of(CHECKPOINT_INTERVAL) {
                self.views.keep(self.number, AppliedState::of(&self.replica));
            }
        }
        // Published before the results are returned, so that a caller who learns of a write can read it here.
        self.publish();
        Ok(results)
    }

    async fn get_snapshot_builder(&mut self) -> ViewSnapshotBuilder {
        ViewSnapshotBuilder { applied: AppliedState::of(&self.replica), writer: self.writer.clone() }
    }

    async fn begin_receiving_snapshot(&mut self) -> Result<Box<Cursor<Vec<u8>>>, StorageError> {
        Ok(Box::new(Cursor::new(Vec::new())))
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta,
        snapshot: Box<Cursor<Vec<u8>>>,
    ) -> Result<(), StorageError> {
        let payload = snapshot.into_inner();
        let (writer, described) = (self.writer.clone(), meta.clone());
        let image = self
            .writer
            .off_thread(ThreadPriority::Normal, move || {
                // Decoded before it is saved: a snapshot that this node cannot read must not replace one that
                // it can.
                let image = decode(&described, &payload)?;
                writer.write(&described, &image, &payload, ThreadPriority::Normal)?;
                Ok(image)
            })
            .await?;
        self.install(meta, image)
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot>, StorageError> {
        let store = Arc::clone(&self.writer.store);
        let found = self.writer.off_thread(ThreadPriority::Normal, move || load_newest(&store)).await?;
        if found.passed_over {
            // The older one may end before the log begins. A follower would then be sent it again and again.
            tracing::warn!("the newest snapshot cannot be used; another is made in its place");
            match (
                self.writer.build(&AppliedState::of(&self.replica), ThreadPriority::Normal).await,
                &found.snapshot,
            ) {
                (Ok(made), _) => return Ok(Some(made)),
                (Err(error), None) => return Err(error),
                (Err(error), Some(_)) => {
                    tracing::error!(%error, "no snapshot could be made; the older one is given");
                }
            }
        }
        Ok(found.snapshot.map(|(meta, payload)| Snapshot { meta, snapshot: Box::new(Cursor::new(payload)) }))
    }
}
