//! `exceptions.audience_parameter`.

use serde_json::{Value, json};

use crate::oauth::device::TestDevice;
use crate::oauth::{ASK, basic, oauth_error, sent, value, with};
use crate::world::{TestAnswer, World, payload, text_of};

const API: &str = "https://api.example";
const OTHER_API: &str = "https://other.example";
const ANN: &str = "ann@example.com";

fn audience_of(granted: &TestAnswer) -> Value {
    payload(&text_of(&granted.json(), "access_token"))["aud"].clone()
}

#[tokio::test]
async fn audience_names_an_api_only_with_its_exception() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser(ANN).await;
    let header = basic("server", &world.secret("acme", "server").await);
    for (is_on, of_user, of_client) in [(false, "app", "server"), (true, API, API)] {
        for client in ["app", "server"] {
            let patch = json!({"resources": [API], "exceptions": {"audience_parameter": is_on}});
            world.put_client("acme", client, patch).await;
        }
        let code = world.auth_code(&cookie, &with(&ASK, &[("audience", API)])).await;
        let granted = world.redeem(&code, &[]).await;
        assert_eq!(audience_of(&granted), of_user);
        assert_eq!(world.get("/userinfo", &text_of(&granted.json(), "access_token")).await.status, 200);
        let own = [("grant_type", "client_credentials"), ("audience", API)];
        assert_eq!(
            audience_of(&world.form("/oauth2/token", &[("authorization", &header)], &own).await),
            of_client
        );

        let refused = sent(&world.authorize(&cookie, &with(&ASK, &[("audience", OTHER_API)])).await);
        assert_eq!(value(&refused, "error"), is_on.then_some("invalid_target"));
        let token = text_of(&granted.json(), "refresh_token");
        let refresh = [
            ("grant_type", "refresh_token"),
            ("client_id", "app"),
            ("refresh_token", token.as_str()),
            ("audience", OTHER_API),
        ];
        let refreshed = world.form("/oauth2/token", &[], &refresh).await;
        if is_on {
            assert_eq!(oauth_error(&refreshed), (400, "invalid_target".to_owned()));
        } else {
            assert_eq!(audience_of(&refreshed), "app");
        }
    }
    world.end().await;
}

#[tokio::test]
async fn audience_chooses_among_the_apis_of_a_code() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser(ANN).await;
    let patch = json!({"resources": [API, OTHER_API], "exceptions": {"audience_parameter": true}});
    world.put_client("acme", "app", patch).await;
    let code = world.auth_code(&cookie, &with(&ASK, &[("audience", API), ("resource", OTHER_API)])).await;
    assert_eq!(audience_of(&world.redeem(&code, &[("audience", API)]).await), API);
    world.end().await;
}

#[tokio::test]
async fn a_device_names_its_api_by_audience() {
    let world = World::with_apps().await;
    let patch = json!({"grant_types": ["device_code", "refresh_token"], "resources": [API],
        "exceptions": {"audience_parameter": true}});
    world.put_client("acme", "app", patch).await;
    world.register("acme", ANN).await;
    let device = TestDevice::start(&world, &[("audience", API)]).await;
    let mut ann = world.visitor();
    ann.sit(ANN).await;
    ann.allow_device(&device.user_code).await;
    assert_eq!(audience_of(&device.poll(&world, &[]).await), API);
    drop(ann);
    world.end().await;
}

#[tokio::test]
async fn an_organizations_key_is_refused_for_the_audience_of_another_api() {
    let world = World::new().await;
    Box::pin(world.offer_organization_keys()).await;
    world.add_organization_named("globex").await;
    let (id, secret) = Box::pin(world.make_organization_key("globex")).await;
    let (header, own_api) = (basic(&id, &secret), "https://orders.example");
    for (is_on, audience, error) in
        [(false, OTHER_API, None), (true, own_api, None), (true, OTHER_API, Some("invalid_target"))]
    {
        world.put_client("acme", "web", json!({"exceptions": {"audience_parameter": is_on}})).await;
        let form = [("grant_type", "client_credentials"), ("audience", audience)];
        let response = world.form("/oauth2/token", &[("authorization", header.as_str())], &form).await;
        assert_eq!(response.json()["error"].as_str(), error, "{audience}");
        if error.is_none() {
            assert_eq!(audience_of(&response), own_api);
        }
    }
    world.end().await;
}
