//! The status of access tokens, asked by many callers at the same time.

use hellojohn_domain::sessions::refresh_token::{FamilyId, RevocationReason};
use hellojohn_store::pg::tokens::status::ClaimedSession;
use uuid::Uuid;

use super::{after, life, logged_in, now, registered, tenant};
use crate::harness::postgres::TestDb;

/// More callers than fit into a batch, of two tenants in mixed order: each gets the answer for its own account and
/// session.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn whoever_asks_beside_others_gets_the_own_answer() {
    let db = TestDb::new().await;
    let database = db.database();
    let mut people = Vec::new();
    for (slug, email) in
        [("acme", "ann@example.com"), ("acme", "bob@example.com"), ("other", "ann@example.com")]
    {
        let user = registered(&database, slug, email).await;
        let (family, _) = logged_in(&database, slug, &user).await;
        people.push((slug, user, family));
    }
    let mut work = database.begin_in(&tenant("acme"), &life()).await.unwrap();
    work.denied_jtis().insert("denied", after(std::time::Duration::from_secs(60))).await.unwrap();
    work.commit().await.unwrap();
    let asked = (0..600).map(|number| {
        let (slug, user, family) = people[number % 3].clone();
        let (database, jti) = (database.clone(), if number % 2 == 0 { "denied" } else { "live" });
        tokio::spawn(async move {
            let claimed = ClaimedSession {
                tenant: tenant(slug),
                jti: jti.to_owned(),
                session: family.id,
                user: user.id,
            };
            let standing = database.token_status(claimed).await.unwrap().unwrap();
            assert_eq!(standing.user, user);
            let session = standing.session.unwrap();
            assert_eq!(
                (session.client_uuid, session.grant, session.authentication.amr, session.expires_at),
                (family.client_uuid, family.grant, family.amr, family.expires_at)
            );
            assert_eq!(standing.denied, jti == "denied" && slug == "acme", "of the own tenant");
        })
    });
    for answer in futures::future::join_all(asked).await {
        answer.unwrap();
    }
}

/// Another person's account or session does not count, and a revocation counts from its commit on.
#[tokio::test]
async fn a_session_is_that_of_its_account_until_it_is_revoked() {
    let db = TestDb::new().await;
    let database = db.database();
    let ann = registered(&database, "acme", "ann@example.com").await;
    let bob = registered(&database, "acme", "bob@example.com").await;
    let (family, _) = logged_in(&database, "acme", &ann).await;
    let ask = async |slug: &str, user, session| {
        let claimed = ClaimedSession { tenant: tenant(slug), jti: "j".to_owned(), session, user };
        database.token_status(claimed).await.unwrap().map(|standing| standing.session.is_some())
    };
    assert_eq!(ask("acme", ann.id, family.id).await, Some(true));
    assert_eq!(ask("acme", bob.id, family.id).await, Some(false));
    assert_eq!(ask("acme", ann.id, FamilyId(Uuid::new_v4())).await, Some(false));
    assert_eq!(ask("other", ann.id, family.id).await, None);
    let mut work = database.begin_in(&tenant("acme"), &life()).await.unwrap();
    work.refresh_tokens().revoke_family(family.id, now(), RevocationReason::Logout).await.unwrap();
    work.commit().await.unwrap();
    assert_eq!(ask("acme", ann.id, family.id).await, Some(false));
}

/// A row that cannot be read fails only for its own caller.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_damaged_account_fails_alone() {
    let db = TestDb::new().await;
    let database = db.database();
    let ann = registered(&database, "acme", "ann@example.com").await;
    let bob = registered(&database, "acme", "bob@example.com").await;
    let damage = "UPDATE users SET email = 'no address' WHERE email = 'bob@example.com'";
    sqlx::query(damage).execute(&mut db.connection().await).await.unwrap();
    let asked = (0..200).map(|number| {
        let user = if number % 2 == 0 { ann.id } else { bob.id };
        let session = FamilyId(Uuid::new_v4());
        database.token_status(ClaimedSession { tenant: tenant("acme"), jti: "j".to_owned(), session, user })
    });
    for (number, answer) in futures::future::join_all(asked).await.into_iter().enumerate() {
        assert_eq!(answer.is_ok(), number % 2 == 0, "{answer:?}");
    }
}
