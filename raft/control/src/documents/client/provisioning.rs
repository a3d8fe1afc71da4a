//! Outbound SCIM: the servers at which applications get the accounts of their users.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::documents::declaration::declare::object;
use crate::documents::declaration::value::{TextRule, choices};
use crate::documents::{ClaimSource, SecretField};
use crate::validate::DocumentErrors;
use crate::{ClientId, Sealed};

const TARGETS_PER_TENANT: usize = 100;

/// The attributes of RFC 7643 §4.1.1 that a mapping can fill.
const CORE_ATTRIBUTES: [&str; 8] =
    ["displayName", "nickName", "profileUrl", "title", "userType", "preferredLanguage", "locale", "timezone"];

/// What becomes the `userName` at the application.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RemoteUserName {
    /// The confirmed email address.
    Email,
    /// The name by which applications know the user.
    Username,
    /// The id of the account.
    Id,
}

/// What happens to the account of a user who loses access.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LeaveAction {
    /// It gets `active: false`.
    Disable,
    /// It is deleted.
    Delete,
}

choices! {
    RemoteUserName { Email, Username, Id }
    LeaveAction { Disable, Delete }
}

object! {
    /// The SCIM server of an application. It gets an account for each user who may open the application.
    pub struct ProvisioningTarget in "camelCase", patch ProvisioningTargetPatch<S> {
        /// Whether changes are sent. They are caught up when it is enabled again. Default: true.
        RecentLogin enabled: bool = true;
        /// The base URL of the server, without `/Users`. A new URL needs a new start.
        RecentLogin url: String [TextRule::WebUrl("https://wiki.acme.example/scim/v2")] = String::new();
        /// The bearer token that the application has issued. Required.
        RecentLogin token: Option<Sealed>
            [(|client_id| SecretField::ProvisioningToken(client_id), "secret")] = None, shown "tokenSet";
        /// What becomes the `userName`. An email address is sent only if it is confirmed. Default: `email`.
        RecentLogin user_name / "userName": RemoteUserName = RemoteUserName::Email;
        /// Maps further SCIM attributes to their sources, such as `{"department": "custom.department"}`. An attribute of
        /// the enterprise extension needs no URN.
        RecentLogin attributes: BTreeMap<String, ClaimSource> = BTreeMap::new();
        /// Whether the groups that the client receives are sent, with their members. Default: false.
        RecentLogin groups: bool = false;
        /// What happens to the account of a user who loses access. Default: `disable`.
        RecentLogin on_leave / "onLeave": LeaveAction = LeaveAction::Disable;
    }
    at most TARGETS_PER_TENANT;
}

impl ProvisioningTarget {
    /// The attributes of RFC 7643 §4.3 that a mapping can fill.
    pub const ENTERPRISE_ATTRIBUTES: [&'static str; 5] =
        ["employeeNumber", "costCenter", "organization", "division", "department"];

    pub(crate) fn check_rules(&self, client_id: &str, errors: &mut DocumentErrors) {
        let field = format!("settings.provisioning.{client_id}");
        if let Err(error) = ClientId::parse(client_id) {
            errors.add(field.clone(), "invalid_name", error.to_string());
        }
        if self.url.contains('?') {
            errors.add(format!("{field}.url"), "invalid_url", "must not have a query");
        }
        if self.token.is_none() {
            errors.add(
                format!("{field}.token"),
                "required",
                "enter the token that the application has issued",
            );
        }
        let known = [CORE_ATTRIBUTES.as_slice(), Self::ENTERPRISE_ATTRIBUTES.as_slice()].concat();
        for name in self.attributes.keys().filter(|name| !known.contains(&name.as_str())) {
            let message = format!("must be one of {}", known.join(", "));
            errors.add(format!("{field}.attributes.{name}"), "invalid_name", message);
        }
    }
}
