//! The filters of `GET /v1/admin/users`.

use serde_json::json;

use crate::oauth::encoded;
use crate::world::{World, text_of};

/// The local parts of the email addresses that are found, read in pages of one.
async fn find(world: &World, filters: &str) -> String {
    let (mut names, mut cursor) = (Vec::new(), String::new());
    loop {
        let path = format!("/v1/admin/users?tenant_id=acme&limit=1&{filters}{cursor}");
        let answer = world.get(&path, &world.root()).await;
        assert_eq!(answer.status, 200, "{filters}: {}", answer.text());
        let page = answer.json();
        let users = page["items"].as_array().into_iter().flatten();
        names.extend(users.map(|user| text_of(user, "email").replace("@example.com", "")));
        let Some(next) = page["next_cursor"].as_str() else { return names.join(" ") };
        cursor = format!("&cursor={next}");
    }
}

#[tokio::test]
async fn filters_combine_with_text_status_and_pages() {
    let world = World::new().await;
    world.wait_for_newest_format().await;
    let groups = json!({"staff": {"roles": ["viewer"]}, "ops": {"roles": ["staff"]}, "old": {}});
    world.put_tenant("acme", json!({"settings": {"groups": groups}})).await;
    for (name, role) in [("ann", "ops"), ("bob", "staff"), ("cy", "viewer"), ("di", "old")] {
        let email = format!("{name}@example.com");
        let user = json!({"tenant_id": "acme", "email": email, "given_name": "Kim", "family_name": "Lee"});
        let made = world.ask("POST", "/v1/admin/users", &world.root(), user).await.json();
        world.change_role(&world.root(), &text_of(&made["user"], "id"), json!({"add": [role]})).await;
    }
    world.put_tenant("acme", json!({"settings": {"groups": {"old": null}}})).await;
    for statement in [
        "UPDATE users SET last_login_at = '2027-01-01T00:00:00Z', directory = 'ad' WHERE email LIKE 'ann@%'",
        "UPDATE users SET status = 'disabled' WHERE email LIKE 'bob@%'",
        "INSERT INTO phone_numbers SELECT tenant, id, '+15550100', true, now() FROM users WHERE email LIKE 'bob@%'",
        "INSERT INTO identities SELECT tenant, 'i', 's', id, now(), true, 'corp' FROM users WHERE email LIKE 'bob@%'",
        "INSERT INTO scim_users SELECT tenant, id, 'hr', 'cy', NULL, '{}', now(), now() FROM users WHERE email LIKE 'cy@%'",
    ] {
        assert_eq!(world.sql(statement).await, 1);
    }
    let stagger = "UPDATE users SET created_at = timestamptz '2026-01-01' \
        + strpos('cadb', left(email, 1)) * interval '1 microsecond' WHERE tenant = 'acme'";
    world.sql(stagger).await;
    for (filters, names) in [
        ("role=&group=&source=", "ann bob cy di"),
        ("role=viewer", "ann bob cy"),
        ("group=staff", "ann bob"),
        ("group=viewer", ""),
        ("member_of=staff", "bob"),
        ("member_of=viewer&sort=name_asc", "cy"),
        ("member_of=old", ""),
        ("created_before=2025-12-30T00:00:00Z", ""),
        ("created_before=2026-01-03T00:00:00Z", "ann bob cy di"),
        ("inactive_since=2025-12-30T00:00:00Z", ""),
        ("inactive_since=2026-06-01T00:00:00Z", "bob cy di"),
        ("search=lee%20k&role=viewer&status=active&sort=created_asc", "cy ann"),
        ("search=lee&q=b", "bob"),
        ("sort=email_desc&mfa=false", "di cy ann"),
        ("role=old", ""),
        ("source=ldap:ad", "ann"),
        ("source=provider:corp", "bob"),
        ("source=scim:hr", "cy"),
        ("source=ad", "ann"),
        ("source=corp", "bob"),
        ("source=hr", "cy"),
        ("invited=true", ""),
        ("source=local", "di"),
        ("mfa=true", "bob"),
        ("last_login_before=2027-01-01T00:00:00Z", "bob cy di"),
        ("q=lee&role=viewer&mfa=false&last_login_after=2027-01-01T00:00:00Z", "ann"),
        ("q=kim&role=viewer&group=ops", "ann"),
        ("status=disabled&group=staff", "bob"),
        ("domain=@Example.COM", "ann bob cy di"),
        ("domain=example.co", ""),
        ("domain=example.com&q=b&mfa=true", "bob"),
        ("domain=example.com&source=local", "di"),
        ("sort=created_asc", "cy ann di bob"),
        ("sort=created_desc&status=active", "di ann cy"),
        ("sort=created_desc&q=kim%20l&mfa=false", "di ann cy"),
        ("sort=created_asc&q=ki&role=viewer", "cy ann bob"),
        ("sort=created_asc&q=lee%20kim", ""),
        ("sort=last_login_desc&group=staff", "ann bob"),
        ("sort=last_login_asc&group=staff", "bob ann"),
    ] {
        assert_eq!(find(&world, filters).await, names, "{filters}");
        assert_eq!(find(&world, &format!("quick=true&{filters}")).await, names, "quick {filters}");
        let counted = format!("/v1/admin/users?tenant_id=acme&limit=1&quick=true&total=true&{filters}");
        let total = world.get(&counted, &world.root()).await.json()["total"].clone();
        assert_eq!(total, names.split_whitespace().count(), "{filters}");
    }
    let bob = world.get("/v1/admin/users?tenant_id=acme&q=bob&summary=true", &world.root()).await.json();
    let summary = json!({"roles": ["staff"], "sources": ["provider:corp"], "mfa": true, "invited": false});
    assert_eq!(bob["items"][0]["summary"], summary);
    world.sql("UPDATE user_roles SET expires_at = '2999-01-01T00:00:00Z' WHERE role = 'staff'").await;
    let staff =
        world.get("/v1/admin/users?tenant_id=acme&member_of=staff&summary=true", &world.root()).await.json();
    assert!(text_of(&staff["items"][0]["summary"]["group"], "expires_at").starts_with("2999-01-01"));

    // These come before Ann, and fill the first page of a quick search without a match.
    let many = "INSERT INTO users (tenant, id, email, email_key, created_at, updated_at) \
        SELECT 'acme', gen_random_uuid(), n || '@x.example', n || '@x.example', now(), now() FROM generate_series(1, 2000) n";
    world.sql(many).await;
    let recent = "quick=true&last_login_after=2027-01-01T00:00:00Z";
    let first = world.get(&format!("/v1/admin/users?tenant_id=acme&{recent}"), &world.root()).await.json();
    assert_eq!(first["items"], json!([]));
    assert_eq!(find(&world, recent).await, "ann");
    world.end().await;
}

#[tokio::test]
async fn words_find_users_whatever_their_accents_and_order() {
    let world = World::new().await;
    world.wait_for_newest_format().await;
    // As the previous release writes them: without the columns of the search.
    let users = "INSERT INTO users (tenant, id, email, email_key, given_name, family_name, username, custom, sys_admin, created_at, updated_at) \
        SELECT 'acme', gen_random_uuid(), box || '@example.com', box || '@example.com', given, family, box || '-x7', \
            jsonb_strip_nulls(jsonb_build_object('preferred_username', preferred)), box = 'u3', now(), now() \
        FROM (VALUES ('u1', 'Zoë', 'Álvarez', NULL), ('u2', 'Émile', 'van der Berg', 'Équipe'), ('u3', '太郎', '山田', 'equipe'), \
            ('u4', 'anna', 'García Márquez', 'Night Shift'), ('m.smith', NULL, NULL, NULL)) listed (box, given, family, preferred)";
    assert_eq!(world.sql(users).await, 5);
    let role = "INSERT INTO user_roles (tenant, user_id, role, granted_at) \
        SELECT tenant, id, 'sys:tenant-support', now() FROM users WHERE email LIKE 'u4@%'";
    assert_eq!(world.sql(role).await, 1);
    for (filters, names) in [
        (vec![("search", "alvarez")], "u1"),
        (vec![("search", "BERG emi")], "u2"),
        (vec![("search", "Márquez")], "u4"),
        (vec![("search", "山田太郎")], "u3"),
        (vec![("search", "太郎")], "u3"),
        (vec![("search", "smith@exam")], "m.smith"),
        (vec![("search", "equi")], "u2 u3"),
        (vec![("search", "u1-x7")], "u1"),
        (vec![("search", "varez")], ""),
        (vec![("search", "'\\:*&|!")], "m.smith u1 u2 u3 u4"),
        (vec![("search", "@example.com"), ("sort", "name_asc")], "u4 u2 m.smith u1 u3"),
        (vec![("sort", "name_desc")], "u3 u1 m.smith u2 u4"),
        (vec![("q", "night shift")], "u4"),
        (vec![("q", "Équipe"), ("sort", "email_asc")], "u2 u3"),
        (vec![("administrators", "true")], "u3 u4"),
        (vec![("administrators", "false")], "m.smith u1 u2"),
    ] {
        let filters = encoded(&filters);
        assert_eq!(find(&world, &filters).await, names, "{filters}");
        let counted = format!("/v1/admin/users?tenant_id=acme&limit=1&quick=true&total=true&{filters}");
        let total = world.get(&counted, &world.root()).await.json()["total"].clone();
        assert_eq!(total, names.split_whitespace().count(), "{filters}");
    }
    let imported = find(&world, "q=%C3%A9quipe").await;
    assert!(["u2 u3", "u3 u2"].contains(&imported.as_str()), "{imported}");
    world.sql("UPDATE users SET family_name = 'Weiß' WHERE email LIKE 'u1@%'").await;
    assert_eq!([find(&world, "search=weiss").await, find(&world, "search=alvarez").await], ["u1", ""]);
    world.end().await;
}

#[tokio::test]
async fn words_find_groups_roles_clients_and_tenants() {
    let world = World::new().await;
    world.wait_for_newest_format().await;
    let groups = json!({"finance-emea": {"roles": ["emea.viewer"]}, "staff": {}});
    world.put_tenant("acme", json!({"name": "Ácme Café", "settings": {"groups": groups}})).await;
    world.put_client("acme", "hr", json!({"name": "Gestión de Nóminas"})).await;
    for (list, field, expected) in [
        ("tenants/acme/groups?search=EMEA", "name", "finance-emea"),
        ("rbac/roles?tenant_id=acme&search=emea", "name", "emea.viewer finance-emea"),
        ("tenants/acme/clients?search=nomin%20gestion", "client_id", "hr"),
        ("tenants?search=cafe", "slug", "acme"),
    ] {
        let page = world.get(&format!("/v1/admin/{list}"), &world.root()).await.json();
        let names: Vec<String> =
            page["items"].as_array().unwrap().iter().map(|item| text_of(item, field)).collect();
        assert_eq!(names.join(" "), expected, "{list}");
    }
    world.end().await;
}

#[tokio::test]
async fn exact_filters_match_whole_values_and_never_list_all_users() {
    let world = World::new().await;
    world.wait_for_newest_format().await;
    for (name, team, floor) in [("ann", "blue", 3), ("anna", "blue", 4), ("bob", "blues", 3)] {
        let custom = json!({"team": team, "floor": floor});
        let user = json!({"tenant_id": "acme", "email": format!("{name}@example.com"), "custom": custom});
        assert_eq!(world.ask("POST", "/v1/admin/users", &world.root(), user).await.status, 201);
    }
    for (filters, names) in [
        ("email=ANN@example.com", "ann"),
        ("email=ann@example.co", ""),
        ("username=Ann", "ann"),
        ("username=ann&status=disabled", ""),
        ("custom.team=blue", "ann anna"),
        ("custom.team=Blue", ""),
        ("custom.team=blue&custom.floor=3", "ann"),
        ("q=ann&custom.floor=4", "anna"),
    ] {
        assert_eq!(find(&world, filters).await, names, "{filters}");
        assert_eq!(find(&world, &format!("quick=true&{filters}")).await, names, "quick {filters}");
    }
    for filters in [
        "email=",
        "email=ann",
        "domain=@",
        "sort=email",
        "inactive_since=friday",
        "username=",
        "username=%00",
        "custom.team=",
        "custom.=blue",
        "custom.team=a&custom.team=b",
        "custom_team=blue",
        "staus=disabled",
    ] {
        let response = world.get(&format!("/v1/admin/users?tenant_id=acme&{filters}"), &world.root()).await;
        assert_eq!(response.json()["code"], "invalid_parameter", "{filters}");
    }
    world.end().await;
}

#[tokio::test]
async fn the_error_for_an_unknown_user_names_the_tenant() {
    let world = World::new().await;
    let id = "6f1c2a54-0000-4000-8000-000000000001";
    let response = world.get(&format!("/v1/admin/rbac/users/{id}/roles?tenant_id=acme"), &world.root()).await;
    assert_eq!(response.json()["detail"], format!("the tenant acme has no user {id}"));
    world.end().await;
}
