//! Removes deleted pictures from the bucket.

use super::ControlPlaneService;
use crate::Result;
use crate::pictures::{PictureService, delete_unused_objects};
use crate::upkeep::sweep::own_databases;
use crate::user_store::UserStores;
use crate::user_store::visits::run_on_each;

impl ControlPlaneService {
    /// The leader's job. Does nothing without a bucket.
    ///
    /// # Errors
    /// The first error, after every database was tried. The next run continues.
    pub async fn clean_bucket(&self, stores: &UserStores, pictures: &PictureService) -> Result<()> {
        let Some(bucket) = pictures.bucket() else {
            return Ok(());
        };
        let own = run_on_each(own_databases(self), |entry| async move {
            delete_unused_objects(bucket, &stores.database(&entry.tenant)?).await
        })
        .await;
        match stores.pools().global() {
            Some(global) => delete_unused_objects(bucket, global).await.and(own),
            None => own,
        }
    }
}
