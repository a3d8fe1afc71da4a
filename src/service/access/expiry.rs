//! How long a decision holds. It is made again with the roles that each expiry leaves, so no rule is repeated here.
//!
//! This limits the lifetime of tokens. Statements leave out expired roles by reading `live_roles` or `held_roles`, by the
//! node's clock. The job that removes them is in `src/service/users/expiry.rs`.

use hellojohn_control::Timestamp;
use hellojohn_domain::roles::expiry::earlier_expiry;

use super::{AccessPolicy, AccessRequest, AccessVerdict, AccountFacts, AllowedAccess};

impl AccessPolicy {
    /// Decides, and notes in the result when the account or a role that it depends on expires.
    pub(super) fn decide_with_expiry(
        &self,
        request: AccessRequest<'_>,
        facts: &AccountFacts,
        now: Timestamp,
    ) -> AccessVerdict {
        if request.user.expires_at.is_none() && !facts.roles.has_expiry() {
            return self.decide(request, facts, now);
        }
        let mut allowed = self.decide(request.clone(), facts, now)?;
        let end = self.find_expiry(&request, facts, now, |later| later.grant == allowed.grant);
        if request.point.administers() {
            // The rights belong to the account, whichever client the user has now.
            let request = AccessRequest { client: None, ..request };
            let keeps_rights = |later: &AllowedAccess| later.rights.check_covers(&allowed.rights).is_ok();
            let rights_end = self.find_expiry(&request, facts, now, keeps_rights);
            allowed.rights_expire_at = rights_end;
        }
        allowed.grant.limit_access(end);
        Ok(allowed)
    }

    /// The first expiry after which the request is refused, or gets a result that is not as good.
    fn find_expiry(
        &self,
        request: &AccessRequest<'_>,
        facts: &AccountFacts,
        now: Timestamp,
        is_as_good: impl Fn(&AllowedAccess) -> bool,
    ) -> Option<Timestamp> {
        let of_roles = facts.roles.suffice_until(|roles| {
            let later = AccountFacts { roles, ..facts.clone() };
            self.decide(request.clone(), &later, now).is_ok_and(|allowed| is_as_good(&allowed))
        });
        earlier_expiry(of_roles, request.user.expires_at)
    }
}
