//! The servers of a user database, and the time that one has lost.

pub mod host_list;
pub mod lost_time;
pub mod servers;
