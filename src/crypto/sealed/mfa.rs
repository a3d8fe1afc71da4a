//! TOTP secrets in the user database.
//!
//! # Layout, version 1
//! ```text
//! GCMV1-MFA:{master-key-id}:{base64url(nonce ‖ ciphertext ‖ tag)}    base64url without padding
//! ```
//! Cipher, key and master-key-id are those of `GCMV1` under `SECRETBOX_MASTER_KEY`. Associated data:
//! `hellojohn/GCMV1-MFA`, then `totp`, the tenant and the account's id, each preceded by its length as a big-endian
//! u32. A secret that is copied to another account or tenant does not open there.

use hellojohn_control::Slug;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::factors::mfa::SealedTotpSecret;
use hellojohn_domain::runtime::rng::Rng;

use super::{OpenError, Sealer, associated};
use crate::aead::CipherFailure;
use crate::totp::TotpSecret;

const PREFIX: &str = "GCMV1-MFA";
const AAD_DOMAIN: &[u8] = b"hellojohn/GCMV1-MFA";
const PURPOSE: &str = "totp";

impl Sealer {
    /// Seals the secret of an account.
    ///
    /// # Errors
    /// [`CipherFailure`], never in practice.
    pub fn seal_totp(
        &self,
        rng: &dyn Rng,
        tenant: &Slug,
        user: UserId,
        secret: &TotpSecret,
    ) -> Result<SealedTotpSecret, CipherFailure> {
        let aad = aad(tenant, user)?;
        Ok(SealedTotpSecret::new(self.seal_text(rng, PREFIX, &aad, secret.expose())?))
    }

    /// Opens the secret of an account.
    ///
    /// # Errors
    /// [`OpenError`] when this node holds another master key, or the value is damaged or somebody else's.
    pub fn open_totp(
        &self,
        tenant: &Slug,
        user: UserId,
        sealed: &SealedTotpSecret,
    ) -> Result<TotpSecret, OpenError> {
        let aad = aad(tenant, user).map_err(|_| OpenError::Damaged)?;
        let opened = self.open_text(PREFIX, &aad, sealed.as_str())?;
        TotpSecret::from_bytes(&opened).map_err(|_| OpenError::Damaged)
    }
}

fn aad(tenant: &Slug, user: UserId) -> Result<Vec<u8>, CipherFailure> {
    associated(AAD_DOMAIN, [PURPOSE, tenant.as_str(), &user.to_string()])
}

#[cfg(test)]
mod tests {
    use hellojohn_domain::runtime::rng::OsRng;
    use uuid::Uuid;

    use super::*;
    use crate::sealed::{Aad, Purpose};
    use crate::secret::SecretBytes;

    const MASTER: &str = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=";

    fn sealer() -> Sealer {
        Sealer::secretbox(MASTER).unwrap()
    }

    fn secret() -> TotpSecret {
        TotpSecret::from_bytes(&SecretBytes::from(b"12345678901234567890".to_vec())).unwrap()
    }

    fn slug(text: &str) -> Slug {
        Slug::parse(text).unwrap()
    }

    fn user(id: u128) -> UserId {
        UserId(Uuid::from_u128(id))
    }

    #[test]
    fn a_secret_opens_for_its_own_account_alone() {
        let sealer = sealer();
        let sealed = sealer.seal_totp(&OsRng, &slug("acme"), user(1), &secret()).unwrap();
        assert!(sealed.as_str().starts_with(&format!("GCMV1-MFA:{}:", sealer.key_id())));
        assert!(!sealed.as_str().contains(secret().base32().expose()));
        let opened = sealer.open_totp(&slug("acme"), user(1), &sealed).unwrap();
        assert_eq!(opened.base32(), secret().base32());
        for (tenant, id) in [("acme", 2), ("evil", 1)] {
            let refused = sealer.open_totp(&slug(tenant), user(id), &sealed).unwrap_err();
            assert_eq!(refused, OpenError::Damaged, "{tenant} {id}");
        }
    }

    /// Values of the control plane and of the user plane cannot be exchanged.
    #[test]
    fn the_two_layouts_do_not_open_each_other() {
        let sealer = sealer();
        let acme = slug("acme");
        let sealed = sealer.seal_totp(&OsRng, &acme, user(1), &secret()).unwrap();
        let renamed =
            hellojohn_control::Sealed::parse(&sealed.as_str().replace("GCMV1-MFA", "GCMV1")).unwrap();
        let field = user(1).to_string();
        let place = Aad { purpose: Purpose::UserStoreDsn, tenant: Some(&acme), field: &field };
        assert_eq!(sealer.open(&place, &renamed).unwrap_err(), OpenError::Damaged);
        let plain = sealer.seal(&OsRng, &place, secret().expose()).unwrap();
        for text in [plain.as_str().to_owned(), plain.as_str().replace("GCMV1", "GCMV1-MFA")] {
            let refused = sealer.open_totp(&acme, user(1), &SealedTotpSecret::new(text)).unwrap_err();
            assert_eq!(refused, OpenError::Damaged);
        }
    }

    #[test]
    fn another_master_key_is_told_apart_and_names_the_setting() {
        let theirs = Sealer::secretbox("YWJjZGVmMDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODk=").unwrap();
        let sealed = theirs.seal_totp(&OsRng, &slug("acme"), user(1), &secret()).unwrap();
        let error = sealer().open_totp(&slug("acme"), user(1), &sealed).unwrap_err();
        assert!(error.to_string().contains("SECRETBOX_MASTER_KEY"), "{error}");
    }

    /// Pins the form in the database: a value sealed by version 1 opens for ever.
    #[test]
    fn a_value_sealed_by_an_earlier_release_opens() {
        let golden = SealedTotpSecret::new(include_str!("golden_mfa_v1.txt").trim().to_owned());
        let opened = sealer().open_totp(&slug("acme"), user(7), &golden).unwrap();
        assert_eq!(opened.base32(), secret().base32());
    }
}
