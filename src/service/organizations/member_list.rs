//! A page of an organization's members, as administrators and owners read it.

use hellojohn_api::operations::organizations::OrganizationMemberBody;
use hellojohn_control::documents::Tenant;
use hellojohn_domain::organizations::OrganizationId;
use hellojohn_store::UnitOfWork;
use hellojohn_store::pg::organizations::member_list::MemberCursor;
use hellojohn_store::pg::organizations::members::OrganizationMemberQuery;

use super::administration::member_body;
use super::organization_settings;
use crate::Result;

/// A page of organizations or of members.
#[derive(Debug)]
pub struct FoundPage<T, Cursor> {
    pub items: Vec<T>,
    /// `None` on the last page.
    pub next: Option<Cursor>,
    /// The items of all pages, if the query asks for them.
    pub total: Option<u64>,
}

/// The caller has checked the right to list these members.
pub(super) async fn read_members(
    work: &mut UnitOfWork,
    tenant: &Tenant,
    id: OrganizationId,
    search: &OrganizationMemberQuery,
    after: Option<&MemberCursor>,
    limit: usize,
) -> Result<FoundPage<OrganizationMemberBody, MemberCursor>> {
    let settings = organization_settings(tenant)?;
    // A removed role is still stored, but does not count.
    if search.role.as_deref().is_some_and(|role| !settings.has_role(role)) {
        return Ok(FoundPage { items: Vec::new(), next: None, total: search.has_total.then_some(0) });
    }
    let page = Box::pin(work.organizations().list_members(tenant, id, search, after, limit)).await?;
    let total = match (search.has_total, after, &page.stopped_at) {
        (false, _, _) => None,
        (true, None, None) => Some(page.found.len() as u64),
        (true, _, _) => Box::pin(work.organizations().count_found_members(tenant, id, search)).await?,
    };
    let items = page.found.iter().map(|row| member_body(settings, &row.member, &row.user)).collect();
    Ok(FoundPage { items, next: page.stopped_at, total })
}
