//! The roles that a source maps in an organization count and end like those that it maps in the tenant.

use serde_json::{Value, json};

use crate::access::ADA;
use crate::federation::company::IN_FINANCE;
use crate::harness::node::until;
use crate::sources::scim::Source;
use crate::world::mailing::Mailing;
use crate::world::{PASSWORD, World, payload};

const BOB: &str = "bob@company.example";
const WAITING: &str =
    "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND datname = current_database()";

async fn roles_by_password(world: &World, email: &str) -> Value {
    payload(&world.login("acme", email).await.access)["org_roles"].clone()
}

#[tokio::test]
async fn a_role_from_a_provider_counts_in_its_sessions_and_ends_with_link_and_provider() {
    let (mailing, company) = Box::pin(Mailing::with_company(&[])).await;
    let world = &mailing.world;
    let globex = world.add_globex_for_sources().await;
    let own = json!({"organization": globex, "saml": {"groupRoles": {"Finance": "owner"}}});
    world.set(json!({"socialProviders": {"corp": own}})).await;
    for client in ["web", "app"] {
        world.put_client("acme", client, json!({"organizations": "optional", "first_party": true})).await;
    }
    let (ada, bob) = (world.make_user(ADA, true).await, world.make_user(BOB, true).await);
    let log_in = async |email: &str| {
        let mut browser = Box::pin(company.log_in(world, email, &[IN_FINANCE])).await;
        payload(&browser.tokens(world).await.access)["org_roles"].clone()
    };
    assert_eq!(log_in(ADA).await, json!(["member", "owner"]));
    assert_eq!(roles_by_password(world, ADA).await, json!(["member"]));
    let by_password = world.login("acme", ADA).await.access;
    assert_eq!(world.get("/v1/me/organizations/globex/members", &by_password).await.status, 403);

    // As version 0.3 stores it. It counts everywhere until the provider maps it again.
    world.sql("UPDATE organization_members SET role_sources = NULL").await;
    assert_eq!(roles_by_password(world, ADA).await, json!(["member", "owner"]));
    log_in(ADA).await;
    assert_eq!(roles_by_password(world, ADA).await, json!(["member"]));

    // A role that was given by hand stays so, also if the provider maps it.
    world.give_membership("globex", &bob, "owner").await;
    log_in(BOB).await;
    assert_eq!(roles_by_password(world, BOB).await, json!(["owner"]));

    log_in("cy@company.example").await;
    assert_eq!(world.stored_member_roles().await, ["member owner", "member owner", "owner"]);
    world.remove_links(&ada, "provider").await;
    assert_eq!(world.stored_member_roles().await, ["member", "member owner", "owner"]);
    world.put_client("acme", "app", json!({"providers": ["password"]})).await;
    world.set(json!({"socialProviders": {"corp": null}})).await;
    assert_eq!(world.stored_member_roles().await, ["member", "member", "owner"]);
    mailing.end().await;
}

#[tokio::test]
async fn a_role_from_scim_counts_in_every_session_and_ends_with_link_and_source() {
    let world = World::new().await;
    let (globex, source) = (world.add_globex_for_sources().await, Source::new(&world, "acme", "hr").await);
    let own = json!({"organization": globex, "domains": ["company.example"], "linkByEmail": true,
        "groupRoles": {"Finance": "billing"}});
    source.set(own).await;
    world.put_client("acme", "web", json!({"organizations": "optional"})).await;
    world.make_user(ADA, true).await;
    let ada = source.create("Users", json!({"userName": ADA})).await;
    let bob = source.create("Users", json!({"userName": BOB})).await;
    source
        .create("Groups", json!({"displayName": "Finance", "members": [{"value": ada}, {"value": bob}]}))
        .await;
    assert_eq!(roles_by_password(&world, ADA).await, json!(["billing", "member"]));
    world.remove_links(&bob, "scim").await;
    assert_eq!(world.stored_member_roles().await, ["billing member", "member"]);
    world.set(json!({"scimSources": {"hr": null}})).await;
    assert_eq!(world.stored_member_roles().await, ["member", "member"]);
    assert_eq!(roles_by_password(&world, ADA).await, json!(["member"]));
    world.end().await;
}

#[tokio::test]
async fn a_job_takes_the_roles_that_an_interrupted_removal_has_left() {
    const LEAVE_OVER: &str = r#"UPDATE organization_members SET roles = '{billing,member,owner}',
        role_sources = role_sources || '{"owner": ["scim:removed"]}'"#;
    let world = World::new().await;
    let (globex, source) = (world.add_globex_for_sources().await, Source::new(&world, "acme", "hr").await);
    let own =
        json!({"organization": globex, "domains": ["company.example"], "groupRoles": {"Finance": "billing"}});
    source.set(own).await;
    let ada = source.create("Users", json!({"userName": ADA})).await;
    source.create("Groups", json!({"displayName": "Finance", "members": [{"value": ada}]})).await;
    assert_eq!(world.sql(LEAVE_OVER).await, 1);
    Box::pin(world.services.upkeep.drop_orphaned_member_roles()).await.unwrap();
    assert_eq!(world.stored_member_roles().await, ["billing member"]);
    world.end().await;
}

/// Locks the organizations and then the sessions, as disabling does. The request runs in between.
async fn race_with_disabling<T>(world: &World, request: impl Future<Output = T>) -> T {
    let mut holder = world.db.connection().await;
    sqlx::raw_sql("BEGIN; SELECT FROM organizations FOR NO KEY UPDATE").execute(&mut holder).await.unwrap();
    let disable = async {
        until("the request to wait", || async { world.count(WAITING).await > 0 }).await;
        let end_sessions = "SELECT FROM token_families FOR UPDATE NOWAIT; COMMIT";
        sqlx::raw_sql(end_sessions).execute(&mut holder).await.unwrap();
    };
    let (response, ()) = tokio::join!(request, disable);
    response
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_password_that_removes_a_link_locks_the_organization_before_the_sessions() {
    let (mailing, company) = Box::pin(Mailing::with_company(&[])).await;
    let world = &mailing.world;
    let globex = world.add_globex_for_sources().await;
    let own = json!({"organization": globex, "saml": {"groupRoles": {"Finance": "billing"}}});
    world.set(json!({"socialProviders": {"corp": own}})).await;
    let (_, bob) = (world.make_user(ADA, true).await, world.make_user(BOB, true).await);
    for email in [ADA, BOB] {
        Box::pin(company.log_in(world, email, &[IN_FINANCE])).await;
        world.login("acme", email).await;
    }
    world.sql("UPDATE identities SET address_verified = false").await;
    assert!(race_with_disabling(world, Box::pin(mailing.reset_by_mail(ADA))).await);
    let (path, root) = (format!("/v1/admin/users/{bob}?tenant_id=acme"), world.root());
    let edit = Box::pin(world.ask("PATCH", &path, &root, json!({"password": PASSWORD})));
    assert_eq!(race_with_disabling(world, edit).await.status, 200);
    assert_eq!(world.stored_member_roles().await, ["member", "member"]);
    mailing.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_takeover_locks_the_organization_before_the_sessions() {
    let world = World::new().await;
    let (globex, source) = (world.add_globex_for_sources().await, Source::new(&world, "acme", "hr").await);
    source.set(json!({"organization": globex, "domains": ["company.example"], "linkByEmail": true})).await;
    let ada = world.make_user(ADA, true).await;
    world.login("acme", ADA).await;
    world.sql("UPDATE users SET email_verified = false WHERE email = 'ada@company.example'").await;
    let takeover = Box::pin(source.create("Users", json!({"userName": ADA})));
    assert_eq!(race_with_disabling(&world, takeover).await, ada);
    world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn disabling_an_organization_ends_a_login_that_is_running_at_its_provider() {
    let (mailing, company) = Box::pin(Mailing::with_company(&[])).await;
    let world = &mailing.world;
    let globex = world.add_globex_for_sources().await;
    world.set(json!({"socialProviders": {"corp": {"organization": globex}}})).await;
    world.make_user(ADA, true).await;
    // A new member's login would lock the organization anyway.
    Box::pin(company.log_in(world, ADA, &[])).await;
    let mut holder = world.db.connection().await;
    sqlx::raw_sql("BEGIN; LOCK browser_sessions IN SHARE MODE").execute(&mut holder).await.unwrap();
    let disable = async {
        until("the login to wait", || async { world.count(WAITING).await > 0 }).await;
        world.at_organizations("PATCH", "/globex", json!({"status": "disabled"})).await
    };
    let release = async {
        until("both to wait", || async { world.count(WAITING).await > 1 }).await;
        sqlx::raw_sql("COMMIT").execute(&mut holder).await.unwrap();
    };
    let (mut browser, disabled, ()) =
        tokio::join!(Box::pin(company.log_in(world, ADA, &[])), Box::pin(disable), release);
    assert_eq!(disabled.status, 200);
    assert!(!browser.is_logged_in("acme").await);
    drop(browser);
    mailing.end().await;
}
