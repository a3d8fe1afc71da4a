//! Three nodes whose PostgreSQL or Redis fails, moves or migrates.

mod doctor;
mod migrate_command;
pub(crate) mod outage;
mod postgres_crash;
mod redis_killed;
mod second_site;
mod tenant_moves;
mod user_databases;
