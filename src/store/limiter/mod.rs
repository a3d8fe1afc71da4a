//! Counters in fixed windows, in this process or in Redis.
//!
//! The caller brings names, limits and windows. A full counter does not count further. When two counters are taken
//! together and one is full, neither counts: a request that is refused by its address does not use up the account's
//! limit. Names must reveal nothing.

pub mod memory;
pub mod redis;

use std::future::Future;

use hellojohn_control::Timestamp;
use hellojohn_domain::runtime::fixed_window::FixedWindow;

pub use self::memory::MemoryCounters;
pub use self::redis::{RedisCounters, UnusableRedis};

/// One counter in one window.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Counter {
    /// A name that reveals nothing, different for everything that is counted.
    pub key: [u8; 16],
    /// The limit in the window.
    pub limit: u32,
    pub window: FixedWindow,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RequestCounters {
    /// The counter of the client's address.
    pub address: Counter,
    pub account: Option<Counter>,
}

impl RequestCounters {
    /// The counters.
    fn each(&self) -> impl Iterator<Item = &Counter> {
        std::iter::once(&self.address).chain(&self.account)
    }
}

/// State of a counter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CounterStatus {
    /// The limit in the window.
    pub limit: u32,
    /// How many requests are left.
    pub remaining: u32,
    pub window: FixedWindow,
}

/// Whether the request is admitted, and the counter that decides: the full one with the latest end, else the one with
/// the fewest requests left.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LimitDecision {
    /// All counters were taken; otherwise none was.
    pub admitted: bool,
    /// The counter that decides.
    pub standing: CounterStatus,
}

impl LimitDecision {
    /// Judges from the counts before this request.
    fn of(take: &RequestCounters, address_before: u32, account_before: Option<u32>) -> Self {
        let account = take.account.as_ref().zip(account_before);
        let full = |(counter, before): &(&Counter, u32)| *before >= counter.limit;
        let address = (&take.address, address_before);
        let admitted = !full(&address) && !account.is_some_and(|account| full(&account));
        let stands = |(counter, before): (&Counter, u32)| CounterStatus {
            limit: counter.limit,
            remaining: counter.limit.saturating_sub(before.saturating_add(u32::from(admitted))),
            window: counter.window,
        };
        let (first, second) = (stands(address), account.map(stands));
        let standing = match second {
            Some(second) if admitted && second.remaining < first.remaining => second,
            Some(second)
                if !admitted
                    && second.remaining == 0
                    && (first.remaining > 0 || second.window.end() > first.window.end()) =>
            {
                second
            }
            Some(_) | None => first,
        };
        Self { admitted, standing }
    }
}

/// The counters cannot be reached now.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the counters cannot be reached")]
pub struct Unavailable;

/// A place that keeps counters.
pub trait Counters: Send + Sync {
    /// Takes each counter once, or none if one of them is full.
    fn take(
        &self,
        take: &RequestCounters,
        now: Timestamp,
    ) -> impl Future<Output = Result<LimitDecision, Unavailable>> + Send;

    /// Gives the counters back. Has no effect after the end of the window.
    fn give_back(&self, take: &RequestCounters) -> impl Future<Output = Result<(), Unavailable>> + Send;
}
