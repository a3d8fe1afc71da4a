//! Read the security events of one account. Support may do that, and may read nothing else of the audit.

use hellojohn_control::Slug;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_store::pg::audit::{AuditCursor, AuditQuery, AuditRow};
use hellojohn_store::pg::scan::ScanResult;

use super::UserService;
use crate::Result;
use crate::audit::{AccountAction, AdminAction, Administrator, AuditSearch, TenantName};

impl UserService {
    /// At most `limit` events after `after`, newest first. `stopped_at` is set if there may be more.
    ///
    /// # Errors
    /// `tenant_not_found`, `user_not_found`, `storage_unavailable`.
    pub async fn list_history_of_user(
        &self,
        by: &Administrator,
        tenant: &Slug,
        id: UserId,
        after: Option<AuditCursor>,
        limit: usize,
    ) -> Result<ScanResult<AuditRow, AuditCursor>> {
        self.read_user(by, tenant, id).await?;
        let (target, actor) = (id.to_string(), format!("{tenant}/{id}"));
        let search = AuditSearch {
            tenant: Some(TenantName::Tenant(tenant.clone())),
            user: Some(target.clone()),
            query: AuditQuery { hides_routine: true, is_quick: true, ..AuditQuery::default() },
            ..AuditSearch::default()
        };
        let mut page = Box::pin(self.0.stores.events(&by.rights, search, after, limit + 1)).await?;
        if page.found.len() > limit {
            page.found.truncate(limit);
            page.stopped_at = page.found.last().map(AuditRow::cursor);
        }
        page.found.retain(|event| is_about_account(event, &target));
        for event in
            page.found.iter_mut().filter(|event| event.actor.as_ref().is_some_and(|own| *own != actor))
        {
            (event.ip, event.user_agent) = (None, None);
        }
        Ok(page)
    }
}

/// The search also finds what the user did as an administrator. Some actions have one name for users and administrators.
fn is_about_account(event: &AuditRow, id: &str) -> bool {
    let is_of_users = AccountAction::ALL.iter().any(|action| action.as_str() == event.action);
    let is_of_administrators = AdminAction::ALL.iter().any(|action| action.as_str() == event.action);
    if is_of_administrators { event.target.as_deref() == Some(id) } else { is_of_users }
}
