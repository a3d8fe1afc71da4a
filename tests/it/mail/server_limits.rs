//! The order of mails, and the limits of a mail server.

use std::time::Duration;

use hellojohn_domain::delivery::mail::{MailKind, MailUrgency, TokenPurpose};
use hellojohn_domain::delivery::mail_limits::MailLimits;
use hellojohn_domain::runtime::clock::Clock as _;
use hellojohn_store::pg::delivery::outbox::QueuedMail;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::harness::logs;
use crate::harness::node::until;
use crate::harness::stand_ins::smtp::SmtpBehaviour;
use crate::world::mailing::{Mailing, plain};
use crate::world::{Choice, World};

/// Creates a user, and returns the id.
async fn create_user(world: &World, tenant: &str, email: &str) -> String {
    let user = json!({"tenant_id": tenant, "email": email, "email_verified": true});
    let made = world.ask("POST", "/v1/admin/users", &world.root(), user).await.json();
    made["user"]["id"].as_str().unwrap().to_owned()
}

async fn invite_users(world: &World, tenant: &str, count: u32) {
    for number in 0..count {
        let id = create_user(world, tenant, &format!("new{number}@{tenant}.example")).await;
        let path = format!("/v1/admin/users/{id}/invite?tenant_id={tenant}");
        assert_eq!(world.ask("POST", &path, &world.root(), Value::Null).await.status, 204);
    }
}

async fn request_reset(mailing: &Mailing) {
    mailing.world.register("acme", "ann@example.com").await;
    mailing.world.sql("DELETE FROM mail_outbox WHERE kind = 'verify'").await;
    mailing.forgot("ann@example.com").await;
}

/// Runs the job until `count` mails have arrived, and checks that another run sends none.
async fn assert_stops_at(mailing: &Mailing, count: usize) {
    mailing.delivered(count).await;
    mailing.world.services.mails.tend().await.unwrap();
    mailing.settled().await;
    assert_eq!(mailing.sink.mails().len(), count);
}

/// Otherwise a mail that must wait for its share would stand before one that need not.
#[tokio::test]
async fn the_outbox_ranks_each_kind_by_its_urgency() {
    let world = World::new().await;
    let mut connection = world.db.connection().await;
    // The next test has the invitations.
    for kind in MailKind::ALL.into_iter().filter(|kind| kind.urgency() != MailUrgency::Invitation) {
        let rank: i32 = sqlx::query_scalar("SELECT mail_urgency($1, $2, 0)")
            .bind(kind.stored_as().as_str())
            .bind(kind.purpose().map(TokenPurpose::as_str))
            .fetch_one(&mut connection)
            .await
            .unwrap();
        assert_eq!(rank, kind.urgency() as i32, "{kind:?}");
    }
    drop(connection);
    world.end().await;
}

#[tokio::test]
async fn a_reset_passes_all_invitations_and_tenants_take_turns() {
    let mailing = Mailing::new().await;
    let world = &mailing.world;
    invite_users(world, "acme", 6).await;
    world.clock.advance(Duration::from_secs(1));
    invite_users(world, "local", 1).await;
    world.clock.advance(Duration::from_secs(1));
    request_reset(&mailing).await;

    let (global, now) = (world.state.stores.pools().global().unwrap().clone(), world.clock.now());
    let tenants = global.tenants_with_due_mails(now).await.unwrap();
    assert_eq!(tenants, ["acme", "local"]);
    let lease_end = now.plus(Duration::from_secs(180));
    let taken = global.take_messages::<QueuedMail>(&tenants, now, lease_end, 3).await.unwrap();
    assert_eq!(taken[0].created_at, now, "the reset is first");
    let mut inviters: Vec<&str> = taken[1..].iter().map(|mail| mail.tenant.as_str()).collect();
    inviters.sort_unstable();
    assert_eq!(inviters, ["acme", "local"]);
    mailing.end().await;
}

#[tokio::test]
async fn invitations_leave_a_part_of_the_rate_to_a_waiting_user() {
    let mailing = Mailing::with(&[("SMTP_MAX_PER_MINUTE", "5")]).await;
    let world = &mailing.world;
    invite_users(world, "acme", 6).await;
    assert_stops_at(&mailing, 4).await;
    assert_eq!(
        world.count("SELECT max(attempts)::bigint FROM mail_outbox").await,
        0,
        "waiting is no attempt"
    );
    request_reset(&mailing).await;
    assert_eq!(mailing.delivered(5).await[4].to, ["RCPT TO:<ann@example.com>"]);
    world.clock.advance(Duration::from_secs(61));
    mailing.delivered(7).await;
    mailing.end().await;
}

#[tokio::test]
async fn a_tenants_own_server_keeps_its_daily_limit() {
    let mailing = Mailing::new().await;
    let (world, address) = (&mailing.world, mailing.sink.addr);
    let smtp = json!({"host": address.ip().to_string(), "port": address.port(), "tls": "none",
        "from": "id@acme.example", "maxPerDay": 3});
    world.put_tenant("acme", json!({"settings": {"smtp": smtp}})).await;
    invite_users(world, "acme", 3).await;
    assert_stops_at(&mailing, 2).await;
    world.clock.advance(Duration::from_secs(3600));
    assert_stops_at(&mailing, 2).await;
    mailing.end().await;
}

#[tokio::test]
async fn a_reached_limit_is_logged_every_ten_minutes() {
    let (logged, _capturing) = logs::capture();
    let lines = || logged.text().matches("a limit of the mail server is reached").count();
    let mailing = Mailing::with(&[("SMTP_MAX_PER_DAY", "1")]).await;
    invite_users(&mailing.world, "acme", 2).await;
    mailing.tending("the first line", async || lines() > 0).await;
    for _ in 0..3 {
        assert_stops_at(&mailing, 1).await;
    }
    assert_eq!(lines(), 1);
    mailing.world.clock.advance(Duration::from_secs(600));
    mailing.tending("the second line", async || lines() == 2).await;
    mailing.end().await;
}

#[tokio::test]
async fn nodes_share_the_connections_of_a_mail_server() {
    let mailing = Mailing::with(&[("SMTP_MAX_CONNECTIONS", "1")]).await;
    let world = &mailing.world;
    let mut env = plain(&mailing.sink);
    env.push(("SMTP_MAX_CONNECTIONS", "1".to_owned()));
    let (twin, _) = world.twin(&Choice { env, ..Choice::default() });
    mailing.sink.behave(SmtpBehaviour::Hang);
    invite_users(world, "acme", 2).await;
    mailing.tending("the first connection", async || mailing.sink.connections() == 1).await;
    twin.mails.tend().await.unwrap();
    let untried = "SELECT count(*) FROM mail_outbox WHERE attempts = 0";
    until("the second mail to be put back", || async { world.count(untried).await == 1 }).await;
    assert_eq!(mailing.sink.connections(), 1);

    // The connection of a node that has died is free after its lease.
    let (global, now) = (world.state.stores.pools().global().unwrap().clone(), world.clock.now());
    let one = MailLimits { connections: Some(1), ..MailLimits::default() };
    for (seconds, is_free) in [(59, false), (60, true)] {
        let later = now.plus(Duration::from_secs(seconds));
        let reserved = global.reserve_mail_slot("SMTP_HOST", Uuid::nil(), one, later, later).await;
        assert_eq!(reserved.unwrap(), is_free);
    }
    mailing.end().await;
}
