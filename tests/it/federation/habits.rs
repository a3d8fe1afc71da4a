//! Providers with the habits of real ones.

use serde_json::json;

use super::{START, here, person};
use crate::harness::logs::capture;
use crate::oauth::CALLBACK;
use crate::world::World;

const VERIFIED: &str = "SELECT count(*) FROM users WHERE email_verified";

/// Okta's ID token has the address, and its userinfo says whether that is verified.
#[tokio::test]
async fn claims_that_belong_together_may_stand_in_two_places() {
    let (world, provider) = World::with_provider().await;
    person(&provider, &json!({"email_verified": null}));
    provider.set(|manner| manner.at_userinfo = json!({"email_verified": true}));
    assert_eq!(world.visitor().through(&provider, START).await.answer.status, 200);
    // There it is about another address.
    person(&provider, &json!({"sub": "eve", "email": "ceo@example.com"}));
    provider.set(|manner| manner.at_userinfo = json!({"email": "eve@example.com", "email_verified": true}));
    assert_eq!(world.visitor().through(&provider, START).await.answer.status, 200);
    assert_eq!((world.people().await, world.count(VERIFIED).await), (2, 1));
    world.end().await;
}

/// Entra ID sends no `email_verified`, authentik sends false; and the addresses of guests can be anybody's.
#[tokio::test]
async fn an_administrator_vouches_for_domains_and_for_no_others() {
    let (world, provider) = World::with_provider().await;
    world.put_provider("corp", &provider, json!({"trustedEmailDomains": ["example.com"]})).await;
    for (email, says, verified) in [
        ("a@example.com", json!(null), 1),
        ("b@EXAMPLE.com", json!(false), 2),
        ("guest@else.example", json!(true), 2),
    ] {
        person(&provider, &json!({"sub": email, "email": email, "email_verified": says}));
        assert_eq!(world.visitor().through(&provider, START).await.answer.status, 200);
        assert_eq!(world.count(VERIFIED).await, verified, "{email}");
    }
    world.end().await;
}

#[tokio::test]
async fn an_issuer_of_several_organisations_lets_in_those_that_are_listed() {
    let (world, provider) = World::with_provider().await;
    let common = format!("{}/common", provider.issuer);
    world.put_provider("corp", &provider, json!({"issuer": common})).await;
    assert_eq!(world.visitor().open(START).await.problem(), "provider_failed");
    world.put_provider("corp", &provider, json!({"issuer": common, "organizations": ["ours"]})).await;
    for organization in ["theirs", "{tenantid}", "common", "ours"] {
        provider.set(|manner| {
            (manner.iss, manner.claims) =
                (None, json!({"iss": format!("{}/{organization}", provider.issuer)}));
        });
        world.visitor().through(&provider, START).await;
        assert_eq!(world.people().await, i64::from(organization == "ours"), "{organization}");
    }
    assert_eq!(world.count(VERIFIED).await, 0, "nobody vouches there");
    world.end().await;
}

/// LinkedIn wants the secret in the form, refuses PKCE, and drops the nonce.
#[tokio::test]
async fn the_place_of_the_secret_is_found_and_a_missing_nonce_needs_a_setting() {
    let (world, provider) = World::with_provider().await;
    provider.set(|manner| (manner.like_linkedin, manner.claims) = (true, json!({"nonce": null})));
    world.put_provider("corp", &provider, json!({"pkce": false})).await;
    assert_eq!(world.visitor().through(&provider, START).await.problem(), "provider_failed");
    world.put_provider("corp", &provider, json!({"requireNonce": false})).await;
    assert_eq!(world.visitor().through(&provider, START).await.answer.status, 200);
    provider.set(|manner| manner.claims = json!({"nonce": "another"}));
    assert_eq!(world.visitor().through(&provider, START).await.problem(), "provider_failed");
    world.end().await;
}

#[tokio::test]
async fn an_impersonation_at_another_hellojohn_is_no_login() {
    let (world, provider) = World::with_provider().await;
    provider.set(|manner| manner.claims = json!({"amr": ["urn:hellojohn:impersonation", "mfa"]}));
    assert_eq!(world.visitor().through(&provider, START).await.problem(), "provider_failed");
    assert_eq!((world.seats().await, world.people().await), (0, 0));
    provider.set(|manner| manner.claims = json!({"amr": ["pwd", "mfa"]}));
    assert_eq!(world.visitor().through(&provider, START).await.answer.status, 200);
    world.end().await;
}

#[tokio::test]
async fn an_issuer_that_refuses_max_age_is_asked_once_more_and_its_words_are_logged() {
    let (world, provider) = World::with_provider().await;
    let (log, _guard) = capture();
    for (error, seats) in [(Some("login_required"), 0), (None, 1)] {
        provider.set(|manner| (manner.refuses_max_age, manner.error) = (true, error));
        let mut ann = world.visitor();
        let again = ann.through(&provider, START).await;
        assert_eq!((again.parameter("max_age"), again.parameter("prompt")), (None, None));
        let last = ann.open(&here(&provider.visit(again.answer.header("location").unwrap()).await)).await;
        assert!(error.is_none() || last.problem() == "provider_failed");
        assert_eq!(world.seats().await, seats);
    }
    let told = |line: &str| line.contains("corp") && line.contains("login_required: in its own words");
    assert!(log.text().lines().any(told), "{}", log.text());
    world.end().await;
}

/// Strangers cannot fill the table: past the limit of an address, the state travels in the request.
#[tokio::test]
async fn the_state_is_short_whatever_the_application_sends() {
    let (world, provider) = World::with_provider().await;
    let start = format!("{START}&redirect_uri={CALLBACK}&state={}", "s".repeat(1000));
    assert!(world.visitor().asks(&start, "state").await.unwrap().len() < 64);
    let fill = "INSERT INTO provider_logins SELECT tenant, sha256(n::text::bytea), source, sealed, expires_at \
        FROM provider_logins, generate_series(2, 300) n";
    world.sql(fill).await;
    assert!(world.visitor().asks(&start, "state").await.unwrap().len() > 1000);
    assert_eq!(world.visitor().through(&provider, START).await.answer.status, 200);
    assert_eq!(world.count("SELECT count(*) FROM provider_logins").await, 300);
    world.end().await;
}

#[tokio::test]
async fn apple_posts_its_answer_and_gets_a_secret_that_is_made_from_the_key() {
    let (world, provider) = World::with_provider().await;
    let key = rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap();
    provider.set(|manner| manner.apple_key = Some(key.public_key_raw().to_vec()));
    person(&provider, &json!({"given_name": null, "family_name": null, "email_verified": "true"}));
    let apple =
        json!({"kind": "apple", "teamId": "TEAM", "keyId": "KEY", "clientSecret": key.serialize_pem()});
    world.put_provider("corp", &provider, apple).await;
    let mut ann = world.visitor();
    let begun = ann.open(START).await;
    assert_eq!(begun.parameter("response_mode").as_deref(), Some("form_post"));
    let mut back = provider.visit(begun.answer.header("location").unwrap()).await;
    let answer: Vec<(String, String)> = back.query_pairs().into_owned().collect();
    let user = r#"{"name":{"firstName":"Ann","lastName":"Lee"},"email":"ceo@example.com"}"#;
    let fields: Vec<_> =
        answer.iter().map(|(name, value)| (name.as_str(), value.as_str())).chain([("user", user)]).collect();
    back.set_query(None);
    // Without cookies, as from another site.
    let from_apple = [("origin", "https://appleid.apple.com"), ("sec-fetch-site", "cross-site")];
    let posted = world.visitor().post(&back, &from_apple, &fields).await;
    assert_eq!(ann.follow(&posted).await.answer.status, 200);
    // The name comes at the first login only, and stays.
    assert_eq!(ann.through(&provider, START).await.answer.status, 200);
    let made = "SELECT count(*) FROM users WHERE email = 'ann@example.com' AND email_verified AND family_name = 'Lee'";
    assert_eq!(world.count(made).await, 1);
    world.end().await;
}

#[tokio::test]
async fn a_plain_oauth_server_names_people_by_their_permanent_id() {
    let (world, provider) = World::with_provider().await;
    let at = |path: &str| format!("{}/{path}", provider.issuer);
    let plain = json!({"kind": "oauth2", "issuer": null, "authorizationEndpoint": at("authorize"),
        "tokenEndpoint": at("token"), "userinfoEndpoint": at("userinfo")});
    world.put_provider("corp", &provider, plain).await;
    assert_eq!(
        world.visitor().through(&provider, START).await.problem(),
        "provider_failed",
        "there is no member id"
    );
    provider.set(|manner| {
        manner.person =
            json!({"id": 7, "email": "ann@example.com", "verified": true, "full_name": "Ann Lee"});
    });
    assert_eq!(world.visitor().through(&provider, START).await.answer.status, 200);
    let made = "SELECT count(*) FROM users JOIN identities USING (tenant) \
        WHERE subject = '7' AND issuer LIKE 'oauth2:%' AND NOT email_verified AND given_name = 'Ann Lee'";
    assert_eq!(world.count(made).await, 1);
    world.end().await;
}

#[tokio::test]
async fn the_primary_address_at_github_may_be_on_a_later_page() {
    let (world, provider) = World::with_provider().await;
    world.put_provider("corp", &provider, json!({"kind": "github"})).await;
    let emails = (0..131)
        .map(|n| json!({"email": format!("a{n}@example.com"), "primary": n == 130, "verified": true}));
    provider.set(|manner| manner.emails = emails.collect());
    assert_eq!(world.visitor().through(&provider, START).await.answer.status, 200);
    assert_eq!(world.count("SELECT count(*) FROM users WHERE email = 'a130@example.com'").await, 1);
    world.end().await;
}

#[tokio::test]
async fn after_a_refusal_or_a_logout_people_can_choose_another_account() {
    let (world, provider) = World::with_provider().await;
    let mut ann = world.visitor();
    world.put_provider("corp", &provider, json!({"hostedDomains": ["corp.example"]})).await;
    assert_eq!(ann.through(&provider, START).await.problem(), "provider_domain_refused");
    assert_eq!(ann.asks(START, "prompt").await.as_deref(), Some("login"));
    person(&provider, &json!({"email": "ann@corp.example"}));
    assert_eq!(ann.through(&provider, START).await.answer.status, 200);
    assert_eq!(ann.asks(START, "prompt").await, None);
    let account = ann.open("/account?tenant_id=acme").await;
    ann.submit(&account, &[("do", "log_out")]).await;
    assert_eq!(ann.asks(START, "prompt").await.as_deref(), Some("login"));
    world.end().await;
}
