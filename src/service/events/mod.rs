//! Events: facts about a tenant that other programs follow.
//!
//! A transaction writes its events as pending rows, and takes no lock for that. The job in `numbering` gives the committed
//! ones their order. `reading` follows that order with a cursor.

mod fan_out;
mod hub;
mod listener;
mod numbering;
mod reading;
mod switching_off;
pub mod webhooks;

use std::collections::HashMap;
use std::sync::Mutex;

use hellojohn_control::Slug;
use hellojohn_domain::runtime::mutex::lock;
use hellojohn_domain::runtime::opaque_arc::OpaqueArc;
use hellojohn_tasks::KeyedTasks;
use tokio::sync::{Semaphore, watch};
use tokio_util::sync::CancellationToken;

pub use self::fan_out::ListenerSignal;
pub use self::hub::{ListenerHub, WaitingSocket};
pub use self::listener::{ListenerEnd, SessionListener};
use self::numbering::NumberingState;
pub use self::reading::{EventPage, EventStart};
pub(crate) use self::switching_off::{close_unused_streams, has_events};
use crate::user_store::UserStores;

/// The events of all tenants. Cheap to clone.
#[derive(Debug, Clone)]
pub struct EventFeed(OpaqueArc<FeedParts>);

#[derive(Debug)]
struct FeedParts {
    stores: UserStores,
    stop: CancellationToken,
    /// The number of the last event of each tenant that somebody watches.
    ends: Mutex<HashMap<Slug, watch::Sender<i64>>>,
    numbering: Mutex<HashMap<Slug, NumberingState>>,
    numbering_tasks: KeyedTasks<Slug>,
    global_turns: Semaphore,
    long_polls: Semaphore,
}

impl EventFeed {
    /// `stop` ends the waits of readers.
    pub fn new(stores: UserStores, stop: CancellationToken) -> Self {
        Self(OpaqueArc::new(FeedParts {
            stores,
            stop,
            ends: Mutex::default(),
            numbering: Mutex::default(),
            numbering_tasks: KeyedTasks::default(),
            global_turns: Semaphore::new(numbering::GLOBAL_TURNS),
            long_polls: Semaphore::new(reading::LONG_POLLS),
        }))
    }

    /// Changes when the tenant may have new events, whichever node wrote them. Call it before reading.
    fn watch(&self, tenant: &Slug) -> watch::Receiver<i64> {
        lock(&self.0.ends).entry(tenant.clone()).or_default().subscribe()
    }

    fn watched_tenants(&self) -> Vec<Slug> {
        let mut ends = lock(&self.0.ends);
        ends.retain(|_, end| !end.is_closed());
        ends.keys().cloned().collect()
    }

    fn announce(&self, tenant: &Slug, seq: i64) {
        if let Some(end) = lock(&self.0.ends).get(tenant) {
            end.send_if_modified(|known| std::mem::replace(known, seq) != seq);
        }
    }
}
