use proptest::prelude::*;

use super::*;
use crate::password::{FirebaseProject, is_known_to_first_release};

const PASSWORD: &str = "it's quartz 27";

/// Made with Python's hashlib and crypt(3), by the documents of each system.
const HASHES: &[(&str, &str)] = &[
    ("Spring", "{bcrypt}$2a$04$abcdefghijklmnopqrstuutzilt6CbTR8gTvo6gDbSh2DS7ePcqNe"),
    ("Django", "bcrypt_sha256$$2b$04$abcdefghijklmnopqrstuuTJNhyi9v7DGydw8kCdCAp1Am9hRbflm"),
    ("WordPress 6.8", "$wp$2y$04$abcdefghijklmnopqrstuu1qO.u.bOLubdbSRld3XPRC6.1qncGMu"),
    ("WordPress 6.8, from its form", "$wp$2y$04$abcdefghijklmnopqrstuucXTjbZ6AZ/OqJlrtm224IvG6MXoyg4C"),
    ("WordPress, from its form", "$P$6saltsaltXXWwKuLtoMvB6l9Rgh4NM/"),
    ("Werkzeug", "scrypt:16:8:1$salt$8f95e42136603d266ee47e69e2883fa30f960a8959a4d17dac1cd15e4320a86c"),
    ("Werkzeug", "pbkdf2:sha256:100$salt$3baf5f87299ac6fe1deb08e157ff0dfbf46a6785aaa4f0fe7c1287ba01e51cc3"),
    ("ASP.NET 2", "ADAxMjM0NTY3ODlhYmNkZWYpb2M0JxS1NVsgHwLhtFn6xQ5UE3IosuI0QoMzB6+rBQ=="),
    ("ASP.NET 3", "AQAAAAIAAABkAAAAEDAxMjM0NTY3ODlhYmNkZWaflxvDHlx2eevy3m7MBZpKa/1asunOfRXc2CLZBWtFMQ=="),
    ("LDAP", "{SSHA}7mEFmTI/twbW1j5G83vIn1mqMs5zYWx0"),
    ("LDAP, URL-safe", "{ssha256}zPB6B_S5eFPmcxNmysCtAAjmlI-CLY8wFsN1qkiEqfJzYWx0"),
];

fn opens(stored: &str, password: &str) -> bool {
    StoredHash::parse(stored).unwrap().matches(password.as_bytes()).unwrap()
}

#[test]
fn each_form_takes_its_password_and_no_other() {
    for (system, stored) in HASHES {
        assert!(opens(stored, PASSWORD) && !opens(stored, "its quartz 27"), "{system}");
        assert!(!is_known_to_first_release(stored), "{system}");
    }
    // The test vector of phpass itself.
    assert!(opens("$P$9IQRaTwmfeRo7ud9Fh4E2PdI0S3r.L0", "test12345"));
}

/// The example of github.com/firebase/scrypt, in the alphabet of the Admin SDK.
#[test]
fn a_hash_of_firebase_is_checked_without_the_signer_key() {
    let key = "jxspr8Ki0RYycVU8zykbdLGjFQ3McFUH0uiiTvC8pVMXAn210wjLNmdZJzxUECKbm0QsEmYUSDzZvpjeJ9WmXA==";
    let config = format!(
        "hash_config {{\n algorithm: SCRYPT,\n base64_signer_key: {key},\n base64_salt_separator: Bw==,\n rounds: 8,\n mem_cost: 14,\n}}"
    );
    let hash = "lSrfV15cpx95_sZS2W9c9Kp6i_LVgQNDNC_qzrCnh1SAyZvqmZqAjTdn3aoItz-VHjoZilo78198JAdRuid5lQ==";
    let stored = FirebaseProject::parse(&config).unwrap().stored_form(hash, "42xEC+ixf3L2lw==").unwrap();
    assert!(opens(&stored, "user1password") && !opens(&stored, "user2password"));
    assert!(!stored.contains(&key[..16]));
    assert_eq!(FirebaseProject::parse(&config.replace("rounds", "turns")).unwrap_err(), "rounds");
}

proptest! {
    #[test]
    fn a_damaged_text_is_read_or_refused(form in 0..HASHES.len(), at: prop::sample::Index, put in ".{0,3}") {
        let text = HASHES[form].1;
        let at = at.index(text.len());
        let damaged = [&text[..at], &put, &text[at + 1..]].concat();
        prop_assert!(!matches!(StoredHash::parse(&damaged), Err(HashError::Failed(_))));
    }
}
