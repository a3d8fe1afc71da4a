//! The membership that a login at an organization's provider or directory gives.

use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::roles::role::Role;
use hellojohn_store::UnitOfWork;

use super::LoginService;
use crate::Result;
use crate::access::BoundSource;
use crate::audit::{AdminEvent, Administrator, Requester};

impl LoginService {
    /// Makes the user of a login a member of the source's organization, with the roles that the user's groups give.
    pub(crate) async fn admit_member(
        &self,
        work: &mut UnitOfWork,
        requester: &Requester,
        source: BoundSource<'_>,
        user: UserId,
        roles: &[Role],
    ) -> Result<()> {
        let Some(action) = source.admit(work, user, roles, self.0.clock.now()).await? else { return Ok(()) };
        let (tenant, object) = (&source.tenant.slug, user.to_string());
        let by = Administrator::of_source(tenant, source.kind.as_str(), source.name, Some(requester.clone()));
        self.0.stores.insert_audit_rows(work, &[AdminEvent::of_tenant(&by, action, tenant).to(&object)]).await
    }
}
