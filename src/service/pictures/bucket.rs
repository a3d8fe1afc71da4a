//! The objects of pictures in the bucket.

use hellojohn_connectors::outbound::{S3Bucket, S3Error};
use hellojohn_store::Database;
use uuid::Uuid;

use crate::{Error, Result};

pub fn object_key(tenant: &str, id: Uuid) -> String {
    format!("{tenant}/{id}")
}

pub(super) fn bucket_failed(error: S3Error) -> Error {
    metrics::counter!("hellojohn_picture_bucket_errors_total").increment(1);
    Error::storage_unavailable(error)
        .detail("the store of pictures cannot be used; the node's log names the cause")
}

/// Deletes the objects whose pictures this database no longer has. It can be interrupted and repeated.
///
/// # Errors
/// `storage_unavailable`.
pub async fn delete_unused_objects(bucket: &S3Bucket, database: &Database) -> Result<()> {
    while let Some((tenant, id)) = database.next_unused_object().await? {
        bucket.delete(&object_key(&tenant, id)).await.map_err(bucket_failed)?;
        database.forget_object(id).await?;
    }
    Ok(())
}
