//! Formats of the log and of snapshots, and which release can read which.
//!
//! Batches in the log and images in snapshots carry a format number. A release reads all formats up to [`FORMAT`] and
//! stops at a higher one. It writes no higher format than the state allows ([`crate::Formation::format`]), which is
//! raised only when every member knows the new one. So a release may add commands and members of documents that the
//! previous release cannot read, and both releases work in one cluster until the format is raised.

use crate::audit::AUDIT_FORMAT;
use crate::command::Command;
use crate::documents::{Client, GrantType, MemberValue as _, ResponseMode, Scope, Tenant};
use crate::outcome::Reject;
use crate::state::{Formation, ReplicatedState};

/// The format that every release knows, and that a new cluster writes.
pub const FIRST_FORMAT: u16 = 1;

/// The first format with the members of clients and upstream providers that OpenID Connect needs.
pub const OIDC_FORMAT: u16 = 3;

/// The first format in which a tenant can forbid registration.
pub const REGISTRATION_FORMAT: u16 = 4;

/// The first format with the members that well-known applications need: claims with names of their own, one's own
/// applications, and the defaults of new clients. From it on, audit records tell what changed.
pub const APPLICATIONS_FORMAT: u16 = 5;

/// The first format with ids of identity sources, budgets of tenants, groups, and providers that are their users' only login method.
pub const ACCESS_FORMAT: u16 = 6;

/// The first format with identities of databases, and with moves and restores of single tenants.
pub const DATABASES_FORMAT: u16 = 7;

/// The first format in which a client limits its grants, and an API names the clients that run it.
pub const GRANTS_FORMAT: u16 = 7;

/// The first format with claims from a user's fields and from fixed values, a client's defaults and exceptions, and the
/// login by username.
pub const CLAIMS_FORMAT: u16 = 7;

/// The first format in which a restored cluster names its predecessors, a moved tenant is remembered, and a
/// group stays while a rule names it.
pub const OWNERS_FORMAT: u16 = 8;

/// The first format in which a tenant's mail server has limits.
pub const MAIL_LIMITS_FORMAT: u16 = 8;

/// The first format in which a client can be confined to the scopes that it lists.
pub const LISTED_SCOPES_FORMAT: u16 = 8;
/// The first format in which a client refuses the accounts that organizations created, and a source records its setup link.
pub const ORIGINS_FORMAT: u16 = 8;

/// The first format in which refresh tokens name their family. Older nodes refuse such tokens as malformed.
pub const FAMILY_TOKENS_FORMAT: u16 = 8;
/// The first format in which a request leaves the rest of a bulk change to a job.
pub const BULK_CHANGES_FORMAT: u16 = 8;

/// The first format in which a tenant's DSN can trust its own CA alone. Older nodes refuse the parameter.
pub const OWN_CA_FORMAT: u16 = 8;
/// The first format in which passkeys are imported. Older nodes ignore their user handles and their restriction.
pub const IMPORTED_PASSKEYS_FORMAT: u16 = 8;
/// The first format in which a target of outbound SCIM has a profile, an OAuth client and mapped parts of names.
pub const SCIM_PROFILES_FORMAT: u16 = 8;

/// The first format with what a product for companies needs, such as hooks and the keys of organizations.
pub const PRODUCTS_FORMAT: u16 = 8;

/// In a cluster that began with this format or a later one, the default of the public URL is the global issuer.
pub const SHARED_URL_FORMAT: u16 = 9;
/// The first format in which the API keys can outlast the sessions after lost time. Older nodes would delete them.
pub const KEPT_API_KEYS_FORMAT: u16 = 9;
/// The first format in which a restored cluster can be a copy of one that goes on. Older nodes would make its outgoing calls.
pub const COPIES_FORMAT: u16 = 9;
/// The first format in which an organization proves its domains, enforces its SSO, and has a limit of members.
pub const SELF_SERVICE_FORMAT: u16 = 9;
/// The first format with themes, backgrounds, fonts and custom CSS, and with the branding of clients.
pub const BRANDING_FORMAT: u16 = 9;
/// The first format with bot protection, and with the check for breached passwords.
pub const PROTECTION_FORMAT: u16 = 9;
/// The first format in which a provider accepts the ID tokens of native applications.
pub const NATIVE_LOGIN_FORMAT: u16 = 9;
/// The first format in which applications use passkeys, and set up required MFA, by the JSON API.
pub const FACTOR_API_FORMAT: u16 = 9;
/// The first format in which logouts pass through OpenID Connect providers.
pub const PROVIDER_LOGOUT_FORMAT: u16 = 9;
/// The first format in which a browser is known by a cookie. Older nodes would take every such device for a new one.
pub const DEVICE_COOKIE_FORMAT: u16 = 9;
/// The first format with late retries of a refresh, and with public clients that keep a token which DPoP binds.
pub const LATE_RETRY_FORMAT: u16 = 9;
/// The first format with the hook for claims.
pub const CLAIMS_HOOK_FORMAT: u16 = 9;
/// The first format with impersonation. Older nodes know neither its role nor the limits of its sessions.
pub const IMPERSONATION_FORMAT: u16 = 9;

/// The first format with an hourly audit of refreshes, and with refreshes without an ID token.
pub const LEAN_REFRESH_FORMAT: u16 = 9;

/// The format of the first published release. A cluster below it was just formed, and no older release exists to which
/// its nodes could go back.
pub const FIRST_PUBLISHED_FORMAT: u16 = REGISTRATION_FORMAT;

/// The newest format of the product.
const NEWEST_FORMAT: u16 = 9;

/// The newest format that this build knows. For tests of upgrades, the feature `next-format` makes it one more.
pub const FORMAT: u16 = NEWEST_FORMAT + cfg!(feature = "next-format") as u16;

/// An entry is in a format that only a newer release knows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "log entry has format version {found}, this release knows versions up to {FORMAT}; upgrade this node"
)]
pub struct UnknownVersion {
    /// Version of the entry.
    pub found: u16,
}

/// Whether this release knows this format.
pub fn is_known(format: u16) -> bool {
    (FIRST_FORMAT..=FORMAT).contains(&format)
}

/// Whether this release knows entries of version `found`.
pub(crate) fn check_version(found: u16) -> Result<(), UnknownVersion> {
    if is_known(found) { Ok(()) } else { Err(UnknownVersion { found }) }
}

impl Command {
    /// The lowest format that can carry this command.
    pub fn format(&self) -> u16 {
        match self {
            #[cfg(feature = "next-format")]
            Command::RenameTenant { .. } => FORMAT,
            Command::TrimAudit { .. } => AUDIT_FORMAT,
            Command::PutClient { patch, new_secret, .. } => {
                // A list does not ask its items for their formats.
                let grants = patch.grant_types.as_set().into_iter().flatten();
                let modes = patch.response_modes.as_set().into_iter().flatten();
                let items = grants.map(GrantType::patch_format).chain(modes.map(ResponseMode::patch_format));
                items.fold(Client::patch_format(patch), u16::max).max(new_secret.hash.format())
            }
            Command::RotateClientSecret { secret, .. } => secret.hash.format(),
            Command::Reseal { .. } | Command::FinishReseal { .. } => ACCESS_FORMAT,
            Command::AllowCalls {} => COPIES_FORMAT,
            Command::RecordDatabase { .. }
            | Command::AcceptDatabase { .. }
            | Command::MoveTenant { .. }
            | Command::RecordRestore { .. } => DATABASES_FORMAT,
            // The documents enter the log as they are, so an older node must be able to read each of them.
            Command::RestoreTenant { image, .. } => {
                let clients = image.clients.iter().map(|client| client.stored_format());
                let scopes = image.scopes.scopes.iter().map(Scope::format);
                clients.chain(scopes).chain([image.tenant.stored_format()]).fold(DATABASES_FORMAT, u16::max)
            }
            Command::PutTenant { patch, .. } => Tenant::patch_format(patch),
            Command::PutScopes { scopes, .. } => {
                scopes.iter().map(Scope::format).max().unwrap_or(FIRST_FORMAT)
            }
            Command::ApplyTenant { steps, .. } => {
                steps.iter().map(Command::format).fold(ACCESS_FORMAT, u16::max)
            }
            // Every release can read this command, so a refused one stops no node. Once applied, it stops a node that
            // does not know the new format, see `Machine::apply`.
            Command::RaiseFormat { .. }
            | Command::FormCluster { .. }
            | Command::AdmitNode { .. }
            | Command::AddMember { .. }
            | Command::PromoteMember { .. }
            | Command::RemoveMember { .. }
            | Command::DeleteTenant { .. }
            | Command::DeleteClient { .. }
            | Command::EnsureGlobalKeys { .. }
            | Command::RotateKeys { .. }
            | Command::ActivateKey { .. }
            | Command::RetireKeys { .. } => FIRST_FORMAT,
        }
    }

    /// Checks that the command may be written while the cluster writes `format`.
    pub(crate) fn check_format(&self, format: u16) -> Result<(), Reject> {
        let needed = self.format();
        if needed <= format { Ok(()) } else { Err(Reject::UpgradePending { needed, format }) }
    }
}

impl ReplicatedState {
    /// The format that the cluster writes.
    pub(crate) fn format(&self) -> u16 {
        self.formation.as_deref().map_or(FIRST_FORMAT, |formation| formation.format)
    }
}

impl Formation {
    /// The default of `Formation::format`, which older images lack.
    pub(crate) fn first_format() -> u16 {
        FIRST_FORMAT
    }

    /// The default of `Formation::published_format`.
    pub(crate) fn first_published_format() -> u16 {
        FIRST_PUBLISHED_FORMAT
    }

    /// Whether `Formation::published_format` is left out when written: the first published release does not know it.
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde asks for a reference")]
    pub(crate) fn is_first_published_format(format: &u16) -> bool {
        *format == FIRST_PUBLISHED_FORMAT
    }

    /// Whether `Formation::format` is left out when written.
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde asks for a reference")]
    pub(crate) fn is_first_format(format: &u16) -> bool {
        *format == FIRST_FORMAT
    }
}
