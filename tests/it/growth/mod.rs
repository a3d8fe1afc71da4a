//! An old, large tenant costs what a small one does. Every route, bulk change and job is counted at two sizes.

mod changes;
mod counts;
mod installation;
mod long_lists;
mod reads;
mod round_trips;

use std::collections::BTreeMap;

use self::counts::VisitCounts;
use self::installation::AgedInstallation;
use crate::world::TestAnswer;

/// The visits whose statements and rows may grow in proportion to the tenant. Their memory and their transactions may not.
const MAY_GROW: &[(&str, &[&str])] = &[
    (
        "it changes rows of many users, in portions",
        &[
            "narrow a client",
            "rename the large group",
            "delete the large group",
            "revoke the tokens of a client",
            "disable a client",
            "change many users",
            "suspend the tenant",
            "disable the large organization",
            "delete the large organization",
            "job events",
            "job expiry",
            "job sweep",
        ],
    ),
    (
        "it goes through the sessions that it reopens, in portions, so that none revives",
        &["widen a client", "open a client to all", "resume the tenant"],
    ),
    (
        "it compares the members of SCIM groups with their roles, once a minute",
        &["job scim", "idle job scim"],
    ),
    (
        "it decides for every user who may have access",
        &[
            "predict a change",
            "/v1/admin/tenants/{slug}/clients/{client_id}/users",
            "/v1/admin/tenants/{slug}/clients/{client_id}/users?total",
            "/v1/admin/tenants/acme/clients/wiki/users",
            "/v1/admin/tenants/acme/clients/wiki/users?search",
            "/v1/admin/tenants/acme/clients/wiki/users?total",
            "/v1/admin/tenants/{slug}/clients/{client_id}/provisioning/plan*",
            "console /tenants/{slug}/access-review",
            "console /tenants/{slug}/applications/{id}/access",
            "console /tenants/{slug}/applications/{id}/users*",
            "console /tenants/{slug}/applications/{id}/provisioning",
        ],
    ),
    ("it is a download of up to 10,000 rows", &["console /audit/download"]),
    (
        "the response has an exact total, or all members of a group",
        &[
            "/v1/admin/users?total",
            "/v1/admin/organizations?total",
            "/v1/admin/organizations?summary",
            "/v1/admin/organizations/{organization}/members?total",
            "console /tenants/{slug}/organizations?format=csv",
            "console /tenants/{slug}/organizations/{id}",
            "console /tenants/{slug}/organizations/{id}?format=csv",
            "/t/{slug}/account/organization",
            "/t/{slug}/account/organization?organization=large&format=csv",
            "console /tenants/{slug}/people",
            "console /tenants/{slug}/people?*",
            "console /tenants/{slug}/groups/{id}",
            "/t/{slug}/scim/v2/{endpoint}",
            "/t/acme/scim/v2/Groups",
            "/v1/admin/tenants/{slug}/sources/{name}",
            "console /tenants/{slug}/providers/{id}",
            "console /tenants/{slug}/scim/{id}",
            "console /tenants/{slug}/setup_links/{id}",
        ],
    ),
    (
        "it counts the holders of each role, in the console up to 1,000",
        &["/v1/admin/rbac/roles", "/v1/admin/rbac/roles?count_up_to", "console /tenants/{slug}/groups"],
    ),
    (
        "the statistics of up to 5,000 users are counted for each request",
        &["/v1/admin/stats", "console /tenants/{slug}/overview", "console /tenants/{slug}/mfa"],
    ),
    (
        "a quick search reads a few thousand rows",
        &["console /tenants/{slug}/organizations", "/v1/admin/organizations/{organization}/members?search"],
    ),
    (
        "no index serves this filter or order",
        &[
            "/v1/admin/audit?reason",
            "/v1/admin/organizations?q",
            "/v1/admin/organizations?search",
            "console /search?q=aged0000001",
            "/v1/admin/organizations?sort",
            "/v1/admin/organizations/{organization}/members?q",
            "/v1/admin/users?origin",
            "/v1/admin/users?sort=last_login_desc",
        ],
    ),
];

const SIZES: [i32; 2] = [200, 2000];

/// The largest portion of the product has 1,000 rows.
const MAX_PORTION: u64 = 1200;

/// The allocator keeps some freed memory, so the peak is a coarse measure.
const SPARE_KILOBYTES: u64 = 16 * 1024;

type Visits = BTreeMap<String, VisitCounts>;

/// A `*` at the end stands for any text.
fn matches_pattern(pattern: &str, name: &str) -> bool {
    pattern.strip_suffix('*').map_or(pattern == name, |start| name.starts_with(start))
}

fn describe_failure(answer: &TestAnswer) -> Option<String> {
    let is_failure = !answer.status.is_success();
    is_failure.then(|| format!("{} {:.300}", answer.status, answer.text().replace('\n', " ")))
}

async fn visit_everything(users: i32) -> Visits {
    let mut installation = Box::pin(AgedInstallation::new(users)).await;
    // The jobs catch up with the fixture, as they would have while the tenant grew.
    Box::pin(changes::visit_jobs(&installation, "first", &mut Visits::new())).await;
    let mut visits = Visits::new();
    Box::pin(changes::visit_jobs(&installation, "idle job", &mut visits)).await;
    Box::pin(reads::visit_routes(&mut installation, &mut visits)).await;
    Box::pin(changes::visit_changes(&mut installation, &mut visits)).await;
    Box::pin(changes::expire_rows(&mut installation)).await;
    Box::pin(changes::visit_jobs(&installation, "job", &mut visits)).await;
    Box::pin(installation.world.end()).await;
    visits
}

/// The tenant is ten times as large. The limits leave room for a page that was not full, for another plan, and for a second
/// pass after the first page. Quadratic work grows a hundredfold.
fn find_faults(small: &VisitCounts, large: &VisitCounts, may_grow: bool) -> Vec<&'static str> {
    let checks = if may_grow {
        [
            ("statements grow faster than the tenant", large.statements > small.statements * 30),
            ("rows grow faster than the tenant", large.rows > small.rows * 30),
        ]
    } else {
        [
            ("statements grow", large.statements > small.statements * 3 / 2 + 5),
            ("rows grow", large.rows > small.rows * 3 + 100),
        ]
    };
    // Far below the limits, so that no visit is both needed in the list and refused there.
    let is_flat = large.statements <= small.statements && large.rows <= small.rows * 11 / 10;
    let others = [
        ("it fails", small.failure.is_some() || large.failure.is_some()),
        ("a transaction exceeds a portion", large.portion > MAX_PORTION),
        ("memory grows", large.kilobytes > small.kilobytes * 2 + SPARE_KILOBYTES),
        ("nothing grows, so take it out of MAY_GROW", may_grow && is_flat),
    ];
    checks.into_iter().chain(others).filter_map(|(fault, is_found)| is_found.then_some(fault)).collect()
}

fn format_row(name: &str, small: &VisitCounts, large: &VisitCounts) -> String {
    let pair = |count: fn(&VisitCounts) -> u64| format!("{:>6} {:>7}", count(small), count(large));
    format!(
        "{} | {} | {} | {} | {name}",
        pair(|counts| counts.statements),
        pair(|counts| counts.rows),
        pair(|counts| counts.portion),
        pair(|counts| counts.kilobytes),
    )
}

#[tokio::test]
async fn a_count_grows_with_the_tenant_only_where_the_list_says_why() {
    const HEAD: &str = "    statements |           rows |        portion |      kilobytes | visit";
    let small = Box::pin(visit_everything(SIZES[0])).await;
    let large = Box::pin(visit_everything(SIZES[1])).await;
    let patterns: Vec<&str> = MAY_GROW.iter().flat_map(|(_, patterns)| *patterns).copied().collect();
    let mut offenders = Vec::new();
    println!("{HEAD}");
    for (name, large) in &large {
        let small = &small[name];
        let row = format_row(name, small, large);
        println!("{row}");
        let faults = find_faults(small, large, patterns.iter().any(|pattern| matches_pattern(pattern, name)));
        if !faults.is_empty() {
            let detail = large.failure.as_ref().or(small.failure.as_ref()).unwrap_or(&large.heaviest);
            offenders.push(format!("{row}\n    {}\n    {detail}", faults.join("; ")));
        }
    }
    for pattern in patterns {
        if !large.keys().any(|name| matches_pattern(pattern, name)) {
            offenders.push(format!("MAY_GROW has {pattern}, which is no visit"));
        }
    }
    assert!(offenders.is_empty(), "at {SIZES:?} users:\n{HEAD}\n{}", offenders.join("\n"));
}
