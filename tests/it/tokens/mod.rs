//! The claims, formats and keys of tokens.

mod bearer;
mod claim_sources;
mod claims_hook;
mod claims_preview;
mod client_defaults;
pub(crate) mod dpop;
mod id_token;
mod lost_rights;
mod paseto;
mod resources;
mod rotation;
mod spare_keys;
