//! Hooks: a tenant's own server decides a registration, checks the password of an imported user, or supplies values for claims.
//!
//! A request is signed like a webhook, passes the outbound guard, and has two seconds. It is never repeated.
//!
//! It may use `access` and `audit`. A caller must hold no database connection and no lock meanwhile, so that a dead hook delays no other
//! request. Must never log what it sends.

mod claims;
mod password;
mod registration;
mod response;
mod values;

use std::sync::Arc;
use std::time::Duration;

use hellojohn_cluster::Sealing;
use hellojohn_connectors::outbound::{OutboundClient, OutboundError};
use hellojohn_control::documents::{HookKind, SecretField, Tenant};
use hellojohn_crypto::webhook_signature::WebhookSigner;
use hellojohn_domain::runtime::opaque_arc::OpaqueArc;
use hellojohn_domain::runtime::rng::{self, Rng};
use hellojohn_domain::runtime::shared_limit::SharedLimit;
use serde_json::{Value, json};

pub(crate) use self::claims::{ClaimsRequest, ClaimsTrigger, apply_failure_rule};
pub(crate) use self::registration::{RegistrationAttempt, RegistrationVerdict};
use self::response::HookResponse;
pub(crate) use self::values::HookValues;
use crate::audit::Requester;
use crate::user_store::UserStores;

/// The limit for a call, from the look-up of the name to the last byte of the response.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Calls the hooks of tenants. Cheap to clone.
#[derive(Debug, Clone)]
pub struct HookCaller(OpaqueArc<HookParts>);

/// Each waiting request also holds one of the node's 1,024 places for requests. Together the limits leave most of those free.
#[derive(Debug)]
struct HookParts {
    stores: UserStores,
    sealing: Sealing,
    outbound: OutboundClient,
    rng: Arc<dyn Rng>,
    registration_calls: SharedLimit,
    password_calls: SharedLimit,
    claims_calls: SharedLimit,
    /// Only counts the calls of each client.
    claims_calls_of_clients: SharedLimit,
    delayed_refusals: SharedLimit,
}

/// Why a hook has decided nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum HookFault {
    /// The tenant's share of calls is in use, so the hook was not called.
    Busy,
    Failed,
}

impl HookCaller {
    pub fn new(stores: UserStores, sealing: Sealing, outbound: OutboundClient, rng: Arc<dyn Rng>) -> Self {
        Self(OpaqueArc::new(HookParts {
            stores,
            sealing,
            outbound,
            rng,
            registration_calls: SharedLimit::new(64, 32),
            password_calls: SharedLimit::new(64, 32),
            claims_calls: SharedLimit::new(192, 64),
            claims_calls_of_clients: SharedLimit::new(usize::MAX, 0),
            delayed_refusals: SharedLimit::new(128, 64),
        }))
    }

    /// Calls a hook that allows or refuses, unless the tenant has its share of `calls` in use.
    async fn ask_for_verdict(
        &self,
        tenant: &Tenant,
        (kind, calls): (HookKind, &SharedLimit),
        requester: &Requester,
        body: Value,
    ) -> Result<HookResponse, HookFault> {
        let Some(_place) = calls.try_acquire(&tenant.slug) else {
            count_call(kind, "busy");
            return Err(HookFault::Busy);
        };
        match Box::pin(self.post(tenant, kind, requester, body)).await.and_then(read_verdict) {
            Ok(response) => {
                count_call(kind, if response.allow { "allowed" } else { "refused" });
                Ok(response)
            }
            Err(error) => {
                note_failure(tenant, kind, &error);
                Err(HookFault::Failed)
            }
        }
    }

    /// Posts the object `body` with the fields that all hooks get. Signs as Standard Webhooks 1.0.0 describes it.
    async fn post(
        &self,
        tenant: &Tenant,
        kind: HookKind,
        requester: &Requester,
        mut body: Value,
    ) -> Result<RawResponse, OutboundError> {
        body["type"] = json!(format!("hook.{}", kind.as_str()));
        body["tenant"] = json!(tenant.slug.as_str());
        body["ip"] = json!(requester.ip.to_string());
        let body = body.to_string();
        let unusable = || OutboundError::Unusable("its secret cannot be used; set it again".to_owned());
        let Some((url, Some(sealed))) = tenant.settings.hook(kind) else { return Err(unusable()) };
        let secret = self.0.sealing.open_setting(&tenant.slug, SecretField::HookSecret(kind), sealed);
        let signer = secret.ok().as_ref().and_then(WebhookSigner::new).ok_or_else(unusable)?;
        let id = rng::uuid(self.0.rng.as_ref()).to_string();
        let timestamp = self.0.stores.now().secs().to_string();
        let signature = signer.sign(&id, &timestamp, &body);
        let call = self
            .0
            .outbound
            .post_text(url, "application/json", body)?
            .with_header("webhook-id", &id)
            .with_header("webhook-timestamp", &timestamp)
            .with_header("webhook-signature", &signature);
        let head = call.send_for_head(TIMEOUT).await?;
        let (status, mut body) = (head.status(), Vec::new());
        let body_error = head.read_body_into(&mut body).await.err();
        Ok(RawResponse { status, body, body_error })
    }
}

/// A response with as much of its body as has arrived.
struct RawResponse {
    status: u16,
    body: Vec<u8>,
    body_error: Option<OutboundError>,
}

impl RawResponse {
    /// The body of a whole response with the status 200.
    fn into_body(self) -> Result<Vec<u8>, OutboundError> {
        if self.status != 200 {
            return Err(OutboundError::Unusable(format!("its status is {}, and must be 200", self.status)));
        }
        self.body_error.map_or(Ok(self.body), Err)
    }
}

fn read_verdict(raw: RawResponse) -> Result<HookResponse, OutboundError> {
    // Otherwise `onFailure: allow` would overrule a refusal for a fault of its form.
    let is_too_long = raw.status == 200 && matches!(raw.body_error, Some(OutboundError::TooLong));
    let response = match HookResponse::read(&raw.body, is_too_long) {
        Some(refusal) if !refusal.allow => return Ok(refusal),
        other => other,
    };
    raw.into_body()?;
    response.ok_or_else(|| {
        OutboundError::Unusable("its response must be JSON with `allow` as true or false".to_owned())
    })
}

fn count_call(kind: HookKind, outcome: &'static str) {
    metrics::counter!("hellojohn_hook_calls_total", "hook" => kind.as_str(), "outcome" => outcome)
        .increment(1);
}

fn note_failure(tenant: &Tenant, kind: HookKind, error: &OutboundError) {
    count_call(kind, "failed");
    tracing::warn!(tenant = tenant.slug.as_str(), hook = kind.as_str(), %error, "a hook has failed");
}
