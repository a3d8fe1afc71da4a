//! `exceptions.former_subject`.

use hellojohn_service::oauth::{IntrospectionCaller, TenantHint};
use serde_json::{Value, json};

use crate::oauth::backchannel::LogoutListener;
use crate::oauth::{ASK, CALLBACK, VERIFIER, basic, encoded, with};
use crate::world::{World, payload, text_of};

const ANN: &str = "ann@example.com";
const SUBJECT: &str = "auth0|ann";

fn line(email: &str, former_id: &str) -> Value {
    json!({"email": email, "custom": {"former_id": former_id}})
}

async fn import(world: &World, token: &str, user: Value) -> Value {
    let body = json!({"tenant_id": "acme", "users": [user]});
    world.ask("POST", "/v1/admin/users/import", token, body).await.json()["results"][0].clone()
}

impl World {
    /// Imports a user who has the usual password, and returns their id.
    pub(crate) async fn import_with_former_id(&self, email: &str, former_id: &str) -> String {
        self.register("acme", "pattern@example.com").await;
        let mut connection = self.db.connection().await;
        let read = sqlx::query_scalar("SELECT password_hash FROM users WHERE email = 'pattern@example.com'");
        let hash: String = read.fetch_one(&mut connection).await.unwrap();
        let mut user = line(email, former_id);
        user["password_hash"] = hash.into();
        assert_eq!(import(self, &self.root(), user).await["status"], "created");
        self.id_of(email).await
    }
}

async fn subject_at_app(world: &World, cookie: &str) -> String {
    world.tokens_for_app(cookie).await.claims().sub
}

#[tokio::test]
async fn a_client_with_the_exception_sees_the_former_id_wherever_it_sees_a_subject() {
    let (world, listener) = (World::with_apps().await, LogoutListener::start().await);
    let id = world.import_with_former_id(ANN, SUBJECT).await;
    let patch = json!({"backchannel_logout_uri": listener.url(), "exceptions": {"former_subject": true}});
    world.put_client("acme", "server", patch).await;
    let header = basic("server", &world.secret("acme", "server").await);
    let as_server = [("authorization", header.as_str())];
    let log_in = async |cookie: &str| {
        let code = world.auth_code(cookie, &with(&ASK, &[("client_id", "server")])).await;
        let form = [
            ("grant_type", "authorization_code"),
            ("redirect_uri", CALLBACK),
            ("code_verifier", VERIFIER),
            ("code", code.as_str()),
        ];
        world.form("/oauth2/token", &as_server, &form).await.json()
    };
    let cookie = world.browser("acme", ANN).await;
    assert_eq!(subject_at_app(&world, &cookie).await, id);

    let tokens = log_in(&cookie).await;
    let [access, refresh, id_token] =
        ["access_token", "refresh_token", "id_token"].map(|name| text_of(&tokens, name));
    assert_eq!(payload(&access)["sub"], SUBJECT);
    assert_eq!(payload(&id_token)["sub"], SUBJECT);
    assert_eq!(world.get("/userinfo", &access).await.json()["sub"], SUBJECT);
    for token in [&access, &refresh] {
        let state = world.form("/oauth2/introspect", &as_server, &[("token", token.as_str())]).await;
        assert_eq!(state.json()["sub"], SUBJECT);
    }
    let (hint, caller) = (TenantHint::default(), IntrospectionCaller::Operator);
    let by_grpc = Box::pin(world.state.oauth.verify_token(&hint, &caller, &access, None)).await;
    assert_eq!(by_grpc.unwrap().unwrap().0.sub.as_ref(), Some(&id), "gRPC names users by their id");
    let claims = json!({"id_token": {"sub": {"value": SUBJECT}}}).to_string();
    for expected in [("id_token_hint", id_token.as_str()), ("claims", claims.as_str())] {
        world.auth_code(&cookie, &with(&ASK, &[("client_id", "server"), ("prompt", "none"), expected])).await;
    }

    let logout = format!("/oauth2/logout?{}", encoded(&[("id_token_hint", id_token.as_str())]));
    world.follow(&cookie, &logout).await;
    world.deliver_logouts().await;
    assert_eq!(payload(&listener.tokens()[0])["sub"], SUBJECT);

    let tokens = log_in(&world.browser("acme", ANN).await).await;
    let path = format!("/v1/admin/users/{id}?tenant_id=acme");
    assert!(world.ask("DELETE", &path, &world.root(), Value::Null).await.status.is_success());
    world.deliver_logouts().await;
    let notice = payload(&listener.tokens()[0]);
    assert_eq!(notice["sid"], payload(&text_of(&tokens, "id_token"))["sid"]);
    assert!(notice.get("sub").is_none(), "{notice}");
    world.end().await;
}

#[tokio::test]
async fn no_attribute_and_no_lesser_import_takes_a_former_subject() {
    let world = World::with_apps().await;
    let (root, lesser) = (world.root(), world.try_backend_token().await.unwrap());
    let id = world.import_with_former_id(ANN, SUBJECT).await;
    for email in ["one@example.com", "two@example.com"] {
        assert_eq!(
            import(&world, &root, line(email, "1")).await["status"],
            "created",
            "users of two systems"
        );
    }
    world.put_client("acme", "app", json!({"exceptions": {"former_subject": true}})).await;
    let twin = import(&world, &root, line("twin@example.com", SUBJECT)).await;
    assert_eq!(twin["errors"][0]["code"], "id_taken", "{twin}");

    let cookie = world.log_in_browser("bob@example.com").await;
    world
        .sql(r#"UPDATE users SET custom = '{"former_id": "auth0|ann"}' WHERE email = 'bob@example.com'"#)
        .await;
    assert_eq!(subject_at_app(&world, &cookie).await, world.id_of("bob@example.com").await);

    let path = format!("/v1/admin/users/{id}?tenant_id=acme");
    assert!(world.ask("DELETE", &path, &root, Value::Null).await.status.is_success());
    for user in [line("heir@example.com", SUBJECT), json!({"email": "heir@example.com", "id": id})] {
        let refused = import(&world, &lesser, user).await;
        assert_eq!(refused["errors"][0]["code"], "forbidden", "{refused}");
    }
    for status in ["created", "unchanged"] {
        assert_eq!(import(&world, &root, line(ANN, SUBJECT)).await["status"], status);
    }
    assert_eq!(world.id_of(ANN).await, id);
    world.end().await;
}
