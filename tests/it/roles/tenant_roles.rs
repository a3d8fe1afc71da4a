//! The roles that administer one tenant: what each may do, and that none reaches further.

use std::time::Duration;

use hellojohn::boot::surface;
use hellojohn_http::RouteSpec;
use serde_json::{Value, json};

use crate::api::admin::minted;
use crate::harness::stand_ins::smtp::SmtpSink;
use crate::oauth::{ASK, basic, with};
use crate::world::answer::send_unchecked;
use crate::world::mailing::Mailing;
use crate::world::{PASSWORD, TestAnswer, TokenPair, World, call, text_of};

pub(crate) const ADMIN: &str = "sys:tenant-admin";
pub(crate) const USERS: &str = "sys:tenant-users";
pub(crate) const SUPPORT: &str = "sys:tenant-support";
pub(crate) const AUDITOR: &str = "sys:tenant-auditor";
pub(crate) const IMPERSONATOR: &str = "sys:tenant-impersonator";
const ACME: &str = "/v1/admin/tenants/acme";
const NOBODY: &str = "6f1c2a54-0000-4000-8000-000000000001";

/// Every route that a tenant role may call, and which: A for admin, S for support, R for the auditor who reads.
/// U is `sys:tenant-users`, which also has every route of S.
/// A GET that is not listed must have the roles of the nearest path above it.
const ALLOWED: &str = "
    ASR GET /v1/admin/ping
    ASR POST /v1/admin/explain
    AR GET /v1/admin/tenants
    AR GET /v1/admin/tenants/{slug}
    A PUT /v1/admin/tenants/{slug}
    - GET /v1/admin/tenants/{slug}/move
    AR GET /v1/admin/tenants/{slug}/clients
    AR GET /v1/admin/tenants/{slug}/clients/{client_id}
    A PUT /v1/admin/tenants/{slug}/clients/{client_id}
    A DELETE /v1/admin/tenants/{slug}/clients/{client_id}
    A POST /v1/admin/tenants/{slug}/clients/{client_id}/secret
    A POST /v1/admin/tenants/{slug}/clients/{client_id}/revoke
    A POST /v1/admin/tenants/{slug}/clients/{client_id}/used-uris/adopt
    AR GET /v1/admin/tenants/{slug}/scopes
    A PUT /v1/admin/tenants/{slug}/scopes
    AR GET /v1/admin/tenants/{slug}/export
    A POST /v1/admin/plan
    A POST /v1/admin/tenants/{slug}/apply
    AR GET /v1/admin/tenants/{slug}/sources/{name}
    A PUT /v1/admin/tenants/{slug}/settings/{kind}/{name}
    A DELETE /v1/admin/tenants/{slug}/settings/{kind}/{name}
    A POST /v1/admin/tenants/{slug}/user-store/backgrounds
    A POST /v1/admin/tenants/{slug}/user-store/logos
    ASR GET /v1/admin/tenants/{slug}/groups
    ASR GET /v1/admin/tenants/{slug}/groups/{name}
    A PUT /v1/admin/tenants/{slug}/groups/{name}
    A DELETE /v1/admin/tenants/{slug}/groups/{name}
    A POST /v1/admin/tenants/{slug}/groups/{name}/rename
    ASR GET /v1/admin/tenants/{slug}/groups/{name}/members
    AU POST /v1/admin/tenants/{slug}/groups/{name}/members
    AR GET /v1/admin/tenants/{slug}/webhooks
    AR GET /v1/admin/tenants/{slug}/webhooks/{name}/messages
    A POST /v1/admin/tenants/{slug}/webhooks/{name}/test
    A POST /v1/admin/tenants/{slug}/webhooks/{name}/resend
    A POST /v1/admin/tenants/{slug}/webhooks/{name}/enable
    A POST /v1/admin/tenants/{slug}/clients/{client_id}/provisioning/test
    A POST /v1/admin/tenants/{slug}/clients/{client_id}/provisioning/start
    AR GET /v1/admin/tenants/{slug}/keys
    A POST /v1/admin/tenants/{slug}/keys/rotate
    AR GET /v1/admin/audit
    AUR GET /v1/admin/events
    AR GET /v1/admin/stats
    AR GET /v1/admin/changes
    AR GET /v1/admin/changes/{change_id}
    A POST /v1/admin/changes/{change_id}/revert
    ASR GET /v1/admin/users
    AU POST /v1/admin/users
    AU POST /v1/admin/users/bulk
    AU POST /v1/admin/users/bulk/{action_id}/cancel
    AU POST /v1/admin/users/import
    AU GET /v1/admin/users/export
    ASR GET /v1/admin/users/{user_id}
    AU PATCH /v1/admin/users/{user_id}
    AU DELETE /v1/admin/users/{user_id}
    AU POST /v1/admin/users/{user_id}/disable
    AU POST /v1/admin/users/{user_id}/enable
    AS POST /v1/admin/users/{user_id}/unlock
    AS POST /v1/admin/users/{user_id}/invite
    ASR GET /v1/admin/users/{user_id}/links
    AU DELETE /v1/admin/users/{user_id}/links/{link_id}
    AU GET /v1/admin/users/{user_id}/export
    ASR GET /v1/admin/users/{user_id}/mfa
    AS DELETE /v1/admin/users/{user_id}/mfa
    AS POST /v1/admin/users/{user_id}/recovery-link
    A POST /v1/admin/users/{user_id}/impersonations
    ASR GET /v1/admin/users/{user_id}/impersonations
    A DELETE /v1/admin/users/{user_id}/impersonations/{session_id}
    ASR GET /v1/admin/users/{user_id}/sessions
    AS DELETE /v1/admin/users/{user_id}/sessions
    AS DELETE /v1/admin/users/{user_id}/sessions/{session_id}
    ASR GET /v1/admin/users/{user_id}/passkeys
    AS DELETE /v1/admin/users/{user_id}/passkeys/{passkey_id}
    ASR GET /v1/admin/users/{user_id}/keys
    AS DELETE /v1/admin/users/{user_id}/keys/{key_id}
    ASR GET /v1/admin/users/{user_id}/access
    AR GET /v1/admin/users/{user_id}/claims
    AR GET /v1/admin/users/{user_id}/applications
    ASR GET /v1/admin/organizations
    A PUT /v1/admin/organizations/{organization}/domains/{domain}
    A DELETE /v1/admin/organizations/{organization}/domains/{domain}
    AU POST /v1/admin/organizations
    AU PATCH /v1/admin/organizations/{organization}
    AU DELETE /v1/admin/organizations/{organization}
    AU PUT /v1/admin/organizations/{organization}/members/{user_id}
    AU DELETE /v1/admin/organizations/{organization}/members/{user_id}
    AU POST /v1/admin/organizations/{organization}/keys
    AU DELETE /v1/admin/organizations/{organization}/keys/{key_id}
    AU POST /v1/admin/organizations/{organization}/invitations
    AU DELETE /v1/admin/organizations/{organization}/invitations/{invitation_id}
    ASR GET /v1/admin/rbac/roles
    ASR GET /v1/admin/rbac/users/{user_id}/roles
    AU POST /v1/admin/rbac/users/{user_id}/roles
    AU PUT /v1/admin/rbac/users/{user_id}/roles/{role}/expiry
    AR GET /v1/admin/rbac/roles/{role}/perms
    A POST /v1/admin/rbac/roles/{role}/perms
    ASR GET /v1/admin/consents
    ASR GET /v1/admin/consents/by-user/{user_id}
    AU POST /v1/admin/consents/upsert
    AU POST /v1/admin/consents/revoke
    AU DELETE /v1/admin/consents/{user_id}/{client_id}";

fn rules() -> impl Iterator<Item = (&'static str, &'static str)> {
    ALLOWED.lines().filter_map(|line| line.trim().split_once(' '))
}

fn roles_of(route: &RouteSpec) -> &'static str {
    let name = route.to_string();
    let covers =
        |listed: &str| name == listed || !route.verb.mutates() && name.starts_with(&format!("{listed}/"));
    rules()
        .filter(|(_, listed)| covers(listed))
        .max_by_key(|(_, listed)| listed.len())
        .map_or("", |(roles, _)| roles)
}

impl World {
    /// A break-glass token, which needs no account.
    pub(crate) fn root(&self) -> String {
        minted(self, Duration::from_secs(600)).unwrap().expose().to_owned()
    }

    /// A person of `acme` with this role, logged in.
    pub(crate) async fn holder_of(&self, role: &str) -> TokenPair {
        self.wait_for_newest_format().await;
        let tokens = self.session("acme", &format!("{}@example.com", role.replace(':', "."))).await;
        let given = self.change_role(&self.root(), &tokens.claims().sub, json!({"add": [role]})).await;
        assert_eq!(given.status, 200, "{}", given.text());
        tokens
    }

    pub(crate) async fn change_role(&self, by: &str, user: &str, change: Value) -> TestAnswer {
        self.ask("POST", &format!("/v1/admin/rbac/users/{user}/roles?tenant_id=acme"), by, change).await
    }
}

/// A well-formed request to the route, about `tenant`.
async fn request(world: &World, route: &RouteSpec, token: &str, tenant: &str, user: &str) -> TestAnswer {
    let named = [
        ("{slug}", tenant),
        ("{client_id}", "gone"),
        ("{user_id}", user),
        ("{role}", "editor"),
        ("{name}", "staff"),
        ("{organization}", "globex"),
        ("{domain}", "globex.example"),
        ("{kind}", "scimSources"),
        ("{invitation_id}", NOBODY),
        ("{action_id}", NOBODY),
        ("{link_id}", NOBODY),
        ("{session_id}", NOBODY),
        ("{key_id}", NOBODY),
        ("{passkey_id}", NOBODY),
        ("{id}", "n3"),
        ("{change_id}", "1-000000"),
    ];
    let path = named.iter().fold(route.path.to_owned(), |path, (name, value)| path.replace(name, value));
    let body = match route.path {
        "/v1/admin/explain" => json!({"text": format!("/t/{tenant}/oauth2/authorize?client_id=web")}),
        "/v1/admin/users" => json!({"tenant_id": tenant, "email": "new@example.com"}),
        "/v1/admin/organizations/{organization}/invitations" => json!({"email": "new@example.com"}),
        "/v1/admin/organizations/{organization}/keys" => {
            json!({"name": "Script", "client_id": "web", "api": "orders", "scopes": [], "expires_in_days": 1})
        }
        "/v1/admin/users/{user_id}/impersonations" => json!({"client_id": "gone", "reason": "Ticket 4711"}),
        "/v1/admin/organizations" => json!({"name": "Globex"}),
        "/v1/admin/users/bulk" => json!({"action": "disable", "ids": [user]}),
        "/v1/admin/users/import" => json!({"tenant_id": tenant, "users": [{"email": "old@example.com"}]}),
        "/v1/admin/consents/upsert" => {
            json!({"tenant_id": tenant, "user_id": user, "client_id": "web", "scopes": ["openid"]})
        }
        "/v1/admin/consents/revoke" => json!({"tenant_id": tenant, "user_id": user, "client_id": "web"}),
        "/v1/admin/tenants/{slug}/scopes" => json!({"scopes": []}),
        "/v1/admin/tenants/{slug}/groups/{name}/rename" => json!({"name": "crew"}),
        "/v1/admin/plan" => json!({"tenants": {tenant: {}}}),
        "/v1/admin/tenants/{slug}/apply" => json!({"files": {}, "version": "outdated"}),
        _ => json!({}),
    };
    let body = if route.verb.mutates() { body.to_string() } else { String::new() };
    let client = if path.ends_with("/access") || path.ends_with("/claims") { "&client_id=web" } else { "" };
    let name = if path.ends_with("/by-username") { "&username=ann" } else { "" };
    // Unchecked, because some routes ignore the parameter.
    let request = call(
        route.verb.method().as_str(),
        &format!("{path}?tenant_id={tenant}{client}{name}"),
        Some(token),
        &body,
    );
    send_unchecked(&world.router, request).await
}

#[tokio::test]
async fn every_route_is_open_to_its_roles_in_their_own_tenant_only() {
    let world = World::new().await;
    world.put_tenant("other", json!({})).await;
    world.put_client("other", "web", json!({"scopes": ["openid"]})).await;
    let stranger = world.session("other", "eve@example.com").await.claims().sub;
    let routes = surface();
    for (role, letters) in [(AUDITOR, "R"), (SUPPORT, "S"), (USERS, "US"), (ADMIN, "A")] {
        let token = world.holder_of(role).await.access;
        for route in routes.routes().filter(|route| route.auth.administers()) {
            let may = letters.chars().any(|letter| roles_of(route).contains(letter));
            let own = request(&world, route, &token, "acme", NOBODY).await;
            assert_eq!(own.status != 403, may, "{role} {route}: {}", own.text());
            assert!(own.status != 401 && !own.status.is_server_error(), "{role} {route}: {}", own.text());
            // These name no tenant.
            if matches!(route.path, "/v1/admin/ping" | "/v1/admin/tenants")
                || route.path.contains("{change_id}")
            {
                continue;
            }
            for tenant in ["other", "local", "missing"] {
                let foreign = request(&world, route, &token, tenant, &stranger).await;
                assert_eq!(foreign.refusal(), (403, "forbidden".to_owned()), "{role} {route} in {tenant}");
            }
        }
    }
    for (_, listed) in rules() {
        assert!(routes.routes().any(|route| route.to_string() == listed), "there is no route {listed}");
    }
    let foreign_rows = "SELECT count(*) FROM audit_events WHERE actor LIKE 'acme/%' AND tenant <> 'acme'";
    assert_eq!(world.count(foreign_rows).await, 0, "attempts are events of the caller's own tenant");
    assert!(world.count("SELECT count(*) FROM audit_events WHERE reason = 'forbidden'").await > 0);
    world.end().await;
}

#[tokio::test]
async fn a_request_without_a_tenant_is_about_the_callers_own() {
    let world = World::new().await;
    world.register("local", "root@example.com").await;
    world.put_client("local", "only-there", json!({})).await;
    let token = world.holder_of(AUDITOR).await.access;
    let all = async |path: &str, member: &str| {
        let items = world.get(path, &token).await.json()["items"].as_array().unwrap().clone();
        let mut values: Vec<String> = items.iter().map(|item| text_of(item, member)).collect();
        values.dedup();
        values
    };
    assert_eq!(all("/v1/admin/tenants", "slug").await, ["acme"]);
    assert_eq!(all("/v1/admin/audit", "tenant_id").await, ["acme"]);
    assert_eq!(world.get("/v1/admin/audit?tenant_id=_system", &token).await.status, 403);
    let by_client = world.get("/v1/admin/consents?client_id=only-there", &token).await;
    assert_eq!(by_client.refusal(), (404, "client_not_found".to_owned()));
    assert_eq!(world.get("/v1/admin/ping", &token).await.json()["tenant_roles"], json!([AUDITOR]));

    // A new tenant with the slug of a deleted one does not read its events.
    assert_eq!(world.ask("DELETE", ACME, &world.root(), json!({})).await.status, 204);
    world.clock.advance(Duration::from_secs(5));
    world.put_tenant("acme", json!({})).await;
    world.put_client("acme", "web", json!({})).await;
    let token = world.holder_of(ADMIN).await.access;
    let events = world.get("/v1/admin/audit?from=2020-01-01T00:00:00Z", &token).await.json();
    let times: Vec<String> =
        events["items"].as_array().unwrap().iter().map(|item| text_of(item, "at")).collect();
    assert!(!times.is_empty() && times.iter().all(|at| at.starts_with("2027-01-15T08:00:05")), "{times:?}");
    world.end().await;
}

#[tokio::test]
async fn a_role_ends_at_once_and_is_none_in_a_tenant_of_administrators() {
    let world = World::with_apps().await;
    let (root, ann) = (world.root(), world.holder_of(ADMIN).await);
    assert_eq!(world.get(ACME, &ann.access).await.status, 200);
    let raised = world.change_role(&ann.access, &ann.claims().sub, json!({"add": ["sys:admin"]})).await;
    assert_eq!(raised.errors(), ["add[0]: reserved"]);

    // An application gets the person's rights only with the scope for it.
    let cookie = world.browser("acme", "sys.tenant-admin@example.com").await;
    assert_eq!(world.get(ACME, &world.tokens_for_app(&cookie).await.access).await.status, 403);
    world.add_scopes("acme", json!([{"name": "sys:admin"}])).await;
    world.put_client("acme", "app", json!({"scopes": ["openid", "profile", "sys:admin"]})).await;
    world.sql("UPDATE consents SET scopes = ARRAY['openid', 'sys:admin']").await;
    let code = world.auth_code(&cookie, &with(&ASK, &[("scope", "openid sys:admin")])).await;
    let delegated = TokenPair::of(&world.redeem(&code, &[]).await).access;
    assert_eq!(world.get(ACME, &delegated).await.status, 200);
    assert_eq!(world.get("/v1/admin/cluster", &delegated).await.status, 403);

    assert_eq!(world.change_role(&root, &ann.claims().sub, json!({"remove": [ADMIN]})).await.status, 200);
    assert_eq!(world.get(ACME, &ann.access).await.status, 403);

    let local = world.session("local", "bob@example.com").await;
    let path = format!("/v1/admin/rbac/users/{}/roles?tenant_id=local", local.claims().sub);
    assert_eq!(
        world.ask("POST", &path, &root, json!({"add": [SUPPORT]})).await.errors(),
        ["add[0]: reserved"]
    );
    // As if the tenant had been put into ADMIN_TENANTS later.
    world.sql("INSERT INTO user_roles SELECT tenant, id, 'sys:tenant-admin', now() FROM users WHERE tenant = 'local'").await;
    assert_eq!(world.get("/v1/admin/ping", &local.access).await.status, 403);
    world.end().await;
}

#[tokio::test]
async fn nobody_changes_an_account_with_more_rights() {
    let world = World::new().await;
    let [admin, support] = [world.holder_of(ADMIN).await, world.holder_of(SUPPORT).await];
    let users = world.holder_of(USERS).await;
    let ann = world.session("acme", "ann@example.com").await;
    let routes = surface();
    let mut changes: Vec<_> =
        routes.routes().filter(|route| route.auth.administers() && route.verb.mutates()).collect();
    changes.retain(|route| route.path.contains("{user_id}") || route.path.contains("/consents/"));
    // No administrator is impersonated, so there is nothing to end. `access::impersonation` has the refused start.
    changes.retain(|route| !route.path.contains("/impersonations"));
    let root = world.session("acme", "root@example.com").await;
    world.sql("UPDATE users SET sys_admin = true WHERE email = 'root@example.com'").await;
    assert!(changes.len() > 10);
    for route in changes {
        for (by, of) in [(&support, &admin), (&users, &support), (&users, &users), (&admin, &root)] {
            let answer = request(&world, route, &by.access, "acme", &of.claims().sub).await;
            assert_eq!(answer.status, 403, "{route}: {}", answer.text());
        }
    }
    let path = format!("/v1/admin/users/{}?tenant_id=acme", root.claims().sub);
    let takeover = json!({"password": "a password of my own", "email": "me@example.com"});
    assert_eq!(world.ask("PATCH", &path, &admin.access, takeover).await.status, 403);
    assert_eq!(world.try_login("acme", "root@example.com", PASSWORD).await.status, 200);

    for (by, of) in [(&support, &ann), (&admin, &support), (&admin, &users)] {
        let path = format!("/v1/admin/users/{}/sessions?tenant_id=acme", of.claims().sub);
        assert_eq!(world.ask("DELETE", &path, &by.access, json!({})).await.json(), json!({"ended": 1}));
    }
    world.end().await;
}

#[tokio::test]
async fn a_tenants_admin_changes_nothing_that_reaches_beyond_it() {
    let world = World::new().await;
    let token = world.holder_of(ADMIN).await.access;
    let oauth = json!({"tokenUrl": "https://login.example/token", "clientId": "mailer", "clientSecret": "s"});
    let smtp = json!({"host": "mail.internal", "from": "a@acme.example", "username": "a", "password": "p", "oauth": oauth});
    let corp = json!({"kind": "oidc", "issuer": "https://op.example", "clientId": "us", "clientSecret": "s"});
    let settings = json!({"issuerMode": "path", "smtp": smtp, "socialProviders": {"corp": corp}});
    world.put_tenant("acme", json!({"settings": settings})).await;
    let put = async |settings: Value| world.ask("PUT", ACME, &token, json!({"settings": settings})).await;

    let mut whole = world.get(ACME, &token).await.json();
    whole["name"] = json!("Acme Books");
    let written = world.ask("PUT", ACME, &token, whole).await.json();
    assert_eq!(written["name"], "Acme Books", "{written}");
    assert_ne!(written["settings"]["smtp"]["checkAddress"], true, "the installation chose this server");

    assert_eq!(world.ask("PUT", ACME, &token, json!({"status": "suspended"})).await.status, 403);
    for (member, value) in [
        ("userStore", json!({"dsn": world.db.dsn()})),
        ("issuerOverride", json!("https://login.acme.example")),
        ("discoveryEndpoints", json!("tenant")),
        ("issuerMode", json!("global")),
        ("issuerMode", Value::Null),
    ] {
        let refused = put(json!({member: value})).await;
        assert!(refused.status == 403 && refused.text().contains(member), "{}", refused.text());
    }
    assert_eq!(put(Value::Null).await.status, 403, "the defaults have another issuerMode");
    for (moved, secret) in [
        (json!({"smtp": {"host": "mine.example"}}), "smtp.password"),
        (json!({"smtp": {"from": "ceo@platform.example"}}), "smtp.password"),
        (json!({"smtp": {"host": "mine.example", "password": null}}), "smtp.oauth.clientSecret"),
        (json!({"smtp": {"oauth": {"tokenUrl": "https://mine.example"}}}), "smtp.oauth.clientSecret"),
        (
            json!({"socialProviders": {"corp": {"tokenEndpoint": "https://mine.example"}}}),
            "socialProviders.corp.clientSecret",
        ),
        (
            json!({"socialProviders": {"corp": {"issuer": "https://mine.example"}}}),
            "socialProviders.corp.clientSecret",
        ),
    ] {
        assert_eq!(put(moved).await.errors(), [format!("settings.{secret}: required")]);
    }
    let own =
        put(json!({"smtp": {"host": "mine.example", "password": "q", "oauth": null, "checkAddress": false}}))
            .await;
    assert_eq!(own.json()["settings"]["smtp"]["checkAddress"], true, "{}", own.text());
    assert_eq!(put(json!({"smtp": {"checkAddress": null}})).await.status, 403);

    let hashed = json!({"email": "old@example.com", "password_hash": format!("$2b$16${}", ".".repeat(53))});
    let imported = world
        .ask("POST", "/v1/admin/users/import", &token, json!({"tenant_id": "acme", "users": [hashed]}))
        .await;
    assert_eq!(imported.json()["results"][0]["errors"][0]["code"], "forbidden", "{}", imported.text());

    let mut stale = call("PUT", ACME, Some(&token), "{}");
    stale.headers_mut().insert("if-match", "\"1\"".parse().unwrap());
    assert_eq!(world.send(stale).await.status, 412);
    world.end().await;
}

#[tokio::test]
async fn a_tenants_admin_makes_no_client_that_reaches_beyond_it() {
    let world = World::new().await;
    let token = world.holder_of(ADMIN).await.access;
    world.add_scopes("acme", json!([{"name": "sys:admin"}])).await;
    world.put_client("local", "grafana", json!({})).await;
    let put = async |name: &str, patch: Value| {
        world.ask("PUT", &format!("{ACME}/clients/{name}"), &token, patch).await
    };
    assert_eq!(put("app", json!({"scopes": ["sys:admin"]})).await.status, 403);
    let resources = json!({"resources": ["https://api.other.example"]});
    assert_eq!(put("app", resources.clone()).await.status, 403);
    assert_eq!(put("grafana", json!({})).await.errors(), ["client_id: name_taken"]);
    assert_eq!(put("web", json!({"name": "Web"})).await.status, 200, "it had this name before");
    let at_once =
        futures::future::join_all((0..3).map(|n| put("app", json!({"name": format!("App {n}")})))).await;
    let mut statuses: Vec<u16> = at_once.iter().map(|answer| answer.status.as_u16()).collect();
    statuses.sort_unstable();
    assert_eq!(statuses, [200, 200, 201]);
    world.put_tenant("acme", json!({"settings": {"issuerMode": "path"}})).await;
    assert_eq!(put("app", resources).await.status, 200);
    world.end().await;
}

#[tokio::test]
async fn a_tenants_admin_chooses_a_metadata_url_only_with_the_tenants_own_issuer() {
    let world = World::new().await;
    world.wait_for_newest_format().await;
    let (token, path) = (world.holder_of(ADMIN).await.access, format!("{ACME}/clients/agent"));
    let put = async |url: Value| world.ask("PUT", &path, &token, json!({"metadata_url": url})).await.status;
    let (first, second) = ("https://agent.example/first.json", "https://agent.example/second.json");
    assert_eq!(put(json!(first)).await, 403);
    world.put_client("acme", "agent", json!({"metadata_url": first})).await;
    assert_eq!(put(json!(first)).await, 200, "sys:admin has chosen it");
    assert_eq!(put(json!(second)).await, 403);
    assert_eq!(put(Value::Null).await, 200);
    world.put_tenant("acme", json!({"settings": {"issuerMode": "path"}})).await;
    assert_eq!(put(json!(second)).await, 200);
    world.end().await;
}

#[tokio::test]
async fn a_mail_server_that_the_tenant_chose_is_not_called_in_the_nodes_network() {
    let mailing = Mailing::with(&[("SERVER_PUBLIC_URL", "https://id.example")]).await;
    let (world, inside) = (&mailing.world, SmtpSink::start().await);
    let token = world.holder_of(ADMIN).await.access;
    mailing.delivered(1).await;
    let smtp =
        json!({"host": "127.0.0.1", "port": inside.addr.port(), "tls": "none", "from": "a@acme.example"});
    assert_eq!(world.ask("PUT", ACME, &token, json!({"settings": {"smtp": smtp}})).await.status, 200);
    world.register("acme", "ann@example.com").await;
    mailing
        .tending("an attempt", async || {
            world.count("SELECT count(*) FROM mail_outbox WHERE attempts > 0").await > 0
        })
        .await;
    mailing.settled().await;
    assert!(inside.mails().is_empty());

    world.put_tenant("acme", json!({"settings": {"smtp": {"checkAddress": false}}})).await;
    world.clock.advance(Duration::from_secs(300));
    mailing.tending("the mail", async || inside.mails().len() == 1).await;
    mailing.end().await;
}

#[tokio::test]
async fn a_service_account_administers_its_tenant_without_a_person() {
    let world = World::new().await;
    let root = world.root();
    world.wait_for_newest_format().await;
    let put = async |tenant: &str, patch: Value| {
        world.ask("PUT", &format!("/v1/admin/tenants/{tenant}/clients/robot"), &root, patch).await
    };
    assert_eq!(put("acme", json!({"admin_role": ADMIN})).await.errors(), ["admin_role: invalid_value"]);
    let robot =
        json!({"client_type": "confidential", "grant_types": ["client_credentials"], "admin_role": ADMIN});
    assert_eq!(put("local", robot.clone()).await.errors(), ["admin_role: admin_tenant"]);
    let header = basic("robot", &text_of(&put("acme", robot).await.json(), "client_secret"));
    let granted = world
        .form("/oauth2/token", &[("authorization", &header)], &[("grant_type", "client_credentials")])
        .await;
    let token = text_of(&granted.json(), "access_token");

    let person = json!({"tenant_id": "acme", "email": "ann@example.com"});
    assert_eq!(world.ask("POST", "/v1/admin/users", &token, person.clone()).await.status, 201);
    assert_eq!(world.count("SELECT count(*) FROM audit_events WHERE actor = 'acme/client:robot'").await, 1);
    assert_eq!(world.ask("PUT", ACME, &token, json!({"name": "Acme"})).await.status, 200);
    assert_eq!(world.get("/v1/admin/tenants/local", &token).await.status, 403);
    assert_eq!(world.get("/v1/me", &token).await.status, 401);

    for (change, reads) in [
        (json!({"admin_role": AUDITOR}), 200),
        (json!({"enabled": false}), 401),
        (json!({"enabled": true, "admin_role": null}), 401),
    ] {
        assert_eq!(put("acme", change).await.status, 200);
        assert_eq!(world.get(ACME, &token).await.status, reads);
        assert!(matches!(
            world.ask("POST", "/v1/admin/users", &token, person.clone()).await.status.as_u16(),
            401 | 403
        ));
    }
    world.end().await;
}
