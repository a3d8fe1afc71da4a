//! The table of errors. A code is part of the API: it is never renamed and never reused.
//!
//! Each row has the name, the number (`appcode`), the HTTP status, the status and name at OAuth endpoints (RFC 6749
//! §5.2, RFC 6750 §3.1), and a text. The OpenAPI document and its page at `/docs` are made from these rows.

macro_rules! codes {
    ($($(#[doc = $doc:literal])+ $name:ident = $text:literal, $appcode:literal, $status:literal, $oauth_status:literal $oauth:literal, $title:literal;)*) => {
        /// Why a request was refused. Stable: clients program against [`Code::as_str`].
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
        pub enum Code { $($(#[doc = $doc])+ $name,)* }

        impl Code {
            /// Every code, in the order of the documentation.
            pub const ALL: &'static [Code] = &[$(Code::$name),*];

            /// The stable snake_case name (`code` in the answer).
            pub const fn as_str(self) -> &'static str {
                match self { $(Code::$name => $text),* }
            }

            /// The stable number (`appcode` in the answer): 1xxx request, 2xxx resources,
            /// 3xxx authentication and authorisation, 4xxx control plane and cluster, 5xxx server.
            pub const fn appcode(self) -> u16 {
                match self { $(Code::$name => $appcode),* }
            }

            /// The HTTP status outside the OAuth endpoints.
            pub const fn status(self) -> u16 {
                match self { $(Code::$name => $status),* }
            }

            /// The HTTP status and the error name at the OAuth endpoints.
            pub const fn oauth(self) -> (u16, &'static str) {
                match self { $(Code::$name => ($oauth_status, $oauth)),* }
            }

            /// When the error occurs, for the reference at `/docs`.
            pub const fn description(self) -> &'static str {
                match self { $(Code::$name => concat!($($doc),+)),* }
            }

            /// A short sentence that is the same for every occurrence (`title` of RFC 9457 §3.1.3).
            pub const fn title(self) -> &'static str {
                match self { $(Code::$name => $title),* }
            }
        }
    };
}

codes! {
    /// The body is not JSON, nests too deep or repeats a key.
    MalformedJson = "malformed_json", 1001, 400, 400 "invalid_request", "The body is not well-formed JSON";
    /// The body is JSON, but its fields are not acceptable; `errors` names each.
    ValidationFailed = "validation_failed", 1002, 422, 400 "invalid_request", "One or more fields are not acceptable";
    /// A tenant slug in the path is malformed.
    InvalidSlug = "invalid_slug", 1003, 400, 400 "invalid_request", "The tenant slug is not well-formed";
    /// A client_id in the path is malformed.
    InvalidClientId = "invalid_client_id", 1004, 400, 400 "invalid_request", "The client_id is not well-formed";
    /// A query parameter or another identifier in the path is malformed.
    InvalidParameter = "invalid_parameter", 1005, 400, 400 "invalid_request", "A parameter is not well-formed";
    /// A header of the request is malformed (`If-Match`, `X-Min-Index`, …).
    InvalidHeader = "invalid_header", 1006, 400, 400 "invalid_request", "A header is not well-formed";
    /// The body is longer than the limit of this server.
    BodyTooLarge = "body_too_large", 1007, 413, 413 "invalid_request", "The body is too large";
    /// The route accepts `Content-Type: application/json` only.
    UnsupportedMediaType = "unsupported_media_type", 1008, 415, 415 "invalid_request", "The content type is not supported here";
    /// The path exists, but not with this method; `Allow` lists the methods.
    MethodNotAllowed = "method_not_allowed", 1009, 405, 405 "invalid_request", "The method is not allowed here";
    /// No route has this path.
    RouteNotFound = "route_not_found", 1010, 404, 404 "invalid_request", "There is nothing at this path";
    /// A rate limit is exhausted.
    TooManyRequests = "too_many_requests", 1011, 429, 429 "temporarily_unavailable", "Too many requests";
    /// The client took too long to send the body.
    RequestTimeout = "request_timeout", 1012, 408, 408 "invalid_request", "The request was not sent in time";
    /// The same `Idempotency-Key` was used with another body.
    IdempotencyKeyReused = "idempotency_key_reused", 1013, 422, 400 "invalid_request", "The idempotency key was used for another request";
    /// The request did not arrive by TLS, and `SERVER_HTTPS_ONLY` is set.
    HttpsRequired = "https_required", 1014, 403, 400 "invalid_request", "The request must use HTTPS";
    /// A client with `require_dpop` has sent no valid proof in the header `DPoP` (RFC 9449 §5). The detail says why.
    InvalidDpopProof = "invalid_dpop_proof", 1180, 400, 400 "invalid_dpop_proof", "The DPoP proof is missing or not valid";

    /// No tenant has this slug.
    TenantNotFound = "tenant_not_found", 2001, 404, 400 "invalid_request", "The tenant does not exist";
    /// The tenant has no client of this client_id.
    ClientNotFound = "client_not_found", 2002, 404, 400 "invalid_request", "The client does not exist";
    /// The user does not exist in this tenant.
    UserNotFound = "user_not_found", 2003, 404, 400 "invalid_request", "The user does not exist";
    /// The tenant uses the global issuer and has no discovery document of its own.
    IssuerModeGlobal = "issuer_mode_global", 2004, 404, 400 "invalid_request", "The tenant uses the global issuer";
    /// The e-mail address is taken in this tenant.
    EmailTaken = "email_taken", 2005, 409, 400 "invalid_request", "The e-mail address is already registered";
    /// A scope that would be removed is used by an active consent or by a client.
    ScopeInUse = "scope_in_use", 2006, 409, 400 "invalid_request", "A scope that would be removed is in use";
    /// `If-Match` or `If-None-Match` does not match the document's current revision.
    PreconditionFailed = "precondition_failed", 2007, 412, 400 "invalid_request", "The document has changed";
    /// The key set has no such signing key.
    KeyNotFound = "key_not_found", 2008, 404, 400 "invalid_request", "The signing key does not exist";
    /// The limit for documents of this kind is reached.
    LimitReached = "limit_reached", 2009, 409, 400 "invalid_request", "The limit of such documents is reached";
    /// Another key of this set and algorithm is still waiting to become active.
    RotationPending = "rotation_pending", 2010, 409, 400 "invalid_request", "An earlier rotation has not finished";
    /// The cluster has no member of this name.
    MemberNotFound = "member_not_found", 2011, 404, 400 "invalid_request", "The node is no member of the cluster";
    /// The account has no such session, or the session has ended.
    SessionNotFound = "session_not_found", 2012, 404, 400 "invalid_request", "The session does not exist";
    /// No write to the control plane has this id, or it is older than `AUDIT_RETENTION`.
    ChangeNotFound = "change_not_found", 2013, 404, 400 "invalid_request", "The change does not exist";
    /// A later change has touched a member that the revert would put back.
    ChangedAgain = "changed_again", 2014, 409, 400 "invalid_request", "A later change is in the way";
    /// The change is of a kind that has no revert.
    NoRevert = "no_revert", 2015, 409, 400 "invalid_request", "The change cannot be reverted";
    /// The tenant has no group of this name.
    GroupNotFound = "group_not_found", 2016, 404, 400 "invalid_request", "The group does not exist";
    /// The tenant has no action on many users with this id, or it ended more than 90 days ago.
    BulkActionNotFound = "bulk_action_not_found", 2883, 404, 400 "invalid_request", "The action does not exist";
    /// The tenant has no provider, directory, SCIM source or setup link of this kind and name.
    SourceNotFound = "source_not_found", 2230, 404, 400 "invalid_request", "The source does not exist";
    /// The tenant's `settings.webhooks` has no entry with this name.
    WebhookNotFound = "webhook_not_found", 2079, 404, 400 "invalid_request", "The webhook does not exist";
    /// The tenant's `settings.provisioning` has no entry for this client.
    ProvisioningNotFound = "provisioning_not_found", 2160, 404, 400 "invalid_request", "The client has no outbound SCIM";
    /// Outbound SCIM needs an enabled client with an `access` list, in an active tenant.
    ProvisioningNotReady = "provisioning_not_ready", 2161, 409, 400 "invalid_request", "Outbound SCIM cannot run";
    /// Another test of outbound SCIM is running for this tenant.
    ProvisioningTestRunning = "provisioning_test_running", 2162, 409, 400 "invalid_request", "A test of outbound SCIM is running";
    /// The tenant's organizations are off. Set `settings.organizations`.
    OrganizationsOff = "organizations_off", 2210, 409, 400 "invalid_request", "The tenant's organizations are off";
    /// The tenant has no organization with this slug or id.
    OrganizationNotFound = "organization_not_found", 2211, 404, 400 "invalid_request", "The organization does not exist";
    /// Another organization of the tenant has this slug.
    OrganizationExists = "organization_exists", 2212, 409, 400 "invalid_request", "An organization with this slug exists";
    /// The user is not a member of the organization.
    OrganizationMemberNotFound = "organization_member_not_found", 2213, 404, 400 "invalid_request", "The user is not a member of the organization";
    /// The change would leave the organization without an owner. Make another member an owner first.
    LastOwner = "last_owner", 2214, 409, 400 "invalid_request", "The organization needs an owner";
    /// A provider, a directory or a SCIM source belongs to the organization. Remove it first.
    OrganizationHasSources = "organization_has_sources", 2290, 409, 400 "invalid_request", "The organization still has sources";
    /// The organization has as many members as its `max_members` allows.
    OrganizationFull = "organization_full", 2291, 409, 400 "invalid_request", "The organization has no room for another member";
    /// The organization has no such invitation. It may have been accepted, withdrawn or replaced.
    InvitationNotFound = "invitation_not_found", 2250, 404, 400 "invalid_request", "The invitation does not exist";
    /// The mail server has not accepted the invitation, or the mail budget is used up. The invitation is withdrawn.
    InvitationNotMailed = "invitation_not_mailed", 2251, 502, 502 "temporarily_unavailable", "The invitation could not be mailed";
    /// The account has no second factor.
    MfaNotEnabled = "mfa_not_enabled", 2061, 409, 400 "invalid_request", "The account has no second factor";
    /// No secret waits for its first code: none was made, it expired, or too many wrong codes were sent.
    MfaEnrolmentNotFound = "mfa_enrolment_not_found", 2062, 404, 400 "invalid_request", "There is no enrolment to verify";
    /// The tenant's events are off. Set `settings.events`.
    EventsOff = "events_off", 2070, 409, 400 "invalid_request", "The tenant's events are off";
    /// Events after this cursor are gone: they have expired, events were off, or the database was restored.
    CursorExpired = "cursor_expired", 2071, 410, 400 "invalid_request", "Events after this cursor are gone";
    /// The operator has not set `PICTURES_STORE`.
    PicturesOff = "pictures_off", 2090, 409, 400 "invalid_request", "Uploads of pictures are switched off";
    /// The tenant has no database of its own.
    TenantDbMissing = "tenant_db_missing", 2601, 501, 500 "server_error", "The tenant has no user database of its own";
    /// The tenant's database refuses the connection or does not answer.
    TenantDbError = "tenant_db_error", 2602, 500, 500 "server_error", "The tenant's user database failed";

    /// The bearer token is absent, malformed, expired, revoked or of the wrong kind.
    InvalidToken = "invalid_token", 3001, 401, 401 "invalid_token", "A valid access token is needed";
    /// Unknown user, wrong password or locked account. The answer is the same for all, so it does not tell who has
    /// an account.
    InvalidCredentials = "invalid_credentials", 3002, 401, 400 "invalid_grant", "The credentials are not valid";
    /// The refresh token is unknown, expired, revoked or used before.
    InvalidRefreshToken = "invalid_refresh_token", 3003, 401, 400 "invalid_grant", "The refresh token is not valid";
    /// The caller is known but may not do this.
    Forbidden = "forbidden", 3004, 403, 400 "unauthorized_client", "Not allowed";
    /// The token lacks a scope that the route needs.
    InsufficientScope = "insufficient_scope", 3005, 403, 403 "insufficient_scope", "The token lacks a required scope";
    /// The account is disabled. Only told after the right password.
    AccountDisabled = "account_disabled", 3006, 403, 400 "invalid_grant", "The account is disabled";
    /// The account is locked for a while. Only told after the right password.
    AccountLocked = "account_locked", 3007, 403, 400 "invalid_grant", "The account is locked";
    /// The tenant is suspended.
    TenantSuspended = "tenant_suspended", 3008, 403, 400 "invalid_grant", "The tenant is suspended";
    /// The client is disabled.
    ClientDisabled = "client_disabled", 3009, 403, 401 "invalid_client", "The client is disabled";
    /// The client does not allow this way of logging in.
    ProviderNotAllowed = "provider_not_allowed", 3010, 403, 400 "unauthorized_client", "The client does not allow this way of logging in";
    /// Only administrators create accounts in this tenant.
    RegistrationClosed = "registration_closed", 3011, 403, 400 "invalid_grant", "New accounts are made by an administrator here";
    /// The tenant's registration hook has refused the new account. The detail is the hook's text for the user.
    RegistrationRefused = "registration_refused", 3013, 403, 400 "access_denied", "The registration was refused";
    /// The tenant's registration hook gave no valid response in time.
    HookFailed = "hook_failed", 3014, 502, 502 "temporarily_unavailable", "The registration cannot be checked at the moment";
    /// The tenant's hook for claims gave no valid response in time. An authorization code or a refresh token stays valid.
    ClaimsUnavailable = "claims_unavailable", 3019, 503, 503 "temporarily_unavailable", "The claims of the token are not available at the moment";
    /// The tenant has bot protection, and the request has no valid `challenge_response`. The problem has a new `challenge`.
    ChallengeRequired = "challenge_required", 3016, 403, 400 "invalid_request", "A challenge must be solved first";
    /// Turnstile has not responded, or has refused the tenant's secret key.
    ChallengeUnavailable = "challenge_unavailable", 3017, 502, 502 "temporarily_unavailable", "The challenge cannot be checked at the moment";
    /// The application or an organization of the user does not allow impersonation, or the user is an administrator.
    ImpersonationRefused = "impersonation_refused", 3091, 403, 400 "access_denied", "The user cannot be impersonated";
    /// The client lets users in only once they have confirmed their address. Only told after the right password.
    EmailUnverified = "email_unverified", 3012, 403, 400 "interaction_required", "The e-mail address must be confirmed first";
    /// The login method opens only one organization, because that organization's source has verified it. The user can log in
    /// with a code by email, reset the password, or enter a mailed code at `/account/mailbox`.
    MailboxProofRequired = "mailbox_proof_required", 3015, 403, 400 "interaction_required", "The user must verify the email address again";
    /// Another site sent a request that the browser authenticated with a cookie.
    CsrfRefused = "csrf_refused", 3020, 403, 400 "invalid_request", "The request comes from another site";
    /// The token of a mailed link is unknown, expired, used, replaced by a newer one, or for another purpose.
    InvalidMailToken = "invalid_mail_token", 3030, 400, 400 "invalid_request", "The link is not valid any more";

    /// The client has not authenticated (RFC 6749 §5.2).
    InvalidClient = "invalid_client", 3041, 401, 401 "invalid_client", "The client is not known or has not proven who it is";
    /// The authorization code is unknown, expired, used, or was issued for other parameters (RFC 6749 §5.2).
    InvalidGrant = "invalid_grant", 3042, 400, 400 "invalid_grant", "The grant is not valid";
    /// A scope is malformed, or more than the client may have (RFC 6749 §4.1.2.1).
    InvalidScope = "invalid_scope", 3043, 400, 400 "invalid_scope", "The scope is not one that the client may have";
    /// The client may not use this grant (RFC 6749 §5.2).
    UnauthorizedClient = "unauthorized_client", 3044, 400, 400 "unauthorized_client", "The client may not use this grant";
    /// The grant type is not supported (RFC 6749 §5.2).
    UnsupportedGrantType = "unsupported_grant_type", 3045, 400, 400 "unsupported_grant_type", "The grant type is not supported";
    /// The response type is not supported (RFC 6749 §4.1.2.1).
    UnsupportedResponseType = "unsupported_response_type", 3046, 400, 400 "unsupported_response_type", "The response type is not supported";
    /// Tokens of this type cannot be revoked (RFC 7009 §2.2.1).
    UnsupportedTokenType = "unsupported_token_type", 3059, 400, 400 "unsupported_token_type", "The token type is not supported";
    /// A resource is malformed, or not one that the client may ask for (RFC 8707 §2).
    InvalidTarget = "invalid_target", 3047, 400, 400 "invalid_target", "The resource is not one that the client may ask for";
    /// The user denied access, or the client does not allow the user (RFC 6749 §4.1.2.1).
    AccessDenied = "access_denied", 3048, 403, 400 "access_denied", "Access was denied";
    /// The user has not answered the request of a device yet (RFC 8628 §3.5).
    AuthorizationPending = "authorization_pending", 3081, 400, 400 "authorization_pending", "The user has not answered yet";
    /// A device polls too often (RFC 8628 §3.5).
    SlowDown = "slow_down", 3082, 400, 400 "slow_down", "The device must wait five seconds longer between its requests";
    /// The device code has expired (RFC 8628 §3.5).
    ExpiredToken = "expired_token", 3083, 400, 400 "expired_token", "The device code has expired: start a new login";
    /// Nobody is logged in, and the request forbids to ask (OpenID Connect Core §3.1.2.6).
    LoginRequired = "login_required", 3049, 401, 401 "login_required", "Somebody must log in";
    /// The user has not consented, and the request forbids to ask (OpenID Connect Core §3.1.2.6).
    ConsentRequired = "consent_required", 3050, 400, 400 "consent_required", "The user must consent";
    /// Request objects are not supported (OpenID Connect Core §3.1.2.6).
    RequestNotSupported = "request_not_supported", 3051, 400, 400 "request_not_supported", "Request objects are not supported";
    /// Request URIs are not supported (OpenID Connect Core §3.1.2.6).
    RequestUriNotSupported = "request_uri_not_supported", 3052, 400, 400 "request_uri_not_supported", "Request URIs are not supported";
    /// A pushed authorization request is unknown, changed, used or expired (RFC 9126 §4).
    InvalidRequestUri = "invalid_request_uri", 3150, 400, 400 "invalid_request_uri", "The pushed request cannot be used";
    /// Clients cannot register themselves (OpenID Connect Core §3.1.2.6).
    RegistrationNotSupported = "registration_not_supported", 3053, 400, 400 "registration_not_supported", "Registration by a request is not supported";
    /// No prepared client has a redirect URI of the agent that wants to register (RFC 7591 §3.2.2).
    InvalidRedirectUri = "invalid_redirect_uri", 3090, 400, 400 "invalid_redirect_uri", "The redirect URIs cannot be registered";
    /// The login does not reach the level that the client requires (OpenID Connect Core Error Code, Unmet
    /// Authentication Requirements).
    UnmetAuthenticationRequirements = "unmet_authentication_requirements", 3058, 403, 400 "unmet_authentication_requirements", "The login is not as strong as the client insists on";
    /// A login rule of the tenant, the client or an API does not allow the caller's IP address.
    NetworkNotAllowed = "network_not_allowed", 3130, 403, 400 "access_denied", "Access is not allowed from this network";
    /// The user is a member of several organizations. Send one of `organizations` as `organization`.
    OrganizationRequired = "organization_required", 3220, 403, 400 "interaction_required", "The user must choose an organization";
    /// The user must set up a second factor. Send `setup_token` and one of `methods` to `POST /v1/mfa/setup/start`. Only a
    /// client with `factor_api` gets this code.
    MfaSetupRequired = "mfa_setup_required", 3066, 403, 400 "invalid_grant", "A second factor must be set up";
    /// All factors were right, but the user must accept the tenant's terms. Show `terms_url`, and send `terms_token` with
    /// `terms_version` to `POST /v1/auth/terms`.
    TermsRequired = "terms_required", 3340, 403, 400 "invalid_grant", "The terms must be accepted";

    /// The token of a login that waits for its second factor is unknown, expired, used, or void after a password
    /// change or too many wrong codes.
    InvalidMfaToken = "invalid_mfa_token", 3061, 401, 400 "invalid_grant", "The login must be begun anew";
    /// The code is wrong or was used before. The answer is the same for both.
    InvalidMfaCode = "invalid_mfa_code", 3062, 401, 400 "invalid_grant", "The code is not valid";
    /// The account has a second factor, this session was started without it, and the request requires it.
    MfaRequired = "mfa_required", 3063, 403, 400 "invalid_grant", "A second factor is needed";
    /// The login is too old for this request, or the account already has a second factor. The detail says what to
    /// send.
    ReauthenticationRequired = "reauthentication_required", 3064, 403, 400 "invalid_grant", "The identity must be proven again";
    /// All factors were right, but the user must choose a new password. Send it with `password_token` to
    /// `POST /v1/auth/new-password`.
    PasswordChangeRequired = "password_change_required", 3065, 403, 400 "invalid_grant", "A new password must be chosen";
    /// A login at an identity provider took too long, has finished, or began in another browser.
    InvalidLoginState = "invalid_login_state", 3071, 400, 400 "invalid_grant", "This login was begun elsewhere or too long ago, or is finished";
    /// The code of a device, or of a login at an identity provider, is unknown, expired, used, or belongs to another application.
    InvalidLoginCode = "invalid_login_code", 3072, 400, 400 "invalid_grant", "The login code is not valid";
    /// The identity provider does not answer, or its answer is not valid.
    ProviderFailed = "provider_failed", 3073, 502, 502 "temporarily_unavailable", "The identity provider did not answer as it should";
    /// The account at the identity provider has no verified address.
    ProviderEmailUnverified = "provider_email_unverified", 3074, 403, 400 "invalid_grant", "The account there has no verified e-mail address";
    /// Accounts of this domain may not log in here.
    ProviderDomainRefused = "provider_domain_refused", 3075, 403, 400 "invalid_grant", "Accounts of this domain may not log in here";
    /// The ID token of a native login, its nonce or Apple's authorization code is not valid. The detail says which.
    InvalidIdToken = "invalid_id_token", 3076, 400, 400 "invalid_grant", "The ID token is not valid";

    /// This node is a follower; control-plane writes go to the leader.
    FollowerConflict = "follower_conflict", 4001, 409, 409 "temporarily_unavailable", "This node is not the leader";
    /// No leader is known, or the leader cannot reach a quorum.
    NoLeader = "no_leader", 4002, 503, 503 "temporarily_unavailable", "The cluster has no leader at the moment";
    /// The write was proposed. Whether it was committed is not known.
    OutcomeUnknown = "outcome_unknown", 4003, 503, 503 "temporarily_unavailable", "The outcome of the write is unknown";
    /// The node did not reach the index of `X-Min-Index` in time.
    IndexNotReached = "index_not_reached", 4004, 503, 503 "temporarily_unavailable", "This node has not applied that index yet";
    /// The cluster has not been formed yet.
    ClusterNotFormed = "cluster_not_formed", 4005, 503, 503 "temporarily_unavailable", "The cluster has not formed yet";
    /// The members cannot be changed now. The detail says what is missing.
    MemberNotReady = "member_not_ready", 4006, 409, 400 "invalid_request", "The members cannot be changed like this now";
    /// The master keys of the nodes do not allow a reseal. The detail says what is missing.
    MasterKeysNotReady = "master_keys_not_ready", 4030, 409, 400 "invalid_request", "The secrets cannot be encrypted again now";
    /// The member leads the cluster and must hand over before it is removed.
    MemberLeads = "member_leads", 4007, 409, 400 "invalid_request", "The member leads the cluster";
    /// Without the member the cluster would have no voter, or no quorum.
    QuorumAtRisk = "quorum_at_risk", 4008, 409, 400 "invalid_request", "The cluster would lose its quorum";
    /// No other member can take over the lead now.
    NoSuccessor = "no_successor", 4009, 409, 400 "invalid_request", "Nobody can take over";
    /// A member runs a release that cannot read the change. It can be made once every node is upgraded.
    UpgradePending = "upgrade_pending", 4010, 409, 400 "invalid_request", "Not every node is upgraded yet";
    /// The signing key for the algorithm of the client or tenant is being created. Try again in a moment.
    SigningKeyPending = "signing_key_pending", 4011, 503, 503 "temporarily_unavailable", "The signing key is not there yet";

    /// A fault of this server. Its log has the details under the request id.
    Internal = "internal", 5001, 500, 500 "server_error", "The server failed to answer";
    /// A database that this request needs does not answer.
    StorageUnavailable = "storage_unavailable", 5002, 503, 503 "temporarily_unavailable", "The storage does not answer";
    /// The server is at its limit of concurrent work.
    Busy = "busy", 5003, 503, 503 "temporarily_unavailable", "The server is busy";
    /// The server did not finish within its own time limit.
    DeadlineExceeded = "deadline_exceeded", 5004, 503, 503 "temporarily_unavailable", "The server did not finish in time";
    /// This node has a fatal fault and is shutting down. Another node can answer.
    NodeFailed = "node_failed", 5005, 503, 503 "temporarily_unavailable", "This node is leaving service";
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn names_and_numbers_are_unique_and_well_formed() {
        let names: BTreeSet<_> = Code::ALL.iter().map(|code| code.as_str()).collect();
        let numbers: BTreeSet<_> = Code::ALL.iter().map(|code| code.appcode()).collect();
        assert_eq!(names.len(), Code::ALL.len());
        assert_eq!(numbers.len(), Code::ALL.len());
        for code in Code::ALL {
            assert!(code.as_str().bytes().all(|b| b.is_ascii_lowercase() || b == b'_'), "{code:?}");
            assert!((1000..6000).contains(&code.appcode()), "{code:?}");
        }
    }

    #[test]
    fn the_two_fixed_numbers_are_kept() {
        assert_eq!(Code::TenantDbMissing.appcode(), 2601);
        assert_eq!(Code::TenantDbError.appcode(), 2602);
    }
}
