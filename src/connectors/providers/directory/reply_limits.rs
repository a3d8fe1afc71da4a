//! Limits for the replies of a directory. They are checked before the LDAP library gets a byte, because its parser
//! recurses for each level of nesting and buffers a message of any length.

use tokio::io::{AsyncRead, AsyncReadExt as _};

/// Most bytes of one message. Without mapped attributes, an entry has less than 2 KiB.
const MAX_MESSAGE_BYTES: usize = 256 * 1024;
/// Deepest nesting. A search result has six levels.
const MAX_DEPTH: usize = 12;
/// Most bytes and BER elements on one connection. Fifty users with a thousand groups each need less than half.
const MAX_CONNECTION_BYTES: usize = 32 * 1024 * 1024;
const MAX_CONNECTION_ELEMENTS: usize = 1_000_000;
/// Most searches and pages on one connection. Each costs a round trip, however small it is.
const MAX_PAGES: usize = 2_000;

/// Tags (RFC 4511 §4.1.1, §4.1.11, §4.5.2, §4.12).
const SEQUENCE: u8 = 0x30;
const CONTROLS: u8 = 0xa0;
const SEARCH_DONE: u8 = 0x65;
const EXTENDED_RESPONSE: u8 = 0x78;
const CONSTRUCTED: u8 = 0x20;

/// Why a reply is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(super) enum ReplyFault {
    #[error("it has closed the connection")]
    Closed,
    #[error("its answer is not LDAP")]
    Malformed,
    #[error("a message of it is longer than 256 KiB")]
    TooLong,
    #[error("a message of it is nested deeper than {MAX_DEPTH} levels")]
    TooDeep,
    #[error("its answers have more than 32 MiB, a million elements or {MAX_PAGES} pages")]
    TooMuch,
}

/// Reads the messages of one connection.
#[derive(Debug, Default)]
pub(super) struct ReplyReader {
    bytes: usize,
    elements: usize,
    pages: usize,
}

impl ReplyReader {
    /// The next message. Reads no byte beyond it, so that nothing from before StartTLS counts as encrypted.
    pub(super) async fn next(
        &mut self,
        stream: &mut (impl AsyncRead + Unpin),
    ) -> Result<Vec<u8>, ReplyFault> {
        let mut message = Vec::new();
        read_more(stream, &mut message, 2).await?;
        let [SEQUENCE, length] = message[..] else { return Err(ReplyFault::Malformed) };
        read_more(stream, &mut message, length.saturating_sub(0x80).into()).await?;
        let (_, length, _) = header(&message).ok_or(ReplyFault::Malformed)?;
        if length > MAX_MESSAGE_BYTES {
            return Err(ReplyFault::TooLong);
        }
        read_more(stream, &mut message, length).await?;
        self.check(&message, MAX_DEPTH, false)?;
        self.bytes += message.len();
        if self.bytes > MAX_CONNECTION_BYTES
            || self.elements > MAX_CONNECTION_ELEMENTS
            || self.pages > MAX_PAGES
        {
            return Err(ReplyFault::TooMuch);
        }
        Ok(message)
    }

    fn check(&mut self, mut elements: &[u8], depth: usize, is_control: bool) -> Result<(), ReplyFault> {
        while !elements.is_empty() {
            let depth = depth.checked_sub(1).ok_or(ReplyFault::TooDeep)?;
            let (tag, content, rest) = split_element(elements).ok_or(ReplyFault::Malformed)?;
            self.elements += 1;
            self.pages += usize::from(tag == SEARCH_DONE);
            if tag & CONSTRUCTED != 0 {
                self.check(content, depth, is_control || tag == CONTROLS)?;
            } else if is_control && self.check(content, depth, false) == Err(ReplyFault::TooDeep) {
                // The library parses the value of a control as BER of its own.
                return Err(ReplyFault::TooDeep);
            }
            elements = rest;
        }
        Ok(())
    }
}

async fn read_more(
    stream: &mut (impl AsyncRead + Unpin),
    message: &mut Vec<u8>,
    count: usize,
) -> Result<(), ReplyFault> {
    let mut more = vec![0; count];
    stream.read_exact(&mut more).await.map_err(|_| ReplyFault::Closed)?;
    message.extend(more);
    Ok(())
}

/// Tag, length and what follows. A length wraps as it does in the library, so that both see the same elements.
fn header(bytes: &[u8]) -> Option<(u8, usize, &[u8])> {
    let ([tag, length], rest) = bytes.split_first_chunk()?;
    let Some(count) = length.checked_sub(0x80) else { return Some((*tag, usize::from(*length), rest)) };
    let (digits, rest) = rest.split_at_checked(count.into())?;
    let length = digits.iter().fold(0, |length, digit| length << 8 | u64::from(*digit));
    Some((*tag, length.try_into().ok()?, rest))
}

/// Tag and content of the first element, and what follows it.
fn split_element(bytes: &[u8]) -> Option<(u8, &[u8], &[u8])> {
    let (tag, length, rest) = header(bytes)?;
    let (content, rest) = rest.split_at_checked(length)?;
    Some((tag, content, rest))
}

/// The result code of an extended response (RFC 4511 §4.12).
pub(super) fn extended_result(message: &[u8]) -> Option<u8> {
    let (_message_id, _, operation) = split_element(split_element(message)?.1)?;
    let (EXTENDED_RESPONSE, result, _) = split_element(operation)? else { return None };
    split_element(result)?.1.last().copied()
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use ldap3::asn1::parse_tag;
    use proptest::prelude::*;

    use super::*;

    fn element(tag: u8, content: &[u8]) -> Vec<u8> {
        [&[tag, 0x84][..], &u32::try_from(content.len()).unwrap().to_be_bytes(), content].concat()
    }

    fn nested(depth: usize) -> Vec<u8> {
        (0..depth).fold(Vec::new(), |inner, _| element(SEQUENCE, &inner))
    }

    fn read(reader: &mut ReplyReader, mut bytes: &[u8]) -> Result<Vec<u8>, ReplyFault> {
        reader.next(&mut bytes).now_or_never().unwrap()
    }

    #[test]
    fn a_reply_beyond_a_limit_is_refused() {
        let in_control =
            |value| element(SEQUENCE, &element(CONTROLS, &element(SEQUENCE, &element(4, value))));
        for (bytes, fault) in [
            (nested(MAX_DEPTH), None),
            (nested(MAX_DEPTH + 1), Some(ReplyFault::TooDeep)),
            (in_control(&b"any text"[..]), None),
            (in_control(&nested(1_000)), Some(ReplyFault::TooDeep)),
            (vec![SEQUENCE, 0x84, 0x7f, 0, 0, 0], Some(ReplyFault::TooLong)),
            (b"HTTP/1.1 400".to_vec(), Some(ReplyFault::Malformed)),
            (vec![SEQUENCE, 5, 2], Some(ReplyFault::Closed)),
        ] {
            assert_eq!(read(&mut ReplyReader::default(), &bytes).err(), fault);
        }
    }

    #[test]
    fn many_replies_count_together() {
        let (long, crowded) = (element(4, &vec![0; 250_000]), [4, 0].repeat(125_000));
        for (content, taken) in [(long, 134), (crowded, 7), (element(SEARCH_DONE, &[]), MAX_PAGES)] {
            let (mut reader, message) = (ReplyReader::default(), element(SEQUENCE, &content));
            assert_eq!((0..3_000).take_while(|_| read(&mut reader, &message).is_ok()).count(), taken);
        }
    }

    proptest! {
        #[test]
        fn the_library_reads_exactly_what_has_passed(
            content in prop::collection::vec(prop::sample::select(vec![0, 1, 2, 4, 0x30, 0x80, 0x81, 0xa0]), 0..8),
            after: Vec<u8>,
        ) {
            let message = element(SEQUENCE, &content);
            let passed = read(&mut ReplyReader::default(), &[&message[..], &after].concat());
            prop_assert_eq!(passed.ok(), parse_tag(&message).is_ok().then(|| message.clone()));
        }
    }
}
