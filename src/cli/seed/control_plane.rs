//! Tenants, scopes and clients of a seed, through the HTTP API.

use hellojohn_control::Timestamp;
use hellojohn_control::documents::PasswordRules;
use hellojohn_crypto::secret::SecretString;
use hellojohn_store::TenantGeneration;
use serde::Deserialize;
use serde_json::{Value, json};
use uuid::Uuid;

use super::file::{SeedClient, SeedTenant};
use super::report::{SeedOutcome, SeedReport};
use crate::cli::api::{ApiClient, CallError, Condition};
use crate::cli::error::{CommandError, ExitKind};

/// A tenant as the server describes it.
#[derive(Debug, Deserialize)]
pub(super) struct SeededTenant {
    pub(super) name: String,
    created_at: Timestamp,
    revision: u64,
    settings: Value,
}

impl SeededTenant {
    /// Whether it has a user database of its own.
    pub(super) fn has_own_database(&self) -> bool {
        self.settings.pointer("/userStore/dsnSet") == Some(&Value::Bool(true))
    }

    pub(super) fn default_groups(&self) -> Vec<&str> {
        let groups = self.settings["groups"].as_object().into_iter().flatten();
        groups.filter(|(_, group)| group["default"] == true).map(|(name, _)| name.as_str()).collect()
    }

    pub(super) fn password_rules(&self) -> Result<Option<PasswordRules>, CommandError> {
        serde_json::from_value(self.settings["passwordPolicy"].clone()).map_err(|error| {
            CommandError::failed(format!("cannot read the tenant's password policy: {error}"))
        })
    }

    /// Tells the tenant from a deleted one of the same name, whose people may still be in the database.
    pub(super) fn generation(&self, cluster: Uuid) -> TenantGeneration {
        TenantGeneration { created_at: self.created_at, revision: self.revision, cluster }
    }
}

/// The cluster whose catalogue the server has.
pub(super) async fn fetch_cluster_id(api: &ApiClient) -> Result<Uuid, CommandError> {
    let answer = api.get("/v1/admin/cluster").await?;
    let id = answer.body.get("cluster_id").and_then(Value::as_str).and_then(|id| Uuid::parse_str(id).ok());
    id.ok_or_else(|| {
        CommandError::new(ExitKind::Unavailable, "the cluster is not formed yet")
            .remedy("wait until /readyz is 200")
    })
}

/// Creates the tenant, its scopes and its clients as far as they are missing.
pub(super) async fn seed_tenant(
    api: &ApiClient,
    tenant: &SeedTenant,
    report: &mut SeedReport,
) -> Result<SeededTenant, CommandError> {
    let slug = &tenant.slug;
    let path = format!("/v1/admin/tenants/{slug}");
    let failed =
        |error: CallError| CommandError::from(error).while_doing(format!("cannot seed the tenant {slug}"));
    let (made, document) = create_unless_exists(api, &path, &tenant.body()).await.map_err(failed)?;
    report.add("tenant", slug.as_str(), made);
    add_missing_scopes(api, tenant, report).await.map_err(failed)?;
    for client in &tenant.clients {
        let name = format!("{slug}/{}", client.client_id);
        let (made, document) = self::seed_client(api, &path, client).await.map_err(|error| {
            CommandError::from(error).while_doing(format!("cannot seed the client {name}"))
        })?;
        report.add("client", &name, made);
        if let Some(secret) = document.get("client_secret").and_then(Value::as_str) {
            report.client_secrets.push((name, SecretString::from(secret)));
        }
    }
    serde_json::from_value(document).map_err(|error| {
        CommandError::failed(format!("cannot read the server's answer about the tenant {slug}: {error}"))
    })
}

async fn seed_client(
    api: &ApiClient,
    tenant: &str,
    client: &SeedClient,
) -> Result<(SeedOutcome, Value), CallError> {
    let body = Value::Object(client.document.clone());
    create_unless_exists(api, &format!("{tenant}/clients/{}", client.client_id), &body).await
}

/// Makes the document unless it exists, and gives it.
async fn create_unless_exists(
    api: &ApiClient,
    path: &str,
    body: &Value,
) -> Result<(SeedOutcome, Value), CallError> {
    if let Some(found) = api.find(path).await? {
        return Ok((SeedOutcome::Kept, found.body));
    }
    match api.put(path, body, Condition::Absent).await {
        Ok(answer) => Ok((SeedOutcome::Created, answer.body)),
        // Another command created it meanwhile, or the node that answered the read was behind.
        Err(CallError::Refused(refusal)) if refusal.code == "precondition_failed" => {
            Ok((SeedOutcome::Kept, api.get(path).await?.body))
        }
        Err(error) => Err(error),
    }
}

/// Adds the scopes that the catalogue lacks.
async fn add_missing_scopes(
    api: &ApiClient,
    tenant: &SeedTenant,
    report: &mut SeedReport,
) -> Result<(), CallError> {
    if tenant.scopes.is_empty() {
        return Ok(());
    }
    let path = format!("/v1/admin/tenants/{}/scopes", tenant.slug);
    let scope_list = api.get(&path).await?.body;
    let known = |name: &str| {
        let scopes = scope_list.get("scopes").and_then(Value::as_array).into_iter().flatten();
        scopes.into_iter().any(|scope| scope.get("name").and_then(Value::as_str) == Some(name))
    };
    let (kept, missing): (Vec<_>, Vec<_>) =
        tenant.scopes.iter().partition(|scope| known(scope.name.as_str()));
    if !missing.is_empty() {
        api.put(&format!("{path}?mode=merge"), &json!({ "scopes": missing }), Condition::Always).await?;
    }
    for (scopes, made) in [(kept, SeedOutcome::Kept), (missing, SeedOutcome::Created)] {
        for scope in scopes {
            report.add("scope", &format!("{}/{}", tenant.slug, scope.name), made);
        }
    }
    Ok(())
}
