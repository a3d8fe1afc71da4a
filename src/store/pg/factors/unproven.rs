//! Second factors that were added before the account's address was verified may be a stranger's.

/// A condition: the account `$2` of the tenant `$1` has no such factor. One that is added beside it is in doubt, too.
macro_rules! no_unproven_factor {
    () => {
        concat!(
            "NOT EXISTS (",
            $crate::pg::factors::tables::all_factors!(
                "1",
                "WHERE tenant = $1 AND user_id = $2 AND NOT address_verified"
            ),
            ")"
        )
    };
}
pub(crate) use no_unproven_factor;
