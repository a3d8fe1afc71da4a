//! Makes the changes that can concern many users, and runs every job.

use std::sync::Arc;
use std::time::Duration;

use hellojohn::jobs::{JOBS, Job};
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::counts::VisitMeter;
use super::installation::AgedInstallation;
use super::{Visits, describe_failure};
use crate::harness::sweeps::make_due;
use crate::world::answer::send_unchecked;
use crate::world::call;

/// These jobs finish what a request has begun, so their work counts for its change.
const FINISHING_JOBS: [&str; 4] = ["access", "groups", "cleanup", "bulk changes"];

/// A job runs until it changes no row. Heartbeats always change one.
const MAX_RUNS: usize = 12;

/// Each bulk change meets all sessions, whatever those before it have ended.
const REVIVE_SESSIONS: &str = "DELETE FROM pending_events; \
    UPDATE token_families SET revoked_at = NULL, revoke_reason = NULL WHERE revoked_at IS NOT NULL; \
    UPDATE browser_sessions SET revoked_at = NULL, revoke_reason = NULL WHERE revoked_at IS NOT NULL";

/// The organization's own sessions would fit into one portion.
const GATHER_SESSIONS: &str =
    "UPDATE token_families SET organization = pg_temp.aged_id('organization', 0) WHERE tenant = 'acme'";

const EXPIRE_ROWS: &str = "UPDATE user_roles SET expires_at = now() - interval '1 day' WHERE expires_at IS NOT NULL; \
    UPDATE token_families SET created_at = created_at - interval '100 days', expires_at = expires_at - interval '100 days'; \
    UPDATE browser_sessions SET created_at = created_at - interval '100 days', expires_at = expires_at - interval '100 days'";

/// The name, the statements that prepare it, the request below `/v1/admin`, and its body.
type AdminChange = (&'static str, &'static [&'static str], &'static str, Value);

fn list_changes() -> Vec<AdminChange> {
    const AS_IT_IS: &[&str] = &[];
    const REVIVED: &[&str] = &[REVIVE_SESSIONS];
    const GATHERED: &[&str] = &[REVIVE_SESSIONS, GATHER_SESSIONS];
    const TENANT: &str = "PUT /tenants/acme";
    const WEB: &str = "PUT /tenants/acme/clients/web";
    const WIKI: &str = "PUT /tenants/acme/clients/wiki";
    const LARGE: &str = "PATCH /organizations/large?tenant_id=acme";
    let allow = |groups: &[&str]| json!({"access": {"allow": groups}});
    let provider =
        json!({"kind": "oidc", "issuer": "https://op.example", "clientId": "id", "clientSecret": "secret"});
    let plan = json!({"tenants": {"acme": {"clients": {"web": allow(&["half"])}}}});
    // One user in fifty is enough, because each takes a transaction.
    let action = json!({"action": "set_origin", "origin": "organization", "filter": {"group": "team1"}});
    vec![
        ("predict a change", AS_IT_IS, "POST /plan", plan),
        ("edit a text", AS_IT_IS, TENANT, json!({"name": "Acme Inc."})),
        ("add a provider", AS_IT_IS, "PUT /tenants/acme/settings/socialProviders/other", provider),
        ("widen an unused client", AS_IT_IS, WIKI, allow(&["half", "team1"])),
        ("narrow an unused client", AS_IT_IS, WIKI, allow(&["team1"])),
        ("narrow a client", REVIVED, WEB, allow(&["half"])),
        ("widen a client", AS_IT_IS, WEB, allow(&["half", "team1"])),
        ("rename the large group", REVIVED, "POST /tenants/acme/groups/half/rename", json!({"name": "many"})),
        ("open a client to all", AS_IT_IS, WEB, json!({"access": null})),
        ("delete the large group", REVIVED, "DELETE /tenants/acme/groups/many", Value::Null),
        ("revoke the tokens of a client", REVIVED, "POST /tenants/acme/clients/web/revoke", Value::Null),
        ("disable a client", REVIVED, WEB, json!({"enabled": false})),
        ("enable a client", AS_IT_IS, WEB, json!({"enabled": true})),
        ("change many users", AS_IT_IS, "POST /users/bulk?tenant_id=acme", action),
        ("suspend the tenant", REVIVED, TENANT, json!({"status": "suspended"})),
        ("resume the tenant", AS_IT_IS, TENANT, json!({"status": "active"})),
        ("disable the large organization", GATHERED, LARGE, json!({"status": "disabled"})),
        ("enable the large organization", AS_IT_IS, LARGE, json!({"status": "active"})),
        (
            "delete the large organization",
            GATHERED,
            "DELETE /organizations/large?tenant_id=acme",
            Value::Null,
        ),
    ]
}

/// Returns the job's error.
async fn work_off(installation: &AgedInstallation, job: &Job, meter: &mut VisitMeter) -> Option<String> {
    let stopped = CancellationToken::new();
    stopped.cancel();
    for _ in 0..MAX_RUNS {
        let result = job.run_once(&installation.jobs).await;
        // A job that is stopped only waits for the tasks that it has started.
        Box::pin(job.run(Arc::clone(&installation.jobs), stopped.clone())).await;
        if let Err(error) = result {
            return Some(format!("the job {}: {error:?}", job.name));
        }
        if !meter.read_log() {
            break;
        }
    }
    None
}

/// The visits are named `PREFIX JOB`.
pub(super) async fn visit_jobs(installation: &AgedInstallation, prefix: &str, visits: &mut Visits) {
    make_due(&installation.world.db).await;
    for job in JOBS {
        let mut meter = VisitMeter::start(&installation.world.db);
        let failure = work_off(installation, job, &mut meter).await;
        visits.insert(format!("{prefix} {}", job.name), meter.end(failure));
    }
}

/// The events of the last change stay in their queue.
pub(super) async fn visit_changes(installation: &mut AgedInstallation, visits: &mut Visits) {
    for (name, statements, request, body) in list_changes() {
        for &statement in statements {
            installation.execute(statement).await;
        }
        let world = &installation.world;
        world.clock.advance(Duration::from_secs(1));
        let (method, path) = request.split_once(' ').unwrap();
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let request = call(method, &format!("/v1/admin{path}"), Some(&world.root()), &body);
        let mut meter = VisitMeter::start(&world.db);
        let mut failure = describe_failure(&Box::pin(send_unchecked(&world.router, request)).await);
        for wanted in FINISHING_JOBS {
            let job = JOBS.iter().find(|job| job.name == wanted).expect(wanted);
            failure = failure.or(work_off(installation, job, &mut meter).await);
        }
        visits.insert(name.to_owned(), meter.end(failure));
    }
}

/// Lets all sessions, some roles and two thirds of the audit log expire.
pub(super) async fn expire_rows(installation: &mut AgedInstallation) {
    installation.execute(EXPIRE_ROWS).await;
    installation.world.set(json!({"audit": {"retentionDays": 30}})).await;
}
