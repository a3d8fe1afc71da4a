//! What the console says after a form.

use serde_json::json;

use super::{CONSOLE, ROOT};
use crate::roles::tenant_roles::SUPPORT;
use crate::world::mailing::Mailing;
use crate::world::page_browser::VisitedPage;
use crate::world::{ISSUER, World};

/// The content of the page's confirmation.
fn notice_of(page: &VisitedPage) -> String {
    let text = page.text();
    let (_, rest) = text.split_once(r#"<p class="notice" role="status">"#).unwrap();
    rest.split("</p>").next().unwrap().to_owned()
}

#[tokio::test]
async fn a_confirmation_names_the_changed_fields_and_leads_to_their_revert() {
    const WEB: &str = "/tenants/acme/applications/web";
    let world = World::with_console().await;
    let (mut root, _) = world.in_console("local", ROOT).await;
    let saved =
        root.fill_in(WEB, &[("name", "Payroll"), ("redirect_uris", "https://payroll.example/back")]).await;
    let notice = notice_of(&saved);
    assert!(notice.starts_with("Your changes are saved: ") && notice.contains("Redirect URIs"), "{notice}");

    // A link chooses at most a fixed text, and the details belong to one page of one session.
    let elsewhere = root.visit("/tenants/acme/groups?done=saved&names=Call+555").await;
    assert_eq!(notice_of(&elsewhere), "Your changes are saved.");
    let (mut other, _) = world.in_console("local", ROOT).await;
    other.jar.insert("__Host-hj_console_done".to_owned(), root.jar["__Host-hj_console_done"].clone());
    assert_eq!(notice_of(&other.visit(&format!("{WEB}?done=saved")).await), "Your changes are saved.");

    root.fill_in(&saved.link("Undo…"), &[]).await.says(200, "<strong>web:</strong> The change is reverted");
    assert_ne!(
        world.get("/v1/admin/tenants/acme/clients/web", &world.root()).await.json()["name"],
        "Payroll"
    );
    world.end().await;
}

/// All requests of a test have the same id.
#[tokio::test]
async fn a_confirmation_leaves_out_earlier_changes_with_the_same_request_id() {
    const WEB: &str = "/tenants/acme/applications/web";
    let world = World::with_console().await;
    let (mut root, _) = world.in_console("local", ROOT).await;
    root.fill_in(WEB, &[("redirect_uris", "https://payroll.example/back")]).await;
    let notice = notice_of(&root.fill_in(WEB, &[("name", "Payroll")]).await);
    assert!(notice.starts_with("Your changes are saved: Name."), "{notice}");
    world.end().await;
}

#[tokio::test]
async fn a_confirmation_says_which_email_goes_to_whom() {
    let mailing = Mailing::with(&[("SERVER_PUBLIC_URL", ISSUER), ("CONSOLE_PUBLIC_URL", CONSOLE)]).await;
    let world = &mailing.world;
    world.holder_of(SUPPORT).await;
    let user = json!({"tenant_id": "acme", "email": "cy@example.com", "given_name": "Cy"});
    let made = world.ask("POST", "/v1/admin/users", &world.root(), user).await.json();
    let step = format!("/tenants/acme/do/invite?of={}", made["user"]["id"].as_str().unwrap());
    let (mut support, _) = world.in_console("acme", "sys.tenant-support@example.com").await;
    let notice = notice_of(&support.fill_in(&step, &[]).await);
    assert!(
        notice.starts_with("<strong>cy@example.com:</strong> The email with a link to choose"),
        "{notice}"
    );
    drop(support);
    mailing.end().await;
}

#[tokio::test]
async fn a_confirmation_names_the_first_api_and_the_first_attribute() {
    let world = World::with_console().await;
    let (mut root, _) = world.in_console("local", ROOT).await;
    let api = [("name", "wiki"), ("resource", "https://wiki.example")];
    let notice = notice_of(&root.fill_in("/tenants/acme/apis/_new", &api).await);
    assert!(notice.contains("APIs › wiki"), "{notice}");
    let attribute = [("name", "floor"), ("label", "Storey")];
    let notice = notice_of(&root.fill_in("/tenants/acme/attributes/_new", &attribute).await);
    assert!(notice.contains("Attributes › floor"), "{notice}");
    world.end().await;
}

#[tokio::test]
async fn a_confirmation_says_what_became_of_a_user() {
    let world = World::with_console().await;
    world.set(json!({"groups": {"finance": {}}})).await;
    let (mut root, _) = world.in_console("local", ROOT).await;
    let id = world.session("acme", "ann@example.com").await.claims().sub;
    world.sql("UPDATE users SET email_verified = true, given_name = '<Ann>' WHERE tenant = 'acme'").await;
    let page = format!("/tenants/acme/people/{id}");
    let added = notice_of(&root.fill_in(&page, &[("add", "finance"), ("until", "2027-02-01")]).await);
    assert!(added.contains("&lt;Ann&gt; is in finance until <time datetime=\"2027-02-01"), "{added}");
    let removed = root.fill_in(&page, &[("remove", "finance")]).await;
    assert_eq!(notice_of(&removed), "Your changes are saved. &lt;Ann&gt; is removed from finance.");
    let deleted = root.fill_in(&format!("/tenants/acme/do/delete_person?of={id}"), &[]).await;
    assert_eq!(notice_of(&deleted), "<strong>&lt;Ann&gt;:</strong> The account was deleted.");
    world.end().await;
}
