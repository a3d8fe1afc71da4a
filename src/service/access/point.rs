//! The places that accept a login, a session or a token of a user.

/// A place that asks for an access decision. The test of the access matrix has a row for each.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AccessPoint {
    /// A login that starts a browser session.
    BrowserLogin,
    /// A login that starts a token family: at our own API, or by the password grant.
    TokenLogin,
    /// `/account`, and every other page that reads the session cookie.
    AccountPages,
    /// The authorization endpoint.
    Authorize,
    /// The grant `authorization_code`.
    CodeExchange,
    /// The grant `refresh_token`.
    Refresh,
    Userinfo,
    Introspection,
    /// An assertion for a SAML application.
    Saml,
    /// A reverse proxy's check of a request to a protected site.
    ForwardAuth,
    /// The API for a user's own account.
    AccountApi,
    /// The administrators' API.
    AdminApi,
    Console,
    /// The grant `token_exchange`.
    TokenExchange,
}

impl AccessPoint {
    /// Whether a client gets a new grant here. An email address that becomes unconfirmed ends no grant that exists.
    pub(super) fn starts_grant(self) -> bool {
        matches!(self, Self::TokenLogin | Self::Authorize | Self::CodeExchange | Self::TokenExchange)
    }

    /// A browser session belongs to the tenant. A user whom its first client refuses stays logged in for the others.
    pub(super) fn uses_client(self) -> bool {
        !matches!(self, Self::BrowserLogin | Self::AccountPages)
    }

    /// Whether the request comes from the user. Elsewhere a server may send it, so the IP address of the grant counts.
    pub(super) fn meets_user(self) -> bool {
        matches!(
            self,
            Self::BrowserLogin
                | Self::TokenLogin
                | Self::AccountPages
                | Self::Authorize
                | Self::Saml
                | Self::Console
        )
    }

    /// Whether a grant gets its organization here. Elsewhere it keeps the one that it has, or none.
    pub(super) fn chooses_organization(self) -> bool {
        matches!(self, Self::TokenLogin | Self::Authorize | Self::Saml)
    }

    /// A user who must have MFA sets it up on the account pages.
    pub(super) fn is_open_without_mfa(self) -> bool {
        self == Self::AccountPages
    }

    /// An impersonation gets tokens at one application, which APIs can check. It leads to nothing else.
    pub(super) fn is_open_to_impersonation(self) -> bool {
        matches!(self, Self::Authorize | Self::CodeExchange | Self::Userinfo | Self::Introspection)
    }

    pub(super) fn administers(self) -> bool {
        matches!(self, Self::AdminApi | Self::Console)
    }
}
