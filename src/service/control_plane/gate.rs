//! The leader gate in front of control-plane writes.

use futures::future::BoxFuture;
use hellojohn_store::Database;

use super::ControlPlaneService;
use crate::{Code, Error, LeaderGate, Result};

impl LeaderGate for ControlPlaneService {
    fn check(&self) -> Result<()> {
        self.plane.node().check_writable().map_err(|error| self.writer.refused(error))
    }

    fn let_in(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async {
            self.plane.node().wait_until_writable().await.map_err(|error| self.writer.refused(error))
        })
    }

    // This and `applied_index` take the whole view, because the cache of responses asks before a request has a context.
    fn check_knows(&self) -> Result<()> {
        // A restarting node applies older states first. The global keys are the first thing that a cluster writes, so
        // without them it knows nothing yet.
        if !self.plane.node().caught_up() || self.plane.whole_view().global_keys().is_empty() {
            return Err(
                Error::new(Code::ClusterNotFormed).detail("this node has not received the control plane yet")
            );
        }
        Ok(())
    }

    fn check_may_publish(&self) -> Result<()> {
        if self.stores.pools().global().is_some_and(Database::is_of_other_cluster) {
            let detail = "the global database belongs to another cluster than this node; see /readyz";
            return Err(Error::storage_unavailable("a refused cluster publishes no keys").detail(detail));
        }
        self.check_knows()
    }

    fn applied_index(&self) -> u64 {
        self.plane.whole_view().applied_index()
    }
}
