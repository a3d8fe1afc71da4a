//! TLS connections to PostgreSQL, with certificate files as people save them.

use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown};
use std::path::Path;
use std::time::Duration;

use hellojohn::boot::private_postgres::{PrivatePostgres, PrivatePostgresOptions};
use hellojohn_domain::runtime::clock::SystemClock;
use hellojohn_host::certs;
use hellojohn_store::migrate::test_connection;
use hellojohn_store::{Dsn, Outage, PoolSettings, Pools};

use super::eventually;
use crate::harness::memory_directory::memory_directory;
use crate::harness::process::free_port;

const SOON: Duration = Duration::from_secs(5);

/// Makes a CA and a certificate for localhost in `directory`.
fn certify(directory: &Path) {
    let options = certs::CertificateOptions { overwrite: false, extra_sans: Vec::new() };
    certs::generate(directory, &["localhost".to_owned()], &options, &SystemClock).unwrap();
}

/// Switches TLS on. The server requires a key that only its user can read.
async fn serve_tls(server: &PrivatePostgres, data: &Path, certificates: &Path) {
    let owner = std::fs::metadata(data).unwrap();
    let mut admin = <sqlx::PgConnection as sqlx::Connection>::connect(&server.dsn("postgres")).await.unwrap();
    for (from, to, setting) in [
        ("localhost.pem", "server.pem", "ssl_cert_file"),
        ("localhost-key.pem", "server-key.pem", "ssl_key_file"),
    ] {
        let path = data.join(to);
        std::fs::copy(certificates.join(from), &path).unwrap();
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o600)).unwrap();
        chown(&path, Some(owner.uid()), Some(owner.gid())).unwrap();
        let set = format!("ALTER SYSTEM SET {setting} = '{to}'");
        sqlx::raw_sql(sqlx::AssertSqlSafe(set)).execute(&mut admin).await.unwrap();
    }
    for command in ["ALTER SYSTEM SET ssl = on", "SELECT pg_reload_conf()"] {
        sqlx::raw_sql(command).execute(&mut admin).await.unwrap();
    }
}

/// The authority's file has a byte-order mark and another certificate without a line end. It is replaced while the
/// node runs.
#[tokio::test]
async fn certificates_of_a_connection_url_are_read_as_people_save_them_and_anew_for_each_connection() {
    let home = memory_directory();
    let (ours, other) = (home.path().join("ours"), home.path().join("other"));
    certify(&ours);
    certify(&other);
    let options = PrivatePostgresOptions::throw_away(home.path().join("pg"));
    let server = PrivatePostgres::start(PrivatePostgresOptions { tcp_port: Some(free_port()), ..options })
        .await
        .unwrap();
    let mut admin = <sqlx::PgConnection as sqlx::Connection>::connect(&server.dsn("postgres")).await.unwrap();
    let data: String = sqlx::query_scalar("SHOW data_directory").fetch_one(&mut admin).await.unwrap();
    serve_tls(&server, Path::new(&data), &ours).await;

    let file = home.path().join("authorities.pem");
    let authority = |of: &Path| std::fs::read_to_string(of.join("ca.pem")).unwrap();
    std::fs::write(&file, authority(&other)).unwrap();
    let dsn = server.tcp_dsn("postgres").unwrap().unwrap().replace("127.0.0.1", "localhost");
    // As in libpq, `require` verifies when it is given an authority.
    let required = Dsn::parse(&format!("{dsn}?sslmode=require&sslrootcert={}", file.display())).unwrap();
    assert_eq!(test_connection(&required).await.unwrap_err().reason(), Some(Outage::Tls));
    test_connection(&Dsn::parse(&format!("{dsn}?sslmode=require")).unwrap()).await.unwrap();
    let dsn = format!("{dsn}?sslmode=verify-full&sslrootcert={}", file.display());
    let pools = Pools::new(PoolSettings::default(), Some(&Dsn::parse(&dsn).unwrap()));
    let database = pools.global().unwrap();
    let refused = database.ping(SOON).await.unwrap_err();
    assert_eq!(refused.reason(), Some(Outage::Tls), "{refused:?}");

    let joined = format!("\u{feff}{}{}", authority(&other).trim_end(), authority(&ours));
    std::fs::write(&file, joined).unwrap();
    eventually("the new file is read", || async { database.ping(SOON).await.is_ok() }).await;
    pools.close(SOON).await;
    server.stop();
}
