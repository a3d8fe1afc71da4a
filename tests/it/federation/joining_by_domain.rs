//! Colleagues join the organization that has proven their domain, up to its member limit.

use serde_json::{Value, json};

use super::self_service::{Customer, GLOBEX};
use crate::login::ANN;
use crate::world::text_of;

const BOB: &str = "bob@example.com";
const OWN: &str = "/account/organization?tenant_id=acme";
const MEMBERS: &str = "SELECT count(*) FROM organization_members";

/// Returns the ids of Globex and of Bob too.
async fn with_joining(joining: &str) -> (Customer, String, String) {
    let customer = Box::pin(Customer::new()).await;
    let (world, mut tab) = (&customer.mailing.world, customer.open_setup(ANN, "globex").await);
    let chosen = [("domain", "example.com"), ("joining", joining)];
    tab.send("domain", "joining", &chosen).await.shows(400, "Something changed");
    customer.prove(&mut tab, "example.com").await;
    tab.send("domain", "joining", &chosen).await.shows(200, "Saved");
    let globex = text_of(&world.at_organizations("GET", "/globex", Value::Null).await.json(), "id");
    let bob = world.make_user(BOB, true).await;
    drop(tab);
    (customer, globex, bob)
}

#[tokio::test]
async fn a_colleague_joins_with_a_fresh_proof_of_the_mailbox_and_not_again_after_a_removal() {
    let (customer, globex, id) = Box::pin(with_joining("automatic")).await;
    let (world, accept) = (&customer.mailing.world, [("do", "accept"), ("invitation", globex.as_str())]);
    world.make_user("eve@sub.example.com", true).await;
    let mut stranger = customer.log_in_by_code("eve@sub.example.com").await;
    assert!(!stranger.open(OWN).await.text().contains("Globex"));

    let mut bob = world.visitor();
    bob.sit(BOB).await;
    let offer = bob.open(OWN).await;
    offer.shows(200, "Your colleagues at example.com");
    let (join, csrf_token) = (offer.leads_to("join?tenant_id=acme"), offer.token());
    let form = [accept[0], accept[1], ("csrf_token", &csrf_token)];
    let refused = bob.post(&join, &[], &form).await;
    refused.shows(403, "Verify your email address first");
    assert!(!refused.text().contains("only one of your organizations"), "the login is not confined");
    let (page, code) = bob.submit_for_code(&customer.mailing, &offer, &[("do", "send"), accept[1]]).await;
    bob.submit(&page, &[("do", "confirm"), ("code", &code), accept[1]]).await;
    assert_eq!(world.stored_member_roles().await, ["member", "owner"]);

    world.at_organizations("DELETE", &format!("/globex/members/{id}"), Value::Null).await;
    assert!(!bob.open(OWN).await.text().contains("Globex"));
    assert!(bob.post(&join, &[], &form).await.answer.status.is_client_error());
    assert_eq!(world.count(MEMBERS).await, 1);
    world.make_user("bob+again@example.com", true).await;
    assert!(
        !customer.log_in_by_code("bob+again@example.com").await.open(OWN).await.text().contains("Globex")
    );
    Box::pin(customer.mailing.end()).await;
}

#[tokio::test]
async fn an_owner_approves_a_request_only_while_there_is_room() {
    let (customer, globex, id) = Box::pin(with_joining("request")).await;
    let (mailing, world) = (&customer.mailing, &customer.mailing.world);
    let (mut bob, mut ann) = (customer.log_in_by_code(BOB).await, world.visitor());
    let accept = [("do", "accept"), ("invitation", globex.as_str())];
    let (_, mail) = Box::pin(mailing.mail_after(bob.use_page(OWN, &accept))).await;
    assert!(mail.unwrap().part("text/plain").contains("Globex"));
    bob.open(OWN).await.shows(200, "waiting for approval");

    world.at_organizations("PATCH", "/globex", json!({"max_members": 1})).await;
    ann.sit(ANN).await;
    let requests = ann.open(&format!("{GLOBEX}&tab=invitations")).await;
    requests.shows(200, BOB);
    let approve = [("do", "approve"), ("organization", "globex"), ("user", id.as_str())];
    ann.submit(&requests, &approve).await.shows(409, "member limit");
    let added =
        world.at_organizations("PUT", &format!("/globex/members/{id}"), json!({"roles": ["member"]})).await;
    assert_eq!(added.refusal(), (409, "organization_full".to_owned()));
    let invited = world.at_organizations("POST", "/globex/invitations", json!({"email": BOB})).await;
    assert_eq!(invited.refusal().1, "organization_full");

    world.at_organizations("PATCH", "/globex", json!({"max_members": 2})).await;
    ann.submit(&requests, &approve).await.shows(200, "approved");
    assert_eq!(bob.enter("globex").await.as_deref(), Some("globex"));
    world.at_organizations("DELETE", &format!("/globex/members/{id}"), Value::Null).await;
    assert_eq!(ann.submit(&requests, &approve).await.answer.status, 403, "a request counts once");
    Box::pin(customer.mailing.end()).await;
}

#[tokio::test]
async fn a_declined_colleague_cannot_ask_again() {
    let (customer, globex, id) = Box::pin(with_joining("request")).await;
    let world = &customer.mailing.world;
    let (mut bob, mut ann) = (customer.log_in_by_code(BOB).await, world.visitor());
    bob.use_page(OWN, &[("do", "accept"), ("invitation", &globex)]).await;
    ann.sit(ANN).await;
    let decline = [("do", "decline"), ("organization", "globex"), ("user", id.as_str())];
    ann.use_page(GLOBEX, &decline).await.shows(200, "declined");
    assert!(!bob.open(OWN).await.text().contains("Globex"));
    let audited = "SELECT count(DISTINCT action) FROM audit_events WHERE action LIKE 'organization.join_%'";
    assert_eq!(world.count(audited).await, 2);
    Box::pin(customer.mailing.end()).await;
}
