//! The statistics of a tenant.

use hellojohn_domain::users::stats::TenantStats;

use crate::Auth;
use crate::operation::operations;
use crate::parameter::{Parameter, TENANT_ID_OR_OWN};
use crate::response::body;

const TENANT: Parameter =
    TENANT_ID_OR_OWN.about("The slug of the tenant. The default is the tenant of the token.");

operations! {
    /// Read the statistics of a tenant
    ///
    /// Users, and the logins of the last 30 days in UTC. A small tenant is counted for each request. A large tenant
    /// gets its stored figures. If they are `stale`, the request starts a new count: ask again after a few seconds.
    GetStats() = Get "/v1/admin/stats" {
        tag: "audit", plane: User, guard: Auth::READ,
        parameters: [TENANT],
        response: TenantStats,
        statuses: [
            200: body("The figures at `counted_at`. Before the first count of a large tenant, that is null and they are empty."),
        ],
        codes: [InvalidSlug, TenantNotFound, TenantDbError],
    }
}
