//! A world with a mail server.

use std::time::Duration;

use serde_json::{Value, json};

use super::{Choice, TestAnswer, World};
use crate::harness::node::until;
use crate::harness::stand_ins::smtp::{Received, SmtpSink};

/// A mail server, and a world whose tenants mail through it.
pub(crate) struct Mailing {
    pub(crate) world: World,
    pub(crate) sink: SmtpSink,
}

/// The settings that lead to the sink without TLS.
pub(crate) fn plain(sink: &SmtpSink) -> Vec<(&'static str, String)> {
    vec![
        ("SMTP_HOST", sink.addr.ip().to_string()),
        ("SMTP_PORT", sink.addr.port().to_string()),
        ("SMTP_TLS", "none".to_owned()),
        ("SMTP_FROM", "Example <no-reply@id.example>".to_owned()),
        ("EMAIL_BASE_URL", "https://id.example".to_owned()),
    ]
}

impl Mailing {
    pub(crate) async fn new() -> Self {
        Self::with(&[]).await
    }

    pub(crate) async fn with(env: &[(&'static str, &str)]) -> Self {
        let sink = SmtpSink::start().await;
        let mut all = plain(&sink);
        all.retain(|(name, _)| env.iter().all(|(other, _)| name != other));
        all.extend(env.iter().map(|(name, value)| (*name, (*value).to_owned())));
        let world = World::with(Choice { env: all, ..Choice::default() }).await;
        // Some kinds of mails wait for it.
        world.wait_for_newest_format().await;
        Self { world, sink }
    }

    /// Runs the job and waits for this many mails in total.
    pub(crate) async fn delivered(&self, count: usize) -> Vec<Received> {
        self.tending("the mails to arrive", async || self.sink.mails().len() >= count).await;
        self.settled().await;
        let mails = self.sink.mails();
        assert_eq!(mails.len(), count, "{mails:?}");
        mails
    }

    /// Runs the job again and again until the condition holds, because a run skips lanes with a batch under way.
    pub(crate) async fn tending(&self, what: &str, holds: impl AsyncFn() -> bool) {
        until(what, || async {
            self.world.services.mails.tend().await.unwrap();
            holds().await
        })
        .await;
    }

    /// Waits until the outcome of every taken mail is stored.
    pub(crate) async fn settled(&self) {
        let now = hellojohn_domain::runtime::clock::Clock::now(&*self.world.clock);
        let lease = now.plus(Duration::from_secs(170)).secs();
        until("the outbox to settle", || async {
            let mut connection = self.world.db.connection().await;
            let held: i64 = sqlx::query_scalar(
                "SELECT count(*) FROM mail_outbox WHERE next_attempt_at >= to_timestamp($1) AND dead_at IS NULL",
            )
            .bind(lease)
            .fetch_one(&mut connection)
            .await
            .unwrap();
            held == 0
        })
        .await;
    }

    pub(crate) async fn forgot(&self, email: &str) -> TestAnswer {
        let answer = self.world.post("/v1/auth/forgot", &asked(email)).await;
        assert_eq!(answer.status, 202, "{}", answer.text());
        answer
    }

    pub(crate) async fn reset(&self, token: &str, new: &str) -> TestAnswer {
        self.world.post("/v1/auth/reset", &json!({"token": token, "new_password": new})).await
    }

    pub(crate) async fn waiting(&self) -> i64 {
        self.world.count("SELECT count(*) FROM mail_outbox WHERE dead_at IS NULL").await
    }

    pub(crate) async fn end(self) {
        self.world.end().await;
    }
}

pub(crate) fn asked(email: &str) -> Value {
    json!({"tenant_id": "acme", "client_id": "web", "email": email})
}
