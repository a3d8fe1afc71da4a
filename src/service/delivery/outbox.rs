//! Sends the messages that wait in outboxes. What is sent is up to a [`MessageSender`]; all else is the same for every kind.
//!
//! An outbox is a table whose rows are written in the transaction of the change that they report. Every node sends what is
//! due. A sender takes messages for the time of a lease, so a node that dies leaves them to the others. Messages travel in
//! lanes, one for each receiver, with one batch at a time, so a receiver that hangs delays only its own messages. A
//! message that was not accepted is sent again, after growing pauses.

use std::collections::HashMap;
use std::fmt::Debug;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::StreamExt as _;
use hellojohn_control::{Slug, TenantEntry, Timestamp, View};
use hellojohn_domain::runtime::mutex::lock;
use hellojohn_domain::runtime::rng::{OsRng, bytes};
use hellojohn_domain::runtime::shared_limit::SharedLimit;
use hellojohn_store::Database;
use hellojohn_store::pg::delivery::outbox::{OutboxMessage, Taken};
use hellojohn_tasks::KeyedTasks;
use tokio::sync::Notify;

use crate::Result;
use crate::user_store::visits::BackgroundVisits;
use crate::user_store::{OutboxSignal, UserStores};

/// How long a stop waits for messages that are being sent.
const STOP: Duration = Duration::from_secs(5);
/// How often the tenants' own databases are visited while a run waits for the global one.
const OWN_DATABASES_EVERY: Duration = Duration::from_secs(1);
/// How often the metrics of waiting messages are updated.
const FIGURES_EVERY: Duration = Duration::from_secs(30);
/// How often a lane logs that its receiver's limits are reached. A limit opens and closes with every message.
const LIMIT_LOGGED_EVERY: Duration = Duration::from_mins(10);
/// Lanes beyond [`MessageSender::LANES`], for tenants that have no busy lane.
const LANES_IN_RESERVE: usize = 8;

/// A kind of message: who gets it, how it is sent, and what is logged.
pub trait MessageSender: Debug + Send + Sync + Sized + 'static {
    /// What waits in the outbox.
    type Message: OutboxMessage;
    /// What is needed to reach a receiver.
    type Receiver: Debug + Send + Sync + 'static;

    /// Lanes that send at the same time.
    const LANES: usize = 32;
    /// Limits and pauses.
    const PACE: Pace;
    /// Metrics of the number of waiting messages, and of the age of the oldest in seconds.
    const FIGURES: [&'static str; 2];

    /// Set after a commit that has written messages.
    fn signal<'a>(&'a self, stores: &'a UserStores) -> &'a Arc<OutboxSignal>;

    /// The lanes with messages that are due in `database`.
    fn lanes(
        &self,
        stores: &UserStores,
        view: &View,
        database: &Database,
    ) -> impl Future<Output = Result<Vec<Lane<Self>>>> + Send;

    /// How many messages are taken together, and how many of them are sent at the same time.
    fn batch_size(_to: &Self::Receiver) -> (u32, usize) {
        (Self::PACE.batch, Self::PACE.at_once)
    }

    /// Sends one message.
    ///
    /// # Errors
    /// Why it was not accepted.
    fn send(
        &self,
        stores: &UserStores,
        view: &View,
        to: &Self::Receiver,
        message: &Taken<Self::Message>,
    ) -> impl Future<Output = std::result::Result<(), Failure>> + Send;

    /// Keeps the result of an attempt for administrators, before the message is removed or postponed.
    fn note_attempt(
        _database: &Database,
        _message: &Taken<Self::Message>,
        _failure: Option<&Failure>,
        _now: Timestamp,
    ) -> impl Future<Output = Result<()>> + Send {
        std::future::ready(Ok(()))
    }

    /// The pause after this attempt, if it is not the doubling one of [`Pace`].
    fn scheduled_pause(_message: &Taken<Self::Message>) -> Option<Duration> {
        None
    }

    /// When a message is too old to be sent again.
    fn expires_at(message: &Taken<Self::Message>) -> Timestamp;

    /// Removes a message that is given up.
    fn give_up(
        database: &Database,
        message: &Taken<Self::Message>,
        reason: &'static str,
        now: Timestamp,
    ) -> impl Future<Output = Result<bool>> + Send;

    /// Makes a message due again after [`Failure::Deferred`]. Otherwise it waits for the end of its lease.
    fn put_back(
        _database: &Database,
        _message: &Taken<Self::Message>,
    ) -> impl Future<Output = Result<()>> + Send {
        std::future::ready(Ok(()))
    }

    /// Lets all messages of a lane rest until `until`, because its receiver does not answer. Returns whether it did.
    fn rest(
        _database: &Database,
        _lane: &Lane<Self>,
        _now: Timestamp,
        _until: Timestamp,
    ) -> impl Future<Output = Result<bool>> + Send {
        std::future::ready(Ok(false))
    }

    /// Counts an outcome, and logs a message that was given up. `retried`: it is sent again.
    fn record(message: &Taken<Self::Message>, outcome: &'static str);

    /// Logs that a lane has a new problem, or none any more.
    fn log_problem(lane: &Lane<Self>, problem: Option<&str>);

    /// Logs that a whole batch got [`Failure::Deferred`].
    fn log_reached_limit(_lane: &Lane<Self>) {}
}

/// Limits for sending.
#[derive(Debug)]
pub struct Pace {
    /// Messages of a lane that are taken together.
    pub batch: u32,
    /// Messages of a lane that are sent at the same time.
    pub at_once: usize,
    /// How long taken messages are kept from other senders. Must be longer than a batch can take.
    pub lease: Duration,
    /// First pause before a message is sent again; it doubles each time.
    pub first_pause: Duration,
    /// Longest pause. A receiver that comes back gets its messages at most about this much later.
    pub longest_pause: Duration,
    /// How often a receiver may refuse a message. One that cannot be reached may be away until the message expires.
    pub max_refusals: u32,
    /// The outcome of a message that was accepted, and of one that was refused too often.
    pub outcomes: [&'static str; 2],
}

/// Messages to one receiver.
#[derive(Debug)]
pub struct Lane<S: MessageSender> {
    /// Names the receiver.
    pub name: String,
    /// Whose share of the lanes it uses. `None` for the installation's mail server, which never waits for a place.
    pub tenant: Option<Slug>,
    /// Which messages they are.
    pub recipients: <S::Message as OutboxMessage>::Recipients,
    /// What is needed to reach it.
    pub receiver: S::Receiver,
}

impl<S: MessageSender<Message: OutboxMessage<Recipients = String>>> Lane<S> {
    /// A lane for each of these tenants, unless `database` has only a copy of its messages or those of a deleted tenant with its slug.
    pub(crate) async fn of_tenants(
        stores: &UserStores,
        view: &View,
        database: &Database,
        slugs: Vec<String>,
        receiver: impl Fn(&Arc<TenantEntry>) -> S::Receiver,
    ) -> Vec<Self> {
        let mut lanes = Vec::new();
        for slug in slugs {
            let Some(entry) = Slug::parse(&slug).ok().and_then(|slug| view.tenant(&slug)) else { continue };
            if !stores.is_copy_of_move(database, &entry.tenant)
                && stores.check_generation(database, &entry.tenant).await.is_ok()
            {
                let tenant = Some(entry.tenant.slug.clone());
                lanes.push(Self { name: slug.clone(), tenant, recipients: slug, receiver: receiver(entry) });
            }
        }
        lanes
    }
}

/// Why a message was not accepted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Failure {
    /// It need not be sent any more, for this reason.
    Obsolete(&'static str),
    /// The receiver will never accept it. The reason is stored.
    Rejected(&'static str, String),
    /// The receiver did not accept it this time.
    Refused(String),
    /// The receiver did not answer. The rest of the batch is not sent.
    Unreachable(String),
    /// It cannot be sent now, for a reason that has nothing to do with the receiver.
    Unusable(String),
    /// The sender has replaced it by its parts, and counted them. Those that wait are due at once.
    Divided,
    /// It was not tried, because the receiver's limits are reached.
    Deferred,
}

impl Failure {
    /// What is wrong with the lane, if anything is.
    fn problem(&self) -> Option<&str> {
        match self {
            Self::Obsolete(_) | Self::Divided | Self::Deferred => None,
            Self::Rejected(_, why) | Self::Refused(why) | Self::Unreachable(why) | Self::Unusable(why) => {
                Some(why)
            }
        }
    }
}

/// The outboxes of all databases, for one kind of message. Cheap to clone.
#[derive(Debug)]
pub struct Outbox<S>(Arc<OutboxParts<S>>);

/// A database (`None`: the global one) and the name of a lane in it.
type LaneId = (Option<Slug>, String);

#[derive(Debug)]
struct OutboxParts<S> {
    sender: S,
    stores: UserStores,
    visits: Arc<BackgroundVisits>,
    /// Lanes with a batch under way.
    batches: KeyedTasks<LaneId>,
    places: SharedLimit,
    /// The last problem of each lane, so that it is logged once.
    problems: Mutex<HashMap<LaneId, String>>,
    /// When each lane has logged a reached limit, if that was lately.
    limits_logged_at: Mutex<HashMap<LaneId, Timestamp>>,
    /// When the metrics were last updated.
    figures_at: Mutex<Timestamp>,
}

impl<S> Clone for Outbox<S> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<S: MessageSender> Outbox<S> {
    /// The outboxes in `stores`, emptied by `sender`.
    pub fn new(stores: UserStores, sender: S) -> Self {
        Self(Arc::new(OutboxParts {
            sender,
            stores,
            visits: Arc::default(),
            batches: KeyedTasks::default(),
            places: SharedLimit::new(S::LANES, LANES_IN_RESERVE),
            problems: Mutex::default(),
            limits_logged_at: Mutex::default(),
            figures_at: Mutex::default(),
        }))
    }

    pub(super) fn sender(&self) -> &S {
        &self.0.sender
    }

    /// Wakes the job after a message was written.
    pub fn wake(&self) -> Arc<Notify> {
        self.signal().wake()
    }

    fn signal(&self) -> &Arc<OutboxSignal> {
        self.0.sender.signal(&self.0.stores)
    }

    /// Takes what is due in every free lane and sends it in the background.
    ///
    /// # Errors
    /// The error of the global database. The tenants' own databases are visited in the background.
    pub async fn tend(&self) -> Result<()> {
        self.visit_own_databases();
        let Some(global) = self.0.stores.pools().global() else { return Ok(()) };
        let view = self.0.stores.view();
        let mut tending = Box::pin(self.tend_database(&view, None, global));
        loop {
            if let Ok(result) = tokio::time::timeout(OWN_DATABASES_EVERY, &mut tending).await {
                return result;
            }
            self.visit_own_databases();
        }
    }

    fn visit_own_databases(&self) {
        let owners = self.signal().own_databases().clone();
        for owner in owners {
            let outbox = self.clone();
            self.0
                .visits
                .start(owner.clone(), move || Box::pin(outbox.clone().tend_own_database(owner.clone())));
        }
    }

    async fn tend_own_database(self, owner: Slug) -> Result<()> {
        let Some(database) = self.0.stores.own_database(&owner)? else {
            self.signal().own_databases().remove(&owner);
            return Ok(());
        };
        let view = self.0.stores.view();
        self.tend_database(&view, Some(&owner), &database).await
    }

    /// The leader's job. Makes the next [`Self::tend`] look into the databases of all tenants, for messages that another
    /// node left there when it stopped.
    pub fn look_everywhere(&self) {
        let view = self.0.stores.view();
        let own = view.tenants().iter().filter(|(_, entry)| entry.tenant.settings.user_store.is_some());
        self.signal().own_databases().extend(own.map(|(slug, _)| slug.clone()));
        self.wake().notify_one();
    }

    /// Waits a while for messages that are being sent. Others are sent again when their lease ends.
    pub async fn shutdown(&self) {
        let ended = async {
            // First, because visits start batches.
            self.0.visits.shutdown().await;
            self.0.batches.shutdown().await;
        };
        if tokio::time::timeout(STOP, ended).await.is_err() {
            tracing::info!("messages were being sent at shutdown; they will be sent again");
        }
    }

    async fn tend_database(&self, view: &Arc<View>, owner: Option<&Slug>, database: &Database) -> Result<()> {
        let (stores, signal) = (&self.0.stores, self.signal());
        if owner.is_none() {
            self.update_figures(database).await?;
        }
        for lane in self.0.sender.lanes(stores, view, database).await? {
            // All lanes of a database count for its owner, who can write any tenant into its rows.
            let place = match owner.or(lane.tenant.as_ref()).map(|tenant| self.0.places.try_acquire(tenant)) {
                Some(None) => continue,
                place => place.flatten(),
            };
            let id = (owner.cloned(), lane.name.clone());
            let Some(claim) = self.0.batches.claim(id.clone()) else { continue };
            let now = stores.now();
            let (batch, _) = S::batch_size(&lane.receiver);
            let taken = database.take_messages(&lane.recipients, now, now.plus(S::PACE.lease), batch);
            let taken = taken.await?;
            if taken.is_empty() {
                continue;
            }
            let (outbox, view, database) = (self.clone(), Arc::clone(view), database.clone());
            let sending = async move {
                let more = outbox.send_batch(&view, &database, &lane, &id, taken).await;
                drop(place);
                more
            };
            let signal = Arc::clone(signal);
            claim.spawn_then(sending, move |more, claim| {
                let owner = claim.key().0.clone();
                // The job that is woken must find the lane free.
                drop(claim);
                if more {
                    // A visit takes the database off the list while it counts the backlog.
                    signal.own_databases().extend(owner);
                    signal.wake().notify_one();
                }
            });
        }
        if let Some(owner) = owner {
            let is_empty = async { Ok(database.outbox_backlog::<S::Message>().await?.count == 0) };
            signal.unlist_if(owner, is_empty).await?;
        }
        Ok(())
    }

    /// Sends a batch. Returns whether there may be more to send at once.
    async fn send_batch(
        &self,
        view: &View,
        database: &Database,
        lane: &Lane<S>,
        id: &LaneId,
        taken: Vec<Taken<S::Message>>,
    ) -> bool {
        let attempts = taken.iter().map(|message| message.attempts).max().unwrap_or_default();
        let (away, has_moved) = (AtomicBool::new(false), AtomicBool::new(false));
        let (was_tried, problem) = (AtomicBool::new(false), Mutex::new(None));
        let (away, has_moved, was_tried, problem) = (&away, &has_moved, &was_tried, &problem);
        futures::stream::iter(taken)
            .for_each_concurrent(S::batch_size(&lane.receiver).1, |message| async move {
                let sent = if away.load(Ordering::Relaxed) {
                    Err(Failure::Unreachable("it did not answer a moment ago".to_owned()))
                } else {
                    self.0.sender.send(&self.0.stores, view, &lane.receiver, &message).await
                };
                if !matches!(sent, Err(Failure::Deferred)) {
                    was_tried.store(true, Ordering::Relaxed);
                }
                match &sent {
                    // Messages that are given up must not keep those behind them waiting for the next run.
                    Ok(()) | Err(Failure::Divided | Failure::Obsolete(_) | Failure::Rejected(..)) => {
                        has_moved.store(true, Ordering::Relaxed);
                    }
                    Err(Failure::Unreachable(_)) => away.store(true, Ordering::Relaxed),
                    Err(Failure::Refused(_) | Failure::Unusable(_) | Failure::Deferred) => {}
                }
                if let Some(why) = sent.as_ref().err().and_then(Failure::problem) {
                    lock(problem).get_or_insert_with(|| why.to_owned());
                }
                if let Err(error) = self.settle(database, &message, sent).await {
                    // Its lease ends, and a node sends it again.
                    tracing::warn!(?error, "the outcome of a message was not stored; it may be sent again");
                }
            })
            .await;
        self.signal().sent.notify_waiters();
        if was_tried.load(Ordering::Relaxed) {
            self.note_problem(lane, id, lock(problem).take());
        } else {
            self.note_reached_limit(lane, id);
        }
        let mut more = has_moved.load(Ordering::Relaxed);
        if away.load(Ordering::Relaxed) {
            let now = self.0.stores.now();
            let rested = S::rest(database, lane, now, now.plus(pause(attempts, &S::PACE))).await;
            let rested = rested.inspect_err(|error| {
                tracing::warn!(?error, "cannot postpone the messages of an outbox lane");
            });
            more |= rested.unwrap_or(false);
        }
        more
    }

    /// Stores the outcome of a message.
    async fn settle(
        &self,
        database: &Database,
        message: &Taken<S::Message>,
        sent: std::result::Result<(), Failure>,
    ) -> Result<()> {
        let (now, expires_at) = (self.0.stores.now(), S::expires_at(message));
        let [accepted, refused] = S::PACE.outcomes;
        if let Err(error) = S::note_attempt(database, message, sent.as_ref().err(), now).await {
            tracing::warn!(?error, "cannot note an attempt to send a message");
        }
        let (stored, outcome) = match sent {
            Ok(()) => (database.delete_message(message).await?, accepted),
            Err(failure) => {
                let given_up = match &failure {
                    Failure::Divided => return Ok(()),
                    Failure::Deferred => return S::put_back(database, message).await,
                    Failure::Obsolete(reason) | Failure::Rejected(reason, _) => Some(*reason),
                    _ if expires_at <= now => Some("expired"),
                    Failure::Refused(_) if message.refusals + 1 >= S::PACE.max_refusals => Some(refused),
                    Failure::Refused(_) | Failure::Unreachable(_) | Failure::Unusable(_) => None,
                };
                if let Some(reason) = given_up {
                    (S::give_up(database, message, reason, now).await?, reason)
                } else {
                    let wait =
                        S::scheduled_pause(message).map_or_else(|| pause(message.attempts, &S::PACE), spread);
                    let next = now.plus(wait).min(expires_at);
                    let refused = matches!(failure, Failure::Refused(_));
                    (database.postpone_message(message, next, refused).await?, "retried")
                }
            }
        };
        // If the lease had ended, the next sender counts the message.
        if stored {
            S::record(message, outcome);
        }
        Ok(())
    }

    /// Logs a problem of a lane when it begins, changes or ends.
    fn note_problem(&self, lane: &Lane<S>, id: &LaneId, problem: Option<String>) {
        let mut problems = lock(&self.0.problems);
        if problems.get(id) != problem.as_ref() {
            S::log_problem(lane, problem.as_deref());
            match problem {
                Some(problem) => drop(problems.insert(id.clone(), problem)),
                None => drop(problems.remove(id)),
            }
        }
    }

    fn note_reached_limit(&self, lane: &Lane<S>, id: &LaneId) {
        let (now, mut logged_at) = (self.0.stores.now(), lock(&self.0.limits_logged_at));
        logged_at.retain(|_, at| now.since(*at) < LIMIT_LOGGED_EVERY);
        if !logged_at.contains_key(id) {
            S::log_reached_limit(lane);
            logged_at.insert(id.clone(), now);
        }
    }

    /// Updates the metrics of what waits in the global database, if it is time.
    async fn update_figures(&self, global: &Database) -> Result<()> {
        let now = self.0.stores.now();
        {
            let mut last = lock(&self.0.figures_at);
            if now.since(*last) < FIGURES_EVERY {
                return Ok(());
            }
            *last = now;
        }
        let backlog = global.outbox_backlog::<S::Message>().await?;
        let age = backlog.oldest.map_or(Duration::ZERO, |oldest| now.since(oldest));
        let [count, oldest] = S::FIGURES;
        metrics::gauge!(count).set(u32::try_from(backlog.count).unwrap_or(u32::MAX));
        metrics::gauge!(oldest).set(age.as_secs_f64());
        Ok(())
    }
}

/// The pause after the nth attempt.
fn pause(attempts: u32, pace: &Pace) -> Duration {
    let doubled = pace.first_pause.saturating_mul(1 << attempts.saturating_sub(1).min(16));
    spread(doubled.min(pace.longest_pause))
}

/// Makes a pause up to a fifth longer or shorter, so that messages spread.
pub(super) fn spread(pause: Duration) -> Duration {
    let [byte] = bytes::<1>(&OsRng);
    pause.mul_f64(0.8 + 0.4 * f64::from(byte) / 255.0)
}
