//! The client against a real server that says what a test wants.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::Router;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use axum::response::{IntoResponse as _, Response};
use hellojohn_api::operations::accounts::Login;
use hellojohn_api::operations::clients::{DeleteClient, DeleteClientQuery};
use hellojohn_api::operations::cluster::StepDown;
use hellojohn_api::operations::keys::RotateGlobalKeys;
use hellojohn_api::operations::me::GetMe;
use hellojohn_api::operations::tenants::{DeleteTenant, GetTenant, ListTenants, PutTenant};
use hellojohn_config::value::url::HostPattern;
use hellojohn_domain::runtime::rng::OsRng;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

use super::*;

const TOKEN: &str = "planted.access.token";

/// What a server was asked.
#[derive(Debug, Clone, PartialEq)]
struct ReceivedRequest {
    line: String,
    authorization: Option<String>,
    headers: HeaderMap,
    body: Value,
}

/// What a server answers.
#[derive(Debug, Clone)]
struct ScriptedAnswer {
    status: u16,
    headers: Vec<(&'static str, String)>,
    body: String,
}

type Script = Arc<Mutex<VecDeque<ScriptedAnswer>>>;
type RequestLog = Arc<Mutex<Vec<ReceivedRequest>>>;

/// A server that gives the answers of its script in turn, the last one for ever.
struct ScriptedServer {
    url: String,
    seen: RequestLog,
    script: Script,
    task: JoinHandle<()>,
}

impl Drop for ScriptedServer {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl ScriptedServer {
    async fn start() -> Self {
        let (seen, script) = (RequestLog::default(), Script::default());
        let router = Router::new().fallback(answer).with_state((Arc::clone(&seen), Arc::clone(&script)));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let task = tokio::spawn(async move { axum::serve(listener, router).await.unwrap() });
        Self { url, seen, script, task }
    }

    fn says(&self, answers: impl IntoIterator<Item = ScriptedAnswer>) -> &Self {
        self.script.lock().unwrap().extend(answers);
        self
    }

    fn seen(&self) -> Vec<ReceivedRequest> {
        self.seen.lock().unwrap().clone()
    }

    fn lines(&self) -> Vec<String> {
        self.seen().into_iter().map(|asked| asked.line).collect()
    }

    fn api(&self) -> ApiClient {
        self.api_with(&[])
    }

    fn api_with(&self, hosts: &[&str]) -> ApiClient {
        let patience =
            RetryLimits { retries: 3, longest_pause: Duration::from_millis(5), ..RetryLimits::default() };
        let base = BaseUrl::parse(&self.url).unwrap();
        let listed = hosts.iter().map(|text| HostPattern::parse(text).unwrap()).collect();
        let hosts = AllowedHosts::new(base.clone(), listed);
        ApiClient::new(base, hosts, patience, Arc::new(OsRng)).unwrap().with_bearer(&TOKEN.into()).unwrap()
    }
}

async fn answer(State((seen, script)): State<(RequestLog, Script)>, request: Request) -> Response {
    let (parts, body) = request.into_parts();
    let body = axum::body::to_bytes(body, 1 << 20).await.unwrap();
    seen.lock().unwrap().push(ReceivedRequest {
        line: format!("{} {}", parts.method, parts.uri),
        authorization: parts.headers.get("authorization").map(|value| value.to_str().unwrap().to_owned()),
        headers: parts.headers,
        body: serde_json::from_slice(&body).unwrap_or(Value::Null),
    });
    let mut script = script.lock().unwrap();
    let said = if script.len() > 1 { script.pop_front().unwrap() } else { script[0].clone() };
    let status = StatusCode::from_u16(said.status).unwrap();
    let mut response = (status, said.body).into_response();
    for (name, value) in said.headers {
        response.headers_mut().insert(HeaderName::from_static(name), HeaderValue::from_str(&value).unwrap());
    }
    response
}

fn ok(body: &Value) -> ScriptedAnswer {
    ScriptedAnswer { status: 200, headers: Vec::new(), body: body.to_string() }
}

fn problem(status: u16, code: &str, headers: &[(&'static str, &str)]) -> ScriptedAnswer {
    let body = json!({"status": status, "code": code, "detail": "told by the test", "request_id": "r1"});
    let headers = headers.iter().map(|(name, value)| (*name, (*value).to_owned())).collect();
    ScriptedAnswer { status, headers, body: body.to_string() }
}

fn follower(leader: &str) -> ScriptedAnswer {
    problem(409, "follower_conflict", &[("x-leader", "node2"), ("x-leader-url", leader)])
}

/// The client follows `X-Leader-URL` with its credentials to an allowed host.
#[tokio::test]
async fn a_write_follows_the_leader_with_credentials() {
    let (one, two) = (ScriptedServer::start().await, ScriptedServer::start().await);
    one.says([follower(&two.url)]);
    two.says([ok(&json!({"slug": "acme"}))]);
    let body = json!({"name": "Acme"});
    let answer =
        one.api().send_if(PutTenant::call("acme").patch(body.clone()), Condition::Absent).await.unwrap();
    assert_eq!(answer.json["slug"], "acme");
    let asked = &two.seen()[0];
    assert_eq!(asked.line, format!("PUT {}", PutTenant::call("acme").untyped.target));
    assert_eq!(asked.authorization.as_deref(), Some("Bearer planted.access.token"));
    assert_eq!((&asked.body, &asked.headers["if-none-match"]), (&body, &HeaderValue::from_static("*")));
    assert_eq!(one.lines().len(), 1);
}

/// Nothing is sent to a host that is not allowed.
#[tokio::test]
async fn a_leader_on_a_host_that_is_not_allowed_gets_nothing() {
    let server = ScriptedServer::start().await;
    server.says([follower("http://leader.invalid:8081")]);
    let error = server.api().send(DeleteTenant::call("acme")).await.unwrap_err();
    let (url, host) = ("http://leader.invalid:8081".to_owned(), "leader.invalid".to_owned());
    assert_eq!(error, CallError::LeaderNotAllowed { url, host });
    assert_eq!(server.lines().len(), 1);
}

#[tokio::test]
async fn nodes_that_send_each_other_the_call_are_left_after_three_hops() {
    let (one, two) = (ScriptedServer::start().await, ScriptedServer::start().await);
    one.says([follower(&two.url)]);
    two.says([follower(&one.url)]);
    let api = ApiClient { patience: RetryLimits { retries: 0, ..RetryLimits::default() }, ..one.api() };
    assert_eq!(api.send(DeleteTenant::call("acme")).await.unwrap_err(), CallError::TooManyHops);
    assert_eq!((one.lines().len(), two.lines().len()), (2, 2));
}

#[tokio::test]
async fn a_leader_without_an_address_is_named() {
    let server = ScriptedServer::start().await;
    server.says([problem(409, "follower_conflict", &[("x-leader", "node2")])]);
    let error = server.api().send(DeleteTenant::call("acme")).await.unwrap_err();
    assert_eq!(
        error,
        CallError::LeaderWithoutAddress { asked: server.url.clone(), leader: "node2".to_owned() }
    );
}

/// 503 `no_leader` with `Retry-After`.
#[tokio::test]
async fn a_call_is_repeated_while_there_is_no_leader_but_not_for_ever() {
    let server = ScriptedServer::start().await;
    let no_leader = || problem(503, "no_leader", &[("retry-after", "1")]);
    server.says([no_leader(), no_leader(), ok(&json!({}))]);
    server.api().send(PutTenant::call("acme").patch(json!({}))).await.unwrap();
    assert_eq!(server.lines().len(), 3);

    let server = ScriptedServer::start().await;
    server.says([no_leader()]);
    let error = server.api().send(DeleteTenant::call("acme")).await.unwrap_err();
    let CallError::Refused(refusal) = error else { panic!("{error:?}") };
    assert_eq!((refusal.status, refusal.code.as_str()), (503, "no_leader"));
    assert_eq!((refusal.detail.as_str(), refusal.request_id.as_deref()), ("told by the test", Some("r1")));
    assert_eq!(server.lines().len(), 4);
}

/// A write of unknown outcome may have been applied. It is repeated only with an `Idempotency-Key`, else reported.
#[tokio::test]
async fn an_unknown_outcome_is_repeated_only_where_that_is_the_same_write() {
    let server = ScriptedServer::start().await;
    let unknown = || problem(503, "outcome_unknown", &[("retry-after", "1")]);
    server.says([unknown()]);
    let error = server.api().send(StepDown::call()).await.unwrap_err();
    assert!(matches!(error, CallError::Refused(refusal) if refusal.code == "outcome_unknown"));
    assert_eq!(server.lines().len(), 1);

    server.says([unknown(), ok(&json!({"kid": "k"}))]);
    server.api().send(RotateGlobalKeys::call()).await.unwrap();
    let seen = server.seen.lock().unwrap();
    let keys: Vec<_> = seen.iter().map(|asked| asked.headers.get("idempotency-key").cloned()).collect();
    assert_eq!(keys[0], None, "a hand-over takes no key");
    assert!(keys[1].is_some());
    assert_eq!(keys[1], keys[2]);
}

/// A node refuses the key there, because only the user database is written.
#[tokio::test]
async fn a_soft_deletion_has_no_idempotency_key() {
    let server = ScriptedServer::start().await;
    for (soft, has_key) in [(true, false), (false, true)] {
        server.says([ok(&json!({}))]);
        server
            .api()
            .send(DeleteClient::call("acme", "web").query(&DeleteClientQuery { soft }))
            .await
            .unwrap();
        let seen = server.seen.lock().unwrap();
        assert_eq!(seen.last().unwrap().headers.contains_key("idempotency-key"), has_key);
    }
}

/// A dead leader that a follower still names: the call begins again, and finds the new one.
#[tokio::test]
async fn a_leader_that_is_gone_leads_back_to_the_first_node() {
    let (one, two) = (ScriptedServer::start().await, ScriptedServer::start().await);
    let gone = TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap();
    one.says([follower(&format!("http://{gone}")), follower(&two.url)]);
    two.says([ok(&json!({"slug": "acme"}))]);
    one.api().send(PutTenant::call("acme").patch(json!({}))).await.unwrap();
    assert_eq!((one.lines().len(), two.lines().len()), (2, 1));
}

#[tokio::test]
async fn redirects_are_not_followed() {
    let (one, two) = (ScriptedServer::start().await, ScriptedServer::start().await);
    let location = format!("{}{}", two.url, GetTenant::call("acme").untyped.target);
    one.says([problem(307, "follower_conflict", &[("location", &location)])]);
    one.api().send(GetTenant::call("acme")).await.unwrap_err();
    assert!(two.lines().is_empty());
}

#[tokio::test]
async fn reads_wait_for_our_own_writes() {
    let server = ScriptedServer::start().await;
    let written = ScriptedAnswer { headers: vec![("x-applied-index", "42".to_owned())], ..ok(&json!({})) };
    server.says([ok(&json!({})), written, ok(&json!({}))]);
    let api = server.api();
    api.send(GetTenant::call("acme")).await.unwrap();
    api.send(PutTenant::call("acme").patch(json!({}))).await.unwrap();
    api.send(GetTenant::call("acme")).await.unwrap();
    let waits: Vec<_> = server.seen().iter().map(|asked| asked.headers.get("x-min-index").cloned()).collect();
    assert_eq!(waits, [None, None, Some(HeaderValue::from_static("42"))]);
}

#[tokio::test]
async fn a_list_is_read_to_its_last_page() {
    let server = ScriptedServer::start().await;
    server.says([
        ok(&json!({"items": [{"slug": "a"}], "next_cursor": "x&limit=1"})),
        ok(&json!({"items": [{"slug": "b"}], "next_cursor": null})),
    ]);
    let items = server.api().list(ListTenants::call()).await.unwrap();
    assert_eq!(items.json, json!([{"slug": "a"}, {"slug": "b"}]));
    let first = format!("GET {}?limit=200", ListTenants::call().untyped.target);
    assert_eq!(server.lines(), [first.clone(), format!("{first}&cursor=x%26limit%3D1")]);

    let server = ScriptedServer::start().await;
    server.says([ok(&json!({"next_cursor": null}))]);
    assert!(matches!(server.api().list(ListTenants::call()).await, Err(CallError::Strange(_))));
}

#[tokio::test]
async fn only_a_named_absence_counts_as_not_found() {
    let server = ScriptedServer::start().await;
    server.says([
        problem(404, "tenant_not_found", &[]),
        problem(404, "route_not_found", &[]),
        ScriptedAnswer { status: 404, headers: Vec::new(), body: "<html>".to_owned() },
    ]);
    let api = server.api();
    assert!(api.find(GetTenant::call("acme")).await.unwrap().is_none());
    for _ in 0..2 {
        assert!(matches!(api.find(GetTenant::call("acme")).await, Err(CallError::Refused(_))));
    }
}

#[test]
fn a_refusal_has_the_fields_that_are_wrong() {
    let body = json!({"code": "validation_failed", "detail": "d",
        "errors": [{"field": "name", "code": "too_long", "message": "must be shorter"}]});
    let refusal = ApiRefusal::parse(422, body.to_string().as_bytes());
    assert_eq!(refusal.fields, ["name: must be shorter"]);
    let oauth = ApiRefusal::parse(400, br#"{"error":"invalid_grant","error_description":"gone"}"#);
    assert_eq!((oauth.code.as_str(), oauth.detail.as_str()), ("invalid_grant", "gone"));
    let foreign = ApiRefusal::parse(502, b"<html>");
    assert_eq!((foreign.status, foreign.code.as_str()), (502, ""));
}

#[tokio::test]
async fn a_failed_connection_names_the_url() {
    let server = ScriptedServer::start().await;
    let free = TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap();
    let base = BaseUrl::parse(&format!("http://{free}")).unwrap();
    let api = ApiClient { base, ..server.api() };
    let error = api.send(GetMe::call()).await.unwrap_err();
    assert!(matches!(error, CallError::Unreachable { url, .. } if url == api.base().as_str()));
}

/// The login goes to the first address only and carries no token of another account.
#[tokio::test]
async fn a_login_gives_a_token_and_is_never_sent_on() {
    let (one, two) = (ScriptedServer::start().await, ScriptedServer::start().await);
    let login = PasswordLogin {
        tenant: hellojohn_control::Slug::parse("local").unwrap(),
        client: hellojohn_control::ClientId::parse("local-web").unwrap(),
        email: "admin@example.com".to_owned(),
        password: "planted-password".into(),
        code: None,
    };
    let tokens = json!({"access_token": "a.b.c", "token_type": "Bearer", "expires_in": 60,
        "expires_at": "2026-01-01T00:00:00.000Z", "scope": "openid"});
    let challenge = json!({"mfa_required": true, "mfa_token": "t", "methods": ["totp"]});
    one.says([ok(&tokens), follower(&two.url), ok(&challenge)]);
    assert_eq!(one.api().log_in(&login).await.unwrap().expose(), "a.b.c");
    assert_eq!(one.seen()[0].line, format!("POST {}", Login::call().untyped.target));
    assert_eq!(one.seen()[0].authorization, None);
    assert_eq!(one.seen()[0].body["tenant_id"], "local");
    assert!(matches!(one.api().log_in(&login).await, Err(CallError::Refused(_))));
    assert!(two.lines().is_empty());
    assert_eq!(one.api().log_in(&login).await, Err(CallError::SecondFactor));
    for (code, member) in
        [("123456", "mfa_code"), ("abcde-fghij", "recovery_code"), ("1234567", "recovery_code")]
    {
        let server = ScriptedServer::start().await;
        server.says([ok(&tokens)]);
        server.api().log_in(&PasswordLogin { code: Some(code.into()), ..login.clone() }).await.unwrap();
        let body = server.seen()[0].body.clone();
        assert_eq!(body[member], code);
        assert_eq!(body.as_object().unwrap().len(), 5, "{body}");
    }
}

#[tokio::test]
async fn credentials_stand_in_no_debug_form_and_no_error() {
    let server = ScriptedServer::start().await;
    server.says([problem(401, "invalid_token", &[])]);
    let api = server.api();
    let error = api.send(GetMe::call()).await.unwrap_err();
    let shown = format!("{api:?} {:?} {error:?}", api.authorization);
    assert!(!shown.contains(TOKEN), "{shown}");
    for bad in ["", "a b", "a\nb", "Bearer x"] {
        let base = BaseUrl::parse(&server.url).unwrap();
        let api = ApiClient::new(
            base.clone(),
            AllowedHosts::new(base, vec![]),
            RetryLimits::default(),
            Arc::new(OsRng),
        );
        assert_eq!(api.unwrap().with_bearer(&bad.into()).err(), Some(CallError::Bearer), "{bad:?}");
    }
}
