//! Jobs: they take no input, are idempotent, and run on a timer and on signals.
//!
//! A job compares what is with what should be and closes the gap. If a run fails, the next one makes up for it.
//! Must never serve a request, and logs a problem only when it begins, changes or ends.

mod timer;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use hellojohn_cluster::ControlPlane;
use hellojohn_control::{TenantEntry, View};
use hellojohn_domain::runtime::rng::OsRng;
use hellojohn_host::address_file::AddressFile;
use hellojohn_host::heartbeat_file::HeartbeatFile;
use hellojohn_host::identity_file::IdentityFile;
use hellojohn_http::api::health::HealthState;
use hellojohn_http::server::successor;
use hellojohn_service::console::SetupService;
use hellojohn_service::control_plane::{ClusterService, KeyService};
use hellojohn_service::databases::DatabaseService;
use hellojohn_service::delivery::{LogoutOutbox, MailOutbox, SmsOutbox};
use hellojohn_service::events::EventFeed;
use hellojohn_service::events::webhooks::WebhookService;
use hellojohn_service::federation::RevocationOutbox;
use hellojohn_service::health::NodeWatches;
use hellojohn_service::login::LoginService;
use hellojohn_service::pictures::PictureService;
use hellojohn_service::provisioning::ProvisioningService;
use hellojohn_service::request::limits::RateLimiter;
use hellojohn_service::saml::SamlService;
use hellojohn_service::sources::scim::ScimService;
use hellojohn_service::upkeep::{AuditCopy, UpkeepService};
use hellojohn_service::user_store::UserStores;
use hellojohn_service::users::UserService;
use hellojohn_service::{Error, Result};
use hellojohn_store::ownership::IDLE_HEARTBEAT;
use metrics_exporter_prometheus::PrometheusHandle;
pub use timer::Timer;
use tokio_util::sync::CancellationToken;

/// The parts of a node that jobs use.
pub struct JobParts {
    /// The replicated state, and this node in its cluster.
    pub plane: ControlPlane,
    pub watches: NodeWatches,
    pub health: HealthState,
    /// Signing keys and master keys.
    pub keys: KeyService,
    /// The members of the cluster.
    pub cluster: ClusterService,
    /// Sweeps and clean-ups of the user databases.
    pub upkeep: UpkeepService,
    /// Moves, identities and backups of user databases.
    pub databases: DatabaseService,
    /// Logins.
    pub login_service: LoginService,
    /// Fetches the metadata of SAML parties.
    pub saml: SamlService,
    /// The accounts of users.
    pub users: UserService,
    /// Inbound SCIM.
    pub scim: ScimService,
    /// The domains of organizations.
    pub setup: SetupService,
    /// Uploaded pictures and logos.
    pub pictures: PictureService,
    /// The user databases.
    pub stores: UserStores,
    /// Copies audit records of the control plane to the global database.
    pub audit: AuditCopy,
    pub identity_file: IdentityFile,
    pub heartbeat_file: HeartbeatFile,
    pub address_file: AddressFile,
    pub events: EventFeed,
    pub limits: RateLimiter,
    pub mails: MailOutbox,
    pub sms: SmsOutbox,
    pub webhooks: WebhookService,
    /// Outbound SCIM.
    pub provisioning: ProvisioningService,
    /// The outboxes of logout notices.
    pub logouts: LogoutOutbox,
    /// The grants at Apple that wait for their revocation.
    pub revocations: RevocationOutbox,
    /// Updates what the process keeps of a view: opened keys, origins of clients.
    pub follow_view: Box<dyn Fn(&View) + Send + Sync>,
    /// The metrics of the process.
    pub metrics: PrometheusHandle,
}

/// The nodes that run a job.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum RunsOn {
    EveryNode,
    /// The node that leads when a run begins. A long run must check again before a step that needs the leader.
    Leader,
}

/// What starts a job beside its timer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Signal {
    None,
    /// A change of the view.
    View,
    /// A new mail in an outbox.
    Mail,
    /// A new text message in an outbox.
    Sms,
    /// A new message for a webhook.
    Webhook,
    /// A new logout notice in an outbox.
    Logout,
    /// Further revocations after a batch.
    Revocation,
}

/// Something that a node does again and again.
#[derive(Debug, Clone, Copy)]
pub struct Job {
    /// Its name in the log.
    pub name: &'static str,
    runs_on: RunsOn,
    every: Duration,
    /// The longest time for one run.
    limit: Duration,
    signal: Signal,
    run: for<'a> fn(&'a JobParts) -> BoxFuture<'a, Result<()>>,
    /// Waits for the tasks that its runs have left in the background.
    shutdown: for<'a> fn(&'a JobParts) -> BoxFuture<'a, ()>,
}

macro_rules! jobs {
    (@shutdown $node:ident) => { |_| Box::pin(std::future::ready(())) };
    (@shutdown $node:ident $shutdown:expr) => { |$node| Box::pin($shutdown) };
    ($($name:literal, $runs_on:ident, $every:expr, $limit:expr, $signal:ident, |$node:ident| $run:expr $(, then $shutdown:expr)?;)*) => {
        &[$(Job {
            name: $name, runs_on: RunsOn::$runs_on, every: $every, limit: $limit, signal: Signal::$signal,
            run: |$node| Box::pin($run), shutdown: jobs!(@shutdown $node $($shutdown)?),
        }),*]
    };
}

/// All jobs: name, where it runs, interval, limit for one run, what else starts it, and what it does.
/// `then` names what the job awaits when the node stops.
pub const JOBS: &[Job] = jobs! {
    // Creates the global signing keys, finishes rotations and removes keys whose grace is over. Only the leader
    // does that. A follower drops its spare keys.
    "keys", EveryNode, secs(1), secs(30), View, |node| tend_keys(node);
    // Adds, promotes and removes members where they follow CLUSTER_NODES.
    "members", Leader, secs(1), secs(30), None, |node| node.cluster.follow_node_list();
    // Note when this node last heard a leader, and tell nodes with an expired certificate that the others have a quorum.
    "quorum", EveryNode, secs(1), secs(5), None, |node| done(async { node.watches.quorum.observe(); });
    "quorum sign", EveryNode, secs(2), secs(3), None, |node| node.watches.quorum.exchange_signs();
    // Show each database that its owner still writes, and what this node's clock shows. Notice one that has gone back in time.
    "heartbeat", EveryNode, secs(1), secs(15), None, |node| node.watches.heartbeats.write_global();
    "heartbeat used", EveryNode, secs(1), minutes(2), None, |node| node.watches.heartbeats.write_used();
    "heartbeat everywhere", EveryNode, IDLE_HEARTBEAT, minutes(10), None, |node| node.watches.heartbeats.write_everywhere();
    "heartbeat file", EveryNode, secs(2), secs(10), None, |node| node.heartbeat_file.update(node.watches.heartbeats.remembered());
    // Keeps the voters' addresses on a permanent learner's disk, for `site promote`.
    "address file", EveryNode, secs(2), secs(10), None, |node| node.address_file.update(&node.plane);
    // Ends the older sessions of a database that has gone back. It asks no database while none has.
    "lost time", EveryNode, Duration::from_millis(500), minutes(10), None, |node| node.watches.lost_time.tend();
    // Takes a node out of traffic and out of the lead while the others agree against its clock.
    "clock", EveryNode, secs(1), secs(15), None, |node| compare_clocks(node);
    // Ends the waits for PostgreSQL while other nodes can use it.
    "outage", EveryNode, Duration::from_millis(500), secs(5), None, |node| done(node.health.compare_outage());
    // Takes a node out of traffic while another one has a far faster link to PostgreSQL.
    "slow link", EveryNode, Duration::from_millis(500), secs(5), None, |node| done(node.health.compare_links());
    // Examines the installation while an administrator has the cluster page open.
    "doctor", EveryNode, Duration::from_millis(500), secs(30), None, |node| done(node.health.diagnose_if_wanted());
    // Copies records of control-plane writes to the global database.
    "audit", Leader, secs(5), secs(60), View, |node| node.audit.run();
    // Numbers new events and wakes their readers. It asks no database while no tenant has events.
    "events", EveryNode, Duration::from_millis(150), secs(30), None, |node| node.events.tend(),
        then node.events.shutdown();
    "own events", EveryNode, Duration::from_millis(150), secs(30), None, |node| done(async { node.events.tend_own_databases() }),
        then node.events.shutdown();
    // Works the portions of the bulk changes that requests have left. The next four jobs start those that a write has missed.
    "bulk changes", EveryNode, secs(3), minutes(2), None, |node| node.upkeep.continue_bulk_changes();
    // Revokes tokens of tenants and clients that were deleted or disabled while the database was down, and takes away the
    // roles of removed sources. It also stops the events of tenants that have switched them off, and continues the bulk
    // changes in the databases of tenants.
    "cleanup", Leader, secs(30), minutes(10), None, |node| node.upkeep.revoke_orphans();
    // Takes away the roles of removed sources in organizations. It reads a row for each set of sources in each organization.
    "member roles", Leader, minutes(60), minutes(10), None, |node| node.upkeep.drop_orphaned_member_roles();
    // Revokes the tokens that a change of `access` or of a group has left over.
    "access", Leader, secs(30), minutes(10), None, |node| node.upkeep.revoke_lost_access();
    // Removes the members that the deletion of a group has left over.
    "groups", Leader, secs(15), minutes(10), None, |node| node.upkeep.finish_group_deletions();
    // Remove expired roles, disable expired accounts, and end the impersonations that are over.
    // The second opens the database of every tenant.
    "expiry", EveryNode, secs(5), minutes(2), None, |node| node.users.remove_expired_access(&*node.watches.clock);
    "expiry everywhere", Leader, minutes(5), minutes(10), None, |node| node.users.remove_expired_access_everywhere(&*node.watches.clock);
    // Delete expired rows. The interval is short because a sealed successor must not stay long after its overlap; most
    // rows are due less often. The last of them opens the database of every tenant where this node leads, so it is rare.
    "sweep", EveryNode, secs(5), secs(60), None, |node| node.upkeep.sweep_global(&*node.watches.clock);
    "sweep used", EveryNode, secs(5), minutes(2), None, |node| node.upkeep.sweep_used(&*node.watches.clock);
    "sweep tenants", EveryNode, minutes(5), minutes(10), None, |node| node.upkeep.sweep_tenants(&*node.watches.clock);
    // Connects to Redis, where nodes share their rate limits. Requests never connect.
    "limits", EveryNode, Duration::from_millis(500), secs(5), None, |node| done(node.limits.tend());
    // Send what waits in the outboxes. The limits are for taking messages; sending goes on in the background.
    "mail", EveryNode, secs(5), secs(60), Mail, |node| unless_clock_differs(node, node.mails.tend()),
        then node.mails.shutdown();
    "sms", EveryNode, secs(5), secs(60), Sms, |node| unless_clock_differs(node, node.sms.tend()),
        then node.sms.shutdown();
    "logout", EveryNode, secs(5), secs(60), Logout, |node| unless_clock_differs(node, node.logouts.tend()),
        then node.logouts.shutdown();
    "apple revocations", EveryNode, secs(10), secs(60), Revocation, |node| unless_clock_differs(node, node.revocations.tend()),
        then node.revocations.shutdown();
    "webhooks", EveryNode, secs(1), secs(60), Webhook, |node| unless_clock_differs(node, node.webhooks.send_due()),
        then node.webhooks.shutdown();
    "mail everywhere", Leader, minutes(5), secs(60), None, |node| done(async move { look_everywhere(node) });
    // Sends accounts to the SCIM servers of applications. It asks no database while no tenant has one.
    "provisioning", EveryNode, Duration::from_millis(500), secs(30), None, |node| node.provisioning.tend(),
        then node.provisioning.shutdown();
    "own provisioning", EveryNode, Duration::from_millis(500), secs(5), None, |node| done(async { node.provisioning.tend_own_databases() }),
        then node.provisioning.shutdown();
    // Queues audit rows for log collectors.
    "collectors", EveryNode, Duration::from_millis(250), secs(30), None, |node| node.webhooks.collect_audit();
    // Deletes the messages of removed webhooks, and counts those that are switched off. A follower resets its count.
    "webhook states", EveryNode, secs(30), minutes(10), None, |node| node.webhooks.inspect();
    // Ends the sessions of users whom their directory has disabled. Each directory is due less often.
    "directories", EveryNode, secs(20), minutes(10), None, |node| node.login_service.watch_directories();
    // Fetches the metadata of SAML providers and applications, each once an hour.
    "saml metadata", EveryNode, minutes(5), minutes(10), None, |node| node.saml.refresh_metadata();
    // Reads the DNS record of each verified domain once a day, and removes the self-service sources of deleted organizations.
    "domains", Leader, secs(15), minutes(5), None, |node| node.setup.tend_domains();
    // Removes deleted pictures from the bucket.
    "pictures", Leader, minutes(1), minutes(10), None, |node| node.pictures.clean_bucket();
    // Reads the time of the last good backup, for its metric and the console.
    "last backup", EveryNode, secs(30), secs(30), None, |node| node.databases.look_up_last_backup();
    // Reads the state of the WAL archive, for its metrics.
    "wal archive", EveryNode, secs(15), secs(30), None, |node| node.databases.look_up_wal_archive();
    // Reads the expiry of the public certificate, for its metric.
    "public certificate", EveryNode, minutes(5), secs(30), None, |node| read_public_certificate(node);
    // Record the identities of databases that have none, and add restores to the list of changes.
    "identity", Leader, secs(2), secs(30), None, |node| node.databases.record_global_identity();
    "own identities", Leader, secs(15), minutes(10), None, |node| node.databases.record_own_identities();
    "restores", Leader, secs(10), secs(30), None, |node| node.databases.record_restores();
    "identity file", EveryNode, secs(2), secs(10), None, |node| node.identity_file.update(&node.plane);
    // Moves tenants to another database, one after the other.
    "moves", Leader, secs(1), minutes(24 * 60), None, |node| node.databases.run_moves();
    // Lets roles follow the groups of SCIM sources.
    "scim", EveryNode, secs(20), minutes(10), None, |node| node.scim.follow_scim_groups();
    // Drops what this process derived from an older view: opened keys and connection pools of tenants.
    "view", EveryNode, secs(60), secs(10), View, |node| done(async move { follow_view(node) });
    // Folds recorded values into the histograms.
    "metrics", EveryNode, secs(5), secs(5), None, |node| done(async { node.metrics.run_upkeep() });
};

const fn secs(secs: u64) -> Duration {
    Duration::from_secs(secs)
}

const fn minutes(minutes: u64) -> Duration {
    Duration::from_secs(60 * minutes)
}

/// For work that cannot fail.
async fn done(work: impl Future<Output = ()>) -> Result<()> {
    work.await;
    Ok(())
}

/// For the outboxes. A wrong clock would give messages up as expired.
async fn unless_clock_differs(node: &JobParts, work: impl Future<Output = Result<()>>) -> Result<()> {
    if node.watches.clock.is_outvoted_after_a_look().await { Ok(()) } else { work.await }
}

async fn compare_clocks(node: &JobParts) -> Result<()> {
    node.watches.clock.compare().await?;
    // The leader's clock dates every write to the control plane.
    if node.watches.clock.is_outvoted() && node.plane.node().check_writable().is_ok() {
        successor::hand_over(&node.plane).await.map_err(Error::internal)?;
    }
    Ok(())
}

async fn read_public_certificate(node: &JobParts) -> Result<()> {
    let Some(watch) = &node.watches.public_certificate else { return Ok(()) };
    watch.read().await
}

async fn tend_keys(node: &JobParts) -> Result<()> {
    let mut now = node.plane.now();
    if node.plane.node().check_writable().is_ok() && !node.plane.view().due_retirements(now).is_empty() {
        now = node.watches.clock.time_for_keys().await;
    }
    // First, because it works without PostgreSQL, which the other may wait for.
    let tended = node.keys.tend_keys(now).await;
    let kept = node.keys.keep_master_keys().await;
    tended.and(kept)
}

fn look_everywhere(node: &JobParts) {
    node.mails.look_everywhere();
    node.sms.look_everywhere();
    node.webhooks.look_everywhere();
    node.logouts.look_everywhere();
    node.revocations.look_everywhere();
}

fn follow_view(node: &JobParts) {
    let view = node.plane.view();
    let has_database = |entry: &TenantEntry| entry.tenant.settings.user_store.is_some();
    node.stores.pools().retain(|slug| view.tenant(slug).is_some_and(|entry| has_database(entry)));
    (node.follow_view)(&view);
}

impl Job {
    /// One run without its time limit, if the job is for this node.
    ///
    /// # Errors
    /// Those of the job.
    pub async fn run_once(&self, node: &JobParts) -> Result<()> {
        if self.runs_on == RunsOn::Leader && node.plane.node().check_writable().is_err() {
            return Ok(());
        }
        (self.run)(node).await
    }

    /// Runs the job until the stop.
    pub async fn run(self, node: Arc<JobParts>, stop: CancellationToken) {
        let timer = Timer {
            name: self.name,
            every: self.every,
            limit: self.limit,
            views: (self.signal == Signal::View).then(|| node.plane.node().views()),
            wake: match self.signal {
                Signal::Mail => Some(node.mails.wake()),
                Signal::Sms => Some(node.sms.wake()),
                Signal::Webhook => Some(node.webhooks.wake()),
                Signal::Logout => Some(node.logouts.wake()),
                Signal::Revocation => Some(node.revocations.wake()),
                Signal::None | Signal::View => None,
            },
            stop,
            rng: Arc::new(OsRng),
        };
        timer
            .run(|| {
                let node = Arc::clone(&node);
                async move { self.run_once(&node).await }
            })
            .await;
        (self.shutdown)(&node).await;
    }
}

impl fmt::Debug for JobParts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("JobParts").finish_non_exhaustive()
    }
}
