//! The one list of the tables that hold second factors. Each has the columns `tenant`, `user_id` and `address_verified`.
//!
//! Recovery codes are not listed, because they only stand in for another factor.

/// Selects `$columns` from the table of each kind but TOTP, whose row a login reads anyway.
macro_rules! other_factors {
    ($columns:literal, $condition:literal) => {
        concat!(
            concat!("SELECT ", $columns, " FROM passkeys ", $condition),
            concat!(" UNION ALL SELECT ", $columns, " FROM phone_numbers ", $condition)
        )
    };
}
pub(crate) use other_factors;

/// Selects `$columns` from the table of each kind.
macro_rules! all_factors {
    ($columns:literal, $condition:literal) => {
        concat!(
            concat!("SELECT ", $columns, " FROM totp_factors ", $condition, " UNION ALL "),
            $crate::pg::factors::tables::other_factors!($columns, $condition)
        )
    };
}
pub(crate) use all_factors;
