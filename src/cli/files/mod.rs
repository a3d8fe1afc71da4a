//! `hellojohn export`, `plan` and `apply`: the configuration of tenants as a directory of YAML files.

mod apply;
mod export;
mod plan;
mod plan_text;
mod read;
mod secrets;
mod unread;
mod variables;
mod write;

use std::path::{Path, PathBuf};
use std::time::Duration;

pub use apply::{ApplyFiles, apply_directory, apply_tenant};
use clap::Args;
pub use export::ExportFiles;
use hellojohn_api::{ApiCall, Operation};
use hellojohn_client::{ApiAnswer, ApiClient, CallError};
use hellojohn_control::Slug;
pub use hellojohn_domain::control_plane::tenant_files::TenantFiles;
use hellojohn_domain::runtime::rng::{self, Rng};
pub use plan::PlanFiles;
use serde::{Deserialize, Serialize};
use serde_json::Value;
pub use write::write_tenant;

use super::error::CommandError;

/// How often a call waits for the rate limit, and for how long at most.
const WAITS: u32 = 3;
const LONGEST_WAIT: Duration = Duration::from_secs(60);

#[derive(Debug, Args)]
struct FileSelection {
    /// Directory with one subdirectory for each tenant
    #[arg(value_name = "DIR")]
    directory: PathBuf,
    /// Only this tenant
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Option<Slug>,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct ScopesFile {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    scopes: Vec<Value>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    without: Vec<String>,
}

/// Thousands of tenants or organizations need more calls than the rate limit allows in a minute.
pub(crate) async fn call_patiently<O: Operation + Clone>(
    api: &ApiClient,
    rng: &dyn Rng,
    call: &ApiCall<O>,
) -> Result<ApiAnswer<O::Response>, CommandError> {
    let mut waits = 0;
    loop {
        let pause = match api.send(call.clone()).await {
            Err(CallError::Refused(refusal)) if refusal.status == 429 && waits < WAITS => refusal.retry_after,
            other => return Ok(other?),
        };
        waits += 1;
        let jitter = Duration::from_millis(u64::from(rng::bytes::<1>(rng)[0]));
        tokio::time::sleep(pause.unwrap_or(LONGEST_WAIT).min(LONGEST_WAIT) + jitter).await;
    }
}

fn cannot_write(path: &Path, why: &impl ToString) -> CommandError {
    CommandError::failed(format!("cannot write {}", path.display())).because(why.to_string())
}
