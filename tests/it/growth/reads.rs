//! Visits every GET route of the API, the hosted pages and the console, and every filter of the admin API.

use std::collections::BTreeSet;

use axum::Router;
use axum::body::Body;
use axum::http::Request;
use hellojohn_http::{Auth, Verb};
use serde_json::Value;

use super::counts::VisitMeter;
use super::installation::{AgedInstallation, SCIM_TOKEN, VETERAN};
use super::{Visits, describe_failure, matches_pattern};
use crate::console::CONSOLE;
use crate::oauth::encoded;
use crate::openapi::description::{DESCRIBED, Found};
use crate::world::answer::send_unchecked;
use crate::world::page_browser::PageBrowser;
use crate::world::{World, call};

/// Routes that show no data of many users, and need more than a URL to succeed.
const NOT_VISITED: &[(&str, &[&str])] = &[
    (
        "it is served from memory, or describes the node",
        &[
            "/.well-known/*",
            "/t/{slug}/.well-known/*",
            "/openapi.json",
            "/docs",
            "/metrics",
            "/readyz",
            "console /mail",
            "console /cluster/do/{id}",
        ],
    ),
    (
        "it redirects",
        &[
            "/",
            "/t/{slug}",
            "console /",
            "console /tenants/{slug}/providers",
            "console /tenants/{slug}/companies*",
        ],
    ),
    (
        "it is a step of one login",
        &[
            "/t/{slug}/login/console",
            "/t/{slug}/code",
            "/t/{slug}/mfa",
            "/t/{slug}/password",
            "/t/{slug}/terms",
            "/t/{slug}/consent",
            "/t/{slug}/impersonate",
            "/t/{slug}/register",
            "/t/{slug}/account/denied",
            "/t/{slug}/account/join",
            "/t/{slug}/oauth2/*",
            "/t/{slug}/saml/*",
            "/t/{slug}/v1/auth/social/*",
            "/v1/auth/social/*",
            "console /login",
            "console /callback",
            "console /tenants/{slug}/applications/{id}/try",
        ],
    ),
    (
        "it belongs to one mailed link",
        &[
            "/t/{slug}/forgot",
            "/t/{slug}/reset",
            "/t/{slug}/recover",
            "/t/{slug}/join",
            "/t/{slug}/verify-email",
            "/v1/auth/verify-email",
        ],
    ),
    (
        "it belongs to one credential or picture of one user",
        &[
            "/t/{slug}/account/email",
            "/t/{slug}/account/mfa",
            "/t/{slug}/account/passkeys",
            "/t/{slug}/account/phone",
            "/t/{slug}/account/picture",
            "/t/{slug}/pictures/{id}",
        ],
    ),
    ("it is a form for one role of one user", &["console /tenants/{slug}/people/{id}/expiry"]),
    ("it is a form for the settings of one source", &["/t/{slug}/setup"]),
    (
        "it belongs to one action, and names a fixed number of its users",
        &["/v1/admin/users/bulk/{action_id}", "console /tenants/{slug}/cancel-action"],
    ),
    ("it is a step of one logout", &["/t/{slug}/logged-out"]),
    ("it is a WebSocket", &["/v1/me/events"]),
    (
        "it has the handler of a route that is visited",
        &["/t/{slug}/scim/v2/{endpoint}/*", "/t/{slug}/scim/v2//*"],
    ),
];

/// The value of a parameter in a path, by the segment before it. The test replaces the words in capitals.
const PATH_VALUES: &[(&str, &[&str])] = &[
    ("acme", &["t", "tenants"]),
    ("USER", &["users", "by-user", "people", "members"]),
    ("web", &["clients", "applications"]),
    ("corp", &["{kind}", "sources", "providers", "directories", "scim", "setup_links"]),
    ("large", &["organizations"]),
    ("half", &["groups"]),
    ("editor", &["roles"]),
    ("CHANGE", &["changes"]),
    ("scimSources", &["settings"]),
    ("crm", &["webhooks"]),
    ("email", &["scopes"]),
    ("wiki", &["apis"]),
    ("department", &["attributes"]),
    ("user", &["pick"]),
    ("gitea", &["connect"]),
    ("delete_group", &["do"]),
    ("Users", &["v2"]),
];

/// Values of filters. The others take their example from the OpenAPI description, and are left out without one.
const FILTER_VALUES: &[(&str, &[&str])] = &[
    ("USER", &["user", "user_id", "target"]),
    ("acme/USER", &["actor"]),
    (VETERAN, &["email"]),
    ("ORGANIZATION", &["organization"]),
    ("large", &["slug"]),
    ("large.example", &["domain"]),
    ("half", &["group", "member_of"]),
    ("E1", &["custom.NAME"]),
    ("true", &["active_only"]),
    ("2000-01-01T00:00:00Z", &["from", "last_login_after"]),
    ("2100-01-01T00:00:00Z", &["to", "last_login_before", "created_before", "inactive_since"]),
];

/// These select no rows.
const NO_FILTERS: [&str; 4] = ["tenant_id", "consistency", "limit", "after"];

/// What a route needs in its query, beside the tenant.
const NEEDED_QUERIES: &[(&str, &str)] = &[
    ("/v1/auth/challenge", "action=login"),
    ("/v1/admin/users/by-username", "username=veteran"),
    ("/v1/admin/users/{user_id}/access", "client_id=web"),
    ("/v1/admin/users/{user_id}/claims", "client_id=web"),
    ("console /tenants/{slug}/do/{id}", "of=half"),
    ("console /tenants/{slug}/applications/{id}/preview", "user=aged0000001@large.example"),
];

/// Downloads, tabs and searches that no description lists.
const MORE_QUERIES: &[(&str, &[&str])] = &[
    (
        "/v1/admin/users",
        &[
            "q=aged",
            "search=aged",
            "search=aged0000001",
            "sort=name_asc",
            "sort=email_desc",
            "sort=last_login_desc",
            "source=provider:corp",
            "mfa=true",
        ],
    ),
    ("console /audit", &["user=USER"]),
    ("/t/{slug}/account/keys", &["of=large"]),
    ("/t/{slug}/account/organization", &["organization=large&format=csv", "tab=invitations", "tab=settings"]),
    ("console /tenants/{slug}/organizations", &["format=csv"]),
    (
        "console /tenants/{slug}/organizations/{id}",
        &["format=csv", "tab=invitations", "tab=connections", "tab=keys", "tab=settings"],
    ),
    ("console /search", &["q=aged0000001"]),
    ("console /audit/download", &["user=USER&format=csv"]),
    ("console /tenants/{slug}/people", &["q=aged", "role=half", "format=csv"]),
    ("console /tenants/{slug}/people/{id}", &["tab=access", "tab=security", "tab=history"]),
    ("console /tenants/{slug}/people/{id}/applications", &["format=csv"]),
    ("console /tenants/{slug}/people/{id}/receipt", &["format=csv"]),
    ("console /tenants/{slug}/applications/{id}/users", &["format=csv", "sort=last_used_at_asc"]),
];

/// Other values for the parameters of a path. Each is visited as a route of its own.
const MORE_PATHS: [(&str, Auth); 2] = [
    ("/t/acme/scim/v2/Groups", Auth::ScimSource),
    ("/v1/admin/tenants/acme/clients/wiki/users", Auth::Admin),
];

/// The administrator, the first user and the SCIM source.
struct RouteVisitor<'a> {
    world: &'a World,
    console: Router,
    console_cookies: String,
    user_cookies: String,
    user_token: String,
    replacements: [(&'static str, String); 3],
}

/// The routes of the console begin with `console `. A route that also exists below `/t/{slug}` is listed only there.
fn list_get_routes() -> Vec<(String, Auth)> {
    let (public, console) = (hellojohn::boot::surface(), hellojohn_console::surface());
    let paths: BTreeSet<&str> = public.routes().map(|route| route.path).collect();
    let public =
        public.routes().filter(|route| !paths.contains(format!("/t/{{slug}}{}", route.path).as_str()));
    let all = public.map(|route| ("", route)).chain(console.routes().map(|route| ("console ", route)));
    all.filter(|(_, route)| route.verb == Verb::Get)
        .map(|(listener, route)| (format!("{listener}{}", route.path), route.auth))
        .collect()
}

fn find_value(values: &[(&'static str, &[&str])], name: &str) -> Option<&'static str> {
    values.iter().find(|(_, names)| names.contains(&name)).map(|(value, _)| *value)
}

/// A parameter without a value gets its own name.
fn fill_path(route: &str) -> String {
    let segments: Vec<&str> = route.trim_start_matches("console ").split('/').collect();
    let mut path = String::new();
    for pair in segments.windows(2) {
        let value = find_value(PATH_VALUES, pair[0]).filter(|_| pair[1].starts_with('{'));
        path.push('/');
        path.push_str(value.unwrap_or_else(|| pair[1].trim_matches(['{', '}'])));
    }
    path.replace("/web/provisioning", "/wiki/provisioning")
}

/// The parameters of the query, if the route is in the OpenAPI description.
fn describe_query(route: &str) -> Vec<&'static Value> {
    let Found::Operation(operation) = DESCRIBED.find("GET", route) else { return Vec::new() };
    DESCRIBED.parameters(&operation).into_iter().filter(|parameter| parameter["in"] == "query").collect()
}

/// The name and the query of each visit of a route.
fn list_queries(route: &str) -> Vec<(String, String)> {
    let parameters = describe_query(route);
    let mut queries = vec![(route.to_owned(), String::new())];
    for parameter in parameters.iter().filter(|_| route.starts_with("/v1/admin")) {
        let name = parameter["name"].as_str().unwrap();
        let example = parameter
            .get("example")
            .map(|value| value.as_str().map_or_else(|| value.to_string(), str::to_owned));
        let value = find_value(FILTER_VALUES, name).map(str::to_owned).or(example);
        if let Some(value) = value.filter(|_| parameter["required"] != true && !NO_FILTERS.contains(&name)) {
            let sent = name.replace("NAME", "employee");
            queries.push((format!("{route}?{name}"), encoded(&[(sent.as_str(), value.as_str())])));
        }
    }
    for (_, more) in MORE_QUERIES.iter().filter(|(known, _)| *known == route) {
        queries.extend(more.iter().map(|query| (format!("{route}?{query}"), (*query).to_owned())));
    }
    let takes_tenant = parameters.iter().any(|parameter| parameter["name"] == "tenant_id")
        || (route.starts_with("console ") && !route.starts_with("console /tenants"));
    let tenant = if takes_tenant { "tenant_id=acme" } else { "" };
    let needed = NEEDED_QUERIES.iter().find(|(known, _)| *known == route).map_or("", |(_, query)| *query);
    for (_, query) in &mut queries {
        let parts: Vec<&str> =
            [tenant, needed, query.as_str()].into_iter().filter(|part| !part.is_empty()).collect();
        *query = parts.join("&");
    }
    queries
}

fn join_cookies(browser: &PageBrowser<'_>) -> String {
    browser.jar.iter().map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join("; ")
}

impl<'a> RouteVisitor<'a> {
    async fn log_in(installation: &'a mut AgedInstallation) -> Self {
        let user = installation.read_text("SELECT pg_temp.aged_id('user', 1)::text").await;
        let organization = installation.read_text("SELECT pg_temp.aged_id('organization', 0)::text").await;
        installation
            .execute("UPDATE users SET username = 'veteran' WHERE id = pg_temp.aged_id('user', 1)")
            .await;
        let world = &installation.world;
        let changes = world.get("/v1/admin/changes?tenant_id=acme", &world.root()).await.json();
        let (administrator, _) = Box::pin(world.in_console("local", "root@example.com")).await;
        let mut browser = world.visitor();
        Box::pin(browser.sit(VETERAN)).await;
        Self {
            world,
            console_cookies: join_cookies(&administrator),
            console: administrator.console.unwrap(),
            user_cookies: join_cookies(&browser),
            user_token: world.login("acme", VETERAN).await.access,
            replacements: [
                ("USER", user),
                ("ORGANIZATION", format!("org_{}", organization.replace('-', ""))),
                ("CHANGE", changes["items"][0]["id"].to_string().replace('"', "")),
            ],
        }
    }

    fn prepare(&self, route: &str, auth: Auth, query: &str) -> (&Router, Request<Body>) {
        let mut target = format!("{}?{query}", fill_path(route));
        for (word, value) in &self.replacements {
            target = target.replace(*word, value);
        }
        let bearer = match auth {
            Auth::Admin | Auth::TenantAdmin(_) => Some(self.world.root()),
            Auth::ScimSource => Some(SCIM_TOKEN.to_owned()),
            Auth::User | Auth::Owner | Auth::Member => Some(self.user_token.clone()),
            _ => route.ends_with("/userinfo").then(|| self.user_token.clone()),
        };
        let mut request = call("GET", target.trim_end_matches('?'), bearer.as_deref(), "");
        let headers = request.headers_mut();
        if route.starts_with("console ") {
            headers.insert("host", CONSOLE.trim_start_matches("https://").parse().unwrap());
            headers.insert("cookie", self.console_cookies.parse().unwrap());
            return (&self.console, request);
        }
        headers.insert("cookie", self.user_cookies.parse().unwrap());
        (&self.world.router, request)
    }
}

pub(super) async fn visit_routes(installation: &mut AgedInstallation, visits: &mut Visits) {
    let visitor = Box::pin(RouteVisitor::log_in(installation)).await;
    let mut routes = list_get_routes();
    routes.retain(|(route, _)| {
        !NOT_VISITED.iter().flat_map(|(_, patterns)| *patterns).any(|pattern| matches_pattern(pattern, route))
    });
    routes.extend(MORE_PATHS.map(|(path, auth)| (path.to_owned(), auth)));
    for (route, auth) in routes {
        for (name, query) in list_queries(&route) {
            let (router, request) = visitor.prepare(&route, auth, &query);
            let meter = VisitMeter::start(&visitor.world.db);
            let answer = Box::pin(send_unchecked(router, request)).await;
            visits.insert(name, meter.end(describe_failure(&answer)));
        }
    }
}

#[test]
fn every_listed_route_exists() {
    let routes = list_get_routes();
    let mut unknown: Vec<&str> = NOT_VISITED.iter().flat_map(|(_, patterns)| *patterns).copied().collect();
    unknown.extend(NEEDED_QUERIES.iter().map(|(route, _)| *route));
    unknown.extend(MORE_QUERIES.iter().map(|(route, _)| *route));
    unknown.retain(|pattern| !routes.iter().any(|(route, _)| matches_pattern(pattern, route)));
    assert_eq!(unknown, [""; 0]);
}
