//! Links, mapped roles and blocks belong to their source.

use std::time::Duration;

use serde_json::{Value, json};

use crate::access::ADA;
use crate::cli::import::{ran, serve};
use crate::federation::company::{CompanyProvider, IN_FINANCE};
use crate::roles::tenant_roles::ADMIN;
use crate::sources::scim::{Source, patch};
use crate::world::mailing::Mailing;
use crate::world::{PASSWORD, World, text_of};

const OBJECT_ID: &str = "http://schemas.microsoft.com/identity/claims/objectidentifier";

/// The id of the account that a login at the provider opens.
async fn opened(
    world: &World,
    company: &CompanyProvider,
    name: &str,
    attributes: &[(&str, &str)],
) -> Option<String> {
    let mut browser = company.log_in(world, name, attributes).await;
    if browser.is_logged_in("acme").await { Some(browser.tokens(world).await.claims().sub) } else { None }
}

async fn switch(source: &Source<'_>, id: &str, is_active: bool) {
    source
        .patch(&format!("Users/{id}"), json!([{"op": "replace", "path": "active", "value": is_active}]))
        .await;
}

#[tokio::test]
async fn a_mapped_role_lasts_as_long_as_its_link_and_its_source() {
    let (mailing, company) = Mailing::with_company(&[]).await;
    let (world, id) = (&mailing.world, mailing.world.make_user(ADA, true).await);
    for end in ["by the user", "by an administrator", "with the provider"] {
        let mut ada = company.log_in(world, ADA, &[IN_FINANCE]).await;
        assert_eq!(world.stored_roles(&id).await, json!(["finance"]), "{end}");
        match end {
            "by the user" => {
                ada.change_link("end").await;
                assert_eq!(world.stored_roles(&id).await, json!([]));
                // Otherwise the ended link refuses the next login.
                world.remove_links(&id, "provider").await;
            }
            "by an administrator" => world.remove_links(&id, "provider").await,
            _ => world.set(json!({"socialProviders": {"corp": null}})).await,
        }
        assert_eq!(world.stored_roles(&id).await, json!([]), "{end}");
    }
    mailing.end().await;
}

#[tokio::test]
async fn only_a_login_at_the_provider_is_its_last_login() {
    let (mailing, company) = Mailing::with_company(&[]).await;
    let world = &mailing.world;
    let read = async || {
        world.get("/v1/admin/tenants/acme/sources/corp", &world.root()).await.json()["items"][0].clone()
    };
    world.make_user(ADA, true).await;
    assert_eq!(read().await["users"], 0);
    company.log_in(world, ADA, &[]).await;
    let used = read().await;
    assert!(used["users"] == 1 && used["last_login_at"].is_string(), "{used}");
    world.clock.advance(Duration::from_secs(60));
    world.login("acme", ADA).await;
    assert_eq!(read().await, used);
    mailing.end().await;
}

#[tokio::test]
async fn ending_or_allowing_a_link_needs_a_recent_login() {
    let (mailing, company) = Mailing::with_company(&[]).await;
    let (world, id) = (&mailing.world, mailing.world.make_user(ADA, true).await);
    company.log_in(world, ADA, &[]).await;
    for (step, state) in [("end", "active"), ("allow", "ended")] {
        let (mut old, mut recent) = (world.visitor(), world.visitor());
        old.sit(ADA).await;
        let page = old.open("/account/providers?tenant_id=acme").await;
        world.clock.advance(Duration::from_secs(3600));
        let hidden = page.hidden();
        let fields: Vec<_> = hidden
            .iter()
            .take(3)
            .map(|(name, value)| (name.as_str(), value.as_str()))
            .chain([("do", step)])
            .collect();
        old.post(&page.action(), &[], &fields).await;
        assert_eq!(world.on_user("GET", &id, "/links").await.json()["items"][0]["state"], state);
        recent.sit(ADA).await;
        recent.change_link(step).await;
        assert_ne!(world.on_user("GET", &id, "/links").await.json()["items"][0]["state"], state);
    }
    mailing.end().await;
}

#[tokio::test]
async fn a_password_gives_no_role_of_the_provider_and_none_at_all_with_sso_only() {
    let (mailing, company) = Mailing::with_company(&[]).await;
    let world = &mailing.world;
    let at_provider = company.log_in(world, ADA, &[IN_FINANCE]).await.tokens(world).await;
    assert_eq!(at_provider.rights()["roles"], json!(["finance"]));
    assert!(mailing.reset_by_mail(ADA).await);
    let by_password = world.login("acme", ADA).await;
    assert_eq!(by_password.rights()["roles"], json!([]));

    let (mut ada, links) = (company.log_in(world, ADA, &[]).await, "/account/providers?tenant_id=acme");
    let opened_before = ada.open(links).await;
    assert!(opened_before.text().contains(">Unlink<"));
    world.set(json!({"socialProviders": {"corp": {"ssoOnly": true}}})).await;
    assert!(!world.accepts(&by_password.access).await && !mailing.reset_by_mail(ADA).await);
    assert!(world.try_login("acme", ADA, PASSWORD).await.status.is_client_error());
    let squatter = json!({"tenant_id": "acme", "client_id": "web", "email": "boss@company.example", "password": PASSWORD});
    assert_eq!(world.post("/v1/auth/register", &squatter).await.refusal().1, "registration_closed");
    assert!(!ada.open(links).await.text().contains(">Unlink<"));
    assert!(ada.submit(&opened_before, &[("do", "end")]).await.answer.status.is_client_error());
    assert!(opened(world, &company, ADA, &[]).await.is_some(), "the user cannot leave the provider");
    mailing.end().await;
}

#[tokio::test]
async fn a_later_source_of_the_same_name_inherits_nobody() {
    let (mailing, company) = Mailing::with_company(&[]).await;
    let (world, source) = (&mailing.world, Source::new(&mailing.world, "acme", "corp").await);
    let id = source.create("Users", json!({"userName": ADA})).await;
    assert_eq!(opened(world, &company, "ada", &[("mail", ADA)]).await.as_ref(), Some(&id));

    world.set(json!({"socialProviders": {"corp": null}, "scimSources": {"corp": null}})).await;
    let (source, mut other) = (Source::new(world, "acme", "corp").await, company.settings());
    other["trustedEmailDomains"] = json!(["other.example"]);
    world.set(json!({"socialProviders": {"corp": other}})).await;
    assert_eq!(source.get("Users").await["totalResults"], 0);
    assert_ne!(opened(world, &company, "ada", &[("mail", "x@other.example")]).await.unwrap(), id);
    mailing.end().await;
}

#[tokio::test]
async fn each_party_lifts_only_its_own_block() {
    let world = World::new().await;
    let source = Source::new(&world, "acme", "hr").await;
    let id = source.create("Users", json!({"userName": ADA})).await;
    for is_by_old_node in [false, true] {
        world.clock.advance(Duration::from_secs(1));
        switch(&source, &id, false).await;
        assert_eq!(world.on_user("POST", &id, "/enable").await.errors(), ["user_id: blocked_by_source"]);
        world.clock.advance(Duration::from_secs(1));
        world.on_user("POST", &id, "/disable").await;
        if is_by_old_node {
            world.sql("UPDATE users SET admin_block = false, admin_block_at = admin_block_at - interval '1 second'").await;
        }
        for is_active in [true, false, true] {
            switch(&source, &id, is_active).await;
            assert!(world.is_disabled(&id).await);
        }
        world.clock.advance(Duration::from_secs(1));
        world.on_user("POST", &id, "/enable").await;
        assert!(!world.is_disabled(&id).await);
    }
    world.end().await;
}

#[tokio::test]
async fn a_permanent_id_keeps_a_successor_out_and_follows_a_new_name() {
    let (mailing, company) = Mailing::with_company(&[]).await;
    let world = &mailing.world;
    let id = opened(world, &company, ADA, &[]).await.unwrap();
    // The link gets the id at the next login, and the case of an email address does not count.
    assert_eq!(opened(world, &company, "Ada@Company.example", &[(OBJECT_ID, "1")]).await.as_ref(), Some(&id));
    assert_eq!(opened(world, &company, ADA, &[(OBJECT_ID, "2")]).await, None);
    assert_eq!(opened(world, &company, "lee@company.example", &[(OBJECT_ID, "1")]).await, Some(id));
    mailing.end().await;
}

#[tokio::test]
async fn a_name_id_follows_the_renames_and_deletions_of_scim() {
    let (mailing, company) = Mailing::with_company(&[]).await;
    let (world, source) = (&mailing.world, Source::new(&mailing.world, "acme", "hr").await);
    source.set(json!({"domains": ["company.example"]})).await;
    let id = source.create("Users", json!({"userName": ADA})).await;
    assert_eq!(opened(world, &company, ADA, &[]).await.as_ref(), Some(&id));
    let renamed = "lee@company.example";
    source
        .patch(&format!("Users/{id}"), json!([{"op": "replace", "path": "userName", "value": renamed}]))
        .await;
    assert_eq!(opened(world, &company, renamed, &[]).await.as_ref(), Some(&id));

    source.expect(204, "DELETE", &format!("Users/{id}"), &Value::Null).await;
    let successor = source.create("Users", json!({"userName": renamed, "externalId": "2"})).await;
    assert_ne!(successor, id);
    assert_eq!(opened(world, &company, renamed, &[]).await, Some(successor));
    mailing.end().await;
}

#[tokio::test]
async fn a_user_who_is_switched_off_stays_so_and_passes_to_no_successor() {
    let world = World::new().await;
    let source = Source::new(&world, "acme", "hr").await;
    let id = source.create("Users", json!({"userName": ADA, "externalId": "1"})).await;
    let path = format!("Users/{id}");
    assert_eq!(source.get(&path).await["active"], true);
    switch(&source, &id, false).await;
    assert_eq!(source.expect(200, "PUT", &path, &json!({"userName": ADA})).await["active"], false);
    source
        .expect(
            409,
            "PATCH",
            &path,
            &patch(&json!([{"op": "replace", "value": {"externalId": "2", "active": true}}])),
        )
        .await;
    assert!(world.is_disabled(&id).await);
    world.end().await;
}

#[tokio::test]
async fn the_command_line_removes_one_session_or_passkey_of_one_user() {
    let (world, place) = (World::new().await, tempfile::tempdir().unwrap());
    let (lost, bob) = (world.session("acme", ADA).await, world.session("acme", "bob@example.com").await);
    let (kept, id) = (world.login("acme", ADA).await, lost.claims().sub);
    let (url, _) = serve(world.router.clone(), &[]).await;
    let remove = async |list: &str, one: String| {
        let line = format!("hellojohn users {list} --tenant acme {ADA} --remove {one} --output json");
        ran(&url, place.path(), &line, Some(&world.root())).await.json()
    };
    for tokens in [&lost, &bob] {
        remove("sessions", tokens.claims().sid.unwrap()).await;
    }
    for (tokens, status) in [(&lost, 401), (&kept, 200), (&bob, 200)] {
        assert_eq!(world.get("/v1/me", &tokens.access).await.status, status);
    }
    let phone = world.stored_passkey(&id, "Phone").await;
    world.stored_passkey(&id, "Laptop").await;
    let left = remove("passkeys", phone).await;
    assert!(left[0]["name"] == "Laptop" && left[1].is_null(), "{left}");
    assert_eq!(world.get("/v1/me", &kept.access).await.status, 401);
    world.end().await;
}

#[tokio::test]
async fn the_command_line_lists_and_removes_links() {
    let (mailing, company) = Mailing::with_company(&[]).await;
    let (world, place) = (&mailing.world, tempfile::tempdir().unwrap());
    let id = opened(world, &company, ADA, &[]).await.unwrap();
    let (url, _) = serve(world.router.clone(), &[]).await;
    let run = async |args: String| {
        ran(
            &url,
            place.path(),
            &format!("hellojohn admin links {args} --tenant acme --user {id}"),
            Some(&world.root()),
        )
        .await
    };
    let listed = run("list --output json".to_owned()).await.json();
    assert_eq!(
        ["kind", "source", "subject", "state"].map(|field| text_of(&listed[0], field)),
        ["provider", "corp", ADA, "active"]
    );
    assert!(
        run(format!("remove {}", text_of(&listed[0], "id"))).await.out.contains("The user has no links.")
    );
    assert_eq!(world.count("SELECT count(*) FROM audit_events WHERE action = 'user.link_remove'").await, 1);
    mailing.end().await;
}

#[tokio::test]
async fn a_scim_rename_neither_takes_nor_hands_on_the_link_of_an_administrator() {
    let (mailing, company) = Mailing::with_company(&[]).await;
    let (world, source) = (&mailing.world, Source::new(&mailing.world, "acme", "hr").await);
    source.set(json!({"domains": ["company.example"]})).await;
    let rename = async |id: &str, name: &str, email: &str| {
        source
            .expect(
                200,
                "PUT",
                &format!("Users/{id}"),
                &json!({"userName": name, "emails": [{"value": email}]}),
            )
            .await;
    };
    let (boss, eve) = ("boss@company.example", "eve@company.example");
    let (of_eve, of_ada) = (
        source.create("Users", json!({"userName": eve})).await,
        source.create("Users", json!({"userName": ADA})).await,
    );
    opened(world, &company, eve, &[]).await.unwrap();
    for name in [boss, ADA] {
        world
            .change_role(
                &world.root(),
                &opened(world, &company, name, &[]).await.unwrap(),
                json!({"add": [ADMIN]}),
            )
            .await;
    }
    rename(&of_eve, boss, "free@company.example").await;
    assert_eq!(opened(world, &company, boss, &[]).await, Some(world.id_of(boss).await));
    rename(&of_ada, "lee@company.example", "lee@company.example").await;
    assert_eq!(opened(world, &company, ADA, &[]).await, None, "the next holder of the name");
    mailing.end().await;
}

#[tokio::test]
async fn a_role_of_a_scim_group_counts_in_every_session_also_if_a_provider_has_mapped_it_first() {
    let (mailing, company) = Mailing::with_company(&[]).await;
    let (world, source) = (&mailing.world, Source::new(&mailing.world, "acme", "hr").await);
    source.set(json!({"linkByEmail": true, "domains": ["company.example"], "groupRoles": {"Finance": "finance"}})).await;
    let id = world.make_user(ADA, true).await;
    company.log_in(world, ADA, &[IN_FINANCE]).await;
    source.create("Users", json!({"userName": ADA})).await;
    source.create("Groups", json!({"displayName": "Finance", "members": [{"value": id}]})).await;
    assert_eq!(world.login("acme", ADA).await.rights()["roles"], json!(["finance"]));
    mailing.end().await;
}
