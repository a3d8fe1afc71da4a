//! GET /v1/me/events: a WebSocket that reports the end of the caller's session, and the script that connects to it.
//!
//! The token is the first message, because a browser cannot set a header here and proxies log URLs. No cookie counts, so any
//! origin may connect.

use std::convert::Infallible;
use std::time::Duration;

use axum::extract::State;
use axum::extract::ws::rejection::WebSocketUpgradeRejection;
use axum::extract::ws::{CloseFrame, Message, WebSocket, WebSocketUpgrade, close_code};
use axum::http::header;
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use hellojohn_crypto::secret::SecretString;
use hellojohn_service::events::{ListenerEnd, SessionListener, WaitingSocket};
use hellojohn_service::{Code, Error};
use hellojohn_tasks::TaskContext;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep_until, timeout};

use crate::ApiResult;
use crate::server::extract::ClientInfo;
use crate::server::state::AppState;

const SCRIPT: &str = include_str!("events.js");
const _: () = assert!(SCRIPT.len() <= 2048, "the manual promises 2 KB");

/// For the first message and its check, for each message that is sent, and for the closing handshake.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Below the idle time that proxies usually allow.
const PING_EVERY: Duration = Duration::from_secs(25);
/// The library's default is 128 KiB for each socket.
const READ_BUFFER: usize = 1024;
const MAX_MESSAGE: usize = hellojohn_crypto::jwt::MAX_TOKEN_BYTES;
const CLOSE_INVALID_TOKEN: u16 = 4401;

const DISCONNECTED: ListenerEnd = ListenerEnd::Retry("disconnected");
const TIMED_OUT: ListenerEnd = ListenerEnd::Retry("timeout");

pub(super) async fn script() -> Response {
    let headers = [
        (header::CONTENT_TYPE, "text/javascript; charset=utf-8"),
        (header::CACHE_CONTROL, "public, max-age=3600"),
        // Browsers load modules with CORS.
        (header::ACCESS_CONTROL_ALLOW_ORIGIN, "*"),
    ];
    (headers, SCRIPT).into_response()
}

pub(super) async fn connect(
    State(state): State<AppState>,
    client: ClientInfo,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
) -> ApiResult<Response> {
    let detail =
        "this route is a WebSocket over HTTP/1.1; a proxy must pass on the headers Upgrade and Connection";
    let upgrade = upgrade.map_err(|_| Error::bad_input(Code::InvalidHeader, detail))?;
    let waiting = state.listeners.admit(client.ip)?;
    let context = TaskContext::current().without_request();
    Ok(upgrade
        .read_buffer_size(READ_BUFFER)
        .write_buffer_size(0)
        .max_write_buffer_size(MAX_MESSAGE)
        .max_frame_size(MAX_MESSAGE)
        .max_message_size(MAX_MESSAGE)
        .on_upgrade(move |socket| context.enter(serve(socket, waiting))))
}

/// The socket holds a place of the hub until it is closed.
async fn serve(mut socket: WebSocket, waiting: WaitingSocket) {
    let started = timeout(TIMEOUT, Box::pin(start(&mut socket, &waiting))).await;
    match started.unwrap_or(Err(TIMED_OUT)) {
        Ok(mut listener) => {
            drop(waiting);
            let Err(end) = relay(&mut socket, &mut listener).await;
            close(&mut socket, end).await;
        }
        Err(end) => close(&mut socket, end).await,
    }
}

async fn start(socket: &mut WebSocket, waiting: &WaitingSocket) -> Result<SessionListener, ListenerEnd> {
    let token = loop {
        match socket.recv().await {
            Some(Ok(Message::Text(token))) => break SecretString::from(token.as_str().trim()),
            Some(Ok(Message::Ping(_) | Message::Pong(_))) => {}
            Some(Ok(Message::Binary(_))) => return Err(ListenerEnd::InvalidToken),
            _ => return Err(DISCONNECTED),
        }
    };
    SessionListener::start(waiting, token).await
}

async fn relay(socket: &mut WebSocket, listener: &mut SessionListener) -> Result<Infallible, ListenerEnd> {
    send_json(socket, json!({"type": "ready"})).await?;
    let (mut next_ping, mut has_answered) = (Instant::now() + PING_EVERY, true);
    loop {
        tokio::select! {
            // A pong that has arrived counts before the time for it is over.
            biased;
            signal = listener.wait() => {
                if let Some(message) = listener.message_for(signal?).await? {
                    send_json(socket, message).await?;
                }
            }
            received = socket.recv() => match received {
                Some(Ok(Message::Ping(_) | Message::Pong(_))) => has_answered = true,
                _ => return Err(DISCONNECTED),
            },
            () = sleep_until(next_ping) => {
                if !has_answered {
                    return Err(TIMED_OUT);
                }
                (next_ping, has_answered) = (Instant::now() + PING_EVERY, false);
                send(socket, Message::Ping(Bytes::new())).await?;
                // A script cannot see ping frames, and must notice a dead connection too.
                send_json(socket, json!({"type": "ping"})).await?;
            }
        }
    }
}

async fn close(socket: &mut WebSocket, end: ListenerEnd) {
    let (code, reason) = match end {
        ListenerEnd::Logout(_) => (close_code::NORMAL, "logout"),
        ListenerEnd::InvalidToken => (CLOSE_INVALID_TOKEN, Code::InvalidToken.as_str()),
        ListenerEnd::Retry(reason) => (close_code::AGAIN, reason),
    };
    metrics::counter!("hellojohn_event_listeners_closed_total", "reason" => reason).increment(1);
    let handshake = async {
        if let ListenerEnd::Logout(reason) = end {
            let _gone = send_json(socket, json!({"type": "logout", "reason": reason})).await;
        }
        let _gone = send(socket, Message::Close(Some(CloseFrame { code, reason: reason.into() }))).await;
        // Closing with unread bytes resets the connection, and the peer could lose the last message.
        while let Some(Ok(_)) = socket.recv().await {}
    };
    let _silent = timeout(TIMEOUT, handshake).await;
}

async fn send_json(socket: &mut WebSocket, message: Value) -> Result<(), ListenerEnd> {
    send(socket, Message::text(message.to_string())).await
}

async fn send(socket: &mut WebSocket, message: Message) -> Result<(), ListenerEnd> {
    timeout(TIMEOUT, socket.send(message)).await.map_err(|_| TIMED_OUT)?.map_err(|_| DISCONNECTED)
}
