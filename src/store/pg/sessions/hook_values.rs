//! The values that the hook for claims has last supplied for a token family. Only clients with such claims send these statements.

use hellojohn_domain::organizations::OrganizationId;
use hellojohn_domain::sessions::refresh_token::FamilyId;
use serde_json::{Map, Value, json};
use sqlx::types::Json;

use super::refresh_tokens::RefreshTokens;
use crate::error::StoreError;

const STORE: &str =
    "UPDATE token_families SET hook_values = $3 WHERE tenant = $1 AND id = $2 AND revoked_at IS NULL";

const FIND: &str = "SELECT hook_values::json FROM token_families \
    WHERE tenant = $1 AND id = $2 AND (organization IS NOT DISTINCT FROM $3 AND hook_values IS NOT NULL) IS TRUE";

impl RefreshTokens<'_> {
    /// False if the family was revoked.
    pub async fn store_hook_values(
        &mut self,
        family: FamilyId,
        values: &Map<String, Value>,
    ) -> Result<bool, StoreError> {
        const NAME: &str = "refresh_tokens.store_hook_values";
        // The family may be among the deferred writes.
        self.0.write_deferred(NAME).await?;
        let (connection, tenant, call) = self.0.call(NAME)?;
        let query = sqlx::query(STORE).bind(tenant.as_str()).bind(family.0).bind(json!(values).to_string());
        Ok(call.run(query.execute(connection)).await?.rows_affected() == 1)
    }

    /// `None` if the hook was never called for the family, or the family is in another organization by now.
    pub async fn find_hook_values(
        &mut self,
        family: FamilyId,
        organization: Option<OrganizationId>,
    ) -> Result<Option<Map<String, Value>>, StoreError> {
        let (connection, tenant, call) = self.0.call("refresh_tokens.find_hook_values")?;
        let query =
            sqlx::query_scalar(FIND).bind(tenant.as_str()).bind(family.0).bind(organization.map(|id| id.0));
        let found: Option<Json<_>> = call.run(query.fetch_optional(connection)).await?;
        Ok(found.map(|Json(values)| values))
    }
}
