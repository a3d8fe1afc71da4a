//! The tab of an application for outbound SCIM: its state, dry run, results and settings.

use futures::FutureExt as _;
use hellojohn_api::operations::provisioning::{
    GetProvisioning, ListProvisionedUsers, PlanProvisioning, ProvisionedUserQuery, ProvisioningPlanQuery,
    ProvisioningState, StartProvisioning,
};
use hellojohn_api::page::CountedPage;
use hellojohn_control::documents::{ShownObject, Tenant};
use hellojohn_control::field;
use hellojohn_domain::provisioning::profile::SCIM_PROFILES;
use hellojohn_http::pages::table::{ListLayout, ListTable};
use serde_json::{Value, json};

use super::pages::OpenApplication;
use crate::Shown;
use crate::forms::editor::Editor;
use crate::forms::fields::PROVISIONING;
use crate::frame::api::{ApiProblem, segment};
use crate::frame::visit::{Visit, go_to};

const TAB: &str = "provisioning";
/// The dry run decides for each user, and the tab must open in a tenant of any size.
const PLANNED_USERS: u32 = 2000;

const RESULTS: ListLayout = ListLayout {
    name: "provisioning",
    filters: &["only"],
    csv: &[
        "email",
        "user_name",
        "user_id",
        "state",
        "since",
        "read_at",
        "is_enabled_there",
        "is_pending",
        "is_held",
        "error",
    ],
    ..ListLayout::PLAIN
};

fn go_to_tab(visit: &Visit, done: &str) -> Shown {
    go_to(&visit.tenant_page(&format!("/applications/{}/{TAB}?done={done}", segment(&visit.id))))
}

/// Shows the dry run wherever it offers a start that would send something new.
pub(crate) async fn show(visit: Visit) -> Shown {
    let open = OpenApplication::read(&visit).await?;
    if !open.entry.tenant.settings.provisioning.contains_key(&visit.id) {
        return open.show_tab(&visit, TAB, json!({}), None);
    }
    let (mut table, mut problem) = (visit.table(&RESULTS), None);
    if visit.is_post() {
        match visit.send(StartProvisioning::call(&visit.slug, &visit.id)).await {
            Ok(_) => return go_to_tab(&visit, "provisioning_start"),
            Err(refusal) => problem = Some(refusal),
        }
    } else if table.wants_csv() {
        return table.stream_csv(RESULTS.name, move |page| read_results(visit.clone(), page).boxed()).await;
    }
    let status = visit.read(GetProvisioning::call(&visit.slug, &visit.id)).await?;
    let page = read_results(visit.clone(), table.clone()).await?;
    table.set_page(page);
    let plan = if matches!(status.state, ProvisioningState::NotStarted | ProvisioningState::Paused) {
        let bound = ProvisioningPlanQuery { count_up_to: Some(PLANNED_USERS) };
        Some(visit.read(PlanProvisioning::call(&visit.slug, &visit.id).query(&bound)).await?)
    } else {
        None
    };
    let planned =
        ListTable::excerpt(plan.iter().flat_map(|plan| &plan.accounts).map(|account| json!(account)));
    let values = json!({"scim": status, "plan": plan, "planned": planned, "table": table});
    open.show_tab(&visit, TAB, values, problem.as_ref())
}

async fn read_results(visit: Visit, table: ListTable) -> Result<CountedPage<Value>, ApiProblem> {
    let call = ListProvisionedUsers::call(&visit.slug, &visit.id)
        .query(&ProvisionedUserQuery { only: table.value("only").to_owned() });
    let page = visit.read(call.cursor(table.cursor()).limit(table.limit())).await?;
    let items = page.items.iter().map(|result| json!(result)).collect();
    Ok(CountedPage { items, next_cursor: page.next_cursor, total: None })
}

pub(crate) async fn edit(visit: Visit) -> Shown {
    let open = OpenApplication::read(&visit).await?;
    let entry = field!(Tenant.settings.provisioning[&visit.id]);
    let editor = Editor::new(&visit, &PROVISIONING)
        .at(&entry.dotted())
        .choices(
            "profile",
            SCIM_PROFILES.iter().map(|profile| (profile.name.to_owned(), profile.title.to_owned())),
        )
        .section(
            "",
            &["enabled", "profile", "url", "token", "userName", "attributes", "groups", "onLeave", "repair"],
        )
        .fold_unless_set("scim_oauth", &["tokenUrl", "clientId", "clientSecret", "scope"]);
    let mut problem = None;
    if visit.is_post() {
        match editor.save_tenant(entry.patch(editor.patch())).await {
            Ok(_) => return go_to_tab(&visit, "saved"),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let tenant = &open.entry.tenant;
    let stored = tenant.settings.provisioning.get(&visit.id).map(ShownObject);
    let form = editor.view(&stored, tenant.revision, problem.as_ref());
    open.show_tab(&visit, TAB, json!({"form": form, "is_stored": stored.is_some()}), problem.as_ref())
}
