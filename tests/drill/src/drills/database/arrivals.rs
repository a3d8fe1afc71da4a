//! Users arrive at a fixed rate, whether or not the earlier ones have got a response.

use std::collections::HashMap;
use std::pin::pin;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use tokio::time::{interval, timeout};

use super::client::RequestResult;
use super::fault::DatabaseFault;
use super::record::Errand::{
    self, ApiLogin, FormLogin, ForwardAuth, ImpatientRefresh, Logout, Refresh, Registration,
    RevokedCredential, RevokedToken, SingleSignOn, Userinfo,
};
use super::users::DrillUsers;

/// Refreshes come in threes, which HAProxy gives to three nodes. They show when all nodes write again.
const MIX: [Errand; 20] = [
    Refresh,
    Refresh,
    Refresh,
    FormLogin,
    ForwardAuth,
    SingleSignOn,
    ImpatientRefresh(5),
    Registration,
    RevokedCredential,
    ForwardAuth,
    Refresh,
    Refresh,
    Refresh,
    ApiLogin,
    SingleSignOn,
    ImpatientRefresh(10),
    SingleSignOn,
    Logout,
    RevokedToken,
    Userinfo,
];
/// Users log out at this rate from shortly before a fault until it is there, for a second and a half at most.
const LOGOUT_RATE: u16 = 40;
const MOST_LOGOUTS: u16 = 60;
pub(super) const LOGOUTS_BEFORE_FAULT: Duration = Duration::from_millis(200);
/// There are idle sessions for at least so long without any response.
const STOCK: Duration = Duration::from_secs(45);
const LATE: Duration = Duration::from_secs(1);
/// Without `--rate`, the first of these that the machine can carry.
const RATES: [u16; 3] = [20, 10, 5];
/// The hashes that pile up in a failover of 24 s must fit into the 3 s that a node lets logins queue.
const MOST_SHARE_OF_HASHES: f64 = 3.0 / 24.0;

/// The highest rate at which password hashes leave most of the processors to the rest.
pub(super) fn fitting_rate(hash_time: Duration, cores: usize) -> u16 {
    let hashing = MIX.iter().filter(|errand| errand.needs_hash()).count();
    let share_of_one = hash_time.as_secs_f64() * hashing as f64 / MIX.len() as f64 / cores as f64;
    let [higher @ .., lowest] = RATES;
    higher.into_iter().find(|rate| f64::from(*rate) * share_of_one <= MOST_SHARE_OF_HASHES).unwrap_or(lowest)
}

pub(super) fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// Ten times the logins a second whose hashes would fill all processors.
pub(super) fn tenfold_logins(hash_time: Duration, cores: usize) -> u16 {
    let rate = (10_000 * cores as u128).div_ceil(hash_time.as_millis().max(1));
    u16::try_from(rate).unwrap_or(u16::MAX)
}

/// Makes enough sessions to hold this rate through the outage of this fault.
pub(super) async fn prepare(users: &DrillUsers, rate: u16, fault: DatabaseFault) -> RequestResult<()> {
    let outage = STOCK.max(fault.service_aim().unwrap_or_default());
    let count = usize::try_from(u64::from(rate) * outage.as_secs()).unwrap_or(usize::MAX);
    let arrivals = MIX.iter().cycle().take(count);
    let refreshes = arrivals.clone().filter(|errand| matches!(errand, Refresh | ImpatientRefresh(_))).count();
    let before_fault = if fault.needs_standby_checks() { MOST_LOGOUTS.into() } else { 0 };
    users.prepare(refreshes, before_fault + arrivals.filter(|errand| **errand == Logout).count()).await
}

/// Lets users arrive until `scenario` ends, and waits for them. Also returns how many came late or found no session.
pub(super) async fn during<T>(
    users: &DrillUsers,
    rate: u16,
    scenario: impl Future<Output = T>,
) -> (T, usize) {
    run_errands(users, &MIX, rate, scenario).await
}

/// As [`during`], with users who only log in.
pub(super) async fn logins_during<T>(
    users: &DrillUsers,
    rate: u16,
    scenario: impl Future<Output = T>,
) -> (T, usize) {
    run_errands(users, &[ApiLogin], rate, scenario).await
}

/// As [`during`], with users who only log out.
pub(super) async fn logouts_during(users: &DrillUsers, injection: impl Future) {
    let limit = Duration::from_secs(MOST_LOGOUTS.into()) / u32::from(LOGOUT_RATE);
    drop(run_errands(users, &[Logout], LOGOUT_RATE, timeout(limit, injection)).await);
}

async fn run_errands<T>(
    users: &DrillUsers,
    mix: &[Errand],
    rate: u16,
    scenario: impl Future<Output = T>,
) -> (T, usize) {
    let (mut scenario, mut ticks) = (pin!(scenario), interval(Duration::from_secs(1) / u32::from(rate)));
    let (mut running, mut turns) = (FuturesUnordered::new(), HashMap::<Errand, usize>::new());
    let (mut arrived, mut missed, mut outcome) = (0, 0, None);
    loop {
        tokio::select! {
            ended = &mut scenario, if outcome.is_none() => outcome = Some(ended),
            due = ticks.tick(), if outcome.is_none() => {
                let errand = mix[arrived % mix.len()];
                let turn = turns.entry(errand).or_default();
                running.push(users.run_errand(errand, *turn));
                *turn += 1;
                arrived += 1;
                missed += usize::from(due.elapsed() > LATE);
            }
            // The client has recorded any failure.
            Some(result) = running.next() => missed += usize::from(matches!(result, Ok(false))),
        }
        if let Some(outcome) = outcome.take_if(|_| running.is_empty()) {
            return (outcome, missed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_overload_is_ten_times_what_the_processors_can_hash() {
        assert_eq!(tenfold_logins(Duration::from_millis(250), 2), 80);
        assert_eq!(tenfold_logins(Duration::from_secs(60), 1), 1);
    }

    #[test]
    fn fewer_users_arrive_where_hashes_are_slow() {
        for (milliseconds, cores, rate) in
            [(1, 2, 20), (80, 2, 20), (85, 2, 10), (85, 4, 20), (165, 2, 10), (170, 2, 5), (9000, 1, 5)]
        {
            let fitting = fitting_rate(Duration::from_millis(milliseconds), cores);
            assert_eq!(fitting, rate, "{milliseconds} ms on {cores} cores");
        }
    }
}
