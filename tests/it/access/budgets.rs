//! No tenant spends what is the installation's, or another tenant's.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::{ACME, ADA};
use crate::oauth::{ASK, CALLBACK, with};
use crate::roles::tenant_roles::ADMIN;
use crate::world::mailing::Mailing;
use crate::world::{PASSWORD, TokenPair, World};

#[tokio::test]
async fn only_the_installation_widens_what_a_tenant_may_spend() {
    let sms = json!({"kind": "twilio", "account": "AC1", "secret": "of the operator", "from": "+15005550006", "countries": ["+34"], "perDay": 50});
    let mailing = Mailing::with_ways(
        json!({"sms": sms, "smtp": {"host": "smtp.example", "from": "id@operator.example"}}),
    )
    .await;
    let (world, admin) = (&mailing.world, mailing.world.holder_of(ADMIN).await.access);
    let put =
        async |settings: &Value| world.ask("PUT", ACME, &admin, json!({"settings": settings})).await.status;
    for (settings, status) in [
        (json!({"budgets": {"mailsPerDay": 5}}), 403),
        (json!({"smtp": null}), 403),
        (json!({"sms": {"perDay": 10_000_000, "secret": "their own"}}), 403),
        (json!({"sms": {"perDay": 51}}), 422),
        (json!({"sms": {"countries": ["+1"]}}), 422),
        (json!({"sms": {"from": "Bank"}}), 422),
        (json!({"sms": {"perDay": 49, "countries": ["+346"]}}), 200),
        (json!({"sms": {"perDay": 10_000, "countries": ["+1"], "secret": "their own"}}), 200),
    ] {
        assert_eq!(put(&settings).await, status, "{settings}");
    }
    world.set(json!({"budgets": {"mailsPerDay": 5}})).await;
    assert_eq!(put(&json!({"smtp": null})).await, 200);
    let typed = world.try_set(json!({"budgets": {"directoryNetworks": ["10.0.0.0/8", "10.1.2.3/16"]}})).await;
    assert_eq!(typed.errors(), ["settings.budgets.directoryNetworks[1]: invalid_format"]);
    mailing.end().await;
}

#[tokio::test]
async fn mails_beyond_the_budget_of_a_recipient_or_a_day_are_not_sent() {
    let mailing = Mailing::with_ways(json!({"budgets": {"mailsPerRecipient": 4, "mailsPerDay": 6}})).await;
    let world = &mailing.world;
    world.make_user("bob@example.com", true).await;
    for (name, hours, total) in
        [("ann", 1, 1), ("ann", 1, 2), ("ann", 1, 2), ("bob", 1, 3), ("bob", 1, 3), ("ann", 24, 4)]
    {
        world.clock.advance(Duration::from_secs(hours * 3600));
        mailing.forgot(&format!("{name}@example.com")).await;
        mailing.tending("the outbox to be empty", async || mailing.waiting().await == 0).await;
        assert_eq!(mailing.sink.mails().len(), total, "{name}");
    }
    mailing.end().await;
}

#[tokio::test]
async fn a_stranger_leaves_half_of_each_budget_for_login_codes() {
    for budgets in [json!({"mailsPerRecipient": 2}), json!({"mailsPerDay": 2})] {
        let mailing = Mailing::with_ways(json!({"budgets": budgets})).await;
        let world = &mailing.world;
        world.set(json!({"logins": {"mailCodeAfterPassword": true}})).await;
        for _ in 0..2 {
            world.clock.advance(Duration::from_secs(3600));
            mailing.forgot("ann@example.com").await;
            mailing.tending("the outbox to be empty", async || mailing.waiting().await == 0).await;
            assert_eq!(mailing.sink.mails().len(), 1, "{budgets}");
        }
        assert!(world.try_login("acme", "ann@example.com", PASSWORD).await.json()["mfa_token"].is_string());
        mailing.delivered(2).await;
        mailing.end().await;
    }
}

#[tokio::test]
async fn changing_an_email_address_there_and_back_skips_no_pause_of_invitations() {
    let mailing = Mailing::new().await;
    let (world, id) = (&mailing.world, mailing.world.make_user(ADA, true).await);
    let mut statuses = Vec::new();
    for _ in 0..5 {
        for email in ["other@example.com", ADA] {
            world
                .ask(
                    "PATCH",
                    &format!("/v1/admin/users/{id}?tenant_id=acme"),
                    &world.root(),
                    json!({"email": email}),
                )
                .await;
        }
        statuses.push(world.on_user("POST", &id, "/invite").await.status.as_u16());
    }
    assert_eq!(statuses, [204, 204, 204, 429, 429]);
    mailing.end().await;
}

#[tokio::test]
async fn a_reply_of_a_directory_that_is_nested_too_deeply_fails_only_its_login() {
    let reply = (0..20_000_u32)
        .rev()
        .flat_map(|level| [&[0x30, 0x84][..], &(level * 6).to_be_bytes()].concat())
        .collect::<Vec<_>>();
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let directory = json!({"server": format!("ldap://{}", listener.local_addr().unwrap()), "baseDn": "dc=corp", "domains": ["company.example"]});
    let mailing = Mailing::with_ways(json!({"directories": {"corp": directory}})).await;
    let answer = async {
        let (mut peer, _) = listener.accept().await.unwrap();
        peer.read_u8().await.unwrap();
        // The node may hang up before the end.
        drop(peer.write_all(&reply).await);
        peer
    };
    let (_, login) = tokio::join!(answer, mailing.world.try_login("acme", ADA, PASSWORD));
    assert_eq!(login.refusal().1, "provider_failed");
    mailing.world.login("acme", "ann@example.com").await;
    mailing.end().await;
}

#[tokio::test]
async fn a_client_name_that_one_tenant_takes_changes_no_login_of_another() {
    let world = World::with_apps().await;
    let admin = world.holder_of(ADMIN).await.access;
    let (own, client) = (
        json!({"settings": {"issuerMode": "path", "discoveryEndpoints": "tenant"}}),
        json!({"redirect_uris": [CALLBACK], "scopes": ["openid", "profile"]}),
    );
    for tenant in ["first", "second"] {
        world.put_tenant(tenant, own.clone()).await;
        world.put_client(tenant, "web", json!({})).await;
        world.put_client(tenant, "shop", client.clone()).await;
        world.clock.advance(Duration::from_secs(1));
    }
    world.register("first", ADA).await;
    let login =
        world.post("/v1/auth/login", &json!({"client_id": "shop", "email": ADA, "password": PASSWORD})).await;
    assert_eq!(TokenPair::of(&login).claims().tid, "first", "the oldest client");
    let taken = world.ask("PUT", &format!("{ACME}/clients/shop"), &admin, client.clone()).await;
    assert_eq!(taken.errors(), ["client_id: name_taken"]);

    // The global endpoints are the only ones that `acme` has, so the operator's client there goes first.
    world.put_client("acme", "shop", client).await;
    let page = world.visitor().open_login(&with(&ASK, &[("client_id", "shop"), ("tenant_id", "")])).await;
    assert!(page.url.as_str().contains("tenant_id=acme"), "{}", page.url);
    world.end().await;
}
