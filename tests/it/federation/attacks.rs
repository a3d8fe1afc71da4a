//! Attacks on logins at a provider.

use std::time::Duration;

use serde_json::{Value, json};
use url::Url;

use super::{START, here};
use crate::harness::stand_ins::identity_provider::{CLIENT, FakeProvider, ProviderBehaviour, SECRET};
use crate::oauth::CALLBACK;
use crate::world::World;

/// An ID token must match the request in every claim.
#[tokio::test]
async fn a_false_id_token_lets_nobody_in() {
    let (world, provider) = World::with_provider().await;
    let claims = |claims: Value| move |manner: &mut ProviderBehaviour| manner.claims = claims;
    let header = |header: Value| move |manner: &mut ProviderBehaviour| manner.header = header;
    type Lie = Box<dyn FnOnce(&mut ProviderBehaviour)>;
    let lies: [(&str, Lie); 12] = [
        ("another issuer", Box::new(claims(json!({"iss": "https://accounts.google.com"})))),
        ("another audience", Box::new(claims(json!({"aud": "them"})))),
        ("another party", Box::new(claims(json!({"azp": "them"})))),
        ("another nonce", Box::new(claims(json!({"nonce": "n-0"})))),
        ("no nonce", Box::new(claims(json!({"nonce": null})))),
        ("too old", Box::new(claims(json!({"exp": 1_799_999_000})))),
        ("nobody", Box::new(claims(json!({"sub": null})))),
        ("alg none", Box::new(header(json!({"alg": "none"})))),
        ("alg HS256", Box::new(header(json!({"alg": "HS256"})))),
        ("another kid", Box::new(header(json!({"kid": "k9"})))),
        ("another kind of token", Box::new(header(json!({"typ": "logout+jwt"})))),
        ("another key", Box::new(|manner| manner.forges = true)),
    ];
    let mut honest = None;
    provider.set(|manner| honest = Some(manner.clone()));
    let honest = honest.unwrap();
    for (what, lie) in lies {
        provider.set(lie);
        assert_eq!(world.visitor().through(&provider, START).await.problem(), "provider_failed", "{what}");
        provider.set(|manner| *manner = honest.clone());
    }
    assert_eq!((world.seats().await, world.people().await), (0, 0));
    assert_eq!(world.visitor().through(&provider, START).await.answer.status, 200);
    world.end().await;
}

/// The state works once, for the browser and the provider of the start.
#[tokio::test]
async fn a_state_is_good_once_for_one_browser_and_one_provider() {
    let (world, provider) = World::with_provider().await;
    world.put_provider("other", &provider, json!({})).await;
    world.put_client("acme", "app", json!({"providers": ["corp", "other"]})).await;
    let (mut ann, mut eve) = (world.visitor(), world.visitor());
    let back = ann.sent_back(&provider, START).await;
    // Eve has started a login, but cannot use Ann's state.
    eve.sent_back(&provider, START).await;
    for shown in [eve.open(&back).await, world.visitor().open(&back).await] {
        assert_eq!(shown.answer.status, 400);
        assert!(shown.text().contains("started in another browser"), "{}", shown.text());
    }
    let moved = back.replacen("/corp/", "/other/", 1);
    for bad in
        [moved.as_str(), &back.replacen("state=", "state=A", 1), "/v1/auth/social/corp/callback?code=code-0"]
    {
        assert_eq!(ann.open(bad).await.answer.status, 400, "{bad}");
    }
    assert_eq!((provider.redeemed(), world.seats().await), (0, 0), "nobody was told the code");
    assert_eq!(ann.open(&back).await.answer.status, 200);
    assert_eq!(ann.open(&back).await.problem(), "invalid_login_state");
    assert_eq!((provider.redeemed(), world.seats().await), (1, 1));
    // The state expires after ten minutes.
    let back = ann.sent_back(&provider, START).await;
    world.clock.advance(Duration::from_secs(10 * 60));
    assert_eq!(ann.open(&back).await.problem(), "invalid_login_state");
    world.end().await;
}

/// Tenant and client are those of the start.
#[tokio::test]
async fn a_login_is_for_the_tenant_and_the_client_that_it_was_begun_for() {
    let (world, provider) = World::with_provider().await;
    let mut ann = world.visitor();
    let back = ann.sent_back(&provider, START).await;
    let done = ann.open(&back).await;
    assert_eq!(done.answer.status, 200);
    assert_eq!(world.count("SELECT count(*) FROM users WHERE tenant = 'acme'").await, 1);
    assert_eq!(world.count("SELECT count(*) FROM browser_sessions WHERE client_id = 'app'").await, 1);
    // A client that was created again is another client. A client without the provider refuses the login.
    let back = ann.sent_back(&provider, START).await;
    world.put_client("acme", "app", json!({"providers": ["password"]})).await;
    assert_eq!(ann.open(&back).await.problem(), "provider_not_allowed");
    world.put_client("acme", "app", json!({"providers": ["corp"]})).await;
    let back = ann.sent_back(&provider, START).await;
    world.delete_client("acme", "app").await;
    world.put_client("acme", "app", json!({"providers": ["corp"], "redirect_uris": [CALLBACK]})).await;
    assert_eq!(ann.open(&back).await.answer.status, 404);
    assert_eq!(provider.redeemed(), 1);
    world.end().await;
}

/// RFC 9700 §4.5: a stolen authorization code does not work in another login.
#[tokio::test]
async fn an_injected_code_lets_nobody_in() {
    let (world, provider) = World::with_provider().await;
    let (mut ann, mut eve) = (world.visitor(), world.visitor());
    let stolen = ann.sent_back(&provider, START).await;
    let own = eve.sent_back(&provider, START).await;
    let code = |back: &str| back.split(['?', '&']).find(|part| part.starts_with("code=")).unwrap().to_owned();
    let mixed = own.replacen(&code(&own), &code(&stolen), 1);
    assert_ne!(mixed, own);
    assert_eq!(eve.open(&mixed).await.problem(), "provider_failed");
    assert_eq!((world.seats().await, world.people().await), (0, 0));
    world.end().await;
}

/// RFC 9207: a response with another `iss`, or without the `iss` that this issuer always sends, is refused before the code is
/// sent anywhere.
#[tokio::test]
async fn a_mix_up_of_issuers_is_noticed_before_the_code_is_told() {
    let (world, provider) = World::with_provider().await;
    for iss in [Some("https://honest.example".to_owned()), Some(format!("{}/", provider.issuer)), None] {
        provider.set(|manner| manner.iss = iss);
        assert_eq!(world.visitor().through(&provider, START).await.problem(), "provider_failed");
    }
    assert_eq!(provider.redeemed(), 0);
    world.end().await;
}

/// RFC 9700 §4.4.2.2: the provider of one tenant redirects a person to the provider of another tenant, which sends no `iss`. The
/// response arrives at the redirect URI of the wrong tenant, and the code is sent to nobody.
#[tokio::test]
async fn no_tenant_is_told_the_code_of_another_ones_provider() {
    let (world, honest) = World::with_provider().await;
    let evil = FakeProvider::start(world.clock.clone()).await;
    honest.set(|manner| manner.iss = None);
    for (tenant, client, provider) in [("acme", "app", &honest), ("local", "web", &evil)] {
        let hub =
            json!({"kind": "github", "issuer": provider.issuer, "clientId": CLIENT, "clientSecret": SECRET});
        world.put_tenant(tenant, json!({"settings": {"socialProviders": {"hub": hub}}})).await;
        world.put_client(tenant, client, json!({"providers": ["hub"]})).await;
    }
    let mut ann = world.visitor();
    let mut asked = Vec::new();
    for start in ["tenant_id=acme&client_id=app", "tenant_id=local&client_id=web"] {
        let begun = ann.open(&format!("/v1/auth/social/hub/start?{start}")).await;
        asked.push(Url::parse(begun.answer.header("location").unwrap()).unwrap());
    }
    let of = |asked: &Url, wanted: &str| {
        asked.query_pairs().find(|(name, _)| name == wanted).map(|(_, value)| value.into_owned()).unwrap()
    };
    // The attack: the authorization endpoint of `honest`, with the parameters of the login at `evil`.
    let redirect_uri = of(&asked[0], "redirect_uri");
    let mixed = asked[1].query_pairs().map(|(name, value)| match &*name {
        "redirect_uri" => (name, redirect_uri.as_str().into()),
        _ => (name, value),
    });
    let mut there = asked[0].clone();
    there.query_pairs_mut().clear().extend_pairs(mixed);
    let back = here(&honest.visit(there.as_str()).await);
    let refused = ann.open(&back).await;
    assert_eq!(refused.answer.status, 400, "{}", refused.text());
    // The redirect URIs of the installation and of another tenant refuse it, too.
    let back = ann.sent_back(&honest, "/v1/auth/social/hub/start?tenant_id=acme&client_id=app").await;
    for root in ["", "/t/local"] {
        assert_eq!(ann.open(&back.replacen("/t/acme", root, 1)).await.answer.status, 400, "{root}");
    }
    assert_eq!((honest.redeemed(), evil.redeemed()), (0, 0));
    assert_eq!(ann.open(&back).await.answer.status, 200);
    world.end().await;
}

/// Discovery §4.3: the document must name its own issuer.
#[tokio::test]
async fn an_issuer_that_says_it_is_another_is_not_asked() {
    let (world, provider) = World::with_provider().await;
    let issuer = provider.issuer.replace("127.0.0.1", "localhost");
    world.put_tenant("acme", json!({"settings": {"socialProviders": {"corp": {"issuer": issuer}}}})).await;
    assert_eq!(world.visitor().open(START).await.problem(), "provider_failed");
    world.end().await;
}

/// Redirects go to registered redirect URIs and to paths on this server only.
#[tokio::test]
async fn a_login_leads_to_registered_addresses_and_own_paths() {
    let (world, _provider) = World::with_provider().await;
    let mut visitor = world.visitor();
    for bad in [
        "redirect_uri=https://evil.example/cb",
        "redirect_uri=https://app.example/cb/",
        "redirect_uri=https://app.example/cb%3Fa",
        "return_to=https://evil.example",
        "return_to=//evil.example",
        "return_to=/account&redirect_uri=https://app.example/cb",
        "redirect_uri=https://app.example/cb&code_challenge=abc",
        "redirect_uri=https://app.example/cb&code_challenge=abc&code_challenge_method=S256",
        "redirect_uri=https://app.example/cb&redirect_uri=https://app.example/cb",
    ] {
        let shown = visitor.open(&format!("{START}&{bad}")).await;
        assert_eq!(shown.answer.status, 400, "{bad}: {}", shown.text());
        assert!(!shown.text().contains("evil"), "{}", shown.text());
    }
    world.end().await;
}

/// The address that a provider is registered with is the same for every login.
#[tokio::test]
async fn the_provider_is_asked_as_oauth_wants_it() {
    let (world, provider) = World::with_provider().await;
    let begun = world.visitor().open(&format!("{START}&login_hint=ann%40example.com")).await;
    let asked = url::Url::parse(begun.answer.header("location").unwrap()).unwrap();
    let value = |name: &str| asked.query_pairs().find(|(n, _)| n == name).unwrap().1.into_owned();
    assert_eq!(value("redirect_uri"), "http://localhost:8080/t/acme/v1/auth/social/corp/callback");
    assert_eq!(
        (value("scope"), value("code_challenge_method")),
        ("openid email profile".into(), "S256".into())
    );
    assert_eq!(value("login_hint"), "ann@example.com");
    assert!(value("nonce").len() >= 32 && value("state").len() < 1024, "{}", value("state").len());
    assert!(!here(&asked).contains("app.example"), "what it is for is not the provider's to know");
    let _: &FakeProvider = &provider;
    world.end().await;
}
