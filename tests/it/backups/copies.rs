//! `restore --trial` and `--staging`: a real node runs on the copy, beside production.

use std::collections::BTreeMap;
use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt as _;

use serde_json::{Value, json};

use super::{ACME, ANN, OperatorHost, add_beta, count, execute};
use crate::harness::api::NodeApi;
use crate::harness::node::until;
use crate::harness::postgres::TestDb;
use crate::harness::process::{BINARY, NodeProcess, free_port, start_process};
use crate::world::{PASSWORD, World};

/// Every kind of outgoing call. `layers` keeps the list of the files that can make one.
const KINDS: [&str; 11] = [
    "email",
    "email of a tenant",
    "SMS",
    "webhook",
    "log collector",
    "hook",
    "outbound SCIM",
    "logout notice",
    "bucket",
    "identity provider",
    "directory",
];
const SECRET: &str = "whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=";
const PROVIDER_LOGIN: &str = "/v1/auth/social/corp/start?tenant_id=acme&client_id=web";
const BOB: &str = "bob@example.com";
const NETWORKS: [(&str, &str); 2] =
    [("SERVER_OUTBOUND_NETWORKS", "127.0.0.1/32"), ("SERVER_DIRECTORY_NETWORKS", "127.0.0.1/32")];
const OWN_KEYS: [(&str, &str); 2] = [
    ("SIGNING_MASTER_KEY", "the signing master key of the staging copy"),
    ("SECRETBOX_MASTER_KEY", "YW5vdGhlciBtYXN0ZXIga2V5LCAzMiBieXRlcyBsb24="),
];

/// A port for each kind of call. Nobody responds there.
struct ProductionReceivers(BTreeMap<&'static str, TcpListener>);

impl ProductionReceivers {
    fn listen() -> Self {
        let listen = |kind| {
            let listener = TcpListener::bind("127.0.0.1:0").unwrap();
            listener.set_nonblocking(true).unwrap();
            (kind, listener)
        };
        Self(KINDS.map(listen).into())
    }

    fn port(&self, kind: &str) -> u16 {
        self.0[kind].local_addr().unwrap().port()
    }

    fn url(&self, kind: &str) -> String {
        format!("http://127.0.0.1:{}", self.port(kind))
    }

    /// The kinds that have got a connection since the last look. It closes those.
    fn called(&self) -> Vec<&'static str> {
        let was_called = |listener: &TcpListener| listener.incoming().map_while(Result::ok).count() > 0;
        self.0.iter().filter(|(_, listener)| was_called(listener)).map(|(kind, _)| *kind).collect()
    }

    /// Gives acme all receivers that a tenant can have. Ann has a password alone, and Bob gets codes by SMS.
    async fn furnish(&self, world: &World) {
        world.register("local", ANN).await;
        world.make_user(ANN, true).await;
        world.make_user(BOB, true).await;
        world.sql("INSERT INTO phone_numbers SELECT tenant, id, '+34600000000', true, now() FROM users WHERE email LIKE 'bob@%'").await;
        let client = json!({"backchannel_logout_uri": self.url("logout notice"), "redirect_uris": ["https://web.example/cb"]});
        world.put_client("acme", "web", client).await;
        let settings = json!({
            "smtp": {"host": "127.0.0.1", "port": self.port("email of a tenant"), "tls": "none", "from": "id@acme.example"},
            "sms": {"url": self.url("SMS"), "secret": "token", "from": "Acme", "countries": ["+34"]},
            "events": {},
            "webhooks": {"crm": {"url": self.url("webhook"), "secret": SECRET}, "siem": {"url": self.url("log collector"), "kind": "audit"}},
            "hooks": {"registration": {"url": self.url("hook"), "secret": SECRET, "onFailure": "allow"}},
            "provisioning": {"web": {"url": self.url("outbound SCIM"), "token": "token"}},
            "socialProviders": {"corp": {"kind": "oidc", "issuer": self.url("identity provider"), "clientId": "x", "clientSecret": "y"}},
            "directories": {"ldap": {"server": format!("ldap://127.0.0.1:{}", self.port("directory")), "baseDn": "dc=corp",
                "domains": ["corp.example"], "bareNames": false}},
        });
        world.set(settings).await;
        world.put_client("acme", "web", json!({"providers": ["password", "corp", "ldap"]})).await;
    }
}

/// A node on the host's disk.
struct RunningCopy {
    _process: NodeProcess,
    api: NodeApi,
}

impl OperatorHost {
    /// Gives the host the settings of a copy, with an empty database.
    async fn become_copy(&mut self) -> TestDb {
        let (db, address) = (TestDb::empty().await, format!("127.0.0.1:{}", free_port()));
        self.env.remove("HELLOJOHN_BEARER");
        for (name, value) in [
            ("STORAGE_DSN", db.direct_dsn().as_str()),
            ("SERVER_ADDR", &address),
            ("HELLOJOHN_ADMIN_URL", &format!("http://{address}")),
            ("UI_SERVER_ADDR", &format!("127.0.0.1:{}", free_port())),
            ("FLAGS_MIGRATE", "1"),
            ("RATE_ENABLED", "0"),
            ("ARGON2_MEMORY_KIB", "64"),
            ("ARGON2_ITERATIONS", "1"),
        ] {
            self.set(name, value);
        }
        db
    }

    async fn serve(&mut self) -> RunningCopy {
        let process = start_process(BINARY, &["--env", "serve"], &self.env, self.path("log").as_ref());
        let api = NodeApi::new(&self.env["HELLOJOHN_ADMIN_URL"]);
        self.succeeds("cluster wait");
        until("the keys' files", || async { self.output("admin mint-token").status.success() }).await;
        let token = self.succeeds("admin mint-token")["access_token"].take();
        self.set("HELLOJOHN_BEARER", token.as_str().unwrap());
        RunningCopy { _process: process, api }
    }

    /// Does what leads to each kind of call.
    async fn provoke_calls(&self, copy: &RunningCopy, db: &TestDb, round: usize) {
        let (api, admin) = (&copy.api, copy.api.bearer(&self.env["HELLOJOHN_BEARER"]));
        for tenant in ["local", "acme"] {
            api.post("/v1/auth/forgot", json!({"tenant_id": tenant, "client_id": "web", "email": ANN}))
                .await
                .expect(202);
        }
        api.post("/v1/auth/register", login("acme", &format!("new{round}@example.com"))).await.expect(201);
        let waiting = api.post("/v1/auth/login", login("acme", BOB)).await.expect(200).json();
        api.post("/v1/mfa/sms/send", json!({"mfa_token": waiting["mfa_token"]})).await;
        let tokens = api.post("/v1/auth/login", login("acme", ANN)).await.expect(200).json();
        execute(db, "UPDATE token_families SET hears_logout = true").await;
        api.post("/v1/auth/logout", json!({"refresh_token": tokens["refresh_token"]})).await.expect(204);
        admin.post(&format!("{ACME}/clients/web/provisioning/test"), json!({})).await;
        api.get(PROVIDER_LOGIN).await;
        api.post("/v1/auth/login", login("acme", "carl@corp.example")).await;
        let logo = concat!(env!("CARGO_MANIFEST_DIR"), "/docs/pictures/connect.png");
        assert!(!self.output(&format!("admin tenants set-logo acme --file {logo}")).status.success());
    }
}

fn login(tenant: &str, email: &str) -> Value {
    json!({"tenant_id": tenant, "client_id": "web", "email": email, "password": PASSWORD})
}

#[tokio::test(flavor = "multi_thread")]
async fn no_kind_of_call_leaves_a_trial_until_an_operator_allows_it() {
    let receivers = ProductionReceivers::listen();
    let (world, mut host) = OperatorHost::start(&NETWORKS).await;
    Box::pin(receivers.furnish(&world)).await;
    host.succeeds("backup");
    world.end().await;
    receivers.called();

    let db = host.become_copy().await;
    for (name, value) in [
        ("SMTP_HOST", "127.0.0.1"),
        ("SMTP_PORT", &receivers.port("email").to_string()),
        ("SMTP_TLS", "none"),
        ("SMTP_FROM", "id@example.com"),
        ("PICTURES_STORE", "s3"),
        ("PICTURES_S3_ENDPOINT", &receivers.url("bucket")),
        ("PICTURES_S3_BUCKET", "pictures"),
        ("PICTURES_S3_ACCESS_KEY_ID", "root"),
        ("PICTURES_S3_SECRET_ACCESS_KEY", "secret"),
    ] {
        host.set(name, value);
    }
    assert_eq!(host.succeeds("restore --trial")["outgoing_calls_off"], true);
    let copy = host.serve().await;
    assert_eq!(copy.api.get("/readyz").await.json()["warnings"][0]["code"], "outgoing_calls_off");
    assert!(
        String::from_utf8_lossy(&copy.api.get("/metrics").await.body)
            .contains("\nhellojohn_outgoing_calls_off 1\n")
    );
    let console = NodeApi::new(&format!("http://{}", host.env["UI_SERVER_ADDR"])).get("/login").await;
    assert!(String::from_utf8_lossy(&console.body).contains("This is a copy of production."));
    Box::pin(host.provoke_calls(&copy, &db, 0)).await;
    for tried in [
        "mail_outbox WHERE tenant = 'local'",
        "mail_outbox WHERE tenant = 'acme'",
        "sms_outbox WHERE true",
        "logout_outbox WHERE true",
        "webhook_outbox WHERE webhook LIKE 'crm%'",
        "webhook_outbox WHERE webhook LIKE 'siem%'",
    ] {
        until(tried, || async { count(&db, &format!("{tried} AND attempts > 0")).await > 0 }).await;
    }
    host.fails("backup", 4, "BACKUP_LOCATION may be production's");
    host.fails("cluster allow-calls", 2, "--yes is not given");
    assert_eq!(receivers.called(), [""; 0]);

    // The same steps reach every receiver now, so none of them is missing above.
    assert_eq!(host.succeeds("cluster allow-calls --yes")["changed"], true);
    assert!(copy.api.get("/readyz").await.json()["warnings"].is_null());
    let mut silent = KINDS.to_vec();
    let watch = async {
        while !silent.is_empty() {
            let called = receivers.called();
            silent.retain(|kind| !called.contains(kind));
            tokio::time::sleep(std::time::Duration::from_millis(50)).await;
        }
    };
    let provoke = async {
        Box::pin(host.provoke_calls(&copy, &db, 1)).await;
        // The node remembers the provider's failure for a while.
        loop {
            copy.api.get(PROVIDER_LOGIN).await;
            tokio::time::sleep(std::time::Duration::from_millis(500)).await;
        }
    };
    let provoked = tokio::time::timeout(std::time::Duration::from_secs(90), async {
        tokio::select! {
            () = watch => {}
            () = provoke => {}
        }
    });
    assert!(provoked.await.is_ok(), "never called: {silent:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_trial_of_a_released_archive_is_one_that_its_release_cannot_start() {
    let (world, mut host) = OperatorHost::start(&[]).await;
    world.end().await;
    let (archive, _db) = (host.path("released.backup"), host.become_copy().await);
    fs::write(&archive, include_bytes!("../testdata/bed00a9d/one-user.backup")).unwrap();
    host.succeeds(&format!("restore {archive} --trial"));
    let copy = host.serve().await;
    assert_eq!(copy.api.get("/readyz").await.json()["warnings"][0]["code"], "outgoing_calls_off");
    let cluster = copy.api.bearer(&host.env["HELLOJOHN_BEARER"]).get("/v1/admin/cluster").await.json();
    assert_eq!((&cluster["format"], &cluster["outgoing_calls_off"]), (&json!(9), &json!(true)));
    copy.api.post("/v1/auth/login", login("globex", ANN)).await.expect(200);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_staging_copy_has_the_users_and_none_of_productions_keys_secrets_and_receivers() {
    let receivers = ProductionReceivers::listen();
    let (world, mut host) = OperatorHost::start(&NETWORKS).await;
    let (_of_beta, own) = (add_beta(&world).await, TestDb::empty().await);
    let session = Box::pin(world.holder("acme", "totp@example.com")).await.tokens;
    for (email, table, link) in [
        ("ldap@example.com", "directory_entries", "'corp', 'entry', id"),
        ("oidc@example.com", "identities", "'https://idp.example', 'subject', id, now()"),
    ] {
        Box::pin(world.holder("acme", email)).await;
        let statement =
            format!("INSERT INTO {table} SELECT tenant, {link} FROM users WHERE email = '{email}'");
        execute(&world.db, &statement).await;
    }
    world.furnish_apps("acme").await;
    let secret = world.secret("acme", "server").await;
    Box::pin(receivers.furnish(&world)).await;
    world.set(json!({"saml": {"keys": {"first": {}}, "activeKey": "first"}, "issuerMode": "path", "passkeys": {}})).await;
    let passkeys = json!({"rpId": "acme.example", "origins": ["https://app.acme.example"]});
    world.set(json!({"publicUrl": "https://login.acme.example", "passkeys": passkeys})).await;
    let mut key_sets = Vec::new();
    for path in ["/.well-known/jwks.json", "/.well-known/jwks/acme.json"] {
        key_sets.push((path, world.get(path, "").await.json()));
    }
    let [archive, other, key, dsn] =
        ["today.backup", "other.backup", "today.key", "beta.dsn"].map(|name| host.path(name));
    for place in [&archive, &other] {
        host.succeeds(&format!("backup --to {place}"));
    }
    host.succeeds(&format!("backup key {archive} --to {key}"));
    host.fails(&format!("backup key {archive} --to {key}"), 1, "choose another name");
    assert_eq!(fs::metadata(&key).unwrap().permissions().mode() & 0o077, 0);
    fs::write(&dsn, own.direct_dsn()).unwrap();

    let db = host.become_copy().await;
    let restore = format!("restore {archive} --staging --archive-key-file {key}");
    host.set("SERVER_PUBLIC_URL", "https://staging.example");
    host.fails(&restore, 2, "has a master key of production");
    OWN_KEYS.into_iter().for_each(|(name, value)| host.set(name, value));
    host.fails(&format!("restore {archive}"), 2, "a staging copy keeps its own keys");
    host.fails(&format!("restore {archive} --staging"), 2, "hellojohn backup key");
    host.fails(&restore.replace(&archive, &other), 2, "that of another archive");
    host.fails(&restore, 2, "production's own databases of these tenants: beta");
    let report = host.succeeds(&format!("{restore} --tenant-dsn-file beta={dsn}"));
    let dropped = |what: &str| {
        let mut all = report["dropped"].as_array().unwrap().iter();
        all.find(|item| item["what"].as_str().unwrap().starts_with(what))
            .map(|item| item["count"].as_u64().unwrap())
    };
    for (what, count) in [
        ("webhooks", 2),
        ("second factors", 4),
        ("passwords", 4),
        ("logins", 2),
        ("SAML", 1),
        ("back-channel", 1),
        ("origins of passkeys", 1),
    ] {
        assert_eq!(dropped(what), Some(count), "{what}: {report}");
    }

    let copy = host.serve().await;
    host.succeeds("users invite --tenant acme --show-link totp@example.com");
    assert_eq!(count(&db, "users WHERE status = 'disabled' AND email ~ '^(ldap|oidc)@'").await, 2);
    host.succeeds("cluster allow-calls --yes");
    for (path, jwks) in key_sets {
        let own = copy.api.get(path).await.expect(200).json().to_string();
        assert!(
            jwks["keys"].as_array().unwrap().iter().all(|key| !own.contains(key["kid"].as_str().unwrap()))
        );
    }
    copy.api.post("/v1/auth/login", login("acme", ANN)).await.expect(200);
    copy.api.post("/v1/auth/login", login("beta", ANN)).await.expect(200);
    for email in ["totp@example.com", BOB] {
        copy.api.post("/v1/auth/login", login("acme", email)).await.expect(401);
    }
    copy.api.post("/v1/auth/refresh", json!({"refresh_token": session.refresh})).await.expect(401);
    let form = [("grant_type", "client_credentials"), ("client_id", "server"), ("client_secret", &secret)];
    let token = reqwest::Client::new().post(format!("{}/t/acme/oauth2/token", copy.api.base())).form(&form);
    assert_eq!(token.send().await.unwrap().status(), 401);
    // What is left is a valid tenant, and nothing in it needs production's keys.
    let acme = copy.api.bearer(&host.env["HELLOJOHN_BEARER"]).put(ACME, json!({"name": "Staging"})).await;
    assert_eq!(acme.expect(200).json()["settings"]["passkeys"]["rpId"], "staging.example");
    host.succeeds(&format!("backup --to {}", host.path("staging.backup")));
    assert_eq!(count(&db, "recovery_codes").await, 0);
    world.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_trial_leaves_out_a_tenant_that_it_skips_and_does_not_end_as_a_real_restore() {
    let (world, mut host) = OperatorHost::start(&[]).await;
    let _own = add_beta(&world).await;
    host.succeeds("backup");
    host.fails("restore --trial --skip beta", 4, "give the copy an empty database of its own");
    let db = host.become_copy().await;
    // As after an interruption.
    let made_at = serde_json::from_value(host.succeeds("backup verify")["backup"]["made_at"].take()).unwrap();
    db.database().maintenance().await.unwrap().begin_restore(made_at, true).await.unwrap();
    host.fails("restore --skip beta", 2, "has begun as a copy");
    host.succeeds("restore --trial --skip beta");
    let copy = host.serve().await;
    let admin = copy.api.bearer(&host.env["HELLOJOHN_BEARER"]);
    admin.get(ACME).await.expect(200);
    admin.get("/v1/admin/tenants/beta").await.expect(404);
    world.end().await;
}
