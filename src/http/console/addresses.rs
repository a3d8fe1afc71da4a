//! The e-mail addresses of the people that events and changes name. The audit itself keeps ids only.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::StreamExt as _;
use hellojohn_control::Slug;
use hellojohn_domain::user::UserId;
use serde_json::Value;

use super::api::text_at;
use super::visit::Visit;

/// Tenants that are asked at the same time.
const AT_ONCE: usize = 4;
/// After this time the page shows ids, because a tenant's own database may not answer.
const PATIENCE: Duration = Duration::from_millis(500);

/// Addresses by `tenant/id`, of those actors and targets that the visitor may see.
pub(super) async fn addresses(visit: &Visit, events: &[Value]) -> BTreeMap<String, String> {
    let mut wanted: BTreeMap<Slug, Vec<UserId>> = BTreeMap::new();
    for event in events {
        let target = (text_at(event, "/tenant_id"), text_at(event, "/target"));
        for (tenant, id) in text_at(event, "/actor").split_once('/').into_iter().chain([target]) {
            if let (Ok(tenant), Ok(id)) = (Slug::parse(tenant), id.parse()) {
                wanted.entry(tenant).or_default().push(id);
            }
        }
    }
    let of_tenant = |(tenant, ids): (Slug, Vec<UserId>)| async move {
        let found = visit.app().people.addresses(visit.rights(), &tenant, &ids).await.unwrap_or_default();
        found.into_iter().map(|(id, email)| (format!("{tenant}/{id}"), email)).collect::<Vec<_>>()
    };
    let asked = futures::stream::iter(wanted).map(of_tenant).buffer_unordered(AT_ONCE);
    asked.take_until(tokio::time::sleep(PATIENCE)).concat().await.into_iter().collect()
}
