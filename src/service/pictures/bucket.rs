//! The objects of pictures in the bucket.

use hellojohn_connectors::outbound::{S3Bucket, S3Error};
use hellojohn_store::Database;
use uuid::Uuid;

use super::PictureService;
use crate::user_store::visits::run_on_each;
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

impl PictureService {
    /// Removes deleted pictures from the bucket. The leader's job. Does nothing without a bucket.
    ///
    /// # Errors
    /// The first error, after every database was tried. The next run continues.
    pub async fn clean_bucket(&self) -> Result<()> {
        let Some(bucket) = self.bucket() else { return Ok(()) };
        let stores = &self.0.stores;
        let own = run_on_each(stores.entries_with_own_database(), |entry| async move {
            delete_unused_objects(bucket, &stores.database(&entry.tenant)?).await
        })
        .await;
        match stores.pools().global() {
            Some(global) => delete_unused_objects(bucket, global).await.and(own),
            None => own,
        }
    }
}
