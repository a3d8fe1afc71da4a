//! The attributes that a tenant declares for its users, and the form of one.

use hellojohn_control::documents::{ShownObject, Tenant};
use hellojohn_control::field;
use hellojohn_http::pages::table::ListLayout;
use hellojohn_service::{AdminTask, Code, Error};
use serde_json::json;

use crate::Shown;
use crate::forms::editor::Editor;
use crate::forms::fields::ATTRIBUTE;
use crate::frame::api::{ApiProblem, segment};
use crate::frame::visit::{Visit, go_to};

const ATTRIBUTES: ListLayout = ListLayout {
    name: "attributes",
    searched: &["name", "label"],
    orders: &["name_asc", "label_asc", "kind_asc", "user_asc"],
    csv: &["name", "label", "kind", "user", "required"],
    ..ListLayout::PLAIN
};

pub(crate) async fn list(visit: Visit) -> Shown {
    let entry = visit.read_tenant().await?;
    let rows = entry.tenant.settings.attributes.iter().map(|(name, attribute)| {
        json!({
            "name": name,
            "label": attribute.label,
            "kind": attribute.kind,
            "user": attribute.user,
            "required": attribute.required,
        })
    });
    visit.show_list("attributes", &ATTRIBUTES, rows, json!({}))
}

/// Changes a declaration. Without a name in the path, the form asks for one and adds the declaration.
pub(crate) async fn edit(visit: Visit) -> Shown {
    let (entry, is_new) = (visit.read_tenant().await?, visit.id.is_empty());
    let declared = &entry.tenant.settings.attributes;
    let stored = declared.get(&visit.id);
    if is_new {
        visit.rights().check_task(AdminTask::Manage)?;
    } else if stored.is_none() {
        return Err(Error::new(Code::RouteNotFound).into());
    }
    let name = if is_new { visit.value("name") } else { visit.id.as_str() };
    let path = field!(Tenant.settings.attributes[name]);
    let editor = Editor::new(&visit, &ATTRIBUTE)
        .at(&path.dotted())
        .section("", &["label", "kind", "choices", "user", "required"]);
    let mut problem = None;
    if visit.is_post() && is_new && declared.contains_key(name) {
        problem = Some(ApiProblem::name_taken());
    } else if visit.is_post() {
        match editor.save_tenant(path.patch(editor.patch())).await {
            Ok(_) => return go_to(&visit.tenant_page(&format!("/attributes/{}?done=saved", segment(name)))),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let form = editor.view(&stored.map(ShownObject), entry.tenant.revision, problem.as_ref());
    visit.show_again("attribute_settings", json!({"form": form, "name": name}), problem.as_ref())
}
