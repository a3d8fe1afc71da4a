//! The test that CI runs with OpenLDAP: the directory's rows of the access matrix.

use crate::access::matrix::check_rows;
use crate::harness::directory::OpenLdap;

#[tokio::test]
async fn a_directory_meets_every_access_point_with_every_reason_to_refuse() {
    let Some(ldap) = OpenLdap::start() else { return };
    Box::pin(check_rows(Some(&ldap))).await;
}
