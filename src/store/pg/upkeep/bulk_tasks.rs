//! The kinds of bulk changes. A row of `bulk_changes` stores one as JSON, so released names and fields must stay.

use hellojohn_control::{OrganizationId, Slug};
use hellojohn_domain::users::bulk_action::BulkUserChange;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

pub(super) const CHECK_CLIENT: &str = "check_client";

/// What a bulk change does. A client has the id of its document, and its `client_id` as `name`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum BulkTask {
    /// Ends the tokens that name the organization, and the sessions that began at these providers and directories.
    DisableOrganization { id: OrganizationId, slug: Slug, sources: Vec<String> },
    /// Hands the members to outbound SCIM, also after a suspension.
    EnableOrganization { id: OrganizationId, slug: Slug },
    /// Ends the organization's tokens, and deletes its members, its invitations and its row.
    DeleteOrganization { id: OrganizationId, slug: Slug },
    /// Ends all sessions while the tenant is suspended or deleted.
    CloseTenant,
    /// Ends the client's sessions while it is disabled or deleted.
    CloseClient { id: Uuid, name: String },
    /// Ends the sessions of a client that stays open.
    RevokeClient { id: Uuid, name: String },
    /// Ends the client's tokens that are limited neither to their scope nor to a resource.
    EndUserRights { id: Uuid, name: String },
    /// Ends the client's tokens from the password grant.
    EndPasswordGrants { id: Uuid, name: String },
    /// Ends those of the client's sessions that the access decision refuses.
    CheckClient { id: Uuid, name: String },
    /// The same for the sessions whose `amr` begins with this name, which is not that of passwords.
    CheckLoginMethod { name: String },
    /// The same for all sessions.
    CheckTenant,
    /// Removes the members of a deleted group, or moves those of a renamed one.
    EmptyGroup { name: String },
    /// Takes away the roles that a removed source has mapped. `source` is its kind and id.
    RemoveSource { source: String, organization: Option<OrganizationId> },
    /// An administrator's action on many users. Each has its own id, so several can run at once.
    ChangeUsers { id: Uuid, change: BulkUserChange },
}

impl BulkTask {
    /// Its name in the API and in metrics.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::DisableOrganization { .. } => "disable_organization",
            Self::EnableOrganization { .. } => "enable_organization",
            Self::DeleteOrganization { .. } => "delete_organization",
            Self::CloseTenant => "close_tenant",
            Self::CloseClient { .. } => "close_client",
            Self::RevokeClient { .. } => "revoke_client",
            Self::EndUserRights { .. } => "end_user_rights",
            Self::EndPasswordGrants { .. } => "end_password_grants",
            Self::CheckClient { .. } => CHECK_CLIENT,
            Self::CheckLoginMethod { .. } => "check_login_method",
            Self::CheckTenant => "check_tenant",
            Self::EmptyGroup { .. } => "empty_group",
            Self::RemoveSource { .. } => "remove_source",
            Self::ChangeUsers { change, .. } => change.kind(),
        }
    }

    /// A tenant has one row for each kind and subject.
    pub fn subject(&self) -> String {
        match self {
            Self::DisableOrganization { id, .. }
            | Self::EnableOrganization { id, .. }
            | Self::DeleteOrganization { id, .. } => id.to_string(),
            Self::CloseClient { id, .. }
            | Self::RevokeClient { id, .. }
            | Self::EndUserRights { id, .. }
            | Self::EndPasswordGrants { id, .. }
            | Self::CheckClient { id, .. }
            | Self::ChangeUsers { id, .. } => id.to_string(),
            Self::RemoveSource { source, organization: Some(id) } => format!("{source} {id}"),
            _ => self.name().unwrap_or_default().to_owned(),
        }
    }

    /// The subject as administrators know it. `None` for the whole tenant.
    pub fn name(&self) -> Option<&str> {
        match self {
            Self::DisableOrganization { slug, .. }
            | Self::EnableOrganization { slug, .. }
            | Self::DeleteOrganization { slug, .. } => Some(slug.as_str()),
            Self::CloseClient { name, .. }
            | Self::RevokeClient { name, .. }
            | Self::EndUserRights { name, .. }
            | Self::EndPasswordGrants { name, .. }
            | Self::CheckClient { name, .. }
            | Self::CheckLoginMethod { name }
            | Self::EmptyGroup { name }
            | Self::RemoveSource { source: name, .. } => Some(name.as_str()),
            Self::ChangeUsers { change, .. } => change.subject(),
            Self::CloseTenant | Self::CheckTenant => None,
        }
    }

    /// Whether it only ends sessions and reads no account. That needs neither the tenant's document nor its generation.
    pub fn only_revokes(&self) -> bool {
        matches!(
            self,
            Self::CloseTenant
                | Self::CloseClient { .. }
                | Self::RevokeClient { .. }
                | Self::EndUserRights { .. }
                | Self::EndPasswordGrants { .. }
        )
    }
}
