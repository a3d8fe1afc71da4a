//! What administrators read about users: exports, statistics, the receipts of leavers, and actions on many users.
//!
//! The account itself is in `accounts`. `src/service/accounts/` says who may write its fields and attributes.

pub mod bulk_action;
pub mod export;
pub mod leaver_receipt;
pub mod stats;
