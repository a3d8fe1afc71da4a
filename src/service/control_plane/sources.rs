//! Writes one provider, directory, SCIM source or setup link.

use std::sync::Arc;

use hellojohn_api::operations::tenants::TenantInput;
use hellojohn_control::Slug;
use hellojohn_control::documents::{SourceField, Tenant};
use serde_json::json;

use super::ControlPlaneService;
use crate::{Code, Error, Result, WriteCondition, WriteContext};

impl ControlPlaneService {
    /// Writes the patch of one source. Returns the tenant, whether the source was missing before, and the log index.
    ///
    /// # Errors
    /// `tenant_not_found`, and those of [`Self::put_tenant`].
    pub async fn put_source(
        &self,
        context: &WriteContext,
        slug: &Slug,
        field: SourceField,
        name: &str,
        input: TenantInput,
    ) -> Result<(Arc<Tenant>, bool, u64)> {
        let tenant = Arc::clone(&context.principal.rights.tenant(&self.plane.view(), slug)?.tenant);
        let (is_new, mut context) = (field.show(&tenant.settings, name).is_none(), context.clone());
        if is_new && context.precondition == WriteCondition::Absent {
            context.precondition = WriteCondition::Revision(tenant.revision);
        }
        let (tenant, _, index) = Box::pin(self.put_tenant(&context, slug, input)).await?;
        Ok((tenant, is_new, index))
    }

    /// Returns the log index.
    ///
    /// # Errors
    /// `tenant_not_found`, `source_not_found`, and those of [`Self::put_tenant`].
    pub async fn delete_source(
        &self,
        context: &WriteContext,
        slug: &Slug,
        field: SourceField,
        name: &str,
    ) -> Result<u64> {
        let tenant = Arc::clone(&context.principal.rights.tenant(&self.plane.view(), slug)?.tenant);
        if field.show(&tenant.settings, name).is_none() && !self.writer.was_done(context) {
            return Err(Code::SourceNotFound.into());
        }
        let patch = json!({"settings": {field.as_str(): {name: null}}});
        let input: TenantInput = serde_json::from_value(patch).map_err(Error::internal)?;
        let (.., index) = Box::pin(self.put_tenant(context, slug, input)).await?;
        Ok(index)
    }
}
