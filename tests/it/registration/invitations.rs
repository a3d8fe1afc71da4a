//! An invitation offers the tenant's login methods, and ends in an application that allows the user.

use std::time::Duration;

use serde_json::{Value, json};

use crate::access::ADA;
use crate::login::ANN;
use crate::login::authenticator::SoftPasskey;
use crate::world::mailing::Mailing;
use crate::world::page_browser::{PageBrowser, VisitedPage};
use crate::world::{TestAnswer, World, text_of};

const LOGIN_URL: &str = "https://app.example/sso";

impl World {
    /// Creates a user without a password. Returns the id.
    async fn make_newcomer(&self, email: &str) -> String {
        let user = json!({"tenant_id": "acme", "email": email});
        text_of(&self.ask("POST", "/v1/admin/users", &self.root(), user).await.json()["user"], "id")
    }

    async fn send_invitation(&self, id: &str, body: Value) -> TestAnswer {
        self.ask("POST", &format!("/v1/admin/users/{id}/invite?tenant_id=acme"), &self.root(), body).await
    }

    /// Creates and invites a user. Returns the token of the link.
    pub(crate) async fn shown_invitation_token(&self, email: &str) -> String {
        let id = self.make_newcomer(email).await;
        let link = text_of(&self.send_invitation(&id, json!({"show_link": true})).await.json(), "link");
        link.split_once("token=").unwrap().1.to_owned()
    }
}

impl PageBrowser<'_> {
    pub(crate) async fn join_with_passkey(&mut self, token: &str, key: &SoftPasskey) -> VisitedPage {
        let page = self.open(&format!("/reset?token={token}")).await;
        self.submit(&page, &[("token", token), ("passkey", &key.create(&page))]).await
    }
}

/// Creates a user and mails an invitation to the client `app`. Returns its token.
async fn invite_to_app(mailing: &Mailing, email: &str) -> String {
    let id = mailing.world.make_newcomer(email).await;
    let invite = mailing.world.send_invitation(&id, json!({"client_id": "app"}));
    Box::pin(mailing.mail_after(invite)).await.1.unwrap().token()
}

async fn assert_login_starts(browser: &mut PageBrowser<'_>, done: &VisitedPage) {
    let last = browser.go_on(done).await;
    let to = last.answer.header("location").unwrap();
    assert!(to.starts_with(&format!("{LOGIN_URL}?iss=http")), "{to}");
}

#[tokio::test]
async fn an_invitation_takes_a_user_into_a_tenant_with_passkeys_alone() {
    let settings = json!({"passkeys": {}, "logins": {"requireMfa": true}});
    let mailing = Mailing::with_ways(settings).await;
    let (world, mut ada, key) = (&mailing.world, mailing.world.visitor(), SoftPasskey::new(1));
    world.set(json!({"logins": {"password": false}})).await;
    world.put_client("acme", "app", json!({"initiate_login_uri": LOGIN_URL})).await;
    let token = invite_to_app(&mailing, ADA).await;
    let page = ada.open(&format!("/reset?token={token}")).await;
    assert!(!page.text().contains("name=\"new_password\""), "{}", page.text());

    let weak = key.clone().without_user_verification();
    assert_eq!(ada.join_with_passkey(&token, &weak).await.answer.status, 400);
    let mut other = world.visitor();
    let own_page = other.open(&format!("/reset?token={token}")).await;
    let foreign = other.submit(&own_page, &[("token", &token), ("passkey", &key.create(&page))]).await;
    assert_eq!(foreign.answer.status, 400);

    let done = ada.join_with_passkey(&token, &key).await;
    assert_login_starts(&mut ada, &done).await;
    assert_eq!(world.id_token_of(&mut ada).await["amr"], json!(["pop", "mfa"]));
    assert_eq!(other.open(&format!("/reset?token={token}")).await.answer.status, 400);
    other.show_passkey(&key).await;
    assert!(other.is_logged_in("acme").await);

    // A mailbox does not get around a second factor, until an administrator has removed that.
    let id = world.id_of(ADA).await;
    assert_eq!(world.send_invitation(&id, json!({})).await.errors(), ["user_id: no_password_login"]);
    assert_eq!(world.on_user("DELETE", &id, "/mfa").await.status, 204);
    let token = mailing.mail_after(world.send_invitation(&id, json!({}))).await.1.unwrap().token();
    ada.join_with_passkey(&token, &SoftPasskey::new(2)).await;
    assert!(ada.is_logged_in("acme").await);
    mailing.end().await;
}

#[tokio::test]
async fn without_passwords_only_an_invitation_lets_a_mailbox_add_a_passkey() {
    let mailing = Mailing::with_ways(json!({"passkeys": {}})).await;
    let (world, mut browser, key) = (&mailing.world, mailing.world.visitor(), SoftPasskey::new(1));
    world.set(json!({"logins": {"password": false}})).await;
    let forgot = async |email: &str| {
        let body = json!({"tenant_id": "acme", "email": email});
        Box::pin(mailing.mail_after(world.post("/v1/auth/forgot", &body))).await.1.unwrap().token()
    };
    invite_to_app(&mailing, ADA).await;
    world.make_newcomer("eve@example.com").await;
    world.clock.advance(Duration::from_secs(61));
    // The new link replaces the invitation, and keeps its offer.
    let of_invited = forgot(ADA).await;
    let page = browser.open(&format!("/reset?token={of_invited}")).await;
    for email in [ANN, "eve@example.com"] {
        let token = forgot(email).await;
        let refused = browser.submit(&page, &[("token", &token), ("passkey", &key.create(&page))]).await;
        assert_eq!(refused.answer.status, 403, "{email}");
    }
    assert_eq!(world.count("SELECT count(*) FROM passkeys").await, 0);
    browser.join_with_passkey(&of_invited, &key).await;
    assert!(browser.is_logged_in("acme").await);
    mailing.end().await;
}

#[tokio::test]
async fn an_invitation_ends_in_its_application_by_code_provider_or_password() {
    let (mailing, company) = Mailing::with_company(&[]).await;
    let world = &mailing.world;
    world.set(json!({"logins": {"mailCode": true}})).await;
    world.put_client("acme", "app", json!({"initiate_login_uri": LOGIN_URL})).await;

    let (token, mut browser) = (invite_to_app(&mailing, ADA).await, world.visitor());
    let page = browser.open(&format!("/reset?token={token}")).await;
    let begun = browser.open(page.leads_to(&page.link("Continue with corp")).as_str()).await;
    let done = Box::pin(company.answer(world, &mut browser, begun, ADA, &[])).await;
    assert_login_starts(&mut browser, &done).await;

    // Version 0.2 does not mark its invitations.
    let (token, mut browser) = (invite_to_app(&mailing, "bob@example.com").await, world.visitor());
    world.sql("UPDATE mail_tokens SET invited_until = NULL").await;
    let fields = [("token", token.as_str()), ("new_password", "quartz lantern meadow")];
    let done = browser.use_page(&format!("/reset?token={token}"), &fields).await;
    assert_login_starts(&mut browser, &done).await;

    world.set(json!({"logins": {"password": false}})).await;
    let (token, mut browser) = (invite_to_app(&mailing, "cy@example.com").await, world.visitor());
    let (link, fields) = (
        format!("/reset?token={token}"),
        [("token", token.as_str()), ("given_name", "Cy"), ("do", "mail_code")],
    );
    let (sent, mail) = Box::pin(mailing.mail_after(browser.use_page(&link, &fields))).await;
    let page = browser.follow(&sent).await;
    let done = browser.submit(&page, &[("code", &mail.unwrap().code())]).await;
    assert_login_starts(&mut browser, &done).await;
    assert_eq!(world.count("SELECT count(*) FROM users WHERE given_name = 'Cy'").await, 1);
    mailing.end().await;
}

#[tokio::test]
async fn an_invited_user_without_a_name_is_asked_for_one() {
    const FIELD: &str = "name=\"given_name\"";
    const NAMED: &str = "SELECT count(*) FROM users WHERE given_name = 'Ada' AND family_name = 'Byron'";
    let mailing = Mailing::with_ways(json!({})).await;
    let (world, mut ada) = (&mailing.world, mailing.world.visitor());
    let token = invite_to_app(&mailing, ADA).await;
    let page = ada.open(&format!("/reset?token={token}")).await;
    page.shows(200, FIELD);
    let fields = |given_name, password| {
        [
            ("token", token.as_str()),
            ("given_name", given_name),
            ("family_name", "Byron"),
            ("new_password", password),
        ]
    };
    let refused = ada.submit(&page, &fields("Ada\tAugusta", "quartz lantern meadow")).await;
    refused.shows(400, FIELD);
    refused.shows(400, "no control characters");
    // A refused password does not lose the name, and the link replaces no name.
    ada.submit(&page, &fields("Ada", "short")).await;
    assert!(!ada.open(&format!("/reset?token={token}")).await.text().contains(FIELD));
    ada.submit(&page, &fields("Eve", "quartz lantern meadow")).await;
    assert!(ada.is_logged_in("acme").await);
    assert_eq!(world.count(NAMED).await, 1);

    // The link of a password reset names no user who has logged in.
    let body = json!({"tenant_id": "acme", "email": ANN});
    let of_ann = Box::pin(mailing.mail_after(world.post("/v1/auth/forgot", &body))).await.1.unwrap().token();
    let reset = ada.open(&format!("/reset?token={of_ann}")).await;
    ada.submit(&reset, &[("token", &of_ann), ("given_name", "Eve"), ("new_password", "short")]).await;
    assert_eq!(world.count("SELECT count(*) FROM users WHERE given_name = 'Eve'").await, 0);
    drop(ada);
    mailing.end().await;
}

#[tokio::test]
async fn an_invitation_to_an_application_that_would_refuse_the_user_is_refused() {
    let mailing = Mailing::with_ways(json!({"groups": {"staff": {}, "guests": {}}})).await;
    let world = &mailing.world;
    let app = json!({"access": {"allow": ["staff"]}, "require_verified_email": true});
    world.put_client("acme", "app", app).await;
    let id = world.make_newcomer(ADA).await;
    let checked = |group: &str| json!({"client_id": "app", "groups": [group], "check_access": true});
    let refused = world.send_invitation(&id, checked("guests")).await;
    assert_eq!(refused.errors(), ["groups: no_allowed_group"]);
    assert_eq!(world.stored_roles(&id).await, json!([]));
    assert_eq!(world.send_invitation(&id, checked("staff")).await.status, 204);
    // A script may give the groups after the invitation.
    let later = world.make_newcomer("cy@example.com").await;
    assert_eq!(world.send_invitation(&later, json!({"client_id": "app"})).await.status, 204);
    mailing.end().await;
}
