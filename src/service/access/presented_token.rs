//! What the access decision means for a token that a caller presents.

use hellojohn_control::TenantEntry;
use hellojohn_control::documents::Client;
use hellojohn_crypto::jwt::AccessClaims;
use hellojohn_domain::oauth::consent::join_scopes;

use super::{AccessRefusal, AllowedGrant};
use crate::{Code, Error, Result};

/// Cuts the scope of a presented token to what is still granted.
///
/// # Errors
/// `invalid_token` if a part of its audience is gone, because an API may read `aud` in the token itself.
pub(crate) fn narrow_claims(
    claims: &mut AccessClaims,
    entry: &TenantEntry,
    client: &Client,
    grant: AllowedGrant,
) -> Result<()> {
    let has_lost_audience = if claims.aud.contains(&claims.client_id) {
        claims.aud.iter().any(|name| *name != claims.client_id && !grant.default_audiences().contains(name))
    } else {
        claims.aud.len() > grant.audience().len()
    };
    if has_lost_audience {
        return Err(invalid_token(AccessRefusal::AudienceRemoved.explanation()));
    }
    claims.scope = join_scopes(grant.for_token(entry, client, &[])?.scope());
    Ok(())
}

/// All reasons give the same response. The log has the reason.
pub(crate) fn invalid_token(why: &str) -> Error {
    Error::new(Code::InvalidToken).context(why)
}
