//! The algorithms with which other issuers may sign.

use aws_lc_rs::signature::{
    ECDSA_P256_SHA256_FIXED, ECDSA_P384_SHA384_FIXED, ECDSA_P521_SHA512_FIXED, EcdsaVerificationAlgorithm,
    RSA_PKCS1_2048_8192_SHA256, RSA_PKCS1_2048_8192_SHA384, RSA_PKCS1_2048_8192_SHA512,
    RSA_PSS_2048_8192_SHA256, RSA_PSS_2048_8192_SHA384, RSA_PSS_2048_8192_SHA512, RsaParameters,
    RsaPublicKeyComponents, UnparsedPublicKey,
};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hellojohn_control::documents::{Alg, PublicJwk};

use super::assertion::names_algorithm;
use crate::keys::{jwk_members, verify_signature};

#[derive(Clone, Copy)]
pub(super) enum ExternalAlg {
    /// One of those that we sign with.
    Common(Alg),
    Rsa(&'static RsaParameters),
    /// With the name of its curve.
    Ecdsa(&'static str, &'static EcdsaVerificationAlgorithm),
}

impl ExternalAlg {
    pub(super) fn common(name: &str) -> Option<Self> {
        [Alg::EdDsa, Alg::Es256, Alg::Rs256]
            .into_iter()
            .find(|alg| names_algorithm(name, *alg))
            .map(Self::Common)
    }

    /// JWT-SVID §2.1 allows these, and no others.
    pub(super) fn of_svid(name: &str) -> Option<Self> {
        Some(match name {
            "RS256" => Self::Rsa(&RSA_PKCS1_2048_8192_SHA256),
            "RS384" => Self::Rsa(&RSA_PKCS1_2048_8192_SHA384),
            "RS512" => Self::Rsa(&RSA_PKCS1_2048_8192_SHA512),
            "PS256" => Self::Rsa(&RSA_PSS_2048_8192_SHA256),
            "PS384" => Self::Rsa(&RSA_PSS_2048_8192_SHA384),
            "PS512" => Self::Rsa(&RSA_PSS_2048_8192_SHA512),
            "ES256" => Self::Ecdsa("P-256", &ECDSA_P256_SHA256_FIXED),
            "ES384" => Self::Ecdsa("P-384", &ECDSA_P384_SHA384_FIXED),
            "ES512" => Self::Ecdsa("P-521", &ECDSA_P521_SHA512_FIXED),
            _ => return None,
        })
    }

    /// Whether the key is of the kind that the algorithm needs.
    pub(super) fn fits(self, key: &PublicJwk) -> bool {
        match self {
            Self::Common(alg) => jwk_members(alg, key).is_some(),
            Self::Rsa(_) => matches!(key, PublicJwk::Rsa { .. }),
            Self::Ecdsa(curve, _) => matches!(key, PublicJwk::Ec { crv, .. } if crv == curve),
        }
    }

    /// Whether `signature` (base64url) is valid for `message`.
    pub(super) fn verifies(self, key: &PublicJwk, message: &str, signature: &str) -> bool {
        // Nothing verifies with an empty part.
        let decode = |text: &str| URL_SAFE_NO_PAD.decode(text).unwrap_or_default();
        match (self, key) {
            (Self::Common(alg), _) => jwk_members(alg, key)
                .is_some_and(|members| verify_signature(alg, members, message, signature)),
            (Self::Rsa(parameters), PublicJwk::Rsa { n, e }) => {
                let key = RsaPublicKeyComponents { n: decode(n), e: decode(e) };
                key.verify(parameters, message.as_bytes(), &decode(signature)).is_ok()
            }
            (Self::Ecdsa(_, algorithm), PublicJwk::Ec { x, y, .. }) => {
                // An uncompressed point (SEC 1 §2.3.3).
                let point = [vec![4], decode(x), decode(y)].concat();
                UnparsedPublicKey::new(algorithm, point)
                    .verify(message.as_bytes(), &decode(signature))
                    .is_ok()
            }
            (Self::Rsa(_) | Self::Ecdsa(..), _) => false,
        }
    }
}
