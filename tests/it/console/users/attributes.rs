//! The pages of declared attributes, and their fields on a user's page.

use serde_json::json;

use crate::console::ROOT;
use crate::world::World;

#[tokio::test]
async fn an_attribute_is_declared_filled_in_for_a_user_and_deleted() {
    const NEW: &str = "/tenants/acme/attributes/_new";
    let world = World::with_console().await;
    let id = world.session("acme", "ann@example.com").await.claims().sub;
    let (mut root, _) = world.in_console("local", ROOT).await;
    let fields = [("name", "deskFloor"), ("label", "Floor"), ("kind", "number")];
    root.fill_in(NEW, &fields).await.says(200, "Your changes are saved");
    root.fill_in(NEW, &fields).await.says(422, "already in use");
    root.fill_in(NEW, &[("name", "nickname"), ("user", "write")]).await.says(422, "identify users");
    root.visit("/tenants/acme/attributes").await.says(200, ">deskFloor<");

    let ann = format!("/tenants/acme/people/{id}");
    let refused = root.fill_in(&ann, &[("custom.deskFloor", "top")]).await;
    for words in ["<h2>Attributes</h2>", "<strong>Floor</strong>: ", "Enter a number"] {
        refused.says(422, words);
    }
    // A browser sends only the form of the attributes.
    let mut fields = refused.hidden();
    fields.retain(|(name, _)| name == "form_token" || name == "attributes_shown");
    let fields: Vec<_> =
        fields.iter().map(|(name, value)| (&**name, &**value)).chain([("custom.deskFloor", "3")]).collect();
    let saved = root.post(&refused.url, &[], &fields).await;
    root.settle(saved).await.says(200, "name=\"custom.deskFloor\" value=\"3\"");
    root.fill_in("/tenants/acme/do/delete_attribute?of=deskFloor", &[]).await.says(200, "No attributes yet");
    assert_eq!(world.first_users_attributes().await, json!({"deskFloor": 3}));
    world.end().await;
}
