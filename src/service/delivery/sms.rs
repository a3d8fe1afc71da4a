//! Text messages. They are written into the outbox with their code, and sent from there, with a lane for each tenant.
//!
//! Each costs money, and strangers earn from messages to their own numbers. So only listed countries get any, and a day
//! has limits for a number, a block of numbers and the tenant.

use std::sync::Arc;
use std::time::Duration;

use hellojohn_cluster::Sealing;
use hellojohn_connectors::outbound::sms_gateway::{SmsError, SmsGateway};
use hellojohn_connectors::outbound::{OutboundClient, OutboundError};
use hellojohn_control::documents::{SecretField, Tenant};
use hellojohn_control::{Timestamp, View};
use hellojohn_crypto::subject_key::SubjectHasher;
use hellojohn_domain::accounts::phone_number::PhoneNumber;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::factors::sent_code::CodePurpose;
use hellojohn_domain::runtime::rng::{self, Rng};
use hellojohn_store::pg::delivery::outbox::Taken;
use hellojohn_store::pg::delivery::sms_outbox::QueuedSms;
use hellojohn_store::{Database, UnitOfWork};

use super::outbox::{Failure, Lane, MessageSender, Outbox, Pace};
use crate::error::RateLimit;
use crate::user_store::{OutboxSignal, UserStores};
use crate::{Code, Error, Result};

/// A login waits no longer for its code.
const LIFE: Duration = Duration::from_secs(5 * 60);

/// Writes and sends text messages. Cheap to clone.
#[derive(Debug, Clone)]
pub struct SmsSender {
    pub sealing: Sealing,
    /// Hides numbers in the counters.
    pub hasher: SubjectHasher,
    pub outbound: OutboundClient,
    pub rng: Arc<dyn Rng>,
}

pub type SmsOutbox = Outbox<SmsSender>;

impl SmsSender {
    /// Writes a message. After the commit, call [`Self::written`].
    ///
    /// # Errors
    /// `provider_not_allowed` without a gateway, or for a country that gets no messages; `too_many_requests`.
    pub(crate) async fn write(
        &self,
        work: &mut UnitOfWork,
        (tenant, user): (&Tenant, UserId),
        (to, text): (&PhoneNumber, &str),
        purpose: CodePurpose,
        now: Timestamp,
    ) -> Result<()> {
        let settings = tenant.settings.sms.as_ref().ok_or(Code::ProviderNotAllowed)?;
        if !settings.countries.iter().any(|country| to.as_str().starts_with(country)) {
            count("country");
            return Err(
                Error::new(Code::ProviderNotAllowed).context("the number is not in settings.sms.countries")
            );
        }
        let limits = [
            ("limit_number", to.as_str(), settings.per_number),
            ("limit_prefix", to.prefix(), settings.per_prefix),
            (
                "limit_day",
                "",
                settings.per_day.min(tenant.settings.budgets().sms_per_day.unwrap_or(u32::MAX)),
            ),
        ];
        for (name, digits, limit) in limits {
            // Anybody can have a new number confirmed, and must not use up what logins need.
            let limit = if purpose == CodePurpose::NewNumber { limit.div_ceil(2) } else { limit };
            let counter = self.hasher.hash(&[name.as_bytes(), digits.as_bytes()]);
            let (messages, end) = work.count_message(&counter, super::DAY, now).await?;
            if messages > i64::from(limit) {
                count(name);
                let standing = RateLimit { limit: limit.into(), remaining: 0, reset: end.since(now) };
                return Err(Error::rate_limited(standing).context(format!("SMS {name}")));
            }
        }
        let (id, content) = (rng::uuid(self.rng.as_ref()), format!("{} {text}", to.as_str()));
        let sealed = self.sealing.seal_mail(&tenant.slug, id, content.as_bytes()).map_err(Error::internal)?;
        Ok(work
            .text_messages()
            .queue(user, &QueuedSms { id, sealed, expires_at: now.plus(LIFE) }, now)
            .await?)
    }

    fn gateway_of(&self, tenant: &Tenant) -> std::result::Result<SmsGateway, String> {
        let settings = tenant.settings.sms.clone().ok_or("the tenant has no SMS gateway")?;
        let open = |sealed| self.sealing.open_setting(&tenant.slug, SecretField::SmsSecret, sealed);
        let secret = settings
            .secret
            .as_ref()
            .map(open)
            .transpose()
            .map_err(|error| format!("settings.sms.secret: {error}"))?;
        Ok(SmsGateway { settings, secret })
    }
}

impl MessageSender for SmsSender {
    type Message = QueuedSms;
    /// Or why the tenant's settings give no usable gateway.
    type Receiver = std::result::Result<SmsGateway, String>;

    const PACE: Pace = Pace {
        batch: 8,
        at_once: 4,
        // Two rounds of at most 10 s.
        lease: Duration::from_secs(30),
        first_pause: Duration::from_secs(5),
        longest_pause: Duration::from_secs(60),
        max_refusals: 5,
        outcomes: ["sent", "rejected"],
    };
    const FIGURES: [&'static str; 2] = ["hellojohn_sms_waiting", "hellojohn_sms_oldest_waiting_seconds"];

    fn signal<'a>(&'a self, stores: &'a UserStores) -> &'a Arc<OutboxSignal> {
        &stores.outbox_signals.text_messages
    }

    async fn lanes(&self, stores: &UserStores, view: &View, database: &Database) -> Result<Vec<Lane<Self>>> {
        let due = database.tenants_with_due_sms(stores.now()).await?;
        Ok(Lane::of_tenants(stores, view, database, due, |entry| self.gateway_of(&entry.tenant)).await)
    }

    async fn send(
        &self,
        stores: &UserStores,
        _view: &View,
        to: &Self::Receiver,
        sms: &Taken<QueuedSms>,
    ) -> std::result::Result<(), Failure> {
        let QueuedSms { id, sealed, expires_at } = &sms.message;
        if *expires_at <= stores.now() {
            return Err(Failure::Obsolete("expired"));
        }
        let gateway = to.as_ref().map_err(|why| Failure::Unusable(why.clone()))?;
        let content = self.sealing.open_mail(&sms.tenant, *id, sealed);
        let content = content.map_err(|error| Failure::Unusable(error.to_string()))?;
        let content = str::from_utf8(content.expose()).ok().and_then(|content| content.split_once(' '));
        let (number, text) = content.ok_or(Failure::Obsolete("unreadable"))?;
        let price = gateway.send(&self.outbound, number, text).await.map_err(|error| {
            let why = error.to_string();
            match error {
                SmsError::Rejected(_) => Failure::Rejected("rejected", why),
                // The gateway may have taken it, and each attempt may cost, so attempts are counted.
                SmsError::Busy(_)
                | SmsError::Call(OutboundError::Unreachable(_) | OutboundError::TooLong) => {
                    Failure::Refused(why)
                }
                SmsError::Call(_) => Failure::Unusable(why),
            }
        })?;
        metrics::counter!("hellojohn_sms_cost_micros_total").increment(price);
        Ok(())
    }

    fn expires_at(sms: &Taken<QueuedSms>) -> Timestamp {
        sms.message.expires_at
    }

    async fn give_up(
        database: &Database,
        sms: &Taken<QueuedSms>,
        _: &'static str,
        _: Timestamp,
    ) -> Result<bool> {
        Ok(database.delete_message(sms).await?)
    }

    fn record(sms: &Taken<QueuedSms>, outcome: &'static str) {
        count(outcome);
        if !matches!(outcome, "sent" | "retried") {
            tracing::warn!(
                tenant = sms.tenant.as_str(),
                reason = outcome,
                attempts = sms.attempts,
                "an SMS was given up"
            );
        }
    }

    fn log_problem(lane: &Lane<Self>, trouble: Option<&str>) {
        let tenant = lane.name.as_str();
        match trouble {
            Some(_) => tracing::warn!(tenant, trouble, "SMS delivery failed"),
            None => tracing::info!(tenant, "SMS delivery works again"),
        }
    }
}

pub(super) fn count(outcome: &'static str) {
    metrics::counter!("hellojohn_sms_total", "outcome" => outcome).increment(1);
}
