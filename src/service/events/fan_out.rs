//! Reads a tenant's events once for all its listeners at this node, and passes them on by user.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use hellojohn_control::{Slug, TenantEntry};
use hellojohn_domain::events::{EventCursor, EventType, TenantEvent};
use hellojohn_tasks::TaskContext;
use tokio::sync::{Semaphore, broadcast};
use tokio::time::{sleep, timeout};
use tokio_util::task::AbortOnDropHandle;
use uuid::Uuid;

use super::{EventFeed, EventStart, lock};
use crate::Code;

const PAGE: usize = 500;
/// Signals that wait for a user's slowest listener.
const BACKLOG: usize = 16;
/// Sessions of a tenant that are checked at once. Logins need the other database connections.
const CHECKS: usize = 4;
/// Without news, a read after this time shows whether the database still answers.
const IDLE_READ: Duration = Duration::from_secs(10);
/// Failed reads in a row, after which listeners should try another node.
const FAILED_READS: u32 = 3;
/// These end no session, and listeners do not receive them.
const IGNORED: [EventType; 4] =
    [EventType::LoginFailed, EventType::LoginSucceeded, EventType::SessionStarted, EventType::TokenRefreshed];

/// Makes a listener check its session. It may carry an event of the user.
#[derive(Debug, Clone)]
pub struct ListenerSignal(pub(super) Option<Arc<TenantEvent>>);

type UserChannels = Mutex<HashMap<Uuid, broadcast::Sender<ListenerSignal>>>;

/// The tenant's listeners own it, so its task ends with the last of them.
#[derive(Debug)]
pub(super) struct TenantFanOut {
    users: Arc<UserChannels>,
    pub(super) checks: Semaphore,
    _task: AbortOnDropHandle<()>,
}

impl TenantFanOut {
    pub(super) fn start(feed: EventFeed, entry: Arc<TenantEntry>, cursor: EventCursor) -> Self {
        let users = Arc::<UserChannels>::default();
        let (channels, slug) = (Arc::clone(&users), entry.tenant.slug.clone());
        let task = TaskContext::all_tenants().spawn(async move {
            tokio::join!(
                follow_events(&feed, &slug, cursor, &channels),
                follow_view(&feed, entry, &channels)
            );
        });
        Self { users, checks: Semaphore::new(CHECKS), _task: AbortOnDropHandle::new(task) }
    }

    /// `None` if the user has `limit` listeners.
    pub(super) fn subscribe(&self, user: Uuid, limit: usize) -> Option<broadcast::Receiver<ListenerSignal>> {
        let mut users = lock(&self.users);
        if users.len() == users.capacity() {
            users.retain(|_, channel| channel.receiver_count() > 0);
        }
        let channel = users.entry(user).or_insert_with(|| broadcast::Sender::new(BACKLOG));
        (channel.receiver_count() < limit).then(|| channel.subscribe())
    }
}

async fn follow_events(feed: &EventFeed, slug: &Slug, cursor: EventCursor, users: &UserChannels) {
    let mut changes = feed.watch(slug);
    let (mut start, mut failures) = (EventStart::After(cursor), 0);
    loop {
        let tenant = feed.0.stores.view().tenant(slug).map(|entry| Arc::clone(&entry.tenant));
        let read = match tenant {
            Some(tenant) => Box::pin(feed.read(&tenant, start, PAGE)).await,
            None => Err(Code::TenantNotFound.into()),
        };
        match read {
            Ok(page) => {
                if start == EventStart::Now {
                    // Any session may have ended in the gap.
                    signal_all(users);
                }
                (start, failures) = (EventStart::After(page.cursor), 0);
                let is_last = page.events.len() < PAGE;
                page.events.into_iter().for_each(|event| signal_user(users, event));
                if is_last {
                    let _idle = timeout(IDLE_READ, changes.changed()).await;
                }
            }
            Err(error) if error.code() == Code::CursorExpired => start = EventStart::Now,
            Err(error) => {
                failures += 1;
                if failures == FAILED_READS {
                    tracing::warn!(tenant = %slug, ?error, "cannot read events; listeners must reconnect");
                }
                if failures >= FAILED_READS {
                    lock(users).clear();
                }
                let jitter = feed.0.stores.random_id().as_u64_pair().1 % 1000;
                sleep(Duration::from_millis(500 + jitter)).await;
            }
        }
    }
}

/// A change of the tenant or of a client can refuse a session without revoking it.
async fn follow_view(feed: &EventFeed, entry: Arc<TenantEntry>, users: &UserChannels) {
    let mut views = feed.0.stores.plane().node().views();
    let slug = entry.tenant.slug.clone();
    let mut known = Some(entry);
    loop {
        let entry = feed.0.stores.view().tenant(&slug).cloned();
        if entry.as_ref().map(Arc::as_ptr) != known.as_ref().map(Arc::as_ptr) {
            signal_all(users);
        }
        known = entry;
        if views.changed().await.is_err() {
            return;
        }
    }
}

fn signal_user(users: &UserChannels, event: TenantEvent) {
    let users = lock(users);
    if let Some(channel) = event.user_id.and_then(|user| users.get(&user))
        && !IGNORED.iter().any(|ignored| ignored.as_str() == event.type_name)
    {
        let _no_listener = channel.send(ListenerSignal(Some(Arc::new(event))));
    }
}

fn signal_all(users: &UserChannels) {
    lock(users).retain(|_, channel| channel.send(ListenerSignal(None)).is_ok());
}
