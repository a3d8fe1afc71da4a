//! Logins that have not ended yet, and the devices that accounts were used from.

pub mod form_answers;
pub mod kept_forms;
pub mod known_devices;
pub mod pending_logins;
pub mod provider_logins;
pub mod sign_up_codes;
