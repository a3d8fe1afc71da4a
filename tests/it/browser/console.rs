//! The console by keyboard, behind a load balancer that gives every request to another node.

use serde_json::json;

use super::PASSWORD;
use super::look::Looks;
use crate::harness::api::NodeApi;
use crate::harness::browser::Browser;
use crate::harness::cluster::{NAMES, ProcessCluster};
use crate::harness::node::until;
use crate::harness::process::run;
use crate::harness::round_robin::RoundRobin;
use crate::harness::smtp::SmtpSink;

const ANN: &str = "ann@example.com";
const GRAFANA: &str = "https://grafana.example.com";

/// Makes the administrator, as `scripts/up` does.
pub(super) async fn seed(cluster: &ProcessCluster, api: &NodeApi) {
    cluster.put_tenant(&cluster.mint_token(), "local").await;
    for name in NAMES {
        let node = cluster.admin(name);
        until("the tenant", || async { node.get("/v1/admin/tenants/local").await.status == 200 }).await;
    }
    let root = json!({"tenant_id": "local", "email": "root@example.com", "password": PASSWORD});
    let id = api.post("/v1/admin/users", root).await.expect(201).json()["user"]["id"].clone();
    let roles = format!("/v1/admin/rbac/users/{}/roles?tenant_id=local", id.as_str().unwrap());
    api.post(&roles, json!({"add": ["sys:admin"]})).await.expect(200);
}

pub(super) async fn expect(browser: &Browser, words: &str) {
    let text = browser.text().await;
    assert!(text.contains(words), "{words}: {text}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_administrator_does_a_days_work_and_sees_the_leader_die() {
    let Some(browser) = Browser::start("the console was not walked").await else { return };
    let (mut cluster, mails) = (ProcessCluster::prepare().await, SmtpSink::start().await);
    let (front, console) =
        (RoundRobin::before(&mut cluster).await, RoundRobin::before_consoles(&mut cluster).await);
    let port = mails.addr.port().to_string();
    for (name, value) in [
        ("SMTP_HOST", "127.0.0.1"),
        ("SMTP_PORT", &port),
        ("SMTP_TLS", "none"),
        ("SMTP_FROM", "id@example.com"),
    ] {
        cluster.set(name, value);
    }
    cluster.start_all_steady().await;
    seed(&cluster, &NodeApi::new(&front.url).bearer(&cluster.mint_token())).await;
    let mut looks = Looks::through(&browser).await;
    let open = async |path: &str| browser.open(&format!("{}{path}", console.url)).await;

    open("/").await;
    looks.at("Log in to the console").await;
    browser.follow("Continue").await;
    browser.fill("E-mail address", "root@example.com").await;
    browser.fill("Password", PASSWORD).await;
    browser.enter().await;
    looks.at("Cluster").await;
    expect(&browser, "Users can log in").await;

    browser.follow("Tenants").await;
    browser.unfold("New tenant").await;
    looks.at("Tenants").await;
    browser.fill("Short name, for URLs", "acme").await;
    browser.enter().await;
    browser.follow("Connect an application").await;
    looks.at("What do you connect?").await;
    browser.follow("Grafana").await;
    looks.at("Grafana").await;
    browser.fill("Application URL", GRAFANA).await;
    browser.fill("Who may use it", "Every").await;
    browser.follow("Connect").await;
    looks.at("Grafana is registered").await;
    expect(&browser, &format!("token_url = {}/t/acme/oauth2/token", front.url)).await;
    browser.follow("Continue").await;
    browser.fill("Redirect URIs", "http://wrong.example\u{e007}").await;
    browser.leave_by(browser.run("document.querySelector('.editor').requestSubmit()")).await;
    looks.at("Grafana").await;
    expect(&browser, "Nothing was saved").await;
    browser.run("document.querySelector('textarea').value = ''").await;
    browser.fill("Redirect URIs", "https://wrong.example").await;
    browser.follow("Save").await;
    expect(&browser, "Your changes are saved").await;

    browser.follow("Users").await;
    browser.unfold("New user").await;
    looks.at("Users").await;
    browser.fill("Email address", ANN).await;
    browser.enter().await;
    expect(&browser, "The mail is on its way").await;
    until("the invitation", || async { !mails.mails().is_empty() }).await;
    browser.open(&mails.mails()[0].link()).await;
    browser.fill("New password", PASSWORD).await;
    browser.enter().await;
    browser.open(&format!("{}/t/acme/login?client_id=grafana", front.url)).await;
    browser.fill("E-mail address", ANN).await;
    browser.fill("Password", PASSWORD).await;
    browser.enter().await;

    open("/audit?tenant_id=acme&action=user.login").await;
    looks.at("Audit").await;
    expect(&browser, "grafana").await;
    browser.leave_by(browser.run("document.querySelector('.events a').click()")).await;
    looks.at(ANN).await;
    browser.follow("End all sessions").await;
    looks.at("End all sessions").await;
    browser.follow("End all sessions").await;
    expect(&browser, "Not logged in anywhere").await;

    browser.follow("Changes").await;
    looks.at("Changes").await;
    browser.leave_by(browser.run("[...document.querySelectorAll('.list a')].find(link => link.text.includes('redirect_uris')).click()")).await;
    looks.at("client.put grafana").await;
    expect(&browser, "root@example.com").await;
    browser.follow("Revert").await;
    expect(&browser, "The change is reverted").await;
    open("/tenants/acme/applications/grafana").await;
    let addresses = browser.run("return document.querySelector('textarea').value").await;
    assert_eq!(addresses, format!("{GRAFANA}/login/generic_oauth"));

    open("/tenants/acme/applications/grafana").await;
    browser.follow("Try it").await;
    browser.fill("E-mail address", ANN).await;
    browser.fill("Password", PASSWORD).await;
    browser.enter().await;
    looks.at("Trial of grafana").await;
    expect(&browser, ANN).await;

    // One node has refused the request, and another is asked.
    for name in NAMES {
        let refused = NodeApi::new(&cluster.url(name)).bearer("a.b.c").get("/v1/me").await.json();
        open("/explain").await;
        browser
            .fill(
                "A token, a request id, or the URL of a login that failed",
                refused["request_id"].as_str().unwrap(),
            )
            .await;
        browser.follow("Explain it").await;
        expect(&browser, &format!("· {name}")).await;
    }
    looks.at("Explain").await;

    for (path, heading) in [
        ("", "acme"),
        ("/applications", "Applications"),
        ("/look", "Look of pages and mails"),
        ("/providers", "Providers"),
        ("/providers/okta", "okta"),
        ("/scopes", "Scopes"),
        ("/scopes/email", "email"),
        ("/keys", "Keys"),
        ("/webhooks", "Webhooks"),
        ("/webhooks/crm", "crm"),
        ("/nothing", "This page can't be shown"),
    ] {
        open(&format!("/tenants/acme{path}")).await;
        browser.run("document.querySelectorAll('details').forEach(part => part.open = true)").await;
        looks.at(heading).await;
    }
    open("/tenants/acme").await;
    browser.follow("Send me a test mail").await;
    looks.at("Send me a test mail").await;
    expect(&browser, "has accepted a mail").await;
    open("/tenants/acme/import").await;
    looks.at("Import a file").await;
    let choose = r"const files = new DataTransfer();
        files.items.add(new File(['email,name\nbob@example.com,Bob\nnobody,Nobody'], 'staff.csv'));
        document.querySelector('#file').files = files.files";
    browser.run(choose).await;
    browser.follow("Show a preview").await;
    looks.at("Import a file").await;
    browser.follow("Import the new accounts").await;
    expect(&browser, "The file is imported").await;
    assert!(console.served().iter().all(|served| *served > 5), "{:?}", console.served());
    assert_eq!(browser.complaints().await, [""; 0]);

    open("/cluster").await;
    browser.follow("Hand over leadership").await;
    expect(&browser, "No node took writes for").await;
    browser.fill("NODE_ID of a new node", "n4").await;
    browser.enter().await;
    looks.at("Add a member").await;
    browser.follow("Add a member").await;
    expect(&browser, "n4 is not in CLUSTER_NODES").await;
    browser.follow("Cancel").await;
    let leader = cluster.leader().await;
    cluster.kill9(leader);
    cluster.leader().await;
    let picture = format!(
        "return ['[data-node={leader}].silent', '.nodes .leader'].every(part => document.querySelector(part))"
    );
    until("the picture to tell it", || async { browser.run(&picture).await == true }).await;
    console.take_out(leader);
    browser
        .leave_by(browser.run(&format!("document.querySelector('[aria-label=\"Remove {leader}\"]').click()")))
        .await;
    browser.follow("Remove a member").await;
    expect(&browser, "The node leaves the cluster").await;

    // Nobody can log in without the database, but the console link works.
    let other = NAMES.into_iter().find(|name| *name != leader).unwrap();
    cluster.db = None;
    let link = run(&["--env", "admin", "console-link"], &cluster.env(other));
    browser.open(String::from_utf8(link.stdout).unwrap().trim()).await;
    looks.at("Console link").await;
    browser.follow("Open the cluster page").await;
    browser.reach("Cluster").await;
    until("the picture to tell it", || async { browser.text().await.contains("Users can't log in") }).await;
    expect(&browser, "Key sets are served").await;
    assert_eq!(looks.faults, [""; 0]);
}
