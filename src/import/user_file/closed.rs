//! The columns by which other systems say that a user may not log in.
//!
//! A value that cannot be read closes the account or refuses the line. That is easier to mend than the opposite.

use hellojohn_control::Timestamp;
use hellojohn_domain::exported_values::{ZERO_DATE, flag, status, time};
use hellojohn_domain::user::UserStatus;
use serde_json::{Map, Value};

use super::cells::{Cells, is_blank};

const OPEN_IF_TRUE: &[&str] = &["enabled", "isenabled", "accountenabled", "active", "isactive"];
const OPEN_IF_FALSE: &[&str] = &[
    "disabled",
    "isdisabled",
    "accountdisabled",
    "blocked",
    "isblocked",
    "blockcredential",
    "banned",
    "isbanned",
    "suspended",
    "issuspended",
    "locked",
    "islocked",
    "islockedout",
    "lockedout",
    "accountlocked",
    "nsaccountlock",
    "deleted",
    "isdeleted",
    "deactivated",
    "isdeactivated",
    "inactive",
    "isinactive",
    "archived",
    "isarchived",
    "spam",
];
const CLOSED_UNTIL: &[&str] = &["banneduntil", "lockoutend", "lockeduntil", "suspendeduntil"];
const CLOSED_SINCE: &[&str] = &[
    "deletedat",
    "lockedat",
    "disabledat",
    "deactivatedat",
    "suspendedat",
    "blockedat",
    "bannedat",
    "archivedat",
];
const STATUS_WORDS: &[&str] =
    &["status", "accountstatus", "userstatus", "accountstate", "userstate", "statusreadonly"];
/// The bit `ACCOUNTDISABLE` in Active Directory's `userAccountControl`.
const ACCOUNT_DISABLE: u32 = 2;
/// Active Directory's `accountExpires` counts tenths of a microsecond since 1601.
const TICKS_PER_SECOND: i64 = 10_000_000;
const SECONDS_BEFORE_1970: i64 = 11_644_473_600;

/// Settles the cells whose meaning depends on the whole record, before any is taken.
pub(super) fn prepare(cells: &mut Cells, is_row: bool) {
    // WordPress has a number in `user_status` that it never uses.
    let is_wordpress = ["userlogin", "userpass", "useremail"].iter().any(|name| cells.get(name).is_some());
    if is_wordpress && cells.get("userstatus").and_then(number).is_some() {
        cells.take(&["userstatus"]);
    }
    // PHP and lists that are ticked by hand write "no" as an empty cell.
    if is_row && OPEN_IF_TRUE.iter().any(|name| cells.get(name).is_some_and(is_blank)) {
        cells.0.insert("enabled".to_owned(), false.into());
    }
}

/// Sets the status if a cell closes the account. `is_chosen` says that the administrator has named the column of the status.
pub(super) fn derive_status(
    cells: &mut Cells,
    account: &mut Map<String, Value>,
    is_chosen: bool,
    now: Timestamp,
) {
    let read = |word: &Value| word.as_str().and_then(status);
    let is_closed = |word: &Value| read(word).is_some_and(|said| said != UserStatus::Active);
    let unknown = STATUS_WORDS.iter().filter_map(|name| cells.get(name)).find(|word| read(word).is_none());
    if let Some(word) = unknown.filter(|_| !is_chosen) {
        // The server refuses it.
        account.insert("status".to_owned(), word.clone());
    }
    let is_date = |at: &Value| !at.as_str().is_some_and(|text| text.starts_with(ZERO_DATE));
    // `state` is also a part of a postal address, so only known words count there.
    let is_off = cells.get("state").is_some_and(is_closed)
        | cells.any(STATUS_WORDS, is_closed)
        | cells.any(OPEN_IF_TRUE, |on| flag(on) != Some(true))
        | cells.any(OPEN_IF_FALSE, |off| flag(off) != Some(false))
        | cells.any(CLOSED_UNTIL, |end| is_date(end) && time(end).is_none_or(|end| end > now))
        | cells.any(CLOSED_SINCE, is_date)
        | cells.any(&["accountexpires"], |end| has_expired(end, now))
        | cells.any(&["accountexpirationdate"], |end| time(end).is_none_or(|end| end <= now))
        | cells
            .any(&["useraccountcontrol"], |bits| number(bits).is_none_or(|bits| bits & ACCOUNT_DISABLE != 0));
    if is_off {
        account.insert("status".to_owned(), "disabled".into());
    }
}

fn has_expired(end: &Value, now: Timestamp) -> bool {
    match (time(end), end.to_string().trim_matches('"').parse::<i64>()) {
        (Some(end), _) => end <= now,
        (None, Ok(0 | i64::MAX)) => false,
        (None, Ok(ticks)) => Timestamp::from_secs(ticks / TICKS_PER_SECOND - SECONDS_BEFORE_1970) <= now,
        (None, Err(_)) => true,
    }
}

fn number(value: &Value) -> Option<u32> {
    value.to_string().trim_matches('"').parse().ok()
}
