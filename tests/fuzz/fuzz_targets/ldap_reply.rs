//! Any bytes from a directory are messages or refused, and the LDAP library reads each message that has passed.

#![no_main]

use futures::FutureExt as _;
use ldap3::asn1::parse_tag;
use libfuzzer_sys::fuzz_target;

#[path = "../../../src/connectors/providers/directory/reply_limits.rs"]
mod reply_limits;

fuzz_target!(|bytes: &[u8]| {
    let (mut reader, mut stream) = (reply_limits::ReplyReader::default(), bytes);
    while let Some(Ok(message)) = reader.next(&mut stream).now_or_never() {
        assert!(parse_tag(&message).is_ok_and(|(rest, _)| rest.is_empty()));
        let _ = reply_limits::extended_result(&message);
    }
});
