//! A text in the shape of a JWT is refused, or is the one refresh token that its last part spells.

#![no_main]

use hellojohn_crypto::jwt_shaped_token::wrap;
use hellojohn_crypto::opaque_token::{OpaqueToken, TokenKind};
use hellojohn_fuzz::{now, spliced};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|input: (u16, u16, &[u8])| {
    let (at, cut, bytes) = input;
    let plain = OpaqueToken::parse(&format!("hjr_acme.{}", "A".repeat(43))).unwrap();
    let good = wrap(plain.secret(), now(), now());
    let text = String::from_utf8_lossy(&spliced(good.expose().as_bytes(), at, cut, bytes)).into_owned();
    if text.starts_with("eyJ") {
        assert!(OpaqueToken::parse_of(TokenKind::Code, &text).is_err());
    }
    let Ok(token) = OpaqueToken::parse(&text) else { return assert_ne!(text, good.expose()) };
    assert!(token.expose().starts_with(&format!("hjr_{}.", token.tenant())));
    assert!(text == token.expose() || text.ends_with(&format!(".{}", token.expose().replace('.', "_"))));
    assert_eq!(OpaqueToken::parse(token.expose()).as_ref(), Ok(&token));
    assert_eq!(OpaqueToken::parse(wrap(token.secret(), now(), now()).expose()), Ok(token));
});
