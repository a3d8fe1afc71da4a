//! Reads text files as operators save them: UTF-8 with or without a byte-order mark, or UTF-16 with one, as `>` of Windows
//! PowerShell writes it.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::Path;

/// One mebibyte, the unit of the limits.
pub const MIB: usize = 1 << 20;

/// Why a file gives no text. Repeats nothing of its content.
#[derive(Debug, thiserror::Error)]
pub enum TextFileError {
    /// It cannot be opened or read.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// It has more bytes than this limit.
    #[error("it is larger than {}", size(*.0))]
    TooLarge(usize),
    /// This line is in another encoding.
    #[error("line {0} is not UTF-8; save the file as UTF-8, or convert it with iconv")]
    NotUtf8(usize),
    /// It is no text at all.
    #[error("it is {0}")]
    Binary(&'static str),
}

/// Makes a unit of UTF-16 from its two bytes.
type ByteOrder = fn([u8; 2]) -> u16;

fn size(bytes: usize) -> String {
    if bytes >= MIB { format!("{} MiB", bytes / MIB) } else { format!("{} KiB", bytes / 1024) }
}

/// The text of the file at `path`, which may have `limit` bytes.
pub fn read(path: &Path, limit: usize) -> Result<String, TextFileError> {
    read_from(File::open(path)?, limit)
}

/// The text of `source`, which may have `limit` bytes.
pub fn read_from(source: impl Read, limit: usize) -> Result<String, TextFileError> {
    text_of(as_utf8(BufReader::new(source))?, limit)
}

/// The rest of a source that [`as_utf8`] has opened.
pub fn text_of(source: impl Read, limit: usize) -> Result<String, TextFileError> {
    let mut bytes = Vec::new();
    source.take(u64::try_from(limit).unwrap_or(u64::MAX).saturating_add(1)).read_to_end(&mut bytes)?;
    if bytes.len() > limit {
        return Err(TextFileError::TooLarge(limit));
    }
    // Excel for macOS and old editors end lines with a carriage return alone.
    if !bytes.contains(&b'\n') {
        bytes.iter_mut().filter(|byte| **byte == b'\r').for_each(|byte| *byte = b'\n');
    }
    String::from_utf8(bytes).map_err(|error| {
        let good = error.as_bytes().iter().take(error.utf8_error().valid_up_to());
        TextFileError::NotUtf8(1 + good.filter(|byte| **byte == b'\n').count())
    })
}

/// `source` without its byte-order mark, and in UTF-8 if the mark is that of UTF-16. For files that are too large to be read
/// at once.
pub fn as_utf8<'a>(mut source: impl BufRead + 'a) -> Result<Box<dyn BufRead + 'a>, TextFileError> {
    let mut start = Vec::new();
    source.by_ref().take(4).read_to_end(&mut start)?;
    let (mark, unit): (usize, Option<ByteOrder>) = match start.as_slice() {
        [0xef, 0xbb, 0xbf, ..] => (3, None),
        [0xff, 0xfe, ..] => (2, Some(u16::from_le_bytes)),
        [0xfe, 0xff, ..] => (2, Some(u16::from_be_bytes)),
        [0x1f, 0x8b, ..] => return Err(TextFileError::Binary("compressed with gzip; unpack it first")),
        [b'P', b'K', 3, 4] => {
            return Err(TextFileError::Binary(
                "a zip archive or a workbook; unpack it, or save the sheet as CSV",
            ));
        }
        [0, ..] | [_, 0, ..] => {
            return Err(TextFileError::Binary(
                "not text, or UTF-16 without a byte-order mark; save it as UTF-8",
            ));
        }
        _ => (0, None),
    };
    let rest = io::Cursor::new(start.split_off(mark)).chain(source);
    Ok(match unit {
        None => Box::new(rest),
        Some(unit) => Box::new(BufReader::new(Utf16 { source: rest, unit, decoded: io::Cursor::default() })),
    })
}

/// Reads UTF-16 as UTF-8.
struct Utf16<R> {
    source: R,
    unit: ByteOrder,
    decoded: io::Cursor<String>,
}

impl<R: Read> Read for Utf16<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.decoded.read(buffer)?;
        if count > 0 {
            return Ok(count);
        }
        let mut bytes = Vec::new();
        self.source.by_ref().take(8 * 1024).read_to_end(&mut bytes)?;
        // A pair of surrogates stays together.
        if bytes.last_chunk().is_some_and(|last| (0xd800..0xdc00).contains(&(self.unit)(*last))) {
            self.source.by_ref().take(2).read_to_end(&mut bytes)?;
        }
        let (pairs, odd) = bytes.as_chunks::<2>();
        let text: Result<String, _> = char::decode_utf16(pairs.iter().copied().map(self.unit)).collect();
        let damaged =
            || io::Error::new(io::ErrorKind::InvalidData, "its UTF-16 is damaged; save it as UTF-8");
        self.decoded = io::Cursor::new(text.ok().filter(|_| odd.is_empty()).ok_or_else(damaged)?);
        self.decoded.read(buffer)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn utf16(text: &str, unit: fn(u16) -> [u8; 2]) -> Vec<u8> {
        format!("\u{feff}{text}").encode_utf16().flat_map(unit).collect()
    }

    #[test]
    fn a_file_that_is_no_text_is_refused_by_its_cause() {
        for (bytes, cause) in [
            (&b"one\ntwo\nthr\xe9e\n"[..], "line 3 is not UTF-8"),
            (b"\x1f\x8b\x08\x00", "gzip"),
            (b"PK\x03\x04", "workbook"),
            (b"a\0b\0", "UTF-16 without a byte-order mark"),
            (b"\xff\xfea\0b", "UTF-16 is damaged"),
            (&[b'a'; 1025], "larger than 1 KiB"),
        ] {
            let error = read_from(bytes, 1024).unwrap_err().to_string();
            assert!(error.contains(cause), "{error}");
        }
        assert_eq!(read_from(&[b'a'; 1024][..], 1024).unwrap().len(), 1024);
    }

    #[test]
    fn a_carriage_return_alone_ends_a_line() {
        assert_eq!(read_from(&b"A=1\rB=2\r"[..], MIB).unwrap(), "A=1\nB=2\n");
        assert_eq!(read_from(&b"A=1\r\nB=2"[..], MIB).unwrap(), "A=1\r\nB=2");
    }

    #[test]
    fn a_character_may_lie_across_two_portions() {
        for before in 4090..4100 {
            let text = format!("{}😀z", "a".repeat(before));
            assert_eq!(read_from(&utf16(&text, u16::to_le_bytes)[..], MIB).unwrap(), text);
        }
    }

    proptest! {
        #[test]
        fn every_way_to_save_a_text_gives_it_back(text in "([a-z]{2}\\PC*)?") {
            let marked = format!("\u{feff}{text}").into_bytes();
            for saved in [text.clone().into_bytes(), marked, utf16(&text, u16::to_le_bytes), utf16(&text, u16::to_be_bytes)] {
                prop_assert_eq!(&read_from(&saved[..], MIB).unwrap(), &text);
            }
        }
    }
}
