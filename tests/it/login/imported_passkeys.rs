//! Passkeys that imported users bring along.

use data_encoding::{BASE64, BASE64URL_NOPAD};
use serde_json::{Value, json};

use super::authenticator::SoftPasskey;
use crate::cli::import::{ran, serve};
use crate::oauth::CALLBACK;
use crate::roles::tenant_roles::ADMIN;
use crate::world::mailing::Mailing;
use crate::world::page_browser::VisitedPage;
use crate::world::{ISSUER, PASSWORD, World, text_of};

const KEYCLOAK: &str = "https://sso.example";
const BOB_ID: &str = "0198c0de-0000-7000-8000-000000000001";
const CEM_ID: &str = "0198c0de-0000-7000-8000-000000000002";

fn realm_user(name: &str, id: &str, kind: &str, key: &SoftPasskey, counter: u32) -> Value {
    let data = json!({"credentialId": BASE64.encode(&key.id), "counter": counter,
        "credentialPublicKey": BASE64URL_NOPAD.encode(&key.cose_key()), "transports": ["usb", "nfc"]});
    json!({"id": id, "username": name, "email": format!("{name}@example.com"), "emailVerified": true, "enabled": true,
        "credentials": [{"type": "password", "value": PASSWORD}, {"type": kind, "credentialData": data.to_string()}]})
}

/// The response of a key that Keycloak has registered for the user with this id.
fn sign_as(key: &SoftPasskey, user_id: &str, page: &VisitedPage) -> String {
    let mut signed: Value = serde_json::from_str(&key.get(page)).unwrap();
    signed["response"]["userHandle"] = json!(BASE64URL_NOPAD.encode(user_id.as_bytes()));
    signed.to_string()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_realms_passkeys_log_in_as_they_did_in_keycloak() {
    let mailing = Mailing::with(&[("SERVER_PUBLIC_URL", ISSUER)]).await;
    let (world, directory) = (&mailing.world, tempfile::tempdir().unwrap());
    let (url, _) = serve(world.router.clone(), &[]).await;
    let [passkey, security_key] =
        [1, 2].map(|number| SoftPasskey { origin: KEYCLOAK, count: 9, ..SoftPasskey::new(number) });
    let command = format!(
        "hellojohn import keycloak DIR/realm.json --keycloak-url {KEYCLOAK} --public-url {KEYCLOAK} --out DIR/out --output json"
    );
    let admin = world.admin().await;
    // Users go on logging in at Keycloak between two exports.
    for (counter, result) in [(5, "created"), (6, "unchanged")] {
        let realm = json!({"realm": "shop", "enabled": true, "webAuthnPolicyPasswordlessPasskeysEnabled": true,
            "clients": [{"clientId": "wiki", "publicClient": true, "redirectUris": [CALLBACK]}],
            "users": [realm_user("bob", BOB_ID, "webauthn-passwordless", &passkey, counter),
                realm_user("cem", CEM_ID, "webauthn", &security_key, counter)]});
        std::fs::write(directory.path().join("realm.json"), realm.to_string()).unwrap();
        let done = ran(&url, directory.path(), &command, Some(admin.as_str())).await;
        assert_eq!(done.code, 0, "{} {}", done.out, done.err);
        assert_eq!(done.json()[result], 2, "{}", done.out);
    }

    let login = format!("{KEYCLOAK}/login?client_id=wiki");
    for (key, user_id, status) in [
        (SoftPasskey { count: 5, ..passkey.clone() }, BOB_ID, 401),
        (passkey.clone(), CEM_ID, 401),
        (passkey.clone().without_user_verification(), BOB_ID, 401),
        (security_key.clone(), CEM_ID, 401),
        (passkey, BOB_ID, 303),
    ] {
        let mut browser = world.visitor();
        let page = browser.open(&login).await;
        let done = browser.submit(&page, &[("passkey", &sign_as(&key, user_id, &page))]).await;
        assert_eq!(done.answer.status, status, "{user_id} {}", done.text());
    }

    let mut cem = world.visitor();
    let page = cem.open(&login).await;
    let half = cem.submit_login(&page, "cem@example.com").await;
    let page = cem.follow(&half).await;
    page.shows(200, "One more step");
    let signed = sign_as(&security_key.without_user_verification(), CEM_ID, &page);
    assert_eq!(cem.submit(&page, &[("passkey", &signed)]).await.answer.status, 303);
    mailing.end().await;
}

/// The result of each line, or the code of its first error.
async fn import(world: &World, token: &str, users: &[Value]) -> Vec<String> {
    let body = json!({"tenant_id": "acme", "users": users});
    let response = world.ask("POST", "/v1/admin/users/import", token, body).await.json();
    let outcome = |line: &Value| {
        line["errors"][0]["code"].as_str().map_or_else(|| text_of(line, "status"), str::to_owned)
    };
    response["results"].as_array().unwrap().iter().map(outcome).collect()
}

#[tokio::test]
async fn an_update_finds_a_user_whose_passkey_was_used_on_both_sides() {
    let mailing = Mailing::with_ways(json!({"passkeys": {}})).await;
    let (world, key) = (&mailing.world, SoftPasskey::new(1));
    let update = async |name: &str, passkey: Value| {
        let user = json!({"email": "bob@old.example", "given_name": name, "passkeys": [passkey],
            "custom": {"former_id": "auth0|bob"}});
        let body = json!({"tenant_id": "acme", "users": [user], "update": true});
        world.ask("POST", "/v1/admin/users/import", &world.root(), body).await.json()["results"][0].take()
    };
    let created = update("Bob", key.to_import()).await;
    assert_eq!(world.visitor().show_passkey(&key).await.answer.status, 303);
    let mut used = key.to_import();
    used["sign_count"] = json!(9);
    let updated = update("Robert", used).await;
    assert_eq!([&updated["status"], &updated["id"]], [&json!("updated"), &created["id"]], "{updated}");
    let replaced = update("Robert", SoftPasskey::new(2).to_import()).await;
    assert_eq!(replaced["errors"][0]["code"], "differs", "{replaced}");
    mailing.end().await;
}

#[tokio::test]
async fn a_line_whose_passkey_cannot_be_stored_is_refused() {
    let mailing = Mailing::with_ways(json!({})).await;
    let (world, key) = (&mailing.world, SoftPasskey::new(1).to_import());
    let line =
        |name: &str, passkeys: Value| json!({"email": format!("{name}@old.example"), "passkeys": passkeys});
    let changed = |field: &str, value: &str| {
        let mut other = SoftPasskey::new(2).to_import();
        other[field] = json!(value);
        line("dee", json!([other]))
    };
    let (root, bob) = (world.root(), [line("bob", json!([key]))]);
    assert_eq!(import(world, &root, &bob).await, ["invalid_domain"], "passkeys are off");
    world.set(json!({"passkeys": {}})).await;
    let tenant_admin = world.holder_of(ADMIN).await.access;
    assert_eq!(import(world, &tenant_admin, &bob).await, ["forbidden"]);

    let users = [
        line("bob", json!([key])),
        line("cem", json!([key])),
        line("dee", json!([key, key])),
        changed("rp_id", "old.example"),
        changed("public_key", "oA"),
        changed("user_handle", ""),
    ];
    for first in ["created", "unchanged"] {
        let expected = [first, "passkey_taken", "invalid", "invalid_domain", "invalid", "invalid"];
        assert_eq!(import(world, &root, &users).await, expected);
    }
    assert_eq!(world.count("SELECT count(*) FROM users WHERE email LIKE '%@old.example'").await, 1);
    assert_eq!(world.visitor().show_passkey(&SoftPasskey::new(1)).await.answer.status, 303);
    mailing.end().await;
}
