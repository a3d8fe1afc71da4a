//! Outbound SCIM: the servers at which applications get the accounts of their users.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::documents::claim_source::refuse_hook_sources;
use crate::documents::declaration::declare::object;
use crate::documents::declaration::value::{TextRule, choices};
use crate::documents::{ClaimSource, SecretField};
use crate::format::SCIM_PROFILES_FORMAT;
use crate::validate::DocumentErrors;
use crate::{ClientId, Sealed};

const TARGETS_PER_TENANT: usize = 100;

/// The attributes of RFC 7643 §4.1.1 that a mapping can fill.
const CORE_ATTRIBUTES: [&str; 8] =
    ["displayName", "nickName", "profileUrl", "title", "userType", "preferredLanguage", "locale", "timezone"];

/// The parts of `name` that a mapping can fill.
const NAME_PARTS: [&str; 4] = ["name.givenName", "name.middleName", "name.familyName", "name.formatted"];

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
        /// The bearer token that the application has issued. Required, unless `tokenUrl` is set.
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
        /// The product, such as `github` or `slack`. Its profile has the forms of requests that it takes, and its limits.
        /// By default, the requests follow RFC 7644.
        RecentLogin profile: Option<String> [TextRule::Short("github")] = None, since SCIM_PROFILES_FORMAT;
        /// Whether a leaver's account that was enabled in the application is disabled again. Otherwise it is only
        /// reported. Default: false.
        RecentLogin repair: bool = false, since SCIM_PROFILES_FORMAT;
        /// The URL of a token endpoint that issues access tokens for the grant `client_credentials`. It replaces `token`.
        RecentLogin token_url / "tokenUrl": Option<String>
            [TextRule::WebUrl("https://wiki.acme.example/oauth/token")] = None, since SCIM_PROFILES_FORMAT;
        /// The client ID at `tokenUrl`.
        RecentLogin client_id / "clientId": Option<String> [TextRule::Short("hellojohn")] = None, since SCIM_PROFILES_FORMAT;
        /// The client secret at `tokenUrl`.
        RecentLogin client_secret / "clientSecret": Option<Sealed>
            [(|client_id| SecretField::ProvisioningClientSecret(client_id), "secret")] = None,
            since SCIM_PROFILES_FORMAT, shown "clientSecretSet";
        /// The scope to request at `tokenUrl`.
        RecentLogin scope: Option<String> [TextRule::Short("scim")] = None, since SCIM_PROFILES_FORMAT;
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
        self.check_credentials(&field, errors);
        refuse_hook_sources(&self.attributes, &format!("{field}.attributes"), errors);
        let known =
            [CORE_ATTRIBUTES.as_slice(), NAME_PARTS.as_slice(), Self::ENTERPRISE_ATTRIBUTES.as_slice()]
                .concat();
        for name in self.attributes.keys().filter(|name| !known.contains(&name.as_str())) {
            let message = format!("must be one of {}", known.join(", "));
            errors.add(format!("{field}.attributes.{name}"), "invalid_name", message);
        }
    }

    /// Older nodes read these names and refuse them as invalid. The audit records the reason, so it must be the same here.
    pub(crate) fn check_name_parts(&self, client_id: &str, format: u16, errors: &mut DocumentErrors) {
        if format >= SCIM_PROFILES_FORMAT {
            return;
        }
        for name in NAME_PARTS.into_iter().filter(|name| self.attributes.contains_key(*name)) {
            errors.add(
                format!("settings.provisioning.{client_id}.attributes.{name}"),
                "invalid_name",
                format!("needs format {SCIM_PROFILES_FORMAT}; finish the upgrade of the cluster first"),
            );
        }
    }

    /// A target has either a token or a whole OAuth client.
    fn check_credentials(&self, field: &str, errors: &mut DocumentErrors) {
        let parts = [
            ("tokenUrl", self.token_url.is_some()),
            ("clientId", self.client_id.is_some()),
            ("clientSecret", self.client_secret.is_some()),
        ];
        let uses_oauth = self.scope.is_some() || parts.iter().any(|(_, is_set)| *is_set);
        match (self.token.is_some(), uses_oauth) {
            (true, false) => {}
            (false, false) => {
                errors.add(
                    format!("{field}.token"),
                    "required",
                    "enter the token that the application has issued",
                );
            }
            (true, true) => {
                let message = "set either a token, or tokenUrl with clientId and clientSecret";
                errors.add(format!("{field}.token"), "invalid_value", message);
            }
            (false, true) => {
                for (name, _) in parts.into_iter().filter(|(_, is_set)| !is_set) {
                    let message = "a login by OAuth needs tokenUrl, clientId and clientSecret";
                    errors.add(format!("{field}.{name}"), "required", message);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::documents::{Tenant, TenantPatch};
    use crate::format::CLAIMS_FORMAT;
    use crate::{Slug, Timestamp};

    const SECRET: &str = "GCMV1:sb-2027:dG9rZW4";

    fn patch_of(mut target: Value) -> TenantPatch {
        target["url"] = json!("https://wiki.example/scim");
        serde_json::from_value(json!({"settings": {"provisioning": {"wiki": target}}})).unwrap()
    }

    fn refused_fields(target: Value, format: u16) -> Vec<String> {
        let tenant = Tenant::new(Slug::parse("acme").unwrap(), Timestamp::from_secs(0));
        let errors = tenant.merged(&patch_of(target), format).err().unwrap_or_default();
        errors.iter().map(|error| error.field.replace("settings.provisioning.wiki.", "")).collect()
    }

    #[test]
    fn a_scim_target_has_either_a_token_or_a_whole_oauth_client() {
        let url = "https://wiki.example/token";
        for (target, refused) in [
            (json!({"token": SECRET}), ""),
            (json!({"tokenUrl": url, "clientId": "a", "clientSecret": SECRET}), ""),
            (json!({}), "token"),
            (json!({"token": SECRET, "scope": "scim"}), "token"),
            (json!({"tokenUrl": url}), "clientId clientSecret"),
        ] {
            assert_eq!(refused_fields(target, SCIM_PROFILES_FORMAT).join(" "), refused);
        }
    }

    #[test]
    fn new_settings_of_a_scim_target_wait_for_the_upgrade() {
        let mapped = json!({"token": SECRET, "attributes": {"name.familyName": "custom.surname"}});
        assert_eq!(refused_fields(mapped.clone(), CLAIMS_FORMAT), ["attributes.name.familyName"]);
        assert_eq!(refused_fields(mapped, SCIM_PROFILES_FORMAT), [""; 0]);
        assert_eq!(Tenant::patch_format(&patch_of(json!({"token": SECRET}))), CLAIMS_FORMAT);
        for name in ["profile", "repair", "tokenUrl", "clientId", "clientSecret", "scope"] {
            assert_eq!(Tenant::patch_format(&patch_of(json!({name: null}))), SCIM_PROFILES_FORMAT, "{name}");
        }
    }
}
