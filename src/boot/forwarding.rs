//! Forwards writes from a follower to the leader over the peer connections, and answers forwarded ones.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::{BoxFuture, FutureExt as _};
use hellojohn_cluster::{ControlPlane, ForwardError, ForwardHandler, RpcFailure};
use hellojohn_http::server::forward::{ForwardedRequests, Forwarder, NotForwarded};
use hellojohn_tasks::TaskContext;
use tokio::runtime::Handle;

/// The way to the leader.
#[derive(Debug)]
pub(super) struct Outbound(pub(super) ControlPlane);

impl Forwarder for Outbound {
    fn forward<'a>(
        &'a self,
        leader: &'a str,
        request: Bytes,
        within: Duration,
    ) -> BoxFuture<'a, Result<Bytes, NotForwarded>> {
        async move {
            self.0.node().forward(leader, request, within).await.map_err(|error| match error {
                ForwardError::NotSent(why) => NotForwarded::NotSent(why),
                ForwardError::Unknown(why) => NotForwarded::Unknown(why),
            })
        }
        .boxed()
    }
}

/// Answers forwarded requests on the threads of the product; those of the control plane are for heartbeats.
pub(super) struct Answering {
    pub(super) inbound: ForwardedRequests,
    pub(super) product: Handle,
}

impl ForwardHandler for Answering {
    fn answer(&self, peer: &str, request: Bytes) -> BoxFuture<'static, Result<Bytes, RpcFailure>> {
        let work = match self.inbound.answer(request) {
            Ok(work) => work,
            Err(detail) => {
                tracing::warn!(peer, detail, "a forwarded request cannot be read");
                return std::future::ready(Err(RpcFailure::BadRequest { detail })).boxed();
            }
        };
        // The peer may stop waiting. The write may then still happen, as with any caller that disconnects.
        let task = AbortOnDrop(self.product.spawn(TaskContext::all_tenants().enter(work)));
        task.boxed()
    }
}

/// A task that is aborted when nobody waits for it, so that none is left when the process stops.
struct AbortOnDrop(tokio::task::JoinHandle<Bytes>);

impl Drop for AbortOnDrop {
    fn drop(&mut self) {
        self.0.abort();
    }
}

impl Future for AbortOnDrop {
    type Output = Result<Bytes, RpcFailure>;

    fn poll(
        mut self: std::pin::Pin<&mut Self>,
        context: &mut std::task::Context<'_>,
    ) -> std::task::Poll<Self::Output> {
        self.0.poll_unpin(context).map_err(|error| RpcFailure::Internal { detail: error.to_string() })
    }
}

/// The way to the leader, if this node passes writes on.
pub(super) fn outbound(forwards: bool, plane: &ControlPlane) -> Option<Arc<dyn Forwarder>> {
    forwards.then(|| Arc::new(Outbound(plane.clone())) as Arc<dyn Forwarder>)
}
