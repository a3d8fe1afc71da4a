//! Turns the email addresses and user ids in a search into the actors and targets that rows have.

use std::collections::BTreeSet;

use hellojohn_control::{Slug, Timestamp};
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_store::UnitOfWork;
use hellojohn_store::pg::audit::AuditQuery;

use super::{AuditSearch, TenantName};
use crate::user_store::UserStores;
use crate::{AdminRights, Code, Error, Result};

impl UserStores {
    /// Lets the user's present email address find the audit rows after the user has lost it at `until`.
    pub(crate) async fn keep_email_searchable(
        &self,
        work: &mut UnitOfWork,
        tenant: &Slug,
        user: &User,
        until: Timestamp,
    ) -> Result<()> {
        let hashes = self.email_hashes(tenant, &user.email);
        let hash =
            hashes.first().ok_or_else(|| Error::internal("no key for the hash of an email address"))?;
        Ok(Box::pin(work.audit().note_former_email(hash, user.id, until)).await?)
    }

    /// The queries whose events together answer the search.
    pub(super) async fn queries_of_search(
        &self,
        rights: &AdminRights,
        search: &AuditSearch,
    ) -> Result<Vec<AuditQuery>> {
        let AuditSearch { query, user, .. } = search;
        // The texts also count as they are, because the name of a client or an operator can look like an email address.
        let mut actors = BTreeSet::from([query.actor.clone()]);
        for (tenant, id) in self.find_named_users(rights, search, query.actor.as_deref()).await? {
            actors.insert(Some(format!("{tenant}/{id}")));
        }
        let mut targets = BTreeSet::from([query.target.clone()]);
        for (_, id) in self.find_named_users(rights, search, query.target.as_deref()).await? {
            targets.insert(Some(id.to_string()));
        }
        let users = self.find_named_users(rights, search, user.as_deref()).await?;
        if user.is_some() && users.is_empty() && search.tenant.is_none() {
            return Err(Error::bad_input(
                Code::InvalidParameter,
                "user names no administrator: add the user's tenant as tenant_id",
            ));
        }
        let mut pairs = BTreeSet::new();
        for (actor, target) in
            actors.iter().flat_map(|actor| targets.iter().map(move |target| (actor, target)))
        {
            if user.is_none() {
                pairs.insert((actor.clone(), target.clone()));
            }
            for (tenant, id) in &users {
                let (by, about) = (Some(format!("{tenant}/{id}")), Some(id.to_string()));
                if actor.is_none() || *actor == by {
                    pairs.insert((by, target.clone()));
                }
                if target.is_none() || *target == about {
                    pairs.insert((actor.clone(), about));
                }
            }
        }
        Ok(pairs.into_iter().map(|(actor, target)| AuditQuery { actor, target, ..query.clone() }).collect())
    }

    /// The users whom an id or a present or former email address can mean, in the tenants that the caller may read.
    async fn find_named_users(
        &self,
        rights: &AdminRights,
        search: &AuditSearch,
        text: Option<&str>,
    ) -> Result<Vec<(Slug, UserId)>> {
        let Some(text) = text else { return Ok(Vec::new()) };
        let mut tenants = BTreeSet::from_iter(search.admin_tenants.clone());
        if let Some(TenantName::Tenant(slug)) = &search.tenant {
            tenants.insert(slug.clone());
        }
        let (view, mut users) = (self.view(), Vec::new());
        for tenant in tenants {
            if let Ok(id) = text.parse::<UserId>() {
                users.push((tenant, id));
            } else if let (Ok(email), Ok(entry)) = (Email::parse(text), rights.tenant(&view, &tenant)) {
                let mut work = self.read(&entry.tenant).await?;
                let mut ids = work.audit().former_holders(self.email_hashes(&tenant, &email)).await?;
                ids.extend(work.users().find_by_email(&email).await?.map(|user| user.id));
                users.extend(ids.into_iter().map(|id| (tenant.clone(), id)));
            }
        }
        Ok(users)
    }
}
