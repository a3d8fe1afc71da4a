//! Clients are told that a session has ended (OpenID Connect Back-Channel Logout 1.0). Uses real HTTP.

use std::sync::atomic::{AtomicU16, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::Router;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse as _, Redirect};
use axum::routing::post;
use hellojohn_control::documents::{Alg, KeySet};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::runtime::clock::Clock as _;
use hellojohn_domain::sessions::api_key::ApiKeyFate;
use hellojohn_domain::sessions::refresh_token::{FamilyId, RevocationReason};
use hellojohn_store::pg::delivery::outbox::{LogoutNotice, NotifiedClient};
use jsonwebtoken::jwk::JwkSet;
use jsonwebtoken::{DecodingKey, Validation};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

use super::{ASK, CALLBACK, VERIFIER, query, value, with};
use crate::harness::node::until;
use crate::harness::postgres::TestDb;
use crate::harness::stand_ins::silent_server::dead_port;
use crate::sessions::browser::cookie_of;
use crate::world::mailing::Mailing;
use crate::world::{Choice, ISSUER, PASSWORD, TokenPair, World, part, payload, slug, text_of};

const WAITING: &str = "SELECT count(*) FROM logout_outbox";

/// An address where nobody listens.
fn nobody() -> String {
    format!("http://127.0.0.1:{}/out", dead_port())
}

/// A back-channel logout endpoint of an application.
pub(crate) struct LogoutListener {
    port: u16,
    heard: Arc<Mutex<Vec<(HeaderMap, String)>>>,
    answer: Arc<AtomicU16>,
    task: Option<JoinHandle<()>>,
}

impl LogoutListener {
    pub(crate) async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let mut ear = Self { port, heard: Arc::default(), answer: Arc::new(AtomicU16::new(200)), task: None };
        ear.listen(listener);
        ear
    }

    fn listen(&mut self, listener: TcpListener) {
        let (heard, answer) = (self.heard.clone(), self.answer.clone());
        let hear = move |headers: HeaderMap, body: String| {
            heard.lock().unwrap().push((headers, body));
            std::future::ready(match answer.load(Ordering::Relaxed) {
                302 => Redirect::to(&nobody()).into_response(),
                status => StatusCode::from_u16(status).unwrap().into_response(),
            })
        };
        let router = Router::new().route("/out", post(hear));
        self.task = Some(tokio::spawn(async move { axum::serve(listener, router).await.unwrap() }));
    }

    async fn close(&mut self) {
        let task = self.task.take().unwrap();
        task.abort();
        drop(task.await);
    }

    async fn restart(&mut self) {
        let listener = TcpListener::bind(("127.0.0.1", self.port)).await.unwrap();
        self.listen(listener);
    }

    pub(crate) fn url(&self) -> String {
        format!("http://127.0.0.1:{}/out", self.port)
    }

    /// Takes the received logout tokens.
    pub(crate) fn tokens(&self) -> Vec<String> {
        let heard = std::mem::take(&mut *self.heard.lock().unwrap());
        let token = |(headers, body): (HeaderMap, String)| {
            assert_eq!(headers["content-type"], "application/x-www-form-urlencoded", "§2.5");
            let params = query(&body);
            assert_eq!(params.len(), 1, "{body}");
            value(&params, "logout_token").unwrap().to_owned()
        };
        heard.into_iter().map(token).collect()
    }
}

impl World {
    async fn with_listeners(choice: Choice) -> Self {
        let world = Self::with(choice).await;
        world.wait_for_newest_format().await;
        world.tend_keys().await;
        world.furnish_apps("acme").await;
        world
    }

    async fn put_listener(&self, client: &str, uri: &str) {
        let patch = json!({"redirect_uris": [CALLBACK], "scopes": ["openid", "profile", "offline_access"],
            "backchannel_logout_uri": uri});
        self.put_client("acme", client, patch).await;
    }

    /// Logs the browser's person in at the client.
    async fn log_in_at(&self, cookie: &str, client: &str, scope: &str) -> (String, TokenPair) {
        let code = self.auth_code(cookie, &with(&ASK, &[("client_id", client), ("scope", scope)])).await;
        let answer = self.redeem(&code, &[("client_id", client), ("code_verifier", VERIFIER)]).await;
        (text_of(&answer.json(), "id_token"), TokenPair::of(&answer))
    }

    /// Sends the due logout tokens and waits for them.
    pub(crate) async fn deliver_logouts(&self) {
        self.services.logouts.tend().await.unwrap();
        self.services.logouts.shutdown().await;
    }

    /// Validates a logout token as a relying party does (§2.6).
    fn verified(&self, token: &str, alg: Alg, client: &str) -> Value {
        let header = jsonwebtoken::decode_header(token).unwrap();
        assert_eq!(header.typ.as_deref(), Some("logout+jwt"), "§2.4");
        assert_eq!(part(token, 0)["alg"], alg.as_str());
        let view = self.plane.view();
        let jwks: JwkSet = serde_json::from_slice(view.keys(&KeySet::Global).unwrap().jwks()).unwrap();
        let key = DecodingKey::from_jwk(jwks.find(&header.kid.unwrap()).unwrap()).unwrap();
        let mut validation = Validation::new(header.alg);
        // The clock of these tests stands still in another year.
        validation.validate_exp = false;
        validation.set_audience(&[client]);
        validation.set_issuer(&[ISSUER]);
        jsonwebtoken::decode(token, &key, &validation).unwrap().claims
    }
}

/// §2.3 to §2.6: each client with tokens of the session gets its own logout token.
#[tokio::test]
async fn every_client_of_a_session_gets_a_logout_token() {
    let world = World::with_listeners(Choice::default()).await;
    let (one, two, deaf) =
        (LogoutListener::start().await, LogoutListener::start().await, LogoutListener::start().await);
    world.put_listener("one", &one.url()).await;
    world.put_listener("two", &two.url()).await;
    world.put_client("acme", "two", json!({"id_token_signed_response_alg": "RS256"})).await;
    world.put_listener("deaf", &deaf.url()).await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let (first, _) = world.log_in_at(&cookie, "one", "openid").await;
    // A second tab uses the same session.
    let (again, _) = world.log_in_at(&cookie, "one", "openid profile").await;
    let (second, _) = world.log_in_at(&cookie, "two", "openid").await;
    world.log_in_at(&cookie, "app", "openid").await;
    let elsewhere = world.browser("acme", "ann@example.com").await;
    world.log_in_at(&elsewhere, "deaf", "openid").await;

    assert_eq!(world.log_out_browser(&cookie).await.status, 204);
    assert_eq!(world.count(WAITING).await, 2, "written with the logout; `app` has not registered an address");
    world.deliver_logouts().await;
    assert_eq!((world.count(WAITING).await, deaf.tokens().len()), (0, 0));
    for (ear, client, alg, id_token) in
        [(&one, "one", Alg::EdDsa, &first), (&two, "two", Alg::Rs256, &second)]
    {
        let tokens = ear.tokens();
        assert_eq!(tokens.len(), 1, "{client}");
        let claims = world.verified(&tokens[0], alg, client);
        let id_token = payload(id_token);
        assert_eq!((&claims["sub"], &claims["sid"]), (&id_token["sub"], &id_token["sid"]));
        assert_eq!(claims["events"], json!({"http://schemas.openid.net/event/backchannel-logout": {}}));
        assert_eq!(claims.get("nonce"), None, "prohibited");
        let (iat, exp) = (claims["iat"].as_i64().unwrap(), claims["exp"].as_i64().unwrap());
        assert!(iat == world.clock.now().secs() && (1..=120).contains(&(exp - iat)));
        assert!(!text_of(&claims, "jti").is_empty());
        // A logout token is no access token.
        assert_eq!(world.get("/v1/me", &tokens[0]).await.status, 401);
    }
    assert_eq!(payload(&first)["sid"], payload(&again)["sid"]);
    world.end().await;
}

/// §2.3: every way to end a session queues the logout tokens in the same transaction.
#[tokio::test]
async fn every_end_of_a_session_sends_logout_tokens() {
    let world = World::with_listeners(Choice::default()).await;
    let admin = world.admin().await;
    world.put_listener("one", &nobody()).await;
    let new = "another horse, battery";
    for what in [
        "session/logout",
        "logout",
        "logout-all",
        "password",
        "session",
        "delete",
        "disable",
        "sessions",
        "patch",
        "remove",
        "consent",
        "client",
    ] {
        let email = format!("{}@example.com", what.replace('/', "-"));
        let cookie = world.log_in_browser(&email).await;
        let (id_token, tokens) = world.log_in_at(&cookie, "one", "openid").await;
        let own = world.login("acme", &email).await.access;
        let sub = text_of(&payload(&id_token), "sub");
        let user = |rest: &str| format!("/v1/admin/users/{sub}{rest}?tenant_id=acme");
        let browser = world.browser_session(&cookie).await.unwrap().id;
        let (method, path, bearer, body) = match what {
            "session/logout" => {
                assert_eq!(world.log_out_browser(&cookie).await.status, 204);
                ("GET", "/v1/me".to_owned(), &own, json!(null))
            }
            "logout" => ("POST", "/v1/auth/logout".to_owned(), &tokens.access, json!(null)),
            "logout-all" => ("POST", "/v1/auth/logout-all".to_owned(), &own, json!(null)),
            "password" => {
                let change = json!({"current_password": PASSWORD, "new_password": new});
                ("POST", "/v1/me/password".to_owned(), &own, change)
            }
            "session" => ("DELETE", format!("/v1/me/sessions/{browser}"), &own, json!(null)),
            "delete" => ("DELETE", "/v1/me".to_owned(), &own, json!({"password": PASSWORD})),
            "disable" => ("POST", user("/disable"), &admin, json!(null)),
            "sessions" => ("DELETE", user("/sessions"), &admin, json!(null)),
            "patch" => ("PATCH", user(""), &admin, json!({"password": new})),
            "remove" => ("DELETE", user(""), &admin, json!(null)),
            "consent" => {
                let pair = json!({"tenant_id": "acme", "user_id": sub, "client_id": "one"});
                ("POST", "/v1/admin/consents/revoke".to_owned(), &admin, pair)
            }
            _ => ("POST", "/v1/admin/tenants/acme/clients/one/revoke".to_owned(), &admin, json!(null)),
        };
        let answer = world.ask(method, &path, bearer, body).await;
        assert!(answer.status.is_success(), "{what}: {}", answer.text());
        let told = "SELECT count(*) FROM logout_outbox WHERE client_id = 'one' AND attempts = 0";
        assert_eq!(world.count(told).await, 1, "{what}");
        let session = "SELECT session::text FROM logout_outbox";
        let mut connection = world.db.connection().await;
        let session: String = sqlx::query_scalar(session).fetch_one(&mut connection).await.unwrap();
        assert_eq!(payload(&id_token)["sid"], session, "{what}");
        world.sql("DELETE FROM logout_outbox").await;
    }
    // Revoking tokens is no logout: the client does it itself, or a refresh token was used twice.
    let cookie = world.log_in_browser("eve@example.com").await;
    let (_, tokens) = world.log_in_at(&cookie, "one", "openid").await;
    let params = [("client_id", "one"), ("token", tokens.refresh.as_str())];
    assert_eq!(world.form("/oauth2/revoke", &[], &params).await.status, 200);
    assert_eq!(world.count(WAITING).await, 0);
    // The session continues, and its end is still told.
    assert_eq!(world.log_out_browser(&cookie).await.status, 204);
    assert_eq!(world.count(WAITING).await, 1);
    world.end().await;
}

/// A new password through a mailed link.
#[tokio::test]
async fn a_password_reset_sends_logout_tokens() {
    let mailing = Mailing::new().await;
    let world = &mailing.world;
    world.wait_for_newest_format().await;
    world.put_listener("one", &nobody()).await;
    world.register("acme", "ann@example.com").await;
    mailing.forgot("ann@example.com").await;
    let mails = mailing.delivered(2).await;
    let mail = mails.iter().find(|mail| mail.data.contains("Choose a new password")).unwrap();
    let cookie = world.browser("acme", "ann@example.com").await;
    world.log_in_at(&cookie, "one", "openid").await;
    assert_eq!(mailing.reset(&mail.token(), "another horse, battery").await.status, 204);
    assert_eq!(world.count(WAITING).await, 1);
    mailing.end().await;
}

/// A change of the second factor ends the other sessions, whose clients are told.
#[tokio::test]
async fn a_session_that_continues_sends_no_logout_token() {
    let world = World::with_listeners(Choice::default()).await;
    for client in ["one", "two"] {
        world.put_listener(client, &nobody()).await;
    }
    let cookie = world.log_in_browser("ann@example.com").await;
    let (_, kept) = world.log_in_at(&cookie, "one", "openid").await;
    world.log_in_at(&cookie, "two", "openid").await;
    let claims = kept.claims();
    let view = world.plane.view();
    let tenant = &view.tenant(&slug("acme")).unwrap().tenant;
    let mut work = world.state.stores.begin(tenant).await.unwrap();
    let user: UserId = claims.sub.parse().unwrap();
    let family = FamilyId(claims.sid.unwrap().parse().unwrap());
    let reason = RevocationReason::MfaChanged;
    let ended = work
        .refresh_tokens()
        .revoke_others_of_user(user, family, world.clock.now(), reason, ApiKeyFate::Kept)
        .await;
    assert_eq!(ended.unwrap(), 2, "the other client's, and the browser's");
    work.commit().await.unwrap();
    assert_eq!(world.count("SELECT count(*) FROM logout_outbox WHERE client_id = 'two'").await, 1);
    assert_eq!(world.count(WAITING).await, 1);
    world.end().await;
}

/// §2.7: "Refresh tokens issued with the offline_access property to a session being logged out SHOULD NOT be
/// revoked". The client is told all the same.
#[tokio::test]
async fn a_client_with_offline_access_is_told_and_keeps_its_tokens() {
    let world = World::with_listeners(Choice::default()).await;
    let ear = LogoutListener::start().await;
    world.put_listener("one", &ear.url()).await;
    let cookie = world.log_in_browser("ann@example.com").await;
    world.log_in_at(&cookie, "one", "openid").await;
    world.sql("UPDATE consents SET scopes = ARRAY['offline_access', 'openid']").await;
    let (_, offline) = world.log_in_at(&cookie, "one", "openid offline_access").await;
    assert_eq!(world.log_out_browser(&cookie).await.status, 204);
    world.deliver_logouts().await;
    assert_eq!(ear.tokens().len(), 1);
    assert_eq!(world.refresh(&offline.refresh).await.status, 200);
    world.end().await;
}

/// A new login at the same browser gets a new cookie but continues the session for clients, so one logout reaches
/// them all.
#[tokio::test]
async fn a_logout_reaches_clients_from_before_a_second_login() {
    let world = World::with_listeners(Choice::default()).await;
    let ear = LogoutListener::start().await;
    world.put_listener("one", &ear.url()).await;
    world.register("acme", "bob@example.com").await;
    let before = world.log_in_browser("ann@example.com").await;
    let (first, tokens) = world.log_in_at(&before, "one", "openid").await;
    let credentials =
        |email: &str| json!({"tenant_id": "acme", "client_id": "web", "email": email, "password": PASSWORD});
    let after = cookie_of(&world.log_in_browser_with(&credentials("ann@example.com"), &before).await);
    assert!(after != before && world.browser_session(&before).await.is_none(), "the old cookie must be void");
    assert_eq!(world.count(WAITING).await, 0, "nobody has logged out");
    let (second, _) = world.log_in_at(&after, "app", "openid").await;
    assert_eq!(payload(&first)["sid"], payload(&second)["sid"]);

    // A login by another person is another session.
    let bob = cookie_of(&world.log_in_browser_with(&credentials("bob@example.com"), &after).await);
    let (third, _) = world.log_in_at(&bob, "app", "openid").await;
    assert_ne!(payload(&first)["sid"], payload(&third)["sid"]);
    assert_eq!(world.log_out_browser(&bob).await.status, 204);
    assert_eq!((world.count(WAITING).await, world.refresh(&tokens.refresh).await.status.as_u16()), (0, 200));

    let again = world.browser("acme", "ann@example.com").await;
    let (id_token, tokens) = world.log_in_at(&again, "one", "openid").await;
    let last = cookie_of(&world.log_in_browser_with(&credentials("ann@example.com"), &again).await);
    // An older ID token belongs to the same session, so the logout needs no question.
    let left = world.follow(&last, &format!("/oauth2/logout?id_token_hint={id_token}")).await;
    assert!(left.status == 200 && world.browser_session(&last).await.is_none(), "{}", left.text());
    world.deliver_logouts().await;
    assert_eq!((ear.tokens().len(), world.refresh(&tokens.refresh).await.status.as_u16()), (1, 401));
    world.end().await;
}

/// An unreachable client is tried again with a new token. After repeated refusals the server gives up.
#[tokio::test]
async fn a_failed_logout_token_is_sent_again() {
    let world = World::with_listeners(Choice::default()).await;
    let mut ear = LogoutListener::start().await;
    world.put_listener("one", &ear.url()).await;
    let cookie = world.log_in_browser("ann@example.com").await;
    world.log_in_at(&cookie, "one", "openid").await;
    ear.close().await;
    assert_eq!(world.log_out_browser(&cookie).await.status, 204);
    for _ in 0..3 {
        world.deliver_logouts().await;
        assert_eq!(world.count(WAITING).await, 1);
        world.deliver_logouts().await;
        world.clock.advance(Duration::from_secs(20));
    }
    assert_eq!(
        world.count("SELECT attempts::bigint FROM logout_outbox").await,
        3,
        "not before its pause is over"
    );
    ear.restart().await;
    ear.answer.store(503, Ordering::Relaxed);
    world.deliver_logouts().await;
    let refused = ear.tokens();
    world.clock.advance(Duration::from_secs(600));
    ear.answer.store(204, Ordering::Relaxed);
    world.deliver_logouts().await;
    let heard = ear.tokens();
    assert_eq!((refused.len(), heard.len(), world.count(WAITING).await), (1, 1, 0));
    assert_ne!(payload(&refused[0])["jti"], payload(&heard[0])["jti"]);
    assert_eq!(payload(&heard[0])["iat"], world.clock.now().secs());

    // §2.8: 400 is a refusal. After ten refusals or one day the server gives up.
    ear.answer.store(400, Ordering::Relaxed);
    for (wait, attempts) in [(600, 10), (9 * 3600, 4)] {
        let cookie = world.browser("acme", "ann@example.com").await;
        world.log_in_at(&cookie, "one", "openid").await;
        assert_eq!(world.log_out_browser(&cookie).await.status, 204);
        for attempt in 1..=attempts {
            assert_eq!(world.count(WAITING).await, 1, "{attempt}");
            world.deliver_logouts().await;
            world.clock.advance(Duration::from_secs(wait));
        }
        assert_eq!((world.count(WAITING).await, ear.tokens().len()), (0, attempts));
    }
    world.end().await;
}

/// More clients hang than are called at the same time. The others still get their turn, and everything for a
/// hanging client is postponed.
#[tokio::test]
async fn hanging_clients_do_not_delay_others() {
    let world = World::with_listeners(Choice::default()).await;
    let ear = LogoutListener::start().await;
    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let hangs = format!("http://{}/out", silent.local_addr().unwrap());
    let put = async |client: &str, uri: &str, notices: i32, waits: i64| {
        world.put_listener(client, uri).await;
        let view = world.plane.view();
        let entry = view.tenant(&slug("acme")).unwrap();
        let uuid = entry.clients.iter().find(|(id, _)| id.as_str() == client).unwrap().1.id;
        let insert = "INSERT INTO logout_outbox (tenant, session, client_uuid, client_id, user_id, created_at, next_attempt_at) \
            SELECT 'acme', gen_random_uuid(), $1, $2, gen_random_uuid(), to_timestamp($4), to_timestamp($4) FROM generate_series(1, $3)";
        let at = f64::from(i32::try_from(world.clock.now().secs() - waits).unwrap());
        let query = sqlx::query(insert).bind(uuid).bind(client).bind(notices).bind(at);
        query.execute(&mut world.db.connection().await).await.unwrap();
    };
    for number in 0..33 {
        put(&format!("a{number}"), &hangs, 20, 9).await;
    }
    put("one", &ear.url(), 1, 5).await;
    let logouts = &world.services.logouts;
    logouts.tend().await.unwrap();
    assert!(ear.tokens().is_empty(), "no lane is free");
    let told = async {
        while world.count("SELECT count(*) FROM logout_outbox WHERE client_id = 'one'").await > 0 {
            // As the job does.
            logouts.wake().notified().await;
            logouts.tend().await.unwrap();
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(20), told).await.unwrap();
    assert_eq!(ear.tokens().len(), 1);
    logouts.shutdown().await;
    let rest = "SELECT count(*) FROM logout_outbox WHERE client_id = 'a0' AND attempts = 0 AND next_attempt_at > created_at";
    assert_eq!(world.count(rest).await, 4, "what was never taken rests like the others");
    world.end().await;
}

/// Tokens for a deleted client are dropped. A node that does not lead leaves that to the leader.
#[tokio::test]
async fn logout_tokens_for_a_deleted_client_are_dropped() {
    let world = World::with_listeners(Choice::default()).await;
    let admin = world.admin().await;
    world.put_listener("one", &nobody()).await;
    let cookie = world.log_in_browser("ann@example.com").await;
    world.log_in_at(&cookie, "one", "openid").await;
    let woken = world.services.logouts.wake();
    assert!(tokio::time::timeout(Duration::from_millis(1), woken.notified()).await.is_err());
    let path = "/v1/admin/tenants/acme/clients/one";
    assert!(world.ask("DELETE", path, &admin, json!(null)).await.status.is_success());
    assert_eq!(world.count(WAITING).await, 1);
    tokio::time::timeout(Duration::from_secs(5), woken.notified()).await.expect("the commit rings");
    world
        .sql(
            "INSERT INTO logout_outbox SELECT tenant, gen_random_uuid(), client_uuid, client_id, user_id, created_at, \
                next_attempt_at FROM logout_outbox, generate_series(1, 12000)",
        )
        .await;
    world.deliver_logouts().await;
    assert_eq!(world.count(WAITING).await, 0);
    world.end().await;
}

/// If a node dies while it calls a client, another one takes over when the lease ends. A late result of the first
/// node changes nothing.
#[tokio::test]
async fn another_node_takes_over_the_logout_tokens_of_a_dead_one() {
    let world = World::with_listeners(Choice::default()).await;
    let ear = LogoutListener::start().await;
    world.put_listener("one", &ear.url()).await;
    let cookie = world.log_in_browser("ann@example.com").await;
    world.log_in_at(&cookie, "one", "openid").await;
    assert_eq!(world.log_out_browser(&cookie).await.status, 204);
    let database = world.state.stores.pools().global().unwrap();
    let now = world.clock.now();
    let due: Vec<NotifiedClient> = database.clients_with_due_notices(now).await.unwrap();
    let lease_end = now.plus(Duration::from_secs(30));
    let taken = database.take_messages::<LogoutNotice>(&due[0], now, lease_end, 16).await.unwrap();
    assert_eq!((due.len(), taken.len()), (1, 1));

    let (twin, _) = world.twin(&Choice::default());
    twin.logouts.tend().await.unwrap();
    assert!(ear.tokens().is_empty(), "it is in hand");
    world.clock.advance(Duration::from_secs(31));
    twin.logouts.tend().await.unwrap();
    twin.logouts.shutdown().await;
    assert_eq!(world.count(WAITING).await, 0);
    assert_eq!(ear.tokens().len(), 1);
    assert!(!database.delete_message(&taken[0]).await.unwrap());
    assert!(!database.postpone_message(&taken[0], now, true).await.unwrap());
    world.end().await;
}

/// Redirects are not followed. A server with a public issuer does not call private addresses.
#[tokio::test]
async fn logout_tokens_follow_no_redirect_and_reach_no_private_address() {
    let world = World::with_listeners(Choice::default()).await;
    let ear = LogoutListener::start().await;
    ear.answer.store(302, Ordering::Relaxed);
    world.put_listener("one", &ear.url()).await;
    let cookie = world.log_in_browser("ann@example.com").await;
    world.log_in_at(&cookie, "one", "openid").await;
    assert_eq!(world.log_out_browser(&cookie).await.status, 204);
    world.deliver_logouts().await;
    assert_eq!((ear.tokens().len(), world.count("SELECT refusals::bigint FROM logout_outbox").await), (1, 1));

    let env = vec![("SERVER_PUBLIC_URL", ISSUER.to_owned())];
    let (public, _) = world.twin(&Choice { env, ..Choice::default() });
    world.clock.advance(Duration::from_secs(60));
    public.logouts.tend().await.unwrap();
    public.logouts.shutdown().await;
    assert_eq!((ear.tokens().len(), world.count("SELECT attempts::bigint FROM logout_outbox").await), (0, 2));
    assert_eq!(world.count("SELECT refusals::bigint FROM logout_outbox").await, 1, "it was not asked");
    world.end().await;
}

/// RP-Initiated Logout §3: "The post-logout redirection is performed after the OP has finished notifying the RPs".
/// A hanging client delays it only briefly.
#[tokio::test]
async fn the_browser_returns_after_the_clients_were_told() {
    let world = World::with_listeners(Choice::default()).await;
    let ear = LogoutListener::start().await;
    world.put_listener("one", &ear.url()).await;
    for listens in [true, false] {
        let email = format!("{listens}@example.com");
        let cookie = world.log_in_browser(&email).await;
        let (id_token, _) = world.log_in_at(&cookie, "one", "openid").await;
        let begun = tokio::time::Instant::now();
        let path = format!("/oauth2/logout?id_token_hint={id_token}");
        let left = async {
            let left = world.follow(&cookie, &path).await;
            (left, ear.tokens().len())
        };
        let job = async {
            if listens {
                // As the job does after the commit.
                world.services.logouts.wake().notified().await;
                world.services.logouts.tend().await.unwrap();
            }
        };
        let ((left, heard), ()) = tokio::join!(left, job);
        assert_eq!((left.status.as_u16(), heard), (200, usize::from(listens)));
        assert!(begun.elapsed() < Duration::from_secs(8));
        world.sql("DELETE FROM logout_outbox").await;
    }
    world.end().await;
}

/// Keycloak shows an error page if its logout token arrives before the browser.
#[tokio::test]
async fn only_a_keycloak_to_which_the_browser_returns_gets_its_logout_token_later() {
    let world = World::with_listeners(Choice::default()).await;
    let (keycloak, other) = (LogoutListener::start().await, LogoutListener::start().await);
    let registered = "https://sso.example/realms/corp/broker/acme/endpoint/logout_response";
    let unregistered = registered.replace("corp", "other");
    world.put_listener("one", &keycloak.url()).await;
    world.put_client("acme", "one", json!({"post_logout_redirect_uris": [registered]})).await;
    world.put_listener("two", &other.url()).await;
    for (uri, delayed) in [(unregistered.as_str(), 0), (registered, 1)] {
        let cookie = world.log_in_browser(&format!("user{delayed}@example.com")).await;
        let (id_token, _) = world.log_in_at(&cookie, "one", "openid").await;
        world.log_in_at(&cookie, "two", "openid").await;
        let path = format!("/oauth2/logout?id_token_hint={id_token}&post_logout_redirect_uri={uri}");
        tokio::join!(world.follow(&cookie, &path), async {
            until("the session ends", || async { world.count(WAITING).await == 2 }).await;
            world.deliver_logouts().await;
        });
        assert_eq!((keycloak.tokens().len(), other.tokens().len()), (1 - delayed, 1), "{uri}");
    }
    // The browser may never get there.
    world.clock.advance(Duration::from_secs(30));
    world.deliver_logouts().await;
    assert_eq!((keycloak.tokens().len(), world.count(WAITING).await), (1, 0));
    world.end().await;
}

#[tokio::test]
async fn a_tenants_own_database_causes_no_logout_in_another_tenant() {
    let (world, own) = (World::with_listeners(Choice::default()).await, TestDb::new().await);
    let listener = LogoutListener::start().await;
    world.put_tenant("other", json!({"settings": {"userStore": {"dsn": own.dsn()}}})).await;
    for (tenant, client) in [("acme", "foreign"), ("other", "own")] {
        world.put_client(tenant, client, json!({"backchannel_logout_uri": listener.url()})).await;
        let id = world.plane.view().tenant(&slug(tenant)).unwrap().clients[client].id;
        let notice = sqlx::query("INSERT INTO logout_outbox VALUES ($1, $2, $2, $3, $2, now(), 'epoch')");
        notice.bind(tenant).bind(id).bind(client).execute(&mut own.connection().await).await.unwrap();
    }
    world.services.logouts.look_everywhere();
    world.deliver_logouts().await;
    let audiences: Vec<Value> = listener.tokens().iter().map(|token| payload(token)["aud"].clone()).collect();
    assert_eq!(audiences, ["own"]);
    world.end().await;
}

#[tokio::test]
async fn one_tenant_fills_the_lanes_and_another_gets_its_logout_token() {
    let world = World::with_listeners(Choice::default()).await;
    let (listener, silent) = (LogoutListener::start().await, TcpListener::bind("127.0.0.1:0").await.unwrap());
    let hangs = format!("http://{}/out", silent.local_addr().unwrap());
    let queue = async |tenant: &str, client: &str, uri: &str| {
        world.put_client(tenant, client, json!({"backchannel_logout_uri": uri})).await;
        let id = world.plane.view().tenant(&slug(tenant)).unwrap().clients[client].id;
        let notice = sqlx::query("INSERT INTO logout_outbox VALUES ($1, $2, $2, $3, $2, now(), 'epoch')");
        notice.bind(tenant).bind(id).bind(client).execute(&mut world.db.connection().await).await.unwrap();
    };
    // As many as there are lanes, with the reserve.
    for number in 0..40 {
        queue("acme", &format!("a{number}"), &hangs).await;
    }
    world.services.logouts.tend().await.unwrap();
    queue("local", "calm", &listener.url()).await;
    world.services.logouts.tend().await.unwrap();
    until("the other tenant's logout token", || async { !listener.tokens().is_empty() }).await;
    drop(silent);
    world.services.logouts.shutdown().await;
    world.end().await;
}

#[tokio::test]
async fn one_tenant_fills_the_list_of_due_clients_and_another_is_listed() {
    let world = World::new().await;
    let notices = "INSERT INTO logout_outbox SELECT CASE WHEN n <= 1000 THEN 'acme' ELSE 'local' END, \
        gen_random_uuid(), gen_random_uuid(), 'app', gen_random_uuid(), now(), to_timestamp(n) \
        FROM generate_series(1, 1001) n";
    world.sql(notices).await;
    let database = world.state.stores.pools().global().unwrap();
    let due = database.clients_with_due_notices(world.clock.now()).await.unwrap();
    assert_eq!((due.len(), due[1].tenant.as_str()), (1000, "local"));
    world.end().await;
}
