//! The expiry of a membership or an account.

use hellojohn_control::Timestamp;

/// The first of two expiries. `None` stands for never.
pub fn earlier_expiry(one: Option<Timestamp>, other: Option<Timestamp>) -> Option<Timestamp> {
    one.into_iter().chain(other).min()
}
