//! The list of an organization's members. With words or an order, it is a search for users.

use std::collections::HashMap;
use std::fmt;
use std::str::FromStr;

use hellojohn_control::documents::Tenant;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::organizations::{OrganizationId, OrganizationMember};
use sqlx::query_as;
use uuid::Uuid;

use super::members::{MemberWithUser, OrganizationMemberQuery, member_columns};
use super::{OfDomain, OrganizationRows};
use crate::error::StoreError;
use crate::pg::scan::ScanResult;
use crate::pg::statement::statement;
use crate::pg::users::criteria::UserCriterion;
use crate::pg::users::search::{FoundUser, InvalidUserCursor, UserCursor, UserQuery};
use crate::pg::users::sorting::UserOrder;

const AMONG: &str = concat!(
    "SELECT ",
    member_columns!(),
    " FROM unnest($3::uuid[]) wanted, LATERAL (SELECT * FROM organization_members WHERE tenant = $1 \
        AND organization_id = $2 AND user_id BETWEEN wanted AND wanted ORDER BY user_id LIMIT 1) m"
);

/// A place in a list of members.
#[derive(Debug, Clone)]
pub enum MemberCursor {
    Id(UserId),
    Sorted(UserCursor),
}

impl fmt::Display for MemberCursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Id(id) => write!(f, "{id}"),
            Self::Sorted(place) => write!(f, "{place}"),
        }
    }
}

impl FromStr for MemberCursor {
    type Err = InvalidUserCursor;

    fn from_str(text: &str) -> Result<Self, InvalidUserCursor> {
        text.parse().map(Self::Id).or_else(|_| text.parse().map(Self::Sorted))
    }
}

impl OrganizationMemberQuery {
    fn to_user_query(&self, organization: OrganizationId) -> UserQuery {
        let criteria = [
            Some(UserCriterion::Organization(organization)),
            self.role.clone().map(UserCriterion::OrganizationRole),
            self.email.clone().map(UserCriterion::Email),
            (!self.text.is_empty()).then(|| UserCriterion::Contains(self.text.clone())),
            (!self.words.is_empty()).then(|| UserCriterion::ShownWords(self.words.clone())),
        ];
        let order = self.order.or((!self.words.is_empty()).then_some(UserOrder::NameAscending));
        UserQuery { criteria: criteria.into_iter().flatten().collect(), order, ..UserQuery::default() }
    }
}

impl OrganizationRows<'_> {
    /// At most `limit` members after `after`. The result has a cursor if more of them match.
    pub async fn list_members(
        &mut self,
        tenant: &Tenant,
        organization: OrganizationId,
        search: &OrganizationMemberQuery,
        after: Option<&MemberCursor>,
        limit: usize,
    ) -> Result<ScanResult<MemberWithUser, MemberCursor>, StoreError> {
        let (id, place) = match after {
            Some(MemberCursor::Id(id)) => (Some(*id), None),
            Some(MemberCursor::Sorted(place)) => (None, Some(place)),
            None => (None, None),
        };
        let query = search.to_user_query(organization);
        if query.order.is_none() {
            let rows = self.search_members(organization, search, id, limit + 1).await?;
            return Ok(ScanResult::cut(rows, limit, |last| MemberCursor::Id(last.user.id)));
        }
        let users = self.0.user_search().page(tenant, &query, place, limit + 1).await?.found;
        let ScanResult { found, stopped_at } =
            ScanResult::cut(users, limit, |last| MemberCursor::Sorted(last.place.clone()));
        let ids: Vec<Uuid> = found.iter().map(|one| one.user.id.0).collect();
        let rows: Vec<OfDomain<OrganizationMember>> = statement!(
            self.0,
            "organization_members.among",
            query_as(AMONG),
            [organization.0, ids],
            fetch_all
        )?;
        let mut members: HashMap<Uuid, OrganizationMember> =
            rows.into_iter().map(|OfDomain(member)| (member.user_id.0, member)).collect();
        let with_member =
            |FoundUser { user, .. }| Some(MemberWithUser { member: members.remove(&user.id.0)?, user });
        Ok(ScanResult { found: found.into_iter().filter_map(with_member).collect(), stopped_at })
    }

    /// The number of members that match. `None` if words find too many to count them quickly.
    pub async fn count_found_members(
        &mut self,
        tenant: &Tenant,
        organization: OrganizationId,
        search: &OrganizationMemberQuery,
    ) -> Result<Option<u64>, StoreError> {
        let query = UserQuery { is_quick: !search.words.is_empty(), ..search.to_user_query(organization) };
        self.0.user_search().count(tenant, &query).await
    }
}
