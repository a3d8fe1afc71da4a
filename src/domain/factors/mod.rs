//! Second factors, and the codes that are sent to users or typed by them.

pub mod mfa;
pub mod sent_code;
pub mod typed_code;
