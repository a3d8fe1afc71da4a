//! What administrators read about users: exports, statistics and the receipts of leavers.

pub mod export;
pub mod leaver_receipt;
pub mod stats;
