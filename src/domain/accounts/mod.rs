//! An account and its fields: email address, names, phone number, and the rules for its password.

pub mod email;
pub mod login_name;
pub mod password_policy;
pub mod personal_name;
pub mod phone_number;
pub mod terms;
pub mod user;
pub mod user_origin;
pub mod username;
