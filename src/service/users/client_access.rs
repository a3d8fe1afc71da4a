//! Answers whether a user may open an application, and if not, why.

use hellojohn_api::operations::rbac::UserAccess;
use hellojohn_control::documents::Client;
use hellojohn_control::{ClientId, Slug, TenantEntry};
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_store::UnitOfWork;

use super::UserService;
use crate::access::{
    AccessPoint, AccessRefusal, AccessRequest, AccessVerdict, AccountFacts, FactSource, login_methods_of,
};
use crate::accounts::lookup::find_user;
use crate::audit::Administrator;
use crate::{Code, Result};

impl UserService {
    /// What a user who shows a second factor would meet at the client, for each login method of the tenant and each linked provider.
    pub(super) async fn check_each_method(
        &self,
        work: &mut UnitOfWork,
        entry: &TenantEntry,
        client: &Client,
        user: &User,
    ) -> Result<Vec<(FirstFactor, AccessVerdict)>> {
        let facts = AccountFacts::read_with_links(work, &entry.tenant, user.id).await?;
        self.check_methods(entry, client, user, &facts, login_methods_of(user, &facts)).await
    }

    /// As [`Self::check_each_method`], for these login methods.
    pub(super) async fn check_methods(
        &self,
        entry: &TenantEntry,
        client: &Client,
        user: &User,
        facts: &AccountFacts,
        methods: Vec<FirstFactor>,
    ) -> Result<Vec<(FirstFactor, AccessVerdict)>> {
        let (now, mut verdicts) = (self.0.stores.now(), Vec::new());
        for first in methods {
            let request =
                AccessRequest::after_login(AccessPoint::Authorize, entry, Some(client), user, &first, now);
            verdicts.push((first, self.0.access.check(FactSource::Known(facts), request).await?));
        }
        Ok(verdicts)
    }

    /// # Errors
    /// `tenant_not_found`, `client_not_found`, `user_not_found`, `storage_unavailable`.
    pub async fn access_of_user(
        &self,
        by: &Administrator,
        tenant: &Slug,
        id: UserId,
        client: &ClientId,
    ) -> Result<UserAccess> {
        let entry = self.entry(by, tenant)?;
        let mut work = self.0.stores.read(&entry.tenant).await?;
        let user = find_user(&mut work, id).await?;
        let client = entry.clients.get(client).ok_or(Code::ClientNotFound)?;
        let verdicts = self.check_each_method(&mut work, &entry, client, &user).await?;
        let login_methods: Vec<_> = verdicts
            .iter()
            .filter(|(_, verdict)| verdict.is_ok())
            .map(|(first, _)| first.name().to_owned())
            .collect();
        let refusal = refusal_of_all(&verdicts);
        Ok(UserAccess {
            allowed: refusal.is_none(),
            login_methods,
            reason: refusal.map(|refusal| refusal.audit_reason().to_owned()),
            detail: refusal.map(|refusal| refusal.explanation_at(client)),
        })
    }
}

/// `None` if a login method is allowed. Otherwise the method that got furthest has the reason that is worth removing.
pub(super) fn refusal_of_all(verdicts: &[(FirstFactor, AccessVerdict)]) -> Option<AccessRefusal> {
    let refusals: Option<Vec<_>> =
        verdicts.iter().map(|(_, verdict)| verdict.as_ref().err().copied()).collect();
    refusals?.into_iter().max()
}
