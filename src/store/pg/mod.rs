//! The repositories: statements on the tables of the user database, and rows made into domain types.
//!
//! Each subject has a folder, with the name that it has in `hellojohn-service`. The files beside them are what all statements share.

pub mod access;
pub mod accounts;
pub mod audit;
pub(crate) mod batched_query;
pub mod databases;
pub(crate) mod deferred_writes;
pub mod delivery;
pub mod events;
pub mod factors;
pub mod health;
pub mod login;
pub mod oauth;
pub mod organizations;
pub mod pictures;
pub mod provisioning;
pub mod roles;
mod rows;
pub mod saml;
pub mod scan;
mod search_words;
pub mod sessions;
mod single_statement;
pub mod sources;
mod statement;
pub mod tokens;
pub mod upkeep;
pub mod users;
