//! Uploaded pictures in a bucket of MinIO.

use serde_json::Value;

use crate::api::pictures::{LOGOS, MINE, PHOTO, fetch, in_bucket, upload, upload_photo, world_with};
use crate::harness::minio::{S3_SECRET, start_minio};
use crate::harness::programs::MINIO;
use crate::world::slug;

#[tokio::test]
async fn a_bucket_checks_signatures_and_keeps_only_pictures_in_use() {
    let Some(programs) = MINIO.find().await else { return };
    let data = tempfile::tempdir().unwrap();
    let (_server, endpoint) = start_minio(&programs, data.path(), "pictures").await;
    let objects = || std::fs::read_dir(data.path().join("pictures/acme")).map_or(0, Iterator::count);
    let world = world_with(in_bucket(&endpoint, S3_SECRET)).await;
    let (state, root) = (&world.state, world.root());
    let ann = world.session("acme", "ann@example.com").await;
    upload_photo(&world, &ann.access).await;
    let url = upload_photo(&world, &ann.access).await;
    assert_eq!(upload(&world.router, LOGOS, &root, PHOTO).await.status, 201);
    assert_eq!((world.count("SELECT count(content) FROM pictures").await, objects()), (0, 3));

    let (wrong, router) = world.twin(&in_bucket(&endpoint, "another secret"));
    assert_eq!(upload(&router, MINE, &ann.access, PHOTO).await.status, 503);
    let error = wrong.state.pictures.clean_bucket().await.unwrap_err();
    let cause = error.private_context().unwrap();
    assert!(cause.contains("403 SignatureDoesNotMatch") && !cause.contains("X-Amz"), "{cause}");

    let objects_after_job = async || {
        state.pictures.clean_bucket().await.unwrap();
        objects()
    };
    assert_eq!(objects_after_job().await, 2);
    assert!(fetch(&world, &url).await.body.starts_with(&[0xff, 0xd8]));
    let user = format!("/v1/admin/users/{}?tenant_id=acme", ann.claims().sub);
    assert!(world.ask("DELETE", &user, &root, Value::Null).await.status.is_success());
    assert_eq!(objects_after_job().await, 1);

    assert!(world.ask("DELETE", "/v1/admin/tenants/acme", &root, Value::Null).await.status.is_success());
    let database = state.stores.pools().global().unwrap();
    while database.erase_deleted_tenant(&slug("acme")).await.unwrap() > 0 {}
    // The refused upload is due later.
    assert_eq!(world.sql("UPDATE picture_objects SET keep_until = now() WHERE keep_until > now()").await, 1);
    assert_eq!(objects_after_job().await, 0);
    assert_eq!(world.count("SELECT count(*) FROM picture_objects").await, 0);
    world.end().await;
}
