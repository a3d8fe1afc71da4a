//! What the console can try: applications, providers, mail servers and databases.

use serde_json::json;

use super::{CONSOLE, ROOT};
use crate::account::tenant_roles::AUDITOR;
use crate::account::world::World;

const TRY: &str = "/tenants/acme/applications/app/try";

#[tokio::test]
async fn an_application_is_tried_with_a_real_login_that_leaves_no_tokens() {
    let world = World::with_console().await;
    world.furnish_apps("acme").await;
    let client = json!({"client_type": "confidential", "first_party": true, "response_modes": ["form_post"]});
    world.put_client("acme", "app", client).await;
    world.register("acme", "ann@example.com").await;
    let families = world.count("SELECT count(*) FROM token_families").await;
    let (mut browser, _) = world.in_console("local", ROOT).await;
    let request =
        browser.open(&format!("{CONSOLE}{TRY}")).await.answer.header("location").unwrap().to_owned();

    // The mark is good for this client, address and challenge only.
    for (part, other) in [
        ("client_id=app", "client_id=web"),
        ("console.example", "evil.example"),
        ("challenge=", "challenge=A"),
    ] {
        let answer = world.visitor().open(&request.replace(part, other)).await;
        assert_eq!(answer.answer.status, 400, "{other}");
    }
    let login = browser.visit(TRY).await;
    let tried = browser.log_in_at(&login, "ann@example.com").await;
    tried.says(200, "ann@example.com");
    tried.says(200, "Whom it is about");
    assert!(!tried.text().contains("eyJ") && !tried.text().contains("hjr_"));
    assert_eq!(world.count("SELECT count(*) FROM token_families").await, families);

    // Another administrator's browser has another verifier.
    let answer = tried.url.as_str().strip_prefix(CONSOLE).unwrap();
    world.in_console("local", ROOT).await.0.visit(answer).await.says(400, "has not begun this trial");
    world.holder_of(AUDITOR).await;
    world
        .in_console("acme", "sys.tenant-auditor@example.com")
        .await
        .0
        .visit(TRY)
        .await
        .says(403, "sys:tenant-admin");

    world.put_client("acme", "app", json!({"grant_types": ["client_credentials"]})).await;
    browser.visit(TRY).await.says(200, "at+jwt");
    world.end().await;
}
