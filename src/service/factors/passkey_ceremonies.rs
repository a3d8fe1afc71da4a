//! What every use of a passkey needs: the options for the browser, and the check of its answer.

use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hellojohn_control::documents::Tenant;
use hellojohn_crypto::secret::SecretString;
use hellojohn_crypto::subject_key::SubjectHasher;
use hellojohn_crypto::webauthn::{ALGORITHMS, PasskeyAnswer, PasskeyUse, RelyingParty, challenge};
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_domain::runtime::clock::Clock;
use hellojohn_domain::runtime::rng::Rng;
use hellojohn_store::UnitOfWork;
use hellojohn_store::pg::factors::passkeys::Passkey;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::audit::AuditReason;
use crate::settings::AccountSettings;
use crate::{Code, Result};

/// As long as a form works: the browser offers passkeys for as long as the login page is open.
const CHALLENGE_TTL: Duration = Duration::from_secs(60 * 60);

/// How long the browser waits for the user, in milliseconds (Web Authentication Level 3 §15.1).
pub(crate) const CEREMONY_MILLIS: u32 = 300_000;

/// The answer of a passkey, in the browser that got its challenge.
#[derive(Debug, Clone)]
pub struct PasskeyProof {
    pub answer: PasskeyAnswer,
    /// The browser's form cookie.
    pub browser: SecretString,
}

/// Makes challenges and checks answers. Cheap to clone.
#[derive(Debug, Clone)]
pub struct PasskeyCeremonies {
    /// Signs challenges with the master key.
    pub hasher: SubjectHasher,
    /// The origin of the hosted pages.
    pub settings: Arc<AccountSettings>,
    pub clock: Arc<dyn Clock>,
    pub rng: Arc<dyn Rng>,
}

impl PasskeyCeremonies {
    /// # Errors
    /// `provider_not_allowed` if the tenant has no passkeys.
    pub(crate) fn relying_party<'a>(&'a self, tenant: &'a Tenant) -> Result<RelyingParty<'a>> {
        let id = tenant.settings.passkey_domain().ok_or(Code::ProviderNotAllowed)?;
        Ok(RelyingParty { id, origin: tenant.public_url(&self.settings.origin) })
    }

    /// A new challenge for the purpose: the ceremony, the tenant, and who may answer.
    pub(crate) fn passkey_challenge(&self, purpose: [&str; 3]) -> String {
        let end = self.clock.now().plus(CHALLENGE_TTL);
        URL_SAFE_NO_PAD.encode(challenge::issue(&self.hasher, self.rng.as_ref(), purpose, end))
    }

    /// Marks the answer's challenge as used. False if it is not good for the purpose, or no more.
    pub(crate) async fn use_challenge(
        &self,
        work: &mut UnitOfWork,
        purpose: [&str; 3],
        answer: &PasskeyAnswer,
    ) -> Result<bool> {
        match challenge::expiry(&self.hasher, purpose, &answer.challenge)
            .filter(|end| self.clock.now() < *end)
        {
            Some(end) => Ok(work.identities().finish(&Sha256::digest(&answer.challenge).into(), end).await?),
            None => Ok(false),
        }
    }

    /// `PublicKeyCredentialCreationOptionsJSON` (§5.1.8). Only `holder`, a session or a form cookie, may answer.
    ///
    /// # Errors
    /// `provider_not_allowed` if the tenant has no passkeys.
    pub(crate) fn creation_options(
        &self,
        tenant: &Tenant,
        user: &User,
        holder: &str,
        known: &[Passkey],
    ) -> Result<Value> {
        // Tenants share the domain, so the browser offers the passkeys of all. The name tells them apart.
        let name = format!("{} · {}", user.label(), tenant.name);
        Ok(json!({
            "rp": {"id": self.relying_party(tenant)?.id, "name": tenant.name},
            "user": {"id": URL_SAFE_NO_PAD.encode(user.id.0), "displayName": name, "name": name},
            "challenge": self.passkey_challenge(["create", tenant.slug.as_str(), holder]),
            "pubKeyCredParams": ALGORITHMS.map(|alg| json!({"type": "public-key", "alg": alg})),
            "excludeCredentials": descriptors(known),
            "authenticatorSelection": {"residentKey": "preferred", "userVerification": "preferred"},
            "attestation": "none",
            "timeout": CEREMONY_MILLIS,
        }))
    }

    /// `PublicKeyCredentialRequestOptionsJSON` (§5.1.9). Without `known` passkeys it is for a first factor.
    pub(crate) fn request_options(
        &self,
        tenant: &Tenant,
        browser: &SecretString,
        known: &[Passkey],
    ) -> Option<Value> {
        Some(json!({
            "rpId": tenant.settings.passkey_domain()?,
            "challenge": self.passkey_challenge(["get", tenant.slug.as_str(), browser.expose()]),
            "allowCredentials": descriptors(known),
            "userVerification": if known.is_empty() { "required" } else { "discouraged" },
            "timeout": CEREMONY_MILLIS,
        }))
    }

    /// Verifies the answer of one of the account's passkeys, and notes its use. The account's row must be locked.
    pub(crate) async fn use_passkey(
        &self,
        work: &mut UnitOfWork,
        (tenant, user): (&Tenant, UserId),
        PasskeyProof { answer, browser }: &PasskeyProof,
    ) -> Result<std::result::Result<(Passkey, PasskeyUse), AuditReason>> {
        let known =
            work.passkeys().of_user(user).await?.into_iter().find(|known| known.credential.id == answer.id);
        let is_theirs = |known: &Passkey| {
            let expected = known.user_handle.as_deref().unwrap_or(user.0.as_bytes().as_slice());
            answer.user_handle().is_none_or(|handle| handle == expected)
        };
        let Some(known) = known.filter(is_theirs) else { return Ok(Err("unknown_passkey")) };
        let used = match answer.verify_use(self.relying_party(tenant)?, &known.credential) {
            Ok(used) => used,
            Err(why) => return Ok(Err(why)),
        };
        if !self.use_challenge(work, ["get", tenant.slug.as_str(), browser.expose()], answer).await? {
            return Ok(Err("stale_challenge"));
        }
        if used.counter_went_back {
            tracing::info!(
                target: "audit",
                action = "passkey.counter_went_back",
                tenant = %tenant.slug,
                actor = %user,
                "the counter of a synchronised passkey went back"
            );
        }
        work.passkeys().note_use(&answer.id, used.sign_count, self.clock.now()).await?;
        Ok(Ok((known, used)))
    }
}

/// §5.8.3.
pub(crate) fn descriptors(passkeys: &[Passkey]) -> Value {
    let describe = |Passkey { credential, .. }: &Passkey| json!({"type": "public-key", "id": URL_SAFE_NO_PAD.encode(&credential.id), "transports": credential.transports});
    passkeys.iter().map(describe).collect()
}
