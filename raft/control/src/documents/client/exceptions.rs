//! What a client may do against the advice of RFC 9700, so that an application can move here unchanged.

use crate::documents::Client;
use crate::documents::declaration::declare::object;
use crate::documents::declaration::value::TextRule;
use crate::format::{CLAIMS_FORMAT, PRODUCTS_FORMAT};

object! {
    /// Exceptions from the usual rules, for an application that has moved from another identity provider.
    pub struct ClientExceptions in "snake_case", patch ClientExceptionsPatch {
        /// Further redirect URIs. One that ends in `*` matches every path below it, on exactly that origin. A URI may
        /// also have an application's own scheme without a dot, such as `myapp://callback`.
        RecentLogin redirect_uris / "redirectUris": Vec<String>
            [TextRule::RedirectPattern("https://app.example.com/*")] = Vec::new();
        /// Further URIs to which a user may return after a logout. The rules of `exceptions.redirect_uris` apply.
        RecentLogin post_logout_redirect_uris / "postLogoutRedirectUris": Vec<String>
            [TextRule::RedirectPattern("https://app.example.com/*")] = Vec::new();
        /// Whether the client may have a secret that is short or can be guessed. Such a secret is stored under a slow
        /// hash, and wrong secrets are rate limited. Default: false.
        RecentLogin short_secret / "shortSecret": bool = false;
        /// Whether the client may send a user's password to the token endpoint (RFC 6749 §4.3). Users who need MFA or
        /// another step cannot log in this way. Turning it off ends the sessions that it started. Default: false.
        RecentLogin password_grant / "passwordGrant": bool = false, since CLAIMS_FORMAT;
        /// Whether the client receives an imported user's `former_id` as `sub`. Other users keep their id as `sub`.
        /// Default: false.
        RecentLogin former_subject / "formerSubject": bool = false, since PRODUCTS_FORMAT;
        /// Whether the parameter `audience` names an API, as `resource` does. The client's tokens for an API then also work
        /// at the userinfo endpoint, as at Auth0. Default: false.
        RecentLogin audience_parameter / "audienceParameter": bool = false, since PRODUCTS_FORMAT;
    }
}

impl Client {
    /// Whether the client has `exceptions.password_grant`.
    pub fn allows_password_grant(&self) -> bool {
        self.exceptions.as_ref().is_some_and(|exceptions| exceptions.password_grant)
    }

    /// Whether the client has `exceptions.former_subject`.
    pub fn keeps_former_subjects(&self) -> bool {
        self.exceptions.as_ref().is_some_and(|exceptions| exceptions.former_subject)
    }

    /// Whether the client has `exceptions.audience_parameter`.
    pub fn sends_audience(&self) -> bool {
        self.exceptions.as_ref().is_some_and(|exceptions| exceptions.audience_parameter)
    }

    /// Whether this parameter of the client's requests names an API (RFC 8707 §2).
    pub fn is_resource_parameter(&self, name: &str) -> bool {
        name == "resource" || (name == "audience" && self.sends_audience())
    }
}
