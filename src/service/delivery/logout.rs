//! Tells clients that a session has ended (OpenID Connect Back-Channel Logout 1.0).
//!
//! The statements that end sessions write the notices themselves (`store::pg::delivery::outbox`). A logout token is made anew for each
//! attempt, with the present key, address and time. A client that does not answer gets its notices for a day.

use std::sync::Arc;
use std::time::Duration;

use hellojohn_connectors::outbound::OutboundClient;
use hellojohn_control::documents::Client;
use hellojohn_control::{ClientId, Slug, TenantEntry, Timestamp, View};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::sessions::refresh_token::FamilyId;
use hellojohn_store::Database;
use hellojohn_store::pg::delivery::outbox::{LogoutNotice, NotifiedClient, Taken};
use uuid::Uuid;

use super::outbox::{Failure, Lane, MessageSender, Outbox, Pace};
use crate::tokens::TokenIssuer;
use crate::tokens::subjects::{is_derived, subject_for};
use crate::user_store::{OutboxSignal, UserStores};
use crate::{Error, Result};

/// How long a notice is sent again.
const LIFE: Duration = Duration::from_secs(24 * 60 * 60);
/// How long the leader waits until it knows every client that other nodes know.
const CATCH_UP: Duration = Duration::from_secs(2);
/// How long a logout waits until its clients were told.
const PATIENCE: Duration = Duration::from_secs(2);
/// How often it checks whether another node has told them.
const LOOK: Duration = Duration::from_millis(200);

/// Sends logout tokens to clients.
#[derive(Debug)]
pub struct LogoutSender {
    /// Signs logout tokens.
    pub tokens: Arc<TokenIssuer>,
    /// Calls the clients.
    pub outbound: OutboundClient,
}

/// The outboxes of logout notices.
pub type LogoutOutbox = Outbox<LogoutSender>;

/// A client that wants to be told.
#[derive(Debug)]
pub struct LogoutReceiver {
    entry: Arc<TenantEntry>,
    client: Arc<Client>,
    uri: String,
}

impl LogoutReceiver {
    /// `None` if the client does not exist any more or has no address for logouts.
    fn find(view: &View, of: &NotifiedClient) -> Option<Self> {
        let entry = view.tenant(&Slug::parse(&of.tenant).ok()?)?;
        let client = entry.clients.get(&ClientId::parse(&of.client_id).ok()?)?;
        let uri = client.backchannel_logout_uri.clone().filter(|_| client.id == of.client_uuid)?;
        Some(Self { entry: Arc::clone(entry), client: Arc::clone(client), uri })
    }

    /// `None` for the former id of a deleted user. The client then finds the session by `sid` alone (§2.4).
    async fn read_subject(&self, stores: &UserStores, id: UserId) -> Result<Option<String>> {
        if !(self.client.keeps_former_subjects() && is_derived(id)) {
            return Ok(Some(id.to_string()));
        }
        let mut work = stores.read(&self.entry.tenant).await?;
        let user = work.users().find_by_id(id).await?;
        Ok(user.map(|user| subject_for(&self.entry, &self.client, &user)))
    }
}

impl MessageSender for LogoutSender {
    type Message = LogoutNotice;
    type Receiver = LogoutReceiver;

    const PACE: Pace = Pace {
        batch: 16,
        at_once: 8,
        // Two rounds of at most 10 s.
        lease: Duration::from_secs(30),
        first_pause: Duration::from_secs(2),
        longest_pause: Duration::from_secs(5 * 60),
        max_refusals: 10,
        outcomes: ["heard", "refused"],
    };
    const FIGURES: [&'static str; 2] =
        ["hellojohn_logout_notices_waiting", "hellojohn_logout_notices_oldest_waiting_seconds"];

    fn signal<'a>(&'a self, stores: &'a UserStores) -> &'a Arc<OutboxSignal> {
        &stores.outbox_signals.logouts
    }

    async fn lanes(&self, stores: &UserStores, view: &View, database: &Database) -> Result<Vec<Lane<Self>>> {
        let (mut lanes, mut strangers) = (Vec::new(), Vec::new());
        let is_global = stores.pools().global().is_some_and(|global| global.is_same_pool(database));
        for client in database.clients_with_due_notices(stores.now()).await? {
            match LogoutReceiver::find(view, &client) {
                // The owner of a database must not get logout tokens signed for another tenant.
                Some(receiver) if !is_global && !stores.is_home(database, &receiver.entry.tenant) => {}
                Some(receiver) => {
                    let name = format!("{}/{}", client.tenant, client.client_uuid);
                    let tenant = Some(receiver.entry.tenant.slug.clone());
                    lanes.push(Lane { name, tenant, recipients: client, receiver });
                }
                None => strangers.push(client),
            }
        }
        if !strangers.is_empty() {
            drop_strangers(stores, database, &strangers).await?;
        }
        Ok(lanes)
    }

    /// Back-Channel Logout §2.5.
    async fn send(
        &self,
        stores: &UserStores,
        view: &View,
        to: &LogoutReceiver,
        notice: &Taken<LogoutNotice>,
    ) -> std::result::Result<(), Failure> {
        let LogoutReceiver { entry, client, uri } = to;
        let failed = |error: Error| Failure::Unreachable(format!("no logout token: {error:?}"));
        let subject = Box::pin(to.read_subject(stores, notice.message.user)).await.map_err(failed)?;
        let whose = (subject, notice.message.session);
        let token = self.tokens.logout_token(view, entry, client, whose, stores.now()).map_err(failed)?;
        let call = self.outbound.post(uri, &[("logout_token", token.expose())]);
        let answer = match call {
            Ok(call) => call.send().await,
            Err(error) => Err(error),
        };
        match answer.map_err(|error| Failure::Unreachable(error.to_string()))?.status {
            // §2.8 asks for 200. Some frameworks turn an empty 200 into a 204.
            200..=299 => Ok(()),
            status => Err(Failure::Refused(format!("it answered {status}"))),
        }
    }

    fn expires_at(notice: &Taken<LogoutNotice>) -> Timestamp {
        notice.created_at.plus(LIFE)
    }

    async fn give_up(
        database: &Database,
        notice: &Taken<LogoutNotice>,
        _reason: &'static str,
        _now: Timestamp,
    ) -> Result<bool> {
        Ok(database.give_up_notice(notice).await?)
    }

    /// Everything that waits for the client rests, so that it does not take the place of others at each attempt.
    async fn rest(database: &Database, lane: &Lane<Self>, now: Timestamp, until: Timestamp) -> Result<bool> {
        let client = &lane.recipients;
        database.pause_notices(client, until).await?;
        let life = i64::try_from(LIFE.as_secs()).unwrap_or(i64::MAX);
        let expired = Timestamp::from_secs(now.secs().saturating_sub(life));
        let notices = database.drop_notices(client, expired).await?;
        if notices > 0 {
            count("expired", notices);
            tracing::warn!(
                target: "audit",
                action = "logout.dropped",
                outcome = "refused",
                reason = "expired",
                tenant = client.tenant,
                client_id = client.client_id,
                notices,
                "back-channel logout given up"
            );
        }
        Ok(true)
    }

    fn record(notice: &Taken<LogoutNotice>, outcome: &'static str) {
        count(outcome, 1);
        if matches!(outcome, "expired" | "refused") {
            tracing::warn!(
                target: "audit",
                action = "logout.dropped",
                outcome = "refused",
                reason = outcome,
                tenant = notice.tenant.as_str(),
                object = %notice.message.session,
                client_id = notice.message.client_id.as_str(),
                attempts = notice.attempts,
                "a client has not heard of a logout"
            );
        }
    }

    fn log_problem(lane: &Lane<Self>, trouble: Option<&str>) {
        let NotifiedClient { tenant, client_uuid: client, .. } = &lane.recipients;
        match trouble {
            Some(_) => {
                tracing::warn!(tenant, %client, trouble, "back-channel logout failed; it is retried");
            }
            None => tracing::info!(tenant, %client, "back-channel logout works again"),
        }
    }
}

fn count(outcome: &'static str, notices: u64) {
    metrics::counter!("hellojohn_logout_notices_total", "outcome" => outcome).increment(notices);
}

/// Deletes notices for clients that are gone or have no address any more. Only the leader knows that for certain; another
/// node may not have learned of a new client yet.
async fn drop_strangers(
    stores: &UserStores,
    database: &Database,
    strangers: &[NotifiedClient],
) -> Result<()> {
    let Some(view) = stores.plane().leading_view(CATCH_UP).await else { return Ok(()) };
    for client in strangers.iter().filter(|client| LogoutReceiver::find(&view, client).is_none()) {
        count("gone", database.drop_notices(client, stores.now()).await?);
    }
    stores.outbox_signals.logouts.sent.notify_waiters();
    Ok(())
}

impl UserStores {
    /// Waits until clients were told that a session has ended, for 2 s at most: the browser should return to a client that
    /// knows (RP-Initiated Logout §3). It does not wait for `delayed_client`.
    pub(crate) async fn until_clients_know(
        &self,
        tenant: &Slug,
        sid: FamilyId,
        delayed_client: Option<Uuid>,
    ) {
        let view = self.view();
        let database = view.tenant(tenant).map(|entry| self.database(&entry.tenant));
        let Some(Ok(database)) = database else { return };
        let told = async {
            loop {
                let sent = self.outbox_signals.logouts.sent.notified();
                // If the database does not answer, there is nothing to wait for.
                if !database.has_notices(tenant, sid, delayed_client).await.unwrap_or(false) {
                    return;
                }
                let _elapsed = tokio::time::timeout(LOOK, sent).await;
            }
        };
        let _elapsed = tokio::time::timeout(PATIENCE, told).await;
    }
}
