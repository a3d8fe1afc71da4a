//! What a user grants a client: authorization codes and consents.

pub mod authorization_code;
pub mod consent;
