//! Admits the listeners of a node, within limits of their own.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use hellojohn_control::Slug;
use hellojohn_domain::runtime::shared_limit::SharedLimit;
use tokio_util::sync::CancellationToken;

use super::fan_out::TenantFanOut;
use super::{EventFeed, EventStart, lock};
use crate::request::limits::network;
use crate::tokens::authenticator::Authenticator;
use crate::{Code, Error, Result};

/// Sockets whose token is not accepted yet.
const WAITING: usize = 512;
const WAITING_OF_NETWORK: usize = 64;
const LISTENERS_OF_USER: usize = 32;

/// The listeners of this node.
#[derive(Debug)]
pub struct ListenerHub {
    pub(super) feed: EventFeed,
    pub(super) authenticator: Authenticator,
    pub(super) leaving: CancellationToken,
    pub(super) places: SharedLimit,
    pub(super) places_of_user: usize,
    /// The network of each waiting socket.
    waiting: Mutex<Vec<[u8; 9]>>,
    tenants: Mutex<HashMap<Slug, Weak<TenantFanOut>>>,
}

/// The place of a socket until its token is accepted.
#[derive(Debug)]
pub struct WaitingSocket {
    pub(super) hub: Arc<ListenerHub>,
    pub(super) ip: IpAddr,
    network: [u8; 9],
}

impl ListenerHub {
    /// `leaving` ends all listeners, so that they move to other nodes.
    pub fn new(
        feed: EventFeed,
        authenticator: Authenticator,
        places: usize,
        leaving: CancellationToken,
    ) -> Self {
        metrics::gauge!("hellojohn_event_listeners_limit").set(places as f64);
        // The reserve is a part of `places`, because the limit on open files may allow no more.
        let reserve = places / 10;
        Self {
            feed,
            authenticator,
            leaving,
            places: SharedLimit::new(places - reserve, reserve),
            places_of_user: LISTENERS_OF_USER.min(places.div_ceil(2)),
            waiting: Mutex::default(),
            tenants: Mutex::default(),
        }
    }

    /// Lets a socket wait for its token.
    ///
    /// # Errors
    /// `busy`.
    pub fn admit(self: &Arc<Self>, ip: IpAddr) -> Result<WaitingSocket> {
        let network = network(ip);
        let mut waiting = lock(&self.waiting);
        if self.leaving.is_cancelled()
            || waiting.len() >= WAITING
            || waiting.iter().filter(|other| **other == network).count() >= WAITING_OF_NETWORK
        {
            return Err(Error::busy(Duration::from_secs(1)));
        }
        waiting.push(network);
        Ok(WaitingSocket { hub: Arc::clone(self), ip, network })
    }

    /// The tenant's reader. It passes on every event that is numbered after this call.
    pub(super) async fn fan_out(&self, slug: &Slug) -> Result<Arc<TenantFanOut>> {
        let running = lock(&self.tenants).get(slug).and_then(Weak::upgrade);
        if let Some(running) = running {
            return Ok(running);
        }
        let entry = self.feed.0.stores.view().tenant(slug).cloned().ok_or(Code::TenantNotFound)?;
        let cursor = self.feed.read(&entry.tenant, EventStart::Now, 1).await?.cursor;
        let mut tenants = lock(&self.tenants);
        let running = tenants.get(slug).and_then(Weak::upgrade);
        let running =
            running.unwrap_or_else(|| Arc::new(TenantFanOut::start(self.feed.clone(), entry, cursor)));
        tenants.retain(|_, other| other.strong_count() > 0);
        tenants.insert(slug.clone(), Arc::downgrade(&running));
        Ok(running)
    }
}

impl Drop for WaitingSocket {
    fn drop(&mut self) {
        let mut waiting = lock(&self.hub.waiting);
        if let Some(index) = waiting.iter().position(|other| *other == self.network) {
            waiting.swap_remove(index);
        }
    }
}
