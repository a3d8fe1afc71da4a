//! What a client may do against the advice of RFC 9700, so that an application can move here unchanged.

use super::declare::object;
use super::value::TextRule;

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
    }
}
