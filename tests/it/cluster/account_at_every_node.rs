//! A person's account over its life, with each step at another of three nodes.

use std::time::Duration;

use hellojohn_domain::runtime::clock::{Clock as _, SystemClock};
use serde_json::{Value, json};

use super::{PASSWORD, make_acme, person, wait_everywhere};
use crate::harness::api::{NodeAnswer, NodeApi};
use crate::harness::cluster::{NAMES, PATIENCE, ProcessCluster};
use crate::harness::stand_ins::smtp::{Received, SmtpSink};
use crate::harness::totp::totp;

pub(super) const EMAIL: &str = "ann@example.test";
const NEW: &str = "another horse, battery";
/// An authenticator shows a code for so long.
const STEP: Duration = Duration::from_secs(30);

/// A cluster that sends its mails to a sink. Returns an administrator's token, too.
async fn mailing() -> (ProcessCluster, SmtpSink, String) {
    mailing_with(&[]).await
}

/// As [`mailing`], with further settings.
pub(super) async fn mailing_with(further: &[(&str, &str)]) -> (ProcessCluster, SmtpSink, String) {
    let sink = SmtpSink::start().await;
    let mut cluster = ProcessCluster::prepare().await;
    for (name, value) in further {
        cluster.set(name, value);
    }
    for (name, value) in [
        ("SMTP_HOST", sink.addr.ip().to_string()),
        ("SMTP_PORT", sink.addr.port().to_string()),
        ("SMTP_TLS", "none".to_owned()),
        ("SMTP_FROM", "no-reply@id.example.test".to_owned()),
        ("AUTH_RESET_AUTO_LOGIN", "1".to_owned()),
    ] {
        cluster.set(name, &value);
    }
    cluster.start_all().await;
    let token = cluster.mint_token();
    wait_everywhere(&cluster, make_acme(&cluster, &token).await).await;
    (cluster, sink, token)
}

/// The mail whose link leads to `page`.
pub(super) async fn mailed(sink: &SmtpSink, page: &str) -> Received {
    let deadline = std::time::Instant::now() + PATIENCE;
    loop {
        if let Some(mail) = sink.mails().into_iter().find(|mail| mail.data.contains(page)) {
            return mail;
        }
        assert!(std::time::Instant::now() < deadline, "no mail leads to {page}");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

/// The TOTP code `ahead` steps from now. Nodes accept the steps before and after the current one, each once.
/// So the current code and the next one are valid even if a step ends meanwhile.
fn code(secret: &str, ahead: u32) -> String {
    totp(secret, SystemClock.now().plus(STEP * ahead))
}

pub(super) fn text(answer: &NodeAnswer, member: &str) -> String {
    let json = answer.json();
    assert!(json[member].is_string(), "{member}: {json}");
    json[member].as_str().unwrap().to_owned()
}

/// Every node answers the access token with this status.
async fn everywhere_is(cluster: &ProcessCluster, access: &str, status: u16) {
    for name in NAMES {
        cluster.api(name).bearer(access).get("/v1/me").await.expect(status);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_step_of_an_account_works_at_every_node() {
    let (cluster, sink, admin) = mailing().await;
    let [one, two, three]: [NodeApi; 3] = NAMES.map(|name| cluster.api(name));

    // Register, confirm the address, log in, refresh. A refresh whose answer was lost can be repeated at
    // another node.
    let registered = one.post("/v1/auth/register", person(EMAIL)).await.expect(201).json();
    let id = registered["user"]["id"].as_str().unwrap().to_owned();
    let token = mailed(&sink, "/verify-email?").await.token();
    let page = format!("/v1/auth/verify-email?token={token}");
    let asks_json = [("accept", "application/json")];
    two.try_send(reqwest::Method::GET, &page, &asks_json, None).await.unwrap().expect(200);
    let login = three.post("/v1/auth/login", person(EMAIL)).await.expect(200);
    let me = one.bearer(&text(&login, "access_token")).get("/v1/me").await.expect(200).json();
    assert_eq!(me["user"]["email_verified"], true);
    let old = json!({"refresh_token": text(&login, "refresh_token")});
    let refreshed = two.post("/v1/auth/refresh", old.clone()).await.expect(200);
    let again = three.post("/v1/auth/refresh", old.clone()).await.expect(200);
    assert_eq!(
        text(&again, "refresh_token"),
        text(&refreshed, "refresh_token"),
        "a repeated refresh returns the same successor"
    );

    // A second factor is enrolled at one node, verified at another, and asked for at all. Each code works
    // once.
    let session = one.bearer(&text(&refreshed, "access_token"));
    let secret = text(&session.post("/v1/mfa/totp/enroll", json!({})).await.expect(200), "secret_base32");
    let at_two = two.bearer(&text(&refreshed, "access_token"));
    let verified =
        at_two.post("/v1/mfa/totp/verify", json!({"code": code(&secret, 0)})).await.expect(200).json();
    let halves: Vec<String> =
        futures::future::join_all([&one, &two, &three].map(async |api| {
            text(&api.post("/v1/auth/login", person(EMAIL)).await.expect(200), "mfa_token")
        }))
        .await;
    let shown = code(&secret, 1);
    let second = async |api: &NodeApi, half: &String, proof: Value| {
        let mut body = proof;
        body["mfa_token"] = json!(half);
        api.post("/v1/mfa/totp/challenge", body).await
    };
    let (two_says, three_says) = tokio::join!(
        second(&two, &halves[0], json!({"code": shown})),
        second(&three, &halves[1], json!({"code": shown})),
    );
    let mut statuses = [two_says.status, three_says.status];
    statuses.sort_unstable();
    assert_eq!(statuses, [200, 401], "a code is good for one login");
    let recovery = json!({"recovery_code": verified["recovery_codes"][0]});
    let (one_says, two_says) =
        tokio::join!(second(&one, &halves[2], recovery.clone()), second(&two, &halves[2], recovery));
    let mut statuses = [one_says.status, two_says.status];
    statuses.sort_unstable();
    assert_eq!(statuses, [200, 401], "a recovery code is good for one login");
    let access = text(if one_says.status == 200 { &one_says } else { &two_says }, "access_token");
    everywhere_is(&cluster, &access, 200).await;

    // A forgotten password is reset at two nodes, with the second factor at the third. Older sessions end at
    // every node.
    two.post("/v1/auth/forgot", json!({"tenant_id": "acme", "client_id": "web", "email": EMAIL}))
        .await
        .expect(202);
    let token = mailed(&sink, "/reset?").await.token();
    let reset = three.post("/v1/auth/reset", json!({"token": token, "new_password": NEW})).await.expect(200);
    everywhere_is(&cluster, &access, 401).await;
    one.post("/v1/auth/reset", json!({"token": token, "new_password": PASSWORD})).await.expect(400);
    let recovery = json!({"recovery_code": verified["recovery_codes"][1]});
    let finished = second(&one, &text(&reset, "mfa_token"), recovery).await.expect(200);
    let access = text(&finished, "access_token");
    everywhere_is(&cluster, &access, 200).await;
    two.post("/v1/auth/login", person(EMAIL)).await.expect(401);

    // An account that is disabled at one node is disabled at all of them.
    let path = format!("/v1/admin/users/{id}/disable?tenant_id=acme");
    two.bearer(&admin).post(&path, json!({})).await.expect(200);
    everywhere_is(&cluster, &access, 401).await;
    three
        .post("/v1/auth/refresh", json!({"refresh_token": text(&finished, "refresh_token")}))
        .await
        .expect(401);
    let path = format!("/v1/admin/users/{id}/enable?tenant_id=acme");
    three.bearer(&admin).post(&path, json!({})).await.expect(200);
    let body = json!({"tenant_id": "acme", "client_id": "web", "email": EMAIL, "password": NEW});
    one.post("/v1/auth/login", body).await.expect(200);
}
