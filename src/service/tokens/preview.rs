//! The claims of a grant's tokens, without the tokens.

use hellojohn_api::operations::rbac::ClaimsPreview;
use hellojohn_control::Timestamp;
use serde::Serialize;
use serde_json::{Map, Value, json};

use super::id_token::id_claims;
use super::organization_list::fits_id_token;
use super::{AuthorizedGrant, TokenIssuer, has_keycloaks_form, user_claims};

/// Claims that name a token or a session. A preview has neither.
const OF_REAL_TOKENS: [&str; 3] = ["jti", "sid", "at_hash"];

impl TokenIssuer {
    /// Fills in what [`Self::issue`] would sign, and what userinfo would then respond.
    pub(crate) fn preview(&self, grant: &AuthorizedGrant<'_>, now: Timestamp, preview: &mut ClaimsPreview) {
        let expires_at = now.plus(self.access_lifetime(grant, now));
        let mut access = self.claims(grant, now, expires_at);
        if has_keycloaks_form(grant.client, &access) {
            access.mark_as_bearer();
        }
        preview.access_token = Some(unsigned(&access));
        let mut rights = grant.rights.of_user(&access.rights, grant.user);
        let list = grant.rights.organization_list(&access.rights, &grant.role_claims.listed_organizations);
        let mut in_id_token = rights.clone();
        in_id_token.extend(list.clone().filter(fits_id_token));
        rights.extend(list);
        if let Some(id) = id_claims(grant, in_id_token, "", expires_at, now) {
            preview.id_token = Some(unsigned(&id));
            preview.userinfo = Some(user_claims::userinfo(
                grant.entry,
                grant.client,
                grant.allowed.scope(),
                grant.user,
                rights,
            ));
        }
    }
}

fn unsigned(claims: &impl Serialize) -> Map<String, Value> {
    let Value::Object(mut claims) = json!(claims) else { return Map::new() };
    claims.retain(|name, _| !OF_REAL_TOKENS.contains(&name.as_str()));
    claims
}
