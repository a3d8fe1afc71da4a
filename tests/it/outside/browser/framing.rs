//! Pages inside frames of other sites.

use super::BrowserTestNode;
use super::app::WELCOME;
use crate::harness::browser::Browser;

/// Our pages cannot be framed, so no other site can cover their buttons.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pages_cannot_be_framed() {
    let Some(browser) = Browser::start("that pages cannot be framed was not tried").await else { return };
    let site = BrowserTestNode::start().await;
    let framed = async |page: &str| {
        browser.open(&format!("{}/frame?page={page}", site.app.url)).await;
        browser.reach("Look here").await;
        browser.frame(Some(0)).await;
        let text = browser.run("return document.querySelector('h1')?.textContent").await;
        browser.frame(None).await;
        (text, browser.complaints().await)
    };
    // An ordinary page can be framed, so the test can fail.
    let (text, complaints) = framed(&format!("{}/welcome", site.app.url)).await;
    assert_eq!((text.as_str(), complaints.len()), (Some(WELCOME), 0), "{complaints:?}");
    for page in ["/login?tenant_id=acme", "/account?tenant_id=acme", "/consent", "/error", "/reset?token=x"] {
        let (text, complaints) = framed(&site.at(page)).await;
        assert!(text.is_null() || !text.as_str().unwrap().contains("Log in"), "{page}: {text}");
        assert!(complaints.iter().any(|said| said.contains("frame-ancestors")), "{page}: {complaints:?}");
    }
}
