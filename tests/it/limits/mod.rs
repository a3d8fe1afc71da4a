//! Rate limits: their counters in memory and in Redis, and the routes that they protect.

mod behaviour;
pub(crate) mod bots;
mod breached_passwords;
mod outages;
pub(crate) mod routes;
mod secrets;

use std::collections::BTreeMap;
use std::time::Duration;

use hellojohn_config::{CacheConfig, Inputs};
use hellojohn_control::Timestamp;
use hellojohn_domain::runtime::fixed_window::FixedWindow;
use hellojohn_store::limiter::{Counter, RedisCounters, RequestCounters};

use crate::harness::redis::TestRedis;

const WINDOW: Duration = Duration::from_secs(60);

fn now() -> Timestamp {
    Timestamp::from_secs(1_800_000_000)
}

fn counter(name: u8, limit: u32, at: Timestamp) -> Counter {
    Counter { key: [name; 16], limit, window: FixedWindow::at(at, WINDOW) }
}

fn one(name: u8, limit: u32, at: Timestamp) -> RequestCounters {
    RequestCounters { address: counter(name, limit, at), account: None }
}

fn two(address: (u8, u32), account: (u8, u32), at: Timestamp) -> RequestCounters {
    let [address, account] = [address, account].map(|(name, limit)| counter(name, limit, at));
    RequestCounters { address, account: Some(account) }
}

/// The section of a configuration with these settings.
fn cache(settings: &[(&str, &str)]) -> CacheConfig {
    let fixed = [
        ("SIGNING_MASTER_KEY", "0123456789abcdef0123456789abcdef"),
        ("SECRETBOX_MASTER_KEY", "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="),
        ("CACHE_KIND", "redis"),
    ];
    let all = fixed.iter().chain(settings);
    let env: BTreeMap<String, String> =
        all.map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    hellojohn_config::load(&Inputs { env, ..Inputs::default() }).unwrap().config.cache
}

/// Counters in this Redis, not connected yet.
fn counters(redis: &TestRedis) -> RedisCounters {
    RedisCounters::new(&cache(&[("REDIS_ADDR", &redis.addr())])).unwrap().unwrap()
}
