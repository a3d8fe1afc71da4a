//! The outbox under failure: servers that are down, refuse or hang, senders that die, and several senders.

use std::time::{Duration, Instant};

use hellojohn_domain::delivery::mail::MailUrgency;
use hellojohn_domain::runtime::clock::Clock as _;
use hellojohn_store::pg::delivery::outbox::QueuedMail;
use hellojohn_tasks::TaskContext;
use serde_json::json;

use crate::harness::node::until;
use crate::harness::postgres::TestDb;
use crate::harness::stand_ins::smtp::{SmtpBehaviour, SmtpSink};
use crate::harness::sweeps::swept;
use crate::world::mailing::{Mailing, asked, plain};
use crate::world::{Choice, World};

/// A server that is down delays no answer and loses no mail. Each mail is sent once when it is back.
#[tokio::test]
async fn mail_survives_a_server_that_is_away_and_delays_no_answer() {
    let mut mailing = Mailing::new().await;
    mailing.sink.die().await;
    let began = Instant::now();
    mailing.world.register("acme", "ann@example.com").await;
    mailing.forgot("ann@example.com").await;
    assert!(began.elapsed() < Duration::from_secs(5), "{:?}", began.elapsed());
    for (attempt, pause) in [0, 10, 20, 60, 150, 150].into_iter().enumerate() {
        mailing.world.clock.advance(Duration::from_secs(pause));
        let tried = "SELECT min(attempts)::bigint FROM mail_outbox";
        mailing
            .tending("an attempt", async || {
                mailing.world.count(tried).await == i64::try_from(attempt).unwrap() + 1
            })
            .await;
        mailing.settled().await;
        assert_eq!(mailing.waiting().await, 2);
    }
    mailing.sink.come_back().await;
    mailing.world.clock.advance(Duration::from_secs(150));
    let mails = mailing.delivered(2).await;
    assert_eq!(mailing.waiting().await, 0);
    let ids: Vec<String> = mails.iter().map(|mail| mail.header("Message-ID")).collect();
    assert_ne!(ids[0], ids[1]);
    mailing.world.clock.advance(Duration::from_secs(150));
    mailing.delivered(2).await;
    mailing.end().await;
}

/// Writing a mail wakes the job at once.
#[tokio::test]
async fn a_mail_is_sent_at_once_by_the_job() {
    use hellojohn::jobs::Timer;
    use hellojohn_domain::runtime::rng::OsRng;
    use tokio_util::sync::CancellationToken;

    let mailing = Mailing::new().await;
    let stop = CancellationToken::new();
    let timer = Timer {
        name: "mail",
        every: Duration::from_secs(3600),
        limit: Duration::from_secs(60),
        views: None,
        wake: Some(mailing.world.services.mails.wake()),
        stop: stop.clone(),
        rng: std::sync::Arc::new(OsRng),
    };
    let mails = mailing.world.services.mails.clone();
    let job = TaskContext::all_tenants().spawn(timer.run(move || {
        let mails = mails.clone();
        async move { mails.tend().await }
    }));
    mailing.world.register("acme", "ann@example.com").await;
    until("the first mail", || async { mailing.sink.mails().len() == 1 }).await;
    mailing.forgot("ann@example.com").await;
    until("the second mail", || async { mailing.sink.mails().len() == 2 }).await;
    stop.cancel();
    job.await.unwrap();
    mailing.end().await;
}

/// Two nodes that read one database at the same time send every mail once.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_senders_on_one_database_send_each_mail_once() {
    let mailing = Mailing::new().await;
    let (twin, _) = mailing.world.twin(&Choice { env: plain(&mailing.sink), ..Choice::default() });
    for n in 0..40 {
        mailing.world.register("acme", &format!("ann{n}@example.com")).await;
    }
    until("the outbox to be empty", || async {
        let (one, other) = futures::join!(mailing.world.services.mails.tend(), twin.mails.tend());
        one.and(other).unwrap();
        mailing.waiting().await == 0
    })
    .await;
    let mut to: Vec<String> = mailing.sink.mails().iter().map(|mail| mail.to.join(",")).collect();
    assert_eq!(to.len(), 40);
    to.sort();
    to.dedup();
    assert_eq!(to.len(), 40, "to each once");
    mailing.end().await;
}

/// When a sender dies, another one sends its mail after the lease has ended, with the same Message-ID.
#[tokio::test]
async fn what_a_dead_sender_held_is_sent_when_its_lease_ends() {
    let mailing = Mailing::new().await;
    let world = &mailing.world;
    world.register("acme", "ann@example.com").await;
    let now = world.clock.now();
    let global = world.state.stores.pools().global().unwrap().clone();
    let (acme, lease_end) = (vec!["acme".to_owned()], now.plus(Duration::from_secs(180)));
    let take = || global.take_messages::<QueuedMail>(&acme, now, lease_end, 10);
    let taken = take().await.unwrap();
    assert_eq!((taken.len(), taken[0].attempts), (1, 1));
    assert!(take().await.unwrap().is_empty());
    world.services.mails.tend().await.unwrap();
    world.clock.advance(Duration::from_secs(179));
    world.services.mails.tend().await.unwrap();
    assert_eq!(mailing.sink.connections(), 0, "somebody else's until the lease ends");
    world.clock.advance(Duration::from_secs(1));
    let mail = mailing.delivered(1).await.remove(0);
    assert!(mail.header("Message-ID").starts_with(&format!("<{}@", taken[0].message.id)));
    // The first sender cannot change the row any more.
    assert!(!global.delete_message(&taken[0]).await.unwrap());
    mailing.end().await;
}

/// A server that hangs delays only the mails that go through it.
#[tokio::test]
async fn a_server_that_hangs_holds_up_nobody_else() {
    let mailing = Mailing::new().await;
    let hanging = SmtpSink::start().await;
    hanging.behave(SmtpBehaviour::Hang);
    let smtp = json!({"host": hanging.addr.ip().to_string(), "port": hanging.addr.port(), "tls": "none",
        "from": "accounts@acme.example"});
    mailing.world.put_tenant("acme", json!({"settings": {"smtp": smtp}})).await;
    for n in 0..20 {
        mailing.world.register("acme", &format!("ann{n}@example.com")).await;
    }
    mailing.tending("the hanging server to be called", async || hanging.connections() > 0).await;
    for n in 1..=3 {
        mailing.world.register("local", &format!("ben{n}@example.com")).await;
        mailing.tending("the other tenant's mail", async || mailing.sink.mails().len() == n).await;
    }
    assert!(hanging.connections() <= 4, "a few at a time: {}", hanging.connections());
    assert!(hanging.mails().is_empty());
    mailing.end().await;
}

/// A permanent rejection ends a mail at once; a temporary one is tried again while its link lives. The content
/// is deleted in both cases.
#[tokio::test]
async fn refusals_are_told_apart_and_end() {
    let mailing = Mailing::new().await;
    let world = &mailing.world;
    mailing.sink.behave(SmtpBehaviour::Refuse("550 5.1.1 <nobody@example.com> unknown"));
    world.register("acme", "nobody@example.com").await;
    world.services.mails.tend().await.unwrap();
    let dead = "SELECT count(*) FROM mail_outbox WHERE dead_reason = 'rejected' AND sealed = ''";
    until("the mail to be given up", || async { world.count(dead).await == 1 }).await;

    mailing.sink.behave(SmtpBehaviour::Refuse("451 4.7.1 come back later"));
    world.register("acme", "ann@example.com").await;
    for attempt in 1..=14 {
        assert_eq!(mailing.waiting().await, 1, "{attempt}");
        mailing.tending("a refusal", async || mailing.sink.connections() == attempt + 1).await;
        mailing.settled().await;
        world.clock.advance(Duration::from_secs(150));
    }
    let rank = "SELECT mail_urgency(kind, purpose, refusals)::bigint FROM mail_outbox WHERE dead_at IS NULL";
    assert_eq!(world.count(rank).await, MailUrgency::Invitation as i64, "it keeps no other mail waiting");
    world.clock.advance(Duration::from_secs(86_400));
    let expired = "SELECT count(*) FROM mail_outbox WHERE dead_reason = 'expired' AND sealed = ''";
    mailing.tending("the second to be given up", async || world.count(expired).await == 1).await;
    // The operator can repair a wrong login or server, so the mail is kept.
    mailing.sink.behave(SmtpBehaviour::Refuse("554 5.7.1 relay access denied"));
    world.register("acme", "ben@example.com").await;
    mailing.tending("the refusal", async || mailing.sink.connections() == 16).await;
    mailing.settled().await;
    mailing.sink.behave(SmtpBehaviour::Take);
    world.clock.advance(Duration::from_secs(10));
    mailing.delivered(1).await;
    mailing.end().await;
}

/// Exchange Online refuses a password with 550. The mail waits, and leaves once the tenant logs in by XOAUTH2.
#[tokio::test]
async fn a_mail_outlives_the_refusal_of_our_password_and_goes_out_by_xoauth2() {
    let mailing = Mailing::with(&[("SMTP_HELO_NAME", "id.example")]).await;
    let (world, sink) = (&mailing.world, &mailing.sink);
    let smtp = json!({"host": sink.addr.ip().to_string(), "port": sink.addr.port(), "tls": "none",
        "from": "id@acme.example", "username": "id@acme.example", "password": "old"});
    world.put_tenant("acme", json!({"settings": {"smtp": smtp}})).await;
    sink.behave(SmtpBehaviour::RefuseLogin(
        "550 5.7.30 Basic authentication is not supported for Client Submission",
    ));
    world.register("acme", "ann@example.com").await;
    mailing.tending("the refusal", async || sink.connections() == 1).await;
    mailing.settled().await;
    assert_eq!(mailing.waiting().await, 1);

    let (forms, mut asked) = tokio::sync::mpsc::unbounded_channel();
    let grant = async move |form: String| {
        forms.send(form).unwrap();
        axum::Json(json!({"access_token": "t-1", "token_type": "Bearer", "expires_in": 3599}))
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/token", listener.local_addr().unwrap());
    let endpoint = tokio::spawn(
        axum::serve(listener, axum::Router::new().route("/token", axum::routing::post(grant))).into_future(),
    );
    world.wait_for_newest_format().await;
    let oauth = json!({"tokenUrl": url, "clientId": "mailer", "clientSecret": "s3cret", "scope": "send"});
    world.put_tenant("acme", json!({"settings": {"smtp": {"oauth": oauth}}})).await;
    sink.behave(SmtpBehaviour::Take);
    world.clock.advance(Duration::from_secs(10));
    let mail = mailing.delivered(1).await.remove(0);
    assert_eq!(mail.login.as_deref(), Some("user=id@acme.example\u{1}auth=Bearer t-1\u{1}\u{1}"));
    assert_eq!(mail.greeting, "EHLO id.example");
    world.register("acme", "ben@example.com").await;
    mailing.delivered(2).await;
    assert_eq!(
        asked.try_recv().unwrap(),
        "grant_type=client_credentials&client_id=mailer&client_secret=s3cret&scope=send"
    );
    assert!(asked.try_recv().is_err(), "the token serves both mails");
    endpoint.abort();
    mailing.end().await;
}

/// Exchange Online reports the sender's full mailbox with the status that others use for the recipient's.
#[tokio::test]
async fn a_mail_outlives_the_senders_full_mailbox() {
    let recorder = metrics_exporter_prometheus::PrometheusBuilder::new().build_recorder();
    let _recording = metrics::set_default_local_recorder(&recorder);
    let mailing = Mailing::new().await;
    mailing.sink.behave(SmtpBehaviour::RefuseContent(
        "554 5.2.2 mailbox full; STOREDRV.Submission.Exception:QuotaExceededException.MapiExceptionQuotaExceeded",
    ));
    mailing.world.register("acme", "ann@example.com").await;
    mailing.tending("the refusal", async || mailing.sink.connections() == 1).await;
    mailing.settled().await;
    assert_eq!(mailing.waiting().await, 1);
    let counted = recorder.handle().render();
    assert!(
        counted.contains(r#"hellojohn_mail_sender_refusals_total{server="installation"} 1"#),
        "{counted}"
    );
    mailing.sink.behave(SmtpBehaviour::Take);
    mailing.world.clock.advance(Duration::from_secs(10));
    mailing.delivered(1).await;
    mailing.end().await;
}

/// Otherwise one recipient would keep the alert about the sender firing until the mail expires.
#[tokio::test]
async fn a_mail_that_a_rule_refuses_counts_once_against_the_sender() {
    let recorder = metrics_exporter_prometheus::PrometheusBuilder::new().build_recorder();
    let _recording = metrics::set_default_local_recorder(&recorder);
    let mailing = Mailing::new().await;
    mailing.sink.behave(SmtpBehaviour::Refuse("550 5.7.1 delivery not authorized"));
    mailing.world.register("acme", "ann@example.com").await;
    let refusals = "SELECT max(refusals)::bigint FROM mail_outbox";
    for count in 1..=3 {
        mailing.tending("the refusal", async || mailing.world.count(refusals).await >= count).await;
        mailing.world.clock.advance(Duration::from_secs(30));
    }
    let counted = recorder.handle().render();
    let once = r#"hellojohn_mail_sender_refusals_total{server="installation"} 1"#;
    assert!(counted.contains(once), "{counted}");
    mailing.end().await;
}

/// An expired mail is not sent, and the sweep deletes old rows.
#[tokio::test]
async fn a_mail_that_is_too_old_is_dropped_and_swept() {
    let mut mailing = Mailing::new().await;
    mailing.sink.die().await;
    mailing.world.register("acme", "ann@example.com").await;
    mailing.forgot("ann@example.com").await;
    mailing.world.clock.advance(Duration::from_secs(3600));
    mailing.sink.come_back().await;
    let mail = mailing.delivered(1).await.remove(0);
    assert!(mail.link().contains("/verify-email?"), "that of the hour is over: {}", mail.link());
    let expired = "SELECT count(*) FROM mail_outbox WHERE dead_reason = 'expired' AND sealed = ''";
    until("the mail to be given up", || async { mailing.world.count(expired).await == 1 }).await;

    let world = &mailing.world;
    let first = swept(&world.db, world.clock.now()).await;
    assert_eq!((first["mail_tokens"], first["mails"]), (1, 0));
    world.clock.advance(Duration::from_secs(8 * 86_400));
    let second = swept(&world.db, world.clock.now()).await;
    assert_eq!((second["mail_tokens"], second["mails"]), (1, 1));
    assert_eq!(world.count("SELECT count(*) FROM mail_outbox").await, 0);
    mailing.end().await;
}

/// A new link replaces an older one that still waits, so nobody gets a link that no longer works.
#[tokio::test]
async fn a_newer_link_replaces_the_mail_that_waits() {
    let mailing = Mailing::new().await;
    let world = &mailing.world;
    world.register("acme", "ann@example.com").await;
    mailing.forgot("ann@example.com").await;
    mailing.forgot("ann@example.com").await;
    assert_eq!(mailing.waiting().await, 2, "one a minute");
    world.clock.advance(Duration::from_secs(61));
    mailing.forgot("ann@example.com").await;
    assert_eq!(mailing.waiting().await, 2);
    let mails = mailing.delivered(2).await;
    let token = mails.iter().find(|mail| mail.data.contains("/reset?")).unwrap().token();
    assert_eq!(mailing.reset(&token, "another horse, battery").await.status, 204);
    mailing.end().await;
}

/// Deleting an account deletes its waiting mails.
#[tokio::test]
async fn nothing_is_mailed_to_an_account_that_is_gone() {
    let mailing = Mailing::new().await;
    let world = &mailing.world;
    world.register("acme", "ann@example.com").await;
    world.sql("UPDATE users SET email_verified = true").await;
    let session = world.login("acme", "ann@example.com").await;
    assert_eq!(world.count("SELECT count(*) FROM known_devices").await, 1);
    let body = json!({"password": crate::world::PASSWORD}).to_string();
    let answer = world.send(crate::world::call("DELETE", "/v1/me", Some(&session.access), &body)).await;
    assert_eq!(answer.status, 204);
    for table in [
        "SELECT count(*) FROM mail_outbox",
        "SELECT count(*) FROM mail_tokens",
        "SELECT count(*) FROM known_devices",
    ] {
        assert_eq!(world.count(table).await, 0, "{table}");
    }
    mailing.end().await;
}

/// The mails of a tenant with its own database wait in that database and are sent from there.
#[tokio::test]
async fn mails_of_a_tenant_with_its_own_database_wait_there() {
    let mailing = Mailing::new().await;
    let own = TestDb::new().await;
    mailing.world.put_tenant("acme", json!({"settings": {"userStore": {"dsn": own.dsn()}}})).await;
    mailing.world.register("acme", "ann@example.com").await;
    assert_eq!(mailing.waiting().await, 0);
    assert_eq!(waiting_in(&own).await, 1);
    mailing.delivered(1).await;
    until("its outbox to be empty", || async { waiting_in(&own).await == 0 }).await;
    // The next run finds nothing and forgets the database. `shutdown` waits for the work in the background.
    mailing.world.services.mails.shutdown().await;
    mailing.world.services.mails.tend().await.unwrap();
    mailing.world.services.mails.shutdown().await;

    // The leader looks into all databases from time to time and finds what another node has left.
    let (twin, router) = mailing.world.twin(&Choice { env: plain(&mailing.sink), ..Choice::default() });
    mailing.world.clock.advance(Duration::from_secs(61));
    let request = crate::world::call("POST", "/v1/auth/forgot", None, &asked("ann@example.com").to_string());
    assert_eq!(crate::world::send(&router, request).await.status, 202);
    drop(twin);
    mailing.world.services.mails.tend().await.unwrap();
    mailing.world.services.mails.shutdown().await;
    assert_eq!((waiting_in(&own).await, mailing.sink.connections()), (1, 1), "not looked into");
    mailing.world.services.mails.look_everywhere();
    mailing.delivered(2).await;
    mailing.world.state.stores.pools().close(Duration::from_secs(5)).await;
    mailing.end().await;
}

#[tokio::test]
async fn a_database_that_hangs_holds_up_no_mail_of_another_tenant() {
    let mailing = Mailing::new().await;
    let (world, own) = (&mailing.world, TestDb::new().await);
    world.put_tenant("acme", json!({"settings": {"userStore": {"dsn": own.dsn()}}})).await;
    world.register("acme", "ann@example.com").await;
    let mut blocker = own.connection().await;
    sqlx::raw_sql("BEGIN; LOCK TABLE mail_outbox").execute(&mut blocker).await.unwrap();
    for (count, email) in [(1, "bob@example.com"), (2, "eve@example.com")] {
        world.register("local", email).await;
        mailing.delivered(count).await;
    }
    sqlx::raw_sql("ROLLBACK").execute(&mut blocker).await.unwrap();
    mailing.delivered(3).await;
    world.state.stores.pools().close(Duration::from_secs(5)).await;
    mailing.end().await;
}

async fn waiting_in(database: &TestDb) -> i64 {
    let mut connection = database.connection().await;
    sqlx::query_scalar("SELECT count(*) FROM mail_outbox").fetch_one(&mut connection).await.unwrap()
}

/// A mail that cannot be sent or read delays no other. Here the server does not support an address beyond ASCII, and
/// one row comes from another release.
#[tokio::test]
async fn a_mail_that_cannot_be_sent_holds_up_no_other() {
    let mailing = Mailing::new().await;
    let world = &mailing.world;
    for email in ["jörg@example.com", "odd@example.com", "ann@example.com"] {
        world.register("acme", email).await;
    }
    world.sql("UPDATE mail_outbox SET sealed = 'v9' WHERE user_id = (SELECT id FROM users WHERE email LIKE 'odd%')").await;
    for attempt in 0..3 {
        mailing
            .tending("the other to be tried", async || {
                // The row that cannot be read keeps its lease; the others are due earlier once their attempts have ended.
                let tried = "SELECT CASE WHEN max(next_attempt_at) < (SELECT next_attempt_at FROM mail_outbox WHERE sealed = 'v9') \
                    THEN max(attempts)::bigint ELSE 0 END FROM mail_outbox WHERE sealed <> 'v9'";
                world.count(tried).await > attempt
            })
            .await;
        world.clock.advance(Duration::from_secs(200));
    }
    until("the mail that can be sent", || async { mailing.waiting().await < 3 }).await;
    let mails = mailing.sink.mails();
    assert_eq!(mails.len(), 1);
    assert_eq!(mails[0].to, ["RCPT TO:<ann@example.com>"]);
    assert_eq!(mailing.waiting().await, 2);
    mailing.end().await;
}

/// A row that was moved to another account or tenant by hand does not open and is given up.
#[tokio::test]
async fn a_mail_that_was_tampered_with_is_given_up() {
    let mailing = Mailing::new().await;
    let world: &World = &mailing.world;
    world.register("acme", "ann@example.com").await;
    world.sql("UPDATE mail_outbox SET id = '6f1c2a54-0000-4000-8000-000000000000'").await;
    world.services.mails.tend().await.unwrap();
    let dead = "SELECT count(*) FROM mail_outbox WHERE dead_reason = 'unreadable'";
    until("the mail to be given up", || async { world.count(dead).await == 1 }).await;
    assert_eq!(mailing.sink.connections(), 0);
    mailing.end().await;
}
