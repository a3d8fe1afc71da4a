//! Links that imported users bring along.

use serde_json::json;

use super::{START, person};
use crate::world::World;

#[tokio::test]
async fn an_imported_link_opens_its_account_and_never_passes_to_another() {
    let (world, provider) = World::with_provider().await;
    let admin = world.admin().await;
    let user = |name: &str, source: &str| {
        json!({"email": format!("{name}@old.example"), "email_verified": true,
        "links": [{"source": source, "subject": "4711"}]})
    };
    let users = [user("ann", "corp"), user("eve", "corp"), user("bob", "absent")];
    for status in ["created", "unchanged"] {
        let body = json!({"tenant_id": "acme", "users": users});
        let answer = world.ask("POST", "/v1/admin/users/import", &admin, body).await.json();
        assert_eq!(answer["results"][0]["status"], status, "{answer}");
        assert_eq!(answer["results"][1]["errors"][0]["code"], "link_taken", "{answer}");
        assert_eq!(answer["results"][2]["errors"][0]["code"], "invalid", "{answer}");
    }
    let before = world.people().await;
    person(&provider, &json!({"sub": "4711"}));
    assert_eq!(world.visitor().through(&provider, START).await.answer.status, 200);
    assert_eq!(world.people().await, before, "the login made no account");
    world.end().await;
}
