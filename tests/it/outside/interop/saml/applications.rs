//! Our login, their applications.

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use serde_json::{Value, json};

use super::peer::{self, Peer};
use super::{
    FAMILY_NAME, GIVEN_NAME, fetch, has_session, known_at, page, person, sessions_at, set_saml, with_saml,
};
use crate::cluster::PASSWORD;
use crate::harness::markup::after;
use crate::harness::user_agent::UserAgent;
use crate::outside::interop::fixture::{NOWHERE, RelyingPartyFixture};

const EMAIL: &str = "zoe@example.test";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pysaml2_node_saml_and_mod_auth_mellon_log_in_and_out() {
    let (python, node, has_mellon) = (peer::python().await, peer::node().await, peer::has_mellon());
    if python.is_none() && node.is_none() && !has_mellon {
        return;
    }
    let mut stage = with_saml().await;
    let [first]: [String; 1] = certificates(&fetch(&page(&stage, "saml/metadata")).await).try_into().unwrap();
    set_saml(&stage, json!({"keys": {"next": {}}})).await;
    let metadata = fetch(&page(&stage, "saml/metadata")).await;
    let [active, next]: [String; 2] = certificates(&metadata).try_into().unwrap();
    assert!(active == first && next != first);
    check_jwks_lack(&stage, [&first, &next]).await;

    let (metadata, mut running) = ([("hellojohn.xml", metadata.as_str())], Vec::new());
    if let Some(python) = &python {
        let app = Peer::start("pysaml2", python.program("pysaml2_application.py"), &metadata).await;
        register(&stage, &app, json!({"metadata": app.metadata().await})).await;
        running.push(app);
    }
    if has_mellon {
        let app = Peer::start_mellon(&metadata).await;
        let url = app.at("/saml/metadata");
        // With one name for all sessions of a person, it looks for a logout in the wrong one.
        register(&stage, &app, json!({"entity_id": url, "metadata_url": url, "name_id": "transient"})).await;
        running.push(app);
    }
    if let Some(node) = &node {
        let app = Peer::start("node-saml", node.program("node-saml.mjs"), &metadata).await;
        // Its metadata offers logout by POST only, although it takes redirects, too.
        let saml =
            json!({"metadata": app.metadata().await, "slo_url": app.at("/saml/slo"), "name_id": "email"});
        register(&stage, &app, saml).await;
        running.push(app);
    }
    let apps: Vec<&Peer> = running.iter().collect();
    create_person(&stage).await;

    // Each way to sign, and a logout from each application.
    let mut browser = UserAgent::of(EMAIL, PASSWORD);
    for (sign, leaving) in ["assertion", "response", "both"].into_iter().zip(apps.iter().cycle()) {
        for app in &apps {
            register(&stage, app, json!({"sign": sign})).await;
        }
        let before = stage.front.served();
        log_in(&apps, sign, &mut browser).await;
        assert_eq!(browser.visit(&leaving.logout(), NOWHERE).await.url.as_str(), leaving.at("/me"));
        let served = stage.front.served();
        assert!(
            before.iter().zip(served).all(|(before, served)| served > before + 1),
            "{before:?} {served:?}"
        );
        assert!(!has_session(&stage, &browser).await, "after the logout at {}", leaving.name);
        assert_eq!(sessions_at(&apps, &browser).await, [""; 0], "after the logout at {}", leaving.name);
    }

    // The next key signs only when it is activated. The applications know it by then.
    log_in(&apps, "both", &mut browser).await;
    for (sign, expected) in
        [("assertion", [false, true]), ("response", [true, false]), ("both", [true, true])]
    {
        register(&stage, apps[0], json!({"sign": sign})).await;
        let response = response_for(&stage, apps[0], &mut browser).await;
        let parts: [&str; 2] = response.split_once("<saml:Assertion ").unwrap().into();
        assert_eq!(parts.map(certificates), expected.map(|is| Vec::from_iter(is.then(|| first.clone()))));
    }
    set_saml(&stage, json!({"activeKey": "next"})).await;
    assert_eq!(certificates(&response_for(&stage, apps[0], &mut browser).await), [next.as_str(); 2]);
    log_in(&apps, "both", &mut browser).await;
    log_out_here(&stage, &apps, &mut browser).await;

    // A logout leaves the person's other browser alone.
    stage.leave_one_node().await;
    let mut other = UserAgent::of(EMAIL, PASSWORD);
    log_in(&apps, "both", &mut other).await;
    log_in(&apps, "both", &mut browser).await;
    log_out_here(&stage, &apps, &mut browser).await;
    assert!(has_session(&stage, &other).await);
    assert_eq!(sessions_at(&apps, &other).await.len(), apps.len());
}

async fn register(stage: &RelyingPartyFixture, app: &Peer, saml: Value) {
    stage.put(&format!("/clients/{}", app.name), json!({"providers": ["password"], "saml": saml})).await;
}

async fn create_person(stage: &RelyingPartyFixture) {
    let user = json!({"tenant_id": "acme", "email": EMAIL, "email_verified": true, "password": PASSWORD,
        "given_name": GIVEN_NAME, "family_name": FAMILY_NAME});
    let user = stage.admin.post("/v1/admin/users", user).await.expect(201).json();
    let roles = format!("/v1/admin/rbac/users/{}/roles?tenant_id=acme", user["user"]["id"].as_str().unwrap());
    stage.admin.post(&roles, json!({"add": ["editor", "staff"]})).await.expect(200);
}

async fn log_in(apps: &[&Peer], sign: &str, browser: &mut UserAgent) {
    for app in apps {
        assert_eq!(browser.visit(&app.login(sign), NOWHERE).await.url.as_str(), app.at("/me"));
        assert_eq!(known_at(app, browser).await, person(EMAIL, "editor;staff"), "{} {sign}", app.name);
    }
}

/// Our session ends first, and then those of the applications, in the order of the logins.
async fn log_out_here(stage: &RelyingPartyFixture, apps: &[&Peer], browser: &mut UserAgent) {
    // It keeps the cookie that the logout removes.
    let copy = browser.clone();
    assert!(has_session(stage, &copy).await);
    let mut next = page(stage, "account");
    for (done, app) in apps.iter().enumerate() {
        next = browser.visit(&next, &app.at("/saml/")).await.url.into();
        assert!(!has_session(stage, &copy).await);
        let waiting: Vec<_> = apps[done..].iter().map(|app| app.name).collect();
        assert_eq!(sessions_at(apps, &copy).await, waiting);
    }
    let last = browser.visit(&next, NOWHERE).await;
    assert!(last.text.contains("You are logged out"), "{}: {}", last.url, last.text);
    assert_eq!(sessions_at(apps, &copy).await, [""; 0]);
}

/// The XML of a login that begins here. The browser does not deliver it.
async fn response_for(stage: &RelyingPartyFixture, app: &Peer, browser: &mut UserAgent) -> String {
    let form = browser.open(&page(stage, &format!("saml/start/{}", app.name))).await.text;
    String::from_utf8(STANDARD.decode(after(&form, "name=\"SAMLResponse\" value=\"").unwrap()).unwrap())
        .unwrap()
}

/// In Base64.
fn certificates(xml: &str) -> Vec<String> {
    xml.split("<ds:X509Certificate>").skip(1).map(|rest| rest.split('<').next().unwrap().to_owned()).collect()
}

/// No RSA key that verifies tokens is in one of these certificates.
async fn check_jwks_lack(stage: &RelyingPartyFixture, certificates: [&str; 2]) {
    let certificates = certificates.map(|text| STANDARD.decode(text).unwrap());
    for path in ["jwks.json", "jwks/acme.json"] {
        let jwks = stage.admin.get(&format!("/.well-known/{path}")).await.expect(200).json();
        for modulus in jwks["keys"].as_array().unwrap().iter().filter_map(|key| key["n"].as_str()) {
            let modulus = URL_SAFE_NO_PAD.decode(modulus).unwrap();
            assert!(!certificates.iter().any(|der| der.windows(modulus.len()).any(|part| part == modulus)));
        }
    }
}
