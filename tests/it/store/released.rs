//! This release opens everything that the first release stored, and the tokens, cookies and links that people and
//! applications hold still work. `tests/it/testdata/e250931` contains its database, the disk of its node, and what
//! people and applications held.

use std::collections::BTreeMap;
use std::process::Command;

use hellojohn_control::{ClientId, Timestamp};
use hellojohn_crypto::family_token::{FamilyTokenKey, TokenPlace};
use hellojohn_domain::runtime::rng::OsRng;
use hellojohn_domain::sessions::refresh_token::{FamilyId, TokenSalt};
use hellojohn_http::server::edge::Connection;
use hellojohn_service::IdempotencyKey;
use hellojohn_store::MigrationState;
use serde_json::{Value, json};
use url::Url;

use crate::harness::postgres::TestDb;
use crate::harness::redis::TestRedis;
use crate::harness::stand_ins::smtp::SmtpSink;
use crate::login::authenticator::SoftPasskey;
use crate::oauth::backchannel::LogoutListener;
use crate::oauth::{CALLBACK, basic};
use crate::sessions::bulk_changes::{LIVE, impatient_control_plane, multiply_sessions};
use crate::world::mailing::{Mailing, plain};
use crate::world::page_browser::{PageBrowser, VisitedPage};
use crate::world::{Choice, PASSWORD, TokenPair, World, call, context, slug, text_of};

const DISK: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/testdata/e250931/disk.tar.gz");
const ANN: &str = "ann@example.com";

fn held() -> Value {
    serde_json::from_str(include_str!("../testdata/e250931/held.json")).unwrap()
}

/// This release on the data of the first one, and what people and applications held.
async fn left_behind() -> (Mailing, Value) {
    let held = held();

    let db = TestDb::empty().await;
    let dump = include_str!("../testdata/e250931/database.sql");
    sqlx::raw_sql(dump).execute(&mut db.connection().await).await.unwrap();
    db.database().migrate().await.unwrap();
    assert_eq!(db.database().migration_state().await.unwrap(), MigrationState::Current);

    let root = tempfile::tempdir().unwrap();
    let mut tar = Command::new("tar");
    tar.arg("-xzf").arg(DISK).arg("-C").arg(root.path());
    assert!(tar.status().unwrap().success());

    let sink = SmtpSink::start().await;
    let choice = Choice { env: plain(&sink), ..Choice::default() };
    let now = Timestamp::from_secs(held["now"].as_i64().unwrap());
    let world = World::on(db, root, now, choice).await;
    world.wait_for_leader().await;
    (Mailing { world, sink }, held)
}

/// A browser with the stored cookies.
fn returning<'a>(world: &'a World, jar: &Value) -> PageBrowser<'a> {
    let mut visitor = world.visitor();
    visitor.jar = serde_json::from_value(jar.clone()).unwrap();
    visitor
}

/// Submits a form that the first release rendered.
async fn submit(visitor: &mut PageBrowser<'_>, form: &Value, fields: &[(&str, &str)]) -> VisitedPage {
    let action = Url::parse(&text_of(form, "action")).unwrap();
    let token = text_of(form, "csrf_token");
    let fields: Vec<_> = fields.iter().copied().chain([("csrf_token", token.as_str())]).collect();
    visitor.post(&action, &[], &fields).await
}

#[tokio::test]
async fn the_catalogue_is_the_same() {
    let (mailing, held) = left_behind().await;
    let world = &mailing.world;
    assert_eq!(world.plane.node().state_hash().unwrap().1, text_of(&held, "state"));
    // A request that is repeated with its idempotency key gets the same secret.
    let path = "/v1/admin/tenants/acme/clients/server/secret";
    let key = IdempotencyKey::new("k-1".into(), "POST".into(), path.into(), "00".into());
    let (context, server) = (context().with_idempotency_key(Some(key)), ClientId::parse("server").unwrap());
    let catalogue = &world.state.control_plane;
    let again = catalogue.rotate_client_secret(&context, &slug("acme"), &server, 3600, None).await.unwrap();
    assert!(context.was_replayed());
    assert_eq!(again.secret.unwrap().expose(), held["client_secrets"][1]);
    mailing.end().await;
}

#[tokio::test]
async fn a_request_finishes_its_bulk_change_until_every_node_is_upgraded() {
    let (mailing, _) = left_behind().await;
    let world = &mailing.world;
    multiply_sessions(world).await;
    let (service, context, acme) = (impatient_control_plane(world), context(), slug("acme"));
    let suspend = serde_json::from_value(json!({"status": "suspended"})).unwrap();
    Box::pin(service.put_tenant(&context, &acme, suspend)).await.unwrap();
    assert_eq!(world.count(LIVE).await, 0);
    mailing.end().await;
}

#[tokio::test]
async fn a_small_action_on_many_users_is_complete_before_every_node_is_upgraded() {
    let (mailing, _) = left_behind().await;
    let world = &mailing.world;
    let request = json!({"action": "disable", "filter": {}});
    let action =
        world.ask("POST", "/v1/admin/users/bulk?tenant_id=acme", &world.root(), request).await.json();
    assert!(action["is_running"] == false && action["changed"] != 0, "{action}");
    assert_eq!(
        world.count("SELECT count(*) FROM users WHERE tenant = 'acme' AND status <> 'disabled'").await,
        0
    );
    mailing.end().await;
}

#[tokio::test]
async fn a_dsn_that_trusts_its_own_ca_alone_waits_for_the_upgrade_of_every_node() {
    let (mailing, _) = left_behind().await;
    let world = &mailing.world;
    let dsn = "postgres://app@127.0.0.1:9/app?sslmode=verify-ca&sslrootcert=/ca.pem&sslrootcert_only=true";
    let tenant = serde_json::from_value(json!({"settings": {"userStore": {"dsn": dsn}}})).unwrap();
    let refused = Box::pin(impatient_control_plane(world).put_tenant(&context(), &slug("own"), tenant)).await;
    assert_eq!(refused.err().map(|error| error.code()), Some(hellojohn_api::Code::UpgradePending));
    let moved = Box::pin(world.state.databases.begin_move(&context(), &slug("acme"), Some(dsn.into()))).await;
    assert!(format!("{moved:?}").contains("these parameters"), "{moved:?}");
    mailing.end().await;
}

#[tokio::test]
async fn a_suspension_of_an_organization_waits_for_the_upgrade_of_every_node() {
    let (mailing, _) = left_behind().await;
    let (world, path) = (&mailing.world, "/v1/admin/organizations/globex?tenant_id=acme");
    let refused = world.ask("PATCH", path, &world.admin().await, json!({"status": "suspended"})).await;
    assert_eq!(refused.refusal(), (409, "upgrade_pending".to_owned()), "{}", refused.text());
    mailing.end().await;
}

#[tokio::test]
async fn a_demanded_password_waits_for_the_upgrade_of_every_node() {
    let (mailing, _) = left_behind().await;
    let world = &mailing.world;
    let user = json!({"tenant_id": "acme", "email": "zoe@example.com", "password": "quartz lantern meadow",
        "must_change_password": true});
    let refused = world.ask("POST", "/v1/admin/users", &world.admin().await, user).await;
    assert_eq!(refused.refusal(), (409, "upgrade_pending".to_owned()), "{}", refused.text());
    mailing.end().await;
}

#[tokio::test]
async fn an_expiry_waits_for_the_upgrade_of_every_node() {
    let (mailing, _) = left_behind().await;
    let world = &mailing.world;
    let user = json!({"tenant_id": "acme", "email": "zoe@example.com", "expires_at": "2090-01-01T00:00:00Z"});
    let refused = world.ask("POST", "/v1/admin/users", &world.admin().await, user).await;
    assert_eq!(refused.refusal(), (409, "upgrade_pending".to_owned()), "{}", refused.text());
    mailing.end().await;
}

#[tokio::test]
async fn imported_passkeys_wait_for_the_upgrade_of_every_node() {
    let (mailing, _) = left_behind().await;
    let world = &mailing.world;
    let user = json!({"email": "zoe@example.com", "passkeys": [SoftPasskey::new(1).to_import()]});
    let body = json!({"tenant_id": "acme", "users": [user]});
    let response = world.ask("POST", "/v1/admin/users/import", &world.admin().await, body).await.json();
    assert_eq!(response["results"][0]["errors"][0]["code"], "upgrade_pending", "{response}");
    mailing.end().await;
}

/// Nodes of the first release answer with an error to everybody who has a role that they cannot read.
#[tokio::test]
async fn roles_with_other_names_wait_for_the_upgrade_of_every_node() {
    let (mailing, _) = left_behind().await;
    let world = &mailing.world;
    let admin = world.admin().await;
    let path = "/v1/admin/rbac/roles/consoleAdmin/perms?tenant_id=acme";
    let refused = world.ask("POST", path, &admin, json!({"add": ["all"]})).await;
    assert_eq!(refused.refusal(), (409, "upgrade_pending".to_owned()), "{}", refused.text());
    let id = world.register("acme", "zoe@example.com").await.json()["user"]["id"].clone();
    let path = format!("/v1/admin/rbac/users/{}/roles?tenant_id=acme", id.as_str().unwrap());
    let refused = world.ask("POST", &path, &admin, json!({"add": ["editor", "consoleAdmin"]})).await;
    assert_eq!(refused.refusal(), (409, "upgrade_pending".to_owned()), "{}", refused.text());
    let refused = world.ask("POST", &path, &admin, json!({"add": ["sys:tenant-admin"]})).await;
    assert_eq!(refused.refusal(), (409, "upgrade_pending".to_owned()), "{}", refused.text());
    let given =
        world.ask("POST", &path, &admin, json!({"add": ["editor"], "remove": ["consoleAdmin"]})).await;
    assert_eq!(given.json(), json!({"roles": ["editor"]}));
    mailing.end().await;
}

#[tokio::test]
async fn applications_go_on_with_their_tokens_codes_and_secrets() {
    let (mailing, held) = left_behind().await;
    let world = &mailing.world;
    // The answer to this refresh was lost. Repeating it gives the same successor.
    let again = TokenPair::of(&world.refresh(&text_of(&held["lost"], "refresh")).await);
    assert_eq!(again.refresh, text_of(&held["successor"], "refresh"));
    for name in ["successor", "other", "own_keys"] {
        assert_eq!(world.get("/v1/me", &text_of(&held[name], "access")).await.status, 200, "{name}");
        let next = TokenPair::of(&world.refresh(&text_of(&held[name], "refresh")).await);
        assert_eq!(world.get("/v1/me", &next.access).await.status, 200, "{name}");
    }
    assert_eq!(world.get("/v1/me", &text_of(&held["logged_out"], "access")).await.status, 401);
    assert_eq!(world.refresh(&text_of(&held["logged_out"], "refresh")).await.status, 401);
    assert_eq!(world.redeem(&text_of(&held, "code"), &[]).await.status, 200);
    for secret in held["client_secrets"].as_array().unwrap() {
        let login = basic("server", secret.as_str().unwrap());
        let grant = [("grant_type", "client_credentials")];
        let answer = world.form("/oauth2/token", &[("authorization", &login)], &grant).await;
        assert_eq!(answer.status, 200, "{}", answer.text());
    }
    mailing.end().await;
}

#[tokio::test]
async fn refresh_tokens_stay_stored_until_the_format_is_raised_and_convert_then() {
    const CONVERTED: &str = "SELECT count(*) FROM token_families WHERE generation IS NOT NULL";
    let (mailing, held) = left_behind().await;
    let world = &mailing.world;
    let refresh = async |token: &str| TokenPair::of(&Box::pin(world.refresh(token)).await).refresh;
    let first = world.session("acme", "zoe@example.com").await.refresh;
    let second = refresh(&first).await;
    assert_eq!(refresh(&first).await, second);
    assert_eq!(world.count(CONVERTED).await, 0);

    world.state.cluster.raise_format(&context()).await.unwrap();
    assert_eq!(refresh(&first).await, second);
    let third = refresh(&second).await;
    assert_eq!(refresh(&second).await, third);
    refresh(&refresh(&text_of(&held["other"], "refresh")).await).await;
    assert_eq!(world.count(CONVERTED).await, 2);
    // The overlap of the first token still lasts, but its successor was used.
    for token in [&first, &third] {
        assert_eq!(world.refresh(token).await.status, 401);
    }
    mailing.end().await;
}

/// As at a node whose view lags, or after a restore of the control plane.
#[tokio::test]
async fn a_family_keeps_its_generation_at_an_older_format() {
    let (mailing, _) = left_behind().await;
    let world = &mailing.world;
    let family =
        FamilyId(world.session("acme", "zoe@example.com").await.claims().sid.unwrap().parse().unwrap());
    let key = FamilyTokenKey { hasher: &world.sealing.primary_hasher().unwrap(), salt: &TokenSalt([0; 16]) };
    let first = key.generate(&OsRng, &slug("acme"), TokenPlace { family, generation: 1 });
    let convert = "UPDATE token_families SET generation = 1, token_hash = $2, token_salt = $3, token_nonce = $3, \
        scope = '{openid}', refreshed_at = created_at, token_expires_at = expires_at WHERE id = $1";
    let convert = sqlx::query(convert).bind(family.0).bind(first.hash().to_vec()).bind(key.salt.0.to_vec());
    convert.execute(&mut world.db.connection().await).await.unwrap();

    let second = TokenPair::of(&world.refresh(first.expose()).await).refresh;
    assert_eq!(TokenPair::of(&world.refresh(first.expose()).await).refresh, second);
    assert_eq!(world.count("SELECT max(generation) FROM token_families").await, 2);
    mailing.end().await;
}

#[tokio::test]
async fn browsers_go_on_with_their_cookies_and_forms() {
    let (mailing, held) = left_behind().await;
    let world = &mailing.world;
    assert!(returning(world, &held["home"]).is_logged_in("acme").await);
    let mut ann = returning(world, &held["consent"]["jar"]);
    let allowed = submit(&mut ann, &held["consent"], &[("answer", "allow")]).await;
    assert!(allowed.sent("code").is_some() && allowed.sent("state").as_deref() == Some("s"));
    let mut ann = returning(world, &held["login"]["jar"]);
    let done = submit(&mut ann, &held["login"], &[("email", ANN), ("password", PASSWORD)]).await;
    assert_eq!(done.answer.header("location"), Some("account?tenant_id=acme"), "{}", done.text());
    // A client had asked for a new login; the address contains the proof that this is it.
    let mut ann = returning(world, &held["again"]["jar"]);
    let done = submit(&mut ann, &held["again"], &[("email", ANN), ("password", PASSWORD)]).await;
    assert!(ann.go_on(&done).await.sent("code").is_some());

    // The person declines at the provider. The sealed state of the first release says where to return.
    let mut ann = returning(world, &held["social"]["jar"]);
    let there = Url::parse(&text_of(&held["social"], "location")).unwrap();
    let asked: BTreeMap<String, String> = there.query_pairs().into_owned().collect();
    let mut back = Url::parse(&asked["redirect_uri"]).unwrap();
    let issuer = there.origin().ascii_serialization();
    let answer = [("error", "access_denied"), ("state", asked["state"].as_str()), ("iss", issuer.as_str())];
    back.query_pairs_mut().extend_pairs(answer);
    let refused = ann.open(back.as_str()).await;
    assert!(
        refused.answer.header("location").unwrap().contains("problem=access_denied"),
        "{}",
        refused.text()
    );
    mailing.end().await;
}

#[tokio::test]
async fn second_factors_and_half_logins_go_on() {
    let (mailing, held) = left_behind().await;
    let world = &mailing.world;
    let bea = &held["bea"];
    let secret = text_of(bea, "secret");
    let mut visitor = returning(world, &held["second"]["jar"]);
    let done = submit(&mut visitor, &held["second"], &[("code", &world.next_code(&secret))]).await;
    assert_eq!(done.answer.header("location"), Some("account?tenant_id=acme"), "{}", done.text());
    let code = json!({"mfa_token": bea["mfa_token"], "code": world.next_code(&secret)});
    assert_eq!(world.post("/v1/mfa/totp/challenge", &code).await.status, 200);
    let half = world.try_login("acme", "bea@example.com", PASSWORD).await.json();
    let code = json!({"mfa_token": half["mfa_token"], "recovery_code": bea["recovery"][0]});
    assert_eq!(world.post("/v1/mfa/totp/challenge", &code).await.status, 200);
    let (name, device) = bea["device"].as_str().unwrap().split_once('=').unwrap();
    let mut trusted = returning(world, &json!({name: device}));
    trusted.sit("bea@example.com").await;
    mailing.end().await;
}

#[tokio::test]
async fn mails_and_logouts_that_wait_are_sent() {
    let (mailing, _) = left_behind().await;
    let world = &mailing.world;
    let waiting = world.count("SELECT count(*) FROM mail_outbox").await;
    let mails = mailing.delivered(usize::try_from(waiting).unwrap()).await;
    let reset = mails.iter().find(|mail| mail.data.contains("Choose a new password")).unwrap();
    assert_eq!(mailing.reset(&reset.token(), "another horse, battery").await.status, 204);

    let ear = LogoutListener::start().await;
    let client = json!({"redirect_uris": [CALLBACK], "backchannel_logout_uri": ear.url()});
    world.put_client("acme", "ear", client).await;
    world.deliver_logouts().await;
    assert_eq!(ear.tokens().len(), 1);
    assert_eq!(world.count("SELECT count(*) FROM logout_outbox").await, 0);
    mailing.end().await;
}

/// Nodes of both releases share counters in Redis.
#[tokio::test]
async fn counters_in_redis_keep_their_names() {
    let redis = TestRedis::start();
    let env = vec![
        ("RATE_ENABLED", "1".to_owned()),
        ("CACHE_KIND", "redis".to_owned()),
        ("REDIS_ADDR", redis.addr()),
    ];
    let world = World::with(Choice { env, ..Choice::default() }).await;
    let body =
        json!({"tenant_id": "acme", "client_id": "web", "email": ANN, "password": "wrong wrong wrong"});
    let mut request = call("POST", "/v1/auth/login", None, &body.to_string());
    request.extensions_mut().insert(Connection { peer: "192.0.2.7:1".parse().unwrap(), tls: false });
    assert_eq!(world.send(request).await.status, 401);
    let mut names: Vec<String> = redis.content().into_iter().map(|(name, _, _)| name).collect();
    let mut released: Vec<String> = serde_json::from_value(held()["counters"].clone()).unwrap();
    for counters in [&mut names, &mut released] {
        // The probe's counter lasts for only a second.
        counters.retain(|name| !name.ends_with(":0"));
    }
    assert_eq!(names, released);
    world.end().await;
}
