//! What a login carries to the provider and back.
//!
//! It is sealed for one browser and one provider. Providers keep our request in cookies and headers of limited size, so
//! the sealed text waits in the database, and `state` is a short token. Where that fails, `state` is the sealed text.

use std::net::IpAddr;
use std::time::Duration;

use hellojohn_connectors::providers::Provider;
use hellojohn_control::documents::Tenant;
use hellojohn_control::format::APPLICATIONS_FORMAT;
use hellojohn_control::{ClientId, Slug, Timestamp};
use hellojohn_crypto::opaque_token::{OpaqueToken, TokenKind};
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::accounts::user::UserId;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::FederationService;
use super::finish::SocialReturn;
use super::start::SocialTarget;
use crate::{Code, Error, Result};

/// Longer than a login may take, so that somebody who is late is led back to the login page.
const KEPT: Duration = Duration::from_secs(30 * 60);

/// The content of the sealed text. Neither the user nor the provider can read or change it.
#[derive(Serialize, Deserialize)]
pub(super) struct SocialState {
    pub(super) tenant: Slug,
    /// Id of the client document, and the client's name.
    pub(super) client: Option<(Uuid, ClientId)>,
    pub(super) aim: SocialTarget,
    pub(super) nonce: String,
    pub(super) verifier: String,
    pub(super) begun: Timestamp,
    /// Whether this is the second request of the login. There is no third.
    #[serde(default)]
    pub(super) is_repeated: bool,
    /// Whether the request lets the user choose an account; a second one must, too.
    #[serde(default)]
    pub(super) choose_account: bool,
    /// The account to link the identity to, in place of a login.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) link_to: Option<UserId>,
}

impl FederationService {
    /// The `state` parameter for this login.
    pub(super) async fn close_state(
        &self,
        tenant: &Tenant,
        provider: &Provider,
        cookie: &SecretString,
        ip: IpAddr,
        carried: &SocialState,
    ) -> Result<String> {
        let content = serde_json::to_vec(carried).map_err(Error::internal)?;
        let about = context(&provider.name, provider.tenant.as_ref(), cookie);
        let sealed = self
            .0
            .social
            .state_sealer
            .seal(self.0.rng.as_ref(), &about, &content)
            .map_err(Error::internal)?;
        // A node of e250931 could not finish the login.
        if self.0.plane.view().format() < APPLICATIONS_FORMAT {
            return Ok(sealed);
        }
        let token = OpaqueToken::generate_of(TokenKind::ProviderState, self.0.rng.as_ref(), &tenant.slug);
        let keep = async {
            let mut work = self.0.stores.begin(tenant).await?;
            let kept = work
                .provider_logins()
                .keep((&token.hash(), &sealed), ip, carried.begun, carried.begun.plus(KEPT))
                .await?;
            work.commit_without_waiting_for_disk().await?;
            Ok::<_, Error>(kept)
        };
        Ok(if matches!(keep.await, Ok(true)) { token.expose().to_owned() } else { sealed })
    }

    /// Opens the state, if it belongs to this browser, provider and path.
    ///
    /// # Errors
    /// `invalid_login_state`, `storage_unavailable`.
    pub(super) async fn open_state(&self, back: &SocialReturn) -> Result<SocialState> {
        let (state, cookie) = back.state.as_ref().zip(back.cookie.as_ref()).ok_or(Code::InvalidLoginState)?;
        let sealed = match OpaqueToken::parse_of(TokenKind::ProviderState, state.expose()) {
            Ok(token) => {
                let entry =
                    self.0.plane.view().tenant(token.tenant()).cloned().ok_or(Code::InvalidLoginState)?;
                let mut work = self.0.stores.read(&entry.tenant).await?;
                work.provider_logins().find(&token.hash()).await?.ok_or(Code::InvalidLoginState)?
            }
            Err(_) => state.expose().to_owned(),
        };
        let content =
            self.0.social.state_sealer.open(&context(&back.provider, back.below.as_ref(), cookie), &sealed);
        Ok(content
            .and_then(|content| serde_json::from_slice(content.expose()).ok())
            .ok_or(Code::InvalidLoginState)?)
    }
}

/// What the sealed state belongs to: the provider, its tenant unless it is the installation's, and the browser.
fn context<'a>(provider: &'a str, tenant: Option<&'a Slug>, cookie: &'a SecretString) -> [&'a str; 3] {
    [provider, tenant.map_or("", Slug::as_str), cookie.expose()]
}
