//! This node's own state as a file: a backup that is taken while it runs.

use std::sync::Arc;
use std::time::Duration;

use hellojohn_tasks::TaskContext;
use tokio::sync::OwnedSemaphorePermit;

use super::ClusterService;
use crate::audit::{AdminAction, AdminEvent, Administrator};
use crate::{Error, Result};

/// When the caller may try again while another archive is being made.
const RETRY: Duration = Duration::from_secs(2);

/// An archive of the state of this node.
#[derive(Debug)]
pub struct SavedArchive {
    /// The log index that it reflects.
    pub index: u64,
    /// The file.
    pub bytes: Vec<u8>,
    /// Permit that must be held until the bytes are sent.
    pub turn: OwnedSemaphorePermit,
}

impl ClusterService {
    /// The state that this node has applied, as an archive. One at a time, because it is in memory as a whole.
    ///
    /// # Errors
    /// `busy` while another one is made or sent.
    pub async fn save_archive(&self, by: &Administrator) -> Result<SavedArchive> {
        // The file has the sealed keys of every tenant, so each one is audited.
        let event = AdminEvent::of_node(by, AdminAction::SaveSnapshot, self.plane.node().name());
        self.stores.audit_outcome(&event, self.saved().await).await
    }

    async fn saved(&self) -> Result<SavedArchive> {
        let turn = Arc::clone(&self.archives).try_acquire_owned();
        let turn = turn.map_err(|_| {
            Error::busy(RETRY)
                .detail("this node is making or sending another snapshot; try again when it is done")
        })?;
        let plane = self.plane.clone();
        // A caller that disconnects and tries again must not start a second one.
        let made = TaskContext::all_tenants()
            .spawn(async move { plane.node().archive().await.map(|archive| (archive, turn)) });
        let ((index, bytes), turn) = made.await.map_err(Error::internal)?.map_err(Error::internal)?;
        Ok(SavedArchive { index, bytes, turn })
    }
}
