//! A login method that an organization stands behind opens no other one. The scenes of the model of access have more orders.

use std::time::Duration;

use serde_json::{Value, json};

use crate::factors::applications::app_passkey;
use crate::login::authenticator::SoftPasskey;
use crate::login::{ANN, LOGIN};
use crate::oauth::{ASK, CALLBACK, encoded, with};
use crate::roles::tenant_roles::AUDITOR;
use crate::sources::scim::Source;
use crate::world::mailing::Mailing;
use crate::world::page_browser::{PageBrowser, VisitedPage};
use crate::world::{PASSWORD, TestAnswer, TokenPair, World, payload, text_of};

const CONSULTANT: &str = "consultant@example.com";
const MAILBOX: &str = "/t/acme/account/mailbox";
const MFA: &str = "/mfa?tenant_id=acme";

/// Globex has a SCIM source for Ann's domain, which has provisioned her. Returns her id too.
async fn with_two_organizations() -> (Mailing, String) {
    let settings = json!({"organizations": {}, "passkeys": {}, "logins": {"mailCode": true}});
    let mailing = Box::pin(Mailing::with_ways(settings)).await;
    let world = &mailing.world;
    world.put_client("acme", "app", json!({"organizations": "optional", "first_party": true})).await;
    let (globex, _) =
        (world.add_organization_named("globex").await, world.add_organization_named("initech").await);
    let source = Source::new(world, "acme", "globex").await;
    source.set(json!({"organization": globex, "linkByEmail": true, "domains": ["example.com"]})).await;
    source.create("Users", json!({"userName": ANN})).await;
    let id = world.id_of(ANN).await;
    (mailing, id)
}

/// Globex gives the consultant's email address to Ann's account.
async fn rename_to_consultant(mailing: &Mailing, id: &str) {
    let change = json!([{"op": "replace", "path": "userName", "value": CONSULTANT}]);
    Source::new(&mailing.world, "acme", "globex").await.patch(&format!("Users/{id}"), change).await;
}

pub(crate) async fn log_in_to(world: &World, email: &str, organization: Option<&str>) -> TestAnswer {
    let body = json!({"tenant_id": "acme", "client_id": "app", "email": email, "password": PASSWORD, "organization": organization});
    world.post("/v1/auth/login", &body).await
}

async fn invite(mailing: &Mailing, slug: &str, email: &str) -> (String, String) {
    let (path, body) = (format!("/{slug}/invitations"), json!({"email": email, "roles": ["owner"]}));
    let made = mailing.world.at_organizations("POST", &path, body).await;
    (text_of(&made.json(), "id"), mailing.sink.mails().pop().unwrap().token())
}

/// Whether the page of the second step offers a mailed code in place of the factor.
async fn is_code_offered(world: &World, email: &str) -> bool {
    let mut browser = world.visitor();
    browser.use_page(LOGIN, &[("email", email), ("password", PASSWORD)]).await;
    browser.open(MFA).await.text().contains("value=\"mailbox\"")
}

impl PageBrowser<'_> {
    /// Sends a form that mails a code. Returns the next page, and the code.
    pub(crate) async fn submit_for_code(
        &mut self,
        mailing: &Mailing,
        page: &VisitedPage,
        fields: &[(&str, &str)],
    ) -> (VisitedPage, String) {
        let (asked, mail) = Box::pin(mailing.mail_after(self.submit(page, fields))).await;
        assert!(mail.is_some(), "no code: {}", asked.text());
        let text = mail.unwrap().part("text/plain");
        let code = text.split_whitespace().find(|word| word.len() == 9 && word.find('-') == Some(4));
        (asked, code.unwrap().to_owned())
    }

    /// The organization that the application gets if it asks for this one. `None` if the user gets a page.
    pub(crate) async fn enter(&mut self, slug: &str) -> Option<String> {
        let ask = encoded(&with(&ASK, &[("organization", slug)]));
        let response = self.open(&format!("/oauth2/authorize?{ask}")).await;
        response.answer.header("location").filter(|to| to.starts_with(CALLBACK))?;
        let code = response.sent("code")?;
        Some(text_of(&payload(&text_of(&self.world.redeem(&code, &[]).await.json(), "id_token")), "org_name"))
    }
}

#[tokio::test]
async fn a_session_from_a_domain_of_two_organizations_opens_neither_at_a_new_email_address() {
    let (mailing, id) = Box::pin(with_two_organizations()).await;
    let world = &mailing.world;
    let hooli = world.add_organization_named("hooli").await;
    let source = Source::new(world, "acme", "hooli").await;
    source.set(json!({"organization": hooli, "domains": ["example.com"]})).await;
    world.give_membership("hooli", &id, "owner").await;
    let mut earlier = world.visitor();
    earlier.sit(ANN).await;
    assert_eq!(earlier.enter("globex").await.as_deref(), Some("globex"));

    let (path, moved) = (format!("/v1/admin/users/{id}?tenant_id=acme"), "ann@elsewhere.example");
    let change = json!({"email": moved, "email_verified": true});
    assert_eq!(world.ask("PATCH", &path, &world.root(), change).await.status, 200);
    assert_eq!((earlier.enter("globex").await, earlier.enter("hooli").await), (None, None));
    earlier.open("/t/acme/account").await.shows(200, "Verify email address");
}

#[tokio::test]
async fn an_account_that_an_organization_has_renamed_opens_only_that_organization() {
    let (mailing, id) = Box::pin(with_two_organizations()).await;
    let (world, key, mut earlier) = (&mailing.world, SoftPasskey::new(1), mailing.world.visitor());
    let tokens = TokenPair::of(&log_in_to(world, ANN, None).await);
    Box::pin(rename_to_consultant(&mailing, &id)).await;

    // A member of one organization notices nothing.
    let claims = payload(&TokenPair::of(&log_in_to(world, CONSULTANT, None).await).access);
    assert_eq!((&claims["org_name"], &claims["amr"]), (&json!("globex"), &json!(["pwd"])));
    earlier.sit(CONSULTANT).await;
    assert!(!earlier.open("/t/acme/account").await.text().contains("only one organization"));
    world.give_membership("initech", &id, "owner").await;

    let refused = log_in_to(world, CONSULTANT, Some("initech")).await;
    assert_eq!(refused.refusal(), (403, "mailbox_proof_required".to_owned()));
    assert!(refused.text().contains("/account/mailbox"));
    let switch = json!({"refresh_token": tokens.refresh, "organization": "initech"});
    assert_eq!(world.post("/v1/auth/refresh", &switch).await.refusal().1, "mailbox_proof_required");
    assert_eq!(world.refresh(&tokens.refresh).await.status, 200);
    assert_eq!(
        (earlier.enter("initech").await, earlier.enter("globex").await),
        (None, Some("globex".to_owned()))
    );

    // It neither sees nor disturbs the other organization.
    let access = TokenPair::of(&log_in_to(world, CONSULTANT, None).await).access;
    assert!(!world.get("/v1/me/organizations", &access).await.text().contains("initech"));
    let enrolled = world.ask("POST", "/v1/mfa/totp/enroll", &access, json!({"password": PASSWORD})).await;
    assert_eq!(enrolled.refusal().1, "mailbox_proof_required");
    earlier.open("/t/acme/account/passkeys").await.shows(200, "Verify email address");
    earlier.add_passkey(&key).await.shows(403, "Verify email address");
    let choice = format!("/oauth2/authorize?{}", encoded(&with(&ASK, &[("prompt", "select_account")])));
    let choice = earlier.open(&choice).await;
    let choice = earlier.follow(&choice).await;
    for page in
        [choice, earlier.open("/t/acme/account").await, earlier.open("/t/acme/account/organization").await]
    {
        page.shows(200, "Verify email address");
        assert!(!page.text().contains("initech"));
    }
    drop(earlier);
    mailing.end().await;
}

#[tokio::test]
async fn a_factor_from_the_set_up_by_the_api_is_as_confined_as_its_login() {
    let (mailing, id) = Box::pin(with_two_organizations()).await;
    let (world, key) = (&mailing.world, app_passkey(1));
    Box::pin(rename_to_consultant(&mailing, &id)).await;
    world.open_factor_api("app").await;
    world.set(json!({"logins": {"requireMfa": true}})).await;
    world.give_membership("initech", &id, "member").await;
    let token = text_of(&log_in_to(world, CONSULTANT, Some("globex")).await.json(), "setup_token");
    for method in ["totp", "passkey"] {
        assert_eq!(world.start_setup(&token, method).await.refusal().1, "mailbox_proof_required");
    }

    world.at_organizations("DELETE", &format!("/initech/members/{id}"), json!({})).await;
    TokenPair::of(&world.set_up_passkey(&token, &key).await);
    world.give_membership("initech", &id, "owner").await;
    let mut body = world.passkey_login_body("app", &key).await;
    body["organization"] = json!("initech");
    assert_eq!(world.post("/v1/auth/passkey", &body).await.refusal().1, "mailbox_proof_required");
    mailing.end().await;
}

#[tokio::test]
async fn a_mailed_code_removes_the_confined_methods_and_the_page_says_so_first() {
    let (mailing, id) = Box::pin(with_two_organizations()).await;
    let (world, mut consultant) = (&mailing.world, mailing.world.visitor());
    Box::pin(rename_to_consultant(&mailing, &id)).await;
    world.give_membership("initech", &id, "owner").await;
    let planted = TokenPair::of(&log_in_to(world, CONSULTANT, None).await);
    consultant.sit(CONSULTANT).await;

    let step = consultant.open_login(&with(&ASK, &[("organization", "initech")])).await;
    let page = consultant.click(&step, "Verify email address").await;
    page.shows(200, "Your password");
    let (page, code) = consultant.submit_for_code(&mailing, &page, &[("do", "send")]).await;
    consultant.submit(&page, &[("do", "confirm"), ("code", "AAAA-AAAA")]).await.shows(400, "Your password");
    let done = consultant.submit(&page, &[("do", "confirm"), ("code", &code)]).await;
    let code = consultant.go_on(&done).await.sent("code").unwrap();
    assert_eq!(payload(&text_of(&world.redeem(&code, &[]).await.json(), "id_token"))["org_name"], "initech");

    assert_eq!(log_in_to(world, CONSULTANT, None).await.status, 401);
    assert_ne!(world.refresh(&planted.refresh).await.status, 200);
    let audited = "SELECT count(*) FROM audit_events WHERE action = 'user.mailbox_proof' AND changes -> 'fields' ? 'password'";
    assert_eq!(world.count(audited).await, 1);
    drop(consultant);
    mailing.end().await;
}

#[tokio::test]
async fn the_link_of_another_organization_removes_the_confined_methods_and_the_own_one_does_not() {
    let (mailing, id) = Box::pin(with_two_organizations()).await;
    let (world, mut consultant) = (&mailing.world, mailing.world.visitor());
    Box::pin(rename_to_consultant(&mailing, &id)).await;
    consultant.sit(CONSULTANT).await;
    world.sql("DELETE FROM organization_members").await;
    for (slug, is_removed) in [("globex", false), ("initech", true)] {
        let (_, token) = Box::pin(invite(&mailing, slug, CONSULTANT)).await;
        let page = consultant.open(&format!("/t/acme/join?token={token}")).await;
        assert_eq!(page.text().contains("Your password"), is_removed, "{slug}");
        consultant.submit(&page, &[("token", &token), ("do", "join")]).await;
        assert_eq!(consultant.enter(slug).await.as_deref(), Some(slug));
        assert_eq!(log_in_to(world, CONSULTANT, Some(slug)).await.status, if is_removed { 401 } else { 200 });
    }
    drop(consultant);
    mailing.end().await;
}

#[tokio::test]
async fn a_confined_password_administers_nothing() {
    let (mailing, id) = Box::pin(with_two_organizations()).await;
    let world = &mailing.world;
    Box::pin(rename_to_consultant(&mailing, &id)).await;
    world.change_role(&world.root(), &id, json!({"add": [AUDITOR]})).await;
    assert_eq!(log_in_to(world, CONSULTANT, None).await.refusal().1, "mailbox_proof_required");
    let path = format!("/v1/admin/users/{id}?tenant_id=acme");
    world.ask("PATCH", &path, &world.root(), json!({"password": PASSWORD})).await;
    assert_eq!(log_in_to(world, CONSULTANT, None).await.status, 200);
    mailing.end().await;
}

#[tokio::test]
async fn a_proof_of_the_mailbox_from_before_an_invitation_does_not_accept_it() {
    let (mailing, _) = Box::pin(with_two_organizations()).await;
    let (world, mut leaver) = (&mailing.world, mailing.world.visitor());
    let (_, mail) = Box::pin(mailing.mail_after(mailing.forgot(ANN))).await;
    world.clock.advance(Duration::from_secs(61));
    let (invitation, _) = Box::pin(invite(&mailing, "initech", ANN)).await;
    // The leaver has kept a link from the time in which the mailbox was theirs.
    assert!(mailing.reset(&mail.unwrap().token(), PASSWORD).await.status.is_success());
    leaver.sit(ANN).await;
    let page = leaver.open("/t/acme/account/join").await;
    page.shows(200, "enter a code that we email to you");
    let fields = [("do", "accept"), ("invitation", invitation.as_str()), ("csrf_token", &page.token())];
    assert_eq!(leaver.post(&page.leads_to("join"), &[], &fields).await.answer.status, 403);
    assert_eq!(leaver.enter("initech").await, None);

    world.clock.advance(Duration::from_secs(61));
    let (_, mail) = Box::pin(mailing.mail_after(mailing.forgot(ANN))).await;
    mailing.reset(&mail.unwrap().token(), PASSWORD).await;
    leaver.sit(ANN).await;
    let page = leaver.open("/t/acme/account/join").await;
    leaver.submit(&page, &[("do", "accept"), ("invitation", &invitation)]).await;
    assert_eq!(leaver.enter("initech").await.as_deref(), Some("initech"));
    drop(leaver);
    mailing.end().await;
}

#[tokio::test]
async fn a_code_replaces_a_confined_second_factor_only_where_nothing_else_relies_on_it() {
    let (mailing, id) = Box::pin(with_two_organizations()).await;
    let (world, mut consultant) = (&mailing.world, mailing.world.visitor());
    world.enrol_totp(&world.login("acme", ANN).await.access).await;
    let is_offered = async |email: &str| is_code_offered(world, email).await;
    Box::pin(invite(&mailing, "initech", ANN)).await;
    assert!(!is_offered(ANN).await, "the factor is the user's own");
    Box::pin(rename_to_consultant(&mailing, &id)).await;
    assert!(!is_offered(CONSULTANT).await, "there is no other organization");
    world.give_membership("initech", &id, "member").await;
    for is_on in [true, false] {
        world
            .at_organizations("PATCH", "/globex", json!({"require": is_on.then(|| json!({"level": "mfa"}))}))
            .await;
        assert_eq!(is_offered(CONSULTANT).await, !is_on, "the organization's rule");
    }
    for (change, is_on) in [("add", true), ("remove", false)] {
        world.change_role(&world.root(), &id, json!({change: ["finance"]})).await;
        assert_eq!(is_offered(CONSULTANT).await, !is_on, "a role of the tenant");
    }

    consultant.use_page(LOGIN, &[("email", CONSULTANT), ("password", PASSWORD)]).await;
    let page = consultant.open(MFA).await;
    page.shows(200, "All MFA methods");
    let (page, code) = consultant.submit_for_code(&mailing, &page, &[("do", "mailbox")]).await;
    consultant.submit(&page, &[("mail_code", "AAAA-AAAA")]).await.shows(401, "All MFA methods");
    consultant.submit(&page, &[("mail_code", &code)]).await;
    assert_eq!(consultant.enter("initech").await.as_deref(), Some("initech"));
    assert_eq!(world.count("SELECT count(*) FROM totp_factors").await, 0);
    drop(consultant);
    mailing.end().await;
}

#[tokio::test]
async fn a_confined_passkey_and_the_mailbox_do_not_replace_the_users_own_second_factor() {
    let (mailing, id) = Box::pin(with_two_organizations()).await;
    let (world, key, mut browser) = (&mailing.world, SoftPasskey::new(1), mailing.world.visitor());
    Box::pin(rename_to_consultant(&mailing, &id)).await;
    browser.sit(CONSULTANT).await;
    browser.add_passkey(&key).await;
    let passkeys = world.on_user("GET", &id, "/passkeys").await.json();
    assert_eq!(passkeys["items"][0]["provenance"]["verified_by"], "organization");
    let globex = world.at_organizations("GET", "/globex", Value::Null).await.json();
    assert_eq!(passkeys["items"][0]["provenance"]["organization_id"], globex["id"]);
    world.sql("INSERT INTO phone_numbers SELECT tenant, id, '+34600123456', true, now() FROM users").await;
    let mut browser = world.visitor();
    browser.show_passkey(&key).await;
    browser.use_page(MAILBOX, &[("do", "send")]).await.shows(401, "use another method");
    drop(browser);
    mailing.end().await;
}

#[tokio::test]
async fn a_confined_totp_secret_does_not_stand_in_for_the_users_own_factor_and_goes_with_the_proof() {
    let (mailing, id) = Box::pin(with_two_organizations()).await;
    let (world, key) = (&mailing.world, SoftPasskey::new(1));
    let (mut consultant, mut planter) = (world.visitor(), world.visitor());
    consultant.sit(ANN).await;
    consultant.add_passkey(&key).await;
    world.sql("CREATE TABLE own_passkeys AS SELECT * FROM passkeys").await;
    world.sql("DELETE FROM passkeys").await;
    Box::pin(rename_to_consultant(&mailing, &id)).await;
    let secret = world.enrol_totp(&world.login("acme", CONSULTANT).await.access).await;
    // An administrator has let the consultant in, who has got a password and a passkey.
    let path = format!("/v1/admin/users/{id}?tenant_id=acme");
    world.ask("PATCH", &path, &world.root(), json!({"password": PASSWORD})).await;
    world.sql("INSERT INTO passkeys SELECT * FROM own_passkeys").await;
    world.give_membership("initech", &id, "owner").await;

    planter.use_page(LOGIN, &[("email", CONSULTANT), ("password", PASSWORD)]).await;
    planter.use_page(MFA, &[("code", &world.next_code(&secret))]).await;
    assert_eq!(planter.enter("globex").await.as_deref(), Some("globex"));
    assert_eq!(planter.enter("initech").await, None);
    planter.use_page(MAILBOX, &[("do", "send")]).await.shows(401, "use another method");

    consultant.show_passkey(&key).await;
    let page = consultant.open(MAILBOX).await;
    page.shows(200, "Your authenticator app");
    let (page, code) = consultant.submit_for_code(&mailing, &page, &[("do", "send")]).await;
    consultant.submit(&page, &[("do", "confirm"), ("code", &code)]).await;
    assert!(!world.has_totp(&id).await);
    assert_eq!(world.count("SELECT count(*) FROM passkeys").await, 1);
    drop((consultant, planter));
    mailing.end().await;
}

#[tokio::test]
async fn an_invitation_that_anybody_could_send_does_not_let_a_code_replace_a_second_factor() {
    let (mailing, id) = Box::pin(with_two_organizations()).await;
    let world = &mailing.world;
    world.enrol_totp(&world.login("acme", ANN).await.access).await;
    Box::pin(rename_to_consultant(&mailing, &id)).await;
    let owner = world.make_user("owner@other.example", true).await;
    world.give_membership("initech", &owner, "owner").await;
    Box::pin(invite(&mailing, "initech", CONSULTANT)).await;
    world.set(json!({"organizations": {"selfCreation": true}})).await;
    assert!(is_code_offered(world, CONSULTANT).await, "an administrator has invited");
    world.sql("UPDATE organization_invitations SET invited_by = (SELECT id FROM users WHERE email LIKE 'owner%')").await;
    assert!(!is_code_offered(world, CONSULTANT).await);
    world.set(json!({"organizations": {"selfCreation": false}})).await;
    assert!(is_code_offered(world, CONSULTANT).await);
    mailing.end().await;
}

#[tokio::test]
async fn a_password_from_an_organizations_mailbox_is_confined_when_an_administrator_moves_the_account() {
    let (mailing, id) = Box::pin(with_two_organizations()).await;
    let world = &mailing.world;
    Box::pin(rename_to_consultant(&mailing, &id)).await;
    let (_, mail) = Box::pin(mailing.mail_after(mailing.forgot(CONSULTANT))).await;
    mailing.reset(&mail.unwrap().token(), PASSWORD).await;
    let planted = TokenPair::of(&log_in_to(world, CONSULTANT, None).await);
    let path = format!("/v1/admin/users/{id}?tenant_id=acme");
    let moved = world.ask("PATCH", &path, &world.root(), json!({"email": ANN, "email_verified": true})).await;
    assert_eq!(moved.json()["user"]["password_provenance"]["verified_by"], "organization");
    world.give_membership("initech", &id, "owner").await;
    let switch = json!({"refresh_token": planted.refresh, "organization": "initech"});
    assert_ne!(world.post("/v1/auth/refresh", &switch).await.status, 200);
    assert_eq!(log_in_to(world, ANN, Some("globex")).await.status, 200);
    assert_eq!(log_in_to(world, ANN, Some("initech")).await.refusal().1, "mailbox_proof_required");
    mailing.end().await;
}

#[tokio::test]
async fn a_new_email_address_is_proven_for_the_time_at_which_its_code_was_mailed() {
    const NEW: &str = "sales@other.example";
    let mailing = Box::pin(Mailing::with_ways(json!({"organizations": {}}))).await;
    let (world, mut leaver) = (&mailing.world, mailing.world.visitor());
    world.add_organization_named("initech").await;
    leaver.sit(ANN).await;
    let [old, new] = mailing.address_codes(&mut leaver, NEW, 0).await;
    world.clock.advance(Duration::from_secs(61));
    Box::pin(invite(&mailing, "initech", NEW)).await;
    let fields = [("do", "confirm"), ("email", NEW), ("old_code", &old), ("new_code", &new)];
    leaver.use_page("/account/address?tenant_id=acme", &fields).await.shows(200, NEW);
    leaver.open("/t/acme/account/join").await.shows(200, "enter a code that we email to you");
    drop(leaver);
    mailing.end().await;
}

async fn needing_review(world: &World) -> Vec<Value> {
    const PATH: &str = "/v1/admin/users?tenant_id=acme&needs_review=true";
    let listed = world.get(PATH, &world.root()).await.json();
    // These have statements of their own. The console uses them.
    for more in ["quick=true", "quick=true&sort=name_asc", "sort=name_asc"] {
        let other = world.get(&format!("{PATH}&{more}"), &world.root()).await.json();
        assert_eq!(
            other["items"].as_array().map(Vec::len),
            listed["items"].as_array().map(Vec::len),
            "{more}"
        );
    }
    listed["items"].as_array().unwrap().iter().map(|user| user["email"].clone()).collect()
}

#[tokio::test]
async fn a_method_that_an_older_node_replaces_keeps_working_and_needs_a_review() {
    let (mailing, id) = Box::pin(with_two_organizations()).await;
    let world = &mailing.world;
    world.give_membership("initech", &id, "member").await;
    world.register("acme", "bob@example.com").await;
    world.register("acme", "cy@elsewhere.example").await;
    assert_eq!(needing_review(world).await, Vec::<Value>::new());
    // These statements are what a node of version 0.4 writes.
    world
        .sql(
            "UPDATE users SET password_hash = (SELECT min(password_hash) FROM users WHERE email LIKE 'bob%')",
        )
        .await;
    assert_eq!(needing_review(world).await, [ANN]);
    world.sql("UPDATE users SET email = 'dan@example.com', email_key = 'dan@example.com' WHERE email LIKE 'bob%'").await;
    assert_eq!(needing_review(world).await, [ANN, "dan@example.com"]);
    assert_eq!(log_in_to(world, ANN, Some("initech")).await.status, 200);
    mailing.end().await;
}

#[tokio::test]
async fn the_migration_derives_the_provenance_that_the_rows_show() {
    const FILL: &str = include_str!(
        "../../../src/store/additive_migrations/20270106010705_fill_provenance_of_passwords.sql"
    );
    let (mailing, id) = Box::pin(with_two_organizations()).await;
    let (world, root) = (&mailing.world, mailing.world.root());
    let hash: String = sqlx::query_scalar("SELECT password_hash FROM users WHERE email = $1")
        .bind(ANN)
        .fetch_one(&mut world.db.connection().await)
        .await
        .unwrap();
    world.register("acme", "registered@example.com").await;
    for email in ["created@example.com", "moved@example.com", "reset@example.com", "unaudited@example.com"] {
        let user = json!({"tenant_id": "acme", "email": email, "password": PASSWORD});
        world.ask("POST", "/v1/admin/users", &root, user).await;
    }
    let imported =
        json!({"tenant_id": "acme", "users": [{"email": "imported@example.com", "password_hash": hash}]});
    world.ask("POST", "/v1/admin/users/import", &root, imported).await;
    world.clock.advance(Duration::from_secs(61));
    Box::pin(rename_to_consultant(&mailing, &id)).await;
    let (_, mail) = Box::pin(mailing.mail_after(mailing.forgot("reset@example.com"))).await;
    mailing.reset(&mail.unwrap().token(), PASSWORD).await;
    let path = format!("/v1/admin/users/{}?tenant_id=acme", world.id_of("moved@example.com").await);
    world.ask("PATCH", &path, &root, json!({"email": "moved@example.org"})).await;
    world.sql("DELETE FROM audit_events WHERE target = (SELECT id::text FROM users WHERE email LIKE 'unaudited%')").await;
    let (mut earlier, tokens) = (world.visitor(), TokenPair::of(&log_in_to(world, CONSULTANT, None).await));
    earlier.sit(CONSULTANT).await;
    world.sql("UPDATE browser_sessions SET provenance = NULL").await;
    world.sql("UPDATE token_families SET provenance = NULL").await;
    assert!(
        needing_review(world).await.contains(&json!(CONSULTANT)),
        "an older node has started its sessions"
    );
    world.sql("UPDATE users SET password_provenance = NULL").await;

    let mut connection = world.db.connection().await;
    sqlx::query(FILL).bind(None::<String>).execute(&mut connection).await.unwrap();
    let derived = "SELECT split_part(email, '@', 1) || ' ' || COALESCE(password_provenance ->> 'verified_by', 'unknown') \
        FROM users WHERE tenant = 'acme' ORDER BY 1";
    let derived: Vec<String> = sqlx::query_scalar(derived).fetch_all(&mut connection).await.unwrap();
    let expected = [
        "consultant organization",
        "created administrator",
        "imported import",
        "moved unknown",
        "registered user",
        "reset mailbox",
        "unaudited unknown",
    ];
    assert_eq!(derived, expected);
    world.give_membership("initech", &id, "member").await;
    assert_eq!(log_in_to(world, CONSULTANT, Some("globex")).await.status, 200);
    assert_eq!(log_in_to(world, CONSULTANT, Some("initech")).await.status, 403);
    assert_eq!(
        (earlier.enter("initech").await, earlier.enter("globex").await),
        (None, Some("globex".to_owned()))
    );
    let switch = json!({"refresh_token": tokens.refresh, "organization": "initech"});
    assert_eq!(world.post("/v1/auth/refresh", &switch).await.refusal().1, "mailbox_proof_required");
    assert!(!needing_review(world).await.contains(&json!(CONSULTANT)));
    drop((connection, earlier));
    mailing.end().await;
}
