//! A page that follows its own session.
//!
//! No event is a logout by itself. It makes the listener check its token again, so the access decision stays the only judge.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::events::{EventType, TenantEvent};
use hellojohn_domain::runtime::shared_limit::SharedPermit;
use serde_json::{Map, Value, json};
use tokio::sync::broadcast::Receiver;
use tokio::sync::broadcast::error::RecvError;
use tokio::time::{sleep, timeout};

use super::fan_out::{ListenerSignal, TenantFanOut};
use super::hub::{ListenerHub, WaitingSocket};
use crate::tokens::authenticator::session_state::{LiveTokenSession, TokenSessionState};
use crate::{Code, Error};

/// How long a check may take, with its wait for a turn.
const CHECK_TIMEOUT: Duration = Duration::from_secs(20);

/// Why a listener ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ListenerEnd {
    /// The user is logged out, for this reason.
    Logout(&'static str),
    /// The listener needs another token.
    InvalidToken,
    /// The listener should connect again. This says nothing about its session.
    Retry(&'static str),
}

impl From<Error> for ListenerEnd {
    fn from(error: Error) -> Self {
        if error.code() == Code::InvalidToken {
            Self::InvalidToken
        } else {
            Self::Retry(error.code().as_str())
        }
    }
}

/// A socket with an accepted token.
#[derive(Debug)]
pub struct SessionListener {
    hub: Arc<ListenerHub>,
    token: SecretString,
    ip: IpAddr,
    session: LiveTokenSession,
    fan_out: Arc<TenantFanOut>,
    signals: Receiver<ListenerSignal>,
    _place: SharedPermit,
}

impl SessionListener {
    /// Checks the token, and subscribes to the events of its user.
    pub async fn start(waiting: &WaitingSocket, token: SecretString) -> Result<Self, ListenerEnd> {
        let (hub, ip) = (Arc::clone(&waiting.hub), waiting.ip);
        let session = match Box::pin(hub.authenticator.session_state(token.expose(), ip)).await? {
            TokenSessionState::Live(session) => session,
            // A dead token must not show what has become of the account.
            TokenSessionState::Ended(_) => return Err(ListenerEnd::Logout("session_ended")),
            // This node may lag behind the one that issued the token.
            TokenSessionState::Refused => return Err(ListenerEnd::InvalidToken),
        };
        let place =
            hub.places.try_acquire(&session.token_user.tenant).ok_or(ListenerEnd::Retry("node_limit"))?;
        let fan_out = Box::pin(hub.fan_out(&session.token_user.tenant)).await?;
        let signals = fan_out
            .subscribe(session.token_user.user.0, hub.places_of_user)
            .ok_or(ListenerEnd::Retry("user_limit"))?;
        metrics::gauge!("hellojohn_event_listeners").increment(1.0);
        let listener = Self { hub, token, ip, session, fan_out, signals, _place: place };
        // The session may have ended between the first check and the subscription.
        listener.check().await?;
        Ok(listener)
    }

    /// Waits for a signal. None is lost if the wait is cancelled.
    pub async fn wait(&mut self) -> Result<ListenerSignal, ListenerEnd> {
        let left = self.session.token_user.expires_at.since(self.hub.feed.0.stores.now());
        tokio::select! {
            () = self.hub.leaving.cancelled() => Err(ListenerEnd::Retry("stopping")),
            () = sleep(left) => Err(ListenerEnd::InvalidToken),
            signal = self.signals.recv() => match signal {
                Ok(signal) => Ok(signal),
                Err(RecvError::Lagged(_)) => Ok(ListenerSignal(None)),
                Err(RecvError::Closed) => Err(ListenerEnd::Retry(Code::StorageUnavailable.as_str())),
            },
        }
    }

    /// Checks the session, and returns what the token may see of the signal's event.
    pub async fn message_for(&self, signal: ListenerSignal) -> Result<Option<Value>, ListenerEnd> {
        self.check().await?;
        Ok(signal.0.and_then(|event| visible_part(&event, &self.session)))
    }

    async fn check(&self) -> Result<(), ListenerEnd> {
        let checking = async {
            let _turn = self.fan_out.checks.acquire().await;
            // Boxed, so that idle listeners do not reserve its space.
            Box::pin(self.hub.authenticator.session_state(self.token.expose(), self.ip)).await
        };
        let state = timeout(CHECK_TIMEOUT, checking).await.map_err(|_| ListenerEnd::Retry("timeout"))?;
        let view = self.hub.feed.0.stores.view();
        let entry =
            view.tenant(&self.session.token_user.tenant).ok_or(ListenerEnd::Logout("access_denied"))?;
        match state? {
            TokenSessionState::Live(_) if entry.tenant.settings.has_events() => Ok(()),
            TokenSessionState::Live(_) => Err(ListenerEnd::Retry(Code::EventsOff.as_str())),
            TokenSessionState::Ended(reason) => Err(ListenerEnd::Logout(reason)),
            TokenSessionState::Refused => Err(ListenerEnd::Logout("access_denied")),
        }
    }
}

impl Drop for SessionListener {
    fn drop(&mut self) {
        metrics::gauge!("hellojohn_event_listeners").decrement(1.0);
    }
}

/// Types and fields are listed, so that a new one reaches no application by accident.
fn visible_part(event: &TenantEvent, session: &LiveTokenSession) -> Option<Value> {
    let is_visible = match EventType::parse(&event.type_name)? {
        // It only learns of its own end.
        _ if session.is_impersonation => false,
        EventType::UserLocked | EventType::FactorAdded | EventType::FactorRemoved => true,
        EventType::FactorUsed | EventType::LoginNewDevice => {
            session.is_owner || event.client_id.as_ref() == Some(&session.client_id)
        }
        EventType::SessionEnded => session.is_owner,
        _ => false,
    };
    let fields: &[&str] = if session.is_owner {
        &["reason", "factor", "kind", "amr", "ip", "user_agent"]
    } else {
        &["reason", "factor"]
    };
    let data: Map<String, Value> =
        fields.iter().filter_map(|name| Some(((*name).to_owned(), event.data.get(*name)?.clone()))).collect();
    is_visible.then(|| {
        json!({"id": event.id, "type": event.type_name, "timestamp": event.timestamp,
            "client_id": event.client_id, "session_id": event.session_id, "data": data})
    })
}
