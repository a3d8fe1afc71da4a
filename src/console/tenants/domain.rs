//! A tenant's own domain. A new one is tested and must be confirmed, because every connected application depends on it.

use hellojohn_control::documents::Tenant;
use hellojohn_control::field;
use serde::Serialize;

use crate::Shown;
use crate::forms::editor::{Editor, FormView};
use crate::forms::fields::TENANT;
use crate::frame::visit::{Visit, go_to};

#[derive(Serialize)]
struct DomainPage {
    form: FormView,
    login_page: String,
    issuer: String,
    applications: usize,
    sites: usize,
    workloads: usize,
    apis: usize,
    providers: usize,
    /// The posted form changes the domain.
    is_changed: bool,
    is_tested: bool,
    failure: Option<String>,
}

pub(crate) async fn edit(visit: Visit) -> Shown {
    let entry = visit.read_tenant().await?;
    let field = field!(Tenant.settings.public_url).dotted();
    let editor = Editor::new(&visit, &TENANT).section("domain_title", &[&field]);
    let (patch, mut problem, mut tested) = (editor.patch(), None, None);
    let is_changed = !field!(Tenant.settings).of(&patch).is_null();
    let is_confirmed = visit.posted().iter().any(|(name, _)| name == "new_issuer");
    let url = visit.value(&field).trim_end_matches('/');
    if is_confirmed && visit.value("do") != "test" {
        match editor.save_tenant(patch).await {
            Ok(_) => return go_to(&visit.tenant_page("/domain?done=saved")),
            Err(refusal) => problem = Some(refusal),
        }
    } else if visit.is_post() && !url.is_empty() {
        tested = Some(visit.app().domain_check.test_domain(visit.rights(), &entry.tenant.slug, url).await?);
    }
    let page = DomainPage {
        form: editor.view_in_tenant(problem.as_ref()).await?,
        login_page: format!("{}/t/{}/login", visit.public_url(), visit.slug),
        issuer: visit.app().control_plane.plane().view().issuer_of(&entry),
        applications: entry.clients.len(),
        sites: entry
            .clients
            .values()
            .filter_map(|client| client.proxy.as_ref())
            .map(|proxy| proxy.origins.len())
            .sum(),
        workloads: entry.clients.values().filter(|client| client.workload.is_some()).count(),
        apis: entry.tenant.settings.apis.len(),
        providers: entry.tenant.settings.social_providers.len(),
        is_changed,
        is_tested: tested.is_some(),
        failure: tested.and_then(Result::err),
    };
    visit.show_again("domain", page, problem.as_ref())
}
