//! Requests that a failover of PostgreSQL interrupts.

use std::time::Duration;

use futures::poll;
use serde_json::json;

use super::round_trips::record_statements;
use crate::harness::node::until;
use crate::harness::proxies::database_link::{DatabaseLink, watched_pools};
use crate::harness::sweeps::make_due;
use crate::oauth::token_exchange::{BILLING, with_two_apis};
use crate::oauth::{ASK, encoded};
use crate::world::{Choice, PASSWORD, TestAnswer, TokenPair, World, text_of};

const ANN: &str = "ann@example.com";

impl World {
    /// Lets the routes reach the database through a link, and wait for it for so many seconds.
    pub(crate) async fn link_database(&mut self, wait: u64, choice: &Choice) -> DatabaseLink {
        let link = DatabaseLink::to(&self.db).await;
        self.use_pools(watched_pools(&link.dsn(), wait), choice);
        let watch = self.state.stores.pools().global_watch().unwrap();
        until("a probe", || async { watch.servers().is_some() }).await;
        link
    }

    pub(crate) async fn wait_for_outage_of(&self, least: Duration) {
        let watch = self.state.stores.pools().global_watch().unwrap();
        until("an outage", || async { watch.outage().is_some_and(|(age, _)| age >= least) }).await;
    }
}

fn is_unknown(answer: &TestAnswer) -> bool {
    answer.status == 503 && answer.header("x-commit-outcome") == Some("unknown")
}

/// Sends the request again and again, and loses the answer to another of its statements each time. Returns the responses.
async fn interrupt_everywhere(
    link: &DatabaseLink,
    mut request: impl AsyncFnMut(usize) -> TestAnswer,
) -> Vec<TestAnswer> {
    let mut answers = Vec::new();
    for round_trips in 0..100 {
        // So that every request finds a connection with prepared statements, and has the same round trips.
        answers.push(request(answers.len()).await);
        link.lose_answer_after(round_trips);
        answers.push(request(answers.len()).await);
        if !link.has_lost_answer() {
            assert!(round_trips > 0, "nothing was interrupted");
            return answers;
        }
    }
    panic!("the request has no last statement");
}

/// All have this status, except those that were interrupted at their commit. Returns their number.
fn expect_all(answers: &[TestAnswer], status: u16) -> i64 {
    for answer in answers {
        assert!(answer.status == status || is_unknown(answer), "{} {}", answer.status, answer.text());
    }
    // A ping on a busy machine moves the commit by a round trip, so it can be hit twice or not at all.
    assert!(answers.iter().filter(|answer| is_unknown(answer)).count() <= 3);
    i64::try_from(answers.len()).unwrap()
}

#[tokio::test]
async fn an_interrupted_registration_makes_one_user_one_hash_and_one_email() {
    let mut world = World::new().await;
    let env = [("SMTP_HOST", "127.0.0.1"), ("SMTP_FROM", "id@example.com")];
    let choice =
        Choice { env: env.map(|(name, value)| (name, value.to_owned())).into(), ..Choice::default() };
    let link = world.link_database(29, &choice).await;
    let answers = interrupt_everywhere(&link, async |number| {
        let email = format!("user{number}@example.com");
        let body = json!({"tenant_id": "acme", "client_id": "web", "email": email, "password": PASSWORD});
        world.post("/v1/auth/register", &body).await
    });
    let requests = expect_all(&answers.await, 201);
    assert_eq!(world.count("SELECT count(*) FROM users").await, requests);
    assert_eq!(world.count("SELECT count(*) FROM mail_outbox").await, requests);
    assert_eq!(world.hashes.begun(), u64::try_from(requests).unwrap());
    assert_eq!(world.count("SELECT count(DISTINCT password_hash) FROM users").await, requests);
    for number in 0..requests {
        assert_eq!(world.try_login("acme", &format!("user{number}@example.com"), PASSWORD).await.status, 200);
    }
    world.end().await;
}

#[tokio::test]
async fn an_interrupted_wrong_password_counts_once() {
    let mut world = World::new().await;
    world.register("acme", ANN).await;
    let link = world.link_database(29, &Choice::default()).await;
    let answers = interrupt_everywhere(&link, async |_| {
        world.sql("UPDATE users SET failed_logins = 0").await;
        let answer = world.try_login("acme", ANN, "a wrong password").await;
        assert_eq!(world.count("SELECT sum(failed_logins) FROM users").await, 1);
        answer
    });
    expect_all(&answers.await, 401);
    world.end().await;
}

#[tokio::test]
async fn an_interrupted_refresh_keeps_its_session_and_an_interrupted_read_never_fails() {
    let mut world = World::new().await;
    let mut tokens = world.session("acme", ANN).await;
    let link = world.link_database(29, &Choice::default()).await;
    let answers = interrupt_everywhere(&link, async |_| {
        let answer = world.refresh(&tokens.refresh).await;
        let again = if is_unknown(&answer) { Some(world.refresh(&tokens.refresh).await) } else { None };
        tokens = TokenPair::of(again.as_ref().unwrap_or(&answer));
        answer
    });
    expect_all(&answers.await, 200);
    for path in ["/v1/me", "/userinfo"] {
        for answer in interrupt_everywhere(&link, async |_| world.get(path, &tokens.access).await).await {
            assert_eq!(answer.status, 200, "{path}: {}", answer.text());
        }
    }
    world.end().await;
}

#[tokio::test]
async fn an_interrupted_form_logs_in_and_an_interrupted_sign_on_gets_its_code() {
    let mut world = World::with_apps().await;
    world.put_client("acme", "app", json!({"first_party": true})).await;
    world.register("acme", ANN).await;
    let link = world.link_database(29, &Choice::default()).await;
    let answers = interrupt_everywhere(&link, async |_| {
        let mut ann = world.visitor();
        let page = ann.open("/t/acme/login").await;
        ann.submit_login(&page, ANN).await.answer
    });
    expect_all(&Box::pin(answers).await, 303);
    let (mut ann, authorize) = (world.visitor(), format!("/oauth2/authorize?{}", encoded(&ASK)));
    ann.sit(ANN).await;
    for answer in Box::pin(interrupt_everywhere(&link, async |_| ann.open(&authorize).await.answer)).await {
        assert!(answer.header("location").is_some_and(|to| to.contains("?code=")), "{answer:?}");
    }
    drop(ann);
    world.end().await;
}

#[tokio::test]
async fn a_form_that_is_sent_twice_during_an_outage_logs_in_once() {
    let mut world = World::with_apps().await;
    world.register("acme", ANN).await;
    let link = world.link_database(29, &Choice::default()).await;
    let mut first = world.visitor();
    let page = first.open("/t/acme/login").await;
    let mut second = first.clone();
    link.stop();
    // This request finds the broken connections, so that the forms get none.
    let other = Box::pin(world.try_login("acme", "bob@example.com", PASSWORD));
    let forms = Box::pin(async {
        world.wait_for_outage_of(Duration::from_millis(100)).await;
        tokio::join!(first.submit_login(&page, ANN), second.submit_login(&page, ANN))
    });
    let (_, (one, another), ()) = tokio::join!(other, forms, async {
        world.wait_for_outage_of(Duration::from_secs(1)).await;
        link.start();
    });
    assert_eq!([one.answer.status, another.answer.status], [303, 303], "{}", another.text());
    assert_eq!((&first.jar, world.count("SELECT count(*) FROM browser_sessions").await), (&second.jar, 1));
    drop((first, second));
    world.end().await;
}

#[tokio::test]
async fn an_interrupted_redemption_of_a_code_stores_its_whole_session_once() {
    let mut world = World::with_apps().await;
    world.put_client("acme", "app", json!({"first_party": true})).await;
    let cookie = world.log_in_browser(ANN).await;
    // The first sign-on also stores the username, which the batched statement cannot.
    world.tokens_for_app(&cookie).await;
    let link = world.link_database(29, &Choice::default()).await;
    let (mut answers, mut was_served, mut was_hit) = (Vec::new(), false, false);
    // A round can miss the commit, as `expect_all` says.
    for _ in 0..3 {
        let round = interrupt_everywhere(&link, async |_| {
            let code = world.auth_code(&cookie, &ASK).await;
            let (answer, statements) = record_statements(Box::pin(world.redeem(&code, &[]))).await;
            let batched = statements.iter().position(|name| name == "authorization_codes.redeem");
            // The path with locks would have sent further statements.
            was_served |= answer.status == 200 && batched.is_some_and(|at| at + 1 == statements.len());
            was_hit |= is_unknown(&answer) && batched.is_some();
            answer
        });
        let round = Box::pin(round).await;
        expect_all(&round, 200);
        answers.extend(round);
        if was_hit {
            break;
        }
    }
    assert!(was_served, "the batched statement has served no request");
    assert!(was_hit, "no commit of the batched statement has lost its answer");
    let used = world.count("SELECT count(*) FROM authorization_codes WHERE used_at IS NOT NULL").await;
    assert_eq!(world.count("SELECT count(*) FROM token_families WHERE client_id = 'app'").await, used);
    assert_eq!(world.count("SELECT count(*) FROM audit_events WHERE action = 'code.redeem'").await, used);
    for answer in answers.iter().filter(|answer| answer.status == 200) {
        assert_eq!(world.get("/userinfo", &TokenPair::of(answer).access).await.status, 200);
    }
    world.end().await;
}

#[tokio::test]
async fn an_interrupted_exchange_pushed_request_or_new_organization_is_stored_once() {
    const EXCHANGES: &str = "SELECT count(*) FROM audit_events WHERE action = 'token.exchange'";
    let (mut world, [orders, _], tokens) = Box::pin(with_two_apis()).await;
    world.set(json!({"pushedRequests": true, "organizations": {}})).await;
    let link = world.link_database(29, &Choice::default()).await;

    let answers =
        interrupt_everywhere(&link, async |_| orders.exchange(&world, &tokens.access, BILLING, &[]).await);
    let requests = expect_all(&Box::pin(answers).await, 200);
    assert_eq!(world.count(EXCHANGES).await, requests);

    let answers = interrupt_everywhere(&link, async |_| world.form("/t/acme/oauth2/par", &[], &ASK).await);
    let requests = expect_all(&Box::pin(answers).await, 201);
    assert_eq!(world.count("SELECT count(*) FROM pushed_requests").await, requests);

    let answers = interrupt_everywhere(&link, async |number| {
        world.at_organizations("POST", "", json!({"name": format!("Company {number}")})).await
    });
    let requests = expect_all(&Box::pin(answers).await, 201);
    assert_eq!(world.count("SELECT count(*) FROM organizations").await, requests);
    world.end().await;
}

#[tokio::test]
async fn an_interrupted_acceptance_of_terms_is_stored_with_its_login() {
    let mut world = World::new().await;
    world.register("acme", ANN).await;
    world.wait_for_newest_format().await;
    world.set(json!({"terms": {"version": "1", "url": "https://acme.example/terms"}})).await;
    let token = text_of(&world.try_login("acme", ANN, PASSWORD).await.json(), "terms_token");
    world.sql("CREATE TABLE waiting_login AS SELECT * FROM mfa_tokens").await;
    let link = world.link_database(29, &Choice::default()).await;
    let answers = interrupt_everywhere(&link, async |_| {
        let answer = world.post("/v1/auth/terms", &json!({"terms_token": token, "terms_version": "1"})).await;
        assert_eq!(world.sql("DELETE FROM terms_acceptances").await, 1);
        // The key refuses this row unless the request has used the token up.
        world.sql("INSERT INTO mfa_tokens SELECT * FROM waiting_login").await;
        answer
    });
    expect_all(&Box::pin(answers).await, 200);
    world.sql("DROP TABLE waiting_login").await;
    world.end().await;
}

#[tokio::test]
async fn a_waiting_request_counts_once_in_its_rate_limits_and_is_decided_after_the_outage() {
    let mut world = World::new().await;
    let tokens = world.session("acme", ANN).await;
    let env = ["RATE_ENABLED", "RATE_MAX_REQUESTS", "RATE_FORGOT_LIMIT"].map(|name| (name, "1".to_owned()));
    let link = world.link_database(29, &Choice { env: env.into(), ..Choice::default() }).await;
    link.stop();
    let forgot = json!({"tenant_id": "acme", "client_id": "web", "email": ANN});
    let (asked, refreshed, ()) =
        tokio::join!(world.post("/v1/auth/forgot", &forgot), world.refresh(&tokens.refresh), async {
            world.wait_for_outage_of(Duration::from_secs(1)).await;
            world.sql("UPDATE users SET status = 'disabled'").await;
            link.start();
        });
    assert!(asked.status.is_success(), "{}", asked.text());
    assert_eq!(refreshed.refusal().1, "invalid_refresh_token");
    world.end().await;
}

#[tokio::test]
async fn requests_fail_at_once_when_the_outage_is_older_than_the_wait() {
    let mut world = World::new().await;
    let link = world.link_database(1, &Choice::default()).await;
    link.stop();
    assert_eq!(
        world.try_login("acme", ANN, PASSWORD).await.refusal(),
        (503, "storage_unavailable".to_owned())
    );
    world.wait_for_outage_of(Duration::from_secs(1)).await;
    let at_once = poll!(Box::pin(world.try_login("acme", ANN, PASSWORD)));
    assert_eq!(at_once.map(|answer| answer.status.as_u16()), 503.into());
    world.end().await;
}

/// Ann's token was rotated a minute ago, and nothing was committed since. Returns it and its successor.
async fn rotated_before_outage(world: &World) -> (String, String) {
    let used = world.session("acme", ANN).await.refresh;
    let successor = TokenPair::of(&world.refresh(&used).await).refresh;
    world.clock.advance(Duration::from_secs(60));
    world.sql("INSERT INTO commit_probes (at) VALUES (now() - interval '60 s')").await;
    make_due(&world.db).await;
    world.services.upkeep.sweep_global(&world.deletion_clock()).await.unwrap();
    assert_eq!(TokenPair::of(&world.refresh(&used).await).refresh, successor);
    (used, successor)
}

#[tokio::test]
async fn an_outage_extends_the_overlap_only_while_the_successor_is_unused() {
    let world = World::new().await;
    let (used, successor) = rotated_before_outage(&world).await;
    let newest = TokenPair::of(&world.refresh(&successor).await).refresh;
    for token in [used, newest] {
        assert_eq!(world.refresh(&token).await.refusal().1, "invalid_refresh_token");
    }
    world.end().await;
}

#[tokio::test]
async fn the_overlap_ends_after_ten_seconds_with_commits() {
    let world = World::new().await;
    let (used, successor) = rotated_before_outage(&world).await;
    world.sql("INSERT INTO commit_probes (at) SELECT now() - make_interval(secs => n) FROM generate_series(0, 11) n").await;
    for token in [used, successor] {
        assert_eq!(world.refresh(&token).await.refusal().1, "invalid_refresh_token");
    }
    world.end().await;
}

#[tokio::test]
async fn a_client_that_returns_within_a_longer_overlap_stays_logged_in() {
    let env = vec![("JWT_REFRESH_OVERLAP", "2m".to_owned())];
    let world = World::with(Choice { env, ..Choice::default() }).await;
    let used = world.session("acme", ANN).await.refresh;
    let successor = TokenPair::of(&world.refresh(&used).await).refresh;
    world.clock.advance(Duration::from_secs(119));
    world.services.upkeep.sweep_global(&world.deletion_clock()).await.unwrap();
    assert_eq!(TokenPair::of(&world.refresh(&used).await).refresh, successor);
    world.clock.advance(Duration::from_secs(2));
    for token in [used, successor] {
        assert_eq!(world.refresh(&token).await.refusal().1, "invalid_refresh_token");
    }
    world.end().await;
}

#[tokio::test]
async fn refused_probes_extend_no_overlap() {
    let mut world = World::new().await;
    let (used, _) = rotated_before_outage(&world).await;
    world.sql("ALTER TABLE commit_probes ADD CHECK (false) NOT VALID").await;
    world.link_database(29, &Choice::default()).await;
    assert_eq!(world.refresh(&used).await.refusal().1, "invalid_refresh_token");
    world.end().await;
}
