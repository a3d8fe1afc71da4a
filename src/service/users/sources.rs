//! Read what a tenant's providers, directories and SCIM sources have done lately.

use hellojohn_control::Slug;
use hellojohn_control::documents::SourceKind;
use hellojohn_domain::sources::activity::SourceActivity;

use super::UserService;
use crate::Result;
use crate::audit::Administrator;

impl UserService {
    /// The activity of each source with this name. A SCIM source may share its name with a provider or a directory.
    ///
    /// # Errors
    /// `tenant_not_found`, `storage_unavailable`.
    pub async fn read_source_activity(
        &self,
        by: &Administrator,
        tenant: &Slug,
        name: &str,
    ) -> Result<Vec<SourceActivity>> {
        let entry = self.entry(by, tenant)?;
        let (mut work, mut found) = (self.0.stores.read(&entry.tenant).await?, Vec::new());
        for kind in SourceKind::ALL {
            let id = entry.tenant.source_id(kind, name);
            if entry.tenant.has_source(kind, &id) {
                found.push(work.sources().read(kind, &id).await?);
            }
        }
        Ok(found)
    }
}
