//! Client authentication by a signed assertion (`private_key_jwt`: RFC 7523 §3, OpenID Connect Core §9).
//!
//! An assertion can be used once, at any node. Used ones are kept in the tenant's user database. If that is down,
//! these clients are refused and can try again; clients with a secret still get in.

use hellojohn_crypto::jwt::{AssertionError, ClientAssertion, is_workload_token};
use hellojohn_crypto::secret::SecretString;

use super::invalid_client;
use crate::access::{ClientProof, PresentedClient};
use crate::oauth::OAuthService;
use crate::request::login_target::TenantClient;
use crate::{Code, Error, Result};

impl PresentedClient {
    /// Reads the client's name from its assertion. The request may repeat the name. A workload's token has none.
    ///
    /// # Errors
    /// `invalid_client` if the text is not an assertion, or is another client's than `named`.
    pub fn from_assertion(assertion: &SecretString, named: Option<&str>) -> Result<Self> {
        let client_id = match ClientAssertion::parse(assertion.expose()) {
            Ok(own) => own.client_id().to_owned(),
            Err(_) if is_workload_token(assertion.expose()) => {
                let detail =
                    "iss and sub of the assertion differ: send client_id with the token of a workload";
                named.ok_or_else(|| Error::new(Code::InvalidClient).detail(detail))?.to_owned()
            }
            Err(error) => return Err(refusal(error)),
        };
        if named.is_some_and(|named| named != client_id) {
            return Err(Error::new(Code::InvalidClient)
                .detail("client_assertion and client_id name two clients: correct the application"));
        }
        Ok(Self { client_id, proof: ClientProof::Assertion(assertion.clone()) })
    }
}

impl OAuthService {
    /// Verifies an assertion of the client and marks it as used.
    ///
    /// # Errors
    /// `invalid_client`; `storage_unavailable` if the database cannot tell whether it was used.
    pub(super) async fn use_assertion(
        &self,
        tenant_client: &TenantClient,
        assertion: &SecretString,
    ) -> Result<()> {
        let TenantClient { view, entry, client } = tenant_client;
        if let Some(workload) = &client.workload {
            return Box::pin(self.check_workload(tenant_client, workload, assertion.expose())).await;
        }
        let keys = client.jwks.as_ref().ok_or_else(|| invalid_client("it has no keys"))?;
        let assertion = ClientAssertion::parse(assertion.expose()).map_err(refusal)?;
        if assertion.client_id() != client.client_id.as_str() {
            return Err(invalid_client("its assertion is another client's"));
        }
        let mut audiences = vec![view.issuer_of(entry)];
        // RFC 9126 §2.
        let endpoints: &[&str] =
            if entry.tenant.settings.pushed_requests { &["token", "par"] } else { &["token"] };
        // The installation's URL also serves a tenant that has its own domain.
        for base in std::iter::once(view.global_issuer()).chain(entry.tenant.settings.public_url.as_deref()) {
            for endpoint in endpoints {
                audiences.push(format!("{base}/oauth2/{endpoint}"));
                audiences.push(format!("{base}/t/{}/oauth2/{endpoint}", entry.tenant.slug));
            }
        }
        let once = assertion.verify(keys, &audiences, self.0.clock.now()).map_err(refusal)?;
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        let first = work.client_assertions().use_up(client.id, &once.jti_hash, once.until).await?;
        work.commit().await?;
        if first {
            return Ok(());
        }
        Err(Error::new(Code::InvalidClient)
            .detail("the assertion was used before; each request needs one with a jti of its own"))
    }
}

/// A malformed assertion is explained to everybody, who can see it as well. The other reasons are told only after
/// the signature has proven the client.
fn refusal(error: AssertionError) -> Error {
    match error {
        AssertionError::Signature => invalid_client(&error.to_string()),
        AssertionError::Malformed
        | AssertionError::Audience
        | AssertionError::Expired
        | AssertionError::TooLong
        | AssertionError::NotYetValid => Error::new(Code::InvalidClient).detail(error.to_string()),
    }
}
