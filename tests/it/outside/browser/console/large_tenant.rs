//! The tenant `acme` with 2,010 users, 39 applications, 60 groups and 198 organizations.

use serde_json::{Value, json};

use super::walk::ConsoleWalk;
use crate::harness::browser::Browser;
use crate::harness::cluster::NAMES;
use crate::outside::browser::PASSWORD;

const FUNCTIONS: &str =
    concat!(include_str!("../../../growth/aged_tenant.sql"), include_str!("large_tenant.sql"));

/// All users but the newcomers get [`PASSWORD`].
pub(super) async fn create(walk: &ConsoleWalk<'_>) {
    let fixture: Value = serde_json::from_str(include_str!("large_tenant.json")).unwrap();
    let token = walk.cluster.mint_token();
    walk.cluster.put(&token, "/v1/admin/tenants/acme", &fixture["tenant"]).await;
    for (id, client) in fixture["clients"].as_object().unwrap() {
        walk.cluster.put(&token, &format!("/v1/admin/tenants/acme/clients/{id}"), client).await;
    }
    walk.settle().await;

    let api = walk.cluster.admin(NAMES[0]);
    for mut user in fixture["users"].as_array().unwrap().iter().cloned() {
        user["tenant_id"] = json!("acme");
        user["password"] = json!(PASSWORD);
        user["email_verified"] = json!(true);
        api.post("/v1/admin/users", user).await.expect(201);
    }
    let intranet = api.get("/v1/admin/tenants/acme/clients/intranet").await.expect(200).json();
    let mut connection = walk.cluster.db.as_ref().unwrap().connection().await;
    sqlx::raw_sql(FUNCTIONS).execute(&mut connection).await.unwrap();
    let fill = sqlx::query("SELECT pg_temp.fill_large_tenant('acme', $1::text::uuid)");
    fill.bind(intranet["id"].as_str().unwrap()).execute(&mut connection).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn long_lists_with_long_names_fit_every_screen() {
    let Some(browser) = Browser::start("the large tenant was not looked at").await else { return };
    let walk = &mut Box::pin(ConsoleWalk::start(&browser)).await;
    Box::pin(create(walk)).await;
    walk.renew_login().await;
    for (list, heading, total) in [
        ("people?q=@initech.example", "Users", 340),
        ("applications", "Applications", 39),
        ("organizations", "Organizations", 198),
    ] {
        walk.open(&format!("/tenants/acme/{list}")).await;
        walk.judge(heading).await;
        walk.see(&format!("Total: {total}")).await;
    }
    walk.open("/tenants/acme/people").await;
    // Each of these loads a new document.
    walk.click("Next page").await;
    walk.watch_for("tbody :focus").await;
    walk.fill("Email address, name", "alvarez").await;
    walk.browser.enter().await;
    walk.watch_for(".table-search :focus[value=alvarez]").await;
    assert_eq!(walk.looks.faults, [""; 0]);
}
