//! The batched statements store the same token families and refresh tokens as the ordinary ones, in every column.

use std::time::Duration;

use hellojohn_domain::login::provenance::VerifiedBy;
use hellojohn_domain::organizations::OrganizationId;
use hellojohn_domain::sessions::refresh_token::{
    CurrentToken, FamilyGrant, FamilyId, KeptToken, RefreshToken, SealedSuccessor, TokenFamily, TokenHash,
    TokenSalt,
};
use hellojohn_store::pg::audit::AuditRow;
use hellojohn_store::pg::oauth::codes::batched_redemption::RedeemedCode;
use hellojohn_store::pg::sessions::refresh_rotation::{TokenReplacement, TokenRotation};
use serde_json::{Map, Value, json};
use sqlx::AssertSqlSafe;
use uuid::Uuid;

use super::{after, now, tenant, token};
use crate::oauth::ASK;
use crate::world::World;

/// The columns that the redemption of a code leaves empty on both paths. The device is known from the browser session.
const UNSET_IN_FAMILY: &[&str] = &[
    "api_key_hash",
    "api_key_name",
    "api_key_scopes",
    "api_key_used_at",
    "audited_ip",
    "hook_values",
    "origin",
    "revoke_reason",
    "revoked_at",
    "user_agent",
];
/// The columns that a family of stored tokens leaves empty too.
const OF_CURRENT_TOKEN: &[&str] =
    &["generation", "refreshed_at", "scope", "token_expires_at", "token_hash", "token_nonce", "token_salt"];
/// The columns that only the use of a token sets.
const UNSET_IN_TOKEN: &[&str] = &["overlap_until", "replaced_by", "successor_sealed", "used_at"];

async fn read_row(world: &World, table: &str, id: Uuid) -> Map<String, Value> {
    let select = format!("SELECT to_jsonb(t)::text FROM {table} t WHERE id = $1");
    let mut connection = world.db.connection().await;
    let row: String =
        sqlx::query_scalar(AssertSqlSafe(select)).bind(id).fetch_one(&mut connection).await.unwrap();
    serde_json::from_str(&row).unwrap()
}

/// The family's row, and that of a stored token.
async fn read_rows(world: &World, family: &TokenFamily, token: &KeptToken) -> Vec<Map<String, Value>> {
    let mut rows = vec![read_row(world, "token_families", family.id.0).await];
    if let Some(row) = token.in_row() {
        rows.push(read_row(world, "refresh_tokens", row.id.0).await);
    }
    rows
}

/// Stores the family by the ordinary statements, in place of all others.
async fn replace_families(world: &World, family: &TokenFamily, first: &KeptToken) {
    world.sql("DELETE FROM token_families").await;
    let entry = world.plane.view().tenant(&family.tenant).cloned().unwrap();
    let mut work = world.state.stores.begin(&entry.tenant).await.unwrap();
    work.refresh_tokens().insert_family(family, Some(first), true, None).unwrap();
    work.commit().await.unwrap();
}

/// A column that is empty here would be equal on a path that forgets it.
#[track_caller]
fn assert_is_filled(row: &Map<String, Value>, unset: &[&str]) {
    let empty = [Value::Null, json!(false), json!(0), json!(""), json!([]), json!({})];
    for (column, value) in row {
        assert_eq!(
            empty.contains(value),
            unset.contains(&column.as_str()),
            "give {column} a value in this test, or list it as unset"
        );
    }
}

#[tokio::test]
async fn the_batched_and_the_ordinary_paths_store_equal_rows() {
    Box::pin(compare_paths(|row| {
        KeptToken::InFamily(CurrentToken {
            generation: 1,
            hash: row.token_hash,
            salt: TokenSalt([1; 16]),
            nonce: TokenSalt([2; 16]),
            scope: row.scope,
            issued_at: row.created_at,
            expires_at: row.expires_at,
        })
    }))
    .await;
}

#[tokio::test]
async fn the_batched_and_the_ordinary_paths_store_equal_rows_of_stored_tokens() {
    Box::pin(compare_paths(KeptToken::InRow)).await;
}

/// `keep` gives the first token its kind.
async fn compare_paths(keep: fn(RefreshToken) -> KeptToken) {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    world.auth_code(&cookie, &ASK).await;
    let entry = world.plane.view().tenant(&tenant("acme")).cloned().unwrap();
    let (database, client) =
        (world.state.stores.database(&entry.tenant).unwrap(), entry.clients.get("app").unwrap());
    let mut connection = world.db.connection().await;
    let hash: Vec<u8> = sqlx::query_scalar("SELECT code_hash FROM authorization_codes")
        .fetch_one(&mut connection)
        .await
        .unwrap();
    let hash = TokenHash(hash.try_into().unwrap());
    let code = database.find_unlocked_code(&entry.tenant.slug, hash, false).await.unwrap().unwrap();
    // No two values are equal, so that swapped parameters show.
    let family = TokenFamily {
        id: FamilyId(Uuid::new_v4()),
        tenant: tenant("acme"),
        user_id: code.read.user.id,
        client_uuid: client.id,
        client_id: client.client_id.clone(),
        amr: vec!["pwd".to_owned(), "otp".to_owned()],
        auth_time: now(),
        provenance: VerifiedBy::Organization(OrganizationId(Uuid::new_v4())).at(now()),
        created_at: after(Duration::from_secs(1)),
        expires_at: after(Duration::from_secs(3600)),
        grant: FamilyGrant::AuthorizationCode,
        browser_session: Some(FamilyId(Uuid::new_v4())),
        resources: vec!["https://wiki.example".to_owned(), "https://mail.example".to_owned()],
        ip: Some("192.0.2.1".parse().unwrap()),
        organization: Some(OrganizationId(Uuid::new_v4())),
        dpop_jkt: Some("thumbprint".to_owned()),
        revoked: None,
    };
    let first = keep(RefreshToken {
        expires_at: after(Duration::from_secs(1800)),
        ..token(&family, family.created_at)
    });
    let audit = || AuditRow::new("acme", now(), Uuid::new_v4(), "refresh", "r".to_owned());

    let redeemed = RedeemedCode {
        code,
        family: family.clone(),
        token: Some(first.clone()),
        hears_logout: true,
        audit: audit(),
        events: Vec::new(),
    };
    assert!(Box::pin(database.redeem_unlocked_code(redeemed)).await.unwrap());
    let of_redemption = read_rows(&world, &family, &first).await;

    let former = token(&family, now());
    replace_families(&world, &family, &KeptToken::InRow(former.clone())).await;
    let overlap = SealedSuccessor { sealed: vec![9; 60], until: after(Duration::from_secs(10)) };
    let replacement = TokenReplacement {
        family: family.id,
        used_row: Some(former.id),
        successor: first.clone(),
        overlap: first.in_row().is_some().then_some(overlap),
    };
    let rotation = TokenRotation { replacement, event: audit(), is_audited: false };
    assert!(database.rotate_refresh_token(rotation).await.unwrap());
    let of_rotation = read_rows(&world, &family, &first).await;

    replace_families(&world, &family, &first).await;
    let ordinary = read_rows(&world, &family, &first).await;
    if let Some(row) = ordinary.get(1) {
        assert_is_filled(&ordinary[0], &[UNSET_IN_FAMILY, OF_CURRENT_TOKEN].concat());
        assert_is_filled(row, UNSET_IN_TOKEN);
    } else {
        assert_is_filled(&ordinary[0], UNSET_IN_FAMILY);
    }
    assert_eq!(of_redemption, ordinary);
    assert_eq!(of_rotation, ordinary);
    world.end().await;
}
