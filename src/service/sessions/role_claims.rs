//! Reads the roles and permissions that a token carries.

use hellojohn_control::TenantEntry;
use hellojohn_control::documents::ClaimSource;
use hellojohn_domain::refresh_token::TokenFamily;
use hellojohn_domain::role::Role;
use hellojohn_store::UnitOfWork;

use crate::Result;
use crate::access::role_sources;
use crate::sessions::Sessions;
use crate::tokens::RoleClaims;
use crate::tokens::rights_claims::RightsClaims;

/// Most permissions in a token, because it is sent with every request.
const MAX_PERMISSIONS: usize = 256;

/// Which claims a token needs.
#[derive(Clone, Copy)]
struct NeededClaims {
    system: bool,
    roles: bool,
    permissions: bool,
}

impl Sessions {
    /// As [`Self::read_role_claims`], without an open unit of work.
    pub(super) async fn read_role_claims_alone(
        &self,
        entry: &TenantEntry,
        family: &TokenFamily,
        rights: &RightsClaims<'_>,
    ) -> Result<RoleClaims> {
        let NeededClaims { system, roles, permissions } = self.needed_claims(entry, rights);
        if !system && !roles && !permissions {
            return Ok(RoleClaims::default());
        }
        let look = async {
            let mut work = self.0.stores.read(&entry.tenant).await?;
            self.read_role_claims(&mut work, entry, family, rights).await
        };
        Box::pin(look).await
    }

    /// Reads the roles and permissions for these claims. Queries the database only if a claim needs them. Reserved roles count only
    /// in tenants that have administrators.
    pub(super) async fn read_role_claims(
        &self,
        work: &mut UnitOfWork,
        entry: &TenantEntry,
        family: &TokenFamily,
        rights: &RightsClaims<'_>,
    ) -> Result<RoleClaims> {
        let wanted = self.needed_claims(entry, rights);
        let (user, sources) = (family.user_id, role_sources(&entry.tenant, &family.amr));
        let mut authority = RoleClaims::default();
        if wanted.system || wanted.roles {
            let roles = work.roles().of_session(user, &sources).await?;
            let (system, roles) = roles.into_iter().partition(Role::is_system);
            authority.system = if wanted.system { system } else { Vec::new() };
            authority.roles = if wanted.roles { roles } else { Vec::new() };
        }
        if wanted.permissions {
            let found = work.roles().permissions_of_session(user, &sources, MAX_PERMISSIONS + 1).await?;
            // An application would take a shortened list for the whole one.
            if found.len() > MAX_PERMISSIONS {
                tracing::warn!(%user, "too many permissions for a token; it carries none");
            } else {
                authority.permissions = Some(found);
            }
        }
        Ok(authority)
    }

    fn needed_claims(&self, entry: &TenantEntry, rights: &RightsClaims<'_>) -> NeededClaims {
        NeededClaims {
            system: self.0.tokens.has_administrators(entry),
            roles: rights.need(&ClaimSource::Roles),
            permissions: rights.need(&ClaimSource::Permissions),
        }
    }
}
