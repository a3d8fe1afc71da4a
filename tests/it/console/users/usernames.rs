//! A user who has only an imported name.

use serde_json::json;

use super::USERS;
use crate::console::ROOT;
use crate::world::{PASSWORD, World, text_of};

#[tokio::test]
async fn a_user_without_an_email_address_is_shown_by_the_imported_name() {
    const NAME: &str = "Иван";
    let world = World::with_console().await;
    world.wait_for_newest_format().await;
    world.put_tenant("acme", json!({"settings": {"logins": {"username": true}}})).await;
    let body = json!({"tenant_id": "acme", "users": [{"username": NAME}]});
    let imported = world.ask("POST", "/v1/admin/users/import", &world.root(), body).await.json();
    let id = text_of(&imported["results"][0], "id");
    let path = format!("/v1/admin/users/{id}?tenant_id=acme");
    assert_eq!(world.ask("PATCH", &path, &world.root(), json!({"password": PASSWORD})).await.status, 200);

    let mut browser = world.visitor();
    browser.sit("иван").await;
    let account = browser.open("/t/acme/account").await.text();
    assert!(account.contains(NAME), "{account}");

    let (mut root, _) = world.in_console("local", ROOT).await;
    for page in [USERS.to_owned(), format!("{USERS}/{id}"), format!("/audit?tenant_id=acme&user={id}")] {
        root.visit(&page).await.says(200, NAME);
    }
    world.end().await;
}
