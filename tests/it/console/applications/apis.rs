//! The pages of APIs.

use crate::console::ROOT;
use crate::world::World;

#[tokio::test]
async fn an_api_is_added_with_its_scopes_changed_and_deleted() {
    const LIST: &str = "/tenants/acme/apis";
    const NEW: &str = "/tenants/acme/apis/_new";
    let world = World::with_console().await;
    let (mut root, _) = world.in_console("local", ROOT).await;
    root.visit(NEW).await.says(200, ">Not set</option>");
    let fields = [("name", "Wiki"), ("resource", "https://wiki.example/mcp"), ("scopes", "wiki:read")];
    root.fill_in(NEW, &fields).await.says(200, "Your changes are saved");
    root.fill_in(NEW, &fields).await.says(422, "already in use");
    root.visit("/tenants/acme/scopes").await.says(200, "wiki:read");
    root.fill_in("/tenants/acme/scopes/wiki:read", &[("remove", "1")])
        .await
        .says(409, "the API wiki lists the scope");
    root.visit(LIST).await.says(200, "Nobody");
    root.fill_in("/tenants/acme/apis/wiki", &[("allow", "editors")])
        .await
        .says(200, "Your changes are saved");
    root.visit(LIST).await.says(200, ">editors<");
    root.fill_in("/tenants/acme/do/delete_api?of=wiki", &[]).await.says(200, "No APIs yet");
    world.end().await;
}
