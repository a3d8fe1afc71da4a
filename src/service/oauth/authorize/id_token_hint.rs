//! Reads `id_token_hint` (OpenID Connect Core §3.1.2.1, RP-Initiated Logout §2).

use hellojohn_control::{ClientId, Slug, TenantEntry, Timestamp, View};
use hellojohn_crypto::jwt::{IdTokenHint, TokenError, keys_of, parse_id_token_hint, verify_id_token_hint};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::login::first_factor::is_impersonation;
use hellojohn_domain::organizations::OrganizationId;
use hellojohn_domain::sessions::browser_session::BrowserSession;
use hellojohn_domain::sessions::refresh_token::FamilyId;

use super::request::invalid_parameter;
use crate::oauth::OAuthService;
use crate::request::login_target::TenantClient;
use crate::tokens::subjects::user_of_subject;
use crate::{Error, Result};

/// The user and the organization in an ID token that this client got from this tenant.
///
/// # Errors
/// `invalid_parameter` for any other token, so a client learns nothing from another client's.
pub(super) fn hinted_login(
    tenant_client: &TenantClient,
    token: &str,
) -> Result<(UserId, Option<OrganizationId>)> {
    let hint = verify_hint(&tenant_client.view, &tenant_client.entry, token).ok();
    let hint = hint.filter(|hint| hint.aud == tenant_client.client.public_id());
    let login = hint.map(|hint| {
        let organization = hint.org_id.as_str().and_then(|id| OrganizationId::parse(id).ok());
        (user_of_subject(&hint.tid, &hint.sub), organization)
    });
    login.ok_or_else(|| {
        invalid_parameter("id_token_hint is no ID token of this client: have the application send its latest")
    })
}

impl OAuthService {
    /// Checks an ID token of the tenant as an application would.
    pub(crate) fn check_id_token(
        &self,
        entry: &TenantEntry,
        token: &str,
    ) -> std::result::Result<(), TokenError> {
        let verified = verify_hint(&self.0.plane.view(), entry, token)?;
        if self.0.clock.now().secs() < verified.exp { Ok(()) } else { Err(TokenError::Expired) }
    }
}

/// What the ID token of a logout request says.
#[derive(Debug)]
pub(crate) struct LogoutHint {
    pub(crate) tenant: Slug,
    pub(crate) client_id: ClientId,
    /// The verified claims. None if the key that signed them was retired.
    proven: Option<IdTokenHint>,
}

impl LogoutHint {
    /// The user and the session that the token names, while it is valid.
    pub(crate) fn live_session(&self, now: Timestamp) -> Option<(UserId, FamilyId)> {
        let hint = self.proven.as_ref().filter(|hint| now.secs() < hint.exp)?;
        Some((user_of_subject(&hint.tid, &hint.sub), FamilyId(hint.sid.parse().ok()?)))
    }

    /// The user and the session, if the token is of an impersonation. It may have expired, because ending one harms nobody.
    pub(crate) fn impersonation(&self) -> Option<(UserId, FamilyId)> {
        let hint = self.proven.as_ref().filter(|hint| is_impersonation(&hint.amr))?;
        Some((user_of_subject(&hint.tid, &hint.sub), FamilyId(hint.sid.parse().ok()?)))
    }

    /// Whether the token was issued in this session to this user.
    pub(crate) fn is_of(&self, session: &BrowserSession) -> bool {
        self.tenant == session.tenant
            && self.proven.as_ref().is_some_and(|hint| {
                user_of_subject(&hint.tid, &hint.sub) == session.user_id
                    && hint.sid == session.sid.to_string()
            })
    }
}

/// Reads the ID token of a logout request. Applications keep it while their user is logged in, and its key may
/// have been retired since. Such a token names tenant and client, as parameters could, but proves nothing.
///
/// # Errors
/// `invalid_parameter` for a token that this server did not issue.
pub(crate) fn read_logout_hint(view: &View, token: &str) -> Result<LogoutHint> {
    let none = || -> Error {
        invalid_parameter("id_token_hint is no ID token of this server: have the application send its latest")
    };
    let claimed = parse_id_token_hint(token).map_err(|_| none())?;
    let tenant = Slug::parse(&claimed.tid).map_err(|_| none())?;
    let entry = view.tenant(&tenant).ok_or_else(none)?;
    let of_agent = || entry.client_with_metadata_url(&claimed.aud).map(|client| client.client_id.clone());
    let client_id = ClientId::parse(&claimed.aud).ok().or_else(of_agent).ok_or_else(none)?;
    let proven = match verify_hint(view, entry, token) {
        Ok(hint) => Some(hint),
        Err(TokenError::UnknownKey)
            if [view.issuer_of(entry).as_str(), view.global_issuer()].contains(&claimed.iss.as_str()) =>
        {
            None
        }
        Err(_) => return Err(none()),
    };
    Ok(LogoutHint { tenant, client_id, proven })
}

/// Verifies an ID token of the tenant. Tokens from before the tenant switched to its own issuer carry the global
/// issuer, and verify with the global keys while these are published.
fn verify_hint(
    view: &View,
    entry: &TenantEntry,
    token: &str,
) -> std::result::Result<IdTokenHint, TokenError> {
    let own = view.keys(&view.signing_set(entry)).map(|ring| (view.issuer_of(entry), ring));
    let global = (view.global_issuer().to_owned(), view.global_keys());
    let mut refusal = TokenError::UnknownKey;
    for (issuer, ring) in own.into_iter().chain([global]) {
        let find = keys_of(|kid| ring.get(kid.as_str()).map(AsRef::as_ref));
        match verify_id_token_hint(token, &find, &issuer, entry.tenant.slug.as_str()) {
            Ok(hint) => return Ok(hint),
            // The other key set may know the key.
            Err(TokenError::UnknownKey) => {}
            Err(error) => refusal = error,
        }
    }
    Err(refusal)
}
