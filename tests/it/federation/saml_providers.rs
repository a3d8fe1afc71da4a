//! Logins at SAML providers that differ from the usual one.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use data_encoding::BASE64;
use hellojohn_connectors::saml::metadata::OwnMetadata;
use hellojohn_crypto::x509::PinnedCertificate;
use hellojohn_domain::runtime::clock::Clock as _;
use hellojohn_harness::saml_provider::{ENTITY_ID, SamlStandIn};
use serde_json::{Value, json};

use crate::world::mailing::Mailing;
use crate::world::page_browser::{PageBrowser, VisitedPage};
use crate::world::{ISSUER, World};

const START: &str = "/v1/auth/social/corp/start?tenant_id=acme&client_id=app";
const OURS: &str = "/t/acme/saml/providers/corp";

fn metadata_of(provider: &SamlStandIn) -> String {
    let certificates =
        &PinnedCertificate::read_all(provider.settings()["saml"]["certificate"].as_str().unwrap()).unwrap();
    let url = &format!("{ENTITY_ID}/sso");
    OwnMetadata { entity_id: ENTITY_ID, login_url: url, slo_url: url, certificates, offers_encryption: false }
        .write(true)
}

async fn connect(world: &World, saml: Value) {
    let corp = json!({"kind": "saml", "saml": saml, "trustedEmailDomains": ["company.example"], "linkByEmail": true});
    world.set(json!({"socialProviders": {"corp": corp}})).await;
    let app = json!({"providers": ["password", "corp"], "client_uri": "https://app.example/home"});
    world.put_client("acme", "app", app).await;
}

/// Answers the request in `url` for Ada, and returns the page of the callback.
pub(crate) async fn answer(
    world: &World,
    provider: &SamlStandIn,
    browser: &mut PageBrowser<'_>,
    url: &str,
) -> VisitedPage {
    let form = provider.answer(url, "ada@company.example", &[], world.clock.now()).unwrap();
    let fields = form.fields.each_ref().map(|(name, value)| (*name, value.as_str()));
    let taken = browser.post(&form.url.parse().unwrap(), &[], &fields).await;
    browser.follow(&taken).await
}

#[tokio::test]
async fn a_provider_reads_our_metadata_first_and_takes_requests_by_post() {
    let mailing = Mailing::with_ways(json!({})).await;
    let (world, mut ada) = (&mailing.world, mailing.world.visitor());
    assert!(ada.open(OURS).await.text().contains("providers/corp/acs"));
    let provider = SamlStandIn::new(world.clock.now()).unwrap();
    let metadata = metadata_of(&provider).replace("HTTP-Redirect", "SOAP");
    connect(world, json!({"metadata": metadata, "offerEncryption": false})).await;
    let ours = ada.open(OURS).await.text();
    assert!(ours.contains("use=\"signing\"") && !ours.contains("use=\"encryption\""));

    let begun = ada.open(START).await;
    let form = ada.open(begun.answer.header("location").unwrap().strip_prefix(ISSUER).unwrap()).await;
    assert_eq!(form.action().as_str(), format!("{ENTITY_ID}/sso"));
    let request = form.after("name=\"SAMLRequest\" value=\"");
    let xml = String::from_utf8(BASE64.decode(request.as_bytes()).unwrap()).unwrap();
    assert!(xml.contains("</saml:Issuer><ds:Signature"), "{xml}");
    answer(world, &provider, &mut ada, &format!("?SAMLRequest={request}")).await;
    assert!(ada.is_logged_in("acme").await);
    mailing.end().await;
}

#[tokio::test]
async fn a_tile_leads_a_new_user_through_the_provider_into_the_application() {
    let mailing = Mailing::with_ways(json!({})).await;
    let (world, mut ada) = (&mailing.world, mailing.world.visitor());
    let provider = SamlStandIn::new(world.clock.now()).unwrap();
    connect(world, json!({"metadata": metadata_of(&provider), "portalClient": "app"})).await;
    let response = BASE64.encode(b"<Response xmlns='urn:oasis:names:tc:SAML:2.0:protocol'/>");
    let fields = [("SAMLResponse", response.as_str()), ("RelayState", "/reports")];
    let tile = ada.post(&format!("{ISSUER}{OURS}/acs").parse().unwrap(), &[], &fields).await;
    let portal = ada.follow(&tile).await;
    // A provider that answers like its tile causes no loop.
    assert!(ada.follow(&tile).await.answer.header("location").unwrap().contains("login?"));

    let begun = ada.follow(&portal).await;
    let done = answer(world, &provider, &mut ada, begun.answer.header("location").unwrap()).await;
    assert_eq!(ada.go_on(&done).await.answer.header("location"), Some("https://app.example/reports"));
    assert!(ada.is_logged_in("acme").await);
    mailing.end().await;
}

#[tokio::test]
async fn a_new_certificate_is_fetched_at_once_but_only_every_thirty_seconds() {
    let mailing = Mailing::with_ways(json!({})).await;
    let world = &mailing.world;
    let [old, new] = [(); 2].map(|()| SamlStandIn::new(world.clock.now()).unwrap());
    let served = Arc::new(Mutex::new(String::new()));
    let serve = {
        let served = Arc::clone(&served);
        async move || served.lock().unwrap().clone()
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/metadata", listener.local_addr().unwrap());
    let server = tokio::spawn(axum::serve(listener, axum::Router::new().fallback(serve)).into_future());
    connect(world, json!({"metadataUrl": url})).await;

    for (provider, seconds, gets_in) in [(&old, 0, true), (&new, 0, true), (&old, 29, false), (&old, 1, true)]
    {
        *served.lock().unwrap() = metadata_of(provider);
        world.clock.advance(Duration::from_secs(seconds));
        let mut ada = world.visitor();
        let begun = ada.open(START).await;
        answer(world, provider, &mut ada, begun.answer.header("location").unwrap()).await;
        assert_eq!(ada.is_logged_in("acme").await, gets_in, "after {seconds} s");
    }
    server.abort();
    mailing.end().await;
}
