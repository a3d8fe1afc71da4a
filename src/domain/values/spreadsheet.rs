//! Writes CSV files in which a spreadsheet takes every cell as text.

/// A whole file.
pub fn write_csv<const N: usize>(columns: [&str; N], rows: impl Iterator<Item = [String; N]>) -> String {
    let mut file = csv_head(columns);
    file.extend(rows.map(csv_line));
    file
}

/// The mark by which spreadsheets know UTF-8, and the names of the columns.
pub fn csv_head<'a>(columns: impl IntoIterator<Item = &'a str>) -> String {
    format!("\u{feff}{}", csv_line(columns))
}

/// One record of RFC 4180.
pub fn csv_line<T: AsRef<str>>(cells: impl IntoIterator<Item = T>) -> String {
    let quoted = cells.into_iter().map(|cell| format!("\"{}\"", as_text(cell.as_ref()).replace('"', "\"\"")));
    format!("{}\r\n", quoted.collect::<Vec<_>>().join(","))
}

/// A cell that no spreadsheet takes for a formula. One that splits at semicolons begins a new cell after each of them.
fn as_text(cell: &str) -> String {
    let guarded = |part: &str| {
        let is_formula = part
            .trim_start_matches([' ', '"'])
            .starts_with(['=', '+', '-', '@', '\t', '\r', '＝', '＋', '－', '＠']);
        if is_formula { format!("'{part}") } else { part.to_owned() }
    };
    cell.split(';').map(guarded).collect::<Vec<_>>().join(";")
}
