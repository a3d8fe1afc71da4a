//! The terms that a tenant's users accept in the login.

use super::declaration::declare::object;
use super::declaration::value::TextRule;

object! {
    /// The terms that users must accept before a login gives them a session.
    pub struct TenantTerms in "camelCase", patch TenantTermsPatch {
        /// The name of the present version. Users who have not accepted it are asked at their next login. Required.
        RecentLogin version: String [TextRule::Short("2027-01")] = String::new();
        /// The https URL at which users read this version. Required.
        RecentLogin url: String [TextRule::WebUrl("https://acme.example/terms")] = String::new();
    }
}
