//! What a use case knows of its request: the caller, the DPoP proof, the tenant and client that it means, and its rate limits.

pub mod dpop;
pub mod form_answers;
pub mod implied_tenant;
pub mod limits;
pub(crate) mod login_target;
pub(crate) mod long_work;
pub mod presenter;
pub mod principal;
pub mod write_context;
