//! Any error response of an S3 store becomes one short line, whose message hides the secrets of the request.

#![no_main]

use hellojohn_fuzz::spliced;
use libfuzzer_sys::fuzz_target;

#[path = "../../../src/connectors/outbound/s3/fault.rs"]
#[expect(dead_code, reason = "the other faults do not come from a response")]
mod fault;

const SECRET: &str = "to/ken+";
const OF_S3: &[u8] = b"<Error><Code>InvalidToken</Code><Message>to/ken+ is to%2Fken%2B.</Message></Error>";
const OF_STS: &[u8] =
    b"<ErrorResponse><Error><Code>Expired</Code><Message>to/ken+</Message></Error></ErrorResponse>";

fuzz_target!(|input: (u16, u16, u16, &[u8])| {
    let (status, at, cut, bytes) = input;
    for good in [OF_S3, OF_STS] {
        let body = spliced(good, at, cut, bytes);
        let text = fault::S3Fault::of_answer(status, &body, &[SECRET.to_owned()]).to_string();
        assert!(text.chars().count() < 700 && !text.contains(char::is_control));
        assert!(!text.contains(SECRET) && !text.contains("to%2Fken%2B"));
    }
});
