//! Three nodes, and an administrator at their console whose clicks are counted.
//!
//! Links, buttons and choices count as clicks, although the keyboard works them. Typing does not count.

use serde_json::json;

use crate::harness::browser::{Browser, ENTER};
use crate::harness::cluster::{NAMES, ProcessCluster};
use crate::harness::node::until;
use crate::harness::proxies::round_robin::RoundRobin;
use crate::harness::stand_ins::smtp::SmtpSink;
use crate::outside::browser::PASSWORD;
use crate::outside::browser::look::Looks;

pub(super) const ROOT: &str = "root@example.com";
/// Of a picker, with its choices to create a name.
const MAX_OPTIONS: usize = 22;
const FOCUS: &str = include_str!("focus.js");

pub(crate) struct ConsoleWalk<'a> {
    pub(super) browser: &'a Browser,
    pub(crate) looks: Looks<'a>,
    pub(crate) cluster: ProcessCluster,
    /// The URL of the API and the login pages. It has a host name, because passkeys need one.
    pub(super) public_url: String,
    pub(super) console: RoundRobin,
    _front: RoundRobin,
    mails: SmtpSink,
    clicks: usize,
}

impl<'a> ConsoleWalk<'a> {
    /// Starts the nodes and makes the administrator, as `scripts/up` does.
    pub(crate) async fn start(browser: &'a Browser) -> Self {
        let looks = Looks::of_console(browser).await;
        let (mut cluster, mails) = (ProcessCluster::prepare().await, SmtpSink::start().await);
        let front = RoundRobin::before(&mut cluster).await;
        let console = RoundRobin::before_consoles(&mut cluster).await;
        let (public_url, port) = (front.url.replace("127.0.0.1", "localhost"), mails.addr.port().to_string());
        for (name, value) in [
            ("PICTURES_STORE", "postgres"),
            ("SERVER_PUBLIC_URL", &public_url),
            ("JWT_ISSUER", &public_url),
            ("SMTP_HOST", "127.0.0.1"),
            ("SMTP_PORT", &port),
            ("SMTP_TLS", "none"),
            ("SMTP_FROM", "id@example.com"),
        ] {
            cluster.set(name, value);
        }
        cluster.start_all_steady().await;
        cluster.put_tenant(&cluster.mint_token(), "local").await;
        let api = cluster.admin(NAMES[0]);
        let walk = Self { browser, looks, cluster, public_url, console, _front: front, mails, clicks: 0 };
        walk.settle().await;
        let root = json!({"tenant_id": "local", "email": ROOT, "password": PASSWORD});
        let id = api.post("/v1/admin/users", root).await.expect(201).json()["user"]["id"].clone();
        let roles = format!("/v1/admin/rbac/users/{}/roles?tenant_id=local", id.as_str().unwrap());
        api.post(&roles, json!({"add": ["sys:admin"]})).await.expect(200);
        walk
    }

    /// Waits until every node has the latest change. The console does that by itself, but the login pages do not.
    pub(crate) async fn settle(&self) {
        let mut latest = 0_u64;
        for name in NAMES {
            latest = latest.max(self.cluster.ready(name).await["raft"]["applied_index"].as_u64().unwrap());
        }
        for name in NAMES {
            self.cluster.projected(name, latest).await;
        }
    }

    /// Begins a task at the tenant's landing page.
    pub(super) async fn begin(&mut self) {
        self.begin_at("/tenants/acme/overview").await;
    }

    pub(super) async fn begin_at(&mut self, path: &str) {
        self.open(path).await;
        self.clicks = 0;
    }

    #[track_caller]
    pub(super) fn took_at_most(&self, limit: usize) {
        assert!(self.clicks <= limit, "the task took {} clicks, and may take {limit}", self.clicks);
    }

    pub(crate) async fn open(&self, path: &str) {
        self.browser.open(&format!("{}{path}", self.console.url)).await;
    }

    /// Opens one of the tenant's pages for users.
    pub(super) async fn open_hosted(&self, path: &str) {
        self.settle().await;
        self.browser.open(&format!("{}/t/acme{path}", self.public_url)).await;
    }

    pub(super) async fn open_link_mailed_to(&self, email: &str) {
        let find = || self.mails.mails().into_iter().find(|mail| mail.header("To").contains(email));
        until("the mail", || async { find().is_some() }).await;
        self.settle().await;
        self.browser.open(&find().unwrap().link()).await;
    }

    pub(crate) async fn log_in(&mut self, email: &str, password: &str) {
        self.browser.reach("Log in").await;
        self.fill("Email address", email).await;
        self.fill("Password", password).await;
        self.click("Log in").await;
    }

    /// Forms need a login within ten minutes, and a busy machine can take longer for the whole walk.
    pub(crate) async fn renew_login(&mut self) {
        self.browser.forget_cookies().await;
        self.open("/login?tenant=local").await;
        self.log_in(ROOT, PASSWORD).await;
        self.browser.reach("Overview").await;
    }

    async fn focus(&self, kinds: &str, name: &str) {
        let script = format!("const [kinds, name] = {};\n{FOCUS}", json!([kinds, name]));
        let (found, text) = (self.browser.run(&script).await, self.browser.text().await);
        assert_eq!(found, true, "no control is called {name:?}: {text}");
    }

    /// Follows a link or a button to the next page.
    pub(crate) async fn click(&mut self, name: &str) {
        self.clicks += 1;
        self.focus("a, button", name).await;
        self.browser.enter().await;
    }

    /// Works a control that stays on the page.
    pub(crate) async fn toggle(&mut self, name: &str) {
        self.clicks += 1;
        self.focus("[type=checkbox], [type=radio], summary, [popovertarget]", name).await;
        self.browser.press(" ").await;
    }

    /// Opens one of the panels of a user's page or of Settings.
    pub(crate) async fn open_tab(&mut self, name: &str) {
        self.clicks += 1;
        self.focus("[data-panels] a", name).await;
        self.browser.press(ENTER).await;
    }

    /// Types into a picker, and goes down to the option that begins with these words.
    pub(crate) async fn pick(&mut self, label: &str, text: &str, option: &str) {
        const DOWN: &str = "\u{E015}";
        self.clicks += 1;
        self.fill(label, text).await;
        self.watch_for("[role=option][data-value]").await;
        let script = format!(
            "return document.querySelector('[role=option][aria-selected]')?.textContent.startsWith({})",
            json!(option)
        );
        for _ in 0..MAX_OPTIONS {
            if self.browser.run(&script).await == true {
                return self.browser.press(ENTER).await;
            }
            self.browser.press(DOWN).await;
        }
        panic!("{label} does not offer {option}: {}", self.browser.text().await);
    }

    /// Chooses a file with this content.
    pub(super) async fn attach(&mut self, label: &str, file_name: &str, content: &[u8]) {
        self.clicks += 1;
        self.focus("[type=file]", label).await;
        let script = format!(
            "const files = new DataTransfer();
            files.items.add(new File([new Uint8Array({content:?})], {file_name:?}));
            document.activeElement.files = files.files;
            document.activeElement.dispatchEvent(new Event('change', {{bubbles: true}}))"
        );
        self.browser.run(&script).await;
    }

    /// Replaces the text of a field at once, as pasting does.
    pub(crate) async fn fill(&self, label: &str, text: &str) {
        self.focus("input:not([type=checkbox]), textarea", label).await;
        let script = format!(
            "document.activeElement.select(); document.execCommand('insertText', false, {})",
            json!(text)
        );
        self.browser.run(&script).await;
    }

    /// Uses the search field of the header. Sending it counts as a click.
    pub(super) async fn search(&mut self, text: &str) {
        self.clicks += 1;
        self.fill("Find a user", text).await;
        self.browser.enter().await;
    }

    /// The value or the text of an element.
    pub(crate) async fn read(&self, selector: &str) -> String {
        let script = format!(
            "const part = document.querySelector({selector:?}); return part.value ?? part.textContent"
        );
        self.browser.run(&script).await.as_str().unwrap().to_owned()
    }

    pub(crate) async fn see(&self, words: &str) {
        let text = self.browser.text().await;
        assert!(text.contains(words), "{words}: {text}");
    }

    /// Reloads the page until it has these words, because events reach the database after their request.
    pub(super) async fn reload_until(&self, words: &str) {
        let url = self.browser.url().await;
        until(words, || async {
            self.browser.open(&url).await;
            self.browser.text().await.contains(words)
        })
        .await;
    }

    /// Waits until the open page shows such an element.
    pub(super) async fn watch_for(&self, selector: &str) {
        let script = format!("return document.querySelector({selector:?})?.checkVisibility()");
        until(selector, || async { self.browser.run(&script).await == true }).await;
    }

    /// Judges the page with this heading. Its folds and panels are open meanwhile, and its live parts stop for good.
    pub(crate) async fn judge(&mut self, heading: &str) {
        const PREPARE: &str = "
            for (const part of document.querySelectorAll('[data-live], #stale')) part.replaceWith(part.cloneNode(true));
            window.folds = document.querySelectorAll('main details:not([open])');
            for (const fold of folds) fold.open = true;
            window.panels = document.querySelectorAll('[data-panel][hidden]');
            for (const panel of panels) panel.hidden = false";
        self.browser.reach(heading).await;
        self.browser.run(PREPARE).await;
        self.looks.at(heading).await;
        self.browser.run("for (const fold of folds) fold.open = false; for (const panel of panels) panel.hidden = true").await;
    }
}
