//! Roles from the groups that a provider sends in a claim.

use serde_json::json;

use super::START;
use crate::world::World;

const MAPPED: &str = "SELECT count(*) FROM user_roles JOIN mapped_roles USING (tenant, user_id, role)";

#[tokio::test]
async fn roles_follow_the_groups_in_the_id_token_or_in_userinfo() {
    let (world, provider) = World::with_provider().await;
    let map = json!({"Finance": "finance", "Staff": "staff"});
    for (claim, in_token, at_userinfo, roles) in [
        (None, json!({"groups": ["finance", "Staff", "Other", 7]}), json!({}), 2),
        (None, json!({}), json!({"groups": "Staff"}), 1),
        (Some("teams"), json!({"groups": ["Staff"]}), json!({}), 0),
        (Some("teams"), json!({"teams": "Staff"}), json!({"teams": []}), 1),
    ] {
        world.put_provider("corp", &provider, json!({"groupRoles": map, "groupsClaim": claim})).await;
        provider.set(|manner| (manner.claims, manner.at_userinfo) = (in_token, at_userinfo));
        assert_eq!(world.visitor().through(&provider, START).await.answer.status, 200);
        assert_eq!(world.count(MAPPED).await, roles, "{claim:?}");
    }
    provider.set(|manner| (manner.claims, manner.at_userinfo) = (json!({}), json!({"sub": "another"})));
    assert_eq!(world.visitor().through(&provider, START).await.problem(), "provider_failed");
    assert_eq!(world.count(MAPPED).await, 1, "an unusable answer takes no role away");

    let patch = json!({"settings": {"socialProviders": {"corp": {"groupRoles": {"Staff": "sys:admin"}}}}});
    let refused = world.ask("PUT", "/v1/admin/tenants/acme", &world.root(), patch).await;
    assert_eq!(refused.errors(), ["settings.socialProviders.corp.groupRoles.Staff: invalid_name"]);
    world.end().await;
}

#[tokio::test]
async fn a_provider_does_not_take_over_a_role_with_an_expiry() {
    let (world, provider) = World::with_provider().await;
    world.put_provider("corp", &provider, json!({"groupRoles": {"Staff": "staff"}})).await;
    provider.set(|manner| manner.claims = json!({"groups": ["Other"]}));
    assert_eq!(world.visitor().through(&provider, START).await.answer.status, 200);
    let grant = "INSERT INTO user_roles (tenant, user_id, role, granted_at, expires_at) \
        SELECT tenant, id, 'staff', now(), '2100-01-01' FROM users";
    world.sql(grant).await;
    provider.set(|manner| manner.claims = json!({"groups": ["Staff"]}));
    assert_eq!(world.visitor().through(&provider, START).await.answer.status, 200);
    assert_eq!(world.count(MAPPED).await, 0);
    assert_eq!(
        world.count("SELECT count(*) FROM user_roles WHERE role = 'staff' AND expires_at IS NULL").await,
        0
    );
    world.end().await;
}
