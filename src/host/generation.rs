//! What tells a tenant from a deleted one with the same slug, whose users may still be in the database.

use hellojohn_api::operations::cluster::GetCluster;
use hellojohn_cli::error::{CommandError, ExitKind};
use hellojohn_cli::response_field::read_field;
use hellojohn_client::ApiClient;
use hellojohn_control::documents::Tenant;
use hellojohn_control::field;
use hellojohn_store::TenantGeneration;
use serde_json::Value;
use uuid::Uuid;

pub(crate) async fn fetch_cluster_id(api: &ApiClient) -> Result<Uuid, CommandError> {
    let id = api.read(GetCluster::call()).await?.cluster_id;
    id.and_then(|id| Uuid::parse_str(&id).ok()).ok_or_else(|| {
        CommandError::new(ExitKind::Unavailable, "the cluster is not formed yet")
            .remedy("wait until /readyz is 200")
    })
}

pub(crate) fn read_generation(tenant: &Value, cluster: Uuid) -> Result<TenantGeneration, CommandError> {
    Ok(TenantGeneration {
        created_at: read_field(&field!(Tenant.created_at), tenant)?,
        revision: read_field(&field!(Tenant.revision), tenant)?,
        cluster,
    })
}
