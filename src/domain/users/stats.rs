//! The statistics of a tenant: its users, and its logins of the last 30 days. Days are those of UTC.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::{AddAssign, RangeInclusive};

use hellojohn_control::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const DAY_SECONDS: i64 = 86_400;
/// Most applications and reasons in an answer.
const LISTED: usize = 20;

/// The numbers since 1970 of the last 30 days, today included.
pub fn days_until(now: Timestamp) -> RangeInclusive<i64> {
    let today = now.secs() / DAY_SECONDS;
    today - 29..=today
}

pub fn start_of_day(day: i64) -> Timestamp {
    Timestamp::from_secs(day * DAY_SECONDS)
}

/// A user is active if the last login is within the period.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize, JsonSchema)]
pub struct UserCounts {
    #[schemars(range(min = 0))]
    pub total: i64,
    /// Users with TOTP, a passkey or a phone number.
    #[schemars(range(min = 0))]
    pub with_mfa: i64,
    #[schemars(range(min = 0))]
    pub active_today: i64,
    #[schemars(range(min = 0))]
    pub active_7_days: i64,
    #[schemars(range(min = 0))]
    pub active_30_days: i64,
}

#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize, JsonSchema)]
pub struct LoginCounts {
    #[schemars(range(min = 0))]
    pub logins: i64,
    /// Times that a browser session opened an application.
    #[schemars(range(min = 0))]
    pub authorizations: i64,
    /// Refused logins, second factors and authorizations.
    #[schemars(range(min = 0))]
    pub refusals: i64,
}

impl LoginCounts {
    /// How often users got into an application. A login in a browser is in both counts, so their sum would be too high.
    pub fn admissions(self) -> i64 {
        self.logins.max(self.authorizations)
    }
}

impl AddAssign for LoginCounts {
    fn add_assign(&mut self, other: Self) {
        self.logins += other.logins;
        self.authorizations += other.authorizations;
        self.refusals += other.refusals;
    }
}

/// The logins of one day.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct DayTally {
    total: LoginCounts,
    clients: BTreeMap<String, LoginCounts>,
    reasons: BTreeMap<String, i64>,
}

/// Tallies by the number of their day.
pub type DayTallies = BTreeMap<i64, DayTally>;

impl DayTally {
    pub fn record(&mut self, client_id: Option<String>, reason: Option<String>, counts: LoginCounts) {
        self.total += counts;
        if let Some(client_id) = client_id {
            *self.clients.entry(client_id).or_default() += counts;
        }
        if let Some(reason) = reason {
            *self.reasons.entry(reason).or_default() += counts.refusals;
        }
    }
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct DayStats {
    pub start: Timestamp,
    #[serde(flatten)]
    pub counts: LoginCounts,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ClientStats {
    #[schemars(extend("example" = "web"))]
    pub client_id: String,
    #[serde(flatten)]
    pub counts: LoginCounts,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ReasonStats {
    #[schemars(extend("example" = "wrong_password"))]
    pub reason: String,
    #[schemars(range(min = 0))]
    pub refusals: i64,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct TenantStats {
    // `None` before the first count of a large tenant. All figures are 0 then.
    pub counted_at: Option<Timestamp>,
    /// Whether the figures are missing or older than two minutes.
    pub stale: bool,
    pub users: UserCounts,
    /// The oldest first.
    #[schemars(length(max = 30))]
    pub days: Vec<DayStats>,
    /// The most used first.
    #[schemars(length(max = LISTED))]
    pub clients: Vec<ClientStats>,
    /// The most frequent first.
    #[schemars(length(max = LISTED))]
    pub reasons: Vec<ReasonStats>,
}

impl TenantStats {
    /// Sums up the 30 days until `now`. It lists the clients that `is_listed` accepts.
    pub fn sum_up(
        now: Timestamp,
        users: UserCounts,
        mut tallies: DayTallies,
        is_listed: impl Fn(&str) -> bool,
    ) -> Self {
        let (mut days, mut month) = (Vec::new(), DayTally::default());
        for day in days_until(now) {
            let tally = tallies.remove(&day).unwrap_or_default();
            days.push(DayStats { start: start_of_day(day), counts: tally.total });
            for (client_id, counts) in tally.clients {
                *month.clients.entry(client_id).or_default() += counts;
            }
            for (reason, refusals) in tally.reasons {
                *month.reasons.entry(reason).or_default() += refusals;
            }
        }
        let clients = month.clients.into_iter().map(|(client_id, counts)| ClientStats { client_id, counts });
        let mut clients: Vec<_> = clients.filter(|client| is_listed(&client.client_id)).collect();
        clients.sort_by_key(|client| Reverse(client.counts.admissions() + client.counts.refusals));
        clients.truncate(LISTED);
        let mut reasons: Vec<_> =
            month.reasons.into_iter().map(|(reason, refusals)| ReasonStats { reason, refusals }).collect();
        reasons.sort_by_key(|reason| Reverse(reason.refusals));
        reasons.truncate(LISTED);
        Self { counted_at: Some(now), stale: false, users, days, clients, reasons }
    }
}
