//! Users of OpenLDAP, 389 Directory Server and Active Directory.

use serde_json::{Value, json};

use crate::harness::directory::{DIRECTORY_PASSWORD, Dirsrv, OpenLdap, SambaDomain};
use crate::login::{ANN, LOGIN};
use crate::world::mailing::Mailing;
use crate::world::{Choice, PASSWORD, TestAnswer, TokenPair, World, call, send};

const ADA: &str = "ada.lee@corp.example";

async fn with_directory(settings: Value) -> Mailing {
    let mailing = Mailing::with_ways(json!({"directories": {"corp": settings}})).await;
    mailing.world.with_scopes("acme").await;
    mailing
        .world
        .put_client("acme", "web", json!({"scopes": ["openid", "roles", "email", "profile", "profile:read"]}))
        .await;
    mailing
}

impl World {
    async fn at_directory(&self, name: &str) -> TestAnswer {
        self.try_login("acme", name, DIRECTORY_PASSWORD).await
    }

    async fn roles_at_directory(&self, name: &str) -> Value {
        TokenPair::of(&self.at_directory(name).await).rights()["roles"].clone()
    }

    /// Only the right password learns that it must be changed.
    async fn assert_password_expired(&self, name: &str) {
        let mut browser = self.visitor();
        let page = browser.use_page(LOGIN, &[("email", name), ("password", DIRECTORY_PASSWORD)]).await;
        page.shows(403, "has expired or must be changed");
        assert_eq!(self.try_login("acme", name, PASSWORD).await.status, 401, "{name}");
    }

    async fn userinfo_at_directory(&self, name: &str) -> Value {
        let tokens = TokenPair::of(&self.at_directory(name).await);
        self.get("/userinfo", &tokens.access).await.json()
    }

    async fn set_directory(&self, patch: Value) {
        self.set(json!({"directories": {"corp": patch}})).await;
    }

    /// Runs the job as it runs when its four minutes are over.
    async fn watch_directories(&self) {
        self.sql("DELETE FROM jobs").await;
        self.state.login_service.watch_directories().await.unwrap();
    }
}

#[tokio::test]
async fn a_wrong_password_and_a_failing_directory_are_in_the_users_history() {
    let Some(ldap) = OpenLdap::start() else { return };
    let mailing = with_directory(ldap.settings()).await;
    let world = &mailing.world;
    assert_eq!(world.at_directory("ada").await.status, 200);
    world.try_login("acme", "ADA", "wrong wrong wrong").await;
    world.set_directory(json!({"baseDn": "dc=other"})).await;
    for _ in 0..11 {
        assert_eq!(world.at_directory(ADA).await.refusal().1, "provider_failed");
    }
    for (reason, rows) in [("wrong_password", 1), ("provider_failed", 10)] {
        let path = format!("/v1/admin/audit?tenant_id=acme&user={ADA}&reason={reason}");
        assert_eq!(world.get(&path, &world.root()).await.json()["items"].as_array().unwrap().len(), rows);
    }
    mailing.end().await;
}

#[tokio::test]
async fn a_person_of_a_samba_domain_logs_in_by_three_spellings_and_is_out_once_disabled() {
    let Some(domain) = SambaDomain::start() else { return };
    domain.tool(&["user", "create", "ada", DIRECTORY_PASSWORD, "--mail-address=ada.lee@corp.test"]);
    for (group, kind, member) in [("inner", "Distribution", "ada"), ("outer", "Security", "inner")] {
        domain.tool(&["group", "add", group, &format!("--group-type={kind}")]);
        domain.tool(&["group", "addmembers", group, member]);
    }
    let mailing = with_directory(domain.settings()).await;
    let world = &mailing.world;
    world.set_directory(json!({"groupRoles": {"Outer": "staff", "Domain Admins": "boss"}})).await;
    domain.tool(&["contact", "create", "card", "--mail-address=ada.lee@corp.test"]);
    let first = TokenPair::of(&world.at_directory("ada.lee@corp.test").await);
    for name in ["ada", "CORP\\ada", "corp\\ADA", "ada@corp.test", "Ada.Lee@corp.test"] {
        let tokens = TokenPair::of(&world.at_directory(name).await);
        assert_eq!(
            (tokens.claims().sub, &tokens.rights()["roles"]),
            (first.claims().sub, &json!(["staff"])),
            "{name}"
        );
    }
    for wrong in [PASSWORD, " "] {
        assert!(world.try_login("acme", "ada", wrong).await.status.is_client_error());
    }
    world.watch_directories().await;
    let kept = TokenPair::of(&world.refresh(&first.refresh).await);

    // The primary group is in the built-in group Users. That chain counts although it leaves the base.
    world.set_directory(json!({"groupRoles": {"Domain Users": "all", "Users": "builtin"}})).await;
    assert_eq!(world.roles_at_directory("ada").await, json!(["all", "builtin", "staff"]));
    world.set_directory(json!({"groupSearchBase": "CN=Builtin"})).await;
    assert_eq!(world.roles_at_directory("ada").await, json!(["builtin"]));

    domain.tool(&["user", "create", "new", DIRECTORY_PASSWORD, "--must-change-at-next-login"]);
    world.assert_password_expired("new").await;

    domain.tool(&["user", "create", "bob", DIRECTORY_PASSWORD]);
    let bob = TokenPair::of(&world.at_directory("bob").await);
    domain.expire("bob");
    domain.tool(&["user", "disable", "ada"]);
    assert_eq!(world.at_directory("ada").await.refusal().1, "account_disabled");
    world.watch_directories().await;
    assert_eq!(world.count("SELECT count(*) FROM token_families WHERE revoked_at IS NULL").await, 0);
    for ended in [kept, bob] {
        assert_eq!(world.refresh(&ended.refresh).await.status, 401);
    }
    let soon =
        "SELECT count(*) FROM jobs WHERE name LIKE 'directory.%' AND next_at <= now() + interval '4 minutes'";
    assert_eq!(world.count(soon).await, 1, "the next round is within five minutes");
    mailing.end().await;
}

#[tokio::test]
async fn users_of_389_directory_server_log_in_with_their_groups() {
    let Some(server) = Dirsrv::start() else { return };
    let mailing = with_directory(server.settings()).await;
    let world = &mailing.world;
    for (name, roles) in [
        ("ada@corp.example", json!(["staff"])),
        ("ipa", json!(["staff"])),
        ("unix", json!(["listed", "primary"])),
    ] {
        let tokens = TokenPair::of(&world.at_directory(name).await);
        assert_eq!(tokens.rights()["roles"], roles, "{name}");
        world.watch_directories().await;
        assert_eq!(TokenPair::of(&world.refresh(&tokens.refresh).await).rights()["roles"], roles, "{name}");
    }
    for name in ["reset", "expired", "ipa-expired"] {
        world.assert_password_expired(name).await;
    }
    for name in ["ipa-left", "unix-left"] {
        assert_eq!(world.at_directory(name).await.refusal().1, "account_disabled", "{name}");
    }
    for no_user in ["reader", "laptop$"] {
        assert_eq!(world.at_directory(no_user).await.status, 401, "{no_user}");
    }
    mailing.end().await;
}

#[tokio::test]
async fn names_roles_and_sessions_follow_the_entry() {
    let Some(ldap) = OpenLdap::start() else { return };
    let mailing = with_directory(ldap.settings()).await;
    let world = &mailing.world;
    let ada = TokenPair::of(&world.at_directory("ada").await);
    assert_eq!(ada.rights()["roles"], json!(["staff"]));
    // In the spelling of the older system.
    let older = json!({"server": ldap.urls[1], "bind_password": "secret", "base_dn": "dc=corp,dc=example",
        "user_search_filter": "(uid=%s)", "group_search_filter": "(member=%s)"});
    assert_eq!(world.try_set(json!({"directories": {"corp": older}})).await.status, 200);
    let mut browser = world.visitor();
    let done = browser.use_page(LOGIN, &[("email", " CORP\\ada "), ("password", DIRECTORY_PASSWORD)]).await;
    assert_eq!(done.answer.status, 303);
    let token = world.id_token_of(&mut browser).await;
    assert_eq!((&token["sub"], &token["amr"]), (&json!(ada.claims().sub), &json!(["corp", "pwd"])));

    // Somebody without an address gets none, and no mail.
    let bob = TokenPair::of(&world.at_directory("bob").await);
    for path in ["/userinfo", "/v1/me"] {
        let told = world.get(path, &bob.access).await.text();
        assert!(told.contains("Bob") && !told.contains('@'), "{told}");
    }
    mailing.forgot(ADA).await;
    assert_eq!(mailing.waiting().await, 0, "the password is the directory's");

    ldap.change("dn: cn=outer,dc=corp,dc=example\nchangetype: delete\n\ndn: uid=bob,dc=corp,dc=example\nchangetype: delete\n");
    world.watch_directories().await;
    assert_eq!(TokenPair::of(&world.refresh(&ada.refresh).await).rights()["roles"], json!([]));
    assert_eq!(world.refresh(&bob.refresh).await.status, 401);
    drop(browser);
    mailing.end().await;
}

#[tokio::test]
async fn a_password_goes_to_one_place_and_an_address_links_only_if_vouched_for() {
    let Some(ldap) = OpenLdap::start() else { return };
    let mailing = with_directory(ldap.settings()).await;
    let world = &mailing.world;
    world.set_directory(json!({"enabled": false})).await;
    let local = world.session("acme", ADA).await;
    world.sql("UPDATE users SET email_verified = true").await;
    world.set_directory(json!({"enabled": true})).await;
    let squatter =
        json!({"tenant_id": "acme", "client_id": "web", "email": "boss@corp.example", "password": PASSWORD});
    assert_eq!(world.post("/v1/auth/register", &squatter).await.refusal().1, "registration_closed");
    let before = ldap.connections();
    world.login("acme", ADA).await;
    for name in [ADA, ANN, "ada@other.example", "OTHER\\ada", "*", "*)(uid=*", "ad*", "ada)(|(uid=*", "ada\0"]
    {
        assert!(world.at_directory(name).await.status.is_client_error(), "{name}");
    }
    assert!(world.try_login("acme", "ada", "").await.status.is_client_error());
    assert_eq!(ldap.connections(), before);

    assert_eq!(world.at_directory("ada").await.refusal().1, "email_taken");
    world.set_directory(json!({"linkByEmail": true})).await;
    assert_eq!(TokenPair::of(&world.at_directory("ada").await).claims().sub, local.claims().sub);
    assert_eq!(world.try_login("acme", ADA, PASSWORD).await.status, 401);
    assert_eq!(world.refresh(&local.refresh).await.status, 401);
    TokenPair::of(&world.at_directory(ADA).await);
    mailing.end().await;
}

#[tokio::test]
async fn settings_that_would_leak_or_give_too_much_are_refused() {
    let Some(ldap) = OpenLdap::start() else { return };
    let mailing = with_directory(ldap.settings()).await;
    let world = &mailing.world;
    for (patch, fault) in [
        (json!({"groupRoles": {"outer": "sys:admin"}}), "groupRoles.outer: invalid_name"),
        (json!({"server": "ldaps://127.0.0.1:1"}), "bindPassword: invalid_value"),
        (json!({"userSearchFilter": "(uid=ada)"}), "userSearchFilter: invalid_value"),
    ] {
        let refused = world.try_set(json!({"directories": {"corp": patch}})).await;
        assert_eq!(refused.errors(), [format!("settings.directories.corp.{fault}")]);
    }
    assert!(!world.get("/v1/admin/tenants/acme", &world.root()).await.text().contains("\"secret\""));

    // A node without SERVER_DIRECTORY_NETWORKS asks nobody.
    let (before, (_, elsewhere)) = (ldap.connections(), world.twin(&Choice::default()));
    let login =
        json!({"tenant_id": "acme", "client_id": "web", "email": "ada", "password": DIRECTORY_PASSWORD});
    let refused = send(&elsewhere, call("POST", "/v1/auth/login", None, &login.to_string())).await;
    assert_eq!((refused.refusal().1.as_str(), ldap.connections()), ("provider_failed", before));

    // The server answers the first with a referral. The second trusts the machine's authorities only.
    let untrusted = json!({"baseDn": "dc=corp,dc=example", "ca": null, "bindPassword": "secret"});
    for patch in [json!({"baseDn": "dc=other"}), untrusted] {
        world.set_directory(patch).await;
        assert_eq!(world.at_directory("ada").await.refusal().1, "provider_failed");
    }
    mailing.end().await;
}

#[tokio::test]
async fn a_directory_that_hangs_changes_nothing_and_holds_up_nobody_else() {
    let Some(ldap) = OpenLdap::start() else { return };
    let mailing = with_directory(ldap.settings()).await;
    let world = &mailing.world;
    let ada = TokenPair::of(&world.at_directory("ada").await);
    ldap.freeze(true);
    // More than the pool has connections to the database.
    let mut waiting = Box::pin(futures::future::join_all((0..40).map(|_| world.at_directory("ada"))));
    let local = async {
        for _ in 0..5 {
            world.login("acme", ANN).await;
        }
    };
    tokio::select! {
        biased;
        _ = &mut waiting => panic!("local logins have waited for the directory"),
        () = local => {}
    }
    assert!(waiting.await.iter().all(|answer| answer.refusal().1 == "provider_failed"));
    world.watch_directories().await;
    assert_eq!(TokenPair::of(&world.refresh(&ada.refresh).await).rights()["roles"], json!(["staff"]));
    ldap.freeze(false);
    mailing.end().await;
}

#[tokio::test]
async fn a_password_that_openldap_wants_changed_is_refused_with_its_own_text() {
    let Some(ldap) = OpenLdap::start() else { return };
    let mailing = with_directory(ldap.settings()).await;
    for name in ["reset", "expired", "grace"] {
        mailing.world.assert_password_expired(name).await;
    }
    mailing.end().await;
}

#[tokio::test]
async fn two_entries_with_one_email_address_have_an_account_each() {
    let Some(ldap) = OpenLdap::start() else { return };
    let mailing = with_directory(ldap.settings()).await;
    let world = &mailing.world;
    ldap.add_user("ada-adm", ADA);
    assert_eq!(world.at_directory(ADA).await.status, 401, "nothing tells the two apart yet");
    let (ada, second) =
        (world.userinfo_at_directory("ada").await, world.userinfo_at_directory("ada-adm").await);
    assert_ne!(ada["sub"], second["sub"]);
    assert!(ada["email"] == ADA && second["email"] != ADA, "{ada} {second}");
    assert_eq!(world.userinfo_at_directory(ADA).await["sub"], ada["sub"]);

    // Before the first login, the login name decides.
    ldap.add_user("dan-adm", "dan@corp.example");
    ldap.add_user("dan", "dan@corp.example");
    let dan = world.userinfo_at_directory("dan@corp.example").await;
    assert_eq!(world.userinfo_at_directory("dan").await["sub"], dan["sub"]);

    // An entry that was created again gets neither the old account nor a new one.
    ldap.change("dn: uid=dan,dc=corp,dc=example\nchangetype: delete\n");
    ldap.add_user("dan", "dan@corp.example");
    assert_eq!(world.at_directory("dan").await.refusal().1, "email_taken");
    mailing.end().await;
}

#[tokio::test]
async fn the_email_address_is_one_of_the_domains_and_follows_its_entry() {
    let Some(ldap) = OpenLdap::start() else { return };
    let mailing = with_directory(ldap.settings()).await;
    let world = &mailing.world;
    for emails in [["ada@home.example", ADA], ["alias@corp.example", "Ada.Lee@corp.example"]] {
        ldap.set_emails("ada", &emails);
        assert_eq!(world.userinfo_at_directory("ada").await["email"], emails[1]);
    }
    // Only the id leads from the account to the renamed entry.
    ldap.set_emails("ada", &["king@corp.example"]);
    ldap.change("dn: uid=ada,dc=corp,dc=example\nchangetype: modrdn\nnewrdn: uid=king\ndeleteoldrdn: 1\n");
    assert_eq!(world.userinfo_at_directory(ADA).await["email"], "king@corp.example");
    mailing.end().await;
}

#[tokio::test]
async fn the_department_travels_from_openldap() {
    let Some(ldap) = OpenLdap::start() else { return };
    let mailing = with_directory(ldap.settings()).await;
    let (world, mut browser) = (&mailing.world, mailing.world.visitor());
    world.send_department_to_clients(&["password"]).await;
    let mapping =
        json!({"department": "DEPARTMENTNUMBER", "floor": "roomNumber", "teams": "ou", "surname": "SN"});
    world.set_directory(json!({"attributes": mapping})).await;
    let change =
        |lines: &str| ldap.change(&format!("dn: uid=ada,dc=corp,dc=example\nchangetype: modify\n{lines}\n"));
    change(
        "add: departmentNumber\ndepartmentNumber: Sales\n-\nadd: roomNumber\nroomNumber: 3\n-\nadd: ou\nou: b\nou: a",
    );
    let done = browser.use_page(LOGIN, &[("email", "ada"), ("password", DIRECTORY_PASSWORD)]).await;
    assert_eq!(done.answer.status, 303);
    Box::pin(browser.assert_department("Sales")).await;
    let stored = json!({"department": "Sales", "floor": 3, "teams": ["a", "b"], "surname": "Lee"});
    assert_eq!(world.stored_attributes().await, stored);

    change(
        "replace: departmentNumber\ndepartmentNumber: Legal\n-\nreplace: roomNumber\nroomNumber: top\n-\ndelete: ou",
    );
    world.watch_directories().await;
    assert_eq!(world.stored_attributes().await, json!({"department": "Legal", "surname": "Lee"}));

    for name in ["*", "userPassword;binary"] {
        let refused = world.try_set(json!({"directories": {"corp": {"attributes": {"all": name}}}})).await;
        assert_eq!(refused.errors(), ["settings.directories.corp.attributes.all: invalid_name"]);
    }
    drop(browser);
    mailing.end().await;
}

#[tokio::test]
async fn the_takeover_of_a_confirmed_account_ends_its_pending_logins_and_trusted_devices() {
    const DEVICES: &str = "SELECT count(*) FROM trusted_devices";
    let Some(ldap) = OpenLdap::start() else { return };
    let mailing = with_directory(ldap.settings()).await;
    let world = &mailing.world;
    world.set_directory(json!({"enabled": false})).await;
    let secret = Box::pin(world.holder("acme", ADA)).await.secret;
    world.sql("UPDATE users SET email_verified = true").await;
    let finish = async |pending: TestAnswer| {
        let proof = json!({"mfa_token": pending.json()["mfa_token"], "code": world.next_code(&secret), "remember_device": true});
        world.post("/v1/mfa/totp/challenge", &proof).await.status
    };
    assert_eq!(finish(world.try_login("acme", ADA, PASSWORD).await).await, 200);
    assert_eq!(world.count(DEVICES).await, 1);
    let by_password = world.try_login("acme", ADA, PASSWORD).await;

    world.set_directory(json!({"enabled": true, "linkByEmail": true})).await;
    let by_directory = world.at_directory("ada").await;
    assert_eq!((world.count(DEVICES).await, world.count("SELECT count(*) FROM mfa_tokens").await), (0, 1));
    assert!(finish(by_password).await.is_client_error());
    assert_eq!(finish(by_directory).await, 200);
    mailing.end().await;
}
