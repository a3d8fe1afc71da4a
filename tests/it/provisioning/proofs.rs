//! A change counts only once it was read back, and one refusal keeps no other change from being sent.

use axum::http::Method;
use hellojohn_api::operations::provisioning::ProvisioningState;
use serde_json::{Value, json};

use super::{ProvisionedWiki, U1, U2, world_with_loopback};
use crate::harness::stand_ins::scim_dialects::ScimDialect;
use crate::harness::stand_ins::scim_server::{FakeScimServer, ScimMishap};
use crate::world::World;

impl<'a> ProvisionedWiki<'a> {
    /// Two users have arrived in `staff` and `admins`.
    async fn with_two_admins(world: &'a World, server: &FakeScimServer) -> Self {
        let wiki = Self::set_up(world, &server.url).await;
        world.set(json!({"groups": {"admins": {}}})).await;
        wiki.add_staff(2).await;
        for email in [U1, U2] {
            wiki.join(email, "admins").await;
        }
        wiki.start().await;
        wiki.settle().await;
        wiki
    }

    /// Returns the error of the one user who has failed.
    async fn run_until_failure(&self) -> String {
        self.run_until(|status| status.accounts.failed == 1).await;
        self.read("/users?only=failed").await["items"][0]["error"].as_str().unwrap().to_owned()
    }

    /// A start also tries the failed users at once, however long their pause has become.
    async fn retry_and_settle(&self) {
        self.start().await;
        self.settle().await;
    }
}

fn existing_account(email: &str) -> Value {
    json!({"userName": email, "active": true, "emails": [{"value": email}]})
}

fn refuse_writes_with(server: &FakeScimServer, text: &'static str) {
    server.misbehave(move |request| {
        request.body.to_string().contains(text).then(|| ScimMishap::refusal(400, "this value is not allowed"))
    });
}

async fn assert_pause_for_a_wrong_access_list(wiki: &ProvisionedWiki<'_>, server: &FakeScimServer) {
    wiki.world.put_client("acme", "wiki", json!({"access": {"allow": ["nobody"]}})).await;
    wiki.run_until(|status| status.state == ProvisioningState::Paused).await;
    assert!(server.all("Users").iter().all(|user| user["active"] == true));
}

#[tokio::test]
async fn the_receipt_does_not_call_an_account_disabled_that_the_server_keeps_active() {
    // One responds with 204, and the other with the unchanged account.
    for dialect in [ScimDialect::Lenient, ScimDialect::OpenWebUi] {
        let (world, server) = (world_with_loopback().await, FakeScimServer::speaking(dialect).await);
        let (wiki, id) = (ProvisionedWiki::with_two_admins(&world, &server).await, world.id_of(U1).await);
        server.misbehave(|request| request.path.starts_with("Users").then_some(ScimMishap::Ignore));
        wiki.set_status(U1, "disabled").await;
        wiki.run_until_failure().await;
        assert_eq!(wiki.receipt_entry(&id).await["state"], "removal_pending");
        assert_eq!((server.members("admins").len(), wiki.status().await.accounts.disabled), (1, 0));

        server.behave();
        wiki.retry_and_settle().await;
        assert_eq!(server.account(U1)["active"], false);
        assert_eq!(wiki.receipt_entry(&id).await["state"], "account_disabled");
        world.end().await;
    }
}

#[tokio::test]
async fn the_receipt_forgets_a_proof_when_an_enabling_has_no_response() {
    let (world, server) = (world_with_loopback().await, FakeScimServer::start().await);
    let (wiki, id) = (ProvisionedWiki::with_two_admins(&world, &server).await, world.id_of(U1).await);
    wiki.set_status(U1, "disabled").await;
    wiki.settle().await;
    let mut is_away = false;
    server.misbehave(move |request| {
        is_away |= request.method != Method::GET && request.path.starts_with("Users");
        is_away.then_some(ScimMishap::LoseResponse)
    });
    wiki.set_status(U1, "active").await;
    wiki.run_until_failure().await;
    wiki.set_status(U1, "disabled").await;
    assert_eq!(server.account(U1)["active"], true);
    assert_ne!(wiki.receipt_entry(&id).await["state"], "account_disabled");
    world.end().await;
}

#[tokio::test]
async fn a_404_of_a_proxy_proves_no_deletion_and_no_removal() {
    let (world, server) = (world_with_loopback().await, FakeScimServer::start().await);
    let wiki = ProvisionedWiki::with_two_admins(&world, &server).await;
    server.misbehave(|request| request.path.contains('/').then(|| ScimMishap::refusal(404, "no such route")));
    wiki.set_status(U1, "disabled").await;
    wiki.run_until_failure().await;
    assert_eq!(wiki.receipt_entry(&world.id_of(U1).await).await["state"], "removal_pending");

    server.behave();
    wiki.retry_and_settle().await;
    assert_eq!((&server.account(U1)["active"], server.members("admins").len()), (&json!(false), 1));
    world.end().await;
}

#[tokio::test]
async fn access_follows_a_user_whose_name_is_refused() {
    let (world, server) = (world_with_loopback().await, FakeScimServer::start().await);
    let wiki = ProvisionedWiki::with_two_admins(&world, &server).await;
    refuse_writes_with(&server, "Refused");
    wiki.set_family_name(U1, "Refused").await;
    let error = wiki.run_until_failure().await;
    assert!(error.contains("this value is not allowed"), "{error}");

    wiki.leave(U1, "admins").await;
    wiki.run_until(|_| server.members("admins").len() == 1).await;
    wiki.set_status(U1, "disabled").await;
    wiki.settle().await;
    assert_eq!(server.account(U1)["active"], false);
    wiki.set_status(U1, "active").await;
    wiki.run_until(|status| (status.accounts.active, status.accounts.failed) == (2, 1)).await;
    assert_eq!((&server.account(U1)["active"], server.members("staff").len()), (&json!(true), 2));
    world.end().await;
}

#[tokio::test]
async fn a_refused_group_keeps_no_other_change_from_being_sent() {
    let (world, server) = (world_with_loopback().await, FakeScimServer::start().await);
    let wiki = ProvisionedWiki::with_two_admins(&world, &server).await;
    world.set(json!({"groups": {"banned": {}, "writers": {}}})).await;
    refuse_writes_with(&server, "banned");
    for group in ["banned", "writers"] {
        wiki.join(U1, group).await;
    }
    wiki.set_family_name(U1, "Renamed").await;
    let has_arrived =
        || server.members("writers").len() == 1 && server.account(U1)["name"]["familyName"] == "Renamed";
    wiki.run_until(|status| status.accounts.failed == 1 && has_arrived()).await;
    world.end().await;
}

#[tokio::test]
async fn the_pause_counts_adopted_accounts_whose_attributes_are_refused() {
    let (world, server) = (world_with_loopback().await, FakeScimServer::start().await);
    let wiki = ProvisionedWiki::set_up(&world, &server.url).await;
    wiki.add_staff(6).await;
    for number in 1..=6 {
        server.add("Users", existing_account(&format!("u{number}@corp.example")));
    }
    refuse_writes_with(&server, "externalId");
    wiki.start().await;
    wiki.run_until(|status| (status.accounts.active, status.accounts.failed) == (6, 6)).await;
    assert_pause_for_a_wrong_access_list(&wiki, &server).await;
    world.end().await;
}

#[tokio::test]
async fn a_removal_that_is_ignored_or_refused_is_a_failure_and_costs_no_other_member() {
    for dialect in [ScimDialect::IgnoresRemovals, ScimDialect::DjangoScim2] {
        let (world, server) = (world_with_loopback().await, FakeScimServer::speaking(dialect).await);
        let wiki = ProvisionedWiki::with_two_admins(&world, &server).await;
        wiki.leave(U1, "admins").await;
        wiki.run_until_failure().await;
        assert_eq!(server.members("admins").len(), 2);
        // A strict server would empty the group at any other form.
        let is_risky = |body: &Value| {
            body["Operations"][0]["op"] == "remove" && body["Operations"][0]["path"] == "members"
        };
        assert!(server.writes().iter().all(|request| !is_risky(&request.body)));
        world.end().await;
    }
}

#[tokio::test]
async fn the_first_start_leaves_a_present_member_alone() {
    let (world, server) = (world_with_loopback().await, FakeScimServer::start().await);
    let wiki = ProvisionedWiki::set_up(&world, &server.url).await;
    wiki.add_staff(1).await;
    let id = server.add("Users", existing_account(U1));
    server.add("Groups", json!({"displayName": "staff", "members": [{"value": id}]}));
    wiki.start().await;
    wiki.settle().await;
    assert_eq!(server.members("staff"), [id]);
    assert!(
        server.writes().iter().all(|request| request.path.starts_with("Users/")),
        "{:?}",
        server.writes()
    );
    world.end().await;
}

#[tokio::test]
async fn new_users_and_groups_have_the_commonly_required_attributes_without_a_profile() {
    let (world, server) = (world_with_loopback().await, FakeScimServer::speaking(ScimDialect::GitHub).await);
    ProvisionedWiki::with_two_admins(&world, &server).await;
    assert_eq!(server.members("admins").len(), 2);
    world.end().await;
}

/// Leaves only the fields that version 0.3 stores.
const STORE_AS_RELEASED: &str = "UPDATE provisioned_users SET remote = jsonb_build_object('id', remote -> 'id', \
    'user_name', remote -> 'user_name', 'attributes', goal -> 'attributes', 'groups', remote -> 'groups', 'was_found', false)";

#[tokio::test]
async fn accounts_that_the_previous_release_stored_are_followed() {
    let (world, server) = (world_with_loopback().await, FakeScimServer::start().await);
    let wiki = ProvisionedWiki::with_two_admins(&world, &server).await;
    world.sql(STORE_AS_RELEASED).await;
    wiki.set_status(U1, "disabled").await;
    wiki.set_family_name(U2, "Renamed").await;
    wiki.leave(U2, "admins").await;
    wiki.settle().await;
    assert_eq!(wiki.receipt_entry(&world.id_of(U1).await).await["state"], "account_disabled");
    assert_eq!(server.account(U2)["name"]["familyName"], "Renamed");
    assert_eq!(
        (server.all("Users").len(), server.members("staff").len(), server.members("admins").len()),
        (2, 1, 0)
    );
    world.end().await;
}

#[tokio::test]
async fn the_pause_counts_adoptions_that_the_previous_release_left_unfinished() {
    let (world, server) = (world_with_loopback().await, FakeScimServer::start().await);
    let wiki = ProvisionedWiki::set_up(&world, &server.url).await;
    wiki.add_staff(6).await;
    wiki.start().await;
    wiki.settle().await;
    world.sql(STORE_AS_RELEASED).await;
    let unfinished = "UPDATE provisioned_users SET state = 'absent', since = NULL, attempts = 20, \
        error = 'it responded with 501', due_at = '2200-01-01', remote = remote || '{\"was_found\": true}'";
    world.sql(unfinished).await;
    assert_pause_for_a_wrong_access_list(&wiki, &server).await;
    world.end().await;
}

#[tokio::test]
async fn a_member_is_removed_from_a_group_whose_members_cannot_be_read() {
    let (world, server) = (world_with_loopback().await, FakeScimServer::start().await);
    let wiki = ProvisionedWiki::with_two_admins(&world, &server).await;
    wiki.change(json!({"profile": "gitlab"})).await;
    wiki.settle().await;
    let respond_to_reads_of_groups = |status: u16, body: Value| {
        server.misbehave(move |request| {
            let is_read = request.method == Method::GET && request.path.starts_with("Groups/");
            is_read.then(|| ScimMishap::Respond { status, headers: Vec::new(), body: body.clone() })
        });
    };
    respond_to_reads_of_groups(200, json!({"id": "any", "members": []}));
    wiki.leave(U1, "admins").await;
    wiki.settle().await;
    assert_eq!(server.members("admins").len(), 1);

    respond_to_reads_of_groups(403, Value::Null);
    wiki.leave(U2, "admins").await;
    let error = wiki.run_until_failure().await;
    assert!(server.members("admins").is_empty(), "{error}");
    world.end().await;
}

#[tokio::test]
async fn a_leaver_whose_account_cannot_be_read_is_disabled_without_a_proof() {
    let (world, server) = (world_with_loopback().await, FakeScimServer::start().await);
    let wiki = ProvisionedWiki::with_two_admins(&world, &server).await;
    server.misbehave(|request| {
        let is_read = request.method == Method::GET && request.path.starts_with("Users");
        is_read.then(|| ScimMishap::refusal(403, "the token may only write"))
    });
    wiki.set_status(U1, "disabled").await;
    wiki.run_until_failure().await;
    assert_eq!(server.account(U1)["active"], false);
    assert_eq!(wiki.receipt_entry(&world.id_of(U1).await).await["state"], "removal_pending");
    world.end().await;
}

#[tokio::test]
async fn a_group_that_times_out_keeps_a_leaver_in_no_other_group() {
    let (world, server) = (world_with_loopback().await, FakeScimServer::start().await);
    let wiki = ProvisionedWiki::with_two_admins(&world, &server).await;
    let groups = server.all("Groups");
    let slow = format!("Groups/{}", groups[0]["id"].as_str().unwrap());
    server.misbehave(move |request| (request.path == slow).then(|| ScimMishap::refusal(504, "too slow")));
    wiki.set_status(U1, "disabled").await;
    let other = groups[1]["displayName"].as_str().unwrap();
    wiki.run_until(|status| status.accounts.disabled == 1 && server.members(other).len() == 1).await;
    world.end().await;
}

#[tokio::test]
async fn groups_that_keep_asking_for_a_pause_keep_no_leaver_active() {
    let (world, server) = (world_with_loopback().await, FakeScimServer::start().await);
    let wiki = ProvisionedWiki::with_two_admins(&world, &server).await;
    server.misbehave(|request| {
        let (is_of_groups, headers) =
            (request.path.starts_with("Groups"), vec![("retry-after", "3".to_owned())]);
        is_of_groups.then_some(ScimMishap::Respond { status: 429, headers, body: Value::Null })
    });
    wiki.set_status(U1, "disabled").await;
    wiki.run_until(|status| status.accounts.disabled == 1).await;
    assert_eq!(server.account(U1)["active"], false);
    server.behave();
    wiki.retry_and_settle().await;
    assert_eq!((server.members("staff").len(), server.members("admins").len()), (1, 1));
    world.end().await;
}

#[tokio::test]
async fn an_ignored_first_value_arrives_with_the_next_comparison() {
    let (world, server) = (world_with_loopback().await, FakeScimServer::start().await);
    let wiki = ProvisionedWiki::with_two_admins(&world, &server).await;
    server.misbehave(|_| Some(ScimMishap::Ignore));
    wiki.set_family_name(U1, "First").await;
    wiki.settle().await;
    assert_eq!(server.account(U1)["name"], Value::Null);

    server.behave();
    world.clock.advance(std::time::Duration::from_hours(24));
    wiki.settle().await;
    assert_eq!(server.account(U1)["name"]["familyName"], "First");
    world.end().await;
}

#[tokio::test]
async fn a_new_member_costs_no_read_of_the_whole_group() {
    // Both respond to an addition with 204. Only Slack's accounts have `groups`.
    for (dialect, most_reads) in [(ScimDialect::Slack, 1), (ScimDialect::Lenient, 39)] {
        let (world, server) = (world_with_loopback().await, FakeScimServer::speaking(dialect).await);
        let wiki = ProvisionedWiki::set_up(&world, &server.url).await;
        wiki.add_staff(40).await;
        wiki.start().await;
        wiki.settle().await;
        let log = server.state().log.clone();
        let reads = log.iter().filter(|seen| seen.method == Method::GET && seen.path.starts_with("Groups/"));
        let reads = reads.count();
        assert!(reads <= most_reads, "{dialect:?}: {reads}");
        assert_eq!(server.members("staff").len(), 40);
        world.end().await;
    }
}
