//! Writes CSV files in which a spreadsheet takes every cell as text.

/// RFC 4180, with the mark by which spreadsheets know UTF-8.
pub fn write_csv<const N: usize>(columns: [&str; N], rows: impl Iterator<Item = [String; N]>) -> String {
    let mut file = String::from('\u{feff}');
    for row in std::iter::once(columns.map(str::to_owned)).chain(rows) {
        file.push_str(&row.map(|cell| format!("\"{}\"", as_text(&cell).replace('"', "\"\""))).join(","));
        file.push_str("\r\n");
    }
    file
}

/// A cell that no spreadsheet takes for a formula. One that splits at semicolons begins a new cell after each of them.
pub fn as_text(cell: &str) -> String {
    let guarded = |part: &str| {
        let is_formula = part
            .trim_start_matches([' ', '"'])
            .starts_with(['=', '+', '-', '@', '\t', '\r', '＝', '＋', '－', '＠']);
        if is_formula { format!("'{part}") } else { part.to_owned() }
    };
    cell.split(';').map(guarded).collect::<Vec<_>>().join(";")
}
