//! The activity of identity providers, directories and SCIM sources.

use hellojohn_domain::source_activity::SourceActivity;
use schemars::{JsonSchema, json_schema};
use serde::{Deserialize, Serialize};

use crate::Auth;
use crate::operation::operations;
use crate::parameter::{Parameter, SLUG};
use crate::response::body;

const NAME: Parameter = Parameter::path("name", |_| json_schema!({"type": "string", "maxLength": 32}))
    .about("The name in `socialProviders`, `directories` or `scimSources`.")
    .example("corp");

operations! {
    /// Show the activity of an identity provider, directory or SCIM source
    GetSourceActivity(slug: SLUG, name: NAME) = Get "/v1/admin/tenants/{slug}/sources/{name}" {
        tag: "users", plane: User, guard: Auth::READ,
        response: SourceActivityList,
        statuses: [200: body("One item for each source that has this name.")],
        codes: [TenantNotFound, TenantDbError],
    }
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SourceActivityList {
    pub items: Vec<SourceActivity>,
}
