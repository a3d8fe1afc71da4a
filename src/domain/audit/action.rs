//! The actions of audit events, with their stable names.

use crate::values::stable_names::stable_names;

stable_names! {
    /// An action of a user or a client.
    pub enum AccountAction {
        /// Somebody registered.
        Register = "user.register",
        /// An account at an identity provider was linked, because both have the same verified address.
        LinkProvider = "user.provider_link",
        /// An account with an unverified address was given to the owner of the address, who logged in at an identity provider.
        Reclaim = "user.reclaim",
        /// Somebody ended the link between their account and an identity provider.
        UnlinkProvider = "user.provider_unlink",
        /// Somebody logged in.
        Login = "user.login",
        /// A refresh token was exchanged.
        Refresh = "token.refresh",
        /// A refresh token was used again after its successor had been used. Its family was revoked.
        TokenReuse = "token.reuse",
        /// A client redeemed an authorization code.
        RedeemCode = "code.redeem",
        /// An authorization code was redeemed twice. The tokens of the first time were revoked.
        CodeReuse = "code.reuse",
        /// A client revoked a token.
        RevokeToken = "token.revoke",
        /// A client exchanged a user's token for one to another API.
        ExchangeToken = "token.exchange",
        /// A user authorized a client, or refused to.
        Authorize = "client.authorize",
        /// A user asked to join a group that a client allows.
        RequestAccess = "access.request",
        /// A user disconnected a client from their account.
        DisconnectApp = "client.disconnect",
        /// Somebody logged out.
        Logout = "user.logout",
        /// Somebody logged out everywhere. If the target is a session, that one stayed.
        LogoutAll = "user.logout_all",
        /// Somebody ended one of their sessions.
        EndSession = "user.session_end",
        /// Somebody edited their account.
        EditProfile = "user.edit",
        /// Somebody changed their password.
        ChangePassword = "user.password_change",
        /// All factors were verified, and the login waits for a new password.
        NewPasswordRequired = "user.password_required",
        /// All factors were verified, and the login waits for the terms.
        TermsRequired = "user.terms_required",
        /// A user accepted the tenant's terms.
        AcceptTerms = "user.terms_accept",
        /// Somebody deleted their account.
        DeleteAccount = "user.delete",
        /// The first factor was verified, and the login waits for the second.
        MfaRequired = "mfa.required",
        /// A second factor was presented for a pending login.
        MfaChallenge = "mfa.challenge",
        /// Somebody was shown a new TOTP secret.
        MfaEnrol = "mfa.enrol",
        /// A new TOTP secret was activated by its first code.
        MfaEnable = "mfa.enable",
        /// Somebody removed their second factor.
        MfaDisable = "mfa.disable",
        /// New recovery codes replaced the old ones.
        RotateRecoveryCodes = "mfa.recovery_rotate",
        /// A recovery code was used.
        UseRecoveryCode = "mfa.recovery_use",
        /// A recovery link was used.
        UseRecoveryLink = "mfa.recovery_link_use",
        /// Somebody trusted a device.
        TrustDevice = "mfa.device_trust",
        /// A login needed no second factor, because the device is trusted.
        UseTrustedDevice = "mfa.device_use",
        /// Somebody added a passkey.
        AddPasskey = "passkey.add",
        /// Somebody removed a passkey.
        RemovePasskey = "passkey.remove",
        /// A user made an API key.
        CreateApiKey = "api_key.create",
        /// A user revoked one of their API keys.
        RevokeApiKey = "api_key.revoke",
        /// Somebody confirmed a number for codes by SMS.
        AddPhone = "phone.add",
        /// Somebody removed that number.
        RemovePhone = "phone.remove",
        /// Somebody asked for a code by mail or SMS.
        SendCode = "user.code_send",
        /// Somebody gave their account another address.
        ChangeAddress = "user.email_change",
        /// Somebody asked for a link that verifies an address.
        StartVerification = "user.verify_start",
        /// An address was verified by its link.
        VerifyEmail = "user.verify_email",
        /// A user entered a mailed code in a session or a login. The changes name the confined login methods that it removed.
        ProveMailbox = "user.mailbox_proof",
        /// Somebody asked for a link that sets a new password.
        Forgot = "user.forgot",
        /// A password was set by such a link.
        ResetPassword = "user.password_reset",
        /// The actor began to impersonate the target. The changes have the reason.
        StartImpersonation = "impersonation.start",
        /// The application of an impersonation got a code or tokens, or was refused them.
        UseImpersonation = "impersonation.use",
        /// An impersonation is over, for whatever cause.
        EndImpersonation = "impersonation.end",
    }
}

stable_names! {
    /// An action of an administrator that is not in the replicated log.
    pub enum AdminAction {
        /// An account was made for somebody.
        CreateUser = "user.create",
        /// A link to choose a login method was mailed.
        InviteUser = "user.invite",
        /// Somebody's account was edited.
        EditUser = "user.edit",
        /// Somebody's account was deleted.
        DeleteUser = "user.delete",
        /// An account was disabled.
        DisableUser = "user.disable",
        /// An account was enabled.
        EnableUser = "user.enable",
        /// An account was unlocked.
        UnlockUser = "user.unlock",
        /// A new password was demanded at the user's next login.
        DemandPassword = "user.password_demand",
        /// That demand was withdrawn.
        WithdrawPasswordDemand = "user.password_demand_withdraw",
        /// The link of an account to a provider, directory or SCIM source was removed.
        RemoveLink = "user.link_remove",
        /// Every session of an account was ended.
        EndSessions = "user.sessions_end",
        /// One session of an account was ended.
        RevokeSession = "user.session_revoke",
        /// One passkey of an account was removed.
        RemovePasskey = "user.passkey_remove",
        /// One API key of an account was revoked.
        RevokeApiKey = "user.api_key_revoke",
        /// The second factor of an account was removed.
        ResetMfa = "user.mfa_reset",
        /// A recovery link was made for an account.
        MakeRecoveryLink = "user.recovery_link",
        /// The roles of an account changed.
        ChangeRoles = "user.roles",
        /// The expiry of a role or membership was set or removed.
        ChangeRoleExpiry = "user.role_expiry",
        /// The permissions of a role changed.
        ChangePermissions = "role.permissions",
        /// An action on many users was started. The target is its id.
        StartBulkAction = "user.bulk",
        /// Such an action was cancelled.
        CancelBulkAction = "user.bulk_cancel",
        /// A batch of accounts was imported.
        ImportUsers = "user.import",
        /// An import was tried out without keeping anything.
        CheckImport = "user.import_check",
        /// A page of accounts was exported.
        ExportUsers = "user.export",
        /// All data of one account was exported.
        ExportUserData = "user.data_export",
        /// An administrator changed a group's members, or a SCIM source made, changed or deleted one of its groups.
        ChangeGroup = "group.change",
        /// An approver let a user join a group.
        ApproveAccess = "access.approve",
        /// An approver declined such a request.
        DeclineAccess = "access.decline",
        /// The list of all users' access to all applications was begun.
        ReviewAccess = "access.review",
        /// An organization was created.
        CreateOrganization = "organization.create",
        /// An organization was edited, disabled or enabled.
        EditOrganization = "organization.edit",
        /// An organization was deleted.
        DeleteOrganization = "organization.delete",
        /// A user joined an organization. The target is the user.
        AddOrganizationMember = "organization.member_add",
        /// The roles of a member changed. The target is the user.
        ChangeOrganizationMember = "organization.member_roles",
        /// A user left an organization. The target is the user.
        RemoveOrganizationMember = "organization.member_remove",
        /// An API key of an organization was made. The target is the organization.
        CreateOrganizationKey = "organization.api_key_create",
        /// Such a key was revoked.
        RevokeOrganizationKey = "organization.api_key_revoke",
        /// An invitation to an organization was made. The target is the organization.
        InviteToOrganization = "organization.invite",
        /// Such an invitation was withdrawn.
        WithdrawOrganizationInvitation = "organization.invite_withdraw",
        /// An organization has proven a domain, or an administrator has given it one. The target is `SLUG/DOMAIN`.
        VerifyOrganizationDomain = "organization.domain_verify",
        /// An organization has lost or given up a domain. The target is `SLUG/DOMAIN`.
        RemoveOrganizationDomain = "organization.domain_remove",
        /// An owner has suspended the enforcement of SSO with the recovery code. The target is the organization.
        SuspendOrganizationSso = "organization.sso_suspend",
        /// A user of a verified domain has asked to join. The target is the organization.
        RequestOrganizationJoin = "organization.join_request",
        /// Such a request was declined. The target is the user.
        DeclineOrganizationJoin = "organization.join_decline",
        /// A consent was created or extended.
        UpsertConsent = "consent.upsert",
        /// A consent was revoked.
        RevokeConsent = "consent.revoke",
        /// A consent was deleted.
        DeleteConsent = "consent.delete",
        /// The refresh tokens of a client were revoked.
        RevokeClient = "client.revoke",
        /// A provider was tested before it was saved. The target is its name and host.
        TestProvider = "provider.test",
        /// A setup link was mailed. The target is the recipient's email address.
        MailSetupLink = "setup_link.mail",
        /// A test event was queued for a webhook.
        TestWebhook = "webhook.test",
        /// Messages of a webhook were queued again.
        ResendWebhook = "webhook.resend",
        /// A webhook was switched on again.
        EnableWebhook = "webhook.enable",
        /// Outbound SCIM was started, or its removals were confirmed. The target is the client.
        StartProvisioning = "provisioning.start",
        /// A test of outbound SCIM began, which creates an account at the application. The target is the client.
        TestProvisioning = "provisioning.test",
        /// The connection to a tenant's own database was tested.
        TestUserStore = "user_store.test",
        /// The schema of a tenant's own database was migrated.
        MigrateUserStore = "user_store.migrate",
        /// A node has noticed that a database went back in time. The target is the lost time.
        NoticeLostTime = "database.lost_time",
        /// The sessions from before a database went back were ended.
        EndOlderSessions = "database.end_sessions",
        /// The sessions from before a database went back were accepted.
        KeepOlderSessions = "database.keep_sessions",
        /// A logo was uploaded.
        UploadLogo = "logo.upload",
        /// A snapshot was downloaded, which has the sealed keys of every tenant.
        SaveSnapshot = "cluster.snapshot",
        /// The leader was asked to step down.
        StepDown = "cluster.step_down",
        /// A link of `hellojohn admin console-link` was used.
        UseConsoleLink = "console.link",
    }
}
