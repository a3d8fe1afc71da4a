//! One browser and the people of several tenants.

use super::browser::{JSON, LIVE, LOGOUT, cookie_of, credentials};
use crate::world::World;

/// A person of two tenants is logged in to both, and leaves one or all.
#[tokio::test]
async fn a_browser_has_a_session_in_each_tenant() {
    let world = World::new().await;
    world.register("acme", "ann@example.com").await;
    world.register("local", "ann@example.com").await;
    let enter = async |tenant, cookie: &str| {
        cookie_of(&world.log_in_browser_with(&credentials(tenant, "ann@example.com"), cookie).await)
    };
    let local = enter("local", "").await;
    let both = enter("acme", &local).await;
    let acme = both.strip_suffix(&format!("~{local}")).unwrap().to_owned();
    let again = enter("acme", &both).await;
    assert!(again.ends_with(&format!("~{local}")) && world.browser_session(&acme).await.is_none(), "{again}");
    assert!(world.browser_session(&again).await.is_some() && world.browser_session(&local).await.is_some());
    let cookie = format!("hj_session={again}");
    let leave = async |body: &str| world.browse(LOGOUT, &[JSON, ("cookie", &cookie)], body).await;
    let left = leave(r#"{"tenant_id": "acme"}"#).await;
    assert_eq!(left.status, 204, "{}", left.text());
    assert!(left.header("set-cookie").unwrap().starts_with(&format!("hj_session={local};")));
    assert!(world.browser_session(&again).await.is_none() && world.browser_session(&local).await.is_some());
    let left = leave("").await;
    assert!(left.header("set-cookie").unwrap().starts_with("hj_session=; Path=/; Max-Age=0"));
    assert_eq!((world.browser_session(&local).await, world.count(LIVE).await), (None, 0));
    world.end().await;
}

/// A token in the cookie works in its own tenant only.
#[tokio::test]
async fn a_cookie_is_worth_nothing_in_another_tenant() {
    let world = World::new().await;
    world.register("acme", "ann@example.com").await;
    world.register("local", "ann@example.com").await;
    let cookie = world.browser("acme", "ann@example.com").await;
    for other in
        [cookie.replacen("acme", "local", 1), cookie.replacen("acme", "nobody", 1), cookie.to_uppercase()]
    {
        assert_eq!(world.browser_session(&other).await, None, "{other}");
        assert_eq!(world.log_out_browser(&other).await.status, 204);
    }
    assert!(world.browser_session(&cookie).await.is_some());
    world.end().await;
}
