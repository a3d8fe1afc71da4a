//! `auth.IdentityService` behind a listener. `outside::interop::grpc` has TLS, health and reflection.

use hellojohn::boot::Services;
use hellojohn::boot::lifecycle::Shutdown;
use hellojohn::boot::listeners::{Limits, Listener, ListenerSettings};
use hellojohn_config::value::net::ListenAddr;
use hellojohn_control::documents::KeySet;
use hellojohn_harness::grpc::{VERIFY_TOKEN, call, verify_token};
use hellojohn_http::grpc::messages::{
    PermissionResponse, UserRequest, VerifyTokenRequest, VerifyTokenResponse,
};
use serde_json::{Value, json};
use tokio::task::JoinSet;

use crate::oauth::basic;
use crate::world::{Choice, ISSUER, PASSWORD, TokenPair, World};

const GATEWAY_PASSWORD: &str = "a-password-of-resource-servers";
const ANN: &str = "ann@example.com";
const INVALID_ARGUMENT: &str = "grpc-status 3";
const NOT_FOUND: &str = "grpc-status 5";
const PERMISSION_DENIED: &str = "grpc-status 7";
const RESOURCE_EXHAUSTED: &str = "grpc-status 8";
const UNIMPLEMENTED: &str = "grpc-status 12";
const UNAUTHENTICATED: &str = "grpc-status 16";

struct GrpcNode {
    url: String,
    _listener: JoinSet<()>,
}

impl GrpcNode {
    async fn start(services: &Services) -> Self {
        let (addr, limits, shutdown) = (ListenAddr::loopback(0), Limits::default(), Shutdown::default());
        let listener =
            Listener::bind(ListenerSettings { setting: "GRPC_ADDR", addr, tls: None, limits }).await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let front = hellojohn_http::grpc::service(&services.edge, &services.state, shutdown.leaving.clone());
        let mut tasks = JoinSet::new();
        tasks.spawn(listener.serve(front.unwrap(), shutdown));
        Self { url, _listener: tasks }
    }

    async fn verify_as(
        &self,
        metadata: &[(&str, &str)],
        token: &str,
        permission: &str,
    ) -> Result<VerifyTokenResponse, String> {
        let request = VerifyTokenRequest {
            token: token.to_owned(),
            permission: permission.to_owned(),
            audience: String::new(),
        };
        call(&self.url, VERIFY_TOKEN, metadata, &request).await
    }

    /// The roles of an active token, and whether it has the permission.
    async fn rights(&self, token: &str, permission: &str) -> Value {
        let told = self.verify_as(&[("authorization", &gateway())], token, permission).await.unwrap();
        assert!(told.active);
        json!([told.roles, told.allowed])
    }

    async fn permissions(
        &self,
        caller: &str,
        tenant: &str,
        user: &str,
    ) -> Result<PermissionResponse, String> {
        let request = UserRequest { tenant_id: tenant.to_owned(), user_id: user.to_owned() };
        call(&self.url, "auth.IdentityService/GetUserPermissions", &[("authorization", caller)], &request)
            .await
    }
}

fn gateway() -> String {
    basic("gateway", GATEWAY_PASSWORD)
}

fn choice() -> Choice {
    let env = vec![
        ("INTROSPECT_BASIC_USER", "gateway".to_owned()),
        ("INTROSPECT_BASIC_PASS", GATEWAY_PASSWORD.to_owned()),
    ];
    Choice { env, ..Choice::default() }
}

async fn administer(world: &World, path: &str, body: Value) {
    let answer = world.ask("POST", &format!("/v1/admin/{path}?tenant_id=acme"), &world.root(), body).await;
    assert!(answer.status.is_success(), "{}", answer.text());
}

/// Ann is in the group `staff`, whose role `editor` has `posts:write`. Returns her id too.
async fn world_with_ann() -> (World, GrpcNode, String) {
    let world = World::with(choice()).await;
    world.wait_for_newest_format().await;
    world.put_tenant("acme", json!({"settings": {"groups": {"staff": {"roles": ["editor"]}}}})).await;
    let ann = world.session("acme", ANN).await.claims().sub;
    administer(&world, &format!("rbac/users/{ann}/roles"), json!({"add": ["staff", "sys:tenant-auditor"]}))
        .await;
    administer(&world, "rbac/roles/editor/perms", json!({"add": ["posts:write"]})).await;
    let node = GrpcNode::start(&world.services).await;
    (world, node, ann)
}

#[tokio::test]
async fn a_token_has_only_the_rights_that_its_client_receives() {
    let (world, node, ann) = world_with_ann().await;
    let plain = world.login("acme", ANN).await;
    assert_eq!(node.rights(&plain.access, "posts:write").await, json!([[], false]));
    // A client can give these names to claims that are made of attributes.
    let mut claims = plain.claims();
    claims.rights.insert("roles".to_owned(), json!(["editor"]));
    claims.rights.insert("permissions".to_owned(), json!(["posts:write"]));
    assert_eq!(node.rights(&world.forge(&KeySet::Global, &claims), "posts:write").await, json!([[], false]));

    world.with_scopes("acme").await;
    world.put_client("acme", "web", json!({"visible_groups": []})).await;
    let tokens = world.login("acme", ANN).await;
    // A token lacks the claims that are too long for it.
    let mut claims = tokens.claims();
    claims.rights.clear();
    for token in [&tokens.access, &world.forge(&KeySet::Global, &claims)] {
        for (permission, allowed) in [("posts:write", true), ("posts", false), ("", false)] {
            assert_eq!(node.rights(token, permission).await, json!([["editor"], allowed]), "{permission}");
        }
    }

    for token in [tokens.refresh.as_str(), "a.b.c", ""] {
        assert!(!verify_token(&node.url, &gateway(), token).await);
    }
    assert!(verify_token(&node.url, &gateway(), &tokens.access).await);
    administer(&world, &format!("users/{ann}/disable"), Value::Null).await;
    let told = node.verify_as(&[("authorization", &gateway())], &tokens.access, "posts:write").await;
    assert_eq!(told, Ok(VerifyTokenResponse::default()));
    assert_eq!(node.permissions(&gateway(), "acme", &ann).await, Ok(PermissionResponse::default()));
    world.end().await;
}

#[tokio::test]
async fn a_token_loses_removed_roles_and_permissions_and_gains_none() {
    let (world, node, ann) = world_with_ann().await;
    world.with_scopes("acme").await;
    let (token, roles) = (world.login("acme", ANN).await.access, format!("rbac/users/{ann}/roles"));
    administer(&world, &roles, json!({"add": ["owner"]})).await;
    administer(&world, "rbac/roles/editor/perms", json!({"add": ["posts:delete"]})).await;
    assert_eq!(node.rights(&token, "posts:delete").await, json!([["editor", "staff"], false]));
    for (change, allowed) in [("remove", false), ("add", true)] {
        administer(&world, "rbac/roles/editor/perms", json!({change: ["posts:write"]})).await;
        assert_eq!(node.rights(&token, "posts:write").await, json!([["editor", "staff"], allowed]));
    }
    administer(&world, &roles, json!({"remove": ["staff"]})).await;
    assert_eq!(node.rights(&token, "posts:write").await, json!([[], false]));
    world.end().await;
}

#[tokio::test]
async fn a_client_learns_nothing_of_other_clients_and_tenants() {
    let (world, node, ann) = world_with_ann().await;
    world.put_tenant("other", json!({})).await;
    let robot = json!({"client_type": "confidential", "grant_types": ["client_credentials"], "admin_role": "sys:tenant-auditor"});
    world.put_client("acme", "robot", robot.clone()).await;
    world.put_client("other", "robot", robot).await;
    let own = basic("robot", &world.secret("acme", "robot").await);
    let foreign = basic("robot", &world.secret("other", "robot").await);

    let grant = [("grant_type", "client_credentials")];
    let granted = world.form("/t/acme/oauth2/token", &[("authorization", &own)], &grant).await.json();
    let (of_robot, of_ann) =
        (granted["access_token"].as_str().unwrap(), world.login("acme", ANN).await.access);
    for (caller, tenant, token, active) in [
        (&own, "acme", of_robot, true),
        (&own, "acme", of_ann.as_str(), false),
        (&foreign, "other", of_robot, false),
        (&gateway(), "other", of_robot, false),
    ] {
        let told =
            node.verify_as(&[("authorization", caller.as_str()), ("tenant-id", tenant)], token, "").await;
        assert_eq!(told.unwrap().active, active, "{tenant}");
    }
    assert_eq!(node.verify_as(&[], &of_ann, "").await.unwrap_err(), UNAUTHENTICATED);

    let told = node.permissions(&own, "acme", &ann).await.unwrap();
    assert_eq!(json!([told.roles, told.permissions]), json!([["editor", "staff"], ["posts:write"]]));
    administer(&world, &format!("rbac/users/{ann}/roles"), json!({"remove": ["staff"]})).await;
    assert_eq!(node.permissions(&own, "acme", &ann).await, Ok(PermissionResponse::default()));
    world.put_client("acme", "robot", json!({"admin_role": null})).await;
    for (caller, tenant, refusal) in [
        (&own, "acme", PERMISSION_DENIED),
        (&basic("web", ""), "acme", PERMISSION_DENIED),
        (&foreign, "acme", UNAUTHENTICATED),
        (&foreign, "nowhere", UNAUTHENTICATED),
        (&foreign, "other", NOT_FOUND),
        (&gateway(), "", INVALID_ARGUMENT),
    ] {
        assert_eq!(node.permissions(caller, tenant, &ann).await.unwrap_err(), refusal, "{tenant}");
    }
    world.end().await;
}

#[tokio::test]
async fn bad_calls_are_refused_and_share_one_rate_limit() {
    let mut choice = choice();
    choice.env.extend([("RATE_ENABLED", "1".to_owned()), ("RATE_MAX_REQUESTS", "3".to_owned())]);
    let world = World::with(choice).await;
    let node = GrpcNode::start(&world.services).await;
    let unknown = call::<(), ()>(&node.url, "auth.IdentityService/Other", &[], &()).await;
    assert_eq!(unknown.unwrap_err(), UNIMPLEMENTED);
    // A number where the token belongs.
    assert_eq!(call::<u32, ()>(&node.url, VERIFY_TOKEN, &[], &7).await.unwrap_err(), INVALID_ARGUMENT);
    let guess = basic("gateway", "wrong");
    for refusal in [UNAUTHENTICATED, UNAUTHENTICATED, RESOURCE_EXHAUSTED] {
        assert_eq!(node.verify_as(&[("authorization", &guess)], "x", "").await.unwrap_err(), refusal);
    }
    assert_eq!(node.permissions(&guess, "acme", "").await.unwrap_err(), RESOURCE_EXHAUSTED);
    world.end().await;
}

#[tokio::test]
async fn a_compressed_call_learns_the_accepted_encoding() {
    let world = World::with(choice()).await;
    let node = GrpcNode::start(&world.services).await;
    let client = reqwest::Client::builder().no_proxy().tls_certs_only([]).http2_prior_knowledge();
    let client = client.build().unwrap();
    for method in [VERIFY_TOKEN, "grpc.health.v1.Health/Check"] {
        for (encoding, flag, expected) in [
            ("gzip", 1_u8, [Some("12"), Some("identity")]),
            ("identity", 1, [Some("13"), None]),
            // A successful call has its status in the trailers.
            ("gzip", 0, [None, None]),
        ] {
            let request = client
                .post(format!("{}/{method}", node.url))
                .header("content-type", "application/grpc")
                .header("authorization", gateway())
                .header("grpc-encoding", encoding);
            let response = request.body(vec![flag, 0, 0, 0, 0]).send().await.unwrap();
            let found = ["grpc-status", "grpc-accept-encoding"]
                .map(|name| response.headers().get(name).map(|value| value.to_str().unwrap()));
            assert_eq!(found, expected, "{method} {encoding} {flag}");
        }
    }
    world.end().await;
}

#[tokio::test]
async fn https_only_refuses_a_call_without_tls() {
    let env =
        [("SERVER_HTTPS_ONLY", "1"), ("SERVER_PUBLIC_URL", ISSUER), ("TRUSTED_PROXIES", "127.0.0.1/32")];
    let world = World::with(Choice {
        env: env.map(|(name, value)| (name, value.to_owned())).into(),
        ..Choice::default()
    })
    .await;
    let node = GrpcNode::start(&world.services).await;
    for (protocol, status) in [("http", PERMISSION_DENIED), ("https", UNAUTHENTICATED)] {
        let refusal = node.verify_as(&[("x-forwarded-proto", protocol)], "token", "").await.unwrap_err();
        assert!(refusal.starts_with(status), "{refusal}");
    }
    world.end().await;
}

#[tokio::test]
async fn a_call_waits_for_the_new_primary() {
    let mut world = World::with(choice()).await;
    let tokens = world.session("acme", ANN).await;
    let link = world.link_database(29, &choice()).await;
    let node = GrpcNode::start(&world.services).await;
    link.stop();
    let (rights, ()) = tokio::join!(node.rights(&tokens.access, "posts:write"), async {
        world.wait_for_outage_of(std::time::Duration::from_secs(1)).await;
        link.start();
    });
    assert_eq!(rights, json!([[], false]));
    world.end().await;
}

#[tokio::test]
async fn a_token_for_another_audience_is_not_active() {
    let world = World::with(choice()).await;
    let (token, node) = (world.session("acme", ANN).await.access, GrpcNode::start(&world.services).await);
    for (audience, expected) in [
        ("", json!([true, ["web"]])),
        ("web", json!([true, ["web"]])),
        ("https://payroll.example", json!([false, []])),
    ] {
        let request = VerifyTokenRequest {
            token: token.clone(),
            permission: String::new(),
            audience: audience.to_owned(),
        };
        let told: VerifyTokenResponse =
            call(&node.url, VERIFY_TOKEN, &[("authorization", &gateway())], &request).await.unwrap();
        assert_eq!(json!([told.active, told.audience]), expected);
    }
    world.end().await;
}

#[tokio::test]
async fn a_client_that_runs_an_api_verifies_its_tokens() {
    const ORDERS: &str = "https://orders.example";
    let (world, node, _) = world_with_ann().await;
    world.put_client("acme", "web", json!({"resources": [ORDERS]})).await;
    let robot = json!({"client_type": "confidential", "grant_types": ["client_credentials"]});
    world.put_client("acme", "robot", robot).await;
    let caller = basic("robot", &world.secret("acme", "robot").await);
    let metadata = [("authorization", caller.as_str()), ("tenant-id", "acme")];
    let login = json!({"tenant_id": "acme", "client_id": "web", "email": ANN, "password": PASSWORD,
        "resource": ORDERS});
    for (clients, expected) in [(json!([]), json!([false, []])), (json!(["robot"]), json!([true, [ORDERS]]))]
    {
        let api = json!({"resource": ORDERS, "everybody": true, "clients": clients});
        world.put_tenant("acme", json!({"settings": {"apis": {"orders": api}}})).await;
        let token = TokenPair::of(&world.post("/v1/auth/login", &login).await).access;
        let response = node.verify_as(&metadata, &token, "").await.unwrap();
        assert_eq!(json!([response.active, response.audience]), expected);
    }
    world.end().await;
}

#[tokio::test]
async fn a_token_tells_its_organization_with_the_present_roles() {
    let (world, node, ann) = world_with_ann().await;
    world.set(json!({"organizations": {"roles": {"editor": {"permissions": ["posts:write"]}}}})).await;
    world.put_client("acme", "web", json!({"organizations": "required"})).await;
    let id = world.add_organization_named("globex").await;
    world.give_membership("globex", &ann, "member").await;
    let token = world.login("acme", ANN).await.access;
    world.give_membership("globex", &ann, "editor").await;
    let told = node.verify_as(&[("authorization", &gateway())], &token, "posts:write").await.unwrap();
    assert_eq!(
        json!([told.org_id, told.org_name, told.org_roles, told.org_permissions, told.roles, told.allowed]),
        json!([id, "globex", ["editor"], ["posts:write"], [], false])
    );
    world.end().await;
}

#[tokio::test]
async fn a_token_tells_who_impersonates_its_user() {
    let (mailing, support, ada) = Box::pin(crate::access::impersonation::set_up()).await;
    let node = GrpcNode::start(&mailing.world.services).await;
    let mut sam = support.log_in(&mailing.world).await;
    let own = sam.access_token().await;
    sam.start(&ada, "app").await;
    let gateway = basic("gateway", crate::access::impersonation::GATEWAY);
    for (token, expected) in
        [(own, [support.id.as_str(), ""]), (sam.access_token().await, [&ada, &support.id])]
    {
        let told = node.verify_as(&[("authorization", &gateway)], &token, "").await.unwrap();
        assert_eq!([told.sub, told.impersonator_id], expected);
    }
    mailing.end().await;
}
