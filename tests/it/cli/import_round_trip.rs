//! `hellojohn users export`, and the import of its file into another installation.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use data_encoding::BASE32_NOPAD;
use serde_json::{Value, json};

use super::import::{CommandRun, ran_with, serve};
use crate::login::authenticator::SoftPasskey;
use crate::users::import::BCRYPT;
use crate::world::{Choice, PASSWORD, SECRETBOX, SIGNING, TokenPair, World, text_of};

const OTHER_SIGNING: &str = "5f1d9c0b7a3e48d2b6c1f08e9a7d3c4b2e6f80a1d5c9b7e3f4a2068c1d9e7b35";
const OTHER_SECRETBOX: &str = "Xx2cC3o+SNK2wfCOmn08Sy5vgKHVybfj9KIGjB2eezU=";

struct Installation {
    world: World,
    url: String,
    admin: String,
    keys: [(&'static str, &'static str); 2],
}

impl Installation {
    async fn start(signing: &'static str, secretbox: &'static str) -> Self {
        let keys = [("SIGNING_MASTER_KEY", signing), ("SECRETBOX_MASTER_KEY", secretbox)];
        let env = keys.map(|(name, key)| (name, key.to_owned())).to_vec();
        let world = Box::pin(World::with(Choice { env, ..Choice::default() })).await;
        world.wait_for_newest_format().await;
        let groups = json!({"all": {"default": true}, "team0": {}, "team1": {}});
        world.put_tenant("acme", json!({"settings": {"groups": groups}})).await;
        Self { url: serve(world.router.clone(), &[]).await.0, admin: world.admin().await, world, keys }
    }

    /// Runs a command under `users` as on a node's host.
    async fn try_users(&self, directory: &Path, words: &str) -> CommandRun {
        let dsn = self.world.db.dsn();
        let mut env = self.keys.to_vec();
        env.extend([
            ("HELLOJOHN_BEARER", self.admin.as_str()),
            ("STORAGE_DSN", dsn.as_str()),
            ("CONTROL_PLANE_FS_ROOT", directory.to_str().unwrap()),
        ]);
        ran_with(&self.url, directory, &format!("hellojohn --env users {words} --tenant acme"), &env).await
    }

    async fn users(&self, directory: &Path, words: &str) -> String {
        let run = self.try_users(directory, words).await;
        assert_eq!(run.code, 0, "{words}: {}", run.err);
        run.out
    }

    async fn log_in_with_both_factors(&self, email: &str, secret: &str) {
        let first = self.world.try_login("acme", email, PASSWORD).await.json();
        let second = json!({"mfa_token": text_of(&first, "mfa_token"), "code": self.world.next_code(secret)});
        TokenPair::of(&self.world.post("/v1/mfa/totp/challenge", &second).await);
    }
}

/// Of 10, 20 or 30 bytes.
fn secret(n: usize) -> String {
    BASE32_NOPAD.encode(format!("{n:010}").repeat(1 + n % 3).as_bytes())
}

pub(crate) async fn move_users(count: usize) {
    let scratch = tempfile::tempdir().unwrap();
    let directory = scratch.path();
    let old = Box::pin(Installation::start(SIGNING, SECRETBOX)).await;
    let row =
        |n: usize| format!("u{n}@example.com,name{n},Müller,{BCRYPT},{},team{},editor,\n", secret(n), n % 2);
    let start =
        "email,username,surname,password_hash,totp_secret,groups,roles,status\n,Kiosk 1,,,,,,disabled\n";
    std::fs::write(directory.join("users.csv"), start.to_owned() + &(0..count).map(row).collect::<String>())
        .unwrap();
    old.users(directory, "import DIR/users.csv").await;
    let ann = old.world.holder("acme", "ann@example.com").await;
    // Neither role may be there after the move.
    let change = json!({"add": ["sys:tenant-admin"], "remove": ["all"]});
    assert_eq!(old.world.change_role(&old.admin, &ann.tokens.claims().sub, change).await.status, 200);

    old.world.sql("UPDATE users SET account_origin = 'organization' WHERE email = 'u0@example.com'").await;
    old.users(directory, "export DIR/first.jsonl --with-secrets").await;
    let file = directory.join("first.jsonl");
    assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    let first = std::fs::read_to_string(file).unwrap();
    assert_eq!(first.lines().count(), count + 2);
    assert_eq!(first.matches(r#""account_origin":"organization""#).count(), 1);
    assert_eq!(first.matches(r#""groups":["all","team"#).count(), count);
    assert_eq!(first.matches(r#""roles":["editor"]"#).count(), count);
    old.world.end().await;

    let new = Box::pin(Installation::start(OTHER_SIGNING, OTHER_SECRETBOX)).await;
    new.users(directory, "import DIR/first.jsonl").await;
    let second = new.users(directory, "export --with-secrets").await;
    assert_eq!(first.lines().zip(second.lines()).find(|(one, other)| one != other), None);
    assert_eq!(first.len(), second.len());
    for n in [0, 1, 2, count - 1] {
        new.log_in_with_both_factors(&format!("u{n}@example.com"), &secret(n)).await;
    }
    new.log_in_with_both_factors("ann@example.com", &ann.secret).await;
    new.world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_pages_of_users_move_to_another_installation() {
    Box::pin(move_users(210)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_export_gives_no_secret_without_the_key_and_no_stranger_a_right() {
    let scratch = tempfile::tempdir().unwrap();
    let mut host = Box::pin(Installation::start(SIGNING, SECRETBOX)).await;
    host.world.holder("acme", "ann@evil.example").await;
    host.world.sql("UPDATE users SET username = NULL, must_confirm_email = true WHERE tenant = 'acme'").await;
    host.world.sql("INSERT INTO mapped_roles (tenant, user_id, source, role) SELECT tenant, user_id, 'scim:hr', role FROM user_roles").await;
    let user: Value = serde_json::from_str(&host.users(scratch.path(), "export").await).unwrap();
    assert_eq!((user.get("password_hash"), user.get("totp_secret")), (None, None));
    assert_eq!((&user["groups"], &user["must_confirm_email"]), (&json!([]), &json!(true)));
    assert!(text_of(&user, "username").starts_with("ann-"), "{user}");

    host.world.sql("UPDATE users SET directory = 'corp', login_name = 'ann', password_hash = NULL WHERE tenant = 'acme'").await;
    let warned = host.try_users(scratch.path(), "export --with-secrets").await;
    assert!(warned.err.contains("becomes a local user"), "{}", warned.err);

    host.keys[1].1 = OTHER_SECRETBOX;
    let refused = host.try_users(scratch.path(), "export DIR/users.jsonl --with-secrets").await;
    assert!(refused.code == 1 && refused.err.contains("cannot export the secrets"), "{}", refused.err);
    assert_eq!(scratch.path().read_dir().unwrap().count(), 0);
    host.world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_export_has_the_passkeys_and_the_doubt_about_them() {
    let scratch = tempfile::tempdir().unwrap();
    let host = Box::pin(Installation::start(SIGNING, SECRETBOX)).await;
    host.world.set(json!({"passkeys": {}})).await;
    let mut key = SoftPasskey::new(1).to_import();
    let more = json!({"rp_id": "localhost", "user_handle": "MQ", "sign_count": 7, "transports": ["nfc", "usb"],
        "name": "Key ring", "created_at": "2020-01-01T00:00:00.000Z", "second_factor_only": true});
    key.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    let line = json!({"email": "ceo@example.com", "email_verified": true, "self_registered": true, "passkeys": [key]});
    std::fs::write(scratch.path().join("users.jsonl"), line.to_string()).unwrap();
    // With a map, the reader takes only the columns that it knows.
    host.users(scratch.path(), "import DIR/users.jsonl --map groups=").await;
    let user: Value =
        serde_json::from_str(&host.users(scratch.path(), "export --with-secrets").await).unwrap();
    assert_eq!((&user["passkeys"], &user["self_registered"]), (&line["passkeys"], &json!(true)));
    host.world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_move_does_not_vouch_for_a_stranger() {
    let scratch = tempfile::tempdir().unwrap();
    let old = Box::pin(Installation::start(SIGNING, SECRETBOX)).await;
    old.world.holder("acme", "ceo@example.com").await;
    old.world.holder("acme", "known@example.com").await;
    old.world.sql("UPDATE users SET owner_is_known = true WHERE email = 'known@example.com'").await;
    let first = old.users(scratch.path(), "export --with-secrets").await;
    assert_eq!(first.matches(r#""self_registered":true"#).count(), 1);
    old.world.end().await;

    let new = Box::pin(Installation::start(SIGNING, SECRETBOX)).await;
    std::fs::write(scratch.path().join("users.jsonl"), &first).unwrap();
    new.users(scratch.path(), "import DIR/users.jsonl").await;
    assert_eq!(new.users(scratch.path(), "export --with-secrets").await, first);
    for (name, code) in [("ceo", 1), ("known", 0)] {
        let command = format!("hellojohn admin groups add team0 --tenant acme {name}@example.com");
        let run =
            ran_with(&new.url, scratch.path(), &command, &[("HELLOJOHN_BEARER", new.admin.as_str())]).await;
        assert_eq!(run.code, code, "{name}: {}", run.err);
    }
    new.world.end().await;
}
