//! Client secrets that are brought along from another system.
//!
//! A secret is kept as a plain SHA-256, so whoever reads the control plane can try billions of texts a second. Secrets that
//! hellojohn makes have 256 random bits; one that is brought along must be far beyond trying, too. A client with
//! `exceptions.short_secret` may have a weaker one, which is kept under a slow hash.

/// Fewest characters: 128 bits in hex digits.
const MIN_LENGTH: usize = 32;
const MAX_LENGTH: usize = 256;
/// Fewest bits by the estimate of [`estimated_bits`].
const MIN_BITS: f64 = 80.0;
/// Shortest part that counts as a repetition.
const REPEATED: usize = 3;
/// What a repetition adds: the choice of the part.
const REPETITION_BITS: f64 = 4.0;
/// What a letter adds that often follows the one before it in words.
const WORD_BITS: f64 = 1.0;

/// How crypt(3), PHC strings, Authelia, Django, Werkzeug, Spring and LDAP begin a stored secret, in lower case.
const STORED_FORMS: &str = "$1$ $2a$ $2b$ $2x$ $2y$ $5$ $6$ $7$ $y$ $apr1$ $argon2 $bcrypt $pbkdf2 $scrypt $sha1$ \
    $plaintext$ $base64$ argon2$ bcrypt$ bcrypt_sha256$ pbkdf2_sha1$ pbkdf2_sha256$ scrypt$ pbkdf2:sha scrypt: \
    {argon2 {bcrypt} {crypt} {md5} {noop} {pbkdf2 {scrypt {sha} {sha256} {sha512} {sha-1} {sha-256} {smd5} {ssha";

/// Rows of a keyboard, which count as seen before.
const KEYBOARD: &[u8] = b"qwertyuiop asdfghjkl zxcvbnm 1234567890 0987654321 ";

/// The most frequent pairs of letters in English words.
const PAIRS: &str = "th he in er an re on at en nd ti es or te of ed is it al ar st to nt ng se ha as ou io le ve co me \
    de hi ri ro ic ne ea ra ce li ch ll be ma si om ur ca el ta la ns di fo ho pe ec pr no ct us ac ot il tr ly nc et ut \
    ss so rs un lo wa ge ie wh ee wi em ad ol rt po we na ul ni ts mo ow pa im mi ai sh ir su id os iv ia am fi ci vi pl \
    ig tu ev ld ry mp fe bl ab gh ty op wo sa ay ex ke fr oo av ag if ap gr od bo sp rd do";

/// Why a secret cannot be taken.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum UnfitSecret {
    /// Its length.
    #[error("must have {MIN_LENGTH} to {MAX_LENGTH} characters")]
    Length,
    /// Its length, where a short secret is allowed.
    #[error("must have 1 to {MAX_LENGTH} characters")]
    EmptyOrTooLong,
    /// Characters that applications write differently in a header and in a form.
    #[error("must have printable ASCII characters without blanks")]
    Characters,
    /// It is what another system stores in place of the secret. Taken as the secret, it would get tokens.
    #[error(
        "is a hash or another stored form of a secret; send the secret that the application uses, or make a new one"
    )]
    StoredForm,
    /// It is not random.
    #[error("can be guessed; make one, for example by `openssl rand -hex 32`")]
    Guessable,
}

impl UnfitSecret {
    /// The code of the field error.
    pub fn code(self) -> &'static str {
        match self {
            Self::Length | Self::EmptyOrTooLong => "out_of_range",
            Self::Characters => "invalid_characters",
            Self::StoredForm => "invalid_value",
            Self::Guessable => "guessable",
        }
    }
}

/// Checks a secret that is brought along.
///
/// # Errors
/// What is wrong with it, without a part of it.
pub fn check_client_secret(text: &str) -> Result<(), UnfitSecret> {
    if is_stored_form(text) {
        Err(UnfitSecret::StoredForm)
    } else if !(MIN_LENGTH..=MAX_LENGTH).contains(&text.len()) {
        Err(UnfitSecret::Length)
    } else if !text.bytes().all(|b| b.is_ascii_graphic()) {
        Err(UnfitSecret::Characters)
    } else if estimated_bits(text.as_bytes()) < MIN_BITS {
        Err(UnfitSecret::Guessable)
    } else {
        Ok(())
    }
}

/// Checks a secret that is brought along for a client with `exceptions.short_secret`.
///
/// # Errors
/// What is wrong with it, without a part of it.
pub fn check_short_client_secret(text: &str) -> Result<(), UnfitSecret> {
    if is_stored_form(text) {
        Err(UnfitSecret::StoredForm)
    } else if !(1..=MAX_LENGTH).contains(&text.len()) {
        Err(UnfitSecret::EmptyOrTooLong)
    } else if !text.bytes().all(|b| b.is_ascii_graphic()) {
        Err(UnfitSecret::Characters)
    } else {
        Ok(())
    }
}

/// Whether only `exceptions.short_secret` allows this secret. It must never be stored under a fast hash.
pub fn is_short_client_secret(text: &str) -> bool {
    check_short_client_secret(text).is_ok() && check_client_secret(text).is_err()
}

fn is_stored_form(text: &str) -> bool {
    STORED_FORMS
        .split_ascii_whitespace()
        .any(|start| text.get(..start.len()).is_some_and(|own| own.eq_ignore_ascii_case(start)))
}

/// A low estimate of the entropy. A random character adds what the number of different characters allows. Repetitions,
/// sequences such as `abc`, and letters as in words add little.
fn estimated_bits(text: &[u8]) -> f64 {
    let mut distinct = text.to_vec();
    distinct.sort_unstable();
    distinct.dedup();
    let random = f64::from(u32::try_from(distinct.len()).unwrap_or(u32::MAX)).log2();
    // In one case: `Password` is no better than `password`.
    let seen = [KEYBOARD, text].concat().to_ascii_lowercase();
    let (mut at, mut bits) = (KEYBOARD.len(), 0.0);
    while at < seen.len() {
        let repeated = longest_repetition(&seen, at);
        if repeated >= REPEATED {
            bits += REPETITION_BITS;
            at += repeated;
            continue;
        }
        bits += match seen.get(..=at) {
            Some([.., a, b, c]) if goes_on(*a, *b, *c) => 0.0,
            Some([.., b, c]) if is_pair(*b, *c) => WORD_BITS.min(random),
            _ => random,
        };
        at += 1;
    }
    bits
}

/// How many characters from `at` on stand somewhere before.
fn longest_repetition(seen: &[u8], at: usize) -> usize {
    let rest = seen.get(at..).unwrap_or_default();
    let same = |from: usize| seen.iter().skip(from).zip(rest).take_while(|(a, b)| a == b).count();
    (0..at).map(same).max().unwrap_or(0)
}

/// Whether the three are a sequence: `aaa`, `abc` or `321`.
fn goes_on(a: u8, b: u8, c: u8) -> bool {
    let step = i16::from(b) - i16::from(a);
    step.abs() <= 1 && i16::from(c) - i16::from(b) == step
}

fn is_pair(a: u8, b: u8) -> bool {
    PAIRS.split_ascii_whitespace().any(|pair| pair.as_bytes() == [a, b])
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn what_users_think_of_can_be_guessed() {
        for bad in [
            "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa",
            "abababababababababababababababababababab",
            "12345678901234567890123456789012",
            "abcdefghijklmnopqrstuvwxyz0123456789",
            "qwertyuiopasdfghjklzxcvbnm1234567890",
            "changemechangemechangemechangeme",
            "ChangeMe-ChangeMe-ChangeMe-123456",
            "correcthorsebatterystapleexample",
            "this-is-the-secret-of-my-application",
            "supersecretclientsecretforgrafana",
            "00000000-0000-0000-0000-000000000001",
        ] {
            assert_eq!(check_client_secret(bad), Err(UnfitSecret::Guessable), "{bad}");
        }
    }

    #[test]
    fn a_hash_is_no_secret_even_with_the_exception() {
        let random = "9f86d081884c7d659a2feaa0c55ad015";
        for start in [
            "$pbkdf2-sha512$310000$c2FsdA$",
            "$argon2id$v=19$m=65536,t=3,p=4$c2FsdA$",
            "$2b$12$",
            "$6$rounds=50000$salt$",
            "$plaintext$",
            "pbkdf2_sha256$600000$salt$",
            "{bcrypt}$2a$10$",
            "{SSHA512}",
        ] {
            let hash = format!("{start}{random}");
            assert_eq!(check_client_secret(&hash), Err(UnfitSecret::StoredForm), "{hash}");
            assert_eq!(check_short_client_secret(&hash), Err(UnfitSecret::StoredForm), "{hash}");
        }
        for start in ["$", "$x$", "{a}", "x$2b$"] {
            assert_eq!(check_client_secret(&format!("{start}{random}")), Ok(()), "{start}");
        }
    }

    #[test]
    fn length_and_characters_are_limited() {
        let random = "9f86d081884c7d659a2feaa0c55ad015";
        assert_eq!(check_client_secret(random), Ok(()));
        assert_eq!(check_client_secret(&random[1..]), Err(UnfitSecret::Length));
        assert_eq!(check_client_secret(&random.repeat(9)), Err(UnfitSecret::Length));
        for bad in [" ", "\n", "é", "\0"] {
            assert_eq!(check_client_secret(&format!("{random}{bad}")), Err(UnfitSecret::Characters));
        }
    }

    #[test]
    fn the_exception_allows_weak_secrets_of_the_same_characters() {
        for weak in ["x", "secret", "changemechangemechangemechangeme"] {
            assert!(is_short_client_secret(weak), "{weak}");
        }
        assert!(!is_short_client_secret("9f86d081884c7d659a2feaa0c55ad015"));
        assert_eq!(check_short_client_secret(""), Err(UnfitSecret::EmptyOrTooLong));
        assert_eq!(check_short_client_secret(&"x".repeat(257)), Err(UnfitSecret::EmptyOrTooLong));
        assert_eq!(check_short_client_secret("a b"), Err(UnfitSecret::Characters));
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(512))]

        /// Whatever common generators make is taken.
        #[test]
        fn random_secrets_are_taken(bytes in any::<[u8; 16]>(), text in "[A-Za-z0-9_-]{32,64}", digits in "[0-9]{48}") {
            let hex: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
            // A random value can look like anything, but none of these cases does.
            prop_assume!(bytes.iter().collect::<std::collections::BTreeSet<_>>().len() > 12);
            prop_assert_eq!(check_client_secret(&hex), Ok(()));
            prop_assert_eq!(check_client_secret(&uuid::Uuid::from_bytes(bytes).to_string()), Ok(()));
            prop_assert_eq!(check_client_secret(&text), Ok(()));
            prop_assert_eq!(check_client_secret(&digits), Ok(()));
        }

        #[test]
        fn a_short_text_gets_no_better_by_repetition(part in "[!-~]{1,10}", times in 1_usize..40) {
            prop_assert!(check_client_secret(&part.repeat(times)).is_err());
        }

        #[test]
        fn any_text_has_an_answer(text in "\\PC{0,300}") {
            let taken = check_client_secret(&text).is_ok();
            prop_assert!(!taken || text.len() >= MIN_LENGTH);
            prop_assert!(!taken || check_short_client_secret(&text).is_ok());
        }
    }
}
