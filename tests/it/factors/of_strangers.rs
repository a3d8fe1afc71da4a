//! Only an account that a stranger could have made loses its second factor to a mailbox.

use serde_json::json;

use crate::access::ADA;
use crate::roles::tenant_roles::ADMIN;
use crate::sources::scim::Source;
use crate::world::mailing::Mailing;
use crate::world::text_of;

#[tokio::test]
async fn a_password_reset_removes_only_the_factor_that_a_stranger_may_have_added() {
    let (mailing, _) = Mailing::with_company(&[]).await;
    let world = &mailing.world;
    for (evidence, stays) in [
        ("none", false),
        ("made", true),
        ("old_node", true),
        ("role", true),
        ("in_session", true),
        ("elsewhere", false),
    ] {
        let email = format!("{evidence}@example.com");
        let mut mail = None;
        if matches!(evidence, "made" | "old_node") {
            world.make_user(&email, false).await;
        } else {
            mail = mailing.mail_after(world.register("acme", &email)).await.1;
        }
        let (id, mut browser) = (world.id_of(&email).await, world.visitor());
        browser.sit(&email).await;
        let secret = world.enrol_totp(&world.login("acme", &email).await.access).await;
        match evidence {
            // Version 0.1 leaves only its audit event.
            "old_node" => drop(world.sql("UPDATE users SET owner_is_known = NULL").await),
            "role" => drop(world.change_role(&world.root(), &id, json!({"add": [ADMIN]})).await),
            "in_session" | "elsewhere" => {
                browser = world.visitor();
                if evidence == "in_session" {
                    let page = browser.open("/login?tenant_id=acme").await;
                    let half = browser.submit_login(&page, &email).await;
                    let page = browser.follow(&half).await;
                    browser.submit(&page, &[("code", &world.next_code(&secret))]).await;
                }
                let page = browser.open(&mail.unwrap().link()).await;
                let hidden = page.hidden();
                let fields: Vec<_> =
                    hidden.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
                assert_eq!(browser.post(&page.action(), &[], &fields).await.answer.status, 200);
            }
            _ => {}
        }
        assert!(mailing.reset_by_mail(&email).await);
        assert_eq!(world.has_totp(&id).await, stays, "{evidence}");
    }
    mailing.end().await;
}

#[tokio::test]
async fn a_scim_source_takes_an_account_without_removing_its_proven_factor() {
    let (mailing, _) = Mailing::with_company(&[]).await;
    let (world, source) = (&mailing.world, Source::new(&mailing.world, "acme", "hr").await);
    source.set(json!({"linkByEmail": true, "domains": ["company.example"]})).await;
    let id = text_of(&world.register("acme", "old@company.example").await.json()["user"], "id");
    world.sql("UPDATE users SET email_verified = true").await;
    world.enrol_totp(&world.login("acme", "old@company.example").await.access).await;
    // The corrected address is unconfirmed.
    world
        .ask("PATCH", &format!("/v1/admin/users/{id}?tenant_id=acme"), &world.root(), json!({"email": ADA}))
        .await;
    assert_eq!(source.create("Users", json!({"userName": ADA})).await, id);
    assert!(world.has_totp(&id).await);
    mailing.end().await;
}
