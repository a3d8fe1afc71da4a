//! Tests the settings of a provider without a user: it is asked to redeem a code that it never issued.
//!
//! A server authenticates the client before it looks at the code (RFC 6749 §4.1.3), so its error tells whether our
//! credentials are right.

use hellojohn_control::documents::SocialKind;
use hellojohn_crypto::secret::SecretString;

use super::{Provider, ProviderClient, ProviderError, ProviderResponse, ProviderResult};

/// The errors for a wrong code: that of RFC 6749 §5.2, and GitHub's.
const WRONG_CODE: [&str; 2] = ["invalid_grant", "bad_verification_code"];

impl ProviderClient {
    /// Succeeds if the provider answers and refuses nothing but the code. `verifier` is any PKCE verifier.
    pub async fn probe(&self, provider: &Provider, verifier: &SecretString) -> ProviderResult<()> {
        let issuers = match provider.settings.kind {
            SocialKind::Google | SocialKind::Apple | SocialKind::Oidc => {
                self.metadata(provider).await?.issuers(provider)
            }
            SocialKind::Github | SocialKind::Oauth2 | SocialKind::Saml => Vec::new(),
        };
        let code = SecretString::from("hellojohn-test");
        let response = ProviderResponse {
            code: &code,
            iss: issuers.first().map(String::as_str),
            nonce: "",
            verifier,
            user: None,
        };
        match self.identify(provider, &response).await {
            Err(ProviderError::Refused { error, .. })
                if WRONG_CODE.iter().any(|code| error.starts_with(code)) =>
            {
                Ok(())
            }
            Err(error) => Err(error),
            Ok(_) => {
                Err(ProviderError::invalid_answer("tokens", "it has accepted a code that it never issued"))
            }
        }
    }
}
