//! The CSV of `firebase auth:export`, which has no header.

use hellojohn_api::operations::import::LineProblem;

const FIRST: [&str; 7] =
    ["localId", "email", "emailVerified", "passwordHash", "salt", "displayName", "photoUrl"];
const PROVIDERS: [&str; 4] = ["google", "facebook", "twitter", "github"];
const OF_PROVIDER: [&str; 4] = ["rawId", "email", "displayName", "photoUrl"];
const LAST: [&str; 5] = ["createdAt", "lastSignedInAt", "phoneNumber", "disabled", "customAttributes"];
const CREATED_AT: usize = FIRST.len() + PROVIDERS.len() * OF_PROVIDER.len();
const CELLS: usize = CREATED_AT + LAST.len();

/// The names that the columns have in Firebase's JSON.
pub(super) fn header() -> Vec<String> {
    let providers = PROVIDERS.into_iter().flat_map(|one| OF_PROVIDER.map(|name| format!("{one}.{name}")));
    FIRST.map(str::to_owned).into_iter().chain(providers).chain(LAST.map(str::to_owned)).collect()
}

pub(super) fn is_row(line: &str) -> bool {
    let mut reader = csv::ReaderBuilder::new().from_reader(line.as_bytes());
    reader.byte_headers().is_ok_and(has_cells_in_place)
}

/// Gives the row as many cells as the header. Firebase ends it with a comma, and may not quote the claims in its last cell.
///
/// # Errors
/// A comma has moved the cells, so that `disabled` would be missed.
pub(super) fn fit(row: &mut csv::ByteRecord) -> Result<(), LineProblem> {
    if !has_cells_in_place(row) {
        let message = "has other cells than a row of Firebase; export the users as JSON";
        return Err(LineProblem::of_line("malformed_csv", message));
    }
    row.push_field(b"");
    row.truncate(CELLS);
    Ok(())
}

fn has_cells_in_place(row: &csv::ByteRecord) -> bool {
    let is_flag = |cell: &[u8]| cell.eq_ignore_ascii_case(b"true") || cell.eq_ignore_ascii_case(b"false");
    let is_time = |cell: &[u8]| cell.len() == 13 && cell.iter().all(u8::is_ascii_digit);
    row.len() >= CELLS - 1 && row.get(2).is_some_and(is_flag) && row.get(CREATED_AT).is_some_and(is_time)
}
