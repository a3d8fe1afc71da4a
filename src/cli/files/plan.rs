//! `hellojohn plan`.

use std::collections::BTreeMap;

use clap::Args;
use futures::{StreamExt as _, TryStreamExt as _};
use hellojohn_control::Slug;
use hellojohn_domain::tenant_files::{PLANS_PER_REQUEST, TenantFiles, TenantPlan};
use serde_json::{Value, json};

use super::plan_text::plan_text;
use super::read::{TenantDirectory, read_tenants};
use super::{FileSelection, call_patiently, read_answer};
use crate::cli::api::{ApiClient, CallError};
use crate::cli::connection::ApiConnection;
use crate::cli::context::CommandContext;
use crate::cli::error::{CommandError, ExitKind};

/// A follower must not plan against a state that is older than the last write.
const PATH: &str = "/v1/admin/plan?consistency=linearizable";
/// Most bytes of several tenants in one request.
const REQUEST_BYTES: usize = 256 * 1024;
const REQUESTS_AT_ONCE: usize = 4;

/// Show what applying a directory of YAML files would change
///
/// The exit code is 0 without changes, 6 with changes, and 2 if the files have mistakes. No secret is printed.
/// Save the output of --output json for 'apply --plan'.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn plan identity
  hellojohn plan identity --prune --output json > plan.json")]
pub struct PlanFiles {
    #[command(flatten)]
    selection: FileSelection,
    /// Plan to delete what a tenant has and its files lack
    #[arg(long)]
    prune: bool,
    #[command(flatten)]
    connection: ApiConnection,
}

impl PlanFiles {
    pub async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let api = self.connection.authorised(context).await?;
        let (plans, _) = plan_directory(context, &api, &self.selection, self.prune).await?;
        context.terminal.show(&json!({"items": plans}), || plan_text(&plans, "to change"))?;
        Ok(if plans.iter().all(|plan| plan.changes.is_empty()) { ExitKind::Ok } else { ExitKind::Changes })
    }
}

/// The plans and the files of the selected tenants, in the same order. Fails with all problems of all files.
pub(super) async fn plan_directory(
    context: &CommandContext<'_>,
    api: &ApiClient,
    selection: &FileSelection,
    prune: bool,
) -> Result<(Vec<TenantPlan>, Vec<TenantFiles>), CommandError> {
    let root = context.directory.join(&selection.directory);
    let mut tenants = read_tenants(&root, selection.tenant.as_ref(), &context.variables()?)?;
    let bodies = request_bodies(&tenants, prune);
    let calls: Vec<_> =
        bodies.iter().map(|body| call_patiently(api, context.rng.as_ref(), PATH, Some(body))).collect();
    let answers: Vec<Value> = futures::stream::iter(calls).buffered(REQUESTS_AT_ONCE).try_collect().await?;
    let mut plans = Vec::new();
    for answer in &answers {
        plans.extend(read_answer::<Vec<TenantPlan>>(&answer["items"])?);
    }
    if !plans.iter().map(|plan| &plan.tenant_id).eq(tenants.keys()) {
        return Err(CallError::Strange("the plans are for other tenants".to_owned()).into());
    }
    let mut failure = CommandError::usage("the files cannot be applied, and nothing was changed");
    for (plan, tenant) in plans.iter().zip(tenants.values_mut()) {
        for problem in &plan.problems {
            tenant.add_problem(problem.clone());
        }
        if tenant.problems.iter().any(|problem| problem.code == "forbidden") {
            failure.exit = ExitKind::NotAuthorised;
        }
        failure.particulars.extend(tenant.problems.iter().map(|problem| tenant.describe(problem)));
    }
    if !failure.particulars.is_empty() {
        return Err(failure);
    }
    Ok((plans, tenants.into_values().map(|tenant| tenant.files).collect()))
}

fn request_bodies(tenants: &BTreeMap<Slug, TenantDirectory>, prune: bool) -> Vec<Value> {
    let (mut bodies, mut open, mut bytes) = (Vec::new(), BTreeMap::<&Slug, &TenantFiles>::new(), 0);
    for (slug, tenant) in tenants {
        let size = serde_json::to_vec(&tenant.files).map_or(0, |json| json.len());
        if open.len() == PLANS_PER_REQUEST || (!open.is_empty() && bytes + size > REQUEST_BYTES) {
            bodies.push(json!({"tenants": open, "prune": prune}));
            open.clear();
            bytes = 0;
        }
        open.insert(slug, &tenant.files);
        bytes += size;
    }
    bodies.push(json!({"tenants": open, "prune": prune}));
    bodies
}
