//! The tab "Try it": it starts a real login, and shows what the application would receive about a chosen user.

use hellojohn_api::operations::rbac::{ClaimsPreview, ClaimsPreviewQuery, PreviewUserClaims};
use hellojohn_control::documents::ClientOrganizations;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::organizations::OrganizationRef;
use hellojohn_service::console::explain::DecodedJwt;
use hellojohn_service::{AdminTask, Code, Error};
use serde_json::{Map, Value, json};

use super::pages::OpenApplication;
use super::trial::lacks_user;
use crate::Shown;
use crate::frame::api::ApiProblem;
use crate::frame::visit::Visit;
use crate::users::groups::find_user;

pub(crate) async fn show(visit: Visit) -> Shown {
    let open = OpenApplication::read(&visit).await?;
    let (user, language) = (visit.value("user").trim(), visit.requester.language);
    if user.is_empty() && visit.rights().may(AdminTask::Manage) && lacks_user(&visit, &open.client).await? {
        return open.show_in_tab(&visit, "preview", "trial_user", json!({}), None);
    }
    let mut values = json!({
        "user": user,
        "scopes": list_scopes(&visit),
        "organization": visit.value("organization"),
        "has_organizations": open.client.organizations != ClientOrganizations::Off,
        "preview": null,
    });
    if user.is_empty() {
        return open.show_tab(&visit, "preview", values, None);
    }
    let preview = match read_preview(&visit, &open, user).await {
        Ok(preview) => preview,
        Err(problem) => return open.show_tab(&visit, "preview", values, Some(&problem)),
    };
    values["preview"] = json!(preview);
    values["hook_response"] =
        json!(preview.hook_values.map(|supplied| format!("{:#}", json!({"values": supplied}))));
    let explain = |claims: Map<String, Value>| DecodedJwt::unsigned(claims).explained(language);
    values["tokens"] = json!([
        ["id_token", preview.id_token.map(explain)],
        ["access_token", preview.access_token.map(explain)],
        ["claims_userinfo", preview.userinfo.map(explain)],
    ]);
    open.show_tab(&visit, "preview", values, None)
}

fn list_scopes(visit: &Visit) -> Vec<&str> {
    visit.values("scope").flat_map(|text| text.split([' ', ','])).filter(|name| !name.is_empty()).collect()
}

/// `user` is an id or an email address.
async fn read_preview(
    visit: &Visit,
    open: &OpenApplication,
    user: &str,
) -> Result<ClaimsPreview, ApiProblem> {
    let id = match user.parse::<UserId>().ok() {
        Some(id) => id,
        None => find_user(visit, user).await?.ok_or_else(|| Error::new(Code::UserNotFound))?.id,
    };
    let organization = visit.given("organization").map(|named| OrganizationRef::parse(&named)).transpose();
    let query = ClaimsPreviewQuery {
        client_id: open.client.client_id.clone(),
        scope: Some(list_scopes(visit).join(" ")).filter(|scope| !scope.is_empty()),
        organization: organization
            .map_err(|why| Error::invalid_field("organization", "invalid_value", why.to_string()))?,
    };
    visit.read(PreviewUserClaims::call(&id).tenant(&visit.slug).query(&query)).await
}
