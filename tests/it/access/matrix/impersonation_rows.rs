//! An impersonation opens four places. The reasons to refuse hold there too, and no other route takes its tokens or its cookie.

use std::collections::BTreeSet;

use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_http::RouteSpec;
use hellojohn_service::access::{AccessPoint, AccessRefusal};
use serde_json::json;

use super::drivers::{DRIVEN, RouteDriver};
use super::{CALLED, GATEWAY_PASSWORD, Matrix, RESOURCE, Reason, SCOPE, email_of, is_open, reasons};
use crate::access::impersonation::{COOKIE, LOGIN_URL, SupportAccount, code_at};
use crate::oauth::{ASK, CALLBACK, basic, encoded, with};
use crate::world::answer::{payload, send_unchecked};
use crate::world::{World, call, text_of};

pub(super) const REFUSALS: [AccessRefusal; 2] =
    [AccessRefusal::UserNotImpersonable, AccessRefusal::ImpersonatorRefused];
const METHOD: FirstFactor = FirstFactor::Impersonation;

/// `web` allows impersonation, and offers all that a client can. Returns the id of the user too.
async fn set_up() -> (Matrix, SupportAccount, String) {
    let matrix = Box::pin(Matrix::new(None, &[])).await;
    let world = &matrix.mailing.world;
    let support = Box::pin(world.hire_support()).await;
    let web = json!({"impersonation": true, "initiate_login_uri": LOGIN_URL, "redirect_uris": [CALLBACK], "first_party": true,
        "factor_api": true, "api_key_max_days": 1, "resources": [RESOURCE], "scopes": Vec::from_iter(SCOPE.split(' '))});
    world.put_client("acme", "web", web).await;
    let user = world.make_user(email_of(&METHOD), true).await;
    let consent = json!({"tenant_id": "acme", "user_id": user, "client_id": "web", "scopes": ["openid", "account", "sys:admin"]});
    world.ask("POST", "/v1/admin/consents/upsert", &world.root(), consent).await;
    (matrix, support, user)
}

async fn is_active(world: &World, token: &str) -> bool {
    let gateway = basic("gateway", GATEWAY_PASSWORD);
    world.form("/t/acme/oauth2/introspect", &[("authorization", &gateway)], &[("token", token)]).await.json()
        ["active"]
        == true
}

#[tokio::test]
async fn an_impersonation_meets_every_reason_to_refuse() {
    let (matrix, support, user) = Box::pin(set_up()).await;
    let (world, mut wrong) = (&matrix.mailing.world, Vec::new());
    // Its user is never an administrator.
    let usual = reasons().filter(|reason| *reason != Reason::Refusal(AccessRefusal::NoAdministrator));
    let expiries = [AccessRefusal::UserDisabled, AccessRefusal::NotAllowed].map(Reason::Expiry);
    for reason in usual.chain(expiries).chain(REFUSALS.map(Reason::Refusal)) {
        let mut sam = support.log_in(world).await;
        sam.start(&user, "web").await;
        let access = text_of(&sam.tokens_at("web", &[]).await, "access_token");
        let code = code_at(&mut sam.browser, "web", &[]).await.unwrap();
        // Otherwise the impersonator's own session would get a code.
        sam.browser.jar.retain(|name, _| name == COOKIE);
        Box::pin(matrix.set_reason(&METHOD, reason, true)).await;
        let cells = [
            (AccessPoint::Authorize, code_at(&mut sam.browser, "web", &[]).await.is_some()),
            (AccessPoint::CodeExchange, world.redeem(&code, &[("client_id", "web")]).await.status == 200),
            (AccessPoint::Userinfo, world.accepts(&access).await),
            (AccessPoint::Introspection, is_active(world, &access).await),
        ];
        for (point, accepted) in cells {
            if accepted != is_open(&METHOD, point, reason) {
                wrong.push(format!("{point:?} with {reason:?}: accepted is {accepted}"));
            }
        }
        Box::pin(matrix.set_reason(&METHOD, reason, false)).await;
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    matrix.mailing.end().await;
}

#[tokio::test]
async fn no_api_exchanges_the_token_of_an_impersonation() {
    let (matrix, support, user) = Box::pin(set_up()).await;
    let world = &matrix.mailing.world;
    world.sql("UPDATE users SET email_verified = true").await;
    let mut sam = support.log_in(world).await;
    let own = text_of(&sam.tokens_at("web", &[("resource", RESOURCE)]).await, "access_token");
    sam.start(&user, "web").await;
    let impersonated = text_of(&sam.tokens_at("web", &[("resource", RESOURCE)]).await, "access_token");
    assert!(payload(&impersonated)["sub"] == user && is_active(world, &impersonated).await);
    assert_eq!(matrix.relay.exchange(world, &own, CALLED, &[]).await.status, 200);
    let refused = matrix.relay.exchange(world, &impersonated, CALLED, &[]).await;
    assert_eq!(refused.status, 400);
    assert!(refused.text().contains("the token of an impersonation cannot be exchanged"));
    let refusals =
        "SELECT right(actor, 36) FROM audit_events WHERE action = 'token.exchange' AND outcome <> 'ok'";
    let actors: Vec<String> =
        sqlx::query_scalar(refusals).fetch_all(&mut world.db.connection().await).await.unwrap();
    assert_eq!(actors, [support.id.as_str()]);
    matrix.mailing.end().await;
}

/// What the browser and the application of an impersonation hold.
struct Held {
    cookie: String,
    tokens: [String; 2],
}

/// How a route responds to each way of presenting what is held.
async fn responses(router: &axum::Router, (route, user): (&RouteSpec, &str), held: &Held) -> Vec<String> {
    let part = |part: &'static str| match part {
        "{slug}" => "acme",
        "{client_id}" => "web",
        _ if part.starts_with('{') => user,
        _ => part,
    };
    let path = Vec::from_iter(route.path.split('/').map(part)).join("/");
    let ask = with(&ASK, &[("client_id", "web"), ("scope", SCOPE)]);
    let session_cookies = [held.cookie.clone(), held.cookie.replace("hji_", "hjb_")].map(|value| {
        format!("__Host-hj_session={value}; __Host-hj_session_stay={value}; __Host-hj_console={value}")
    });
    let mut ways = vec![("cookie", format!("{COOKIE}={}", held.cookie), String::new())];
    ways.extend(session_cookies.map(|cookies| ("cookie", cookies, String::new())));
    for token in &held.tokens {
        ways.push(("authorization", format!("Bearer {token}"), String::new()));
        let fields =
            ["token", "subject_token", "refresh_token", "mfa_token"].map(|name| (name, token.as_str()));
        ways.push(("authorization", basic("gateway", GATEWAY_PASSWORD), encoded(&fields)));
    }
    let mut seen = Vec::new();
    for (header, value, fields) in ways {
        let (query, is_write) = (encoded(&ask), route.verb.mutates());
        let body = if !is_write {
            String::new()
        } else if fields.is_empty() {
            query.clone()
        } else {
            fields
        };
        let mut request = call(route.verb.method().as_str(), &format!("{path}?{query}"), None, &body);
        let form = "application/x-www-form-urlencoded".to_owned();
        for (name, value) in [(header, value), ("accept", "text/html".to_owned()), ("content-type", form)] {
            request.headers_mut().insert(name, value.parse().unwrap());
        }
        let response = send_unchecked(router, request).await;
        let goes_to = response.header("location").and_then(|to| to.split('?').next());
        let names_user = String::from_utf8_lossy(&response.body).contains(&format!("\"{user}\""));
        seen.push(format!("{} {goes_to:?} {names_user}", response.status));
    }
    seen
}

/// A route is open if it responds differently than to an impersonation that has ended.
#[tokio::test]
async fn no_other_route_takes_the_tokens_or_the_cookie_of_an_impersonation() {
    let (matrix, support, user) = Box::pin(set_up()).await;
    let world = &matrix.mailing.world;
    let mut sam = support.log_in(world).await;
    let mut impersonate = async || {
        sam.start(&user, "web").await;
        let tokens = sam.tokens_at("web", &[("scope", SCOPE)]).await;
        Held {
            cookie: sam.browser.jar[COOKIE].clone(),
            tokens: ["access_token", "id_token"].map(|name| text_of(&tokens, name)),
        }
    };
    let (ended, live) = (impersonate().await, impersonate().await);
    let console = sam.browser.console.clone().unwrap();
    let mut open = BTreeSet::new();
    for (listener, router, surface) in [
        ("", &world.router, Vec::from_iter(hellojohn::boot::surface().routes().copied())),
        ("console ", &console, Vec::from_iter(hellojohn_console::surface().routes().copied())),
    ] {
        for route in &surface {
            let name = format!("{listener}{route}").replace("/t/{slug}/", "/");
            // These would end it, and `drivers` checks that they give nothing.
            if DRIVEN.iter().any(|driven| driven.name == name && driven.driver == RouteDriver::EndsAccess) {
                continue;
            }
            if Box::pin(responses(router, (route, &user), &live)).await
                != Box::pin(responses(router, (route, &user), &ended)).await
            {
                open.insert(name);
            }
        }
    }
    assert!(world.accepts(&live.tokens[0]).await, "it has lasted through all routes");
    assert_eq!(
        Vec::from_iter(open),
        [
            "GET /oauth2/authorize",
            "GET /userinfo",
            "POST /oauth2/authorize",
            "POST /oauth2/introspect",
            "POST /userinfo"
        ]
    );
    matrix.mailing.end().await;
}
