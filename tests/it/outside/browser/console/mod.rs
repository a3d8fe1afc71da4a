//! An administrator's everyday tasks in the console, behind load balancers that give every request to another node.

mod applications;
mod cluster;
pub(super) mod connections;
mod large_tenant;
mod search;
mod tenant;
mod tour;
mod users;
pub(super) mod walk;
mod weekly_work;

use self::walk::ConsoleWalk;
use super::app::App;
use crate::harness::browser::Browser;

const ANN: &str = "ann@example.com";

/// Each task has a limit of clicks. For a task that version 0.1 could do, that is the number that it took there.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_administrator_does_every_task_in_few_clicks() {
    let Some(browser) = Browser::start("the console was not walked").await else { return };
    let walk = &mut Box::pin(ConsoleWalk::start(&browser)).await;
    let grafana = App::start().await.url;

    tenant::log_in_first(walk).await;
    tenant::create(walk).await;
    applications::connect(walk, &grafana).await;
    applications::try_it(walk).await;
    applications::revert_a_change(walk, &grafana).await;

    walk.renew_login().await;
    users::invite(walk).await;
    tenant::find_passkeys_on(walk).await;
    users::help_with_a_lost_phone(walk).await;
    users::give_twenty_the_same_rights(walk).await;
    applications::limit_to_a_group(walk).await;
    users::find_why_a_login_failed(walk, &grafana).await;
    users::list_the_active(walk).await;

    walk.renew_login().await;
    tenant::upload_a_logo(walk).await;
    tenant::require_mfa(walk, &grafana).await;
    connections::add_google(walk).await;
    connections::add_ldap(walk).await;
    connections::add_saml(walk).await;
    connections::add_scim(walk).await;
    connections::mail_a_setup_link(walk).await;

    walk.renew_login().await;
    tour::judge_other_pages(walk).await;
    tour::explain_requests(walk).await;
    search::find_by_keyboard(walk).await;
    search::paste_a_token(walk).await;
    tour::use_the_menu_of_a_phone(walk).await;
    assert!(walk.console.served().iter().all(|served| *served > 5), "{:?}", walk.console.served());
    assert_eq!(browser.complaints().await, [""; 0]);

    walk.renew_login().await;
    cluster::maintain(walk).await;
    let survivor = cluster::see_the_leader_die(walk).await;
    cluster::see_postgres_fail(walk, survivor).await;
    assert_eq!(walk.looks.faults, [""; 0]);
}
