//! Tokens of mailed links.

use std::sync::Arc;

use hellojohn_control::TenantEntry;
use hellojohn_crypto::opaque_token::{OpaqueToken, TokenKind};
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::accounts::user::UserId;

use super::RegistrationService;
use crate::access::check_tenant;
use crate::audit::{AccountAction, AccountEvent, AuditOutcome, Requester};
use crate::{Code, Result};

/// A token and its tenant.
pub(super) struct MailedToken {
    pub(super) hash: [u8; 32],
    pub(super) entry: Arc<TenantEntry>,
}

impl RegistrationService {
    pub(super) fn parse_mailed_token(&self, token: &SecretString) -> Result<MailedToken> {
        let token =
            OpaqueToken::parse_of(TokenKind::Mail, token.expose()).map_err(|_| Code::InvalidMailToken)?;
        let entry = self.0.plane.view().tenant(token.tenant()).cloned().ok_or(Code::InvalidMailToken)?;
        check_tenant(&entry.tenant)?;
        Ok(MailedToken { hash: token.hash(), entry })
    }
}

pub(super) fn event<'a>(
    requester: &'a Requester,
    presented: &'a MailedToken,
    action: AccountAction,
    user: Option<UserId>,
) -> AccountEvent<'a> {
    AccountEvent {
        requester,
        action,
        outcome: AuditOutcome::Ok,
        tenant: &presented.entry.tenant.slug,
        actor: user,
        target: user.map(|user| user.0),
        client_id: None,
    }
}
