//! The columns by which other systems say that a user may not log in, or only until a date, or only with MFA.
//!
//! A value that cannot be read closes the account or refuses the line. That is easier to mend than the opposite.

use hellojohn_api::operations::import::LineProblem;
use hellojohn_control::Timestamp;
use hellojohn_domain::accounts::user::UserStatus;
use hellojohn_domain::roles::expiry::earlier_expiry;
use hellojohn_domain::values::exported_values::{ZERO_DATE, flag, names, status, time};
use hellojohn_domain::values::typed_time::DayZone;
use serde_json::{Map, Value, json};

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
/// The second factors of Auth0, Firebase and Cognito as lists, and the flags of Cognito and ASP.NET Identity.
const SECOND_FACTORS: &[&str] = &[
    "mfafactors",
    "multifactor",
    "mfainfo",
    "mfaoptions",
    "usermfasettinglist",
    "mfaenabled",
    "cognitomfaenabled",
    "twofactorenabled",
];
/// Stands in `totp_secret` for a user with MFA, until the other files have been searched for the secret.
pub(super) const AWAITED_SECRET: Value = Value::Bool(true);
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
    zone: &DayZone,
    now: Timestamp,
) {
    let read = |word: &Value| word.as_str().and_then(status);
    let is_closed = |word: &Value| read(word).is_some_and(|said| said != UserStatus::Active);
    let unknown = STATUS_WORDS.iter().filter_map(|name| cells.get(name)).find(|word| read(word).is_none());
    if let Some(word) = unknown.filter(|_| !is_chosen) {
        // The server refuses it.
        account.insert("status".to_owned(), word.clone());
    }
    // `state` is also a part of a postal address, so only known words count there.
    let is_off = cells.get("state").is_some_and(is_closed)
        | cells.any(STATUS_WORDS, is_closed)
        | cells.any(OPEN_IF_TRUE, |on| flag(on) != Some(true))
        | cells.any(OPEN_IF_FALSE, |off| flag(off) != Some(false))
        | cells.any(CLOSED_UNTIL, |end| is_date(end) && zone.read_expiry(end).is_none_or(|end| end > now))
        | cells.any(CLOSED_SINCE, is_date)
        | cells
            .any(&["useraccountcontrol"], |bits| number(bits).is_none_or(|bits| bits & ACCOUNT_DISABLE != 0));
    if is_off {
        account.insert("status".to_owned(), "disabled".into());
    }
}

/// Takes the expiry of Active Directory. One that has passed closes the account, also if `expires_at` is left out.
pub(super) fn derive_expiry(
    cells: &mut Cells,
    account: &mut Map<String, Value>,
    is_left_out: bool,
    now: Timestamp,
) {
    let of_ticks = cells.take(&["accountexpires"]).and_then(|end| account_expires(&end, now));
    let of_date = cells.take(&["accountexpirationdate"]).map(|end| time(&end).unwrap_or(now));
    let Some(end) = earlier_expiry(of_ticks, of_date) else { return };
    // An `expires_at` that cannot be read stays, and the server refuses it.
    let is_later = |own: &Value| !is_date(own) || time(own).is_some_and(|own| own > end);
    if end <= now {
        account.insert("status".to_owned(), "disabled".into());
    } else if !is_left_out && account.get("expires_at").is_none_or(is_later) {
        account.insert("expires_at".to_owned(), json!(end));
    }
}

/// `None` stands for never. What cannot be read expires `now`.
fn account_expires(end: &Value, now: Timestamp) -> Option<Timestamp> {
    match (time(end), end.to_string().trim_matches('"').parse::<i64>()) {
        (Some(end), _) => Some(end),
        (None, Ok(0 | i64::MAX)) => None,
        (None, Ok(ticks)) => Some(Timestamp::from_secs(ticks / TICKS_PER_SECOND - SECONDS_BEFORE_1970)),
        (None, Err(_)) => Some(now),
    }
}

/// # Errors
/// The user had a second factor, and the account has none.
pub(super) fn check_second_factor(cells: &Cells, account: &Map<String, Value>) -> Result<(), LineProblem> {
    let is_none = |factors: &Value| {
        flag(factors) == Some(false) || names(factors).is_some_and(|names| names.is_empty())
    };
    if account.contains_key("totp_secret")
        || SECOND_FACTORS.iter().filter_map(|name| cells.get(name)).all(is_none)
    {
        return Ok(());
    }
    Err(missing_secret())
}

pub(super) fn missing_secret() -> LineProblem {
    let message = "is missing, and the user's other second factors cannot be imported; \
        --map totp_secret= imports without MFA";
    LineProblem { field: "totp_secret".to_owned(), ..LineProblem::of_line("invalid", message) }
}

pub(super) fn is_blocked(account: &Map<String, Value>) -> bool {
    let said = account.get("status").and_then(Value::as_str).and_then(status);
    said.is_some_and(|said| said != UserStatus::Active)
}

/// A refusal leaves the account of an earlier import open, so it names the block of its line.
pub(super) fn name_block(mut problem: LineProblem, is_blocked: bool) -> LineProblem {
    if is_blocked {
        problem.message.push_str(
            "; the line also blocks the user, so disable the user yourself if an earlier import has created them",
        );
    }
    problem
}

fn is_date(at: &Value) -> bool {
    !at.as_str().is_some_and(|text| text.starts_with(ZERO_DATE))
}

fn number(value: &Value) -> Option<u32> {
    value.to_string().trim_matches('"').parse().ok()
}
