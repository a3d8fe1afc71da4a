//! Explains a pasted token, request id or authorization request: what it is, why it was refused, and what to do.
//!
//! It only reads: no token is used up, and nothing that was pasted is stored or logged.

mod claims;
mod pasted;
mod recent_refusals;
mod tokens;

use std::sync::Arc;
use std::time::Duration;

pub use claims::DecodedJwt;
use hellojohn_api::operations::explain::{ExplainedState, Explanation, NodeRefusal, RefusedRequest};
use hellojohn_control::Slug;
use hellojohn_crypto::secret::SecretString;
use hellojohn_texts::{Language, text};
pub use recent_refusals::RecentRefusals;

use self::claims::explain_value;
use self::pasted::{MAX_PASTED, Pasted};
use crate::oauth::{OAuthService, Params};
use crate::tokens::authenticator::Authenticator;
use crate::user_store::UserStores;
use crate::{AdminRights, Code, Error, Result};

/// Parameters whose values are credentials.
const NOT_REPEATED: [&str; 4] = ["code", "id_token_hint", "client_secret", "token"];

fn new_explanation(language: Language, kind: &'static str, verdict: ExplainedState) -> Explanation {
    Explanation {
        kind: kind.to_owned(),
        summary: text(language, &format!("explain_{kind}")).to_owned(),
        verdict,
        reason: None,
        remedy: None,
        values: Vec::new(),
        refusals: Vec::new(),
        silent_nodes: Vec::new(),
    }
}

/// Valid, or refused for this reason.
fn explain_verdict(language: Language, kind: &'static str, reason: Option<String>) -> Explanation {
    let verdict = if reason.is_some() { ExplainedState::Refused } else { ExplainedState::Valid };
    Explanation { reason, ..new_explanation(language, kind, verdict) }
}

/// The refusals with one id by node; `None` for a node that does not answer.
pub type RefusalsByNode = Vec<(String, Option<Vec<RefusedRequest>>)>;

/// Explains. Cheap to clone.
#[derive(Debug, Clone)]
pub struct ExplainService {
    /// Checks authorization requests and ID tokens.
    pub oauth: OAuthService,
    /// Checks access tokens.
    pub authenticator: Authenticator,
    /// The user databases.
    pub stores: UserStores,
    /// The refusals of this node.
    pub refusals: Arc<RecentRefusals>,
    /// `JWT_REFRESH_OVERLAP`.
    pub refresh_overlap: Duration,
}

impl ExplainService {
    /// Explains `pasted`. `ask_nodes` finds the refusals with a request id.
    ///
    /// # Errors
    /// `validation_failed` for a text that is not recognised; `forbidden` for something of a foreign tenant;
    /// `storage_unavailable`.
    pub async fn explain<F>(
        &self,
        rights: &AdminRights,
        language: Language,
        pasted: &SecretString,
        ask_nodes: impl FnOnce(String) -> F,
    ) -> Result<Explanation>
    where
        F: Future<Output = RefusalsByNode>,
    {
        if pasted.expose().len() > MAX_PASTED {
            return Err(Error::invalid_field(
                "text",
                "too_long",
                format!("must have at most {MAX_PASTED} bytes"),
            ));
        }
        match Pasted::parse(pasted.expose()).ok_or_else(not_recognised)? {
            Pasted::Jwt(token) => self.jwt(rights, language, &token).await,
            Pasted::Opaque(token) => self.opaque(rights, language, &token).await,
            Pasted::Address { path, parameters } => {
                Box::pin(self.address(rights, language, &path, parameters)).await
            }
            Pasted::RequestId(id) => Ok(request_id(rights, language, ask_nodes(id).await)),
        }
    }

    async fn address(
        &self,
        rights: &AdminRights,
        language: Language,
        path: &str,
        parameters: Vec<(String, String)>,
    ) -> Result<Explanation> {
        let shown = parameters.iter().filter(|(name, _)| !NOT_REPEATED.contains(&name.as_str()));
        let values = shown.map(|(name, value)| explain_value(language, name, value)).collect();
        let given =
            |name: &str| parameters.iter().find(|(key, _)| key == name).map(|(_, value)| value.clone());
        if let Some(error) = given("error") {
            let reason = Some(given("error_description").unwrap_or(error));
            return Ok(Explanation { values, ..explain_verdict(language, "authorization_response", reason) });
        }
        let before = path.strip_suffix("/oauth2/authorize").ok_or_else(not_recognised)?;
        let below = before.rsplit_once("/t/").map(|(_, slug)| Slug::parse(slug)).transpose();
        let below = below.map_err(|error| {
            Error::bad_input(Code::InvalidSlug, format!("the tenant in the address: {error}"))
        })?;
        let refusal = match Params::new(parameters.into_iter().map(|(name, value)| (name, value.into()))) {
            Ok(params) => self.oauth.check_authorization_request(rights, below, &params).await?,
            Err(error) => Some(Error::bad_input(Code::InvalidParameter, error.to_string())),
        };
        let reason = refusal.map(|error| match error.private_context() {
            Some(cause) => format!("{} ({cause})", error.public_text()),
            None => error.public_text().to_owned(),
        });
        Ok(Explanation { values, ..explain_verdict(language, "authorization_request", reason) })
    }
}

fn request_id(rights: &AdminRights, language: Language, by_node: RefusalsByNode) -> Explanation {
    let mut told = new_explanation(language, "request_id", ExplainedState::Unknown);
    for (node, refusals) in by_node {
        let Some(refusals) = refusals else {
            told.silent_nodes.push(node);
            continue;
        };
        told.refusals.extend(refusals.into_iter().map(|refused| NodeRefusal { node: node.clone(), refused }));
    }
    if *rights != AdminRights::Installation {
        told.refusals
            .retain(|one| one.refused.tenant_id.as_ref().is_some_and(|of| rights.check_tenant(of).is_ok()));
        // The cause of a server error is about the installation.
        told.refusals
            .iter_mut()
            .filter(|one| one.refused.status >= 500)
            .for_each(|one| one.refused.cause = None);
    }
    told.refusals.sort_by_key(|one| std::cmp::Reverse(one.refused.at));
    let Some(NodeRefusal { refused, .. }) = told.refusals.first() else {
        return Explanation { remedy: Some(text(language, "remedy_not_remembered").to_owned()), ..told };
    };
    let of_token = refused.cause.as_deref().filter(|_| refused.code == Code::InvalidToken.as_str());
    // The response gives every client the same advice, whatever the cause.
    let of_client = refused.cause.as_deref().filter(|_| refused.code == Code::InvalidClient.as_str());
    let reason = match of_client {
        Some(cause) => format!("the client is refused: {cause}"),
        None => of_token.unwrap_or(&refused.detail).to_owned(),
    };
    Explanation {
        verdict: ExplainedState::Refused,
        reason: Some(reason),
        remedy: of_token.map(|why| tokens::remedy(language, why).to_owned()),
        ..told
    }
}

fn not_recognised() -> Error {
    let why =
        "must be a whole token, a request id, or the address of an authorization request or of its answer";
    Error::invalid_field("text", "not_recognised", why)
}
