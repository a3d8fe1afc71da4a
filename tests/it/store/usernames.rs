//! A username is given once, whoever asks for it at the same time.

use std::time::Duration;

use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_store::Database;
use hellojohn_store::pg::accounts::usernames::ProposedUsername;

use super::{life, registered, tenant};
use crate::harness::postgres::TestDb;

fn propose(user: &User, name: &str) -> ProposedUsername {
    ProposedUsername { user: user.id, name: name.to_owned(), name_if_imported: "imported".to_owned() }
}

/// Asks in one transaction, which takes a moment.
async fn give(database: &Database, slug: &str, proposed: &[ProposedUsername]) -> Vec<(UserId, String)> {
    let mut work = database.begin_in(&tenant(slug), &life()).await.unwrap();
    let mut given = work.usernames().give(proposed).await.unwrap();
    tokio::time::sleep(Duration::from_millis(5)).await;
    work.commit().await.unwrap();
    given.sort_by_key(|(id, _)| id.0);
    given
}

#[tokio::test]
async fn of_many_who_want_a_name_one_gets_it() {
    let db = TestDb::new().await;
    let database = db.database();
    let mut people = Vec::new();
    for n in 0..12 {
        people.push(registered(&database, "acme", &format!("ann{n}@example.com")).await);
    }
    // Each name is wanted by three requests, in another order each time.
    let wanted = people.iter().enumerate().map(|(n, user)| {
        let (database, name) = (database.clone(), format!("name-{}", n % 4));
        let proposed = propose(user, &name);
        tokio::spawn(async move { give(&database, "acme", &[proposed]).await })
    });
    let given = futures::future::join_all(wanted).await;
    let mut names: Vec<String> = given.into_iter().flat_map(Result::unwrap).map(|(_, name)| name).collect();
    names.sort();
    assert_eq!(names, ["name-0", "name-1", "name-2", "name-3"]);
}

#[tokio::test]
async fn an_account_that_is_asked_for_twice_gets_one_name_and_uses_up_no_other() {
    let db = TestDb::new().await;
    let database = db.database();
    let ann = registered(&database, "acme", "ann@example.com").await;
    let asked = ["one", "two", "three", "four"].map(|name| {
        let (database, proposed) = (database.clone(), propose(&ann, name));
        tokio::spawn(async move { give(&database, "acme", &[proposed]).await })
    });
    let told = futures::future::join_all(asked).await;
    let told: Vec<_> = told.into_iter().map(Result::unwrap).collect();
    assert!(told[0].len() == 1 && told.iter().all(|one| *one == told[0]), "{told:?}");
    let used = "SELECT count(*) FROM given_usernames";
    let used: i64 = sqlx::query_scalar(used).fetch_one(&mut db.connection().await).await.unwrap();
    assert_eq!(used, 1);
}

#[tokio::test]
async fn a_name_is_never_given_again_except_in_another_tenant() {
    let db = TestDb::new().await;
    let database = db.database();
    let ann = registered(&database, "acme", "ann@example.com").await;
    let eve = registered(&database, "acme", "eve@example.com").await;
    // Of two in one statement the first gets it.
    let both = [propose(&ann, "ann"), propose(&eve, "ann")];
    assert_eq!(give(&database, "acme", &both).await, [(ann.id, "ann".to_owned())]);
    let mut work = database.begin_in(&tenant("acme"), &life()).await.unwrap();
    assert!(work.users().remove(ann.id).await.unwrap());
    work.commit().await.unwrap();
    assert_eq!(give(&database, "acme", &[propose(&eve, "ann")]).await, []);
    assert_eq!(give(&database, "acme", &[propose(&ann, "x")]).await, [], "the account is gone");
    let other = registered(&database, "other", "ann@example.com").await;
    assert_eq!(give(&database, "other", &[propose(&other, "ann")]).await, [(other.id, "ann".to_owned())]);
}
