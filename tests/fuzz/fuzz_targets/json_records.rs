//! Any file of people is cut into records or refused, and each record is a piece of the file.
//! The header of a CSV file begins a line.

#![no_main]

use libfuzzer_sys::fuzz_target;

#[path = "../../../src/import/user_file/csv_header.rs"]
mod csv_header;
#[path = "../../../src/import/user_file/json_records.rs"]
mod json_records;
#[path = "../../../src/import/user_file/lines.rs"]
mod lines;

fuzz_target!(|file: &[u8]| {
    let header = csv_header::find(file, |names| names.len().checked_sub(2));
    let (skipped, rest) = file.split_at(usize::try_from(header.bytes_before).unwrap());
    assert!(rest.is_empty() || matches!(skipped.last(), None | Some(b'\n' | b'\r')));
    assert!(header.lines_before <= header.bytes_before && header.delimiter.is_ascii());

    let is_piece = |record: &lines::InputLine| {
        let before = &file[..usize::try_from(record.end).unwrap()];
        record.number > 0
            && record
                .text
                .as_ref()
                .is_none_or(|text| before.trim_ascii_end().ends_with(text.trim_ascii_end()))
    };
    let (mut records, mut lines) = (json_records::JsonRecords::new(file), lines::Lines::new(file));
    while let Ok(Some(record)) = records.next() {
        assert!(is_piece(&record));
    }
    while let Ok(Some(line)) = lines.next() {
        assert!(is_piece(&line));
    }
});
