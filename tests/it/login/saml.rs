//! What SAML does by the clock and by a request's wishes. `outside::interop::saml` has real peers.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use data_encoding::BASE64;
use hellojohn_domain::runtime::clock::Clock as _;
use serde_json::json;

use super::ANN;
use crate::world::ISSUER;
use crate::world::mailing::Mailing;
use crate::world::page_browser::{PageBrowser, VisitedPage};

impl PageBrowser<'_> {
    /// Posts an `AuthnRequest` of the application `wiki` with these attributes.
    async fn post_request(&mut self, attributes: &str) -> VisitedPage {
        self.post_saml("sso", "AuthnRequest", attributes, "").await
    }

    pub(crate) async fn post_saml(
        &mut self,
        page: &str,
        name: &str,
        attributes: &str,
        content: &str,
    ) -> VisitedPage {
        let xml = format!(
            r#"<{name} xmlns="urn:oasis:names:tc:SAML:2.0:protocol" xmlns:a="urn:oasis:names:tc:SAML:2.0:assertion"
            ID="_1" Version="2.0" {attributes}><a:Issuer>wiki</a:Issuer>{content}</{name}>"#
        );
        let url = format!("{ISSUER}/t/acme/saml/{page}").parse().unwrap();
        self.post(&url, &[], &[("SAMLRequest", &BASE64.encode(xml.as_bytes()))]).await
    }

    /// The same, up to the answer or the redirect to the login page.
    pub(crate) async fn ask_by_saml(&mut self, attributes: &str) -> VisitedPage {
        let taken = self.post_request(attributes).await;
        self.follow(&taken).await
    }
}

impl VisitedPage {
    pub(crate) fn saml_response(&self) -> String {
        String::from_utf8(BASE64.decode(self.after("name=\"SAMLResponse\" value=\"").as_bytes()).unwrap())
            .unwrap()
    }
}

#[tokio::test]
async fn an_application_gets_a_passive_a_forced_or_an_unasked_login_at_its_own_address() {
    let mailing = Mailing::with_ways(json!({"saml": {}})).await;
    let (world, mut ann) = (&mailing.world, mailing.world.visitor());
    world
        .put_client(
            "acme",
            "wiki",
            json!({"saml": {"entity_id": "wiki", "acs_urls": ["https://wiki.example/acs"]}}),
        )
        .await;
    assert!(ann.ask_by_saml("IsPassive='true'").await.saml_response().contains("status:NoPassive"));
    ann.sit(ANN).await;
    assert!(ann.ask_by_saml("IsPassive='true'").await.saml_response().contains(ANN));
    assert_eq!(
        ann.post_request("AssertionConsumerServiceURL='https://evil.example/acs'").await.answer.status,
        400
    );

    let begun = ann.open("/t/acme/saml/start/wiki").await;
    let unasked = ann.follow(&begun).await;
    assert_eq!(unasked.action().as_str(), "https://wiki.example/acs");
    assert!(unasked.saml_response().contains(ANN) && !unasked.saml_response().contains("InResponseTo"));

    world.clock.advance(Duration::from_secs(60));
    let forced = ann.ask_by_saml("ForceAuthn='true'").await;
    let page = ann.follow(&forced).await;
    let done = ann.submit_login(&page, ANN).await;
    assert!(ann.go_on(&done).await.saml_response().contains("InResponseTo=\"_1\""));

    world.clock.advance(Duration::from_secs(60));
    world.put_client("acme", "wiki", json!({"default_max_age": 30})).await;
    assert!(ann.ask_by_saml("").await.answer.header("location").unwrap().contains("login?"));
    mailing.end().await;
}

#[tokio::test]
async fn metadata_gives_indexes_the_logout_urls_and_only_the_first_name_id() {
    const BINDING: &str = "Binding='urn:oasis:names:tc:SAML:2.0:bindings:HTTP";
    let client = |format: &str, index: u16| {
        let metadata = format!(
            "<EntityDescriptor xmlns='urn:oasis:names:tc:SAML:2.0:metadata' entityID='wiki'><SPSSODescriptor>
            <SingleLogoutService {BINDING}-Redirect' Location='https://wiki.example/slo' ResponseLocation='https://wiki.example/done'/>
            <NameIDFormat>urn:oasis:names:tc:SAML:{format}</NameIDFormat>
            <AssertionConsumerService {BINDING}-POST' Location='https://wiki.example/first' index='0'/>
            <AssertionConsumerService {BINDING}-POST' Location='https://wiki.example/second' index='{index}'/>
            </SPSSODescriptor></EntityDescriptor>"
        );
        json!({"saml": {"metadata": metadata}})
    };
    let mailing = Mailing::with_ways(json!({"saml": {}})).await;
    let (world, mut ann) = (&mailing.world, mailing.world.visitor());
    world.put_client("acme", "wiki", client("1.1:nameid-format:emailAddress", 1)).await;
    world.put_client("acme", "wiki", client("2.0:nameid-format:transient", 7)).await;
    ann.sit(ANN).await;
    let answered = ann.ask_by_saml("AssertionConsumerServiceIndex='7'").await;
    assert_eq!(answered.action().as_str(), "https://wiki.example/second");
    assert!(answered.saml_response().contains(&format!("emailAddress\">{ANN}<")));
    ann.post_request("AssertionConsumerServiceIndex='1'").await.shows(400, "saml.acs_indexes");

    let (now, session) = (
        format!("IssueInstant='{}'", world.clock.now()),
        "<a:NameID>x</a:NameID><SessionIndex>x</SessionIndex>",
    );
    let left = ann.post_saml("slo", "LogoutRequest", &now, session).await;
    assert!(left.goes_to().starts_with("https://wiki.example/done?SAMLResponse="));
    ann.open("/t/acme/saml/slo").await.shows(400, "a plain logout link");

    // A second instance has the same entity ID.
    let twin = json!({"saml": {"entity_id": "wiki", "acs_urls": ["https://twin.example/acs"]}});
    world.put_client("acme", "twin", twin).await;
    let answered = ann.ask_by_saml("AssertionConsumerServiceURL='https://twin.example/acs'").await;
    assert!(answered.saml_response().contains("nameid-format:persistent"));
    ann.post_request("").await.shows(404, "several clients");
    mailing.end().await;
}

#[tokio::test]
async fn an_application_gets_the_values_and_the_context_that_it_asks_for() {
    let mailing = Mailing::with_ways(json!({"saml": {}})).await;
    let (world, mut ann) = (&mailing.world, mailing.world.visitor());
    let set = async |saml: serde_json::Value| world.put_client("acme", "wiki", json!({"saml": saml})).await;
    set(json!({"entity_id": "wiki", "acs_urls": ["https://wiki.example/acs"], "default_attributes": false}))
        .await;
    world.give_role("reader").await;
    ann.sit(ANN).await;
    let response = ann.ask_by_saml("").await.saml_response();
    assert!(response.contains("PasswordProtectedTransport") && !response.contains("Attribute"), "{response}");

    let by_role = json!({"Role": {"reader": "arn:read,arn:idp", "writer": "arn:write,arn:idp"}});
    set(json!({"attributes": {"amr": "amr"}, "fixed_attributes": {"Role": "guest"}, "role_attributes": by_role})).await;
    world.sql("UPDATE browser_sessions SET amr = '{pwd,otp,mfa}'").await;
    let response = ann.ask_by_saml("").await.saml_response();
    let values: Vec<_> =
        response.split("<saml:AttributeValue>").skip(1).filter_map(|rest| rest.split('<').next()).collect();
    assert_eq!(values, ["pwd", "otp", "mfa", "guest", "arn:read,arn:idp"]);
    assert_eq!(response.matches("<saml:Attribute ").count(), 2);
    assert!(response.contains("https://refeds.org/profile/mfa"));

    let format = "<NameIDPolicy Format='urn:oasis:names:tc:SAML:1.1:nameid-format:emailAddress'/>";
    let class = "<RequestedAuthnContext><a:AuthnContextClassRef>urn:card</a:AuthnContextClassRef></RequestedAuthnContext>";
    for (is_strict, wish, expected) in [
        (false, format, "nameid-format:persistent"),
        (false, class, "status:Success"),
        (true, "", "status:Success"),
        (true, format, "status:InvalidNameIDPolicy"),
        (true, class, "status:NoAuthnContext"),
    ] {
        set(json!({"strict_requests": is_strict})).await;
        let taken = ann.post_saml("sso", "AuthnRequest", "", wish).await;
        assert!(ann.follow(&taken).await.saml_response().contains(expected), "{expected}");
    }
    mailing.end().await;
}

#[tokio::test]
async fn saml_attributes_take_the_sources_of_claims_as_the_preview_says() {
    let mailing = Mailing::with_ways(json!({"saml": {}})).await;
    let (world, mut ann) = (&mailing.world, mailing.world.visitor());
    world.wait_for_newest_format().await;
    let attributes = json!({"a": "custom.department", "b": "custom.floors", "c": "custom.missing",
        "d": "by_role:reader=Viewer", "e": "email", "f": "amr"});
    let saml =
        json!({"entity_id": "wiki", "acs_urls": ["https://wiki.example/acs"], "attributes": attributes});
    world.put_client("acme", "wiki", json!({"saml": saml})).await;
    world.give_role("reader").await;
    ann.sit(ANN).await;
    world.sql(r#"UPDATE users SET custom = '{"department": "Sales", "floors": [1, "two"]}'"#).await;
    let response = ann.ask_by_saml("").await.saml_response();
    let values: Vec<_> =
        response.split("<saml:AttributeValue>").skip(1).filter_map(|rest| rest.split('<').next()).collect();
    assert_eq!(values, ["Sales", "1", "two", "Viewer", ANN, "pwd"]);

    let found = world.get(&format!("/v1/admin/users?tenant_id=acme&q={ANN}"), &world.root()).await.json();
    let id = found["items"][0]["id"].as_str().unwrap();
    let preview = world.preview(id, "client_id=wiki").await;
    let expected = json!({"a": ["Sales"], "b": ["1", "two"], "d": ["Viewer"], "e": [ANN], "f": ["pwd"]});
    assert_eq!(preview["saml_attributes"], expected);
    assert!(preview["saml_name_id"] == id && preview["access_token"].is_null(), "{preview}");

    world.sql("UPDATE users SET email_verified = false").await;
    assert_eq!(world.preview(id, "client_id=wiki").await["reason"], "email_unverified");
    assert!(!ann.ask_by_saml("").await.text().contains("SAMLResponse"));
    mailing.end().await;
}

#[tokio::test]
async fn only_a_new_application_receives_the_preferred_username_unasked() {
    let mailing = Mailing::with_ways(json!({"saml": {}})).await;
    let (world, mut ann) = (&mailing.world, mailing.world.visitor());
    world.wait_for_newest_format().await;
    let saml = json!({"entity_id": "wiki", "acs_urls": ["https://wiki.example/acs"], "name_id": "username"});
    ann.sit(ANN).await;
    world.sql("UPDATE users SET custom = '{\"preferred_username\": \"alee\"}'").await;
    // The second patch leaves the document as version 0.1 has stored it.
    for (patch, name) in
        [(&saml, ">alee<"), (&json!({"use_preferred_username": null}), ">ann"), (&saml, ">ann")]
    {
        world.put_client("acme", "wiki", json!({"saml": patch})).await;
        let response = ann.ask_by_saml("").await.saml_response();
        assert!(response.contains(&format!("nameid-format:unspecified\"{name}")), "{response}");
    }
    mailing.end().await;
}

#[tokio::test]
async fn metadata_is_fetched_every_hour_and_the_last_good_one_stays() {
    let mailing = Mailing::with_ways(json!({"saml": {}})).await;
    let world = &mailing.world;
    // Our own metadata stands in for a provider's.
    let own = world.visitor().open("/t/acme/saml/metadata").await.text();
    let at = |host: &str| own.replace("id.example/t/acme/saml/sso", &format!("{host}/sso"));
    let served = Arc::new(Mutex::new(at("first.example")));
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/moved", listener.local_addr().unwrap());
    let serve = {
        let served = Arc::clone(&served);
        // As Windows PowerShell saves it.
        async move || {
            let marked = format!("\u{feff}{}", served.lock().unwrap());
            marked.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>()
        }
    };
    let moved = axum::routing::get(async || axum::response::Redirect::temporary("/metadata"));
    let server = tokio::spawn(
        axum::serve(listener, axum::Router::new().route("/moved", moved).fallback(serve)).into_future(),
    );
    world.set(json!({"socialProviders": {"corp": {"kind": "saml", "saml": {"metadataUrl": url}}}})).await;

    for (now_served, minutes, leads_to) in [
        (at("first.example"), 0, "https://first.example/sso?"),
        (at("second.example"), 59, "https://first.example/sso?"),
        (at("second.example"), 1, "https://second.example/sso?"),
        ("<html>Back soon</html>".to_owned(), 60, "https://second.example/sso?"),
    ] {
        *served.lock().unwrap() = now_served;
        world.clock.advance(Duration::from_secs(minutes * 60));
        world.state.saml.refresh_metadata().await.unwrap();
        let begun = world.visitor().open("/v1/auth/social/corp/start?tenant_id=acme").await;
        assert!(begun.answer.header("location").unwrap().starts_with(leads_to), "{:?}", begun.answer.headers);
    }
    server.abort();
    mailing.end().await;
}

#[tokio::test]
async fn what_is_pasted_in_place_of_a_certificate_is_named() {
    let mailing = Mailing::with_ways(json!({})).await;
    for (pasted, why) in [
        ("-----BEGIN PRIVATE KEY-----", "private key"),
        ("-----BEGIN CERTIFICATE-----\nMIIC", "cut off"),
        ("43:51:43:a1", "fingerprint"),
    ] {
        let corp = json!({"kind": "saml", "saml": {"certificate": pasted}});
        let answer = mailing.world.try_set(json!({"socialProviders": {"corp": corp}})).await;
        assert!(answer.status == 422 && answer.text().contains(why), "{}", answer.text());
    }
    mailing.end().await;
}
