//! Any file of people is cut into records or refused, and each record is a piece of the file.

#![no_main]

use libfuzzer_sys::fuzz_target;

#[path = "../../../src/service/people/import_file/json_records.rs"]
mod json_records;
#[path = "../../../src/service/people/import_file/lines.rs"]
mod lines;

fuzz_target!(|file: &[u8]| {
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
