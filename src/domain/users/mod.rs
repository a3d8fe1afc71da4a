//! What administrators read about users: exports, statistics and the receipts of leavers.
//!
//! The account itself is in `accounts`. `src/service/accounts/` says who may write its fields and attributes.

pub mod export;
pub mod leaver_receipt;
pub mod stats;
