//! The commands that need a node's disk, databases or master keys, and what they share with the start of a node.
//!
//! Where a group such as `users` also has commands that only call the API, its enum here includes that of `hellojohn-cli`.

pub mod address_file;
pub mod admin;
pub mod backup;
pub mod certs;
pub mod claimant;
pub mod cluster;
pub mod databases;
pub mod derived_key;
pub mod doctor;
mod error;
mod generation;
pub mod heartbeat_file;
pub mod identity_file;
pub mod migrate;
pub mod node;
pub mod seed;
pub mod site;
pub mod users;
