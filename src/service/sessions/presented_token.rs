//! Finds a presented refresh token of either kind, and decides what it is. docs/develop/refresh-tokens.md has the rules.
//!
//! The family that the database returns for a token proves nothing, because anyone can put a family's id into a token.

use hellojohn_control::{ScopeName, TenantEntry, Timestamp};
use hellojohn_crypto::family_token::{FamilyTokenKey, TokenPlace};
use hellojohn_crypto::opaque_token::OpaqueToken;
use hellojohn_domain::sessions::refresh_token::{
    CurrentToken, FamilyId, RefreshToken, RefreshTokenId, TokenFamily, TokenHash, TokenSalt,
};
use hellojohn_store::UnitOfWork;
use hellojohn_store::pg::sessions::refresh_tokens::{PresentedToken, TokenLocator};

use crate::Result;
use crate::user_store::UserStores;

/// A token that was issued for this family. The family may have ended.
#[derive(Debug)]
pub(crate) struct KnownToken {
    pub(crate) family: TokenFamily,
    pub(crate) standing: TokenStanding,
}

/// Whether a token was used, and what a retry can still get.
#[derive(Debug)]
pub(crate) enum TokenStanding {
    /// The newest token of its family. It may have expired.
    Unused(UnusedToken),
    /// It was replaced by another stored token, which its row names.
    UsedStored(RefreshToken),
    /// It was replaced by the family's current token. The text of that is missing if no key of this node derives it.
    Previous(CurrentToken, Option<OpaqueToken>),
    /// The same, and a late retry has made that successor. No overlap follows such a retry.
    RetriedLate(CurrentToken),
    /// Its successor was used too, or a late retry has replaced it.
    Older,
    /// The database has lost the write of this token. So the token that it has as the current one was spent.
    Lost,
}

/// The newest token of a family, of either kind.
#[derive(Debug)]
pub(crate) struct UnusedToken {
    pub(crate) scope: Vec<ScopeName>,
    pub(crate) issued_at: Timestamp,
    pub(crate) expires_at: Timestamp,
    pub(super) keeping: TokenKeeping,
}

/// Where the database keeps an unused token.
#[derive(Debug, Clone, Copy)]
pub(super) enum TokenKeeping {
    InRow(RefreshTokenId),
    InFamily { generation: u32, salt: TokenSalt },
}

/// How the database finds the token's family.
pub(super) fn locator_of(token: &OpaqueToken) -> TokenLocator {
    match TokenPlace::of(token) {
        Some(place) => TokenLocator::Family(place.family),
        None => TokenLocator::Hash(TokenHash(token.hash())),
    }
}

impl UserStores {
    /// The token with its family, even if used, expired or revoked. `None` if it is unknown or forged.
    pub(crate) async fn find_refresh_token(
        &self,
        work: &mut UnitOfWork,
        token: &OpaqueToken,
    ) -> Result<Option<KnownToken>> {
        let presented = work.refresh_tokens().find_presented(locator_of(token)).await?;
        Ok(presented.and_then(|presented| self.recognise_refresh_token(token, presented)))
    }

    /// As [`Self::find_refresh_token`], with the rows that [`locator_of`] has led to.
    pub(super) fn recognise_refresh_token(
        &self,
        token: &OpaqueToken,
        presented: PresentedToken,
    ) -> Option<KnownToken> {
        let PresentedToken { row, current, family, .. } = presented;
        let standing = match (row, current) {
            (None, None) => return None,
            (Some(row), None) if row.used_at.is_some() => TokenStanding::UsedStored(row),
            (Some(row), None) => TokenStanding::Unused(UnusedToken {
                scope: row.scope,
                issued_at: row.created_at,
                expires_at: row.expires_at,
                keeping: TokenKeeping::InRow(row.id),
            }),
            (None, Some(current)) if token.matches(&current.hash.0) => TokenStanding::Unused(UnusedToken {
                scope: current.scope,
                issued_at: current.issued_at,
                expires_at: current.expires_at,
                keeping: TokenKeeping::InFamily { generation: current.generation, salt: current.salt },
            }),
            (row, Some(current)) => self.recognise_used_token(token, row.as_ref(), family.id, current)?,
        };
        Some(KnownToken { family, standing })
    }

    /// The standing of a token that is not the family's current one. `row` is that of a stored token.
    fn recognise_used_token(
        &self,
        token: &OpaqueToken,
        row: Option<&RefreshToken>,
        family: FamilyId,
        current: CurrentToken,
    ) -> Option<TokenStanding> {
        let (hashers, salt) = (self.lasting_hashers(), current.salt);
        let mut keys = hashers.iter().map(|hasher| FamilyTokenKey { hasher, salt: &salt });
        let generation = match row {
            Some(row) if row.used_at.is_some() => return Some(TokenStanding::Older),
            // The family's first generation has replaced it.
            Some(_) => 0,
            None if keys.clone().any(|key| key.has_made(token)) => TokenPlace::of(token)?.generation,
            None => return None,
        };
        let place = TokenPlace { family, generation: current.generation };
        let successor = keys.find_map(|key| {
            let successor = key.derive_successor(token, &current.nonce, place);
            successor.matches(&current.hash.0).then_some(successor)
        });
        // Each late retry leaves the previous token further behind, so only its successor identifies it then.
        Some(match (current.generation.saturating_sub(generation), successor) {
            (0, _) => TokenStanding::Lost,
            (1, successor) => TokenStanding::Previous(current, successor),
            (_, Some(_)) => TokenStanding::RetriedLate(current),
            (_, None) => TokenStanding::Older,
        })
    }
}

/// Whether the previous token of this family gets a new successor after the overlap.
pub(crate) fn takes_late_retries(entry: &TenantEntry, family: &TokenFamily) -> bool {
    let client = entry.clients.get(&family.client_id).filter(|client| client.id == family.client_uuid);
    client.is_some_and(|client| client.accept_previous_refresh_token)
}
