//! The state of nodes and database servers, and what nodes fetch from each other for the console.

mod database_cards;
pub(crate) mod debug_mails;
mod node_card;
pub(crate) mod node_report;
pub(crate) mod page;
