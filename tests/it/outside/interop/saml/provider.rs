//! Their provider, our login. An application behind us shows what we have made of the provider's assertion.

use reqwest::Method;
use serde_json::{Value, json};

use super::peer::{self, Peer};
use super::{fetch, has_session, known_at, page, person, sessions_at, set_saml, with_saml};
use crate::harness::markup::after;
use crate::harness::user_agent::UserAgent;
use crate::outside::interop::fixture::{NOWHERE, RelyingPartyFixture};

/// Two providers of the tenant that are one system.
const PASTED: &str = "pasted";
const FETCHED: &str = "fetched";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn people_log_in_and_out_at_pysaml2() {
    let Some(python) = peer::python().await else { return };
    let stage = with_saml().await;
    set_saml(&stage, json!({"keys": {"next": {}}})).await;
    let ours = async |path: &str| fetch(&page(&stage, &format!("saml/{path}"))).await;
    let (pasted, fetched) = (ours("providers/pasted").await, ours("providers/fetched").await);
    let for_idp = [("pasted.xml", pasted.as_str()), ("fetched.xml", fetched.as_str())];
    let metadata = ours("metadata").await;
    let for_app = [("hellojohn.xml", metadata.as_str())];
    let (idp, app) = tokio::join!(
        Peer::start("provider", python.program("pysaml2_provider.py"), &for_idp),
        Peer::start("application", python.program("pysaml2_application.py"), &for_app),
    );
    let mut company = Company { stage, idp, app };
    company.register().await;
    let (stage, idp, app) = (&company.stage, &company.idp, &company.app);

    // Logout from here, from the provider, and from the application. Roles follow the groups at each login.
    let (here, there, behind) = (page(stage, "account"), idp.logout(), app.logout());
    let (ours, theirs, apps) = (page(stage, "saml/slo"), idp.at("/me"), app.at("/me"));
    for (provider, settings, roles, (begin, end)) in [
        (PASTED, "sign=assertion&groups=Sales+Editors+Unmapped", "editor;staff", (&here, &ours)),
        (PASTED, "sign=response&groups=Sales", "staff", (&there, &theirs)),
        (FETCHED, "sign=assertion&cipher=aes128-cbc&groups=Editors", "editor", (&there, &theirs)),
        (FETCHED, "sign=both&cipher=aes256-gcm&groups=Unmapped", "", (&behind, &apps)),
    ] {
        let before = stage.front.served();
        let mut browser = company.log_in(provider, settings, roles).await;
        let served = stage.front.served();
        assert!(
            before.iter().zip(served).all(|(before, served)| served > before + 1),
            "{before:?} {served:?}"
        );
        company.log_out(&mut browser, begin, end).await;
    }

    // A response counts once, also in a browser with the very same cookies.
    let (mut browser, callback) = company.until_callback(PASTED, "sign=both&groups=Sales").await;
    let mut copy = browser.clone();
    browser.visit(&callback, NOWHERE).await;
    assert!(has_session(stage, &browser).await);
    let again = copy.visit(&idp.at("/again"), &company.callback(PASTED)).await.url;
    assert_eq!(company.refusal(copy, again.as_str()).await, "invalid_login_state");

    // What pysaml2 encrypts with unless its code is changed.
    let (browser, callback) =
        company.until_callback(PASTED, "sign=both&cipher=tripledes-cbc&groups=Sales").await;
    assert!(callback.ends_with("&error=invalid_saml_response"), "{callback}");
    company.refusal(browser, &callback).await;

    // The provider goes on encrypting for the former key. Its metadata is kept in the database.
    set_saml(stage, json!({"activeKey": "next"})).await;
    company.stage.leave_one_node().await;
    let mut browser = company.log_in(FETCHED, "sign=both&cipher=aes256-gcm&groups=Sales", "staff").await;
    company.log_out(&mut browser, &here, &ours).await;
}

struct Company {
    stage: RelyingPartyFixture,
    idp: Peer,
    app: Peer,
}

impl Company {
    async fn register(&self) {
        let provider = |mut saml: Value| {
            saml["groupRoles"] = json!({"Sales": "staff", "Editors": "editor"});
            json!({"kind": "saml", "trustedEmailDomains": ["corp.example"], "saml": saml})
        };
        let providers = json!({
            PASTED: provider(json!({"metadata": self.idp.metadata().await})),
            FETCHED: provider(json!({"metadataUrl": self.idp.at("/saml/metadata"), "emailAttribute": "mail",
                "givenNameAttribute": "urn:oid:2.5.4.42", "familyNameAttribute": "sn", "groupsAttribute": "isMemberOf"})),
        });
        self.stage.put("", json!({"settings": {"socialProviders": providers}})).await;
        let saml = json!({"metadata": self.app.metadata().await});
        self.stage
            .put("/clients/app", json!({"providers": ["password", PASTED, FETCHED], "saml": saml}))
            .await;
    }

    fn callback(&self, provider: &str) -> String {
        page(&self.stage, &format!("v1/auth/social/{provider}/callback"))
    }

    /// A new browser goes from the application by our login page to the provider. Its response is posted to us, and the
    /// browser stops before the address that starts the session.
    async fn until_callback(&self, provider: &str, settings: &str) -> (UserAgent, String) {
        fetch(&self.idp.at(&format!("/settings?{settings}"))).await;
        let mut browser = UserAgent::of(&email_at(provider), "");
        let login = browser.open(&self.app.login("both")).await;
        let mut links = login.text.split("<a ").filter_map(|link| after(link, "href=\""));
        let button = links.find(|link| link.contains(&format!("/{provider}/start"))).expect(&login.text);
        let callback =
            browser.visit(login.url.join(&button).unwrap().as_str(), &self.callback(provider)).await;
        (browser, callback.url.into())
    }

    async fn log_in(&self, provider: &str, settings: &str, roles: &str) -> UserAgent {
        let (mut browser, callback) = self.until_callback(provider, settings).await;
        assert!(callback.contains("&code="), "{settings}: {callback}");
        assert_eq!(browser.visit(&callback, NOWHERE).await.url.as_str(), self.app.at("/me"), "{settings}");
        assert_eq!(known_at(&self.app, &browser).await, person(&email_at(provider), roles), "{settings}");
        browser
    }

    /// A logout ends all three sessions, wherever it begins.
    async fn log_out(&self, browser: &mut UserAgent, begin: &str, end: &str) {
        // It keeps the cookie that a logout here removes.
        let (copy, peers) = (browser.clone(), [&self.idp, &self.app]);
        assert!(has_session(&self.stage, &copy).await);
        assert_eq!(sessions_at(&peers, &copy).await, ["provider", "application"]);
        let last = browser.visit(begin, NOWHERE).await.url;
        assert!(last.as_str().starts_with(end), "{begin} led to {last}");
        assert!(!has_session(&self.stage, &copy).await, "{begin}");
        assert_eq!(sessions_at(&peers, &copy).await, [""; 0], "{begin}");
    }

    /// The error with which the callback refuses the browser.
    async fn refusal(&self, mut browser: UserAgent, callback: &str) -> Value {
        let (status, answer) = browser.ask(Method::GET, callback, None).await;
        assert!(status >= 400 && !has_session(&self.stage, &browser).await, "{status} {answer}");
        answer["code"].clone()
    }
}

fn email_at(provider: &str) -> String {
    format!("zoe.{provider}@corp.example")
}
