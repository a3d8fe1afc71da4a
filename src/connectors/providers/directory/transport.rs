//! The encrypted stream to a directory. The LDAP library gets the other end of a local socket, so that every reply
//! passes our limits first.

use std::net::SocketAddr;
use std::sync::{Arc, LazyLock};

use futures::FutureExt as _;
use hellojohn_config::value::net::Network;
use hellojohn_domain::values::pem_blocks::pem_blocks;
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpStream, UnixStream};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use url::Url;

use super::certificates::DirectoryCertificates;
use super::reply_limits::{ReplyFault, ReplyReader, extended_result};
use super::{DirectoryAccess, DirectoryError, DirectoryResult};

/// The request for StartTLS, as message 1 (RFC 4511 §4.14.1).
const START_TLS: &[u8] = b"\x30\x1d\x02\x01\x01\x77\x18\x80\x161.3.6.1.4.1.1466.20037";
/// Most bytes that one connection sends. The directory chooses the number of pages, and each repeats the whole filter.
const MAX_SENT_BYTES: u64 = 16 * 1024 * 1024;
/// Result codes (RFC 4511 appendix A).
pub(super) const BUSY: u32 = 51;
pub(super) const UNAVAILABLE: u32 = 52;

/// The address of a directory, if it is one.
pub fn parse_server(server: &str) -> Option<Url> {
    let is_bare =
        |url: &Url| url.username().is_empty() && url.password().is_none() && matches!(url.path(), "" | "/");
    let has_host = |url: &Url| url.host_str().is_some_and(|host| !host.is_empty());
    Url::parse(server)
        .ok()
        .filter(|url| matches!(url.scheme(), "ldap" | "ldaps") && has_host(url) && is_bare(url))
}

/// The certificates in `ca`, if it has any and all can be read.
pub fn trusted_roots(ca: &str) -> Option<RootCertStore> {
    let mut roots = RootCertStore::empty();
    pem_blocks(ca)?.into_iter().try_for_each(|der| roots.add(CertificateDer::from(der)).ok())?;
    Some(roots)
}

pub(super) fn unreachable(why: impl std::fmt::Display) -> DirectoryError {
    DirectoryError::Unreachable(why.to_string())
}

fn unusable(why: impl std::fmt::Display) -> DirectoryError {
    DirectoryError::Unusable(why.to_string())
}

pub(super) async fn connect(
    access: &DirectoryAccess,
    networks: &[Network],
) -> DirectoryResult<TlsStream<TcpStream>> {
    let url = parse_server(&access.settings.server).ok_or_else(|| unusable("server is no LDAP address"))?;
    let (host, is_ldaps) =
        (url.host_str().unwrap_or_default().trim_matches(['[', ']']), url.scheme() == "ldaps");
    let port = url.port().unwrap_or(if is_ldaps { 636 } else { 389 });
    let found = tokio::net::lookup_host((host, port)).await.map_err(unreachable)?;
    let mut allowed = within(found.collect(), networks, (host, "SERVER_DIRECTORY_NETWORKS"))?;
    if let Some(granted) = &access.granted {
        allowed = within(allowed, granted, (host, "the tenant's budgets.directoryNetworks"))?;
    }
    // A domain's name leads to all of its controllers. The first that answers is asked.
    let attempts = allowed.into_iter().take(8).map(|address| TcpStream::connect(address).boxed());
    let (mut stream, _) = futures::future::select_ok(attempts).await.map_err(unreachable)?;
    stream.set_nodelay(true).map_err(unreachable)?;
    if !is_ldaps {
        start_tls(&mut stream).await?;
    }
    let name = ServerName::try_from(host.to_owned()).map_err(unusable)?;
    connector(access)?.connect(name, stream).await.map_err(|error| match error.to_string() {
        why if why.contains("certificate") => unusable(format!(
            "{why}; set ca to the certificate or its CA, and check that it has {host} as a subject alternative name"
        )),
        why => unreachable(why),
    })
}

/// The addresses that lie in the networks of a setting.
fn within(
    mut addresses: Vec<SocketAddr>,
    networks: &[Network],
    (host, setting): (&str, &str),
) -> DirectoryResult<Vec<SocketAddr>> {
    addresses.retain(|address| networks.iter().any(|network| network.contains(address.ip())));
    if addresses.is_empty() {
        return Err(unusable(format!("{host} lies in no network of {setting}; ask the operator to add it")));
    }
    Ok(addresses)
}

async fn start_tls(stream: &mut TcpStream) -> DirectoryResult<()> {
    stream.write_all(START_TLS).await.map_err(unreachable)?;
    let reply = ReplyReader::default().next(stream).await.map_err(unreachable)?;
    match extended_result(&reply).map(u32::from).ok_or_else(|| unreachable(ReplyFault::Malformed))? {
        0 => Ok(()),
        code @ (BUSY | UNAVAILABLE) => Err(unreachable(format!("StartTLS: result {code}"))),
        code => Err(unusable(format!("StartTLS: result {code}"))),
    }
}

fn connector(access: &DirectoryAccess) -> DirectoryResult<TlsConnector> {
    static MACHINE: LazyLock<Arc<RootCertStore>> = LazyLock::new(|| {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        Arc::new(roots)
    });
    let tls = ClientConfig::builder_with_provider(default_provider().into())
        .with_safe_default_protocol_versions()
        .map_err(|_| unusable("no version of TLS is available"))?;
    let tls = match &access.settings.ca {
        Some(ca) => {
            let verifier =
                DirectoryCertificates::parse(ca).ok_or_else(|| unusable("ca has no certificate"))?;
            tls.dangerous().with_custom_certificate_verifier(Arc::new(verifier))
        }
        None => tls.with_root_certificates(Arc::clone(&MACHINE)),
    };
    Ok(Arc::new(tls.with_no_client_auth()).into())
}

/// Carries requests to the directory and checked replies to the library, until one side ends.
pub(super) async fn relay(directory: TlsStream<TcpStream>, mut library: UnixStream) -> DirectoryError {
    let (from_directory, mut to_directory) = tokio::io::split(directory);
    let (from_library, mut to_library) = library.split();
    let replies = async {
        let (mut reader, mut stream) = (ReplyReader::default(), BufReader::new(from_directory));
        loop {
            match reader.next(&mut stream).await {
                Ok(message) if to_library.write_all(&message).await.is_ok() => {}
                Ok(_) => return ReplyFault::Malformed,
                // The library still reads what it has got, and then fails the operation that waits.
                Err(ReplyFault::Closed) if to_library.shutdown().await.is_ok() => {
                    std::future::pending::<()>().await;
                }
                Err(fault) => return fault,
            }
        }
    };
    let requests = async {
        let sent = tokio::io::copy(&mut from_library.take(MAX_SENT_BYTES), &mut to_directory).await;
        if !matches!(sent, Ok(MAX_SENT_BYTES)) {
            std::future::pending::<()>().await;
        }
    };
    tokio::select! {
        fault = replies => unreachable(fault),
        () = requests => unreachable("its answers call for more than 16 MiB of requests"),
    }
}
