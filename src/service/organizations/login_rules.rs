//! The login rules of organizations, for the console's list of all that demands MFA.

use hellojohn_api::operations::organizations::OrganizationBody;
use hellojohn_control::Slug;

use super::{OrganizationService, organization_settings};
use crate::audit::Administrator;
use crate::{AdminTask, Result};

impl OrganizationService {
    /// The next organizations by slug that have a login rule, without their custom values.
    ///
    /// # Errors
    /// `forbidden`; those of [`Self::list_organizations`].
    pub async fn list_with_login_rule(
        &self,
        by: &Administrator,
        tenant: &Slug,
        after: Option<&Slug>,
        limit: usize,
    ) -> Result<Vec<OrganizationBody>> {
        // No route's guard stands before it.
        by.rights.check_task(AdminTask::Read)?;
        let entry = self.entry(by, tenant)?;
        organization_settings(&entry.tenant)?;
        let mut work = self.0.stores.read(&entry.tenant).await?;
        let found = work.organizations().page_with_login_rule(after, limit).await?;
        Ok(found.into_iter().map(OrganizationBody::from).collect())
    }
}
