//! Outbound SCIM: the applications, each user's goal there, and what was achieved.

pub mod results;
pub mod targets;
pub mod users;
