//! `GET /v1/me/events` over real sockets.

use std::net::SocketAddr;
use std::time::Duration;

use futures::{SinkExt as _, StreamExt as _};
use hellojohn::boot::lifecycle::Shutdown;
use hellojohn::boot::listeners::{Limits, Listener, ListenerSettings};
use hellojohn_config::value::net::ListenAddr;
use hellojohn_control::documents::KeySet;
use hellojohn_tasks::TaskContext;
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::{WebSocketStream, client_async};
use tokio_util::task::AbortOnDropHandle;

use crate::world::{Choice, TokenPair, World, call};

const PATIENCE: Duration = Duration::from_secs(60);
const ANN: &str = "ann@example.com";

/// A world's routes at a port, and the job that numbers its events.
struct SocketServer {
    addr: SocketAddr,
    _tasks: [AbortOnDropHandle<()>; 2],
}

struct PageSocket(WebSocketStream<TcpStream>);

impl SocketServer {
    async fn start(world: &World) -> Self {
        world.wait_for_newest_format().await;
        world.put_tenant("acme", json!({"settings": {"events": {}}})).await;
        let addr = ListenAddr::parse("127.0.0.1:0").unwrap();
        // A WebSocket that kept the place of its connection would shut out the next one.
        let limits = Limits { max_connections: 1, ..Limits::default() };
        let listener = Listener::bind(ListenerSettings { setting: "SERVER_ADDR", addr, tls: None, limits })
            .await
            .unwrap();
        let (addr, events) = (listener.local_addr().unwrap(), world.state.events.clone());
        let serving = tokio::spawn(listener.serve(world.router.clone().into(), Shutdown::default()));
        let numbering = TaskContext::all_tenants().spawn(async move {
            loop {
                let _outage = Box::pin(events.tend()).await;
                sleep(Duration::from_millis(30)).await;
            }
        });
        Self { addr, _tasks: [serving, numbering].map(AbortOnDropHandle::new) }
    }

    async fn connect(&self, token: &str) -> PageSocket {
        self.connect_at(&self.addr.to_string(), token).await
    }

    async fn connect_at(&self, host: &str, token: &str) -> PageSocket {
        let stream = TcpStream::connect(self.addr).await.unwrap();
        let upgrade = Box::pin(client_async(format!("ws://{host}/v1/me/events"), stream));
        let (mut socket, _) = timeout(PATIENCE, upgrade).await.unwrap().unwrap();
        socket.send(Message::text(token)).await.unwrap();
        PageSocket(socket)
    }

    async fn listen(&self, token: &str) -> PageSocket {
        let mut socket = self.connect(token).await;
        assert_eq!(socket.read().await, json!({"type": "ready"}));
        socket
    }

    async fn first_answer(&self, token: &str) -> Value {
        self.connect(token).await.read().await
    }
}

impl PageSocket {
    /// The next message other than a ping, or the close frame as [`closed`] writes it.
    async fn read(&mut self) -> Value {
        let reading = async {
            loop {
                match self.0.next().await.unwrap().unwrap() {
                    Message::Text(text) if text.as_str() != r#"{"type":"ping"}"# => {
                        return serde_json::from_str::<Value>(text.as_str()).unwrap();
                    }
                    Message::Close(Some(frame)) => return closed(frame.code.into(), frame.reason.as_str()),
                    _ => {}
                }
            }
        };
        timeout(PATIENCE, reading).await.unwrap()
    }

    /// Skips events of other types. Those of the test's own logins may come after `ready`.
    async fn skip_to(&mut self, type_name: &str) -> Value {
        loop {
            let message = self.read().await;
            if message["type"] == type_name {
                return message;
            }
            assert!(message["id"].is_string(), "{message} came before {type_name}");
        }
    }
}

fn closed(code: u16, reason: &str) -> Value {
    json!({"type": "closed", "code": code, "reason": reason})
}

fn logout(reason: &str) -> Value {
    json!({"type": "logout", "reason": reason})
}

async fn log_out(world: &World, tokens: &TokenPair) {
    assert_eq!(world.post("/v1/auth/logout", &json!({"refresh_token": tokens.refresh})).await.status, 204);
}

#[tokio::test]
async fn only_the_end_of_its_own_session_logs_a_listener_out() {
    let world = World::new().await;
    let server = SocketServer::start(&world).await;
    let (first, second) = (world.session("acme", ANN).await, world.login("acme", ANN).await);
    let (mut leaving, mut staying) =
        (server.listen(&first.access).await, server.listen(&second.access).await);

    log_out(&world, &first).await;
    assert_eq!(leaving.skip_to("logout").await, logout("session_ended"));
    assert_eq!(leaving.read().await, closed(1000, "logout"));
    assert_eq!(staying.skip_to("session.ended").await["session_id"], json!(first.claims().sid));

    for guess in 0..10 {
        world.try_login("acme", ANN, &format!("a stranger's guess {guess}")).await;
    }
    assert_eq!(staying.skip_to("user.locked").await["data"], json!({"reason": "failed_logins"}));

    let path = format!("/v1/admin/users/{}/disable?tenant_id=acme", second.claims().sub);
    assert_eq!(world.send(call("POST", &path, Some(&world.root()), "")).await.status, 200);
    assert_eq!(staying.skip_to("logout").await, logout("user_disabled"));
    assert_eq!(server.first_answer(&second.access).await, logout("session_ended"));
    world.end().await;
}

#[tokio::test]
async fn an_expired_token_cannot_listen_and_still_shows_a_revocation() {
    let world = World::new().await;
    let server = SocketServer::start(&world).await;
    let tokens = world.session("acme", ANN).await;
    let lifetime = u64::try_from(tokens.claims().exp - tokens.claims().iat).unwrap();
    world.clock.advance(Duration::from_secs(lifetime - 1));
    let invalid = closed(4401, "invalid_token");
    assert_eq!(server.listen(&tokens.access).await.skip_to("closed").await, invalid);
    world.clock.advance(Duration::from_secs(600));
    for token in [tokens.access.as_str(), &tokens.refresh, &world.root(), ""] {
        assert_eq!(server.first_answer(token).await, invalid);
    }
    log_out(&world, &tokens).await;
    assert_eq!(server.first_answer(&tokens.access).await, logout("session_ended"));
    world.end().await;
}

#[tokio::test]
async fn listeners_follow_their_tenant_and_client() {
    let world = World::new().await;
    let server = SocketServer::start(&world).await;
    let tokens = world.session("acme", ANN).await;
    let mut socket = server.listen(&tokens.access).await;
    world.put_client("acme", "web", json!({"enabled": false})).await;
    socket.skip_to("logout").await;

    world.put_client("acme", "web", json!({"enabled": true})).await;
    world.clock.advance(Duration::from_secs(5));
    let mut socket = server.listen(&world.login("acme", ANN).await.access).await;
    world.put_tenant("acme", json!({"status": "suspended"})).await;
    socket.skip_to("logout").await;

    let tokens = world.session("local", ANN).await;
    assert_eq!(server.first_answer(&tokens.access).await, closed(1013, "events_off"));
    world.end().await;
}

#[tokio::test]
async fn a_database_outage_is_no_logout() {
    let world = World::new().await;
    let server = SocketServer::start(&world).await;
    let tokens = world.session("acme", ANN).await;
    let mut socket = server.listen(&tokens.access).await;
    world.db.refuse_connections().await;
    assert_eq!(socket.skip_to("closed").await["code"], 1013);
    assert_eq!(server.first_answer(&tokens.access).await["code"], 1013);
    world.end().await;
}

#[tokio::test]
async fn a_listening_application_learns_nothing_of_other_clients_or_addresses() {
    let world = World::with_apps().await;
    let application = world.tokens_for_app(&world.log_in_browser(ANN).await).await;
    let own = world.login("acme", ANN).await;
    world.register("acme", "bob@example.com").await;
    let mut claims = own.claims();
    claims.aud = vec!["https://api.example".to_owned()];
    world.put_client("acme", "web", json!({"resources": claims.aud})).await;
    let for_resource = world.forge(&KeySet::Global, &claims);
    let server = SocketServer::start(&world).await;
    let mut owner = server.listen(&own.access).await;
    let limited =
        [("app", server.listen(&application.access).await), ("web", server.listen(&for_resource).await)];

    let events = "SELECT write_event(tenant, type, id, '{\"ip\": \"192.0.2.1\"}', client) FROM users, (VALUES \
        (1, 'bob', 'factor.removed', NULL), (2, 'ann', 'session.ended', 'other'), (3, 'ann', 'login.new_device', 'app'), \
        (4, 'ann', 'login.new_device', 'web'), (5, 'ann', 'factor.added', NULL)) AS given (n, who, type, client) \
        WHERE tenant = 'acme' AND email = who || '@example.com' ORDER BY n";
    world.sql(events).await;
    assert_eq!(owner.read().await["client_id"], "other");
    assert_eq!(owner.read().await["data"], json!({"ip": "192.0.2.1"}));
    for (client, mut socket) in limited {
        let login = socket.read().await;
        assert_eq!((&login["client_id"], &login["data"]), (&json!(client), &json!({})));
        assert_eq!(socket.read().await["type"], "factor.added");
    }
    world.end().await;
}

#[tokio::test]
async fn listeners_have_limits_of_their_own() {
    let world =
        World::with(Choice { env: vec![("EVENTS_MAX_LISTENERS", "2".to_owned())], ..Choice::default() })
            .await;
    let server = SocketServer::start(&world).await;
    let (ann, bob) = (world.session("acme", ANN).await, world.session("acme", "bob@example.com").await);
    let first = server.listen(&ann.access).await;
    assert_eq!(server.first_answer(&ann.access).await, closed(1013, "user_limit"));
    let _second = server.listen(&bob.access).await;
    let eve = world.session("acme", "eve@example.com").await;
    assert_eq!(server.first_answer(&eve.access).await, closed(1013, "node_limit"));
    drop(first);
    let is_ready = async || (server.first_answer(&ann.access).await["type"] == "ready").then_some(());
    hellojohn_harness::until("a free place", PATIENCE, is_ready).await.unwrap();

    let hub = world.twin(&Choice::default()).0.state.listeners.clone();
    let admit = |host: u8| hub.admit([192, 0, 2, host].into()).ok();
    let mut waiting: Vec<_> = (0..100).filter_map(|_| admit(0)).collect();
    assert_eq!(waiting.len(), 64);
    waiting.extend((1..=u8::MAX).cycle().take(1000).filter_map(admit));
    assert_eq!(waiting.len(), 512);
    drop(waiting);
    assert!(admit(0).is_some());
    assert_eq!(world.get("/v1/me/events", &ann.access).await.refusal(), (400, "invalid_header".to_owned()));
    world.end().await;
}

#[tokio::test]
async fn one_tenant_fills_the_places_for_listeners_and_another_listens() {
    let world =
        World::with(Choice { env: vec![("EVENTS_MAX_LISTENERS", "10".to_owned())], ..Choice::default() })
            .await;
    let server = SocketServer::start(&world).await;
    world.put_tenant("local", json!({"settings": {"events": {}}})).await;
    let (ann, bob) = (world.session("acme", ANN).await, world.session("acme", "bob@example.com").await);
    let other = world.session("local", ANN).await;
    let mut sockets = Vec::new();
    for user in [&ann, &bob].into_iter().cycle().take(9) {
        sockets.push(server.listen(&user.access).await);
    }
    assert_eq!(server.first_answer(&bob.access).await, closed(1013, "node_limit"));
    server.listen(&other.access).await;
    drop(sockets);
    world.end().await;
}

#[tokio::test]
async fn the_domain_of_a_tenant_takes_no_token_of_another() {
    let world = World::new().await;
    let server = SocketServer::start(&world).await;
    world.put_tenant("globex", json!({"settings": {"publicUrl": "http://globex.localhost"}})).await;
    let token = world.session("acme", ANN).await.access;
    assert_eq!(
        server.connect_at("globex.localhost", &token).await.read().await,
        closed(4401, "invalid_token")
    );
    server.listen(&token).await;
    world.end().await;
}
