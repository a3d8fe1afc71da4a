//! L0: plain types and rules. Knows no I/O.

pub mod applications;
pub mod audit;
pub mod authorization_code;
pub mod browser_session;
pub mod change_id;
pub mod client_secret;
pub mod clock;
pub mod color;
pub mod consent;
pub mod email;
pub mod exported_values;
pub mod first_factor;
pub mod fixed_window;
pub mod host_list;
pub mod mail;
pub mod mfa;
pub mod password_policy;
pub mod pasted;
pub mod refresh_token;
pub mod return_to;
pub mod rng;
pub mod role;
pub mod sender;
pub mod typed_code;
pub mod user;
pub mod username;
