//! Proxies that delay, spread or break connections.

pub(crate) mod database_link;
pub(crate) mod round_robin;
pub(crate) mod slow_link;
